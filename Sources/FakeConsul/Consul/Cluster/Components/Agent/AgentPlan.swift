// SPDX-License-Identifier: MIT

/// An agent to start: its configuration, and its identity with all defaults, templates and free ports resolved.
package struct AgentPlan {
    /// The agent's unique name in the cluster, such as `s1`, `c2` or `s1.dc2`. A single agent has its node's name.
    package var name = ""
    @Boxed package var configuration: AgentConfiguration
    package var identity: AgentIdentity
    /// The state that the server's last process stored; nil if nothing is stored (`-dev`, client agents).
    @Boxed package var durable: DurableState?
    /// The state with which the server of a copied datacenter starts; nil for other agents.
    @Boxed var initialState: DurableState?
    package var registrations = LocalFiles()
    /// True if the agent's process keeps running, and only moves to a new cluster that replaces its old one.
    var isResumed = false
    /// The state of the watches of a process that moves, so that they don't repeat their last calls.
    var watchStates: [WatchState] = []
    /// The time that a server takes to replay its log; nil to derive it from the log's length.
    var replayTime: Duration?
    /// The outcome of reading `peers.json` before this start; nil if there was no such file.
    package var peersFile: PeersFile.Outcome?

    /// True if the server keeps its log in BoltDB, and its data directory has no such log yet.
    var beginsBoltDB: Bool {
        configuration.logFormat == .boltDB && registrations.file(LogFormat.markerFile) == nil
    }

    /// True if the server has a log in the newer format, which it ignores.
    var losesLog: Bool { beginsBoltDB && durable?.isEmpty == false }

    /// True if the agent continues from the data of an earlier process.
    var isRestarted: Bool { durable.map { !$0.isEmpty } ?? false || !registrations.isEmpty }
}

extension AgentPlan {
    /// Creates the plan for a configuration whose ports are already chosen.
    ///
    /// - Parameter generatedNodeID: the node ID to use if the configuration has none.
    init(_ configuration: AgentConfiguration, generatedNodeID: String) {
        let identity = AgentIdentity(configuration, generatedNodeID: generatedNodeID)
        self.init(name: identity.nodeName, configuration: configuration, identity: identity)
    }

    /// The node ID of a single in-process agent.
    static let inProcessNodeID = "11111111-2222-3333-4444-555555555555"

    var expectedServers: Int { configuration.expectedServers }

    /// True if the server elects itself without waiting for others.
    var bootstrapsAlone: Bool { expectedServers == 1 }

    var raftTimings: RaftTimings { configuration.raftTimings }
}

extension AgentConfiguration {
    /// The number of servers in the datacenter that a server waits for before the first election; 0 to wait forever.
    var expectedServers: Int {
        if server.bootstrapExpect > 0 {
            return server.bootstrapExpect
        }
        return isDevMode || server.bootstrap ? 1 : 0
    }

    /// True for a server that elects itself only because of `-dev`. Other servers don't see it as in bootstrap mode.
    var bootstrapsImplicitly: Bool { server.isEnabled && isDevMode && !server.bootstrap && expectedServers == 1 }

    /// The time limit for a response; nil for no limit.
    var writeTimeout: Duration? {
        simulation.release.has(.writeTimeout) ? orDefault(http.writeTimeout) : nil
    }

    /// The timeouts for reading client requests; nil for no limit.
    var readTimeouts: ReadTimeouts? {
        guard simulation.release.has(.readTimeouts) else { return nil }
        return ReadTimeouts(
            head: http.readHeaderTimeout,
            request: orDefault(http.readTimeout),
            idle: http.idleTimeout
        )
    }

    private func orDefault(_ timeout: Duration) -> Duration {
        guard timeout <= .zero else { return timeout }
        return .seconds(simulation.release.has(.shortWriteTimeout) ? 30 : 15 * 60)
    }

    var raftTimings: RaftTimings {
        let multiplier = performance.raftMultiplier
        return RaftTimings(
            heartbeatTimeout: raft.heartbeatTimeout * multiplier,
            electionTimeout: raft.electionTimeout * multiplier,
            leaderLeaseTimeout: raft.leaderLeaseTimeout * multiplier,
            trailingLogs: UInt64(clamping: raft.trailingLogs),
            snapshotThreshold: UInt64(clamping: raft.snapshotThreshold),
            snapshotInterval: raft.snapshotInterval
        )
    }

    var preVote: PreVote {
        guard simulation.release.has(.askBeforeElection) else { return .unsupported }
        return raft.disablePreVote ? .respondOnly : .enabled
    }
}

extension AgentIdentity {
    init(_ configuration: AgentConfiguration, generatedNodeID: String) {
        let identity = configuration.identity
        self.init(
            nodeName: identity.nodeName,
            nodeID: identity.nodeID.isEmpty ? generatedNodeID : identity.nodeID,
            datacenter: identity.datacenter,
            isServer: configuration.server.isEnabled,
            address: configuration.addresses.advertiseLAN.description,
            wanAddress: configuration.addresses.advertiseWAN.description,
            nodeMeta: identity.nodeMeta,
            serverPort: configuration.ports.server,
            grpcPort: configuration.ports.grpc > 0 ? configuration.ports.grpc : nil,
            grpcTLSPort: configuration.ports.grpcTLS > 0 ? configuration.ports.grpcTLS : nil,
            serfLANPort: configuration.ports.serfLAN,
            serfWANPort: configuration.ports.serfWAN,
            httpAddress: configuration.addresses.http.first?.description ?? "",
            release: configuration.simulation.release
        )

        locality = identity.locality
        bootstrapsAlone = isServer && configuration.expectedServers == 1 && !configuration.bootstrapsImplicitly
    }
}

extension AgentConfiguration {
    /// Returns the configuration for in-process agents: `-dev`, overridden by `text` in HCL or JSON.
    ///
    /// - Parameters:
    ///   - defaults: settings in HCL or JSON, which `text` overrides.
    ///   - simulation: settings for the `simulation` stanza, which override those in `text`.
    ///   - readDatacenter: reads the source of a copy; nil if there can't be one.
    ///   - onSite: called if `text` is the file of a production agent. If nil, such a file is used as it is.
    static func development(
        _ text: String,
        defaults: [String] = [],
        simulation: [String: ConfigurationTree.Value] = [:],
        readDatacenter: DatacenterCopy.Reader? = nil,
        readSeedData: SeedData.Reader? = nil,
        onSite: ((Site) -> Void)? = nil
    ) throws(FormatError) -> AgentConfiguration {
        func source(_ name: String, _ text: String) -> ConfigurationSource {
            ConfigurationSource(name: name, format: ConfigurationFormat(guessing: text), text: Array(text.utf8))
        }

        let files = defaults.filter { !$0.isEmpty }.map { source("options", $0) } + [source("configuration", text)]
        var context = ConfigurationEnvironment(hostName: "node1", interfaces: NetworkInterfaces(addresses: []))
        context.readDatacenter = readDatacenter ?? context.readDatacenter
        context.readSeedData = readSeedData ?? context.readSeedData
        let flags = AgentFlags.development(simulation: simulation)
        var inputs = Inputs(flags: flags, files: files, environment: context)
        if let onSite, let site = try inputs.translateSite(after: files.count - 1) {
            onSite(site)
        }

        return try load(inputs).configuration
    }
}
