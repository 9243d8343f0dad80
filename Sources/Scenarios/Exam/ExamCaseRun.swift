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
        /// Starts the program. If it exits by itself, the closure receives its exit status and the tail of its output.
        var start: (_ ended: @escaping (Int32, String) -> Void) -> Void = { _ in }
        var end: (_ done: @escaping () -> Void) -> Void = { $0() }
        /// Queries the program's state; nil if the exam has no state command.
        var queryState: ((_ completion: @escaping (String) -> Void) -> Void)?
        /// How long the program runs before the first fault.
        var baselineDuration = Duration.seconds(15)
        /// Returns true once the exam has been cancelled.
        var isCancelled: () -> Bool = { false }
    }

    private enum Phase {
        case starting, baseline, faults, recovery, finished
    }

    private let testCase: Scenario
    private let testbed: Testbed
    private let rules: [ExamRule]
    private let subject: Subject
    private var finish: ((ExamReport.ExamCase) -> Void)?

    private var phase = Phase.starting
    private var observed: Observations
    private let startedAt: Instant
    private var running: RunningScenario?
    private var run: ScenarioRun?
    private var isQueryingState = false
    /// The services that the program looks up, in the order of their first lookup.
    private var services: [String] = []
    /// The newest request before the program started.
    private let lastRequest: UInt64
    /// The services whose new instances the program has not looked up yet.
    private var unseen: Set<String> = []
    /// The newest request that `startMissingServices` has processed.
    private var seenRequest: UInt64

    /// How long a program may take to send its first request.
    private static let startupTimeout = Duration.seconds(30)
    private static let interval = Duration.milliseconds(250)
    /// How long a program has to recover.
    private static let recovery = Duration.seconds(40)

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
        startedAt = testbed.now
        lastRequest = testbed.newestRequest
        seenRequest = testbed.newestRequest
        observed = Observations(start: testbed.now, end: testbed.now)
        testbed.setJournalCapacity(200_000)
    }

    func begin() {
        if let simulated = subject.simulated {
            phase = .baseline
            simulated.services.forEach(testbed.startInstances)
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

        sample()
    }

    private func start() {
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

    private func sample() {
        guard phase != .finished else { return }

        if subject.isCancelled() {
            return fail("the exam was interrupted")
        }

        recordResources()
        sampleState()
        startMissingServices()
        recordHealth()

        if phase == .starting {
            if let first = testbed.requests(after: lastRequest).first {
                phase = .baseline
                observed.start = first.at
            } else if testbed.now - startedAt > max(Self.startupTimeout, subject.baselineDuration) {
                let seconds = max(Self.startupTimeout, subject.baselineDuration).milliseconds / 1000
                return fail("the program sent no request within \(seconds)s")
            }
        } else if phase == .baseline, subject.simulated == nil, isBaselineComplete {
            skipIfNotApplicable()
            if phase == .baseline {
                startScenario(nil)
            }
        }

        testbed.after(Self.interval) { [self] in sample() }
    }

    /// True once the baseline period is over and the program has seen the instances that the exam added.
    private var isBaselineComplete: Bool {
        let time = testbed.now - observed.start
        return time >= subject.baselineDuration
            && (unseen.isEmpty || time >= subject.baselineDuration + Self.startupTimeout)
    }

    private func recordResources() {
        let found = Observations.Resources(
            locks: testbed.lockedKeys,
            services: testbed.registeredServices
        )

        if found != observed.resources.last?.found {
            observed.resources.append((testbed.now, found))
        }
    }

    private func sampleState() {
        if subject.simulated != nil, let client = running?.clients.first {
            recordState(client.stateDescription)
        }

        guard !isQueryingState, let queryState = subject.queryState else { return }

        isQueryingState = true
        queryState { [self] text in
            recordState(text)
            testbed.after(.seconds(1) - Self.interval) { [self] in isQueryingState = false }
        }
    }

    private func recordState(_ state: String) {
        let state = state.split(whereSeparator: \.isNewline).joined(separator: " ")
        if state != observed.states.last?.text {
            observed.states.append((testbed.now, state))
        }
    }

    /// Starts instances of each service that the program looks up and that does not exist.
    private func startMissingServices() {
        guard phase == .baseline || testCase.programStartTime != nil else { return }

        let new = testbed.requests(after: seenRequest)
        seenRequest = testbed.newestRequest
        var added: Set<String> = []
        for service in new.flatMap(\.lookedUp) where !added.contains(service) {
            if services.contains(service) {
                unseen.remove(service)
                continue
            }

            services.append(service)
            added.insert(service)
            guard testbed.passing(service, in: testbed.agents[0].datacenter).isEmpty else { continue }

            unseen.insert(service)
            testbed.startInstances(of: service)
        }
    }

    private func recordHealth() {
        let healthy = testbed.healthyInstances(of: services)
        if healthy != observed.health.last?.instances {
            observed.health.append((testbed.now, healthy))
        }
    }

    // MARK: The run

    /// Skips the test case if it does not apply to the program.
    private func skipIfNotApplicable() {
        guard phase == .baseline, let feature = testCase.requiredFeature else { return }

        let showsState = subject.queryState != nil || subject.simulated != nil
        let isUsed = feature.isUsed(
            by: testbed.requests(after: lastRequest),
            calls: testbed.calls(after: lastRequest),
            services: services.count,
            hasState: showsState && observed.health.last?.instances.isEmpty == false
        )

        if !isUsed {
            skip(feature.skipReason)
        }
    }

    private func startScenario(_ load: Load?) {
        if load == nil {
            phase = .faults
        }

        do throws(FakeConsulError) {
            var scenario = try testCase.substitutingServices(subject.simulated?.services ?? servicesByUse)
            // Simulated clients stop when the run ends.
            let timing =
                load == nil
                ? RunningScenario.Timing()
                : RunningScenario.Timing(warmUpTime: subject.baselineDuration, coolDownTime: Self.recovery)

            scenario.loads += load.map { [$0] } ?? []
            running = try scenario.start(
                on: testbed,
                timing: timing,
                begin: { [self] in phase = .faults }
            ) { [self] run in
                self.run = run
                awaitRecovery()
            }
        } catch {
            fail(error.description)
        }
    }

    /// The services that the program looks up: first those that it calls, then others with instances.
    private var servicesByUse: [String] {
        let called = Set(testbed.calls(after: lastRequest).map(\.service))
        let started = Set(observed.health.last?.instances.map(JournalEntry.service) ?? [])
        let ranks = services.map { called.contains($0) ? 0 : started.contains($0) ? 1 : 2 }
        return (0...2).flatMap { rank in zip(services, ranks).filter { $0.1 == rank }.map(\.0) }
    }

    /// Observes the program until it has recovered or the recovery timeout expires.
    private func awaitRecovery() {
        guard phase != .finished else { return }

        phase = .recovery
        completeObservations()
        let hasRecovered = observed.recovery.map { $0.value < .infinity } ?? true
        let waited = observed.faultWindow.map { testbed.now - $0.upperBound } ?? .zero

        if hasRecovered || waited >= Self.recovery || observed.termination != nil {
            return conclude()
        }

        testbed.after(.seconds(5)) { [self] in awaitRecovery() }
    }

    /// Completes the observations with data from the journal and the run.
    private func completeObservations() {
        guard let run else { return }

        observed.end = testbed.now
        observed.requests = testbed.requests(after: lastRequest)
        observed.calls = testbed.calls(after: lastRequest)
        let began = run.startedAt
        let steps = run.timeline.steps.map { (at: began + $0.at, step: run.scenario.steps[$0.step]) }
        let faults = steps.filter { $0.step.action.isDisruptive }
        guard let first = faults.first?.at else { return }

        let restartEnds = run.timeline.faults
            .filter { $0.what == "restart" }
            .compactMap(\.to)
            .map { began + $0 }

        let last = (faults.map { $0.at + ($0.step.duration ?? .zero) } + restartEnds).max() ?? first
        observed.losesData = faults.contains { $0.step.action.erasesData }
        observed.isDeployment = faults.contains {
            if case .fault(.deploy) = $0.step.action {
                true
            } else {
                false
            }
        }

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

        let ruleResults = rules.compactMap { rule in
            rule.measure(observed).map {
                ExamReport.RuleResult(
                    rule: rule,
                    verdict: rule.verdict(on: $0.value),
                    value: $0.value,
                    message: $0.message
                )
            }
        }

        end(
            ExamReport.ExamCase(
                name: testCase.title,
                summary: run?.scenario.summary ?? testCase.summary,
                ruleResults: ruleResults.worstFirst(by: \.verdict),
                skipReason: nil,
                failure: nil,
                diagram: run?.diagram(of: observed) ?? .null,
                raftMultiplier: run.flatMap { $0.agents.count > 1 ? $0.raftMultiplier : nil }
            )
        )
    }

    private func skip(_ reason: String) {
        end(because: reason, failure: nil)
    }

    func fail(_ reason: String) {
        end(because: nil, failure: reason)
    }

    private func end(because skipReason: String?, failure: String?) {
        end(
            ExamReport.ExamCase(
                name: testCase.title,
                summary: testCase.summary,
                ruleResults: [],
                skipReason: skipReason,
                failure: failure,
                diagram: .null
            )
        )
    }

    private func end(_ result: ExamReport.ExamCase) {
        phase = .finished
        guard let finish = finish.take() else { return }
        subject.end { finish(result) }
    }
}

extension JournalEntry {
    /// The services that the request looks up; two example names if it lists all services.
    fileprivate var lookedUp: [String] {
        if method == "DNS" {
            let parts = path.split(separator: ".")
            guard let index = parts.firstIndex(of: "service"), index > 0 else { return [] }
            // The form of RFC 2782: _web._tcp.service.consul.
            let isRFC2782 = index > 1 && parts[index - 1].hasPrefix("_")
            return [String(isRFC2782 ? parts[index - 2].dropFirst() : parts[index - 1])]
        }

        if path == "/v1/catalog/services" || path.hasPrefix("/v1/health/state/") {
            return ["web", "api"]
        }

        let parts = path.split(separator: "/")
        guard method == "GET",
            parts.count == 4,
            ["health", "catalog"].contains(parts[1]),
            ["service", "connect"].contains(parts[2]),
            let name = PercentEncoding.decodePath(Array(parts[3].utf8))
        else {
            return []
        }

        return [String(decoding: name, as: UTF8.self)]
    }
}

extension Scenario {
    /// The name in reports: the file name without directory and extension.
    var title: String {
        String((source.name.split(separator: "/").last ?? "unnamed").split(separator: ".").first ?? "unnamed")
    }

    /// Returns the test case with service names substituted for `{service}` and `{other}`.
    func substitutingServices(_ services: [String]) throws(FakeConsulError) -> Scenario {
        let text = self.text
        guard text.contains("{service}"), let first = services.first else { return self }

        // The placeholders are inside HCL strings, so the names must be escaped.
        let names = [first, services.dropFirst().first ?? first].map {
            JSONValue.string($0).compact.dropFirst().dropLast()
        }
        let named = text.replacing("{service}", with: names[0]).replacing("{other}", with: names[1])
        return try Scenario(parsing: named, name: source.name)
    }
}

extension Action {
    /// True if the action erases all of Consul's data.
    fileprivate var erasesData: Bool {
        if case .fail(let failure) = self {
            failure.name == FailureMode.startsEmpty.name
        } else {
            false
        }
    }

    /// True if the action disrupts Consul or its clients. Other actions only change data.
    fileprivate var isDisruptive: Bool {
        switch self {
        case .fault, .fail, .wire, .restore, .request: true
        default: false
        }
    }
}
