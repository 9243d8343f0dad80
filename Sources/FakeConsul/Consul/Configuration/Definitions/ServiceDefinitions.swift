// SPDX-License-Identifier: MIT

extension Stanza {
    static let service: Stanza = Stanza {
        [
            .fields(
                of: NodeService.self,
                except: "service",
                "locality",
                "proxy",
                "connect",
                "peer_name",
                "create_index",
                "modify_index"
            ),
            .record("locality", Stanza { [.strings("region", "zone")] }).since(.serviceLocality),
            .strings("name", "token"),
            .record("check", .check),
            .records("checks", .check),
            .record("proxy", .proxy),
            .record("connect", .serviceConnect),
        ]
    }

    static let serviceConnect: Stanza = Stanza {
        [.bools("native"), .record("sidecar_service", .service)]
    }

    static let proxy = Stanza {
        [
            .fields(
                of: ConnectProxyConfig.self,
                except: "envoy_extensions",
                "upstreams",
                "expose",
                "access_logs",
                "local_service_ports"
            ),
            .records("upstreams", .upstream),
            .record("expose", .expose),
        ]
    }

    static let upstream = Stanza { [.fields(of: Upstream.self, except: "centrally_configured")] }

    static let expose = Stanza {
        [
            .bools("checks"),
            .ints("port"),
            .records(
                "paths",
                Stanza { [.ints("listener_port", "local_path_port"), .strings("path", "protocol")] }
            ),
        ]
    }

    static let check = Stanza {
        [
            .strings(
                "id",
                "name",
                "notes",
                "token",
                "status",
                "http",
                "method",
                "body",
                "tcp",
                "udp",
                "interval",
                "shell",
                "grpc"
            ),
            .one("service_id", .string, aliases: "serviceid"),
            .one("args", .strings, aliases: "scriptargs"),
            .one("header", .stringsMap),
            .one("docker_container_id", .string, aliases: "dockercontainerid"),
            .one("tls_skip_verify", .bool, aliases: "tlsskipverify"),
            .strings(
                "tls_server_name",
                "alias_node",
                "alias_service",
                "timeout",
                "ttl",
                "h2ping",
                "os_service"
            ),
            .bools("disable_redirects", "tcp_use_tls", "grpc_use_tls", "h2ping_use_tls"),
            .ints(
                "output_max_size",
                "success_before_passing",
                "failures_before_warning",
                "failures_before_critical"
            ),
            .one("deregister_critical_service_after", .string, aliases: "deregistercriticalserviceafter"),
        ]
    }
}

extension [ConfigurationField] {
    fileprivate static func fields<Value: GoStruct>(
        of type: Value.Type,
        except skipped: String...
    ) -> Self {
        guard case .record(let record) = type.goType else { return [] }
        return fields(of: record).filter { !skipped.contains($0.name) }
    }

    fileprivate static func fields(of record: GoRecord) -> Self {
        record.fields.compactMap { field in
            ConfigurationField.Kind(field.type).map {
                ConfigurationField(name: field.name.snakeCase, kind: $0, since: field.since)
            }
        }
    }
}

extension ConfigurationField.Kind {
    fileprivate init?(_ type: GoType) {
        switch type {
        case .text: self = .string
        case .bool: self = .bool
        case .int: self = .int
        case .any: self = .object
        case .list(.text): self = .strings
        case .map(.text): self = .stringMap
        case .list(.record(let record)): self = .records(Stanza { [.fields(of: record)] })
        case .map(.record(let record)): self = .recordMap(Stanza { [.fields(of: record)] })
        case .record(let record): self = .record(Stanza { [.fields(of: record)] })
        case .pointer(let type): self.init(type)
        default: return nil
        }
    }
}

extension ServiceDefinition {
    /// Reads a service from a configuration, which has keys in snake case.
    init(configured document: JSONValue) throws(JSONError) {
        self = try document.definition(Self.shape) { ServiceDefinition(&$0) }
    }
}

extension CheckDefinition {
    init(configured document: JSONValue) throws(JSONError) {
        self = try document.definition(Self.shape) { CheckDefinition(&$0) }
    }
}

extension JSONValue {
    fileprivate func definition<Value>(
        _ shape: JSONStruct,
        _ fields: (inout JSONObjectReader) -> Value
    ) throws(JSONError) -> Value {
        let document = withGoNames(isCheckOfService: false)
        return try JSONObjectReader.read(
            document,
            shape,
            rejectsUnknown: false,
            release: .newest
        ) { object in
            let value = fields(&object)
            for member in object.members {
                object.ignore(member.name)
            }
            return value
        }
    }

    /// Renames keys to the field names of the Go structs, up to case. Keys in free-form objects are left unchanged.
    private func withGoNames(isCheckOfService: Bool) -> JSONValue {
        switch self {
        case .array(let elements):
            return .array(elements.map { $0.withGoNames(isCheckOfService: isCheckOfService) })
        case .object(let members):
            return .object(
                members.map { member in
                    let freeNames = ["meta", "header", "config", "arguments", "tagged_addresses", "taggedaddresses"]
                    let isFree = freeNames.contains(member.name.lowercased())
                    let isCheck = ["check", "checks"].contains(member.name)
                    let isID = isCheckOfService && member.name == "id"
                    let name = isID ? "CheckID" : String(member.name.filter { $0 != "_" })
                    return (
                        name: name,
                        value: isFree ? member.value : member.value.withGoNames(isCheckOfService: isCheck)
                    )
                }
            )
        default:
            return self
        }
    }
}

/// Validates services and checks before they are registered (agent/config/builder.go).
struct DefinitionReader {
    let report: ConfigurationReport
    let release: ConsulRelease
    /// The errors that are reported only if the rest of the configuration is valid.
    private(set) var errors: [String] = []

    /// Validates a service. Returns it in the form of a registration, with keys in snake case.
    mutating func service(_ tree: ConfigurationTree) -> JSONValue {
        let name = tree.string("name") ?? ""
        var checkError: String?
        for check in tree.records("checks") + [tree.record("check")].compactMap({ $0 }) {
            guard let message = CheckType(check, report).validationError, checkError == nil else { continue }
            checkError =
                "service \(GoQuote.quote(name)): check \(GoQuote.quote(check.string("name") ?? "")): \(message)"
        }

        let serviceErrors = (try? ServiceDefinition(configured: tree.json))?.nodeService.validationErrors(release) ?? []
        if let checkError {
            errors.append(checkError)
        } else if !serviceErrors.isEmpty {
            errors.append("service \(GoQuote.quote(name)): \(GoMultiError.text(serviceErrors))")
        }

        for port in tree.records("ports").compactMap({ $0.string("name") })
        where !port.utf8.allSatisfy(\.isHostNameByte) {
            report.warn(
                "Service \(GoQuote.quote(name)) port name \(GoQuote.quote(port)) will not be discoverable via DNS due to "
                    + "invalid characters. Valid characters include all alpha-numerics and dashes."
            )
        }

        validate(tree, name)
        if let connect = tree.record("connect"), let sidecar = connect.record("sidecar_service") {
            validateSidecar(sidecar)
        }

        return tree.json
    }

    mutating func check(_ tree: ConfigurationTree) -> JSONValue {
        if let message = CheckType(tree, report).validationError {
            errors.append("check \(GoQuote.quote(tree.string("name") ?? "")): \(message)")
        }
        return tree.json
    }

    private func validate(_ tree: ConfigurationTree, _ name: String) {
        let kind = ServiceKind(tree.string("kind") ?? "")
        if let message = Metadata.validationError(ofService: StringMap(tree.stringMap("meta") ?? [:]), kind: kind) {
            report.fail("invalid meta for service \(name): \(message)")
        }
        if let message = weightsError(tree.table("weights")) {
            report.fail("Invalid weight definition for service \(name): \(message)")
        }
        if tree.has("port") || tree.has("address"), let path = tree.string("socket_path") {
            report.fail("service \(name) cannot have both socket path \(path) and address/port")
        }
        if let proxy = tree.record("proxy") {
            validateProxy(proxy)
        }
    }

    private func weightsError(_ weights: ConfigurationTree) -> String? {
        let passing = weights.int("passing") ?? 1
        let warning = weights.int("warning") ?? 1
        if passing < 1 {
            return "Passing must be greater than 0"
        }
        if warning < 0 {
            return "Warning must be greater or equal than 0"
        }

        return max(passing, warning) > 65535 ? "DNS Weight must be between 0 and 65535" : nil
    }

    private func validateProxy(_ proxy: ConfigurationTree) {
        for upstream in proxy.records("upstreams") {
            if let mode = upstream.string("local_bind_socket_mode"), UInt32(mode, radix: 8) == nil {
                report.fail("local_bind_socket_mode: invalid mode: \(mode)")
            }
            validateGatewayMode(upstream)
        }

        validateGatewayMode(proxy)
        if let mode = proxy.string("mode"), !["", "direct", "transparent"].contains(mode) {
            report.fail("Invalid Proxy Mode: \(GoQuote.quote(mode))")
        }
    }

    private func validateGatewayMode(_ tree: ConfigurationTree) {
        guard let mode = tree.table("mesh_gateway").string("mode"),
            !["", "none", "local", "remote"].contains(mode)
        else {
            return
        }
        report.fail("Invalid Mesh Gateway Mode: \(GoQuote.quote(mode))")
    }

    private func validateSidecar(_ sidecar: ConfigurationTree) {
        validate(sidecar, sidecar.string("name") ?? "")
        if !(sidecar.string("id") ?? "").isEmpty {
            report.fail("sidecar_service can't specify an ID")
        }
        if sidecar.table("connect").has("sidecar_service") {
            report.fail("sidecar_service can't have a nested sidecar_service")
        }
    }
}

extension CheckType: ConfigurationPart {
    static let keys: [ConfigurationKey<Self>] = [
        .duration("interval", \.probe.interval),
        .duration("timeout", \.probe.timeout),
        .duration("ttl", \.probe.ttl),
        .duration("deregister_critical_service_after", \.probe.deregisterCriticalServiceAfter),
        .strings("args", \.probe.scriptArguments),
        .string("http", \.probe.http),
        .string("tcp", \.probe.tcp),
        .string("udp", \.probe.udp),
        .string("grpc", \.probe.grpc),
        .string("h2ping", \.probe.h2Ping),
        .string("os_service", \.probe.osService),
        .string("alias_node", \.probe.aliasNode),
        .string("alias_service", \.probe.aliasService),
        .int("output_max_size", \.outputMaxSize),
        .int("failures_before_critical", \.failuresBeforeCritical),
    ]

    fileprivate init(_ tree: ConfigurationTree, _ report: ConfigurationReport) {
        StanzaReader(tree, prefix: "check[\(tree.string("id") ?? "")].", report: report).read(into: &self)
        failuresBeforeWarning = tree.int("failures_before_warning") ?? failuresBeforeCritical
    }
}
