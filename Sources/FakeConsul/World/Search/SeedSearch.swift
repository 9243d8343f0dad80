// SPDX-License-Identifier: MIT

/// Decides which runs a test needs, and what their result is. Swift, lockstep and scenarios only perform the runs.
///
/// The regression cases and a remembered failure come first. Then each seed pays for one run: the first has no faults,
/// and a `FaultPlanner` chooses those of the others. The first run that fails gets a `Diagnosis`.
///
/// Runs may overlap. Their outcomes count in order, so the result doesn't depend on which ends first.
package struct SeedSearch {
    package struct Options {
        /// Never empty.
        package var seeds: [UInt64]
        /// The only run to perform, in place of all others.
        var reproduction: RunSchedule?
        var remembered: RememberedFailure?
        var regressions: [RunSchedule] = []
        /// True to continue after the highest seed, until `stop`.
        var isOpenEnded = false
        /// True if there are fewer seeds than the test asks for.
        var isPartial = false
        /// True to end the search at a run that could have missed a violation.
        package var stopsAtGap = false
        /// True to continue after a diagnosis, in search of the violations of other rules.
        package var findsEachRule = false
        /// The part of a larger search that this one is. The seeds must already be its own.
        package var shard = Shard(index: 0, count: 1)
        /// The number of runs for shrinking.
        package var shrinkBudget = 200

        package init(seeds: some Sequence<UInt64>, regressions: [String] = []) throws(FakeConsulError) {
            self.seeds = Array(seeds.prefix(SeedSearch.maxRuns))
            guard !self.seeds.isEmpty else { throw FakeConsulError("must not be empty", field: "seeds") }

            for (index, text) in regressions.enumerated() {
                self.regressions.append(try RunSchedule(parsing: text, at: "regressions[\(index)]"))
            }
        }
    }

    package struct Shard {
        /// Counts from 0.
        let index: Int
        let count: Int

        package init(index: Int, count: Int) {
            self.index = index
            self.count = count
        }

        func share<Element>(of all: [Element]) -> [Element] {
            stride(from: index, to: all.count, by: count).map { all[$0] }
        }
    }

    package struct Run: Sendable {
        /// Counts from 0. A rerun has the ID of the run that has failed.
        package let id: Int
        package let settings: RunSettings
    }

    /// A failure after which the search has continued.
    package struct Finding: Sendable {
        package let violations: [RuleFinding]
        /// False if no rerun has failed in the same way.
        package let isRepeatable: Bool
        package let schedule: RunSchedule
        /// The faults and the timeline.
        package let lines: [String]
    }

    private enum Phase {
        case searching
        case diagnosing(Diagnosis, isRerunning: Bool)
        /// A run has a gap, so the remaining ones could not make the test pass.
        case inconclusive(reason: String, run: String)
    }

    private let options: Options
    private let highestSeed: UInt64
    /// The runs before those of the seeds.
    private let examples: [(name: String, settings: RunSettings)]
    private var phase = Phase.searching
    private var planner: FaultPlanner?
    private var baseline: RunSchedule?
    private var ongoingIDs: Set<ClientActivity>?
    /// The first run that has violated a rule. It is repeated as the last run, unless an invariant fails before.
    private var postponed: (name: String, settings: RunSettings, outcome: SimulationOutcome)?
    private(set) var tally = RunTally()
    package private(set) var findings: [Finding] = []
    /// The number of all runs, without reruns.
    private var limit: Int
    private var startedCount = 0
    private var countedCount = 0
    /// The runs that wait for an earlier one, by ID.
    private var uncounted: [Int: (run: Run, outcome: SimulationOutcome)] = [:]

    static let maxRuns = 1_000_000
    private static let maxFindings = 10
    /// Limits the memory for the outcomes that wait for a slow run.
    private static let maxUncounted = 128
    /// The number of runs for which a search tries the invariants after the violation of a rule.
    private static let maxRunsAfterViolation = 200

    init(_ options: Options) {
        // A test with one seed may rely on the effect of its faults, and then fails without them even after a fix.
        var options = options
        if options.seeds.count == 1, options.remembered?.schedule.faults == [] {
            options.remembered = nil
        }

        self.options = options
        highestSeed = options.seeds.max() ?? 0
        if let schedule = options.reproduction {
            examples = [
                (schedule.isOnlySeed ? "Seed \(schedule.seed)" : "The schedule", RunSettings(supplied: schedule))
            ]
            limit = 1
            tally.hasAllRuns = schedule.isOnlySeed && options.seeds == [schedule.seed]
        } else {
            examples =
                options.regressions.enumerated().map { ("Regression case \($0 + 1)", RunSettings(supplied: $1)) }
                + (options.remembered.map { [("The remembered run", $0.settings)] } ?? [])
            limit = examples.count + (options.isOpenEnded ? Self.maxRuns : options.seeds.count)
            tally.hasAllRuns = !options.isPartial
        }
    }

    /// A test with a single seed gets that seed's random faults.
    private var hasBaseline: Bool { options.reproduction == nil && (options.seeds.count > 1 || options.isOpenEnded) }

    // MARK: Runs

    /// Returns nil if no run can start before another one has ended, or if only reruns are left.
    mutating func nextRun() -> Run? {
        let id = startedCount
        if case .searching = phase, id == limit, countedCount == limit, let postponed {
            startedCount += 1
            return Run(id: id, settings: postponed.settings)
        }

        let position = id - examples.count
        let needed =
            planner == nil ? max(1, position - Self.maxUncounted) : FaultPlanner.prerequisiteCount(of: position)
        guard case .searching = phase, id < limit, countedCount >= min(id, examples.count + needed),
            !uncounted.values.contains(where: { $0.outcome.failure != nil })
        else {
            return nil
        }

        startedCount += 1
        guard position >= 0 else { return Run(id: id, settings: examples[id].settings) }

        let seed = seed(at: position)
        var settings = planner?.plan(at: position, seed: seed) ?? RunSettings(seed: seed)
        settings.ongoingIDs = ongoingIDs
        settings.reportedRules = reportedRules
        if position == 0, hasBaseline {
            settings.schedule.faults = []
            settings.recordsProfile = true
        }
        return Run(id: id, settings: settings)
    }

    private func seed(at position: Int) -> UInt64 {
        let beyond = position + 1 - options.seeds.count
        return beyond > 0 ? highestSeed &+ UInt64(beyond) &* UInt64(options.shard.count) : options.seeds[position]
    }

    /// Returns the next run of the diagnosis, unless one is in progress.
    mutating func nextRerun() -> Run? {
        guard case .diagnosing(let diagnosis, isRerunning: false) = phase, var settings = diagnosis.nextRun else {
            return nil
        }

        phase = .diagnosing(diagnosis, isRerunning: true)
        settings.ongoingIDs = ongoingIDs
        settings.reportedRules = reportedRules
        return Run(id: countedCount, settings: settings)
    }

    /// Starts no further runs, except up to the first one with faults. A failure is still shrunk.
    mutating func stop() {
        limit = min(
            limit,
            max(startedCount, examples.count + (countedCount > examples.count && baseline == nil ? 1 : 2))
        )
        if options.reproduction == nil, limit < examples.count + options.seeds.count {
            tally.hasAllRuns = false
        }
    }

    mutating func record(_ outcome: SimulationOutcome, of run: Run) {
        if run.settings.isRerun, case .diagnosing(var diagnosis, _) = phase {
            diagnosis.record(outcome)
            phase = .diagnosing(diagnosis, isRerunning: false)
            collectFinding()
        } else {
            uncounted[run.id] = (run, outcome)
        }

        while case .searching = phase, case (let run, var outcome)? = uncounted.removeValue(forKey: countedCount) {
            if options.findsEachRule {
                outcome.keepViolations { !reportedRules.contains($0.rule) }
                // A failed run is counted again after its diagnosis.
                uncounted[run.id] = outcome.failure == nil ? nil : (run, outcome)
            }
            count(outcome, of: run)
            collectFinding()
        }
    }

    private var reportedRules: Set<ClientRule> {
        Set(findings.filter(\.isRepeatable).flatMap(\.violations).map(\.rule))
    }

    /// Keeps the result of a complete diagnosis, and resumes the search.
    private mutating func collectFinding() {
        guard options.findsEachRule, let diagnosis else { return }

        findings.append(
            Finding(
                violations: diagnosis.violations,
                isRepeatable: diagnosis.isRepeatable,
                schedule: diagnosis.schedule,
                lines: diagnosis.failureReport.cause
            )
        )
        uncounted[countedCount]?.outcome.keepViolations { .rule($0.rule) != diagnosis.first.failure?.kind }
        phase = .searching

        // A bug that needs no fault would distort every run.
        if diagnosis.first.report.faults.isEmpty || findings.count == Self.maxFindings {
            limit = startedCount
        }
    }

    /// Continues after the oldest run if it has no outcome, or if the test has expected its failure.
    mutating func skip(_ run: Run) {
        if run.id == countedCount {
            phase = .searching
            countedCount += 1
        }
    }

    private mutating func count(_ outcome: SimulationOutcome, of run: Run) {
        if case .rule? = outcome.failure?.kind, outcome.hasInvariants, baseline != nil, run.id < limit {
            postponed = postponed ?? (name(of: run, outcome), run.settings, outcome)
            limit = min(limit, run.id + Self.maxRunsAfterViolation)
        } else if let failed = outcome.failure != nil ? outcome : run.id == limit ? postponed?.outcome : nil {
            return phase = .diagnosing(diagnose(failed, of: run), isRerunning: false)
        }
        guard outcome.gaps.isEmpty || !options.stopsAtGap || postponed != nil else {
            return phase = .inconclusive(reason: outcome.gaps.joined(separator: "; "), run: name(of: run, outcome))
        }

        countedCount += 1
        let position = run.id - examples.count
        let hasPeriods = !outcome.faults.periods.isEmpty
        if position == 0, hasBaseline, hasPeriods {
            baseline = outcome.faults.schedule
            ongoingIDs = outcome.ongoingIDs
            planner = FaultPlanner(baseline: outcome.faults, shard: options.shard)
            tally.isAimed = true
        } else {
            planner?.record(outcome, at: position)
        }

        // The summary must not depend on what an earlier search has left behind.
        guard !isRemembered(run) else { return }

        let listed = hasPeriods && options.reproduction == nil ? run.settings.schedule.faults : nil
        let hasFaults = listed?.contains { !$0.injection.fault.isVariation } ?? true
        let isRegression = position < 0 && options.reproduction == nil
        tally.record(outcome, isEvidence: hasFaults && !isRegression, hasFewFaults: listed != nil)
    }

    private func isRemembered(_ run: Run) -> Bool {
        options.reproduction == nil && options.remembered != nil && run.id == examples.count - 1
    }

    private func diagnose(_ outcome: SimulationOutcome, of run: Run) -> Diagnosis {
        let seedCount = hasBaseline ? (options.isOpenEnded ? .max : options.seeds.count) : 0
        let otherSeeds = (0..<seedCount).dropFirst().prefix(ScheduleShrinker.maxOtherSeeds).map(seed(at:))
        var diagnosis = Diagnosis(
            of: ScheduleShrinker(outcome, passed: baseline.map { [$0] } ?? [], otherSeeds: otherSeeds),
            named: name(of: run, outcome),
            budget: run.settings.isSupplied ? 0 : options.shrinkBudget
        )
        if isRemembered(run), let remembered = options.remembered {
            diagnosis.compare(with: remembered)
        }
        return diagnosis
    }

    // MARK: Results

    /// Returns the subject of a sentence about a run.
    func name(of run: Run, _ outcome: SimulationOutcome) -> String {
        if run.id == limit, let postponed {
            return postponed.name
        }

        let position = run.id - examples.count
        if outcome.faults.schedule.isOnlySeed, !run.settings.isSupplied {
            return "Seed \(outcome.report.seed)"
        }
        if position < 0 {
            return examples[run.id].name
        }
        return hasBaseline ? "Run \(position + 1)" : "Seed \(outcome.report.seed)"
    }

    /// Nil unless a run has failed, and its reruns have ended.
    var diagnosis: Diagnosis? {
        guard case .diagnosing(let diagnosis, _) = phase, diagnosis.nextRun == nil else { return nil }
        return diagnosis
    }

    /// The verdict and its message if the search has ended without a failed run; otherwise nil.
    package var conclusion: (verdict: Verdict, message: String)? {
        if case .inconclusive(let reason, let run) = phase {
            return (.inconclusive(reason), "\(run) is inconclusive: \(reason).")
        }
        guard case .searching = phase, countedCount == limit, postponed == nil else { return nil }

        let verdict = tally.verdict
        return switch verdict {
        case .passed: (verdict, summary)
        case .failed(let reason): (verdict, reason)
        case .inconclusive(let reason): (verdict, "The test is inconclusive: \(reason).")
        }
    }

    /// The reason why a gap has ended the search; otherwise nil.
    package var gap: String? {
        if case .inconclusive(let reason, _) = phase { reason } else { nil }
    }

    /// The requests of all runs so far.
    package var exposure: Exposure { tally.summary.exposure }

    /// The number of the seeds' runs that have passed. With a diagnosis, the next one has failed.
    package var passedCount: Int { max(0, countedCount - (options.reproduction == nil ? examples.count : 0)) }
    /// The ID of the run that a diagnosis is about.
    package var currentID: Int { countedCount }

    /// A description of the coverage and its limits; nil if the search has not aimed its faults.
    package var coverage: String? {
        planner.map { ([$0.coverage.text] + $0.coverage.limits).joined(separator: "; ") }
    }

    /// The text to print for a test that has not failed.
    var summary: String {
        let cases = options.reproduction == nil ? options.regressions.count : 0
        let runs =
            (cases > 0 ? counted(cases, "regression case") + ", " : "")
            + counted(tally.summary.runs - cases, tally.noun)
        let idle = tally.idleCount > 0 ? "; no evidence in \(counted(tally.idleCount, tally.noun))" : ""
        return "\(runs), \(tally.summary.text)\(idle)" + (coverage.map { "\n  Runs: " + $0 } ?? "")
    }

    var progress: String {
        if case .diagnosing(let diagnosis, _) = phase {
            return "shrinking " + diagnosis.name.lowercased()
        }
        let total = options.reproduction == nil ? options.seeds.count : 1
        return options.isOpenEnded ? counted(passedCount, "run") : "\(passedCount) of \(counted(total, "run"))"
    }
}
