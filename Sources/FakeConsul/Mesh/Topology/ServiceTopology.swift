// SPDX-License-Identifier: MIT

/// The upstreams and downstreams of a service in the mesh, for the web UI
/// (`consul agent/consul/state catalog.go ServiceTopology`).
struct ServiceTopology {
    struct Side {
        var instances: [InstanceHealth] = []
        /// The reason why each service is listed, by service name.
        var sources: [KVKey: Source] = [:]
        var decisions: [KVKey: IntentionDecision] = [:]
    }

    /// The reason why two services count as connected.
    enum Source: String {
        /// A sidecar or a gateway declares the connection.
        case registration = "proxy-registration"
        case defaultAllow = "default-allow"
        case wildcardIntention = "wildcard-intention"
        case specificIntention = "specific-intention"
        /// The upstream has no instances, but a router, splitter or resolver.
        case routing = "routing-config"

        init(_ decision: IntentionDecision) {
            let general: Source = decision.isAllowedByDefault ? .defaultAllow : .wildcardIntention
            self = decision.isExact ? .specificIntention : general
        }
    }

    private let store: StateStore
    private let service: String
    private let kind: ServiceKind
    /// True if services may connect when no intention matches.
    private let isAllowedByDefault: Bool
    private(set) var watch: WatchSet
    private(set) var index: UInt64 = 0

    /// True if all proxies of the service are transparent proxies.
    private var isTransparent = false
    /// True if the service can reach every service that intentions allow: it has a transparent proxy or a
    /// Connect-native instance.
    private var followsIntentions = false
    /// The protocol of the service, which determines its metrics. Empty for a gateway without an entry.
    private var protocolName = ""
    var upstreams = Side()
    var downstreams = Side()
    /// True if ACLs hide some upstreams or downstreams from the token.
    var isFiltered = false

    /// - Throws: Consul's error for an API gateway without a `bound-api-gateway` entry.
    init(
        of service: String,
        _ kind: ServiceKind,
        in store: StateStore,
        isAllowedByDefault: Bool,
        watch: WatchSet
    ) throws(ConsulError) {
        self.store = store
        self.service = service
        self.kind = kind
        self.isAllowedByDefault = isAllowedByDefault
        self.watch = watch
        findProtocol()
        try findUpstreams()
        findDownstreams()
    }

    private mutating func raiseIndex(to index: UInt64) {
        self.index = max(self.index, index)
    }

    // MARK: The service itself

    private mutating func findProtocol() {
        switch kind {
        case .ingressGateway:
            findGatewayProtocol(of: .ingressGateway)
        case .apiGateway:
            findGatewayProtocol(of: .apiGateway)
        default:
            protocolName = store.protocolOfService(service, watch: &watch)
            raiseIndex(to: store.configEntries.index)
            let proxies = store.catalog.connectServiceNodes(service, watch: &watch)
            raiseIndex(to: proxies.index)
            let services = proxies.value.map(\.value.service)
            let transparent = services.map(\.isTransparentProxy)
            isTransparent = !transparent.isEmpty && transparent.allSatisfy { $0 }
            followsIntentions = transparent.contains(true) || services.contains { $0.connect.native }
        }
    }

    /// The protocol of a gateway is HTTP if all its listeners use HTTP or a protocol based on it.
    private mutating func findGatewayProtocol(of kind: ConfigKind) {
        guard let entry = store.configEntries.get(kind, service, watch: &watch) else { return }
        raiseIndex(to: store.configEntries.index)
        let listeners = entry.body.records("Listeners").map { ConfigRule.isHTTPLike($0.text("Protocol")) }
        protocolName = !listeners.isEmpty && listeners.allSatisfy { $0 } ? "http" : "tcp"
    }

    // MARK: Upstreams

    private mutating func findUpstreams() throws(ConsulError) {
        watch.insert(.table(.meshTopology))
        raiseIndex(to: store.catalog.mesh.topology.index)
        var names = store.catalog.mesh.topology.upstreams(of: service).map(\.upstream)
        if kind == .apiGateway {
            guard let bound = store.configEntries[.boundAPIGateway, service] else {
                throw .internal("not an APIGateway")
            }
            names += bound.linkedServices
        }

        for name in names {
            upstreams.sources[KVKey(name)] = .registration
        }

        let intentions = store.intentions(matching: service, on: .source, watch: &watch)
        if followsIntentions {
            addAllowedServices(by: intentions, asDownstreams: false, to: &names)
        }

        decide(names, on: \.upstreams, by: intentions, as: .destination)
        let all = instances(of: names)
        upstreams.instances = all.filter { instance in
            followsIntentions || upstreams.sources[KVKey(instance.service.meshName)] == .registration
        }
        markRouted(of: names)
    }

    /// Marks upstreams without instances that have a router, splitter or resolver.
    private mutating func markRouted(of names: [String]) {
        let found = Set(upstreams.instances.map { KVKey($0.service.name) })
        for name in names where !found.contains(KVKey(name)) {
            for kind in ConfigKind.discoveryChainKinds {
                raiseIndex(to: store.configEntries.index)
                guard store.configEntries.get(kind, name, watch: &watch) != nil else { continue }
                upstreams.sources[KVKey(name)] = .routing
            }
        }
    }

    // MARK: Downstreams

    private mutating func findDownstreams() {
        var names = registeredDownstreams()
        for name in names {
            downstreams.sources[KVKey(name)] = .registration
        }

        let intentions = store.intentions(matching: service, on: .destination, watch: &watch)
        addAllowedServices(by: intentions, asDownstreams: true, to: &names)
        decide(names, on: \.downstreams, by: intentions, as: .source)
        let all = instances(of: names)
        let following = Set(
            all.compactMap { instance -> KVKey? in
                if instance.service.connect.native {
                    return KVKey(instance.service.name)
                }
                guard instance.service.isTransparentProxy else { return nil }
                return KVKey(instance.service.proxy.destinationServiceName)
            }
        )

        downstreams.instances = all.filter { instance in
            let key = KVKey(instance.service.meshName)
            return following.contains(key) || downstreams.sources[key] == .registration
        }
    }

    /// Returns the services that have this service, or a service that routes to it, as an upstream. API gateways that
    /// are bound to it are included.
    private mutating func registeredDownstreams() -> [String] {
        var names: [String] = []
        let sources = store.servicesRouted(to: service, watch: &watch)
        raiseIndex(to: max(1, store.configEntries.index))

        for source in sources {
            let links = store.catalog.mesh.topology.downstreams(of: source)
            for name in links.map(\.downstream) where !names.contains(where: { $0.hasSameBytes(as: name) }) {
                names.append(name)
            }
        }

        for entry in store.configEntries.linking(to: service) where entry.kind == .boundAPIGateway {
            raiseIndex(to: entry.indexes.modify)
            names.append(entry.name)
        }

        return names
    }

    // MARK: Both directions

    private mutating func decide(
        _ names: [String],
        on side: WritableKeyPath<ServiceTopology, ServiceTopology.Side>,
        by intentions: [Intention],
        as other: IntentionSide
    ) {
        for name in names {
            self[keyPath: side].decisions[KVKey(name)] = intentions.decision(
                on: name,
                as: other,
                default: isAllowedByDefault,
                allowingPermissions: false
            )
        }
    }

    /// Adds the services that intentions allow to connect with this one (`intentionTopologyTxn`).
    private mutating func addAllowedServices(
        by intentions: [Intention],
        asDownstreams: Bool,
        to names: inout [String]
    ) {
        raiseIndex(to: store.configEntries.index)
        let side = asDownstreams ? \ServiceTopology.downstreams : \ServiceTopology.upstreams
        let other: IntentionSide = asDownstreams ? .source : .destination
        for name in candidates(asDownstreams: asDownstreams)
        where !name.hasSameBytes(as: "consul") && !name.isSameName(as: service) {
            let decision = intentions.decision(
                on: name,
                as: other,
                default: isAllowedByDefault,
                allowingPermissions: true
            )

            guard decision.isAllowed, self[keyPath: side].sources[KVKey(name)] == nil else { continue }

            names.append(name)
            self[keyPath: side].sources[KVKey(name)] = ServiceTopology.Source(decision)
        }
    }

    private mutating func candidates(asDownstreams: Bool) -> [String] {
        watch.insert(.table(.kindNames))
        let typical = store.catalog.kindNames.names(of: .typical)
        raiseIndex(to: typical.index)
        var names = typical.names

        if asDownstreams {
            let gateways = store.catalog.kindNames.names(of: .ingressGateway)
            raiseIndex(to: gateways.index)
            names += gateways.names
        } else {
            watch.insert(.table(.virtualIPs))
            raiseIndex(to: store.catalog.mesh.manualVIPs.index)
            names += store.catalog.virtualIPs.names.map { name in
                // Consul interprets a name with a dot as `PORT.SERVICE`.
                let parts = name.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
                let hasPort = store.release.has(.portAddresses) && parts.count == 2 && !parts.contains("")
                return hasPort ? String(parts[1]) : name
            }
        }

        return SortedMap(names.map { (key: $0.lowercased(), value: $0) }.reversed()).pairs.map(\.value)
    }

    /// Returns the instances of services, and their Connect instances, without duplicates.
    private mutating func instances(of names: [String]) -> [InstanceHealth] {
        var found: [KVKey: InstanceHealth] = [:]
        for name in names {
            let own = store.checkServiceNodes(name, watch: &watch)
            let mesh = store.catalog.checkConnectServiceNodes(name, watch: &watch)
            raiseIndex(to: max(own.index, mesh.index))
            for instance in own.value + mesh.value {
                found[CatalogKey.of(instance.node.value.name, instance.service.id)] = instance
            }
        }

        return found.sorted { $0.key < $1.key }.map(\.value)
    }
}

extension NodeService {
    /// The name of the service that a proxy represents, or else the service's own name.
    fileprivate var meshName: String { kind == .connectProxy ? proxy.destinationServiceName : name }
}

extension StateStore {
    /// Returns the services whose traffic can be routed to this one, including itself. It follows the references
    /// between routers, splitters and resolvers backwards (`discoveryChainSourcesTxn`).
    func servicesRouted(to destination: String, watch: inout WatchSet) -> [String] {
        watch.insert(.table(.configEntries))
        var found = [destination]
        var seen: Set<KVKey> = [KVKey(destination)]
        var position = 0

        while position < found.count {
            for entry in configEntries.linking(to: found[position]) where entry.kind.isPartOfDiscoveryChain {
                if seen.insert(KVKey(entry.name)).inserted {
                    found.append(entry.name)
                }
            }
            position += 1
        }

        return found
    }
}

extension ServiceTopology {
    func write(to json: inout JSONWriter, datacenter: String) {
        json.object { json in
            json.member("Protocol", protocolName)
            json.member("TransparentProxy", isTransparent)

            for (name, side) in [("Upstreams" as StaticString, upstreams), ("Downstreams", downstreams)] {
                json.key(name)
                json.array { json in
                    for summary in side.summaries(in: datacenter) {
                        json.object { json in
                            let key = KVKey(summary.name)
                            summary.writeMembers(to: &json)
                            json.member("Source", side.sources[key]?.rawValue ?? "")
                            json.member("Intention", side.decisions[key] ?? IntentionDecision())
                        }
                    }
                }
            }

            json.member("FilteredByACLs", isFiltered)
        }
    }
}

extension ServiceTopology.Side {
    /// The services with instances, then those that only have a router, splitter or resolver.
    fileprivate func summaries(in datacenter: String) -> [ServiceSummary] {
        let routed = sources.filter { $0.value == .routing }.keys.sorted()
        return ServiceSummaries(of: instances).sorted(withoutSidecars: true)
            + routed.map { key in
                var summary = ServiceSummary(name: key.text)
                summary.datacenter = datacenter
                return summary
            }
    }
}

extension IntentionDecision: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.members([
            "Allowed": isAllowed,
            "HasPermissions": hasPermissions,
            "ExternalSource": externalSource,
            "HasExact": isExact,
            "DefaultAllow": isAllowedByDefault,
        ])
    }
}
