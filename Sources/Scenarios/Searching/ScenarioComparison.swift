// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of a scenario with different values of some fields.
package struct ScenarioComparison: Sendable {
    /// True to report inconclusive rows to JUnit as skipped, and not as errors.
    package var allowsInconclusive = false

    let title: String
    /// The fields that differ.
    let names: [String]
    /// The measured quantities.
    let columns: [(title: String, unit: Unit)]

    enum Unit {
        case percent, milliseconds, count
        /// Milliseconds that are shown exactly.
        case latency
    }

    let rows: [(values: [String], runs: [RunMetrics])]
    /// The worst run of each row; empty unless the reports are kept.
    let worstRuns: [ScenarioRun]

    struct Measurement: Sendable, Comparable {
        let value: Double
        /// True if the measurement stopped at a limit or at the end of the run, so that the true value is higher.
        var isLowerBound = false

        static func < (a: Self, b: Self) -> Bool {
            a.value == b.value ? !a.isLowerBound && b.isLowerBound : a.value < b.value
        }
    }

    /// The metrics of one run.
    struct RunMetrics: Sendable {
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
                stats.read(run.record.requests, of: load..<load + 1)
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
            numbers = errorRates + outage + waits + values + [Measurement(value: Double(run.record.consulRequestCount))]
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
        let worst = Locked([ScenarioRun?](repeating: nil, count: scenarios.count))
        let measure = { @Sendable (run: ScenarioRun?, row: Int) -> RunMetrics in
            guard let run else { return RunMetrics(interruptedWith: columnCount) }

            if keepsReports {
                worst { $0[row] = [$0[row], run].compactMap { $0 }.min { $0.rank < $1.rank } }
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

        worstRuns = worst { $0.compactMap { $0 } }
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

    /// The worst verdict of any combination.
    package var verdict: Verdict { Verdict(combining: rows.map { Self.verdict(of: $0.runs) }) }

    /// The command's exit status. An error takes precedence over the verdict.
    package var exitStatus: Int32 {
        rows.contains { $0.runs.contains(where: \.isAborted) }
            ? 1 : verdict.exitStatus(allowingInconclusive: allowsInconclusive)
    }

    static func verdict(of runs: [RunMetrics]) -> Verdict {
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
}

extension Scenario {
    /// The column is about the simulated clients.
    fileprivate var hasOutageColumn: Bool { !declaresPrograms || !loads.isEmpty }
}

extension ScenarioRun {
    /// A failure comes before an inconclusive run, and that before a pass. Among equals, the lowest seed is first.
    fileprivate var rank: (verdict: Int, seed: UInt64) { ([!verdict.isFailure, verdict.isPass].count { $0 }, seed) }
}
