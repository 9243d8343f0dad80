// SPDX-License-Identifier: MIT

/// The graph of routes, splits and targets for requests to a service, compiled from configuration entries (`consul
/// agent/structs CompiledDiscoveryChain`).
struct DiscoveryChain: JSONWritable, Equatable, Sendable {
    let service: String
    let datacenter: String
    /// The first digits of a hash of the client's overrides; empty if they had no effect.
    var customizationHash = ""
    /// True if the chain leads only to the service itself.
    var isDefault = false
    var protocolName = ""
    var serviceMeta: StringMap?
    var envoyExtensions: [ConfigRecord] = []
    var start = ""
    var nodes: [String: DiscoveryNode] = [:]
    var targets: [String: DiscoveryTarget] = [:]
    /// The service's virtual IP for transparent proxies; nil if it has none.
    var virtualIP: String?

    var startNode: DiscoveryNode? { nodes[start] }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("ServiceName", service)
            json.member("Namespace", "default")
            json.member("Partition", "default")
            json.member("Datacenter", datacenter)
            json.member("CustomizationHash", unlessEmpty: customizationHash)
            json.member("Default", ifTrue: isDefault)
            json.member("Protocol", unlessEmpty: protocolName)

            if let serviceMeta, !serviceMeta.isEmpty {
                json.member("ServiceMeta", serviceMeta)
            }

            json.member("EnvoyExtensions", unlessEmpty: envoyExtensions)
            json.member("StartNode", unlessEmpty: start)
            json.member("Nodes", unlessEmpty: SortedMap(nodes))
            json.member("Targets", unlessEmpty: SortedMap(targets))
            json.member("AutoVirtualIPs", virtualIP.map { [$0] })

            // Only Consul Enterprise assigns virtual IPs to ports.
            if json.has(.portAddresses) {
                json.member("AutoPortVirtualIPs", JSONValue.null)
            }

            json.member("ManualVirtualIPs", virtualIP.map { _ in [String]() })
        }
    }
}

/// The configuration entries for a discovery chain, by service name (`consul agent/configentry DiscoveryChainSet`).
struct ChainEntries: Sendable {
    var routers: [String: ConfigEntry] = [:]
    var splitters: [String: ConfigEntry] = [:]
    var resolvers: [String: ConfigEntry] = [:]
    var services: [String: ConfigEntry] = [:]
    var proxyDefaults: ConfigEntry?

    var isEmpty: Bool { isChainEmpty && services.isEmpty && proxyDefaults == nil }
    private var isChainEmpty: Bool { routers.isEmpty && splitters.isEmpty && resolvers.isEmpty }
}

struct ChainRequest: Equatable, Sendable {
    var service: String
    var datacenter: String
    var trustDomain: String
    /// The client's overrides of the configuration; empty or zero for none.
    var meshGatewayMode = ""
    var protocolName = ""
    var connectTimeout = Duration.zero
    /// The service's virtual IP for transparent proxies.
    var virtualIP: String?
}

/// A step of a discovery chain (`consul agent/structs DiscoveryGraphNode`).
struct DiscoveryNode: JSONWritable, Equatable, Sendable {
    enum Step: Equatable, Sendable {
        case router([Route])
        case splitter([Split])
        case resolver(Resolver)
    }

    struct Route: JSONWritable, Equatable, Sendable {
        let definition: ConfigRecord
        let next: String

        func write(to json: inout JSONWriter) {
            json.object { json in
                json.member("Definition", unlessNil: definition)
                json.member("NextNode", unlessEmpty: next)
            }
        }
    }

    struct Split: JSONWritable, Equatable, Sendable {
        let definition: ConfigRecord
        let weight: Float
        let next: String

        func write(to json: inout JSONWriter) {
            json.object { json in
                json.member("Definition", unlessNil: definition)
                if weight != 0 {
                    json.key("Weight")
                    ConfigValue.float(weight).write(to: &json, .float)
                }
                json.member("NextNode", unlessEmpty: next)
            }
        }
    }

    struct Resolver: JSONWritable, Equatable, Sendable {
        /// True if no `service-resolver` entry has settings for the service.
        var isDefault: Bool
        var connectTimeout: Duration
        var requestTimeout: Duration
        /// The target's ID.
        var target: String
        /// The IDs of the targets for failover, in order.
        var failover: [String] = []
        var failoverPolicy: ConfigRecord?

        func write(to json: inout JSONWriter) {
            json.object { json in
                if connectTimeout != .zero {
                    json.member("ConnectTimeout", connectTimeout)
                }

                json.member("Default", ifTrue: isDefault)
                json.member("RequestTimeout", unlessZero: requestTimeout.nanoseconds)
                json.member("Target", unlessEmpty: target)
                guard !failover.isEmpty else { return }

                json.object("Failover") { json in
                    json.member("Targets", unlessEmpty: failover)
                    json.member("Policy", unlessNil: failoverPolicy)
                }
            }
        }
    }

    let name: String
    var step: Step
    var loadBalancer: ConfigRecord?

    var type: String {
        switch step {
        case .router: "router"
        case .splitter: "splitter"
        case .resolver: "resolver"
        }
    }

    var key: String { type + ":" + name }

    /// The keys of the next nodes, possibly with duplicates.
    var next: [String] {
        switch step {
        case .router(let routes): routes.map(\.next)
        case .splitter(let splits): splits.map(\.next)
        case .resolver: []
        }
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Type", type)
            json.member("Name", name)

            switch step {
            case .router(let routes): json.member("Routes", unlessEmpty: routes)
            case .splitter(let splits): json.member("Splits", unlessEmpty: splits)
            case .resolver(let resolver): json.member("Resolver", unlessNil: resolver)
            }

            json.member("LoadBalancer", unlessNil: loadBalancer)
        }
    }
}

/// A possible destination of a discovery chain: a service, or a subset of its instances, in this datacenter, in another
/// one or at a peer (`consul agent/structs DiscoveryTarget`).
struct DiscoveryTarget: JSONWritable, Equatable, Sendable {
    struct Options: Equatable, Sendable {
        var service = ""
        var subset = ""
        var datacenter = ""
        var peer = ""

        /// `ChainID`.
        var id: String {
            if !peer.isEmpty {
                return "\(service).default.default.external.\(peer)"
            }
            return (subset.isEmpty ? "" : subset + ".") + "\(service).default.default.\(datacenter)"
        }
    }

    let options: Options
    let id: String
    var meshGatewayMode = ""
    var isDialedDirectly = false
    /// The rules that select the instances of the subset.
    var subset = ConfigSchema["ServiceResolverSubset"].zero
    var connectTimeout = Duration.zero
    /// True if the service is outside the mesh.
    var isExternal = false
    var sni = ""
    /// The name of the target's cluster in Envoy. Unlike `sni`, it does not depend on settings.
    var name = ""
    /// The mode of `PrioritizeByLocality`; nil if it is not set.
    var localityMode: String?

    init(_ options: Options) {
        self.options = options
        id = options.id
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            if connectTimeout != .zero {
                json.member("ConnectTimeout", connectTimeout)
            }

            json.member("ID", id)
            json.member("Service", unlessEmpty: options.service)
            json.member("ServiceSubset", unlessEmpty: options.subset)
            json.member("Namespace", "default")
            json.member("Partition", "default")
            json.member("Datacenter", unlessEmpty: options.datacenter)
            json.member("Peer", unlessEmpty: options.peer)
            json.object("MeshGateway") { $0.member("Mode", unlessEmpty: meshGatewayMode) }
            json.member("Subset", subset)
            json.object("TransparentProxy") { $0.member("DialedDirectly", ifTrue: isDialedDirectly) }
            json.member("External", ifTrue: isExternal)
            json.member("SNI", unlessEmpty: sni)
            json.member("Name", unlessEmpty: name)

            if let localityMode {
                json.object("PrioritizeByLocality") { $0.member("Mode", unlessEmpty: localityMode) }
            }
        }
    }
}
