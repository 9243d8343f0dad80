// SPDX-License-Identifier: MIT

/// Chooses the faults of each run of a search, from what the program did without faults and in earlier runs.
struct FaultPlanner {
    private enum Slot {
        case outage, request, recovery
        /// An outage right after a renewal, or a late one, that the opening has not reached.
        case otherTime
        case random(RandomSchedules.Style)
        /// The seed's own schedule, with many faults of many kinds.
        case crowded
    }

    private enum Purpose {
        indirect case single(SingleFaults.Candidate)
        case recovery, random
    }

    private let faultFreeSeed: UInt64
    private let fingerprints: [String]
    private let maxRetries: Int?
    private var outages: ArraySlice<SingleFaults.Candidate>
    private var requestFaults: ArraySlice<SingleFaults.Candidate>
    /// The single faults that met no request with another seed than the fault-free run's, and their runs' positions.
    private var missed: [(candidate: SingleFaults.Candidate, position: Int)] = []
    private var recovery: RecoveryFaults
    private var randomSchedules: RandomSchedules
    /// The runs whose outcomes are still to come, by position.
    private var purposes: [Int: Purpose] = [:]
    private var spareCount = 0
    private var otherTimeCount = 0
    private var counts: SearchCoverage

    /// The order of the first runs after the one without faults. Many tests have no more than these.
    private static let opening: [Slot] = [
        .outage, .request, .outage, .random(.variations), .request, .outage, .request, .outage, .crowded, .recovery,
        .request, .outage, .request, .recovery, .outage, .recovery, .request, .outage, .recovery,
    ]
    private static let cycle: [Slot] = [
        .random(.variations), .request, .outage, .recovery, .random(.swarm), .request, .outage, .random(.combined),
        .request, .recovery, .crowded, .request, .outage, .recovery, .random(.sparse), .request, .outage,
    ]
    /// The runs that take the place of aimed ones when there are none left.
    private static let spareCycle: [Slot] = [
        .random(.combined), .random(.swarm), .crowded, .random(.combined), .random(.sparse), .random(.swarm),
        .random(.variations), .crowded, .random(.combined),
    ]
    private static let maxAimedPeriods = 16
    private static let maxOtherTimeRuns = 4

    /// Returns nil if the run without faults leaves nothing to aim at.
    init?(faultFreeRun: RunFaults, shard: SeedSearch.Shard, skipsSimilarReads: Bool = false) {
        let periods = faultFreeRun.periods
        guard let profile = faultFreeRun.profile, !periods.contains(where: \.hasOwnSeed) else { return nil }

        let seed = faultFreeRun.schedule.seed
        let longest = periods.indices.sorted { periods[$0].duration > periods[$1].duration }.prefix(
            Self.maxAimedPeriods
        )
        var targets = profile
        if skipsSimilarReads {
            targets.removeSimilarReads()
        }
        let lists = longest.map { SingleFaults(in: periods[$0], index: $0, for: targets, seed: seed) }
        outages = shard.share(of: Self.merge(lists.map(\.outages)))[...]
        requestFaults = shard.share(of: Self.merge(lists.map(\.requestFaults)))[...]

        let singles = Array(outages + requestFaults)
        let combinable = singles.filter { $0.companion == nil && !$0.fault.injection.fault.isVariation }
        guard !combinable.isEmpty else { return nil }

        faultFreeSeed = seed
        fingerprints = periods.map(\.fingerprint)
        // Only a simulation test, which has fixtures, looks for retry storms.
        maxRetries = periods[0].fixtures == nil ? nil : RetryStormDetector.maxRetries(forBatchOf: profile.longestBatch)
        recovery = RecoveryFaults(faultFreeProfile: profile)
        randomSchedules = RandomSchedules(in: periods, for: profile, singles: combinable, seed: seed)
        counts = SearchCoverage(singleCount: singles.count, neededDurations: singles.compactMap(\.neededDuration))
    }

    /// Sorts the faults of all periods by priority. One that an earlier list has too comes last, or not at all.
    private static func merge(_ lists: [[SingleFaults.Candidate]]) -> [SingleFaults.Candidate] {
        var seen: Set<[ScheduledFault]> = []
        var periods: [Fault: [Int]] = [:]
        let ranked = lists.joined().filter { seen.insert($0.faults).inserted }.map { candidate in
            let known = ((periods[candidate.fault.injection.fault] ?? []) + [candidate.fault.period]).unique
            periods[candidate.fault.injection.fault] = known
            return (candidate: candidate, rank: (known.count, candidate.priority))
        }
        return ranked.filter { $0.rank.0 <= 2 }.sorted { $0.rank < $1.rank }.map(\.candidate)
    }

    var coverage: SearchCoverage {
        var coverage = counts
        coverage.recoveriesLeft = recovery.pending.count
        return coverage
    }

    /// Returns the number of first runs on which the plan for a run depends. It ignores the more recent ones even if
    /// they have ended, so that a search is the same on any number of cores.
    static func prerequisiteCount(of position: Int) -> Int {
        max(1, position - min(64, max(6, position / 3)))
    }

    /// Plans the next run. The run without faults has the position 0.
    mutating func plan(at position: Int, seed: UInt64) -> RunSettings {
        let slot = nextSlot(at: position)
        let spare = Self.spareCycle[spareCount % Self.spareCycle.count]
        for (attempt, slot) in [slot, .request, .outage, .recovery, spare].enumerated() {
            guard let (schedule, purpose) = take(slot, known: Self.prerequisiteCount(of: position), seed: seed) else {
                continue
            }

            var settings = RunSettings(schedule)
            settings.fingerprints = fingerprints
            settings.schedule.maxRetries = maxRetries
            purposes[position] = purpose
            if case .random = purpose {
                if attempt > 0 {
                    spareCount += 1
                }
            } else {
                settings.recordsProfile = true
            }
            return settings
        }
        preconditionFailure("a spare slot always has a schedule")
    }

    private mutating func nextSlot(at position: Int) -> Slot {
        guard position > Self.opening.count else { return Self.opening[position - 1] }

        if otherTimeCount < Self.maxOtherTimeRuns, outages.contains(where: \.isAtOtherTime) {
            otherTimeCount += 1
            return .otherTime
        }
        return Self.cycle[(position - 1 - Self.opening.count - otherTimeCount) % Self.cycle.count]
    }

    private mutating func take(_ slot: Slot, known: Int, seed: UInt64) -> (RunSchedule, Purpose)? {
        let single: SingleFaults.Candidate?
        switch slot {
        case .outage: single = outages.popFirst()
        case .otherTime: single = outages.firstIndex(where: \.isAtOtherTime).map { outages.remove(at: $0) }
        case .request where missed.contains { $0.position < known }: single = missed.removeFirst().candidate
        case .request: single = requestFaults.popFirst()
        case .recovery: return recovery.take(before: known).map { ($0, .recovery) }
        case .random(let style):
            return (RunSchedule(seed: seed, faults: randomSchedules.draw(style, seed: seed)), .random)
        case .crowded: return (RunSchedule(seed: seed), .random)
        }

        // Each new seed is also a chance to find a race that needs no fault.
        return single.map {
            (RunSchedule(seed: $0.needsSameSeed ? faultFreeSeed : seed, faults: $0.faults), .single($0))
        }
    }

    /// Learns from a run that has not failed. Must be called in the order of the positions.
    mutating func record(_ outcome: SimulationOutcome, at position: Int) {
        switch purposes.removeValue(forKey: position) {
        case .single(var candidate)?:
            if Self.hasTakenEffect(candidate.fault, in: outcome) {
                counts.singles += 1
                recovery.learn(from: outcome.faults, at: position, holder: candidate.holder)
            } else if candidate.needsSameSeed {
                counts.ineffectiveSingles += 1
            } else {
                counts.randomSchedules += 1
                candidate.needsSameSeed = true
                missed.append((candidate, position))
            }
        case .recovery?:
            counts.recoveries += 1
            recovery.learn(from: outcome.faults, at: position, holder: nil)
        case .random?, nil:
            counts.randomSchedules += 1
        }
    }

    private static func hasTakenEffect(_ fault: ScheduledFault, in outcome: SimulationOutcome) -> Bool {
        if case .wire = fault.injection.fault, outcome.summary.exposure.affected == 0 {
            return false
        }
        return outcome.faults.injected.contains { $0.source == .schedule(fault) }
    }
}

/// The number of faults and schedules that a search has tried.
struct SearchCoverage {
    /// The number of single faults that apply to the program.
    let singleCount: Int
    /// For each single fault that the test's duration cuts short, the duration that it needs.
    let neededDurations: [Duration]
    var singles = 0
    /// The number of single faults that were impossible, or met no request.
    var ineffectiveSingles = 0
    var recoveries = 0
    var recoveriesLeft = 0
    var randomSchedules = 0

    /// A text such as `1 without faults, 41 of 41 single faults, and 158 random schedules`.
    var text: String {
        let ineffective = ineffectiveSingles > 0 ? ", \(ineffectiveSingles) without effect" : ""
        let total = recoveries + recoveriesLeft
        let recovery = total > 0 ? ", \(recoveries) of \(counted(total, "fault")) in the recovery" : ""
        return "1 without faults, \(singles) of \(counted(singleCount, "single fault"))\(ineffective)\(recovery), "
            + "and \(counted(randomSchedules, "random schedule"))"
    }

    /// Warnings that the search had too few runs, or that the test is too short.
    var limits: [String] {
        var limits: [String] = []
        let left = singleCount - singles - ineffectiveSingles + recoveriesLeft
        if left > 0 {
            limits.append("too few runs for \(left) of these faults")
        }
        if let needed = neededDurations.max() {
            let duration = GoDuration.format(needed.roundedDown(to: .seconds(10)) + .seconds(10))
            limits.append(
                "the duration is too short for \(counted(neededDurations.count, "outage")): "
                    + "the program's TTLs and waits need \(duration) of faults"
            )
        }
        return limits
    }
}
