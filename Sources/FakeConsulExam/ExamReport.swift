// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of an exam.
package struct ExamReport: Sendable {
    /// The result of a test case, or of all runs of the search.
    package struct Entry: Sendable {
        package let name: String
        let summary: String
        /// The reason why it does not apply to the program, or has not reached it.
        var skipReason: String?
        /// The verdict apart from the rules.
        var evidence = Verdict.inconclusive(ExamReport.interruption)
        var findings: [RuleFinding] = []
        var causes: [ClientRule: Cause] = [:]
        /// The rules that were checked again, with true if the violation repeated.
        var hasRepeated: [ClientRule: Bool] = [:]
        var measurements: [Measurement] = []
        var hasRun = false
        /// The shell command that reproduces its first inconclusive run.
        var inconclusiveRun: String?
        var duration = Duration.zero
        /// The data of its diagram, in JSON.
        var history: [UInt8] = []
        var states: [JSONValue] = []

        private static let maxPermissions = 10

        var violatedRules: [ClientRule] { findings.filter { $0.severity == .violation }.map(\.rule).unique }

        /// Passed if the program has received the faults, and has violated no rule; nil if it was skipped.
        package var verdict: Verdict? {
            guard violatedRules.isEmpty else { return .failed(violatedRules.map(\.name).joined(separator: ", ")) }
            return skipReason == nil ? evidence : nil
        }

        var message: String { verdict?.reason ?? skipReason ?? "" }

        mutating func add(_ run: ExamRun.Result, repeatedBy command: String) {
            let outcome = run.outcome
            for finding in outcome.violations + outcome.warnings {
                let same = findings.filter { $0.rule == finding.rule && $0.severity == finding.severity }.map(\.message)
                if same.count < (finding.rule == .lacksAPermission ? Self.maxPermissions : 1),
                    !same.contains(finding.message)
                {
                    findings.append(finding)
                }
            }
            for rule in violatedRules where causes[rule] == nil {
                let (lines, schedule) = outcome.cause(of: rule)
                causes[rule] = Cause(lines: lines, command: schedule.assignment + " " + command)
            }
            measurements = Measurement.worst(of: measurements + run.measurements)
            hasRun = true
            if !outcome.gaps.isEmpty, inconclusiveRun == nil {
                inconclusiveRun = outcome.faults.schedule.assignment + " " + command
            }
            guard name != TestCase.searchName else { return }

            (history, states) = (outcome.history, run.states)
            setEvidence(outcome.evidence, gap: outcome.gaps.isEmpty ? nil : outcome.gaps.unique.joined(separator: "; "))
        }

        /// Replaces the first example of a violation with the shrunk one, whose message can differ.
        mutating func adopt(_ shrunk: SeedSearch.Finding, repeatedBy command: String) {
            let new = shrunk.violation
            causes[new.rule] = Cause(lines: shrunk.lines, command: shrunk.schedule.assignment + " " + command)
            if let index = findings.firstIndex(where: { $0.rule == new.rule && $0.severity == .violation }),
                !findings.contains(where: { $0.message == new.message && $0.severity == .violation })
            {
                findings[index] = new
            }
        }

        mutating func conclude(_ search: SeedSearch) {
            let exposure = search.exposure
            setEvidence(search.tally.verdict, gap: search.gap)
            if evidence.isPass {
                let detail = "\(counted(exposure.requests, "request")), \(exposure.affected) affected by a fault"
                evidence = Verdict(
                    violation: nil,
                    gaps: [],
                    evidence: .init(search.passedCount, "run", detail: detail),
                    otherwise: ""
                )
            }
        }

        private mutating func setEvidence(_ verdict: Verdict, gap: String?) {
            evidence = gap.map(Verdict.inconclusive) ?? verdict
            skipReason = gap == nil && !verdict.isPass ? verdict.reason : nil
        }

        /// Turns unknown violations, and those that did not repeat here, into warnings. The result is inconclusive.
        mutating func discardViolations(exceptOf known: Set<ClientRule>, because reason: String) {
            let confirmed = known.filter { hasRepeated[$0] != false }
            if !confirmed.isSuperset(of: violatedRules) {
                findings = findings.map { confirmed.contains($0.rule) ? $0 : $0.asWarning }
                setEvidence(evidence, gap: reason)
            }
        }
    }

    /// The events that led to a violation.
    struct Cause: Equatable, Sendable {
        /// The faults and the timeline.
        var lines: [String]
        /// The shell command that reproduces the run.
        let command: String
    }

    /// The time that the program has taken for something that a rule requires.
    struct Measurement: Sendable {
        let rule: ClientRule
        let time: Duration
        let message: String

        /// Returns one for each rule.
        static func worst(of all: [Self]) -> [Self] {
            ClientRule.all.compactMap { rule in
                let own = all.filter { $0.rule == rule }.sorted { ($0.time, $0.message) < ($1.time, $1.message) }
                return rule == .forgetsState ? own.first : own.last
            }
        }
    }

    /// The worst result of one rule.
    struct Finding: Sendable {
        let rule: ClientRule
        let severity: RuleFinding.Severity
        let message: String
        let testCases: [String]
        let cause: Cause?

        /// Lower is worse. Broken locks and lost data come first, and then the bugs that need no fault.
        var rank: Int {
            switch rule {
            case .twoLeaders, .keepsLostLock, .breaksALock, .losesUpdates: 0
            case _ where testCases == [TestCase.noFaultsName]: 1
            case .noTimeout, .noBackOff: 3
            default: 2
            }
        }
    }

    /// The program, as on a command line.
    let program: String
    var calibration = Calibration.Result(problem: interruption)
    package internal(set) var testCases: [Entry] = []
    var duration = Duration.zero
    /// The limits of the runs, which don't change the verdict.
    package var notes: [String] = []
    /// True if the JUnit report lists inconclusive test cases as skipped, and not as errors.
    package var allowsInconclusive = false
    /// The test cases of an earlier report, whose findings are accepted.
    package var baseline: [JSONValue]?
    private(set) var isOfCopy = false
    private(set) var raftMultipliers: [Int] = []

    static let interruption = "the exam was interrupted"

    mutating func describeCluster(_ state: ClusterInspector) {
        isOfCopy = state.copy != nil
        raftMultipliers = [state.raftMultiplier]
    }

    /// True if the program, the setup command or the state command fails without any fault.
    package var couldNotRun: Bool { calibration.usage == nil && calibration.isError }

    /// The violations, followed by the warnings.
    var findings: [Finding] { allFindings.filter { $0.severity != .notChecked } }
    var notChecked: [Finding] { allFindings.filter { $0.severity == .notChecked } }

    var measurements: [Measurement] {
        let violated = testCases.flatMap(\.violatedRules)
        return Measurement.worst(of: testCases.flatMap(\.measurements)).filter { !violated.contains($0.rule) }
    }

    var allFindings: [Finding] {
        var all: [Finding] = []
        for severity in RuleFinding.Severity.allCases {
            for rule in ClientRule.all where !all.contains(where: { $0.rule == rule }) {
                let isThis = { (finding: RuleFinding) in finding.rule == rule && finding.severity == severity }
                let entries = testCases.filter { $0.findings.contains(where: isThis) }
                let example = entries.first { $0.hasRepeated[rule] == true } ?? entries.first
                guard let example, let message = example.findings.first(where: isThis)?.message else {
                    continue
                }

                // No fault is to blame for something that also happens without one.
                let names = example.name == TestCase.noFaultsName ? [example.name] : entries.map(\.name)
                all.append(
                    Finding(
                        rule: rule,
                        severity: severity,
                        message: message,
                        testCases: names,
                        cause: example.causes[rule]
                    )
                )
            }
        }
        return all
    }

    /// Passed if all test cases that apply to the program have passed, and some fault has reached it.
    package var verdict: Verdict {
        guard calibration.usage != nil else { return .inconclusive(calibration.problem) }

        let verdicts = testCases.compactMap(verdict(of:))
        let (passed, failed) = (verdicts.count { $0.isPass }, verdicts.count { $0.isFailure })
        let shown = findings.filter { $0.severity == .warning }.map(\.rule)
        let warned = testCases.count { entry in
            entry.verdict?.isPass == true
                && entry.findings.contains { $0.severity == .warning && shown.contains($0.rule) }
        }
        let counts: [(count: Int, name: String)] = [
            (failed, baseline == nil ? "failed" : "with regressions"),
            (verdicts.count - passed - failed, "inconclusive"),
            (passed, baseline == nil ? "passed" : "without regressions"),
            (warned, "of them with warnings"),
            (testCases.count - verdicts.count, "skipped"),
        ]

        let detail = counts.filter { $0.count > 0 }.map { "\($0.count) \($0.name)" }.joined(separator: ", ")
        let limit = notChecked.isEmpty ? "" : "; not checked: " + notChecked.map(\.rule.name).joined(separator: ", ")
        let summary = "\(counted(testCases.count, "test case")), \(detail)"
        return Verdict(
            violation: failed > 0 ? summary : nil,
            gaps: [passed < verdicts.count ? summary : lackOfEffect, calibration.model.gap].compactMap { $0 },
            evidence: passed > 0 ? Verdict.Evidence(testCases.count, "test case", detail: detail + limit) : nil,
            otherwise: "no test case applies to the program: select others"
        )
    }

    private var lackOfEffect: String? {
        let withFaults = testCases.filter { $0.hasRun && $0.name != TestCase.noFaultsName }
        guard !withFaults.isEmpty, withFaults.allSatisfy({ $0.verdict == nil }) else { return nil }
        return "no fault has reached the program: give it more work, or select other test cases"
    }

    // MARK: Baselines

    /// Returns the test cases of a report in JSON.
    package static func baseline(parsing json: [UInt8]) throws(FakeConsulError) -> [JSONValue] {
        let found = JSONValue.reading(json)?["test_cases"]?.elements ?? []
        guard !found.isEmpty else { throw FakeConsulError("not an exam report in JSON", field: "-baseline") }
        return found
    }

    /// Returns a test case's verdict. With a baseline, it only fails if a rule does worse, or if it no longer applies.
    func verdict(of entry: Entry) -> Verdict? {
        guard let baseline else { return entry.verdict }

        let old = baseline.first { $0.text("name") == entry.name } ?? .null
        guard entry.verdict != nil else {
            let hasApplied = ["passed", "failed"].contains(old.text("verdict")) && !entry.hasRun
            return hasApplied ? .failed("no longer applies, because " + entry.message) : nil
        }

        // The test cases that show a finding depend on which of them have shared a start.
        // A finding that used to need a fault, and now occurs without one, is a regression.
        let comparable = entry.name == TestCase.noFaultsName && old != .null ? [old] : baseline
        let known = comparable.flatMap { $0.list("findings") }
        let new = entry.findings.filter { finding in
            let accepted = [finding.severity.rawValue, RuleFinding.Severity.violation.rawValue]
            return finding.severity != .notChecked
                && !known.contains {
                    $0.text("rule") == finding.rule.name && accepted.contains($0.text("severity"))
                }
        }
        let hasGap = entry.skipReason == nil && !entry.evidence.isPass
        let isWorse = new.contains { $0.severity == .violation || !hasGap && old != .null }
        return Verdict(
            violation: isWorse ? new.map(\.rule.name).unique.joined(separator: ", ") : nil,
            gaps: hasGap ? [entry.evidence.reason] : [],
            evidence: Verdict.Evidence(1, "test case", detail: "no regressions"),
            otherwise: entry.message
        )
    }
}
