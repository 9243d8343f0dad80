// SPDX-License-Identifier: MIT

/// A service registration for an agent, from the API or a configuration file
/// (`consul agent/structs ServiceDefinition`).
struct ServiceDefinition: Sendable {
    /// The instance. Its ID is empty if none was given.
    var service = NodeService(id: "", name: "")
    /// `Check`, unless it is empty, and then `Checks`.
    var checks: [CheckType] = []
    var token = ""
    /// The sidecar proxy to register with the service: none or one. An array, because a struct cannot contain itself.
    var sidecar: [ServiceDefinition] = []

    /// The instance as the agent registers it, with an ID and default destination types.
    var nodeService: NodeService {
        var service = service
        if service.id.isEmpty {
            service.id = service.name
        }

        for index in service.proxy.upstreams.indices where service.proxy.upstreams[index].destinationType.isEmpty {
            service.proxy.upstreams[index].destinationType = "service"
        }

        return service
    }

    /// Consul's error for the first invalid check, or nil.
    var checksError: String? { checks.lazy.compactMap(\.validationError).first }

    var hasValidStatuses: Bool {
        checks.allSatisfy { $0.status.isEmpty || HealthStatus($0.status).isValid }
    }
}

extension ServiceDefinition {
    /// Returns the sidecar's registration with everything that it inherits from its service, or nil if there is no
    /// sidecar (`consul agent/sidecar_service.go`).
    ///
    /// - Throws: a bad request error with Consul's `Invalid SidecarService: ` message.
    func sidecarRegistration(
        token: String,
        _ release: ConsulRelease
    ) throws(ConsulError) -> ServiceDefinition? {
        guard let definition = sidecar.first else { return nil }

        var parent = nodeService
        if release.has(.meshPorts) {
            parent.port = parent.defaultPort
        }

        var service = definition.nodeService
        service.id = parent.id + "-sidecar-proxy"

        if service.meta != nil,
            let message = Metadata.validationError(ofService: service.meta, kind: service.kind)
        {
            throw .badRequest("Invalid SidecarService: \(message)")
        }

        if service.meta?.isEmpty ?? true, !(parent.meta?.isEmpty ?? true) {
            service.meta = parent.meta
        }
        if service.tags?.isEmpty ?? true, !(parent.tags?.isEmpty ?? true) {
            service.tags = parent.tags
        }

        service.locality = service.locality ?? parent.locality
        if service.kind == .typical {
            service.kind = .connectProxy
        }
        if service.name.isEmpty {
            service.name = parent.name + "-sidecar-proxy"
        }
        if service.address.isEmpty {
            service.address = parent.address
        }

        Self.complete(&service.proxy, for: parent)
        service.connect.sidecarService = nil
        return ServiceDefinition(
            service: service,
            checks: definition.checks,
            token: definition.token.isEmpty ? token : definition.token
        )
    }

    private static func complete(_ proxy: inout ConnectProxyConfig, for parent: NodeService) {
        if proxy.destinationServiceName.isEmpty {
            proxy.destinationServiceName = parent.name
        }
        if proxy.destinationServiceID.isEmpty {
            proxy.destinationServiceID = parent.id
        }

        guard proxy.localServiceSocketPath.isEmpty else { return }

        if !parent.socketPath.isEmpty && (proxy.localServiceAddress.isEmpty || proxy.localServicePort < 1) {
            proxy.localServiceSocketPath = parent.socketPath
            return
        }

        if proxy.localServiceAddress.isEmpty {
            proxy.localServiceAddress = "127.0.0.1"
        }
        if proxy.localServicePort < 1 {
            proxy.localServicePort = parent.port
        }
    }

    static let shape = JSONStruct.aliased(
        "structs.ServiceDefinition",
        adding: [
            "EnableTagOverrideSnake bool=enable_tag_override",
            "TaggedAddressesSnake map[string]structs.ServiceAddress=tagged_addresses",
        ]
    )

    init(_ object: inout JSONObjectReader) {
        service.name = object.string("Name")
        service.taggedAddresses = Self.taggedAddresses(&object)
        service.enableTagOverride = object.bool("EnableTagOverride", or: "enable_tag_override")
        decodeChecks(&object)
        token = object.string("Token")
        decodeConnect(&object)
        object.read(
            &service,
            except: "Service",
            "TaggedAddresses",
            "EnableTagOverride",
            "Connect",
            "CreateIndex",
            "ModifyIndex"
        )
    }

    /// Reads `Check` and `Checks`. An empty `Check` is ignored.
    private mutating func decodeChecks(_ object: inout JSONObjectReader) {
        let single = object.struct("Check", CheckType.shape) { CheckType(&$0) }
        let several = object.structs("Checks", type: "structs.CheckTypes", of: CheckType.shape) { CheckType(&$0) }
        if let single, single != CheckType() {
            checks.append(single)
        }
        checks += several ?? []
    }

    private mutating func decodeConnect(_ object: inout JSONObjectReader) {
        let connect = object.struct("Connect", ServiceConnect.shape) { connect in
            let raw = Self.rawSidecar(connect)
            let isNative = connect.bool("Native")
            let sidecar = connect.struct("SidecarService", Self.shape) { ServiceDefinition(&$0) }
            let snake = connect.struct("sidecar_service", Self.shape) { ServiceDefinition(&$0) }
            return (part: ServiceConnect(native: isNative, sidecarService: raw), sidecar: sidecar ?? snake)
        }

        guard let connect else { return }

        service.connect = connect.part
        if let definition = connect.sidecar {
            sidecar = [definition]
        }
    }

    /// Returns the sidecar's JSON as sent. The catalog's validation needs it.
    private static func rawSidecar(_ connect: JSONObjectReader) -> JSONValue? {
        for name in ["SidecarService", "sidecar_service"] {
            let last = connect.members.last { $0.name.matchesGoField(name) && $0.value != .null }
            if let last {
                return last.value
            }
        }

        return nil
    }

    private static func taggedAddresses(_ object: inout JSONObjectReader) -> SortedMap<ServiceAddress>? {
        let addresses = SortedMap<ServiceAddress>.read("TaggedAddresses", from: &object)
        let snake = SortedMap<ServiceAddress>.read("tagged_addresses", from: &object)
        let chosen = addresses?.isEmpty ?? true ? snake : addresses
        return chosen.flatMap { $0.isEmpty ? nil : $0 }
    }
}
