// SPDX-License-Identifier: MIT

extension Stanza {
    /// An entry of `simulation.agent_settings`: the settings of some servers or client agents.
    static let agentSettings = Stanza { [Stanza.root.fields.filter { $0.name != "simulation" }] }
}

extension ClusterShape {
    /// Derives the size of a site. An entry without `server` applies to client agents, but adds none.
    init(agentSettings agents: [ConfigurationTree]) {
        let servers = agents.filter { $0.bool("server") == true }
        datacenters = servers.map(\.datacenter).unique.map { name in
            let expected = servers.filter { $0.datacenter == name }.map(\.expectedServers)
            // If servers join a first one, their files don't say how many they are.
            let count = expected.contains(0) && expected.allSatisfy { $0 <= 1 } ? 3 : expected.max() ?? 0
            let clients = agents.count { $0.datacenter == name && $0.bool("server") == false }
            return Datacenter(name: name, servers: max(count, expected.count), clients: clients)
        }
    }
}

extension ConfigurationTree {
    /// Fills in the size of the cluster from `simulation.agent_settings`, or else from `simulation.default_servers`.
    mutating func completeSize() {
        let simulation = table("simulation")
        guard !simulation.has("datacenters"), (simulation.string("from") ?? "").isEmpty else { return }

        var site = ClusterShape(agentSettings: simulation.records("agent_settings")).datacenters
        let fallback = simulation.int("default_servers")
        // Sites often pass `-bootstrap-expect` as a flag.
        let expected = site.isEmpty || expectedServers == 0 ? nil : expectedServers
        guard let servers = simulation.int("servers") ?? expected ?? site.first?.servers ?? fallback else { return }

        let minClients = fallback != nil && servers > 1 ? 1 : 0
        let clients = simulation.int("clients") ?? max(site.first?.clients ?? 0, minClients)
        guard site.count > 1 else {
            set(["simulation", "servers"], to: .int(servers))
            set(["simulation", "clients"], to: .int(clients))
            return
        }

        site[0] = ClusterShape.Datacenter(name: site[0].name, servers: servers, clients: clients)
        remove("simulation.servers")
        remove("simulation.clients")
        let sizes = site.map { "\($0.name)=\($0.servers)+\($0.clients)" }
        set(["simulation", "datacenters"], to: .string(sizes.joined(separator: ",")))
    }

    /// Lets an agent use the management token for its own requests, unless it has other tokens for them.
    mutating func fillAgentTokens(with token: Value) {
        for name in ["agent", "config_file_service_registration", "dns", "replication"] {
            fill(["acl", "tokens", name], with: token)
        }
    }
}

extension AgentConfiguration {
    /// True if the simulation was built from the files of production agents.
    package var isSite: Bool { simulation.sharedSettings != nil }

    /// False for agents that keep their data in memory.
    var usesDataDirectory: Bool { !isDevMode && !isSite }

    /// Loads each entry of `simulation.agent_settings`, overridden by the other settings.
    ///
    /// - Parameter build: completes the given defaults with the settings of one agent.
    /// - Returns: the configuration of the first server, which contains the others.
    static func loadRoles(
        _ shared: ConfigurationTree,
        copy: DatacenterCopy?,
        build: (AgentConfiguration, ConfigurationTree, ClusterShape?) throws(FormatError) -> AgentConfiguration
    ) throws(FormatError) -> AgentConfiguration {
        let entries = shared.table("simulation").records("agent_settings")
        let isValid = entries.first?.bool("server") == true && entries.last?.bool("server") != true
        try reject(
            if: !isValid || entries.count > 2 * Site.maxFiles,
            "simulation.agent_settings must list servers and then client agents, at most \(2 * Site.maxFiles) in all"
        )

        var sized = shared
        sized.completeSize()
        if !sized.table("simulation").has("datacenters") {
            sized["datacenter"] = sized["datacenter"] ?? entries[0]["datacenter"]
        }

        let shape = copy == nil ? try ClusterShape.read(sized) : copy?.shape
        let names = shape?.datacenters.map(\.name) ?? []
        var defaults = AgentConfiguration()
        defaults.addresses.bind = .loopbackV4
        defaults.simulation.sharedSettings = shared

        var roles: [AgentConfiguration] = []
        var serviceCounts: [(services: Int, checks: Int)] = []
        for var entry in entries {
            entry.gatherDefinitions()
            if copy != nil {
                // The agents of a copy have those of their source.
                ["services", "checks", "node_meta", "datacenter"].forEach { entry.remove($0) }
            }
            // Without its primary, a datacenter would have no ACLs and no CA.
            for key in ["datacenter", "primary_datacenter"] {
                guard let name = entry.string(key), !name.isEmpty, !names.contains(name.lowercased()) else { continue }
                entry[key] = names.first.map { .string($0) }
            }

            let settings = settings(of: entry, under: sized, isCopy: copy != nil)
            var complete = settings
            settings.value(at: ["acl", "tokens", "initial_management"]).map { complete.fillAgentTokens(with: $0) }

            var role = try build(defaults, complete, shape)
            role.settings = settings
            role.productionWatchCount = entry.objects("watches").count
            roles.append(role)
            serviceCounts.append((entry.records("services").count, entry.records("checks").count))
        }

        var first = roles.first { $0.server.isEnabled && $0.identity.datacenter == names.first } ?? roles[0]
        for index in roles.indices {
            // The shared services and checks belong to the first agent.
            roles[index].services = Array(roles[index].services.prefix(serviceCounts[index].services))
            roles[index].nodeChecks = Array(roles[index].nodeChecks.prefix(serviceCounts[index].checks))
        }

        first.simulation.roles = roles
        return first
    }

    private static func settings(
        of entry: ConfigurationTree,
        under shared: ConfigurationTree,
        isCopy: Bool
    ) -> ConfigurationTree {
        var entry = entry
        // A copy must not accept the secret of its source's management token.
        let hidesToken = isCopy && shared.table("simulation").bool("keep_tokens") != true
        let configured = shared.table("acl").table("tokens").string("initial_management")
        if let token = configured ?? (hidesToken ? shared.salt.managementToken : nil) {
            for name in ["initial_management", "default"] where entry.table("acl").table("tokens").has(name) {
                entry.set(["acl", "tokens", name], to: .string(token))
            }
        }

        var settings = ConfigurationTree(merging: [entry, shared])
        settings["server"] = .bool(entry.bool("server") == true)
        settings["data_dir"] = nil
        // `ClusterPlan` derives these from the size of the cluster.
        settings["bootstrap"] = nil
        settings["bootstrap_expect"] = nil
        return settings
    }

    /// Returns the configuration for an agent of a site, or else nil. With more agents than entries, those repeat.
    ///
    /// - Parameter position: the agent's position among the servers or the client agents of its datacenter.
    func role(isServer: Bool, in datacenter: String, position: Int) -> AgentConfiguration? {
        let all = simulation.roles.indices.filter { simulation.roles[$0].server.isEnabled == isServer }
        let local = all.filter { simulation.roles[$0].identity.datacenter == datacenter }
        guard let index = local.isEmpty ? all.first : local[position % local.count] else { return nil }

        var role = simulation.roles[index]
        if role.simulation.release != simulation.release {
            role.run(as: simulation.release)
        }

        role.shareSimulation(of: self)
        role.isObserved = isObserved
        role.tls.certificateExpiry = tls.certificateExpiry
        return role
    }
}
