// SPDX-License-Identifier: MIT

import FakeConsul

/// Puts a monitor through outages, each of which begins at its worst moment. The verdicts are those of the
/// scenarios' expectations.
package struct OutageTest: Sendable {
    /// The result of one outage.
    package struct Row: Sendable {
        package let outage: Outage
        let runs: [ScenarioRun]
        /// The run that has decided the result, or else the slowest.
        package let shown: ScenarioRun
        /// After a missing page, a run with a much longer outage.
        var longRun: ScenarioRun?
        /// False for an outage of tokens that the monitor doesn't need.
        package fileprivate(set) var isApplicable = true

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
    /// The longest time for which the monitor doesn't look at the healthy cluster.
    let pause: Duration
    /// True to report inconclusive outages to JUnit as skipped, and not as errors.
    package var allowsInconclusive = false

    /// The settings of a test.
    package struct Options: Sendable {
        /// The healthy cluster always runs, but only has a row if it is among these.
        package var outages = [Outage.healthy] + Outage.all
        /// Nil for the first seed, and further ones for a result that is within one pause of changing.
        package var seeds: ClosedRange<UInt64>?
        /// The time within which a page is due.
        package var deadline = Duration.seconds(120)
        /// The time before each outage; nil for one that suits the kind of monitor.
        package var warmUp: Duration?
        /// The time after which the monitor's slowest rule has paged, if that is known.
        package var longestWait = Duration.zero

        package init() {}
    }

    /// The error for a run that has ended without a verdict.
    package struct AbortedRun: Error {
        package let run: ScenarioRun
    }

    /// A page that has not come this long after its deadline counts as missing, unless a rule waits longer.
    private static let lateness = Duration.seconds(480)
    /// The time for which Alertmanager can hold back an alert whose group has already sent a message.
    private static let groupInterval = Duration.seconds(300)
    private static let furtherSeedsOfPage: ClosedRange<UInt64> = 2...8
    /// A silence takes much longer to test.
    private static let furtherSeedsOfSilence: ClosedRange<UInt64> = 2...4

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
        let (outages, deadline) = (options.outages, options.deadline)
        var runner = try OutageRunner(
            monitor,
            deadline: deadline,
            warmUp: options.warmUp,
            with: runner,
            progress: progress
        )
        let seeds = options.seeds ?? 1...1
        var rows = try runner.rows(outages.map { ($0, seeds) })
        let pauses = outages.map(runner.pause)

        let narrow = rows.indices.filter { options.seeds == nil && rows[$0].isWithin(pauses[$0], of: deadline) }
        let further = narrow.map {
            (outages[$0], outages[$0].isPageDue ? Self.furtherSeedsOfPage : Self.furtherSeedsOfSilence)
        }
        for (index, row) in zip(narrow, try runner.rows(further)) {
            rows[index] = Row(row.outage, rows[index].runs + row.runs)
        }

        // Only a run knows the rules of a real Prometheus.
        let ofPrograms = rows[0].shown.record.alerts.map { $0.longestFor + Self.groupInterval }
        let longestWait = max(deadline + Self.lateness, options.longestWait, ofPrograms ?? .zero)
        self.rows = try Parallel.map(rows, bytesEach: monitor.minimumMemory, progress: { _ in }) { [runner] row in
            try row.explainingMissingPage(waiting: longestWait, with: runner)
        }
        self.deadline = deadline
        pause = pauses.max() ?? .zero
        targets = runner.targets
        warmUp = runner.warmUp
    }
}

extension OutageTest.Row {
    /// Returns true if it has passed, but might fail if its outage began at another moment of the monitor's pause.
    fileprivate func isWithin(_ pause: Duration, of deadline: Duration) -> Bool {
        guard shown.passed, !outage.isHealthy else { return false }
        guard !outage.isPageDue else { return shown.checks[0].longest + pause > deadline }

        // Nothing shows how close a program has come to paging.
        let margin = shown.scenario.receivers.contains(where: \.pages) ? nil : shown.record.alerts?.marginOfSilence
        return margin.map { $0 <= pause } ?? true
    }

    /// Finds out whether a missing page is only late, or whether the outage doesn't concern the monitor at all.
    fileprivate func explainingMissingPage(waiting time: Duration, with runner: OutageRunner) throws -> Self {
        guard outage.isPageDue, shown.checks[0].verdict.isFailure else { return self }

        var row = self
        if outage.changesTokens, shown.findings.isEmpty, !runs.contains(where: \.wasRestricted),
            try !runner.run(outage, seed: shown.seed, deadline: time, withFailingService: true).wasRestricted
        {
            row.isApplicable = false
            return row
        }

        let run = try runner.run(outage, seed: shown.seed, deadline: time)
        if run.checks[0].verdict.isPass, run.checks[0].longest <= runner.deadline {
            row = Self(outage, runs.map(\.withoutUnrepeatableFailure))
        }
        row.longRun = run
        return row
    }
}

extension ScenarioRun {
    fileprivate var wasRestricted: Bool { record.monitorActivity?.wasRestricted == true }

    fileprivate var withoutUnrepeatableFailure: ScenarioRun {
        let text = "a page was missing, but came in time in a second run with the same seed"
        var run = self
        run.checks[0].apply([Gap(.failure, text + "; check whether the runs share one of the monitor's files")])
        return run
    }
}
