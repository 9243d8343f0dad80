// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The name and addresses of an agent. `Agent` describes them.
    package struct AgentInfo: Sendable, Equatable {
        package let name: String
        let node: String
        package let datacenter: String
        package let isServer: Bool
        package let address: String
        let httpsAddress: String?
        package let dnsAddress: String?
        let clusterAddress: String

        init(_ number: Int, of host: Host) {
            let agent = host.plan.agents[number]
            name = agent.name
            node = agent.identity.nodeName
            datacenter = agent.identity.datacenter
            isServer = agent.identity.isServer
            address = host.listeners.addresses(of: number).first ?? ""
            httpsAddress = host.listeners.addresses(of: number, for: .https).first
            dnsAddress = host.listeners.addresses(of: number, for: .dns).first
            clusterAddress = agent.identity.address
        }
    }

    /// A handle for sending requests to one agent.
    ///
    /// ```swift
    /// let s2 = try consul.agent("s2")
    /// try await s2.kv.put("config/color", "blue")
    /// let client = MyConsulClient(s2.url)
    /// ```
    public struct Agent: ConsulAPI {
        let number: Int
        /// A connection to this agent that needs no socket.
        public let transport: Transport
        /// It is read each time, because the agent can start listening later.
        var info: AgentInfo { transport.consul.agentInfos[number] }

        /// The agent's unique name in the simulation, such as `s1` or `c2`, or `s1.dc2` outside the first datacenter. A
        /// single agent uses its node name.
        public var name: String { info.name }
        /// The node name in the catalog.
        public var node: String { info.node }
        /// The name of the agent's datacenter.
        public var datacenter: String { info.datacenter }
        /// True for a server, false for a client agent.
        public var isServer: Bool { info.isServer }
        /// The address of the agent's HTTP API, as `host:port`. `FakeConsulTesting` adds `url`.
        ///
        /// An agent has no port inside `simulate`, or in a large cluster before ``FakeConsul/listen(at:)``. The address
        /// is then empty, and reading it fails the test.
        public var address: String {
            transport.consul.requirePort(of: info)
            transport.consul.presence.recordClient()
            return info.address
        }
        /// The port of that address; 0 if there is none.
        public var port: Int { FakeConsul.port(of: address) }
        /// The address of the agent's HTTPS API, as `host:port`; nil without ``FakeConsul/Options/https`` or
        /// `ports.https`. `FakeConsulTesting` adds `httpsURL`.
        public var httpsAddress: String? { address.isEmpty ? nil : info.httpsAddress }
        /// The agent's first simulated address, as in `/v1/agent/members`. Only a transport can connect to it.
        public var clusterAddress: String { info.clusterAddress }
        /// The address of the agent's DNS server over UDP and TCP, as `host:port`; nil if `ports.dns` is -1.
        public var dnsAddress: String? {
            transport.consul.presence.recordClient()
            return info.dnsAddress
        }
    }

    /// Returns the agent with this name. A single agent is also `s1`.
    ///
    /// - Throws: ``FakeConsulError`` if there is none.
    public nonisolated func agent(_ name: String) throws(FakeConsulError) -> Agent {
        agent(at: try number(ofAgent: name))
    }

    /// Fails the run of `simulate` now, or else the test at its end, if the agent has no port.
    nonisolated func requirePort(of agent: AgentInfo) {
        if let run = loop.simulation {
            let message = "the cluster of simulate has no ports, so use a transport instead of its URL or address"
            loop.perform { run.fail(.check(message, at: "FakeConsul.url")) }
        } else if agent.address.isEmpty, missingPort({ $0 == nil }) {
            let message = "\(agent.name) has no port: use its transport, or call listen(at: \"\(agent.name)\")"
            missingPort { $0 = message }
            warn(message)
        }
    }

    static func port(of address: String) -> Int {
        HostPort.splitAtLastColon(address).flatMap { Int($0.port) } ?? 0
    }

    /// All agents, datacenter by datacenter, servers first.
    public nonisolated var agents: [Agent] { agentInfos.indices.map(agent(at:)) }
    /// The servers of all datacenters.
    public nonisolated var servers: [Agent] { agents(areServers: true) }
    /// The client agents of all datacenters.
    public nonisolated var clients: [Agent] { agents(areServers: false) }

    private nonisolated func agents(areServers: Bool) -> [Agent] {
        agentInfos.enumerated().filter { $0.element.isServer == areServers }.map { agent(at: $0.offset) }
    }

    private nonisolated func agent(at number: Int) -> Agent {
        Agent(number: number, transport: Transport(consul: self, agent: number))
    }

    nonisolated func number(ofAgent name: String) throws(FakeConsulError) -> Int {
        let names = agentInfos.map(\.name)
        guard let number = names.count == 1 && name == "s1" ? 0 : names.firstIndex(of: name) else {
            let list = names.prefix(20).joined(separator: ", ") + (names.count > 20 ? " and others" : "")
            throw FakeConsulError("unknown agent \(GoQuote.quote(name)); the agents are \(list)")
        }
        return number
    }

    /// Opens an agent's ports if they are not open yet, and returns the agent with its addresses.
    ///
    /// In a cluster of more than 60 agents, only the servers and the first 50 client agents of each datacenter listen
    /// at startup. In-process requests don't need a port: `try await consul.agent("c51").kv.get("color")`.
    ///
    /// ```swift
    /// let client = try await MyConsulClient(consul.listen(at: "c51").url)
    /// ```
    ///
    /// - Throws: ``FakeConsulError`` if the agent is unknown, or if the process has reached its limit of open files.
    @discardableResult
    public func listen(at name: String) throws(FakeConsulError) -> Agent {
        let number = try number(ofAgent: name)
        let host = try runningHost()
        guard !host.isIsolated else { throw FakeConsulError("the cluster of simulate has no ports; use a transport") }

        do throws(IOError) {
            try host.listen(onDemand: number)
        } catch {
            throw FakeConsulError(.startFailed, error.message)
        }

        knownAgents { $0[number] = AgentInfo(number, of: host) }
        return agent(at: number)
    }

    /// The first datacenter's leader, or nil. If two servers claim leadership, as can happen during a partition, this
    /// is the server with the higher term.
    public var leader: Agent? { leader(of: agentInfos[0].datacenter) }

    /// Returns a datacenter's leader, or nil.
    public func leader(of datacenter: String) -> Agent? {
        host.leader(of: datacenter).map { agent(at: $0.number) }
    }

    /// The simulated service instances, with their addresses, liveness, health in Consul and call counts.
    ///
    /// ```swift
    /// try await consul.withFault(.crash("web-2")) {
    ///     try await shop.order()                                 // must find another instance
    /// }
    /// #expect(await consul.instances[1].calls < 3)
    /// ```
    ///
    /// To see individual calls, filter `journal` by `agent: "web-2"`.
    public var instances: [InstanceState] {
        presence.recordClient()
        return world.cluster.instanceStates
    }
}

extension FakeConsul.Agent: Hashable, CustomStringConvertible {
    /// The agent's name.
    public var description: String { name }

    /// Returns true if both are the same agent of the same simulation.
    public static func == (a: Self, b: Self) -> Bool {
        a.number == b.number && a.transport.consul === b.transport.consul
    }

    /// Hashes the agent's position in its cluster.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(number)
    }
}
