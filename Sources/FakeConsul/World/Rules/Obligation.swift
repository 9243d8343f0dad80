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
    /// A name for the obligation that is the same in every run.
    let id: String
    package var problem: String
    var proof: Proof
    /// The client's latest attempt.
    var since: Instant
    /// The time that the client's own intervals, waits and TTLs explain.
    var ownTime = Duration.zero
    /// False if the test may have stopped the client, because it is no running process.
    var isOfLiveProcess = true
}

/// A request of the code under test, with what the rules need to know about it.
struct ObservedRequest {
    var record: JournalRecord
    let client: ObservedClient
    let query: QueryParameters
    let body: [UInt8]

    var isRead: Bool { record.method == .get || record.method == .dns }
    var isBlocking: Bool { record.method == .get && (record.requestIndex > 0 || query.has("hash")) }
    /// The time for which Consul may park the request.
    var wait: Duration { isBlocking ? query.longestWait : .zero }
    /// True if the client has closed a query that Consul was not yet due to answer.
    var isCancelled: Bool {
        record.wakeReason == .hangUp && record.status == 0 && (record.endedAt ?? .latest) < record.at + wait
    }

    /// True if the request has failed for a reason that a retry can overcome.
    var hasTransientFailure: Bool {
        record.hasFailed && !isCancelled
            && (record.isAffected || !record.rule.isEmpty || record.status < 400 || record.status >= 429)
    }

    /// Returns the decoded rest of the path; nil if it has another prefix.
    func path(after prefix: String) -> String? {
        guard record.path.hasPrefix(prefix) else { return nil }
        let rest = PercentEncoding.decodePath(Array(record.path.utf8.dropFirst(prefix.utf8.count)))
        return rest.map { String(decoding: $0, as: UTF8.self) }
    }
}

/// The times at which a client repeats something.
struct Rhythm {
    let first: Instant
    private(set) var last: Instant
    /// The longest time between two repetitions without a failure in between.
    private(set) var interval = Duration.zero

    init(at now: Instant) {
        first = now
        last = now
    }

    mutating func record(at now: Instant, lastFailure: Instant?) {
        if lastFailure.map({ $0 < last }) ?? true {
            interval = max(interval, now - last)
        }
        last = now
    }

    /// Returns true if the next repetition is not late yet. A burst of requests at a start is no rhythm.
    func continues(at now: Instant) -> Bool {
        last - first >= .seconds(4) && now - last <= interval * 3 / 2
    }
}

extension JournalRecord {
    /// The method and the path, without secrets.
    var summary: String {
        method == .tcp ? "a connection" : "\(method.name) \(Redaction.path(path).withShortIDs.shortened(to: 100))"
    }
}

extension JSONValue {
    /// Returns a member of a request's body. Consul ignores the case of their names.
    func field(_ name: String) -> JSONValue? {
        members.last { $0.name.equalsIgnoringASCIICase(name) }?.value
    }
}
