// SPDX-License-Identifier: MIT

/// An agent's listeners, and the reasons why they are closed.
struct AgentSite {
    var options = HTTPServer.ListenOptions()
    var doors: [AgentDoor] = []
    var closedBy: Set<ClosedListeners> = []
    /// True if a retry to open the listeners is scheduled.
    fileprivate var isRetrying = false

    fileprivate func addresses(for service: AgentDoor.Service) -> [String] {
        doors.filter { $0.service == service }.map(\.address.text)
    }
}

struct AgentDoor {
    enum Service {
        case http, https, dns
    }

    let service: Service
    /// The address with the actual port, so that the listener reopens on the same one.
    let address: ListenAddress

    fileprivate func isClosed(by reasons: Set<ClosedListeners>) -> Bool {
        reasons.contains(.process) || reasons.contains(service == .dns ? .move : .wire)
    }
}

enum ClosedListeners {
    /// The simulation has stopped the agent's process.
    case process
    /// A fault between the agent and its HTTP clients.
    case wire
    /// The process is joining another world. Its HTTP clients wait, but DNS clients have to retry.
    case move
}

extension ListenerID {
    init(agent: Int, number: Int) {
        self.init(agent << 16 | number)
    }

    var agent: Int { number >> 16 }
}

extension Host {
    /// The delay before retrying a port that is in use.
    private static let retryPause = Duration.milliseconds(200)

    /// The number of client agents per datacenter that listen at startup in a large cluster. The rest would need
    /// thousands of sockets, and are rarely used.
    private static let listeningClients = 50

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

            let isFirst = clients[plan.identity.datacenter, default: 0] <= Self.listeningClients
            if isFirst || self.plan.agents.count <= Cluster.mostListed {
                try open(agent)
            } else {
                silentAgents.insert(agent)
                setAddress("", of: agent)
            }
        }
    }

    /// Opens an agent's listeners on demand, unless it already has some.
    func listen(asked agent: Int) throws(IOError) {
        guard silentAgents.contains(agent) else { return }

        let reasons = sites[agent]?.closedBy ?? []
        do throws(IOError) {
            try openAgent?(agent)
        } catch {
            closeDoors(of: agent) { _ in true }
            sites[agent] = AgentSite(closedBy: reasons)
            setAddress("", of: agent)
            throw error
        }

        silentAgents.remove(agent)
        // The new ports must refuse connections while the agent is dead.
        for reason in reasons {
            refuseConnections(to: agent, because: reason)
        }
    }

    /// Opens the listeners of agents on demand, and returns a response with their addresses.
    func listen(asked agents: [Int]) -> Response {
        // In a shared world, an agent may belong to another process, which owns its listeners.
        let own = agents.map { $0 - firstAgent }.filter(plan.agents.indices.contains)
        if own.isEmpty {
            return .text("the agent has its own process: /sim/v1/cluster has its address", .badRequest)
        }

        do throws(IOError) {
            for agent in own {
                try listen(asked: agent)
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
        var site = AgentSite()
        site.options.limiter = ConnectionLimiter(maxPerClient: configuration.limits.httpMaxConnectionsPerClient)
        site.options.maxHeadBytes = configuration.http.maxHeaderBytes
        sites[agent] = site
        try open(addresses, for: .http, of: agent)
        try open(secure, for: .https, of: agent)
        let texts = self.addresses(of: agent)
        setAddress(texts.first ?? "", of: agent)
        return texts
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
        for service: AgentDoor.Service,
        of agent: Int
    ) throws(IOError) {
        for address in addresses {
            let number = sites[agent]?.doors.count ?? 0
            let port = try open(
                AgentDoor(service: service, address: address),
                ListenerID(agent: agent, number: number)
            )

            sites[agent, default: AgentSite()].doors.append(
                AgentDoor(service: service, address: address.at(port: port))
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

    func open(_ door: AgentDoor, _ id: ListenerID) throws(IOError) -> UInt16 {
        if door.service == .dns, case .tcp(let ip, let port) = door.address {
            return try openDNS().listen(ip: ip, port: port, as: id)
        }
        var options = sites[id.agent]?.options ?? HTTPServer.ListenOptions()
        options.tls = door.service == .https ? tls : nil
        return try openServer().listen(to: door.address, as: id, options)
    }

    /// Opens the control API's listener: at the configured address, or else on the first free default port, or else on
    /// any free port.
    ///
    /// - Parameter httpPort: the first agent's port. If it is 0, the control API uses any free port, like the agents.
    func listenForControl(_ settings: AgentConfiguration.Simulation, httpPort: Int) throws(IOError) {
        var ip = IPAddress.loopbackV4
        var ports = httpPort == 0 ? [0] : RunningSimulation.ports + [0]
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
        sites[agent]?.addresses(for: .http) ?? []
    }

    func secureAddresses(of agent: Int) -> [String] {
        sites[agent]?.addresses(for: .https) ?? []
    }

    func dnsAddresses(of agent: Int) -> [String] {
        sites[agent]?.addresses(for: .dns) ?? []
    }

    func refusesConnections(to agent: Int) -> Bool {
        sites[agent].map { !$0.closedBy.isDisjoint(with: [.process, .wire]) } ?? false
    }

    /// Closes an agent's listeners and resets their connections. If its process has died, in-process requests fail too.
    func refuseConnections(to agent: Int, because reason: ClosedListeners) {
        sites[agent, default: AgentSite()].closedBy.insert(reason)
        if reason != .move {
            // Send the responses that the agent produced earlier, possibly in this iteration of the loop.
            flushDirectories()
            http?.flush()
        }

        closeDoors(of: agent) { $0.isClosed(by: [reason]) }
        if reason == .process {
            requests.dropAll(to: firstAgent + agent)
        }

        resetTunnels(to: agent)
    }

    private func closeDoors(of agent: Int, where isChosen: (AgentDoor) -> Bool) {
        for (number, door) in (sites[agent]?.doors ?? []).enumerated() where isChosen(door) {
            let id = ListenerID(agent: agent, number: number)
            if door.service == .dns {
                dns?.close(id)
            } else {
                http?.close(id, resettingConnections: true)
            }
        }
    }

    /// Reopens an agent's listeners, unless another reason keeps them closed.
    func acceptConnections(to agent: Int, despite reason: ClosedListeners) {
        if sites[agent]?.closedBy.remove(reason) != nil {
            reopen(agent)
        }
    }

    /// Reopens the listeners of all agents, regardless of why they were closed.
    func acceptAllConnections() {
        for agent in sites.keys.sorted() where sites[agent]?.closedBy.isEmpty == false {
            sites[agent]?.closedBy = []
            reopen(agent)
        }
    }

    /// Reopens an agent's closed listeners. If another process has taken a port, logs the error and retries later.
    func reopen(_ agent: Int) {
        // Both are nil after shutdown.
        guard http != nil || dns != nil, let site = sites[agent] else { return }

        var failure: String?
        for (number, door) in site.doors.enumerated() where !door.isClosed(by: site.closedBy) {
            let id = ListenerID(agent: agent, number: number)
            if http?.isListening(id) == true || dns?.isListening(id) == true {
                continue
            }

            do throws(IOError) {
                _ = try open(door, id)
            } catch {
                failure = error.message
            }
        }

        guard let failure else { return }

        let line = AgentLog.Line("agent", "cannot listen again", ["error": failure])
        world.cluster.log(.error, line, of: ownAgent(world.cluster.instances[agent]?.agent ?? agent))

        if site.isRetrying {
            return
        }

        sites[agent]?.isRetrying = true
        loop.schedule(after: Self.retryPause) { [weak self] in
            self?.sites[agent]?.isRetrying = false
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
