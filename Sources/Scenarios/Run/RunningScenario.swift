// SPDX-License-Identifier: MIT

import FakeConsul

/// One run of a scenario on a testbed.
///
/// It sets up the cluster, runs the steps while clients generate load, heals all faults, and waits for the cluster to
/// converge. An expectation that is met before the healing is decided then, and the others at the end.
package final class RunningScenario {
    let resolved: ResolvedScenario
    var scenario: Scenario { resolved.scenario }
    let testbed: Testbed
    private let observer: ChangeObserver

    private(set) var clients: [Client] = []
    /// For each load, the number of clients with each view of the cluster.
    private(set) var viewCounts: [Int: [Client.View: Int]] = [:]
    private var lastList = (body: [UInt8](), ids: [String](), addresses: [String]())
    /// The requests of all simulated clients, and their responses, in order.
    private(set) var requests: [RequestEvent] = []
    /// The number of requests that callers have sent to Consul.
    var lookups = 0
    var kvHistory = KVHistoryRecorder()
    var timeline: Timeline
    private(set) var checks: [ExpectationCheck]
    /// Violated invariants, and steps that did not run.
    private(set) var findings: [(text: String, at: Duration)] = []
    /// True if the command exited before all faults were healed.
    private(set) var isCutShort = false
    /// The invariants that applied to this run and were not violated.
    private(set) var invariantChecks: [ScenarioRun.Check] = []
    /// The command's requests up to its latest reset of the cluster; nil if there was none.
    private(set) var exposureBeforeReset: Exposure?
    /// The number of the command's requests before the first step; nil until that has run.
    private(set) var requestsBeforeSteps: Int?
    /// The number of resets after which the setup is still being restored.
    private var pendingResets = 0
    private lazy var registeredServices = scenario.registeredServices
    private lazy var actions = ActionRunner(self)
    /// The schedules for the remaining repetitions of each step with random faults.
    private var schedules: [Int: [FaultSchedule]]
    let faultLog: FaultLog
    /// True if a search or the user has chosen the faults of such a step.
    private(set) var hasChosenFaults = false
    /// Decides which faults to inject, if the scenario runs inside `simulate`.
    private let faultFilter: FaultFilter?
    /// If set, receives the steps that can't be executed, and the run continues without them.
    var onStepFailure: ((_ step: Int, _ errorMessage: String) -> Void)?
    /// True if a step never ran, or a load never started.
    private(set) var isIncomplete = false

    private enum Progress {
        case waiting, running, finished
    }

    private var progress: [Progress]
    /// The number of elections before each step that has run.
    private var electionsBefore: [Int: Int] = [:]
    private var startedAt: Instant
    /// The time after which no step starts. Healing follows, unless it would decide an expectation.
    private(set) var stepsEndedAt: Duration?
    private(set) var healedAt: Duration?
    /// True once the clients have stopped.
    private(set) var isOver = false
    /// The command under test, if any. The run does not end until the command exits.
    let command: [String]?
    private let startCommand: () -> Void
    private var isCommandOver: Bool
    private var recorder: TimelineRecorder?
    /// The run up to the command's exit. Its timeline begins `startupTime` before the scenario's clock.
    typealias CommandExit = (failure: String?, timeline: RunTimeline, startupTime: Duration)
    private(set) var commandExit: CommandExit?
    /// The time from the start of the command to that of the scenario's clock; nil until then.
    private var startupTime: Duration?
    /// The part of the wait for the command's first request that was not needed.
    private var skippedTime = Duration.zero
    /// The number of the command's reads that have avoided an outage, as they were meant to.
    private(set) var readsWithoutLeader = 0
    /// The command's action that keeps expectations from being checked, such as `reset the cluster`.
    private(set) var interference: String?
    /// True if the command is being terminated because it has outlasted the scenario.
    package var isStoppingCommand = false
    private var isAwaitingCommand = false
    /// Called once if only the command keeps the run from ending.
    package var onAwaitingCommand: (() -> Void)?
    private var finish: (ScenarioRun) -> Void

    /// How long clients run before and after the steps.
    package struct Timing {
        /// The warm-up period. Requests during it are not counted.
        var warmUpTime = Duration.seconds(2)
        /// The time for which clients keep running after all faults are healed.
        var coolDownTime = Duration.seconds(10)
        /// Prolongs the warm-up before the first step, for observers of the healthy cluster.
        var extraWarmUpTime = Duration.zero

        package static func withExtraWarmUp(of time: Duration) -> Timing {
            Timing(extraWarmUpTime: time)
        }
    }

    private let timing: Timing
    /// How long a step waits for its condition, and the first step for the command's first request.
    private static let conditionTimeout = Duration.seconds(600)
    /// An upper limit that no reasonable scenario reaches.
    private static let maxEvents = 10_000_000
    package static let journalCapacity = 200_000
    /// The exit statuses of a command that `timeout`, SIGINT or SIGTERM has ended.
    private static let stopStatuses: [Int32] = [124, 130, 143]

    init(
        _ resolved: ResolvedScenario,
        on testbed: Testbed,
        for command: [String]?,
        timing: Timing,
        faultLog: FaultLog,
        faultFilter: FaultFilter? = nil,
        begin startCommand: @escaping () -> Void,
        finish: @escaping (ScenarioRun) -> Void
    ) {
        self.resolved = resolved
        self.timing = timing
        self.faultLog = faultLog
        self.faultFilter = faultFilter
        self.command = command
        isCommandOver = command == nil
        self.testbed = testbed
        observer = ChangeObserver(testbed)
        self.startCommand = startCommand
        self.finish = finish
        startedAt = testbed.now
        progress = resolved.scenario.steps.map { _ in .waiting }
        schedules = resolved.scenario.drawSchedules(on: testbed)
        timeline = Timeline(testbed)
        checks = zip(resolved.expectations, resolved.expectationStarts).map { ExpectationCheck($0, start: $1) }
        if command != nil {
            testbed.journal.excludeSimulatedClients()
        }
        prepare(0)
    }

    /// The time since the run started.
    var now: Duration { testbed.now - startedAt }
    /// The time for the simulated clients. Unlike `now`, it doesn't jump at the command's first request.
    var clientTime: Duration { now - skippedTime }
    /// True from the end of the setup until the run starts.
    package var isWarmingUp: Bool { now < .zero }

    /// Returns a callback that does nothing once the run has been deallocated. The testbed can outlive the run, so
    /// clients and actions must pass it only such callbacks.
    func ifAlive<Value>(_ body: @escaping (Value) -> Void) -> (Value) -> Void {
        { [weak self] value in
            guard let self else { return }
            withExtendedLifetime(self) { body(value) }
        }
    }

    /// Schedules work for a client or an action. It is dropped if the run has been deallocated by then.
    func after(_ delay: Duration, _ work: @escaping () -> Void) {
        // This runs for every request, and the generic `ifAlive` would allocate three more closures.
        testbed.after(delay) { [weak self] in
            guard let self else { return }
            withExtendedLifetime(self, work)
        }
    }

    // MARK: Clients

    /// Records that a client sent a request or received a response.
    @discardableResult
    func record(_ client: Client, _ response: RequestEvent.Response?) -> Duration {
        guard now >= .zero else { return clientTime }

        requests.append(RequestEvent(at: now, load: client.load, client: client.number, response: response))
        if requests.count == Self.maxEvents {
            end(with: (.aborted, "more than \(Self.maxEvents / 2) requests"))
        }
        if observer.watchesRequests {
            observer.changed()
        }

        return clientTime
    }

    func viewChanged(_ client: Client, after old: Client.View) {
        let left = (viewCounts[client.load]?[old] ?? 0) - 1
        viewCounts[client.load]?[old] = left > 0 ? left : nil
        viewCounts[client.load]?[client.view, default: 0] += 1
        observer.changed()
    }

    func lockChanged(_ client: Client) {
        timeline.lockChanged(of: client, scenario.loads[client.load], at: max(now, .zero))
        observer.changed()
    }

    /// Returns the start of the IDs of a load's instances, if their service has others that they must not replace.
    func instancePrefix(of load: Int, sharing service: String) -> String? {
        let isShared = registeredServices.count { $0 == service } > 1 || testbed.state.hasInstances(of: service)
        return isShared ? "\(service)-\(scenario.loads[load].name)-" : nil
    }

    private func startClients(of number: Int) {
        guard stepsEndedAt == nil, timeline.loads[number] == nil else { return }

        timeline.loads[number] = now
        let load = scenario.loads[number]
        let agents = testbed.agents(for: load.via)
        for client in 0..<load.clients.count {
            let client = Client(client, of: number, at: agents[client % agents.count], in: self)
            clients.append(client)
            viewCounts[number, default: [:]][client.view, default: 0] += 1
            client.start(load.clients)
        }

        guard now >= .zero else { return }

        observer.changed()
        testbed.after(timing.warmUpTime) { [self] in observer.changed() }

        if scenario.duration == nil {
            finishIfAllStepsRan()
        }
    }

    /// Returns false while it is too early to evaluate a condition on clients. They need a moment to get their first
    /// responses, but conditions on request statistics apply immediately.
    func canEvaluate(_ condition: Condition) -> Bool {
        guard let load = condition.load(in: scenario) else { return true }
        guard let start = timeline.loads[load] else { return false }
        return condition.measure.isCumulative || now >= start + timing.warmUpTime
    }

    // MARK: Steps

    private func prepare(_ given: Int) {
        guard given < scenario.given.count else { return warmUp() }

        perform(scenario.given[given].action, at: .given(given), for: nil) { [self] errorMessage in
            if let errorMessage {
                return end(with: (.aborted, "given \(given + 1): \(errorMessage)"))
            }
            prepare(given + 1)
        }
    }

    /// Gives the clients time for their first requests, which are not counted, and then starts the run.
    private func warmUp() {
        // A command may run with a paused clock, so it must not wait for a warm-up that nothing needs.
        let isNeeded = command == nil || !scenario.loads.isEmpty || !scenario.given.isEmpty
        let time = isNeeded ? timing.warmUpTime + timing.extraWarmUpTime : .zero
        startedAt = testbed.now + time + (command == nil ? .zero : Self.conditionTimeout)
        for load in resolved.starts.indices where resolved.starts[load] == nil {
            startClients(of: load)
        }

        testbed.after(time) { [self] in
            command == nil ? begin() : awaitFirstRequest()
            startCommand()
        }
    }

    private func awaitFirstRequest() {
        recorder = testbed.recordTimeline()
        observeCommand()

        // If the setup has closed a port, the first request may be unable to arrive.
        let isBlocked = !timeline.faults.isEmpty && testbed.journal.hasClosedPort
        testbed.after(isBlocked || exposure.requests > 0 ? .zero : Self.conditionTimeout) { [self] in begin() }
    }

    private func observeCommand() {
        testbed.journal.setCapacity(Self.journalCapacity)
        testbed.journal.afterNextRequest { [weak self] in self?.begin() }
        testbed.journal.observeReadsWithoutLeader { [weak self] in self?.readsWithoutLeader += 1 }
    }

    private func begin() {
        guard startupTime == nil else { return }

        skippedTime = command == nil ? .zero : startedAt - testbed.now
        startupTime = command == nil ? .zero : Self.conditionTimeout - skippedTime
        startedAt = startedAt - skippedTime
        recorder?.note("its clock starts", from: "scenario")
        if faultFilter == nil {
            faultLog.start = startedAt
        }

        // Reports show the callers of each instance, and checks of the journal need all of it.
        let readsJournal = resolved.expectations.contains { $0?.condition.isAboutPath ?? true }
        if readsJournal || !testbed.state.instances(since: startedAt).isEmpty {
            testbed.journal.setCapacity(Self.journalCapacity)
        }

        observer.watchedData = resolved.watchedData
        observer.watchesRequests = resolved.watchesRequests
        observer.onChange = { [weak self] in self?.evaluate() }

        for (step, trigger) in resolved.triggers.enumerated() {
            if case .at(let time) = trigger {
                testbed.after(time) { [self] in startStep(step) }
            }
        }

        for (load, start) in resolved.starts.enumerated() {
            if case .at(let time) = start {
                testbed.after(time) { [self] in startClients(of: load) }
            }
        }

        if let duration = scenario.duration {
            testbed.after(duration) { [self] in heal() }
        } else {
            finishIfAllStepsRan()
        }

        evaluate()
    }

    private func startStep(_ step: Int) {
        guard stepsEndedAt == nil, progress[step] == .waiting else { return }
        progress[step] = .running
        testbed.after(scenario.steps[step].wait) { [self] in
            perform(step, times: scenario.steps[step].times)
        }
    }

    private func perform(_ number: Int, times: Int) {
        guard stepsEndedAt == nil else { return }

        let step = scenario.steps[number]
        timeline.recordStep(number, at: now)
        if !step.action.isFault {
            // Its values may hold tokens, or a whole script.
            recorder?.note(step.action.json.members.first?.name ?? "", from: "step \(number + 1)")
        }
        requestsBeforeSteps = requestsBeforeSteps ?? exposure.requests
        electionsBefore[number] = electionsBefore[number] ?? timeline.elections
        perform(step.action, at: .step(number), for: step.duration) { [self] errorMessage in
            if let errorMessage {
                guard let onStepFailure else { return end(with: (.aborted, "step \(number + 1): \(errorMessage)")) }
                onStepFailure(number, errorMessage)
                return end(of: number)
            }

            let isLast = times == 1
            testbed.after(isLast ? step.duration ?? .zero : step.every) { [self] in
                if isLast {
                    end(of: number)
                } else {
                    perform(number, times: times - 1)
                }
            }

            observer.changed()
        }
    }

    /// Performs an action, unless it is a fault that this run leaves out.
    private func perform(
        _ action: Action,
        at position: FaultFilter.Position,
        for time: Duration?,
        done: @escaping ActionRunner.Completion
    ) {
        if let step = position.step, case .fault(let fault) = action, let drawn = schedules[step]?.removeFirst() {
            play(Injection(fault, lifetime: time), of: step, unlessChosen: drawn)
            return done(nil)
        }

        guard let faultFilter, action.isFault else {
            return actions.perform(action, of: position.step, for: time, done: done)
        }

        guard let number = faultFilter.admit(position) else {
            // The following steps must not start earlier.
            return testbed.after(time == nil ? action.downTime : .zero) { done(nil) }
        }

        actions.perform(action, of: position.step, for: time, done: done) { fault in
            faultFilter.record(number, fault, at: position)
        }
    }

    /// Injects random faults in the same way as plain steps, so that replacing them with such steps gives the same run.
    private func play(_ injection: Injection, of step: Int, unlessChosen drawn: FaultSchedule) {
        guard let period = try? faultLog.beginPeriod(of: injection, variesData: false, orDraw: { drawn }) else {
            return
        }

        hasChosenFaults = hasChosenFaults || !period.isDrawn
        let prefix = faultFilter == nil ? "" : "step \(step + 1): "
        actions.play(period.schedule, of: step) { [self] index in
            let injection = period.schedule.entries[index].injection
            faultLog.checkTarget(of: period.sources[index])
            actions.perform(.fault(injection.fault), of: step, for: injection.lifetime, done: { _ in }) {
                [self] fault in
                timeline.randomFaults.append((step, FaultSchedule.Entry(at: now, injection)))
                faultLog.record(period.sources[index], fault, prefix: prefix)
            }
            observer.changed()
        }
    }

    /// Undoes the faults that the scenario has injected so far.
    func undoFaults() {
        actions.undoAll()
    }

    func isOver(step: Int) -> Bool {
        progress[step] == .finished
    }

    private func end(of step: Int) {
        progress[step] = .finished
        for (next, trigger) in resolved.triggers.enumerated() {
            if case .afterStep(step) = trigger {
                startStep(next)
            }
        }

        for (load, start) in resolved.starts.enumerated() {
            if case .afterStep(step) = start {
                startClients(of: load)
            }
        }

        observer.changed()
        if scenario.duration == nil {
            finishIfAllStepsRan()
        }
    }

    private func finishIfAllStepsRan() {
        let steps = progress.indices.filter { progress[$0] != .finished }
        let loads = resolved.starts.indices.filter { timeline.loads[$0] == nil }
        if steps.isEmpty, loads.isEmpty {
            return testbed.after(timing.coolDownTime) { [self] in heal() }
        }

        // Only a condition can block the remaining steps forever.
        guard !progress.contains(.running) else { return }

        if let step = steps.first(where: { condition(for: $0) != nil }) {
            testbed.after(Self.conditionTimeout) { [self] in
                if progress[step] == .waiting {
                    heal()
                }
            }
        } else if steps.isEmpty,
            let load = loads.first(where: { resolved.starts[$0]?.condition != nil })
        {
            testbed.after(Self.conditionTimeout) { [self] in
                if timeline.loads[load] == nil {
                    heal()
                }
            }
        }
    }

    /// Returns the condition that a step is waiting for. It only applies once the previous step has started.
    private func condition(for step: Int) -> Condition? {
        guard progress[step] == .waiting,
            step == 0 || progress[step - 1] != .waiting,
            case .when(let condition) = resolved.triggers[step]
        else {
            return nil
        }

        return condition
    }

    /// Returns true if a trigger's condition is met. `leader elected` requires an election since the previous step, or
    /// since the run started. The old leader does not count.
    func isTriggered(_ condition: Condition, after step: Int? = nil) -> Bool {
        var stats = RequestStats(from: 0)
        guard canEvaluate(condition), check(condition, &stats).holds else { return false }
        guard condition.measure == .leaders, condition.comparison == .atLeast else { return true }
        return timeline.elections > (step.map { electionsBefore[$0] ?? -1 } ?? 0)
    }

    // MARK: Evaluation

    /// Returns the IDs and addresses of the instances in a response. Thousands of clients get the same response, so the
    /// last result is cached.
    func instances(in response: ConsulResponse) -> (ids: [String], addresses: [String]) {
        if response.body != lastList.body || response.body.isEmpty {
            let instances = response.json.elements
            lastList.ids = instances.compactMap { $0["Service"]?["ID"]?.text }.sorted()
            lastList.body = response.body
            lastList.addresses = instances.map(\.target)
        }

        return (lastList.ids, lastList.addresses)
    }

    private func evaluate() {
        guard !isOver, pendingResets == 0 else { return }

        if command != nil, actions.hasForeignFaults {
            interference = interference ?? "injected its own faults"
            for index in checks.indices {
                checks[index].commandInjectedFault()
            }
        }

        timeline.sample(at: testbed, now, changed: observer.takeChangedAgents())
        for step in progress.indices {
            if let condition = condition(for: step), isTriggered(condition, after: step - 1) {
                startStep(step)
            }
        }

        for (load, start) in resolved.starts.enumerated() where timeline.loads[load] == nil {
            if let condition = start?.condition, isTriggered(condition) {
                startClients(of: load)
            }
        }

        for index in checks.indices {
            checks[index].evaluate(at: self) { [self] limit in testbed.after(limit) { [self] in evaluate() } }
        }
    }

    // MARK: Finishing

    /// Handles the exit of the command under test. Steps that have not started yet are skipped.
    package func commandExited(with status: Int32, wasOverloaded: Bool = false) {
        begin()
        isCommandOver = true
        var doubt: String?
        if isStoppingCommand || Self.stopStatuses.contains(status) {
            doubt = """
                it was stopped, so its result is unknown. Let a service exit with status 0 on SIGTERM, without \
                `timeout`, or test it with `fake-consul exam`. For long tests, increase convergence_timeout
                """
        } else if wasOverloaded {
            doubt = "the machine was overloaded; run it again"
        }

        let failure = "the command exited with status \(status)"
        commandExit = recorder.map { (status != 0 && doubt == nil ? failure : nil, $0.timeline, startupTime ?? .zero) }
        if status != 0, let doubt {
            invariantChecks.append(.init(name: "the exit status", verdict: .inconclusive("\(failure), but \(doubt)")))
        } else if status != 0 {
            findings.append((failure, now))
        }

        // The command may have left faults of its own.
        if healedAt != nil {
            actions.healAll()
        }
        if isAwaitingCommand {
            testbed.after(.zero) { [self] in awaitConvergence(since: now) }
        }
        if stepsEndedAt == nil {
            isCutShort = true
        }

        heal(isEarly: true)
        // Only the command needs real time. Speed up the clock for the time that the simulated clients still need.
        testbed.controlClock(.resume(rate: 20))
    }

    private func heal(isEarly: Bool = false) {
        guard stepsEndedAt == nil, !isOver else { return }

        stepsEndedAt = now
        for step in progress.indices where progress[step] == .waiting && !isEarly {
            isIncomplete = true
            findings.append(("step \(step + 1) never ran" + explain(condition(for: step)), now))
        }

        for (load, start) in resolved.starts.enumerated() where timeline.loads[load] == nil && !isEarly {
            isIncomplete = true
            findings.append(("\(scenario.loads[load].name) never started" + explain(start?.condition), now))
        }

        healWhenDecided()
    }

    /// The expectations that end with the steps. Those on what a command does last until it exits.
    private var endingChecks: [Int] {
        checks.indices.filter { isCommandOver || !checks[$0].canJudgeCommand }
    }

    /// Heals the remaining faults once that can't satisfy an expectation about them any more.
    private func healWhenDecided() {
        guard let stepsEndedAt, !isOver else { return }

        let hasFaults = timeline.faults.contains { $0.to == nil }
        // Without faults to heal or a duration, the expectations also cover the aftermath of the last step.
        if hasFaults || scenario.duration != nil && command == nil {
            for index in endingChecks {
                checks[index].closeIfMet(scenario.expectations[index].assertion, self, isHealing: hasFaults)
            }
        }

        if hasFaults {
            let open = checks.indices.filter { checks[$0].isUndecided(since: stepsEndedAt, in: self) }
            let hasTimeLeft = open.contains { now < stepsEndedAt + checks[$0].timeToDecide }
            if hasTimeLeft || checks.contains(where: { $0.awaitsElection(in: self) }) {
                return testbed.after(.seconds(1)) { [self] in healWhenDecided() }
            }

            for index in endingChecks {
                checks[index].willHeal(scenario.expectations[index].assertion, self)
            }

            for index in open {
                checks[index].dependsOnHealing = true
            }
        }

        healedAt = now
        // A command's own faults last until it exits.
        !isCommandOver && actions.hasForeignFaults ? actions.undoAll() : actions.healAll()
        testbed.after(timing.coolDownTime) { [self, now] in awaitConvergence(since: now) }
    }

    /// Returns the reason why a step or load that waited for a condition never started.
    private func explain(_ condition: Condition?) -> String {
        guard let condition else { return "" }

        var stats = RequestStats(from: 0)
        let state = check(condition, &stats)
        if state.holds, condition.measure == .leaders {
            return ": \(condition.text) requires an election, but none took place"
        }

        return ": \(condition.text) was false (got \(state.measuredValue))"
    }

    /// Waits until the cluster has converged and the command has exited.
    private func awaitConvergence(since start: Duration) {
        guard !isOver else { return }

        evaluate()
        guard isCommandOver else {
            isAwaitingCommand = true
            onAwaitingCommand?()
            return
        }

        let pendingReason = testbed.state.convergenceProblem ?? checks.lazy.compactMap(\.pending).first
        if pendingReason != nil, now < start + scenario.convergenceTimeout {
            return testbed.after(.seconds(1)) { [self] in awaitConvergence(since: start) }
        }
        if let pendingReason {
            return end(with: (.notConverged, pendingReason))
        }

        isOver = true
        awaitEqualState(since: start)
    }

    /// Waits until all servers have the same data, now that the clients have stopped writing.
    private func awaitEqualState(since start: Duration) {
        guard let difference = testbed.state.difference else { return readBack(kvHistory.keys.sorted()[...]) }
        if now > start + scenario.convergenceTimeout + .seconds(10) {
            return end(with: (.notConverged, difference))
        }
        testbed.after(.milliseconds(100)) { [self] in awaitEqualState(since: start) }
    }

    /// Reads back every key that was written, to detect lost writes.
    private func readBack(_ keys: ArraySlice<KVHistoryRecorder.Key>) {
        guard let key = keys.first else { return end(with: nil) }

        let operation = kvHistory.begin(nil, key.name, in: key.datacenter, by: -1, at: now)
        actions.send(
            "GET",
            Client.path(of: key.name) + "?consistent&raw&dc=" + key.datacenter
        ) { [self] response in
            kvHistory.end(operation, response, at: now)
            readBack(keys.dropFirst())
        }
    }

    private func end(with problem: (kind: ScenarioRun.Problem, reason: String)?) {
        isOver = true
        observer.onChange = {}

        if problem == nil {
            for (index, expectation) in scenario.expectations.enumerated() {
                checks[index].conclude(expectation.assertion, self)
            }

            switch exposureBeforeReset == nil ? kvHistory.check() : nil {
            case .failed(let violation)?: findings.append(("lost write or stale read: \(violation)", now))
            case let verdict?: invariantChecks.append(ScenarioRun.Check(name: "no lost write", verdict: verdict))
            case nil: break
            }
        }

        if faultFilter == nil {
            invariantChecks += faultLog.gaps.map { ScenarioRun.Check(name: "the faults", verdict: .inconclusive($0)) }
        }

        invariantChecks += testbed.healthCheckGaps.prefix(1).map {
            ScenarioRun.Check(name: "the health checks", verdict: .inconclusive($0))
        }

        if let violation = timeline.safetyViolation {
            findings.append(("election safety violated: \(violation)", now))
        }

        finish(ScenarioRun(self, problem))
        finish = { _ in }
    }
}

extension RunningScenario: ResetDelegate {
    package func worldWillReset() {
        pendingResets += 1
        interference = "reset the cluster"
        exposureBeforeReset = exposure
        timeline.keepExposure(in: testbed.journal)
        actions.suspendFaults()
    }

    package func worldDidReset(completion: @escaping () -> Void) {
        observer.observeCluster()
        faultLog.observeWorld()
        testbed.journal.excludeSimulatedClients()
        observeCommand()
        for index in checks.indices {
            checks[index].clusterWasReset()
        }

        actions.restoreSetup { [self] in
            pendingResets -= 1
            observer.changed()
            completion()
        }
    }
}
