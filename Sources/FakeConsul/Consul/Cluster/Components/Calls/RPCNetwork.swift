// SPDX-License-Identifier: MIT

/// Simulates calls between agents, which share one connection to each server. The error messages are those of Consul's
/// pool and Go's network library (`consul agent/pool/pool.go`).
final class RPCNetwork {
    /// The bytes that a yamux stream can send before the receiver must allow more. Consul keeps this default.
    private static let streamWindow = 256 << 10

    private let machines: Machines<Cluster>
    private let tcp: TCPNetwork
    /// The connections that each agent has dialed, oldest first.
    private var pools: [MachineID: [RPCConnection]] = [:]

    init(on machines: Machines<Cluster>, tcp: TCPNetwork) {
        self.machines = machines
        self.tcp = tcp
    }

    private var now: Instant { machines.now }

    /// Calls a server, which handles the call with `perform`. `complete` is called with the outcome. Network failures
    /// have Consul's error messages.
    func call(
        _ target: Agent,
        from source: Agent,
        for caller: Caller,
        over transport: Transport = .rpc,
        isWrite: Bool = false,
        timeout: Duration,
        perform: @escaping RPCCall.Handler,
        complete: @escaping ClusterCompletion<SharedReply>
    ) {
        let call = RPCCall(
            for: caller,
            isWrite: isWrite,
            transport: transport,
            timeout: timeout,
            perform: perform,
            complete: complete
        )

        if let broken = connection(from: source, to: target), let evictedAt = broken.evictedAt {
            close(broken)
            if now < evictedAt, transport == .rpc {
                return failWithoutSending(call, from: source, "stream closed")
            }
        }

        let connection = connection(from: source, to: target) ?? dial(target, from: source)
        connection.calls.append(call)
        if connection.socket.state == .open {
            begin(call, on: connection)
        }
    }

    // MARK: Connections

    private func connection(from source: Agent, to target: Agent) -> RPCConnection? {
        pools[source.machine]?.first { $0.target === target }
    }

    private func dial(_ target: Agent, from source: Agent) -> RPCConnection {
        let socket = tcp.connect(from: source.machine, to: target.machine, keepAlive: .yamux)
        let connection = RPCConnection(from: source, to: target, over: socket)
        pools[source.machine, default: []].append(connection)
        socket.onOpen = { $0.rpc.opened(connection) }
        socket.onFailure = { $0.rpc.fail(connection, $1, in: $0) }
        return connection
    }

    private func opened(_ connection: RPCConnection) {
        connection.target.metrics.count(.rpcAcceptConnection, at: now)
        for call in connection.calls {
            begin(call, on: connection)
        }
    }

    /// Closes a connection, and returns the calls that were waiting on it.
    @discardableResult
    private func close(_ connection: RPCConnection) -> [RPCCall] {
        pools[connection.source.machine]?.removeAll { $0 === connection }
        tcp.close(connection.socket)

        let calls = connection.calls.takeAll()
        for call in calls {
            end(call, on: connection)
        }
        return calls
    }

    private func fail(_ connection: RPCConnection, _ failure: TCPSocket.Failure, in cluster: Cluster) {
        let source = connection.source.identity
        let target = connection.target.identity
        let port = connection.socket.localPort

        connection.evictedAt = connection.evictionTime(afterFailureAt: now, using: &machines.random)
        let calls = close(connection)
        if connection.evictedAt != nil {
            pools[connection.source.machine, default: []].append(connection)
        }

        for (number, call) in calls.enumerated() {
            let message: String
            switch failure {
            case .refused, .dialTimeout:
                // Only the call that has dialed gets the reason.
                let reason =
                    number == 0 || call.transport == .ownConnection
                    ? failure.message(from: source, to: target, localPort: port)
                    : "rpc error: lead thread didn't get connection"
                message = "rpc error getting client: failed to get conn: " + reason
            case .reset where now - (call.sentAt ?? now) < Links.minRetransmissionTimeout:
                // The call is still writing its request. For all others, yamux hides the reason.
                let ends = "\(source.address.withPort(port))->\(target.serverAddress)"
                message = "rpc error making call: write tcp \(ends): write: connection reset by peer"
            case .endOfFile where call.sentAt == now:
                // The call has raced with the end of the connection, as it can in a process that resumes.
                message = "rpc error making call: session shutdown"
            case .reset, .endOfFile, .timeout:
                message = "rpc error making call: EOF"
            }
            call.complete(cluster, .failure(.internal(message)))
        }
    }

    /// Closes the connections that an agent has opened. Their calls fail.
    func closeConnections(from agent: Agent, in cluster: Cluster) {
        for connection in pools[agent.machine] ?? [] {
            fail(connection, .endOfFile, in: cluster)
        }
    }

    /// Discards the calls of a process that has exited.
    func processEnded(_ agent: Agent) {
        for connection in pools[agent.machine] ?? [] {
            close(connection)
        }
    }

    // MARK: Calls

    private func begin(_ call: RPCCall, on connection: RPCConnection) {
        if call.transport == .rpc, !connection.takeStream(at: now) {
            end(call, on: connection)
            return failWithoutSending(call, from: connection.source, "EOF")
        }

        if call.timeout > .zero {
            call.deadline = machines.schedule(at: now + call.timeout, on: connection.source.machine) { cluster in
                // A caller that was frozen may get the response and the timeout at the same moment.
                if case .ended = call.stage {
                    return
                }
                call.deadline = nil
                cluster.rpc.end(call, on: connection)
                call.complete(cluster, .failure(.internal("rpc error making call: i/o deadline reached")))
            }
        }

        call.sentAt = now
        let size = tcp.isSlow(connection.socket) ? call.caller.bodySize : 0
        send(size, of: call, from: connection.socket, .buffered) { $0.rpc.arrived(call, on: connection, in: $0) }
    }

    /// Sends a request or a response, one stream window at a time. Other calls use the connection in between.
    private func send(
        _ size: Int,
        of call: RPCCall,
        from socket: TCPSocket,
        _ delivery: TCPSocket.Delivery,
        _ arrived: @escaping (Cluster) -> Void
    ) {
        guard size > Self.streamWindow, call.transport == .rpc, let peer = socket.peer else {
            return tcp.send(from: socket, delivery, size: size, arrived)
        }

        tcp.send(from: socket, size: Self.streamWindow) { cluster in
            cluster.tcp.send(from: peer) { cluster in
                guard call.stage != .ended else { return }
                cluster.rpc.send(size - RPCNetwork.streamWindow, of: call, from: socket, delivery, arrived)
            }
        }
    }

    private func failWithoutSending(_ call: RPCCall, from source: Agent, _ reason: String) {
        machines.runAfter(.zero, at: source) { call.complete($0, .failure(ConsulError.internal(reason).withHopPrefix)) }
    }

    /// A server can't tell whether the caller still waits. Reads are skipped if it doesn't, as they have no effect.
    private func arrived(_ call: RPCCall, on connection: RPCConnection, in cluster: Cluster) {
        if case .request = call.stage {
            call.stage = .working
        } else if !call.isWrite {
            return
        }

        perform(call, at: connection.target, in: cluster) { cluster, outcome in
            // By now the connection may be gone, or the caller may have given up.
            guard case .working = call.stage else { return }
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
        guard let server = connection.socket.peer else { return }

        call.stage = .outcome
        var size = 0
        // A real agent would have served a cache hit without this call.
        if tcp.isSlow(server), case .success(let shared) = outcome, shared.readInfo?.cache?.isHit != true {
            size = shared.messageSize
        }

        send(size, of: call, from: server, .awaited) { cluster in
            guard case .outcome = call.stage else { return }
            cluster.rpc.end(call, on: connection)
            if call.transport == .rpc, case .success = outcome {
                connection.returnStream(at: cluster.now)
            }
            call.complete(cluster, outcome.mapError(\.withHopPrefix))
        }
    }

    /// Ends a call. Any of its messages that are still in transit are ignored.
    private func end(_ call: RPCCall, on connection: RPCConnection) {
        if let deadline = call.deadline {
            machines.cancel(deadline)
        }
        call.stage = .ended
        connection.calls.removeAll { $0 === call }
    }

    // MARK: Stuck calls

    /// Returns true if a new call would have to wait for a retransmission.
    func isRetransmitting(from source: Agent, to target: Agent) -> Bool {
        connection(from: source, to: target).map { $0.evictedAt == nil && $0.socket.isRetransmitting } ?? false
    }

    /// Returns true if the agent's pool still has a connection that has failed.
    func hasBrokenConnection(from source: Agent, to target: Agent) -> Bool {
        connection(from: source, to: target)?.evictedAt.map { now < $0 } ?? false
    }

    /// Returns the number of calls for these requests that cannot continue.
    func stuckCallCount(for requests: Set<RequestID>) -> Int {
        var count = 0
        for pool in pools.values {
            for index in pool.indices {
                count += stuckCallCount(on: pool[index]) { requests.contains($0.id) }
            }
        }
        return count
    }

    /// Returns true if one of the agent's internal calls is stuck.
    func hasStuckCall(of agent: Agent) -> Bool {
        pools[agent.machine]?.contains { stuckCallCount(on: $0) { !$0.isClient } > 0 } ?? false
    }

    /// Counts the calls that a cut link or a stalled server keeps from continuing.
    private func stuckCallCount(on connection: RPCConnection, where isIncluded: (Caller) -> Bool) -> Int {
        guard !connection.calls.isEmpty else { return 0 }

        let socket = connection.socket
        let isCut = socket.isRetransmitting && tcp.isCut(socket)
        return connection.calls.count {
            ($0.isStalled || isCut && $0.stage != .working) && isIncluded($0.caller)
        }
    }
}
