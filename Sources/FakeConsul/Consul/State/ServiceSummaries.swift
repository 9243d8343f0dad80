// SPDX-License-Identifier: MIT

/// Summarizes instances by service (`consul agent/ui_endpoint.go summarizeServices`).
struct ServiceSummaries {
    /// The summaries by `key(_:ofPeer:)`.
    private(set) var byName: [KVKey: ServiceSummary] = [:]
    private(set) var proxied: Set<KVKey> = []
    /// The statuses of the checks that affect each service, by node and check ID.
    private var checks: [KVKey: [KVKey: HealthStatus]] = [:]
    private var hasMode: Set<KVKey> = []

    init(of instances: [InstanceHealth] = []) {
        for instance in instances {
            add(instance)
        }
    }

    subscript(name: String) -> ServiceSummary? { byName[KVKey(name)] }

    /// Returns the key of a service. A peer's services are sorted after the cluster's own service with the same name.
    static func key(_ name: String, ofPeer peer: String) -> KVKey {
        peer.isEmpty ? KVKey(name) : KVKey(Array(name.utf8) + [0] + Array(peer.utf8))
    }

    mutating func add(_ instance: InstanceHealth) {
        let service = instance.service
        change(service.name, ofPeer: service.peerName) { summary in
            summary.nodes.append(instance.node.value.name)
            summary.kind = service.kind
            summary.datacenter = instance.node.value.datacenter
            summary.instanceCount += 1

            if service.connect.native {
                summary.isConnectNative = true
            }

            summary.tags += service.tags ?? []
            if let source = service.meta?[ServiceSummary.externalSourceKey], !source.isEmpty {
                Self.add(source, to: &summary.externalSources)
            }
        }

        if service.kind == .connectProxy {
            addProxy(instance)
        }

        record(instance.checks, of: Self.key(service.name, ofPeer: service.peerName))
    }

    /// Adds the addresses at which gateways offer a service, even if it has no instances.
    mutating func add(addresses: [String], of service: String) {
        change(service) { summary in
            for address in addresses {
                Self.add(address, to: &summary.addresses)
            }
        }
    }

    /// Adds a proxy's checks to the service that it represents. The service counts as transparent if all its proxies
    /// are.
    private mutating func addProxy(_ proxy: InstanceHealth) {
        let name = proxy.service.proxy.destinationServiceName
        let key = Self.key(name, ofPeer: proxy.service.peerName)
        proxied.insert(key)
        record(proxy.checks, of: key)
        let isTransparent = proxy.service.isTransparentProxy
        let isFirst = hasMode.insert(key).inserted
        change(name, ofPeer: proxy.service.peerName) { summary in
            if !isTransparent {
                summary.isTransparent = false
            } else if isFirst {
                summary.isTransparent = true
            }
        }
    }

    private mutating func record(_ found: [Stored<HealthCheck>], of key: KVKey) {
        for check in found {
            let checkKey = CatalogKey.exact(check.value.node, check.value.id)
            checks[key, default: [:]][checkKey] = check.value.status
        }
    }

    private mutating func change(
        _ name: String,
        ofPeer peer: String = "",
        _ change: (inout ServiceSummary) -> Void
    ) {
        var fresh = ServiceSummary(name: name)
        fresh.peerName = peer
        change(&byName[Self.key(name, ofPeer: peer), default: fresh])
    }

    private static func add(_ text: String, to list: inout [String]) {
        if !list.contains(where: { $0.hasSameBytes(as: text) }) {
            list.append(text)
        }
    }

    /// Returns the summaries, sorted by service. `withoutSidecars` leaves out proxies, mesh gateways and terminating
    /// gateways.
    func sorted(withoutSidecars: Bool = false) -> [ServiceSummary] {
        let shown: [ServiceKind] = [.typical, .ingressGateway, .apiGateway]
        return
            byName
            .sorted { $0.key < $1.key }
            .compactMap { key, summary in
                guard !withoutSidecars || shown.contains(summary.kind) else { return nil }
                return finished(summary, key)
            }
    }

    private func finished(_ summary: ServiceSummary, _ key: KVKey) -> ServiceSummary {
        var summary = summary
        summary.nodes = summary.nodes.sortedWithoutDuplicates
        summary.tags = summary.tags.sortedWithoutDuplicates
        let statuses = (checks[key] ?? [:]).values
        summary.passing = statuses.count { $0 == .passing }
        summary.warning = statuses.count { $0 == .warning }
        summary.critical = statuses.count { $0 == .critical }
        return summary
    }
}

extension NodeService {
    var isTransparentProxy: Bool { proxy.mode.hasSameBytes(as: "transparent") }
}

extension CatalogKey {
    /// Returns a case-sensitive key: the names, each followed by a zero byte.
    static func exact(_ parts: String...) -> KVKey {
        KVKey(parts.flatMap { Array($0.utf8) + [0] })
    }
}

extension StateStore {
    /// Returns all nodes with their services and checks: the cluster's own, and those of all peers.
    func allNodeInfos(watch: inout WatchSet) -> (own: [NodeInfo], imported: [NodeInfo], index: UInt64) {
        let own = catalog.nodeInfos(watch: &watch)
        var index = max(own.index, tables.peerings.index)
        let imported = tables.peerings.list(watch: &watch).flatMap { peering in
            let found = catalog(ofPeer: peering.name, watch: &watch).nodeInfos(watch: &watch)
            index = max(index, found.index)
            return found.value
        }

        return (own.value, imported, index)
    }

    /// Returns all instances with their nodes and checks: the cluster's own, then those of each peer. If a peer is
    /// given, returns only its instances. As in Consul, the index is still that of the cluster's own catalog.
    func allInstances(ofPeer peer: String, watch: inout WatchSet) -> Catalog.Health {
        var all = catalog.allInstances(watch: &watch)
        if !peer.isEmpty {
            all.value = catalog(ofPeer: peer, watch: &watch).allInstances(watch: &watch).value
            return all
        }

        for peering in tables.peerings.list(watch: &watch) {
            all.value += catalog(ofPeer: peering.name, watch: &watch).allInstances(watch: &watch).value
        }

        all.index = max(all.index, tables.peerings.index)
        return all
    }
}

extension Catalog {
    func nodeInfos(watch: inout WatchSet) -> CatalogResult<[NodeInfo]> {
        for table in [WatchKey.Table.nodes, .services, .checks] {
            watch.insert(.table(table))
        }
        return CatalogResult(index: newest, value: nodes.map { info(of: $0.value.value) })
    }

    func nodeInfo(_ name: String, watch: inout WatchSet) -> CatalogResult<NodeInfo?> {
        watch.insert(.node(name.lowercased()))
        watch.insert(.records(.checksByNode, prefix: checks.watchedPrefix(of: CatalogKey.of(name))))
        return CatalogResult(index: newest, value: node(named: name).map { info(of: $0.value) })
    }

    var newest: UInt64 { max(indexes.nodes, indexes.services, indexes.checks) }

    private func info(of node: Node) -> NodeInfo {
        var info = NodeInfo(
            node: node,
            services: services(onNode: node.name).map(\.value.service),
            checks: checks(onNode: node.name).map(\.value)
        )

        // Servers publish their version in the metadata of the `consul` service.
        for service in info.services where service.id.hasSameBytes(as: "consul") {
            if let version = service.meta?["version"], !version.isEmpty {
                info.add(version: version)
            }
        }

        return info
    }

    /// Returns all instances with their nodes and checks, sorted by node and ID (`ServiceDump`).
    func allInstances(watch: inout WatchSet) -> Health {
        for table in [WatchKey.Table.nodes, .services, .checks] {
            watch.insert(.table(table))
        }
        return Health(index: newest, value: health(of: services.map(\.value)))
    }
}

extension Authorizer {
    /// Removes the nodes, services and checks that the token may not read (`filterNodeDump`).
    func visible(_ all: [NodeInfo]) -> ACLFilterResult<NodeInfo> {
        if isUnrestricted {
            return ACLFilterResult(elements: all, isFiltered: false)
        }

        var isFiltered = false
        let seen = all.compactMap { info -> NodeInfo? in
            guard info.node.isVisible(to: self) else {
                isFiltered = true
                return nil
            }

            var rest = info
            rest.services.removeAll { !$0.isVisible(to: self) }
            rest.checks.removeAll { !mayRead(service: $0.serviceName, ofPeer: $0.peerName) }

            if rest.services.count < info.services.count || rest.checks.count < info.checks.count {
                isFiltered = true
            }

            return rest
        }

        return ACLFilterResult(elements: seen, isFiltered: isFiltered)
    }
}
