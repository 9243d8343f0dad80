// SPDX-License-Identifier: MIT

import FakeConsul

/// A test suite that checks how a program behaves when Consul fails.
///
/// ```swift
/// let exam = Exam(of: "orders") { agent in try await OrderService(consul: agent.url).run() }
/// let report = await exam.run()
/// #expect(report.passed, "\(report)")
/// ```
///
/// Each test case has its own simulation and starts its own instance of the program. The cases run concurrently, in
/// real time: a default exam takes about two minutes.
public struct Exam: Sendable {
    /// The program's name in reports.
    public var name: String
    /// The test cases to run. Default: all built-in ones.
    public var situations = Self.situations
    /// The rules that evaluate the program.
    public var rules = ExamRule.all
    /// How long the program runs without faults before a test case starts. Increase it for programs that start slowly.
    public var peace = Duration.seconds(15)
    /// The maximum number of test cases that run concurrently.
    public var jobs = 30
    /// Consul configuration, in HCL or JSON, for all test cases.
    public var configuration = ""
    /// The Consul release that the agents simulate; nil for each test case's own.
    public var consulVersion: ConsulRelease?
    /// A shell command that runs before the program, to load the data that it needs into Consul.
    public var setup = ""
    /// A shell command that prints the program's current state. The exam runs it every second.
    public var state = ""

    private enum Program: Sendable {
        case command([String])
        case task(@Sendable (FakeConsul.AgentInfo) async throws -> Void)
    }

    private let program: Program

    /// The built-in test cases.
    public static var situations: [Scenario] {
        Scenario.situationNames.compactMap { try? Scenario(named: $0) }
    }

    /// Creates an exam for a command, which finds Consul through `CONSUL_HTTP_ADDR` and `CONSUL_DNS_ADDR`.
    ///
    /// The environment variable `EXAM_PORT` contains the first of ten consecutive free ports. `EXAM_SITUATION` is the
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
    /// - Throws: `FakeConsul.StartError` if the configuration is invalid, `CancellationError` if the task is cancelled.
    public func run(
        progress: @escaping @Sendable (ExamReport.Situation) -> Void = { _ in }
    ) async throws -> ExamReport {
        let clock = ContinuousClock()
        let start = clock.now
        let results = try await withThrowingTaskGroup(of: (Int, ExamReport.Situation).self) { group in
            var results: [Int: ExamReport.Situation] = [:]
            for (number, situation) in situations.enumerated() {
                if number >= max(1, jobs), let (done, result) = try await group.next() {
                    results[done] = result
                }

                group.addTask {
                    let result = try await play(situation, number)
                    progress(result)
                    return (number, result)
                }
            }

            for try await (done, result) in group {
                results[done] = result
            }

            return situations.indices.compactMap { results[$0] }
        }

        try Task.checkCancellation()
        return ExamReport(program: name, situations: results, lasted: clock.now - start)
    }

    private func play(_ situation: Scenario, _ number: Int) async throws -> ExamReport.Situation {
        let consul = try await FakeConsul.start(
            servers: situation.servers,
            clients: situation.clients,
            configuration: configuration,
            seed: UInt64(number + 1),
            consulVersion: consulVersion ?? situation.consulVersion
        )

        let agent = consul.agents.first { !$0.isServer } ?? consul.agents[0]
        let isCancelled = Locked(false)
        let result: ExamReport.Situation? = await withTaskCancellationHandler {
            await consul.direct { testbed, launcher, done in
                let sitting = Sitting(
                    exam: self,
                    situation: situation.title,
                    agent: agent,
                    testbed: testbed,
                    launcher: launcher,
                    isCancelled: isCancelled
                )

                sitting.prepare { refusal in
                    let examination = SituationRun(
                        situation,
                        on: testbed,
                        rules,
                        sitting.candidate,
                        finish: done
                    )

                    if let refusal {
                        examination.fail(refusal)
                    } else {
                        examination.begin()
                    }
                }
            }
        } onCancel: {
            isCancelled { $0 = true }
        }

        await consul.stop()
        guard let result else { throw CancellationError() }
        return result
    }

    /// Sets up and launches the program for one test case. Confined to the simulation's thread.
    private struct Sitting {
        let exam: Exam
        let situation: String
        let agent: FakeConsul.AgentInfo
        let testbed: Testbed
        let launcher: ProgramLauncher
        let isCancelled: Locked<Bool>
        private let port = ProgramLauncher.freePorts(10)

        private static let longestSetup = Duration.seconds(60)
        private static let longestQuestion = Duration.seconds(5)

        private var variables: [String] { ["EXAM_PORT=\(port)", "EXAM_SITUATION=\(situation)"] }

        /// Runs the setup command. The closure receives an error message if it fails.
        func prepare(_ done: @escaping (String?) -> Void) {
            if exam.setup.isEmpty {
                return done(nil)
            }

            var done: ((String?) -> Void)? = done
            let command = ["/bin/sh", "-c", exam.setup]
            launcher.start(command, with: variables, limit: Self.longestSetup) { status, output in
                done.take()?(status == 0 ? nil : "the set-up failed with status \(status): \(output)")
            }

            func watch() {
                if done == nil {
                    return
                }
                if isCancelled({ $0 }) {
                    done.take()?("the exam was interrupted")
                }

                testbed.after(.milliseconds(250), watch)
            }

            watch()
        }

        var candidate: SituationRun.Candidate {
            var candidate = SituationRun.Candidate(peace: exam.peace)
            candidate.isCancelled = { isCancelled { $0 } }

            switch exam.program {
            case .command(let command):
                candidate.start = { launcher.start(command, with: variables, ended: $0) }
                candidate.end = launcher.endAll
            case .task(let body):
                let agent = agent
                var task: Task<Void, Never>?
                candidate.start = { ended in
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

                candidate.end = { done in
                    task?.cancel()
                    launcher.endAll(done)
                }
            }

            if !exam.state.isEmpty {
                candidate.ask = { answer in
                    let command = ["/bin/sh", "-c", exam.state]
                    launcher.start(command, with: variables, limit: Self.longestQuestion) { status, output in
                        answer(status == 0 ? output : "the state's command ended with status \(status)")
                    }
                }
            }

            return candidate
        }
    }
}

extension ExamReport {
    /// Runs an exam against simulated clients in virtual time, which takes less than a second.
    ///
    /// - Parameters:
    ///   - load: the clients; one is enough.
    ///   - services: the services that the clients look up. The exam starts instances of them.
    ///   - testCases: the test cases to run. Default: all built-in ones.
    /// - Throws: `SettingError` if a test case cannot run.
    public init(
        examining load: Load,
        services: [String] = ["web", "api"],
        in situations: [Scenario] = Exam.situations,
        rules: [ExamRule] = ExamRule.all,
        seed: UInt64 = 1
    ) throws(SettingError) {
        let clock = ContinuousClock()
        let start = clock.now
        var results: [Situation] = []
        for situation in situations {
            let testbed = try situation.makeTestbed(seed: seed)
            defer { testbed.cancelTimers() }
            var result: Situation?
            let candidate = SituationRun.Candidate(simulated: (load, services))
            SituationRun(situation, on: testbed, rules, candidate) { result = $0 }.begin()
            _ = testbed.advance(within: .seconds(3_600)) { result != nil }
            guard let result else { throw SettingError("\(situation.title) does not end") }
            results.append(result)
        }

        self.init(program: load.name, situations: results, lasted: clock.now - start)
    }
}

/// A rule that evaluates a program in an exam, by comparing one metric with two thresholds.
public struct ExamRule: Sendable {
    /// The problem that the rule detects: `no back-off`.
    public let name: String
    /// A description of the metric, with its unit.
    public let measures: String
    /// The consequences of the problem.
    public let why: String
    /// How to fix the problem.
    public let advice: String
    /// The value above which the verdict is `weak`.
    public var weak: Double
    /// The value above which the verdict is `bad`.
    public var bad: Double
    /// True if the rule does not affect the verdict.
    public var isOff = false
    let measure: @Sendable (Observations) -> Measurement?

    struct Measurement {
        /// Infinite if the program never did what it should.
        let value: Double
        /// A human-readable result: `retries after 1, 2, 4 s`.
        let words: String
    }

    func verdict(on value: Double) -> ExamReport.Verdict {
        isOff || value <= weak ? .good : value <= bad ? .weak : .bad
    }

    /// All rules, in report order. They are defined in `rules.hcl`.
    public static let all: [ExamRule] = {
        let file = try? LocatedDocument(
            parsing: BuiltInFile.named("rules.hcl")?.content ?? [],
            lists: ["rule"]
        )

        return (file?.value.list("rule") ?? []).compactMap { rule in
            guard let measure = measurements[rule.text("name")],
                let weak = Double(rule.text("weak")),
                let bad = Double(rule.text("bad"))
            else {
                return nil
            }

            return ExamRule(
                name: rule.text("name"),
                measures: rule.text("measures"),
                why: rule.text("why"),
                advice: rule.text("advice"),
                weak: weak,
                bad: bad,
                measure: measure
            )
        }
    }()

    private static let measurements: [String: @Sendable (Observations) -> Measurement?] = [
        "exits": \.exit,
        "no back-off": \.retries,
        "no timeout": \.patience,
        "ignores an index that goes back": \.lostIndex,
        "keeps a lost lock": \.lostLock,
        "registers once": \.registration,
        "recovers slowly": \.recovery,
        "forgets its state": \.memory,
        "stops at one failure": \.newsDelay,
        "trusts dead instances": \.lossDelay,
        "is refused in peace": \.refusals,
        "asks too often": \.load,
        "calls dead instances": \.farewell,
        "calls one instance only": \.preference,
        "forgets instances that return": \.comeback,
        "waits for a silent instance": \.patienceWithInstances,
        "tries no other instance": \.secondTries,
        "fails in deployments": \.silence,
    ]
}

// MARK: Files

extension ExamRule {
    private struct Change: Formed {
        let name: String
        let weak, bad: Double?
        let isOff: Bool

        private static func limit(_ name: String, _ summary: String) -> Field<Double?> {
            .optional(.number(name, in: 0...1e9, else: 0, summary))
        }

        static let forms: [Form<Self>] = [
            Form(
                "rule",
                "Changes a rule",
                .text("name", "The rule's name."),
                limit("weak", "Above this number a program is weak."),
                limit("bad", "Above this number it is bad."),
                .flag("off", "True if the rule does not count."),
                make: { Change(name: $0, weak: $1, bad: $2, isOff: $3) }
            )
        ]
    }

    private struct File: Formed {
        let changes: [Change]

        static let forms: [Form<Self>] = [
            Form(
                "rules",
                "Changes of rules",
                Field.list("rule", upTo: 100, "The changed rules."),
                make: { File(changes: $0) }
            )
        ]
    }

    /// Returns all rules, with the overrides from a file applied: `rule "no timeout" { weak = 5 }`.
    ///
    /// - Throws: `SettingError` with the line of the error.
    public static func rules(changedBy text: String) throws(SettingError) -> [ExamRule] {
        let document: LocatedDocument
        do throws(LocatedDocument.Failure) {
            document = try LocatedDocument(parsing: Array(text.utf8), lists: ["rule"])
        } catch {
            throw SettingError(error.description)
        }

        var rules = all
        do throws(SettingError) {
            for (number, change) in try File(document.value, at: "").changes.enumerated() {
                guard let index = all.firstIndex(where: { $0.name == change.name }) else {
                    let near = NearestWord.hint(for: change.name, among: all.map(\.name)) ?? ""
                    throw SettingError("no such rule\(near)", field: "rule[\(number)].name")
                }

                // If only one threshold is overridden, adjust the other so that they stay in order.
                let bad = change.bad ?? max(rules[index].bad, change.weak ?? 0)
                rules[index].weak = min(change.weak ?? rules[index].weak, bad)
                rules[index].bad = bad
                rules[index].isOff = change.isOff
            }
        } catch {
            throw SettingError(document.locate(error).description)
        }

        return rules
    }
}
