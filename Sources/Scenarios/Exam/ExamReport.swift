// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of an exam, for each test case.
public struct ExamReport: Sendable {
    /// The result of one rule in one test case.
    public struct RuleResult: Sendable {
        /// The rule that was evaluated.
        public let rule: ExamRule
        /// Failed if the value is above ``ExamRule/failureThreshold``.
        public let verdict: Verdict
        /// For a pass, the behaviour that is above ``ExamRule/warningThreshold``, or that the exam could not check.
        public let warning: String?
        /// The measured value; infinite if the program never did what it should.
        public let value: Double
        /// The program's behaviour, such as `retries after 1s, 2s, 4s`.
        public let message: String

        /// True if the rule failed, or passed with a value above its warning threshold.
        var isFinding: Bool { verdict.isFailure || verdict.isPass && value > rule.warningThreshold }
    }

    /// The result of one test case.
    public struct ExamCase: Sendable {
        enum Outcome {
            /// `run` is the verdict apart from the rules. Its evidence becomes that of the test case.
            case evaluated([RuleResult], run: Verdict)
            case skipped(String)
            /// The program kept working, and the faults affected none of its requests.
            case unaffected(warnings: [RuleResult])
            case couldNotRun(String)
            case idle
            case overloaded
        }

        /// The test case's name.
        public let name: String
        /// A one-sentence description of the test case.
        public let summary: String
        /// Passed if the faults affected the program, and every rule that applies passed; nil if it was skipped.
        public private(set) var verdict: Verdict?
        /// True if the test case ran to its end.
        public private(set) var wasEvaluated = false
        /// The results of the rules that apply.
        public private(set) var ruleResults: [RuleResult] = []
        /// The reason why the test case does not apply to the program; nil if it does.
        public private(set) var skipReason: String?
        /// The reason why the test case could not run, for example because the program did not start; nil if it ran.
        public private(set) var failure: String?
        private(set) var wasOverloaded = false
        private(set) var wasUnaffected = false
        var hadFaults = false
        /// True if the program may have retried at a closed port.
        var hidesRetries = false
        var failedExpectations: [String] = []
        var diagram = JSONValue.null
        /// The cluster's `raft_multiplier`; nil for a single agent, or if the test case did not run.
        var raftMultiplier: Int?

        init(_ testCase: Scenario, _ outcome: Outcome) {
            name = testCase.title
            summary = testCase.summary
            switch outcome {
            case .evaluated(let results, let run):
                ruleResults = results
                wasEvaluated = true
                verdict = Self.verdict(of: results, run: run)
            case .skipped(let reason):
                skipReason = reason
            case .unaffected(let warnings):
                ruleResults = warnings
                wasUnaffected = true
                skipReason = (["the fault affected none of the program's requests"] + self.warnings).joined(
                    separator: "; warning: "
                )
            case .couldNotRun(let reason):
                failure = reason
                verdict = .inconclusive("could not run: \(reason)")
            case .idle:
                verdict = .inconclusive(Observations.noRequests)
            case .overloaded:
                wasOverloaded = true
                verdict = .inconclusive("the machine was overloaded: repeat the exam when it is less busy")
            }
        }

        private static func verdict(of results: [RuleResult], run: Verdict) -> Verdict {
            let verdicts = results.map(\.verdict)
            let violations = (verdicts + [run]).filter(\.isFailure).map(\.reason)
            guard violations.isEmpty else { return .failed(violations.joined(separator: "; ")) }
            guard case .passed(let evidence) = run else { return run }

            return Verdict(
                violation: nil,
                gaps: verdicts.filter { !$0.isPass }.map(\.reason).unique,
                evidence: results.isEmpty ? nil : evidence,
                otherwise: "no rule was evaluated: enable one that applies"
            )
        }

        /// The warnings of the rules that passed.
        public var warnings: [String] { ruleResults.compactMap(\.warning) }

        /// The reason for the verdict in one line. For a pass, it includes the program's behaviour.
        public var message: String {
            guard let verdict else { return skipReason ?? "" }
            guard verdict.isPass else { return verdict.reason }

            let behavior = warnings.isEmpty ? ruleResults.map(\.message) : warnings.map { "warning: " + $0 }
            let limit = hidesRetries ? " (refused connections are not visible, so back-off is not checked)" : ""
            return ([verdict.reason + limit] + behavior).filter { !$0.isEmpty }.joined(separator: "; ")
        }
    }

    /// A rule that the program violates in at least one test case.
    public struct Finding: Sendable {
        /// The violated rule.
        public let rule: ExamRule
        /// The rule's worst verdict in any test case. It is a pass if there were only warnings.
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
    /// True if the JUnit report lists inconclusive test cases as skipped, and not as errors.
    public var allowsInconclusive = false
    /// True if the test cases ran on a copy of a real datacenter.
    var isOfCopy = false

    /// The rules that the program violates, worst first.
    public var findings: [Finding] {
        let findings = ExamRule.all.compactMap { rule -> Finding? in
            let found = testCases.compactMap { testCase in
                testCase.ruleResults.first { $0.rule.name == rule.name && $0.isFinding }.map { (testCase.name, $0) }
            }

            guard let (_, worst) = found.first(where: { $0.1.verdict.isFailure }) ?? found.first else { return nil }
            return Finding(rule: worst.rule, verdict: worst.verdict, testCases: found.map(\.0))
        }

        return findings.filter(\.verdict.isFailure) + findings.filter(\.verdict.isPass)
    }

    /// Passed if at least one test case applies to the program, all that apply have passed, and at least half of
    /// their faults have affected it.
    public var verdict: Verdict {
        let verdicts = testCases.compactMap(\.verdict)
        let passed = verdicts.count { $0.isPass }
        let failed = verdicts.count { $0.isFailure }
        let counts: [(count: Int, name: String)] = [
            (failed, "failed"),
            (verdicts.count - passed - failed, "inconclusive"),
            (passed, "passed"),
            (testCases.count { $0.verdict?.isPass == true && !$0.warnings.isEmpty }, "of them with warnings"),
            (testCases.count - verdicts.count, "skipped"),
        ]

        let detail = counts.filter { $0.count > 0 }.map { "\($0.count) \($0.name)" }.joined(separator: ", ")
        let limit = testCases.contains(where: \.hidesRetries) ? "; back-off at a closed port is not checked" : ""
        let summary = "\(counted(testCases.count, "test case")), \(detail)"
        return Verdict(
            violation: failed > 0 ? summary : nil,
            gaps: passed < verdicts.count ? [summary] : lackOfEffect,
            evidence: passed > 0 ? Verdict.Evidence(testCases.count, "test case", detail: detail + limit) : nil,
            otherwise: "no test case applies to the program: select others, or increase -baseline-duration"
        )
    }

    /// A gap if most faults have not affected the program.
    private var lackOfEffect: [String] {
        let unaffected = testCases.filter(\.wasUnaffected).map(\.name)
        guard unaffected.count > testCases.count(where: \.hadFaults) else { return [] }
        return [
            "\(unaffected.joined(separator: ", ")) affected no request: give the program more work, or select other test cases"
        ]
    }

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

    /// Returns the verdict if the findings of an earlier report, given as JSON, are accepted.
    package func verdict(since baseline: String) throws(FakeConsulError) -> Verdict {
        let before = try Self.testCases(of: baseline)
        let undecided = testCases.filter { $0.mayHideRegression(since: before) }.map(\.name)
        let worse = testCases.filter { $0.isWorse(than: before) }.map(\.name)
        return Verdict(
            violation: worse.isEmpty ? nil : "regressions in \(worse.joined(separator: ", "))",
            gaps: undecided.isEmpty ? lackOfEffect : ["\(undecided.joined(separator: ", ")) may hide a regression"],
            evidence: Verdict.Evidence(testCases.count { $0.wasEvaluated }, "test case", detail: "no regressions"),
            otherwise: verdict.reason
        )
    }

    /// Returns the test cases in which a rule does worse than in an earlier report, or that no longer apply.
    /// Test cases that were inconclusive or could not run are always included, because they may hide a regression.
    ///
    /// - Parameter baseline: an earlier report as JSON.
    public func regressions(since baseline: String) throws(FakeConsulError) -> [ExamCase] {
        let before = try Self.testCases(of: baseline)
        return testCases.filter { $0.isWorse(than: before) || $0.mayHideRegression(since: before) }
    }
}

/// Comparison with the test cases of a baseline report.
extension ExamReport.ExamCase {
    private var isInconclusive: Bool { verdict?.isPass == false && verdict?.isFailure == false }

    private func oldResult(of rule: ExamRule, in baseline: [JSONValue]) -> JSONValue? {
        baseline.first { $0.text("name") == name }?.list("rule_results").first { $0.text("rule") == rule.name }
    }

    /// A known failure must not hide that another rule has lost its evidence.
    fileprivate func mayHideRegression(since baseline: [JSONValue]) -> Bool {
        let undecided = ruleResults.filter { !$0.verdict.isPass && !$0.verdict.isFailure }
        return isInconclusive
            || undecided.contains { oldResult(of: $0.rule, in: baseline)?.text("verdict") == "passed" }
    }

    fileprivate func isWorse(than baseline: [JSONValue]) -> Bool {
        let old = baseline.first { $0.text("name") == name } ?? .null
        let wasDecided = ["passed", "failed"].contains(old.text("verdict"))
        guard let verdict else { return wasDecided && !wasUnaffected }
        guard wasDecided, !isInconclusive else { return verdict.isFailure }

        if !Set(failedExpectations).isSubset(of: old.list("failed_expectations").map(\.text)) {
            return true
        }

        return ruleResults.filter(\.isFinding).contains { result in
            guard let known = oldResult(of: result.rule, in: baseline) else { return true }
            return known.text("verdict") != "failed" && (result.verdict.isFailure || known["warning"] == JSONValue.null)
        }
    }
}

extension ExamReport: CustomStringConvertible {
    /// The report for a terminal: a line for each test case, followed by advice.
    public var description: String {
        let evaluated = testCases.filter(\.wasEvaluated)
        let width = evaluated.map(\.name.count).max() ?? 0
        let labels = evaluated.map { $0.verdict?.label ?? "" }
        let labelWidth = labels.map(\.count).max() ?? 0
        var lines = zip(evaluated, labels).map { testCase, label in
            "\(pad(testCase.name, to: width))  \(pad(label, to: labelWidth))  \(testCase.message)"
        }

        let others = Dictionary(grouping: testCases.filter { !$0.wasEvaluated }, by: \.message)
        for (reason, group) in others.sorted(by: { $0.key < $1.key }) {
            let label = group[0].verdict?.label ?? "Skipped"
            lines.append("\(label) \(group.map(\.name).joined(separator: ", ")): \(reason)")
        }

        if let reducedJobs {
            lines.append("Because of an overload, test cases were repeated, at most \(reducedJobs) at a time.")
        }

        if let timing {
            lines.append("Clusters ran with \(timing).")
        }

        for finding in findings {
            let label = finding.verdict.isPass ? "Warning" : finding.verdict.label
            lines += [
                "",
                "\(label): \(finding.rule.name) (\(finding.testCases.joined(separator: ", ")))",
                "  \(finding.rule.impact)",
                "  \(finding.rule.advice)",
            ]
        }

        return (lines + ["", verdict.description]).joined(separator: "\n")
    }

    /// The report as JSON. A later exam can use it as its baseline; see ``regressions(since:)``.
    public var json: String { value.compact }

    /// A self-contained HTML report with a diagram of each test case.
    public var html: String { HTMLReport.html("exam.html", json: value.compact) }

    /// The report in the JUnit XML format, for CI systems.
    public var junit: String {
        let checks = testCases.map { testCase in
            let details = testCase.ruleResults
                .filter(\.isFinding)
                .map { "\($0.rule.name): \($0.message)\n\($0.rule.impact)\n\($0.rule.advice)" }
            return JUnit.Check(
                testCase.name,
                testCase.verdict,
                details: testCase.skipReason ?? details.joined(separator: "\n\n")
            )
        }

        return JUnit.xml(
            "exam of \(program)",
            raftMultipliers: raftMultipliers,
            isOfCopy: isOfCopy,
            allowsInconclusive: allowsInconclusive && testCases.allSatisfy { $0.failure == nil },
            // CI systems take a suite with only skipped tests for a success.
            testCases.allSatisfy { $0.verdict == nil } ? checks + [JUnit.Check("exam", verdict)] : checks
        )
    }

    private var value: JSONValue {
        let testCases = testCases.map { testCase -> JSONValue in
            let ruleResults = testCase.ruleResults.map { ruleResult -> JSONValue in
                [
                    "rule": .string(ruleResult.rule.name),
                    "verdict": .string(ruleResult.verdict.name),
                    "reason": .string(ruleResult.verdict.reason),
                    "warning": ruleResult.warning.map(JSONValue.string) ?? .null,
                    "value": ruleResult.value < .infinity
                        ? .number("\((ruleResult.value * 100).rounded() / 100)") : .null,
                    "message": .string(ruleResult.message),
                ]
            }

            return [
                "name": .string(testCase.name),
                "summary": .string(testCase.summary),
                "verdict": testCase.verdict.map { JSONValue.string($0.name) } ?? .null,
                "reason": .string(testCase.verdict?.reason ?? testCase.message),
                "skipped": .bool(testCase.skipReason != nil),
                "message": .string(testCase.message),
                "failed_expectations": .array(testCase.failedExpectations.map(JSONValue.string)),
                "rule_results": .array(ruleResults),
                "run": testCase.diagram,
            ]
        }

        let findings = findings.map { finding -> JSONValue in
            [
                "rule": .string(finding.rule.name),
                "verdict": .string(finding.verdict.name),
                "impact": .string(finding.rule.impact),
                "advice": .string(finding.rule.advice),
                "test_cases": .array(finding.testCases.map { .string($0) }),
            ]
        }

        return [
            "program": .string(program),
            "verdict": .string(verdict.name),
            "reason": .string(verdict.reason),
            "seconds": .seconds(duration),
            "reduced_jobs": reducedJobs.map { .number($0) } ?? .null,
            "timing": timing.map(JSONValue.string) ?? .null,
            "warning": isOfCopy ? .string(DatacenterCopy.reportWarning) : .null,
            "findings": .array(findings),
            "test_cases": .array(testCases),
        ]
    }
}
