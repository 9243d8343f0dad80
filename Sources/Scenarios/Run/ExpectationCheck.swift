// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks one expectation during a run.
struct ExpectationCheck {
    /// Nil for a journal assertion, which is evaluated at the end.
    private let expected: ResolvedScenario.Expectation?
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
    /// The reason why the run does not exercise the expectation; nil if it does.
    private(set) var untestedReason: String?

    init(_ expected: ResolvedScenario.Expectation?) {
        self.expected = expected
        wasAlwaysTrue = expected.map { $0.mode.mayBeFalse && !$0.condition.measure.isCumulative } ?? false
    }

    /// Evaluates the expectation at the current time.
    ///
    /// - Parameter recheck: receives the delay after which the caller must evaluate the expectation again.
    mutating func evaluate(at run: RunningScenario, recheck: (Duration) -> Void) {
        guard failedAt == nil, let expected else { return }

        if wasAlwaysTrue, run.canEvaluate(expected.condition) {
            var stats = RequestStats(from: 0)
            wasAlwaysTrue = run.check(expected.condition, &stats).holds
        }

        guard activate(expected, run, recheck) else { return }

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
                failedAt = run.now
            }
        }
    }

    /// Activates the expectation if its trigger has fired, and returns true if it is active.
    private mutating func activate(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario,
        _ recheck: (Duration) -> Void
    ) -> Bool {
        if stats != nil {
            return true
        }

        guard run.canEvaluate(expected.condition) else { return false }

        switch expected.start {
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
        return true
    }

    private mutating func measure(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario
    ) -> Bool {
        var stats = self.stats ?? RequestStats(from: 0)
        let state = run.check(expected.condition, &stats)
        self.stats = stats
        measuredValue = state.measuredValue
        return state.holds
    }

    private mutating func check(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario,
        hasToHold: Bool
    ) {
        if measure(expected, run) != hasToHold {
            failedAt = run.now
        }
    }

    /// The reason for a failure, such as `got 12%`.
    var failureDescription: String { stats == nil ? measuredValue : "got \(measuredValue)" }

    /// A description of the condition if it is false but still within its time limit; nil otherwise.
    var pending: String? {
        guard falseSince != nil, failedAt == nil else { return nil }
        return expected.map { "\($0.condition.text) is still false" }
    }

    /// Evaluates the expectation at the end of the run.
    ///
    /// - Parameter isCutShort: true if the run's command exited early. Expectations that never became active don't fail
    ///   then.
    mutating func conclude(_ assertion: Expect.Assertion, _ run: RunningScenario, isCutShort: Bool) {
        guard failedAt == nil else { return }

        if let expected {
            if stats == nil {
                measuredValue = "never evaluated"
                if !isCutShort {
                    failedAt = run.now
                }
            } else if case .end = expected.mode {
                check(expected, run, hasToHold: true)
            } else if case .within = expected.mode, !wasAlwaysTrue {
                let needsLeader = expected.condition.measure == .leaders && expected.condition.comparison == .atLeast
                let label = needsLeader ? "longest time without a leader" : "longest time to recover"
                measuredValue = "\(label): \(GoDuration.format(.milliseconds(longest.milliseconds)))"
            }

            untestedReason = untestedReason(expected, in: run.scenario)
        } else if case .journal(let match, let expectation) = assertion {
            let verdict = run.testbed.journal.verify(JournalCheck(match, expectation))
            measuredValue = verdict.reason
            if !verdict.passed {
                failedAt = run.now
            }
        }
    }

    private func untestedReason(_ expected: ResolvedScenario.Expectation, in scenario: Scenario) -> String? {
        guard failedAt == nil, let stats else { return nil }

        let condition = expected.condition
        if condition.isTrivial(toHold: expected.mode.hasToHold, in: scenario) {
            return "it can never fail"
        }
        if wasAlwaysTrue {
            return "it was true from the start"
        }

        let isAboutRequests = condition.measure.isCumulative && condition.measure != .elections
        let isEmpty = stats.requests == 0 && stats.responses == 0 && !condition.subject.hasPrefix("/")
        return isAboutRequests && isEmpty ? "there were no requests" : nil
    }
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
            let passing = testbed.datacenters.reduce(0) { $0 + testbed.state.passingCount(service, in: $1) }
            return compare(condition, max(0, count - passing))
        case .elections:
            return compare(condition, timeline.elections(in: datacenter))
        case .index:
            return compare(condition, Int(clamping: testbed.state.index(of: datacenter)))
        case .holders:
            return compare(condition, clients.count { $0.load == load && $0.holdsLock && !$0.isStopped })
        case .backends:
            return compare(condition, viewCounts[load ?? -1]?.keys.map(backends).min() ?? 0)
        case .outdated:
            return compare(condition, load.map(outdated) ?? 0)
        }

        return ConditionState(holds: false, measuredValue: "")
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
            let isPath = condition.subject.hasPrefix("/")
            return Double(isPath ? testbed.journal.requests(to: condition.subject) : stats.requests)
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
