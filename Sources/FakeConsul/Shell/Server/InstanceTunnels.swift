// SPDX-License-Identifier: MIT

/// The connections that service instances forward to real programs, and the watch for calls that reach no instance.
final class InstanceTunnels {
    private struct Entry {
        let tunnel: Tunnel
        let instance: Instance
        /// True once the instance has accepted the call.
        var isOpen = false
    }

    private var world: World
    private let listeners: AgentListeners
    private let loop: EventLoop
    private var entries: [RequestID: Entry] = [:]
    private var lastSerial: UInt64 = 0
    private var failedCalls: FailedCalls?
    /// True if a check is scheduled to determine whether `failedCalls` is still needed.
    private var isCheckScheduled = false
    /// The instances whose program is unreachable, so that the error is logged only once.
    private var unreachable: Set<Int> = []

    init(in world: World, listeners: AgentListeners, on loop: EventLoop) {
        self.world = world
        self.listeners = listeners
        self.loop = loop
    }

    /// Switches to another world. All connections must have been reset.
    func attach(to world: World) {
        self.world = world
    }

    /// Connects a client to an instance's program. The world treats the connection as a request.
    func open(_ descriptor: Int32, from client: SocketAddress, through instance: Instance) {
        guard var request = Request(method: "TCP", target: "/", headers: [], body: []) else {
            return closeDescriptor(descriptor)
        }

        request.remoteAddress = client.text
        lastSerial += 1
        let id = RequestID(.tunnel, serial: lastSerial)
        let tunnel = Tunnel(descriptor, to: instance.settings.forward, on: loop) { [weak self] in self?.ended(id, $0) }
        tunnel.isPaused = true
        entries[id] = Entry(tunnel: tunnel, instance: instance)
        world.received(request, id: id, at: instance.number)
    }

    private func ended(_ id: RequestID, _ end: Tunnel.End) {
        guard let entry = entries.removeValue(forKey: id) else { return }

        var failure = "the program reset the connection"
        switch end {
        case .closed(byClient: true) where entry.tunnel.isPaused, .reset(byClient: true):
            _ = world.clientHungUp(id)
            return
        case .closed:
            unreachable.remove(entry.instance.number)
            return world.report(.relay(id, Response()))
        case .reset:
            break
        case .unreachable(let reason):
            let target = entry.instance.settings.forward
            failure = "nothing is listening at \(target): start the program, or change the forward setting (\(reason))"
            guard unreachable.insert(entry.instance.number).inserted else { break }
            let line = AgentLog.Line(
                "agent",
                "failed to forward connection",
                ["instance": entry.instance.name, "error": failure]
            )
            world.cluster.log(.error, line, of: world.cluster.agents[entry.instance.agent])
        }

        world.report(.relay(id, Response(status: .badGateway, body: Array(failure.utf8))))
    }

    /// Performs an effect if it applies to a tunnel. Otherwise returns false.
    func perform(_ effect: Effect) -> Bool {
        switch effect {
        case .begin(let id, _) where entries[id] != nil:
            entries[id]?.isOpen = true
            entries[id].map(adjust)
        case .respond(let id, _), .hangUp(let id, _, _), .drop(let id):
            guard let entry = entries.removeValue(forKey: id) else { return false }
            entry.tunnel.reset()
        default:
            return false
        }

        return true
    }

    /// Resets the connections through one instance, or through all.
    func reset(to number: Int? = nil) {
        if number == nil {
            failedCalls.take()?.close()
        }

        for (id, entry) in entries where number == nil || entry.instance.number == number {
            entries[id] = nil
            entry.tunnel.reset()
            _ = world.clientHungUp(id)
        }
    }

    /// Pauses or resumes the connections to an instance, according to the state of its process and the network.
    func adjustConnections(to number: Int?) {
        let instances = world.cluster.instances
        let changed = number.map { [instances[$0]] } ?? instances.all
        for case let instance? in changed {
            listeners.setReachable(isReachable(instance), instance: instance.number)
        }

        for entry in entries.values where number == nil || entry.instance.number == number {
            adjust(entry)
        }

        // A test may call an instance as soon as it has broken it.
        if changed.contains(where: { $0.map(isUnavailable) ?? false }) {
            return watchForFailedCalls()
        }
        if isCheckScheduled {
            return
        }

        isCheckScheduled = true
        loop.later(owner: self) { $0.updateFailedCallWatch() }
    }

    private func isUnavailable(_ instance: Instance) -> Bool {
        world.cluster.links[instance.machine] == .dead || !isReachable(instance)
            || world.refusingAgents.contains(instance.number)
    }

    private func isReachable(_ instance: Instance) -> Bool {
        world.cluster.links.passesBothWays(.other, between: .outside, and: instance.machine)
    }

    private func adjust(_ entry: Entry) {
        let instance = entry.instance
        let links = world.cluster.links
        var delay = instance.settings.delay
        var isStalled = links[instance.machine] == .frozen

        if case .stall(let time)? = instance.faults.gray {
            if let time {
                delay += time
            } else {
                isStalled = true
            }
        }

        if !links.isUniform {
            delay += links.quality(from: .outside, to: instance.machine).latency
            delay += links.quality(from: instance.machine, to: .outside).latency
        }

        entry.tunnel.delay = delay
        entry.tunnel.isPaused = !entry.isOpen || isStalled || !isReachable(instance)
    }

    /// Watches for failed calls as long as any instance is dead, is unreachable or has changed its address.
    private func updateFailedCallWatch() {
        isCheckScheduled = false
        let instances = world.cluster.instances
        if instances.haveMoved || instances.all.contains(where: isUnavailable) {
            return watchForFailedCalls()
        }
        failedCalls.take()?.close()
    }

    private func watchForFailedCalls() {
        guard failedCalls == nil, listeners.isOpen else { return }

        failedCalls = FailedCalls(on: loop) { [weak self] in self?.recordMissedCall($0) }
    }

    private func recordMissedCall(_ call: FailedCalls.Call) {
        // The port of a blocking `connect` is unknown, but an instance with its own IP address has only one port.
        let instances = world.cluster.instances
        let ports = call.port > 0 ? [Int(call.port)] : instances.ports
        let locations = ports.lazy.map { call.ip.description(port: $0) }
        guard let location = locations.first(where: { instances.instance(at: $0) != nil }) else { return }

        world.recordMissedCall(location, by: "127.0.0.1:\(call.clientPort)")
    }
}
