// SPDX-License-Identifier: MIT

/// The data of the first datacenter as the files of a seed folder. Consul's API lacks some of it, such as the
/// definitions of checks.
struct SeedExport {
    private let cluster: Cluster
    private let agents: [Agent]
    private let state: StateSnapshot
    /// The data that can't be saved, such as `2 sessions`.
    private var omitted: [String] = []

    /// The settings that decide how the data loads and reads.
    private static let savedSettings: Set = [
        "acl", "alt_domain", "dns_config", "domain", "enable_local_script_checks", "enable_script_checks", "limits",
        "node_meta",
    ]

    static func document(of cluster: Cluster) throws(FakeConsulError) -> JSONMembers {
        let datacenter = cluster.agents.first?.identity.datacenter ?? ""
        guard let server = cluster.runningLeader(of: datacenter)?.server, !server.isReplaying else {
            throw FakeConsulError("\(datacenter) has no leader with all its data")
        }

        var export = SeedExport(cluster, datacenter, server.store.tables)
        let files = export.files()
        return ["consul_version": server.store.release.description, "files": files, "omitted": export.omitted]
    }

    private init(_ cluster: Cluster, _ datacenter: String, _ state: StateSnapshot) {
        self.cluster = cluster
        self.state = state
        agents = cluster.agents.filter { $0.identity.datacenter == datacenter }
    }

    private mutating func files() -> JSONMembers {
        let acl = state.acl
        let tokens = acl.tokens.all.filter { $0.expirationTime == nil && $0.authMethod.isEmpty }
        let policies = acl.policies.all.filter { ACLPolicy.builtinName($0.id) == nil }
        let pairs = state.kv.pairs.map(\.value).filter { KVKey($0.key.text) == $0.key && !$0.key.hasPrefix("/") }
        let (services, checks) = definitions()

        omit(state.kv.pairs.count - pairs.count, "key", " whose name `kv import` can't read")
        omit(acl.tokens.count - tokens.count, "token", " with an expiration time or from a login")
        omit(acl.authMethods.count, "auth method")
        omit(acl.bindingRules.count, "binding rule")
        let intentions = state.configEntries.all.flatMap { body($0).list("Sources") }
        omit(intentions.count { !$0.text("LegacyID").isEmpty }, "legacy intention ID", ", with metadata")
        omit(state.sessions.count, "session")
        omit(state.peerings.all.count, "peering")
        omit(cluster.instances.all.count, "simulated instance")
        omit(Set(cluster.agents.map(\.identity.datacenter)).count - 1, "other datacenter")
        if state.preparedQueries.count > 0 {
            omitted.append(counted(state.preparedQueries.count, "prepared query", plural: "prepared queries"))
        }

        return [
            "agent.json": settings,
            "kv.json": pairs.map(\.exported),
            "services.json": services,
            "checks.json": checks,
            "nodes.json": externalNodes,
            "config-entries.json": state.configEntries.all.filter { $0.kind != .boundAPIGateway }.map(configEntry),
            "policies.json": policies.map { body($0) },
            "roles.json": acl.roles.all.map { body(acl.named($0)) },
            "tokens.json": tokens.map { body(acl.named($0)) },
        ]
    }

    private mutating func omit(_ count: Int, _ noun: String, _ detail: String = "") {
        if count > 0 {
            omitted.append(counted(count, noun) + detail)
        }
    }

    /// Returns a record as a client would write it.
    private func body(_ value: some JSONWritable) -> JSONValue {
        var json = JSONWriter(agents[0].identity.release)
        value.write(to: &json)
        return (JSONValue.reading(json.bytes) ?? .null).without(["Hash", "CreateIndex", "ModifyIndex"])
    }

    private var settings: JSONValue {
        let identity = agents[0].identity
        let configuration = agents[0].configuration
        var tree = ConfigurationTree()
        for key in Self.savedSettings {
            tree[key] = configuration.settings[key]
        }

        tree["datacenter"] = .string(identity.datacenter)
        if cluster.agents.count == 1 {
            tree["node_name"] = .string(identity.nodeName)
            tree["node_id"] = .string(identity.nodeID)
        }
        if !configuration.simulation.defaultACLPolicy.isEmpty {
            tree.set(["simulation", "acl"], to: .string(configuration.simulation.defaultACLPolicy))
        }
        return tree.json
    }

    /// Leaves out the fields that only Consul may set.
    private func configEntry(_ entry: ConfigEntry) -> JSONValue {
        let derived = ["Precedence", "LegacyID", "LegacyMeta", "LegacyCreateTime", "LegacyUpdateTime"]
        return .object(
            body(entry).without(["Status"]).members.map { name, value in
                (name, name == "Sources" ? .array(value.elements.map { $0.without(derived) }) : value)
            }
        )
    }

    private var externalNodes: [JSONValue] {
        let catalog = state.catalog
        let members = Set(agents.map { $0.identity.nodeName.lowercased() })
        var bodies: [JSONValue] = []
        for node in catalog.nodes.map(\.value.value) where !members.contains(node.name.lowercased()) {
            let fields = body(node).without(["Datacenter"]).renaming("Meta", to: "NodeMeta")
            let services: [NodeService?] = [nil] + catalog.services(onNode: node.name).map(\.value.service)
            for service in services {
                let checks = catalog.checks(ofService: service?.id ?? "", onNode: node.name).map { body($0.value) }
                if service != nil || services.count == 1 || !checks.isEmpty {
                    bodies.append(fields.adding(["Service": service.map { body($0) }, "Checks": checks]).compacted)
                }
            }
        }
        return bodies
    }

    // MARK: Services and checks of agents

    private mutating func definitions() -> (services: [JSONValue], checks: [JSONValue]) {
        let instances = Set(cluster.instances.all.map { "\($0.agent) \($0.serviceID)" })
        var services: [JSONValue] = []
        var checks: [JSONValue] = []
        for agent in agents {
            let local = agent.local
            for service in local.state.allServices where !instances.contains("\(agent.number) \(service.id)") {
                guard local.state.services[service.id]?.isSidecar != true else { continue }

                // Only a sidecar inside its service's definition is deregistered with that service.
                var fields = definition(of: service, at: local)
                let sidecarID = service.id + "-sidecar-proxy"
                if let sidecar = local.state.service(sidecarID), local.state.services[sidecarID]?.isSidecar == true {
                    let nested: JSONMembers = ["SidecarService": definition(of: sidecar, at: local).without(["ID"])]
                    let connect = (fields["Connect"] ?? .null).adding(nested)
                    fields = fields.without(["Connect"]).adding(["Connect": connect])
                }
                services.append(fields)
            }
            for check in local.state.allChecks where check.serviceID.isEmpty {
                guard let fields = definition(of: check, at: local)?.renaming("CheckID", to: "ID") else { continue }
                checks.append(fields.adding(["Token": local.state.checks[check.id]?.token]).compacted)
            }
        }

        omit(agents.flatMap(\.local.state.allChecks).count(where: \.isMaintenance), "maintenance mode")
        omit(agents.count { cluster.links[$0.machine] == .dead }, "stopped agent", ", whose services may be missing")
        return (distinct(services, "service"), distinct(checks, "check"))
    }

    /// One agent will have all definitions, so their IDs must differ.
    private mutating func distinct(_ all: [JSONValue], _ noun: String) -> [JSONValue] {
        var seen: Set<String> = []
        let kept = all.filter { seen.insert($0.text("ID")).inserted }
        omit(all.count - kept.count, noun, " with an ID that another agent also uses")
        return kept
    }

    private func definition(of registered: NodeService, at local: LocalAgent) -> JSONValue {
        var service = local.centralConfigWatches[registered.id]?.service ?? registered
        // The agent adds these again, also after the user has edited the port.
        let own = ServiceAddress(address: service.address, port: service.defaultPort)
        for name in ["lan_ipv4", "wan_ipv4", "lan_ipv6", "wan_ipv6"] where service.taggedAddresses?[name] == own {
            service.taggedAddresses?[name] = nil
        }

        var fields = body(service).renaming("Service", to: "Name")
        fields = fields.without(service.proxy == ConnectProxyConfig() ? ["Proxy"] : [])
        fields = fields.without(service.connect.native ? [] : ["Connect"])
        let checks = local.state.checks(ofService: service.id).compactMap { definition(of: $0, at: local) }
        return fields.adding(["Checks": checks, "Token": local.state.services[service.id]?.token]).compacted
    }

    private func definition(of check: HealthCheck, at local: LocalAgent) -> JSONValue? {
        guard var type = local.runners[check.id]?.type else { return nil }

        type.checkID = check.id
        type.name = check.name
        type.notes = check.notes
        type.status = check.status.name
        let durations = ["Interval", "Timeout", "TTL", "DeregisterCriticalServiceAfter"]
        return .object(
            body(type).compacted.members.compactMap { name, value in
                if durations.contains(name), let nanoseconds = Int64(value.text) {
                    return (name, Duration.nanoseconds(nanoseconds).document)
                }
                let isUnused = value == .object([]) || name == "H2PingUseTLS" && type.h2Ping.isEmpty
                return isUnused ? nil : (name, value)
            }
        )
    }
}

extension JSONValue {
    fileprivate func without(_ names: [String]) -> JSONValue {
        .object(members.filter { !names.contains($0.name) })
    }

    fileprivate func renaming(_ old: String, to new: String) -> JSONValue {
        .object(members.map { ($0.name == old ? new : $0.name, $0.value) })
    }

    fileprivate func adding(_ more: JSONMembers) -> JSONValue {
        .object(members + more.document.members)
    }

    /// The object without the members that have their default values. `H2PingUseTLS` is true by default.
    fileprivate var compacted: JSONValue {
        let defaults: [JSONValue] = [.null, .bool(false), .number("0"), .string(""), .array([])]
        return .object(members.filter { !defaults.contains($0.value) || $0.name == "H2PingUseTLS" })
    }
}
