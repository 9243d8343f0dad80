// SPDX-License-Identifier: MIT

/// The configuration files of production agents, translated into the settings of a simulation.
///
/// The result is an ordinary configuration with `simulation.agent_settings`, so scenarios and recordings can store it.
package struct Site: Sendable {
    /// One line that says which files each role gets, and which settings were replaced.
    package let summary: String
    /// The settings of the first server before any were replaced.
    package let originalServer: JSONValue
    /// The datacenters that the files describe, with the primary first.
    package let datacenters: [(name: String, servers: Int, clients: Int)]
    /// The settings that replace the files.
    let source: ConfigurationSource

    static let maxFiles = 500

    /// The settings that make no sense for the other role, which gets a copy of the rest if it has no files.
    private static let roleKeys = [
        "server", "bootstrap", "bootstrap_expect", "leave_on_terminate", "skip_leave_on_interrupt", "rpc",
        "advertise_reconnect_timeout", "limits.rpc_rate", "limits.rpc_max_burst", "services", "checks", "node_meta",
        "watches",
    ]

    /// - Parameter base: the settings of a scenario or of the Swift options, which the files override.
    fileprivate init(_ files: [SiteFile], over base: ConfigurationTree, salt: SecretSalt) throws(FormatError) {
        try reject(if: files.count > Self.maxFiles, "a cluster can have at most \(Self.maxFiles) configuration files")

        // A scenario's steps need its own tokens, and its services belong to the first agent.
        var base = base
        var shared = base.extract("simulation", "acl", "primary_datacenter", "services", "checks", "watches")
        var files = SiteFile.assigningRoles(files)
        for index in files.indices {
            shared.merge(files[index].settings.extract("simulation"))
        }

        let roles = try Roles(files)
        var agents = roles.servers + roles.clients
        var machine = MachineSettings()
        for index in agents.indices {
            machine.replace(in: &agents[index])
        }

        machine.replaceSecrets(in: &agents, salt: salt)
        datacenters = ClusterShape(agentSettings: agents).datacenters.map { ($0.name, $0.servers, $0.clients) }
        if let primary = agents[0].string("primary_datacenter"),
            !["", datacenters[0].name].contains(primary.lowercased())
        {
            machine.replaced.append("primary_datacenter")
        }

        shared.set(
            ["simulation", "agent_settings"],
            to: .records(agents.map { ConfigurationTree(merging: [base, $0]) })
        )
        let name = abbreviated(files, to: 3, name: \.path)
        source = ConfigurationSource(name: name, format: .json, text: shared.json.json)
        originalServer = roles.servers[0].json

        let replaced = machine.replaced.isEmpty ? "none" : machine.replaced.unique.joined(separator: ", ")
        summary = "\(roles.summary). Replaced machine-specific settings: \(replaced)."
    }

    /// The merged files of each agent. There is at least one entry for each role.
    private struct Roles {
        var servers: [ConfigurationTree]
        var clients: [ConfigurationTree]
        let summary: String

        init(_ files: [SiteFile]) throws(FormatError) {
            let serverFiles = SiteFile.agents(.server, in: files)
            var clientFiles = SiteFile.agents(.client, in: files)
            let shared = files.filter { $0.role == nil }
            if clientFiles.isEmpty, serverFiles.isEmpty {
                clientFiles = [shared]
            }

            servers = try serverFiles.map { (files) throws(FormatError) in try Self.merge(files, isServer: true) }
            clients = try clientFiles.map { (files) throws(FormatError) in try Self.merge(files, isServer: false) }

            // These entries have no `server`, so they add no agents to the cluster.
            if clients.isEmpty, shared.contains(where: { $0.settings.has("data_dir") }) {
                clientFiles = [serverFiles[0].filter { $0.role == nil }]
                clients = [ConfigurationTree(merging: clientFiles[0].map(\.settings))]
            } else if clients.isEmpty {
                clients = [Self.otherRole(of: servers[0])]
            }

            if servers.isEmpty {
                for client in clients where !servers.contains(where: { $0.datacenter == client.datacenter }) {
                    servers.append(Self.otherRole(of: client))
                    servers[servers.count - 1]["server"] = .bool(true)
                }
            }

            let names = [serverFiles, clientFiles].map { abbreviated($0.joined().map(\.path).unique, to: 5) { $0 } }
            summary =
                zip(["servers", "client agents"], names)
                .compactMap { $1.isEmpty ? nil : "\($0) use \($1)" }
                .joined(separator: "; ") + (names.contains("") ? ", and other agents the same settings" : "")
            try completeDatacenters()
        }

        private static func merge(_ files: [SiteFile], isServer: Bool) throws(FormatError) -> ConfigurationTree {
            var settings = ConfigurationTree(merging: files.map(\.settings))
            settings["server"] = .bool(isServer)

            var mode = AgentConfiguration.ServerMode(isEnabled: isServer)
            let expected = settings.int("bootstrap_expect") ?? 0
            mode.bootstrap = settings.bool("bootstrap") == true || expected == 1
            mode.bootstrapExpect = expected == 1 ? 0 : expected
            try attempt(mode.check(isDevMode: false), failure: abbreviated(files, to: 3, name: \.path))
            return settings
        }

        private static func otherRole(of settings: ConfigurationTree) -> ConfigurationTree {
            var settings = settings
            Site.roleKeys.forEach { settings.remove($0) }
            return settings
        }

        /// Adds what an agent must have in common with its servers. Sites often set it with flags or `auto_config`.
        private mutating func completeDatacenters() throws(FormatError) {
            let primary = servers.compactMap { $0.string("primary_datacenter")?.lowercased() }.first
            servers = servers.filter { $0.datacenter == primary } + servers.filter { $0.datacenter != primary }
            let first = (servers + clients).compactMap { $0["datacenter"] }.first
            for index in servers.indices {
                servers[index]["datacenter"] = servers[index]["datacenter"] ?? first
            }

            for index in clients.indices {
                clients[index]["datacenter"] = clients[index]["datacenter"] ?? first
                let name = clients[index].datacenter
                let own = servers.first { $0.datacenter == name }
                guard let server = own ?? (clients[index].has("server") ? nil : servers[0]) else {
                    throw FormatError("a client agent has datacenter \(GoQuote.quote(name)), but no server has")
                }

                let aclKeys =
                    clients[index].table("acl").has("enabled") ? [] : ["enabled", "default_policy", "down_policy"]
                for path in aclKeys.map({ ["acl", $0] }) + [["primary_datacenter"]] {
                    server.value(at: path).map { clients[index].fill(path, with: $0) }
                }
            }
        }
    }
}

extension AgentConfiguration.Inputs {
    /// Replaces the files with the settings of their site, if any of them is from a production agent.
    ///
    /// - Parameter baseCount: the number of leading sources that are not the user's files.
    /// - Returns: nil if the inputs are unchanged.
    mutating func translateSite(after baseCount: Int) throws(FormatError) -> Site? {
        var all: [SiteFile] = []
        for (index, source) in (files + flags.fragmentSources).enumerated() {
            // `load` reports the error, in the words of the configured release.
            guard let settings = try? source.read(ConfigurationReport(), .newest) else { return nil }
            all.append(SiteFile(path: source.name, settings: settings, isFragment: index >= files.count))
        }

        let own = all.dropFirst(baseCount).filter { $0.folder != nil || $0.settings.isForProduction }
        guard own.contains(where: \.settings.isForProduction) else { return nil }

        let base: ConfigurationTree = ConfigurationTree(merging: all.prefix(baseCount).map(\.settings))
        let site = try Site(own, over: base, salt: flags.values.salt)
        flags.fragments = zip(flags.fragments, all.dropFirst(files.count)).map { $1.settings.isForProduction ? "" : $0 }
        files = [site.source]
        return site
    }
}

extension ConfigurationTree {
    var datacenter: String { string("datacenter")?.lowercased() ?? AgentConfiguration.Identity().datacenter }

    /// Moves these keys to a new tree.
    fileprivate mutating func extract(_ keys: String...) -> ConfigurationTree {
        var result = ConfigurationTree()
        for key in keys {
            result[key] = self[key]
            self[key] = nil
        }
        return result
    }
}
