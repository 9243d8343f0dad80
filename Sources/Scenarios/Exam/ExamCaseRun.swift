// SPDX-License-Identifier: MIT

import FakeConsul

/// Runs one test case of an exam: a baseline period without faults, then the faults, then recovery.
///
/// It is confined to the simulation's thread, and its timers keep it alive.
final class ExamCaseRun {

    private let testCase: Scenario
    private let testbed: Testbed
    private let subject: ExamSubject
    private var finish: ((ExamReport.ExamCase) -> Void)?
    /// The agent that the program uses: the first client agent, or else the first server.
    private let agent: Int
    private var datacenter: String { testbed.agents[agent].datacenter }
    private var isBuiltIn: Bool { Scenario.examCaseNames.contains(testCase.title) }

    // These are created after the setup, whose services and requests are not the program's.
    private lazy var services = ServiceTracker(on: testbed, agent: agent)
    private lazy var checker = RuleChecker(ofProgramAt: agent, on: testbed)
    private lazy var data = StateRules(on: testbed, services: services, checker: checker)
    private var leader = LeaderRules()
    private var calls: CallRules
    private var ownFindings: [RuleFinding] = []
    private var unusedFeatures: [ConsulFeature: String] = [:]

    private var phase = ExamPhase.setup
    private var phaseStart: Instant
    private var overload = OverloadDetector()
    private var running: RunningScenario?
    private var run: ScenarioRun?
    private var rival: Rival?
    /// The locks that were held before the program started.
    private var foreignLocks: Set<ClusterInspector.HeldLock> = []
    /// Each change of the output of the state command.
    private var states: [(at: Instant, text: String)] = []
    private var isQueryingState = false
    private var hasStateCommandFailed = false
    /// True once a fault has left the program something to restore.
    private var hasHadObligation = false
    /// The newest request before the program started.
    private var lastRequest: UInt64
    /// The counts of the requests of the setup, which are not the program's.
    private var exposureOfSetup = Exposure()

    private var requests: [JournalEntry] { testbed.journal.requests(after: lastRequest) }

    /// How long a program may take to send its first request, and then to show a rhythm and a stable state.
    private static let startupTimeout = Duration.seconds(60)
    /// The limit for the time by which a busy machine prolongs the startup, and again the baseline period.
    private static let maxExtension = Duration.seconds(60)
    private static let interval = Duration.milliseconds(250)
    private static let minStableTime = Duration.seconds(3)
    /// The outages are so short that no exponential back-off grows beyond this.
    private static let retryTime = Duration.seconds(90)
    private static let maxRecoveryTime = Duration.seconds(300)
    /// Covers a wait of a minute, with its jitter.
    private static let maxAwaitedWait = Duration.seconds(65)

    init(
        _ testCase: Scenario,
        on testbed: Testbed,
        _ subject: ExamSubject,
        finish: @escaping (ExamReport.ExamCase) -> Void
    ) {
        self.testCase = testCase
        self.testbed = testbed
        self.subject = subject
        self.finish = finish
        agent = testbed.agents(for: nil)[0]
        lastRequest = testbed.journal.newestRequest
        phaseStart = testbed.now
        calls = CallRules(start: testbed.now, end: testbed.now)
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
        checker.retryTime = Self.retryTime
        checker.maxRecoveryTime = Self.maxRecoveryTime
        checker.disabledRules = subject.disabledRules
        (testbed as? EmbeddedTestbed)?.socketNetwork.throttleFloods(provenBy: checker)
        testbed.holdRequests { [weak self] in self?.prepare(for: $0) ?? true }
        testbed.journal.observeRequests { [weak data] in data?.record($0) }
        for service in subject.services {
            services.startInstances(of: service, in: datacenter)
        }

        guard let late = testCase.programStartTime else { return start() }
        startScenario()
        testbed.after(late) { [self] in start() }
    }

    private func enter(_ next: ExamPhase, at time: Instant) {
        phase.advance(to: next)
        phaseStart = time
        overload.lostTime = .zero
    }

    private func start() {
        guard phase != .finished else { return }

        testbed.journal.expectSocketClient(of: agent)
        subject.start { [self] in programExited(with: $0, $1) }
    }

    private func programExited(with status: Int32, _ output: String) {
        guard phase != .finished else { return }

        let lastLine = output.lastLine.map { ": \($0)" } ?? ""
        let exit = "the program exited with status \(status)"
        let hasFinished = status == 0 && requests.last?.hasFailed == false
        if hasFinished, phase == .starting || phase == .baseline {
            return end(with: .skipped("the program had finished before the first fault"))
        }
        guard checker.hasHadFaults || hasFinished else {
            let hint = phase == .learning ? " (the exam had changed its data: name valid values with -value)" : ""
            return fail("\(exit) before the first fault\(hint)\(lastLine)")
        }

        if !hasFinished || checker.activitiesWithoutFaults != nil && !checker.unmet.isEmpty {
            ownFindings.append(RuleFinding(.exits, .violation, exit + lastLine.prefix(100)))
        }
        calls.mayStop = true
        conclude()
    }

    // MARK: Observation

    /// Called before an agent handles a request. Returns false if the request has to wait.
    private func prepare(for access: RequestAccess) -> Bool {
        // A program that has lost its lock often acquires it again at once, and the rival must be first.
        if access.has(\.isAcquire) {
            recordLocks()
        }
        if rival?.delays(access) == true {
            return false
        }

        guard phase == .starting || phase == .baseline || testCase.programStartTime != nil,
            let lookup = Lookup(access)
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
            recordLocks()
            recordHealth()
            sampleState()
        }

        switch phase {
        case .starting: awaitFirstRequest()
        case .baseline: awaitEndOfBaseline()
        case .learning: awaitEndOfLearning()
        case .faults: hasHadObligation = hasHadObligation || checker.hasHadFaults && !checker.unmet.isEmpty
        default: break
        }
        testbed.after(Self.interval) { [self] in sample() }
    }

    /// Ends the test case if the machine is overloaded during the faults or the recovery. Before, it can wait instead.
    private func watchMachine() {
        guard phase != .finished else { return }

        overload.record(subject.measureDelay(), at: testbed.now)
        if overload.isOverloaded, phase > .baseline {
            return end(with: .overloaded)
        }

        testbed.after(.seconds(1)) { [self] in watchMachine() }
    }

    /// The time since the phase began, without the time that was lost to a busy machine.
    private var timeInPhase: Duration { testbed.now - phaseStart - min(overload.lostTime, Self.maxExtension) }

    private func awaitFirstRequest() {
        if let first = requests.first {
            calls.start = first.at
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
        guard timeInPhase >= subject.baselineDuration else { return }

        let isSettled = stateProblem == nil && !overload.isOverloaded && checker.longestInterval != nil
        guard isSettled || timeInPhase >= subject.baselineDuration + Self.startupTimeout else { return }

        if overload.isOverloaded {
            return end(with: .overloaded)
        }
        if let stateProblem {
            return fail(stateProblem)
        }
        let usage = usage
        for feature in ConsulFeature.allCases {
            unusedFeatures[feature] = feature.skipReason(for: usage)
        }
        if let reason = testCase.requiredFeature.flatMap({ unusedFeatures[$0] }) {
            return checker.findings().isEmpty ? end(with: .skipped(reason)) : conclude()
        }

        calls.interval = checker.longestInterval ?? .zero
        data.interval = calls.interval
        enter(.learning, at: testbed.now)

        // Expectations may depend on the data.
        if let state = states.last?.text, testCase.expectations.isEmpty {
            data.begin(with: state, after: requests, values: subject.secondValues)
            data.change(includingInstances: true)
        }
    }

    private func awaitEndOfLearning() {
        // A job may hold its lock only now and then.
        let awaitsLock = testCase.requiredFeature == .locks && leader.locks.isEmpty
        guard !data.isPending || hasViolation(among: data.findings), !awaitsLock || timeInPhase > Self.startupTimeout
        else { return }

        if awaitsLock {
            ownFindings.append(RuleFinding(.keepsLostLock, .notChecked, "the program holds its lock too briefly"))
        }
        if !states.isEmpty {
            data.endLearning()
        }
        checker.activitiesWithoutFaults = checker.activities
        startScenario()
    }

    /// The reason why the program's current state can't be compared with its state during the faults; nil if it can.
    private var stateProblem: String? {
        guard subject.queryState != nil else { return nil }
        guard let state = states.last else { return "the state command has not finished" }

        if hasStateCommandFailed {
            return "\(state.text) before the first fault"
        }

        let isStable = testbed.now - state.at > Self.minStableTime || leader.hasSteppedDown
        return isStable ? nil : "the output of the state command keeps changing before the first fault"
    }

    private func recordLocks() {
        let locks = testbed.state.locks(in: datacenter).filter { !foreignLocks.contains($0) }
        if rival == nil, let lost = leader.locks.first(where: { !locks.contains($0) }) {
            startRival(for: lost)
        }

        let own = locks.filter { rival?.isActive != true || $0.key != rival?.key }
        leader.record(own, at: testbed.now, hasHadFaults: checker.hasHadFaults)
    }

    /// Starts a rival if a step has destroyed the sessions. Other faults would affect the rival too.
    private func startRival(for lock: ClusterInspector.HeldLock) {
        guard let running,
            running.timeline.steps.contains(where: { running.scenario.steps[$0.step].action.isFailure(.sessionGone) })
        else { return }

        var flags: UInt64 = 0
        for case .acquire(KVKey(lock.key), _, let used) in requests.flatMap(\.operations) {
            flags = used
        }
        rival = Rival(for: lock, flags: flags, on: testbed, agent: agent)
    }

    private func sampleState() {
        guard !isQueryingState, let queryState = subject.queryState else { return }

        isQueryingState = true
        let queriedAt = testbed.now
        queryState { [self] status, output in
            hasStateCommandFailed = status != 0
            let state =
                status == 0
                ? output.asOneLine
                : "the state command exited with status \(status)"
            if state != states.last?.text {
                states.append((testbed.now, state))
            }

            leader.record(
                claim: StateText.claimsLock(state),
                at: queriedAt,
                hasHadFaults: checker.hasHadFaults,
                hasRecovered: checker.healthySince < testbed.now && checker.unmet.isEmpty
            )
            if hasStateCommandFailed || leader.hasSteppedDown {
                data.forgetReads()
            } else if phase != .starting, phase != .baseline, testCase.programStartTime == nil {
                data.compare(state, isPortClosed: [.down, .gone].contains(testbed.state.phase(of: agent).phase))
            }
            testbed.after(.seconds(1) - Self.interval) { [self] in isQueryingState = false }
        }
    }

    private func recordHealth() {
        // While its agent is down, the program can't learn that the instances on the same node count as unhealthy.
        guard ![.frozen, .down, .gone].contains(testbed.state.phase(of: agent).phase) else { return }

        let healthy = services.healthyInstances
        calls.serviceOfInstance = services.serviceOfInstance
        if healthy != calls.health.last?.instances {
            calls.health.append((testbed.now, healthy))
        }
    }

    // MARK: The run

    private var usage: FeatureUsage {
        let instances = Set(testbed.journal.calls(after: lastRequest).map(\.agent))
        let called = Set(instances.map(calls.service))
        let healthy = Dictionary(grouping: calls.health.last?.instances ?? [], by: calls.service(of:))
        let own = Set(services.registered)
        return FeatureUsage(
            requests: requests,
            calledInstances: instances,
            services: services.lookedUp.map {
                FeatureUsage.Service(
                    name: $0,
                    isCalled: called.contains($0),
                    isRegistered: own.contains($0),
                    healthyCount: healthy[$0]?.count ?? 0
                )
            },
            showsState: subject.queryState != nil
        )
    }

    /// Returns the test case for this program and this cluster.
    private func makeScenario() throws(FakeConsulError) -> Scenario {
        let usage = usage
        let names = (usage.servicesByUse + subject.services).unique
        let instances = names.first.map(services.instanceNames) ?? []
        let healthy = instances.filter { calls.health.last?.instances.contains($0) ?? false }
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

        if isBuiltIn {
            scenario.prolongOutages(by: extraTime(for: scenario))
        }

        if let service = names.first {
            scenario.selectAll(
                instances.count,
                of: service,
                isNameOfNode: testbed.agents.contains { $0.name == service }
            )
        }
        return scenario
    }

    /// Returns the time that an outage needs in addition, to meet the program's next request or to outlast its timeout.
    private func extraTime(for scenario: Scenario) -> Duration {
        guard testCase.title == "frozen", let freeze = scenario.steps.first?.duration else {
            return calls.interval > .seconds(10) ? calls.interval : .zero
        }

        let needed = checker.timeoutLimit + .seconds(5)
        guard needed <= subject.maxFreezeTime else {
            let message =
                "its blocking queries would need a freeze of \(needed.roughText): use -virtual-time, or a wait of at most 1m"
            ownFindings.append(RuleFinding(.noTimeout, .notChecked, message))
            return .zero
        }
        return needed + calls.interval - freeze
    }

    private func startScenario() {
        enter(.faults, at: testbed.now)
        do throws(FakeConsulError) {
            let scenario = try makeScenario()
            running = try scenario.start(on: testbed, timing: .init(warmUpTime: .zero, coolDownTime: .seconds(5))) {
                [self] run in
                guard phase == .faults else { return }

                self.run = run
                if case (.aborted, let reason)? = run.problem {
                    return fail(reason)
                }
                checker.maxAwaitedWait = Self.maxAwaitedWait
                enter(.recovery, at: testbed.now)
                awaitRecovery()
            }

            // The program misses a change at the end of an outage, and has to catch up. Untidy data is no outage.
            let step = scenario.steps.first { $0.action.isDisruptive }
            data.losesData = step?.action.isFailure(.startsEmpty) == true
            data.isUntidy = step?.action.isVariation == true
            let offset = data.isUntidy ? .seconds(5) : step?.duration.map { $0 - .seconds(3) }
            testbed.after(max(.seconds(1), (step?.at ?? .zero) + (offset ?? .seconds(3)))) { [self] in changeData() }
        } catch {
            fail(error.description)
        }
    }

    private func changeData() {
        guard phase != .finished, !states.isEmpty, testCase.programStartTime == nil else { return }

        let isAboutInstances = [.instances, .calls, .state, .severalServices].contains(testCase.requiredFeature)
        data.change(includingInstances: data.followsInstances && isBuiltIn && !isAboutInstances)
    }

    // MARK: The verdict

    private func hasViolation(among findings: [RuleFinding]) -> Bool {
        findings.contains { $0.severity == .violation && !subject.disabledRules.contains($0.rule) }
    }

    /// Observes the program until it has met every obligation, or one is overdue.
    private func awaitRecovery() {
        guard phase != .finished else { return }

        let isSilent = testbed.journal.exposure.succeeded == exposureOfSetup.succeeded
        let isPending =
            checker.continueRecovery() != nil || leader.isPending || rival?.isActive == true
            || data.isPending && !leader.hasSteppedDown && !hasViolation(among: data.findings)
            || isSilent && timeInPhase < Self.retryTime
        if !isPending || timeInPhase > Self.maxRecoveryTime {
            guard phase == .recovery, !hasViolation(among: checker.findings() + data.findings) else {
                return conclude()
            }

            enter(.lastChange, at: testbed.now)
            changeData()
        }
        testbed.after(.seconds(1)) { [self] in awaitRecovery() }
    }

    /// Returns the findings about service instances.
    private func findingsOnInstances(_ requests: [JournalEntry]) -> [RuleFinding] {
        guard let run else { return [] }

        let steps = run.timeline.steps.map { (at: run.startedAt + $0.at, step: run.scenario.steps[$0.step]) }
        let faults = steps.filter(\.step.action.isDisruptive)
        let selectors = Set(calls.serviceOfInstance.keys).union(calls.serviceOfInstance.values)
        calls.end = testbed.now
        calls.calls = testbed.journal.calls(after: lastRequest)
        calls.faultWindow = faults.first.map {
            $0.at...faults.map { $0.at + ($0.step.duration ?? .zero) }.reduce($0.at, max)
        }
        calls.losesData = faults.contains { $0.step.action.isFailure(.startsEmpty) }
        calls.isDeployment = faults.contains(where: \.step.action.isDeployment)
        calls.affectsInstances = run.timeline.faults.contains { !selectors.isDisjoint(with: $0.agents) }
        calls.gotEmptyList = requests.contains { $0.lookup != nil && $0.isEmptyResult }
        calls.mayStop =
            calls.mayStop || leader.hasLostLock
            || requests.contains { $0.hasFailed && $0.has(\.isOnSessions) }

        var findings = calls.findings
        if calls.affectsInstances, calls.calls.isEmpty, !data.followsInstances {
            findings.append(RuleFinding(.ignoresHealthChecks, .notChecked, "print the instances in use with -state"))
        }
        if let window = calls.faultWindow,
            let added = steps.first(where: { $0.step.action.addsInstance && window.contains($0.at) })?.at,
            !requests.contains(where: {
                $0.lookup?.service != nil && !$0.hasFailed && (added..<window.upperBound).contains($0.endedAt ?? $0.at)
            })
        {
            findings.append(
                RuleFinding(.stopsAtOneFailure, .violation, "the program reads no other service while one fails")
            )
        }
        return findings
    }

    private func conclude() {
        let requests = requests
        var findings =
            ownFindings + checker.findings() + leader.findings + data.findings + findingsOnInstances(requests)
        if checker.wasPortClosed, testbed.journal.mayLackRefusals {
            findings.append(
                RuleFinding(.noBackOff, .notChecked, "a real port can't count the connections that it refuses")
            )
        }
        if hasStateCommandFailed, !hasViolation(among: findings) {
            findings.append(RuleFinding(.missesUpdates, .notChecked, "the state command has failed since the fault"))
        }
        findings.removeAll { subject.disabledRules.contains($0.rule) }

        let exposure = testbed.journal.exposure.since(exposureOfSetup)
        let affected =
            running?.timeline.faults.compactMap(\.state).map { testbed.journal.exposure(to: $0.id).affected }.max() ?? 0
        let isTested =
            affected > 0 || hasHadObligation || testCase.programStartTime != nil
            || data.followsInstances && calls.affectsInstances
        let isAsWritten =
            problemOfRun == nil && exposure.lackOfSuccess == nil && findings.allSatisfy { $0.severity == .notChecked }
        if isAsWritten, requests.isEmpty {
            return endUnlessOverloaded(with: .idle)
        } else if isAsWritten, !isTested, testCase.steps.contains(where: \.action.isDisruptive) {
            return endUnlessOverloaded(with: .unaffected(findings))
        }

        let evidence = Verdict.Evidence(
            exposure.requests,
            "request",
            detail: affected > 0 ? "\(affected) affected by a fault" : ""
        )
        let verdict = Verdict(
            violation: nil,
            gaps: exposure.lackOfSuccess.map { [$0] } ?? [],
            evidence: evidence,
            otherwise: Exposure.noRequest
        )
        endUnlessOverloaded(with: .evaluated(findings, run: problemOfRun ?? verdict))
    }

    /// The verdict if the test case did not run as written, or violated an expectation.
    private var problemOfRun: Verdict? {
        if let violation = run?.violatedExpectation {
            return .failed(violation)
        }

        var gaps = run?.examGaps ?? []
        // In a custom test case, a rule that never applied probably has a wrong filter.
        for fault in isBuiltIn ? [] : run?.timeline.faults ?? [] {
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
        result.unusedFeatures = unusedFeatures
        if result.wasEvaluated, let run {
            result.failedExpectations = run.expectationChecks.filter(\.verdict.isFailure).map(\.name)
            result.diagram = run.diagram(of: requests + calls.calls, states: states)
            result.raftMultiplier = run.agents.count > 1 ? run.raftMultiplier : nil
        }

        subject.end { finish(result) }
    }
}
