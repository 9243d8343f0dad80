// SPDX-License-Identifier: MIT

import FakeConsul

/// The limitations that a run has met, as gaps of the series that they can have falsified.
struct LimitationLog {
    let encounters: [LimitationEncounter]

    private let origin: Instant
    /// The times at which a step or a random fault has given the programs a new reason to fail.
    private let causes: [Duration]
    private let hasPrograms: Bool

    /// Later than the end of any run.
    private static let never = Duration.seconds(Int32.max)

    init(_ run: RunningScenario) {
        let testbed = run.testbed
        var found = (run.programs?.encounters ?? []).filter { encounter in
            switch encounter.limitation {
            // The programs may take their time until the scenario starts.
            case .computing, .computingInService: encounter.period.map { $0.upperBound >= run.startedAt } == true
            default: true
            }
        }

        let skippedCheck = testbed.skippedHealthCheck
        found += testbed.isolatedCall.map { [LimitationEncounter(.outsideCall, $0.text, at: $0.at)] } ?? []
        found += skippedCheck.map { [LimitationEncounter(.skippedCheck, $0)] } ?? []
        found += testbed.healthCheckGaps.filter { $0 != skippedCheck }.prefix(1).map {
            LimitationEncounter(.unknownTarget, $0)
        }
        found += testbed.watchGaps.prefix(1).map { LimitationEncounter(.watchHandlers, $0) }
        if let (text, start) = testbed.gossipGap {
            var encounter = LimitationEncounter(.largeGossipPool, text)
            encounter.period = start...testbed.now
            found.append(encounter)
        }
        found += run.settingsWithoutEffect.map { [LimitationEncounter(.settings, $0)] } ?? []

        encounters = found
        origin = run.startedAt
        causes = (run.timeline.steps.map(\.at) + run.timeline.randomFaults.map(\.entry.at)).sorted()
        hasPrograms = !run.scenario.programs.isEmpty
    }

    func gaps(for inputs: Limitation.Inputs, in window: Window) -> [Gap] {
        encounters.compactMap { gap(of: $0, for: inputs.union(.cluster), in: window) }
    }

    private func gap(of encounter: LimitationEncounter, for inputs: Limitation.Inputs, in window: Window) -> Gap? {
        let period = encounter.period.map { ($0.lowerBound - origin)...($0.upperBound - origin) }
        switch encounter.limitation.handling {
        case .obstacle where inputs.contains(.programs):
            let start = period?.lowerBound ?? .zero
            var gap = Gap(.failure, encounter)
            gap.trial = start..<(causes.first { $0 > start } ?? Self.never)
            return gap
        case .noticed(_, let affected, var results) where !affected.isDisjoint(with: inputs):
            // Only an encounter in the window can have hidden a violation.
            if let period, !results.contains(.failure),
                period.upperBound < window.start || period.lowerBound >= window.end
            {
                return nil
            }
            if encounter.limitation == .unknownTarget, !hasPrograms {
                results = .all
            }

            var gap = Gap(results, encounter)
            gap.margin = encounter.lostTime
            // A program may only miss its file much later, as after a restart.
            if encounter.limitation.isRefusedChange, let period {
                gap.trial = period.lowerBound..<Self.never
            }
            return gap
        case .obstacle, .noticed, .rejected, .unnoticed, .harmless:
            return nil
        }
    }

    /// Returns the result of a check of the whole run, with the gaps that can have decided it.
    ///
    /// - Parameter checkTime: the time at which a command has found the result, if that is after the scenario's end.
    func outcome(
        _ verdict: Verdict,
        at time: Duration,
        checkedAt checkTime: Duration? = nil,
        dependingOn inputs: Limitation.Inputs
    ) -> Outcome {
        let window = Window(start: .zero, end: Self.never, countsFrom: nil, scenarioEnd: Self.never)
        var gaps = gaps(for: inputs, in: window)
        for index in gaps.indices where gaps[index].trial?.contains(checkTime ?? time) == true {
            gaps[index].trial = nil
        }
        return Outcome(verdict: verdict, at: time, gaps: gaps)
    }

    /// Adds the refused writes to the reason for an abort; nil if none can have caused it.
    func explainingByRefusal(_ problem: FinishedRun.Problem) -> FinishedRun.Problem? {
        guard problem.kind == .aborted, problem.reason != RunningScenario.interruption,
            let refusal = encounters.first(where: \.limitation.isRefusedChange)?.text
        else { return nil }

        return (.aborted, problem.reason.contains(refusal) ? problem.reason : "\(problem.reason); \(refusal)")
    }
}
