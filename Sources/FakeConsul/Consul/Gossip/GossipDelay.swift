// SPDX-License-Identifier: MIT

/// The measured duration of a step that isn't simulated, as in a `LargeGossipPool`: minimum, median and maximum.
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
    /// Until partitioned groups reconnect, while they are still gossiping to each other.
    static let groupReconnect = GossipDelay(120, 1_000, 4_600)
    /// From the first contact between two partitioned members until both see each other as alive.
    static let afterReconnect = GossipDelay(200, 600, 2_000)
}
