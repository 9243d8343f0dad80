// SPDX-License-Identifier: MIT

/// The agents of a world and its settings.
package struct WorldPlan {
    package var agents: [AgentPlan]
    package var seed: UInt64
    /// True if the agents start "now", so that they still have to find each other and elect a leader.
    var startsCold = false
    /// True if the clock is paused from the start, so that real time has no influence on the run.
    var startsPaused = false
    /// True if agents of other processes may join.
    package var isMultiProcess = false
    /// True if the journal keeps the headers and bodies of requests.
    package var keepsRequestContents = false
    /// The addresses for service instances.
    var instanceAddresses = InstanceAddressRange() { didSet { completeAgents() } }
    /// The target for recordings of this plan's worlds; nil for none.
    package var recording: RecordingTarget?
    /// See `Cluster.indexBeforeReset`.
    var indexBeforeReset: UInt64 = 0
}

extension WorldPlan {
    package var hasInstances: Bool { copy != nil || agents.first?.configuration.simulation.instances.isEmpty == false }

    var defaultAgent: Int { agents.defaultAgent { ($0.identity.datacenter, $0.identity.isServer) } }

    /// The real datacenter that the world copies; nil if there is none.
    package var copy: DatacenterCopy? { agents.first?.configuration.simulation.copy }

    /// Plans the world that a configuration describes. All of a world's settings pass through this initializer.
    ///
    /// - Parameter nodeIDs: the agents' node IDs, in order; nil to generate them from the seed.
    package init(_ configuration: AgentConfiguration, seed: UInt64, nodeIDs: [String]? = nil) {
        let cluster = ClusterPlan(configuration, seed: seed)
        let agents = cluster.agents(
            configuration,
            nodeIDs: nodeIDs ?? cluster.members.map(cluster.generatedNodeID)
        )

        let settings = configuration.simulation
        self.init(
            agents: agents,
            seed: seed,
            startsCold: settings.startsCold,
            startsPaused: settings.startsPaused
        )

        completeAgents()
    }

    /// Gives agents the addresses at which instances without their own listen, and a copy's servers their state.
    private mutating func completeAgents() {
        let groups = agents.first?.configuration.simulation.instances ?? []
        guard copy != nil || groups.contains(where: \.usesNodeAddress) else { return }

        for number in agents.indices {
            guard let address = instanceAddresses.address(ofNode: number) else { break }
            agents[number].configuration.addresses.move(to: address)
            agents[number].identity.address = address.description
            agents[number].identity.wanAddress = address.description
        }

        if let copy {
            startServers(from: copy.state)
        }
    }

    /// Gives all servers the same snapshot, in which they already form a Raft group.
    private mutating func startServers(from state: StateSnapshot) {
        let servers = agents.indices.filter { agents[$0].identity.isServer }
        let members = servers.map { agents[$0].identity }.map {
            RaftServer(suffrage: .voter, id: ServerID($0.nodeID), address: $0.serverAddress)
        }

        var initial = DurableState(state: state)
        initial.raft.term = 1
        initial.raft.log.reset(
            to: RaftSnapshotMeta(
                index: state.appliedIndex,
                term: 1,
                configuration: RaftConfiguration(servers: members),
                configurationIndex: 1
            )
        )

        for server in servers {
            agents[server].initialState = initial
        }
    }

    /// Removes the data of earlier processes, so that the next world starts without any.
    mutating func discardData() {
        for agent in agents.indices {
            if agents[agent].durable != nil {
                agents[agent].durable = DurableState()
            }
            agents[agent].registrations = LocalFiles()
            agents[agent].peersFile = nil
        }
    }

    /// How long the world runs before "now", so that leaders are elected and discover their members before the first
    /// request arrives. It is zero if the cluster cannot elect a leader on its own, or if it resumes from an earlier
    /// process, whose sessions and checks must not age in the meantime.
    var warmUp: Duration {
        if startsCold || agents.contains(where: \.isRestarted) {
            return .zero
        }

        let settleTime = electableServers.map(timeToSettle).max() ?? .zero
        guard let copy else { return settleTime }
        return settleTime + (copy.agents.contains(where: \.hasFailed) ? Cluster.failureDetectionTime : Cluster.syncTime)
    }

    /// The servers that will elect a leader without intervention.
    package var electableServers: [AgentPlan] {
        if agents.count == 1 {
            return agents.filter(\.bootstrapsAlone)
        }

        let servers = agents.filter(\.identity.isServer)
        return servers.filter { server in
            let count = servers.count { $0.identity.datacenter == server.identity.datacenter }
            return server.expectedServers > 0 && server.expectedServers <= count
        }
    }

    /// Returns the time that a new cluster needs to settle. For a lone server, this is its longest election, and the
    /// time in which agents sync with a new leader. For several servers, it allows for repeated split votes. Then
    /// autopilot must find every server stable, and every agent must have synced.
    private func timeToSettle(_ agent: AgentPlan) -> Duration {
        let round = agent.raftTimings.heartbeatTimeout + agent.raftTimings.electionTimeout
        return agents.count == 1 ? round * 2 + .seconds(5) : round * 8 + .seconds(20)
    }
}

/// The agents of a simulated cluster, and the configuration of each, derived from the common one.
///
/// The agents differ in their names, IDs, addresses and ports. Configured services and checks belong to the first
/// agent. A single agent uses the configuration as it is.
package struct ClusterPlan {
    package struct Member {
        /// The agent's index among all agents of the cluster.
        package let number: Int
        /// The agent's unique name in the cluster: `s1` or `c2`, and `s1.dc2` outside the first datacenter.
        let name: String
        let nodeName: String
        let datacenter: String
        let isServer: Bool
        /// The number of servers in the agent's datacenter.
        let servers: Int
        /// The agent's position among the servers or the client agents of its datacenter.
        var position = 0
        /// The real node that the agent stands in for; nil unless the cluster is a copy.
        var source: SourceNode?
    }

    /// The agents of each datacenter in turn, servers first.
    package let members: [Member]
    private let seed: UInt64
    private let hasTopology: Bool

    /// - Parameter seed: the seed for the node IDs.
    package init(_ configuration: AgentConfiguration, seed: UInt64) {
        self.seed = seed
        hasTopology = configuration.simulation.shape != nil
        if let copy = configuration.simulation.copy {
            let servers = copy.servers.count { !$0.hasFailed }
            let allServers = copy.servers.count
            members = copy.agents.enumerated().map { number, source in
                Member(
                    number: number,
                    name: source.node.name,
                    nodeName: source.node.name,
                    datacenter: copy.datacenter,
                    isServer: source.role == .server,
                    servers: servers,
                    position: source.role == .server ? number : number - allServers,
                    source: source
                )
            }
            return
        }

        guard configuration.simulation.isCluster, let shape = configuration.simulation.shape else {
            let identity = configuration.identity
            let isServer = configuration.server.isEnabled
            let single = Member(
                number: 0,
                name: identity.nodeName,
                nodeName: identity.nodeName,
                datacenter: identity.datacenter,
                isServer: isServer,
                servers: isServer ? 1 : 0
            )

            members = [single]
            return
        }

        var members: [Member] = []
        for (index, datacenter) in shape.datacenters.enumerated() {
            let suffix = index == 0 ? "" : "." + datacenter.name
            for (letter, count) in [("s", datacenter.servers), ("c", datacenter.clients)] {
                for number in 0..<count {
                    let node = "\(letter)\(number + 1)"
                    members.append(
                        Member(
                            number: members.count,
                            name: node + suffix,
                            nodeName: node,
                            datacenter: datacenter.name,
                            isServer: letter == "s",
                            servers: datacenter.servers,
                            position: number
                        )
                    )
                }
            }
        }

        self.members = members
    }

    package var isSingleAgent: Bool { members.count == 1 }

    /// Returns the node ID for a member whose configuration and data directory have none. In a cluster, it depends only
    /// on the seed and the member's name and datacenter, not on the other agents.
    package func generatedNodeID(of member: Member) -> String {
        var random = SeededRandom(seed: seed, name: "process")
        if !isSingleAgent {
            random = random.fork("\(member.nodeName).\(member.datacenter)")
        }
        return random.uuid()
    }

    /// Returns the plans of all members.
    ///
    /// - Parameter nodeIDs: the members' node IDs, in order. The configuration of a single agent may override its ID.
    func agents(_ common: AgentConfiguration, nodeIDs: [String]) -> [AgentPlan] {
        var taken: Set<ConfiguredAddress> = []
        let defaultAgent = members.defaultAgent { ($0.datacenter, $0.isServer) }
        return members.map { member in
            var own = configuration(of: member, from: common)
            if member.number == defaultAgent, common.simulation.port > 0 {
                own.serveHTTP(at: common.simulation.port)
            }
            if !isSingleAgent {
                own.addresses.replaceTakenPorts(&taken)
            }

            var plan = AgentPlan(own, generatedNodeID: nodeIDs[member.number])
            plan.name = member.name
            return plan
        }
    }

    // MARK: Configurations

    /// The limit for each datacenter. In a large cluster, one change would otherwise start thousands of handlers.
    private static let maxClientsWithWatches = 100

    package func configuration(of member: Member, from common: AgentConfiguration) -> AgentConfiguration {
        let role = common.role(isServer: member.isServer, in: member.datacenter, position: member.position)
        var own = member.number == 0 ? common : role ?? common
        if hasTopology {
            own.server.expect(member.servers, isDevMode: common.isDevMode)
        }
        if isSingleAgent, member.source == nil {
            return own
        }
        if let release = common.simulation.agentReleases[member.name] {
            own.run(as: release)
        }

        own.identity.nodeName = member.nodeName
        own.identity.nodeID = ""
        own.identity.datacenter = member.datacenter

        if let source = member.source {
            own.adopt(source)
        }
        if !own.identity.setsPrimaryDatacenter {
            own.identity.primaryDatacenter = member.datacenter
        }
        if !common.identity.dataDirectory.isEmpty {
            own.identity.dataDirectory += "/" + member.name
        }
        if !member.isServer, role == nil {
            own.becomeClient()
        }

        if member.number > 0 {
            own.services = role?.services ?? []
            own.nodeChecks = role?.nodeChecks ?? []
        }
        placeSeedDefinitions(of: common, in: &own, at: member)
        guard member.number > 0 else { return own }

        if !member.isServer, member.position >= max(Self.maxClientsWithWatches, common.simulation.roles.count) {
            own.watches = []
        }

        own.addresses.move(to: Self.address(of: member.number, first: common.addresses.advertiseLAN))
        own.ports.http = Self.port(own.ports.http, of: member.number)
        own.ports.https = Self.port(own.ports.https, of: member.number)
        own.ports.dns = Self.port(own.ports.dns, of: member.number)

        for list in [\AgentConfiguration.Addresses.http, \.https, \.dns] {
            own.addresses[keyPath: list] = own.addresses[keyPath: list].map { address in
                switch address {
                case .ip(let ip, let port): .ip(ip, port: Self.port(port, of: member.number))
                case .unix(let path): .unix(path + "-" + member.name)
                }
            }
        }

        return own
    }

    /// Gives the seed data's services and checks to the first client agent, where they survive the loss of any server.
    private func placeSeedDefinitions(
        of common: AgentConfiguration,
        in own: inout AgentConfiguration,
        at member: Member
    ) {
        let host = members[members.defaultAgent { ($0.datacenter, $0.isServer) }]
        guard common.simulation.roles.isEmpty, !host.isServer else { return }

        if member.number == 0 {
            own.services.removeAll(where: \.isFromSeedData)
            own.nodeChecks.removeAll(where: \.isFromSeedData)
        } else if member.number == host.number {
            own.services = common.services.filter(\.isFromSeedData)
            own.nodeChecks = common.nodeChecks.filter(\.isFromSeedData)
        }
    }

    /// Linux gives outgoing connections the ports from this one upwards, so any of them can be taken at a start.
    private static let firstEphemeralPort: Int = 32_768
    /// The number of agents whose ports are 1,000 apart even if the user has chosen a high port.
    private static let minAgentsPerRound: Int = 10
    /// One more round would give an agent the first agent's DNS port for HTTP.
    private static let maxRounds: Int = 10

    /// Returns a member's port, given that of the first agent. Zero and negative numbers stay as they are.
    ///
    /// The port is 1,000 higher for each agent. Before it reaches the ephemeral ports, another round starts 10 above
    /// the previous one: 8500, 9500, … 32500, 8510, 9510 and so on. Returns 0, for any free port, if none is left.
    static func port(_ first: Int, of number: Int) -> Int {
        guard first > 0 else { return first }

        let room = firstEphemeralPort - 1 - first - 10 * (maxRounds - 1)
        let (round, position) = number.quotientAndRemainder(dividingBy: max(room / 1000 + 1, minAgentsPerRound))
        let port = first + 1000 * position + 10 * round
        return round < maxRounds && port <= 65535 ? port : 0
    }

    /// Returns the address at which the other agents know a member: 127.0.0.2 for the second agent and so on, without
    /// those that end in .0 or .255. After 10.127.0.1, they continue in that network.
    static func address(of number: Int, first: IPAddress) -> IPAddress {
        if number == 0 {
            return first
        }

        let network: UInt32 = first == .firstPrivateMachine ? IPAddress.privateNetwork : 0x7f00_0000
        let address = IPAddress(v4: network + UInt32(number / 254) << 8 + UInt32(number % 254) + 1)
        // This happens only if the first agent is configured with this address. Then 127.0.0.1 is free.
        return address == first ? .loopbackV4 : address
    }
}

extension IPAddress {
    /// 10.127.0.0, for machines whose programs skip loopback addresses when they look for their own.
    fileprivate static let privateNetwork: UInt32 = 0x0a7f_0000
    static let firstPrivateMachine = IPAddress(v4: privateNetwork + 1)
}

extension AgentConfiguration.ServerMode {
    /// Sets the number of servers to expect. Keeps a configured number, even if it can never be reached.
    fileprivate mutating func expect(_ servers: Int, isDevMode: Bool) {
        if bootstrapExpect > 0 {
            return
        }

        if servers > 1 {
            bootstrapExpect = servers
        } else if !isDevMode {
            bootstrap = servers == 1
        }
    }
}

extension AgentConfiguration {
    /// Removes server-only settings, and applies the defaults of client agents.
    fileprivate mutating func becomeClient() {
        server.isEnabled = false
        server.enableStreaming = false
        server.bootstrap = false
        server.bootstrapExpect = 0
        server.primaryGateways = []
        connect.meshGatewayWANFederation = false
        autoEncrypt.allowTLS = false
        join.wan = []
        guard let role = simulation.clientRole else { return }

        leave = role.leave
        if !role.setsGRPCTLSPort {
            ports.grpcTLS = -1
            addresses.grpcTLS = []
        }
    }

    fileprivate mutating func serveHTTP(at port: Int) {
        ports.http = port
        addresses.http = addresses.http.map { (address: ConfiguredAddress) -> ConfiguredAddress in
            guard case .ip(let ip, _) = address else { return address }
            return .ip(ip, port: port)
        }
    }
}

extension AgentConfiguration.Addresses {
    mutating func move(to address: IPAddress) {
        bind = address
        serfLAN = address
        serfWAN = address
        advertiseLAN = address
        advertiseWAN = address

        for key in ["lan", "lan_ipv4", "wan", "wan_ipv4"] {
            tagged[key] = address.description
        }

        for key in ["lan_ipv6", "wan_ipv6"] {
            tagged[key] = nil
        }
    }

    /// Replaces ports that an earlier agent uses with any free port.
    fileprivate mutating func replaceTakenPorts(_ taken: inout Set<ConfiguredAddress>) {
        for list in [\Self.http, \Self.https, \Self.dns] {
            for index in self[keyPath: list].indices {
                guard case .ip(let ip, let port) = self[keyPath: list][index], port > 0 else { continue }
                if taken.insert(.ip(ip, port: port)).inserted {
                    continue
                }
                self[keyPath: list][index] = .ip(ip, port: 0)
            }
        }
    }
}
