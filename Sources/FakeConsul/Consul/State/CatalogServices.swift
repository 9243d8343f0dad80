// SPDX-License-Identifier: MIT

extension StateStore {
    /// Creates or updates an instance (`ensureServiceTxn`). An unchanged instance keeps its indexes.
    func ensureService(_ service: NodeService, onNode node: String, index: UInt64) throws(StateError) {
        if let message = Metadata.validationError(ofService: service.meta, kind: service.kind) {
            throw StateError("Invalid Service Meta for node \(node) and serviceID \(service.id): \(message)")
        }

        var service = service
        let existing = catalog.service(service.id, onNode: node)?.value
        linkGateways(to: service, index: index)
        recordKindNames(of: service, index: index)
        linkUpstreams(of: service, onNode: node, before: existing?.service, index: index)
        try assignVirtualIP(to: &service, index: index)

        if service.weights.map({ $0.validationError != nil }) ?? true {
            service.weights = Weights()
        }

        guard catalog.node(named: node) != nil else { throw StateError.missingNode }

        service.indexes = RaftIndexes(create: index, modify: index)
        if let existing {
            let isSame =
                existing.service.weights == service.weights && existing.node.isSameName(as: node)
                && existing.service.hasSameCatalogFields(as: service)
            if isSame {
                return
            }

            service.indexes.create = existing.service.indexes.create
            touchRecord(of: existing.service)

            if existing.service.name != service.name {
                touchService(existing.service.name)
            }
        }

        insert(ServiceRecord(node: node, service: service))
    }

    private func recordKindNames(of service: NodeService, index: UInt64) {
        if let name = service.connectName, !name.isEmpty {
            addToWildcards(name, as: .service, registering: service, index: index)
        }
        catalog.recordKindNames(of: service, index: index)
        touch(.table(.kindNames))
    }

    /// Adds virtual IPs for transparent proxies. A service in the mesh gets its own. A terminating gateway gets those
    /// of the services behind it.
    private func assignVirtualIP(to service: inout NodeService, index: UInt64) throws(StateError) {
        if let name = service.connectName, !name.isEmpty {
            let address: String
            do {
                address = try assignVirtualIP(to: name, index: index)
            } catch {
                throw StateError("failed updating virtual IP: \(error.message)")
            }

            var addresses = service.taggedAddresses ?? [:]
            addresses["consul-virtual"] = ServiceAddress(address: address, port: service.port)
            service.taggedAddresses = addresses
        }

        if service.kind == .terminatingGateway,
            let entry = configEntries[.terminatingGateway, service.name]
        {
            var addresses = service.taggedAddresses ?? [:]
            for (tag, address) in try gatewayAddresses(of: entry, index: index).pairs {
                addresses[tag] = address
            }
            service.taggedAddresses = addresses
        }
    }

    func insert(_ record: ServiceRecord) {
        let service = record.service
        let index = service.indexes.modify
        catalog.put(record)
        raiseTableIndexes(for: service, onNode: record.node, to: index)
        raiseServiceIndexAndWake(service.name, to: index)
    }

    private func raiseTableIndexes(for service: NodeService, onNode node: String, to index: UInt64) {
        catalog.indexes.raiseTables(for: service, onNode: node, to: index)
        touch(.table(.services))
        touch(.node(node.lowercased()))
        touchRecord(of: service)
    }

    /// Deletes an instance with its checks (`deleteServiceTxn`). Does nothing if there is no such instance.
    func deleteService(_ id: String, onNode node: String, index: UInt64) {
        guard let record = catalog.service(id, onNode: node)?.value else { return }

        let service = record.service
        for check in catalog.checks(ofService: id, onNode: node) {
            deleteCheck(check.value.id, onNode: node, index: index)
        }

        catalog.indexes.raiseChecks(to: index)
        catalog.remove(record)
        raiseTableIndexes(for: service, onNode: node, to: index)
        unlinkUpstreams(of: service, onNode: node, index: index)

        if catalog.hasInstances(of: service.name) {
            raiseServiceIndexAndWake(service.name, to: index)
        } else {
            removeLastInstance(of: service, index: index)
        }

        if let name = service.connectName, !catalog.hasConnectInstances(of: name) {
            catalog.kindNames.remove(name, kind: .connectEnabled, index: index)
            unlinkGateways(from: name, index: index)
        }

        unlinkGateways(from: service.name, index: index)
    }

    private func removeLastInstance(of service: NodeService, index: UInt64) {
        catalog.indexes.removeService(service.name)
        catalog.indexes.raiseServiceExtinction(to: index)
        touchService(service.name)
        touchIndex(ofService: service.name)
        freeVirtualIP(of: service.name, index: index)
        catalog.kindNames.remove(service.name, kind: service.kind, index: index)
        touch(.table(.kindNames))
    }

    // MARK: Waking reads

    /// Raises the index of a service and wakes reads of its health.
    func raiseServiceIndexAndWake(_ name: String, to index: UInt64) {
        catalog.indexes.raiseService(name, to: index)
        touchService(name)
        touchIndex(ofService: name)
    }

    func touchIndex(ofService name: String) {
        touch(.serviceIndex(name.lowercased()))
    }

    func touchService(_ name: String) {
        touch(.service(name.lowercased()))
    }

    /// Wakes the reads that depend on an instance's own record, including those of missing services with similar names.
    private func touchRecord(of service: NodeService) {
        touchInstance(service)
        touch(.record(.services, CatalogKey.of(service.name)))
        if let name = service.connectName {
            touch(.record(.servicesByConnectName, CatalogKey.of(name)))
        }
    }

    /// Wakes reads of a service's instances that don't include checks.
    func touchInstance(_ service: NodeService) {
        touch(.instances(service.name.lowercased()))
        if let name = service.connectName {
            touch(.connectInstances(name.lowercased()))
        }
    }
}

extension StateError {
    static let missingNode = StateError("Missing node registration")
    static let missingService = StateError("Missing service registration")
    /// Consul's error for a check that can't be indexed because it has no ID.
    static let checkWithoutID = StateError("failed health check lookup: \(missingValue)")
    static let missingValue = "index error: object is missing a value for this index"
}
