// SPDX-License-Identifier: MIT

import FakeConsul

/// Runs one test case of an exam: a baseline period without faults, then the faults, then recovery.
///
/// It is confined to the simulation's thread, and its timers keep it alive.
final class ExamCaseRun {
    /// The program under test, or simulated clients in its place.
    struct Subject {
        /// The simulated clients that take the place of a program, with the services that they look up.
        var simulated: (load: Load, services: [String])?
        /// Loads the program's data into Consul. The closure receives an error message if that fails.
        var setUp: (_ done: @escaping (String?) -> Void) -> Void = { $0(nil) }
        /// Starts the program. If it exits by itself, the closure receives its exit status and the tail of its output.
        var start: (_ ended: @escaping (Int32, String) -> Void) -> Void = { _ in }
        var end: (_ done: @escaping () -> Void) -> Void = { $0() }
        /// Queries the program's state; nil if the exam has no state command.
        var queryState: ((_ completion: @escaping (_ status: Int32, _ output: String) -> Void) -> Void)?
        /// Returns the time that was lost to a busy machine since the last call.
        var measureDelay: () -> SchedulingDelay = { SchedulingDelay() }
        /// How long the program runs before the first fault.
        var baselineDuration = Duration.seconds(15)
        /// The number of requests that the exam can evaluate.
        var journalCapacity = RunningScenario.journalCapacity
        /// Returns true once the exam has been cancelled.
        var isCancelled: () -> Bool = { false }
    }

    private enum Phase {
        case setup, starting, baseline, faults, recovery, finished
    }

    private let testCase: Scenario
    private let testbed: Testbed
    private let rules: [ExamRule]
    private let subject: Subject
    private var finish: ((ExamReport.ExamCase) -> Void)?
    /// The agent that the program uses: the first client agent, or else the first server.
    private let agent: Int
    private var datacenter: String { testbed.agents[agent].datacenter }
    /// Created after the setup, whose services are not the program's.
    private lazy var services = ServiceTracker(on: testbed, agent: agent)

    private var phase = Phase.setup
    private var observed: Observations
    private var overload = OverloadDetector()
    private var running: RunningScenario?
    private var run: ScenarioRun?
    private var rival: Rival?
    /// The locks that were held before the program started.
    private var foreignLocks: Set<ClusterInspector.HeldLock> = []
    /// The exam's pending changes to watched keys.
    private var edits: [ValueChange.Edit] = []
    private var isQueryingState = false
    private var hasStateCommandFailed = false
    /// The newest request before the program started.
    private var lastRequest: UInt64
    /// The counts of the requests of the setup, which are not the program's.
    private var exposureOfSetup = Exposure()

    /// How long a program may take to send its first request, or to reach a stable state after the baseline period.
    private static let startupTimeout = Duration.seconds(30)
    /// The limit for the time by which a busy machine prolongs the startup, and again the baseline period.
    private static let maxExtension = Duration.seconds(60)
    private static let interval = Duration.milliseconds(250)
    /// How long a program has to recover.
    private static let recovery = Duration.seconds(40)
    /// The limit for the time that a long TTL or lock-delay adds to that.
    private static let maxRecovery = Duration.seconds(300)

    init(
        _ testCase: Scenario,
        on testbed: Testbed,
        _ rules: [ExamRule],
        _ subject: Subject,
        finish: @escaping (ExamReport.ExamCase) -> Void
    ) {
        self.testCase = testCase
        self.testbed = testbed
        self.rules = rules
        self.subject = subject
        self.finish = finish
        agent = testbed.agents(for: nil)[0]
        lastRequest = testbed.journal.newestRequest
        observed = Observations(start: testbed.now, end: testbed.now)
        observed.isSimulated = subject.simulated != nil
        testbed.journal.setCapacity(subject.journalCapacity)
    }

    func begin() {
        if testbed.state.copy != nil, !testCase.datacenters.isEmpty {
            return end(with: .skipped("it needs its own datacenters, so it can't run on a copy"))
        }
        if testCase.datacenters.isEmpty, testCase.servers > 1, testbed.agents.count(where: \.isServer) == 1 {
            return end(with: .skipped("the cluster has only one server"))
        }

        subject.setUp { [self] errorMessage in
            if let errorMessage {
                fail(errorMessage)
            } else if phase == .setup {
                startSubject()
            }
        }

        sample()
        watchMachine()
    }

    private func startSubject() {
        enter(.starting, at: testbed.now)
        lastRequest = testbed.journal.newestRequest
        exposureOfSetup = testbed.journal.exposure
        foreignLocks = Set(testbed.state.locks(in: datacenter))
        observed.hasForeignLocks = !foreignLocks.isEmpty
        recordResources()
        testbed.holdRequests { [weak self] in self?.prepare(method: $0, path: $1, query: $2) ?? true }

        if let simulated = subject.simulated {
            phase = .baseline
            for service in simulated.services {
                services.startInstances(of: service)
            }

            testbed.after(subject.baselineDuration) { [self] in skipIfNotApplicable() }
            var load = simulated.load
            load.at = testCase.programStartTime
            startScenario(load)
        } else if let late = testCase.programStartTime {
            startScenario(nil)
            testbed.after(RunningScenario.Timing().warmUpTime + late) { [self] in start() }
        } else {
            start()
        }
    }

    /// Begins the startup or the baseline period.
    private func enter(_ phase: Phase, at time: Instant) {
        self.phase = phase
        observed.start = time
        overload.lostTime = .zero
    }

    private func start() {
        guard phase != .finished else { return }

        testbed.journal.expectSocketClient(of: agent)
        subject.start { [self] status, output in
            observed.termination = (testbed.now, status, output)
            if phase == .starting || phase == .baseline {
                fail(explain(status, output))
            }
        }
    }

    private func explain(_ status: Int32, _ output: String) -> String {
        let lastLine = output.split(separator: "\n").last { $0.contains { !$0.isWhitespace } } ?? ""
        return "the program exited with status \(status) before the first fault"
            + (lastLine.isEmpty ? "" : ": \(lastLine)")
    }

    // MARK: Observation

    /// Called before an agent handles a request. Returns false if the request has to wait.
    private func prepare(method: String, path: String, query: String) -> Bool {
        // A program that has lost its lock often releases or acquires it immediately, and the order matters.
        if method == "DELETE" || query.contains("release=") || query.contains("acquire=")
            || path.hasPrefix("/v1/session/destroy/")
        {
            recordResources()
        }
        if rival?.delaysRequest(withQuery: query) == true {
            return false
        }

        guard phase == .starting || phase == .baseline || testCase.programStartTime != nil,
            let lookup = Lookup(method: method, path: path, query: query)
        else {
            return true
        }

        return services.prepare(for: lookup)
    }

    private func sample() {
        guard phase != .finished else { return }

        if subject.isCancelled() {
            return end(with: .couldNotRun("the exam was interrupted"))
        }

        if phase != .setup {
            recordResources()
            recordHealth()
            recordChecks()
            sampleState()
        }

        if phase == .starting {
            awaitFirstRequest()
        } else if phase == .baseline, subject.simulated == nil {
            awaitEndOfBaseline()
        } else if phase == .faults, observed.wasAgentDown {
            // The program misses this change, and has to catch up.
            changeValues()
        }

        testbed.after(Self.interval) { [self] in sample() }
    }

    /// Ends the test case if the machine is overloaded during the faults or the recovery. Before, it can wait instead.
    private func watchMachine() {
        guard phase != .finished else { return }

        overload.record(subject.measureDelay(), at: testbed.now)
        if overload.isOverloaded, phase == .faults || phase == .recovery {
            return end(with: .overloaded)
        }

        testbed.after(.seconds(1)) { [self] in watchMachine() }
    }

    /// The time since the startup or the baseline period began, without the time that was lost to a busy machine.
    private var timeInPhase: Duration { testbed.now - observed.start - min(overload.lostTime, Self.maxExtension) }

    private func awaitFirstRequest() {
        if let first = testbed.journal.requests(after: lastRequest).first {
            return enter(.baseline, at: first.at)
        }

        let timeout = max(Self.startupTimeout, subject.baselineDuration)
        guard timeInPhase > timeout else { return }

        if overload.lostTime > Self.maxExtension {
            end(with: .overloaded)
        } else {
            endUnlessOverloaded(with: .idle)
        }
    }

    private func awaitEndOfBaseline() {
        let isSettled = stateProblem == nil && !overload.isOverloaded
        guard timeInPhase >= subject.baselineDuration + (isSettled ? .zero : Self.startupTimeout) else { return }

        if overload.isOverloaded {
            return end(with: .overloaded)
        }
        if let stateProblem {
            return fail(stateProblem)
        }

        skipIfNotApplicable()
        if phase == .baseline {
            planValueChange()
            startScenario(nil)
        }
    }

    /// The reason why the program's current state can't be compared with its state during the faults; nil if it can.
    private var stateProblem: String? {
        guard subject.queryState != nil else { return nil }
        guard let state = observed.states.last else { return "the state command has not finished" }

        if hasStateCommandFailed {
            return "\(state.text) before the first fault"
        }

        let isStable = testbed.now - state.at > Observations.minStableTime
        return isStable ? nil : "the output of the state command keeps changing before the first fault"
    }

    private func recordResources() {
        let locks = testbed.state.locks(in: datacenter).filter { !foreignLocks.contains($0) }
        if rival == nil, let lost = observed.resources.last?.found.locks.first(where: { !locks.contains($0) }) {
            startRival(for: lost)
        }

        let found = Observations.Resources(
            locks: locks.filter { rival?.isActive != true || $0.key != rival?.key },
            services: services.registered,
            checks: services.checks
        )
        if found != observed.resources.last?.found {
            observed.resources.append((testbed.now, found))
        }
    }

    /// Starts a rival if a step has destroyed the sessions. Other faults would affect the rival too.
    private func startRival(for lock: ClusterInspector.HeldLock) {
        guard let running,
            running.timeline.steps.contains(where: { running.scenario.steps[$0.step].action.isFailure(.sessionGone) })
        else { return }

        let path = Client.path(of: lock.key)
        let request = testbed.journal.requests(after: lastRequest).last {
            $0.path == path && $0.isAcquire
        }
        rival = Rival(for: lock, query: request?.query ?? "", on: testbed, agent: agent)
    }

    /// Records the program's TTL checks, unless there are faults, which may make them expire.
    private func recordChecks() {
        guard !testCase.steps.contains(where: \.action.isDisruptive) else { return }

        for check in observed.resources.last?.found.checks ?? [] where check.hasTTL {
            observed.ttlChecks[check.id] = observed.ttlChecks[check.id] == true || check.hasExpired
        }
    }

    private func sampleState() {
        if subject.simulated != nil, let client = running?.clients.first {
            observed.lockClaims.append((testbed.now, client.holdsLock))
            if !client.stateDescription.isEmpty || !observed.states.isEmpty {
                recordState(client.stateDescription)
            }
        }

        guard !isQueryingState, let queryState = subject.queryState else { return }

        isQueryingState = true
        let queriedAt = testbed.now
        queryState { [self] status, output in
            hasStateCommandFailed = status != 0
            if status == 0 {
                // The output can be from any moment of the command's run, so assume the one at which a claim is right.
                let holdsLock = observed.resources.last?.found.locks.isEmpty == false
                observed.lockClaims.append((holdsLock ? testbed.now : queriedAt, StateText.claimsLock(output)))
            }

            recordState(status == 0 ? output : "the state command exited with status \(status)")
            testbed.after(.seconds(1) - Self.interval) { [self] in isQueryingState = false }
        }
    }

    private func recordState(_ state: String) {
        observed.stateSampleCount += 1
        let line = state.split(whereSeparator: \.isNewline).joined(separator: " ")
        let state = observed.valueChange?.record(line, at: testbed.now) ?? line
        if state != observed.states.last?.text {
            observed.states.append((testbed.now, state))
        }
    }

    private func recordHealth() {
        let agentPhase = testbed.state.phase(of: agent).phase
        observed.wasAgentFrozen = observed.wasAgentFrozen || agentPhase == .frozen
        observed.wasAgentDown = observed.wasAgentDown || agentPhase == .down || agentPhase == .gone

        // While its agent is down, the program can't learn that the instances on the same node count as unhealthy.
        guard ![.frozen, .down, .gone].contains(agentPhase) else { return }

        let healthy = services.healthyInstances
        observed.serviceOfInstance = services.serviceOfInstance
        if healthy != observed.health.last?.instances {
            observed.health.append((testbed.now, healthy))
        }
    }

    // MARK: Watched keys

    /// Plans no change if the test case has expectations, which may depend on the data.
    private func planValueChange() {
        guard let state = observed.states.last?.text, testCase.expectations.isEmpty,
            rules.contains(where: { $0.name == ExamRule.missesUpdates && !$0.isDisabled })
        else { return }

        let requests = testbed.journal.requests(after: lastRequest)
        edits = ValueChange.edits(for: requests, state: state, in: testbed.state, datacenter: datacenter)
    }

    /// Makes the planned changes, except to keys that a step or the program has written since.
    private func changeValues() {
        guard !edits.isEmpty, let leader = testbed.state.leader(of: datacenter) else { return }

        let due = edits.filter { testbed.state.value(of: $0.key, in: datacenter) ?? $0.value == $0.value }
        edits = []
        observed.valueChange = due.isEmpty ? nil : ValueChange(due, at: testbed.now)

        let token = testbed.state.managementToken
        for edit in due {
            let target = "\(Client.path(of: edit.key))?flags=\(edit.flags)"
            testbed.send("PUT", target, Array(edit.newValue.utf8), token: token, to: leader, within: .seconds(10)) {
                [self] response in
                if response.status != 200 {
                    observed.valueChange?.error = "the exam could not change \(edit): status \(response.status)"
                }
            }
        }
    }

    // MARK: The run

    private var usage: FeatureUsage {
        let calls = testbed.journal.calls(after: lastRequest)
        let called = Set(calls.map { observed.service(of: $0.agent) })
        let healthy = Dictionary(grouping: observed.health.last?.instances ?? [], by: observed.service(of:))
        let own = Set(services.registered)
        return FeatureUsage(
            requests: testbed.journal.requests(after: lastRequest),
            calledInstances: Set(calls.map(\.agent)),
            services: services.lookedUp.map {
                FeatureUsage.Service(
                    name: $0,
                    isCalled: called.contains($0),
                    isRegistered: own.contains($0),
                    healthyCount: healthy[$0]?.count ?? 0
                )
            },
            showsState: subject.queryState != nil || !observed.states.isEmpty
        )
    }

    /// Skips the test case if it does not apply to the program.
    private func skipIfNotApplicable() {
        if phase == .baseline, let reason = testCase.requiredFeature?.skipReason(for: usage) {
            end(with: .skipped(reason))
        }
    }

    /// Returns the test case for this program and this cluster.
    private func makeScenario() throws(FakeConsulError) -> Scenario {
        let usage = usage
        let names = subject.simulated?.services ?? usage.servicesByUse
        let instances = names.first.map(services.instanceNames) ?? []
        let healthy = instances.filter { observed.health.last?.instances.contains($0) ?? false }
        var scenario = try testCase.substituting([
            "{agent}": testbed.agents[agent].name,
            "{service}": names.first,
            "{other}": names.dropFirst().first ?? names.first,
            "{instance}": healthy.first(where: usage.calledInstances.contains) ?? healthy.first ?? instances.first,
        ])

        if scenario.token.isEmpty {
            scenario.token = testbed.state.managementToken
        }

        scenario.steps.removeAll { step in
            guard case .fault(.vary(_, let selector?)) = step.action else { return false }
            return step.isOptional && selector.description == "{instance}"
        }

        // In a copy, a node can have the service's name, and that name would select its agent.
        guard let service = names.first else { return scenario }
        let all = AgentSelector.named(testbed.agents.contains { $0.name == service } ? service + "/" : service)

        for (index, step) in scenario.steps.enumerated() {
            switch step.action {
            case .fault(.deploy(.named(service), var plan)):
                // The test case only lasts long enough to replace three instances one after the other.
                plan.parallel = max(plan.parallel, (instances.count + 2) / 3)
                scenario.steps[index].action = .fault(.deploy(all, plan))
            case .fault(.leave(.named(service))):
                scenario.steps[index].action = .fault(.leave(all))
            default:
                break
            }
        }

        return scenario
    }

    private func startScenario(_ load: Load?) {
        if load == nil {
            phase = .faults
        }

        do throws(FakeConsulError) {
            var scenario = try makeScenario()
            // Simulated clients stop when the run ends.
            let timing =
                load == nil
                ? RunningScenario.Timing()
                : RunningScenario.Timing(warmUpTime: subject.baselineDuration, coolDownTime: Self.recovery)

            scenario.loads += load.map { [$0] } ?? []
            running = try scenario.start(
                on: testbed,
                timing: timing,
                begin: { [self] in phase = phase == .baseline ? .faults : phase }
            ) { [self] run in
                self.run = run
                awaitRecovery()
            }
        } catch {
            fail(error.description)
        }
    }

    /// Observes the program until it has recovered or the recovery timeout expires.
    private func awaitRecovery() {
        guard phase != .finished else { return }

        if case (.aborted, let reason)? = run?.problem {
            return fail(reason)
        }

        phase = .recovery
        completeObservations()
        // Simulated clients have stopped by now.
        guard observed.termination == nil, subject.simulated == nil, let faultEnd = observed.faultWindow?.upperBound,
            testbed.now - faultEnd < Self.maxRecovery
        else {
            return conclude()
        }

        let lockedAt = observed.lockOutcome?.back
        let recovery = observed.recovery
        let hasRecovered =
            [recovery, observed.stateLossTime].allSatisfy { $0?.value != .infinity } && recovery?.gap == nil
        let isRecovering =
            !hasRecovered && testbed.now < max(faultEnd, lockedAt ?? faultEnd) + Self.recovery
            || [observed.reacquisitionDelay, observed.checkRecoveryDelay].contains { $0?.gap != nil }
            || rival?.isActive == true
            // The program's state follows its lock with a delay.
            || lockedAt.map { testbed.now - $0 < Observations.minStableTime } == true

        // If instances have changed, the rules take any change of the state as the reaction to that.
        if !isRecovering, hasRecovered, !observed.affectsInstances, observed.instanceAddedAt == nil {
            changeValues()
        }

        let awaitsValue = observed.newValueDelay?.gap != nil && observed.valueChange?.error == nil
        guard isRecovering || awaitsValue else { return conclude() }

        testbed.after(.seconds(5)) { [self] in awaitRecovery() }
    }

    /// Completes the observations with data from the journal and the run.
    private func completeObservations() {
        guard let run else { return }

        observed.end = testbed.now
        observed.requests = testbed.journal.requests(after: lastRequest)
        observed.calls = testbed.journal.calls(after: lastRequest)
        observed.rivalPeriod = rival?.period
        observed.addressOfInstance = services.addressOfInstance
        let began = run.startedAt
        let steps = run.timeline.steps.map { (at: began + $0.at, step: run.scenario.steps[$0.step]) }
        let faults = steps.filter { $0.step.action.isDisruptive }
        guard let first = faults.first?.at else { return }

        let restartEnds = run.timeline.faults
            .filter { $0.what == "restart" }
            .compactMap(\.to)
            .map { began + $0 }

        let last = (faults.map { $0.at + ($0.step.duration ?? .zero) } + restartEnds).max() ?? first
        observed.faults = faults.map { at, step in
            let end = step.duration.map { at + $0 } ?? testbed.now
            return Observations.InjectedFault(action: step.action, period: at...max(at, end))
        }
        observed.losesData = faults.contains { $0.step.action.isFailure(.startsEmpty) }
        observed.isDeployment = faults.contains {
            if case .fault(.deploy) = $0.step.action {
                true
            } else {
                false
            }
        }

        let instanceSelectors = Set(observed.serviceOfInstance.keys).union(observed.serviceOfInstance.values)
        observed.affectsInstances = run.timeline.faults.contains { !instanceSelectors.isDisjoint(with: $0.agents) }
        observed.faultWindow = first...last
        let during = steps.filter { $0.at >= first && $0.at < last }
        observed.instanceAddedAt =
            during.first {
                if case .register = $0.step.action {
                    true
                } else {
                    false
                }
            }?.at

        observed.serviceLostAt =
            steps.first {
                if case .fault(.leave) = $0.step.action {
                    true
                } else {
                    false
                }
            }?.at
    }

    private func conclude() {
        if let termination = observed.termination, let faultWindow = observed.faultWindow,
            termination.at < faultWindow.lowerBound
        {
            return fail(explain(termination.status, termination.output))
        }

        let exposure = testbed.journal.exposure.since(exposureOfSetup)
        let problem = problemOfRun
        if problem == nil, exposure.affected == 0, let evidence = Verdict.Evidence(exposure.succeeded, "request"),
            observed.workedDuringFault
        {
            let results = rules.compactMap { $0.evaluate(observed, run: .passed(evidence)) }
            if results.allSatisfy(\.verdict.isPass) {
                return endUnlessOverloaded(with: .unaffected(warnings: results.filter { $0.warning != nil }))
            }
        }

        let verdict = problem ?? observed.verdict(on: exposure)
        let results = rules.compactMap { $0.evaluate(observed, run: verdict) }
        endUnlessOverloaded(with: .evaluated(results, run: verdict))
    }

    /// The verdict if the test case did not run as written, or violated an expectation.
    private var problemOfRun: Verdict? {
        let findings = run?.findings ?? []
        if let violation = run?.violations.first(where: { !findings.contains($0.text) }) {
            return .failed(violation.text)
        }

        var gaps = findings
        if let problem = run?.problem, !testCase.expectations.isEmpty {
            gaps.append("the expectations were not evaluated: \(problem.reason)")
        }
        let setupChecks = run?.otherChecks.filter { $0.name == ScenarioRun.Check.setup } ?? []
        for check in (run?.expectationChecks ?? []) + setupChecks where run?.problem == nil {
            if case .inconclusive(let reason) = check.verdict {
                gaps.append("\(check.name): \(reason)")
            }
        }
        let ran = Set(run?.timeline.steps.map(\.step) ?? [])
        let steps = run?.scenario.steps ?? []
        let isMissing = { !ran.contains($0) && !(steps[$0].isOptional && steps[$0].action.isVariation) }
        if run?.isIncomplete == false, let step = steps.indices.first(where: isMissing) {
            gaps.append("step \(step + 1) never ran: increase the test case's duration")
        }
        // In a custom test case, a rule that never applied probably has a wrong filter.
        for fault in Scenario.examCaseNames.contains(testCase.title) ? [] : run?.timeline.faults ?? [] {
            if let state = fault.state.flatMap({ testbed.faultState($0.id) }), state.applied != nil, fault.step != nil,
                case .inconclusive(let reason)? = state.verdict
            {
                gaps.append(reason)
            }
        }
        if !testCase.loads.isEmpty {
            gaps.append("the requests of simulated clients count as the program's: remove the test case's loads")
        }
        if testbed.journal.newestRequest - lastRequest > UInt64(subject.journalCapacity) {
            gaps.append("the journal kept only \(subject.journalCapacity) requests: give the program less work")
        }

        return gaps.isEmpty ? nil : .inconclusive(gaps.joined(separator: "; "))
    }

    private func fail(_ reason: String) {
        endUnlessOverloaded(with: .couldNotRun(reason))
    }

    private func endUnlessOverloaded(with outcome: ExamReport.ExamCase.Outcome) {
        overload.record(subject.measureDelay(), at: testbed.now)
        end(with: overload.isOverloaded ? .overloaded : outcome)
    }

    private func end(with outcome: ExamReport.ExamCase.Outcome) {
        phase = .finished
        guard let finish = finish.take() else { return }

        var result = ExamReport.ExamCase(run?.scenario ?? testCase, outcome)
        if result.wasEvaluated, let run {
            result.hidesRetries = observed.hidesRetries
            result.hadFaults = !observed.faults.isEmpty
            result.failedExpectations = run.expectationChecks.filter(\.verdict.isFailure).map(\.name)
            result.diagram = run.diagram(of: observed)
            result.raftMultiplier = run.agents.count > 1 ? run.raftMultiplier : nil
        }

        subject.end { finish(result) }
    }
}

extension Scenario {
    /// The name in reports: the file name without directory and extension.
    package var title: String {
        String((source.name.split(separator: "/").last ?? "unnamed").split(separator: ".").first ?? "unnamed")
    }

    /// Returns the test case with names in place of its placeholders. Those without a name remain.
    fileprivate func substituting(_ names: KeyValuePairs<String, String?>) throws(FakeConsulError) -> Scenario {
        let original = text
        var text = original
        for case (let placeholder, let name?) in names {
            // The placeholders are inside HCL strings, so the names must be escaped.
            text = text.replacing(placeholder, with: JSONValue.string(name).compact.dropFirst().dropLast())
        }

        return text == original ? self : try Scenario(parsing: text, name: source.name)
    }
}

extension Action {
    func isFailure(_ failure: FailureMode) -> Bool {
        if case .fault(.fail(let own, _)) = self {
            own == failure
        } else {
            false
        }
    }

    var isVariation: Bool {
        if case .fault(let fault) = self { fault.isVariation } else { false }
    }

    /// True if the action disrupts Consul or its clients. Other actions only change data.
    fileprivate var isDisruptive: Bool {
        switch self {
        case .fault, .restore, .request: true
        default: false
        }
    }
}
