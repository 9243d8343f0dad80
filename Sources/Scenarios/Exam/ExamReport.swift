// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of an exam, for each test case.
package struct ExamReport: Sendable {
    /// The result of one test case.
    package struct ExamCase: Sendable {
        enum Outcome {
            /// `run` is the verdict apart from the rules. Its evidence becomes that of the test case.
            case evaluated([RuleFinding], run: Verdict?)
            case skipped(String)
            /// The faults affected none of the program's requests.
            case unaffected([RuleFinding])
            case couldNotRun(String)
            case idle
            case overloaded
            /// The run was not evaluated, and a gap has replaced its reason.
            case discarded(because: String)
        }

        /// The test case's name.
        package let name: String
        /// A one-sentence description of the test case.
        package let summary: String
        /// Passed if the faults affected the program, and it violated no rule; nil if it was skipped.
        package private(set) var verdict: Verdict?
        /// True if the test case ran to its end.
        package var wasEvaluated: Bool {
            if case .evaluated = outcome { true } else { false }
        }
        /// The violations, the warnings, and what was not checked.
        package private(set) var findings: [RuleFinding] = []
        /// The reason why the test case does not apply to the program; nil if it does.
        package var skipReason: String? {
            switch outcome {
            case .skipped(let reason): reason
            case .unaffected: "the fault affected none of the program's requests"
            default: nil
            }
        }
        /// The reason why the test case could not run, for example because the program did not start; nil if it ran.
        package var failure: String? {
            if case .couldNotRun(let reason) = outcome { reason } else { nil }
        }

        private var outcome: Outcome
        private let startsDuringFaults: Bool
        let hasFaults: Bool
        var failedExpectations: [String] = []
        var diagram = JSONValue.null
        /// The cluster's `raft_multiplier`; nil for a single agent, or if the test case did not run.
        var raftMultiplier: Int?
        /// The reasons to skip the test cases for features that the program has not used.
        var unusedFeatures: [ConsulFeature: String] = [:]
        /// The explanation of each violation, in virtual time.
        var causes: [ClientRule: Cause] = [:]

        init(_ testCase: Scenario, _ outcome: Outcome) {
            name = testCase.title
            summary = testCase.summary
            hasFaults = name == ExamSearch.name || testCase.steps.contains(where: \.action.isDisruptive)

            startsDuringFaults = testCase.programStartTime != nil
            self.outcome = outcome
            apply(outcome)
        }

        fileprivate mutating func apply(_ outcome: Outcome) {
            self.outcome = outcome
            switch outcome {
            case .evaluated(let findings, let run):
                let violated = findings.filter { $0.severity == .violation }.map(\.rule.name).unique
                let reasons = violated + [run].compactMap { $0?.isFailure == true ? $0?.reason : nil }
                self.findings = findings
                verdict = reasons.isEmpty ? run : .failed(reasons.joined(separator: ", "))
            case .skipped:
                break
            case .unaffected(let findings):
                self.findings = findings
            case .couldNotRun(let reason):
                verdict = .inconclusive("could not run: \(reason)")
            case .idle:
                verdict = .inconclusive("the program sent no request: make it use CONSUL_HTTP_ADDR or CONSUL_DNS_ADDR")
            case .overloaded:
                verdict = .inconclusive("the machine was overloaded: repeat the exam when it is less busy")
            case .discarded(let reason):
                verdict = .inconclusive(reason)
            }
        }

        var wasOverloaded: Bool {
            if case .overloaded = outcome { true } else { false }
        }

        var wasUnaffected: Bool {
            if case .unaffected = outcome { true } else { false }
        }

        /// True if the program started during the faults, and never sent a request.
        var wasIdleAfterFaults: Bool {
            if case .idle = outcome { startsDuringFaults } else { false }
        }

        private var lacksEvidence: Bool {
            if case .evaluated(_, .inconclusive?) = outcome { true } else { false }
        }

        var violatedRules: Set<ClientRule> { Set(findings.filter { $0.severity == .violation }.map(\.rule)) }

        /// Makes the test case inconclusive, and its violations warnings.
        mutating func discardVerdict(because reason: String) {
            findings = findings.map(\.asWarning)
            guard wasEvaluated else { return apply(.discarded(because: reason)) }
            verdict = .inconclusive(reason)
        }

        /// The reason for the verdict in one line.
        package var message: String { verdict?.reason ?? skipReason ?? "" }
    }

    /// The events that led to a violation.
    struct Cause: Equatable, Sendable {
        /// The faults and the timeline.
        var lines: [String]
        /// The shell command that repeats the run.
        let command: String
    }

    /// The result of one rule in all test cases.
    package struct Finding: Sendable {
        /// The rule.
        package let rule: ClientRule
        /// The rule's worst result in any test case.
        package let severity: RuleFinding.Severity
        /// The program's behaviour in the first of the test cases.
        package let message: String
        /// The names of the test cases with that result.
        package let testCases: [String]
        var cause: Cause?
    }

    /// The program, as on a command line.
    package let program: String
    /// The result of each test case.
    package let testCases: [ExamCase]
    /// The time that the exam took.
    package let duration: Duration
    /// The number of concurrent test cases to which an overload reduced the exam; nil if there was no overload.
    package internal(set) var reducedJobs: Int?
    /// True if the JUnit report lists inconclusive test cases as skipped, and not as errors.
    package var allowsInconclusive = false
    /// True if the test cases ran on a copy of a real datacenter.
    var isOfCopy = false
    /// The limits of the runs, which don't change the verdict.
    var notes: [String] = []

    init(program: String, testCases: [ExamCase], duration: Duration) {
        self.program = program
        self.duration = duration

        // Only another test case can show that a program would have sent a request.
        let usesConsul = testCases.contains { $0.wasEvaluated || $0.skipReason != nil }
        self.testCases = testCases.map { testCase in
            var testCase = testCase
            if usesConsul, testCase.wasIdleAfterFaults {
                let message = "the program sends no request after its agent has refused the first ones"
                testCase.apply(.evaluated([RuleFinding(.recoversSlowly, .violation, message)], run: nil))
            }
            return testCase
        }
    }

    /// The violations, followed by the warnings.
    package var findings: [Finding] { allFindings.filter { $0.severity != .notChecked } }

    /// The rules without a finding that some test case could not check.
    package var notChecked: [Finding] { allFindings.filter { $0.severity == .notChecked } }

    var allFindings: [Finding] {
        var all: [Finding] = []
        for severity in RuleFinding.Severity.allCases {
            for rule in ClientRule.all where !all.contains(where: { $0.rule == rule }) {
                let found = testCases.compactMap { testCase in
                    testCase.findings.first { $0.rule == rule && $0.severity == severity }.map {
                        (name: testCase.name, message: $0.message, cause: testCase.causes[rule])
                    }
                }
                // Only the search shrinks its faults.
                if let best = found.first(where: { $0.name == ExamSearch.name }) ?? found.first {
                    all.append(
                        Finding(
                            rule: rule,
                            severity: severity,
                            message: best.message,
                            testCases: found.map(\.name),
                            cause: best.cause
                        )
                    )
                }
            }
        }

        return all
    }

    /// Passed if all test cases that apply to the program have passed, and some fault has affected it.
    package var verdict: Verdict {
        let verdicts = testCases.compactMap(\.verdict)
        let passed = verdicts.count { $0.isPass }
        let failed = verdicts.count { $0.isFailure }
        let counts: [(count: Int, name: String)] = [
            (failed, "failed"),
            (verdicts.count - passed - failed, "inconclusive"),
            (passed, "passed"),
            (
                testCases.count { $0.verdict?.isPass == true && $0.findings.contains { $0.severity == .warning } },
                "of them with warnings"
            ),
            (testCases.count - verdicts.count, "skipped"),
        ]

        let detail = counts.filter { $0.count > 0 }.map { "\($0.count) \($0.name)" }.joined(separator: ", ")
        let limit = notChecked.isEmpty ? "" : "; not checked: " + notChecked.map(\.rule.name).joined(separator: ", ")
        let summary = "\(counted(testCases.count, "test case")), \(detail)"
        return Verdict(
            violation: failed > 0 ? summary : nil,
            gaps: passed < verdicts.count ? [summary] : lackOfEffect,
            evidence: passed > 0 ? Verdict.Evidence(testCases.count, "test case", detail: detail + limit) : nil,
            otherwise: "no test case applies to the program: select others, or increase -baseline-duration"
        )
    }

    /// A gap if no fault has affected the program.
    private var lackOfEffect: [String] {
        let unaffected = testCases.filter(\.wasUnaffected).map(\.name)
        guard !unaffected.isEmpty, !testCases.contains(where: { $0.hasFaults && $0.wasEvaluated }) else { return [] }
        return [
            "\(unaffected.joined(separator: ", ")) affected no request: give the program more work, or select other test cases"
        ]
    }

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
        let undecided = testCases.filter { $0.mayHideRegression }.map(\.name)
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
    package func regressions(since baseline: String) throws(FakeConsulError) -> [ExamCase] {
        let before = try Self.testCases(of: baseline)
        return testCases.filter { $0.isWorse(than: before) || $0.mayHideRegression }
    }
}

/// Comparison with the test cases of a baseline report.
extension ExamReport.ExamCase {
    private var isInconclusive: Bool { verdict?.isPass == false && verdict?.isFailure == false }

    private func oldSeverities(of rule: ClientRule, in baseline: [JSONValue]) -> [RuleFinding.Severity] {
        let old = baseline.first { $0.text("name") == name }?.list("findings") ?? []
        return old.filter { $0.text("rule") == rule.name }.compactMap { .init(rawValue: $0.text("severity")) }
    }

    /// A known failure must not hide that the test case has lost its evidence.
    fileprivate var mayHideRegression: Bool { isInconclusive || lacksEvidence }

    fileprivate func isWorse(than baseline: [JSONValue]) -> Bool {
        let old = baseline.first { $0.text("name") == name } ?? .null
        let wasDecided = ["passed", "failed"].contains(old.text("verdict"))
        guard let verdict else { return wasDecided && !wasUnaffected }
        guard wasDecided, !isInconclusive else { return verdict.isFailure }

        if !Set(failedExpectations).isSubset(of: old.list("failed_expectations").map(\.text)) {
            return true
        }

        return findings.contains { finding in
            finding.severity != .notChecked
                && !oldSeverities(of: finding.rule, in: baseline).contains {
                    $0 == .violation || $0 == finding.severity
                }
        }
    }
}
