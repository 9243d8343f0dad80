// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    /// The default ports of the control API. A simulation uses the first free one.
    package static let controlPorts = 8400...8409

    /// The `simulation` stanza, which real Consul does not have, and the `-sim-` flags.
    package struct Simulation: Sendable, ConfigurationPart {
        /// The file to write once the agents are ready; empty for none.
        package var readyFile = ""
        /// The random seed; nil for a new one at every start.
        package var seed: UInt64?
        package var release = ConsulRelease.defaultRelease
        /// Per-agent overrides of `release`, by agent name.
        var agentReleases: [String: ConsulRelease] = [:]
        /// The agents of the cluster; nil for a single agent.
        var shape: ClusterShape?
        /// The default policy of the ACLs that the simulation sets up; empty to leave ACLs to the configuration.
        var defaultACLPolicy = ""
        /// The snapshot, topology file or URL of the datacenter to copy; empty for none.
        var source = ""
        /// The datacenter that `source` names.
        @Boxed package var copy: DatacenterCopy? = nil
        /// True if the copy has the token secrets of its source.
        var keepsTokens = false
        /// True if the copy may be served beyond loopback, and to any `Host` name.
        var allowsRemote = false
        var salt: SecretSalt = SecretSalt()
        /// The files of `seed_data`, for error messages and resets.
        var seedData: SeedData?
        /// See `ConfigurationReport.withoutEffect`.
        var settingsWithoutEffect: [String] = []
        /// The keys that the first leader writes.
        var seedKeys: [KVPair] = []
        /// The other data that the first leader writes.
        var seedCommands: [Command] = []
        /// The numbers of services and checks in the seed data's settings. See `JSONValue.isFromSeedData`.
        var seedServiceCount = 0
        var seedCheckCount = 0
        /// The simulated service instances.
        package var instances: [InstanceSettings] = []
        package var startsCold = false
        package var startsPaused = false
        /// The address of the simulation's API; nil for the first free standard port.
        var address: ConfiguredAddress?
        /// The HTTP port of the agent that applications use; 0 for the port that `ports.http` gives it.
        var port = 0
        /// The token for the simulation's API, required if `address` is not a loopback address; empty for none.
        var token = ""
        package var recording = ""
        /// The maximum size of the recording file, in MiB.
        var recordingLimit = 256
        var recordsTokens = false
        /// The settings of the cluster's client agents that differ from the servers'; nil without client agents.
        var clientRole: ClientRole?
        /// The configuration for each entry of `agent_settings`; empty if all agents have the same. See `Site`.
        var roles: [AgentConfiguration] = []
        /// The settings from which `roles` were loaded.
        var sharedSettings: ConfigurationTree?

        struct ClientRole: Sendable, Equatable {
            var leave = Leave()
            var setsGRPCTLSPort = false
        }

        var isCluster: Bool { shape.map { $0.agentCount > 1 } ?? false }

        static let keys: [ConfigurationKey<Self>] = [
            .string("ready_file", \.readyFile),
            .string("token", \.token),
            .uint("port", \.port),
            .string("from", \.source),
            .bool("keep_tokens", \.keepsTokens),
            .bool("allow_remote", \.allowsRemote),
            .string("salt", \.salt.text),
            .string("record", \.recording),
            .uint("record_limit", \.recordingLimit),
            .bool("record_tokens", \.recordsTokens),
            .custom("address", .string, \.address) { stanza, simulation in
                let text = stanza.tree.string("address") ?? ""
                simulation.address = address(text)

                if simulation.address != nil {
                    return
                }

                let example = "an IP address with a port, such as 127.0.0.1:8400"
                stanza.report.fail("simulation.address: must be \(example), not \(GoQuote.quote(text))")
            },
            .custom("agent_versions", .string, \.agentReleases) { stanza, simulation in
                for pair in (stanza.tree.string("agent_versions") ?? "").split(separator: ",") {
                    let sides = pair.split(separator: "=").map { String($0).trimmingWhitespace() }
                    guard sides.count == 2,
                        let release = ConsulRelease(sides[1])
                    else {
                        let expected = sides.count == 2 ? ConsulRelease.expectedFormat : "like s1=2.0,c1=2.0"
                        let text = GoQuote.quote(sides.count == 2 ? sides[1] : String(pair))
                        return stanza.report.fail("simulation.agent_versions: must be \(expected), not \(text)")
                    }

                    simulation.agentReleases[sides[0]] = release
                }
            },
            .custom("acl", .string, \.defaultACLPolicy) { stanza, simulation in
                simulation.defaultACLPolicy = stanza.tree.string("acl") ?? ""
                if !["", "deny", "allow"].contains(simulation.defaultACLPolicy) {
                    let text = GoQuote.quote(simulation.defaultACLPolicy)
                    stanza.report.fail("simulation.acl: must be deny or allow, not \(text)")
                }
            },
            .bool("cold_start", \.startsCold),
            .bool("paused", \.startsPaused),
            .custom("seed", .uint, \.seed) { $1.seed = $0.tree.int("seed").map { UInt64(clamping: $0) } },
            // `SeedData` sets these four.
            .custom("seed_records", .any, \.seedCommands),
            .uint("seed_services", \.seedServiceCount),
            .uint("seed_checks", \.seedCheckCount),
            .custom("seed_keys", .string, \.seedKeys) { stanza, simulation in
                let entries = JSONValue.reading(Array((stanza.tree.string("seed_keys") ?? "").utf8))?.elements ?? []
                simulation.seedKeys = entries.compactMap { try? KVPair(exported: $0) }
            },
            // `load` needs these before all others.
            .custom("seed_data", .string, \.seedData),
            .custom("consul_version", .string, \.release),
            .custom("servers", .int, \.shape),
            .custom("clients", .int, \.shape),
            .custom("datacenters", .any, \.shape),
            .custom("default_servers", .int, \.shape),
            .custom("agent_settings", .records(.agentSettings), \.roles),
            // `readInstances` needs the definitions of services.
            .custom("instances", .recordMap(InstanceSettings.stanza), \.instances),
            .custom("instance_counts", .string, \.instances),
        ]

        /// Throws if `port` is out of range, or if another agent could have it.
        func checkPort(httpPort: Int) throws(FormatError) {
            try reject(if: port > 65_535, "simulation.port: must be at most 65535, not \(port)")
            try reject(
                if: port > 0 && httpPort != 0,
                "simulation.port: the other agents need free ports, so also pass -http-port 0"
            )
        }

        /// Derives the settings that differ for client agents. `-dev` opens the gRPC ports by default.
        mutating func completeRoles(_ root: StanzaReader, isDevMode: Bool) {
            guard let shape, shape.datacenters.contains(where: { $0.clients > 0 }) else { return }

            var role = ClientRole(setsGRPCTLSPort: isDevMode || root.tree.table("ports").has("grpc_tls"))
            var client = AgentConfiguration()
            client.leave = AgentConfiguration.Leave(isServer: false)

            // Uses a separate report, because invalid durations were already reported for the servers' settings.
            StanzaReader(root.tree, report: ConfigurationReport()).read(AgentConfiguration.leaveKeys, into: &client)
            role.leave = client.leave
            clientRole = role
        }

        /// Parses `127.0.0.1:8400`, `[::1]:8400` or `localhost:8400`.
        private static func address(_ text: String) -> ConfiguredAddress? {
            guard let parts = HostPort.splitAtLastColon(text), let port = UInt16(parts.port) else { return nil }

            let host = HostPort.removingBrackets(parts.host)
            let ip = host == "localhost" ? .loopbackV4 : IPAddress(host)
            return ip.map { .ip($0, port: Int(port)) }
        }
    }

    /// Throws if `agent_versions` names an unknown agent, or a release that rejects the settings.
    func checkAgentReleases() throws(FormatError) {
        for (name, release) in simulation.agentReleases.sorted(by: { $0.key < $1.key }) {
            let isKnown = simulation.copy?.agents.contains { $0.node.name == name } ?? simulation.shape?.hasAgent(name)
            guard simulation.isCluster, isKnown == true else {
                throw FormatError("simulation.agent_versions: unknown agent \(GoQuote.quote(name))")
            }
            if let message = validationError(by: release) {
                throw FormatError("\(name) with Consul \(release): \(message)")
            }
        }
    }

    /// Replaces the `-dev` timings with the production defaults. With the short `-dev` timings, a cluster would recover
    /// too quickly for a fault to be observable.
    mutating func useProductionTimings() {
        let production = AgentConfiguration()
        raft = production.raft
        performance = production.performance
        autopilot = production.autopilot
        gossipLAN = production.gossipLAN
        gossipWAN = production.gossipWAN
    }
}

extension ConfigurationTree {
    /// Fills in defaults for a simulated cluster: agents are servers, and `datacenter` is the first datacenter.
    mutating func complete(for shape: ClusterShape, _ report: ConfigurationReport) {
        if !has("server") {
            self["server"] = .bool(true)
        }
        if !has("datacenter") {
            self["datacenter"] = .string(shape.datacenters[0].name)
        }

        guard shape.agentCount > 1 else { return }

        for key in ["node_name", "node_id"] where has(key) {
            report.warn("\(key) has no effect in a simulated cluster. Its agents are named s1, s2 ... and c1, c2 ...")
        }
    }
}

/// The topology of a simulated cluster, from the `simulation` stanza or from flags such as `-sim-servers`.
struct ClusterShape: Sendable, Equatable {
    struct Datacenter: Sendable, Equatable {
        var name: String
        var servers: Int
        var clients = 0
    }

    /// The datacenters in order. The cluster's first agent is the first server of the first datacenter.
    var datacenters: [Datacenter]

    static let maxAgentCount = 20_000
    /// Every server keeps track of the servers of all datacenters, so the cost grows with the square of their number.
    static let maxDatacenterCount: Int = 100
    static let maxServerCount: Int = 500
    /// The cost of forming a Raft group grows with the cube of its size. Real groups have up to seven servers.
    static let maxServersPerDatacenter: Int = 50

    var agentCount: Int { datacenters.reduce(0) { $0 + $1.servers + $1.clients } }

    /// Returns true if an agent has this name, such as `s1` or `c2.dc2`.
    func hasAgent(_ name: String) -> Bool {
        datacenters.enumerated().contains { index, datacenter in
            let number = Int(name.dropFirst().prefix { $0 != "." }) ?? 0
            let suffix = index == 0 ? "" : "." + datacenter.name
            return [("s", datacenter.servers), ("c", datacenter.clients)].contains { letter, count in
                name == "\(letter)\(number)\(suffix)" && number > 0 && number <= count
            }
        }
    }
}

extension ClusterShape {
    /// Reads the shape from the configuration. Returns nil without such settings, which means a single agent.
    static func read(_ root: ConfigurationTree) throws(FormatError) -> ClusterShape? {
        let stanza = root.table("simulation")
        let servers = stanza.int("servers")
        let clients = stanza.int("clients")
        let shape: ClusterShape

        if let given = stanza["datacenters"] {
            try reject(
                if: servers != nil,
                "simulation.servers cannot be combined with simulation.datacenters, which sets the number of "
                    + "servers of each datacenter"
            )

            shape = try ClusterShape(given, clients: clients)
            try shape.check(datacenter: root.string("datacenter"))
        } else {
            if servers == nil && clients == nil {
                return nil
            }

            shape = ClusterShape(datacenters: [
                Datacenter(name: root.datacenter, servers: servers ?? 1, clients: clients ?? 0)
            ])
        }

        try shape.check()
        try shape.checkServerMode(root)
        return shape
    }

    /// - Parameter clients: the number of client agents in the first datacenter, unless `given` has it.
    private init(_ given: ConfigurationTree.Value, clients: Int?) throws(FormatError) {
        switch given {
        case .string(let text): datacenters = try Self.datacenters(.string(text))
        case .value(let value): datacenters = try Self.datacenters(value)
        default: throw Self.malformed
        }

        try reject(if: datacenters.isEmpty, "simulation.datacenters must name at least one datacenter")
        guard let clients else { return }

        if datacenters.contains(where: { $0.clients != 0 }) {
            throw FormatError("simulation.clients cannot be combined with clients in simulation.datacenters")
        }

        datacenters[0].clients = clients
    }

    private static let malformed = FormatError(
        "simulation.datacenters must list each datacenter with its server count and an optional client count, "
            + #"such as "dc1=3,dc2=3+2""#
    )

    /// Parses `dc1=3,dc2=3+2`, or an object with such numbers. An HCL map is a list of objects.
    private static func datacenters(_ value: JSONValue) throws(FormatError) -> [Datacenter] {
        switch value {
        case .string(let text):
            return try text.split(separator: ",").map { (part) throws(FormatError) in
                let sides = part.split(separator: "=", omittingEmptySubsequences: false)
                guard sides.count == 2 else { throw malformed }
                return try datacenter(String(sides[0]), String(sides[1]))
            }
        case .array(let elements):
            return
                try elements
                .map { (element) throws(FormatError) in
                    if case .array = element {
                        throw malformed
                    }
                    return try datacenters(element)
                }
                .flatMap { $0 }
        case .object(let members):
            return try members.map { (member) throws(FormatError) in
                switch member.value {
                case .number(let counts), .string(let counts): return try datacenter(member.name, counts)
                default: throw malformed
                }
            }
        default:
            throw malformed
        }
    }

    private static func datacenter(_ name: String, _ counts: String) throws(FormatError) -> Datacenter {
        let parts = counts.split(separator: "+", omittingEmptySubsequences: false)
        let numbers = parts.compactMap { Int(String($0).trimmingWhitespace()) }
        guard numbers.count == parts.count, numbers.count <= 2 else { throw malformed }

        return Datacenter(
            name: name.trimmingWhitespace().lowercased(),
            servers: numbers[0],
            clients: numbers.count > 1 ? numbers[1] : 0
        )
    }

    private func check() throws(FormatError) {
        try reject(
            if: datacenters.count > Self.maxDatacenterCount,
            "simulation: must have at most \(Self.maxDatacenterCount) datacenters, not \(datacenters.count)"
        )

        var count = 0
        var names: Set<String> = []
        for datacenter in datacenters {
            try AgentConfiguration.checkBasicName("datacenter", datacenter.name)
            let name = GoQuote.quote(datacenter.name)
            try reject(
                if: !names.insert(datacenter.name).inserted,
                "simulation.datacenters names \(name) twice"
            )

            try reject(
                if: datacenter.servers < 1,
                "simulation: datacenter \(name) must have at least 1 server, not \(datacenter.servers)"
            )

            try reject(
                if: datacenter.clients < 0,
                "simulation: datacenter \(name) must have at least 0 clients, not \(datacenter.clients)"
            )

            for number in [datacenter.servers, datacenter.clients] {
                // Clamps the number first, so that the sum cannot overflow.
                count += min(number, Self.maxAgentCount + 1)
                try reject(
                    if: count > Self.maxAgentCount,
                    "simulation: must have at most \(Self.maxAgentCount) agents"
                )
            }

            try reject(
                if: datacenter.servers > Self.maxServersPerDatacenter,
                "simulation: datacenter \(name) must have at most \(Self.maxServersPerDatacenter) servers, "
                    + "not \(datacenter.servers)"
            )
        }

        try reject(
            if: datacenters.reduce(0) { $0 + $1.servers } > Self.maxServerCount,
            "simulation: must have at most \(Self.maxServerCount) servers in all datacenters"
        )
    }

    private func check(datacenter name: String?) throws(FormatError) {
        guard let name, name.lowercased() != datacenters[0].name else { return }
        throw FormatError(
            "simulation.datacenters must start with \(GoQuote.quote(name.lowercased())), the value of datacenter"
        )
    }

    private func checkServerMode(_ root: ConfigurationTree) throws(FormatError) {
        try reject(
            if: root.bool("server") == false,
            "simulation: a cluster needs servers, so server cannot be false"
        )

        let bootstraps = root.bool("bootstrap") == true || root.int("bootstrap_expect") == 1
        if bootstraps && datacenters.contains(where: { $0.servers > 1 }) {
            throw FormatError("simulation: bootstrap mode only works with one server per datacenter")
        }
    }
}
