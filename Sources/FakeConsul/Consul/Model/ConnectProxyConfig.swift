// SPDX-License-Identifier: MIT

/// The proxy settings of a `connect-proxy` or gateway service (`consul agent/structs ConnectProxyConfig`).
struct ConnectProxyConfig: PlainGoStruct, Equatable, Sendable {
    var envoyExtensions: [EnvoyExtension] = []
    var destinationServiceName = ""
    var destinationServiceID = ""
    var localServiceAddress = ""
    var localServicePort = 0
    /// Named ports of the service. Only the catalog accepts them; agents require Consul Enterprise.
    var localServicePorts: [ServicePort] = []
    var localServiceSocketPath = ""
    /// `transparent`, `direct` or empty.
    var mode = ""
    /// Opaque settings for the proxy: an object, or nil.
    var config: JSONValue?
    var upstreams: [Upstream] = []
    var meshGateway = MeshGatewayConfig()
    var expose = ExposeConfig()
    var transparentProxy = TransparentProxyConfig()
    var accessLogs = AccessLogsConfig()

    var meshGatewayMode: String {
        get { meshGateway.mode }
        set { meshGateway.mode = newValue }
    }

    static let shape = JSONStruct.aliased(
        "structs.ConnectProxyConfig",
        adding: [
            "DestinationServiceNameSnake string=destination_service_name",
            "DestinationServiceIDSnake string=destination_service_id",
            "LocalServiceAddressSnake string=local_service_address",
            "LocalServicePortsSnake structs.ServicePorts=local_service_ports @meshPorts",
            "LocalServicePortSnake int=local_service_port",
            "LocalServiceSocketPathSnake string=local_service_socket_path",
            "MeshGatewaySnake structs.MeshGatewayConfig=mesh_gateway",
            "TransparentProxySnake structs.TransparentProxyConfig=transparent_proxy",
            "AccessLogsSnake structs.AccessLogsConfig=access_logs",
        ]
    )

    static var clientName: String { "AgentServiceConnectProxyConfig" }

    /// Consul's encoder overrides the first two fields, so they come first in JSON.
    mutating func members(_ field: inout some FieldVisitor) {
        field("TransparentProxy", &transparentProxy, [.omitEmpty, .snakeCase])
        field("AccessLogs", &accessLogs, [.omitEmpty, .snakeCase])
        field("EnvoyExtensions", &envoyExtensions, .omitEmpty)
        field("DestinationServiceName", &destinationServiceName, [.omitEmpty, .snakeCase])
        field("DestinationServiceID", &destinationServiceID, [.omitEmpty, .snakeCase])
        field("LocalServiceAddress", &localServiceAddress, [.omitEmpty, .snakeCase])
        field("LocalServicePort", &localServicePort, [.omitEmpty, .snakeCase])

        if field.has(.meshPorts) {
            field(
                "LocalServicePorts",
                &localServicePorts,
                [.omitEmpty, .snakeCase, .unfiltered],
                type: "structs.ServicePorts"
            )
        }

        field("LocalServiceSocketPath", &localServiceSocketPath, [.omitEmpty, .snakeCase])
        field("Mode", &mode, type: "structs.ProxyMode")
        field("Config", &config, .omitEmpty)
        field("Upstreams", &upstreams, .omitEmpty, type: "structs.Upstreams")
        field("MeshGateway", &meshGateway, .snakeCase)
        field("Expose", &expose)
        field.zero("MutualTLSMode", String.self, [.notInJSON, .unfiltered])
    }

    mutating func fields(_ io: inout some BinaryFields) {
        // Few services are proxies, so an empty configuration is stored as a single byte.
        var isEmpty = self == ConnectProxyConfig()
        io(&isEmpty)
        if !isEmpty {
            members(&io)
        }
    }
}

struct MeshGatewayConfig: PlainGoStruct, Equatable, Sendable {
    /// `none`, `local`, `remote` or empty.
    var mode = ""

    static let shape = JSONStruct.plain("structs.MeshGatewayConfig")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Mode", &mode, .omitEmpty, type: "structs.MeshGatewayMode")
    }
}

struct TransparentProxyConfig: PlainGoStruct, Equatable, Sendable {
    var outboundListenerPort = 0
    var dialedDirectly = false

    // In Go, this struct and `AccessLogsConfig` are pointers that are nil if nothing is set.

    static let shape = JSONStruct.plain("structs.TransparentProxyConfig")
    var isOmitted: Bool { self == Self() }

    mutating func members(_ field: inout some FieldVisitor) {
        field("OutboundListenerPort", &outboundListenerPort, .omitEmpty)
        field("DialedDirectly", &dialedDirectly, .omitEmpty)
    }
}

struct AccessLogsConfig: PlainGoStruct, Equatable, Sendable {
    var enabled = false
    var disableListenerLogs = false
    /// `file`, `stderr`, `stdout` or empty.
    var type = ""
    var path = ""
    var jsonFormat = ""
    var textFormat = ""

    static let shape = JSONStruct.plain("structs.AccessLogsConfig")
    var isOmitted: Bool { self == Self() }

    mutating func members(_ field: inout some FieldVisitor) {
        field("Enabled", &enabled, .omitEmpty)
        field("DisableListenerLogs", &disableListenerLogs, .omitEmpty)
        field("Type", &type, .omitEmpty, type: "structs.LogSinkType")
        field("Path", &path, .omitEmpty)
        field("JSONFormat", &jsonFormat, .omitEmpty)
        field("TextFormat", &textFormat, .omitEmpty)
    }
}

struct EnvoyExtension: PlainGoStruct, Equatable, Sendable {
    var name = ""
    var required = false
    var arguments: JSONValue?
    var consulVersion = ""
    var envoyVersion = ""

    static let shape = JSONStruct.plain("structs.EnvoyExtension")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Name", &name)
        field("Required", &required)
        field("Arguments", &arguments)
        field("ConsulVersion", &consulVersion)
        field("EnvoyVersion", &envoyVersion)
    }
}

extension JSONWriter {
    /// Writes an opaque object, unless it is nil or empty.
    mutating func member(_ name: StaticString, unlessEmpty config: JSONValue?) {
        guard let config else { return }
        if case .object(let members) = config, members.isEmpty {
            return
        }
        member(name, config)
    }
}

/// The paths that a proxy exposes without mutual TLS (`consul agent/structs ExposeConfig`).
struct ExposeConfig: PlainGoStruct, Equatable, Sendable {
    /// True to expose the paths of all HTTP and gRPC checks of the service.
    var checks = false
    var paths: [ExposePath] = []

    static let shape = JSONStruct.plain("structs.ExposeConfig")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Checks", &checks, .omitEmpty)
        field("Paths", &paths, .omitEmpty)
    }
}

struct ExposePath: PlainGoStruct, Equatable, Sendable {
    var listenerPort = 0
    var path = ""
    var localPathPort = 0
    /// `http`, `http2` or empty.
    var `protocol` = ""
    /// True if the path comes from a check, not from the registration.
    var parsedFromCheck = false

    static let shape = JSONStruct.aliased(
        "structs.ExposePath",
        adding: [
            "ListenerPortSnake int=listener_port",
            "LocalPathPortSnake int=local_path_port",
            "ParsedFromCheckSnake bool=parsed_from_check",
        ]
    )

    mutating func members(_ field: inout some FieldVisitor) {
        field("ListenerPort", &listenerPort, [.omitEmpty, .snakeCase])
        field("Path", &path, .omitEmpty)
        field("LocalPathPort", &localPathPort, [.omitEmpty, .snakeCase])
        field("Protocol", &self.protocol, .omitEmpty)
        field("ParsedFromCheck", &parsedFromCheck, [.omitEmpty, .snakeCase])
    }
}

/// A destination that a proxy makes reachable for its service (`consul agent/structs Upstream`).
struct Upstream: PlainGoStruct, Equatable, Sendable {
    /// `service`, `prepared_query` or empty.
    var destinationType = ""
    var destinationNamespace = ""
    var destinationPartition = ""
    var destinationPeer = ""
    var destinationName = ""
    /// The name of a port of the destination. Only the catalog accepts it.
    var destinationPort = ""
    var datacenter = ""
    var localBindAddress = ""
    var localBindPort = 0
    var localBindSocketPath = ""
    var localBindSocketMode = ""
    /// Opaque settings for the proxy: an object, or nil.
    var config: JSONValue?
    var meshGateway = MeshGatewayConfig()
    /// True if the upstream comes from a configuration entry, not from the registration.
    var centrallyConfigured = false

    var meshGatewayMode: String {
        get { meshGateway.mode }
        set { meshGateway.mode = newValue }
    }

    /// The address that the proxy listens on for this upstream.
    var bindAddress: String {
        if localBindPort == 0 && localBindAddress.isEmpty && !localBindSocketPath.isEmpty {
            return localBindSocketPath
        }
        return (localBindAddress.isEmpty ? "127.0.0.1" : localBindAddress).withPort(localBindPort)
    }

    static let shape = JSONStruct.aliased(
        "structs.Upstream",
        adding: [
            "DestinationTypeSnake string=destination_type",
            "DestinationPartitionSnake string=destination_partition",
            "DestinationNamespaceSnake string=destination_namespace",
            "DestinationPeerSnake string=destination_peer",
            "DestinationNameSnake string=destination_name",
            "DestinationPortSnake string=destination_port @meshPorts",
            "LocalBindAddressSnake string=local_bind_address",
            "LocalBindPortSnake int=local_bind_port",
            "LocalBindSocketPathSnake string=local_bind_socket_path",
            "LocalBindSocketModeSnake string=local_bind_socket_mode",
            "MeshGatewaySnake structs.MeshGatewayConfig=mesh_gateway",
        ]
    )

    mutating func members(_ field: inout some FieldVisitor) {
        field("DestinationType", &destinationType, .snakeCase)
        field("DestinationNamespace", &destinationNamespace, [.omitEmpty, .snakeCase])
        field("DestinationPartition", &destinationPartition, [.omitEmpty, .snakeCase])
        field("DestinationPeer", &destinationPeer, [.omitEmpty, .snakeCase])
        field("DestinationName", &destinationName, .snakeCase)

        if field.has(.meshPorts) {
            field("DestinationPort", &destinationPort, [.omitEmpty, .snakeCase])
        }

        field("Datacenter", &datacenter)
        field("LocalBindAddress", &localBindAddress, [.omitEmpty, .snakeCase])
        field("LocalBindPort", &localBindPort, [.omitEmpty, .snakeCase])
        field("LocalBindSocketPath", &localBindSocketPath, [.omitEmpty, .snakeCase])
        field("LocalBindSocketMode", &localBindSocketMode, [.omitEmpty, .snakeCase])
        field("Config", &config, .omitEmpty)
        field("MeshGateway", &meshGateway, .snakeCase)
        field.zero("IngressHosts", [String].self, [.notInJSON, .unfiltered])
        field("CentrallyConfigured", &centrallyConfigured, [.omitEmpty, .unfiltered])
    }
}
