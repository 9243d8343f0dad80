// SPDX-License-Identifier: MIT

/// The settings from configuration entries for the proxies of a service (`consul agent/structs ServiceConfigResponse`).
struct ServiceConfig: Equatable, Sendable {
    /// The name of an upstream service, local or at a peer.
    struct UpstreamName: Hashable, Sendable {
        var peer = ""
        let name: String

        /// The wildcard, for all upstreams that have no settings of their own.
        static let all = UpstreamName(name: "*")

        var text: String { "\(name):\(peer)" }
    }

    /// A service, and the settings of its proxy that affect the result.
    struct Query: Hashable, Sendable {
        let service: String
        var mode = ""
        var meshGatewayMode = ""
        var upstreams: [UpstreamName] = []

        /// Uses the service behind a sidecar proxy instead of the proxy (`MergeNodeServiceWithCentralConfig`).
        init(for instance: NodeService) {
            let isSidecar = instance.isSidecarProxy
            let proxy = instance.proxy
            service = isSidecar ? proxy.destinationServiceName : instance.name
            mode = proxy.mode
            meshGatewayMode = proxy.meshGatewayMode

            if isSidecar {
                upstreams = proxy.upstreams.filter(\.targetsService).map(\.upstreamName)
            }
        }
    }

    /// The settings of the proxy itself; nil if no entry has any.
    var proxyConfig: SortedMap<JSONValue>?
    var upstreams: [(name: UpstreamName, config: SortedMap<JSONValue>)] = []
    var meshGatewayMode = ""
    var mode = ""
    var expose = ExposeConfig()
    var transparentProxy = TransparentProxyConfig()
    var accessLogs = AccessLogsConfig()
    var envoyExtensions: [EnvoyExtension] = []

    static func == (a: Self, b: Self) -> Bool {
        a.proxyConfig == b.proxyConfig && a.meshGatewayMode == b.meshGatewayMode && a.mode == b.mode
            && a.expose == b.expose && a.transparentProxy == b.transparentProxy && a.accessLogs == b.accessLogs
            && a.envoyExtensions == b.envoyExtensions
            && a.upstreams.elementsEqual(b.upstreams) { $0.name == $1.name && $0.config == $1.config }
    }
}

extension Upstream {
    var targetsService: Bool { destinationType.isEmpty || destinationType == "service" }

    var upstreamName: ServiceConfig.UpstreamName { .init(peer: destinationPeer, name: destinationName) }
}

/// Computes a service's configuration from its entries (`consul agent/configentry ComputeResolvedServiceConfig`).
extension ServiceConfig {
    /// - Parameter defaults: the `service-defaults` of the service and of its upstreams, by name.
    init(
        _ query: Query,
        proxyDefaults: ConfigEntry?,
        defaults: [String: ConfigEntry]
    ) throws(FormatError) {
        var resolution = Resolution(query: query, defaults: defaults)
        if let proxyDefaults {
            try resolution.apply(proxyDefaults: proxyDefaults.body)
        }
        if let own = resolution.own {
            resolution.apply(serviceDefaults: own)
        }
        if !query.upstreams.isEmpty || query.mode == "transparent" || resolution.config.mode == "transparent" {
            resolution.resolveUpstreams()
        }

        self = resolution.config
    }

    private struct Resolution {
        let query: Query
        let defaults: [String: ConfigEntry]
        var config = ServiceConfig()
        var wildcard = SortedMap<JSONValue>()
        var globalProtocol = ""

        var own: ConfigRecord? { defaults[query.service]?.body }

        mutating func apply(proxyDefaults body: ConfigRecord) throws(FormatError) {
            let settings = body.opaque("Config") ?? .null
            if case .object = settings {
                config.proxyConfig = SortedMap(settings)
            }

            config.mode = body.text("Mode")
            config.meshGatewayMode = body.record("MeshGateway")?.text("Mode") ?? ""
            config.transparentProxy = TransparentProxyConfig(configured: body.record("TransparentProxy"))
            config.expose = ExposeConfig(configured: body.record("Expose"))
            config.accessLogs = AccessLogsConfig(configured: body.record("AccessLogs"))
            config.envoyExtensions = body.records("EnvoyExtensions").map(EnvoyExtension.init)
            wildcard["mesh_gateway"] = config.proxyConfig?["mesh_gateway"]

            if !config.meshGatewayMode.isEmpty {
                wildcard.setMeshGateway(config.meshGatewayMode)
            }

            do {
                globalProtocol = try ConfigRecord(upstreamSettings: settings).text("Protocol").lowercased()
            } catch {
                throw FormatError("failed to parse upstream config map for proxy-defaults: \(error.message)")
            }
        }

        mutating func apply(serviceDefaults body: ConfigRecord) {
            let general = config
            config.expose = ExposeConfig(configured: body.record("Expose"))
            config.expose.fill(from: general.expose)
            config.transparentProxy = TransparentProxyConfig(configured: body.record("TransparentProxy"))
            config.transparentProxy.fill(from: general.transparentProxy)
            let gateway = body.record("MeshGateway")?.text("Mode") ?? ""

            if !gateway.isEmpty {
                config.meshGatewayMode = gateway
                wildcard.setMeshGateway(gateway)
            }

            if body.has("Mode") {
                config.mode = body.text("Mode")
            }

            applySettings(body)
            config.envoyExtensions += body.records("EnvoyExtensions").map(EnvoyExtension.init)
        }

        private mutating func applySettings(_ body: ConfigRecord) {
            var settings = config.proxyConfig ?? SortedMap()
            for (field, name) in [
                ("Protocol", "protocol"),
                ("BalanceInboundConnections", "balance_inbound_connections"),
            ] where body.has(field) {
                settings[name] = .string(body.text(field))
            }

            for (field, name) in [
                ("MaxInboundConnections", "max_inbound_connections"),
                ("LocalConnectTimeoutMs", "local_connect_timeout_ms"),
                ("LocalRequestTimeoutMs", "local_request_timeout_ms"),
            ] where body.int(field) > 0 {
                settings[name] = .number(String(body.int(field)))
            }

            if let size = body.optionalInt("MaxRequestHeadersKB") {
                settings["max_request_headers_kb"] = .number(String(size))
            }
            if !settings.isEmpty {
                config.proxyConfig = settings
            }
        }

        // MARK: Upstreams

        mutating func resolveUpstreams() {
            let central = own?.record("UpstreamConfig")
            let overrides = (central?.records("Overrides") ?? []).filter { $0.has("Name") }
            var general = central?.record("Defaults")
            if var defaults = general {
                if defaults.record("MeshGateway")?.has("Mode") != true {
                    defaults.changeRecord("MeshGateway") { $0.set("Mode", config.meshGatewayMode) }
                }
                general = defaults
                wildcard.merge(upstream: defaults)
            }

            if !query.meshGatewayMode.isEmpty {
                wildcard.setMeshGateway(query.meshGatewayMode)
            }
            if !wildcard.isEmpty || general != nil {
                config.upstreams.append((.all, wildcard))
            }

            let named = overrides.map { UpstreamName(peer: $0.text("Peer"), name: $0.text("Name")) }
            for name in Set(query.upstreams + named).sorted(by: Self.precedes) {
                let override = named.lastIndex(of: name).map { overrides[$0] }
                let settings = resolved(name, general: general, override: override)
                if settings.isEmpty {
                    continue
                }

                // A proxy that the agent has already configured can have an upstream named `*`.
                config.upstreams.removeAll { $0.name == name }
                config.upstreams.append((name, settings))
            }
        }

        private static func precedes(_ a: UpstreamName, _ b: UpstreamName) -> Bool {
            a.name == b.name ? a.peer.precedesInBytes(b.peer) : a.name.precedesInBytes(b.name)
        }

        /// Returns the settings of an upstream. More specific entries override general ones.
        private func resolved(
            _ name: UpstreamName,
            general: ConfigRecord?,
            override: ConfigRecord?
        ) -> SortedMap<JSONValue> {
            var settings = SortedMap<JSONValue>()
            if !globalProtocol.isEmpty {
                settings["protocol"] = .string(globalProtocol)
            }

            for (key, value) in wildcard.pairs {
                settings[key] = value
            }

            if let upstream = defaults[name.name]?.body, upstream.has("Protocol") {
                settings["protocol"] = .string(upstream.text("Protocol"))
            }
            if !config.meshGatewayMode.isEmpty {
                settings.setMeshGateway(config.meshGatewayMode)
            }
            if let general {
                settings.merge(upstream: general)
            }
            if !query.meshGatewayMode.isEmpty {
                settings.setMeshGateway(query.meshGatewayMode)
            }
            if let override {
                settings.merge(upstream: override)
            }

            return settings
        }
    }
}

extension SortedMap<JSONValue> {
    fileprivate mutating func setMeshGateway(_ mode: String) {
        self["mesh_gateway"] = .object([(name: "Mode", value: .string(mode))])
    }

    /// `UpstreamConfig.MergeInto`.
    fileprivate mutating func merge(upstream: ConfigRecord) {
        for (field, name) in [
            ("EnvoyListenerJSON", "envoy_listener_json"),
            ("EnvoyClusterJSON", "envoy_cluster_json"),
            ("Protocol", "protocol"),
            ("BalanceOutboundConnections", "balance_outbound_connections"),
        ] where upstream.has(field) {
            self[name] = .string(upstream.text(field))
        }

        if upstream.has("ConnectTimeoutMs") {
            self["connect_timeout_ms"] = .number(String(upstream.int("ConnectTimeoutMs")))
        }
        if let mode = upstream.record("MeshGateway")?.text("Mode"), !mode.isEmpty {
            setMeshGateway(mode)
        }

        for (field, name) in [("Limits", "limits"), ("PassiveHealthCheck", "passive_health_check")] {
            if let record = upstream.record(field) {
                self[name] = record.document
            }
        }
    }
}

extension ConfigRecord {
    /// Reads the upstream settings in the opaque configuration of a proxy or an upstream
    /// (`ParseUpstreamConfigNoDefaults`).
    init(upstreamSettings settings: JSONValue) throws(FormatError) {
        self = try LooseObjectReader.read(
            settings,
            LooseObjectReader.fields(of: ConfigSchema["UpstreamConfig"])
        ).value
    }

    var document: JSONValue {
        var json = JSONWriter(.newest)
        write(to: &json)
        return JSONValue.reading(json.bytes) ?? .null
    }
}

// MARK: Parts of a proxy's configuration

extension GoStruct {
    /// Decodes the struct from its counterpart in a configuration entry. If the record is nil, all fields are zero.
    fileprivate init(configured record: ConfigRecord?) {
        let document = record?.document ?? .null
        self = (try? JSONObjectReader.read(document, Self.shape, rejectsUnknown: false) { Self(&$0) }) ?? Self()
    }
}

extension EnvoyExtension {
    /// Reads an extension without its version constraints, which proxies do not get.
    init(_ record: ConfigRecord) {
        name = record.text("Name")
        required = record.flag("Required")
        arguments = record.opaque("Arguments")
    }
}
