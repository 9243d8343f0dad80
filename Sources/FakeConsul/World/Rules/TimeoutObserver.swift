// SPDX-License-Identifier: MIT

/// Checks that a client gives up on a request that gets no response.
final class TimeoutObserver {
    private unowned let client: ObservedClient
    private var longestWait = Duration.zero
    private var slowest: (record: JournalRecord, time: Duration)?

    private static let minLimit = Duration.seconds(70)
    /// TCP gives up on a half-open connection soon afterwards.
    private static let maxLimit = Duration.seconds(890)

    init(_ client: ObservedClient) {
        self.client = client
    }

    /// The longest acceptable timeout. Many clients have one for all requests, which must suit their longest wait.
    var limit: Duration { min(Self.maxLimit, max(Self.minLimit, longestWait * 2 + .seconds(10))) }

    func started(_ request: ObservedRequest) {
        if request.isBlocking {
            longestWait = max(longestWait, request.wait)
        }
    }

    func ended(_ request: ObservedRequest) {
        let time = waitingTime(of: request.record)
        if time > slowest?.time ?? Self.minLimit, needsTimeout(request) {
            slowest = (request.record, time)
        }
    }

    private func waitingTime(of record: JournalRecord) -> Duration {
        client.now - min(client.now, max(record.at, client.runningSince))
    }

    /// A DNS client has no connection to close, a stream never ends, and a test may wait for its own requests.
    private func needsTimeout(_ request: ObservedRequest) -> Bool {
        request.record.method != .dns && (client.isProcess || request.isBlocking)
            && !["/v1/agent/monitor", "/v1/agent/metrics/stream"].contains(request.record.path)
    }

    /// The requests whose responses are late, or have been intercepted.
    private var unanswered: [JournalRecord] {
        client.checker.openRequests(of: client).filter(needsTimeout).compactMap { request in
            guard let record = client.checker.cluster.journal.record(request.record.number) else { return nil }
            let isLate = waitingTime(of: record) > request.wait + .seconds(1)
            return isLate || record.rule == Fault.TriggerAction.halfOpen.rawValue ? record : nil
        }
    }

    var unmet: [Obligation] {
        unanswered.map { record in
            let start = client.now - waitingTime(of: record)
            return client.obligation(
                .noTimeout,
                "",
                "waits for \(record.summary)",
                .incomplete,
                since: start,
                ownTime: limit
            )
        }
    }

    var findings: [RuleFinding] {
        let all = (slowest.map { [$0] } ?? []) + unanswered.map { (record: $0, time: waitingTime(of: $0)) }
        return all.filter { $0.time >= limit }.prefix(1).map { record, time in
            RuleFinding(
                .noTimeout,
                .violation,
                "\(client.name) still waits for \(record.summary) after \(time.roughText)"
            )
        }
    }
}
