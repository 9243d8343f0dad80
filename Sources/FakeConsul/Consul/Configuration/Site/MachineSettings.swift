// SPDX-License-Identifier: MIT

/// Replaces the settings that tie an agent to production: its paths, addresses, certificates and other programs.
struct MachineSettings {
    /// The names of the settings that were replaced so far, with duplicates.
    var replaced: [String] = []

    /// The settings that get a simulation's defaults.
    private static let removed = [
        // Files
        "data_dir", "pid_file", "log_file", "enable_syslog", "audit", "license_path", "ui_dir", "ui_config.dir",
        "ui_config.metrics_provider_files", "unix_sockets",
        // Names and addresses
        "node_name", "node_id", "disable_host_node_id", "server_name", "bind_addr", "client_addr", "addresses",
        "advertise_addr", "advertise_addr_ipv4", "advertise_addr_ipv6", "advertise_addr_wan",
        "advertise_addr_wan_ipv4", "advertise_addr_wan_ipv6", "serf_lan", "serf_wan", "tagged_addresses",
        "ports.http", "ports.https", "serf_lan_allowed_cidrs", "serf_wan_allowed_cidrs",
        "http_config.allow_write_http_from",
        // Certificates
        "tls", "auto_encrypt", "auto_config",
        // Other machines and programs
        "retry_join", "retry_join_wan", "primary_gateways", "connect.enable_mesh_gateway_wan_federation", "recursors",
        "cloud", "snapshot_agent", "ui_config.metrics_proxy", "telemetry.statsd_address",
        "telemetry.statsite_address", "telemetry.dogstatsd_addr", "telemetry.circonus_api_token",
    ]

    /// The values of these deprecated keys are also under their new names.
    private static let renamed =
        Stanza.root.fields.filter { $0.ignoreReason == .renamed }.map(\.name)
        + ["acl.tokens.master", "acl.tokens.agent_master"]

    mutating func replace(in settings: inout ConfigurationTree) {
        if settings.table("auto_encrypt").bool("allow_tls") == true {
            settings.set(["connect", "enabled"], to: .bool(true))
        }

        Self.renamed.forEach { settings.remove($0) }
        remove(Self.removed, from: &settings)
        if let port = settings.table("ports").int("dns"), port > 0 {
            remove(["ports.dns"], from: &settings)
        }

        // Port 0 turns a listener off in Consul, but means any free port in a simulation.
        for name in ["dns", "grpc", "grpc_tls", "serf_wan"] where settings.table("ports").int(name) == 0 {
            settings.set(["ports", name], to: .int(-1))
        }

        // With production's CA, the simulation would issue certificates that real proxies trust.
        let connect = settings.table("connect")
        let hasKey = (connect.object("ca_config") ?? []).contains {
            ["private_key", "privatekey"].contains($0.name.lowercased())
        }
        if hasKey || ["vault", "aws-pca"].contains(connect.string("ca_provider")) {
            remove(["connect.ca_provider", "connect.ca_config"], from: &settings)
        }

        if settings.has("watches") {
            settings["watches"] = .objects(settings.objects("watches").map { watch($0) })
        }

        replaceChecks(in: &settings)
        if settings.has("services") {
            settings["services"] = .records(settings.records("services").map { service($0) })
        }
    }

    /// Gives all agents the same gossip key and management token. No other token exists in a new cluster.
    mutating func replaceSecrets(in agents: inout [ConfigurationTree], salt: SecretSalt) {
        let gossipKey: String = Base64.standard.encode(salt.salted([UInt8](repeating: 0, count: 32)))
        let isEncrypted = agents.contains { $0.string("encrypt")?.isEmpty == false }
        let hasACLs = agents.contains { $0.table("acl").bool("enabled") == true }
        let configured = agents.compactMap { $0.table("acl").table("tokens").string("initial_management") }
        let token = configured.first { !$0.isEmpty } ?? salt.managementToken
        replaced += (isEncrypted ? ["encrypt"] : []) + (hasACLs ? ["acl.tokens"] : [])

        for index in agents.indices {
            let tokens = agents[index].table("acl").table("tokens")
            agents[index]["encrypt"] = isEncrypted ? .string(gossipKey) : nil
            agents[index].remove("acl.tokens")
            agents[index].set(["acl", "tokens", "initial_management"], to: .string(token))

            if tokens.string("default")?.isEmpty == false {
                agents[index].set(["acl", "tokens", "default"], to: .string(token))
            }
            // The agent itself resolves this token, so it works without the servers' data.
            if let recovery = tokens["agent_recovery"], tokens.string("agent_recovery") != token {
                agents[index].set(["acl", "tokens", "agent_recovery"], to: recovery)
            }
        }
    }

    private mutating func remove(_ paths: [String], from settings: inout ConfigurationTree, prefix: String = "") {
        for path in paths where settings.remove(path) {
            replaced.append(prefix + path)
        }
    }

    /// Removes a watch's secrets. `AgentWatches` uses the management token in place of its own.
    private mutating func watch(_ definition: JSONValue) -> JSONValue {
        // An invalid watch stops the start with Consul's error.
        guard let watch = try? ConfiguredWatch(definition) else { return definition }

        let script = JSONValue.string("production-script")
        var replacements = ["handler": script, "args": script]
        if !watch.token.isEmpty {
            replaced.append("watch.token")
            replacements["token"] = .string("replaced")
        }

        if !watch.handler.isOnLoopback {
            replaced.append("watches (they run no scripts and call no other machines)")
            // A name without a dot may be that of a scenario's receiver.
            if let url = watch.handler.url, url.host.contains(".") {
                replacements["http_handler_config"] = .object([("path", .string("\(url.scheme)://\(url.host)/"))])
            }
        }

        return .object(definition.members.map { ($0.name, replacements[$0.name] ?? $0.value) })
    }

    private mutating func service(_ definition: ConfigurationTree) -> ConfigurationTree {
        var definition = definition
        remove(["address", "tagged_addresses", "token"], from: &definition, prefix: "service.")
        replaceChecks(in: &definition)
        guard var sidecar = definition.table("connect").record("sidecar_service") else { return definition }

        // Otherwise the agent would add a check that connects to the proxy.
        if !sidecar.has("check"), sidecar.records("checks").isEmpty {
            var listening = ConfigurationTree()
            listening["name"] = .string("Connect Sidecar Listening")
            var alias = ConfigurationTree()
            let id = definition.string("id") ?? definition.string("name") ?? ""
            alias["name"] = .string("Connect Sidecar Aliasing " + id)
            alias["alias_service"] = .string(id)
            sidecar["checks"] = .records([passing(listening), alias])
        }

        definition.set(["connect", "sidecar_service"], to: .record(service(sidecar)))
        return definition
    }

    private mutating func replaceChecks(in settings: inout ConfigurationTree) {
        settings["check"] = settings.record("check").map { .record(check($0)) }
        if settings.has("checks") {
            settings["checks"] = .records(settings.records("checks").map { check($0) })
        }
    }

    private mutating func check(_ definition: ConfigurationTree) -> ConfigurationTree {
        var definition = definition
        remove(["token"], from: &definition, prefix: "check.")
        let targets = ["args", "http", "tcp", "udp", "grpc", "h2ping", "os_service", "alias_node"]
        return targets.contains(where: definition.has) ? passing(definition) : definition
    }

    /// Returns a check that passes until a test updates it.
    private mutating func passing(_ definition: ConfigurationTree) -> ConfigurationTree {
        var check = ConfigurationTree()
        for key in ["id", "name", "notes", "service_id", "deregister_critical_service_after"] {
            check[key] = definition[key]
        }

        check["ttl"] = .string("87600h")
        check["status"] = .string("passing")
        replaced.append("checks (they pass)")
        return check
    }
}
