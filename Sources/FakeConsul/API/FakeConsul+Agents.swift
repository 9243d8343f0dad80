// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The size of a datacenter. An integer literal is a number of servers.
    public struct Datacenter: Sendable, Equatable, ExpressibleByIntegerLiteral {
        /// The number of servers.
        public var servers: Int
        /// The number of client agents.
        public var clients: Int

        /// Creates a datacenter with the given numbers of servers and client agents.
        public init(servers: Int, clients: Int = 0) {
            self.servers = servers
            self.clients = clients
        }

        /// Creates a datacenter that has only servers.
        public init(integerLiteral servers: Int) {
            self.init(servers: servers)
        }
    }

    /// The name and addresses of an agent.
    public struct AgentInfo: Sendable, Equatable {
        /// The agent's unique name in the simulation, such as `s1` or `c2`, or `s1.dc2` outside the first datacenter. A
        /// single agent uses its node name.
        public let name: String
        /// The node name in the catalog.
        public let node: String
        /// The name of the agent's datacenter.
        public let datacenter: String
        /// True for a server, false for a client agent.
        public let isServer: Bool
        /// The address of the agent's HTTP API, as `host:port`. Empty if the agent is not listening yet; see
        /// `listen(at:)`.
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
            address = host.listeners.addresses(of: number).first ?? ""
            httpsAddress = host.listeners.addresses(of: number, for: .https).first
            dnsAddress = host.listeners.addresses(of: number, for: .dns).first
            clusterAddress = agent.identity.address
        }

        /// The URL of the agent's HTTP API, `http://127.0.0.1:PORT`. Traps if the agent is not listening yet.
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

    /// A handle for sending requests to one agent.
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
        /// The ACL token for requests that don't set their own; empty for none.
        private(set) var token = ""

        /// The agent's name, such as `s1`.
        public var name: String { info.name }
        /// The URL of the agent's HTTP API, `http://127.0.0.1:PORT`.
        public var url: String { info.url }
        /// The address of the agent's HTTP API, as `host:port`.
        public var address: String { info.address }
        /// The address of the agent's DNS server over UDP and TCP, as `host:port`; nil if `ports.dns` is -1.
        public var dnsAddress: String? { info.dnsAddress }

        /// Returns a copy of this handle that sends an ACL token with its requests.
        ///
        /// ```swift
        /// await consul.first.withToken(secret).kv.put("config/color", "blue")
        /// ```
        public func withToken(_ token: String) -> Agent {
            var agent = self
            agent.token = token
            return agent
        }

        /// The KV store, as this agent sees it.
        public var kv: KV { KV(agent: self) }

        /// Sends a request to the agent in process and returns the response. See `FakeConsul.send`.
        @discardableResult
        public func send(
            _ method: String,
            _ target: String,
            headers: [(name: String, value: String)] = [],
            body: [UInt8] = []
        ) async -> ConsulResponse {
            await consul.send(method, target, headers: addingToken(headers), body: body, toAgent: number)
        }

        /// Sends a request, and auto-advances a paused clock if the request needs virtual time to complete.
        ///
        /// A failed read is retried for a while, because the agent may not know yet that its leader is gone.
        @discardableResult
        func sendAutoAdvancing(_ method: String, _ target: String, body: [UInt8] = []) async -> ConsulResponse {
            var response = await consul.withAutoAdvance { await send(method, target, body: body) }
            guard method == "GET", response.status >= 500 else { return response }

            try? await consul.wait(within: .seconds(15)) {
                response = await send(method, target, body: body)
                return response.status < 500
            }

            return response
        }

        private func addingToken(_ headers: [(name: String, value: String)]) -> [(name: String, value: String)] {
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

    /// Opens an agent's ports if they are not open yet, and returns the agent with its addresses.
    ///
    /// In a cluster of more than 60 agents, only the servers and the first 50 client agents of each datacenter listen
    /// at startup. In-process requests don't need a port: `await consul.agent("c51").kv.get("color")`.
    ///
    /// ```swift
    /// let client = MyConsulClient(try await consul.listen(at: "c51").url)
    /// ```
    ///
    /// - Throws: `StartError` if the process has reached its limit of open files.
    @discardableResult
    public func listen(at name: String) throws(StartError) -> Agent {
        let number = agent(name).number
        guard let host else { throw StartError("the simulation was stopped") }

        do throws(IOError) {
            try host.listen(onDemand: number)
        } catch {
            throw StartError(error.message)
        }

        knownAgents { $0[number] = AgentInfo(number, of: host) }
        return agent(name)
    }

    /// The first agent, which is the default for calls that don't specify one. In a cluster, this is `s1`.
    public nonisolated var first: Agent { Agent(info: agents[0], consul: self, number: 0) }

    /// Returns the URL of an agent's HTTP API, `http://127.0.0.1:PORT`, or nil if there is no agent with this name.
    /// Traps if the agent is not listening yet.
    public nonisolated func url(of agent: String) -> String? {
        agents.first { $0.name == agent }?.url
    }

    /// The name of the first datacenter's leader, or nil. If two servers claim leadership, as can happen during a
    /// partition, this is the server with the higher term.
    public var leader: String? { agents.first.flatMap { leader(of: $0.datacenter) } }

    /// Returns the name of a datacenter's leader, or nil.
    public func leader(of datacenter: String) -> String? {
        host?.leader(of: datacenter).map { agents[$0.number].name }
    }

    /// The simulated service instances, with their addresses, liveness and call counts.
    ///
    /// ```swift
    /// try await consul.withFault(.crash("web-2")) {
    ///     try await shop.order()                                 // must find another instance
    /// }
    /// #expect(await consul.instances[1].calls < 3)
    /// ```
    ///
    /// To see individual calls, filter `journal` by `agent: "web-2"`.
    public var instances: [InstanceState] { host?.change(as: nil) { $0.cluster.instanceStates } ?? [] }

    /// The state of a health check.
    public enum Health: String, Sendable {
        case passing, warning, critical
    }

    /// A service to register. It has a TTL check, whose state the test controls with `setCheck`.
    public struct Service: Sendable {
        /// The service's name.
        public var name: String
        /// The service ID. Defaults to the name.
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

        /// Creates a service definition.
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
    /// - Throws: `RequestError` with Consul's message if the agent rejects the service.
    public func register(_ service: Service) async throws(RequestError) {
        try await first.register(service)
    }

    /// Removes a service and its checks from the first agent.
    public func deregister(service id: String) async throws(RequestError) {
        try await first.deregister(service: id)
    }

    /// Sets the status of a TTL check on the first agent. Checks created by `register` have a TTL of 24 hours.
    public func setCheck(_ id: String, _ health: Health, output: String = "") async throws(RequestError) {
        try await first.setCheck(id, health, output: output)
    }

    /// An error response from an agent.
    public struct RequestError: Error, CustomStringConvertible, Sendable {
        /// The HTTP status code.
        public let status: Int
        /// Consul's error message.
        public let description: String

        /// Creates an error from a status code and a message.
        public init(status: Int, description: String) {
            self.status = status
            self.description = description
        }
    }
}

extension FakeConsul.Agent {
    /// Registers a service with the agent.
    ///
    /// - Throws: `RequestError` with Consul's message if the agent rejects the service.
    public func register(_ service: FakeConsul.Service) async throws(FakeConsul.RequestError) {
        try await put("/v1/agent/service/register", service.json)
    }

    /// Removes a service and its checks from the agent.
    public func deregister(service id: String) async throws(FakeConsul.RequestError) {
        try await put("/v1/agent/service/deregister/" + PercentEncoding.encodePath(id), nil)
    }

    /// Sets the status of a TTL check on the agent. Checks created by `register` have a TTL of 24 hours.
    public func setCheck(
        _ id: String,
        _ health: FakeConsul.Health,
        output: String = ""
    ) async throws(FakeConsul.RequestError) {
        let body: JSONMembers = ["Status": health.rawValue, "Output": output]
        try await put("/v1/agent/check/update/" + PercentEncoding.encodePath(id), body.document)
    }

    private func put(_ target: String, _ body: JSONValue?) async throws(FakeConsul.RequestError) {
        let response = await sendAutoAdvancing("PUT", target, body: Array((body?.orderedJSON ?? "").utf8))
        if response.status != 200 {
            throw FakeConsul.RequestError(status: response.status, description: response.text)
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
