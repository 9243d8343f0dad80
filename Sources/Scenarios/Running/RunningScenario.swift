// SPDX-License-Identifier: MIT

import FakeConsul

/// One run of a scenario on a testbed.
///
/// It sets up the cluster, runs the steps until the scenario's end, heals all faults, and waits for the cluster to
/// converge. Its result has the history of that time. It judges nothing, and only its default end depends on the
/// expectations.
package final class RunningScenario {
    package struct Timing: Sendable {
        /// The time for which the clients run before the scenario. Their requests in that time are not counted.
        var warmUpTime = Duration.seconds(2)

        static let withoutWarmUp = Timing(warmUpTime: .zero)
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
    /// The calls that report a problem to a host, but that none of its receivers selects.
    private(set) var unselectedCalls: [Page] = []
    private(set) var alerts: (any AlertEvaluator)?
    private(set) lazy var defaultEnd = DefaultEnd(of: self)
    /// These two observe the programs.
    private(set) var tracker: RequestTracker?
    private(set) var recorder: TimelineRecorder?

    var kvHistory = KVHistoryRecorder()
    var timeline: Timeline
    /// The failures besides those of expectations, such as violated invariants, and steps that did not run.
    private(set) var findings: [(violation: Violation, inputs: Limitation.Inputs)] = []
    private(set) var warnings: [String] = []
    /// The invariants that were not violated, and the doubts about the whole run.
    private(set) var invariantChecks: [Check] = []
    /// True if a step never ran, or a load never started.
    var isIncomplete = false

    /// The origin of the scenario's clock. Until that starts, it is far in the future.
    private(set) var startedAt = Instant.latest
    /// The scenario's end; nil until it is known.
    private(set) var end: Duration?
    private(set) var ending = History.Ending.duration
    /// Nil until the responses to the scenario's requests have arrived.
    private var history: History?
    private var isEnding = false
    /// The time of the final healing; nil until then.
    private(set) var healedAt: Duration?
    /// True once the clients have stopped.
    private(set) var isOver = false
    private let createdAt: Instant
    private var finish: ((FinishedRun) -> Void)?

    package static let journalCapacity = 200_000
    /// A server reports some gauges for the first time after nine seconds.
    private static let timeUntilFirstGauges = Duration.seconds(10)
    /// The time after the end within which the scenario's requests must get their responses.
    private static let responseTimeout = Duration.seconds(60)

    init(
        _ resolved: ResolvedScenario,
        on testbed: Testbed,
        programs context: ProgramSet.Context? = nil,
        timing: Timing,
        faultLog: FaultLog,
        faultFilter: FaultFilter? = nil,
        finish: @escaping (FinishedRun) -> Void
    ) {
        self.resolved = resolved
        self.timing = timing
        self.faultLog = faultLog
        self.faultFilter = faultFilter
        self.testbed = testbed
        observer = ChangeObserver(testbed)
        self.finish = finish
        createdAt = testbed.now
        timeline = Timeline(testbed)
        receivers = resolved.scenario.receivers.map { ReceiverLog($0, for: resolved.conditions.map(\.condition)) }
        for host in receivers.map(\.name) + scenario.receiverHosts {
            testbed.addWebhook(at: host) { [weak self] in self?.record($0, to: host) ?? Response() }
        }

        scenario.prometheusInspector?.prepare(testbed)
        programs = context.map { ProgramSet($0, in: self) }
        if hasCodeUnderTest {
            testbed.journal.excludeSimulatedClients()
        }
        steps.drawSchedules()

        // Unlike a cluster, a lone server has only just started. Its first scrape must not stand for the past.
        if scenario.alertRules != nil, testbed.agents.count == 1 {
            testbed.after(Self.timeUntilFirstGauges) { [self] in prepare(0) }
        } else {
            prepare(0)
        }
    }

    private var hasCodeUnderTest: Bool { !scenario.programs.isEmpty }

    /// The time on the scenario's clock. It is far below zero until that starts.
    var now: Duration { testbed.now - startedAt }
    /// The time since the setup began. Unlike `now`, it doesn't jump.
    var elapsed: Duration { testbed.now - createdAt }
    var hasBegun: Bool { startedAt != .latest }
    /// True from the scenario's end on, and after an abort.
    var hasEnded: Bool { isOver || !includes(now) }

    /// Returns true if a time is before the scenario's end.
    func includes(_ time: Duration) -> Bool {
        guard let end else { return true }
        return time < end
    }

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

    private func prepare(_ index: Int) {
        if let error = programs?.setupError {
            return testbed.after(.zero) { [self] in abort(because: error) }
        }
        if !scenario.given[index...].contains(where: \.action.isCommand) {
            programs?.context.host.disks.isBuildingImage = false
        }
        guard index < scenario.given.count else { return startLoads() }

        let given = scenario.given[index]
        steps.perform(Step(given.action, for: given.duration), at: .given(index)) { [self] errorMessage in
            if let errorMessage {
                return abort(because: "given \(index + 1): \(errorMessage)")
            }
            defaultEnd.includeSetupFault(for: given.duration ?? .zero)
            prepare(index + 1)
        }
    }

    /// Gives the clients time for their first requests, and then starts the programs.
    private func startLoads() {
        for load in resolved.starts.indices where resolved.starts[load] == nil {
            steps.start(load: load)
        }

        // A command may run with a paused clock, so it must not wait for a warm-up that nothing needs.
        let isNeeded =
            !hasCodeUnderTest || !scenario.loads.isEmpty || !scenario.given.isEmpty || !receivers.isEmpty
            || scenario.alertRules != nil
        if !scenario.declaresPrograms {
            startAlerts()
        }
        testbed.after(isNeeded ? timing.warmUpTime : .zero) { [self] in
            for receiver in receivers {
                receiver.isCounting = true
            }
            hasCodeUnderTest ? startCodeUnderTest() : begin()
        }
    }

    private func startCodeUnderTest() {
        testbed.journal.setCapacity(Self.journalCapacity)
        for case .journal(let match, _) in scenario.expectations.map(\.assertion) where match.request.needsContents {
            testbed.journal.keepContents()
        }

        recorder = testbed.recordTimeline()
        recorder?.secrets.addAll(of: scenario)
        tracker = RequestTracker(self)
        programs?.start { [unowned self] in
            guard scenario.declaresPrograms else { return startCommand() }

            steps.drawSchedules()
            startAlerts()
            after(timing.warmUpTime + (programs?.phaseShift ?? .zero)) { [unowned self] in startCommand() }
        }
    }

    /// Starts the simulated Prometheus during the last warm-up, so that its first scrape comes before the steps.
    private func startAlerts() {
        do {
            alerts = try scenario.alertRules?.makeEvaluator(for: scenario, on: testbed)
        } catch {
            return abort(because: error.reason)
        }
        if let alerts {
            after(timing.warmUpTime / 2, alerts.start)
        }
    }

    private func startCommand() {
        guard let programs, let command = programs.command, !isOver else { return begin() }
        programs.startCommand(command)
    }

    /// Starts the scenario's clock, unless it is running.
    func begin() {
        guard !hasBegun, !isOver else { return }

        startedAt = testbed.now
        recorder?.origin = startedAt
        recorder?.note("its clock starts", from: "scenario")
        tracker?.begin()
        alerts?.recordTargets()
        if faultFilter == nil {
            faultLog.start = startedAt
        }

        // Reports show the callers of each instance, and checks of the journal need all of it.
        let readsJournal =
            resolved.expectations.contains { $0 == nil } || resolved.conditions.contains(where: \.condition.isAboutPath)
        if readsJournal || !testbed.state.instances(since: startedAt).isEmpty {
            testbed.journal.setCapacity(Self.journalCapacity)
        }

        observer.watchedData = resolved.watchedData
        observer.watchesRequests = resolved.watchesRequests
        observer.onChange = { [weak self] in
            self?.evaluate()
            self?.endIfDue()
        }
        observer.onWatchEvent = { [weak self] agent, text in
            guard let self else { return }
            let time = now
            timeline.recordWatchEvent(text, of: agent, at: time)
        }

        sources.record()
        scenario.duration.map { setEnd($0) }
        steps.begin()
        if resolved.startConditions.contains(where: scenario.needsAlertRules) {
            followAlerts()
        }
        evaluate()
    }

    // MARK: Events

    /// Evaluates the conditions again, once everything that is due now has happened.
    func changed() {
        observer.changed()
    }

    /// Takes the samples, and starts the steps whose conditions are true.
    func evaluate() {
        guard !isOver, hasBegun else { return }

        timeline.sample(at: testbed, now, changed: observer.takeChangedAgents())
        tracker?.checkLocks()
        guard !hasEnded else { return }

        sources.record()
        steps.update()
    }

    /// Each update starts promtool, so the run only keeps up with the alerts if a trigger waits for them.
    private func followAlerts() {
        guard !hasEnded else { return }

        do {
            try alerts?.update(until: testbed.now)
        } catch {
            return abort(because: error.reason)
        }
        changed()
        after(.seconds(1)) { [unowned self] in followAlerts() }
    }

    /// Passes a call to the receiver with this name, or else to the first receiver of this host that selects it.
    func record(_ request: Request, to host: String) -> Response {
        defer { changed() }
        if let log = receivers.first(where: { $0.name == host || $0.receiver.host == host && $0.selects(request) }) {
            return log.record(request, at: testbed.now)
        }

        let call = Page(request, body: JSONValue.reading(request.body), to: host, at: testbed.now)
        if call.reportsProblem, receivers[0].isCounting, hasRoom(forSamples: unselectedCalls.count) {
            unselectedCalls.append(call)
        }
        return receivers.first { $0.receiver.host == host }?.receiver.response ?? Response()
    }

    func recordStart(ofStep number: Int) {
        let action = scenario.steps[number].action
        timeline.recordStep(number, at: now)
        if steps.times[number].starts.count == 1 {
            defaultEnd.measureExpiry()
        }
        // The cluster records its own faults.
        if !action.isFault || scenario.receiver(crashedBy: action) != nil {
            recorder?.noteStep(scenario.steps[number].what, from: "step \(number + 1)")
        }
        if programs?.requestsBeforeSteps == nil {
            programs?.requestsBeforeSteps = testbed.journal.exposure.requests
        }
        programs?.log.record("start", of: scenario.steps[number], number, at: testbed.now)
    }

    func recordEnd(ofStep number: Int) {
        programs?.log.record("end", of: scenario.steps[number], number, at: testbed.now)
    }

    /// Fails the run, which continues. Only the first violation of each kind is kept.
    ///
    /// - Parameter inputs: the parts of the run that it depends on. A limitation of these can make it inconclusive.
    func recordViolation(
        _ what: String,
        _ details: String? = nil,
        at time: Duration? = nil,
        dependingOn inputs: Limitation.Inputs = []
    ) {
        guard !findings.contains(where: { $0.violation.what == what }) else { return }
        findings.append(((what, what + (details.map { ": " + $0 } ?? ""), time ?? max(now, .zero)), inputs))
    }

    /// Keeps the run from passing.
    func recordDoubt(_ name: String, _ reason: String) {
        invariantChecks.append(Check(name: name, verdict: .inconclusive(reason)))
    }

    func warn(_ warning: String) {
        warnings = (warnings + [warning]).unique
    }

    // MARK: The end

    /// Ends the scenario at a time, unless it ends sooner.
    func setEnd(_ time: Duration, because ending: History.Ending = .duration) {
        guard includes(time) else { return }

        end = time
        self.ending = ending
        testbed.after(max(.zero, time - now)) { [self] in changed() }
    }

    private func endIfDue() {
        guard hasEnded, !isOver, !exchange(&isEnding, with: true) else { return }

        programs?.endClientRules()
        steps.checkCompletion()
        // The scenario's faults must not outlast it for a job. Otherwise, healing must not decide a response.
        if let problem = programs?.unfinishedJob {
            if scenario.duration == nil, programs?.isCommandRunning != true {
                warn("\(problem) at the end, so only its exit counts from then on; to judge the rest, set a duration")
            }
            heal()
        }
        awaitResponses(until: now + scenario.probes.map(\.timeout).reduce(Self.responseTimeout, max))
    }

    private var hasOpenRequests: Bool {
        clients.hasOpenRequests || programs?.probes.contains(where: \.hasOpenRound) == true
            || tracker?.openRequests().isEmpty == false
            || alerts?.oldestOpenScrape.map { includes($0 - startedAt) } == true
    }

    private func awaitResponses(until deadline: Duration) {
        guard !isOver else { return }
        guard !hasOpenRequests || now > deadline else {
            return testbed.after(.milliseconds(100)) { [self] in awaitResponses(until: deadline) }
        }

        do {
            if !resolved.alertConditions.isEmpty {
                try alerts?.update(until: timeSoFar.upperBound)
            }
        } catch {
            return abort(because: error.reason)
        }

        history = History(of: self)
        guard !scenario.isControlRun else { return finish(with: nil) }

        heal()
        awaitJobs(since: healedAt ?? now)
    }

    /// Heals the remaining faults, unless that has been done.
    private func heal() {
        guard healedAt == nil else { return }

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

        healedAt = now
        kept.isEmpty ? actions.healAll() : actions.undoAll(except: kept)
    }

    // MARK: After the end

    /// Waits until the command and all other jobs have exited.
    private func awaitJobs(since start: Duration, isFirst: Bool = true) {
        guard !isOver else { return }
        guard let problem = programs?.unfinishedJob else {
            if timeline.hasActiveFaults {
                actions.healAll()
            }
            return awaitConvergence(until: now + scenario.convergenceTimeout)
        }

        let limit = GoDuration.format(scenario.convergenceTimeout)
        let isCommand = programs?.isCommandRunning == true
        let hasTimeLimit = !isCommand || scenario.command?.hasTimeLimit == true
        if isCommand, hasTimeLimit, isFirst {
            programs?.context.notify(
                "The scenario has ended, and waits for the command to exit. It sends SIGTERM after \(limit) "
                    + "(convergence_timeout). A service in a program block needs no such wait."
            )
        }
        guard hasTimeLimit, now >= start + scenario.convergenceTimeout else {
            return testbed.after(.seconds(1)) { [self] in awaitJobs(since: start, isFirst: false) }
        }
        guard isCommand else {
            let text = "\(problem) \(limit) after the end; if it needs longer, increase convergence_timeout"
            let outcome = LimitationLog(self).outcome(.failed(text), at: now, dependingOn: .programs)
            let verdict = outcome.judgement.verdict
            return finish(with: (verdict.isFailure ? .unfinishedJob : .aborted, verdict.reason))
        }

        recordDoubt(
            "the exit status",
            "the command was stopped after \(limit), so its result is unknown. Declare a service in a program block "
                + "of the scenario. For long tests, increase convergence_timeout"
        )
        stopClients(by: now)
    }

    private func awaitConvergence(until deadline: Duration) {
        guard !isOver else { return }

        let problem = testbed.state.convergenceProblem
        if problem != nil && now < deadline || actions.runningCommands > 0 {
            return testbed.after(.seconds(1)) { [self] in awaitConvergence(until: deadline) }
        }
        if let problem {
            return finish(with: (.notConverged(problem.kind), problem.text + adviceForStoppedAgent))
        }
        stopClients(by: deadline)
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

    /// Stops the clients, and checks the invariants.
    private func stopClients(by deadline: Duration) {
        evaluate()
        isOver = true
        // Unlike the simulated clients, programs keep writing.
        guard !scenario.declaresPrograms, programs?.isCommandRunning != true else {
            return readBack(kvHistory.keys.sorted()[...])
        }
        awaitEqualState(until: max(now, deadline) + .seconds(10))
    }

    /// Waits until all servers have the same data, now that the clients have stopped writing.
    private func awaitEqualState(until deadline: Duration) {
        guard let difference = testbed.state.difference else { return readBack(kvHistory.keys.sorted()[...]) }
        if now > deadline {
            return finish(with: (.notConverged(difference.kind), difference.text))
        }
        testbed.after(.milliseconds(100)) { [self] in awaitEqualState(until: deadline) }
    }

    /// Reads back every key that was written, to detect lost writes.
    private func readBack(_ keys: ArraySlice<KVHistoryRecorder.Key>) {
        guard let key = keys.first else { return conclude() }

        let operation = kvHistory.begin(nil, key.name, in: key.datacenter, by: -1, at: elapsed)
        actions.send(
            "GET",
            Client.path(of: key.name) + "?consistent&raw&dc=" + key.datacenter
        ) { [self] response in
            kvHistory.end(operation, response, at: elapsed)
            readBack(keys.dropFirst())
        }
    }

    private func conclude() {
        switch kvHistory.check() {
        case .failed(let violation)?: recordViolation("lost write or stale read", violation)
        case let verdict?: invariantChecks.append(Check(name: "no lost write", verdict: verdict))
        case nil: break
        }
        runChecks(scenario.expectations.indices)
    }

    /// Runs the commands among these expectations, one after the other.
    private func runChecks(_ expectations: Range<Int>) {
        guard let programs, let index = expectations.first else { return inspectPrometheus() }
        guard case .command(let command) = scenario.expectations[index].assertion else {
            return runChecks(expectations.dropFirst())
        }

        programs.check(with: command) { [self] verdict in
            let outcome = LimitationLog(self).outcome(
                verdict,
                at: end ?? now,
                checkedAt: now,
                dependingOn: [.programs, .healthChecks]
            )
            history?.observations[index] = .outcome(outcome)
            runChecks(expectations.dropFirst())
        }
    }

    private func inspectPrometheus() {
        summarizePrometheus { [self] in finish(with: nil, realAlerts: $0) }
    }

    /// Ends the run without a verdict, unless it has ended.
    package func abort(because reason: String) {
        finish(with: (.aborted, reason))
    }

    private func finish(with problem: FinishedRun.Problem?, realAlerts: AlertSummary? = nil) {
        guard let finish = finish.take() else { return }

        var history = history ?? historyOfAbort()
        isOver = true
        observer.onChange = {}
        if let realAlerts {
            history.addGaps(of: realAlerts, in: self)
        }
        if problem == nil {
            history.explainMissingPages(in: self, alerts: realAlerts)
        }
        if faultFilter == nil {
            faultLog.gaps.forEach { recordDoubt("the faults", $0) }
        }
        if let violation = timeline.safetyViolation {
            recordViolation("election safety violated", violation)
        }

        finish(FinishedRun(self, history, problem, realAlerts: realAlerts))
        programs?.stop()
    }

    /// Ends the scenario now. The history only has what the run has observed so far.
    private func historyOfAbort() -> History {
        programs?.endClientRules()
        guard hasBegun else {
            startedAt = testbed.now
            recorder?.origin = startedAt
            end = .zero
            return History(end: .zero, ending: .abort, steps: steps.times)
        }

        end = min(end ?? now, now)
        ending = .abort
        return History(of: self)
    }
}
