// SPDX-License-Identifier: MIT

/// Keeps the gateway-services table in sync with the registered instances (`consul agent/consul/state catalog.go`).
extension StateStore {
    /// Updates the table before an instance is registered.
    func linkGateways(to service: NodeService, index: UInt64) {
        // The `consul` service is never behind a gateway.
        if service.kind == .typical && !service.name.hasSameBytes(as: "consul") {
            addToWildcards(service.name, as: .service, registering: service, index: index)
            setKind(.service, ofFirstMapping: service.name, index: index)
        }
    }

    /// Adds a service to the gateways with a wildcard (`checkGatewayWildcardsAndUpdate`).
    ///
    /// - Parameter instance: the instance that is about to be registered. It already counts as registered.
    func addToWildcards(
        _ name: String,
        as kind: GatewayServiceKind,
        registering instance: NodeService?,
        index: UInt64
    ) {
        let wildcards = catalog.mesh.gatewayServices.gateways(of: GatewayService.wildcard)
        guard !wildcards.isEmpty else { return }

        var reachability = catalog.reachability(of: name)
        if let instance {
            let isInMesh = instance.connect.native || instance.kind == .connectProxy
            if isInMesh {
                reachability.isInMesh = true
            } else {
                reachability.isOutsideMesh = true
            }
        }

        for wildcard in wildcards {
            if wildcard.gatewayKind == .ingressGateway && !reachability.isInMesh {
                continue
            }
            if wildcard.gatewayKind == .terminatingGateway && !reachability.isOutsideMesh && kind != .destination {
                continue
            }

            var mapping = wildcard
            mapping.service = name
            mapping.isFromWildcard = true
            mapping.serviceKind = kind
            put(mapping, index: index)
        }
    }

    /// Sets the kind of a service in the mapping of its first gateway. Like Consul, this ignores the other gateways
    /// (`checkGatewayAndUpdate`).
    func setKind(_ kind: GatewayServiceKind, ofFirstMapping name: String, index: UInt64) {
        guard var mapping = catalog.mesh.gatewayServices.gateways(of: name).first else { return }
        mapping.service = name
        mapping.serviceKind = kind
        put(mapping, index: index)
    }

    /// Removes wildcard mappings that no longer apply, after an instance or a destination was deleted
    /// (`cleanupGatewayWildcards`).
    func unlinkGateways(from name: String, isDestinationGone: Bool = false, index: UInt64) {
        let mappings = catalog.mesh.gatewayServices.gateways(of: name)
        // Most services have no gateway. This avoids scanning their instances, of which there can be thousands.
        guard !mappings.isEmpty else { return }

        let reachability = catalog.reachability(of: name)
        let isDestination = !isDestinationGone && configEntries[.serviceDefaults, name]?.isDestination == true
        for mapping in mappings {
            guard mapping.isFromWildcard else {
                setKind(
                    gatewayServiceKind(of: mapping.service),
                    ofFirstMapping: mapping.service,
                    index: index
                )
                continue
            }

            if mapping.gatewayKind == .ingressGateway && reachability.isInMesh {
                continue
            }
            if mapping.gatewayKind == .terminatingGateway && (reachability.isOutsideMesh || isDestination) {
                continue
            }

            catalog.mesh.gatewayServices.remove(mapping.key, index: index)
            touch(mapping)

            if mapping.gatewayKind == .ingressGateway {
                catalog.mesh.topology.remove(
                    upstream: mapping.service,
                    downstream: mapping.gateway,
                    index: index
                )
                touch(.table(.meshTopology))
            }
        }
    }

    func touch(_ mapping: GatewayService) {
        touch(.table(.gatewayServices))
        touch(.record(.gatewayServices, mapping.key))
    }

    /// Adds or updates a mapping (`updateGatewayService`). An unchanged mapping keeps its indexes.
    func put(_ mapping: GatewayService, index: UInt64) {
        let existing = catalog.mesh.gatewayServices[mapping.gateway, mapping.service, mapping.port]
        if let existing, existing.isSame(as: mapping) {
            return
        }

        var mapping = mapping
        mapping.indexes = RaftIndexes(create: existing?.indexes.create ?? index, modify: index)
        catalog.mesh.gatewayServices.insert(mapping, index: index)
        touch(mapping)

        // Only ingress gateways are part of the mesh topology.
        guard mapping.gatewayKind == .ingressGateway,
            mapping.service != GatewayService.wildcard
        else {
            return
        }

        let link = MeshLink(
            upstream: mapping.service,
            downstream: mapping.gateway,
            indexes: mapping.indexes
        )

        catalog.mesh.topology.insert(link, index: index)
        touch(.table(.meshTopology))
    }
}

extension Catalog {
    /// The ways in which a service can be reached.
    struct Reachability {
        /// Through a proxy or a Connect-native instance.
        var isInMesh: Bool
        /// Directly, without Connect.
        var isOutsideMesh: Bool
    }

    fileprivate func reachability(of name: String) -> Reachability {
        Reachability(
            isInMesh: hasConnectInstances(of: name),
            isOutsideMesh: servicesByName.entries(withPrefix: CatalogKey.of(name)).contains {
                !$0.value.value.service.connect.native
            }
        )
    }

    func isReachable(_ name: String, through kind: ServiceKind) -> Bool {
        let reachability = reachability(of: name)
        return kind == .terminatingGateway ? reachability.isOutsideMesh : reachability.isInMesh
    }
}

extension ConfigEntry {
    var isDestination: Bool { kind == .serviceDefaults && body.record("Destination") != nil }
}

/// Keeps the gateway-services table in sync with the configuration entries (`consul agent/consul/state
/// config_entry.go`, `updateGatewayServices`).
extension StateStore {
    /// Updates the table before an entry is stored.
    func linkGateways(
        of entry: ConfigEntry,
        over existing: ConfigEntry?,
        index: UInt64
    ) throws(StateError) {
        switch entry.kind {
        case .ingressGateway:
            guard existing?.body["Listeners"] != entry.body["Listeners"] else { return }
            replaceMappings(of: entry, by: ingressMappings(of: entry), index: index)
        case .terminatingGateway:
            guard existing?.body["Services"] != entry.body["Services"] else { return }
            let mappings = terminatingMappings(of: entry)
            do {
                try assignAddresses(of: entry, over: existing, index: index)
            } catch {
                throw StateError("failed to associate services to gateway: \(error.message)")
            }
            replaceMappings(of: entry, by: mappings, index: index)
        case .serviceDefaults where entry.isDestination:
            linkDestination(entry.name, index: index)
        default:
            break
        }
    }

    /// Updates the table for an entry from a snapshot. Virtual IPs are restored separately.
    func restoreGateways(of entry: ConfigEntry) {
        let index = entry.indexes.modify
        switch entry.kind {
        case .ingressGateway:
            replaceMappings(of: entry, by: ingressMappings(of: entry), index: index)
        case .terminatingGateway:
            replaceMappings(of: entry, by: terminatingMappings(of: entry), index: index)
        case .serviceDefaults where entry.isDestination:
            linkDestination(entry.name, index: index)
        default:
            break
        }
    }

    private func linkDestination(_ name: String, index: UInt64) {
        let known = gatewayServiceKind(of: name)
        let kind = known == .unknown ? .destination : known
        addToWildcards(name, as: kind, registering: nil, index: index)
        setKind(kind, ofFirstMapping: name, index: index)
        catalog.kindNames.insert(name, kind: .destination, index: index)
        touch(.table(.kindNames))
    }

    /// Updates the table before an entry is deleted.
    func unlinkGateways(of entry: ConfigEntry, index: UInt64) {
        switch entry.kind {
        case .ingressGateway, .terminatingGateway:
            removeMappings(of: entry, index: index)
        case .serviceDefaults where entry.isDestination:
            let known = gatewayServiceKind(of: entry.name)
            let kind = known == .destination ? .unknown : known
            addToWildcards(entry.name, as: kind, registering: nil, index: index)
            unlinkGateways(from: entry.name, isDestinationGone: true, index: index)
            setKind(kind, ofFirstMapping: entry.name, index: index)
            catalog.kindNames.remove(entry.name, kind: .destination, index: index)
            touch(.table(.kindNames))
        default:
            break
        }
    }

    private func removeMappings(of entry: ConfigEntry, index: UInt64) {
        for mapping in catalog.mesh.gatewayServices.services(of: entry.name) {
            catalog.mesh.gatewayServices.remove(mapping.key, index: index)
            touch(mapping)
        }

        catalog.mesh.gatewayServices.raiseIndex(to: index)
        touch(.table(.gatewayServices))
        guard entry.kind == .ingressGateway else { return }

        catalog.mesh.topology.removeAll(of: entry.name, index: index)
        touch(.table(.meshTopology))
    }

    private func replaceMappings(of entry: ConfigEntry, by mappings: [GatewayService], index: UInt64) {
        removeMappings(of: entry, index: index)
        for mapping in mappings {
            if mapping.service == GatewayService.wildcard {
                putAll(for: mapping, index: index)
            } else {
                put(mapping, index: index)
            }
        }
    }

    private func ingressMappings(of entry: ConfigEntry) -> [GatewayService] {
        entry.body.records("Listeners").flatMap { listener in
            listener.records("Services").map { service in
                var mapping = GatewayService(
                    gateway: entry.name,
                    service: service.text("Name"),
                    gatewayKind: .ingressGateway
                )

                mapping.port = Int(listener.int("Port"))
                mapping.protocolName = listener.text("Protocol")
                mapping.hosts = service.strings("Hosts")
                return mapping
            }
        }
    }

    private func terminatingMappings(of entry: ConfigEntry) -> [GatewayService] {
        entry.body.records("Services").map { service in
            let name = service.text("Name")
            var mapping = GatewayService(
                gateway: entry.name,
                service: name,
                gatewayKind: .terminatingGateway
            )

            mapping.caFile = service.text("CAFile")
            mapping.certFile = service.text("CertFile")
            mapping.keyFile = service.text("KeyFile")
            mapping.sni = service.text("SNI")
            mapping.serviceKind = gatewayServiceKind(of: name)
            mapping.rewritesHost = !service.flag("DisableAutoHostRewrite")
            return mapping
        }
    }

    /// Adds a mapping for every existing service to a gateway with a wildcard. Services that the gateway names
    /// explicitly are left out (`updateGatewayNamespace`).
    private func putAll(for wildcard: GatewayService, index: UInt64) {
        func add(_ name: String, _ kind: GatewayServiceKind?) {
            let table = catalog.mesh.gatewayServices
            guard table[wildcard.gateway, name, wildcard.port] == nil else { return }

            var mapping = wildcard
            mapping.service = name
            mapping.isFromWildcard = true

            if let kind {
                mapping.serviceKind = kind
            }

            put(mapping, index: index)
        }

        for name in catalog.kindNames.names(of: .typical).names
        where !name.hasSameBytes(as: "consul") && catalog.isReachable(name, through: wildcard.gatewayKind) {
            add(name, nil)
        }

        for entry in configEntries.list(.serviceDefaults) where entry.isDestination {
            add(entry.name, .destination)
        }

        put(wildcard, index: index)
    }

    // MARK: Virtual IPs of services behind terminating gateways

    private func assignAddresses(
        of entry: ConfigEntry,
        over existing: ConfigEntry?,
        index: UInt64
    ) throws(StateError) {
        let addresses = try gatewayAddresses(of: entry, index: index)
        for record in catalog.instances(of: entry.name) {
            setAddresses(addresses, of: record.value, index: index)
        }

        for service in existing?.body.records("Services") ?? [] {
            let name = service.text("Name")
            guard addresses[Self.addressTag(of: name)] == nil else { continue }
            var watch = WatchSet(isRecording: false)
            guard catalog.connectServiceNodes(name, watch: &watch).value.isEmpty else { continue }
            freeVirtualIP(of: name, exceptFor: entry.name, index: index)
        }
    }

    /// Returns the virtual IPs of the services behind a terminating gateway, and assigns missing ones. The keys are the
    /// address tags of the gateway's instances.
    func gatewayAddresses(
        of entry: ConfigEntry,
        index: UInt64
    ) throws(StateError) -> SortedMap<ServiceAddress> {
        var addresses: SortedMap<ServiceAddress> = [:]
        for service in entry.body.records("Services") {
            let name = service.text("Name")
            addresses[Self.addressTag(of: name)] = ServiceAddress(address: try assignVirtualIP(to: name, index: index))
        }
        return addresses
    }

    private static func addressTag(of name: String) -> String {
        addressTagPrefix + name
    }

    private static let addressTagPrefix = "consul-virtual:"

    private func setAddresses(
        _ addresses: SortedMap<ServiceAddress>,
        of record: ServiceRecord,
        index: UInt64
    ) {
        let old = record.service.taggedAddresses
        var all = SortedMap((old?.pairs ?? []).filter { !$0.key.hasPrefix(Self.addressTagPrefix) })
        for (tag, address) in addresses.pairs {
            all[tag] = address
        }

        guard old != all else { return }

        var service = record.service
        service.taggedAddresses = all

        // Consul's copy has an empty list and an empty map in place of nil.
        service.tags = service.tags ?? []
        service.meta = service.meta ?? [:]
        service.indexes.modify = index
        insert(ServiceRecord(node: record.node, service: service))
    }

    // MARK: Reads, with Consul's indexes

    func allGatewayServices(watch: inout WatchSet) -> CatalogResult<[GatewayService]> {
        watch.insert(.table(.gatewayServices))
        return collect(catalog.mesh.gatewayServices.all, watch: &watch)
    }

    func gatewayServices(of gateway: String, watch: inout WatchSet) -> CatalogResult<[GatewayService]> {
        let table = catalog.mesh.gatewayServices
        watch.insert(.records(.gatewayServices, prefix: table.watchedPrefix(of: CatalogKey.of(gateway))))
        return collect(table.services(of: gateway), watch: &watch)
    }

    /// Removes wildcards, and services that a wildcard added to an ingress gateway with another protocol
    /// (`collectGatewayServices`).
    private func collect(
        _ all: [GatewayService],
        watch: inout WatchSet
    ) -> CatalogResult<[GatewayService]> {
        var index = catalog.mesh.gatewayServices.index
        let found = all.filter { mapping in
            if mapping.service == GatewayService.wildcard {
                return false
            }
            guard mapping.gatewayKind == .ingressGateway, mapping.isFromWildcard else { return true }
            index = max(index, configEntries.index)
            return mapping.protocolName.hasSameBytes(as: protocolOfService(mapping.service, watch: &watch))
        }

        return CatalogResult(index: index, value: found)
    }

    /// Returns a service's protocol from its `service-defaults`, falling back to `proxy-defaults` and then to `tcp`
    /// (`protocolForService`).
    func protocolOfService(_ name: String, watch: inout WatchSet) -> String {
        let proxies = configEntries.get(.proxyDefaults, ConfigEntry.globalName, watch: &watch)
        let service = configEntries.get(.serviceDefaults, name, watch: &watch)
        return (service ?? proxies)?.protocolName ?? "tcp"
    }

    /// Returns the instances of a service's ingress gateways, with their nodes and checks (`CheckIngressServiceNodes`).
    func checkIngressServiceNodes(_ name: String, watch: inout WatchSet) -> Catalog.Health {
        let gateways = catalog.gatewayInstances(of: name, kind: .ingressGateway, watch: &watch)
        var index = gateways.index
        var found: [InstanceHealth] = []
        for gateway in gateways.value.map(\.value.service.name).sortedWithoutDuplicates {
            let health = checkServiceNodes(gateway, watch: &watch)
            index = max(index, health.index)
            found += health.value
        }

        return Catalog.Health(index: index, value: found)
    }
}

extension Catalog {
    /// Returns the instances of a service's gateways of one kind. The index is that of the mappings and gateways
    /// (`serviceGatewayNodes`).
    func gatewayInstances(of name: String, kind: ServiceKind, watch: inout WatchSet) -> Instances {
        watch.insert(.table(.gatewayServices))
        var result = Instances(index: 0, value: [])
        for mapping in mesh.gatewayServices.gateways(of: name) where mapping.gatewayKind == kind {
            watch.insertHealth(of: mapping.gateway)
            watchNeighbours(ofMissing: mapping.gateway, watch: &watch)
            let found = instances(of: mapping.gateway)
            let own = index(ofService: mapping.gateway, exists: !found.isEmpty, withChecks: false)
            result.index = max(result.index, mapping.indexes.modify, own)
            result.value += found
        }

        return result
    }
}
