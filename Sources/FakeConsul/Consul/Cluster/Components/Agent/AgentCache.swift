// SPDX-License-Identifier: MIT

/// An agent's cache for `?cached` reads.
///
/// Consul's agent refreshes a cached response with a background blocking query, so a hit is almost as fresh as the
/// leader's state. In the simulation, that query takes no time: a hit simply reads the state again. An entry records
/// that the response is cached, and when it was fetched. A few kinds of responses are never refreshed, and either age
/// in the cache or stay there. All others are only stale if they change more often than `cache.entry_fetch_rate`
/// allows.
///
/// In releases whose refresh can stop, it matters which change was the last to arrive. So their background queries are
/// simulated, and a hit returns the stored response.
struct AgentCache {
    /// Entries that have not been requested for this long are evicted (`consul agent/cache-types`, LastGetTTL).
    static let timeToLive = Duration.seconds(72 * 3600)
    /// The maximum number of entries. The least recently used entry is evicted first.
    static let capacity = 4096
    /// The maximum size of all keys in bytes. A single target can be a megabyte long.
    static let maximumSize = 8 << 20
    /// The wait time of a background query.
    static let refreshWait = Duration.seconds(600)
    /// The parameters that don't select the data, so that a watcher updates the entry that other clients read.
    private static let optionNames: [Substring] = ["cached", "index", "wait", "stale", "max_stale", "pretty", "token"]

    private struct Key: Hashable {
        let target: String
        let token: String

        var size: Int { target.utf8.count + token.utf8.count }
    }

    private struct Entry {
        var fetchedAt: Instant
        var requestedAt: Instant
        /// The last response, for when no server can be reached.
        var reply: SharedReply?
        /// The rate limiter for background refreshes.
        var refreshes: TokenBucket?
        /// The time since which background queries have failed.
        var lostContactAt: Instant?
    }

    private var entries: [Key: Entry] = [:]
    /// The size of all keys in bytes.
    private(set) var size = 0
    /// The keys that have a simulated background query, and their size in bytes. A query can outlive its entry.
    private var refreshing: Set<Key> = []
    private var refreshingSize = 0

    var count: Int { entries.count }

    /// Records that a server has served a read through the cache, and returns whether it was a hit. Consul ignores the
    /// client's age limits for responses that it refreshes in the background.
    mutating func touch(_ read: Read, by caller: Caller, at now: Instant) -> ReadInfo.CacheInfo {
        let key = key(of: read, by: caller)
        guard !read.agesInCache, !read.stopsRefreshing(at: caller.agent), var entry = entries[key],
            now - entry.requestedAt < Self.timeToLive
        else {
            put(Entry(fetchedAt: now, requestedAt: now), for: key)
            return ReadInfo.CacheInfo(isHit: false, age: .zero)
        }

        entry.requestedAt = now
        entries[key] = entry
        return ReadInfo.CacheInfo(isHit: true, age: .zero)
    }

    /// Stores a response that was served through the cache.
    mutating func store(_ reply: SharedReply, to read: Read, by caller: Caller, at now: Instant) {
        let key = key(of: read, by: caller)
        let limit = caller.agent.configuration.cache
        if limit.entryFetchRate != .unlimited,
            let old = entries[key],
            old.reply?.reply.index != reply.reply.index
        {
            var refreshes =
                old.refreshes
                ?? TokenBucket(
                    rate: limit.entryFetchRate,
                    burst: limit.entryFetchMaxBurst
                )

            _ = refreshes.allows(at: now)
            entries[key]?.refreshes = refreshes
        }

        entries[key]?.reply = reply
    }

    /// Returns the last response that was served through the cache.
    func reply(to read: Read, by caller: Caller) -> SharedReply? {
        entries[key(of: read, by: caller)]?.reply
    }

    private func key(of read: Read, by caller: Caller) -> Key {
        guard read.stopsRefreshing(at: caller.agent) else {
            return Key(target: read.cacheKey ?? caller.target, token: read.options.token)
        }

        let parameters = caller.query.split(separator: "&").filter {
            !Self.optionNames.contains($0.prefix { $0 != "=" })
        }
        let target = caller.path + "?" + parameters.sorted().joined(separator: "&") + read.bodyKey
        return Key(target: target, token: read.options.token)
    }

    /// Records the start of a background query. Returns false if the entry already has one, or if there are too many.
    mutating func beginRefresh(of read: Read, by caller: Caller) -> Bool {
        let key = key(of: read, by: caller)
        guard refreshing.count < Self.capacity, refreshingSize < Self.maximumSize, refreshing.insert(key).inserted
        else {
            return false
        }

        refreshingSize += key.size
        return true
    }

    /// Stores the result of a background query, which is nil if it has failed.
    mutating func endRefresh(of read: Read, by caller: Caller, with reply: SharedReply?, at now: Instant) {
        let key = key(of: read, by: caller)
        refreshingSize -= refreshing.remove(key)?.size ?? 0
        guard var entry = entries[key] else { return }

        entry.reply = reply ?? entry.reply
        entry.lostContactAt = reply == nil ? entry.lostContactAt ?? now : nil
        entries[key] = entry
    }

    /// Returns the cached response to a read that ages or stays in the cache; nil if a server must handle the read.
    mutating func agedReply(to read: Read, by caller: Caller, at now: Instant) -> SharedReply? {
        guard read.usesCache else { return nil }

        let key = key(of: read, by: caller)
        if read.staysInCache, !read.options.blocks, let shared = entries[key]?.reply {
            return shared.served(to: read, touch(read, by: caller, at: now))
        }

        if read.stopsRefreshing(at: caller.agent) {
            guard let entry = entries[key], now - entry.requestedAt < Self.timeToLive,
                let shared = entry.reply, max(1, shared.reply.index) > read.options.minIndex
            else {
                return nil
            }

            entries[key]?.requestedAt = now
            return shared.served(to: read, ReadInfo.CacheInfo(isHit: true, age: now - (entry.lostContactAt ?? now)))
        }

        if !read.agesInCache {
            guard !read.options.blocks,
                var refreshes = entries[key]?.refreshes,
                !refreshes.allows(at: now)
            else {
                return nil
            }

            return entries[key]?.reply
        }

        guard let shared = entries[key]?.reply,
            let age = age(of: key, read.options, at: now)
        else {
            return nil
        }

        return shared.served(to: read, ReadInfo.CacheInfo(isHit: true, age: age))
    }

    /// Like `touch`, but for responses that age until the next fetch.
    mutating func touchWithoutRefresh(
        _ target: String,
        options: QueryOptions,
        at now: Instant
    ) -> ReadInfo.CacheInfo {
        let key = Key(target: target, token: "")
        if let age = age(of: key, options, at: now) {
            return ReadInfo.CacheInfo(isHit: true, age: age)
        }
        put(Entry(fetchedAt: now, requestedAt: now), for: key)
        return ReadInfo.CacheInfo(isHit: false, age: .zero)
    }

    /// Returns the age of an entry that is fresh enough for the client; nil if there is none.
    private mutating func age(of key: Key, _ options: QueryOptions, at now: Instant) -> Duration? {
        guard let entry = entries[key],
            now - entry.requestedAt < Self.timeToLive,
            !options.mustRevalidate
        else {
            return nil
        }

        let age = now - entry.fetchedAt
        if options.maxAge > .zero, age > options.maxAge {
            return nil
        }

        entries[key]?.requestedAt = now
        return age
    }

    private mutating func put(_ entry: Entry, for key: Key) {
        if entries.updateValue(entry, forKey: key) == nil {
            size += key.size
        }

        while entries.count > Self.capacity || size > Self.maximumSize,
            let oldest = entries.min(by: {
                ($0.value.requestedAt, $0.key.target) < ($1.value.requestedAt, $1.key.target)
            })?.key
        {
            entries[oldest] = nil
            size -= oldest.size
        }
    }
}

extension Read {
    /// Returns true if the background refresh of the cached response ends soon after the request that has started it.
    /// Entries with their own key are left out: they are never refreshed, or belong to the service mesh.
    func stopsRefreshing(at agent: Agent) -> Bool {
        usesCache && cacheKey == nil && !isStreamed && agent.identity.release.has(.cacheStopsRefreshing)
    }
}

extension SharedReply {
    /// Returns a stored reply with the headers for a later read.
    fileprivate func served(to read: Read, _ cache: ReadInfo.CacheInfo) -> SharedReply {
        var readInfo = readInfo
        readInfo?.consistency = read.shownConsistency
        readInfo?.cache = cache
        return SharedReply(reply, readInfo: readInfo)
    }
}
