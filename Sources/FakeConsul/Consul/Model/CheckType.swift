// SPDX-License-Identifier: MIT

/// The definition of a check: what the agent probes, how often, and how results change the status
/// (`consul agent/structs/check_type.go`).
@dynamicMemberLookup struct CheckType: Equatable, Sendable {
    var checkID = ""
    var name = ""
    /// The initial status; empty for critical.
    var status = ""
    var notes = ""
    /// The probe target and timing. `type.http` is short for `type.probe.http`.
    @Boxed var probe = HealthCheckDefinition()
    var successBeforePassing = 0
    var failuresBeforeWarning = 0
    var failuresBeforeCritical = 0
    /// The maximum number of output bytes to keep; zero for the agent's limit.
    var outputMaxSize = 0

    subscript<Value>(dynamicMember field: WritableKeyPath<HealthCheckDefinition, Value>) -> Value {
        get { probe[keyPath: field] }
        set { probe[keyPath: field] = newValue }
    }

    enum Kind: Sendable {
        case ttl, http, tcp, udp, grpc, docker, osService, script, h2Ping, alias
    }

    private var isAlias: Bool { !probe.aliasNode.isEmpty || !probe.aliasService.isEmpty }
    var isScript: Bool { !probe.scriptArguments.isEmpty }

    /// True if the agent has to probe something, which requires an interval.
    private var isProbed: Bool {
        isScript
            || ![
                probe.http, probe.tcp, probe.udp, probe.grpc, probe.h2Ping, probe.osService,
            ].allSatisfy(\.isEmpty)
    }

    /// The kind of check that Consul runs, or nil if the definition is incomplete. If it specifies several kinds,
    /// Consul's order of precedence applies. The check's `Type` field uses a different order.
    var kind: Kind? {
        if probe.ttl > .zero {
            return .ttl
        }

        if probe.interval > .zero {
            if !probe.http.isEmpty {
                return .http
            }
            if !probe.tcp.isEmpty {
                return .tcp
            }
            if !probe.udp.isEmpty {
                return .udp
            }
            if !probe.grpc.isEmpty {
                return .grpc
            }
            if isScript && !probe.dockerContainerID.isEmpty {
                return .docker
            }
            if !probe.osService.isEmpty {
                return .osService
            }
            if isScript {
                return .script
            }
            if !probe.h2Ping.isEmpty {
                return .h2Ping
            }
        }

        return isAlias ? .alias : nil
    }

    /// Consul's error for an invalid definition, without the prefix `Invalid check: `. Nil if the definition is valid.
    var validationError: String? {
        if probe.interval > .zero && probe.ttl > .zero {
            return "Interval and TTL cannot both be specified"
        }
        if isProbed && probe.interval <= .zero {
            return "Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or OSService checks"
        }
        if isProbed && isAlias {
            return "Interval cannot be set for Alias checks"
        }
        if isAlias && probe.ttl > .zero {
            return "TTL must be not be set for Alias checks"
        }
        if !isProbed && !isAlias && probe.ttl <= .zero {
            return "TTL must be > 0 for TTL checks"
        }
        if outputMaxSize < 0 {
            return "MaxOutputMaxSize must be positive"
        }
        if failuresBeforeWarning > failuresBeforeCritical {
            return "FailuresBeforeWarning can't be higher than FailuresBeforeCritical"
        }

        return nil
    }
}

/// The JSON of a check in service definitions and in Consul's data directory.
extension CheckType: GoStruct {
    static let shape = JSONStruct.aliased(
        "structs.CheckType",
        adding: addedFields + [
            "H2PingUseTLSSnake bool=h2ping_use_tls",
            "ServiceID string=ServiceID",
            "ServiceIDSnake string=service_id",
        ]
    )

    /// The fields that the anonymous structs for checks have in common.
    static let addedFields = [
        "Interval interface {}",
        "Timeout interface {}",
        "TTL interface {}",
        "DeregisterCriticalServiceAfter interface {}",
        "Args []string=args",
        "ScriptArgsSnake []string=script_args",
        "DeregisterCriticalServiceAfterSnake interface {}=deregister_critical_service_after",
        "DockerContainerIDSnake string=docker_container_id",
        "TLSServerNameSnake string=tls_server_name",
        "TLSSkipVerifySnake bool=tls_skip_verify",
        "TCPUseTLSSnake bool=tcp_use_tls",
        "GRPCUseTLSSnake bool=grpc_use_tls",
    ]

    mutating func members(_ field: inout some FieldVisitor) {
        field("CheckID", &checkID, type: "types.CheckID")
        field("Name", &name)
        field("Status", &status)
        field("Notes", &notes)
        field("ScriptArgs", &probe.scriptArguments)
        field("HTTP", &probe.http)
        field("H2PING", &probe.h2Ping)
        field("H2PingUseTLS", &probe.h2PingUsesTLS)
        field("Header", &probe.header)
        field("Method", &probe.method)
        field("Body", &probe.body)
        field("DisableRedirects", &probe.disablesRedirects)
        field("TCP", &probe.tcp)
        field("TCPUseTLS", &probe.tcpUsesTLS, .snakeCase)
        field("UDP", &probe.udp)
        field("Interval", &probe.interval, .nanoseconds)
        field("AliasNode", &probe.aliasNode)
        field("AliasService", &probe.aliasService)
        field("DockerContainerID", &probe.dockerContainerID, .snakeCase)
        field("Shell", &probe.shell)
        field("GRPC", &probe.grpc)
        field("GRPCUseTLS", &probe.grpcUsesTLS, .snakeCase)
        field("OSService", &probe.osService)
        field("TLSServerName", &probe.tlsServerName, .snakeCase)
        field("TLSSkipVerify", &probe.tlsSkipsVerify, .snakeCase)
        field("Timeout", &probe.timeout, .nanoseconds)
        field("TTL", &probe.ttl, .nanoseconds)
        field("SuccessBeforePassing", &successBeforePassing)
        field("FailuresBeforeWarning", &failuresBeforeWarning)
        field("FailuresBeforeCritical", &failuresBeforeCritical)
        field(
            "DeregisterCriticalServiceAfter",
            &probe.deregisterCriticalServiceAfter,
            [.nanoseconds, .snakeCase]
        )

        field("OutputMaxSize", &outputMaxSize)
    }

    /// Reads a check of a service definition (`consul agent/structs CheckType.UnmarshalJSON`).
    init(_ object: inout JSONObjectReader) {
        checkID = object.string("CheckID", type: "types.CheckID")
        name = object.string("Name")
        status = object.string("Status")
        notes = object.string("Notes")
        decodeShared(&object)
        object.ignore("ProxyHTTP", "ProxyGRPC", "ServiceID", "service_id")
    }

    mutating func decodeShared(_ object: inout JSONObjectReader) {
        probe.scriptArguments = object.strings("ScriptArgs", or: "args", "script_args") ?? []
        decodeHTTP2Ping(&object)
        object.read(
            &self,
            except: "CheckID",
            "Name",
            "Status",
            "Notes",
            "ScriptArgs",
            "H2PING",
            "H2PingUseTLS"
        )
    }

    /// Reads the HTTP/2 ping. With a target, TLS is on unless a field turns it off. Without a target, it is off unless
    /// a field turns it on.
    private mutating func decodeHTTP2Ping(_ object: inout JSONObjectReader) {
        probe.h2Ping = object.string("H2PING")
        let first = object.optionalBool("H2PingUseTLS")
        let second = object.optionalBool("h2ping_use_tls")
        if probe.h2Ping.isEmpty {
            probe.h2PingUsesTLS = second == true ? true : first ?? false
        } else {
            probe.h2PingUsesTLS = second == false ? false : first ?? true
        }
    }
}

/// A check that is registered on its own, not as part of a service (`consul agent/structs CheckDefinition`).
struct CheckDefinition: Equatable, Sendable {
    /// The definition in the form of a service's check.
    var type = CheckType()
    /// The service that the check belongs to; empty for a check of the node.
    var serviceID = ""
    var token = ""

    /// Returns the check in its initial state. Without a configured status, it is critical.
    func healthCheck(onNode node: String) -> HealthCheck {
        var check = HealthCheck(node: node, id: type.checkID.isEmpty ? type.name : type.checkID)
        check.name = type.name
        check.status = type.status.isEmpty ? .critical : HealthStatus(type.status)
        check.notes = type.notes
        check.serviceID = serviceID
        check.interval = GoDuration.format(type.interval)
        check.timeout = GoDuration.format(type.timeout)
        return check
    }
}

extension CheckDefinition {
    static let shape = JSONStruct.aliased(
        "structs.CheckDefinition",
        adding: CheckType.addedFields + [
            "ServiceIDSnake string=service_id",
            "H2PingUseTLSSnake bool=h2ping_use_tls",
            "DisableRedirectsSnake bool=disable_redirects",
        ]
    )

    init(_ object: inout JSONObjectReader) {
        type.checkID = object.string("ID", type: "types.CheckID")
        type.name = object.string("Name")
        type.notes = object.string("Notes")
        serviceID = object.string("ServiceID", or: "service_id")
        token = object.string("Token")
        type.status = object.string("Status")
        type.decodeShared(&object)

        if object.bool("disable_redirects") {
            type.disablesRedirects = true
        }
    }
}
