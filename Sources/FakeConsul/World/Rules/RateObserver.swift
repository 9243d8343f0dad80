// SPDX-License-Identifier: MIT

/// Checks how often a client repeats a request: after errors, without new data, or although Consul rejects it.
final class RateObserver {
    /// Counts events in consecutive periods.
    private struct Counter {
        private var end: Instant?
        private var count = 0
        private(set) var peak = 0

        mutating func add(at now: Instant, period: Duration) {
            if now >= end ?? now {
                end = now + period
                count = 0
            }
            count += 1
            peak = max(peak, count)
        }
    }

    private final class Endpoint {
        var last: JournalRecord
        var successes = Counter()
        var failures = Counter()
        var repetitions = Counter()
        var rejections = 0

        init(_ record: JournalRecord) {
            last = record
        }
    }

    private unowned let client: ObservedClient
    private var endpoints: [String: Endpoint] = [:]
    private var allSuccesses = Counter()

    private static let period = Duration.seconds(10)
    private static let maxFailures = 100
    /// A busy client has many failures without any retry. Each of its usual requests may be retried once a second.
    private static let failuresPerSuccess = 12
    private static let maxRepetitions = 600
    private static let repetitionPeriod = Duration.seconds(30)
    private static let maxRejections = 3

    init(_ client: ObservedClient) {
        self.client = client
    }

    func ended(_ request: ObservedRequest) {
        let record = request.record
        let key = record.endpoint
        if endpoints[key] == nil, endpoints.count < ObservedClient.maxEntries {
            endpoints[key] = Endpoint(record)
        }
        guard let endpoint = endpoints[key], !request.isCancelled else { return }

        let now = client.now
        if record.hasSucceeded {
            endpoint.successes.add(at: now, period: Self.period)
            allSuccesses.add(at: now, period: Self.period)
            let isUnchanged = record.responseIndex > 0 && record.responseIndex == endpoint.last.responseIndex
            if isUnchanged || record.isDeclined {
                endpoint.repetitions.add(at: now, period: Self.repetitionPeriod)
            }
        } else {
            endpoint.failures.add(at: now, period: Self.period)
            let isAnswer =
                record.status == 409 || record.status == 404 && request.isRead
                || record.path.hasPrefix("/v1/agent/health/") || record.path.hasPrefix("/v1/session/renew/")
            endpoint.rejections += record.status >= 400 && !isAnswer && !client.checker.hasHadFaults ? 1 : 0
        }
        endpoint.last = record
    }

    var findings: [RuleFinding] { endpoints.sorted { $0.key < $1.key }.compactMap { finding(of: $0.value) } }

    private func finding(of endpoint: Endpoint) -> RuleFinding? {
        func violation(_ rule: ClientRule, _ detail: String) -> RuleFinding {
            RuleFinding(rule, .violation, "\(client.name) repeats \(endpoint.last.summary) \(detail)")
        }

        let usual = (endpoint.last.method == .tcp ? allSuccesses : endpoint.successes).peak
        if endpoint.failures.peak > max(Self.maxFailures, usual * Self.failuresPerSuccess),
            client.isProcess || usual > 0
        {
            return violation(.noBackOff, "\(endpoint.failures.peak) times in \(Self.period.roughText) after errors")
        }

        guard client.isProcess else { return nil }
        if endpoint.repetitions.peak > Self.maxRepetitions {
            let rate = "\(endpoint.repetitions.peak) times in \(Self.repetitionPeriod.roughText)"
            return violation(.sendsTooManyRequests, "\(rate), with the same result")
        }

        guard endpoint.rejections > Self.maxRejections, endpoint.successes.peak == 0 else { return nil }
        return violation(.sendsFailingRequests, "although it gets \(endpoint.last.status) without any fault")
    }
}
