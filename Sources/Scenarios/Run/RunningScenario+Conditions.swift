// SPDX-License-Identifier: MIT

import FakeConsul

/// The result of evaluating a condition at one moment.
struct ConditionState {
    let holds: Bool
    /// The measured value, such as `12%`.
    var measuredValue: String
    /// The same as a number, if it is one.
    var number: Double?
    /// The replicas or the error behind the value, for the report of a failure.
    var detail = ""
    /// False for the value of a program that doesn't run, which violates neither `always` nor `never`.
    var isKnown = true
}

/// The part of a run that a cumulative condition counts.
struct Tally {
    var requests: RequestStats
    /// The value of the condition's counter at the start.
    var baseline = 0

    /// - Parameter start: nil for the whole run.
    init(for condition: Condition?, since start: Duration? = nil) {
        requests = RequestStats(since: start, keepsLatencies: condition?.measure == .percentile)
    }
}

/// Evaluation of conditions against the current state of the run.
extension RunningScenario {
    /// Returns false while it is too early to evaluate a condition on clients. They need a moment to get their first
    /// responses, but conditions on request statistics apply immediately.
    func canEvaluate(_ condition: Condition) -> Bool {
        guard let load = condition.load else { return true }
        guard let start = timeline.loads[load] else { return false }
        return condition.isCumulative || now >= start + timing.warmUpTime
    }

    /// Evaluates a condition for the whole run so far.
    func check(_ condition: Condition) -> ConditionState {
        var tally = Tally(for: condition)
        return check(condition, &tally)
    }

    /// - Parameter forAll: true if a value must match for all replicas, and false if one is enough.
    func check(_ condition: Condition, _ tally: inout Tally, forAll: Bool = true) -> ConditionState {
        let datacenter = datacenter(of: condition)
        switch condition.measure {
        case .value:
            return checkValue(condition, forAll: forAll)
        case .requests where condition.isAboutPath, .elections, .lines, .calls:
            return compare(condition, counter(of: condition) - tally.baseline)
        case .errors, .requests, .slowest, .percentile, .outage:
            return checkRequests(condition, &tally.requests)
        case .leaders:
            let all = condition.datacenter.map { [$0] } ?? testbed.datacenters
            let leaderless = all.filter { testbed.state.leader(of: $0) == nil }
            let found = leaderless.isEmpty ? "a leader" : "no leader in " + leaderless.joined(separator: ", ")
            return ConditionState(holds: condition.holds(for: leaderless.isEmpty ? 1 : 0), measuredValue: found)
        case .passing:
            let passing = probe(of: condition)?.samples.filter { $0.sample.failure == nil } ?? []
            var state = compare(condition, passing.count)
            state.detail =
                passing.isEmpty
                ? probe(of: condition)?.latestFailure ?? "" : passing.map(\.replica).joined(separator: ", ")
            return state
        case .alerts:
            let firing = alerts?.firingAlerts(for: condition) ?? []
            var state = compare(condition, firing.count)
            state.detail = firing.prefix(3).joined(separator: ", ")
            return state
        case .instances:
            return compare(condition, testbed.state.passingCount(condition.subject, in: datacenter))
        case .index:
            return compare(condition, Int(clamping: testbed.state.index(of: datacenter)))
        case .missing:
            return compare(condition, condition.load.map(clients.missing) ?? 0)
        case .holders:
            return compare(condition, condition.load.map(clients.holders) ?? 0)
        case .backends:
            return compare(condition, condition.load.map(clients.backends) ?? 0)
        case .outdated:
            return compare(condition, condition.load.map(clients.outdated) ?? 0)
        }
    }

    /// Returns the number of elections, lines, calls or requests to a path; 0 for other conditions.
    func counter(of condition: Condition) -> Int {
        switch condition.measure {
        case .elections: timeline.elections(in: datacenter(of: condition))
        case .lines: probe(of: condition)?.lineCount ?? 0
        case .calls: receiver(of: condition)?.count(for: condition) ?? 0
        default: condition.isAboutPath ? testbed.journal.requests(to: condition.subject) : 0
        }
    }

    func probe(of condition: Condition) -> ProbeRunner? {
        if case .probe(let index) = condition.source { programs?.probes[index] } else { nil }
    }

    func receiver(of condition: Condition) -> ReceiverLog? {
        receivers.first { condition.measure == .calls && $0.name == condition.subject }
    }

    /// Returns the time of the sample that a condition on a probe's state or on alerts sees; nil for other conditions.
    func sampleTime(of condition: Condition) -> Duration? {
        guard condition.measure != .alerts else { return alerts?.sampleTime }
        return condition.isCumulative ? nil : probe(of: condition)?.sampleTime
    }

    /// A misspelled probe in `value of` looks like a key.
    func probeHint(for condition: Condition) -> String {
        SpellingSuggestion.hint(for: condition.subject, among: scenario.probes.map(\.name)) ?? ""
    }

    /// Returns true if a load, a probe or a program still waits for the response to a request from before a time.
    func hasPendingRequest(for condition: Condition, since time: Duration) -> Bool {
        switch condition.source {
        case .cluster, .load: clients.hasPendingRequest(of: condition.load, since: time)
        case .probe: probe(of: condition).map { $0.completeUntil < time } ?? false
        case .replicas(let replicas):
            testbed.journal.hasOpenRequest(of: Array(scenario.replicaNames[replicas]), before: startedAt + time)
        }
    }

    /// Returns true if there is something for a condition to measure now, such as a lock holder or a key.
    func hasSubject(of condition: Condition) -> Bool {
        let datacenter = datacenter(of: condition)
        return switch condition.measure {
        case .value:
            probe(of: condition)?.hasHadValue ?? (testbed.state.value(of: condition.subject, in: datacenter) != nil)
        case .passing, .lines: probe(of: condition)?.hasMatched ?? false
        case .instances: testbed.state.passingCount(condition.subject, in: datacenter) > 0
        case .holders: clients.all.contains { $0.load == condition.load && $0.holdsLock }
        case .backends, .outdated: condition.load.map(clients.hasResult) ?? false
        case .errors, .requests, .slowest, .percentile, .outage, .missing, .leaders, .elections, .index: true
        case .calls, .alerts: true
        }
    }

    private func datacenter(of condition: Condition) -> String {
        condition.datacenter ?? testbed.agents[0].datacenter
    }

    private func checkValue(_ condition: Condition, forAll: Bool) -> ConditionState {
        guard let probe = probe(of: condition) else {
            let value = testbed.state.value(of: condition.subject, in: datacenter(of: condition))
            return ConditionState(
                holds: value.map(condition.holds) ?? (condition.comparison == .unequal),
                measuredValue: value.map(GoQuote.quote) ?? "no such key" + probeHint(for: condition)
            )
        }

        let states = probe.samples.map { replica, sample in
            ConditionState(
                holds: sample.value.map(condition.holds) ?? false,
                measuredValue: (sample.value.map(Probe.excerpt) ?? "no value") + " from " + replica,
                detail: sample.value == nil ? sample.failure ?? "" : ""
            )
        }
        return states.first { $0.holds != forAll } ?? states.first
            ?? ConditionState(holds: false, measuredValue: "no running replica", isKnown: false)
    }

    private func checkRequests(_ condition: Condition, _ stats: inout RequestStats) -> ConditionState {
        switch condition.source {
        case .cluster: stats.read(clients.requests)
        case .load(let load): stats.read(clients.requests, of: load..<load + 1)
        case .probe: stats.read(probe(of: condition)?.events ?? [])
        case .replicas(let replicas): stats.read(tracker?.events ?? [], of: replicas)
        }

        let number =
            switch (condition.measure, condition.unit) {
            case (.errors, .percent): stats.errorPercentage
            case (.errors, _): Double(stats.errors)
            case (.slowest, _): Double(stats.slowest.nanoseconds)
            case (.percentile, _): Double(stats.latency(percentile: condition.percentile).nanoseconds)
            case (.outage, _): Double(outage(for: condition, stats).nanoseconds)
            case (_, .perSecond): Double(stats.peakRate)
            default: Double(stats.requests)
            }

        var state = compare(condition, number)
        if condition.isAboutPrograms, condition.measure == .errors, stats.errors > 0 {
            state.detail = "the first was " + stats.firstError
        } else if condition.measure == .errors, condition.unit == .count, stats.unsentErrors > 0 {
            state.detail = "\(stats.unsentErrors) were due while their client waited or backed off"
        }
        return state
    }

    private func outage(for condition: Condition, _ stats: RequestStats) -> Duration {
        let outage = stats.outage(at: probe(of: condition)?.completeUntil ?? now)
        // A program without a timeout gets no error, however long it waits.
        return if case .replicas = condition.source { max(outage, stats.slowest) } else { outage }
    }

    private func compare(_ condition: Condition, _ measured: Int) -> ConditionState {
        compare(condition, Double(measured))
    }

    private func compare(_ condition: Condition, _ measured: Double) -> ConditionState {
        let found =
            switch condition.unit {
            case .percent: measured.short + "%"
            case .perSecond: measured.short + "/s"
            case .duration: GoDuration.format(.milliseconds(Duration.nanoseconds(Int64(measured)).milliseconds))
            case .count, .text: measured.short
            }
        return ConditionState(holds: condition.holds(for: measured), measuredValue: found, number: measured)
    }
}

extension Double {
    /// The number with at most two decimals.
    var short: String {
        let rounded = (self * 100).rounded() / 100
        return rounded == rounded.rounded() ? "\(Int(rounded))" : "\(rounded)"
    }
}
