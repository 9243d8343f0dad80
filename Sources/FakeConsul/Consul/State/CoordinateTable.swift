// SPDX-License-Identifier: MIT

/// The network coordinates of nodes, by node and segment (`consul agent/consul/state/coordinate.go`).
typealias CoordinateTable = RecordTable<NodeCoordinate>

extension NodeCoordinate: TableRecord {
    var key: KVKey { CatalogKey.of(node, segment) }
}

extension CoordinateTable {
    /// Removes the coordinates of a node. Returns false if it has none.
    mutating func remove(node: String, index: UInt64) -> Bool {
        let found = of(node)
        for coordinate in found {
            remove(coordinate.key, index: index)
        }
        return !found.isEmpty
    }

    func list(watch: inout WatchSet) -> [NodeCoordinate] {
        watch.insert(.table(.coordinates))
        return all
    }

    /// Returns a node's coordinates, one for each segment. If there are none, any change to the table wakes the read,
    /// as in Consul.
    func get(_ node: String, watch: inout WatchSet) -> [NodeCoordinate] {
        let found = of(node)
        watch.insert(found.isEmpty ? .table(.coordinates) : .record(.coordinates, CatalogKey.of(node)))
        return found
    }

    func of(_ node: String) -> [NodeCoordinate] {
        all(withPrefix: CatalogKey.of(node))
    }

    /// Returns the estimated round-trip time between two nodes in nanoseconds, or nil if it is unknown. If a node is in
    /// a single segment, as clients are, that segment is used for both (`consul lib/rtt.go Intersect`).
    static func distance(from source: [NodeCoordinate], to target: [NodeCoordinate]) -> Int64? {
        var segment = ""
        if source.count == 1 {
            segment = source[0].segment
        }
        if target.count == 1 {
            segment = target[0].segment
        }

        guard let from = source.first(where: { $0.segment == segment }),
            let to = target.first(where: { $0.segment == segment })
        else {
            return nil
        }

        return from.coordinate.distance(to: to.coordinate)
    }
}

extension StateStore {
    /// Applies a batch. Invalid coordinates and those of unknown nodes are silently dropped.
    func apply(coordinates batch: [NodeCoordinate], index: UInt64) -> CommandResult {
        for update in batch where update.coordinate.isValid && catalog.node(named: update.node) != nil {
            tables.coordinates.insert(update, index: index)
            touchCoordinate(of: update.node)
        }
        return .done
    }

    func removeCoordinates(ofNode node: String, index: UInt64) {
        if tables.coordinates.remove(node: node, index: index) {
            touchCoordinate(of: node)
        }
    }

    private func touchCoordinate(of node: String) {
        touch(.record(.coordinates, CatalogKey.of(node)))
        touch(.table(.coordinates))
    }
}
