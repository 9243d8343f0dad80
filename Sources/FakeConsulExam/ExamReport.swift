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
        /// The violations that no rerun has confirmed. `findings` has them as warnings.
        var unconfirmed: [RuleFinding] = []
        /// The result of each fault and change.
        var steps: [ScheduleEvidence.Entry] = []
        var measurements: [Measurement] = []
        var hasRun = false
        /// True if one of its runs had a fault, and not only changes of the data.
        var hasFaults = false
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

        /// True if it is skipped although it applies, because its fault or its changes have not reached the program.
        var hasMissed: Bool {
            verdict == nil && hasRun && !evidence.isPass && !isImpossible
        }

        /// The only rule that its test case is about, if the run could not check that.
        var uncheckedRule: ClientRule? {
            findings.first { $0.severity == .notChecked && $0.rule == TestCase.named(name)?.rule }?.rule
        }

        private var isImpossible: Bool {
            steps.contains { $0.delivery == .impossible } && !steps.contains { $0.delivery == .notReceived }
        }

        var message: String { verdict?.reason ?? skipReason ?? "" }

        mutating func add(_ run: ExamRun.Result, of schedule: RunSchedule, repeatedBy command: String) {
            let outcome = run.outcome
            // A run of the search has no target that it must judge.
            let optional: [ClientRule] =
                name == TestCase.searchName ? [.missesUpdates, .callsDeadInstances, .stopsCalling] : []
            let warnings = outcome.warnings.filter { $0.severity != .notChecked || !optional.contains($0.rule) }
            for finding in outcome.violations + warnings {
                let same = findings.filter { $0.rule == finding.rule && $0.severity == finding.severity }.map(\.message)
                if same.count < (finding.rule == .lacksAPermission ? Self.maxPermissions : 1),
                    !same.contains(finding.message)
                {
                    findings.append(finding)
                }
            }
            for rule in violatedRules where causes[rule] == nil {
                let (lines, schedule) = outcome.cause(of: rule)
                causes[rule] = Cause(lines: lines, schedule: schedule, examCommand: command)
            }
            measurements = Measurement.worst(of: measurements + run.measurements)
            hasRun = true
            hasFaults = hasFaults || outcome.faults.schedule.faults?.isEmpty != true
            if !outcome.gaps.isEmpty, inconclusiveRun == nil {
                inconclusiveRun = outcome.faults.schedule.assignment + " " + command
            }
            guard name != TestCase.searchName else { return }

            (history, states, steps) = (outcome.history, run.states, run.entries)
            let lack = TestCase.named(name) == nil ? nil : run.lackOfEvidence(for: schedule)
            setEvidence(
                lack.map(Verdict.inconclusive) ?? outcome.evidence,
                gap: outcome.gaps.isEmpty ? nil : outcome.gaps.unique.joined(separator: "; ")
            )
            if evidence.isPass, let rule = uncheckedRule {
                skipReason = "its rule \(GoQuote.quote(rule.name)) was not checked"
            }
        }

        /// Replaces the first example of a violation with the shrunk one, whose message can differ.
        mutating func adopt(_ shrunk: SeedSearch.Finding, repeatedBy command: String) {
            let new = shrunk.violation
            causes[new.rule] = Cause(lines: shrunk.lines, schedule: shrunk.schedule, examCommand: command)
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

        /// Turns the unconfirmed violations into warnings. The result is inconclusive.
        mutating func discardViolations(exceptOf confirmed: Set<ClientRule>, because reason: String) {
            unconfirmed = findings.filter { $0.severity == .violation && !confirmed.contains($0.rule) }
            guard let first = unconfirmed.first else { return }

            findings = findings.map { confirmed.contains($0.rule) ? $0 : $0.asWarning }
            inconclusiveRun = causes[first.rule]?.command
            setEvidence(evidence, gap: reason)
        }
    }

    /// The events that led to a violation.
    struct Cause: Equatable, Sendable {
        /// The faults and the timeline.
        var lines: [String]
        let schedule: RunSchedule
        let examCommand: String

        /// The shell command that reproduces the run.
        var command: String { schedule.assignment + " " + examCommand }

        /// True if Consul and the instances are healthy, so that only the data can explain the violation.
        var isInData: Bool {
            let faults = schedule.faults?.map(\.injection.fault) ?? []
            return !faults.isEmpty
                && faults.allSatisfy { fault in
                    guard case .untidy(let variation, _) = fault else { return false }
                    return variation != .failedNode && variation != .serviceMaintenance
                }
        }
    }

    /// The time that the program has taken for something that a rule requires.
    struct Measurement: Sendable {
        let rule: ClientRule
        let time: Duration
        let message: String

        var sentence: String { "The program \(message)." }
        var advice: String { "To set a limit, add -limit \(GoQuote.quote(rule.name + "=DURATION"))" }

        /// Returns one for each rule.
        static func worst(of all: [Self]) -> [Self] {
            ClientRule.all.compactMap { rule in
                let own = all.filter { $0.rule == rule }.sorted { ($0.time, $0.message) < ($1.time, $1.message) }
                return rule == .forgetsState ? own.first : own.last
            }
        }
    }

    /// The program, as on a command line.
    let program: String
    /// The secrets that no format may show.
    var secrets: SecretFilter = .ofEnvironment
    var calibration = Calibration.Result(problem: interruption)
    package internal(set) var testCases: [Entry] = []
    var duration = Duration.zero
    /// The limitations of the runs, which don't change the verdict.
    package var notes: [String] = []
    /// True if the JUnit report lists inconclusive test cases as skipped, and not as errors.
    package var allowsInconclusive = false
    /// The test cases of an earlier report, whose findings are accepted.
    package var baseline: [JSONValue]?
    /// The violations that an interrupted exam has seen, including those of unfinished runs.
    var suspected: [RuleFinding] = []
    /// The scenario of each bug, with `-save`.
    var scenarios: [Finding.ID: ScenarioSaver.Outcome] = [:]
    private(set) var isOfCopy = false
    private(set) var raftMultipliers: [Int] = []

    static let interruption = "the exam was interrupted: give it more time, or select test cases with -only"
    static let lackOfRepetition =
        "a violation did not repeat: keep the program's files in $TMPDIR, or repeat the run to look for a race"

    mutating func describeCluster(_ state: ClusterInspector) {
        isOfCopy = state.copy != nil
        raftMultipliers = [state.raftMultiplier]
    }

    /// No fault is to blame for something that also happens without one.
    mutating func discardViolationsThatNeedNoFault() {
        let known = testCases.first { $0.name == TestCase.noFaultsName }?.violatedRules ?? []
        for (index, entry) in testCases.enumerated() where entry.name != TestCase.noFaultsName {
            guard entry.violatedRules.contains(where: known.contains) else { continue }

            testCases[index].findings.removeAll { known.contains($0.rule) }
            testCases[index].skipReason = "the program fails in the same way without faults"
        }
    }

    /// True if the program, the setup command or the state command fails without any fault.
    package var couldNotRun: Bool { calibration.usage == nil && calibration.isError }

    /// The violations, followed by the warnings.
    var findings: [Finding] { allFindings.filter { $0.severity != .notChecked } }
    /// The violations, the worst first.
    var bugs: [Finding] { allFindings.filter { $0.severity == .violation }.sorted { $0.rank < $1.rank } }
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
                // The data and an outage can violate the same rule through different bugs.
                let isInData = { (entry: Entry) in severity == .violation && entry.causes[rule]?.isInData == true }
                for group in [entries.filter { !isInData($0) }, entries.filter(isInData)] {
                    guard let example = group.first, let finding = example.findings.first(where: isThis) else {
                        continue
                    }

                    let names = example.name == TestCase.noFaultsName ? [example.name] : group.map(\.name)
                    all.append(
                        Finding(
                            rule: rule,
                            severity: severity,
                            message: finding.message,
                            testCases: names,
                            cause: example.causes[rule]
                        )
                    )
                }
            }
        }
        return Finding.mergingSymptoms(in: all)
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
        let names = abbreviated(bugs.map(\.rule.name).unique, to: 3, name: \.self)
        let summary = "\(counted(testCases.count, "test case")), \(detail)"
        let headline = counted(bugs.count, "bug") + (names.isEmpty ? "" : " (\(names))")
        return Verdict(
            violation: failed > 0 ? "\(headline); \(summary)" : nil,
            gaps: [passed < verdicts.count ? summary : lackOfEffect, calibration.model.gap].compactMap { $0 },
            evidence: passed > 0 ? Verdict.Evidence(testCases.count, "test case", detail: detail + limit) : nil,
            otherwise: "no test case applies to the program, or could check its rule: select others"
        )
    }

    private var lackOfEffect: String? {
        let withFaults = testCases.filter(\.hasFaults)
        guard !withFaults.isEmpty, withFaults.allSatisfy({ $0.verdict == nil && !$0.evidence.isPass }) else {
            return nil
        }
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
                        && (finding.subject.isEmpty || ["", finding.subject].contains($0.text("subject")))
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
