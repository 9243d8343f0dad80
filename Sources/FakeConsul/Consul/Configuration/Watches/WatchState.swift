// SPDX-License-Identifier: MIT

/// Decides when a watch calls its handler, and when it retries (`consul api/watch/plan.go`). An agent's watches and
/// `consul watch` both use it.
package struct WatchState: BinaryRecord, Sendable {
    package enum Step {
        /// Call the handler with this result, and send the next query when it has ended.
        case call(JSONValue)
        /// Send the next query.
        case query
        /// Log the error, and send the next query after this time.
        case retry(after: Duration)
    }

    /// The index to block on. Nil at the start and after an error, when any result goes to the handler.
    package private(set) var index: UInt64?
    /// Replaces the index for a subject with hash-based blocking.
    private(set) var hash = ""
    /// The end of the latest back-off, or of the wait for the agent's join.
    var retryAt: Instant?
    private var lastResult = ""
    private var lastEventID = ""
    private var failures = 0

    private static let retryInterval = Duration.seconds(5)
    private static let maxBackoff = Duration.seconds(180)

    package init() {}

    mutating func fields(_ io: inout some BinaryFields) {
        io(&index, &hash, &retryAt)
        io(&lastResult, &lastEventID, &failures)
    }

    /// Handles the response to a query. The status is 0 if there was none.
    package mutating func handle(
        status: Int,
        index newIndex: UInt64,
        body: [UInt8],
        for subject: WatchSubject,
        at now: Instant
    ) -> Step {
        guard var result = subject.result(status: status, body: body) else { return backOff(at: now) }

        failures = 0
        let newHash = subject.hasHash ? result.text("ContentHash") : ""
        guard newIndex != index || newHash != hash else { return .query }

        let isFirst = index == nil
        index = newIndex
        hash = newHash
        if subject.isEvents {
            let events = result.elements
            let lastSeen = isFirst ? nil : events.firstIndex { $0.text("ID") == lastEventID }
            lastEventID = events.last?.text("ID") ?? ""
            result = lastSeen.map { .array(Array(events.dropFirst($0 + 1))) } ?? result
        }

        let text = result.orderedJSON
        guard isFirst || text != lastResult else { return .query }

        lastResult = text
        return .call(result)
    }

    /// Returns how long a watch waits after this many consecutive failures.
    package static func retryDelay(afterFailures failures: Int) -> Duration {
        min(retryInterval * (failures * failures), maxBackoff)
    }

    private mutating func backOff(at now: Instant) -> Step {
        failures += 1
        index = nil
        let delay = Self.retryDelay(afterFailures: failures)
        retryAt = now + delay
        return .retry(after: delay)
    }
}
