// SPDX-License-Identifier: MIT

import FakeConsul

/// An exam: how does a program behave on Consul's bad day?
///
/// ```swift
/// let exam = Exam(of: "orders") { agent in try await OrderService(consul: agent.url).run() }
/// let report = await exam.run()
/// #expect(report.isPassed, "\(report)")
/// ```
///
/// Each situation has a simulation of its own, and starts the program anew. All of them run side by side, in real time:
/// a default exam takes about two minutes.
public struct Exam: Sendable {
    /// The program, as reports name it.
    public var name: String
    /// The situations that Consul gets into. Default: all built-in ones.
    public var situations = Self.situations
    /// The rules by which the program is judged.
    public var rules = ExamRule.all
    /// How long the program works in peace before something happens. Programs that start slowly need more.
    public var peace = Duration.seconds(15)
    /// How many situations run at once.
    public var jobs = 30
    /// Settings from Consul's configuration files, in HCL or JSON, for all situations.
    public var configuration = ""
    /// The Consul release that the agents behave as; nil for that of the situation.
    public var consulVersion: ConsulRelease?
    /// A shell command that runs before the program, and fills Consul with what it needs.
    public var setup = ""
    /// A shell command that prints what the program knows. It is asked every second.
    public var state = ""

    private enum Program: Sendable {
        case command([String])
        case task(@Sendable (FakeConsul.AgentInfo) async throws -> Void)
    }

    private let program: Program

    /// The built-in situations.
    public static var situations: [Scenario] {
        Scenario.situationNames.compactMap { try? Scenario(named: $0) }
    }

    /// Prepares the exam of a command, which finds Consul through `CONSUL_HTTP_ADDR` and `CONSUL_DNS_ADDR`.
    ///
    /// The environment variable `EXAM_PORT` has a free port, and the nine ports above it are free, too.
    /// `EXAM_SITUATION` is the name of the situation.
    public init(command: [String]) {
        name = command.map(ScenarioRun.quoted).joined(separator: " ")
        program = .command(command)
    }

    /// Prepares the exam of code in this process. It gets the agent to talk to, and is cancelled at the end of each
    /// situation.
    public init(
        of name: String,
        _ program: @escaping @Sendable (FakeConsul.AgentInfo) async throws -> Void
    ) {
        self.name = name
        self.program = .task(program)
    }

    /// Plays all situations, and judges the program.
    ///
    /// - Parameter progress: called after each situation, with its result.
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

    /// The program in one situation. Lives on the simulation's thread.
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

        /// Fills Consul. The closure gets a reason if that failed.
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
    /// Examines simulated clients in virtual time, which takes less than a second.
    ///
    /// - Parameters:
    ///   - load: the clients; one is enough.
    ///   - services: the services that they look up, which get instances.
    ///   - situations: what happens to Consul. Default: all built-in situations.
    /// - Throws: `SettingError` if a situation cannot be played.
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

/// A rule by which an exam judges a program. It measures one number.
public struct ExamRule: Sendable {
    /// The flaw of programs that break the rule: `no back-off`.
    public let name: String
    /// The measured number, with its unit.
    public let measures: String
    /// The consequences of the flaw.
    public let why: String
    /// The way to mend the flaw.
    public let advice: String
    /// Above this number the program is weak.
    public var weak: Double
    /// Above this number it is bad.
    public var bad: Double
    /// True if the rule does not count.
    public var isOff = false
    let measure: @Sendable (Observations) -> Measurement?

    struct Measurement {
        /// Infinite if the program never did what it should.
        let value: Double
        /// The result for people: `retries after 1, 2, 4 s`.
        let words: String
    }

    func verdict(on value: Double) -> ExamReport.Verdict {
        isOff || value <= weak ? .good : value <= bad ? .weak : .bad
    }

    /// All rules, in the order in which reports name them. They are in `rules.hcl`.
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

    /// Returns all rules, with the changes of a file: `rule "no timeout" { weak = 5  bad = 10 }`.
    ///
    /// - Throws: `SettingError` with the line of a mistake.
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

                // A single changed limit moves the other one along.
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
