// SPDX-License-Identifier: MIT

/// The timings of a gossip pool: memberlist's and serf's settings, and the rules that follow from them.
struct GossipTimings: Equatable, Sendable {
    /// The interval at which a member probes another. A failed probe takes as long.
    var probeInterval: Duration
    /// How long a member waits for a direct response, before it also probes through other members and over TCP.
    var probeTimeout = Duration.milliseconds(500)
    /// A member gossips to `gossipNodes` others at this interval.
    var gossipInterval = Duration.milliseconds(200)
    var gossipNodes = 3
    var retransmitMultiplier = 4
    /// memberlist's `TCPTimeout`.
    var tcpTimeout = Duration.seconds(10)
    /// The push/pull interval, as a multiple of that of a LAN pool.
    var pushPullFactor = 1
    var suspicionMultiplier: Int
    /// A suspicion without confirmations lasts this many times longer than one with enough of them.
    var suspicionMaxMultiplier = 6
    /// How long a failed member still receives gossip, in case it is alive.
    var gossipToTheDead: Duration
    /// The interval at which a member tries to reconnect to failed ones.
    var reconnectInterval = Duration.seconds(30)
    /// How long after its failure a member is not allowed to return with a different address.
    var reclaimTime = Duration.seconds(30)
    /// How long a failed member is remembered.
    var reconnectTimeout = Duration.seconds(72 * 3600)
    /// How long serf waits before it prunes a live member: its `BroadcastTimeout` and `LeavePropagateDelay`.
    static let pruneDelay = Duration.seconds(8)
    /// How long serf remembers an order about a member that it doesn't list (`RecentIntentTimeout`).
    static let intentTimeout = Duration.seconds(300)
    /// How long a member that left is remembered.
    var tombstoneTimeout = Duration.seconds(24 * 3600)
    /// The interval at which members reap failed and left members whose timeout has expired.
    var reapInterval = Duration.seconds(15)
    /// The longest time until all members of a component know of a failure that one has detected. Measured in
    /// small pools.
    var gossipSpread: Duration

    static let lan = GossipTimings(
        probeInterval: .seconds(1),
        suspicionMultiplier: 4,
        gossipToTheDead: .seconds(30),
        gossipSpread: .milliseconds(350)
    )

    static let wan = GossipTimings(
        probeInterval: .seconds(5),
        probeTimeout: .seconds(3),
        gossipInterval: .milliseconds(500),
        tcpTimeout: .seconds(30),
        pushPullFactor: 2,
        suspicionMultiplier: 6,
        gossipToTheDead: .seconds(60),
        gossipSpread: .milliseconds(900)
    )

    /// The number of members that relay a probe (memberlist's `IndirectChecks`).
    static let indirectChecks = 3

    /// Limits a health score. A probe may take `score + 1` intervals (memberlist's `AwarenessMaxMultiplier` is 8).
    static func healthScore(_ score: Int) -> Int {
        min(score, 7)
    }

    /// The interval at which probes are drawn. It is no shorter than that of `-dev`, to limit the work.
    var probeStep: Duration { max(probeInterval, .milliseconds(100)) }

    /// Returns how often a member sends each message (memberlist's `retransmitLimit`), up to a limit.
    func transmissions(members: Int) -> Int {
        gossipNodes > 0 ? max(1, min(retransmitMultiplier, 32)) * String(members).utf8.count : 0
    }

    /// Returns the chance that no member picks a given one for any transmission of a message. By default, that is 0 for
    /// up to four members, and at most 1%, for nine.
    func missChance(members: Int) -> Ratio {
        let others = members - 1
        guard gossipNodes > 0, others > 1 else { return Ratio(0, in: 1) }

        let count = transmissions(members: members)
        var missedByOne = 1.0
        for sent in stride(from: 0, to: count, by: gossipNodes) {
            let targets = min(gossipNodes, count - sent, others)
            missedByOne *= Double(others - targets) / Double(others)
        }

        let missedByAll = (0..<others).reduce(1.0) { chance, _ in chance * missedByOne }
        return Ratio(UInt64(missedByAll * 1e9), in: 1_000_000_000)
    }

    /// The longest time until a dead member is first probed. A random order of probes would sometimes take much longer,
    /// but measurements never showed that.
    var longestFirstProbe: Duration { probeInterval * 3 }

    /// Returns the push/pull interval, at which a member exchanges its full state with another member. It grows by 30
    /// seconds each time the pool size doubles beyond 32 members (memberlist's `pushPullScale`).
    static func pushPullInterval(members: Int) -> Duration {
        let multiples: Int = (max(1, members) - 1) / 32
        let doublings: Int = Int.bitWidth - multiples.leadingZeroBitCount
        return Duration.seconds(30) * (1 + doublings)
    }

    /// Returns how long gossip takes to spread if each member gossips to `nodes` others per interval.
    func gossipSpread(every interval: Duration, to nodes: Int, insteadOf standard: Duration) -> Duration {
        guard interval > .zero, nodes > 0, interval != standard || nodes != 3 else { return gossipSpread }
        let rounds = naturalLogarithm(4) / naturalLogarithm(Double(nodes) + 1)
        let spread = Double(gossipSpread.nanoseconds) * Double(interval.nanoseconds) / Double(standard.nanoseconds)
        return .nanoseconds(Int64(min(spread * rounds, 1e15)))
    }

    /// Returns how long a suspicion lasts before the member counts as failed.
    ///
    /// Each confirmation from another member shortens it (Lifeguard; memberlist's `suspicion.go`). Reaching the minimum
    /// takes `suspicionMultiplier - 2` confirmations, or none if the pool is too small to provide that many.
    ///
    /// - Parameters:
    ///   - probes: the time until each member that sees the suspect as alive first probes it, sorted; at least one.
    ///   - known: the number of members that they know, including the suspect and themselves.
    func suspicion(probes: [Duration], known: Int) -> Duration {
        let expected = expectedConfirmations(known: known)
        let shortest = shortestSuspicion(known: known)
        if expected == 0 {
            return shortest
        }

        var suspicion = confirmedSuspicion(0, of: expected, shortest: shortest)
        for confirmations in stride(from: 1, through: min(expected, probes.count - 1), by: 1) {
            let confirmed = probes[confirmations] - probes[0]
            let timeout = confirmedSuspicion(confirmations, of: expected, shortest: shortest)
            suspicion = min(suspicion, max(timeout, confirmed))
        }

        return suspicion
    }

    func expectedConfirmations(known: Int) -> Int {
        let wanted = max(2, suspicionMultiplier) - 2
        return known - 2 < wanted ? 0 : wanted
    }

    /// Returns the minimum suspicion timeout, which grows with the decimal logarithm of the pool's size (memberlist's
    /// `suspicionTimeout`).
    private func shortestSuspicion(known: Int) -> Duration {
        let scale = max(1, naturalLogarithm(Double(max(1, known))) / naturalLogarithm(10))
        let nanoseconds = Double(probeInterval.nanoseconds) * Double(suspicionMultiplier) * scale
        // The limit of about three years keeps extreme settings from overflowing.
        return .nanoseconds(Int64(min(max(0, nanoseconds), 1e17)))
    }

    private func confirmedSuspicion(
        _ confirmations: Int,
        of expected: Int,
        shortest: Duration
    ) -> Duration {
        let longest = shortest * suspicionMaxMultiplier
        let share = naturalLogarithm(Double(confirmations + 1)) / naturalLogarithm(Double(expected + 1))
        return longest - .nanoseconds(Int64(share * Double((longest - shortest).nanoseconds)))
    }
}

/// Returns the natural logarithm. It uses only basic arithmetic, so the result is the same on every machine.
func naturalLogarithm(_ value: Double) -> Double {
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

/// The measured duration of a step in gossip: minimum, median and maximum.
struct GossipDelay: Equatable, Sendable {
    let minimum: Duration
    let median: Duration
    let maximum: Duration

    /// Creates a delay from values in milliseconds.
    init(_ minimum: Int, _ median: Int, _ maximum: Int) {
        self.minimum = .milliseconds(minimum)
        self.median = .milliseconds(median)
        self.maximum = .milliseconds(maximum)
    }

    /// Returns a random delay. Half of them are below the median.
    func draw(_ random: inout SeededRandom) -> Duration {
        random.chance(Ratio(1, in: 2)) ? random.duration(in: minimum..<median) : random.duration(in: median..<maximum)
    }

    /// From a member's join until others see it.
    static let join = GossipDelay(80, 160, 390)
    /// From a restart until the member has joined, including the start of its process. Others see it up to 50 ms later.
    static let restart = GossipDelay(70, 115, 330)
    /// From the moment when a restarted process is ready until it and the others see each other.
    static let rejoin = GossipDelay(5, 30, 150)
    /// Until others see a resumed member, and until that member has caught up.
    static let resume = GossipDelay(10, 20, 160)
    /// Until others see that a member is leaving.
    static let leaving = GossipDelay(80, 150, 230)
    /// From a member's decision to leave until it sees itself as left.
    static let left = GossipDelay(240, 350, 510)
    /// From seeing that a member is leaving until seeing that it has left.
    static let leftAfterLeaving = GossipDelay(160, 200, 280)
    /// Until others see a failed member as left after a force-leave.
    static let forceLeave = GossipDelay(10, 80, 210)
    /// Like `forceLeave`, but with `prune`, which removes the member from the list.
    static let prune = GossipDelay(30, 150, 410)
    /// Until a single isolated member reconnects with the others, if their gossip reaches it.
    static let reconnect = GossipDelay(100, 1_700, 8_500)
    /// Until partitioned groups reconnect, while they are still gossiping to each other.
    static let groupReconnect = GossipDelay(120, 1_000, 4_600)
    /// From the first contact between two partitioned members until both see each other as alive.
    static let afterReconnect = GossipDelay(200, 600, 2_000)
    /// Until a message reaches a member.
    static let message = GossipDelay(1, 60, 250)
}
