// SPDX-License-Identifier: MIT

/// Connects clients to agents, service instances and the servers of the user's code. It decides whether and when their
/// packets arrive, by the rules of `Links`.
///
/// Each agent has a machine with the agent's address, on which it listens at the same HTTP port. A declared process and
/// a health check send from such a machine. All other clients are outside the cluster: like real sockets, they reach
/// every agent, and only their links to service instances can fail.
package final class ClientNetwork {
    enum Target {
        case address(VirtualAddress)
        /// An agent or a service instance, at whichever address it has.
        case receiver(Int)
        /// The first agent of the first datacenter that is running.
        case anyAgent
    }

    /// The place that a target stands for at one moment.
    struct Destination {
        enum Kind {
            /// The HTTP port of an agent or a service instance.
            case http
            /// The DNS port of an agent.
            case dns(port: Int)
            /// An address from which the service instance has moved.
            case formerLocation(String)
            /// The address of a machine that has been replaced, at which nothing responds.
            case formerMachine
            /// Any other port, at which only the user's code can listen.
            case port(VirtualAddress, Listener?)
        }

        let kind: Kind
        /// The agent or the service instance that the address belongs to.
        let receiver: Int?
        /// The link whose faults apply; nil within a machine.
        var link: LinkEnds?
    }

    struct Listener {
        enum Handler {
            case tcp((VirtualSocket, _ client: VirtualAddress) -> Void)
            case udp(([UInt8], _ sender: VirtualAddress) -> Void)
        }

        let id: Int
        let address: VirtualAddress
        let owner: VirtualSocket.Owner
        let handler: Handler
        /// Handles a `RoutedRequest`.
        var serve: RequestHandler?

        var isUDP: Bool {
            if case .udp = handler { true } else { false }
        }
    }

    package enum Failure: String, Error {
        case refused = "connection refused"
        case reset = "connection reset"
        case timedOut = "connection timed out"
    }

    let driver: any WorldDriver
    package let agentPort: Int
    private(set) lazy var http = VirtualHTTPServer(on: driver)
    /// Nil unless the driver's clients have sockets, with which they can send DNS queries.
    var dns: VirtualDNSServer?
    /// The declared host names in lowercase, and their targets.
    var hosts: [String: String] = [:]
    /// The agent that the test itself reaches at `localhost`.
    private(set) lazy var defaultAgent = cluster.defaultAgent

    /// Returns the server at a TCP port of an agent's machine at which the user's code doesn't listen.
    var defaultListener: ((_ port: Int, _ agent: Int) -> Listener?)?

    /// For each agent, the time at which its own machine was first seen to use or to advertise a former address.
    package private(set) var usesOfFormerAddresses: [Int: Instant] = [:]

    /// The time from `Instant.simulationStart` to the run's start. The date must not change the latencies of a seed.
    var dateShift = Duration.zero

    let throttle = FloodThrottle()
    /// Returns the time by which a driver delays the packets to a socket.
    package var extraLatency: ((VirtualSocket.Owner) -> Duration)?

    private let hasLatency: Bool
    private var listeners: [Listener] = []
    /// The addresses of all listeners so far, including closed ones.
    private var usedAddresses: Set<VirtualAddress> = []
    private var usedUDPPorts: Set<Int> = []
    private var connectionCount = 0
    private var random = SeededRandom(seed: 0)
    private var seededAt = Instant.latest

    var world: World { driver.world }
    var cluster: Cluster { driver.world.cluster }

    private static let latency = Duration.microseconds(50)..<Duration.milliseconds(1)
    package static let ephemeralPorts = 32_768..<61_000

    /// - Parameter hasLatency: true if packets take time even on a healthy link. Without that, a client that retries
    ///   without a delay keeps a virtual clock from moving, and concurrent responses never overtake each other.
    init(on driver: any WorldDriver, hasLatency: Bool) {
        self.driver = driver
        self.hasLatency = hasLatency
        let port = driver.world.cluster.agents[0].configuration.ports.http
        agentPort = port > 0 ? port : 8500
    }

    // MARK: Packets

    func transmit(over link: LinkEnds?) -> Links.Transmission {
        guard let link else { return .delivered(there: .zero, back: .zero) }
        reseed()
        return cluster.links.transmit(over: link, using: &random)
    }

    /// Returns the time that a packet takes on a healthy link.
    func nextLatency() -> Duration {
        guard hasLatency else { return .zero }
        reseed()
        return random.duration(in: Self.latency)
    }

    /// Returns the time that a response or an error takes to reach a client on a healthy link.
    func nextLatency(to owner: VirtualSocket.Owner) -> Duration {
        nextLatency() + (extraLatency?(owner) ?? .zero)
            + throttle.delay(for: owner.sender?.process, at: cluster.now)
    }

    /// Restarts the random stream at every instant, so that leaving out a fault doesn't shift all later latencies.
    private func reseed() {
        let now = cluster.now - dateShift
        if seededAt != now {
            seededAt = now
            random = SeededRandom(seed: ~(cluster.random.seed &+ UInt64(truncatingIfNeeded: now.nanoseconds)))
        }
    }

    /// Calls `work` after a delay. Without latencies, a delay of zero doesn't wait for the clock, which may be paused.
    func after(_ delay: Duration, _ work: @escaping () -> Void) {
        if hasLatency || delay > .zero {
            driver.after(delay, work)
        } else {
            work()
        }
    }

    // MARK: Addresses

    func add(_ listener: Listener) {
        listeners.append(listener)
        if listener.isUDP {
            usedUDPPorts.insert(listener.address.port)
        } else {
            usedAddresses.insert(listener.address)
        }
    }

    /// Accepts TCP connections until `removeListener` gets the ID.
    package func listen(
        id: Int,
        at address: VirtualAddress,
        as owner: VirtualSocket.Owner,
        accept: @escaping (VirtualSocket, _ client: VirtualAddress) -> Void
    ) {
        add(Listener(id: id, address: address, owner: owner, handler: .tcp(accept)))
    }

    package func removeListener(_ id: Int) {
        removeListeners { $0.id == id }
    }

    func removeListeners(where predicate: (Listener) -> Bool) {
        listeners.removeAll(where: predicate)
    }

    /// Returns true if the address belongs to the simulation, even if nothing listens there now.
    package func isInside(_ address: VirtualAddress, isUDP: Bool = false) -> Bool {
        if hasHadServer(at: address) || isUDP && usedUDPPorts.contains(address.port) {
            return true
        }

        // A client that misreads an instance's record must get a failure that can be shrunk.
        let isLocal = address.host == VirtualAddress.localhost
        return !isLocal && agent(at: address.host) != nil
            || cluster.instances.all.contains {
                guard !$0.hasBeenListedWithoutPort || $0.address.description != address.host else { return true }
                guard !$0.variations.isEmpty || $0.settings.usesNodeAddress else { return false }

                let port = $0.advertised?.port ?? $0.port
                return isLocal ? port == address.port : $0.advertised?.host == address.host
            }
    }

    /// Returns true if an agent, a service instance or the user's code may have listened at the address.
    func hasHadServer(at address: VirtualAddress) -> Bool {
        if usedAddresses.contains(address) || cluster.instances.instance(at: address.text) != nil {
            return true
        }
        guard address.host == VirtualAddress.localhost || agent(at: address.host) != nil else {
            return cluster.instances.locationForAnyPort(of: address.host) != nil
        }
        return address.port == agentPort || dns?.owns(port: address.port) == true
            || usedAddresses.contains { $0.port == address.port }
    }

    /// Returns the service of the instance that has an address to itself.
    package func service(at host: String) -> String? {
        cluster.instances.all.first { $0.settings.address == nil && $0.address.description == host }?.settings.service
    }

    private func agent(at host: String) -> (number: Int, isCurrent: Bool)? {
        let agents = cluster.agents
        if let agent = agents.first(where: { $0.identity.address == host })
            ?? agents.first(where: { $0.name == host || $0.identity.nodeName == host })
        {
            return (agent.number, true)
        }
        return agents.first { $0.formerAddresses.contains(host) }.map { ($0.number, false) }
    }

    /// Returns true if the target is the HTTP API of an agent.
    func isAgent(_ target: Target) -> Bool {
        switch target {
        case .anyAgent: true
        case .receiver(let number): number < Instance.first
        case .address(let address): address.port == agentPort && cluster.instances.instance(at: address.text) == nil
        }
    }

    func resolve(_ target: Target, from owner: VirtualSocket.Owner, isUDP: Bool = false) -> Destination {
        var destination =
            switch target {
            case .address(let address): resolve(address, from: owner, isUDP: isUDP)
            case .receiver(let number): Destination(kind: .http, receiver: number)
            case .anyAgent: Destination(kind: .http, receiver: availableAgents().first?.number)
            }

        if case .port(let address, nil) = destination.kind, !isUDP, address.port != 0,
            let location = cluster.instances.locationForAnyPort(of: address.host)
        {
            destination = resolve(VirtualAddress(location, defaultPort: 0), from: owner, isUDP: false)
            if let instance = cluster.instances.instance(at: location) {
                cluster.instances.substitutedPorts[instance.settings.service] = Int(address.port)
            }
        }
        if let receiver = destination.receiver, receiver >= Instance.first || receiver != owner.agent ?? receiver {
            destination.link = LinkEnds(
                source: owner.agent.map(MachineID.init) ?? .outside,
                target: MachineID(receiver)
            )
        }
        return destination
    }

    /// Returns the agents of the first datacenter that accept connections.
    private func availableAgents(ignoringRules: Bool = false) -> some Collection<Agent> {
        let datacenter = cluster.agents[0].identity.datacenter
        return cluster.agents.lazy.filter { [self] in
            $0.identity.datacenter == datacenter && cluster.links[$0.machine] == .running
                && isListening($0.number, ignoringRules: ignoringRules)
        }
    }

    /// Returns the agent for a plain test's request that names none, so that its result doesn't depend on who leads.
    func preferredAgent(for request: Request) -> Int? {
        let datacenter = cluster.agents[0].identity.datacenter
        let isLocal = request.rawPath.hasPrefix("/v1/agent/") || request.rawPath == "/v1/session/create"
        if request.isFromHelper, !isLocal, let leader = cluster.runningLeader(of: datacenter) {
            return leader.number
        }

        let available = availableAgents(ignoringRules: request.isFromHelper)
        return (available.first { !$0.identity.isServer } ?? available.first)?.number
    }

    private func resolve(_ address: VirtualAddress, from owner: VirtualSocket.Owner, isUDP: Bool) -> Destination {
        let location = address.text
        if let instance = cluster.instances.instance(at: location) {
            let isCurrent = instance.isReached(at: location)
            return Destination(kind: isCurrent ? .http : .formerLocation(location), receiver: instance.number)
        }

        let isLocal = address.host == VirtualAddress.localhost
        guard let (machine, isCurrent) = isLocal ? (owner.agent ?? defaultAgent, true) : agent(at: address.host) else {
            let listener = listeners.first { $0.address == address && $0.isUDP == isUDP }
            return Destination(kind: .port(address, listener), receiver: listener?.owner.agent)
        }
        guard isCurrent else {
            recordUse(ofFormerAddress: address.host, of: machine, by: owner)
            return Destination(kind: .formerMachine, receiver: machine)
        }
        guard address.port != agentPort || isUDP else { return Destination(kind: .http, receiver: machine) }

        let host = isLocal ? address.host : cluster.agents[machine].identity.address
        let listener = listeners.first {
            let isOnMachine = $0.owner.agent == nil || $0.owner.agent == machine
            return $0.address.port == address.port && isOnMachine && $0.isUDP == isUDP
                && ($0.address.host == host || $0.address.host == VirtualAddress.anyHost)
        }
        if listener == nil, dns?.owns(port: address.port) == true {
            return Destination(kind: .dns(port: address.port), receiver: machine)
        }
        if listener == nil, !isUDP, let listener = defaultListener?(address.port, machine) {
            return Destination(kind: .port(address, listener), receiver: machine)
        }
        return Destination(kind: .port(address, listener), receiver: machine)
    }

    private func recordUse(ofFormerAddress host: String, of machine: Int, by owner: VirtualSocket.Owner) {
        guard usesOfFormerAddresses[machine] == nil else { return }

        let state = cluster.agents[machine].local.state
        if owner.agent == machine || state.services.pairs.contains(where: { state.service($0.0)?.address == host }) {
            usesOfFormerAddresses[machine] = cluster.now
        }
    }

    private func isListening(_ receiver: Int, ignoringRules: Bool = false) -> Bool {
        cluster.links[MachineID(receiver)] != .dead && (ignoringRules || !world.isPortClosedByRule(receiver))
            && !world.stoppedAgents.contains(receiver)
    }

    // MARK: Connecting

    /// Sends SYNs until one is answered, the kernel gives up, or the client closes the connection.
    ///
    /// - Parameter completion: called when the result is decided, with the delay of the way back to the client.
    func dial(
        _ connection: ClientConnection,
        to target: Target,
        attempt: Int = 0,
        completion: @escaping (Result<Destination, Failure>, _ back: Duration) -> Void
    ) {
        guard !connection.isClosed else { return }

        let destination = resolve(target, from: connection.owner)
        connection.destination = destination
        guard attempt < Links.synPauses.count else {
            connection.recordFailure(.timedOut)
            return completion(.failure(.timedOut), .zero)
        }

        func retry() {
            connection.recordStalledRequest()
            after(Links.synPauses[attempt]) { [self] in
                dial(connection, to: target, attempt: attempt + 1, completion: completion)
            }
        }

        switch (transmit(over: destination.link), destination.kind) {
        case (.rejected, _):
            connection.recordRefusal(byFirewall: true)
            completion(.failure(.refused), nextLatency())
        case (.lost, _), (.delivered(_, nil), _), (_, .formerMachine):
            retry()
        case (.delivered(let there, let back?), _):
            if there + back > .zero {
                connection.recordStalledRequest()
            }

            let delay = there + nextLatency()
            after(delay) { [self] in
                guard !connection.isClosed else { return }

                let current = delay > .zero ? resolve(target, from: connection.owner) : destination
                guard current.link == destination.link, let isOpen = isPortOpen(at: current, for: connection) else {
                    return retry()
                }

                connection.destination = current
                if !isOpen {
                    connection.recordRefusal(byFirewall: false)
                }
                completion(isOpen ? .success(current) : .failure(.refused), back)
            }
        }
    }

    /// Returns nil if there is no kernel that could answer.
    private func isPortOpen(at destination: Destination, for connection: ClientConnection) -> Bool? {
        if let link = destination.link, !cluster.links.hasPower(link.target) {
            return nil
        }

        return switch destination.kind {
        case .http:
            destination.receiver.map { isListening($0, ignoringRules: connection.request?.isFromHelper == true) }
                ?? false
        case .dns: destination.receiver.flatMap { dns?.isListening($0) } ?? false
        case .formerLocation: false
        case .formerMachine: nil
        case .port(_, let listener): listener != nil
        }
    }

    /// Starts to connect. The socket's first event is `connected` or `failed`.
    package func connect(
        to address: VirtualAddress,
        as owner: VirtualSocket.Owner,
        onEvent: @escaping (VirtualSocket.Event) -> Void
    ) -> VirtualSocket {
        let address = address.asDestination
        let client = nextClientAddress(of: owner, for: address)
        let connection = ClientConnection(of: owner, at: client.text, in: world)
        let socket = VirtualSocket(clientOf: connection, on: self)
        socket.onEvent = onEvent

        dial(connection, to: .address(address)) { [self] result, back in
            switch result {
            case .failure(let failure):
                socket.receive(.failed(failure), after: back)
            case .success(let destination):
                socket.receive(.connected(from: client), after: back)
                if case .port(_, let listener?) = destination.kind, case .tcp(let accept) = listener.handler {
                    accept(socket.makePeer(listener.owner), client)
                } else if case .dns = destination.kind, let agent = destination.receiver {
                    dns?.accept(socket.makePeer(), from: client, at: agent)
                } else if let receiver = destination.receiver {
                    http.accept(socket.makePeer(), from: client, at: receiver)
                }
            }
        }
        return socket
    }

    private func nextClientAddress(of owner: VirtualSocket.Owner, for server: VirtualAddress) -> VirtualAddress {
        connectionCount += 1
        let agent = server.host == VirtualAddress.localhost ? nil : owner.agent
        return VirtualAddress(
            host: agent.map { cluster.agents[$0].identity.address } ?? VirtualAddress.localhost,
            port: Self.ephemeralPorts.lowerBound + connectionCount % Self.ephemeralPorts.count
        )
    }
}
