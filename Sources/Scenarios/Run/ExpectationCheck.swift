// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks one expectation during a run.
struct ExpectationCheck {
    /// Nil for a journal assertion, which is evaluated at the end.
    private let expected: ResolvedScenario.Expectation?
    /// The request statistics since the expectation became active; nil until then.
    private var tally: Tally?
    private var falseSince: Duration?
    /// The longest time for which the condition was false.
    private(set) var longest = Duration.zero
    /// True if the condition was still false at the last measurement, so that `longest` is only a lower bound.
    private(set) var isCutOff = false
    /// The time at which the expectation failed; nil if it has not.
    private(set) var brokenAt: Duration?
    /// The latest measurement, such as `12%`.
    private(set) var found = ""
    /// True while a condition on the cluster's state has never been false, even before the expectation became active.
    private var wasAlwaysTrue: Bool
    /// The reason why the run does not exercise the expectation; nil if it does.
    private(set) var gap: String?

    init(_ expected: ResolvedScenario.Expectation?) {
        self.expected = expected
        wasAlwaysTrue = expected.map { $0.manner.mayBeFalse && !$0.condition.measure.isCounted } ?? false
    }

    /// Evaluates the expectation at the current time.
    ///
    /// - Parameter recheck: receives the delay after which the caller must evaluate the expectation again.
    mutating func look(at run: RunningScenario, recheck: (Duration) -> Void) {
        guard brokenAt == nil, let expected else { return }

        if wasAlwaysTrue, run.canJudge(expected.condition) {
            var tally = Tally(from: 0)
            wasAlwaysTrue = run.check(expected.condition, &tally).holds
        }

        guard begins(expected, run, recheck) else { return }

        switch expected.manner {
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
            isCutOff = run.now - since >= longest && !holds

            if holds {
                falseSince = nil
                return
            }

            if falseSince == nil {
                recheck(limit + .nanoseconds(1))
            }

            falseSince = since
            if run.now - since > limit {
                brokenAt = run.now
            }
        }
    }

    /// Activates the expectation if its trigger has fired, and returns true if it is active.
    private mutating func begins(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario,
        _ recheck: (Duration) -> Void
    ) -> Bool {
        if tally != nil {
            return true
        }

        guard run.canJudge(expected.condition) else { return false }

        switch expected.start {
        case .at(let time):
            if run.now < time {
                if run.now == .zero {
                    recheck(time)
                }
                return false
            }
        case .over(let step):
            if !run.isOver(step: step) {
                return false
            }
        case .when(let condition):
            if !run.hasCome(condition) {
                return false
            }
        }

        tally = Tally(from: run.requests.count)
        return true
    }

    private mutating func measure(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario
    ) -> Bool {
        var tally = self.tally ?? Tally(from: 0)
        let state = run.check(expected.condition, &tally)
        self.tally = tally
        found = state.found
        return state.holds
    }

    private mutating func check(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario,
        hasToHold: Bool
    ) {
        if measure(expected, run) != hasToHold {
            brokenAt = run.now
        }
    }

    /// A description of the condition if it is false but still within its time limit; nil otherwise.
    var pending: String? {
        guard falseSince != nil, brokenAt == nil else { return nil }
        return expected.map { "\($0.condition.text) does not hold" }
    }

    /// Evaluates the expectation at the end of the run.
    ///
    /// - Parameter isCutShort: true if the run's command exited early. Expectations that never became active don't fail
    ///   then.
    mutating func conclude(_ claim: Expect.Claim, _ run: RunningScenario, isCutShort: Bool) {
        guard brokenAt == nil else { return }

        if let expected {
            if tally == nil {
                found = "never began to count"
                if !isCutShort {
                    brokenAt = run.now
                }
            } else if case .end = expected.manner {
                check(expected, run, hasToHold: true)
            } else if case .within = expected.manner, !wasAlwaysTrue {
                found += ", false for at most \(GoDuration.format(.milliseconds(longest.milliseconds)))"
            }

            gap = gap(expected, in: run.scenario)
        } else if case .journal(let match, let expectation) = claim {
            let verdict = run.testbed.verify(JournalCheck(match, expectation))
            found = verdict.reason
            if !verdict.holds {
                brokenAt = run.now
            }
        }
    }

    private func gap(_ expected: ResolvedScenario.Expectation, in scenario: Scenario) -> String? {
        guard brokenAt == nil, let tally else { return nil }

        let condition = expected.condition
        if condition.isCertain(toHold: expected.manner.hasToHold, in: scenario) {
            return "this can never be false"
        }
        if wasAlwaysTrue {
            return "this was true before the story began, and ever since"
        }

        let isAboutRequests = condition.measure.isCounted && condition.measure != .elections
        let isEmpty = tally.requests == 0 && tally.answers == 0 && !condition.subject.hasPrefix("/")
        return isAboutRequests && isEmpty ? "there were no requests" : nil
    }
}

/// The result of evaluating a condition at one moment.
struct ConditionState {
    let holds: Bool
    /// The measured value, such as `12%`.
    let found: String
}

/// Evaluation of conditions against the current state of the run.
extension RunningScenario {
    /// - Parameter tally: the requests that count for this condition.
    func check(_ condition: Condition, _ tally: inout Tally) -> ConditionState {
        let load = condition.load(in: scenario)
        let datacenter = condition.datacenter ?? testbed.agents[0].datacenter
        switch condition.measure {
        case .value:
            guard case .text(let bound) = condition.bound else { break }
            let value = testbed.value(of: condition.subject, in: datacenter)
            return ConditionState(
                holds: value.map { condition.comparison.holds($0, bound) } ?? (condition.comparison == .unequal),
                found: value.map(GoQuote.quote) ?? "no such key"
            )
        case .errors, .requests, .slowest, .outage:
            tally.read(requests, of: load)
            return compare(condition, requestNumber(condition, tally))
        case .leaders:
            let all = condition.datacenter.map { [$0] } ?? testbed.datacenters
            let leaderless = all.filter { testbed.leader(of: $0) == nil }
            let found = leaderless.isEmpty ? "a leader" : "no leader in " + leaderless.joined(separator: ", ")
            guard case .number(let bound, _) = condition.bound else { break }
            return ConditionState(
                holds: condition.comparison.holds(leaderless.isEmpty ? 1 : 0, bound),
                found: found
            )
        case .instances:
            return compare(condition, testbed.passingCount(condition.subject, in: datacenter))
        case .missing:
            guard let load,
                case .registrars(let count, let service, _, _) = scenario.loads[load].clients
            else {
                break
            }
            let passing = testbed.datacenters.reduce(0) { $0 + testbed.passingCount(service, in: $1) }
            return compare(condition, max(0, count - passing))
        case .elections:
            return compare(condition, timeline.elections(in: datacenter))
        case .index:
            return compare(condition, Int(clamping: testbed.index(of: datacenter)))
        case .holders:
            return compare(condition, clients.count { $0.load == load && $0.holdsLock && !$0.isStopped })
        case .backends:
            return compare(condition, knowledge[load ?? -1]?.keys.map(backends).min() ?? 0)
        case .outdated:
            return compare(condition, load.map(outdated) ?? 0)
        }

        return ConditionState(holds: false, found: "")
    }

    private func requestNumber(_ condition: Condition, _ tally: Tally) -> Double {
        guard case .number(_, let unit) = condition.bound else { return 0 }

        switch (condition.measure, unit) {
        case (.errors, .percent):
            return tally.answers == 0 ? 0 : 100 * Double(tally.errors) / Double(tally.answers)
        case (.errors, _):
            return Double(tally.errors)
        case (.slowest, _):
            return Double(tally.slowest.nanoseconds)
        case (.outage, _):
            return Double(tally.outage(at: now).nanoseconds)
        case (_, .perSecond):
            return Double(tally.busiest)
        default:
            let isPath = condition.subject.hasPrefix("/")
            return Double(isPath ? testbed.requests(to: condition.subject) : tally.requests)
        }
    }

    private func compare(_ condition: Condition, _ measured: Int) -> ConditionState {
        compare(condition, Double(measured))
    }

    private func compare(_ condition: Condition, _ measured: Double) -> ConditionState {
        guard case .number(let bound, let unit) = condition.bound else {
            return ConditionState(holds: false, found: "")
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

        return ConditionState(holds: condition.comparison.holds(measured, bound), found: found)
    }

    private func backends(_ client: Client.Knowledge) -> Int {
        switch client.sight {
        case .instances(let found): found.count
        case .addresses(let count): count
        case .nothing, .value: 0
        }
    }

    /// Returns the number of clients that have not seen the latest state of what they watch.
    private func outdated(_ load: Int) -> Int {
        (knowledge[load] ?? [:]).reduce(0) { sum, group in
            guard let truth = truth(for: group.key, of: load) else { return sum }
            return sum + (truth == (group.key.distrustsList ? .instances([]) : group.key.sight) ? 0 : group.value)
        }
    }

    /// Returns the result that a client should see; nil if it watches nothing.
    private func truth(for client: Client.Knowledge, of load: Int) -> Client.Sight? {
        switch scenario.loads[load].clients {
        case .watchers(_, let service, _):
            .instances(testbed.passing(service, in: client.datacenter))
        case .like(_, _, let service):
            // Some well-known clients watch something other than instances.
            if case .instances = client.sight {
                .instances(testbed.passing(service, in: client.datacenter))
            } else {
                nil
            }
        case .keyWatchers(_, let key, _):
            .value(testbed.value(of: key, in: client.datacenter))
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
    struct Answer {
        let isError: Bool
        let status: Int
        let took: Duration
        /// The request and the start of the response; empty unless it is an error.
        let words: String
    }

    let at: Duration
    let load: Int
    let client: Int
    /// Nil for the event of sending the request.
    let answer: Answer?
}

/// Request statistics for one load or for all, starting at a given event.
struct Tally {
    private(set) var requests = 0
    private(set) var answers = 0
    private(set) var errors = 0
    private(set) var slowest = Duration.zero
    /// The longest completed outage: the time that a client went without a successful response.
    private var longestOutage = Duration.zero
    /// The start of each client's ongoing outage.
    private var outages: [Client: Duration] = [:]
    /// The peak number of requests within one second.
    private(set) var busiest = 0

    private struct Client: Hashable {
        let load, number: Int
    }

    private var next: Int
    private var tail: Int
    private var recent = 0

    /// Returns the longest time that any client went without a successful response.
    func outage(at now: Duration) -> Duration {
        outages.values.reduce(longestOutage) { max($0, now - $1) }
    }

    /// Returns true if the longest outage has not ended, so that `outage` is only a lower bound.
    func isOutageCutOff(at now: Duration) -> Bool {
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
            guard let answer = event.answer else {
                requests += 1
                recent += 1

                while events[tail].at + .seconds(1) <= event.at {
                    if events[tail].answer == nil, load == nil || load == events[tail].load {
                        recent -= 1
                    }
                    tail += 1
                }

                busiest = max(busiest, recent)
                continue
            }

            answers += 1
            slowest = max(slowest, answer.took)
            let client = Client(load: event.load, number: event.client)
            if answer.isError {
                errors += 1
                outages[client] = outages[client] ?? event.at - answer.took
            } else if let since = outages.removeValue(forKey: client) {
                longestOutage = max(longestOutage, event.at - since)
            }
        }

        next = events.count
    }
}
