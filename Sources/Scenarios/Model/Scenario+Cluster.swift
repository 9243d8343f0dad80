// SPDX-License-Identifier: MIT

import FakeConsul

/// The cluster on which a scenario runs.
extension Scenario {
    typealias Size = (name: String, servers: Int, clients: Int)

    /// The options that start the scenario's cluster, for running it in a test. You can add client agents.
    public var options: FakeConsul.Options {
        var options = FakeConsul.Options(configuration: settings, consulVersion: consulVersion)
        options.copyOf = copyOf.isEmpty ? nil : copyOf
        options.seedData = seedData.isEmpty ? nil : seedData
        if !datacenters.isEmpty {
            options.datacenters = Self.sizes(in: allDatacenters).map { name, servers, clients in
                (name: name, size: FakeConsul.Datacenter(servers: servers, clients: clients))
            }
        } else if copyOf.isEmpty {
            options.servers = servers
            options.clients = clientCount
        }
        return options
    }

    /// Parses a list such as `dc1=3+2,dc2=3`.
    static func sizes(in list: String) -> [Size] {
        list.split(separator: ",").map { datacenter in
            let parts = datacenter.split { "=+ ".contains($0) }
            let counts = parts.dropFirst().map { Int($0) ?? 0 } + [0, 0]
            return (String(parts.first ?? ""), counts[0], counts[1])
        }
    }

    package func makeTestbed(
        seed: UInt64,
        recording: RecordingTarget? = nil,
        isObserved: Bool = true
    ) throws(FakeConsulError) -> EmbeddedTestbed {
        if let shortage = Memory.shortage(of: minimumMemory) {
            throw FakeConsulError(shortage)
        }

        return try withErrorLocations { () throws(FakeConsulError) in
            try EmbeddedTestbed(
                simulation: simulationSettings,
                configuration: settings,
                seed: seed,
                recording: recording,
                isObserved: isObserved,
                startTime: startTime,
                readDatacenter: DatacenterSource.read
            )
        }
    }

    /// The minimum memory that a run needs, in bytes.
    package var minimumMemory: Int {
        // A source that can't be read is reported when the configuration is loaded.
        let copy = copyOf.isEmpty ? nil : try? DatacenterSource.read(copyOf)
        let counts = allDatacenters.split { ",=+".contains($0) }.compactMap { UInt16($0) }
        let agents =
            copy?.agentCount ?? (datacenters.isEmpty ? servers &+ clientCount : counts.reduce(0) { $0 + Int($1) })
        let registered = actions.map { _, action, times in
            if case .register(_, let count, _) = action {
                Double(count) * Double(times)
            } else {
                0.0
            }
        }

        let clients = loads.reduce(0) { $0 + Double($1.clients.count) }
        let copied = Double(copy?.instanceCount ?? 0)
        return Memory.minimumBytes(agents: agents, instancesAndClients: registered.reduce(clients + copied, +))
    }

    /// The settings of the cluster, as in the `simulation` stanza.
    package var simulationSettings: JSONValue {
        var members: [(name: String, value: JSONValue)] = []
        if !datacenters.isEmpty {
            members = [("datacenters", .string(allDatacenters))]
        } else if copyOf.isEmpty {
            members = [("servers", .number(servers)), ("clients", .number(clientCount))]
        }

        if !copyOf.isEmpty {
            members.append(("from", .string(copyOf)))
        }
        if !seedData.isEmpty {
            members.append(("seed_data", .string(seedData)))
        }
        if let consulVersion {
            members.append(("consul_version", .string(consulVersion.description)))
        }

        return .object(members)
    }
}

extension Scenario {
    static let cureOfSecuritySetting = "Remove that setting"

    /// The settings in `config` that are not simulated; nil if there are none.
    var settingsWithoutEffect: (names: [String], warning: String)? {
        guard !configuration.isEmpty, copyOf.isEmpty else { return nil }
        return try? EmbeddedTestbed.configuration(configuration, simulation: .null).settingsWithoutEffect
    }

    /// Rejects the settings of a file that could make a real cluster fail, but not this one.
    func checkSecuritySettings() throws(FakeConsulError) {
        let names = settingsWithoutEffect?.names ?? []
        let parts = ["verify_", "rpc_max_conns", "auto_config"]
        if let name = names.first(where: { name in parts.contains { name.contains($0) } }) {
            let reason = "\(name) has no effect on a simulated agent. \(Self.cureOfSecuritySetting)"
            throw FakeConsulError(reason, field: "config")
        }
    }
}
