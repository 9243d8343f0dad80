// SPDX-License-Identifier: MIT

/// The outcomes of the requests of the code under test. Every tool takes its evidence from these counts.
package struct Exposure: Equatable, Sendable {
    package var requests = 0
    /// The number of requests that are no longer in flight.
    var ended = 0
    /// The number of requests that Consul or a service has served. A missing key counts, an unknown path doesn't.
    package var succeeded = 0
    /// The number of requests that a fault has failed, delayed or given other data. An overlap in time is not enough.
    package var affected = 0
    /// The number of those that a schedule of random faults has affected.
    var affectedByRandomFaults = 0
    /// The number of affected requests that have failed.
    var failedByFaults = 0
    /// The number of requests that have succeeded after the first of those.
    var succeededAfterFailure = 0
    /// The number of requests that got an error response, or whose connection broke.
    var errors = 0
    /// The number of requests that found the port closed.
    var refusals = 0
    /// The number of requests whose client didn't wait for the response.
    var disconnects = 0
    /// The number of sessions that have ended because of their TTL, their node or a health check.
    var lostSessions = 0
    /// The number of requests that failed without a fault, and whose method and path had never succeeded.
    var rejected = 0
    /// The first of those, such as `PUT /v1/kv/a got 403`.
    var firstRejection: String?

    package init() {}

    package mutating func add(_ other: Self) {
        requests += other.requests
        ended += other.ended
        succeeded += other.succeeded
        affected += other.affected
        affectedByRandomFaults += other.affectedByRandomFaults
        failedByFaults += other.failedByFaults
        succeededAfterFailure += other.succeededAfterFailure
        rejected += other.rejected
        errors += other.errors
        refusals += other.refusals
        disconnects += other.disconnects
        lostSessions += other.lostSessions
        firstRejection = firstRejection ?? other.firstRejection
    }

    /// Returns the counts of the requests since an earlier reading, including those that were in flight then.
    package func since(_ earlier: Self) -> Self {
        var rest = self
        rest.requests -= earlier.ended
        rest.ended -= earlier.ended
        rest.succeeded -= earlier.succeeded
        rest.affected -= earlier.affected
        rest.affectedByRandomFaults -= earlier.affectedByRandomFaults
        rest.failedByFaults -= earlier.failedByFaults
        rest.succeededAfterFailure -= earlier.succeededAfterFailure
        rest.rejected -= earlier.rejected
        rest.errors -= earlier.errors
        rest.refusals -= earlier.refusals
        rest.disconnects -= earlier.disconnects
        rest.lostSessions -= earlier.lostSessions
        rest.firstRejection = earlier.firstRejection == nil ? firstRejection : nil
        return rest
    }

    /// The same counts, without the effects of faults that the user has injected.
    package var toRandomFaults: Self {
        var exposure = self
        exposure.affected = affectedByRandomFaults
        return exposure
    }

    /// The rule for faults that fake-consul has chosen: a request must have succeeded, and one must have been affected.
    package var verdict: Verdict {
        let unaffected =
            "\(counted(requests, "request")), but no fault affected any: keep the code under test running during the faults"
        let gap = lackOfSuccess ?? (requests > 0 && affected == 0 ? unaffected : nil)
        return Verdict(
            violation: nil,
            gaps: gap.map { [$0] } ?? [],
            evidence: Verdict.Evidence(
                requests,
                "request",
                detail: "\(succeeded) succeeded, \(affected) affected by a fault"
            ),
            otherwise: Self.noRequest
        )
    }

    /// The complaint if no request has succeeded, or next to none while the others were rejected.
    package var lackOfSuccess: String? {
        guard requests > 0, succeeded == 0 || rejected >= 10 * succeeded else { return nil }

        let advice =
            firstRejection.map { "\($0); check its token and its URL" } ?? "let it also run before or after the faults"
        return
            "\(counted(requests, "request")), but \(succeeded == 0 ? "none" : "only \(succeeded)") succeeded: \(advice)"
    }

    /// The signs that the code has not done its work under random faults, so that it could violate no invariant.
    var warnings: [String] {
        guard affectedByRandomFaults > 0 else { return [] }

        var warnings: [String] = []
        if failedByFaults > 0, succeededAfterFailure == 0 {
            warnings.append("no request succeeded after a fault had failed one: check the recovery with eventually")
        }
        if let firstRejection, rejected * 5 >= requests {
            warnings.append("\(counted(rejected, "request")) failed without a fault: \(firstRejection)")
        }
        return warnings
    }

    package static let noRequest =
        "the code under test sent no request: check that it runs, and that it connects to an agent of this cluster"
}

/// The requests of the code under test during one fault, including the faults that it owns.
package struct FaultExposure: Hashable, Sendable {
    /// The number of requests that were in flight while the fault was active, or later if it was instantaneous.
    package var concurrent = 0
    package var affected = 0
}
