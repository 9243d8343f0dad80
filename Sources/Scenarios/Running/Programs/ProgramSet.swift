// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The user's programs in one run. It starts them in their order, and watches their output and their exits.
final class ProgramSet {
    /// The means with which a run starts processes.
    struct Context {
        let host: any ProgramHost
        /// Called after the run, when no process is left.
        let done: () -> Void
        /// Tells the user of a command what the run is doing, since that can take minutes.
        var notify: (String) -> Void = { _ in }
    }

    let context: Context
    private(set) var replicas: [Replica] = []
    private(set) var probes: [ProbeRunner] = []
    /// Printing takes no virtual time, so each line gets a nanosecond to keep its place in the order.
    private var lastLineTime: Instant
    private(set) var clientRules: RuleChecker?
    /// What the rules have found by the scenario's end; nil until then.
    var ruleResults: RuleResults?
    /// The states of each replica's process.
    private(set) var states: [[(since: Instant, phase: AgentPhase)]]
    var log: ProgramLog
    /// The number of the command's reads that have avoided an outage, as they were meant to.
    var readsWithoutLeader = 0
    /// The number of its requests before the first step; nil until that has run.
    var requestsBeforeSteps: Int?
    unowned let run: RunningScenario

    /// The program of each replica.
    let programs: [Program]
    /// The variables with the addresses of all replicas and receivers, such as `WORKER_1_ADDR`.
    private var addresses: [String] = []
    /// The reason why a folder, a receiver, an exporter or a replica can't start.
    private(set) var setupError: String?
    private var startTimes: [String: Instant] = [:]
    private var ownEncounters: [LimitationEncounter] = []
    private var readyPrograms: Set<String> = []
    /// For each replica, the services that its agent had before any program started.
    private var foreignServices: [[String]] = []
    /// For each replica, the services that the file lets its agent register.
    private var services: [[JSONValue]] = []
    /// The `TMPDIR` of the scenario's own commands.
    private var ownFolder = ""
    /// The folder for the input of those commands; nil if it could not be created.
    private(set) var inputFolder: ProgramFolder?
    /// The number of times that a watch has started its script.
    var watchScriptCount = 0
    /// The latest failure of such a script.
    var watchScriptError: String?
    /// The addresses in a real Prometheus's configuration and what they stand for, as lines for a report.
    private(set) var targetLines: [String] = []

    /// A replica that has sent no request for this long may not use Consul.
    private static let firstRequestTimeout = Duration.seconds(5)
    /// A replica that has run for this long is ready in any case. A standby may never pass its checks.
    private static let maxReadinessWait = Duration.seconds(30)
    /// The time within which a daemon leaves the process that has started it.
    private static let maxDetachTime = Duration.seconds(5)

    var testbed: Testbed { context.host.testbed }
    var isVirtual: Bool { network != nil }
    /// A delay of up to a second, so that each seed's steps meet the programs' timers in another phase.
    var phaseShift: Duration { .milliseconds((testbed.seed &- 1) &* 618 % 1_000) }
    var network: ClientNetwork? { (testbed as? EmbeddedTestbed)?.socketNetwork }
    var scenario: Scenario { run.scenario }
    /// The variables of the scenario's own commands, and of the agents' scripts.
    var ownVariables: [String] { ["PYTHONUNBUFFERED=1"] + variables(token: nil, folder: ownFolder) }

    init(_ context: Context, in run: RunningScenario) {
        self.context = context
        self.run = run
        programs = run.scenario.programs.flatMap { Array(repeating: $0, count: $0.replicas) }
        states = programs.map { _ in [] }
        lastLineTime = run.testbed.now
        log = ProgramLog(keepsHistory: run.scenario.readsHistory)
        startReceivers()
        testbed.exporterToken = scenario.prometheus?.token ?? scenario.token
        do {
            try createFolders()
            try createReplicas()
            targetLines = try redirectTargetsOfPrometheus()
        } catch {
            setupError = "\(error)"
            return
        }

        testbed.runWatchScripts(with: run.ifAlive { [unowned self] in start($0) })
        context.host.runCheckScripts(with: ownVariables, as: scenario.script)
        probes = scenario.probes.map { ProbeRunner($0, of: self, in: run) }
    }

    /// Returns a callback for an event of a process. In real time, the cluster's clock has to catch up first.
    func synchronized<Value>(_ body: @escaping (Value) -> Void) -> (Value) -> Void {
        run.ifAlive { [unowned self] value in isVirtual ? body(value) : run.after(.zero) { body(value) } }
    }

    // MARK: Starting

    private func createFolders() throws {
        let disks = context.host.disks
        ownFolder = try disks.makeFolder().path
        inputFolder = try disks.makeCommonFolder()
        disks.isBuildingImage = scenario.given.contains(where: \.action.isCommand)
        for folder in scenario.sharedFolders {
            try disks.share(scenario.path(of: folder))
        }
    }

    private func startReceivers() {
        let names = run.receivers.map(\.name)
        for host in names + scenario.receiverHosts {
            let address = serve(at: host) { [weak run] call, respond in
                run?.programs?.synchronized { [weak run] in respond(run?.record($0, to: host)) }(call)
            }
            addresses += names.contains(host) ? ["\(Program.addressVariable(of: host))=" + address] : []
        }
    }

    private func exporterAddress(at agent: Int) -> String {
        guard !isVirtual else { return "\(VirtualAddress.localhost):\(Testbed.exporterPort)" }

        let exporter = testbed.exporter(of: agent)
        return serve(at: "") { [weak run] request, respond in run?.after(.zero) { exporter(request, respond) } }
    }

    private func serve(at host: String, _ handler: @escaping RequestHandler) -> String {
        do {
            return try context.host.serve(at: host, handler)
        } catch {
            setupError = "\(error)"
            return ""
        }
    }

    private func createReplicas() throws {
        let names = scenario.replicaNames
        let agents = scenario.placeReplicas(on: testbed)
        let locations = agents.indices.map { index in
            context.host.address(ofReplicaAt: agents[index], position: agents[..<index].count { $0 == agents[index] })
        }

        for name in names + scenario.programs.map(\.name) {
            guard let index = scenario.replicas(named: name)?.first else { continue }

            if !Program.hasReservedVariable(name) {
                let (host, port) = locations[index]
                addresses.append("\(Program.addressVariable(of: name))=\(host):\(port)")
            }
            // `ResolvedScenario` has rejected the names of agents.
            try? network?.declareHost(name, as: testbed.agents[agents[index]].name)
        }

        for (index, name) in names.enumerated() {
            let own =
                ProgramLaunch.variables(ofReplica: name, at: locations[index])
                + ["CONSUL_EXPORTER_ADDR=" + exporterAddress(at: agents[index])]
            try addReplica(name, at: agents[index], host: locations[index].host, with: own)
        }
    }

    private func addReplica(_ name: String, at agent: Int, host: String, with own: [String]) throws {
        let (program, folder) = (programs[replicas.count], try context.host.disks.makeFolder())
        let user = changeUser(of: program, in: folder)
        let defaults = own + variables(token: program.token, folder: folder.path) + (user?.variables ?? [])
        let inherited = context.host.environment(at: agent)
        let variables = ProgramLaunch.merge(program.expandedVariables(with: defaults + inherited), over: defaults)

        // In real time, the node's address is not that of the replica.
        let number = replicas.count - indexes(of: program).lowerBound + 1
        let ownServices = program.services(
            ofReplica: number,
            with: variables + inherited,
            address: isVirtual ? nil : host
        )
        let others = zip(replicas, services).filter { $0.0.agent == agent }.flatMap(\.1)
        services.append(ownServices)
        do {
            try program.checkServices(ownServices, besides: others)
            for probe in scenario.probes where scenario.replicas(named: probe.target)?.contains(replicas.count) == true
            {
                try Program.checkVariables(of: probe, among: variables + inherited)
            }
            try program.writeTemplates(to: folder.ourPath, for: user, with: variables + inherited, in: scenario)
        } catch {
            setupError = scenario.location(of: program, field: error.field) + error.reason
        }

        let command = ShellCommand.replacingTheShell(program.command)
        let arguments = program.arguments ?? ["/bin/sh", "-c", scenario.script(for: user?.running(command) ?? command)]
        replicas.append(
            Replica(name, command: arguments, variables: variables, tokenRules: nil, agent: agent, on: context.host)
        )
    }

    /// Gives a replica's folder to the program's user, and returns that; nil if it runs as ours.
    private func changeUser(of program: Program, in folder: ProgramFolder) -> SystemUser? {
        guard let user = try? program.otherUser() else { return nil }
        guard geteuid() == 0 else {
            run.warn(
                LimitationEncounter(
                    .otherUser,
                    "\(program.name) runs as you, and not as \(program.user), because you are not root"
                ).text
            )
            return nil
        }

        _ = chown(folder.ourPath, user.id, user.group)
        if let parent = user.closedFolder(above: folder.path) {
            run.warn("\(program.user) may be unable to use $TMPDIR, because \(parent) is private: run with TMPDIR=/tmp")
        }
        return user
    }

    private func variables(token: String?, folder: String) -> [String] {
        let token = token ?? (scenario.token.isEmpty ? nil : scenario.token)
        return ["TMPDIR=" + folder] + addresses + (token.map { ["CONSUL_HTTP_TOKEN=" + $0] } ?? [])
    }

    /// Starts the programs and their probes, and continues when all are ready.
    func start(then resume: @escaping () -> Void) {
        // The file says which exits are acceptable. A test suite alone may well break the rules on purpose.
        if scenario.declaresPrograms || scenario.expectsClientRules {
            clientRules = testbed.checkRules(
                .init(disabledRules: [.exits, .neverStarts], hasConstantLoad: true, acceptsLongTimeouts: true)
            )
            scenario.activitiesWithoutFaults.map { clientRules?.expect($0, maxAwaitedWait: .zero) }
        }
        foreignServices = replicas.map { testbed.state.localServices(of: $0.agent).map(\.id) }
        probes.forEach { $0.start() }
        testbed.onApplicationChange = run.ifAlive { [unowned self] in follow($0) }

        for (index, replica) in replicas.enumerated() {
            replica.delaysRestarts = false
            replica.isMonitor = !scenario.receivers.isEmpty
            replica.startsIn = isVirtual ? programs[index].startsIn : .zero
            replica.outlivesMainProcess = { [weak self] in
                self?.continues(index, afterStatus: $0, hasNewDaemon: $1) ?? false
            }
            // A verdict can depend on the order of the lines.
            replica.separatesErrors = isVirtual || !scenario.readsOutput
            replica.onLine = synchronized { [unowned self] in record(line: $0.text, isError: $0.isError, of: index) }
            replica.onExit = synchronized { [unowned self] in exited(index, wasTerminated: $0) }
        }
        startPrograms(then: resume)
    }

    /// Starts the programs that have not started yet, and continues when they are ready.
    private func startPrograms(then resume: @escaping () -> Void) {
        let declared = Array(zip(scenario.declaredPrograms, run.resolved.readiness))
        for (program, readiness) in declared where !run.isOver {
            if let start = startTimes[program.name], !readyPrograms.contains(program.name) {
                checkReadiness(of: program, readiness, since: start)
            } else if startTimes[program.name] == nil, program.dependencies.allSatisfy(readyPrograms.contains) {
                launch(program)
            }
        }

        guard !run.isOver else { return }
        guard readyPrograms.count < declared.count else { return resume() }
        run.after(.milliseconds(250)) { [self] in startPrograms(then: resume) }
    }

    private func launch(_ program: Program) {
        startTimes[program.name] = testbed.now
        do {
            for (replica, services) in zip(replicas[indexes(of: program)], services[indexes(of: program)]) {
                for service in services {
                    try testbed.configure(service: service, at: replica.agent)
                }
                try testbed.addProgram(replica.name, at: replica.agent, restart: program.restart.policy)
            }
        } catch {
            run.abort(because: scenario.location(of: program) + error.reason)
        }
    }

    private func indexes(of program: Program) -> Range<Int> {
        scenario.replicas(named: program.name) ?? 0..<0
    }

    private func checkReadiness(of program: Program, _ condition: Condition?, since start: Instant) {
        guard let problem = lackOfReadiness(of: program, condition) else {
            readyPrograms.insert(program.name)
            return
        }

        let limit =
            max(scenario.convergenceTimeout, Self.maxReadinessWait * 2) + program.startsIn + program.checkInterval
        if testbed.now - start > limit {
            let reason = "\(program.name) is not ready after \(GoDuration.format(limit)): \(problem)"
            run.abort(because: scenario.location(of: program, field: "ready") + reason)
        }
    }

    private func lackOfReadiness(of program: Program, _ condition: Condition?) -> String? {
        let own = indexes(of: program)
        if let condition {
            let sample = run.sources[condition].latest
            let threshold = condition.threshold
            return threshold.holds(for: sample)
                ? nil : "\(condition.text) is false (\(threshold.explanation(of: sample)))"
        }
        if program.isJob, isAwaited(program) {
            let advice = scenario.isOutageTest ? "; if it is the monitor, let it keep running, without job = true" : ""
            return own.allSatisfy(hasFinished) ? nil : "the job has not finished" + advice
        }

        // A program that starts during a fault may only become ready after a step has healed that.
        guard !run.timeline.hasActiveFaults, let late = own.first(where: { !isReady($0) }) else { return nil }
        return "\(replicas[late].name) \(replicas[late].lastExit?.summary ?? "is not running")"
    }

    private func isAwaited(_ program: Program) -> Bool {
        scenario.isOutageTest || scenario.programs.contains { $0.dependencies.contains(program.name) }
    }

    /// Returns true once a replica has used Consul, responds to its probes, and its services pass their checks.
    func isReady(_ index: Int) -> Bool {
        let replica = replicas[index]
        guard let start = replica.runningSince else { return replica.hasFinished }

        let uptime = testbed.now - start - replica.startsIn
        guard uptime >= .zero else { return false }
        guard uptime < max(Self.maxReadinessWait, programs[index].checkInterval + Self.firstRequestTimeout) else {
            return true
        }
        guard replica.firstSuccess != nil || uptime >= Self.firstRequestTimeout else { return false }
        // The steps must not miss a job's work.
        guard !programs[index].isJob else { return true }

        let datacenter = testbed.agents[replica.agent].datacenter
        return probes.allSatisfy { $0.isReady(index) }
            && testbed.state.localServices(of: replica.agent).allSatisfy { id, name in
                guard !foreignServices[index].contains(id) else { return true }

                let listed = testbed.state.health(of: name, in: datacenter).filter { $0.id == id }
                return !listed.isEmpty && listed.allSatisfy(\.isPassing)
            }
    }

    // MARK: Running

    /// Returns true if the replica is a job that has succeeded.
    func hasFinished(_ index: Int) -> Bool {
        programs[index].isJob && replicas[index].hasFinished
    }

    /// The time from which all running replicas with `starts_in` can listen; nil if there are none.
    var endOfSlowStarts: Instant? {
        replicas.filter { $0.hasProcess && $0.startsIn > .zero }.compactMap { replica in
            replica.startedAt.map { $0 + replica.startsIn }
        }.max()
    }

    /// The reason why the run can't end yet; nil if all jobs have ended.
    var unfinishedJob: String? {
        let unfinished = zip(programs, replicas).first { program, replica in
            program.isJob && !replica.hasFinished && (replica.runningSince != nil || program.restart != .never)
        }
        return unfinished.map { "the job \($1.name) has not finished" }
    }

    /// The limitations that the programs have met so far.
    var encounters: [LimitationEncounter] {
        let ofAddresses = replicas.compactMap { replica in
            network?.usesOfFormerAddresses[replica.agent].map { time in
                let text = "$HOST is still the former address of the machine of \(replica.name): "
                return LimitationEncounter(.newAddress, text + "use localhost or $HOSTNAME", at: time)
            }
        }
        return context.host.encounters + ownEncounters + ofAddresses
    }

    func record(_ limitation: Limitation, _ detail: String, at time: Instant? = nil) {
        ownEncounters.record(LimitationEncounter(limitation, detail, at: time))
    }

    func record(_ phase: AgentPhase, of index: Int) {
        states[index].append((testbed.now, phase))
    }

    private func follow(_ process: ApplicationProcess) {
        guard let index = replicas.firstIndex(where: { $0.name == process.name }) else { return }

        if process.hasIgnoredTermination {
            run.warn("\(process.name) did not exit within 30s of SIGTERM, and was killed")
        }

        let isRestart = process.state == .running && !replicas[index].hasProcess && run.hasBegun && !run.hasEnded
        if isRestart, !isVirtual, programs[index].startsIn > .zero {
            record(.slowStartsInRealTime, "in real time, starts_in has no effect on \(process.name): use virtual time")
        }

        replicas[index].follow(process)
        let phase: AgentPhase =
            switch process.state {
            case .running: .running
            case .frozen: .frozen
            case .dead: hasFinished(index) ? .gone : .down
            }
        record(phase, of: index)
    }

    private func record(line: String, isError: Bool, of index: Int) {
        log.record(line: line, isError: isError, of: replicas[index].name, at: testbed.now)
        lastLineTime = max(testbed.now, lastLineTime + .nanoseconds(1))
        for probe in probes {
            probe.record(line: line, of: index, at: lastLineTime)
        }
    }

    /// Returns true if a replica goes on without its main process. Otherwise, its supervisor kills the others.
    private func continues(_ index: Int, afterStatus status: Int32, hasNewDaemon: Bool) -> Bool {
        let (program, replica) = (programs[index], replicas[index])
        guard replica.process?.isTerminating == false, !program.isJob else { return false }
        if replica.isStoppingAfterSignal {
            guard !program.restart.policy.restarts(afterStatus: Int(status)) else { return false }

            let advice = "if that was only the shell, start the last command with exec"
            run.warn("a signal has ended the main process of \(replica.name), but its others live on: \(advice)")
            return true
        }

        guard status == 0, let start = replica.startedAt else { return false }

        // A later exit is the end of the program, unless that has just moved into the background.
        return hasNewDaemon || testbed.now - start < Self.maxDetachTime + program.startsIn
    }

    private func exited(_ index: Int, wasTerminated: Bool) {
        let (program, replica) = (programs[index], replicas[index])
        guard let exit = replica.lastExit else { return }
        if program.arguments != nil || hasFinished(index) {
            run.tracker?.recordEnd(of: index)
        }
        guard program.arguments == nil else { return commandExited(with: exit.status) }

        if replica.hasLeftChildren {
            reportKilledChildren(of: index, afterStatus: exit.status, wasTerminated: wasTerminated)
        }

        // A monitor's warm-up is part of its start.
        let isStarting = !run.hasBegun || scenario.isOutageTest && run.timeline.steps.isEmpty && !run.hasEnded
        let laterPhase: ProgramExit.Phase = run.hasEnded ? .ended : .running
        let kind = ProgramExit(
            status: exit.status,
            phase: isStarting ? .starting : laterPhase,
            isJob: program.isJob,
            restarts: program.restart.policy.restarts(afterStatus: Int(exit.status)),
            wasTerminated: wasTerminated,
            isAfterSignal: replica.isStoppingAfterSignal,
            quickExits: replica.quickExits,
            isDuringFault: run.timeline.hasActiveFaults
        ).kind

        let behavior = exit.summary + advice(afterStatus: exit.status)
        switch kind {
        case .expected:
            break
        case .failedStart:
            let location = scenario.location(of: program, field: "command")
            run.abort(because: "\(location)\(replica.name) could not start: it \(behavior)")
        case .unexpected:
            let details = "\(replica.name) \(behavior)"
            run.recordViolation("unexpected exit of \(program.name)", details, dependingOn: .programs)
            if !run.hasBegun, program.isJob {
                run.abort(because: "the job \(replica.name) has failed before the scenario began")
            }
        }
    }

    private func advice(afterStatus status: Int32) -> String {
        let ofDaemons = isVirtual ? "" : ". If it is a daemon, keep it in the foreground in real time"
        return switch status {
        case 0: "; if it ends by itself, set job = true" + ofDaemons
        case 126: "; make it executable"
        case 127: "; install it, or give its path relative to the scenario's folder"
        default: ""
        }
    }

    private func reportKilledChildren(of index: Int, afterStatus status: Int32, wasTerminated: Bool) {
        let replica = replicas[index]
        let event = "the first process of \(replica.name) exited before its children, which were killed: "
        if !isVirtual, !wasTerminated || replica.isStoppingAfterSignal {
            let text = event + "keep the program in the foreground, or use virtual time"
            if !programs[index].isJob, replica.isStoppingAfterSignal || status == 0 {
                record(.processesInRealTime, text, at: testbed.now)
            } else {
                run.warn(text)
            }
        } else if !replica.isStoppingAfterSignal {
            let wasSignaled = wasTerminated || !replica.recentSignals.isEmpty
            run.warn(event + (wasSignaled ? "start the last command with exec" : "keep the program in the foreground"))
        }
    }

    /// Stops all processes, first with SIGTERM, so that a database can free its shared memory.
    func stop() {
        testbed.onApplicationChange = nil
        testbed.guardControl(nil)
        for replica in replicas {
            replica.detach()
        }
        guard isVirtual else { return context.host.terminateAll(context.done) }

        // Unlike the host for real time, the tracer only kills.
        replicas.forEach { $0.terminate() }
        testbed.after(ProgramLauncher.gracePeriod) { [context] in context.host.terminateAll(context.done) }
    }
}
