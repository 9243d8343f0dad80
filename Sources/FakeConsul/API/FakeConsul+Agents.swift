// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The size of a datacenter. An integer literal is a number of servers.
    public struct Datacenter: Sendable, Equatable, ExpressibleByIntegerLiteral {
        /// The number of servers.
        public var servers: Int
        /// The number of client agents.
        public var clients: Int

        /// Makes the size of a datacenter.
        public init(servers: Int, clients: Int = 0) {
            self.servers = servers
            self.clients = clients
        }

        /// Makes a datacenter with servers only.
        public init(integerLiteral servers: Int) {
            self.init(servers: servers)
        }
    }

    /// The name and addresses of an agent.
    public struct AgentInfo: Sendable, Equatable {
        /// The agent's unique name in the simulation: `s1`, `c2`, or `s1.dc2` in other datacenters than the first. A
        /// single agent has its node name.
        public let name: String
        /// The node name in the catalog.
        public let node: String
        /// The name of the agent's datacenter.
        public let datacenter: String
        /// True for a server, false for a client agent.
        public let isServer: Bool
        /// The address of the agent's HTTP API, as `host:port`; empty if it does not listen yet: see `listen(at:)`.
        public let address: String
        /// The address of the agent's HTTPS API, as `host:port`; nil if the configuration has no `ports.https`.
        public let httpsAddress: String?
        /// The address of the agent's DNS server over UDP and TCP, as `host:port`; nil if `ports.dns` is -1.
        public let dnsAddress: String?
        /// The agent's simulated address within the cluster, as in `/v1/agent/members`. You cannot connect to it.
        public let clusterAddress: String

        init(_ number: Int, of host: Host) {
            let agent = host.plan.agents[number]
            name = agent.name
            node = agent.identity.nodeName
            datacenter = agent.identity.datacenter
            isServer = agent.identity.isServer
            address = host.addresses(of: number).first ?? ""
            httpsAddress = host.secureAddresses(of: number).first
            dnsAddress = host.dnsAddresses(of: number).first
            clusterAddress = agent.identity.address
        }

        /// The URL of the agent's HTTP API, `http://127.0.0.1:PORT`. Traps if it does not listen yet.
        public var url: String {
            precondition(
                !address.isEmpty,
                "\(name) has no port yet: call `try await consul.listen(at: \"\(name)\")`"
            )
            return "http://" + address
        }

        /// The URL of the agent's HTTPS API, `https://127.0.0.1:PORT`; nil if it has none.
        public var httpsURL: String? { httpsAddress.map { "https://" + $0 } }
    }

    /// An agent to send requests to.
    ///
    /// ```swift
    /// let s2 = consul.agent("s2")
    /// await s2.kv.put("config/color", "blue")
    /// let client = MyConsulClient(s2.url)
    /// ```
    public struct Agent: Sendable {
        /// The agent's name and addresses.
        public let info: AgentInfo
        let consul: FakeConsul
        let number: Int
        /// The token for requests that have none of their own; empty for none.
        private(set) var token = ""

        /// The agent's name, such as `s1`.
        public var name: String { info.name }
        /// The URL of the agent's HTTP API, `http://127.0.0.1:PORT`.
        public var url: String { info.url }
        /// The same address as `host:port`.
        public var address: String { info.address }
        /// The address of the agent's DNS server over UDP and TCP, as `host:port`; nil if `ports.dns` is -1.
        public var dnsAddress: String? { info.dnsAddress }

        /// Returns the same agent, whose requests then carry an ACL token.
        ///
        /// ```swift
        /// await consul.first.bearing(secret).kv.put("config/color", "blue")
        /// ```
        public func bearing(_ token: String) -> Agent {
            var agent = self
            agent.token = token
            return agent
        }

        /// The KV store, as this agent sees it.
        public var kv: KV { KV(agent: self) }

        /// Sends a request to the agent without a socket and returns the answer: see `FakeConsul.send`.
        @discardableResult
        public func send(
            _ method: String,
            _ target: String,
            headers: [(name: String, value: String)] = [],
            body: [UInt8] = []
        ) async -> HTTPAnswer {
            await consul.send(method, target, headers: withToken(headers), body: body, toAgent: number)
        }

        /// Sends a request that never blocks. If it needs virtual time, a paused clock advances.
        ///
        /// A failed read is retried for a while, because the agent may not know yet that its leader is gone.
        @discardableResult
        func ask(_ method: String, _ target: String, body: [UInt8] = []) async -> HTTPAnswer {
            var answer = await consul.hurrying { await send(method, target, body: body) }
            guard method == "GET", answer.status >= 500 else { return answer }

            try? await consul.wait(within: .seconds(15)) {
                answer = await send(method, target, body: body)
                return answer.status < 500
            }

            return answer
        }

        private func withToken(_ headers: [(name: String, value: String)]) -> [(name: String, value: String)] {
            let name = HTTPHeader.consulToken.name
            if token.isEmpty || headers.contains(where: { $0.name.equalsIgnoringASCIICase(name) }) {
                return headers
            }
            return headers + [(name, token)]
        }
    }

    /// Returns the agent with this name. Traps if there is none, because that is a mistake in the test.
    public nonisolated func agent(_ name: String) -> Agent {
        guard let number = agents.firstIndex(where: { $0.name == name }) else {
            preconditionFailure("unknown agent \(name); the agents are \(agents.map(\.name).joined(separator: ", "))")
        }
        return Agent(info: agents[number], consul: self, number: number)
    }

    /// Opens the ports of an agent, and returns it with its addresses. Does nothing if it has some.
    ///
    /// In a cluster of more than 60 agents, only the servers and the first 50 client agents of each datacenter have
    /// ports from the start. Requests from Swift need none: `await consul.agent("c51").kv.get("color")`.
    ///
    /// ```swift
    /// let client = MyConsulClient(try await consul.listen(at: "c51").url)
    /// ```
    ///
    /// - Throws: `StartError` if the process may not open more files.
    @discardableResult
    public func listen(at name: String) throws(StartError) -> Agent {
        let number = agent(name).number
        guard let host else { throw StartError("the simulation was stopped") }

        do throws(IOError) {
            try host.listen(asked: number)
        } catch {
            throw StartError(error.message)
        }

        knownAgents { $0[number] = AgentInfo(number, of: host) }
        return agent(name)
    }

    /// The first agent, which gets all requests that name no agent. In a cluster, this is `s1`.
    public nonisolated var first: Agent { Agent(info: agents[0], consul: self, number: 0) }

    /// Returns the URL of an agent's HTTP API, `http://127.0.0.1:PORT`, or nil if there is no agent with this name.
    /// Traps if the agent does not listen yet.
    public nonisolated func url(of agent: String) -> String? {
        agents.first { $0.name == agent }?.url
    }

    /// The name of the first datacenter's leader, or nil. If two servers believe to lead, as in a partition, this is
    /// the one with the later term.
    public var leader: String? { agents.first.flatMap { leader(of: $0.datacenter) } }

    /// Returns the name of a datacenter's leader, or nil.
    public func leader(of datacenter: String) -> String? {
        host?.leader(of: datacenter).map { agents[$0.number].name }
    }

    /// The service instances: where they answer, whether they are alive, and how often they were called.
    ///
    /// ```swift
    /// try await consul.withFault(.crash("web-2")) {
    ///     try await shop.order()                                 // must find another instance
    /// }
    /// #expect(await consul.instances[1].calls < 3)
    /// ```
    ///
    /// `journal` has the calls one by one: filter by `agent: "web-2"`.
    public var instances: [InstanceState] { host?.change(as: nil) { $0.cluster.instanceStates } ?? [] }

    /// The state of a health check.
    public enum Health: String, Sendable {
        case passing, warning, critical
    }

    /// A service to register. It has a TTL check, whose state the test controls with `setCheck`.
    public struct Service: Sendable {
        /// The service's name.
        public var name: String
        /// The ID of this instance; by default the name.
        public var id: String
        /// The service's address; if it is empty, clients use the node's address.
        public var address: String
        /// The service's port.
        public var port: Int
        /// The service's tags.
        public var tags: [String]
        /// The service's metadata.
        public var meta: [String: String]
        /// The initial state of the check; nil for a service without a check.
        public var health: Health?

        /// Makes a service to register.
        public init(
            _ name: String,
            id: String = "",
            address: String = "",
            port: Int = 0,
            tags: [String] = [],
            meta: [String: String] = [:],
            health: Health? = .passing
        ) {
            self.name = name
            self.id = id.isEmpty ? name : id
            self.address = address
            self.port = port
            self.tags = tags
            self.meta = meta
            self.health = health
        }

        /// The ID of the service's check, for `setCheck`.
        public var checkID: String { "service:" + id }
    }

    /// Registers a service with the first agent.
    ///
    /// - Throws: `Refusal` with Consul's own message if the agent refuses it.
    public func register(_ service: Service) async throws(Refusal) {
        try await first.register(service)
    }

    /// Removes a service and its checks from the first agent.
    public func deregister(service id: String) async throws(Refusal) {
        try await first.deregister(service: id)
    }

    /// Sets the state of a TTL check on the first agent. A check from `register` keeps it for 24 hours of virtual time.
    public func setCheck(_ id: String, _ health: Health, output: String = "") async throws(Refusal) {
        try await first.setCheck(id, health, output: output)
    }

    /// The error of an agent that refused a request.
    public struct Refusal: Error, CustomStringConvertible, Sendable {
        /// The HTTP status of the answer.
        public let status: Int
        /// Consul's own message.
        public let description: String

        /// Makes an error from an answer.
        public init(status: Int, description: String) {
            self.status = status
            self.description = description
        }
    }
}

extension FakeConsul.Agent {
    /// Registers a service with the agent.
    ///
    /// - Throws: `Refusal` with Consul's own message if the agent refuses it.
    public func register(_ service: FakeConsul.Service) async throws(FakeConsul.Refusal) {
        try await put("/v1/agent/service/register", service.json)
    }

    /// Removes a service and its checks from the agent.
    public func deregister(service id: String) async throws(FakeConsul.Refusal) {
        try await put("/v1/agent/service/deregister/" + PercentEncoding.encodePath(id), nil)
    }

    /// Sets the state of a TTL check on the agent. A check from `register` keeps it for 24 hours of virtual time.
    public func setCheck(
        _ id: String,
        _ health: FakeConsul.Health,
        output: String = ""
    ) async throws(FakeConsul.Refusal) {
        let body: JSONMembers = ["Status": health.rawValue, "Output": output]
        try await put("/v1/agent/check/update/" + PercentEncoding.encodePath(id), body.document)
    }

    private func put(_ target: String, _ body: JSONValue?) async throws(FakeConsul.Refusal) {
        let answer = await ask("PUT", target, body: Array((body?.orderedJSON ?? "").utf8))
        if answer.status != 200 {
            throw FakeConsul.Refusal(status: answer.status, description: answer.text)
        }
    }
}

extension FakeConsul.Service {
    fileprivate var json: JSONValue {
        let service: JSONMembers = [
            "ID": id,
            "Name": name,
            "Address": address,
            "Port": port,
            "Tags": tags,
            "Meta": meta,
        ]

        guard let health else { return service.document }

        let check: JSONMembers = ["TTL": "24h", "Status": health.rawValue]
        return .object(service.document.members + [("Check", check.document)])
    }
}
