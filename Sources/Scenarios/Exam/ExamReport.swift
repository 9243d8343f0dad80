// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of an exam, for each test case.
public struct ExamReport: Sendable {
    public enum Verdict: String, Sendable, Comparable {
        case good, weak, bad

        public static func < (a: Verdict, b: Verdict) -> Bool {
            a.rank < b.rank
        }

        private var rank: Int { self == .good ? 0 : self == .weak ? 1 : 2 }
    }

    /// The result of one rule in one test case.
    public struct Finding: Sendable {
        public let rule: ExamRule
        public let verdict: Verdict
        /// The measured value; infinite if the program never did what it should.
        public let value: Double
        /// The program's behaviour, such as `tries again after 1, 2, 4 s`.
        public let words: String
    }

    public struct Situation: Sendable {
        public let name: String
        /// A one-sentence description of the test case.
        public let about: String
        /// The results of the rules, worst first.
        public let findings: [Finding]
        /// The reason why the test case does not apply to the program; nil if it does.
        public let leftOut: String?
        /// The reason why the test case could not run, for example because the program did not start; nil if it ran.
        public let failure: String?
        let picture: JSONValue
        /// The cluster's `raft_multiplier`; nil for a single agent, or if the test case did not run.
        var raftMultiplier: Int?

        /// True if the test case ran and was not skipped.
        public var isJudged: Bool { leftOut == nil && failure == nil }

        /// The worst verdict of any rule.
        public var verdict: Verdict { findings.map(\.verdict).max() ?? .good }

        /// The program's behaviour in one line.
        public var words: String {
            if let reason = failure ?? leftOut {
                return reason
            }
            // Listing good results next to a bad one would be confusing.
            let words = findings.filter { $0.verdict == verdict }.map(\.words).filter { !$0.isEmpty }
            return words.isEmpty ? "goes on as before" : words.joined(separator: "; ")
        }
    }

    /// A rule that the program violates in at least one test case.
    public struct Flaw: Sendable {
        public let rule: ExamRule
        public let verdict: Verdict
        /// The names of the test cases in which the program violates the rule.
        public let situations: [String]
    }

    /// The program, as on a command line.
    public let program: String
    public let situations: [Situation]
    /// The time that the exam took.
    public let lasted: Duration

    /// The rules that the program violates, worst first.
    public var flaws: [Flaw] {
        ExamRule.all
            .compactMap { rule in
                let found = situations.compactMap { situation in
                    situation.findings
                        .first { $0.rule.name == rule.name && $0.verdict > .good }
                        .map { (situation.name, $0) }
                }

                guard let worst = found.map(\.1.verdict).max() else { return nil }
                return Flaw(rule: found[0].1.rule, verdict: worst, situations: found.map(\.0))
            }
            .worstFirst(by: \.verdict)
    }

    /// True if no test case failed to run and none has the verdict `bad`.
    public var isPassed: Bool { !situations.contains { $0.verdict == .bad || $0.failure != nil } }

    private var raftMultipliers: [Int] { situations.compactMap(\.raftMultiplier) }

    /// The clusters' `raft_multiplier` as a string; nil if every test case had a single agent.
    private var timing: String? { raftMultipliers.isEmpty ? nil : ScenarioRun.timing(raftMultipliers) }

    private static func situations(of baseline: String) throws(SettingError) -> [JSONValue] {
        let found = JSONValue.reading(Array(baseline.utf8))?["situations"]?.elements ?? []
        if found.isEmpty {
            throw SettingError("this is no report of an exam in JSON")
        }
        return found
    }

    package static func check(baseline: String) throws(SettingError) {
        _ = try situations(of: baseline)
    }

    /// Returns the test cases whose verdict is worse than in an earlier report, or that no longer apply to the program.
    ///
    /// - Parameter baseline: an earlier report as JSON.
    public func worsened(since baseline: String) throws(SettingError) -> [Situation] {
        let before = try Self.situations(of: baseline)
        return situations.filter { situation in
            let known = before.first { $0["name"]?.text == situation.name }?["verdict"]
            let old = known.flatMap { Verdict(rawValue: $0.text) }
            return situation.isJudged ? situation.verdict > old ?? .weak : old != nil
        }
    }
}

extension Sequence {
    /// Returns the elements with the worst verdict first. The sort is stable.
    func worstFirst(by verdict: KeyPath<Element, ExamReport.Verdict>) -> [Element] {
        enumerated()
            .sorted { ($1.element[keyPath: verdict], $0.offset) < ($0.element[keyPath: verdict], $1.offset) }
            .map(\.element)
    }
}

extension ExamReport: CustomStringConvertible {
    /// The report for a terminal: a line for each test case, followed by advice.
    public var description: String {
        let judged = situations.filter(\.isJudged)
        let width = situations.map(\.name.count).max() ?? 0
        var lines = judged.map { situation in
            let name = situation.name + String(repeating: " ", count: width - situation.name.count)
            return "\(name)  \(situation.verdict.rawValue)  \(situation.words)"
        }

        for (title, reason) in [
            ("Left out, as", \Situation.leftOut),
            ("Not examined, as", \Situation.failure),
        ] {
            let groups = Dictionary(
                grouping: situations.filter { $0[keyPath: reason] != nil },
                by: \.words
            )

            for (reason, group) in groups.sorted(by: { $0.key < $1.key }) {
                lines.append("\(title) \(reason): \(group.map(\.name).joined(separator: ", "))")
            }
        }

        if let timing {
            lines.append("Clusters ran with \(timing).")
        }

        for flaw in flaws {
            lines += [
                "",
                "\(flaw.verdict.rawValue): \(flaw.rule.name) (\(flaw.situations.joined(separator: ", ")))",
                "  \(flaw.rule.why)",
                "  \(flaw.rule.advice)",
            ]
        }

        let counts = [Verdict.good, .weak, .bad].map { verdict in
            "\(judged.count { $0.verdict == verdict }) \(verdict.rawValue)"
        }
        return (lines + ["", counts.joined(separator: ", ")]).joined(separator: "\n")
    }

    public var json: String { value.compact }

    /// A self-contained HTML report with a diagram of each test case.
    public var html: String { Page.html("exam.html", value) }

    public var junit: String {
        JUnit.xml(
            "exam of \(program)",
            raftMultipliers: raftMultipliers,
            situations.map { situation in
                let details = situation.findings
                    .filter { $0.verdict == .bad }
                    .map { "\($0.rule.name): \($0.words)\n\($0.rule.why)\n\($0.rule.advice)" }
                let isFailure = situation.verdict == .bad || situation.failure != nil
                let failure = isFailure ? (situation.words, details.joined(separator: "\n\n")) : nil
                return (situation.name, failure, situation.leftOut)
            }
        )
    }

    private var value: JSONValue {
        let situations = situations.map { situation -> JSONValue in
            let findings = situation.findings.map { finding -> JSONValue in
                [
                    "rule": .string(finding.rule.name),
                    "verdict": .string(finding.verdict.rawValue),
                    "value": finding.value < .infinity ? .number("\((finding.value * 100).rounded() / 100)") : .null,
                    "words": .string(finding.words),
                ]
            }

            return [
                "name": .string(situation.name),
                "about": .string(situation.about),
                "verdict": situation.isJudged ? .string(situation.verdict.rawValue) : .null,
                "words": .string(situation.words),
                "findings": .array(findings),
                "run": situation.picture,
            ]
        }

        let flaws = flaws.map { flaw -> JSONValue in
            [
                "rule": .string(flaw.rule.name),
                "verdict": .string(flaw.verdict.rawValue),
                "why": .string(flaw.rule.why),
                "advice": .string(flaw.rule.advice),
                "situations": .array(flaw.situations.map { .string($0) }),
            ]
        }

        return [
            "program": .string(program),
            "seconds": .seconds(lasted),
            "timing": timing.map(JSONValue.string) ?? .null,
            "flaws": .array(flaws),
            "situations": .array(situations),
        ]
    }
}
