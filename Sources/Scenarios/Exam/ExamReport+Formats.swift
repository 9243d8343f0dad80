// SPDX-License-Identifier: MIT

import FakeConsul

extension ExamReport: CustomStringConvertible {
    private static let lineWidth = 80

    private var raftMultipliers: [Int] { testCases.compactMap(\.raftMultiplier) }

    /// The clusters' `raft_multiplier` as a string; nil if every test case had a single agent.
    private var timing: String? { raftMultipliers.isEmpty ? nil : ScenarioRun.timing(raftMultipliers) }

    /// The report for a terminal: the findings with their advice, followed by a line for each test case.
    package var description: String {
        var lines: [String] = []
        func add(_ text: String, after head: String = "") {
            let parts = wrapped(text, width: max(30, Self.lineWidth - max(2, head.count)))
            lines += parts.enumerated().map { ($0 == 0 ? head : pad("", to: max(2, head.count))) + $1 }
        }

        var shown: [Cause] = []
        for finding in allFindings {
            let label =
                switch finding.severity {
                case .violation: "FAIL"
                case .warning: "Warning"
                case .notChecked: "Not checked"
                }
            add("\(label): \(finding.rule.name) (\(finding.testCases.joined(separator: ", ")))")
            add(finding.message.prefix(1).uppercased() + finding.message.dropFirst() + ".", after: "  ")
            if finding.severity != .notChecked {
                add(finding.rule.reason, after: "  ")
                add(finding.rule.advice, after: "  ")
            }
            if let cause = finding.cause {
                lines +=
                    (shown.contains(cause) ? [] : [""] + cause.lines.map { "  " + $0 }) + [
                        "  Repeat it with: " + cause.command
                    ]
                shown.append(cause)
            }
            lines.append("")
        }

        let evaluated = testCases.filter(\.wasEvaluated)
        let width = evaluated.map(\.name.count).max() ?? 0
        for testCase in evaluated {
            add(testCase.message, after: "\(pad(testCase.name, to: width))  \(testCase.verdict?.label ?? "")  ")
        }

        let others = Dictionary(grouping: testCases.filter { !$0.wasEvaluated }, by: \.message)
        for (reason, group) in others.sorted(by: { $0.key < $1.key }) {
            add("\(group[0].verdict?.label ?? "Skipped") \(group.map(\.name).joined(separator: ", ")): \(reason)")
        }
        for note in notes {
            add("Note: \(note).")
        }
        if let reducedJobs {
            add("Because of an overload, test cases were repeated, at most \(reducedJobs) at a time.")
        }
        if let timing {
            add("Clusters ran with \(timing).")
        }

        lines.append("")
        add(verdict.description)
        return lines.joined(separator: "\n")
    }

    /// The report as JSON. A later exam can use it as its baseline; see ``regressions(since:)``.
    package var json: String { value.compact }

    /// A self-contained HTML report with a diagram of each test case.
    package var html: String { HTMLReport.html("exam.html", json: value.compact) }

    /// The report in the JUnit XML format, for CI systems.
    package var junit: String {
        let checks = testCases.map { testCase in
            let details = testCase.findings.filter { $0.severity != .notChecked }
                .map { finding in
                    let cause = testCase.causes[finding.rule].map { $0.lines + [$0.command] } ?? []
                    let lines = ["\(finding.rule.name): \(finding.message)", finding.rule.reason, finding.rule.advice]
                    return (lines + cause).joined(separator: "\n")
                }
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
            let findings = testCase.findings.map { finding -> JSONValue in
                [
                    "rule": .string(finding.rule.name), "severity": .string(finding.severity.rawValue),
                    "message": .string(finding.message),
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
                "findings": .array(findings),
                "run": testCase.diagram,
            ]
        }

        func value(of finding: Finding) -> JSONValue {
            [
                "rule": .string(finding.rule.name),
                "severity": .string(finding.severity.rawValue),
                "message": .string(finding.message),
                "reason": .string(finding.rule.reason),
                "advice": .string(finding.rule.advice),
                "test_cases": .array(finding.testCases.map { .string($0) }),
                "cause": .array(finding.cause?.lines.map(JSONValue.string) ?? []),
                "command": finding.cause.map { JSONValue.string($0.command) } ?? .null,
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
            "findings": .array(findings.map(value)),
            "not_checked": .array(notChecked.map(value)),
            "notes": .array(notes.map(JSONValue.string)),
            "test_cases": .array(testCases),
        ]
    }
}
