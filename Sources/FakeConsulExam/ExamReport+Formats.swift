// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension ExamReport: CustomStringConvertible {
    private static let lineWidth = 80
    private static let maxSummaryLength = 158
    private static let maxSkipReasons = 3

    private var timing: String? { raftMultipliers.isEmpty ? nil : ScenarioRun.timing(raftMultipliers) }

    /// The program's output, if it may explain why the exam can't decide.
    private var output: [String] { calibration.usage == nil || calibration.model.gap != nil ? calibration.output : [] }

    /// The report for a terminal: the findings with their advice, a line for each test case, and one for each bug.
    package var description: String {
        var lines: [String] = []
        func add(_ text: String, after head: String = "") {
            let parts = wrapped(text, width: max(30, Self.lineWidth - max(2, head.count)))
            lines += parts.enumerated().map { ($0 == 0 ? head : pad("", to: max(2, head.count))) + $1 }
        }

        for finding in bugs + allFindings.filter({ $0.severity != .violation }) {
            let label =
                switch finding.severity {
                case .violation: "FAIL"
                case .warning: "Warning"
                case .notChecked: "Not checked"
                }
            add("\(label): \(finding.rule.name) (\(finding.testCases.joined(separator: ", ")))")
            add(finding.sentence, after: "  ")
            if finding.severity != .notChecked {
                add(finding.explanation.reason, after: "  ")
                add(finding.explanation.advice, after: "  ")
                lines.append("  See " + finding.rule.documentation)
            }
            if !finding.symptoms.isEmpty {
                add("It also violates: " + finding.symptoms.map(\.name).joined(separator: ", "), after: "  ")
            }
            if finding.severity == .warning, finding.cause == nil {
                add("This may be intended. If it is not, expect the right behaviour in a scenario.", after: "  ")
            }
            if let cause = finding.cause {
                lines += [""] + cause.lines.map { "  " + $0 } + ["  Repeat it with: " + cause.command]
                SecretFilter.note(onStandInsIn: cause.command).map { add($0, after: "  ") }
            }
            lines.append("")
        }

        let lists = [
            ("Learned from the state", calibration.model.learned.unique),
            ("Read, but not shown in the state", calibration.model.notShown),
            ("Measurements, which violate no rule", measurements.flatMap { [$0.sentence, "  " + $0.advice] }),
            ("The program's output", output),
        ]
        for (title, items) in lists where !items.isEmpty {
            lines += [title + ":"] + items.map { "  " + $0 } + [""]
        }

        let isDecided = { (entry: Entry) in entry.verdict?.isPass == true || entry.verdict?.isFailure == true }
        let width = testCases.filter(isDecided).map(\.name.count).max() ?? 0
        for entry in testCases.filter(isDecided) {
            add(entry.message, after: "\(pad(entry.name, to: width))  \(entry.verdict?.label ?? "")  ")
        }

        let skipped = testCases.filter { $0.verdict == nil && !$0.hasMissed && $0.uncheckedRule == nil }
        let explainsSkips = Set(skipped.map(\.message)).count <= Self.maxSkipReasons
        let others = testCases.filter { !isDecided($0) && (explainsSkips || !skipped.map(\.name).contains($0.name)) }
        for (reason, group) in Dictionary(grouping: others, by: \.message).sorted(by: { $0.key < $1.key }) {
            add("\(group[0].verdict?.label ?? "Skipped") \(group.map(\.name).joined(separator: ", ")): \(reason)")
            lines += group.compactMap(\.inconclusiveRun).prefix(1).map { "  Repeat it with: " + $0 }
        }
        if !explainsSkips {
            add("Skipped \(skipped.count) test cases that don't apply. To see why, add -report exam.html.")
        }
        for entry in testCases where baseline != nil {
            if case .failed(let reason)? = verdict(of: entry) {
                add("Regression in \(entry.name): \(reason)")
            }
        }
        for note in notes {
            add("Note: \(note).")
        }
        if let timing {
            add("Clusters ran with \(timing).")
        }

        lines += scenarios.isEmpty ? [] : ["", "Scenarios that fail until their bug is fixed:"]
        for bug in bugs {
            switch scenarios[bug.id] {
            case .saved(_, let command)?: lines.append("  " + command)
            case .notSaved(let reason)?: add("None for \"\(bug.rule.name)\", because \(reason).", after: "  ")
            case nil: break
            }
        }

        lines.append("")
        add(verdict.description)
        lines += summaryOfBugs.map { ("  " + $0).replacing("\n", with: " ") }
        return hidingSecrets(in: lines.joined(separator: "\n"))
    }

    /// The IDs stay whole, because the commands and the diagrams need them.
    func hidingSecrets(in text: String) -> String {
        secrets.hide(in: text, shortensIDs: false)
    }

    private var summaryOfBugs: [String] {
        var listed = Set(testCases.flatMap(\.violatedRules))
        let unconfirmed = (testCases.flatMap(\.unconfirmed) + suspected).filter { listed.insert($0.rule).inserted }
        return bugs.map { "\($0.rule.name): \($0.message)".shortened(to: Self.maxSummaryLength) + $0.variationNote }
            + unconfirmed.map { "\($0.rule.name) (not confirmed): \($0.message)".shortened(to: Self.maxSummaryLength) }
    }

    /// The report as JSON. A later exam can use it as its baseline.
    package var json: String { secrets.hide(in: value).compact }

    /// A self-contained HTML report with a diagram of each test case.
    package var html: String { HTMLReport.html("exam.html", json: json) }

    /// The report in the JUnit XML format, for CI systems.
    package var junit: String {
        let checks = testCases.map { testCase in
            let details = testCase.findings.filter { $0.severity != .notChecked }
                .map { finding in
                    let cause = testCase.causes[finding.rule].map { $0.lines + [$0.command] } ?? []
                    let (reason, advice) = finding.rule.explanation(of: testCase.causes[finding.rule])
                    let reference = "See " + finding.rule.documentation
                    let lines = ["\(finding.rule.name): \(finding.message)", reason, advice, reference]
                    return (lines + cause).joined(separator: "\n")
                }
            var check = JUnit.Check(
                testCase.name,
                verdict(of: testCase)?.mappingReason(hidingSecrets),
                details: hidingSecrets(
                    in: (details + [testCase.skipReason].compactMap { $0 }).joined(separator: "\n\n")
                )
            )
            check.duration = testCase.duration
            return check
        }

        // CI systems take a suite without a failure or an error for a success.
        let isExplained = verdict.isPass || checks.contains { $0.verdict?.isPass == false }
        return JUnit.xml(
            "exam of " + hidingSecrets(in: program),
            raftMultipliers: raftMultipliers,
            isOfCopy: isOfCopy,
            allowsInconclusive: allowsInconclusive && !couldNotRun,
            isExplained ? checks : checks + [JUnit.Check("exam", verdict.mappingReason(hidingSecrets))]
        )
    }

    private var value: JSONValue {
        let testCases = testCases.map { testCase -> JSONValue in
            let findings = testCase.findings.map { finding -> JSONValue in
                [
                    "rule": .string(finding.rule.name), "severity": .string(finding.severity.rawValue),
                    "message": .string(finding.message), "subject": .string(finding.subject),
                    "cause": .array(testCase.causes[finding.rule]?.lines.map(JSONValue.string) ?? []),
                ]
            }
            return [
                "name": .string(testCase.name),
                "summary": .string(testCase.summary),
                "verdict": testCase.verdict.map { JSONValue.string($0.name) } ?? .null,
                "reason": .string(testCase.message),
                "command": testCase.inconclusiveRun.map(JSONValue.string) ?? .null,
                "skipped": .bool(testCase.verdict == nil),
                "findings": .array(findings),
                "steps": .array(
                    testCase.steps.map { ["summary": .string($0.summary), "result": .string($0.delivery.rawValue)] }
                ),
                "states": .array(testCase.states),
                "history": JSONValue.reading(testCase.history) ?? .null,
            ]
        }

        func value(of finding: Finding) -> JSONValue {
            [
                "rule": .string(finding.rule.name),
                "severity": .string(finding.severity.rawValue),
                "message": .string(finding.message),
                "reason": .string(finding.explanation.reason),
                "advice": .string(finding.explanation.advice),
                "documentation": .string(finding.rule.documentation),
                "symptoms": .array(finding.symptoms.map { .string($0.name) }),
                "test_cases": .array(finding.testCases.map { .string($0) }),
                "cause": .array(finding.cause?.lines.map(JSONValue.string) ?? []),
                "command": finding.cause.map { JSONValue.string($0.command) } ?? .null,
                "scenario": scenarios[finding.id]?.json ?? .null,
            ]
        }

        return [
            "program": .string(program),
            "verdict": .string(verdict.name),
            "reason": .string(verdict.reason),
            "seconds": .seconds(duration),
            "timing": timing.map(JSONValue.string) ?? .null,
            "warning": isOfCopy ? .string(DatacenterCopy.reportWarning) : .null,
            "findings": .array(findings.map(value)),
            "not_checked": .array(notChecked.map(value)),
            "learned": .array(calibration.model.learned.unique.map(JSONValue.string)),
            "not_shown": .array(calibration.model.notShown.map(JSONValue.string)),
            "measurements": .array(
                measurements.map {
                    [
                        "rule": .string($0.rule.name), "seconds": .seconds($0.time), "message": .string($0.message),
                        "advice": .string($0.advice),
                    ]
                }
            ),
            "output": .array(output.map(JSONValue.string)),
            "notes": .array(notes.map(JSONValue.string)),
            "test_cases": .array(testCases),
        ]
    }
}
