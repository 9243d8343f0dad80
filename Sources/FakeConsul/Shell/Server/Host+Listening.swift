// SPDX-License-Identifier: MIT

/// An agent's listeners, and the reasons why they are closed.
struct AgentListeners {
    var options = HTTPServer.ListenOptions()
    var listeners: [AgentListener] = []
    var closedBy: Set<ListenerCloseReason> = []
    /// True if a retry to open the listeners is scheduled.
    fileprivate var isRetrying = false

    fileprivate func addresses(for service: AgentListener.Service) -> [String] {
        listeners.filter { $0.service == service }.map(\.address.text)
    }
}

struct AgentListener {
    enum Service {
        case http, https, dns
    }

    let service: Service
    /// The address with the actual port, so that the listener reopens on the same one.
    let address: ListenAddress

    fileprivate func isClosed(by reasons: Set<ListenerCloseReason>) -> Bool {
        reasons.contains(.process) || reasons.contains(service == .dns ? .joiningWorld : .wire)
    }
}

enum ListenerCloseReason {
    /// The simulation has stopped the agent's process.
    case process
    /// A fault between the agent and its HTTP clients.
    case wire
    /// The process is joining another world. Its HTTP clients wait, but DNS clients have to retry.
    case joiningWorld
}

extension ListenerID {
    init(agent: Int, number: Int) {
        self.init(agent << 16 | number)
    }

    var agent: Int { number >> 16 }
}

extension Host {
    /// The delay before retrying a port that is in use.
    private static let retryDelay = Duration.milliseconds(200)

    /// The number of client agents per datacenter that listen at startup in a large cluster. The rest would need
    /// thousands of sockets, and are rarely used.
    private static let maxListeningClients = 50

    /// Opens the listeners of the servers and of the first client agents.
    ///
    /// - Parameter open: opens the listeners of one agent. It is called for the remaining agents on demand.
    func listen(_ open: @escaping (Int) throws(IOError) -> Void) throws(IOError) {
        openAgent = open
        var clients: [String: Int] = [:]
        for (agent, plan) in plan.agents.enumerated() {
            if !plan.identity.isServer {
                clients[plan.identity.datacenter, default: 0] += 1
            }

            let isFirst = clients[plan.identity.datacenter, default: 0] <= Self.maxListeningClients
            if isFirst || self.plan.agents.count <= Cluster.maxListedAgents {
                try open(agent)
            } else {
                agentsWithoutListeners.insert(agent)
                setAddress("", of: agent)
            }
        }
    }

    /// Opens an agent's listeners on demand, unless it already has some.
    func listen(onDemand agent: Int) throws(IOError) {
        guard agentsWithoutListeners.contains(agent) else { return }

        let reasons = agentListeners[agent]?.closedBy ?? []
        do throws(IOError) {
            try openAgent?(agent)
        } catch {
            closeListeners(of: agent) { _ in true }
            agentListeners[agent] = AgentListeners(closedBy: reasons)
            setAddress("", of: agent)
            throw error
        }

        agentsWithoutListeners.remove(agent)
        // The new ports must refuse connections while the agent is dead.
        for reason in reasons {
            refuseConnections(to: agent, because: reason)
        }
    }

    /// Opens the listeners of agents on demand, and returns a response with their addresses.
    func listen(onDemand agents: [Int]) -> Response {
        // In a shared world, an agent may belong to another process, which owns its listeners.
        let own = agents.map { $0 - firstAgent }.filter(plan.agents.indices.contains)
        if own.isEmpty {
            return .text("the agent runs in another process; see /sim/v1/cluster for its address", .badRequest)
        }

        do throws(IOError) {
            for agent in own {
                try listen(onDemand: agent)
            }
        } catch {
            return .text(error.message, .badRequest)
        }

        return .json(Array(JSONValue.array(own.map { describe($0).document }).pretty(indentation: "    ").utf8))
    }

    /// Returns an agent's names and addresses.
    func describe(_ agent: Int) -> JSONMembers {
        let plan = plan.agents[agent]
        return [
            "name": plan.name,
            "node": plan.identity.nodeName,
            "datacenter": plan.identity.datacenter,
            "server": plan.identity.isServer,
            "address": plan.identity.address,
            "http": addresses(of: agent),
            "https": secureAddresses(of: agent),
            "dns": dnsAddresses(of: agent),
        ]
    }

    private func setAddress(_ http: String, of agent: Int) {
        plan.agents[agent].identity.httpAddress = http
        ownAgent(agent).identity.httpAddress = http
    }

    /// Opens an agent's listeners.
    ///
    /// - Parameters:
    ///   - addresses: the addresses for HTTP.
    ///   - secure: the addresses for HTTPS. If there are any, `openTLS` must have been called.
    /// - Returns: the HTTP addresses, as `host:port` or the path of a socket.
    @discardableResult
    func listen(
        to addresses: [ListenAddress],
        secure: [ListenAddress] = [],
        of agent: Int
    ) throws(IOError) -> [String] {
        let configuration = plan.agents[agent].configuration
        var entry = AgentListeners()
        entry.options.limiter = ConnectionLimiter(maxPerClient: configuration.limits.httpMaxConnectionsPerClient)
        entry.options.maxHeadBytes = configuration.http.maxHeaderBytes
        agentListeners[agent] = entry
        try open(addresses, for: .http, of: agent)
        try open(secure, for: .https, of: agent)
        let httpAddresses = self.addresses(of: agent)
        setAddress(httpAddresses.first ?? "", of: agent)
        return httpAddresses
    }

    /// Opens an agent's DNS listeners. Returns their addresses as `host:port`, each for UDP and TCP.
    @discardableResult
    func listenForDNS(at addresses: [ListenAddress], of agent: Int) throws(IOError) -> [String] {
        try open(
            addresses.filter {
                if case .tcp = $0 {
                    true
                } else {
                    false
                }
            },
            for: .dns,
            of: agent
        )

        return dnsAddresses(of: agent)
    }

    private func open(
        _ addresses: [ListenAddress],
        for service: AgentListener.Service,
        of agent: Int
    ) throws(IOError) {
        for address in addresses {
            let number = agentListeners[agent]?.listeners.count ?? 0
            let port = try open(
                AgentListener(service: service, address: address),
                ListenerID(agent: agent, number: number)
            )

            agentListeners[agent, default: AgentListeners()].listeners.append(
                AgentListener(service: service, address: address.at(port: port))
            )
        }

        let listeners = ListenerAddresses(
            http: self.addresses(of: agent),
            https: secureAddresses(of: agent),
            dns: dnsAddresses(of: agent)
        )

        plan.agents[agent].identity.listeners = listeners
        ownAgent(agent).identity.listeners = listeners
    }

    func open(_ listener: AgentListener, _ id: ListenerID) throws(IOError) -> UInt16 {
        if listener.service == .dns, case .tcp(let ip, let port) = listener.address {
            return try openDNS().listen(ip: ip, port: port, as: id)
        }
        var options = agentListeners[id.agent]?.options ?? HTTPServer.ListenOptions()
        options.tls = listener.service == .https ? tls : nil
        return try openServer().listen(to: listener.address, as: id, options)
    }

    /// Opens the control API's listener: at the configured address, or else on the first free default port, or else on
    /// any free port.
    ///
    /// - Parameter httpPort: the first agent's port. If it is 0, the control API uses any free port, like the agents.
    func listenForControl(_ settings: AgentConfiguration.Simulation, httpPort: Int) throws(IOError) {
        var ip = IPAddress.loopbackV4
        var ports = httpPort == 0 ? [0] : AgentConfiguration.controlPorts + [0]
        if case .ip(let configured, let port)? = settings.address {
            ip = configured
            ports = [port]
        }

        simAccess = SimAccess(token: settings.token, isBeyondLoopback: !ip.isLoopback)
        let http = openServer()
        while true {
            let port = ports.removeFirst()
            do throws(IOError) {
                let address = ListenAddress.tcp(ip: ip.description, port: UInt16(clamping: port))
                simAddress = ip.description(port: Int(try http.listen(to: address, as: .control)))
                return
            } catch {
                if ports.isEmpty {
                    throw error
                }
                isSimPortTaken = true
            }
        }
    }

    /// Returns an agent's HTTP addresses, even while a fault keeps them closed.
    func addresses(of agent: Int) -> [String] {
        agentListeners[agent]?.addresses(for: .http) ?? []
    }

    func secureAddresses(of agent: Int) -> [String] {
        agentListeners[agent]?.addresses(for: .https) ?? []
    }

    func dnsAddresses(of agent: Int) -> [String] {
        agentListeners[agent]?.addresses(for: .dns) ?? []
    }

    func refusesConnections(to agent: Int) -> Bool {
        agentListeners[agent].map { !$0.closedBy.isDisjoint(with: [.process, .wire]) } ?? false
    }

    /// Closes an agent's listeners and resets their connections. If its process has died, in-process requests fail too.
    func refuseConnections(to agent: Int, because reason: ListenerCloseReason) {
        agentListeners[agent, default: AgentListeners()].closedBy.insert(reason)
        if reason != .joiningWorld {
            // Send the responses that the agent produced earlier, possibly in this iteration of the loop.
            flushDirectories()
            http?.flush()
        }

        closeListeners(of: agent) { $0.isClosed(by: [reason]) }
        if reason == .process {
            requests.dropAll(to: firstAgent + agent)
        }

        resetTunnels(to: agent)
    }

    private func closeListeners(of agent: Int, where predicate: (AgentListener) -> Bool) {
        for (number, listener) in (agentListeners[agent]?.listeners ?? []).enumerated() where predicate(listener) {
            let id = ListenerID(agent: agent, number: number)
            if listener.service == .dns {
                dns?.close(id)
            } else {
                http?.close(id, resettingConnections: true)
            }
        }
    }

    /// Reopens an agent's listeners, unless another reason keeps them closed.
    func acceptConnections(to agent: Int, clearing reason: ListenerCloseReason) {
        if agentListeners[agent]?.closedBy.remove(reason) != nil {
            reopen(agent)
        }
    }

    /// Reopens the listeners of all agents, regardless of why they were closed.
    func acceptAllConnections() {
        for agent in agentListeners.keys.sorted() where agentListeners[agent]?.closedBy.isEmpty == false {
            agentListeners[agent]?.closedBy = []
            reopen(agent)
        }
    }

    /// Reopens an agent's closed listeners. If another process has taken a port, logs the error and retries later.
    func reopen(_ agent: Int) {
        // Both are nil after shutdown.
        guard http != nil || dns != nil, let entry = agentListeners[agent] else { return }

        var failure: String?
        for (number, listener) in entry.listeners.enumerated() where !listener.isClosed(by: entry.closedBy) {
            let id = ListenerID(agent: agent, number: number)
            if http?.isListening(id) == true || dns?.isListening(id) == true {
                continue
            }

            do throws(IOError) {
                _ = try open(listener, id)
            } catch {
                failure = error.message
            }
        }

        guard let failure else { return }

        let line = AgentLog.Line("agent", "failed to reopen listener", ["error": failure])
        world.cluster.log(.error, line, of: ownAgent(world.cluster.instances[agent]?.agent ?? agent))

        if entry.isRetrying {
            return
        }

        agentListeners[agent]?.isRetrying = true
        loop.schedule(after: Self.retryDelay) { [weak self] in
            self?.agentListeners[agent]?.isRetrying = false
            self?.reopen(agent)
        }
    }
}

extension ListenAddress {
    /// Returns the same address with the port that the system chose.
    fileprivate func at(port: UInt16) -> ListenAddress {
        if case .tcp(let ip, 0) = self {
            .tcp(ip: ip, port: port)
        } else {
            self
        }
    }
}
