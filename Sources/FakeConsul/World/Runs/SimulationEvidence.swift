// SPDX-License-Identifier: MIT

/// The observations of a run of the user's code. They decide the verdict of a run that has not failed.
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

        /// - Parameter holds: false for a violation within the tolerance, which needs another evaluation.
        func endEvaluation(at now: Instant, holds: Bool) {
            guard let ended = current.take() else { return }

            hasBeenEvaluated = true
            hasFinalEvaluation = hasFinalEvaluation || ended.isFinal && holds
            longest = max(longest, now - ended.start)
        }

        fileprivate func gap(at now: Instant) -> String? {
            let advice = "let its condition read local state, or an agent that no fault affects"
            guard hasBeenEvaluated else { return "\(name) was never evaluated: \(advice)" }
            guard hasFinalEvaluation else { return "\(name) was not evaluated at the end: \(advice)" }

            // In a short run, a shorter wait already hides most of it.
            let half: Duration = (now - start) / 2
            guard longest > min(SimulationEvidence.maxEvaluationTime, max(.seconds(1), half)) else { return nil }
            return "\(name) was stuck for \(GoDuration.format(.milliseconds(longest.milliseconds))): \(advice)"
        }
    }

    /// The longest time that one evaluation of an invariant may take. It covers a request that waits for an election.
    static let maxEvaluationTime = Duration.seconds(30)

    private var asyncInvariants: [AsyncInvariant] = []
    private var summary = RunSummary()
    /// The synchronous conditions of `sometimes` that have not been true yet.
    private var conditions: [(goal: RunSummary.Goal, isTrue: () -> Bool)] = []
    /// The number of asynchronous conditions of `sometimes` that are still being checked.
    var asyncConditionCount = 0
    private var openGaps: [Int: String] = [:]
    private var lastGap = 0
    private(set) var limitations: [String] = []
    private var scheduleCount = 0
    private var invariants: [(name: String, since: Instant)] = []
    /// True if a scenario injects faults, which must then affect the code under test.
    package var hasScenarioFaults = false
    /// The number of schedules that only vary the data, which need not affect a request.
    var schedulesWithoutFaults = 0

    init(_ cluster: Cluster) {
        summary.runs = 1
        cluster.addObserver { [weak self] in self?.summary.count($1, in: $0) }
    }

    var awaitsFinalEvaluation: Bool { asyncConditionCount > 0 || asyncInvariants.contains { !$0.hasFinalEvaluation } }

    func addInvariant(_ name: String, at now: Instant) {
        invariants.append((name, now))
    }

    func addAsyncInvariant(_ name: String, at now: Instant) -> AsyncInvariant {
        addInvariant(name, at: now)
        let invariant = AsyncInvariant(name, start: now)
        asyncInvariants.append(invariant)
        return invariant
    }

    func countHelperRequest() {
        summary.helperRequests += 1
    }

    /// Makes the run inconclusive, unless `closeGap` gets the returned number before the run ends.
    @discardableResult
    package func openGap(_ reason: String) -> Int {
        lastGap += 1
        openGaps[lastGap] = reason
        return lastGap
    }

    /// Opens a gap for something that the run could not simulate. The report of a failure lists it too.
    func recordLimitation(_ reason: String) {
        if !limitations.contains(reason) {
            limitations.append(reason)
            openGap(reason)
        }
    }

    func closeGap(_ number: Int) {
        openGaps[number] = nil
    }

    func declare(_ goal: RunSummary.Goal) {
        summary.declare(goal)
    }

    /// Returns the goal that the next schedule of random faults reaches if the test waits for it.
    func declareSchedule() -> RunSummary.Goal {
        let goal = RunSummary.Goal.randomFault(schedule: scheduleCount)
        scheduleCount += 1
        declare(goal)
        return goal
    }

    func hasReached(_ goal: RunSummary.Goal) -> Bool {
        summary.hasReached(goal)
    }

    func reach(_ goal: RunSummary.Goal) {
        summary.reach(goal)
        conditions = conditions.filter { $0.goal != goal }
    }

    /// Checks the condition now, and in every call to `checkConditions`, until the goal is reached.
    func reach(_ goal: RunSummary.Goal, when isTrue: @escaping () -> Bool) {
        if isTrue() {
            return reach(goal)
        }
        conditions.append((goal, isTrue))
    }

    var hasConditions: Bool { !conditions.isEmpty }

    func checkConditions() {
        while let met = conditions.first(where: { $0.isTrue() }) {
            reach(met.goal)
        }
    }

    /// Returns what the run has observed, whether that is enough, and the reasons why it could have missed a violation.
    ///
    /// - Parameter hasAllFaults: false if faults were left out to reproduce a failure. The rest may have no effect.
    func finish(in world: World, hasAllFaults: Bool) -> (summary: RunSummary, evidence: Verdict, gaps: [String]) {
        let cluster = world.cluster
        let faults = world.takeFaultEvidence()
        conditions = []
        summary.exposure = cluster.journal.exposure.total
        summary.faults = cluster.faults.injectedCount
        summary.warnings += faults.warnings

        var missing = summary.faultGaps
        let hasRandomFaults = cluster.faults.scheduleCount > schedulesWithoutFaults
        if missing.isEmpty, hasAllFaults, hasRandomFaults, summary.faults == 0, summary.exposure.requests > 0 {
            missing = ["no random fault took effect: choose kinds that apply to the requests of the code under test"]
        } else if missing.isEmpty, hasAllFaults, hasScenarioFaults || hasRandomFaults {
            let verdict = (hasScenarioFaults ? summary.exposure : summary.exposure.toRandomFaults).verdict
            missing =
                verdict.isPass
                ? checkInvariants(wereActiveAt: cluster.journal.exposure.lastAffectedAt) : [verdict.reason]
        } else if summary.exposure.firstRejection != nil, let complaint = summary.exposure.lackOfSuccess {
            summary.warnings.append(complaint)
        }

        let detail = "\(counted(summary.faults, "fault")), \(counted(invariants.count, "invariant"))"
        let evidence = Verdict(
            violation: nil,
            gaps: missing,
            evidence: Verdict.Evidence(summary.requests, "request", detail: detail),
            otherwise: Exposure.noRequest
        )

        var gaps = asyncInvariants.compactMap { $0.gap(at: cluster.now) }
        gaps += openGaps.keys.sorted().compactMap { openGaps[$0] }.unique
        return (summary, evidence, gaps + faults.gaps)
    }

    /// Returns the complaints if all invariants were added later. Next to an earlier one, a late invariant may be meant
    /// for the time after the faults, and only gets a warning.
    private func checkInvariants(wereActiveAt time: Instant?) -> [String] {
        let complaints = invariants.filter { $0.since > time ?? .latest }.map {
            "\($0.name) was not active while a fault affected a request: declare it before the faults"
        }
        guard complaints.count < invariants.count else { return complaints }

        summary.warnings += complaints
        return []
    }
}
