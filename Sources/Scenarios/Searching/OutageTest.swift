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
    /// The time for which the monitor has run before each outage, at least.
    let warmUp: Duration
    /// True to report inconclusive outages to JUnit as skipped, and not as errors.
    package var allowsInconclusive = false

    /// The settings of a test.
    package struct Options: Sendable {
        package var outages = Outage.all
        /// Nil for the default seeds, and further ones for an outage whose page has only just come in time.
        package var seeds: ClosedRange<UInt64>?
        /// The time within which a page is due.
        package var deadline = Duration.seconds(120)
        /// The time before each outage; nil for one that suits the kind of monitor.
        package var warmUp: Duration?
        /// The time after which the monitor's slowest rule has paged, if that is known.
        package var longestWait = Duration.zero
        /// The time between two of its scrapes.
        package var scrapeInterval = Duration.seconds(15)

        package init() {}
    }

    /// The error for a run that has ended without a verdict.
    package struct AbortedRun: Error {
        package let run: ScenarioRun
    }

    private typealias Job = (row: Int, seed: UInt64, deadline: Duration)

    /// A page that has not come this long after its deadline counts as missing, unless a rule waits longer.
    private static let lateness = Duration.seconds(480)
    /// The time for which Alertmanager can hold back an alert whose group has already sent a message.
    private static let groupInterval = Duration.seconds(300)
    private static let furtherSeeds: ClosedRange<UInt64> = 5...16

    /// Performs all runs.
    ///
    /// - Parameter monitor: the result of `Scenario.preparedForOutages`, with its rules.
    /// - Throws: `FakeConsulError` if a run could not be performed, or `AbortedRun`.
    package init(
        _ monitor: Scenario,
        _ options: Options,
        with runner: ScenarioRunner,
        progress: @escaping @Sendable (Int) -> Void
    ) throws {
        let (outages, deadline, targets) = (options.outages, options.deadline, try Outage.targets(in: monitor))
        let warmUp = options.warmUp ?? monitor.defaultWarmUp
        func perform(
            _ jobs: [Job],
            progress: @escaping @Sendable (Int) -> Void = { _ in }
        ) throws -> [ScenarioRun] {
            try Parallel.map(jobs, bytesEach: monitor.minimumMemory, progress: progress) { job in
                try outages[job.row].run(
                    monitor,
                    hitting: targets,
                    at: warmUp + monitor.outageDelay(seed: job.seed),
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
        let ofPrograms = rows[0].shown.record.alerts.map { $0.longestFor + Self.groupInterval }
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
        self.warmUp = warmUp
    }
}

extension Scenario {
    /// A program can look back, or behave differently while it starts. Rule files get a computed past instead.
    fileprivate var defaultWarmUp: Duration {
        guard !receivers.isEmpty else { return .seconds(5) }
        return declaresPrograms ? .seconds(900) : .seconds(60)
    }

    /// Returns a delay that moves an outage to another moment between two scrapes, for intervals of up to a minute.
    fileprivate func outageDelay(seed: UInt64) -> Duration {
        let spread: Duration = declaresPrograms && !receivers.isEmpty ? .seconds(75) : .zero
        return (spread * Self.scrapePhase(of: seed)).roundedDown(to: .milliseconds(1))
    }
}

extension Outage {
    fileprivate func run(
        _ monitor: Scenario,
        hitting targets: Targets,
        at start: Duration,
        deadline: Duration,
        seed: UInt64,
        with runner: ScenarioRunner
    ) throws -> ScenarioRun {
        var run: FinishedRun
        do throws(FakeConsulError) {
            let scenario = try scenario(for: monitor, hitting: targets, at: start, deadline: deadline)
            run = try runner.record(scenario, RunSettings(seed: seed))
        } catch {
            throw FakeConsulError("\(error). If \(name) doesn't apply to your cluster, pass -skip \(name)")
        }

        if changesTokens {
            run.history.add(run.gapsOfToken(of: monitor, before: start), to: 0)
        }
        let result = ScenarioRun(run)
        guard !result.isAborted else { throw OutageTest.AbortedRun(run: result) }
        return result
    }
}

extension ScenarioRun {
    fileprivate var withoutUnrepeatableFailure: ScenarioRun {
        let text = "a page was missing, but came in time in a second run with the same seed"
        var run = self
        run.checks[0].apply([Gap(.failure, text + "; check whether the runs share one of the monitor's files")])
        return run
    }
}

extension FinishedRun {
    /// An outage may have missed the monitor's real token.
    fileprivate func gapsOfToken(of monitor: Scenario, before start: Duration) -> [Gap] {
        let wasDenied = code?.requests.contains { $0.at < start && $0.response?.status == 403 } == true
        guard wasDenied || monitor.hidesMonitorToken else { return [] }

        let problem = wasDenied ? "the monitor was denied before the outage" : "the monitor's token is unknown"
        return [Gap(.failure, problem + "; set its program's token to the one in its own files")]
    }
}
