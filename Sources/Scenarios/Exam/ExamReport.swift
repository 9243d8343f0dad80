// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of an exam, for each test case.
public struct ExamReport: Sendable {
    /// The rating of a program, ordered from best to worst.
    public enum Verdict: String, Sendable, Comparable, CaseIterable {
        /// The measured value is within the rule's thresholds.
        case good
        /// The value is above ``ExamRule/weakThreshold``. The exam still passes.
        case weak
        /// The machine was too busy to evaluate a test case, even when it was repeated alone. The exam fails.
        case inconclusive
        /// The value is above ``ExamRule/badThreshold``. The exam fails.
        case bad

        /// Returns true if the first verdict is better than the second.
        public static func < (a: Verdict, b: Verdict) -> Bool {
            a.rank < b.rank
        }

        private var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
    }

    /// The result of one rule in one test case.
    public struct RuleResult: Sendable {
        /// The rule that was evaluated.
        public let rule: ExamRule
        /// The rating of the measured value.
        public let verdict: Verdict
        /// The measured value; infinite if the program never did what it should.
        public let value: Double
        /// The program's behaviour, such as `retries after 1s, 2s, 4s`.
        public let message: String
    }

    /// The result of one test case.
    public struct ExamCase: Sendable {
        enum Outcome {
            case evaluated([RuleResult])
            case skipped(String)
            case failed(String)
            case overloaded
        }

        /// The test case's name.
        public let name: String
        /// A one-sentence description of the test case.
        public let summary: String
        /// The results of the rules, worst first.
        public private(set) var ruleResults: [RuleResult] = []
        /// The reason why the test case does not apply to the program; nil if it does.
        public private(set) var skipReason: String?
        /// The reason why the test case could not run, for example because the program did not start; nil if it ran.
        public private(set) var failure: String?
        private var wasOverloaded = false
        var diagram = JSONValue.null
        /// The cluster's `raft_multiplier`; nil for a single agent, or if the test case did not run.
        var raftMultiplier: Int?

        init(_ testCase: Scenario, _ outcome: Outcome) {
            name = testCase.title
            summary = testCase.summary
            switch outcome {
            case .evaluated(let results): ruleResults = results
            case .skipped(let reason): skipReason = reason
            case .failed(let reason): failure = reason
            case .overloaded: wasOverloaded = true
            }
        }

        /// True if the test case ran, and was neither skipped nor inconclusive.
        public var wasEvaluated: Bool { skipReason == nil && failure == nil && !wasOverloaded }

        /// The worst verdict of any rule, or `inconclusive` if the machine was overloaded.
        public var verdict: Verdict { wasOverloaded ? .inconclusive : ruleResults.map(\.verdict).max() ?? .good }

        /// False if the test case could not run, or its verdict is `inconclusive` or `bad`.
        fileprivate var passed: Bool { verdict <= .weak && failure == nil }

        /// The program's behaviour in one line.
        public var message: String {
            if let reason = failure ?? skipReason {
                return reason
            }
            if wasOverloaded {
                return "the machine was overloaded, even with one test case at a time"
            }

            // Listing good results next to a bad one would be confusing.
            let message = ruleResults.filter { $0.verdict == verdict }.map(\.message).filter { !$0.isEmpty }
            return message.isEmpty ? "no visible effect" : message.joined(separator: "; ")
        }
    }

    /// A rule that the program violates in at least one test case.
    public struct Finding: Sendable {
        /// The violated rule.
        public let rule: ExamRule
        /// The rule's worst verdict in any test case.
        public let verdict: Verdict
        /// The names of the test cases in which the program violates the rule.
        public let testCases: [String]
    }

    /// The program, as on a command line.
    public let program: String
    /// The result of each test case.
    public let testCases: [ExamCase]
    /// The time that the exam took.
    public let duration: Duration
    /// The number of concurrent test cases to which an overload reduced the exam; nil if there was no overload.
    public internal(set) var reducedJobs: Int?
    /// True if the test cases ran on a copy of a real datacenter.
    var isOfCopy = false

    /// The rules that the program violates, worst first.
    public var findings: [Finding] {
        ExamRule.all
            .compactMap { rule in
                let found = testCases.compactMap { testCase in
                    testCase.ruleResults
                        .first { $0.rule.name == rule.name && $0.verdict > .good }
                        .map { (testCase.name, $0) }
                }

                guard let worst = found.map(\.1.verdict).max() else { return nil }
                return Finding(rule: found[0].1.rule, verdict: worst, testCases: found.map(\.0))
            }
            .worstFirst(by: \.verdict)
    }

    /// True if no test case failed to run, and none has the verdict `inconclusive` or `bad`.
    public var passed: Bool { testCases.allSatisfy(\.passed) }

    private var raftMultipliers: [Int] { testCases.compactMap(\.raftMultiplier) }

    /// The clusters' `raft_multiplier` as a string; nil if every test case had a single agent.
    private var timing: String? { raftMultipliers.isEmpty ? nil : ScenarioRun.timing(raftMultipliers) }

    private static func testCases(of baseline: String) throws(FakeConsulError) -> [JSONValue] {
        let found = JSONValue.reading(Array(baseline.utf8))?["test_cases"]?.elements ?? []
        if found.isEmpty {
            throw FakeConsulError("not an exam report in JSON")
        }
        return found
    }

    package static func check(baseline: String) throws(FakeConsulError) {
        _ = try testCases(of: baseline)
    }

    /// Returns the test cases whose verdict is worse than in an earlier report, or that no longer apply to the program.
    /// Test cases that were inconclusive or could not run are always included, because they may hide a regression.
    ///
    /// - Parameter baseline: an earlier report as JSON.
    public func regressions(since baseline: String) throws(FakeConsulError) -> [ExamCase] {
        let before = try Self.testCases(of: baseline)
        return testCases.filter { testCase in
            let known = before.first { $0["name"]?.text == testCase.name }?["verdict"]
            let old = known.flatMap { Verdict(rawValue: $0.text) }.flatMap { $0 == .inconclusive ? nil : $0 }
            return testCase.wasEvaluated ? testCase.verdict > old ?? .weak : old != nil || !testCase.passed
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
        let evaluated = testCases.filter(\.wasEvaluated)
        let width = testCases.map(\.name.count).max() ?? 0
        var lines = evaluated.map { testCase in
            "\(pad(testCase.name, to: width))  \(pad(testCase.verdict.rawValue, to: 4))  \(testCase.message)"
        }

        let others = [
            (title: "Skipped", testCases: testCases.filter { $0.skipReason != nil }),
            (title: "Inconclusive", testCases: testCases.filter { $0.verdict == .inconclusive }),
            (title: "Could not run", testCases: testCases.filter { $0.failure != nil }),
        ].filter { !$0.testCases.isEmpty }

        for (title, testCases) in others {
            for (reason, group) in Dictionary(grouping: testCases, by: \.message).sorted(by: { $0.key < $1.key }) {
                lines.append("\(title) \(group.map(\.name).joined(separator: ", ")): \(reason)")
            }
        }

        if let reducedJobs {
            lines.append("Because of an overload, test cases were repeated, at most \(reducedJobs) at a time.")
        }

        if let timing {
            lines.append("Clusters ran with \(timing).")
        }

        for finding in findings {
            lines += [
                "",
                "\(finding.verdict.rawValue): \(finding.rule.name) (\(finding.testCases.joined(separator: ", ")))",
                "  \(finding.rule.impact)",
                "  \(finding.rule.advice)",
            ]
        }

        var counts = [Verdict.good, .weak, .bad].map { verdict in
            "\(evaluated.count { $0.verdict == verdict }) \(verdict.rawValue)"
        }
        counts += others.map { "\($0.testCases.count) \($0.title.lowercased())" }
        return (lines + ["", counts.joined(separator: ", ")]).joined(separator: "\n")
    }

    /// The report as JSON. A later exam can use it as its baseline; see ``regressions(since:)``.
    public var json: String { value.compact }

    /// A self-contained HTML report with a diagram of each test case.
    public var html: String { HTMLReport.html("exam.html", value) }

    /// The report in the JUnit XML format, for CI systems.
    public var junit: String {
        JUnit.xml(
            "exam of \(program)",
            raftMultipliers: raftMultipliers,
            isOfCopy: isOfCopy,
            testCases.map { testCase in
                let details = testCase.ruleResults
                    .filter { $0.verdict == .bad }
                    .map { "\($0.rule.name): \($0.message)\n\($0.rule.impact)\n\($0.rule.advice)" }
                let message = (testCase.verdict == .inconclusive ? "inconclusive: " : "") + testCase.message
                let failure = testCase.passed ? nil : (message, details.joined(separator: "\n\n"))
                return (testCase.name, failure, testCase.skipReason)
            }
        )
    }

    private var value: JSONValue {
        let testCases = testCases.map { testCase -> JSONValue in
            let ruleResults = testCase.ruleResults.map { ruleResult -> JSONValue in
                [
                    "rule": .string(ruleResult.rule.name),
                    "verdict": .string(ruleResult.verdict.rawValue),
                    "value": ruleResult.value < .infinity
                        ? .number("\((ruleResult.value * 100).rounded() / 100)") : .null,
                    "message": .string(ruleResult.message),
                ]
            }

            return [
                "name": .string(testCase.name),
                "summary": .string(testCase.summary),
                "verdict": testCase.skipReason ?? testCase.failure == nil ? .string(testCase.verdict.rawValue) : .null,
                "skipped": .bool(testCase.skipReason != nil),
                "message": .string(testCase.message),
                "rule_results": .array(ruleResults),
                "run": testCase.diagram,
            ]
        }

        let findings = findings.map { finding -> JSONValue in
            [
                "rule": .string(finding.rule.name),
                "verdict": .string(finding.verdict.rawValue),
                "impact": .string(finding.rule.impact),
                "advice": .string(finding.rule.advice),
                "test_cases": .array(finding.testCases.map { .string($0) }),
            ]
        }

        return [
            "program": .string(program),
            "passed": .bool(passed),
            "seconds": .seconds(duration),
            "reduced_jobs": reducedJobs.map { .number($0) } ?? .null,
            "timing": timing.map(JSONValue.string) ?? .null,
            "warning": isOfCopy ? .string(DatacenterCopy.reportWarning) : .null,
            "findings": .array(findings),
            "test_cases": .array(testCases),
        ]
    }
}
