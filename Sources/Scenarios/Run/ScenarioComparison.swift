// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of a scenario with different values of some fields.
package struct ScenarioComparison: Sendable {
    /// The fields that differ.
    private let names: [String]
    /// What is measured.
    private let columns: [(title: String, unit: Unit)]
    private var titles: [String] { columns.map(\.title) }
    private enum Unit { case percent, milliseconds, count }
    private let rows: [(values: [String], runs: [Figures])]

    /// The numbers of one run that people compare.
    private struct Figures: Sendable {
        /// A number for each column.
        let numbers: [Double]
        /// The first thing that broke; nil if everything held.
        let complaint: String?

        /// - Parameter awaited: the numbers of the expectations that have a column.
        init(_ run: ScenarioRun, awaited: [Int]) {
            let tallies = run.scenario.loads.indices.map { load in
                var tally = Tally(from: 0)
                tally.read(run.requests, of: load)
                return tally
            }
            // Blocking queries have no answer for minutes, even if all is well.
            let outages = zip(run.scenario.loads, tallies).map { $0.clients.block ? .zero : $1.outage(at: run.lasted) }
            let waits = awaited.map { run.checks[$0].longest }
            let shares = tallies.map { 100 * Double($0.errors) / Double(max(1, $0.answers)) }
            let times = ([outages.max() ?? .zero] + waits).map { Double($0.milliseconds) }
            numbers = shares + times + [Double(run.questions)]
            complaint = run.holds ? nil : run.failures.first ?? run.outcome.rawValue
        }
    }

    /// Runs a scenario with each combination of the values, and with each seed, on all cores.
    ///
    /// - Parameter progress: called now and then with the share of the runs that are over.
    package init(
        _ scenario: Scenario, _ variations: [Variation], seeds: ClosedRange<UInt64>, progress: (Double) -> Void
    ) throws(SettingError) {
        let count =
            variations.reduce(1.0) { $0 * Double($1.values.count) } * (Double(seeds.upperBound - seeds.lowerBound) + 1)
        guard count <= Self.mostRuns else {
            throw SettingError(
                "these are \(Int(exactly: count.rounded()) ?? .max) runs; the most are \(Int(Self.mostRuns))")
        }
        names = variations.map(\.name)
        let awaited = scenario.expectations.enumerated().compactMap { number, expectation in
            if case .that(let text, within: _?) = expectation.claim { (number: number, text: text) } else { nil }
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
            for result in results { runs.append(try result.get()) }
        }
        let each = seeds.count
        rows = combinations.enumerated().map { ($1, Array(runs[$0 * each..<($0 + 1) * each])) }
    }

    private static let mostRuns = 100_000.0
    private static let batch = 64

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

    private static func sum(_ runs: [Figures], _ number: Int) -> (median: Double, worst: Double) {
        let sorted = runs.map { $0.numbers[number] }.sorted()
        return (sorted[sorted.count / 2], sorted[sorted.count - 1])
    }

    private func text(_ value: Double, _ number: Int) -> String {
        switch columns[number].unit {
        case .count: "\(Int(value))"
        case .milliseconds: ScenarioRun.time(.milliseconds(Int(value)))
        case .percent: value.short + "%"
        }
    }

    /// The same as JSON. Shares are in percent, and times in milliseconds.
    package var json: String {
        let rows = rows.map { values, runs -> JSONValue in
            let sums = titles.indices.map { Self.sum(runs, $0) }
            let numbers = { (numbers: [Double]) in
                JSONValue.object(zip(titles, numbers).map { ($0, .number($1.short)) })
            }
            return [
                "values": .object(zip(names, values).map { ($0, .string($1)) }), "runs": .number(runs.count),
                "held": .number(runs.count { $0.complaint == nil }), "median": numbers(sums.map(\.median)),
                "worst": numbers(sums.map(\.worst)),
            ]
        }
        return JSONValue.array(rows).compact
    }
}
