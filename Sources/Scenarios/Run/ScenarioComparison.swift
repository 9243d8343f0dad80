// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of a scenario with different values of some fields.
package struct ScenarioComparison: Sendable {
    /// The fields that differ.
    private let names: [String]
    /// The measured quantities.
    private let columns: [(title: String, unit: Unit)]
    private var titles: [String] { columns.map(\.title) }

    private enum Unit {
        case percent, milliseconds, count
    }

    private let rows: [(values: [String], runs: [RunMetrics])]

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
        let raftMultiplier: Int
        let verdict: Verdict
        let lacksData: Bool

        /// - Parameter timed: the indexes of the expectations that have a column.
        init(_ run: ScenarioRun, timed: [Int]) {
            let loadStats = run.scenario.loads.indices.map { load in
                var stats = RequestStats(from: 0)
                stats.read(run.requests, of: load)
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

            let errorRates = loadStats.map {
                Measurement(value: 100 * Double($0.errors) / Double(max(1, $0.responses)))
            }
            let outage = outages.max() ?? Measurement(value: 0)
            numbers = errorRates + [outage] + waits + [Measurement(value: Double(run.consulRequestCount))]
            raftMultiplier = run.raftMultiplier
            lacksData = run.lacksData
            verdict = run.isAborted ? .failed(run.verdict.reason) : run.verdict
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

    /// Runs a scenario with each combination of the values, and with each seed, on all cores.
    ///
    /// - Parameter progress: called after each run with the number of completed runs.
    package init(
        _ scenario: Scenario,
        _ variations: [Variation],
        seeds: ClosedRange<UInt64>,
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

        let times = ["outage"] + timed.map { "until " + $0.text }
        columns =
            scenario.loads.map { ($0.name + " failed", Unit.percent) } + times.map { ($0, Unit.milliseconds) } + [
                ("requests to Consul", Unit.count)
            ]

        let combinations = variations.reduce([[String]]([[]])) { all, next in
            all.flatMap { values in next.values.map { values + [$0] } }
        }
        var scenarios: [Scenario] = []

        for values in combinations {
            let file = zip(variations, values).reduce(scenario.json) { $1.0.applied($1.1, to: $0) }
            scenarios.append(try Scenario(file, at: ""))
            try scenarios.last?.check()
        }

        let jobs = scenarios.flatMap { scenario in seeds.map { (scenario: scenario, seed: $0) } }
        let memory = scenarios.map(\.minimumMemory).max() ?? 0
        let runs = try Parallel.map(jobs, bytesEach: memory, progress: progress) { job throws(FakeConsulError) in
            RunMetrics(try job.scenario.run(seed: job.seed), timed: timed.map(\.number))
        }

        let runsPerRow = seeds.count
        rows = combinations.enumerated().map { ($1, Array(runs[$0 * runsPerRow..<($0 + 1) * runsPerRow])) }
    }

    private static let maxRuns = 100_000.0

    /// The `raft_multiplier` of the runs, such as `raft_multiplier 5`.
    package var timing: String { ScenarioRun.timing(rows.flatMap { $0.runs.map(\.raftMultiplier) }) }

    /// The results as a table, with a line for each combination of values.
    package var table: [[String]] {
        [names + titles + [""]]
            + rows.map { values, runs in
                let cells = titles.indices.map { number in
                    let (median, worst) = Self.summarize(runs, number)
                    return runs.count == 1 ? text(median, number) : "\(text(median, number)) (\(text(worst, number)))"
                }

                let verdict = Self.verdict(of: runs)
                let share = "\(verdict.label): \(runs.count(where: \.verdict.isPass)) of \(runs.count) passed"
                let single = verdict.isPass ? verdict.label : verdict.description
                let result = runs.count > 1 ? share : single
                return values + cells + [result]
            }
    }

    /// The worst verdict of any combination.
    package var verdict: Verdict { Verdict(combining: rows.map { Self.verdict(of: $0.runs) }) }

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
        case .percent:
            measured.value.short + "%"
        }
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
                "raft_multiplier": .number(runs[0].raftMultiplier),
            ]
        }

        return JSONValue.array(rows).compact
    }
}
