// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks one expectation during a run.
struct ExpectationCheck {
    /// Nil for a journal assertion, which is evaluated at the end.
    private let expected: ResolvedScenario.Expectation?
    private let start: ResolvedScenario.Trigger
    /// The time at which the expectation became active; nil if it includes the warm-up, or is not active yet.
    private var activeSince: Instant?
    /// The request statistics since the expectation became active; nil until then.
    private var stats: RequestStats?
    private var falseSince: Duration?
    /// The longest time for which the condition was false.
    private(set) var longest = Duration.zero
    /// True if the condition was still false at the last measurement, so that `longest` is only a lower bound.
    private(set) var isLowerBound = false
    /// The time at which the expectation failed; nil if it has not.
    private(set) var failedAt: Duration?
    /// The latest measurement, such as `12%`.
    private(set) var measuredValue = ""
    /// True while a condition on the cluster's state has never been false, even before the expectation became active.
    private var wasAlwaysTrue: Bool
    /// True once the subject of the condition has existed: see `RunningScenario.hasSubject`.
    private var hasSeenSubject = false
    private var evaluations = 0
    /// True if the expectation was still not met when the run healed its last faults.
    var dependsOnHealing = false
    /// The measurement that violated the expectation before that healing.
    private var valueBeforeHealing: String?
    /// True if the verdict was decided before the final healing.
    private var isClosed = false
    /// True if the command has reset the cluster or injected a fault, which changes what the expectation measures.
    private var isInterrupted = false
    /// True if that doesn't matter, because the expectation says nothing about the command.
    var isSkipped: Bool { isInterrupted && !isClosed && failedAt == nil && expected?.condition.isAboutPath == false }
    /// True if the expectation is about requests or data, which a command can change.
    var canJudgeCommand: Bool {
        guard let condition = expected?.condition else { return true }
        return condition.isAboutPath || [.value, .instances].contains(condition.measure)
    }
    private(set) var verdict = Verdict.inconclusive("the run ended before it was decided")

    init(_ expected: ResolvedScenario.Expectation?, start: ResolvedScenario.Trigger) {
        self.start = start
        self.expected = expected
        wasAlwaysTrue = expected.map { $0.mode.mayBeFalse && !$0.condition.measure.isCumulative } ?? false
    }

    /// Evaluates the expectation at the current time.
    ///
    /// - Parameter recheck: receives the delay after which the caller must evaluate the expectation again.
    mutating func evaluate(at run: RunningScenario, recheck: (Duration) -> Void) {
        guard failedAt == nil, !isInterrupted else { return }
        guard !isClosed else { return checkMutualExclusion(run) }

        let isActive = activate(run, recheck)
        guard let expected else { return }

        if wasAlwaysTrue, run.canEvaluate(expected.condition) {
            var stats = RequestStats(from: 0)
            wasAlwaysTrue = run.check(expected.condition, &stats).holds
        }

        // Keys, services and lock holders may be expected to be gone. Otherwise, clients must act while it applies.
        if !hasSeenSubject, isActive || expected.condition.measure.subject != .load || expected.forbidsHolders {
            hasSeenSubject = run.hasSubject(of: expected.condition)
        }

        guard isActive else { return }

        switch expected.mode {
        case .end:
            return
        case .always:
            check(expected, run, hasToHold: true)
        case .never:
            check(expected, run, hasToHold: false)
        case .within(let limit):
            let holds = measure(expected, run)
            let since = falseSince ?? run.now
            longest = max(longest, run.now - since)
            isLowerBound = run.now - since >= longest && !holds

            if holds {
                falseSince = nil
                return
            }

            if falseSince == nil {
                recheck(limit + .nanoseconds(1))
            }

            falseSince = since
            if run.now - since > limit {
                fail(at: run.now)
            }
        }
    }

    /// Activates the expectation if its trigger has fired, and returns true if it is active.
    private mutating func activate(_ run: RunningScenario, _ recheck: (Duration) -> Void) -> Bool {
        if stats != nil {
            return true
        }

        if let expected, !run.canEvaluate(expected.condition) {
            return false
        }

        switch start {
        case .at(let time):
            if run.now < time {
                if run.now == .zero {
                    recheck(time)
                }
                return false
            }
        case .afterStep(let step):
            if !run.isOver(step: step) {
                return false
            }
        case .when(let condition):
            if !run.isTriggered(condition) {
                return false
            }
        }

        stats = RequestStats(from: run.requests.count)
        activeSince = run.now > .zero ? run.testbed.now : nil
        if let expected, expected.condition.isAboutPath, run.now > .zero {
            stats?.earlierRequestsToPath = run.testbed.journal.requests(to: expected.condition.subject)
        }
        return true
    }

    private mutating func measure(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario
    ) -> Bool {
        var stats = self.stats ?? RequestStats(from: 0)
        let state = run.check(expected.condition, &stats)
        self.stats = stats
        evaluations += 1
        measuredValue = state.measuredValue
        return state.holds
    }

    private mutating func check(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario,
        hasToHold: Bool
    ) {
        if measure(expected, run) != hasToHold {
            fail(at: run.now)
        }
    }

    private mutating func fail(at time: Duration) {
        failedAt = time
        verdict = .failed("got \(valueBeforeHealing ?? measuredValue)")
    }

    /// Two holders of a lock are a bug whatever has caused them, so a limit on holders outlasts the healing.
    private mutating func checkMutualExclusion(_ run: RunningScenario) {
        guard let expected, stats != nil, expected.condition.measure == .holders, !expected.mode.mayBeFalse,
            run.holders(of: expected.condition.load(in: run.scenario)) > 1
        else { return }
        check(expected, run, hasToHold: expected.mode.hasToHold)
    }

    /// Decides the expectation now, unless it is not met yet or an outage in progress can still violate it.
    ///
    /// - Parameter isHealing: true if faults are about to be healed, so that no later evidence would count.
    mutating func closeIfMet(_ assertion: Expect.Assertion, _ run: RunningScenario, isHealing: Bool) {
        guard !isClosed, !isInterrupted, stats != nil, let end = run.stepsEndedAt, !isUndecided(since: end, in: run),
            !awaitsElection(in: run)
        else { return }

        var decided = self
        decided.evaluate(at: run) { _ in }
        decided.conclude(assertion, run)
        let isMet = decided.failedAt == nil && decided.falseSince == nil
        if isMet, isHealing || decided.verdict.isPass {
            self = decided
            isClosed = true
        }
    }

    /// Returns true while the last step may still cause an election, which counts unless the scenario has a duration.
    func awaitsElection(in run: RunningScenario) -> Bool {
        guard expected?.condition.measure == .elections, failedAt == nil, !isClosed, !isInterrupted,
            run.scenario.duration == nil, let end = run.stepsEndedAt, run.now < end + Self.recoveryTime
        else { return false }

        return run.testbed.datacenters.contains { run.testbed.state.leader(of: $0) == nil }
    }

    /// Keeps the final healing from starting the expectation, and from making it pass.
    mutating func willHeal(_ assertion: Expect.Assertion, _ run: RunningScenario) {
        guard !isClosed, !isInterrupted, failedAt == nil else { return }

        var decided = self
        decided.conclude(assertion, run)
        if stats == nil {
            self = decided
            isClosed = true
        } else if decided.failedAt != nil {
            dependsOnHealing = true
            valueBeforeHealing = decided.measuredValue
        }
    }

    /// A description of the condition if it is false but still within its time limit; nil otherwise.
    var pending: String? {
        guard falseSince != nil, failedAt == nil else { return nil }
        return expected.map { "\($0.condition.text) is still false" }
    }

    /// Returns true while an outage lasts that had begun by a given time, and has not failed the expectation yet.
    func isUndecided(since time: Duration, in run: RunningScenario) -> Bool {
        guard failedAt == nil, !isInterrupted, !isClosed, let expected, var stats else { return false }

        let condition = expected.condition
        let isMet = run.check(condition, &stats).holds == expected.mode.hasToHold
        switch (condition.measure, expected.mode) {
        case (.outage, _), (.slowest, _):
            guard isMet, condition.isUpperLimit == expected.mode.hasToHold else { return false }
            return condition.measure == .outage && stats.hasOutage(since: time)
                || run.hasPendingRequest(of: condition.load(in: run.scenario), since: time)
        case (_, .within):
            return falseSince.map { $0 <= time } ?? false
        case (.errors, _):
            guard condition.isUpperLimit == expected.mode.hasToHold || condition.comparison == .equal else {
                return false
            }
            return !isMet || run.hasPendingRequest(of: condition.load(in: run.scenario), since: time)
        case (let measure, .end):
            return !isMet && !measure.isCumulative
        default:
            return false
        }
    }

    /// The time for which the final healing waits while the expectation is undecided.
    var timeToDecide: Duration {
        if case .within(let limit)? = expected?.mode {
            return limit + Self.recoveryTime
        }
        guard case .number(let bound, .duration)? = expected?.condition.bound else { return Self.recoveryTime }
        return .nanoseconds(Int64(min(bound, Double(Scenario.durationRange.upperBound.nanoseconds) / 2)))
            + Self.recoveryTime
    }

    private static let metAfterHealing = Verdict.inconclusive(
        "it was only met after the final healing; to expect a recovery, end the fault with for or heal"
    )

    /// The time in which a cluster gets over a fault that it tolerates, such as the loss of its leader.
    private static let recoveryTime = Duration.seconds(60)

    /// The scenario restores its data and its faults after a reset, but not the journal or the state of its clients.
    mutating func clusterWasReset() {
        let isRestored = [.leaders, .value, .instances].contains(expected?.condition.measure)
        // The length of an outage is unknown if the reset has ended it.
        isInterrupted = isInterrupted || !isRestored || falseSince != nil
        falseSince = nil
    }

    /// Limits on elections and on the simulated clients hold for the scenario's faults, but not for further ones.
    mutating func commandInjectedFault() {
        guard !canJudgeCommand else { return }

        isInterrupted = true
        falseSince = nil
    }

    /// Evaluates the expectation at the end of the run.
    mutating func conclude(_ assertion: Expect.Assertion, _ run: RunningScenario) {
        guard !isClosed else { return }

        if isInterrupted {
            verdict =
                failedAt == nil
                ? .inconclusive("not checked, because the command has \(run.interference ?? "")") : verdict
            return
        }

        guard stats != nil else {
            verdict = .inconclusive("never evaluated, because its start time or trigger did not come")
            return
        }

        if case .journal(var match, let expectation) = assertion {
            match.since = [match.since, activeSince].compactMap { $0 }.max()
            verdict = run.testbed.journal.verify(JournalCheck(match, expectation)).verdict
            failedAt = verdict.isFailure ? run.now : nil
            if dependsOnHealing, verdict.isPass {
                verdict = Self.metAfterHealing
            }
        }

        guard failedAt == nil, let expected else { return }

        if case .end = expected.mode {
            check(expected, run, hasToHold: true)
        } else if case .within = expected.mode {
            let needsLeader = expected.condition.measure == .leaders && expected.condition.comparison == .atLeast
            let label = needsLeader ? "longest time without a leader" : "longest time to recover"
            measuredValue = "\(label): \(GoDuration.format(.milliseconds(longest.milliseconds)))"
        }

        if failedAt == nil, let stats {
            verdict = verdictWithoutViolation(expected, stats, run)
        }
    }

    private func verdictWithoutViolation(
        _ expected: ResolvedScenario.Expectation,
        _ stats: RequestStats,
        _ run: RunningScenario
    ) -> Verdict {
        let condition = expected.condition
        if condition.isTrivial(toHold: expected.mode.hasToHold, in: run.scenario) {
            return .inconclusive("it can never fail")
        }
        if dependsOnHealing {
            return Self.metAfterHealing
        }
        if condition.isUpperLimit == expected.mode.hasToHold, let name = run.watchersWithHiddenOutage(condition) {
            return .inconclusive("a blocking query that hangs is no error; expect outdated of \(name) = 0 instead")
        }
        // With a fault, staying true is a result, as for the leader while a follower crashes.
        if wasAlwaysTrue, !run.timeline.faults.contains(where: { $0.state != nil }) {
            return .inconclusive("it was true from the start; if it should stay true, use always")
        }

        // A condition that was once false has shown that its subject exists.
        let needsSubject = !expected.mode.mayBeFalse || wasAlwaysTrue
        var observed = (count: hasSeenSubject || !needsSubject ? evaluations : 0, noun: "evaluation")
        var absence = "the simulated clients got no response; to check a command's requests, use journal"
        switch condition.measure {
        case .requests where condition.isAboutPath:
            return pathVerdict(expected, stats, run)
        case .requests:
            observed = (stats.requests, "request")
        case .errors, .slowest, .outage:
            observed = (stats.responses, "response")
        case .holders:
            absence = "no client held the lock"
        case .instances:
            absence = "the service never had a passing instance"
        case .value:
            absence = "the key never existed"
        case .backends, .outdated, .missing, .leaders, .elections, .index:
            break
        }

        let evidence = Verdict.Evidence(
            observed.count,
            observed.noun,
            detail: Double(measuredValue) == nil ? measuredValue : "last value \(measuredValue)"
        )
        return Verdict(violation: nil, evidence: evidence, otherwise: absence)
    }

    /// Asks the journal for evidence. It knows whether it is complete, and what counts for a check of absence.
    private func pathVerdict(
        _ expected: ResolvedScenario.Expectation,
        _ stats: RequestStats,
        _ run: RunningScenario
    ) -> Verdict {
        let condition = expected.condition
        let total = run.testbed.journal.requests(to: condition.subject)
        let count = total - stats.earlierRequestsToPath
        if count == 0, case .number(let bound, _) = condition.bound,
            condition.comparison.holds(1, bound) == expected.mode.hasToHold
        {
            return .inconclusive("no request matched the path")
        }

        let match = JournalMatch(RequestMatch(path: PathPattern(condition.subject)), since: activeSince)
        let matching = run.testbed.journal.verify(JournalCheck(match, .atLeast(1))).count
        let verdict = run.testbed.journal.verify(JournalCheck(match, .atMost(count == 0 ? matching : total))).verdict
        return verdict.isPass
            ? Verdict.Evidence(count, "request").map(Verdict.passed) ?? verdict : .inconclusive(verdict.reason)
    }
}

extension ResolvedScenario.Expectation {
    /// True if a single lock holder violates the expectation.
    fileprivate var forbidsHolders: Bool {
        guard condition.measure == .holders, case .number(let bound, _) = condition.bound else { return false }
        return condition.comparison.holds(1, bound) != mode.hasToHold
    }
}

extension Condition {
    var isAboutPath: Bool { measure == .requests && subject.hasPrefix("/") }
    fileprivate var isUpperLimit: Bool { comparison == .less || comparison == .atMost }
}

/// The result of evaluating a condition at one moment.
struct ConditionState {
    let holds: Bool
    /// The measured value, such as `12%`.
    let measuredValue: String
}

/// Evaluation of conditions against the current state of the run.
extension RunningScenario {
    /// - Parameter stats: the requests that count for this condition.
    func check(_ condition: Condition, _ stats: inout RequestStats) -> ConditionState {
        let load = condition.load(in: scenario)
        let datacenter = condition.datacenter ?? testbed.agents[0].datacenter
        switch condition.measure {
        case .value:
            guard case .text(let bound) = condition.bound else { break }
            let value = testbed.state.value(of: condition.subject, in: datacenter)
            return ConditionState(
                holds: value.map { condition.comparison.holds($0, bound) } ?? (condition.comparison == .unequal),
                measuredValue: value.map(GoQuote.quote) ?? "no such key"
            )
        case .errors, .requests, .slowest, .outage:
            stats.read(requests, of: load)
            return compare(condition, requestMetric(condition, stats))
        case .leaders:
            let all = condition.datacenter.map { [$0] } ?? testbed.datacenters
            let leaderless = all.filter { testbed.state.leader(of: $0) == nil }
            let found = leaderless.isEmpty ? "a leader" : "no leader in " + leaderless.joined(separator: ", ")
            guard case .number(let bound, _) = condition.bound else { break }
            return ConditionState(
                holds: condition.comparison.holds(leaderless.isEmpty ? 1 : 0, bound),
                measuredValue: found
            )
        case .instances:
            return compare(condition, testbed.state.passingCount(condition.subject, in: datacenter))
        case .missing:
            guard let load,
                case .registrars(let count, let service, _, _) = scenario.loads[load].clients
            else {
                break
            }
            let passing = testbed.datacenters.reduce(0) { $0 + passingCount(service, of: load, in: $1) }
            return compare(condition, max(0, count - passing))
        case .elections:
            return compare(condition, timeline.elections(in: datacenter))
        case .index:
            return compare(condition, Int(clamping: testbed.state.index(of: datacenter)))
        case .holders:
            return compare(condition, holders(of: load))
        case .backends:
            return compare(condition, viewCounts[load ?? -1]?.keys.map(backends).min() ?? 0)
        case .outdated:
            return compare(condition, load.map(outdated) ?? 0)
        }

        return ConditionState(holds: false, measuredValue: "")
    }

    /// Returns true if there is something for a condition to measure now, such as a lock holder or a key.
    fileprivate func hasSubject(of condition: Condition) -> Bool {
        let load = condition.load(in: scenario)
        let datacenter = condition.datacenter ?? testbed.agents[0].datacenter
        return switch condition.measure {
        case .value: testbed.state.value(of: condition.subject, in: datacenter) != nil
        case .instances: testbed.state.passingCount(condition.subject, in: datacenter) > 0
        case .holders: clients.contains { $0.load == load && $0.holdsLock }
        case .backends, .outdated: viewCounts[load ?? -1]?.keys.contains { $0.lastResult != .nothing } ?? false
        case .errors, .requests, .slowest, .outage, .missing, .leaders, .elections, .index: true
        }
    }

    /// Returns the name of the watchers that a limit on outages is about, if a fault has lasted longer than that limit.
    fileprivate func watchersWithHiddenOutage(_ condition: Condition) -> String? {
        guard condition.measure == .outage, case .number(let bound, _) = condition.bound,
            timeline.faults.contains(where: { Double((($0.to ?? now) - $0.from).nanoseconds) >= bound })
        else {
            return nil
        }

        let loads = condition.load(in: scenario).map { [scenario.loads[$0]] } ?? scenario.loads
        let areWatchers = loads.allSatisfy { load in
            switch load.clients {
            case .watchers, .keyWatchers: true
            default: false
            }
        }
        return areWatchers ? loads.first?.name : nil
    }

    /// Returns true if a client has had no response since it sent a request before a given time. Only loads without
    /// blocking queries count.
    fileprivate func hasPendingRequest(of load: Int?, since time: Duration) -> Bool {
        scenario.loads.indices.filter { load == nil || load == $0 }.contains { load in
            switch scenario.loads[load].clients {
            case .writers, .readers, .callers, .resolvers, .registrars: break
            case .watchers, .keyWatchers, .lockers, .like: return false
            }

            var seen: Set<Int> = []
            for event in requests.reversed() where event.load == load && seen.insert(event.client).inserted {
                if event.response == nil, event.at < time {
                    return true
                }
                if seen.count == scenario.loads[load].clients.count {
                    break
                }
            }
            return false
        }
    }

    private func requestMetric(_ condition: Condition, _ stats: RequestStats) -> Double {
        guard case .number(_, let unit) = condition.bound else { return 0 }

        switch (condition.measure, unit) {
        case (.errors, .percent):
            return stats.responses == 0 ? 0 : 100 * Double(stats.errors) / Double(stats.responses)
        case (.errors, _):
            return Double(stats.errors)
        case (.slowest, _):
            return Double(stats.slowest.nanoseconds)
        case (.outage, _):
            return Double(stats.outage(at: now).nanoseconds)
        case (_, .perSecond):
            return Double(stats.peakRate)
        default:
            guard condition.isAboutPath else { return Double(stats.requests) }
            return Double(testbed.journal.requests(to: condition.subject) - stats.earlierRequestsToPath)
        }
    }

    private func compare(_ condition: Condition, _ measured: Int) -> ConditionState {
        compare(condition, Double(measured))
    }

    private func compare(_ condition: Condition, _ measured: Double) -> ConditionState {
        guard case .number(let bound, let unit) = condition.bound else {
            return ConditionState(holds: false, measuredValue: "")
        }

        let number = measured.short
        let found =
            switch unit {
            case .percent:
                number + "%"
            case .perSecond:
                number + "/s"
            case .duration:
                GoDuration.format(.milliseconds(Duration.nanoseconds(Int64(measured)).milliseconds))
            default:
                number
            }

        return ConditionState(holds: condition.comparison.holds(measured, bound), measuredValue: found)
    }

    private func passingCount(_ service: String, of load: Int, in datacenter: String) -> Int {
        guard let prefix = instancePrefix(of: load, sharing: service) else {
            return testbed.state.passingCount(service, in: datacenter)
        }
        return testbed.state.passing(service, in: datacenter).count { $0.hasPrefix(prefix) }
    }

    fileprivate func holders(of load: Int?) -> Int {
        clients.count { $0.load == load && $0.holdsLock && !$0.isStopped }
    }

    private func backends(_ client: Client.View) -> Int {
        switch client.lastResult {
        case .instances(let found): found.count
        case .addresses(let count): count
        case .nothing, .value: 0
        }
    }

    /// Returns the number of clients that have not seen the latest state of what they watch.
    private func outdated(_ load: Int) -> Int {
        (viewCounts[load] ?? [:]).reduce(0) { sum, group in
            guard let expectedResult = expectedResult(for: group.key, of: load) else { return sum }
            return sum
                + (expectedResult == (group.key.distrustsList ? .instances([]) : group.key.lastResult)
                    ? 0 : group.value)
        }
    }

    /// Returns the result that a client should see; nil if it watches nothing.
    private func expectedResult(for client: Client.View, of load: Int) -> Client.WatchResult? {
        switch scenario.loads[load].clients {
        case .watchers(_, let service, _):
            .instances(testbed.state.passing(service, in: client.datacenter))
        case .like(_, _, let service):
            // Some well-known clients watch something other than instances.
            if case .instances = client.lastResult {
                .instances(testbed.state.passing(service, in: client.datacenter))
            } else {
                nil
            }
        case .keyWatchers(_, let key, _):
            .value(testbed.state.value(of: key, in: client.datacenter))
        default:
            nil
        }
    }
}

extension Double {
    /// The number with at most two decimals.
    var short: String {
        let rounded = (self * 100).rounded() / 100
        return rounded == rounded.rounded() ? "\(Int(rounded))" : "\(rounded)"
    }
}

/// A simulated client's request, or the response to it.
struct RequestEvent {
    struct Response {
        let isError: Bool
        let status: Int
        let took: Duration
        /// The request and the start of the response; empty unless it is an error.
        let message: String
    }

    let at: Duration
    let load: Int
    let client: Int
    /// Nil for the event of sending the request.
    let response: Response?
}

/// Request statistics for one load or for all, starting at a given event.
struct RequestStats {
    private(set) var requests = 0
    private(set) var responses = 0
    private(set) var errors = 0
    private(set) var slowest = Duration.zero
    /// The longest completed outage: the time that a client went without a successful response.
    private var longestOutage = Duration.zero
    /// The start of each client's ongoing outage.
    private var outages: [Client: Duration] = [:]
    /// The peak number of requests within one second.
    private(set) var peakRate = 0
    /// The requests in the journal that precede an expectation on a path.
    var earlierRequestsToPath = 0

    private struct Client: Hashable {
        let load: Int
        let number: Int
    }

    private var next: Int
    private var tail: Int
    private var recent = 0

    /// Returns the longest time that any client went without a successful response.
    func outage(at now: Duration) -> Duration {
        outages.values.reduce(longestOutage) { max($0, now - $1) }
    }

    /// Returns true if a client has had no successful response since this time, but an error.
    func hasOutage(since time: Duration) -> Bool {
        outages.values.contains { $0 <= time }
    }

    /// Returns true if the longest outage has not ended, so that `outage` is only a lower bound.
    func isOutageOngoing(at now: Duration) -> Bool {
        outage(at: now) > longestOutage
    }

    /// - Parameter event: the index of the first event to include.
    init(from event: Int) {
        next = event
        tail = event
    }

    /// Adds the events since the last call, for one load or, if `load` is nil, for all.
    mutating func read(_ events: [RequestEvent], of load: Int?) {
        for event in events[next...] where load == nil || load == event.load {
            guard let response = event.response else {
                requests += 1
                recent += 1

                while events[tail].at + .seconds(1) <= event.at {
                    if events[tail].response == nil, load == nil || load == events[tail].load {
                        recent -= 1
                    }
                    tail += 1
                }

                peakRate = max(peakRate, recent)
                continue
            }

            responses += 1
            slowest = max(slowest, response.took)
            let client = Client(load: event.load, number: event.client)
            if response.isError {
                errors += 1
                outages[client] = outages[client] ?? event.at - response.took
            } else if let since = outages.removeValue(forKey: client) {
                longestOutage = max(longestOutage, event.at - since)
            }
        }

        next = events.count
    }
}
