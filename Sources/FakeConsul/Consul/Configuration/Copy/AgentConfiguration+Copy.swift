// SPDX-License-Identifier: MIT

extension DatacenterCopy {
    /// The end of the errors about a copy that other machines or websites could read.
    static let remoteAccessAdvice =
        "A copy contains production data. To allow this, pass -sim-allow-remote, "
        + "or set simulation { allow_remote = true }"

    var shape: ClusterShape {
        let count = servers.count
        return ClusterShape(datacenters: [.init(name: datacenter, servers: count, clients: agents.count - count)])
    }
}

extension ConfigurationTree {
    /// Fills in the settings that a copy needs. A snapshot has no agent configuration, so these are guesses that the
    /// user's own settings override.
    mutating func complete(for copy: DatacenterCopy, _ report: ConfigurationReport) throws(FormatError) {
        let simulation = table("simulation")
        try reject(if: simulation.has("datacenters"), "simulation.from cannot be combined with simulation.datacenters")
        try reject(
            if: simulation.bool("cold_start") == true,
            "simulation.from cannot be combined with simulation.cold_start"
        )
        try reject(
            if: string("datacenter").map { $0.lowercased() != copy.datacenter } ?? false,
            "datacenter must be \(GoQuote.quote(copy.datacenter)), as in the source"
        )

        for key in ["servers", "clients"] where simulation.has(key) {
            report.warn("simulation.\(key) has no effect, because the agents are those of the source")
        }

        // A source that lists a failed server evidently doesn't remove it. If the copy did, it would need a smaller
        // quorum, and survive failures that the source doesn't. A snapshot's own autopilot settings take precedence.
        if copy.servers.contains(where: \.hasFailed), !table("autopilot").has("cleanup_dead_servers") {
            set(["autopilot", "cleanup_dead_servers"], to: .bool(false))
        }

        guard table("acl").bool("enabled") ?? copy.hasACLs else { return }

        enableACLs(defaultPolicy: "deny")
    }
}

extension AgentConfiguration.Simulation {
    /// Gives each of a copy's agents the release that it has in the source, unless `agent_versions` names it.
    mutating func useReleasesOfSource() {
        var releases: [String: ConsulRelease?] = [:]
        for source in copy?.agents ?? [] where agentReleases[source.node.name] == nil {
            let own = releases[source.version] ?? source.release
            releases[source.version] = own
            agentReleases[source.node.name] = own == release ? nil : own
        }
    }
}

extension AgentConfiguration {
    /// The first address beyond loopback at which clients would be served; nil if there is none.
    var remoteAddress: IPAddress? {
        var served = addresses.http + addresses.https + addresses.dns
        if let address = simulation.address {
            served.append(address)
        }
        return (addresses.clients + served.compactMap(\.ip)).first { !$0.isLoopback }
    }

    /// True if other machines can reach any listener: those for clients, or those that other processes join.
    var isExposed: Bool {
        let peers: [IPAddress] = [addresses.serfLAN, addresses.serfWAN] + addresses.grpcTLS.compactMap(\.ip)
        let acceptsPeers: Bool = !simulation.isCluster && simulation.copy == nil && simulation.instances.isEmpty
        return remoteAddress != nil || acceptsPeers && peers.contains { !$0.isLoopback }
    }

    /// Makes this the configuration of one of a copy's agents.
    mutating func adopt(_ source: SourceNode) {
        sourceNode = source
        identity.nodeName = source.node.name
        identity.nodeID = source.node.id.lowercased()
        identity.locality = source.node.locality
        ports.server = source.serverPort ?? ports.server

        for (key, value) in source.node.meta?.pairs ?? [] {
            identity.nodeMeta[key] = value
        }
    }
}
