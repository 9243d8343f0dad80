// SPDX-License-Identifier: MIT

/// The pace of a loop that replicates one kind of data from the primary datacenter: one round a second with a burst of
/// five, and an exponential backoff after errors (`consul agent/consul/replication.go`, `leader.go runACLReplicator`).
struct ReplicationLoop {
    /// The primary datacenter's index in the last successful round.
    private(set) var index: UInt64 = 0
    private var failures = 0
    private var limiter = TokenBucket(rate: .perSecond(1), burst: 5)
    private let backoff: ClosedRange<Duration>

    init(backoff: ClosedRange<Duration>) {
        self.backoff = backoff
    }

    /// True unless the last round has failed.
    var isHealthy: Bool { failures == 0 }

    /// The index for the next round's blocking query. After an error, the round compares all data at once.
    var minIndex: UInt64 { isHealthy ? index : 0 }

    /// Records a round's index, or nil for an error. Returns the delay before the next round.
    mutating func endRound(at index: UInt64?, now: Instant) -> Duration {
        let delay = index == nil ? min(backoff.lowerBound * (1 << min(failures, 16)), backoff.upperBound) : .zero
        failures = index == nil ? failures + 1 : 0
        self.index = index.map { max(1, $0) } ?? self.index
        return delay + limiter.reserve(at: now + delay)
    }
}
