// SPDX-License-Identifier: MIT

extension RaftNode {
    /// Handles a timer that fired, unless it was cancelled or set again in the meantime. Late calls are harmless.
    package mutating func timerFired(_ timer: RaftTimer) {
        guard let deadline = deadlines[timer], deadline <= now else { return }

        deadlines[timer] = nil
        switch timer {
        case .heartbeatTimeout: heartbeatTimeoutFired()
        case .electionTimeout: becomeCandidate(byTransfer: false)
        case .leaderLease: leaderLeaseFired()
        case .leadershipTransfer: endTransfer(.leadershipTransferTimeout)
        case .heartbeat(let target): heartbeatFired(to: target)
        case .replication(let target): replicationFired(to: target)
        }
    }

    /// Returns a random duration from the base up to twice the base, exclusive. hashicorp/raft randomizes all its
    /// timeouts this way.
    mutating func randomTimeout(_ base: Duration) -> Duration {
        random.duration(in: base..<(base + base))
    }

    /// Returns the remaining time of a `randomTimeout(base)` that started at an unknown time.
    mutating func remainingTimeout(of base: Duration) -> Duration {
        // The longer an interval is, the more likely it is the current one.
        var length: Duration
        repeat {
            length = randomTimeout(base)
        } while random.duration(upTo: base * 2) >= length
        return random.duration(upTo: length)
    }

    mutating func arm(_ timer: RaftTimer, after delay: Duration) {
        let deadline = now + delay
        deadlines[timer] = deadline
        effects.append(.setTimer(timer, at: deadline))
    }

    mutating func disarm(_ timer: RaftTimer) {
        if deadlines.removeValue(forKey: timer) != nil {
            effects.append(.cancelTimer(timer))
        }
    }
}

/// The durations and limits that a node runs with.
package struct RaftTimings: Sendable {
    /// The time without a leader after which a follower starts an election. It can take up to three times as long; see
    /// `RaftTimer`.
    package var heartbeatTimeout: Duration
    /// The minimum time that a candidate waits for votes. The actual time is up to twice as long.
    package var electionTimeout: Duration
    /// The time without a quorum after which a leader steps down.
    package var leaderLeaseTimeout: Duration
    /// The minimum delay before the leader sends a follower a new commit index. The actual delay is up to twice as
    /// long.
    var commitTimeout: Duration
    /// The maximum number of entries in a message.
    package var maxAppendEntries: UInt64
    /// The number of recent entries that stay in the log after a snapshot.
    package var trailingLogs: UInt64
    /// The number of new entries that make the next snapshot due.
    package var snapshotThreshold: UInt64
    /// The time after which a due snapshot is taken.
    package var snapshotInterval: Duration

    package init(
        heartbeatTimeout: Duration,
        electionTimeout: Duration,
        leaderLeaseTimeout: Duration,
        commitTimeout: Duration = .milliseconds(50),
        maxAppendEntries: UInt64 = 64,
        trailingLogs: UInt64 = 10_240,
        snapshotThreshold: UInt64 = 16_384,
        snapshotInterval: Duration = .zero
    ) {
        self.heartbeatTimeout = heartbeatTimeout
        self.electionTimeout = electionTimeout
        self.leaderLeaseTimeout = leaderLeaseTimeout
        self.commitTimeout = commitTimeout
        self.maxAppendEntries = maxAppendEntries
        self.trailingLogs = trailingLogs
        self.snapshotThreshold = snapshotThreshold
        self.snapshotInterval = snapshotInterval
    }

    /// The mean time between messages from a healthy leader. A quiescent follower computes its last contact from it.
    package var contactInterval: Duration { commitTimeout * 3 / 2 }
    /// The minimum time between two heartbeats to a follower.
    var heartbeatInterval: Duration { heartbeatTimeout / 10 }

    /// Returns the delay after consecutive failures: 10 ms, doubling from the third failure on, up to `cap`.
    package static func backoff(after failures: Int, atMost cap: Duration = .milliseconds(10 << 10)) -> Duration {
        guard failures > 0 else { return .zero }
        return min(.milliseconds(10 << max(0, min(failures, 12) - 2)), cap)
    }
}
