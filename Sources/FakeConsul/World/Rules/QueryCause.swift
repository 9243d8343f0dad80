// SPDX-License-Identifier: MIT

/// The data because of which a client may send a query, such as a list with its service, or a key that names its key.
///
/// The cause consists of the items that were in an earlier query's result every time the client sent this query.
struct QueryCause {
    /// The earlier query.
    let source: ObservedQuery
    private var items: Set<Int>
    private var confirmedAt: Instant

    init(_ source: ObservedQuery) {
        self.source = source
        items = source.items
        confirmedAt = source.itemsChangedAt
    }

    var exists: Bool { items.isSubset(of: source.items) }

    /// Records that the client sends the query, although it has had the time to react to the source's data.
    mutating func narrow() {
        if confirmedAt != source.itemsChangedAt {
            confirmedAt = source.itemsChangedAt
            items.formIntersection(source.items)
        }
    }
}

extension ObservedRequest {
    private static let maxItems = 1_000

    /// A hash of each key, value, service, instance or node that a successful read has found. Unlike the response,
    /// they are the same again once a change is undone.
    var items: Set<Int> {
        let isEmptyList = record.status == 200 && record.bytes < 5 && !access.has { $0.readsKeys }
        guard record.status != 404, !isEmptyList, let store = client.checker.commits.store(of: access.datacenter) else {
            return [0]
        }
        return Set(access.operations.flatMap { Self.items(of: $0, in: store) })
    }

    private static func items(of operation: DataOperation, in store: StateStore) -> [Int] {
        func items(of pair: KVPair) -> [Int] {
            let value = pair.value.withUnsafeBytes { bytes in
                var hasher = Hasher()
                hasher.combine(pair.key)
                hasher.combine(bytes: bytes)
                return hasher.finalize()
            }
            return [pair.key.hashValue, value]
        }

        switch operation {
        case .readKey(let key):
            return store.kv.pairs[key].map(items) ?? []
        case .readKeys(let prefix, _):
            return store.kv.pairs.entries(withPrefix: prefix).prefix(maxItems).flatMap { items(of: $0.value) }
        case .readService(let name, _):
            let nodes = store.catalog.instances(of: name).prefix(maxItems).map { $0.value.node }
            return (nodes + store.passingIDs(ofService: name).prefix(maxItems)).map { $0.hashValue }
        case .readServices:
            return store.catalog.services.prefix(maxItems).map { $0.value.value.service.name.hashValue }
        case .readNode(let node):
            return store.catalog.services(onNode: node).prefix(maxItems).map { $0.value.service.id.hashValue }
        case .readNodes:
            return store.catalog.nodes.prefix(maxItems).map { $0.value.value.name.hashValue }
        default:
            return []
        }
    }
}
