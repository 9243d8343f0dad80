// SPDX-License-Identifier: MIT

import FakeConsul

/// A test suite that checks how a program behaves when Consul fails.
///
/// ```swift
/// let exam = Exam(of: "orders") { agent in try await OrderService(consul: agent.url).run() }
/// let report = try await exam.run()
/// #expect(report.verdict.isPass, "\(report)")
/// ```
///
/// Each test case has its own simulation and starts its own instance of the program. The cases run concurrently, in
/// real time: a default exam takes about two minutes. If the machine is overloaded, the exam repeats the affected test
/// cases and runs fewer at a time. If that doesn't help, they are inconclusive.
public struct Exam: Sendable {
    /// The program's name in reports.
    public var name: String
    /// The test cases to run. Default: all built-in ones.
    public var testCases = Self.testCases
    /// The rules that evaluate the program.
    public var rules = ExamRule.all
    /// How long the program runs without faults before a test case starts. Increase it for programs that start slowly.
    public var baselineDuration = Duration.seconds(15)
    /// The maximum number of test cases that run concurrently.
    public var jobs = 30
    /// Consul configuration, in HCL or JSON, for all test cases. It overrides their own.
    public var configuration = ""
    /// A snapshot or topology file whose datacenter every test case runs on; nil for a generated cluster.
    public var copyOf: String?
    /// The Consul release that the agents simulate; nil for each test case's own.
    public var consulVersion: ConsulRelease?
    /// The random seed of the first test case. The others get the following numbers.
    public var seed: UInt64 = 1
    /// A shell command that runs before the program, to load the data that it needs into Consul.
    public var setupCommand = ""
    /// A shell command that prints the program's current state. The exam runs it every second.
    public var stateCommand = ""
    /// False if the program controls the clock, so that a busy machine has no effect on the results.
    package var detectsOverload = true

    private enum Program: Sendable {
        case command([String])
        case task(@Sendable (FakeConsul.AgentInfo) async throws -> Void)
    }

    private let program: Program

    /// The built-in test cases.
    public static var testCases: [Scenario] {
        Scenario.examCaseNames.compactMap { try? Scenario(examCase: $0) }
    }

    /// Creates an exam for a command, which finds Consul through `CONSUL_HTTP_ADDR` and `CONSUL_DNS_ADDR`.
    ///
    /// The environment variable `EXAM_PORT` contains the first of ten consecutive free ports. `EXAM_CASE` is the
    /// name of the test case.
    public init(command: [String]) {
        name = command.map(ScenarioRun.quoted).joined(separator: " ")
        program = .command(command)
    }

    /// Creates an exam for code in this process. The closure receives the agent to connect to, and is cancelled at the
    /// end of each test case.
    public init(
        of name: String,
        _ program: @escaping @Sendable (FakeConsul.AgentInfo) async throws -> Void
    ) {
        self.name = name
        self.program = .task(program)
    }

    /// Runs all test cases and evaluates the program.
    ///
    /// - Parameter progress: called with the result of each test case.
    /// - Throws: `FakeConsulError` if the configuration is invalid, `CancellationError` if the task is cancelled.
    public func run(
        progress: @escaping @Sendable (ExamReport.ExamCase) -> Void = { _ in }
    ) async throws -> ExamReport {
        try await run(progress: progress) { _ in }
    }

    /// - Parameter jobsChanged: called when an overload lowers the number of test cases that run concurrently.
    package func run(
        progress: @escaping @Sendable (ExamReport.ExamCase) -> Void,
        jobsChanged: (Int) -> Void
    ) async throws -> ExamReport {
        let clock = ContinuousClock()
        let start = clock.now
        var schedule = ExamSchedule(testCases: testCases.count, jobs: jobs)
        var results = testCases.map { ExamReport.ExamCase($0, .overloaded) }

        try await withThrowingTaskGroup(of: (ExamSchedule.Attempt, ExamReport.ExamCase).self) { group in
            while true {
                while !Task.isCancelled, let attempt = schedule.next() {
                    group.addTask { (attempt, try await runTestCase(attempt.testCase)) }
                }

                guard let (attempt, result) = try await group.next() else { return }

                let jobs = schedule.jobs
                schedule.end(attempt, wasOverloaded: result.wasOverloaded)
                if schedule.jobs != jobs {
                    jobsChanged(schedule.jobs)
                }

                if !result.wasOverloaded {
                    results[attempt.testCase] = result
                    progress(result)
                }
            }
        }

        try Task.checkCancellation()
        for testCase in schedule.waiting {
            progress(results[testCase])
        }

        var report = ExamReport(program: name, testCases: results, duration: clock.now - start)
        report.reducedJobs = schedule.hasRepeated ? schedule.jobs : nil
        report.isOfCopy = copyOf != nil || testCases.contains { !$0.copyOf.isEmpty }
        return report
    }

    /// Predicts the duration of `run` for a program that starts and recovers quickly.
    ///
    /// - Parameter skipped: the names of the test cases that were skipped or could not run.
    package func expectedDuration(skipping skipped: Set<String> = []) -> Duration {
        // Each test case starts in the job that is free first.
        var jobEnds = [Duration](repeating: .zero, count: max(1, min(jobs, testCases.count)))
        for testCase in testCases {
            jobEnds[0] += baselineDuration + (skipped.contains(testCase.title) ? .zero : testCase.expectedDuration)
            jobEnds.sort()
        }

        return jobEnds[jobEnds.count - 1]
    }

    /// Returns the options of a test case's own cluster, overridden by those of the exam.
    package func options(for testCase: Scenario, seed: UInt64) -> FakeConsul.Options {
        var testCase = testCase
        if let copyOf {
            testCase.copyOf = copyOf
            testCase.datacenters = ""
        }

        var options = testCase.options
        options.baseConfiguration = options.configuration
        options.configuration = configuration
        options.consulVersion = consulVersion ?? options.consulVersion
        options.seed = seed
        return options
    }

    private func runTestCase(_ number: Int) async throws -> ExamReport.ExamCase {
        let testCase = testCases[number]
        let consul = try await FakeConsul.start(options(for: testCase, seed: seed &+ UInt64(number)))
        let agent = consul.agents.first { !$0.isServer } ?? consul.agents[0]
        let isCancelled = Locked(false)
        let result: ExamReport.ExamCase? = await withTaskCancellationHandler {
            await consul.withTestbed { testbed, loop, variables, done in
                let launcher = ProgramLauncher(on: loop, environment: variables)
                testbed.run = launcher.runShell

                let environment = CaseEnvironment(
                    exam: self,
                    testCase: testCase.title,
                    hasSteps: !testCase.steps.isEmpty,
                    agent: agent,
                    testbed: testbed,
                    launcher: launcher,
                    isCancelled: isCancelled
                )

                ExamCaseRun(testCase, on: testbed, rules, environment.subject, finish: done).begin()
            }
        } onCancel: {
            isCancelled { $0 = true }
        }

        await consul.stop()
        guard let result else { throw CancellationError() }
        return result
    }

    /// Sets up and launches the program for one test case. Confined to the simulation's thread.
    private struct CaseEnvironment {
        let exam: Exam
        let testCase: String
        let hasSteps: Bool
        let agent: FakeConsul.AgentInfo
        let testbed: Testbed
        let launcher: ProgramLauncher
        let isCancelled: Locked<Bool>
        private let port = ProgramLauncher.freePorts(10)

        private static let setupTimeout = Duration.seconds(60)
        private static let stateTimeout = Duration.seconds(5)

        private var variables: [String] { ["EXAM_PORT=\(port)", "EXAM_CASE=\(testCase)"] }

        var subject: ExamCaseRun.Subject {
            var subject = ExamCaseRun.Subject(baselineDuration: exam.baselineDuration)
            subject.isCancelled = { isCancelled { $0 } }

            if exam.detectsOverload {
                var meter = DelayMeter(virtualTime: testbed.now)
                subject.measureDelay = { meter.measure(virtualTime: testbed.now, processes: launcher.processIDs) }
            }

            if !exam.setupCommand.isEmpty {
                subject.setUp = { done in
                    let command = ["/bin/sh", "-c", exam.setupCommand]
                    launcher.start(command, with: variables, limit: Self.setupTimeout) { status, output in
                        done(status == 0 ? nil : "the setup command exited with status \(status): \(output)")
                    }
                }
            }

            switch exam.program {
            case .command(let command):
                subject.start = { launcher.start(command, with: variables, onExit: $0) }
                subject.end = launcher.terminateAll
            case .task(let body):
                let agent = agent
                var task: Task<Void, Never>?
                subject.start = { ended in
                    let ending = launcher.callback(ended)
                    task = Task {
                        do {
                            try await body(agent)
                            ending(0, "")
                        } catch {
                            if !Task.isCancelled {
                                ending(1, "\(error)")
                            }
                        }
                    }
                }

                subject.end = { done in
                    task?.cancel()
                    launcher.terminateAll(done)
                }
            }

            // Without faults the state doesn't matter, and querying it may cause requests that count as the program's.
            if !exam.stateCommand.isEmpty, hasSteps {
                subject.queryState = { completion in
                    let command = ["/bin/sh", "-c", exam.stateCommand]
                    launcher.start(command, with: variables, limit: Self.stateTimeout, onExit: completion)
                }
            }

            return subject
        }
    }
}

extension ExamReport {
    /// Runs an exam against simulated clients in virtual time, on all cores.
    ///
    /// - Parameters:
    ///   - load: the clients; one is enough.
    ///   - services: the services that the clients look up. The exam starts instances of them.
    ///   - testCases: the test cases to run. Default: all built-in ones.
    ///   - progress: called after each test case with the number of completed ones, by one thread at a time.
    /// - Throws: `FakeConsulError` if a test case cannot run.
    public init(
        examining load: Load,
        services: [String] = ["web", "api"],
        in testCases: [Scenario] = Exam.testCases,
        rules: [ExamRule] = ExamRule.all,
        seed: UInt64 = 1,
        progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) throws(FakeConsulError) {
        let clock = ContinuousClock()
        let start = clock.now
        let results = try Parallel.map(testCases, progress: progress) { testCase throws(FakeConsulError) -> ExamCase in
            let testbed = try testCase.makeTestbed(seed: seed)
            defer { testbed.cancelTimers() }
            var result: ExamCase?
            let subject = ExamCaseRun.Subject(simulated: (load, services))
            ExamCaseRun(testCase, on: testbed, rules, subject) { result = $0 }.begin()
            _ = testbed.advance(within: .seconds(3_600)) { result != nil }
            guard let result else { throw FakeConsulError("\(testCase.title) did not finish") }
            return result
        }

        self.init(program: load.name, testCases: results, duration: clock.now - start)
        isOfCopy = testCases.contains { !$0.copyOf.isEmpty }
    }
}

extension Scenario {
    /// The approximate duration of a run. It ignores the time that steps wait for their conditions.
    fileprivate var expectedDuration: Duration {
        let timing = RunningScenario.Timing()
        let lastStepEnd = steps.map { ($0.at ?? .zero) + ($0.duration ?? .zero) }.max() ?? .zero
        return timing.warmUpTime + (duration ?? lastStepEnd + .seconds(10)) + timing.coolDownTime
    }
}

/// A rule that evaluates a program in an exam, by comparing one metric with two thresholds.
public struct ExamRule: Sendable {
    /// The problem that the rule detects: `no back-off`.
    public let name: String
    /// A description of the metric, with its unit.
    public let metric: String
    /// The consequences of the problem.
    public let impact: String
    /// How to fix the problem.
    public let advice: String
    /// The value above which the rule passes with a warning.
    public var warningThreshold: Double
    /// The value above which the rule fails.
    public var failureThreshold: Double
    /// True if the rule is not evaluated.
    public var isDisabled = false
    private let meter: Meter

    /// A rule's metric, and the observations that it is computed from.
    private typealias Meter = (measure: @Sendable (Observations) -> Measurement?, source: Observations.Source)

    struct Measurement {
        /// Infinite if the program never did what it should.
        var value = 0.0
        /// A human-readable result: `retries after 1s, 2s, 4s`.
        var message = ""
        /// The reason why the real value may be higher, and how to measure it; nil if the value is certain.
        var gap: String?
        /// The same, if the exam can't measure it for an ordinary program. The rule can still pass.
        var warning: String?
    }

    /// Returns nil if the rule is disabled, or does not apply to the test case.
    ///
    /// - Parameter run: the verdict of the test case apart from its rules. If that is inconclusive, no rule passes.
    func evaluate(_ observed: Observations, run: Verdict) -> ExamReport.RuleResult? {
        guard !isDisabled, let found = meter.measure(observed) else { return nil }

        let problem = found.message.isEmpty ? name : found.message
        let verdict = Verdict(
            violation: found.value > failureThreshold ? problem : nil,
            gaps: [found.gap, run.isPass || run.isFailure ? nil : run.reason].compactMap { $0 },
            evidence: observed.evidence(from: meter.source),
            otherwise: Observations.noRequests
        )
        return ExamReport.RuleResult(
            rule: self,
            verdict: verdict,
            warning: verdict.isPass ? (found.value > warningThreshold ? problem : found.warning) : nil,
            value: found.value,
            message: found.message
        )
    }

    /// All rules, in report order. They are defined in `rules.hcl`.
    public static let all: [ExamRule] = {
        let file = try? LocatedDocument(
            parsing: BuiltInFile.named("rules.hcl")?.content ?? [],
            lists: ["rule"]
        )

        return (file?.value.list("rule") ?? []).compactMap { rule in
            guard let meter = measurements[rule.text("name")],
                let warningThreshold = Double(rule.text("warn")),
                let failureThreshold = Double(rule.text("fail"))
            else {
                return nil
            }

            return ExamRule(
                name: rule.text("name"),
                metric: rule.text("metric"),
                impact: rule.text("impact"),
                advice: rule.text("advice"),
                warningThreshold: warningThreshold,
                failureThreshold: failureThreshold,
                meter: meter
            )
        }
    }()

    /// The name of the rule for which the exam changes keys.
    static let missesUpdates = "misses updates"

    private static let measurements: [String: Meter] = [
        "exits": ({ $0.exit }, .requests),
        "no back-off": ({ $0.retries }, .requests),
        "no timeout": ({ $0.longestRequestWait }, .requests),
        "ignores an index that goes back": ({ $0.lostIndex }, .requests),
        "keeps a lost lock": ({ $0.lostLock }, .requests),
        "does not reacquire its lock": ({ $0.reacquisitionDelay }, .requests),
        "registers once": ({ $0.reregistrationDelay }, .requests),
        "does not restore its checks": ({ $0.checkRecoveryDelay }, .requests),
        "misses heartbeats": ({ $0.missedHeartbeats }, .requests),
        "recovers slowly": ({ $0.recovery }, .requests),
        "forgets its state": ({ $0.stateLossTime }, .state),
        missesUpdates: ({ $0.newValueDelay }, .state),
        "stops at one failure": ({ $0.updateDelay }, .requests),
        "trusts dead instances": ({ $0.lossDelay }, .state),
        "ignores health checks": ({ $0.unhealthyInstanceDelay }, .requests),
        "sends failing requests": ({ $0.baselineErrorRate }, .requests),
        "sends too many requests": ({ $0.baselineRequestRate }, .requests),
        "calls dead instances": ({ $0.unhealthyCallTime }, .calls),
        "calls one instance only": ({ $0.busiestInstanceShare }, .calls),
        "forgets instances that return": ({ $0.instanceRecoveryDelay }, .calls),
        "waits for a silent instance": ({ $0.longestCallWait }, .calls),
        "tries no other instance": ({ $0.unretriedCallShare }, .calls),
        "stops calling healthy instances": ({ $0.needlessOutage }, .calls),
        "fails in deployments": ({ $0.deploymentOutage }, .calls),
    ]
}

// MARK: Files

extension ExamRule {
    private struct Override: CodecRepresentable {
        let name: String
        let warningThreshold: Double?
        let failureThreshold: Double?
        let isDisabled: Bool

        private static func limit(_ name: String, _ summary: String) -> Field<Double?> {
            .optional(.number(name, in: 0...1e9, else: 0, summary))
        }

        static let codecs: [Codec<Self>] = [
            Codec(
                "rule",
                "Overrides a rule",
                .text("name", "The rule's name."),
                limit("warn", "The value above which the rule passes with a warning."),
                limit("fail", "The value above which the rule fails."),
                .flag("off", "Disables the rule."),
                make: { Override(name: $0, warningThreshold: $1, failureThreshold: $2, isDisabled: $3) }
            )
        ]
    }

    private struct File: CodecRepresentable {
        let overrides: [Override]

        static let codecs: [Codec<Self>] = [
            Codec(
                "rules",
                "Rule overrides",
                Field.list("rule", upTo: 100, "The overridden rules."),
                make: { File(overrides: $0) }
            )
        ]
    }

    /// Returns all rules, with the overrides from a file applied: `rule "no timeout" { warn = 5 }`.
    ///
    /// - Throws: `FakeConsulError` with the line of the error.
    public static func rules(overriddenBy text: String) throws(FakeConsulError) -> [ExamRule] {
        let document: LocatedDocument
        do throws(LocatedDocument.Failure) {
            document = try LocatedDocument(parsing: Array(text.utf8), lists: ["rule"])
        } catch {
            throw FakeConsulError(error.description)
        }

        var rules = all
        do throws(FakeConsulError) {
            for (number, change) in try File(document.value, at: "").overrides.enumerated() {
                guard let index = all.firstIndex(where: { $0.name == change.name }) else {
                    let suggestion = SpellingSuggestion.hint(for: change.name, among: all.map(\.name)) ?? ""
                    throw FakeConsulError("unknown rule\(suggestion)", field: "rule[\(number)].name")
                }

                // If only one threshold is overridden, adjust the other so that they stay in order.
                let failureThreshold =
                    change.failureThreshold ?? max(rules[index].failureThreshold, change.warningThreshold ?? 0)
                rules[index].warningThreshold = min(
                    change.warningThreshold ?? rules[index].warningThreshold,
                    failureThreshold
                )
                rules[index].failureThreshold = failureThreshold
                rules[index].isDisabled = change.isDisabled
            }
        } catch {
            throw FakeConsulError(document.locate(error).description)
        }

        return rules
    }
}
