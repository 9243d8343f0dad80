// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The firing times of each alert in a rule file, across all runs.
struct AlertReport: Sendable {
    /// An alert in one scenario, over all seeds. Times count from the first step of the run.
    struct Summary: Sendable {
        let scenario: String
        let runs: Int
        /// The seeds with which the alert does not fire after the first step.
        let silentSeeds: [UInt64]
        /// The earliest and latest time at which the alert first fires; nil if it never does, or already did.
        let firesAfter: ClosedRange<Duration>?
        /// The earliest and latest time at which the alert finally resolves; nil if it resolves in no run.
        let clearsAfter: ClosedRange<Duration>?
        /// The maximum number of times that the alert fires again after resolving.
        let flaps: Int
        /// True if it already fires before the first step.
        let firesEarly: Bool

        /// The number of runs in which the alert fires after the first step.
        var fired: Int { runs - silentSeeds.count }
    }

    struct Alert: Sendable {
        let rule: RuleFile.Rule
        let scenarios: [Summary]
        let verdict: Verdict
        /// What lint has found, unless the verdict already says it.
        let finding: String?
    }

    let test: AlertTest
    let alerts: [Alert]
    let runs: [AlertRun]
    var allowsInconclusive = false

    var verdict: Verdict {
        let skipped = test.others.isEmpty ? "" : ", \(test.others.count) skipped"
        let detail = counted(runs.count, "run") + skipped
        let ofAlerts = Verdict(summarizing: alerts.map { ($0.rule.name, $0.verdict) }, "alert", detail: detail)
        let all = [ofAlerts] + scenarioProblems.map(\.verdict)
        return all.first(where: \.isFailure) ?? all.first { !$0.isPass } ?? ofAlerts
    }

    /// The user's scenarios that have not met their own expectations, each with its worst run.
    private var scenarioProblems: [(name: String, verdict: Verdict)] {
        runs.map(\.scenario).unique.compactMap { name in
            let problems = runs.filter { $0.scenario == name && $0.ownVerdict?.isPass == false }
            guard let run = problems.first(where: { $0.ownVerdict?.isFailure == true }) ?? problems.first,
                let verdict = run.ownVerdict
            else { return nil }

            let reason = "\(name), with seed \(run.seed): \(verdict.reason)"
            return (name, verdict.isFailure ? .failed(reason) : .inconclusive(reason))
        }
    }

    private var timing: String { ScenarioRun.timing(runs.map(\.raftMultiplier)) }
    private var mapping: [String] { runs.first?.coverage.mapping ?? [] }

    /// - Parameter controls: runs of scenarios without their steps.
    init(_ test: AlertTest, _ runs: [AlertRun], controls: [AlertRun]) {
        self.test = test
        self.runs = runs
        alerts = test.alerts.enumerated().map { number, alert in
            let judge = AlertJudge(alert: number, of: test, runs: runs, controls: controls)
            let verdict = judge.verdict
            let finding = alert.warning.flatMap { $0.isCertain || verdict.reason.contains($0.reason) ? nil : $0.text }
            return Alert(rule: alert.rule, scenarios: judge.summaries, verdict: verdict, finding: finding)
        }
    }
}

extension AlertReport.Summary {
    /// - Parameters:
    ///   - runs: the runs of one scenario.
    ///   - countsAfterEnd: false to ignore that the alert starts firing after the scenario has ended.
    init(of alert: Int, in runs: [AlertRun], countsAfterEnd: Bool) {
        scenario = runs.first?.scenario ?? ""
        self.runs = runs.count
        var starts: [Duration] = []
        var ends: [Duration] = []
        var silent: [UInt64] = []
        var flaps = 0

        for run in runs {
            let later = run.alerts[alert].firing.filter {
                $0.from >= run.start && (countsAfterEnd || $0.from < run.end)
            }
            guard let first = later.first, let last = later.last else {
                silent.append(run.seed)
                continue
            }

            if !run.alerts[alert].firing.contains(where: { $0.from < run.start && $0.to > run.start }) {
                starts.append(first.from - run.start)
            }
            if last.to < run.length {
                ends.append(last.to - run.start)
            }

            flaps = max(flaps, later.count - 1)
        }

        silentSeeds = silent
        firesEarly = runs.contains { $0.firesEarly(alert) }
        self.flaps = flaps
        firesAfter = starts.min().flatMap { least in starts.max().map { least...$0 } }
        clearsAfter = ends.min().flatMap { least in ends.max().map { least...$0 } }
    }
}

extension AlertTest {
    /// Runs scenarios with each seed, on all cores.
    ///
    /// - Parameter progress: called after each run with the number of completed runs.
    func run(
        _ scenarios: [Scenario],
        seeds: ClosedRange<UInt64>,
        progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) throws -> AlertReport {
        let jobs = (alerts.isEmpty ? [] : scenarios).flatMap { scenario in
            seeds.map { (scenario: scenario, seed: $0) }
        }
        let runs = try Parallel.map(jobs, progress: progress) { try run($0.scenario, seed: $0.seed) }

        // For each alert, repeat one run in which it fires without the faults, to see that they are the cause.
        let firing = alerts.indices.compactMap { alert in
            runs.firstIndex { !$0.alerts[alert].firing.isEmpty && !$0.firesEarly(alert) }
        }
        let controls = try Parallel.map(Set(firing).sorted(), progress: { _ in }) {
            try run(jobs[$0].scenario, seed: jobs[$0].seed, withoutFaultsFor: runs[$0].duration)
        }
        return AlertReport(self, runs, controls: controls)
    }
}

extension AlertReport: CustomStringConvertible {
    var description: String {
        var rows = [[verdict.description]]
        if alerts.contains(where: { $0.scenarios.contains { $0.firesAfter != nil } }) {
            rows.append(["", "FIRES AFTER", "CLEARS AFTER", ""])
        }

        for alert in alerts {
            rows.append([alert.rule.name])
            rows.append(["  \(alert.verdict)"])
            // The verdict already says what would be in a row for each scenario.
            let isEarly = alert.verdict.reason.hasPrefix(AlertJudge.earlyAlert)
            rows += alert.scenarios.compactMap { Self.row($0, mentionsEarly: !isEarly) }
            let early = alert.scenarios.filter { $0.firesAfter == nil && $0.firesEarly }

            if !early.isEmpty, !isEarly {
                let name = early.count == 1 ? early[0].scenario : "\(early.count) scenarios"
                rows.append(["  " + name, "-", "-", "fires before the fault"])
            }

            if let finding = alert.finding {
                rows.append(["  " + finding])
            }
        }

        rows += scenarioProblems.filter { $0.verdict.reason != verdict.reason }.map { [$0.verdict.description] }
        if test.options.outage != nil || runs.contains(where: \.isBuiltIn) {
            let scope = test.options.outage == nil ? " of built-in scenarios" : ""
            rows.append(["Shorter faults\(scope) were extended to \(Self.text(test.outage))."])
        }

        if let run = runs.first {
            let flag = test.options.scraping.otherJobs == nil ? "-prometheus" : "-target"
            rows.append(["Clusters ran with \(timing)."])
            rows.append(["Scraped in \(run.scenario) (correct this with \(flag)):"])
            rows += mapping.map { ["  " + $0] }
        }

        if !test.others.isEmpty {
            rows.append([
                "Skipped (no Consul metrics): " + test.others.joined(separator: ", ")
            ])
        }

        let width = max(24, rows.filter { $0.count > 1 }.map(\.[0].count).max() ?? 0)
        return
            rows
            .map { row in
                guard row.count > 1 else { return row[0] }
                let widths = [width, 13, 13, 0]
                let cells = zip(row, widths).map { pad($0, to: $1) }
                return String(cells.joined(separator: " ").reversed().drop { $0 == " " }.reversed())
            }
            .joined(separator: "\n")
    }

    private static func row(_ summary: Summary, mentionsEarly: Bool) -> [String]? {
        guard let after = summary.firesAfter else { return nil }

        var notes: [String] = []
        if summary.flaps > 0 {
            notes.append("flaps: fires \(summary.flaps + 1) times")
        }
        if summary.firesEarly, mentionsEarly {
            notes.append("also fires before the fault")
        }
        if let seed = summary.silentSeeds.first {
            notes.append("silent in \(summary.silentSeeds.count) of \(summary.runs) runs, e.g. with seed \(seed)")
        }

        let clears = summary.clearsAfter.map(text) ?? "still firing"
        return ["  " + summary.scenario, text(after), clears, notes.joined(separator: ", ")]
    }

    private static func text(_ range: ClosedRange<Duration>) -> String {
        let first = text(range.lowerBound)
        let last = text(range.upperBound)
        return first == last ? first : "\(first)-\(last)"
    }

    /// Formats a duration without trailing zero units: `5m`.
    static func text(_ duration: Duration) -> String {
        var text = GoDuration.format(.seconds((duration.milliseconds + 500) / 1_000))
        if text.hasSuffix("m0s") {
            text.removeLast(2)
        }
        if text.hasSuffix("h0m") {
            text.removeLast(2)
        }

        return text
    }
}

extension AlertReport {
    /// One test for each alert.
    var junit: String {
        let details = mapping.joined(separator: "\n")
        let verdicts = alerts.map { (name: $0.rule.name, verdict: $0.verdict) } + scenarioProblems
        let checks = verdicts.map { JUnit.Check($0.name, $0.verdict, details: details) }
        let skipped = test.others.map { JUnit.Check($0, nil, details: "uses no metric of Consul") }
        return JUnit.xml(
            test.file.name,
            raftMultipliers: runs.map(\.raftMultiplier),
            allowsInconclusive: allowsInconclusive,
            (checks.isEmpty ? [JUnit.Check("alerts", verdict)] : checks) + skipped
        )
    }

    var html: String { HTMLReport.html("alerts.html", json: value.compact) }

    var json: String { value.prettyJSON }

    private var value: JSONValue {
        [
            "verdict": .string(verdict.name),
            "reason": .string(verdict.reason),
            "file": .string(test.file.name),
            "scraped": .string(mapping.joined(separator: "\n")),
            "skipped": .array(test.others.map { .string($0) }),
            "timing": .string(timing),
            "alerts": .array(alerts.indices.map(alert)),
        ]
    }

    private func alert(_ number: Int) -> JSONValue {
        let alert = alerts[number]
        return [
            "alert": .string(alert.rule.name),
            "expression": .string(alert.rule.expression),
            "line": .number(alert.rule.line),
            "for": .seconds(alert.rule.forDuration),
            "verdict": .string(alert.verdict.name),
            "reason": .string(alert.verdict.reason),
            "finding": alert.finding.map { .string($0) } ?? .null,
            "threshold": alert.rule.comparison.map { .number("\($0.number)") } ?? .null,
            "scenarios": .array(
                alert.scenarios.map { summary in
                    let range = { (range: ClosedRange<Duration>?) -> JSONValue in
                        range.map { .array([.seconds($0.lowerBound), .seconds($0.upperBound)]) } ?? .null
                    }
                    return [
                        "scenario": .string(summary.scenario),
                        "runs": .number(summary.runs),
                        "fired": .number(summary.fired),
                        "fires_after": range(summary.firesAfter),
                        "clears_after": range(summary.clearsAfter),
                        "flaps": .number(summary.flaps),
                        "fires_before_fault": .bool(summary.firesEarly),
                        "silent_seeds": .array(summary.silentSeeds.map { .number("\($0)") }),
                        "run": exampleRun(of: summary).map { run(number, $0) } ?? .null,
                    ]
                }
            ),
        ]
    }

    /// Returns the first run of a scenario, or the first silent one if the alert fires only in some.
    private func exampleRun(of summary: Summary) -> AlertRun? {
        let seed = summary.fired > 0 ? summary.silentSeeds.first : nil
        return runs.first { $0.scenario == summary.scenario && (seed == nil || $0.seed == seed) }
    }

    private func run(_ alert: Int, _ run: AlertRun) -> JSONValue {
        let time = { (time: Duration) in JSONValue.seconds(time - run.start) }
        let spans = { (spans: [AlertHistory.Span]) in
            JSONValue.array(spans.map { .array([time($0.from), time($0.to)]) })
        }
        let history = run.alerts[alert]
        var members: [(name: String, value: JSONValue)] = [
            ("seed", .number("\(run.seed)")),
            ("from", time(.zero)),
            ("to", time(run.length)),
            ("steps", .array(run.steps.map { .array([time($0.at), .string($0.what)]) })),
            ("pending", spans(history.pending)),
            ("firing", spans(history.firing)),
        ]

        if test.options.keepsCurves {
            let curves = history.curves.map { curve -> JSONValue in
                let points = curve.points.map { JSONValue.array([time($0.at), .number("\($0.value)")]) }
                return ["labels": .string(curve.labels), "points": .array(points)]
            }

            members.append(("curves", .array(curves)))
            if history.isTruncated {
                members.append(("note", "some values are omitted"))
            }
        }

        return .object(members)
    }
}
