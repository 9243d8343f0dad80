// SPDX-License-Identifier: MIT

/// The KV store with its tombstones and locks (`consul agent/consul/state/kvs.go`, `graveyard.go`, `delay.go`). It is a
/// copy-on-write value, so copies are cheap.
struct KVTable {
    private(set) var pairs = SortedTree<KVKey, KVPair>()
    /// Tombstones of deleted keys. They keep the index of a prefix from decreasing when its newest key is deleted.
    private(set) var tombstones = SortedTree<KVKey, UInt64>()
    var pairsIndex: UInt64 = 0
    /// The index of the last deletion that left a tombstone.
    var tombstonesIndex: UInt64 = 0
    /// The keys that each session holds, by lowercase session ID.
    private var held: [String: Set<KVKey>] = [:]
    private(set) var holderVersion = 0
    var lockDelays = LockDelays()

    /// The index for reads that find no key.
    var maxIndex: UInt64 { max(pairsIndex, tombstonesIndex) }

    // MARK: Changing

    mutating func put(_ pair: KVPair, index: UInt64) {
        let old = pairs.insert(pair, for: pair.key)
        pairsIndex = index
        let holder = old?.session ?? ""
        guard holder != pair.session else { return }
        setHolder(of: pair.key, from: holder, to: pair.session)
    }

    /// Deletes a pair and leaves a tombstone. Returns nil if there is no such key.
    mutating func remove(_ key: KVKey, index: UInt64) -> KVPair? {
        guard let old = pairs.remove(key) else { return nil }
        setHolder(of: key, from: old.session, to: "")
        addTombstone(key, index: index)
        pairsIndex = index
        return old
    }

    /// Deletes all keys with a prefix and leaves one tombstone for them. Deleting the whole store needs none, because
    /// its index is that of the table.
    mutating func removeAll(withPrefix prefix: KVKey, index: UInt64) -> [KVKey] {
        let removed = pairs.removeAll(withPrefix: prefix)
        guard !removed.isEmpty else { return [] }

        for (key, old) in removed {
            setHolder(of: key, from: old.session, to: "")
        }

        if !prefix.isEmpty {
            addTombstone(prefix, index: index)
        }

        pairsIndex = index
        return removed.map(\.key)
    }

    mutating func reapTombstones(upTo index: UInt64) {
        let expired = tombstones.filter { $0.value <= index }
        for (key, _) in expired {
            tombstones.remove(key)
        }
    }

    private mutating func addTombstone(_ key: KVKey, index: UInt64) {
        tombstones.insert(index, for: key)
        tombstonesIndex = index
    }

    private mutating func setHolder(of key: KVKey, from old: String, to new: String) {
        if old != new {
            holderVersion += 1
        }

        if !old.isEmpty {
            let id = old.lowercased()
            held[id]?.remove(key)
            if held[id]?.isEmpty == true {
                held[id] = nil
            }
        }

        if !new.isEmpty {
            held[new.lowercased(), default: []].insert(key)
        }
    }

    // MARK: Restoring

    mutating func restore(_ pair: KVPair) {
        put(pair, index: max(pairsIndex, pair.modifyIndex))
    }

    mutating func restoreTombstone(of key: KVKey, index: UInt64) {
        tombstones.insert(index, for: key)
        tombstonesIndex = max(tombstonesIndex, index)
    }

    // MARK: Reading

    func keys(heldBy session: String) -> [KVKey] {
        held[session.lowercased()]?.sorted() ?? []
    }

    /// Returns the locked keys with the sessions that hold them, sorted by session. Includes at most `limit` sessions.
    func holders(upTo limit: Int) -> [(key: KVKey, session: String)] {
        held.keys.sorted().prefix(limit).flatMap { session in keys(heldBy: session).map { ($0, session) } }
    }

    func get(_ key: KVKey, watch: inout WatchSet) -> KVPair? {
        let pair = pairs[key]
        watch.insert(pair == nil ? .kvPrefix(pairs.watchedPrefix(of: KVKey(key.bytes + [0]))) : .kvKey(key))
        return pair
    }

    /// Returns the index of a prefix: that of the newest change or tombstone below it, or that of the tables if there
    /// is neither.
    func listIndex(_ prefix: KVKey, watch: inout WatchSet) -> UInt64 {
        watch.insert(.kvPrefix(pairs.watchedPrefix(of: prefix)))
        guard !prefix.isEmpty else { return maxIndex }
        let newest = max(pairs.maxChangeIndex(withPrefix: prefix), tombstones.maxChangeIndex(withPrefix: prefix))
        return newest == 0 ? maxIndex : newest
    }

    /// Returns the keys below a prefix. With a separator, each key is truncated after the first separator that follows
    /// the prefix, and duplicates are omitted. Skipping the rest of such a group takes one step, even for a million
    /// keys.
    func keys(withPrefix prefix: KVKey, separator: [UInt8]) -> [KVKey] {
        if separator.isEmpty {
            return pairs.entries(withPrefix: prefix).map(\.key)
        }

        var keys: [KVKey] = []
        var entries = pairs.makeIterator(from: .key(prefix))
        while let (key, _) = entries.next(), key.hasPrefix(prefix) {
            guard let end = key.bytes.end(of: separator, from: prefix.bytes.count) else {
                keys.append(key)
                continue
            }

            let group = key.prefix(end)
            keys.append(group)
            entries = pairs.makeIterator(from: .endOfPrefix(group))
        }

        return keys
    }

    /// Truncates and deduplicates a sorted list of keys in the same way as `keys(withPrefix:separator:)`.
    static func names(of keys: [KVKey], withPrefix prefix: KVKey, separator: [UInt8]) -> [KVKey] {
        guard !separator.isEmpty else { return keys }

        var names: [KVKey] = []
        for key in keys {
            let name = key.bytes.end(of: separator, from: prefix.bytes.count).map(key.prefix) ?? key
            if names.last != name {
                names.append(name)
            }
        }

        return names
    }
}

extension KVTable: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.value(pairsIndex)
        writer.value(tombstonesIndex)
        writer.values(of: pairs)
        writer.value(tombstones)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        let indexes = (try reader.uint(), try reader.uint())
        try reader.each { (pair: KVPair) in restore(pair) }
        tombstones = try reader.value()
        (pairsIndex, tombstonesIndex) = indexes
    }
}

extension KVPair: ChangeIndexed {
    var changeIndex: UInt64 { modifyIndex }
}

extension [UInt8] {
    /// Returns the end of the first occurrence of `pattern` at or after `start`.
    fileprivate func end(of pattern: [UInt8], from start: Int) -> Int? {
        var position = start
        while position + pattern.count <= count {
            if self[position] == pattern[0],
                self[position..<position + pattern.count].elementsEqual(pattern)
            {
                return position + pattern.count
            }
            position += 1
        }

        return nil
    }
}

/// Keys that can't be acquired yet, because the session that held them was invalidated
/// (`consul agent/consul/state/delay.go`).
///
/// Each server starts them when it applies the entry. Only the leader checks them, before it proposes a write.
/// Snapshots don't contain them.
struct LockDelays {
    struct Period: BinaryRecord {
        var start = Instant(nanoseconds: 0)
        var length = Duration.zero

        mutating func fields(_ io: inout some BinaryFields) {
            io(&start, &length)
        }
    }

    var periods: [KVKey: Period] = [:]
    /// The number of entries that triggers the next cleanup.
    private var limit = 64
    /// The last log entry that started any, and their keys.
    private var latest: (index: UInt64, keys: [KVKey]) = (0, [])

    /// Returns the end of the key's lock-delay, or nil if it has expired or there is none.
    func end(for key: KVKey, at now: Instant, clockRate: Double = 1) -> Instant? {
        guard let period = periods[key] else { return nil }

        let end = period.start + (clockRate == 1 ? period.length : period.length / clockRate)
        return end > now ? end : nil
    }

    /// Starts the lock-delays that a log entry has just started on another server.
    mutating func start(thoseOfEntry index: UInt64, in other: LockDelays, at now: Instant) {
        guard other.latest.index == index else { return }

        for key in other.latest.keys {
            guard let period = other.periods[key] else { continue }
            set(period.length, for: key, index: index, at: now)
        }
    }

    mutating func set(_ delay: Duration, for key: KVKey, index: UInt64, at now: Instant) {
        if latest.index != index {
            latest = (index, [])
        }
        latest.keys.append(key)

        periods[key] = Period(start: now, length: delay)
        guard periods.count > limit else { return }
        periods = periods.filter { $0.value.start + $0.value.length > now }
        limit = max(64, periods.count * 2)
    }
}
