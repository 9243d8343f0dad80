// SPDX-License-Identifier: MIT

/// One instance of a service on a node (`consul agent/structs NodeService`).
struct NodeService: PlainGoStruct, Sendable {
    var kind = ServiceKind.typical
    /// Unique on its node, ignoring case.
    var id = ""
    /// The name of the service, which other instances share.
    var name = ""
    /// Nil if none were given. Most responses show that as an empty list.
    var tags: [String]?
    /// Empty for the node's address.
    var address = ""
    var taggedAddresses: SortedMap<ServiceAddress>?
    var meta: StringMap?
    var port = 0
    /// Named ports, in place of `port`.
    var ports: [ServicePort]?
    /// A Unix socket, used instead of address and port.
    var socketPath = ""
    var weights: Weights?
    /// True if changes to the tags in the catalog survive the agent's anti-entropy.
    var enableTagOverride = false
    var locality: Locality?
    @Boxed var proxy = ConnectProxyConfig()
    var connect = ServiceConnect()
    /// The peering that the service was imported through; empty for local services.
    var peerName = ""
    var indexes = RaftIndexes()

    /// Compares the services without their peer and indexes.
    func isSame(as other: NodeService) -> Bool {
        weights == other.weights && locality == other.locality && socketPath.hasSameBytes(as: other.socketPath)
            && hasSameCatalogFields(as: other)
    }

    /// Compares the fields that, together with the weights, decide whether a registration changes the catalog. Consul
    /// ignores socket path and locality here.
    func hasSameCatalogFields(as other: NodeService) -> Bool {
        kind == other.kind && id.hasSameBytes(as: other.id) && name.hasSameBytes(as: other.name)
            && areSame(tags, other.tags) && address.hasSameBytes(as: other.address) && port == other.port
            && portNumbers == other.portNumbers && taggedAddresses == other.taggedAddresses && meta == other.meta
            && enableTagOverride == other.enableTagOverride && proxy == other.proxy && connect == other.connect
    }

    var hasNamedPorts: Bool { ports?.isEmpty == false }

    /// The port for clients that don't request a named port.
    var defaultPort: Int { ports?.first(where: \.isDefault)?.port ?? port }

    /// The named ports as Consul compares them: their order and the default don't matter.
    private var portNumbers: SortedMap<Int> {
        SortedMap((ports ?? []).map { (key: $0.name, value: $0.port) })
    }

    var isSidecarProxy: Bool {
        kind == .connectProxy && !(proxy.destinationServiceID.isEmpty && proxy.destinationServiceName.isEmpty)
    }

    /// The service that this instance serves in the mesh: its own if it is Connect-native, or the one behind the proxy.
    var connectName: String? {
        guard kind != .connectProxy else { return proxy.destinationServiceName }
        return connect.native ? name : nil
    }

    static let shape = JSONStruct.plain("structs.NodeService")
    static let goType = fieldTypes

    mutating func members(_ field: inout some FieldVisitor) {
        field("Kind", &kind, .omitEmpty)
        field("ID", &id)
        field("Service", &name)
        field("Tags", &tags, .neverNull)
        field("Address", &address)
        field("TaggedAddresses", &taggedAddresses, .omitEmpty)
        field("Meta", &meta)
        field("Port", &port, .omitEmpty)

        if field.has(.namedPorts) {
            field("Ports", &ports, [.omitEmpty, .unfiltered], type: "structs.ServicePorts")
        }

        field("SocketPath", &socketPath, .omitEmpty)
        field("Weights", &weights)
        field("EnableTagOverride", &enableTagOverride)
        field("Locality", &locality, [.omitEmpty, .unfiltered])
        field("Proxy", &proxy)
        field("Connect", &connect)
        field("PeerName", &peerName, .derived)
        field.zero("LocallyRegisteredAsSidecar", Bool.self, [.notInJSON, .unfiltered])
        field.indexes(&indexes)
    }
}

/// Compares two lists by bytes. Nil and an empty list differ.
func areSame(_ a: [String]?, _ b: [String]?) -> Bool {
    switch (a, b) {
    case (nil, nil): true
    case (let a?, let b?): a.count == b.count && zip(a, b).allSatisfy { $0.hasSameBytes(as: $1) }
    default: false
    }
}

struct ServiceAddress: PlainGoStruct, Equatable, Sendable {
    var address = ""
    var port = 0

    static let shape = JSONStruct.plain("structs.ServiceAddress")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Address", &address)
        field("Port", &port)
    }
}

/// One of a service's named ports.
struct ServicePort: PlainGoStruct, Equatable, Sendable {
    var name = ""
    var port = 0
    /// True if this is the port for clients that don't request a named port.
    var isDefault = false

    static let shape = JSONStruct.plain("structs.ServicePort")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Name", &name)
        field("Port", &port)
        field("Default", &isDefault)
    }
}

/// An instance's share of the traffic when passing and when warning, for DNS SRV records.
struct Weights: PlainGoStruct, Equatable, Sendable {
    var passing = 1
    var warning = 1

    /// Consul's error for invalid weights, or nil.
    var validationError: String? {
        if passing < 1 {
            return "Passing must be greater than 0"
        }
        if warning < 0 {
            return "Warning must be greater or equal than 0"
        }
        if passing > 65535 || warning > 65535 {
            return "DNS Weight must be between 0 and 65535"
        }

        return nil
    }

    static let shape = JSONStruct.plain("structs.Weights")
    static var clientName: String { "AgentWeights" }

    mutating func members(_ field: inout some FieldVisitor) {
        field("Passing", &passing)
        field("Warning", &warning)
    }
}

struct ServiceConnect: Equatable, Sendable {
    /// True if the service is Connect-native: it needs no proxy.
    var native = false
    /// The sidecar to register with the service, as sent. Agents remove it; the catalog only validates it.
    var sidecarService: JSONValue?
}

extension ServiceConnect: PlainGoStruct {
    static let shape = JSONStruct.aliased(
        "structs.ServiceConnect",
        adding: ["SidecarServiceSnake *structs.ServiceDefinition=sidecar_service"],
        unknownFields: .ignored
    )

    mutating func members(_ field: inout some FieldVisitor) {
        field("Native", &native, .omitEmpty)
        field("SidecarService", &sidecarService, .onlyStored)
    }

    init(_ object: inout JSONObjectReader) {
        native = object.bool("Native")
        sidecarService = object.interface("SidecarService")?.canonical
        let snake = object.interface("sidecar_service")
        if sidecarService == nil {
            sidecarService = snake?.canonical
        }
    }
}

/// The kind of a service. Not an enum, because the catalog accepts any string.
struct ServiceKind: Hashable, Sendable {
    let name: String

    init(_ name: String) {
        self.name = name
    }

    /// An ordinary service. Its kind is an empty string.
    static let typical = ServiceKind("")
    static let connectProxy = ServiceKind("connect-proxy")
    static let meshGateway = ServiceKind("mesh-gateway")
    static let terminatingGateway = ServiceKind("terminating-gateway")
    static let ingressGateway = ServiceKind("ingress-gateway")
    static let apiGateway = ServiceKind("api-gateway")
    static let destination = ServiceKind("destination")
    /// Not a kind that can be registered. Consul indexes under it the names of services that have a proxy or are
    /// Connect-native.
    static let connectEnabled = ServiceKind("connect-enabled")

    var isGateway: Bool {
        self == .meshGateway || self == .terminatingGateway || self == .ingressGateway || self == .apiGateway
    }

    var isProxy: Bool { self == .connectProxy || isGateway }

    /// The name in indexes and usage counts, which is `typical` for an ordinary service.
    var indexName: String { name.isEmpty ? "typical" : name }
}
