// SPDX-License-Identifier: MIT

/// A cache with the 2Q eviction policy, without its list of evicted keys. Entries that were used only once are evicted
/// first, so a scan doesn't displace those in regular use (`hashicorp/golang-lru`).
struct TwoQueueCache<Key: Hashable, Value> {
    private struct Entry {
        var value: Value
        var lastUse: UInt64
        var isFrequent: Bool
    }

    private let capacity: Int
    private var entries: [Key: Entry] = [:]
    private var useCount: UInt64 = 0

    init(capacity: Int) {
        self.capacity = capacity
    }

    mutating func value(for key: Key) -> Value? {
        guard let value = entries[key]?.value else { return nil }
        useCount += 1
        entries[key] = Entry(value: value, lastUse: useCount, isFrequent: true)
        return value
    }

    mutating func insert(_ value: Value, for key: Key) {
        guard capacity > 0 else { return }
        let isKnown = entries[key] != nil
        if !isKnown, entries.count == capacity {
            evict()
        }

        useCount += 1
        entries[key] = Entry(value: value, lastUse: useCount, isFrequent: isKnown)
    }

    mutating func removeValue(for key: Key) {
        entries[key] = nil
    }

    mutating func removeAll() {
        entries.removeAll()
    }

    private mutating func evict() {
        let evictsFrequent = entries.values.count { !$0.isFrequent } < max(1, capacity / 4)
        let candidates = entries.lazy.filter { $0.value.isFrequent == evictsFrequent }
        if let oldest = candidates.min(by: { $0.value.lastUse < $1.value.lastUse })?.key {
            entries[oldest] = nil
        }
    }
}
