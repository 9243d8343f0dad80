// SPDX-License-Identifier: MIT

import FakeConsul

/// One run of a scenario on a testbed.
///
/// It sets up the cluster, runs the steps while clients generate load, heals all faults, and waits for the cluster to
/// converge. Meanwhile, its sources record series, from which the judge decides the expectations at the end.
package final class RunningScenario {
    /// How long clients run before and after the steps.
    package struct Timing: Sendable {
        /// The warm-up period. Requests during it are not counted.
        var warmUpTime = Duration.seconds(2)
        /// The time for which clients keep running after all faults are healed.
        var coolDownTime = Duration.seconds(10)

        static let withoutWarmUp = Timing(warmUpTime: .zero)
    }

    /// The time for which a run waits before its start: for a moment between two scrapes, and for the rules' data.
    struct HealthyPeriod {
        let time: Range<Instant>

        var length: Duration { time.upperBound - time.lowerBound }

        var text: String {
            "the \(length.roughText) for which the programs ran before the scenario, while the alerts got their data"
        }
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
    private(set) lazy var sources = SourceSet(self)
    /// Finding these loads the whole configuration, so a run only does that once.
    private(set) lazy var settingsWithoutEffect = scenario.settingsWithoutEffect?.warning
    private(set) var programs: ProgramSet?
    let receivers: [ReceiverLog]
    private(set) var alerts: AlertMonitor?
    private(set) var realAlerts: AlertSummary?
    private(set) var realRuleTimes = RuleTimes()
    var healthyPeriod: HealthyPeriod? { alertDelay.time.map(HealthyPeriod.init) }
    private(set) lazy var alertDelay = AlertDelay(in: self)
    /// The checks that the `given` blocks have made fail, and that no program has repaired when all are ready.
    private var failingChecksOfSetup: Set<ClusterInspector.CheckKey> = []
    /// These two observe the programs.
    private(set) var tracker: RequestTracker?
    private(set) var recorder: TimelineRecorder?

    var kvHistory = KVHistoryRecorder()
    var timeline: Timeline
    private lazy var checks = resolved.expectations.indices.map { ExpectationCheck($0, in: self) }
    /// The result of each expectation; empty until the run is over.
    private(set) var judgements: [Judgement] = []
    /// The expectations about pages, for the control runs.
    var pageChecks: [PageCheck] { hasBegun ? checks.compactMap(\.pageCheck) : [] }
    /// The failures besides those of expectations, such as violated invariants, and steps that did not run.
    private(set) var findings: [(violation: ScenarioRun.Violation, inputs: Limit.Inputs)] = []
    /// The times of the failures that don't count, because a gap or a limit can have caused them.
    private(set) var withdrawnTimes: [Duration] = []
    private(set) var warnings: [String] = []
    /// The invariants that were not violated, and the doubts about the whole run.
    private(set) var invariantChecks: [ScenarioRun.Check] = []
    /// True if a step never ran, or a load never started.
    private(set) var isIncomplete = false

    /// The origin of the scenario's clock. While the run waits for the user's code, it is far in the future.
    private(set) var startedAt: Instant
    /// The part of that wait that was not needed; nil until the clock starts.
    private var skippedTime: Duration?
    /// The time after which no step starts. Healing follows, unless it would decide an expectation.
    private(set) var stepsEndedAt: Duration?
    /// The longest time that a session or a check needed to expire, measured at each step and after the last one.
    private(set) var expiryTime = Duration.zero
    /// The part of that time for which expectations may wait after the end of the steps.
    private(set) var expiryWait = Duration.zero
    /// Nil unless an expectation has to know whether anything has expired in that time.
    private(set) var expiries: ExpiryObserver?
    /// True if the command has exited before the steps had ended.
    private(set) var isCutShort = false
    private(set) var healedAt: Duration?
    /// True if faults were left at the end of the steps.
    private(set) var hasHealedFaults = false
    /// The time at which the cluster had converged, and the jobs had finished.
    private(set) var convergedAt: Duration?
    /// True once the clients and the probes have stopped.
    private(set) var isOver = false
    private var finish: ((ScenarioRun) -> Void)?

    package static let journalCapacity = 200_000
    private static let maxExpiryWait = Duration.seconds(300)

    init(
        _ resolved: ResolvedScenario,
        on testbed: Testbed,
        programs context: ProgramSet.Context? = nil,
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
        receivers = resolved.scenario.receivers.map { ReceiverLog($0, for: resolved.conditions.map(\.condition)) }
        for log in receivers {
            for host in [log.name, log.receiver.host].compactMap({ $0 }) {
                testbed.addWebhook(at: host) { [weak self] in self?.record($0, in: log) ?? Response() }
            }
        }

        scenario.prometheusInspector?.prepare(testbed)
        programs = context.map { ProgramSet($0, in: self) }
        if hasCodeUnderTest {
            testbed.journal.excludeSimulatedClients()
        }
        steps.drawSchedules()
        prepare(0, after: scenario.given.isEmpty ? [] : testbed.state.failingChecks)
    }

    private var hasCodeUnderTest: Bool { !scenario.programs.isEmpty }
    /// True if the time at which the scenario's clock starts is not known in advance.
    private var hasOpenStart: Bool { hasCodeUnderTest || scenario.alertRules != nil }

    /// The time since the run started.
    var now: Duration { testbed.now - startedAt }
    /// The time for the simulated clients. Unlike `now`, it doesn't jump when the user's code is ready.
    var clientTime: Duration { now - (skippedTime ?? .zero) }
    /// True from the end of the setup until the run starts.
    package var isWarmingUp: Bool { now < .zero }
    /// True once the scenario's clock has started, and the sources have seen the state before that.
    private(set) var hasBegun = false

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

    /// - Parameter oldFailures: the checks that have failed before the setup.
    private func prepare(_ given: Int, after oldFailures: Set<ClusterInspector.CheckKey>) {
        guard given < scenario.given.count else {
            failingChecksOfSetup = given > 0 ? testbed.state.failingChecks.subtracting(oldFailures) : []
            return warmUp()
        }

        steps.perform(Step(scenario.given[given].action, for: scenario.given[given].duration), at: .given(given)) {
            [self] errorMessage in
            if let errorMessage {
                return abort(because: "given \(given + 1): \(errorMessage)")
            }
            prepare(given + 1, after: oldFailures)
        }
    }

    /// Gives the clients time for their first requests, which are not counted, and then starts the run.
    private func warmUp() {
        // A command may run with a paused clock, so it must not wait for a warm-up that nothing needs.
        let isNeeded = !hasCodeUnderTest || !scenario.loads.isEmpty || !scenario.given.isEmpty || !receivers.isEmpty
        let time = isNeeded ? timing.warmUpTime : .zero
        startedAt = testbed.now + time + (hasOpenStart ? Field<Duration>.maxDuration : .zero)
        for load in resolved.starts.indices where resolved.starts[load] == nil {
            steps.start(load: load)
        }

        testbed.after(time) { [self] in
            for receiver in receivers {
                receiver.isCounting = true
            }
            alertDelay.endSetup()
            observeStartsOfExpectations()
            hasCodeUnderTest ? startCodeUnderTest() : waitForScrapePhase()
        }
    }

    /// The condition in an `after` can become true before the scenario, and the events since then count.
    private func observeStartsOfExpectations() {
        guard resolved.expectationStarts.contains(where: { $0.condition != nil }) else { return }

        observer.watchesRequests = resolved.watchesRequests
        observer.onChange = { [weak self] in self?.checks.forEach { $0.updateBeforeScenario() } }
        observer.onChange()
    }

    private func startCodeUnderTest() {
        testbed.journal.setCapacity(Self.journalCapacity)
        recorder = testbed.recordTimeline()
        tracker = RequestTracker(self)
        programs?.start { [unowned self] in
            guard scenario.declaresPrograms else { return waitForScrapePhase() }

            steps.drawSchedules()
            after(timing.warmUpTime + (programs?.phaseShift ?? .zero)) { [unowned self] in waitForScrapePhase() }
        }
    }

    /// True if the setup has injected a fault, whose effects may last, or has left a check failing.
    var hasFaultySetup: Bool { scenario.given.contains(where: \.action.isFault) || !failingChecksOfSetup.isEmpty }
    private var hasFaults: Bool { timeline.hasActiveFaults || hasFaultySetup }

    /// A job and a fault of the setup must meet the steps at their usual time, so nothing may delay the scenario then.
    private func waitForScrapePhase() {
        if !failingChecksOfSetup.isEmpty {
            failingChecksOfSetup.formIntersection(testbed.state.failingChecks)
        }
        guard scenario.declaresPrograms, !hasFaults else { return startAlerts() }
        guard let job = programs?.unfinishedJob else {
            guard let shift = programs?.scrapeShift, shift > .zero else { return startAlerts() }

            alertDelay.begin()
            return after(shift) { [unowned self] in startAlerts() }
        }
        guard scenario.alertRules != nil || realPrometheus != nil else { return startAlerts() }

        let text =
            "\(job), so it could miss the steps while the alerts get their data. If it sets something up, run it in a "
            + "given block. If the alerts need its work, let it keep running, without job = true. If the steps are "
            + "meant for it, test it in a file without alerts"
        abort(because: LimitEncounter(.healthyPeriod, text).text)
    }

    /// The Prometheus among the programs, if the run can give it a healthy period.
    private var realPrometheus: PrometheusServer? {
        scenario.prometheusInspector != nil && testbed is EmbeddedTestbed ? PrometheusServer(in: self) : nil
    }

    /// Starts the simulated Prometheus, if there is one, and then the command or the scenario's clock.
    private func startAlerts() {
        guard let rules = scenario.alertRules else { return fillRangesOfRealPrometheus() }

        do {
            alerts = AlertMonitor(try rules.makeEvaluator(for: scenario, on: testbed), in: self)
            alertDelay.begin()
            alerts?.evaluator.start(
                hasFaults: { [weak self] in self?.hasFaults ?? true },
                then: { [weak self] in self?.startCommand() }
            )
        } catch {
            abort(because: error.reason)
        }
    }

    /// An average over a range that began with the run would react much faster than in production.
    private func fillRangesOfRealPrometheus() {
        guard let inspector = scenario.prometheusInspector, let server = realPrometheus else { return startCommand() }

        inspector.readRuleTimes(of: server) { [self] times in
            guard !hasFaults || times.history == .zero else {
                let text = "a rule of Prometheus " + RuleTimes.lackOfHistory(GoDuration.format(times.history))
                return abort(because: LimitEncounter(.healthyPeriod, text).text)
            }

            realRuleTimes = times
            alertDelay.begin()
            after(times.history) { [unowned self] in startCommand() }
        }
    }

    private func startCommand() {
        alertDelay.end()
        guard let programs, let command = programs.command else { return begin() }
        programs.startCommand(command)
    }

    /// Starts the scenario's clock, unless it is running.
    func begin() {
        guard skippedTime == nil, !isOver else { return }

        sources.record()
        startClock()
        hasBegun = true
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
        if resolved.startConditions.contains(where: scenario.needsRules) {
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
        guard !isOver, hasBegun else { return }

        timeline.sample(at: testbed, now, changed: observer.takeChangedAgents())
        tracker?.checkLocks()
        if now <= expiryEnd ?? .zero {
            expiries?.sample()
        }
        sources.record()
        steps.checkConditions()
        for check in checks {
            check.update()
        }
    }

    func record(_ call: Request, in receiver: ReceiverLog) -> Response {
        defer { changed() }
        return receiver.record(call, at: testbed.now)
    }

    func recordStart(ofStep number: Int) {
        let action = scenario.steps[number].action
        timeline.recordStep(number, at: now)
        updateExpiryTime()
        if !action.isFault {
            recorder?.note(action.summary, from: "step \(number + 1)")
        }
        if programs?.requestsBeforeSteps == nil {
            programs?.requestsBeforeSteps = testbed.journal.exposure.requests
        }
        programs?.log.record("start", of: scenario.steps[number], number, at: testbed.now)
    }

    private func updateExpiryTime() {
        guard hasOpenEnd, let time = agentsWithTTLs.map(testbed.state.expiryTime).max() else { return }

        // The final healing is considered once a second.
        expiryTime = max(expiryTime, time.roundedDown(to: .seconds(1)))
    }

    func recordEnd(ofStep number: Int) {
        programs?.log.record("end", of: scenario.steps[number], number, at: testbed.now)
    }

    /// Fails the run, which continues. Only the first violation of each kind is kept.
    ///
    /// - Parameter inputs: the parts of the run that it depends on. A limit of these can make it inconclusive.
    func recordViolation(
        _ what: String,
        _ details: String? = nil,
        at time: Duration? = nil,
        dependingOn inputs: Limit.Inputs = []
    ) {
        guard !findings.contains(where: { $0.violation.what == what }) else { return }
        findings.append(((what, what + (details.map { ": " + $0 } ?? ""), time ?? max(now, .zero)), inputs))
    }

    /// Keeps the run from passing.
    func recordDoubt(_ name: String, _ reason: String) {
        invariantChecks.append(ScenarioRun.Check(name: name, verdict: .inconclusive(reason)))
    }

    func warn(_ warning: String) {
        warnings = (warnings + [warning]).unique
    }

    // MARK: Healing

    /// - Parameter isEarly: true if the remaining steps are skipped on purpose.
    func endSteps(isEarly: Bool = false) {
        guard stepsEndedAt == nil, !isOver else { return }

        evaluate()
        updateExpiryTime()
        stepsEndedAt = now
        isCutShort = isEarly
        hasHealedFaults = timeline.hasActiveFaults
        // A job may need the final healing to finish.
        expiryWait = hasHealedFaults && programs?.unfinishedJob != nil ? .zero : min(expiryTime, Self.maxExpiryWait)
        if checks.contains(where: \.checksAgainAfterExpiry) {
            expiries = ExpiryObserver(of: agentsWithTTLs, on: testbed)
            observer.watchedData = .all
        }
        for (what, condition) in isEarly ? [] : steps.unstarted {
            isIncomplete = true
            let verdict = condition.map(steps.verdict)
            if case .inconclusive(let reason)? = verdict {
                recordDoubt(what, reason)
            } else {
                recordViolation(what, verdict?.reason, dependingOn: condition.map { sources[$0].inputs } ?? [])
            }
        }
        for step in scenario.steps.indices
        where scenario.steps[step].hasStages && steps.hasBegun(step) && !steps.hasEnded(step) {
            recordDoubt("step \(step + 1)", "the scenario ended before it did")
        }
        healWhenDecided()
    }

    /// The time until which a delayed state can still meet `that`; nil if the scenario has an exact end.
    var graceEnd: Duration? {
        guard let stepsEndedAt, scenario.duration == nil || isCutShort else { return nil }
        return hasHealedFaults ? stepsEndedAt + Expectation.recoveryTime : convergedAt ?? Window.never
    }

    /// The end of what the user's own checks may see; nil if late pages count too.
    var historyEnd: Duration? {
        guard let stepsEndedAt, scenario.duration != nil || hasHealedFaults else {
            return receivers.isEmpty ? convergedAt : nil
        }
        return scenario.duration == nil ? max(stepsEndedAt, jobsEnd ?? stepsEndedAt) : stepsEndedAt
    }

    /// True if the faults have outlasted the steps, because an expectation was not decided yet.
    var hasProlongedFaults: Bool { hasHealedFaults && stepsEndedAt.map { (healedAt ?? now) > $0 } == true }

    /// See `ProgramSet.jobsEnd`.
    var jobsEnd: Duration? { programs?.jobsEnd }

    /// Heals the remaining faults once that can't satisfy an expectation about them any more.
    private func healWhenDecided() {
        guard !isOver else { return }

        evaluate()
        if timeline.hasActiveFaults, checks.contains(where: \.delaysHealing) {
            return testbed.after(.seconds(1)) { [self] in healWhenDecided() }
        }

        // Ending a rule for a few requests would reset a connection that hangs, and hide a job's missing timeout.
        let active = timeline.faults.filter { $0.to == nil }
        let kept =
            programs?.unfinishedJob == nil ? [] : active.filter { $0.state?.fault.hitsFewRequests == true }.map(\.step)
        let ended = active.filter { !kept.contains($0.step) }.map { $0.summary ?? $0.name }
        if programs?.isCommandRunning == true, !ended.isEmpty {
            let names = ended.joined(separator: "; ")
            programs?.context.notify(
                "The scenario heals its remaining faults: \(names). To keep them for longer, give it a longer duration."
            )
        }

        for check in checks where hasHealedFaults {
            check.willHeal()
        }
        healedAt = now
        kept.isEmpty ? actions.healAll() : actions.undoAll(except: kept)
        testbed.after(timing.coolDownTime) { [self, now] in awaitJobs(since: now) }
    }

    // MARK: Ending

    /// Waits until the command and all other jobs have exited.
    private func awaitJobs(since start: Duration, isFirst: Bool = true) {
        guard !isOver else { return }
        guard let problem = programs?.unfinishedJob else {
            if timeline.hasActiveFaults {
                actions.healAll()
            }
            return awaitConvergence(since: max(start, jobsEnd ?? start))
        }

        let limit = GoDuration.format(scenario.convergenceTimeout)
        let isCommand = programs?.isCommandRunning == true
        let hasTimeLimit = !isCommand || scenario.command?.hasTimeLimit == true
        if isCommand, hasTimeLimit, isFirst {
            programs?.context.notify(
                "The scenario has run all its steps, and waits for the command to exit. It sends SIGTERM after "
                    + "\(limit) (convergence_timeout). A service in a program block needs no such wait."
            )
        }
        guard hasTimeLimit, now >= start + scenario.convergenceTimeout else {
            return testbed.after(.seconds(1)) { [self] in awaitJobs(since: start, isFirst: false) }
        }
        guard isCommand else { return end(with: (.notConverged, problem)) }

        recordDoubt(
            "the exit status",
            "the command was stopped after \(limit), so its result is unknown. Declare a service in a program block "
                + "of the scenario. For long tests, increase convergence_timeout"
        )
        stop(by: now)
    }

    /// Waits until the cluster has converged, and the expectations are decided.
    ///
    /// - Parameter lastProblem: the latest time at which the cluster had not converged.
    private func awaitConvergence(since start: Duration, lastProblem: Duration? = nil) {
        guard !isOver else { return }

        evaluate()
        let problem = testbed.state.convergenceProblem
        let lastProblem = problem == nil ? lastProblem ?? healedAt ?? start : now
        // A program can only recover once its agent has.
        let isCoolingDown = scenario.declaresPrograms && now < lastProblem + timing.coolDownTime
        let deadline = start + scenario.convergenceTimeout
        if problem == nil && !isCoolingDown || now >= deadline {
            convergedAt = convergedAt ?? now
        }

        let isWaiting = convergedAt == nil || problem != nil && now < deadline || actions.runningCommands > 0
        if isWaiting || checks.contains(where: \.delaysEnd) {
            return testbed.after(.seconds(1)) { [self] in awaitConvergence(since: start, lastProblem: lastProblem) }
        }
        if let problem {
            return end(with: (.notConverged, problem + adviceForStoppedAgent))
        }
        stop(by: deadline)
    }

    /// The final healing only restarts the agents that a fault has stopped.
    private var adviceForStoppedAgent: String {
        let hasOwnAction = scenario.actions.contains { _, action, _ in
            switch action {
            case .request, .run: true
            default: false
            }
        }
        let stopped = testbed.agents.indices.first { [.down, .gone].contains(testbed.state.phase(of: $0).phase) }
        guard hasOwnAction, let name = stopped.map({ testbed.agents[$0].name }) else { return "" }
        return
            #"; if a request or a command has stopped \#(name), use leave = "\#(name)", which the final healing undoes"#
    }

    /// Stops the clients and the probes, and checks the invariants.
    private func stop(by deadline: Duration) {
        judge()
        // Unlike the simulated clients, programs keep writing.
        guard !scenario.declaresPrograms, programs?.isCommandRunning != true else {
            return readBack(kvHistory.keys.sorted()[...])
        }
        awaitEqualState(until: max(now, deadline) + .seconds(10))
    }

    /// Ends the recording, and judges the expectations that have a series.
    private func judge() {
        guard !isOver else { return }

        evaluate()
        guard !exchange(&isOver, with: true) else { return }

        startClock()
        let limits = LimitLog(self)
        judgements = checks.map { hasBegun ? $0.conclude(with: limits) ?? .undecided : .undecided }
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
        switch kvHistory.check() {
        case .failed(let violation)?: recordViolation("lost write or stale read", violation)
        case let verdict?: invariantChecks.append(ScenarioRun.Check(name: "no lost write", verdict: verdict))
        case nil: break
        }
        decideOnPrograms(judgements.indices)
    }

    private func decideOnPrograms(_ expectations: Range<Int>) {
        guard let programs, let index = expectations.first else { return inspectPrometheus() }

        programs.decide(scenario.expectations[index].assertion) { [self] judgement in
            if let judgement {
                judgements[index] = LimitLog(self).qualify(judgement, dependingOn: [.programs, .healthChecks])
            }
            decideOnPrograms(expectations.dropFirst())
        }
    }

    private func inspectPrometheus() {
        guard let inspector = scenario.prometheusInspector, !scenario.isControlRun,
            let server = PrometheusServer(in: self)
        else { return end(with: nil) }

        inspector.summarize(server) { [self] summary in
            realAlerts = summary
            for (index, check) in checks.enumerated() {
                judgements[index].apply(check.gapsOfRealAlerts)
            }
            for (_, encounter) in summary?.unsimulatedAlerts ?? [] {
                warn(encounter.text)
            }
            end(with: nil)
        }
    }

    var alertSummary: AlertSummary? {
        hasBegun ? alerts?.evaluator.summary(countingFrom: startedAt) ?? realAlerts : nil
    }

    /// Ends the run without a verdict, unless it has ended.
    package func abort(because reason: String) {
        end(with: (.aborted, reason))
    }

    /// Turns the failures without a series into doubts if a limit can have caused them, and warns of all other limits.
    private func applyLimits(to problem: ScenarioRun.Ending?) -> ScenarioRun.Ending? {
        let limits = LimitLog(self)
        withdrawnTimes = judgements.compactMap(\.withdrawnAt)
        for (violation, inputs) in findings.takeAll() {
            let details = violation.text.dropFirst(violation.what.count + 2)
            let failure = Judgement(.failed(details.isEmpty ? "it failed" : String(details)), at: violation.at)
            let verdict = limits.qualify(failure, dependingOn: inputs).verdict
            if verdict.isFailure {
                findings.append((violation, inputs))
            } else {
                recordDoubt(violation.what, verdict.reason)
                withdrawnTimes.append(violation.at)
            }
        }

        var problem = problem
        if let job = programs?.unfinishedJob, problem?.reason == job {
            let verdict = limits.qualify(Judgement(.failed(job), at: now), dependingOn: .programs).verdict
            problem = (verdict.isFailure ? .notConverged : .aborted, verdict.reason)
        }

        let reasons = judgements.map(\.verdict.reason) + invariantChecks.map(\.verdict.reason) + [problem?.reason ?? ""]
        warnings += limits.encounters.map(\.text).filter { text in !reasons.contains { $0.contains(text) } }.unique
        return problem
    }

    private func end(with problem: ScenarioRun.Ending?) {
        guard let finish = finish.take() else { return }

        judge()
        observer.onChange = {}
        warnings += judgements.flatMap(\.warnings) + (programs?.warnings ?? [])
        warnings += alertDelay.warnings
        if let warning = alertDelay.warningOfFailure,
            problem != nil || !findings.isEmpty || !judgements.allSatisfy(\.verdict.isPass)
        {
            warn(warning)
        }
        if let conflict = catalogConflict(), !judgements.contains(where: { $0.remark == conflict }) {
            warn(conflict)
        }
        if faultFilter == nil {
            faultLog.gaps.forEach { recordDoubt("the faults", $0) }
        }

        let problem = applyLimits(to: problem)
        if let violation = timeline.safetyViolation {
            recordViolation("election safety violated", violation)
        }

        finish(ScenarioRun(self, problem))
        programs?.stop()
    }
}
