// SPDX-License-Identifier: MIT

/// Fills the unset fields of an instance's registration with settings from configuration entries (`consul
/// agent/configentry MergeServiceConfig`).
extension NodeService {
    /// True for sidecar proxies and gateways. Configuration entries do not apply to other instances.
    var takesCentralConfig: Bool { isSidecarProxy || kind.isGateway }

    func merged(with config: ServiceConfig) throws(FormatError) -> NodeService {
        var service = self
        if let defaults = config.proxyConfig {
            service.proxy.config = service.proxy.config.filled(from: defaults)
        }

        service.proxy.expose.fill(from: config.expose)
        service.proxy.accessLogs.fill(from: config.accessLogs)
        service.proxy.envoyExtensions = config.envoyExtensions

        if service.proxy.meshGatewayMode.isEmpty {
            service.proxy.meshGatewayMode = config.meshGatewayMode
        }
        if service.proxy.mode.isEmpty {
            service.proxy.mode = config.mode
        }

        service.proxy.transparentProxy.fill(from: config.transparentProxy)
        try service.proxy.fillUpstreams(from: config)
        return service
    }

    /// Returns the service as servers receive it from its agent. The agent holds some upstream settings from
    /// configuration entries as structs, so they are sent with all their fields.
    func transmitted(_ release: ConsulRelease) -> NodeService {
        var service = self
        for index in proxy.upstreams.indices {
            var settings = SortedMap(proxy.upstreams[index].config)
            for (name, schema) in [
                ("limits", "UpstreamLimits"),
                ("passive_health_check", "PassiveHealthCheck"),
            ] {
                if let known = settings[name] {
                    settings[name] = ConfigSchema[schema].completed(known, release)
                }
            }

            if !settings.isEmpty {
                service.proxy.upstreams[index].config = settings.document
            }
        }

        return service
    }
}

extension ConfigSchema {
    /// Returns the document with the schema's missing fields added, or unchanged if it has unknown fields.
    fileprivate func completed(_ document: JSONValue, _ release: ConsulRelease) -> JSONValue {
        let fields = fields.filter { release.has(since: $0.since) }
        let given = SortedMap(document)
        guard given.pairs.allSatisfy({ pair in fields.contains { $0.name == pair.key } }) else {
            return document
        }

        return .canonicalObject(
            fields.map {
                ($0.name, given[$0.name] ?? ($0.type.isPointer ? .null : .number("0")))
            }
        )
    }
}

extension ConnectProxyConfig {
    fileprivate mutating func fillUpstreams(from config: ServiceConfig) throws(FormatError) {
        var modes: [ServiceConfig.UpstreamName: String] = [:]
        for (name, settings) in config.upstreams {
            do {
                let parsed = try ConfigRecord(upstreamSettings: settings.document)
                modes[name] = parsed.record("MeshGateway")?.text("Mode") ?? ""
            } catch {
                throw FormatError("failed to parse upstream config map for \(name.text): \(error.message)")
            }
        }

        var local: Set<ServiceConfig.UpstreamName> = []
        for index in upstreams.indices where upstreams[index].targetsService {
            let name = upstreams[index].upstreamName
            local.insert(name)
            guard let found = config.upstreams.first(where: { $0.name == name }) else { continue }
            upstreams[index].fill(from: found.config, meshGatewayMode: modes[name] ?? "")
        }

        guard mode == "transparent" else { return }

        for (name, settings) in config.upstreams where !local.contains(name) {
            upstreams.append(
                Upstream(
                    destinationNamespace: "default",
                    destinationPartition: "default",
                    destinationPeer: name.peer,
                    destinationName: name.name,
                    config: settings.document,
                    meshGateway: MeshGatewayConfig(mode: modes[name] ?? ""),
                    centrallyConfigured: true
                )
            )
        }
    }
}

extension Upstream {
    fileprivate mutating func fill(from settings: SortedMap<JSONValue>, meshGatewayMode mode: String) {
        if meshGatewayMode.isEmpty {
            meshGatewayMode = mode
        }

        let own = config?["protocol"]
        var members = SortedMap(config.filled(from: settings))

        // The protocol of a peer's service comes from the peer, not from local entries.
        if !destinationPeer.isEmpty {
            members["protocol"] = own
        }

        members["mesh_gateway"] = nil
        config = members.document
    }
}

extension ExposeConfig {
    mutating func fill(from other: ExposeConfig) {
        if !checks {
            checks = other.checks
        }
        if paths.isEmpty {
            paths = other.paths
        }
    }
}

extension TransparentProxyConfig {
    mutating func fill(from other: TransparentProxyConfig) {
        if outboundListenerPort == 0 {
            outboundListenerPort = other.outboundListenerPort
        }
        if !dialedDirectly {
            dialedDirectly = other.dialedDirectly
        }
    }
}

extension AccessLogsConfig {
    mutating func fill(from other: AccessLogsConfig) {
        if !enabled {
            enabled = other.enabled
        }
        if !disableListenerLogs {
            disableListenerLogs = other.disableListenerLogs
        }

        for field in [\Self.type, \Self.path, \Self.jsonFormat, \Self.textFormat] where self[keyPath: field].isEmpty {
            self[keyPath: field] = other[keyPath: field]
        }
    }
}

extension SortedMap<JSONValue> {
    /// The members of an object; empty for other values.
    init(_ document: JSONValue?) {
        self.init((document?.members ?? []).map { (key: $0.name, value: $0.value) })
    }

    var document: JSONValue { .object(pairs.map { (name: $0.key, value: $0.value) }) }
}

extension JSONValue {
    /// True for values that mergo treats as missing.
    fileprivate var isZeroValue: Bool {
        switch self {
        case .null: true
        case .bool(let flag): !flag
        case .number(let text): Double(text) == 0
        case .string(let text): text.isEmpty
        case .array(let elements): elements.isEmpty
        case .object(let members): members.isEmpty
        }
    }
}

extension Optional<JSONValue> {
    /// Returns the document with missing values filled in from the defaults, recursively (`mergo.Merge`).
    fileprivate func filled(from defaults: SortedMap<JSONValue>) -> JSONValue {
        var map = SortedMap(self)
        for (key, value) in defaults.pairs {
            guard let own = map[key], !own.isZeroValue else {
                map[key] = value
                continue
            }

            if case .object = own, case .object = value {
                map[key] = Optional(own).filled(from: SortedMap(value))
            }
        }

        return map.document
    }
}
