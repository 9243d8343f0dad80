// SPDX-License-Identifier: MIT

/// A resource that one end of a stream sends to the other (`pbpeerstream`, the resources of a `ReplicationMessage`).
enum PeeringResource: Sendable {
    /// The names of all exported services.
    case services([String])
    /// All instances of one service; empty if it has none.
    case service(String, [CheckServiceNode])
    /// The addresses at which to dial the servers from now on.
    case serverAddresses([String])
}

/// The export state of a stream: the resources that the leader has sent, and those that it still has to send
/// (`peerstream/subscription_state.go`).
struct PeeringExport {
    /// The service names that were last queued for the peer; nil before the first message.
    private(set) var services: [String]?
    /// The instances last sent for each service, with the service's index at that time (nil if it had no instances).
    private var sent: [KVKey: (index: UInt64?, bytes: [UInt8])] = [:]
    private var serverAddresses: [String]?
    private var hasSentNames = false
    private var pending: [PeeringResource] = []
    /// True while resources are in transit. The next ones are sent after they have arrived.
    var isSending = false

    /// The initial state for a new stream, which sends everything again. It keeps the service names only for status
    /// reports.
    var restarted: PeeringExport {
        var export = PeeringExport()
        export.services = services
        return export
    }

    /// Queues the server addresses for the dialing peer if they have changed. An empty list is not sent.
    mutating func checkForChanges(inServers addresses: [String]) {
        guard !addresses.isEmpty, !areSame(serverAddresses, addresses) else { return }
        serverAddresses = addresses
        pending.append(.serverAddresses(addresses))
    }

    /// Queues the names if they have changed, and each service that has changed.
    mutating func checkForChanges(inServices names: [String], in store: StateStore) {
        if !hasSentNames || !areSame(services, names) {
            hasSentNames = true
            services = names
            pending.append(.services(names))
            let keys = Set(names.map { KVKey($0) })
            sent = sent.filter { keys.contains($0.key) }
        }

        for name in names {
            let key = KVKey(name)
            let index = store.catalog.indexes.service(name)
            if let known = sent[key], known.index == index {
                continue
            }

            let instances = store.exportedInstances(of: name)
            let bytes = instances.binaryEncoding
            if sent[key]?.bytes != bytes {
                pending.append(.service(name, instances))
            }

            sent[key] = (index, bytes)
        }
    }

    /// Returns all resources to send next, or nil if there are none or some are still in transit.
    mutating func takeBatch() -> [PeeringResource]? {
        guard !isSending, !pending.isEmpty else { return nil }
        isSending = true
        defer { pending = [] }
        return pending
    }
}

extension Command {
    /// True for commands that can change what is exported.
    var changesExports: Bool {
        switch self {
        case .register, .deregister, .transaction, .configEntry, .peering: true
        default: false
        }
    }
}

/// The services that this cluster exports to peers, as defined by its `exported-services` entry
/// (`consul agent/consul/state peering.go exportedServicesForPeerTxn`).
extension StateStore {
    /// Returns the sorted names of the services that are exported to a peer.
    func exportedServices(to peering: Peering, watch: inout WatchSet) -> CatalogResult<[String]> {
        watch.insert(.table(.peerings))
        watch.insert(.table(.kindNames))
        var index = max(peering.modifyIndex, configEntries.index)
        guard let entry = configEntries.get(.exportedServices, "default", watch: &watch) else {
            return CatalogResult(index: index, value: [])
        }

        var names: [String] = []
        for service in entry.body.records("Services")
        where service.records("Consumers").contains(
            where: {
                $0.text("Peer").hasSameBytes(as: peering.name)
            }
        ) {
            names += self.names(exportedAs: service.text("Name"), &index)
        }

        if !names.isEmpty {
            index = max(index, catalog.kindNames.names(of: .connectEnabled).index)
        }

        return CatalogResult(index: index, value: names.sortedWithoutDuplicates)
    }

    /// Returns all exported services, each with the sorted names of the peers that can use it
    /// (`resolvedExportedServicesTxn`).
    func exportedServices(watch: inout WatchSet) -> CatalogResult<SortedMap<[String]>> {
        watch.insert(.table(.kindNames))
        var exports = CatalogResult<SortedMap<[String]>>(index: configEntries.index, value: [:])
        let entry = configEntries.get(.exportedServices, "default", watch: &watch)
        for service in entry?.body.records("Services") ?? [] {
            let peers = service.records("Consumers").map { $0.text("Peer") }
            for name in names(exportedAs: service.text("Name"), &exports.index) where !peers.isEmpty {
                exports.value[name] = ((exports.value[name] ?? []) + peers).sortedWithoutDuplicates
            }
        }

        return exports
    }

    /// Expands a service name from the config entry, and raises `index` to that of the result. A wildcard exports all
    /// typical services. The `consul` service is never exported.
    private func names(exportedAs name: String, _ index: inout UInt64) -> [String] {
        guard name == "*" else { return name == Self.consulService ? [] : [name] }
        let all = catalog.kindNames.names(of: .typical)
        index = max(index, all.index)
        return all.names.filter { $0 != Self.consulService }
    }

    private static let consulService = "consul"

    /// Returns the services whose intentions have peers as sources, each with the sorted names of those peers. Consul
    /// calls them imported (`importedServicesForPartitionTxn`).
    func importedServices(watch: inout WatchSet) -> CatalogResult<SortedMap<[String]>> {
        var imports = CatalogResult<SortedMap<[String]>>(index: 0, value: [:])
        for entry in configEntries.list(.serviceIntentions, watch: &watch) {
            imports.index = max(imports.index, entry.indexes.modify)
            let peers = entry.body.records("Sources").map { $0.text("Peer") }.filter { !$0.isEmpty }
            if !peers.isEmpty {
                imports.value[entry.name] = peers.sortedWithoutDuplicates
            }
        }

        return imports
    }

    /// Returns the instances of a service as peers receive them: without mesh settings and indexes, and with all checks
    /// combined into one (`peerstream/subscription_manager.go`).
    func exportedInstances(of name: String) -> [CheckServiceNode] {
        catalog.health(of: catalog.instances(of: name)).compactMap { instance in
            let service = instance.service
            guard service.kind == .typical, !service.name.hasSuffix("-sidecar-proxy") else { return nil }

            return CheckServiceNode(
                node: instance.node.value.exported,
                service: service.exported,
                checks: HealthCheck.overall(of: instance).map { [$0] } ?? []
            )
        }
    }
}

extension Node {
    /// The node as peers receive it. Empty maps become nil in transit.
    fileprivate var exported: Node {
        var node = self
        node.indexes = RaftIndexes()

        if node.taggedAddresses?.isEmpty == true {
            node.taggedAddresses = nil
        }
        if node.meta?.isEmpty == true {
            node.meta = nil
        }

        return node
    }
}

extension NodeService {
    fileprivate var exported: NodeService {
        var service = self
        service.indexes = RaftIndexes()
        service.proxy = ConnectProxyConfig()
        service.connect = ServiceConnect()
        service.taggedAddresses?["consul-virtual"] = nil

        if service.taggedAddresses?.isEmpty == true {
            service.taggedAddresses = nil
        }
        if service.meta?.isEmpty == true {
            service.meta = nil
        }
        if service.tags?.isEmpty == true {
            service.tags = nil
        }

        return service
    }
}

extension HealthCheck {
    /// Returns one check that combines all checks of an instance, or nil if it has none.
    fileprivate static func overall(of instance: InstanceHealth) -> HealthCheck? {
        let checks = instance.checks.map(\.value)
        guard !checks.isEmpty else { return nil }

        let service = instance.service
        var check = HealthCheck(node: instance.node.value.name, id: service.id + ":overall-check")
        check.name = "overall-check"
        check.serviceID = service.id
        check.serviceName = service.name
        check.status = checks.contains(where: \.isMaintenance) ? .maintenance : worst(of: checks)
        return check
    }

    private static func worst(of checks: [HealthCheck]) -> HealthStatus {
        let order: [HealthStatus] = [.critical, .warning, .passing]
        let unknown = checks.map(\.status).last { !order.contains($0) }
        return unknown ?? order.first { status in checks.contains { $0.status == status } } ?? .passing
    }
}

/// The filter of `consul services exported-services` and `imported-services`, which the commands apply themselves.
package struct PeeredServiceFilter {
    private let filter: CompiledFilter

    package init(_ text: String, ofImports: Bool) throws(FormatError) {
        filter = try CompiledFilter(text, for: ofImports ? Entry.importSchema : Entry.filterSchema)
    }

    /// - Parameter services: The services in the response of `/v1/exported-services` or `/v1/imported-services`.
    package func apply(to services: [JSONValue]) -> [JSONValue] {
        services.filter { filter.matches(Entry(json: $0)) }
    }

    /// A service, or its consumers.
    private struct Entry: Filterable {
        let json: JSONValue

        static let filterSchema = FilterSchema(
            ("Service", .string),
            ("Partition", .string),
            ("Namespace", .string),
            ("Consumers", .record(FilterSchema(("Peers", .strings), ("Partitions", .strings))))
        )

        static let importSchema = FilterSchema(
            ("Service", .string),
            ("Partition", .string),
            ("Namespace", .string),
            ("SourcePeer", .string),
            ("SourcePartition", .string)
        )

        func filterValue(_ field: String) -> FilterValue? {
            switch field {
            case "Consumers": .record(Entry(json: json[field] ?? .null))
            case "Peers", "Partitions": .list(json.list(field).map { .string($0.text) })
            default: .string(json.text(field))
            }
        }
    }
}
