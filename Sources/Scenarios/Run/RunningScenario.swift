// SPDX-License-Identifier: MIT

import FakeConsul

/// One run of a scenario on a testbed.
///
/// It sets up the cluster, runs the steps while clients generate load, heals all faults, and waits for the cluster to
/// converge. An expectation that is met before the healing is decided then, and the others at the end.
package final class RunningScenario {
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

    /// The user's code in a run.
    enum Subject {
        case none
        case command(CommandUnderTest)
        case programs(ProgramSet.Context)
    }

    let resolved: ResolvedScenario
    var scenario: Scenario { resolved.scenario }
    let testbed: Testbed
    let timing: Timing
    let faultLog: FaultLog
    /// Decides which faults to inject, if the scenario runs inside `simulate`.
    let faultFilter: FaultFilter?
    let observer: ChangeObserver

    private(set) lazy var clients = ClientPool(self)
    private(set) lazy var steps = StepRunner(self)
    private(set) lazy var actions = ActionRunner(self)
    private(set) var programs: ProgramSet?
    let receivers: [ReceiverLog]
    private(set) var alerts: AlertMonitor?
    /// The run does not end until this exits.
    private(set) var command: CommandUnderTest?
    /// These two observe the programs or the command.
    private(set) var tracker: RequestTracker?
    private(set) var recorder: TimelineRecorder?

    var kvHistory = KVHistoryRecorder()
    var timeline: Timeline
    var checks: [ExpectationCheck]
    /// The failures besides those of expectations, such as violated invariants, and steps that did not run.
    private(set) var findings: [ScenarioRun.Violation] = []
    private(set) var warnings: [String] = []
    /// The invariants that applied to this run and were not violated.
    private(set) var invariantChecks: [ScenarioRun.Check] = []
    /// True if a step never ran, or a load never started.
    private(set) var isIncomplete = false

    /// The origin of the scenario's clock. While the run waits for the user's code, it is far in the future.
    private(set) var startedAt: Instant
    /// The part of that wait that was not needed; nil until the clock starts.
    private var skippedTime: Duration?
    /// The time after which no step starts. Healing follows, unless it would decide an expectation.
    private(set) var stepsEndedAt: Duration?
    private(set) var healedAt: Duration?
    /// True once the clients and the probes have stopped.
    private(set) var isOver = false
    private var finish: ((ScenarioRun) -> Void)?

    package static let journalCapacity = 200_000

    init(
        _ resolved: ResolvedScenario,
        on testbed: Testbed,
        for subject: Subject,
        timing: Timing,
        faultLog: FaultLog,
        faultFilter: FaultFilter? = nil,
        finish: @escaping (ScenarioRun) -> Void
    ) {
        self.resolved = resolved
        self.timing = timing
        self.faultLog = faultLog
        self.faultFilter = faultFilter
        self.testbed = testbed
        observer = ChangeObserver(testbed)
        self.finish = finish
        startedAt = testbed.now
        timeline = Timeline(testbed)
        checks = resolved.expectations.indices.map { ExpectationCheck($0, of: resolved) }
        receivers = resolved.scenario.receivers.map { ReceiverLog($0, for: resolved.conditions.map(\.condition)) }
        for receiver in receivers {
            testbed.addWebhook(at: receiver.name, ifAlive { [unowned self] in record($0, in: receiver) })
        }

        switch subject {
        case .none: break
        case .command(let command): self.command = command
        case .programs(let context): programs = ProgramSet(context, in: self)
        }
        if hasCodeUnderTest {
            testbed.journal.excludeSimulatedClients()
        }
        steps.drawSchedules()
        prepare(0)
    }

    private var hasCodeUnderTest: Bool { command != nil || !scenario.programs.isEmpty }
    /// True if the time at which the scenario's clock starts is not known in advance.
    private var hasOpenStart: Bool { hasCodeUnderTest || scenario.alertRules != nil }

    /// The time since the run started.
    var now: Duration { testbed.now - startedAt }
    /// The time for the simulated clients. Unlike `now`, it doesn't jump when the user's code is ready.
    var clientTime: Duration { now - (skippedTime ?? .zero) }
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

    /// Returns the agent for a step's own requests and commands. If possible, no fault cuts it off.
    func unaffectedAgent(avoiding others: [Int] = []) -> Int {
        let affected = Set(timeline.faults.filter { $0.to == nil }.flatMap(\.agents))
        let candidates = testbed.agents(for: nil) + testbed.agents.indices
        return candidates.first { agent in
            !others.contains(agent) && !affected.contains(testbed.agents[agent].name)
                && testbed.agents[agent].datacenter == testbed.agents[0].datacenter
                && [.running, .leader, .follower].contains(testbed.state.phase(of: agent).phase)
        } ?? testbed.runningAgent
    }

    // MARK: Starting

    private func prepare(_ given: Int) {
        guard given < scenario.given.count else { return warmUp() }

        steps.perform(Step(scenario.given[given].action, for: scenario.given[given].duration), at: .given(given)) {
            [self] errorMessage in
            if let errorMessage {
                return abort(because: "given \(given + 1): \(errorMessage)")
            }
            prepare(given + 1)
        }
    }

    /// Gives the clients time for their first requests, which are not counted, and then starts the run.
    private func warmUp() {
        // A command may run with a paused clock, so it must not wait for a warm-up that nothing needs.
        let isNeeded = !hasCodeUnderTest || !scenario.loads.isEmpty || !scenario.given.isEmpty || !receivers.isEmpty
        let time = isNeeded ? timing.warmUpTime + timing.extraWarmUpTime : .zero
        startedAt = testbed.now + time + (hasOpenStart ? Field<Duration>.maxDuration : .zero)
        for load in resolved.starts.indices where resolved.starts[load] == nil {
            steps.start(load: load)
        }

        testbed.after(time) { [self] in
            for receiver in receivers {
                receiver.isCounting = true
            }
            hasCodeUnderTest ? startCodeUnderTest() : startAlerts()
        }
    }

    private func startCodeUnderTest() {
        testbed.journal.setCapacity(Self.journalCapacity)
        recorder = testbed.recordTimeline()
        // The random faults of `agent` have no command, and no report.
        tracker = command?.arguments == [] ? nil : RequestTracker(self)
        guard let programs else { return startCommand() }

        programs.start { [unowned self, shift = programs.phaseShift] in
            steps.drawSchedules()
            after(timing.warmUpTime + shift) { [unowned self] in startAlerts() }
        }
    }

    /// Starts the simulated Prometheus, if there is one, and then the scenario's clock.
    private func startAlerts() {
        guard let rules = scenario.alertRules else { return begin() }

        do {
            alerts = AlertMonitor(try rules.makeEvaluator(for: scenario, on: testbed), in: self)
            alerts?.evaluator.start(isHealthy: !timeline.hasActiveFaults) { [weak self] in self?.begin() }
        } catch {
            abort(because: error.reason)
        }
    }

    /// Starts the scenario's clock, unless it is running.
    func begin() {
        guard skippedTime == nil, !isOver else { return }

        startClock()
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
        observer.onWatchEvent = { [weak self] agent, text in
            guard let self else { return }
            let time = now
            timeline.recordWatchEvent(text, of: agent, at: time)
        }
        steps.begin()
        if resolved.startConditions.contains(where: { $0.measure == .alerts }) {
            alerts?.follow()
        }
        evaluate()
    }

    private func startClock() {
        guard skippedTime == nil else { return }

        let skipped = hasOpenStart ? startedAt - testbed.now : .zero
        skippedTime = skipped
        startedAt = startedAt - skipped
        recorder?.origin = startedAt
    }

    // MARK: Events

    /// Evaluates the conditions again, once everything that is due now has happened.
    func changed() {
        observer.changed()
    }

    func evaluate() {
        guard !isOver, command.map({ $0.pendingResets == 0 }) ?? true else { return }

        checkFaultsOfCommand()
        timeline.sample(at: testbed, now, changed: observer.takeChangedAgents())
        tracker?.checkLocks()
        steps.checkConditions()
        for index in checks.indices {
            checks[index].evaluate(at: self) { [self] limit in testbed.after(limit) { [self] in evaluate() } }
        }
    }

    func record(_ call: Request, in receiver: ReceiverLog) {
        receiver.record(call, at: testbed.now)
        changed()
    }

    func recordStart(ofStep number: Int) {
        let action = scenario.steps[number].action
        timeline.recordStep(number, at: now)
        if !action.isFault {
            recorder?.note(action.summary, from: "step \(number + 1)")
        }
        if let command, command.requestsBeforeSteps == nil {
            command.requestsBeforeSteps = exposure.requests
        }
        programs?.log.record("start", of: scenario.steps[number], number, at: testbed.now)
    }

    func recordEnd(ofStep number: Int) {
        programs?.log.record("end", of: scenario.steps[number], number, at: testbed.now)
    }

    /// Fails the run, which continues. Only the first violation of each kind is kept.
    func recordViolation(_ what: String, _ details: String? = nil) {
        guard !findings.contains(where: { $0.what == what }) else { return }
        findings.append((what, what + (details.map { ": " + $0 } ?? ""), max(now, .zero)))
    }

    func warn(_ warning: String) {
        warnings = (warnings + [warning]).unique
    }

    // MARK: Healing

    /// - Parameter isEarly: true if the remaining steps are skipped on purpose.
    func endSteps(isEarly: Bool = false) {
        guard stepsEndedAt == nil, !isOver else { return }

        stepsEndedAt = now
        alerts?.follow()
        for (what, reason) in isEarly ? [] : steps.unstarted {
            isIncomplete = true
            recordViolation(what, reason)
        }
        for step in scenario.steps.indices
        where scenario.steps[step].hasStages && steps.hasBegun(step) && !steps.hasEnded(step) {
            invariantChecks.append(
                .init(name: "step \(step + 1)", verdict: .inconclusive("the scenario ended before it did"))
            )
        }
        healWhenDecided()
    }

    /// The expectations that end with the steps. Those on what a command does last until it exits.
    private var endingChecks: [Int] {
        checks.indices.filter { command?.isRunning != true || !checks[$0].canJudgeCommand }
    }

    /// Heals the remaining faults once that can't satisfy an expectation about them any more.
    private func healWhenDecided() {
        guard let stepsEndedAt, !isOver else { return }

        let hasFaults = timeline.hasActiveFaults
        // Without faults to heal or a duration, the expectations also cover the aftermath of the last step.
        if hasFaults || scenario.duration != nil && command == nil {
            for index in endingChecks {
                checks[index].closeIfMet(self, isHealing: hasFaults)
            }
        }

        if hasFaults {
            let open = checks.indices.filter { checks[$0].isUndecided(since: stepsEndedAt, in: self) }
            let hasTimeLeft = open.contains { now < stepsEndedAt + checks[$0].timeToDecide }
            if hasTimeLeft || checks.contains(where: { $0.awaitsElection(in: self) }) {
                return testbed.after(.seconds(1)) { [self] in healWhenDecided() }
            }

            for index in endingChecks {
                checks[index].willHeal(self)
            }

            for index in open {
                checks[index].dependsOnHealing = true
            }
        }

        healedAt = now
        command?.isRunning == true ? healBesideCommand() : actions.healAll()
        testbed.after(timing.coolDownTime) { [self, now] in awaitConvergence(since: now) }
    }

    // MARK: Ending

    /// Waits until the cluster has converged, the expectations are decided, and the command and all jobs have exited.
    ///
    /// - Parameter lastProblem: the latest time at which the cluster had not converged.
    func awaitConvergence(since start: Duration, lastProblem: Duration? = nil) {
        guard !isOver else { return }

        evaluate()
        if let command, command.isRunning {
            return command.beginWait()
        }

        let ofCluster = testbed.state.convergenceProblem
        let lastProblem = ofCluster == nil ? lastProblem ?? start : now
        // A program can only recover once its agent has.
        let isCoolingDown = !scenario.programs.isEmpty && now < lastProblem + timing.coolDownTime
        let problem = ofCluster ?? programs?.unfinishedJob ?? checks.lazy.compactMap(\.pending).first
        let deadline = start + scenario.convergenceTimeout
        let isUndecided =
            checks.contains { $0.isPending(since: deadline) } || actions.runningCommands > 0
            || programs?.probes.contains { min($0.completeUntil, $0.sampleTime) < start } == true
            || alerts.map { $0.sampleTime < start } == true
        if (problem != nil || isCoolingDown) && now < deadline || isUndecided {
            return testbed.after(.seconds(1)) { [self] in awaitConvergence(since: start, lastProblem: lastProblem) }
        }
        if let problem {
            return end(with: (.notConverged, problem))
        }

        isOver = true
        // Unlike the simulated clients, programs keep writing.
        guard scenario.programs.isEmpty else { return readBack(kvHistory.keys.sorted()[...]) }
        awaitEqualState(until: max(now, deadline) + .seconds(10))
    }

    /// Waits until all servers have the same data, now that the clients have stopped writing.
    private func awaitEqualState(until deadline: Duration) {
        guard let difference = testbed.state.difference else { return readBack(kvHistory.keys.sorted()[...]) }
        if now > deadline {
            return end(with: (.notConverged, difference))
        }
        testbed.after(.milliseconds(100)) { [self] in awaitEqualState(until: deadline) }
    }

    /// Reads back every key that was written, to detect lost writes.
    private func readBack(_ keys: ArraySlice<KVHistoryRecorder.Key>) {
        guard let key = keys.first else { return conclude() }

        let operation = kvHistory.begin(nil, key.name, in: key.datacenter, by: -1, at: now)
        actions.send(
            "GET",
            Client.path(of: key.name) + "?consistent&raw&dc=" + key.datacenter
        ) { [self] response in
            kvHistory.end(operation, response, at: now)
            readBack(keys.dropFirst())
        }
    }

    private func conclude() {
        for index in checks.indices {
            checks[index].conclude(self)
        }

        switch command?.exposureBeforeReset == nil ? kvHistory.check() : nil {
        case .failed(let violation)?: recordViolation("lost write or stale read", violation)
        case let verdict?: invariantChecks.append(ScenarioRun.Check(name: "no lost write", verdict: verdict))
        case nil: break
        }
        decideOnPrograms(checks.indices)
    }

    private func decideOnPrograms(_ expectations: Range<Int>) {
        guard let programs, let index = expectations.first else { return end(with: nil) }

        programs.decide(scenario.expectations[index].assertion) { [self] verdict, time in
            if let verdict {
                checks[index].decide(verdict, at: time.map { max(.zero, $0 - startedAt) } ?? now)
            }
            decideOnPrograms(expectations.dropFirst())
        }
    }

    /// Ends the run without a verdict, unless it has ended.
    package func abort(because reason: String) {
        end(with: (.aborted, reason))
    }

    private func end(with problem: (kind: ScenarioRun.Problem, reason: String)?) {
        guard let finish = finish.take() else { return }

        isOver = true
        observer.onChange = {}
        warnings += programs?.warnings ?? []
        startClock()
        for index in checks.indices {
            checks[index].requireWorkingProbe(self)
            checks[index].requireWorkingAlertLogic(self)
        }

        if faultFilter == nil {
            invariantChecks += faultLog.gaps.map { ScenarioRun.Check(name: "the faults", verdict: .inconclusive($0)) }
        }

        invariantChecks += testbed.healthCheckGaps.prefix(1).map {
            ScenarioRun.Check(name: "the health checks", verdict: .inconclusive($0))
        }

        invariantChecks += testbed.watchGaps.prefix(1).map {
            ScenarioRun.Check(name: "the watches", verdict: .inconclusive($0))
        }

        if let violation = timeline.safetyViolation {
            recordViolation("election safety violated", violation)
        }

        finish(ScenarioRun(self, problem))
        programs?.stop()
    }
}
