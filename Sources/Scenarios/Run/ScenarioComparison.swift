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

    private let rows: [(values: [String], runs: [Figures])]

    private struct Measurement: Sendable, Comparable {
        let value: Double
        /// True if the measurement stopped at a limit or at the end of the run, so that the true value is higher.
        var isCutOff = false

        static func < (a: Self, b: Self) -> Bool {
            a.value == b.value ? !a.isCutOff && b.isCutOff : a.value < b.value
        }
    }

    /// The metrics of one run.
    private struct Figures: Sendable {
        /// A number for each column.
        let numbers: [Measurement]
        let raftMultiplier: Int
        /// The first failure; nil if the run passed.
        let complaint: String?

        /// - Parameter timed: the indexes of the expectations that have a column.
        init(_ run: ScenarioRun, awaited: [Int]) {
            let tallies = run.scenario.loads.indices.map { load in
                var tally = Tally(from: 0)
                tally.read(run.requests, of: load)
                return tally
            }

            // Blocking queries get no response for minutes, even in a healthy cluster.
            let outages = zip(run.scenario.loads, tallies)
                .filter { !$0.0.clients.block }
                .map { _, tally in
                    let outage = Double(tally.outage(at: run.lasted).milliseconds)
                    return Measurement(value: outage, isCutOff: tally.isOutageCutOff(at: run.lasted))
                }

            let waits = awaited.map { number in
                let check = run.checks[number]
                return Measurement(value: Double(check.longest.milliseconds), isCutOff: check.isCutOff)
            }

            let shares = tallies.map {
                Measurement(value: 100 * Double($0.errors) / Double(max(1, $0.answers)))
            }
            let outage = outages.max() ?? Measurement(value: 0)
            numbers = shares + [outage] + waits + [Measurement(value: Double(run.questions))]
            raftMultiplier = run.raftMultiplier
            complaint = run.holds ? nil : run.failures.first ?? run.outcome.rawValue
        }
    }

    /// Runs a scenario with each combination of the values, and with each seed, on all cores.
    ///
    /// - Parameter progress: called periodically with the fraction of completed runs.
    package init(
        _ scenario: Scenario,
        _ variations: [Variation],
        seeds: ClosedRange<UInt64>,
        progress: (Double) -> Void
    ) throws(SettingError) {
        let count =
            variations.reduce(1.0) { $0 * Double($1.values.count) } * (Double(seeds.upperBound - seeds.lowerBound) + 1)
        guard count <= Self.mostRuns else {
            throw SettingError(
                "these are \(Int(exactly: count.rounded()) ?? .max) runs; the most are \(Int(Self.mostRuns))"
            )
        }

        names = variations.map(\.name)
        let awaited = scenario.expectations.enumerated().compactMap { number, expectation in
            if case .that(let text, within: _?) = expectation.claim {
                (number: number, text: text)
            } else {
                nil
            }
        }

        let times = ["outage"] + awaited.map { "until " + $0.text }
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

        let jobs = scenarios.flatMap { scenario in seeds.map { (scenario, $0) } }
        let memory = scenarios.map(\.leastMemory).max() ?? 0
        var runs: [Figures] = []
        while runs.count < jobs.count {
            progress(Double(runs.count) / Double(jobs.count))
            let batch = Array(jobs[runs.count..<min(jobs.count, runs.count + Self.batch)])
            let results = Threads.map(batch, bytesEach: memory) { scenario, seed in
                Result { () throws(SettingError) in
                    Figures(try scenario.run(seed: seed), awaited: awaited.map(\.number))
                }
            }

            for result in results {
                runs.append(try result.get())
            }
        }

        let each = seeds.count
        rows = combinations.enumerated().map { ($1, Array(runs[$0 * each..<($0 + 1) * each])) }
    }

    private static let mostRuns = 100_000.0
    private static let batch = 64

    /// The `raft_multiplier` of the runs, such as `raft_multiplier 5`.
    package var timing: String { ScenarioRun.timing(rows.flatMap { $0.runs.map(\.raftMultiplier) }) }

    /// The results as a table, with a line for each combination of values.
    package var table: [[String]] {
        [names + titles + [""]]
            + rows.map { values, runs in
                let cells = titles.indices.map { number in
                    let (median, worst) = Self.sum(runs, number)
                    return runs.count == 1 ? text(median, number) : "\(text(median, number)) (\(text(worst, number)))"
                }

                let held = runs.count { $0.complaint == nil }
                let result = runs.count == 1 ? runs[0].complaint ?? "held" : "\(held) of \(runs.count) held"
                return values + cells + [result]
            }
    }

    private static func sum(
        _ runs: [Figures],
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
            (measured.isCutOff ? "> " : "") + ScenarioRun.time(.milliseconds(Int(measured.value)))
        case .percent:
            measured.value.short + "%"
        }
    }

    /// The results as JSON. Ratios are in percent, and times in milliseconds. `cut_off` lists the columns whose numbers
    /// are only lower bounds.
    package var json: String {
        let rows = rows.map { values, runs -> JSONValue in
            let sums = titles.indices.map { Self.sum(runs, $0) }
            let numbers = { (numbers: [Measurement]) in
                JSONValue.object(zip(titles, numbers).map { ($0, .number($1.value.short)) })
            }
            let cutOff = zip(titles, sums).filter { $1.median.isCutOff || $1.worst.isCutOff }.map(\.0)
            return [
                "values": .object(zip(names, values).map { ($0, .string($1)) }),
                "runs": .number(runs.count),
                "held": .number(runs.count { $0.complaint == nil }),
                "median": numbers(sums.map(\.median)),
                "worst": numbers(sums.map(\.worst)),
                "cut_off": .array(cutOff.map(JSONValue.string)),
                "raft_multiplier": .number(runs[0].raftMultiplier),
            ]
        }

        return JSONValue.array(rows).compact
    }
}
