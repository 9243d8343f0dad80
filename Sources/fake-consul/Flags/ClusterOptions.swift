// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The cluster that a command simulates: its seed, source, Consul release, size and agent settings.
///
/// The flags are those of `agent` without the `-sim-` prefix. The agent's own parser reads them, so that they have the
/// same meaning and precedence in every command. Their help texts are under "common options" in `commands.txt`.
struct ClusterOptions {
    let seed: UInt64?
    let source: String?
    let release: ConsulRelease?
    let servers: Int?
    let clients: Int?
    let datacenters: String?
    /// All settings, as in a configuration file.
    let settings: JSONValue
    /// Nil unless the files are those of production agents.
    let site: Site?
    /// The flags as the user would type them again.
    let arguments: [String]

    private let agentFlags: AgentFlags

    /// The release to simulate if neither a flag nor a file names one.
    static var releaseOfEnvironment: ConsulRelease? {
        Environment[ConsulRelease.environmentVariable].flatMap { ConsulRelease($0) }
    }

    /// - Parameter acl: the value of `-acl` if the call has none.
    init(_ call: CommandCall, acl: String? = nil) throws {
        var flags = AgentFlags()
        var arguments: [String] = []
        let implied = call.values["acl"] == nil ? acl.map { [("acl", $0)] } : nil
        for (name, value) in call.all + (implied ?? []) where name != "record" && CommonFlags.contains(name) {
            let entry = AgentFlags.table.first { $0.flag.name == name || $0.flag.name == CommonFlags.prefix + name }
            guard let entry else { continue }

            do {
                try flags.set(entry, value)
            } catch {
                let expected = entry.flag.isSwitch ? "true or false" : "a non-negative integer"
                throw CommandError("-\(name): must be \(expected), not \(value)")
            }
            arguments.append("-\(name)=\(value)")
        }

        self.arguments = arguments
        agentFlags = flags
        (settings, site) = try Self.merge(flags, over: "")
        if let site {
            ConfigurationLoader.printOnce(site.summary)
        }

        let simulation = settings["simulation"] ?? .null
        seed = UInt64(simulation.text("seed"))
        source = simulation["from"]?.text
        release = try simulation["consul_version"].map { try Self.release($0.text, of: "consul-version") }
        servers = Int(simulation.text("servers"))
        clients = Int(simulation.text("clients"))
        datacenters = simulation["datacenters"].map { value in
            // In HCL, this can be a map, which is a list of objects.
            let members = value.members + value.elements.flatMap(\.members)
            return members.isEmpty ? value.text : members.map { "\($0.name)=\($0.value.text)" }.joined(separator: ",")
        }

        try checkSize(source: source ?? "", datacenters: datacenters ?? "")
    }

    private static func merge(_ flags: AgentFlags, over base: String) throws -> (settings: JSONValue, site: Site?) {
        do {
            return try ConfigurationLoader.settings(of: flags, over: base)
        } catch {
            throw CommandError(error.message)
        }
    }

    /// Throws if the flags for the size would have no effect on a cluster with this source or these datacenters.
    func checkSize(source: String, datacenters: String) throws {
        let clientsFlag = clients != nil ? "clients" : nil
        let flag = servers != nil ? "servers" : clientsFlag
        if !source.isEmpty, flag != nil || self.datacenters != nil {
            throw CommandError(
                "-\(flag ?? "datacenters"): a copy has the agents of its source. "
                    + "To change them, edit the output of: fake-consul topology -from \(source)"
            )
        }
        if let flag, !datacenters.isEmpty {
            throw CommandError("-\(flag): set the size of each datacenter instead, as in -datacenters dc1=3+2,dc2=3")
        }
    }

    /// Loads the configuration of a cluster without sockets.
    func configuration() throws(CommandError) -> AgentConfiguration {
        let release = release ?? Self.releaseOfEnvironment
        do {
            return try EmbeddedTestbed.configuration(
                settings.compact,
                simulation: .object(release.map { [("consul_version", .string($0.description))] } ?? []),
                readDatacenter: DatacenterSource.read
            )
        } catch {
            throw CommandError(error.reason)
        }
    }

    /// Returns a scenario on this cluster. If it lists its own datacenters, only `datacenters` changes their size.
    func applied(to scenario: Scenario) throws -> Scenario {
        try checkSize(source: scenario.copyOf, datacenters: "")
        let limits = [("servers", servers, Scenario.serverRange), ("clients", clients, Scenario.clientRange)]
        for case (let flag, let count?, let range) in limits where !range.contains(count) {
            throw CommandError("-\(flag): must be from \(range.lowerBound) to \(range.upperBound)")
        }

        var scenario = scenario
        scenario.copyOf = source ?? scenario.copyOf
        if let path = settings["simulation"]?["seed_data"]?.text {
            scenario.seedData = Files.realPath(of: path) ?? path
        }
        scenario.consulVersion = release ?? scenario.consulVersion ?? Self.releaseOfEnvironment
        scenario.servers = servers ?? scenario.servers
        scenario.clients = clients ?? scenario.clients
        scenario.datacenters = datacenters ?? scenario.datacenters
        try growToSite(&scenario)
        // A run names its own seed and source.
        scenario.source.flags = arguments.filter { !$0.hasPrefix("-seed=") && !$0.hasPrefix("-from=") }

        if !Self.withoutScenarioFields(settings).members.isEmpty {
            let merged = try Self.merge(agentFlags, over: scenario.configuration).settings
            scenario.configuration = Self.withoutScenarioFields(merged).prettyJSON
        }

        return scenario
    }

    /// Gives a scenario the agents of the site. It keeps any further ones, because its steps may need them.
    private func growToSite(_ scenario: inout Scenario) throws {
        guard var sizes = site?.datacenters, scenario.datacenters.isEmpty, scenario.copyOf.isEmpty else { return }

        let expected = sizes[0].servers
        if servers == nil, scenario.servers > expected {
            ConfigurationLoader.printOnce(
                "scenarios that need \(scenario.servers) servers keep them, although the files describe \(expected). "
                    + "To change that, pass -servers \(expected)."
            )
        }

        scenario.servers = servers ?? max(scenario.servers, expected)
        scenario.clients = clients ?? max(scenario.clients, sizes[0].clients)
        guard Scenario.serverRange.contains(scenario.servers) else {
            throw CommandError("A scenario has at most \(Scenario.serverRange.upperBound) servers; pass -servers")
        }

        if sizes.count > 1 {
            sizes[0] = (sizes[0].name, scenario.servers, scenario.clients)
            scenario.datacenters = sizes.map { "\($0.name)=\($0.servers)+\($0.clients)" }.joined(separator: ",")
        }
    }

    /// Returns a setting of the servers, as it is in production.
    func serverSetting(_ stanza: String, _ key: String) -> JSONValue? {
        settings[stanza]?[key] ?? site?.originalServer[stanza]?[key]
    }

    /// Returns such a setting, or else the scenario's own.
    func serverSetting(_ stanza: String, _ key: String, in scenario: Scenario?) throws -> JSONValue? {
        try serverSetting(stanza, key)
            ?? Self.merge(AgentFlags(), over: scenario?.configuration ?? "").settings[stanza]?[key]
    }

    /// Returns several scenarios on this cluster. Those that can't run on a copy are left out, with a note.
    func applied(to scenarios: [Scenario]) throws -> [Scenario] {
        var result: [Scenario] = []
        for scenario in scenarios {
            if source != nil, !scenario.datacenters.isEmpty {
                Terminal.printError("Skipping \(scenario.source.name), which needs its own datacenters.")
            } else {
                result.append(try applied(to: scenario))
            }
        }

        guard !result.isEmpty else { throw CommandError("There is no scenario to run") }
        return result
    }

    /// Removes the settings that a scenario keeps outside its configuration.
    private static func withoutScenarioFields(_ settings: JSONValue) -> JSONValue {
        let fields = ["seed", "seed_data", "from", "consul_version", "servers", "clients", "datacenters"]
        let simulation = (settings["simulation"]?.members ?? []).filter { !fields.contains($0.name) }
        var members = settings.members.filter { $0.name != "simulation" }
        if !simulation.isEmpty {
            members.append(("simulation", .object(simulation)))
        }

        return .object(members)
    }

    /// Describes the datacenter that the command copies, if any, on standard error. Warns about the files that the
    /// command writes.
    func announceCopy(for call: CommandCall, in scenario: Scenario? = nil) throws {
        guard let source = source ?? scenario?.copyOf, !source.isEmpty else { return }

        var copy = try Subcommand.copy(of: source)
        let merged = try Self.merge(agentFlags, over: scenario?.configuration ?? "").settings
        if merged["simulation"]?["keep_tokens"] != .bool(true) {
            try copy.replaceTokenSecrets()
        }

        copy.summary.forEach(Terminal.printError)
        if call.values["report"] != nil {
            Terminal.printError(DatacenterCopy.reportWarning)
        }
        if call.values["record"] != nil {
            Terminal.printError(DatacenterCopy.recordingWarning)
        }
    }

    /// Reads a flag that names a Consul release.
    static func release(_ text: String, of flag: String) throws(CommandError) -> ConsulRelease {
        guard let release = ConsulRelease(text) else {
            throw CommandError("-\(flag): must be \(ConsulRelease.expectedFormat), not \(text)")
        }
        return release
    }
}
