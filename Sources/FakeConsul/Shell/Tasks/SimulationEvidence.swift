// SPDX-License-Identifier: MIT

/// What a run of `simulate` has observed. It decides the verdict of a run that has not failed.
package final class SimulationEvidence {
    /// The progress of an asynchronous invariant, which sees nothing while its condition waits.
    final class AsyncInvariant {
        private let name: String
        private let start: Instant
        private var hasBeenEvaluated = false
        private var current: (start: Instant, isFinal: Bool)?
        private var longest = Duration.zero
        fileprivate private(set) var hasFinalEvaluation = false

        fileprivate init(_ name: String, start: Instant) {
            self.name = name
            self.start = start
        }

        /// - Parameter isFinal: true if the body has returned.
        func beginEvaluation(at now: Instant, isFinal: Bool) {
            current = (now, isFinal)
        }

        func endEvaluation(at now: Instant) {
            guard let ended = current.take() else { return }

            hasBeenEvaluated = true
            hasFinalEvaluation = ended.isFinal
            longest = max(longest, now - ended.start)
        }

        fileprivate func gap(at now: Instant) -> String? {
            let cure = "let its condition read local state, or an agent that no fault affects"
            guard hasBeenEvaluated else { return "\(name) was never evaluated: \(cure)" }
            guard hasFinalEvaluation else { return "\(name) was not evaluated at the end: \(cure)" }

            // In a short run, a shorter wait already hides most of it.
            let half: Duration = (now - start) / 2
            guard longest > min(SimulationEvidence.maxEvaluationTime, max(.seconds(1), half)) else { return nil }
            return "\(name) was stuck for \(GoDuration.format(.milliseconds(longest.milliseconds))): \(cure)"
        }
    }

    /// The longest time that one evaluation of an invariant may take. It covers a request that waits for an election.
    static let maxEvaluationTime = Duration.seconds(30)

    private var asyncInvariants: [AsyncInvariant] = []
    private var helperRequestCount = 0
    private var openGaps: [Int: String] = [:]
    private var lastGap = 0

    var awaitsFinalEvaluation: Bool { asyncInvariants.contains { !$0.hasFinalEvaluation } }

    func addAsyncInvariant(_ name: String, at now: Instant) -> AsyncInvariant {
        let invariant = AsyncInvariant(name, start: now)
        asyncInvariants.append(invariant)
        return invariant
    }

    func countHelperRequest() {
        helperRequestCount += 1
    }

    /// Makes the run inconclusive, unless `closeGap` gets the returned number before the run ends.
    @discardableResult
    package func openGap(_ reason: String) -> Int {
        lastGap += 1
        openGaps[lastGap] = reason
        return lastGap
    }

    func closeGap(_ number: Int) {
        openGaps[number] = nil
    }

    func verdict(of world: World, syncInvariantCount: Int, at now: Instant) -> Verdict {
        var gaps = asyncInvariants.compactMap { $0.gap(at: now) }
        gaps += openGaps.keys.sorted().compactMap { openGaps[$0] }
        gaps += world.takeFaultGaps()

        // Setting up data shows nothing about how the code under test handles faults.
        let faultCount = world.cluster.faults.injectedCount
        let requestCount =
            world.cluster.journal.clientRequestCount + (world.cluster.faults.lastNumber == 0 ? helperRequestCount : 0)
        let invariants = counted(syncInvariantCount + asyncInvariants.count, "invariant")
        return Verdict(
            violation: nil,
            gaps: gaps,
            evidence: Verdict.Evidence(
                requestCount,
                "request",
                detail: "\(counted(faultCount, "fault")), \(invariants)"
            ),
            otherwise: "the code under test sent no request: start it with sim.spawn, and give it a transport"
        )
    }
}
