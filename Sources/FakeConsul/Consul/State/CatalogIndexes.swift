// SPDX-License-Identifier: MIT

/// The indexes that catalog reads return: for tables, single services and nodes, kinds, and the last removals
/// (`consul agent/consul/state`, table `index`).
struct CatalogIndexes: BinaryRecord {
    private(set) var nodes: UInt64 = 0
    private(set) var services: UInt64 = 0
    private(set) var checks: UInt64 = 0
    /// The index at which a service last disappeared, or 0.
    private(set) var serviceExtinction: UInt64 = 0
    /// The index at which a node was last removed, or 0.
    private(set) var nodeExtinction: UInt64 = 0

    private var service = SortedTree<KVKey, UInt64>()
    private var node = SortedTree<KVKey, UInt64>()
    private var kind = SortedTree<KVKey, UInt64>()
    /// The index of a service's last change that its own index doesn't reflect: an instance or a check moved to another
    /// service, or a Connect instance changed. Only the streaming backend reports it, and it is not persisted.
    private var stream = SortedTree<KVKey, UInt64>()

    var newest: UInt64 { max(nodes, services, checks) }

    /// Returns the index of a service's instances, or nil if it has none. As in Consul, it remains if all instances are
    /// renamed.
    func service(_ name: String) -> UInt64? {
        service[CatalogKey.of(name)]
    }

    func node(_ name: String) -> UInt64 {
        node[CatalogKey.of(name)] ?? 0
    }

    /// Returns the index of a service's last change that only the streaming backend reports.
    func stream(of name: String) -> UInt64 {
        stream[CatalogKey.of(name)] ?? 0
    }

    func services(ofKind kind: ServiceKind) -> UInt64 {
        self.kind[CatalogKey.of(kind.indexName)] ?? 0
    }

    mutating func raiseNodes(to index: UInt64) {
        nodes = max(nodes, index)
    }

    mutating func raiseServices(to index: UInt64) {
        services = max(services, index)
    }

    mutating func raiseChecks(to index: UInt64) {
        checks = max(checks, index)
    }

    mutating func raiseServiceExtinction(to index: UInt64) {
        serviceExtinction = max(serviceExtinction, index)
    }

    mutating func raiseNodeExtinction(to index: UInt64) {
        nodeExtinction = max(nodeExtinction, index)
    }

    mutating func raiseNode(_ name: String, to index: UInt64) {
        Self.raise(&node, name, to: index)
    }

    mutating func raiseService(_ name: String, to index: UInt64) {
        Self.raise(&service, name, to: index)
    }

    mutating func raiseKind(_ kind: ServiceKind, to index: UInt64) {
        Self.raise(&self.kind, kind.indexName, to: index)
    }

    /// Raises the stream indexes of an instance's service, and of the service that it represents in the mesh.
    mutating func raiseStreams(of service: NodeService, to index: UInt64) {
        Self.raise(&stream, service.name, to: index)
        if let name = service.connectName {
            Self.raise(&stream, name, to: index)
        }
    }

    /// Raises the indexes that every change to an instance affects.
    mutating func raiseTables(for service: NodeService, onNode node: String, to index: UInt64) {
        raiseServices(to: index)
        raiseKind(service.kind, to: index)
        raiseNodes(to: index)
        raiseNode(node, to: index)

        if service.connectName != nil {
            raiseStreams(of: service, to: index)
        }
    }

    mutating func removeNode(_ name: String) {
        node[CatalogKey.of(name)] = nil
    }

    mutating func removeService(_ name: String) {
        service[CatalogKey.of(name)] = nil
    }

    private static func raise(
        _ entries: inout SortedTree<KVKey, UInt64>,
        _ name: String,
        to index: UInt64
    ) {
        let key = CatalogKey.of(name)
        if let known = entries[key], known >= index {
            return
        }
        entries[key] = index
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&nodes, &services, &checks)
        io(&serviceExtinction, &nodeExtinction)
        io(&service, &node, &kind)
    }

    // Conversion to and from Consul's `index` table. Names start with `peer.~:` for the cluster's own indexes, and with
    // `peer.NAME:` for those of a peer's catalog.

    /// - Parameter peer: the peer that exported the catalog, or nil for the cluster's own.
    func write(to records: inout StateRecordWriter, peer: String? = nil) {
        let peerPrefix = "peer.\(peer ?? "~"):"
        for (name, index) in [("nodes", nodes), ("services", services), ("checks", checks)] {
            if peer == nil {
                records.index(name, index)
            }
            records.index(peerPrefix + name, index)
        }

        records.index(peerPrefix + "service_last_extinction", serviceExtinction)
        records.index(peerPrefix + "node_last_extinction", nodeExtinction)

        for (prefix, entries) in [("service.", service), ("node.", node), ("service_kind.", kind)] {
            for (key, index) in entries {
                records.index(peerPrefix + prefix + CatalogKey.name(of: key), index)
            }
        }
    }

    /// Raises the index with this name. Snapshots contain it because it can be higher than the index of any object.
    mutating func restore(_ name: Substring, _ index: UInt64) {
        switch name {
        case "nodes":
            raiseNodes(to: index)
        case "services":
            raiseServices(to: index)
        case "checks":
            raiseChecks(to: index)
        case "service_last_extinction":
            raiseServiceExtinction(to: index)
        case "node_last_extinction":
            raiseNodeExtinction(to: index)
        default:
            if let service = name.removingPrefix("service.") {
                raiseService(service, to: index)
            }
            if let node = name.removingPrefix("node.") {
                raiseNode(node, to: index)
            }
            if let kind = name.removingPrefix("service_kind.") {
                Self.raise(&self.kind, kind, to: index)
            }
        }
    }
}

/// The names of local services by kind (`consul agent/consul/state`, table `kind-service-names`). Wildcards in gateways
/// and intentions refer to these names.
struct KindNames {
    private var table = CatalogTable<String>()
    private var index = SortedTree<KVKey, UInt64>()

    func names(of kind: ServiceKind) -> (names: [String], index: UInt64) {
        let names = table.entries(withPrefix: CatalogKey.of(kind.name)).map { $0.value.value }
        return (names, index[CatalogKey.of(kind.indexName)] ?? 0)
    }

    mutating func insert(_ name: String, kind: ServiceKind, index: UInt64) {
        let key = CatalogKey.of(kind.name, name)
        guard table[key] == nil else { return }
        table[key] = Stored(name)
        raise(kind, to: index)
    }

    /// Raises the index even if the name is unknown.
    mutating func remove(_ name: String, kind: ServiceKind, index: UInt64) {
        table[CatalogKey.of(kind.name, name)] = nil
        raise(kind, to: index)
    }

    private mutating func raise(_ kind: ServiceKind, to index: UInt64) {
        let key = CatalogKey.of(kind.indexName)
        self.index[key] = max(index, self.index[key] ?? 0)
    }

    /// Snapshots contain only the indexes. The names are derived from the services.
    func write(to records: inout StateRecordWriter) {
        for (key, index) in index {
            records.index("kind_service_names." + CatalogKey.name(of: key), index)
        }
    }

    /// Replaces the index derived from the services. That one can be too high, because updating a service adds no name.
    mutating func restore(_ name: Substring, _ index: UInt64) {
        guard let kind = name.removingPrefix("kind_service_names.") else { return }
        self.index[CatalogKey.of(kind)] = index
    }
}

extension KindNames: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&table, &index)
    }
}
