// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The user's programs in one run. It starts them in their order, and watches their output and their exits.
final class ProgramSet {
    /// The means with which a run starts processes.
    struct Context {
        let host: any ProgramHost
        /// Further environment variables of all commands, as `NAME=value`.
        let variables: [String]
        /// A new folder for each replica, and a last one for the scenario's own commands.
        let folders: [String]
        /// Called after the run, when no process is left.
        let done: () -> Void
        /// Tells the user of a command what the run is doing, since that can take minutes.
        var notify: (String) -> Void = { _ in }
    }

    let context: Context
    private(set) var replicas: [Replica] = []
    private(set) var probes: [ProbeRunner] = []
    private(set) var rules: RuleChecker?
    /// The states of each replica's process.
    private(set) var states: [[(since: Instant, phase: AgentPhase)]]
    var log: ProgramLog
    /// The number of the command's reads that have avoided an outage, as they were meant to.
    var readsWithoutLeader = 0
    /// The number of its requests before the first step; nil until that has run.
    var requestsBeforeSteps: Int?
    unowned let run: RunningScenario

    /// The program of each replica.
    private let programs: [Program]
    /// The variables with the addresses of all replicas and receivers, such as `WORKER_1_ADDR`.
    private var addresses: [String] = []
    /// The reason why a receiver or an exporter can't listen.
    private var listenError: String?
    private var startTimes: [String: Instant] = [:]
    private var readyPrograms: Set<String> = []
    /// For each replica, the services that its agent had before any program started.
    private var foreignServices: [[String]] = []
    private var dateEncounter: LimitEncounter?
    /// The number of times that a watch has started its script.
    private(set) var watchScriptCount = 0
    /// The latest failure of such a script.
    private(set) var watchScriptError: String?

    /// A replica that has sent no request for this long may not use Consul.
    private static let firstRequestTimeout = Duration.seconds(5)
    /// A replica that has run for this long is ready in any case. A standby may never pass its checks.
    private static let maxReadinessWait = Duration.seconds(30)
    /// A program may exit a few times until another one is up.
    private static let maxStarts = 15
    private static let commandTimeout = Duration.seconds(600)

    var testbed: Testbed { context.host.testbed }
    var isVirtual: Bool { network != nil }
    /// A delay of up to a second, so that each seed's steps meet the programs' timers in another phase.
    var phaseShift: Duration { .milliseconds((testbed.seed &- 1) &* 618 % 1_000) }
    /// A delay that moves the steps to another moment between two scrapes, for intervals of up to a minute.
    var scrapeShift: Duration {
        guard isVirtual, run.resolved.conditions.contains(where: { $1.measure.isAboutPages }) else { return .zero }
        return .seconds(75) * Scenario.scrapePhase(of: testbed.seed)
    }
    var expectsRules: Bool { scenario.expectations.contains { if case .rules = $0.assertion { true } else { false } } }
    private var network: ClientNetwork? { (testbed as? EmbeddedTestbed)?.socketNetwork }
    private var scenario: Scenario { run.scenario }

    init(_ context: Context, in run: RunningScenario) {
        self.context = context
        self.run = run
        programs = run.scenario.programs.flatMap { Array(repeating: $0, count: $0.replicas) }
        states = programs.map { _ in [] }
        log = ProgramLog(keepsHistory: run.scenario.readsHistory)
        startReceivers()
        testbed.exporterToken = scenario.prometheus?.token ?? scenario.token
        createReplicas()
        testbed.runWatchScripts(with: run.ifAlive { [unowned self] in start($0) })
        probes = scenario.probes.map { ProbeRunner($0, of: self, in: run) }
    }

    /// Returns a callback for an event of a process. In real time, the cluster's clock has to catch up first.
    func synchronized<Value>(_ body: @escaping (Value) -> Void) -> (Value) -> Void {
        run.ifAlive { [unowned self] value in isVirtual ? body(value) : run.after(.zero) { body(value) } }
    }

    // MARK: Starting

    static func addressVariable(of name: String) -> String {
        name.uppercased().replacing("-", with: "_") + "_ADDR"
    }

    private func startReceivers() {
        for log in run.receivers {
            let handler: RequestHandler = { [weak run] call, respond in
                run?.programs?.synchronized { [weak run] in respond(run?.record($0, in: log)) }(call)
            }
            addresses.append("\(Self.addressVariable(of: log.name))=" + serve(at: log.name, handler))
            if let host = log.receiver.host {
                _ = serve(at: host, handler)
            }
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
            listenError = "\(error)"
            return ""
        }
    }

    private func createReplicas() {
        let names = scenario.replicaNames
        let agents = scenario.placeReplicas(on: testbed)
        let locations = agents.indices.map { index in
            context.host.address(ofReplicaAt: agents[index], position: agents[..<index].count { $0 == agents[index] })
        }

        for name in names + scenario.programs.map(\.name) {
            guard let index = scenario.replicas(named: name)?.first else { continue }

            addresses.append("\(Self.addressVariable(of: name))=\(locations[index].host):\(locations[index].port)")
            // `ResolvedScenario` has rejected the names of agents.
            try? network?.declareHost(name, as: testbed.agents[agents[index]].name)
        }

        replicas = programs.enumerated().map { index, program in
            let own =
                ProgramLaunch.variables(ofReplica: names[index], at: locations[index])
                + ["CONSUL_EXPORTER_ADDR=" + exporterAddress(at: agents[index])]
            let defaults = own + variables(token: program.token, folder: context.folders[index])
            let known = defaults + context.host.environment(at: agents[index])
            return Replica(
                names[index],
                command: program.arguments
                    ?? ["/bin/sh", "-c", scenario.script(for: ShellCommand.replacingTheShell(program.command))],
                variables: ProgramLaunch.merge(
                    program.variables.map { ShellCommand.expand($0, with: known) },
                    over: defaults
                ),
                tokenRules: nil,
                agent: agents[index],
                on: context.host
            )
        }
    }

    private func variables(token: String?, folder: String) -> [String] {
        let token = token ?? (scenario.token.isEmpty ? nil : scenario.token)
        return ["TMPDIR=" + folder] + addresses + context.variables + (token.map { ["CONSUL_HTTP_TOKEN=" + $0] } ?? [])
    }

    /// Starts the programs and their probes, and continues when all are ready.
    func start(then resume: @escaping () -> Void) {
        if let listenError {
            return run.abort(because: listenError)
        }

        // The file says which exits are acceptable. A test suite alone may well break the rules on purpose.
        if scenario.declaresPrograms || expectsRules {
            rules = testbed.checkRules(
                .init(disabledRules: [.exits, .neverStarts], hasConstantLoad: true, acceptsLongTimeouts: true)
            )
        }
        foreignServices = replicas.map { testbed.state.localServices(of: $0.agent).map(\.id) }
        probes.forEach { $0.start() }
        testbed.onApplicationChange = run.ifAlive { [unowned self] in follow($0) }

        for (index, replica) in replicas.enumerated() {
            replica.delaysRestarts = false
            replica.onLine = synchronized { [unowned self] in record(line: $0, of: index) }
            replica.onExit = synchronized { [unowned self] in exited(index, wasTerminated: $0) }
        }
        startPrograms(then: resume)
    }

    private func startPrograms(then resume: @escaping () -> Void) {
        let declared = scenario.declaredPrograms
        for (program, readiness) in zip(declared, run.resolved.readiness) where !run.isOver {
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
            for replica in replicas[indexes(of: program)] {
                try testbed.addProgram(replica.name, at: replica.agent, restart: program.restart.policy)
            }
        } catch {
            run.abort(because: error.reason)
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

        let limit = max(scenario.convergenceTimeout, Self.maxReadinessWait * 2)
        if testbed.now - start > limit {
            run.abort(because: "\(program.name) is not ready after \(GoDuration.format(limit)): \(problem)")
        }
    }

    private func lackOfReadiness(of program: Program, _ condition: Condition?) -> String? {
        let own = indexes(of: program)
        if let condition {
            run.sources.record()
            let sample = run.sources.latestSample(of: condition)
            let threshold = condition.threshold
            return threshold.holds(for: sample)
                ? nil : "\(condition.text) is false (\(threshold.explanation(of: sample)))"
        }
        if program.isJob, scenario.programs.contains(where: { $0.dependencies.contains(program.name) }) {
            return own.allSatisfy(hasFinished) ? nil : "the job has not finished"
        }

        // A program that starts during a fault may only become ready after a step has healed that.
        guard !run.timeline.hasActiveFaults, let late = own.first(where: { !isReady($0) }) else { return nil }
        return "\(replicas[late].name) \(replicas[late].lastExit?.summary ?? "is not running")"
    }

    /// Returns true once a replica has used Consul, responds to its probes, and its services pass their checks.
    func isReady(_ index: Int) -> Bool {
        let replica = replicas[index]
        guard let start = replica.runningSince else { return replica.hasFinished }

        let uptime = testbed.now - start
        guard uptime < Self.maxReadinessWait else { return true }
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

    /// The reason why the run can't end yet; nil if all jobs have ended.
    var unfinishedJob: String? {
        let unfinished = zip(programs, replicas).first { program, replica in
            program.isJob && !replica.hasFinished && (replica.runningSince != nil || program.restart != .never)
        }
        return unfinished.map { "the job \($1.name) has not finished" }
    }

    /// The time at which the last job has ended: `Window.never` while one runs, and nil if there is none.
    var jobsEnd: Duration? {
        guard unfinishedJob == nil else { return Window.never }
        return programs.indices.filter { programs[$0].isJob }.compactMap { replicas[$0].lastExit?.at }.max().map {
            $0 - run.startedAt + .nanoseconds(1)
        }
    }

    /// Tells the rules that the programs are meant to go on with what they are doing, whatever a fault does next.
    func faultWillStart() {
        guard let rules, !rules.hasActiveFaults else { return }
        rules.expectCurrentActivities(of: programs.indices.filter { !programs[$0].isJob }.map { replicas[$0].name })
    }

    /// The limits that the programs have met so far.
    var encounters: [LimitEncounter] { context.host.encounters + [dateEncounter].compactMap { $0 } }

    /// Notices an error about a certificate that is newer than the virtual date.
    func checkDate(in message: String) {
        guard isVirtual, dateEncounter == nil, message.contains("not yet valid") || message.contains("NotYetValid")
        else {
            return
        }

        let advice = "in virtual time, the date is 2026-01-05: issue it for an earlier date, or pass -real-time"
        dateEncounter = LimitEncounter(.date, "a certificate was not yet valid, because " + advice, at: testbed.now)
    }

    func record(_ phase: AgentPhase, of index: Int) {
        states[index].append((testbed.now, phase))
    }

    private func follow(_ process: ApplicationProcess) {
        guard let index = replicas.firstIndex(where: { $0.name == process.name }) else { return }

        if process.hasIgnoredTermination {
            run.warn("\(process.name) did not exit within 30s of SIGTERM, and was killed")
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

    private func record(line: String, of index: Int) {
        checkDate(in: line)
        log.record(line: line, of: replicas[index].name, at: testbed.now)
        for probe in probes {
            probe.record(line: line, of: index)
        }
    }

    private func exited(_ index: Int, wasTerminated: Bool) {
        let (program, replica) = (programs[index], replicas[index])
        guard let exit = replica.lastExit else { return }
        if program.arguments != nil || hasFinished(index) {
            run.tracker?.recordEnd(of: index)
        }
        guard program.arguments == nil else { return commandExited(with: exit.status) }

        if replica.hasLeftChildren {
            let advice = wasTerminated ? "start the last command with exec" : "keep the program in the foreground"
            run.warn("the first process of \(replica.name) exited before its children, which were killed: \(advice)")
        }

        let isInCrashLoop = run.isWarmingUp && !run.timeline.hasActiveFaults && replica.quickExits >= Self.maxStarts
        let couldNotStart = ShellCommand.launchFailures.contains(exit.status) || isInCrashLoop && exit.status != 0
        let isRestarted = program.restart.policy.restarts(afterStatus: Int(exit.status)) && !couldNotStart
        guard !wasTerminated, !isRestarted, !program.isJob || exit.status != 0 else { return }

        let advice = exit.status == 0 ? "; if it ends by itself, set job = true" : ""
        if run.isWarmingUp, couldNotStart || !run.timeline.hasActiveFaults && !program.isJob {
            run.abort(because: "\(replica.name) could not start: it \(exit.summary)\(advice)")
        } else if run.convergedAt != nil, !run.isOver {
            // The run only goes on for another expectation.
            run.warn("after the end of the scenario, \(replica.name) \(exit.summary)")
        } else {
            let details = "\(replica.name) \(exit.summary)\(advice)"
            run.recordViolation("unexpected exit of \(program.name)", details, dependingOn: .programs)
        }
    }

    /// Runs a watch's script on the machine of its agent.
    private func start(_ script: WatchScript) {
        guard !run.isOver else { return }

        watchScriptCount += 1
        let input = context.folders[programs.count] + "/watch-\(watchScriptCount).json"
        do {
            try Files.replace(input, with: Array(script.input.utf8), syncs: false)
        } catch {
            return run.abort(because: error.message)
        }

        let command =
            "exec \(script.arguments.map(ScenarioRun.quoted).joined(separator: " ")) <\(ScenarioRun.quoted(input))"
        runScript(scenario.script(for: command), with: ["CONSUL_INDEX=\(script.index)"], at: script.agent) {
            [self] status, output in
            unlink(input)
            let summary = "a watch's script " + ShellCommand.summary(status: status, output: output)
            if ShellCommand.launchFailures.contains(status) {
                return run.abort(because: summary)
            }
            // Consul only logs this. A script may well fail if `grep` finds nothing.
            if status != 0, !output.isEmpty {
                watchScriptError = summary
            }
            script.finish(status, output)
        }
    }

    /// Runs one of the scenario's own scripts.
    ///
    /// - Parameter agent: the agent on its machine; nil for one that no fault affects.
    func runScript(
        _ script: String,
        with own: [String] = [],
        at agent: Int? = nil,
        completion: @escaping (Int32, String) -> Void
    ) {
        // In real time, the agent of a replica would attribute the script's requests to that.
        let agent = agent ?? run.unaffectedAgent(avoiding: isVirtual ? [] : replicas.map(\.agent))
        let finish = synchronized(completion)
        let deadline = testbed.now + Self.commandTimeout
        var launch = ProgramLaunch(["/bin/sh", "-c", script], as: .setup, agent: agent) { [testbed] status, output in
            let note = testbed.now < deadline ? "" : "\n(killed after \(GoDuration.format(Self.commandTimeout)))"
            finish((status, output + note))
        }
        launch.variables = own + ["PYTHONUNBUFFERED=1"] + variables(token: nil, folder: context.folders[programs.count])
        launch.limit = Self.commandTimeout
        context.host.start(launch)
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
