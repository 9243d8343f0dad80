// SPDX-License-Identifier: MIT

/// An agent's copy of a service's instances, which a subscription keeps up to date. It serves all blocking and
/// `?cached` health queries with the same parameters and token, even while no server is available
/// (`consul agent/submatview`).
final class MaterializedView {
    struct Key: Hashable {
        let datacenter: String
        let token: String
        /// See `Read.Streaming.parameters`.
        let parameters: [String]

        var size: Int {
            parameters.reduce(datacenter.utf8.count + token.utf8.count) { $0 + $1.utf8.count }
        }
    }

    /// How long a view is kept after its last request.
    static let idleTimeout = Duration.seconds(20 * 60)

    let key: Key
    let read: Read
    /// Nil until the first result has arrived.
    var latest: Subscription.Update? { didSet { body = nil } }
    var subscription: Subscription?
    /// The number of subscriptions that have failed since the last result.
    var failures = 0
    /// The queries that wait for this view. Some may have ended.
    var queries: [ParkedQueryID] = []
    var lastUsed: Instant
    /// The next check of `idleTimeout`; nil once the view is removed.
    var expiry: EventID?
    private var body: (form: ResponseFormat, bytes: [UInt8])?

    init(key: Key, read: Read, at now: Instant) {
        self.key = key
        self.read = read
        lastUsed = now
    }

    /// Zero until the first result has arrived.
    var index: UInt64 { latest.map { max(1, $0.reply.index) } ?? 0 }

    /// Returns the current result, which is an empty list before the first one. Its JSON is written only once.
    func reply(for caller: Caller, after last: LastBody) -> Reply {
        guard var reply = latest?.reply else { return read.streaming?.emptyReply ?? .empty }
        guard case .json(let write) = reply.body else { return reply }

        if body?.form != caller.format {
            let release = caller.agent.identity.release
            let bytes = JSONWriter.body(caller.format, min(release, reply.oldestHopRelease ?? release), write)
            body = (caller.format, last.share(bytes))
        }

        reply.body = .bytes(body?.bytes ?? [], contentType: "application/json")
        return reply
    }

    /// Returns the delay before resubscribing: none after one failure, then 200 ms, doubling up to a minute. Jitter
    /// adds up to 100%.
    func retryDelay(using random: inout SeededRandom) -> Duration {
        guard failures > 1 else { return .zero }
        let delay = min(Duration.milliseconds(200 << min(failures - 2, 16)), .seconds(60))
        return delay + random.duration(upTo: delay)
    }
}

/// The materialized views of an agent.
struct MaterializedViews {
    private var views: [MaterializedView.Key: (view: MaterializedView, number: Int)] = [:]
    private var lastNumber = 0
    /// The size of all keys in bytes.
    private var size = 0

    subscript(key: MaterializedView.Key) -> MaterializedView? { views[key]?.view }

    var count: Int { views.count }

    /// All views, oldest first.
    var all: [MaterializedView] { views.values.sorted { $0.number < $1.number }.map(\.view) }

    /// True if the views exceed the limits of the agent's cache. Consul itself has no limit.
    var isOverLimit: Bool { views.count > AgentCache.capacity || size > AgentCache.maximumSize }

    /// Returns the least recently used of the views that match.
    func leastRecentlyUsed(where matches: (MaterializedView) -> Bool) -> MaterializedView? {
        let candidates = views.values.filter { matches($0.view) }
        return candidates.min { ($0.view.lastUsed, $0.number) < ($1.view.lastUsed, $1.number) }?.view
    }

    mutating func insert(_ view: MaterializedView) {
        lastNumber += 1
        views[view.key] = (view, lastNumber)
        size += view.key.size
    }

    mutating func remove(_ view: MaterializedView) {
        if views.removeValue(forKey: view.key) != nil {
            size -= view.key.size
        }
    }
}
