// SPDX-License-Identifier: MIT

/// A service instance with its node, as in `/v1/catalog/service/` (`consul agent/structs ServiceNode`).
struct ServiceNode: Filterable, JSONWritable, Sendable {
    /// The node's name as spelled when the service was registered.
    var nodeName: String
    var node: Node
    var service: NodeService

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("ID", node.id)
            json.member("Node", nodeName)
            json.member("Address", node.address)
            json.member("Datacenter", node.datacenter)
            json.member("TaggedAddresses", node.taggedAddresses)
            json.member("NodeMeta", node.meta)
            json.member("ServiceKind", service.kind.name)
            json.member("ServiceID", service.id)
            json.member("ServiceName", service.name)
            json.member("ServiceTags", service.tags ?? [])
            json.member("ServiceAddress", service.address)
            json.member("ServiceTaggedAddresses", unlessEmpty: service.taggedAddresses)
            json.member("ServiceWeights", service.weights ?? Weights())
            json.member("ServiceMeta", service.meta ?? [:])
            json.member("ServicePort", json.has(.namedPorts) ? service.defaultPort : service.port)

            if json.has(.namedPorts) {
                json.member("ServicePorts", service.ports)
            }

            json.member("ServiceSocketPath", service.socketPath)
            json.member("ServiceEnableTagOverride", service.enableTagOverride)
            json.member("ServiceProxy", service.proxy)
            json.member("ServiceConnect", service.connect)
            json.member("ServiceLocality", service.locality)
            json.member("PeerName", unlessEmpty: service.peerName)
            json.indexes(service.indexes)
        }
    }

    static let filterSchema = FilterSchema { name in
        guard let (isOfNode, name) = source(of: name) else { return nil }
        return isOfNode ? Node.filterSchema.member(name) : NodeService.filterSchema.member(name)
    }

    func filterValue(_ name: String) -> FilterValue? {
        switch name {
        case "Node": return .string(nodeName)
        case "ServiceWeights": return .record(service.weights ?? Weights())
        default: break
        }

        guard let (isOfNode, name) = Self.source(of: name) else { return nil }
        return isOfNode ? node.filterValue(name) : service.filterValue(name)
    }

    /// Returns the name of a field in the node or service that it comes from.
    private static func source(of name: String) -> (isOfNode: Bool, name: String)? {
        switch name {
        case "ID", "Node", "Address", "Datacenter", "TaggedAddresses": (true, name)
        case "NodeMeta": (true, "Meta")
        case "ServiceName": (false, "Service")
        case "PeerName": (false, name)
        case "ServiceService", "ServicePeerName": nil
        default: name.hasPrefix("Service") ? (false, String(name.dropFirst(7))) : nil
        }
    }
}

/// A service instance with its node and the checks that decide its health: the node's, then its own
/// (`/v1/health/service/`).
struct CheckServiceNode: PlainGoStruct, Sendable {
    var node = Node()
    var service = NodeService()
    var checks: [HealthCheck] = []

    static let shape = JSONStruct.plain("structs.CheckServiceNode")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Node", &node)
        field("Service", &service)
        field("Checks", &checks)
    }

    func write(to json: inout JSONWriter) {
        var service = service
        // The results of prepared queries don't show the default port, and their missing checks are null.
        if !json.writesNilAsNull, json.has(.namedPorts) {
            service.port = service.defaultPort
        }

        json.object { json in
            json.member("Node", node)
            json.key("Service")
            service.writeInPlace(to: &json)
            json.member("Checks", checks.isEmpty && json.writesNilAsNull ? nil : checks)
        }
    }
}

/// A service as its agent shows it (`consul api AgentService`). It differs from the catalog's view in small ways.
struct AgentServiceView: Filterable, JSONWritable, Sendable {
    private(set) var service: NodeService
    let datacenter: String
    /// A hash of the service's definition. Only the response for a single service has it.
    var contentHash = ""

    /// Creates the view. If the service has several ports, an agent shows the default one as its port.
    init(service: NodeService, datacenter: String) {
        self.service = service
        self.service.port = service.defaultPort
        self.datacenter = datacenter
    }

    /// The weights as shown in JSON, with defaults if the service has none.
    var shownWeights: Weights {
        guard let weights = service.weights else { return Weights() }
        return Weights(passing: max(1, weights.passing), warning: weights.warning)
    }

    /// Returns the view with its hash, which Consul shows when a client requests a single service.
    func hashed(_ release: ConsulRelease) -> AgentServiceView {
        var view = self
        view.contentHash = String(structureHash(release).value, radix: 16)
        return view
    }

    /// The hash of `api.AgentService` with an empty `ContentHash`. Datacenter and locality are not included.
    private func structureHash(_ release: ConsulRelease) -> StructureHash {
        var shown = service
        shown.weights = shownWeights
        shown.peerName = ""
        shown.indexes = RaftIndexes()

        // An agent doesn't show these fields of a proxy.
        shown.proxy.envoyExtensions = []
        for index in shown.proxy.upstreams.indices {
            shown.proxy.upstreams[index].centrallyConfigured = false
        }

        var fields = shown.hashedFields(release, except: "Locality", "Proxy", "Connect")
        fields.append(("ContentHash", .string("")))
        fields.append(("Proxy", service.kind.isProxy ? shown.proxy.structureHash(release) : .none))
        fields.append(("Connect", service.connect.native ? Self.native : .none))
        return .structure("AgentService", fields)
    }

    private static let native = StructureHash.structure(
        "AgentServiceConnect",
        [("Native", .bool(true)), ("SidecarService", .none)]
    )

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Kind", unlessEmpty: service.kind.name)
            json.member("ID", service.id)
            json.member("Service", service.name)
            json.member("Tags", service.tags ?? [])
            json.member("Meta", service.meta ?? [:])
            json.member("Port", service.port)
            json.member("Ports", unlessEmpty: service.ports ?? [])
            json.member("Address", service.address)
            json.member("SocketPath", unlessEmpty: service.socketPath)
            json.member("TaggedAddresses", unlessEmpty: service.taggedAddresses)
            json.member("Weights", shownWeights)
            json.member("EnableTagOverride", service.enableTagOverride)
            json.member("ContentHash", unlessEmpty: contentHash)

            if service.kind.isProxy {
                json.member("Proxy", unlessNil: AgentProxyView(proxy: service.proxy))
            }
            if service.connect.native {
                json.member("Connect", unlessNil: service.connect)
            }

            json.member("Datacenter", unlessEmpty: datacenter)
            if let locality = service.locality {
                json.object("Locality") { json in
                    json.member("Region", locality.region)
                    json.member("Zone", locality.zone)
                }
            }
        }
    }

    static let filterSchema = NodeService.filterSchema

    func filterValue(_ field: String) -> FilterValue? {
        switch field {
        case "Weights": .record(shownWeights)
        case "Proxy" where !service.kind.isProxy, "Connect" where !service.connect.native: nil
        case "PeerName": .string("")
        default: service.filterValue(field)
        }
    }
}
