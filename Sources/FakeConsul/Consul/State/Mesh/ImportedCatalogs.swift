// SPDX-License-Identifier: MIT

/// The catalogs imported from peers. As in Consul, each has its own indexes (`consul agent/consul/state`, `PeerName`).
struct ImportedCatalogs: BinaryCodable {
    /// Sorted by lowercase peering name. A catalog that becomes empty is kept, to preserve its indexes.
    private(set) var all: [(peer: String, catalog: Catalog)]

    /// - Parameter all: the catalogs, sorted by peering name.
    init(_ all: [(peer: String, catalog: Catalog)] = []) {
        self.all = all
    }

    /// The catalog imported through a peering, whose name is case-insensitive.
    subscript(peer: String) -> Catalog? {
        let peer = peer.lowercased()
        return all.first { $0.peer.hasSameBytes(as: peer) }?.catalog
    }

    mutating func change<Failure: Error>(
        _ peer: String,
        _ change: (inout Catalog) throws(Failure) -> Void
    ) throws(Failure) {
        let peer = peer.lowercased()
        if let position = all.firstIndex(where: { $0.peer.hasSameBytes(as: peer) }) {
            return try change(&all[position].catalog)
        }

        var catalog = Catalog()
        try change(&catalog)
        let position = all.firstIndex { peer.precedesInBytes($0.peer) } ?? all.count
        all.insert((peer: peer, catalog: catalog), at: position)
    }

    func write(to writer: inout BinaryWriter) {
        writer.array(all) { $0.values($1.peer, $1.catalog) }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        all = try reader.array { (reader) throws(FormatError) in
            (try reader.value(), try reader.value())
        }
    }
}

/// Changes to the catalog imported from a peer. They work like changes to the local catalog, but don't affect sessions,
/// gateways or `kindNames` (`consul agent/consul/state catalog.go`).
extension Catalog {
    mutating func importNode(_ node: Node, index: UInt64) {
        var existing = node.id.isEmpty ? nil : self.node(id: node.id)?.value
        if let other = existing, !other.name.isSameName(as: node.name) {
            removeImportedNode(other.name, index: index)
        }
        if existing == nil {
            existing = self.node(named: node.name)?.value
        }
        if let existing, node.isSame(as: existing), node.locality == existing.locality {
            return
        }

        var node = node
        node.indexes = RaftIndexes(create: existing?.indexes.create ?? index, modify: index)
        put(node)
        indexes.raiseNodes(to: index)
        indexes.raiseNode(node.name, to: index)
        raiseServiceIndexes(onNode: node.name, to: index)
    }

    mutating func importService(_ service: NodeService, onNode node: String, index: UInt64) {
        guard self.node(named: node) != nil else { return }

        let existing = self.service(service.id, onNode: node)?.value.service
        var service = service
        if service.weights.map({ $0.validationError != nil }) ?? true {
            service.weights = Weights()
        }
        if let existing, existing.isSame(as: service) {
            return
        }

        service.indexes = RaftIndexes(create: existing?.indexes.create ?? index, modify: index)
        put(ServiceRecord(node: node, service: service))
        indexes.raiseTables(for: service, onNode: node, to: index)
        indexes.raiseService(service.name, to: index)
    }

    /// Ignores a check of an unknown node or service.
    mutating func importCheck(_ check: HealthCheck, index: UInt64) {
        var check = check
        let existing = self.check(check.id, onNode: check.node)?.value
        _ = try? ensure(&check, over: existing, index: index)
    }

    mutating func removeImportedNode(_ name: String, index: UInt64) {
        guard let node = node(named: name)?.value else { return }

        for record in services(onNode: name) {
            removeImportedService(record.value.service.id, onNode: name, index: index)
        }

        for check in checks(onNode: name) {
            deleteCheck(check.value.id, onNode: name, index: index)
        }

        remove(node)
        indexes.raiseNodes(to: index)
        indexes.removeNode(name)
        indexes.raiseNodeExtinction(to: index)
    }

    mutating func removeImportedService(_ id: String, onNode node: String, index: UInt64) {
        guard let record = service(id, onNode: node)?.value else { return }

        for check in checks(ofService: id, onNode: node) {
            deleteCheck(check.value.id, onNode: node, index: index)
        }

        indexes.raiseChecks(to: index)
        remove(record)
        indexes.raiseTables(for: record.service, onNode: node, to: index)

        if hasInstances(of: record.service.name) {
            indexes.raiseService(record.service.name, to: index)
        } else {
            indexes.removeService(record.service.name)
            indexes.raiseServiceExtinction(to: index)
        }
    }
}

extension StateStore {
    /// Returns the catalog imported from a peer, or the cluster's own if the name is empty.
    func catalog(ofPeer peer: String, watch: inout WatchSet) -> Catalog {
        if peer.isEmpty {
            return catalog
        }
        watch.insert(.table(.imported))
        return tables.imported[peer] ?? Catalog()
    }

    /// Returns the instances of a service with their nodes and checks, from a peer's catalog or, if the name is empty,
    /// the cluster's own.
    func checkServiceNodes(
        _ name: String,
        ofPeer peer: String,
        tags: [String]? = nil,
        watch: inout WatchSet
    ) -> Catalog.Health {
        if peer.isEmpty {
            return checkServiceNodes(name, tags: tags, watch: &watch)
        }
        let catalog = catalog(ofPeer: peer, watch: &watch)
        return catalog.result(for: name, catalog.health(of: catalog.instances(of: name)), withTags: tags)
    }

    func applyImported(_ command: RegisterCommand, index: UInt64) -> CommandResult {
        let command = command.withPeerName
        tables.imported.change(command.peer) { catalog in
            catalog.importNode(command.node, index: index)
            if let service = command.service {
                catalog.importService(service, onNode: command.node.name, index: index)
            }

            for check in command.checks {
                catalog.importCheck(check, index: index)
            }
        }

        touch(.table(.imported))
        return .done
    }

    func applyImported(_ command: DeregisterCommand, index: UInt64) {
        tables.imported.change(command.peer) { catalog in
            if !command.serviceID.isEmpty {
                catalog.removeImportedService(command.serviceID, onNode: command.node, index: index)
            } else if !command.checkID.isEmpty {
                catalog.deleteCheck(command.checkID, onNode: command.node, index: index)
            } else {
                catalog.removeImportedNode(command.node, index: index)
            }
        }

        touch(.table(.imported))
    }

    func removeImports(of peer: String, index: UInt64) {
        tables.imported.change(peer) { catalog in
            for node in catalog.nodes.map(\.value.value.name) {
                catalog.removeImportedNode(node, index: index)
            }
        }
        touch(.table(.imported))
    }
}

extension RegisterCommand {
    /// The command with the peer's name in every record. The log contains the name only once.
    fileprivate var withPeerName: RegisterCommand {
        var withPeerName = self
        withPeerName.node.peerName = peer
        withPeerName.service?.peerName = peer

        for index in withPeerName.checks.indices {
            withPeerName.checks[index].peerName = peer
        }

        return withPeerName
    }
}
