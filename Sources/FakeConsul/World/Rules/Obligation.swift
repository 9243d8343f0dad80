// SPDX-License-Identifier: MIT

/// Something that a client has taken on and has not met yet, such as a watch that it must resume.
package struct Obligation {
    /// How a rule knows that the client is stuck, and has not finished its job.
    enum Proof {
        /// The client keeps sending requests that can't succeed.
        case certain
        /// Consul has a request for giving this up, and the client has not sent it.
        case notGivenUp
        /// The client is silent, which is only wrong if it continues in the run without faults.
        case silence
        /// Even then, the client may have a reason.
        case suspicion
        /// Nothing is wrong so far, but the rule needs to see more.
        case incomplete
    }

    package var rule: ClientRule
    /// The activity to which it belongs; nil if the proof needs no run without faults.
    let activity: ClientActivity?
    package var problem: String
    var proof: Proof
    /// The client's latest attempt. If the proof is incomplete, the end of the observation.
    var since: Instant
    /// The time that the client's own intervals, waits and TTLs explain.
    var ownTime = Duration.zero
    /// False if the test may have stopped the client, because it is no running process.
    var isOfLiveProcess = true
    /// The names of the clients that could meet it.
    let clients: [String]
    /// The journal's number of the request that shows the problem.
    var request: UInt64?
    /// The time from which it can no longer be met.
    var abandonedAt: Instant?
}

/// A request of the code under test, with what the rules need to know about it.
struct ObservedRequest {
    var record: JournalRecord
    let client: ObservedClient
    let access: RequestAccess

    /// True if the client has closed a query that Consul was not yet due to answer.
    var isCancelled: Bool {
        guard record.wakeReason == .hangUp, record.status == 0, let end = record.endedAt else { return false }
        return end < record.at + access.wait
    }

    /// True if Consul has served the request, even if its status says that a key is missing or a service is unhealthy.
    var hasSucceeded: Bool { record.hasSucceeded || record.hasResultInStatus }

    /// True if a write has had no effect, because its condition was false.
    var isDeclined: Bool { record.isDeclined || record.status == 409 && !access.isRead }

    /// True if the request has failed for a reason that a retry can overcome.
    var hasTransientFailure: Bool {
        guard record.isErrorOrHangUp, !isCancelled, record.status < 400 || !hasSucceeded else { return false }
        return record.isAffected || !record.rule.isEmpty || record.status < 400 || record.status >= 429
    }
}

/// The times at which a client repeats something.
struct Rhythm {
    let first: Instant
    private(set) var last: Instant
    /// The longest time between two repetitions without a failure in between.
    var interval = Duration.zero
    private var count = 1

    init(at now: Instant) {
        first = now
        last = now
    }

    mutating func record(at now: Instant, lastFailure: Instant?) {
        if lastFailure.map({ $0 < last }) ?? true {
            interval = max(interval, now - last)
        }
        count += now - last > .milliseconds(100) ? 1 : 0
        last = now
    }

    /// True if no pause was much longer than the average, unlike between requests on demand.
    var isSteady: Bool { count > 1 && interval <= (last - first) * 2 / (count - 1) }

    /// Returns true if the next repetition is not late yet. A burst of requests at a start is no rhythm.
    func continues(at now: Instant) -> Bool {
        last - first >= .seconds(4) && now - last <= interval * 3 / 2
    }
}

extension JournalRecord {
    /// The method and the path, without secrets.
    var summary: String {
        guard method != .tcp else { return "a connection" }

        let target = Redaction.path(path) + (access?.qualifier ?? "")
        return "\(method.name) \(target.withShortIDs.shortened(to: 100))"
    }
}

extension KVKey {
    /// The key in a message.
    var summary: String { text.withShortIDs.shortened(to: 100) }
}
