// SPDX-License-Identifier: MIT

/// A member's settings for memberlist and serf, and the rules that follow from them.
package struct GossipTimings: Equatable, Sendable {
    /// The interval at which a member probes another. A failed probe takes as long. Zero turns probes off.
    package var probeInterval: Duration
    /// How long a member waits for a direct response, before it also probes through other members and over TCP.
    package var probeTimeout = Duration.milliseconds(500)
    /// A member gossips to `gossipNodes` others at this interval.
    package var gossipInterval = Duration.milliseconds(200)
    package var gossipNodes = 3
    package var retransmitMultiplier = 4
    /// memberlist's `TCPTimeout`.
    package var tcpTimeout = Duration.seconds(10)
    /// The push/pull interval of a small pool.
    var pushPullInterval = Duration.seconds(30)
    package var suspicionMultiplier: Int
    /// How long a failed member still receives gossip, in case it is alive.
    package var gossipToTheDead: Duration
    /// How long a failed member is remembered.
    package var reconnectTimeout = Duration.seconds(72 * 3600)

    package static let lan = GossipTimings(
        probeInterval: .seconds(1),
        suspicionMultiplier: 4,
        gossipToTheDead: .seconds(30)
    )

    package static let wan = GossipTimings(
        probeInterval: .seconds(5),
        probeTimeout: .seconds(3),
        gossipInterval: .milliseconds(500),
        tcpTimeout: .seconds(30),
        pushPullInterval: .seconds(60),
        suspicionMultiplier: 6,
        gossipToTheDead: .seconds(60)
    )

    /// The number of members that relay a probe (memberlist's `IndirectChecks`).
    package static let indirectChecks = 3
    /// A probe may take one interval more than this (memberlist's `AwarenessMaxMultiplier` is 8).
    static let maxHealthScore = 7
    /// A suspicion without confirmations lasts this many times longer than one with enough of them.
    private static let suspicionMaxMultiplier = 6
    /// The interval at which a member tries to reconnect to failed ones.
    package static let reconnectInterval = Duration.seconds(30)
    /// How long after its failure a member is not allowed to return with a different address.
    package static let reclaimTime = Duration.seconds(30)
    /// The longest time for which a member waits until it has sent a leave often enough (serf's `BroadcastTimeout`).
    static let broadcastTimeout = Duration.seconds(5)
    /// How long a member keeps responding after it has announced its leave (serf's `LeavePropagateDelay`).
    package static let leavePropagateDelay = Duration.seconds(3)
    /// How long serf waits before it prunes a live member.
    package static let pruneDelay = broadcastTimeout + leavePropagateDelay
    /// How long serf remembers an intent of a member that it doesn't list (`RecentIntentTimeout`).
    package static let intentTimeout = Duration.seconds(300)
    /// How long a member that left is remembered.
    package static let tombstoneTimeout = Duration.seconds(24 * 3600)
    /// The interval at which members reap failed and left members whose timeout has expired.
    package static let reapInterval = Duration.seconds(15)

    /// The same settings, within limits that keep extreme values from overflowing, or from using unbounded CPU time.
    package var limited: GossipTimings {
        func limit(_ interval: Duration) -> Duration {
            interval > .zero ? min(max(interval, .milliseconds(10)), .seconds(365 * 24 * 3600)) : .zero
        }

        var limited = self
        limited.probeInterval = limit(probeInterval)
        limited.probeTimeout = limit(probeTimeout)
        limited.gossipInterval = limit(gossipInterval)
        limited.reconnectTimeout = limit(reconnectTimeout)
        limited.retransmitMultiplier = max(0, min(retransmitMultiplier, 32))
        return limited
    }

    /// Returns how often a member sends each piece of news (memberlist's `retransmitLimit`).
    package func transmissions(members: Int) -> Int {
        retransmitMultiplier * Self.digitCount(of: members)
    }

    /// Returns how long a member collects the responses to a query (serf's `DefaultQueryTimeout`).
    func queryTimeout(members: Int) -> Duration {
        gossipInterval * (16 * Self.digitCount(of: members))
    }

    private static func digitCount(of number: Int) -> Int {
        number < 10 ? 1 : 1 + digitCount(of: number / 10)
    }

    /// Returns the interval at which a member exchanges its full state with another member. It grows by one step each
    /// time the pool's size doubles beyond 32 members (memberlist's `pushPullScale`).
    package func pushPullInterval(members: Int) -> Duration {
        let multiples: Int = (max(1, members) - 1) / 32
        let doublings: Int = Int.bitWidth - multiples.leadingZeroBitCount
        return pushPullInterval * (1 + doublings)
    }

    /// Returns the number of confirmations with which a suspicion is shortest. It is zero if the pool is too small to
    /// provide that many.
    package func expectedConfirmations(members: Int) -> Int {
        let wanted = max(2, suspicionMultiplier) - 2
        return members - 2 < wanted ? 0 : wanted
    }

    /// Returns how long a suspicion lasts before the member counts as failed. It grows with the logarithm of the pool's
    /// size, and each confirmation shortens it (Lifeguard, section 4.2).
    package func suspicionTimeout(members: Int, confirmations: Int) -> Duration {
        let scale = max(1, naturalLogarithm(Double(max(1, members))) / naturalLogarithm(10))
        let nanoseconds = Double(probeInterval.nanoseconds) * Double(suspicionMultiplier) * scale
        // The limit of about three years keeps extreme settings from overflowing.
        let shortest = Duration.nanoseconds(Int64(min(max(0, nanoseconds), 1e17)))
        let expected = expectedConfirmations(members: members)
        guard confirmations < expected else { return shortest }

        let longest = shortest * Self.suspicionMaxMultiplier
        let share = naturalLogarithm(Double(confirmations + 1)) / naturalLogarithm(Double(expected + 1))
        return longest - .nanoseconds(Int64(share * Double((longest - shortest).nanoseconds)))
    }
}

/// Returns the natural logarithm. It uses only basic arithmetic, so the result is the same on every machine.
package func naturalLogarithm(_ value: Double) -> Double {
    precondition(value >= 1 && value.isFinite, "value must be finite and at least 1, got \(value)")
    let ln2 = 0.693_147_180_559_945_3

    // ln m = 2 artanh((m - 1) / (m + 1)), with m from 1 to 2, so that the series converges fast.
    let ratio = (value.significand - 1) / (value.significand + 1)
    var power = ratio
    var sum = 0.0
    for odd in stride(from: 1, through: 37, by: 2) {
        sum += power / Double(odd)
        power *= ratio * ratio
    }

    return Double(value.exponent) * ln2 + 2 * sum
}
