// SPDX-License-Identifier: MIT

import FakeConsul

/// Puts a monitor through outages, each with several seeds. The verdicts are those of the scenarios' expectations.
package struct OutageTest: Sendable {
    /// The result of one outage.
    package struct Row: Sendable {
        package let outage: Outage
        let runs: [ScenarioRun]
        /// The run that has decided the result, or else the slowest.
        package let shown: ScenarioRun
        /// After a missing page, a run with a much longer outage.
        var longRun: ScenarioRun?

        init(_ outage: Outage, _ runs: [ScenarioRun]) {
            self.outage = outage
            self.runs = runs
            let slowest = runs.max { $0.checks[0].longest < $1.checks[0].longest }
            shown = runs.first(where: \.verdict.isFailure) ?? runs.first { !$0.passed } ?? slowest ?? runs[0]
        }
    }

    package let rows: [Row]
    let deadline: Duration
    let targets: Outage.Targets
    /// The time at which each outage has begun.
    let start: Duration
    /// True to report inconclusive outages to JUnit as skipped, and not as errors.
    package var allowsInconclusive = false

    /// The settings of a test.
    package struct Options: Sendable {
        package var outages = Outage.all
        /// Nil for the default seeds, and further ones for an outage whose page has only just come in time.
        package var seeds: ClosedRange<UInt64>?
        /// The time within which a page is due.
        package var deadline = Duration.seconds(120)
        /// The time after which the monitor's slowest rule has paged, if that is known.
        package var longestWait = Duration.zero
        /// The time between two of its scrapes.
        package var scrapeInterval = Duration.seconds(15)

        package init() {}
    }

    private typealias Job = (row: Int, seed: UInt64, deadline: Duration)

    /// A page that has not come this long after its deadline counts as missing, unless a rule waits longer.
    private static let lateness = Duration.seconds(480)
    private static let furtherSeeds: ClosedRange<UInt64> = 5...16

    /// Performs all runs.
    ///
    /// - Parameter monitor: the result of `Scenario.preparedForOutages`, with its rules.
    /// - Throws: `FakeConsulError` if a run could not be performed.
    package init(
        _ monitor: Scenario,
        _ options: Options,
        with runner: ScenarioRunner,
        progress: @escaping @Sendable (Int) -> Void
    ) throws(FakeConsulError) {
        let (outages, deadline, targets) = (options.outages, options.deadline, try Outage.targets(in: monitor))
        func perform(
            _ jobs: [Job],
            progress: @escaping @Sendable (Int) -> Void = { _ in }
        ) throws(FakeConsulError) -> [ScenarioRun] {
            try Parallel.map(jobs, bytesEach: monitor.minimumMemory, progress: progress) {
                job throws(FakeConsulError) in
                try outages[job.row].run(
                    monitor,
                    hitting: targets,
                    deadline: job.deadline,
                    seed: job.seed,
                    with: runner
                )
            }
        }

        var jobs: [Job] = outages.indices.flatMap { row in
            (options.seeds ?? Scenario.scrapeSeeds).map { (row, $0, deadline) }
        }
        var runs = try perform(jobs, progress: progress)
        func makeRows() -> [Row] {
            outages.indices.map { row in Row(outages[row], zip(jobs, runs).filter { $0.0.row == row }.map(\.1)) }
        }

        let narrow = makeRows().enumerated().filter { _, row in
            options.seeds == nil && row.outage.isPageDue && row.shown.passed
                && row.shown.checks[0].longest + options.scrapeInterval > deadline
        }
        let further: [Job] = narrow.flatMap { row, _ in Self.furtherSeeds.map { (row, $0, deadline) } }
        runs += try perform(further)
        jobs += further

        var rows = makeRows()
        let missed = rows.indices.filter { outages[$0].isPageDue && rows[$0].shown.checks[0].verdict.isFailure }
        // Only a run knows the rules of a real Prometheus.
        let ofPrograms = monitor.runsPrometheus ? rows[0].shown.pageChecks.first?.pagingTime : nil
        let longestWait = max(deadline + Self.lateness, options.longestWait, ofPrograms ?? .zero)
        for (row, run) in zip(missed, try perform(missed.map { ($0, rows[$0].shown.seed, longestWait) })) {
            if run.checks[0].verdict.isPass, run.checks[0].longest <= deadline {
                rows[row] = Row(outages[row], rows[row].runs.map(\.withoutUnrepeatableFailure))
            }
            rows[row].longRun = run
        }

        self.rows = rows
        self.deadline = deadline
        self.targets = targets
        start = Outage.start(for: monitor)
    }
}

extension Outage {
    fileprivate func run(
        _ monitor: Scenario,
        hitting targets: Targets,
        deadline: Duration,
        seed: UInt64,
        with runner: ScenarioRunner
    ) throws(FakeConsulError) -> ScenarioRun {
        var run: ScenarioRun
        do throws(FakeConsulError) {
            run = try runner.run(scenario(for: monitor, hitting: targets, deadline: deadline), RunSettings(seed: seed))
        } catch {
            throw FakeConsulError("\(error). If \(name) doesn't apply to your cluster, pass -skip \(name)")
        }
        guard !run.isAborted else { throw FakeConsulError(run.description) }

        if changesTokens {
            run.checkToken(of: monitor, before: Self.start(for: monitor))
        }
        return run
    }
}

extension ScenarioRun {
    fileprivate var withoutUnrepeatableFailure: ScenarioRun {
        let text =
            "a page was missing, but came in time in a second run with the same seed; check that the monitor keeps "
            + "all its files in $TMPDIR"
        var run = self
        run.checks[0].apply([Gap(.failure, LimitEncounter(.sharedFiles, text))])
        return run
    }

    /// Withdraws the failure of an outage that may have missed the monitor's real token.
    fileprivate mutating func checkToken(of monitor: Scenario, before start: Duration) {
        let wasDenied = code?.requests.contains { $0.at < start && $0.response?.status == 403 } == true
        guard wasDenied || monitor.hidesMonitorToken, checks[0].verdict.isFailure else { return }

        let problem = wasDenied ? "the monitor was denied before the outage" : "the monitor's token is unknown"
        checks[0].apply([Gap(.failure, problem + "; set its program's token to the one in its own files")])
    }
}
