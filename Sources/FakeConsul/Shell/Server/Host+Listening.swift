// SPDX-License-Identifier: MIT

/// Decides which listeners to open, and keeps the world informed about their addresses.
extension Host {
    /// The number of client agents per datacenter that listen at startup in a large cluster. The rest would need
    /// thousands of sockets, and are rarely used.
    private static let maxListeningClients = 50

    /// Opens the listeners of the servers, of the first client agents, of the instances and of the control API. The
    /// remaining agents get theirs on demand.
    ///
    /// - Parameters:
    ///   - httpPort: the first agent's port. If it is 0, the control API uses any free port, like the agents.
    ///   - addresses: returns the addresses of an agent.
    package func listen(
        _ settings: AgentConfiguration.Simulation,
        httpPort: Int,
        addresses: (_ agent: Int, AgentConfiguration) -> AgentListeners.Addresses
    ) throws(IOError) {
        ListenAddress.raiseOpenFileLimit()
        listeners.requiresLocalHost = plan.copy != nil && !settings.allowsRemote
        // A replay has no copy in its settings, and its agents ignore the recorded addresses.
        if settings.copy != nil, !settings.allowsRemote, let address = plan.agents[0].configuration.remoteAddress {
            throw IOError("\(address) is not a loopback address. " + DatacenterCopy.remoteAccessAdvice)
        }

        var clients: [String: Int] = [:]
        for (agent, plan) in plan.agents.enumerated() {
            if !plan.identity.isServer {
                clients[plan.identity.datacenter, default: 0] += 1
            }

            let addresses = addresses(agent, plan.configuration)
            let isFirst = clients[plan.identity.datacenter, default: 0] <= Self.maxListeningClients
            if isFirst || self.plan.agents.count <= Cluster.maxListedAgents {
                try listen(to: addresses, of: agent)
            } else {
                listeners.deferOpening(addresses, of: agent)
                updateIdentity(of: agent) { $0.httpAddress = "" }
            }
        }

        try listenForInstances()
        try listeners.openControl(settings, httpPort: httpPort)

        // These come last, because the others need their addresses and file descriptors.
        for agent in plan.agents.indices where listeners.deferredAddresses(of: agent) == nil {
            listenAtCatalogAddress(of: agent)
        }
    }

    /// Lets monitors reach an agent that they have found in the catalog. A single agent listens only as configured.
    private func listenAtCatalogAddress(of agent: Int) {
        if plan.agents.count > 1, let ip = IPAddress(plan.agents[agent].identity.address) {
            for address in listeners.openCatalogAddress(ip, of: agent) {
                ConfigurationLoader.printOnce(
                    "another program listens at \(address), so clients that find \(plan.agents[agent].name) "
                        + "in the catalog will reach that program instead"
                )
            }
        }
    }

    /// Opens an agent's listeners.
    func listen(to addresses: AgentListeners.Addresses, of agent: Int) throws(IOError) {
        try listeners.open(addresses, of: agent, plan.agents[agent].configuration)
        let bound = ListenerAddresses(
            http: listeners.addresses(of: agent),
            https: listeners.addresses(of: agent, for: .https),
            dns: listeners.addresses(of: agent, for: .dns)
        )

        updateIdentity(of: agent) { identity in
            identity.listeners = bound
            identity.httpAddress = bound.http.first ?? ""
        }
    }

    /// Opens an agent's listeners on demand, unless it already has some.
    func listen(onDemand agent: Int) throws(IOError) {
        if let addresses = listeners.deferredAddresses(of: agent) {
            try listen(to: addresses, of: agent)
            listenAtCatalogAddress(of: agent)
        }
    }

    /// Opens the listeners of agents on demand, and returns a response with their addresses.
    func listen(onDemand agents: [Int]) -> Response {
        // In a shared world, an agent may belong to another process, which owns its listeners.
        let own = agents.map { $0 - firstAgent }.filter(plan.agents.indices.contains)
        if own.isEmpty {
            return .text("the agent runs in another process; see /sim/v1/cluster for its address", .badRequest)
        }

        defer { onListen?() }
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
    private func describe(_ agent: Int) -> JSONMembers {
        let plan = plan.agents[agent]
        return [
            "name": plan.name,
            "node": plan.identity.nodeName,
            "datacenter": plan.identity.datacenter,
            "server": plan.identity.isServer,
            "address": plan.identity.address,
            "http": listeners.addresses(of: agent),
            "https": listeners.addresses(of: agent, for: .https),
            "dns": listeners.addresses(of: agent, for: .dns),
        ]
    }

    /// The content of the ready file: the addresses of the agents, instances and leaders, as JSON.
    package var readyFile: [UInt8] {
        let leaders = plan.agents.map(\.identity.datacenter).unique.map {
            (name: $0, address: leader(of: $0)?.identity.serverAddress ?? "")
        }
        let file: JSONMembers = [
            "agents": plan.agents.indices.filter { listeners.deferredAddresses(of: $0) == nil }.map(describe),
            "instances": world.cluster.instanceStates.map(describe),
            "addresses": JSONValue.object(world.cluster.copiedAddresses.map { ($0.real, .string($0.simulated)) }),
            "notes": JSONValue.array(((plan.copy?.notes ?? []) + copyWarnings).map(JSONValue.string)),
            "sim_addr": listeners.controlAddress,
            "leader": leaders.first?.address ?? "",
            "leaders": JSONValue.object(leaders.map { ($0.name, .string($0.address)) }),
        ]

        return Array(file.document.orderedJSON.utf8)
    }

    private func describe(_ instance: InstanceState) -> JSONMembers {
        [
            "name": instance.name,
            "service": instance.service,
            "address": instance.address,
            "agent": instance.agent,
        ]
    }

    /// Closes an agent's listeners and resets their connections. If its process has died, in-process requests fail too.
    package func refuseConnections(to agent: Int, because reason: AgentListeners.CloseReason) {
        if reason != .joiningWorld {
            // Send the responses that the agent produced earlier, possibly in this iteration of the loop.
            flushResponses()
        }

        listeners.close(agent, because: reason)
        if reason == .process {
            requests.dropAll(to: firstAgent + agent)
        }

        tunnels.reset(to: agent)
        clock.clients.endRequests(at: now) { $0.isFrom(.dns) || requests.contains($0) || listeners.http[$0] != nil }
    }

    /// Closes the listeners that a replayed world had closed before it got this host.
    package func closeListenersOfUnavailableAgents() {
        for agent in world.cluster.agents where world.cluster.links[agent.machine] == .dead {
            refuseConnections(to: agent.number, because: .process)
        }

        for agent in world.refusingAgents.sorted() {
            refuseConnections(to: agent, because: .wire)
        }
    }

    /// Creates the HTTP and DNS servers, which pass their requests to this host.
    func makeListeners() -> AgentListeners {
        let http = HTTPServer(loop: loop, service: self)
        http.hasLocalClients = clock.clients.presence != nil
        clock.clients.server = http

        let random = world.cluster.random.fork("datagrams")
        let dns = DNSServer(loop: loop, random: random) { [weak self] packet, id, listener, isTCP, client in
            guard let self else { return }
            clock.inputDidArrive()
            world.report(.dns(packet, id, agent: ownAgent(listener.agent).number, isTCP: isTCP, client: client))
        }

        return AgentListeners(http: http, dns: dns) { [weak self] number, message in
            guard let self else { return }
            guard number < Instance.first else {
                return listenFailures.append(ListenFailure(instance: number, error: message))
            }
            writeLog(.error, "failed to reopen listener", ["error": message], at: number)
        }
    }

    // MARK: Service instances

    private func listenForInstances() throws(IOError) {
        let instances = world.cluster.instances
        if let first = instances.all.first(where: { $0.settings.address == nil }),
            let shortage = instances.shortage(adding: 0, like: first.settings)
        {
            throw IOError(shortage)
        }

        for instance in instances.all where world.cluster.links[instance.machine] != .dead && instance.hasPort {
            do throws(IOError) {
                try listeners.open(instance, onAccept: acceptHandler(of: instance))
            } catch {
                // The user can't make a copy smaller, and most of its instances will never be called.
                guard instance.source != nil, error.isOutOfDescriptors else {
                    throw IOError(Self.errorMessage(error, instance))
                }
                instance.listenError = "too many open files; raise `ulimit -n`"
            }
        }
    }

    /// The differences between a copy and its source that this machine causes, as sentences.
    package var copyWarnings: [String] {
        let ports = plan.instanceAddresses.replacedPorts.sorted { $0.key < $1.key }
        let count = world.cluster.instances.all.count { $0.source != nil && $0.listenError != nil }
        return ports.map { "Port \($0.key) is not available here, so its instances use \($0.value)." }
            + (count == 0 ? [] : ["\(count) of the instances can't listen, because `ulimit -n` is too low."])
    }

    /// A warning if the gossip of a large cluster has ignored a fault.
    package var gossipWarning: String? {
        world.cluster.membership.ignoredFaultTime == nil ? nil : ClusterMembership.ignoredFaultMessage
    }

    /// Ends a starting instance whose port is not available, so that the error doesn't wait until it is ready.
    func checkPort(ofInstance number: Int) {
        guard let instance = world.cluster.instances[number], instance.start != nil else { return }

        do throws(IOError) {
            try listeners.checkPort(of: instance)
        } catch {
            listenFailures.append(ListenFailure(instance: number, error: error.message))
        }
    }

    /// Opens the listener of an instance that has started, possibly at a new address.
    func listen(toInstance number: Int) {
        guard listeners.isOpen, let instance = world.cluster.instances[number] else { return }
        guard instance.hasPort, instance.listenError == nil else { return }

        listeners.reopen(instance, onAccept: acceptHandler(of: instance))
        tunnels.adjustConnections(to: number)
    }

    /// Returns the handler that passes an instance's connections to its program, or nil if it has no program.
    private func acceptHandler(of instance: Instance) -> AgentListeners.AcceptHandler? {
        if instance.settings.forward.isEmpty {
            return nil
        }

        return { [weak tunnels] descriptor, client in
            guard let tunnels else { return closeDescriptor(descriptor) }
            tunnels.open(descriptor, from: client, through: instance)
        }
    }

    /// Returns the error message for a listener that cannot be opened, with a suggested fix.
    private static func errorMessage(_ error: IOError, _ instance: Instance) -> String {
        let stanza = "simulation { instances \"\(instance.settings.service)\" { ... } }"
        let prefix = "instance \(instance.name) failed to listen: \(error.message). "
        if error.isOutOfDescriptors {
            return String(prefix.dropLast(2))
        }
        if error.isAddressUnavailable {
            return prefix + "Set address in \(stanza) to a local address, or omit it"
        }
        if instance.source != nil {
            return prefix + "Stop the program that uses the port"
        }

        return prefix + "Stop the program that uses the port, or choose another: -sim-instances "
            + "\(instance.settings.label)=\(instance.settings.count):PORT, or port in \(stanza)"
    }
}

extension InstanceAddressRange {
    /// Reserves addresses that no other simulation on this machine uses. If other machines or containers can reach the
    /// agents, they can reach the instances, too.
    ///
    /// - Returns: the addresses, and the socket that reserves them (-1 if all are in use).
    static func reserve(for plan: WorldPlan) -> (InstanceAddressRange, lock: Int32) {
        var addresses = InstanceAddressRange()
        let clients = plan.agents.first?.configuration.addresses.clients ?? []
        let outward = clients.contains { !$0.isLoopback } ? ConfigurationLoader.outwardAddress : nil

        // The blocks are 127.64.0.0/16 to 127.254.0.0/16, then those below. Agents start in 127.0.0.0/16.
        for number in Array(64...254) + Array(1..<64) where outward == nil {
            addresses.block = UInt64(0x7f00_0000 + number * size)
            let last = IPAddress(v4: UInt32(addresses.block) + UInt32(size - 1))
            do throws(IOError) {
                let lock = try lockBlock(endingAt: last)
                addresses.replaceUnavailablePorts(of: plan.copy)
                return (addresses, lock)
            } catch {
                // macOS has only one loopback address.
                if error.isAddressUnavailable {
                    break
                }
            }
        }

        let shared = outward ?? .loopbackV4
        addresses.block = UInt64(shared.v4 ?? 0)

        // Eight simulations get a whole range each. Further ones start inside these ranges, whose owners fill them from
        // the bottom, and rarely need more than a few ports.
        for port in [portCount, 500, 50].lazy.flatMap({ stride(from: 16_000, to: 48_000, by: $0) }) {
            addresses.port = port + 1
            if let lock = try? ListenAddress.tcp(ip: shared.description, port: UInt16(port)).open() {
                return (addresses, lock)
            }
        }

        return (addresses, -1)
    }

    /// Returns a socket that only one process can have. On Linux, that needs no port.
    private static func lockBlock(endingAt last: IPAddress) throws(IOError) -> Int32 {
        guard Platform.hasAbstractSockets, let name = SocketAddress(unixName: "@fake-consul/\(last)") else {
            return try ListenAddress.tcp(ip: last.description, port: 8400).open()
        }

        closeDescriptor(try ListenAddress.tcp(ip: last.description, port: 0).open())
        return try ListenAddress.bind(.stream, to: name, as: "unix") { _ in }
    }

    /// Finds substitutes for those of a copy's ports that are privileged, or that another program uses.
    private mutating func replaceUnavailablePorts(of copy: DatacenterCopy?) {
        guard let copy, let ip = address(ofNode: 0)?.description else { return }

        func isAvailable(_ port: Int) -> Bool {
            (try? ListenAddress.tcp(ip: ip, port: UInt16(clamping: port)).checkAvailability(listenerCount: 0)) != nil
        }

        let ports = Set(copy.agents.flatMap { $0.services.map(\.service.defaultPort) })
        var substitutes = (20_000..<32_768).makeIterator()
        for port in ports.sorted() where port != 0 && !isAvailable(port) {
            while replacedPorts[port] == nil, let substitute = substitutes.next() {
                replacedPorts[port] = !ports.contains(substitute) && isAvailable(substitute) ? substitute : nil
            }
        }
    }
}
