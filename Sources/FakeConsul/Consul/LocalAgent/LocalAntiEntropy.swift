// SPDX-License-Identifier: MIT

/// Decides when an agent syncs with the catalog (`consul agent/ae`). It runs a full sync at startup, then every one to
/// two minutes, and soon after a leader is elected. Changes are synced immediately.
struct LocalAntiEntropy: Sendable {
    static let retryInterval = Duration.seconds(15)
    /// The maximum delay of a full sync after a server came up or a leader was elected. Large clusters scale it up.
    static let serverUpInterval = Duration.seconds(3)
    /// `ae_interval`, for clusters of up to 128 nodes.
    let interval: Duration

    enum Timer: Hashable, Sendable {
        case fullSync, retry, serverUp
    }

    enum Action: Equatable, Sendable {
        case syncInFull
        case syncChanges
        /// Replaces an earlier timer of the same kind.
        case schedule(Timer, after: Duration)
    }

    private enum Phase: Sendable {
        case stopped
        case syncing(inFull: Bool)
        case idle
        /// The last full sync failed. Changes wait for the retry.
        case retrying
        case staggering
    }

    private var phase = Phase.stopped
    private var isFullTriggered = false
    private var isFullDue = false
    private var areChangesTriggered = false
    private var random: SeededRandom
    /// The number of members in the datacenter's gossip pool. Larger clusters sync less often.
    var clusterSize = 1

    init(every interval: Duration = .seconds(60), random: SeededRandom) {
        self.interval = interval
        self.random = random
    }

    mutating func start() -> [Action] {
        syncInFull()
    }

    mutating func changed() -> [Action] {
        areChangesTriggered = true
        return next()
    }

    /// Requests a full sync because a server came up, a leader was elected, or the agent's token changed.
    mutating func serverCameUp() -> [Action] {
        isFullTriggered = true
        return next()
    }

    /// Delays the next sync, which will be a full one. Until then, changes wait, unless a request syncs them.
    mutating func restart(after delay: Duration) -> [Action] {
        phase = .staggering
        return [.schedule(.serverUp, after: delay)]
    }

    mutating func finished(inFull: Bool, successfully isDone: Bool) -> [Action] {
        phase = inFull && !isDone ? .retrying : .idle
        if case .retrying = phase, !isFullTriggered {
            return [.schedule(.retry, after: Self.retryInterval + stagger(Self.retryInterval))]
        }
        return next()
    }

    mutating func fired(_ timer: Timer) -> [Action] {
        switch (timer, phase) {
        case (.retry, .retrying), (.serverUp, .staggering):
            return syncInFull()
        case (.fullSync, _):
            isFullDue = true
            return next()
        default:
            return []
        }
    }

    private mutating func next() -> [Action] {
        switch phase {
        case .stopped, .syncing, .staggering:
            return []
        case .retrying, .idle:
            if isFullTriggered {
                isFullTriggered = false
                phase = .staggering
                return [.schedule(.serverUp, after: stagger(Self.serverUpInterval))]
            }
        }

        guard case .idle = phase else { return [] }

        if isFullDue {
            return syncInFull()
        }

        guard areChangesTriggered else { return [] }

        areChangesTriggered = false
        phase = .syncing(inFull: false)
        return [.syncChanges]
    }

    private mutating func syncInFull() -> [Action] {
        phase = .syncing(inFull: true)
        isFullDue = false
        return [.schedule(.fullSync, after: interval + stagger(interval)), .syncInFull]
    }

    /// Returns a random delay. Its upper bound grows with the cluster: twice the duration from 129 nodes, three times
    /// from 257, and so on.
    private mutating func stagger(_ duration: Duration) -> Duration {
        random.duration(upTo: duration * Self.scale(nodes: clusterSize))
    }

    /// The largest cluster size at which sync delays are not scaled up (`consul agent/ae/ae.go scaleThreshold`).
    static let scaleThreshold = 128

    static func scale(nodes: Int) -> Int {
        var factor = 1
        var threshold = scaleThreshold
        while nodes > threshold && factor < 32 {
            factor += 1
            threshold *= 2
        }

        return factor
    }
}
