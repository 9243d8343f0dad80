// SPDX-License-Identifier: MIT

/// The parked queries by watch key, so that the queries for a changed key are found without scanning all of them.
struct WatchIndex {
    private var byKey: [WatchKey: Set<ParkedQueryID>] = [:]
    /// The number of prefix watches, by prefix length, so that a changed key is only looked up with lengths that are in
    /// use.
    private var prefixLengths: [Int: Int] = [:]

    mutating func insert(_ query: ParkedQueryID, watching keys: [WatchKey]) {
        for key in keys where byKey[key, default: []].insert(query).inserted {
            if let length = key.prefixLength {
                prefixLengths[length, default: 0] += 1
            }
        }
    }

    mutating func remove(_ query: ParkedQueryID, watching keys: [WatchKey]) {
        for key in keys where byKey[key]?.remove(query) != nil {
            if byKey[key]?.isEmpty == true {
                byKey[key] = nil
            }
            guard let length = key.prefixLength else { continue }
            let count = prefixLengths[length, default: 1] - 1
            prefixLengths[length] = count == 0 ? nil : count
        }
    }

    /// Returns the queries that watch any of the changed keys, in the order in which they parked.
    func queries(watching changed: [WatchKey]) -> [ParkedQueryID] {
        var result: Set<ParkedQueryID> = []
        for key in changed {
            collect(key, into: &result)
        }

        return result.isEmpty ? [] : result.sorted()
    }

    private func collect(_ key: WatchKey, into result: inout Set<ParkedQueryID>) {
        if let watchers = byKey[key] {
            result.formUnion(watchers)
        }

        switch key {
        case .kvKey(let key), .kvPrefix(let key):
            collect(prefixesOf: key, into: &result) { .kvPrefix($0) }
        case .record(let table, let key):
            collect(prefixesOf: key, into: &result) { .records(table, prefix: $0) }
        default:
            break
        }
    }

    private func collect(
        prefixesOf key: KVKey,
        into result: inout Set<ParkedQueryID>,
        _ watchKey: (KVKey) -> WatchKey
    ) {
        for length in prefixLengths.keys where length <= key.bytes.count {
            if let watchers = byKey[watchKey(key.prefix(length))] {
                result.formUnion(watchers)
            }
        }
    }
}

extension WatchKey {
    /// The length of the watched prefix; nil if the key does not watch a prefix.
    fileprivate var prefixLength: Int? {
        switch self {
        case .kvPrefix(let prefix), .records(_, let prefix): prefix.bytes.count
        default: nil
        }
    }
}
