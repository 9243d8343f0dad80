// SPDX-License-Identifier: MIT

/// Checks that a client gives up on a request that gets no response.
final class TimeoutObserver {
    /// A request that has waited, or still waits, for longer than Consul may take.
    private struct Wait {
        let record: JournalRecord
        let start: Instant
        let time: Duration
        /// Nil if the request may be the test's own.
        let severity: RuleFinding.Severity?
        /// The activity that shows that it is not.
        let activity: ClientActivity?
    }

    private unowned let client: ObservedClient
    private var longestWait = Duration.zero
    private var slowest: Wait?
    private var lastLateEnd: Instant?

    /// TCP gives up on a half-open connection soon afterwards.
    private static let maxLimit = Duration.seconds(890)

    init(_ client: ObservedClient) {
        self.client = client
    }

    /// The longest acceptable timeout. Many clients have one for all requests, which must suit their longest wait.
    private var limit: Duration {
        guard !client.checker.options.acceptsLongTimeouts else { return Self.maxLimit }
        return min(Self.maxLimit, max(ClientRule.usualTimeout, longestWait * 2 + .seconds(10)))
    }

    var slowestWait: (start: Instant, time: Duration, request: String, hasGivenUp: Bool)? {
        slowest.map { ($0.start, $0.time, $0.record.summary, $0.record.wakeReason == .hangUp) }
    }

    func forgetSlowestWait() {
        slowest = nil
    }

    func started(_ request: ObservedRequest) {
        if request.access.isBlocking {
            longestWait = max(longestWait, request.access.wait)
        }
    }

    func ended(_ request: ObservedRequest) {
        guard let wait = wait(for: request) else { return }

        lastLateEnd = client.now
        if wait.severity != nil, slowest.map({ wait.time > $0.time }) ?? true {
            slowest = wait
        }
    }

    /// Returns nil unless the response is late, or will be. A DNS client has no connection to close.
    private func wait(for request: ObservedRequest, isHalfOpen: Bool = false) -> Wait? {
        let access = request.access
        let start = min(client.now, max(request.record.at, client.runningSince))
        let time = client.now - start
        guard isHalfOpen || time > access.wait + .seconds(1), request.record.method != .dns, !access.isStream else {
            return nil
        }
        guard !client.isProcess, !access.isBlocking else {
            return Wait(record: request.record, start: start, time: time, severity: .violation, activity: nil)
        }

        // A test may wait for its own requests, and for those of its load. It doesn't poll from start to end.
        let activity = client.queries.activity(of: request)
        var severity: RuleFinding.Severity?
        if let activity, access.isRead || access.has({ $0.isRenewal }) {
            switch client.checker.isOngoing(activity) {
            case true?: severity = .violation
            case false?: severity = nil
            case nil: severity = client.queries.isRepeated(request) ? .warning : nil
            }
        }
        return Wait(record: request.record, start: start, time: time, severity: severity, activity: activity)
    }

    private var openWaits: [Wait] {
        let checker = client.checker
        return checker.openRequests(of: client).compactMap { request in
            guard let record = checker.cluster.journal.record(request.record.number) else { return nil }
            return wait(for: request, isHalfOpen: record.rule == Fault.TriggerAction.halfOpen.rawValue)
        }
    }

    /// The latest time at which the client was waiting for a late response, and so may have been unable to act.
    var waitedUntil: Instant? { openWaits.isEmpty ? lastLateEnd : client.now }

    /// True if an open request violates the rule. That explains whatever else the client fails to do.
    var isStuck: Bool { openWaits.contains { $0.severity != nil && $0.time >= limit } }

    var unmet: [Obligation] {
        openWaits.filter { $0.severity != nil }.map {
            client.observation(for: .noTimeout, "waits for \($0.record.summary)", until: $0.start + limit)
        }
    }

    var findings: [RuleFinding] {
        let all = (slowest.map { [$0] } ?? []) + openWaits
        guard let wait = all.first(where: { $0.severity != nil && $0.time >= limit }), let severity = wait.severity
        else {
            return []
        }

        let message = "\(client.name) still waits for \(wait.record.summary) after \(limit.roughText)"
        var finding = RuleFinding(.noTimeout, severity, message).at(wait.start + limit, request: wait.record.number)
        finding.activity = wait.activity
        return [finding]
    }
}

extension ClientRule {
    /// The longest timeout that the rule `no timeout` accepts, unless long waits or the options allow more.
    package static let usualTimeout = Duration.seconds(70)
}
