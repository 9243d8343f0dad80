// SPDX-License-Identifier: MIT

/// One check of a node, or of a service on it (`consul agent/structs HealthCheck`).
struct HealthCheck: PlainGoStruct, Sendable {
    var node = ""
    /// Unique on its node, ignoring case.
    var id = ""
    var name = ""
    var status = HealthStatus("")
    var notes = ""
    var output = ""
    /// Empty for a check of the whole node.
    var serviceID = ""
    /// Copied from the service.
    var serviceName = ""
    /// Copied from the service.
    var serviceTags: [String]?
    /// `http`, `ttl`, `tcp` and so on; empty if unknown.
    var type = ""
    var interval = ""
    var timeout = ""
    var exposedPort = 0
    @Boxed var definition = HealthCheckDefinition()
    /// The peering that the check was imported through; empty for local checks.
    var peerName = ""
    var indexes = RaftIndexes()

    /// The ID of the check that shows whether a node's agent is alive.
    static let serfHealthID = "serfHealth"
    /// The start of the ID of the check that an instance without checks gets when a test sets its health.
    static let simulatedPrefix: String = "simulated-health:"

    /// Compares the checks without their type, interval, timeout, exposed port, peer and indexes.
    func isSame(as other: HealthCheck) -> Bool {
        status == other.status && output.hasSameBytes(as: other.output) && node.isSameName(as: other.node)
            && id.hasSameBytes(as: other.id) && name.hasSameBytes(as: other.name) && notes.hasSameBytes(as: other.notes)
            && serviceID.hasSameBytes(as: other.serviceID) && serviceName.hasSameBytes(as: other.serviceName)
            && areSame(serviceTags, other.serviceTags) && definition == other.definition
    }

    static let shape = JSONStruct.plain("structs.HealthCheck")
    static let goType = fieldTypes

    mutating func members(_ field: inout some FieldVisitor) {
        field("Node", &node)
        field("CheckID", &id, type: "types.CheckID")
        field("Name", &name)
        field("Status", &status)
        field("Notes", &notes)
        field("Output", &output)
        field("ServiceID", &serviceID)
        field("ServiceName", &serviceName)
        field("ServiceTags", &serviceTags, .neverNull)
        field("Type", &type)
        field("Interval", &interval)
        field("Timeout", &timeout)
        field("ExposedPort", &exposedPort)
        field("PeerName", &peerName, [.omitEmpty, .derived])
        field("Definition", &definition, .unfiltered)
        field.indexes(&indexes)
    }

    /// Writes the fields by hand, because checks dominate health responses and a visitor takes a third longer.
    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Node", node)
            json.member("CheckID", id)
            json.member("Name", name)
            json.member("Status", status.name)
            json.member("Notes", notes)
            json.member("Output", output)
            json.member("ServiceID", serviceID)
            json.member("ServiceName", serviceName)
            json.member("ServiceTags", json.writesNilAsNull ? serviceTags : serviceTags ?? [])
            json.member("Type", type)
            json.member("Interval", interval)
            json.member("Timeout", timeout)
            json.member("ExposedPort", exposedPort)
            json.member("PeerName", unlessEmpty: peerName)
            json.member("Definition", definition)
            json.indexes(indexes)
        }
    }

    static let nodeMaintenanceID = "_node_maintenance"
    static let serviceMaintenancePrefix = "_service_maintenance:"

    var isMaintenance: Bool {
        id == Self.nodeMaintenanceID || id.hasPrefix(Self.serviceMaintenancePrefix)
    }
}

/// A check's definition as stored in the catalog (`consul agent/structs HealthCheckDefinition`).
struct HealthCheckDefinition: PlainGoStruct, Equatable, Sendable {
    var http = ""
    var tlsServerName = ""
    var tlsSkipsVerify = false
    var header = SortedMap<[String]>()
    var method = ""
    var body = ""
    var disablesRedirects = false
    var tcp = ""
    var tcpUsesTLS = false
    var udp = ""
    var h2Ping = ""
    var osService = ""
    var h2PingUsesTLS = false
    var interval = Duration.zero
    var outputMaxSize: UInt = 0
    var timeout = Duration.zero
    var deregisterCriticalServiceAfter = Duration.zero
    var scriptArguments: [String] = []
    var dockerContainerID = ""
    var shell = ""
    var grpc = ""
    var grpcUsesTLS = false
    var aliasNode = ""
    var aliasService = ""
    /// For `session` checks, the name of the sessions that the check tracks.
    var sessionName = ""
    var ttl = Duration.zero

    static let shape = JSONStruct.aliased(
        "structs.HealthCheckDefinition",
        adding: [
            "Interval interface {}",
            "Timeout interface {}",
            "DeregisterCriticalServiceAfter interface {}",
            "TTL interface {}",
        ],
        unknownFields: .ignored
    )

    /// Intervals, timeouts and sizes come first, as in Consul. Its encoder writes these durations as strings, but the
    /// TTL as a number.
    mutating func members(_ field: inout some FieldVisitor) {
        field("Interval", &interval, .omitEmpty)
        field("OutputMaxSize", &outputMaxSize, .omitEmpty)
        field("Timeout", &timeout, .omitEmpty)
        field("DeregisterCriticalServiceAfter", &deregisterCriticalServiceAfter, .omitEmpty)
        field("HTTP", &http, .omitEmpty)
        field("TLSServerName", &tlsServerName, .omitEmpty)
        field("TLSSkipVerify", &tlsSkipsVerify, .omitEmpty)
        field("Header", &header, .omitEmpty)
        field("Method", &method, .omitEmpty)
        field("Body", &body, .omitEmpty)
        field("DisableRedirects", &disablesRedirects, .omitEmpty)
        field("TCP", &tcp, .omitEmpty)
        field("TCPUseTLS", &tcpUsesTLS, .omitEmpty)
        field("UDP", &udp, .omitEmpty)
        field("H2PING", &h2Ping, .omitEmpty)
        field("OSService", &osService, .omitEmpty)
        field("H2PingUseTLS", &h2PingUsesTLS, .omitEmpty)
        field("ScriptArgs", &scriptArguments, .omitEmpty)
        field("DockerContainerID", &dockerContainerID, .omitEmpty)
        field("Shell", &shell, .omitEmpty)
        field("GRPC", &grpc, .omitEmpty)
        field("GRPCUseTLS", &grpcUsesTLS, .omitEmpty)
        field("AliasNode", &aliasNode, .omitEmpty)
        field("AliasService", &aliasService, .omitEmpty)

        if field.has(.checksFollowSessions) {
            field("SessionName", &sessionName, .omitEmpty)
        }

        field("TTL", &ttl, [.omitEmpty, .nanoseconds])
    }

    /// Nearly all checks in the catalog have an empty definition. This writes it without visiting each field.
    func write(to json: inout JSONWriter) {
        json.object { json in
            if self != Self.empty {
                visit(by: &json)
            }
        }
    }

    private static let empty = Self()

    /// The type of the check; empty if the definition is incomplete (`CheckType.Type`).
    var type: String {
        let repeats = interval > .zero
        if !grpc.isEmpty && repeats {
            return "grpc"
        }
        if !http.isEmpty && repeats {
            return "http"
        }
        if ttl > .zero {
            return "ttl"
        }
        if !tcp.isEmpty && repeats {
            return "tcp"
        }
        if !udp.isEmpty && repeats {
            return "udp"
        }
        if !aliasNode.isEmpty || !aliasService.isEmpty {
            return "alias"
        }
        if !scriptArguments.isEmpty {
            return !dockerContainerID.isEmpty && repeats ? "docker" : "script"
        }
        if !h2Ping.isEmpty && repeats {
            return "h2ping"
        }

        return !osService.isEmpty && repeats ? "os_service" : ""
    }
}

/// The status of a check. Not an enum, because the catalog accepts any string.
package struct HealthStatus: Hashable, Sendable {
    let name: String

    init(_ name: String) {
        self.name = name
    }

    package static let passing = HealthStatus("passing")
    static let warning = HealthStatus("warning")
    package static let critical = HealthStatus("critical")
    /// The aggregated status of a service in maintenance mode. Among checks, only the `overall-check` of an imported
    /// service can have it.
    static let maintenance = HealthStatus("maintenance")

    /// True if agents accept the status for a check (`ValidStatus`).
    var isValid: Bool { self == .passing || self == .warning || self == .critical }
}
