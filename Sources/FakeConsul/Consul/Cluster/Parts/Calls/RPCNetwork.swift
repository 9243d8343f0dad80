// SPDX-License-Identifier: MIT

/// Simulates calls between agents over pooled connections, including dialling, keep-alives and closing. The error
/// messages are those of Consul's pool and Go's network library (`consul agent/pool/pool.go`).
final class RPCNetwork {
    /// The keep-alive interval and timeout (yamux).
    private static let keepAliveInterval = Duration.seconds(30)
    private static let keepAliveTimeout = Duration.seconds(10)
    private static let dialTimeout = Duration.seconds(10)
    /// The maximum delay before TCP retransmits.
    static let maxRetransmissionDelay = Duration.seconds(4)

    private let machines: Machines<Cluster>
    private var connections: [LinkEnds: RPCConnection] = [:]
    /// The connections from and to each machine.
    private var endsByMachine: [MachineID: Set<LinkEnds>] = [:]

    init(on machines: Machines<Cluster>) {
        self.machines = machines
    }

    private var now: Instant { machines.now }
    private var links: Links { machines.links }

    /// Calls a server, which handles the call with `perform`. `complete` is called with the outcome. Network failures
    /// have Consul's error messages.
    func call(
        _ target: Agent,
        from source: Agent,
        for caller: Caller,
        over transport: Transport = .rpc,
        timeout: Duration,
        perform: @escaping RPCCall.Handler,
        complete: @escaping ClusterCompletion<SharedReply>
    ) {
        let call = RPCCall(
            isForClient: caller.isClient,
            transport: transport,
            timeout: timeout,
            perform: perform,
            complete: complete
        )

        let ends = LinkEnds(source: source.machine, target: target.machine)
        if let connection = connections[ends] {
            connection.calls.append(call)
            if connection.openedAt != nil {
                begin(call, on: connection)
            }
            return
        }

        let connection = RPCConnection(from: source, to: target)
        connections[ends] = connection

        for machine in [ends.source, ends.target] {
            endsByMachine[machine, default: []].insert(ends)
        }

        connection.calls.append(call)
        dial(connection)
    }

    /// Returns the connections of an agent, or all connections if `agent` is nil, in sorted order.
    private func connections(of agent: Agent?) -> [RPCConnection] {
        let ends = agent.map { endsByMachine[$0.machine]?.sorted() ?? [] } ?? connections.keys.sorted()
        return ends.compactMap { connections[$0] }
    }

    /// Returns a closure that only runs `work` if the connection is still open by then.
    @inline(__always) private func ifOpen(
        _ connection: RPCConnection,
        _ work: @escaping (Cluster) -> Void
    ) -> (Cluster) -> Void {
        { cluster in
            if connection.isOpen {
                work(cluster)
            }
        }
    }

    private func remove(_ connection: RPCConnection) {
        let ends = connection.ends
        connections[ends] = nil
        for machine in [ends.source, ends.target] {
            endsByMachine[machine]?.remove(ends)
        }
        connection.isOpen = false
    }

    // MARK: Dialling

    private func dial(_ connection: RPCConnection) {
        let source = connection.ends.source
        let target = connection.ends.target
        guard links.passesBothWays(between: source, and: target) else {
            let timedOut = ifOpen(connection) { $0.rpc.fail(connection, "i/o timeout", in: $0) }
            machines.schedule(at: now + Self.dialTimeout, on: source, timedOut)
            return
        }

        let there = machines.travelTime(from: source, to: target)
        let back = machines.travelTime(from: target, to: source)
        machines.send(
            to: source,
            after: there + back,
            ifOpen(connection) { $0.rpc.dialed(connection, in: $0) }
        )
    }

    /// Opens the connection if the target's machine accepts it. The kernel does so even while the process is frozen.
    private func dialed(_ connection: RPCConnection, in cluster: Cluster) {
        if hasLostTarget(connection) {
            return fail(connection, "connect: connection refused", in: cluster)
        }

        connection.openedAt = now
        connection.target.metrics.count(.rpcAcceptConnection, at: now)

        for call in connection.calls {
            begin(call, on: connection)
        }

        updateKeepAlive(of: connection)
    }

    /// Fails all calls that waited for a connection. As in Consul, only the call that dialled gets the reason.
    private func fail(_ connection: RPCConnection, _ reason: String, in cluster: Cluster) {
        remove(connection)
        let source = connection.source.identity
        let target = connection.target.identity
        let message = "dial tcp \(source.address.withPort(0))->\(target.serverAddress): \(reason)"

        for (number, call) in connection.calls.enumerated() {
            let getsReason = number == 0 || call.transport == .ownConnection
            let failure = getsReason ? message : "rpc error: lead thread didn't get connection"
            call.complete(cluster, .failure(.internal("rpc error getting client: failed to get conn: " + failure)))
        }
    }

    // MARK: Calls

    private func begin(_ call: RPCCall, on connection: RPCConnection) {
        if call.transport == .rpc, !connection.takeStream(at: now) {
            end(call, on: connection)
            machines.runAfter(.zero, at: connection.source) { cluster in
                call.complete(cluster, .failure(.internal("rpc error making call: EOF")))
            }
            return
        }

        if call.timeout > .zero {
            let expired = ifOpen(connection) { cluster in
                // A caller that was frozen may get the response and the timeout at the same moment.
                if case .ended = call.stage {
                    return
                }
                call.deadline = nil
                cluster.rpc.end(call, on: connection)
                call.complete(cluster, .failure(.internal("rpc error making call: i/o deadline reached")))
            }

            call.deadline = machines.schedule(at: now + call.timeout, on: connection.ends.source, expired)
        }

        sendRequest(call, on: connection)
    }

    private func sendRequest(_ call: RPCCall, on connection: RPCConnection) {
        let source = connection.ends.source
        let target = connection.ends.target
        guard links.passes(from: source, to: target) else {
            call.stage = .stuckRequest
            return updateKeepAlive(of: connection)
        }

        call.stage = .request
        machines.send(
            to: target,
            after: machines.travelTime(from: source, to: target),
            ifOpen(connection) { $0.rpc.arrived(call, on: connection, in: $0) }
        )
    }

    private func arrived(_ call: RPCCall, on connection: RPCConnection, in cluster: Cluster) {
        guard case .request = call.stage,
            connection.targetIncarnation == connection.target.incarnation
        else {
            return
        }

        call.stage = .working
        perform(call, at: connection.target, in: cluster) { cluster, outcome in
            // By now the connection may be gone, or the caller may have given up.
            guard connection.isOpen, case .working = call.stage else { return }
            cluster.rpc.sendOutcome(outcome, to: call, on: connection)
        }
    }

    /// Handles a call on the server, unless the server has a gray failure.
    private func perform(
        _ call: RPCCall,
        at server: Agent,
        in cluster: Cluster,
        finish: @escaping ClusterCompletion<SharedReply>
    ) {
        switch server.faults.gray {
        case nil:
            call.perform(cluster, finish)
        case .error(let text)?:
            finish(cluster, .failure(.internal(text)))
        case .stall(let time)?:
            call.isStalled = true
            guard let time else { return }
            machines.runAfter(time, at: server) { cluster in
                call.isStalled = false
                call.perform(cluster, finish)
            }
        }
    }

    private func sendOutcome(_ outcome: RequestOutcome, to call: RPCCall, on connection: RPCConnection) {
        let source = connection.ends.source
        let target = connection.ends.target
        guard links.passes(from: target, to: source) else {
            call.stage = .stuckOutcome(outcome)
            return updateKeepAlive(of: connection)
        }

        call.stage = .outcome
        let returned = ifOpen(connection) { cluster in
            guard case .outcome = call.stage else { return }
            cluster.rpc.end(call, on: connection)
            if call.transport == .rpc, case .success = outcome {
                connection.returnStream(at: cluster.now)
            }
            call.complete(cluster, outcome.mapError(\.withHopPrefix))
        }

        machines.send(to: source, after: machines.travelTime(from: target, to: source), returned)
    }

    /// Ends a call. Any of its messages that are still in transit are ignored.
    private func end(_ call: RPCCall, on connection: RPCConnection) {
        if let deadline = call.deadline {
            machines.cancel(deadline)
        }
        call.stage = .ended
        connection.calls.removeAll { $0 === call }
    }

    /// Closes a connection. Its calls fail with Go's `EOF`.
    private func close(_ connection: RPCConnection, in cluster: Cluster) {
        remove(connection)
        if let event = connection.keepAlive {
            machines.cancel(event)
        }

        let calls = connection.calls
        for call in calls {
            end(call, on: connection)
        }

        guard connection.source.incarnation == connection.sourceIncarnation else { return }

        for call in calls {
            call.complete(cluster, .failure(.internal("rpc error making call: EOF")))
        }
    }

    // MARK: Changes of links and processes

    /// Checks every connection after a change of links, or those of an agent whose process has changed.
    func linksChanged(at agent: Agent?) {
        for connection in connections(of: agent) {
            updateKeepAlive(of: connection)
        }
    }

    /// Closes the connections that an agent has opened. Their calls fail.
    func closeConnections(from agent: Agent, in cluster: Cluster) {
        for connection in connections(of: agent) where connection.source === agent {
            close(connection, in: cluster)
        }
    }

    /// Closes the connections of a process that has exited. Its kernel notifies the peers that it can reach.
    func processEnded(_ agent: Agent) {
        for connection in connections(of: agent) {
            if connection.source === agent {
                remove(connection)
                if let event = connection.keepAlive {
                    machines.cancel(event)
                }

                for call in connection.calls {
                    end(call, on: connection)
                }
            } else if connection.openedAt != nil {
                notifySource(of: connection)
            }
        }
    }

    private func notifySource(of connection: RPCConnection) {
        let source = connection.ends.source
        let target = connection.ends.target
        guard links.passes(from: target, to: source) else { return updateKeepAlive(of: connection) }

        let arrival = now + machines.travelTime(from: target, to: source)
        machines.schedule(
            at: arrival,
            on: source,
            ifOpen(connection) { $0.rpc.close(connection, in: $0) }
        )
    }

    /// Returns true if nothing gets through or the target is frozen.
    private func isSilent(_ connection: RPCConnection) -> Bool {
        let ends = connection.ends
        return !links.passesBothWays(between: ends.source, and: ends.target) || links[ends.target] == .frozen
    }

    /// Returns true if the process at the other end has exited, whether or not it has been restarted.
    private func hasLostTarget(_ connection: RPCConnection) -> Bool {
        links[connection.target.machine] == .dead || connection.targetIncarnation != connection.target.incarnation
    }

    /// Starts the keep-alive timer when a connection becomes unresponsive, and stops it when the connection recovers.
    private func updateKeepAlive(of connection: RPCConnection) {
        guard let openedAt = connection.openedAt else { return }

        if isSilent(connection) {
            guard connection.keepAlive == nil else { return }

            connection.silentSince = now
            let age = (now - openedAt).nanoseconds
            let interval = Self.keepAliveInterval.nanoseconds
            let check = openedAt + .nanoseconds((age / interval + 1) * interval)
            connection.keepAlive = machines.schedule(
                at: check + Self.keepAliveTimeout,
                on: connection.ends.source,
                ifOpen(connection) { $0.rpc.close(connection, in: $0) }
            )
        } else if let event = connection.keepAlive {
            machines.cancel(event)
            connection.keepAlive = nil
            let silence = now - (connection.silentSince ?? now)
            connection.silentSince = nil
            guard connection.calls.contains(where: \.isStuck) || hasLostTarget(connection) else { return }

            let pause = machines.random.duration(upTo: min(silence, Self.maxRetransmissionDelay))
            machines.schedule(
                at: now + pause,
                ifOpen(connection) { $0.rpc.resume(connection, in: $0) }
            )
        }
    }

    /// Continues the calls that were stuck, because TCP retransmits.
    private func resume(_ connection: RPCConnection, in cluster: Cluster) {
        guard !isSilent(connection) else { return }

        if hasLostTarget(connection) {
            return close(connection, in: cluster)
        }

        for call in connection.calls {
            switch call.stage {
            case .stuckRequest: sendRequest(call, on: connection)
            case .stuckOutcome(let outcome): sendOutcome(outcome, to: call, on: connection)
            case .request, .working, .outcome, .ended: break
            }
        }
    }

    // MARK: Stuck calls

    /// The number of client calls that cannot continue.
    var stuckClientCalls: Int {
        connections.values.reduce(0) { count, connection in
            count + connection.calls.count { $0.isStuck && $0.isForClient }
        }
    }

    /// Returns true if one of the agent's internal calls is stuck.
    func hasStuckCall(of agent: Agent) -> Bool {
        connections.values.contains { connection in
            connection.source === agent && connection.calls.contains { $0.isStuck && !$0.isForClient }
        }
    }
}
