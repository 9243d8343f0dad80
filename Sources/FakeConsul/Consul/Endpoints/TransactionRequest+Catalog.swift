// SPDX-License-Identifier: MIT

/// Catalog operations, decoded like the types of Consul's client library. Some of their fields are discarded.
extension TransactionRequest {
    static func nodeOperation(
        _ object: inout JSONObjectReader,
        datacenter: String
    ) -> TransactionOperation {
        let verb = CatalogVerb(rawValue: object.string("Verb", type: "api.NodeOp"))
        let node = object.struct("Node", .plain("api.Node"), node)
        var result = node ?? Node(name: "")
        if result.datacenter.isEmpty {
            result.datacenter = datacenter
        }

        return .node(verb: verb, result)
    }

    private static func node(_ object: inout JSONObjectReader) -> Node {
        var node = Node()
        object.read(&node, except: "Locality", "CreateIndex")
        ignoreEnterprise(&object)
        ignoreLocality(&object)
        return node
    }

    // MARK: Services

    static func serviceOperation(_ object: inout JSONObjectReader) -> TransactionOperation {
        let verb = CatalogVerb(rawValue: object.string("Verb", type: "api.ServiceOp"))
        let node = object.string("Node")
        let service = object.struct("Service", .plain("api.AgentService"), service)
        return .service(verb: verb, service ?? emptyService, node: node)
    }

    /// The service that Consul uses if the client sends none.
    private static var emptyService: NodeService {
        var service = NodeService(id: "", name: "")
        service.weights = Weights(passing: 0, warning: 0)
        return service
    }

    private static func service(_ object: inout JSONObjectReader) -> NodeService {
        var service = emptyService
        service.kind = ServiceKind(object.string("Kind", type: "api.ServiceKind"))
        service.weights =
            object.struct("Weights", .plain("api.AgentWeights")) {
                Weights(passing: $0.int("Passing"), warning: $0.int("Warning"))
            } ?? service.weights

        service.proxy =
            object.struct(
                "Proxy",
                .plain("api.AgentServiceConnectProxyConfig"),
                proxy
            ) ?? service.proxy

        _ = object.string("ContentHash")
        _ = object.string("Datacenter")
        _ = object.string("SocketPath")
        _ = object.struct("Connect", .plain("api.AgentServiceConnect")) { connect in
            _ = connect.bool("Native")
            connect.ignore("SidecarService")
        }

        let addresses = object.entries("TaggedAddresses", "map[string]api.ServiceAddress") { object, value, position in
            object.decode(value, .plain("api.ServiceAddress"), field: "TaggedAddresses", at: position) {
                ServiceAddress(&$0)
            }
        }

        if object.has(.transactionFields) {
            service.taggedAddresses = addresses.map(SortedMap.init)
        }
        if object.has(.namedPorts) {
            ignorePorts("Ports", &object)
        }

        ignoreEnterprise(&object)
        ignoreLocality(&object)
        object.read(
            &service,
            except: "Kind",
            "SocketPath",
            "Weights",
            "Locality",
            "Proxy",
            "Connect",
            "TaggedAddresses",
            "CreateIndex"
        )

        return service
    }

    private static func proxy(_ object: inout JSONObjectReader) -> ConnectProxyConfig {
        var proxy = ConnectProxyConfig()
        proxy.destinationServiceName = object.string("DestinationServiceName")
        proxy.destinationServiceID = object.string("DestinationServiceID")
        proxy.localServiceAddress = object.string("LocalServiceAddress")
        proxy.localServicePort = object.int("LocalServicePort")

        if object.has(.meshPorts) {
            ignorePorts("LocalServicePorts", &object)
        }

        proxy.localServiceSocketPath = object.string("LocalServiceSocketPath")
        proxy.meshGatewayMode =
            object.struct("MeshGateway", .plain("api.MeshGatewayConfig")) {
                $0.string("Mode", type: "api.MeshGatewayMode")
            } ?? ""

        proxy.transparentProxy =
            object.struct("TransparentProxy", .plain("api.TransparentProxyConfig")) { object in
                TransparentProxyConfig(
                    outboundListenerPort: object.int("OutboundListenerPort"),
                    dialedDirectly: object.bool("DialedDirectly")
                )
            } ?? proxy.transparentProxy

        _ = object.interfaceMap("Config")
        _ = object.structs(
            "Upstreams",
            type: "[]api.Upstream",
            of: .plain("api.Upstream", unknownFields: .ignored)
        ) { _ in }

        object.ignore("EnvoyExtensions", "Mode", "Expose", "AccessLogs")
        return proxy
    }

    // MARK: Checks

    static func checkOperation(_ object: inout JSONObjectReader) -> TransactionOperation {
        let verb = CatalogVerb(rawValue: object.string("Verb", type: "api.CheckOp"))
        let check = object.struct("Check", .plain("api.HealthCheck"), check)
        return .check(verb: verb, check ?? HealthCheck(node: "", id: ""))
    }

    private static func check(_ object: inout JSONObjectReader) -> HealthCheck {
        var check = HealthCheck(node: "", id: object.string("CheckID"))
        object.read(&check, except: "CheckID", "Interval", "Timeout", "Definition", "CreateIndex")
        check.definition = object.struct("Definition", definitionShape, definition) ?? check.definition

        if !object.has(.transactionFields) {
            check.type = ""
        }

        ignoreEnterprise(&object)
        return check
    }

    private static let definitionShape = JSONStruct.aliased(
        "api.HealthCheckDefinition",
        adding: [
            "IntervalDuration interface {}",
            "TimeoutDuration interface {}",
            "DeregisterCriticalServiceAfterDuration interface {}",
        ],
        unknownFields: .ignored
    )

    private static func definition(_ object: inout JSONObjectReader) -> HealthCheckDefinition {
        var definition = HealthCheckDefinition()
        object.read(
            &definition,
            except: "Interval",
            "OutputMaxSize",
            "Timeout",
            "DeregisterCriticalServiceAfter",
            "DisableRedirects",
            "UDP",
            "H2PING",
            "H2PingUseTLS",
            "ScriptArgs",
            "DockerContainerID",
            "Shell",
            "AliasNode",
            "AliasService",
            "SessionName",
            "TTL"
        )

        _ = object.string("UDP")
        definition.interval = duration(&object, "Interval")
        definition.timeout = duration(&object, "Timeout")
        definition.deregisterCriticalServiceAfter = duration(&object, "DeregisterCriticalServiceAfter")
        return definition
    }

    /// The field with the suffix `Duration` takes precedence, even if its value has the wrong type.
    private static func duration(_ object: inout JSONObjectReader, _ name: String) -> Duration {
        let readable = object.readableDuration(name)
        let exact = name + "Duration"
        let isExact = object.has(exact) && !object.hasNull(exact)
        return object.duration(exact) ?? (isExact ? nil : readable) ?? .zero
    }

    // MARK: Shared fields

    /// Reads and discards the Enterprise fields, and `CreateIndex`, which transactions ignore.
    private static func ignoreEnterprise(_ object: inout JSONObjectReader) {
        _ = object.uint64("CreateIndex")
        for name in ["Namespace", "Partition", "PeerName"] {
            _ = object.string(name)
        }
    }

    private static func ignorePorts(_ name: String, _ object: inout JSONObjectReader) {
        _ = object.structs(name, type: "api.ServicePorts", of: .plain("api.ServicePort")) { ServicePort(&$0) }
    }

    private static func ignoreLocality(_ object: inout JSONObjectReader) {
        _ = object.struct("Locality", .plain("api.Locality")) { object in
            _ = object.string("Region")
            _ = object.string("Zone")
        }
    }
}
