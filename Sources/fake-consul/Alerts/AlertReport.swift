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
        /// The earliest and latest time at which the alert first fires; nil if it never does.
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
        let warning: RuleLint.Warning?
        let scenarios: [Summary]
        /// The reason why the alert does not pass; nil if it does.
        let problem: String?
        /// For an alert that never fires, how close it came.
        let closest: String?
    }

    let test: AlertTest
    let alerts: [Alert]
    let runs: [AlertRun]

    /// True if each alert fires when it should, and does not fire before a fault.
    var passed: Bool { alerts.allSatisfy { $0.problem == nil } }

    private var timing: String { ScenarioRun.timing(runs.map(\.raftMultiplier)) }

    init(_ test: AlertTest, _ runs: [AlertRun], _ warnings: [RuleLint.Warning]) {
        self.test = test
        self.runs = runs
        var names: [String] = []
        for run in runs where names.last != run.scenario {
            names.append(run.scenario)
        }

        alerts = test.alerts.map(\.rule).enumerated().map { number, rule in
            let summaries = names.map { name in
                Summary(of: number, in: runs.filter { $0.scenario == name })
            }
            let warning = warnings.first {
                $0.line == rule.line && $0.rule == rule.name && $0.kind != .emptyLabel
            }

            // If the user accepts silent runs, only the runs count.
            let finding = warning.flatMap {
                $0.kind == .mayNotWork && test.options.requiredPercentage == 100 ? $0.text : nil
            }
            let isSilent = summaries.allSatisfy { $0.fired == 0 && !$0.firesEarly }
            return Alert(
                rule: rule,
                warning: warning,
                scenarios: summaries,
                problem: isSilent ? "never fires" : test.options.problem(in: summaries) ?? finding,
                closest: isSilent
                    ? Self.closest(
                        to: rule,
                        runs.map {
                            ($0.scenario, $0.alerts[number])
                        }
                    )
                    : nil
            )
        }
    }

    /// The problem of an alert that fires although nothing is wrong.
    static let earlyAlert = "fires before the fault, in a healthy cluster"

    /// Describes the scenario in which an alert came closest to firing.
    private static func closest(
        to rule: RuleFile.Rule,
        _ histories: [(scenario: String, alert: AlertHistory)]
    ) -> String? {
        let longest = histories.max { $0.alert.longestPending < $1.alert.longestPending }
        if let longest, longest.alert.longestPending > .zero {
            let time = "\(text(longest.alert.longestPending)) of \(text(rule.forDuration))"
            return "closest in \(longest.scenario), where it was pending for \(time)"
        }

        if case .call(let name, _) = rule.query.kind, name.hasPrefix("absent") {
            return "the series in \(name)(...) were present in all scenarios"
        }

        guard let comparison = rule.comparison else { return nil }

        let known = histories.compactMap { history in
            history.alert.values.map { (history.scenario, values: $0) }
        }
        guard let nearest = known.min(by: { comparison.distance(to: $0.values) < comparison.distance(to: $1.values) })
        else {
            return "\(comparison.value) never has a value"
        }

        let low = text(nearest.values.lowerBound)
        let high = text(nearest.values.upperBound)
        let values = low == high ? "always \(low)" : "from \(low) to \(high)"
        return "closest in \(nearest.0), where \(comparison.value) was \(values), "
            + "never \(comparison.sign) \(text(comparison.number))"
    }

    /// Formats a number with at most three decimals.
    private static func text(_ number: Double) -> String {
        guard number.magnitude < 1e15 else { return "\(number)" }
        let text = "\((number * 1_000).rounded() / 1_000)"
        return text.hasSuffix(".0") ? String(text.dropLast(2)) : text
    }
}

extension AlertTest.Options {
    /// Returns the reason why an alert that fires in some runs is unreliable; nil if it is reliable.
    fileprivate func problem(in scenarios: [AlertReport.Summary]) -> String? {
        let early = scenarios.count(where: \.firesEarly)
        if early == scenarios.count || checksEachScenario && early > 0 {
            return AlertReport.earlyAlert
        }

        let firing = scenarios.filter { $0.fired > 0 }
        let weak = firing.filter { $0.fired * 100 < $0.runs * requiredPercentage }
        guard let worst = weak.min(by: { $0.fired * $1.runs < $1.fired * $0.runs }),
            checksEachScenario || weak.count == firing.count
        else {
            return nil
        }

        return "fires in only \(worst.fired) of \(worst.runs) runs of \(worst.scenario)"
    }
}

extension AlertReport.Summary {
    /// - Parameter runs: the runs of one scenario.
    fileprivate init(of alert: Int, in runs: [AlertRun]) {
        scenario = runs.first?.scenario ?? ""
        self.runs = runs.count
        var starts: [Duration] = []
        var ends: [Duration] = []
        var silent: [UInt64] = []
        var flaps = 0
        var early = 0

        for run in runs {
            let spans = run.alerts[alert].firing
            if let first = spans.first, first.from < run.start {
                early += 1
            }

            let later = spans.filter { $0.from >= run.start }
            guard let first = later.first, let last = later.last else {
                silent.append(run.seed)
                continue
            }

            starts.append(first.from - run.start)
            if last.to < run.length {
                ends.append(last.to - run.start)
            }

            flaps = max(flaps, later.count - 1)
        }

        silentSeeds = silent
        firesEarly = early > 0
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
        let jobs = scenarios.flatMap { scenario in
            seeds.map { (scenario: scenario, seed: $0) }
        }
        let runs = try Parallel.map(jobs, progress: progress) { try run($0.scenario, seed: $0.seed) }
        return AlertReport(self, runs, RuleLint.check(file, options.scraping))
    }
}

extension AlertReport: CustomStringConvertible {
    var description: String {
        let head = ["", "FIRES AFTER", "CLEARS AFTER", ""]
        var rows: [[String]] = []
        for alert in alerts {
            rows.append([alert.rule.name])
            // The problem already says what would be in a row for each scenario.
            let isEarly = alert.problem == Self.earlyAlert
            rows += alert.scenarios.compactMap { Self.row($0, mentionsEarly: !isEarly) }
            let early = alert.scenarios.filter { $0.firesAfter == nil && $0.firesEarly }

            if !early.isEmpty, !isEarly {
                let name = early.count == 1 ? early[0].scenario : "\(early.count) scenarios"
                rows.append(["  " + name, "-", "-", "fires before the fault"])
            }

            if let problem = alert.problem {
                let reasons = [alert.closest, alert.warning?.reason].compactMap { $0 }
                rows.append([
                    "  " + ([problem] + reasons.filter { !problem.hasSuffix($0) }).joined(separator: ": ")
                ])
            } else if let warning = alert.warning, warning.kind == .mayNotWork {
                rows.append(["  " + warning.text])
            }
        }

        rows.append(["Clusters ran with \(timing)."])
        rows.append([test.options.scraping.description])

        if !test.others.isEmpty {
            rows.append([
                "Skipped (no Consul metrics): " + test.others.joined(separator: ", ")
            ])
        }

        let width = max(24, rows.filter { $0.count > 1 }.map(\.[0].count).max() ?? 0)
        return ([head] + rows)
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
    /// One test for each alert. It fails if the alert does not pass.
    var junit: String {
        JUnit.xml(
            test.file.name,
            raftMultipliers: runs.map(\.raftMultiplier),
            alerts.map { alert in
                let scraping = test.options.scraping.description
                let reasons = [alert.closest, alert.warning?.reason, scraping].compactMap { $0 }
                return (alert.rule.name, alert.problem.map { ($0, reasons.joined(separator: "\n")) }, nil)
            }
        )
    }

    var html: String { HTMLReport.html("alerts.html", value) }

    var json: String { value.prettyJSON }

    private var value: JSONValue {
        [
            "file": .string(test.file.name),
            "scraped": .string(test.options.scraping.description),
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
            "finding": alert.warning.map { .string($0.text) } ?? .null,
            "problem": alert.problem.map { .string($0) } ?? .null,
            "closest": alert.closest.map { .string($0) } ?? .null,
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
