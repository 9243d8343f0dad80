// SPDX-License-Identifier: MIT

/// Connects virtual sockets to agents, service instances and the servers of the user's code.
///
/// Each agent has a machine with the agent's address, on which it listens at the same HTTP port.
final class VirtualNetwork {
    struct Listener {
        let id: Int
        let address: VirtualAddress
        let owner: VirtualSocket.Owner
        let accept: (VirtualSocket, _ client: VirtualAddress) -> Void
    }

    let http: VirtualHTTPServer
    let agentPort: Int
    /// The agent that the test itself reaches at `localhost`.
    let defaultAgent: Int
    private(set) var listeners: [Listener] = []

    private let world: World
    private let transit: Transit
    private var agentsByHost: [String: Int] = [:]
    /// The addresses of all listeners so far, including closed ones.
    private var usedAddresses: Set<VirtualAddress> = []
    private var connectionCount = 0

    private static let ephemeralPorts = 32_768..<61_000

    init(on driver: EmbeddedWorld, evidence: SimulationEvidence) {
        world = driver.world
        transit = Transit(driver)
        http = VirtualHTTPServer(on: driver, evidence: evidence)

        let agents = world.cluster.agents
        let port = agents[0].configuration.ports.http
        agentPort = port > 0 ? port : 8500
        defaultAgent = world.cluster.directory.members.firstIndex { !$0.isServer } ?? 0
        for agent in agents {
            for host in [agent.identity.address, agent.identity.nodeName, agent.name] {
                agentsByHost[host] = agent.number
            }
        }
    }

    func add(_ listener: Listener) {
        listeners.append(listener)
        usedAddresses.insert(listener.address)
    }

    func removeListeners(where predicate: (Listener) -> Bool) {
        listeners.removeAll(where: predicate)
    }

    /// Starts to connect. The socket's first event is `connected` or `refused`.
    func connect(
        to address: VirtualAddress,
        as owner: VirtualSocket.Owner,
        onEvent: @escaping (VirtualSocket.Event) -> Void
    ) -> VirtualSocket {
        let socket = VirtualSocket(owner, on: transit)
        socket.onEvent = onEvent

        let address = address.asDestination
        let route = route(from: owner, to: address)
        transit.whenPassable(route) { [self] isRejected in
            transit.after(transit.latency(over: route)) { [self] in
                if socket.onEvent != nil, isRejected || !accept(socket, at: address, over: route) {
                    socket.makePeer(.init(), over: nil).close(with: .refused(isOutside: !isInside(address)))
                }
            }
        }
        return socket
    }

    /// Returns true if the address belongs to the simulation, even if nothing listens there now.
    func isInside(_ address: VirtualAddress) -> Bool {
        if agentsByHost[address.host] != nil || usedAddresses.contains(address) {
            return true
        }
        if address.host == VirtualAddress.localhost {
            return address.port == agentPort || usedAddresses.contains { $0.port == address.port }
        }
        return world.cluster.instances.instance(at: address.text) != nil
    }

    /// Returns the link whose faults apply to a connection. As with real sockets, every client can reach every agent.
    private func route(from owner: VirtualSocket.Owner, to address: VirtualAddress) -> Transit.Route? {
        if let instance = world.cluster.instances.instance(at: address.text) {
            return (.outside, instance.machine)
        }

        let target = agentsByHost[address.host] ?? listener(at: address, for: owner)?.owner.agent
        guard address.port != agentPort, let source = owner.agent, let target, source != target else { return nil }
        return (MachineID(source), MachineID(target))
    }

    private func machine(at address: VirtualAddress, for owner: VirtualSocket.Owner) -> Int? {
        address.host == VirtualAddress.localhost ? owner.agent ?? defaultAgent : agentsByHost[address.host]
    }

    private func listener(at address: VirtualAddress, for owner: VirtualSocket.Owner) -> Listener? {
        guard let machine = machine(at: address, for: owner) else { return listeners.first { $0.address == address } }

        let isLocal = address.host == VirtualAddress.localhost
        let host = isLocal ? address.host : world.cluster.agents[machine].identity.address
        return listeners.first {
            $0.address.port == address.port && $0.owner.agent ?? machine == machine
                && ($0.address.host == host || $0.address.host == VirtualAddress.anyHost)
        }
    }

    /// Passes a connection to whatever listens at its address. Returns false if the port is closed.
    private func accept(_ socket: VirtualSocket, at address: VirtualAddress, over route: Transit.Route?) -> Bool {
        let client = nextClientAddress(of: socket.owner, for: address)
        func establish(_ owner: VirtualSocket.Owner, over route: Transit.Route?) -> VirtualSocket {
            let peer = socket.makePeer(owner, over: route)
            peer.send(.connected(from: client))
            return peer
        }

        if let instance = world.cluster.instances.instance(at: address.text) {
            guard instance.location == address.text, world.isPortOpen(of: instance) else {
                world.recordMissedCall(address.text, by: client.text, request: attempt(by: socket, from: client))
                return false
            }

            // The world applies the faults of the link to each call.
            http.accept(establish(.init(), over: nil), from: client, at: instance.number)
        } else if address.port == agentPort, let agent = machine(at: address, for: socket.owner) {
            guard http.isListening(agent) else {
                attempt(by: socket, from: client).map { world.recordRefusal(of: $0, at: agent) }
                return false
            }

            http.accept(establish(.init(), over: nil), from: client, at: agent)
        } else {
            guard let listener = listener(at: address, for: socket.owner) else { return false }
            listener.accept(establish(listener.owner, over: route), client)
        }

        return true
    }

    private func nextClientAddress(of owner: VirtualSocket.Owner, for server: VirtualAddress) -> VirtualAddress {
        connectionCount += 1
        let agent = server.host == VirtualAddress.localhost ? nil : owner.agent
        return VirtualAddress(
            host: agent.map { world.cluster.agents[$0].identity.address } ?? VirtualAddress.localhost,
            port: Self.ephemeralPorts.lowerBound + connectionCount % Self.ephemeralPorts.count
        )
    }

    /// Returns the request that stands for a refused connection in the journal.
    private func attempt(by socket: VirtualSocket, from client: VirtualAddress) -> Request? {
        var request = Request(method: HTTPMethod.tcp.name, target: "/", headers: [], body: [])
        request?.remoteAddress = client.text
        request?.sender = socket.owner.sender
        return request
    }
}
