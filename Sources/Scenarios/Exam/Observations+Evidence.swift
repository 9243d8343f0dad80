// SPDX-License-Identifier: MIT

import FakeConsul

/// The evidence that a test case has tested the program.
extension Observations {
    /// A kind of observation.
    enum Source {
        case requests, calls, state
    }

    /// A step that disrupted Consul or a service.
    struct InjectedFault: Sendable {
        let action: Action
        /// Lasts until the end of the test case if the step has no duration.
        let period: ClosedRange<Instant>
    }

    /// The time after the program's first request in which its requests count as part of its startup.
    static let startupTime = Duration.seconds(5)
    static let noRequests = "the program sent no request: make it use CONSUL_HTTP_ADDR or CONSUL_DNS_ADDR"

    func evidence(from source: Source) -> Verdict.Evidence? {
        switch source {
        case .requests: Verdict.Evidence(requests.count, "request")
        case .calls: Verdict.Evidence(calls.count, "call")
        case .state: Verdict.Evidence(stateSampleCount, "state sample")
        }
    }

    /// True if the program may have retried at a closed port, at any rate.
    var hidesRetries: Bool {
        !isSimulated && (wasAgentDown || faults.contains { $0.action.isFailure(.connectionRefused) })
    }

    /// Passes if the program has met every fault or, without faults, has used Consul after its startup.
    var exposure: Verdict {
        guard !requests.isEmpty else { return .inconclusive(Self.noRequests) }

        let all = requests + calls
        guard let first = faults.first else {
            let count = all.count { ($0.endedAt ?? end) >= start + Self.startupTime }
            return Verdict(
                violation: nil,
                evidence: count == 0 ? nil : Verdict.Evidence(all.count, "request", detail: "\(count) after startup"),
                otherwise: "the program was idle after its startup: give it work, or increase -baseline-duration"
            )
        }

        let period = first.period.lowerBound...(faults.map(\.period.upperBound).max() ?? end)
        let detail =
            "\(pending(all, in: period).count) \(period.upperBound < end ? "during" : "since") the fault"
            + (hidesRetries ? " (refused connections are not visible, so back-off is not checked)" : "")
        return Verdict(
            violation: nil,
            evidence: faults.allSatisfy(wasMet) ? Verdict.Evidence(all.count, "request", detail: detail) : nil,
            otherwise:
                "the program never met the fault: give it work that the fault affects, or select cases with -only"
        )
    }

    /// Returns the requests that were in flight at any time in a period.
    private func pending(_ requests: [JournalEntry], in period: ClosedRange<Instant>) -> [JournalEntry] {
        requests.filter { $0.at <= period.upperBound && ($0.endedAt ?? end) >= period.lowerBound }
    }

    private func wasMet(_ fault: InjectedFault) -> Bool {
        let during = pending(requests + calls, in: fault.period)
        switch fault.action {
        case .fault(.fail(.sessionGone)):
            return lockLoss != nil || during.contains { $0.status == 404 && $0.path.hasPrefix("/v1/session/") }
        case .fault(.fail(.unknownService)):
            return reregistrationDelay != nil && !during.isEmpty
                || during.contains { $0.status == 404 && $0.path.hasPrefix("/v1/agent/") }
        case .fault(.fail(.indexGoesBack)):
            return lostIndex != nil
        case .fault(.dns):
            return during.contains { $0.method == "DNS" }
        case .fault(.fail(let failure)) where failure.name.hasPrefix("dns-"):
            return during.contains { $0.method == "DNS" }
        case .fault(.fail(let failure)) where Self.failuresOfData.contains(failure):
            return !during.isEmpty
        case .fault(.fail(.connectionRefused)):
            return mustHaveConnected(in: fault.period)
        case .fault(.wire(let rule)) where resetsConnectionInUse(rule, in: fault.period):
            return true
        case .fault(.wire), .fault(.fail):
            // If an instance goes down anyway, it doesn't matter whether a call has selected it before.
            return affectsInstances && !unhealthyPeriods.isEmpty
                || during.contains { $0.rule != nil || $0.isError || $0.outdatedFor > .zero }
        default:
            return !during.isEmpty || wasAgentDown && mustHaveConnected(in: fault.period)
        }
    }

    /// Returns true if a rule closed the port of an instance while the program kept a connection to it alive, and the
    /// program called the service again. The journal has no failed call if it reconnects to another instance.
    private func resetsConnectionInUse(_ rule: WireRule, in period: ClosedRange<Instant>) -> Bool {
        guard rule.actions == [.refuse], let instance = rule.match.agent else { return false }

        // Simulated callers have no ports, and open a connection for each call.
        let calls = calls.filter { service(of: $0.agent) == service(of: instance) && !$0.client.hasSuffix(":0") }
        let before = calls.filter { $0.at < period.lowerBound }
        guard let last = before.last, last.agent == instance else { return false }

        let connection = before.reversed().prefix { $0.agent == instance && $0.client == last.client }
        return connection.contains { last.at - $0.at >= Self.minKeepAliveTime }
            && calls.contains { period.contains($0.at) }
    }

    /// The time for which all calls must have used one connection. A short burst of calls may have closed its own.
    private static let minKeepAliveTime = Duration.seconds(5)

    /// The named failures that change Consul's data, and leave no mark on a request in the journal.
    private static let failuresOfData: [FailureMode] = [
        .startsEmpty, .watchesAbandoned, .checksCritical, .catalogGhost, .agentAndCatalogDiffer, .duplicates,
        .gossipFlap, .clockSkew, .maintenance,
    ]

    /// Returns true if the program started in a period with refused connections, or was active before and after it.
    private func mustHaveConnected(in period: ClosedRange<Instant>) -> Bool {
        let since = max(start + Self.startupTime, period.lowerBound - (period.upperBound - period.lowerBound))
        return (baselineRequests.isEmpty || baselineRequests.contains { ($0.endedAt ?? end) >= since })
            && requests.contains { $0.at >= period.lowerBound }
    }
}
