// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of a scenario with different values of some fields.
package struct ScenarioComparison: Sendable {
    /// True to report inconclusive rows to JUnit as skipped, and not as errors.
    package var allowsInconclusive = false

    private let title: String
    /// The fields that differ.
    private let names: [String]
    /// The measured quantities.
    private let columns: [(title: String, unit: Unit)]
    private var titles: [String] { columns.map(\.title) }

    private enum Unit {
        case percent, milliseconds, count
        /// Milliseconds that are shown exactly.
        case latency
    }

    private let rows: [(values: [String], runs: [RunMetrics])]
    /// The JSON report of each row's worst run.
    private let reports: [String]

    private struct Report: Sendable {
        /// A failure comes before an inconclusive run, and that before a pass. Among equals, the lowest seed is first.
        let rank: (verdict: Int, seed: UInt64)
        let json: String

        init(worseOf run: ScenarioRun, _ other: Report?) {
            let own = ([!run.verdict.isFailure, run.verdict.isPass].count { $0 }, run.seed)
            let kept = other.flatMap { $0.rank < own ? $0 : nil }
            rank = kept?.rank ?? own
            json = kept?.json ?? run.json
        }
    }

    private struct Measurement: Sendable, Comparable {
        let value: Double
        /// True if the measurement stopped at a limit or at the end of the run, so that the true value is higher.
        var isLowerBound = false

        static func < (a: Self, b: Self) -> Bool {
            a.value == b.value ? !a.isLowerBound && b.isLowerBound : a.value < b.value
        }
    }

    /// The metrics of one run.
    private struct RunMetrics: Sendable {
        /// A number for each column.
        let numbers: [Measurement]
        let raftMultiplier: Int?
        let verdict: Verdict
        let lacksData: Bool
        /// The seed and the reason, because many failures of programs have no column.
        var failureOfPrograms: String?
        /// True if it could not run. Reports count that as a failure, so that it can't be allowed as inconclusive.
        var isAborted = false

        init(interruptedWith columnCount: Int) {
            numbers = Array(repeating: Measurement(value: 0, isLowerBound: true), count: columnCount)
            raftMultiplier = nil
            verdict = .inconclusive(ScenarioRunner.interruption)
            lacksData = true
        }

        /// `timed` and `measured` are the indexes of the expectations whose times and values have a column.
        init(_ run: ScenarioRun, timed: [Int], measured: [(number: Int, unit: Unit)]) {
            let loadStats = run.scenario.loads.indices.map { load in
                var stats = RequestStats(.outage(includesWaits: false))
                stats.read(run.requests, of: load..<load + 1)
                return stats
            }

            // Blocking queries get no response for minutes, even in a healthy cluster.
            let outages = zip(run.scenario.loads, loadStats)
                .filter { !$0.0.clients.usesBlockingQueries }
                .map { _, stats in
                    let outage = Double(stats.outage(at: run.duration).milliseconds)
                    return Measurement(value: outage, isLowerBound: stats.isOutageOngoing(at: run.duration))
                }

            let waits = timed.map { number in
                let check = run.checks[number]
                return Measurement(value: Double(check.longest.milliseconds), isLowerBound: check.isLowerBound)
            }

            let errorRates = loadStats.map { Measurement(value: $0.errorPercentage) }
            let outage = run.scenario.hasOutageColumn ? [outages.max() ?? Measurement(value: 0)] : []
            let values = measured.map { number, unit in
                Measurement(value: (run.checks[number].number ?? 0) / (unit == .latency ? 1e6 : 1))
            }
            numbers = errorRates + outage + waits + values + [Measurement(value: Double(run.consulRequestCount))]
            raftMultiplier = run.raftMultiplier
            lacksData = run.lacksData
            failureOfPrograms = run.code == nil ? nil : run.failures.first.map { "seed \(run.seed): " + $0 }
            isAborted = run.isAborted && run.verdict.reason != ScenarioRunner.interruption
            verdict = isAborted ? .failed(run.verdict.reason) : run.verdict
        }
    }

    /// Returns the number of runs in a comparison, or throws if there are too many.
    package static func runCount(_ variations: [Variation], seeds: ClosedRange<UInt64>) throws(FakeConsulError) -> Int {
        let count =
            variations.reduce(1.0) { $0 * Double($1.values.count) } * (Double(seeds.upperBound - seeds.lowerBound) + 1)
        guard count <= maxRuns else {
            throw FakeConsulError(
                "too many runs: \(Int(exactly: count.rounded()) ?? .max); the maximum is \(Int(maxRuns))"
            )
        }

        return Int(count)
    }

    /// How the runs of a comparison are performed.
    package enum Execution {
        case parallel(ScenarioRunner)
        /// One at a time, beside a command. The closure returns nil after an interrupt.
        case withCommand((Scenario, RunSettings) -> ScenarioRun?)

        fileprivate var hasCommand: Bool {
            if case .withCommand = self { true } else { false }
        }
    }

    /// Runs a scenario with each combination of the values, and with each seed.
    ///
    /// - Parameters:
    ///   - keepsReports: true to keep the data for `html`.
    ///   - progress: called after each parallel run with the number of completed runs.
    package init(
        _ scenario: Scenario,
        _ variations: [Variation],
        seeds: ClosedRange<UInt64>,
        _ execution: Execution = .parallel(ScenarioRunner()),
        keepsReports: Bool = false,
        progress: @escaping @Sendable (Int) -> Void
    ) throws(FakeConsulError) {
        _ = try Self.runCount(variations, seeds: seeds)
        names = variations.map(\.name)
        let timed = scenario.expectations.enumerated().compactMap { number, expectation in
            if case .that(let text, within: _?) = expectation.assertion {
                (number: number, text: text)
            } else {
                nil
            }
        }

        let times = (scenario.hasOutageColumn ? ["outage"] : []) + timed.map { "until " + $0.text }
        let measured = try Self.measuresOfPrograms(in: scenario)
        var columns = scenario.loads.map { (title: $0.name + " failed", unit: Unit.percent) }
        columns += times.map { ($0, .milliseconds) }
        columns += measured.map { ($0.title, $0.unit) }
        self.columns = columns + [("requests to Consul", .count)]
        title = scenario.source.name

        let combinations = variations.reduce([[String]]([[]])) { all, next in
            all.flatMap { values in next.values.map { values + [$0] } }
        }
        var scenarios: [Scenario] = []

        for values in combinations {
            let file = zip(variations, values).reduce(scenario.json) { $1.0.applied($1.1, to: $0) }
            var varied = try Scenario(file, at: "")
            try varied.check(hasCommand: execution.hasCommand)
            varied.source = scenario.source
            varied.source.variedFields = zip(variations, values).map { "\($0.name)=\($1)" }
            scenarios.append(varied)
        }

        let jobs = scenarios.enumerated().flatMap { row, scenario in
            seeds.map { (row, scenario, RunSettings(seed: $0)) }
        }
        let columnCount = self.columns.count
        let worst = Locked([Report?](repeating: nil, count: scenarios.count))
        let measure = { @Sendable (run: ScenarioRun?, row: Int) -> RunMetrics in
            guard let run else { return RunMetrics(interruptedWith: columnCount) }

            if keepsReports {
                worst { $0[row] = Report(worseOf: run, $0[row]) }
            }
            return RunMetrics(run, timed: timed.map(\.number), measured: measured.map { ($0.number, $0.unit) })
        }

        let runs: [RunMetrics]
        switch execution {
        case .withCommand(let execute):
            runs = jobs.map { row, scenario, settings in measure(execute(scenario, settings), row) }
        case .parallel(let runner):
            let memory = scenarios.map(\.minimumMemory).max() ?? 0
            runs = try Parallel.map(jobs, bytesEach: memory, progress: progress) { job throws(FakeConsulError) in
                let (row, scenario, settings) = job
                return measure(runner.isCancelled() ? nil : try runner.run(scenario, settings), row)
            }
        }

        reports = worst { $0.compactMap { $0?.json } }
        let runsPerRow = seeds.count
        rows = combinations.enumerated().map { ($1, Array(runs[$0 * runsPerRow..<($0 + 1) * runsPerRow])) }
    }

    /// Returns the expectations on the total of a probe or a program.
    private static func measuresOfPrograms(
        in scenario: Scenario
    ) throws(FakeConsulError) -> [(number: Int, title: String, unit: Unit)] {
        try scenario.resolvedForAnyRun().expectations.enumerated().compactMap { number, expectation in
            guard let condition = expectation?.condition, case .end? = expectation?.mode, condition.isAboutPrograms,
                condition.isCumulative
            else { return nil }

            let units: [Threshold.Unit: Unit] = [.percent: .percent, .duration: .latency]
            return (number, scenario.expectations[number].text, units[condition.unit] ?? .count)
        }
    }

    private static let maxRuns = 100_000.0

    /// The `raft_multiplier` of the runs, such as `raft_multiplier 5`.
    package var timing: String { ScenarioRun.timing(rows.flatMap { $0.runs.compactMap(\.raftMultiplier) }) }

    /// The results as a table, with a line for each combination of values.
    package var table: [[String]] {
        [names + titles + [""]]
            + rows.map { values, runs in
                let cells = titles.indices.map { number in
                    let (median, worst) = Self.summarize(runs, number)
                    return runs.count == 1 ? text(median, number) : "\(text(median, number)) (\(text(worst, number)))"
                }

                let verdict = Self.verdict(of: runs)
                let share =
                    "\(verdict.label): \(runs.count(where: \.verdict.isPass)) of \(runs.count) passed"
                    + (runs.lazy.compactMap(\.failureOfPrograms).first.map { "; " + $0 } ?? "")
                let single = verdict.isPass ? verdict.label : verdict.description
                let error = runs.first(where: \.isAborted).map { "ERROR: " + $0.verdict.reason }
                return values + cells + [error ?? (runs.count > 1 ? share : single)]
            }
    }

    /// The worst verdict of any combination.
    package var verdict: Verdict { Verdict(combining: rows.map { Self.verdict(of: $0.runs) }) }

    /// The command's exit status. An error takes precedence over the verdict.
    package var exitStatus: Int32 {
        rows.contains { $0.runs.contains(where: \.isAborted) }
            ? 1 : verdict.exitStatus(allowingInconclusive: allowsInconclusive)
    }

    private static func verdict(of runs: [RunMetrics]) -> Verdict {
        if let failure = runs.first(where: \.verdict.isFailure) {
            return failure.verdict
        }

        guard runs.count > 1 else { return runs[0].verdict }

        var tally = RunTally()
        for run in runs {
            tally.record(run.verdict, lacksData: run.lacksData)
        }
        return tally.verdict
    }

    private static func summarize(
        _ runs: [RunMetrics],
        _ number: Int
    ) -> (median: Measurement, worst: Measurement) {
        let sorted = runs.map { $0.numbers[number] }.sorted()
        return (sorted[sorted.count / 2], sorted[sorted.count - 1])
    }

    private func text(_ measured: Measurement, _ number: Int) -> String {
        switch columns[number].unit {
        case .count:
            "\(Int(measured.value))"
        case .milliseconds:
            (measured.isLowerBound ? "> " : "") + ScenarioRun.time(.milliseconds(Int(measured.value)))
        case .latency:
            GoDuration.format(.milliseconds(Int(measured.value)))
        case .percent:
            measured.value.short + "%"
        }
    }

    /// An HTML report with the worst run of each combination.
    package var html: String { HTMLReport.html("report.html", json: "[" + reports.joined(separator: ",") + "]") }

    /// The results in the JUnit XML format, with a test case for each combination.
    package var junit: String {
        let checks = rows.map { values, runs in
            JUnit.Check(zip(names, values).map { "\($0)=\($1)" }.joined(separator: " "), Self.verdict(of: runs))
        }
        return JUnit.xml(title, raftMultipliers: [], allowsInconclusive: allowsInconclusive, checks)
    }

    /// The results as JSON. Ratios are in percent, and times in milliseconds. `cut_off` lists the columns whose numbers
    /// are only lower bounds.
    package var json: String {
        let rows = rows.map { values, runs -> JSONValue in
            let summaries = titles.indices.map { Self.summarize(runs, $0) }
            let numbers = { (numbers: [Measurement]) in
                JSONValue.object(zip(titles, numbers).map { ($0, .number($1.value.short)) })
            }
            let cutOff = zip(titles, summaries).filter { $1.median.isLowerBound || $1.worst.isLowerBound }.map(\.0)
            return [
                "values": .object(zip(names, values).map { ($0, .string($1)) }),
                "runs": .number(runs.count),
                "passed": .number(runs.count(where: \.verdict.isPass)),
                "verdict": .string(Self.verdict(of: runs).name),
                "reason": .string(Self.verdict(of: runs).reason),
                "median": numbers(summaries.map(\.median)),
                "worst": numbers(summaries.map(\.worst)),
                "cut_off": .array(cutOff.map(JSONValue.string)),
                "raft_multiplier": runs[0].raftMultiplier.map { .number($0) } ?? .null,
            ]
        }

        return JSONValue.array(rows).compact
    }
}

extension Scenario {
    /// The column is about the simulated clients.
    fileprivate var hasOutageColumn: Bool { !declaresPrograms || !loads.isEmpty }
}
