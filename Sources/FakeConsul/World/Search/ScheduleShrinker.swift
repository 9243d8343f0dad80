// SPDX-License-Identifier: MIT

/// Simplifies the schedule of a failed run: fewer faults and changes, fixed targets, and shorter faults.
///
/// The caller runs each candidate, and calls `accept` if it fails in the same way.
struct ScheduleShrinker {
    private typealias Source = RunFaults.Injected.Source

    private enum Pass {
        /// Removes faults. The shrinker's parts are indexes of these sources.
        case removing(Shrinker, [Source])
        case removingChanges(Shrinker, [ScheduledChange], candidate: [Int])
        case fixingTargets
        /// Tries other seeds, to remove faults that only shift the timing.
        case changingSeeds(tried: Int, confirmed: Int)
        /// Shortens the fault with this index.
        case shortening(Int)
    }

    /// The simplest run that has failed.
    private(set) var best: SimulationOutcome
    /// False to only remove entries, because the others must stay as a test case describes them.
    var altersFaults = true
    private var pass: Pass
    private var tried: Set<RunSchedule>
    private let otherSeeds: [UInt64]

    private var sources: [Source] { best.faults.injected.map(\.source) }

    static let maxOtherSeeds = 16
    private static let maxFaultsForOtherSeeds = 4
    /// A fault that is only a little shorter explains a failure no better, so it isn't worth a run.
    private static let minGain = Duration.seconds(20)

    /// - Parameter passed: schedules that are known to pass.
    init(_ failed: SimulationOutcome, passed: Set<RunSchedule>, otherSeeds: [UInt64]) {
        best = failed
        tried = passed.union([failed.faults.schedule])
        self.otherSeeds = otherSeeds.filter { $0 != failed.report.seed }
        pass = .removing(Shrinker(Array(failed.faults.injected.indices)), failed.faults.injected.map(\.source))
    }

    /// Starts again with another run that has failed in the same way.
    mutating func restart(from failed: SimulationOutcome) {
        var new = Self(failed, passed: tried, otherSeeds: otherSeeds)
        new.altersFaults = altersFaults
        self = new
    }

    /// Returns nil if nothing is left to try.
    mutating func nextCandidate() -> RunSchedule? {
        repeat {
            if let candidate = untriedCandidate() {
                tried.insert(candidate)
                return candidate
            }
        } while advance()
        return nil
    }

    mutating func accept(_ outcome: SimulationOutcome) {
        switch pass {
        case .removing(var shrinker, let all):
            shrinker.accept(outcome.faults.injected.compactMap { all.firstIndex(of: $0.source) }.sorted())
            pass = .removing(shrinker, all)
        case .removingChanges(var shrinker, let all, let candidate):
            shrinker.accept(candidate)
            pass = .removingChanges(shrinker, all, candidate: candidate)
        case .changingSeeds(let tried, let confirmed) where outcome.faults.injected.count >= sources.count:
            pass = .changingSeeds(tried: tried, confirmed: confirmed + 1)
            return
        case .changingSeeds:
            pass = .fixingTargets
        case .fixingTargets, .shortening:
            break
        }

        best = outcome
        tried.insert(outcome.faults.schedule)
    }

    private mutating func untriedCandidate() -> RunSchedule? {
        var candidates: [[Source]]
        var seed = best.report.seed
        switch pass {
        case .removing(var shrinker, let all):
            defer { pass = .removing(shrinker, all) }
            while let kept = shrinker.nextCandidate() {
                let candidate = best.faults.schedule(with: kept.map { all[$0] })
                if !tried.contains(candidate) {
                    return candidate
                }
            }
            return nil
        case .removingChanges(var shrinker, let all, _):
            var candidate = best.faults.schedule
            while let kept = shrinker.nextCandidate() {
                pass = .removingChanges(shrinker, all, candidate: kept)
                candidate.changes = kept.map { all[$0] }
                if !tried.contains(candidate) {
                    return candidate
                }
            }
            return nil
        case .fixingTargets:
            candidates = [best.faults.injected.map(\.fixed), sources]
        case .changingSeeds(let count, let confirmed):
            seed = otherSeeds[count - 1]
            candidates = [sources]
            if sources.count > 1 || !Self.isReliable(tried: count, confirmed: confirmed) {
                candidates += sources.map { removed in sources.filter { $0 != removed } }
            }
        case .shortening(let index):
            candidates = shorterForms(at: index).flatMap { sources(replacing: index, with: $0) }
        }

        let schedules = candidates.map { sources in
            var schedule = best.faults.schedule(with: sources)
            schedule.seed = seed
            return schedule
        }
        return schedules.first { !tried.contains($0) }
    }

    /// Moves to the next pass, seed or fault. Returns false at the end.
    private mutating func advance() -> Bool {
        switch pass {
        case .removing:
            let changes = best.faults.changes.map(\.source)
            pass = .removingChanges(Shrinker(Array(changes.indices)), changes, candidate: [])
        case .removingChanges:
            pass = .fixingTargets
            return altersFaults
        case .fixingTargets where needsOtherSeeds:
            pass = .changingSeeds(tried: 1, confirmed: 0)
        case .changingSeeds(let tried, let confirmed)
        where tried < otherSeeds.count && !Self.isReliable(tried: tried, confirmed: confirmed):
            pass = .changingSeeds(tried: tried + 1, confirmed: confirmed)
        case .fixingTargets, .changingSeeds:
            pass = .shortening(0)
        case .shortening(let index):
            pass = .shortening(index + 1)
            return index + 1 < sources.count
        }
        return true
    }

    private var needsOtherSeeds: Bool {
        // A single fault that has cost a client its session has done more than to shift the timing.
        let hasEvidentCause = sources.count == 1 && best.summary.exposure.lostSessions > 0
        return !otherSeeds.isEmpty && !hasEvidentCause && (1...Self.maxFaultsForOtherSeeds).contains(sources.count)
    }

    /// A real cause fails with many seeds, though not with those in which another replica holds the lock.
    private static func isReliable(tried: Int, confirmed: Int) -> Bool {
        confirmed * 3 >= tried
    }

    /// Returns the faults with a shorter one: once as they are, and once with those after its end as much earlier.
    private func sources(replacing index: Int, with shorter: ScheduledFault) -> [[Source]] {
        var replaced = sources
        replaced[index] = .schedule(shorter)
        guard case .schedule(let old) = sources[index], let oldLength = old.length, let length = shorter.length else {
            return [replaced]
        }

        let moved = replaced.map { source -> Source in
            guard case .schedule(var fault) = source, fault.period == old.period, fault.at >= old.at + oldLength else {
                return source
            }
            fault.at -= oldLength - length
            return .schedule(fault)
        }
        return [moved, replaced]
    }

    private func shorterForms(at index: Int) -> [ScheduledFault] {
        guard index < sources.count, case .schedule(let fault) = sources[index] else { return [] }

        var forms: [ScheduledFault] = []
        if case .wire(var rule) = fault.injection.fault, let count = rule.count, count > 1 {
            rule.count = 1
            forms.append(fault)
            forms[0].injection.fault = .wire(rule)
        }
        guard let length = fault.length else { return forms }

        let untilFailure = Self.roundUp(best.failureTime - best.faults.injected[index].report.time)
        if untilFailure < length {
            forms.append(fault.lasting(untilFailure))
        }
        let quarter = Self.roundUp(length / 4)
        if length - quarter >= Self.minGain {
            forms.append(fault.lasting(quarter))
        }
        return forms
    }

    private static func roundUp(_ time: Duration) -> Duration {
        let unit = Duration.seconds(time < .seconds(5) ? 1 : 5)
        return max(.zero, time).roundedDown(to: unit) + unit
    }
}
