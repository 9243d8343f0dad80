// SPDX-License-Identifier: MIT

/// Decides which runs a test needs, and what their result is. Swift, lockstep and scenarios only perform the runs.
///
/// The named schedules, the regression cases and a remembered failure come first. Then each seed pays for one run: the
/// first has no faults, and a `FaultPlanner` chooses those of the others. A `FailureTable` collects the violations of
/// rules, until the test itself fails or no run is left. Then the main failure gets a `Diagnosis`.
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
        /// The schedules that run first, side by side. The caller judges their evidence one by one.
        package var named: [(name: String, settings: RunSettings)] = []
        /// True to end before the first seed.
        package var skipsSeeds = false
        /// True to continue after the highest seed, until `stop`.
        var isOpenEnded = false
        /// True if there are fewer seeds than the test asks for.
        var isPartial = false
        /// True to end the search at a run that could have missed a violation.
        package var stopsAtGap = false
        /// True to diagnose each failure as soon as it is found, instead of only the main one at the end.
        package var diagnosesEachFailure = false
        /// True to aim faults at only one of several reads that the program sends alike.
        package var skipsSimilarReads = false
        /// The real time after which no further seed starts. `FAKE_CONSUL_TIME` replaces it.
        package var timeBudget: Duration?
        /// The number of seeds after which the search ends if it has a confirmed failure; nil to use all.
        package var seedsAfterFailure: Int?
        /// The part of a larger search that this one is. The seeds must already be its own.
        package var shard = Shard(index: 0, count: 1)
        /// The number of runs for shrinking.
        package var shrinkBudget = 100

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
        enum Kind: Equatable {
            /// The only run of the search, which the user has selected.
            case reproduction
            case named
            case regression
            case remembered
            /// The first run of several seeds, which has no faults.
            case faultFree
            case seed
        }

        /// Counts from 0. A rerun has the ID, the kind and the name of the run that has failed.
        package let id: Int
        let kind: Kind
        /// The subject of a sentence about the run.
        let name: String
        package fileprivate(set) var settings: RunSettings
    }

    /// A violation that has been confirmed, or has failed to repeat. Its schedule may still shrink.
    package struct Finding: Sendable {
        package let violation: RuleFinding
        /// False if no rerun has failed in the same way.
        package let isRepeatable: Bool
        package let schedule: RunSchedule
        /// The ID of the run that has found it.
        package let run: Int
        /// The faults and the timeline.
        package var lines: [String] { diagnosis.failureReport.cause }

        @Boxed fileprivate var diagnosis: Diagnosis
    }

    /// The reason why only reruns can follow.
    private enum EndReason: Equatable {
        case noRunLeft
        case ownFailure
        /// A run has a gap, so the remaining ones could not make the test pass.
        case gap(String, run: String)
        /// The caller could not perform a run.
        case aborted
    }

    private let options: Options
    private let highestSeed: UInt64
    /// The runs before those of the seeds.
    private let examples: [Run]
    private var endReason: EndReason?
    private var planner: FaultPlanner?
    /// Nil until the run without faults has ended, and for a test without random faults.
    private var faultFreeRun: (schedule: RunSchedule, activities: Set<ClientActivity>)?
    package private(set) var tally = RunTally()
    private var failures = FailureTable()
    private var notices: [String] = []
    /// A run that a violation has cut short, and that has to start again to show what else it finds.
    private var restart: Run?
    private var isRerunning = false
    /// The number of all runs, without reruns.
    private var limit: Int
    private var startedCount = 0
    private var countedCount = 0
    /// The runs that wait for an earlier one, by ID.
    private var uncounted: [Int: (run: Run, outcome: SimulationOutcome)] = [:]

    static let maxRuns = 1_000_000
    /// Limits the memory for the outcomes that wait for a slow run.
    private static let maxUncounted = 128

    init(_ options: Options) {
        self.options = options
        highestSeed = options.seeds.max() ?? 0
        examples = Self.examples(for: options)
        if let schedule = options.reproduction {
            limit = 1
            tally.hasAllRuns = schedule.isOnlySeed && options.seeds == [schedule.seed]
        } else if options.skipsSeeds {
            limit = examples.count
            endReason = examples.isEmpty ? .noRunLeft : nil
        } else {
            limit = examples.count + (options.isOpenEnded ? Self.maxRuns : options.seeds.count)
            tally.hasAllRuns = !options.isPartial
        }
    }

    private static func examples(for options: Options) -> [Run] {
        if let schedule = options.reproduction {
            let name = schedule.isOnlySeed ? "Seed \(schedule.seed)" : "The schedule"
            return [Run(id: 0, kind: .reproduction, name: name, settings: RunSettings(supplied: schedule))]
        }

        var runs = options.named.enumerated().map { Run(id: $0, kind: .named, name: $1.name, settings: $1.settings) }
        for (index, schedule) in options.regressions.enumerated() {
            let name = "Regression case \(index + 1)"
            runs.append(Run(id: runs.count, kind: .regression, name: name, settings: RunSettings(supplied: schedule)))
        }
        // A test with one seed may rely on the effect of its faults, and then fails without them even after a fix.
        if let failure = options.remembered, options.seeds.count > 1 || failure.schedule.faults != [] {
            runs.append(Run(id: runs.count, kind: .remembered, name: "The remembered run", settings: failure.settings))
        }
        return runs
    }

    /// A test with a single seed gets that seed's random faults.
    private var startsWithoutFaults: Bool {
        options.reproduction == nil && (options.seeds.count > 1 || options.isOpenEnded)
    }
    private var isSearching: Bool { endReason == nil && failures.activeIndex == nil }

    /// They need not wait for a diagnosis, because they are planned already.
    private var hasNamedRunsLeft: Bool { endReason == nil && startedCount < min(limit, options.named.count) }

    // MARK: Starting runs

    /// Returns nil if no run can start before another one has ended, or if only reruns are left.
    mutating func nextRun() -> Run? {
        let id = startedCount
        guard isSearching || hasNamedRunsLeft, id < limit, countedCount >= prerequisiteCount(of: id),
            !uncounted.values.contains(where: \.outcome.hasOwnFailure)
        else {
            return nil
        }

        startedCount += 1
        var run = id < examples.count ? examples[id] : plan(id)
        run.settings.knownRules = failures.knownRules
        return run
    }

    /// Returns the number of runs that must have been counted before this one starts.
    private func prerequisiteCount(of id: Int) -> Int {
        let position = id - examples.count
        guard position > 0 else { return id < options.named.count ? 0 : id }
        guard planner != nil else { return examples.count + max(1, position - Self.maxUncounted) }

        // The first fault is the most likely to fail the test, which would waste all runs beside it.
        return examples.count + max(min(position, 2), FaultPlanner.prerequisiteCount(of: position))
    }

    private mutating func plan(_ id: Int) -> Run {
        let position = id - examples.count
        let seed = seed(at: position)
        let name = startsWithoutFaults ? "Run \(position + 1)" : "Seed \(seed)"
        if position == 0, startsWithoutFaults {
            var settings = RunSettings(RunSchedule(seed: seed, faults: []))
            settings.recordsProfile = true
            return Run(id: id, kind: .faultFree, name: name, settings: settings)
        }

        var settings = planner?.plan(at: position, seed: seed) ?? RunSettings(seed: seed)
        settings.activities = faultFreeRun?.activities
        return Run(id: id, kind: .seed, name: name, settings: settings)
    }

    private func seed(at position: Int) -> UInt64 {
        let beyond = position + 1 - options.seeds.count
        return beyond > 0 ? highestSeed &+ UInt64(beyond) &* UInt64(options.shard.count) : options.seeds[position]
    }

    /// Returns the next run of a diagnosis, or a run that starts again. There is only one of these at a time.
    mutating func nextRerun() -> Run? {
        guard let index = failures.activeIndex else { return restart.take() }

        let entry = failures.entries[index]
        guard !isRerunning, var settings = entry.diagnosis?.nextRun else { return nil }

        isRerunning = true
        settings.activities = entry.run.settings.activities
        settings.knownRules = entry.run.settings.knownRules.union(ClientRule.floods).filter { $0 != entry.rule }
        settings.diagnosedRule = entry.rule
        var rerun = entry.run
        rerun.settings = settings
        return rerun
    }

    /// Starts no further runs, except up to the first one with faults. A failure is still shrunk.
    mutating func stop() {
        let lacksRandomFaults = countedCount > examples.count && faultFreeRun == nil
        let minimum = examples.count + (lacksRandomFaults ? 1 : 2)
        limit = min(limit, max(startedCount, minimum))
        if options.reproduction == nil, limit < examples.count + options.seeds.count {
            tally.hasAllRuns = false
        }
        countOutcomes()
    }

    /// Ends the search without a result.
    mutating func abort() {
        endReason = .aborted
        failures = FailureTable()
        restart = nil
    }

    // MARK: Counting outcomes

    mutating func record(_ outcome: SimulationOutcome, of run: Run) {
        if !run.settings.isRerun {
            assert((countedCount..<startedCount).contains(run.id) && uncounted[run.id] == nil)
            uncounted[run.id] = (run, outcome)
        } else if let index = failures.activeIndex {
            assert(isRerunning && run.id == failures.entries[index].run.id)
            isRerunning = false
            failures.entries[index].diagnosis?.record(outcome)
        }
        countOutcomes()
    }

    /// Continues after the oldest run if it has no outcome, or if the test has expected its failure.
    mutating func skip(_ run: Run) {
        // A test that expects its own failure has not accepted the violations of other runs.
        if diagnosis != nil || endReason == .ownFailure {
            failures.entries.removeAll { $0.run.id == run.id || run.settings.isRerun }
        }
        if run.id == countedCount {
            endReason = nil
            restart = nil
            isRerunning = false
            countedCount += 1
            countOutcomes()
        }
    }

    private mutating func countOutcomes() {
        while isSearching, let (run, outcome) = uncounted.removeValue(forKey: countedCount) {
            addFailures(of: outcome, in: run)

            if outcome.hasOwnFailure {
                end(because: .ownFailure)
            } else if outcome.isCutShort {
                let rules = failures.knownRules.union(outcome.violations.map(\.rule))
                assert(!rules.isSubset(of: run.settings.knownRules), "a known rule doesn't end a run")
                restart = run
                restart?.settings.knownRules.formUnion(rules)
            } else if options.stopsAtGap, run.kind != .named, !outcome.gaps.isEmpty, outcome.failure == nil {
                end(because: .gap(outcome.gaps.joined(separator: "; "), run: run.name))
            } else {
                count(outcome, of: run)
            }
        }

        if let count = options.seedsAfterFailure, !options.isOpenEnded, findings.contains(where: \.isRepeatable) {
            limit = min(limit, max(startedCount, examples.count + count))
        }

        assert(countedCount <= startedCount && startedCount <= limit)
        if endReason == nil, countedCount == limit {
            end(because: .noRunLeft)
        }
    }

    private mutating func addFailures(of outcome: SimulationOutcome, in run: Run) {
        let knownCount = failures.entries.count
        failures.record(outcome, of: run)
        for index in failures.entries.indices.dropFirst(knownCount) {
            notices.append("Found in \(run.name.lowercased()): \(failures.entries[index].outcome.headline)")
            if options.diagnosesEachFailure {
                diagnose(at: index)
            }
        }
    }

    private mutating func count(_ outcome: SimulationOutcome, of run: Run) {
        countedCount += 1
        let hasPeriods = !outcome.faults.periods.isEmpty
        if run.kind == .faultFree, hasPeriods {
            faultFreeRun = (outcome.faults.schedule, outcome.activities)
            planner = FaultPlanner(
                faultFreeRun: outcome.faults,
                shard: options.shard,
                skipsSimilarReads: options.skipsSimilarReads
            )
            tally.isAimed = true
        } else if run.kind == .seed {
            planner?.record(outcome, at: run.id - examples.count)
        }

        // The summary must not depend on what an earlier search has left behind.
        guard run.kind != .remembered, run.kind != .named else { return }

        let listed = hasPeriods && run.kind != .reproduction ? run.settings.schedule.faults : nil
        let hasFaults = listed?.contains { !$0.injection.fault.isVariation } ?? true
        tally.record(outcome, isEvidence: hasFaults && run.kind != .regression, hasFewFaults: listed != nil)
    }

    private mutating func end(because reason: EndReason) {
        assert(endReason == nil)
        endReason = reason
        if !options.diagnosesEachFailure, let index = failures.mainIndex {
            diagnose(at: index)
        }
    }

    private mutating func diagnose(at index: Int) {
        let run = failures.entries[index].run
        var outcome = failures.entries[index].outcome.withoutLaterChanges
        // The run that the report describes must be the last, because it leaves its output and its cluster behind.
        if run.id + 1 < startedCount, !outcome.isOfExam {
            outcome.details = nil
        }

        let seedCount = options.isOpenEnded ? Self.maxRuns : options.seeds.count
        let triesOthers = startsWithoutFaults && run.kind != .named
        let otherSeeds = (1..<seedCount).prefix(triesOthers ? ScheduleShrinker.maxOtherSeeds : 0).map(seed(at:))
        var passed: Set<RunSchedule> = []
        if run.kind == .seed, let faultFreeRun {
            passed = [faultFreeRun.schedule]
        } else if run.kind == .named,
            options.named.prefix(run.id).contains(where: { $0.settings.schedule.faults == [] })
        {
            passed = [outcome.faults.schedule(with: [])]
        }

        var shrinker = ScheduleShrinker(outcome, passed: passed, otherSeeds: otherSeeds)
        shrinker.altersFaults = run.kind != .named
        let budget = run.settings.isSupplied ? 0 : options.shrinkBudget
        var diagnosis = Diagnosis(of: shrinker, named: run.name, budget: budget)
        if run.kind == .remembered, let remembered = options.remembered {
            diagnosis.compare(with: remembered)
        }
        failures.entries[index].diagnosis = diagnosis
    }

    // MARK: Results

    /// True if neither runs nor reruns are left.
    var hasEnded: Bool { endReason != nil && failures.activeIndex == nil }
    /// The first line about the main failure so far; nil if no run has failed.
    var headline: String? { failures.mainIndex.map { failures.entries[$0].outcome.headline } }

    /// Returns a line for each failure that has been found since the last call, unless the report is ready.
    mutating func takeNotices() -> [String] {
        let lines = notices.takeAll()
        return hasEnded ? [] : lines
    }

    /// The diagnosis of the main failure; nil unless a run has failed, and the search has ended.
    var diagnosis: Diagnosis? {
        guard hasEnded, let index = failures.mainIndex else { return nil }

        var diagnosis = failures.entries[index].diagnosis
        diagnosis?.otherFailures = failures.others
        if endReason == .noRunLeft, case .failed(let reason) = tally.verdict {
            diagnosis?.remarks = ["Also, " + reason]
        } else if case .gap(let reason, let run)? = endReason {
            diagnosis?.remarks = ["The search has ended early, because \(run.lowercased()) is inconclusive: \(reason)"]
        }
        return diagnosis
    }

    package var findings: [Finding] {
        failures.entries.compactMap { entry in
            guard let diagnosis = entry.diagnosis, diagnosis.isRepeatable || diagnosis.nextRun == nil,
                let violation = diagnosis.violation
            else { return nil }
            return Finding(
                violation: violation,
                isRepeatable: diagnosis.isRepeatable,
                schedule: diagnosis.schedule,
                run: entry.run.id,
                diagnosis: diagnosis
            )
        }
    }

    /// The verdict and its message if the search has ended without a failed run; otherwise nil.
    package var conclusion: (verdict: Verdict, message: String)? {
        guard failures.entries.isEmpty else { return nil }
        if case .gap(let reason, let run)? = endReason {
            return (.inconclusive(reason), "\(run) is inconclusive: \(reason).")
        }
        guard endReason == .noRunLeft else { return nil }

        let verdict = tally.verdict
        return switch verdict {
        case .passed: (verdict, summary)
        case .failed(let reason): (verdict, reason)
        case .inconclusive(let reason): (verdict, "The test is inconclusive: \(reason).")
        }
    }

    /// The reason why a gap has ended the search; otherwise nil.
    package var gap: String? {
        if case .gap(let reason, _)? = endReason { reason } else { nil }
    }

    /// The requests of all runs so far.
    package var exposure: Exposure { tally.summary.exposure }

    /// The number of the seeds' runs that have passed the test's own checks.
    package var passedCount: Int { max(0, countedCount - (options.reproduction == nil ? examples.count : 0)) }

    /// The ID of the oldest run that has not been counted. At the end, that of the main failure's run, if any.
    package var currentID: Int {
        guard endReason != nil, let index = failures.mainIndex else { return countedCount }
        return failures.entries[index].run.id
    }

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
        if let index = failures.activeIndex {
            return "shrinking " + failures.entries[index].run.name.lowercased()
        }
        let total = options.reproduction == nil ? options.seeds.count : 1
        return options.isOpenEnded ? counted(passedCount, "run") : "\(passedCount) of \(counted(total, "run"))"
    }
}
