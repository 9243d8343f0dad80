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

    /// The core's verdict on the program's requests. Without faults, the program must use Consul after its startup.
    func verdict(on exposure: Exposure) -> Verdict {
        guard !requests.isEmpty else { return .inconclusive(Self.noRequests) }
        guard faults.isEmpty else { return exposure.verdict }

        let count = (requests + calls).count { ($0.endedAt ?? end) >= start + Self.startupTime }
        return Verdict(
            violation: nil,
            gaps: exposure.lackOfSuccess.map { [$0] } ?? [],
            evidence: count == 0
                ? nil : Verdict.Evidence(exposure.requests, "request", detail: "\(count) after startup"),
            otherwise: "the program was idle after its startup: give it work, or increase -baseline-duration"
        )
    }

    /// True if the program used Consul without an error while the first fault was active. If no request was affected,
    /// it doesn't depend on what has failed.
    var workedDuringFault: Bool {
        guard let period = faults.first?.period else { return false }
        return (requests + calls).contains {
            !$0.hasFailed && $0.at <= period.upperBound && ($0.endedAt ?? end) >= period.lowerBound
        }
    }
}
