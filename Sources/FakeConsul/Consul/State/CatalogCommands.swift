// SPDX-License-Identifier: MIT

/// Registers a node, optionally with a service and checks, in one step.
struct RegisterCommand: BinaryRecord, Sendable {
    var node = Node()
    /// If true, an existing node is not updated. A missing one is still created.
    var skipNodeUpdate = false
    var service: NodeService?
    var checks: [HealthCheck] = []
    /// The peering that the registration was imported through. Empty for the cluster's own catalog.
    var peer = ""

    mutating func fields(_ io: inout some BinaryFields) {
        io(&node, &skipNodeUpdate)
        io(&service, &checks, &peer)
    }

    /// Returns true if the registration would change the node's record.
    func changes(_ existing: Node) -> Bool {
        !skipNodeUpdate && !(node.isSame(as: existing) && node.locality == existing.locality)
    }
}

/// Deletes a service with its checks if `serviceID` is set, a check if `checkID` is set, and otherwise the whole node.
struct DeregisterCommand: BinaryRecord, Sendable {
    var node = ""
    var serviceID = ""
    var checkID = ""
    /// The peering that the object was imported through. Empty for the cluster's own catalog.
    var peer = ""

    mutating func fields(_ io: inout some BinaryFields) {
        io(&node, &serviceID)
        io(&checkID, &peer)
    }
}

extension StateStore {
    func apply(_ command: RegisterCommand, index: UInt64) -> CommandResult {
        if !command.peer.isEmpty {
            return applyImported(command, index: index)
        }

        let before = mayFailHalfway(command) ? tables : nil
        do {
            try ensureRegistration(command, index: index)
            return .done
        } catch {
            if let before {
                tables = before
            }
            return .rejected(error.message)
        }
    }

    func apply(_ command: DeregisterCommand, index: UInt64) -> CommandResult {
        if !command.peer.isEmpty {
            applyImported(command, index: index)
        } else if !command.serviceID.isEmpty {
            deleteService(command.serviceID, onNode: command.node, index: index)
        } else if !command.checkID.isEmpty {
            deleteCheck(command.checkID, onNode: command.node, index: index)
        } else {
            deleteNode(command.node, index: index)
        }

        return .done
    }

    /// Returns true if a registration could fail after a part of it was applied. Only then is a copy of the tables
    /// needed for the rollback. The copy would slow down later changes, because they must first duplicate the tree
    /// nodes that they share with it. Errors in the node's own record are found before anything changes.
    private func mayFailHalfway(_ command: RegisterCommand) -> Bool {
        if let service = command.service {
            let isPlain = service.kind == .typical && service.connectName == nil
            if !isPlain || Metadata.validationError(ofService: service.meta, kind: service.kind) != nil {
                return true
            }
        }

        return command.checks.contains { check in
            let hasService =
                check.serviceID.isEmpty || command.service?.id.hasSameBytes(as: check.serviceID) == true
                || catalog.service(check.serviceID, onNode: command.node.name) != nil
            return check.id.isEmpty || !hasService || !check.node.isSameName(as: command.node.name)
        }
    }

    /// Registers the node, then the service, then the checks (`EnsureRegistration`).
    func ensureRegistration(_ command: RegisterCommand, index: UInt64) throws(StateError) {
        try ensureRegisteredNode(command, index: index)
        let node = command.node.name
        if let service = command.service {
            try ensureRegisteredService(service, onNode: node, index: index)
        }

        for check in command.checks {
            guard check.node.isSameName(as: node) else {
                throw StateError("check node \(GoQuote.quote(check.node)) does not match node \(GoQuote.quote(node))")
            }
            try wrapping("failed inserting check on node \(GoQuote.quote(check.node))") { () throws(StateError) in
                try ensureCheck(check, index: index)
            }
        }
    }

    private func ensureRegisteredNode(_ command: RegisterCommand, index: UInt64) throws(StateError) {
        if let existing = catalog.node(named: command.node.name), !command.changes(existing.value) {
            return
        }
        try wrapping("failed inserting node") { () throws(StateError) in
            try ensureNode(command.node, index: index)
        }
    }

    private func ensureRegisteredService(
        _ service: NodeService,
        onNode node: String,
        index: UInt64
    ) throws(StateError) {
        if let existing = catalog.service(service.id, onNode: node),
            existing.value.service.isSame(as: service)
        {
            return
        }

        try wrapping("failed inserting service") { () throws(StateError) in
            try ensureService(service, onNode: node, index: index)
        }
    }

    /// Prefixes an error with the step that failed, as Consul does.
    private func wrapping(
        _ context: String,
        _ body: () throws(StateError) -> Void
    ) throws(StateError) {
        do {
            try body()
        } catch {
            throw StateError("\(context): \(error.message)")
        }
    }

    /// Creates or updates a node (`ensureNodeTxn`). If its ID is registered under another name, the old node is deleted
    /// with everything on it. Fails if the name belongs to another node that is alive.
    func ensureNode(_ node: Node, index: UInt64) throws(StateError) {
        let existing = try renamed(node, index: index) ?? catalog.node(named: node.name)?.value
        if let existing, node.isSame(as: existing) {
            return
        }

        var node = node
        node.indexes = RaftIndexes(create: existing?.indexes.create ?? index, modify: index)
        insert(node)
    }

    /// Returns the stored node with the same ID. Deletes it if it has another name.
    private func renamed(_ node: Node, index: UInt64) throws(StateError) -> Node? {
        guard !node.id.isEmpty else { return nil }
        guard let existing = catalog.node(id: node.id)?.value else {
            if let message = nameConflict(of: node, allowingNoID: true) {
                throw StateError("Error while renaming Node ID: \(GoQuote.quote(node.id)): \(message)")
            }
            return nil
        }

        if existing.name.isSameName(as: node.name) {
            return existing
        }
        if let message = nameConflict(of: node, allowingNoID: false) {
            throw StateError("Error while renaming Node ID: \(GoQuote.quote(node.id)) (\(node.address)): \(message)")
        }

        deleteNode(existing.name, index: index)
        return existing
    }

    /// Returns an error if another node with this name is alive according to its Serf check.
    private func nameConflict(of node: Node, allowingNoID: Bool) -> String? {
        guard let other = catalog.node(named: node.name)?.value,
            !other.id.hasSameBytes(as: node.id)
        else {
            return nil
        }

        let serfHealth = catalog.check(HealthCheck.serfHealthID, onNode: other.name)?.value
        let isAlive = serfHealth.map { $0.status != .critical } ?? false
        guard isAlive, !(other.id.isEmpty && allowingNoID) else { return nil }
        return "Node name \(node.name) is reserved by node \(other.id) with name \(other.name) (\(other.address))"
    }

    private func insert(_ node: Node) {
        if let old = catalog.node(named: node.name)?.value {
            touchMeta(of: old)
        }

        touchMeta(of: node)
        catalog.put(node)
        let index = node.indexes.modify
        catalog.indexes.raiseNodes(to: index)
        catalog.indexes.raiseNode(node.name, to: index)
        touchNode(node.name)
        raiseAllServiceIndexes(onNode: node.name, to: index)

        for record in catalog.services(onNode: node.name) {
            touchInstance(record.value.service)
        }
    }

    /// Deletes a node with its services, checks, coordinates and sessions (`deleteNodeTxn`). Does nothing if there is
    /// no such node.
    func deleteNode(_ name: String, index: UInt64) {
        guard let node = catalog.node(named: name)?.value else { return }

        raiseAllServiceIndexes(onNode: name, to: index)
        for record in catalog.services(onNode: name) {
            deleteService(record.value.service.id, onNode: name, index: index)
        }

        for check in catalog.checks(onNode: name) {
            deleteCheck(check.value.id, onNode: name, index: index)
        }

        touchMeta(of: node)
        catalog.remove(node)
        catalog.indexes.raiseNodes(to: index)
        catalog.indexes.removeNode(name)
        catalog.indexes.raiseNodeExtinction(to: index)
        touchNode(name)
        removeCoordinates(ofNode: name, index: index)
        invalidateSessions(onNode: name, index: index)
    }

    private func touchMeta(of node: Node) {
        for (key, value) in node.meta?.pairs ?? [] {
            touch(.record(.nodesByMeta, CatalogKey.of(key, value)))
        }
    }

    private func touchNode(_ name: String) {
        touch(.table(.nodes))
        touch(.record(.nodes, CatalogKey.of(name)))
        touch(.node(name.lowercased()))
    }

    /// Raises the indexes of all services on a node. A change to the node affects each of them.
    func raiseAllServiceIndexes(onNode node: String, to index: UInt64) {
        for record in catalog.services(onNode: node) {
            raiseServiceIndexAndWake(record.value.service.name, to: index)
            catalog.indexes.raiseKind(record.value.service.kind, to: index)
        }
    }
}
