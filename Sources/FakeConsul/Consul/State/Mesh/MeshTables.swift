// SPDX-License-Identifier: MIT

/// The catalog's tables for the mesh. Consul's snapshots contain only their indexes. The records are derived from
/// services and configuration entries, or stored with the virtual IPs.
struct MeshTables: BinaryRecord {
    var gatewayServices = GatewayServiceTable()
    var topology = MeshTopology()
    var manualVIPs = ManualVIPs()

    mutating func fields(_ io: inout some BinaryFields) {
        io(&gatewayServices, &topology, &manualVIPs)
    }
}

/// The additional virtual IPs that operators assigned to services (`/v1/internal/service-virtual-ip`). The index is
/// that of the last change to any virtual IP, whether assigned by an operator or not.
typealias ManualVIPs = RecordTable<ManualVIPsCommand>

extension ManualVIPsCommand: TableRecord {
    var key: KVKey { CatalogKey.of(service) }
}

extension ManualVIPs {
    func addresses(of service: String) -> [String] {
        self[CatalogKey.of(service)]?.addresses ?? []
    }

    func owner(of address: String) -> String? {
        all.first { entry in entry.addresses.contains { $0.hasSameBytes(as: address) } }?.service
    }

    /// Leaves the table's index unchanged.
    mutating func set(_ addresses: [String], of service: String) {
        let entry = ManualVIPsCommand(service: service, addresses: addresses)
        if addresses.isEmpty {
            remove(entry.key, index: 0)
        } else {
            restore(entry)
        }
    }
}

/// The services behind each gateway (`consul agent/consul/state`, table `gateway-services`), sorted by gateway, service
/// and port. Wildcards are included.
typealias GatewayServiceTable = RecordTable<GatewayService>

extension GatewayServiceTable {
    func services(of gateway: String) -> [GatewayService] {
        all(withPrefix: CatalogKey.of(gateway))
    }

    func gateways(of service: String) -> [GatewayService] {
        all(withSecondaryPrefix: CatalogKey.of(service))
    }

    subscript(gateway: String, service: String, port: Int) -> GatewayService? {
        self[GatewayService.key(gateway, service, port)]
    }
}

extension GatewayService: TableRecord {
    var key: KVKey { Self.key(gateway, service, port) }
    var secondaryKeys: [KVKey] { [Self.key(service, gateway, port)] }

    fileprivate static func key(_ first: String, _ second: String, _ port: Int) -> KVKey {
        let number = UInt64(bitPattern: Int64(port)) ^ 1 << 63
        return KVKey(CatalogKey.of(first, second).bytes + number.bigEndianBytes)
    }
}

/// A token that may read the service may read the mapping. Requests for a single gateway also require read access to
/// that gateway.
extension GatewayService: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .service(service))
    }
}

/// A connection between two services, with the sidecars that declare it.
struct MeshLink: BinaryRecord, TableRecord {
    var upstream = ""
    var downstream = ""
    /// The node and ID of each sidecar. Empty if the connection comes from a gateway's configuration.
    var references: Set<KVKey> = []
    var indexes = RaftIndexes()

    var key: KVKey { CatalogKey.of(upstream, downstream) }
    var secondaryKeys: [KVKey] { [CatalogKey.of(downstream, upstream)] }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&upstream, &downstream)
        io(&references, &indexes)
    }
}

/// The upstreams of each service, as declared by sidecars and ingress gateways (`consul agent/consul/state`, table
/// `mesh-topology`).
typealias MeshTopology = RecordTable<MeshLink>

extension MeshTopology {
    func upstreams(of service: String) -> [MeshLink] {
        all(withSecondaryPrefix: CatalogKey.of(service))
    }

    func downstreams(of service: String) -> [MeshLink] {
        all(withPrefix: CatalogKey.of(service))
    }

    /// Adds the upstreams of a sidecar. As in Consul, this drops the references of other sidecars that declared the
    /// same upstreams.
    mutating func link(_ downstream: String, to upstreams: [String], by reference: KVKey, index: UInt64) {
        for upstream in upstreams {
            var link = MeshLink(upstream: upstream, downstream: downstream, references: [reference])
            link.indexes = RaftIndexes(create: index, modify: index)
            insert(link, index: index)
        }
    }

    /// Removes a deleted sidecar, and the links that no other sidecar declares.
    mutating func removeReference(_ reference: KVKey, of downstream: String, index: UInt64) {
        for link in upstreams(of: downstream) where link.references.contains(reference) {
            var rest = link
            rest.references.remove(reference)

            if rest.references.isEmpty {
                remove(link.key, index: index)
            } else {
                restore(rest)
            }
        }
    }

    mutating func remove(upstream: String, downstream: String, index: UInt64) {
        remove(CatalogKey.of(upstream, downstream), index: index)
        raiseIndex(to: index)
    }

    mutating func removeAll(of downstream: String, index: UInt64) {
        for link in upstreams(of: downstream) {
            remove(link.key, index: index)
        }
        raiseIndex(to: index)
    }
}

/// Updates the mesh topology when sidecars are registered or deleted (`updateMeshTopology`, `cleanupMeshTopology`).
extension StateStore {
    /// Adds the upstreams of a registered instance, and removes those that it no longer declares.
    func linkUpstreams(
        of service: NodeService,
        onNode node: String,
        before: NodeService?,
        index: UInt64
    ) {
        guard service.kind == .connectProxy || service.connect.native else { return }

        let downstream = service.proxy.destinationServiceName
        let upstreams = service.proxy.upstreams.filter { !$0.isPreparedQuery }.map(\.destinationName)
        let named = Set(upstreams.map { KVKey($0) })
        let dropped = (before?.proxy.upstreams ?? []).map(\.destinationName).filter { !named.contains(KVKey($0)) }
        guard !upstreams.isEmpty || !dropped.isEmpty else { return }

        let reference = CatalogKey.of(node, service.id)
        catalog.mesh.topology.link(downstream, to: upstreams, by: reference, index: index)

        for upstream in dropped {
            catalog.mesh.topology.remove(upstream: upstream, downstream: downstream, index: index)
        }

        touch(.table(.meshTopology))
    }

    /// Removes the upstreams of a deleted instance.
    func unlinkUpstreams(of service: NodeService, onNode node: String, index: UInt64) {
        guard service.kind == .connectProxy, !service.proxy.upstreams.isEmpty else { return }

        let reference = CatalogKey.of(node, service.id)
        catalog.mesh.topology.removeReference(
            reference,
            of: service.proxy.destinationServiceName,
            index: index
        )

        touch(.table(.meshTopology))
    }
}

extension Upstream {
    fileprivate var isPreparedQuery: Bool { destinationType.hasSameBytes(as: "prepared_query") }
}
