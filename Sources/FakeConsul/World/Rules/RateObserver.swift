// SPDX-License-Identifier: MIT

/// Checks how often a client repeats a request: after errors, or without new data.
final class RateObserver {
    /// Counts events in consecutive periods.
    private struct Counter {
        private var start: Instant?
        private(set) var count = 0
        private(set) var peak = 0
        /// The number of seconds of the current period that have had an event.
        private(set) var busySeconds = 0
        private var lastSecond: Int64?

        mutating func add(at now: Instant, period: Duration) {
            if start.map({ now >= $0 + period }) ?? true {
                start = now
                count = 0
                busySeconds = 0
            }
            count += 1
            peak = max(peak, count)
            busySeconds += now.seconds == lastSecond ? 0 : 1
            lastSecond = now.seconds
        }
    }

    /// The requests for one target, or for all new targets of an endpoint.
    private final class Group {
        let firstSeen: Instant
        let hasOneTarget: Bool
        var last: JournalRecord
        var successes = Counter()
        var failures = Counter()
        var repetitions = Counter()
        /// The highest rate of failures that was too high at its time. Later successes may still explain it.
        var excess: (count: Int, finding: RuleFinding)?

        init(_ record: JournalRecord, hasOneTarget: Bool, at now: Instant) {
            firstSeen = now
            last = record
            self.hasOneTarget = hasOneTarget
        }
    }

    private unowned let client: ObservedClient
    private var byTarget: [String: Group] = [:]
    private var byEndpoint: [String: Group] = [:]
    private var groups: [Group] = []
    private var allSuccesses = Counter()

    private static let period = Duration.seconds(10)
    private static let maxFailures = 100
    /// A busy client has many failures without any retry. Each of its usual requests may be retried once a second.
    private static let failuresPerSuccess = 12
    /// A retry may have a new name, such as a timestamp. A target counts as new for this long.
    private static let newTargetTime = Duration.seconds(2)
    /// A shorter burst of new targets is a batch, not a loop.
    private static let minLoopSeconds = 5
    private static let maxRepetitions = 600
    private static let repetitionPeriod = Duration.seconds(30)
    /// The subject of the load on all endpoints together. A refused connection may have been meant for any of them.
    private static let anyEndpoint = HTTPMethod.tcp.name

    init(_ client: ObservedClient) {
        self.client = client
    }

    func ended(_ request: ObservedRequest) {
        guard !request.isCancelled else { return }

        if request.hasSucceeded {
            allSuccesses.add(at: client.now, period: Self.period)
        }
        if let target = group(request.access.target, in: &byTarget, for: request.record, hasOneTarget: true) {
            count(request, in: target)
            guard client.now - target.firstSeen < Self.newTargetTime else { return }
        }
        if let endpoint = group(request.access.endpoint, in: &byEndpoint, for: request.record, hasOneTarget: false) {
            count(request, in: endpoint)
        }
    }

    private func group(
        _ key: String,
        in table: inout [String: Group],
        for record: JournalRecord,
        hasOneTarget: Bool
    ) -> Group? {
        if let known = table[key] {
            return known
        }
        guard table.count < ObservedClient.maxEntries else { return nil }

        groups.append(Group(record, hasOneTarget: hasOneTarget, at: client.now))
        table[key] = groups.last
        return groups.last
    }

    private func count(_ request: ObservedRequest, in group: Group) {
        defer { group.last = request.record }
        guard request.hasSucceeded else { return countFailure(request, in: group) }

        group.successes.add(at: client.now, period: Self.period)
        guard group.hasOneTarget, client.isProcess, request.isDeclined || isUnchanged(request, since: group.last) else {
            return
        }

        group.repetitions.add(at: client.now, period: Self.repetitionPeriod)
        if group.repetitions.count == Self.maxRepetitions + 1 {
            let rate = "more than \(Self.maxRepetitions) times in \(Self.repetitionPeriod.roughText)"
            let behavior = "repeats \(request.record.summary) \(rate), with the same result"
            client.report(.sendsTooManyRequests, behavior, by: request.record)
        }
    }

    /// Without an index, only a read of a server counts. Many clients rightly resolve a name for each of their calls.
    private func isUnchanged(_ request: ObservedRequest, since last: JournalRecord) -> Bool {
        let record = request.record
        guard record.responseIndex == 0 else { return record.responseIndex == last.responseIndex }
        return request.access.isRead && record.method != .dns && record.readIndex > 0
            && record.readIndex == last.readIndex
    }

    // MARK: Failures

    private func usualRate(of group: Group) -> Int {
        group.last.method == .tcp ? allSuccesses.peak : group.successes.peak
    }

    private func limit(of group: Group) -> Int {
        max(Self.maxFailures, usualRate(of: group) * Self.failuresPerSuccess)
    }

    /// Outside of a process, a request that never succeeds may be one of the test's own.
    private func isJudged(_ group: Group) -> Bool {
        client.isProcess || usualRate(of: group) > 0
    }

    private func countFailure(_ request: ObservedRequest, in group: Group) {
        group.failures.add(at: client.now, period: Self.period)
        let count = group.failures.count
        let limit = limit(of: group)
        guard count > limit, group.hasOneTarget || group.failures.busySeconds >= Self.minLoopSeconds else { return }

        let finding = group.excess?.finding ?? finding(of: request, in: group, above: limit)
        group.excess = (max(count, group.excess?.count ?? 0), finding)

        // Otherwise, the client may always be this busy, and have started during the outage.
        let isQuietWithoutFaults = client.checker.isOngoing(ClientActivity(.load, request.access.endpoint)) == false
        let isBeyondDoubt = count > 10 * limit && (group.hasOneTarget || usualRate(of: group) > 0)
        if isJudged(group), isQuietWithoutFaults || isBeyondDoubt {
            client.checker.report(finding)
        }
    }

    private func finding(of request: ObservedRequest, in group: Group, above limit: Int) -> RuleFinding {
        let subject = request.record.summary + (group.hasOneTarget ? "" : ", or the same with other names,")
        let behavior = "repeats \(subject) more than \(limit) times in \(Self.period.roughText) after errors"
        return client.finding(.noBackOff, behavior, by: request.record)
    }

    var ongoing: [ClientActivity] {
        let maxQuietRate = Self.maxFailures / Self.failuresPerSuccess
        guard allSuccesses.peak > maxQuietRate else { return [] }

        let busy = groups.filter { $0.successes.peak > maxQuietRate }.compactMap(\.last.access?.endpoint)
        return (busy + [Self.anyEndpoint]).map { ClientActivity(.load, $0) }
    }

    var findings: [RuleFinding] {
        groups.compactMap { group in
            guard let (count, finding) = group.excess, count > limit(of: group), isJudged(group) else { return nil }
            return finding
        }
    }
}
