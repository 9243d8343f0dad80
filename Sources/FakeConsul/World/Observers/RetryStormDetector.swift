// SPDX-License-Identifier: MIT

/// Finds a client that repeats a failing request without a delay. In production, that overloads the agent. In a
/// simulation, one outage would take minutes of CPU time.
///
/// The journal alone can't tell such a loop from many tasks that each back off. So whatever clients send at another
/// moment than the arrival of a response is evidence of a delay, and cancels one retry out.
final class RetryStormDetector {
    private struct Call: Hashable {
        let process: String?
        let receiver: Int
        let method: String
        let path: String
    }

    /// Failures of one call that follow each other closely.
    private struct Streak {
        var end: Instant
        var delayedSends: Int
        var retries = 0
    }

    let maxRetries: Int
    private var streaks: [Call: Streak] = [:]
    private var lastDelivery: Instant?
    private var delayedSends = 0

    /// The range of `maxRetries`, which starts with the default.
    static let limits = 100...1_000
    private static let minRoundTrip = Duration.microseconds(100)
    static let maxInterval = Duration.milliseconds(20)
    private static let maxStreaks = 10_000

    init(maxRetries: Int?) {
        self.maxRetries = maxRetries ?? Self.limits.lowerBound
    }

    /// Returns the limit for a program that sends this many requests in a row without faults; nil for the default.
    /// During an outage, such a batch looks like retries.
    static func maxRetries(forBatchOf count: Int) -> Int? {
        2 * count > limits.lowerBound ? min(2 * count, limits.upperBound) : nil
    }

    /// Records that a client has received a response, or another event of its connection.
    func recordDelivery(at now: Instant) {
        lastDelivery = now
    }

    func recordSend(at now: Instant) {
        delayedSends += now == lastDelivery ? 0 : 1
    }

    /// Counts a request that has ended. Returns true if it completes a storm.
    func count(_ record: JournalRecord) -> Bool {
        guard let end = record.endedAt, record.isError || !streaks.isEmpty else { return false }

        let call = Call(process: record.process, receiver: record.agent, method: record.method.name, path: record.path)
        guard record.isError else {
            streaks[call] = nil
            return false
        }

        guard let streak = streaks[call], end - streak.end <= Self.maxInterval else {
            if streaks.count == Self.maxStreaks {
                streaks = [:]
            }
            streaks[call] = Streak(end: end, delayedSends: delayedSends)
            return false
        }

        // Otherwise, these are concurrent requests.
        guard record.at - streak.end >= Self.minRoundTrip else { return false }

        let retries = max(0, streak.retries + 1 - (delayedSends - streak.delayedSends))
        streaks[call] = Streak(end: end, delayedSends: delayedSends, retries: retries)
        return retries == maxRetries
    }
}
