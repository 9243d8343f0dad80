// SPDX-License-Identifier: MIT

/// Routes reads and writes to the agent itself, to one of its servers, to the leader or to another datacenter
/// (`consul agent/consul/rpc.go forwardRPC`, `client.go RPC`).
extension Cluster {
    /// Handles a read or a write from a client or from another agent. The outcome goes to `replyTarget`, which
    /// identifies that caller.
    func dispatch(_ operation: Operation, at agent: Agent, for replyTarget: ReplyTarget) {
        if replyTarget.caller.agent === agent {
            agent.metrics.count(.clientRPC, at: now)
            // Servers apply the RPC rate limit here. Client agents apply it to each attempt, in `forwardToServer`.
            if agent.server != nil, operation.transport != .grpc, !agent.limits.allowsCall(at: now) {
                agent.metrics.count(.clientRPCExceeded, at: now)
                return finish(.failure(.rpcRateExceeded), for: replyTarget)
            }
        }

        if agent.server != nil, let rateLimitError = rateLimitError(of: operation, at: agent, for: replyTarget) {
            return finish(.failure(rateLimitError), for: replyTarget)
        }
        if let server = agent.server, canHandleLocally(operation, at: agent, server) {
            return run(operation, at: agent, server, for: replyTarget)
        }

        let replyTarget = replyTarget.completion == nil ? registerWait(for: replyTarget) : replyTarget
        forwardRequest(ForwardedRequest(operation, at: agent, for: replyTarget, now: now))
    }

    /// Returns true if a server can run the operation itself, instead of forwarding it.
    func canHandleLocally(_ operation: Operation, at agent: Agent, _ server: Server) -> Bool {
        guard operation.datacenter == agent.identity.datacenter else { return false }

        if server.isLeader {
            return true
        }

        guard case .read(let read) = operation else { return false }

        if read.needsNoLeader {
            return true
        }

        // A server that has not heard from a leader since it started does not know how stale its state is.
        return read.allowsStale && (server.raft.timeSinceLastContact(at: now) != nil || now < server.catchUpStart)
    }

    func run(_ operation: Operation, at agent: Agent, _ server: Server, for replyTarget: ReplyTarget) {
        do {
            switch operation {
            case .read(let read): try startRead(read, on: agent, server, for: replyTarget)
            case .write(let write): try startWrite(write, on: agent, server, for: replyTarget)
            default: preconditionFailure("servers only handle reads and writes")
            }
        } catch {
            finish(.failure(error), for: replyTarget)
        }
    }

    // MARK: Forwarding

    /// Makes one attempt to forward a request, or handles it locally if that has become possible.
    func forwardRequest(_ request: ForwardedRequest) {
        guard request.isCurrent else { return }

        let agent = request.agent
        if agent.isTerminating {
            return failAtShutdown(request, .connectionPoolClosed)
        }

        guard let server = agent.server else { return forwardToServer(request) }

        if let datacenter = request.operation.datacenter, datacenter != agent.identity.datacenter {
            return forwardToDatacenter(datacenter, request)
        }
        if canHandleLocally(request.operation, at: agent, server) {
            return run(request.operation, at: agent, server, for: request.replyTarget)
        }

        guard !agent.isLeaving,
            let leader = server.raft.leader
        else {
            return handleFailure(request, .noClusterLeader)
        }
        guard let target = agentsByServerID[leader].map({ agents[$0] }),
            membership.canLookUp(target, from: agent)
        else {
            logUntrackedLeader(leader, of: agent)
            return handleFailure(request, .leaderNotTracked)
        }

        forward(request, to: target) { cluster, error in cluster.handleFailure(request, error) }
    }

    private func forwardToServer(_ request: ForwardedRequest) {
        let agent = request.agent
        guard let target = nextServer(of: agent) else {
            logNoServers(of: agent)
            return handleFailure(request, .noKnownServers)
        }
        guard agent.limits.allowsCall(at: now) else {
            agent.metrics.count(.clientRPCExceeded, at: now)
            return finish(.failure(.rpcRateExceeded), for: request.replyTarget)
        }

        forward(request, to: target) { cluster, error in
            agent.servers.failed(target.number)
            cluster.handleFailure(request, error, at: target)
        }
    }

    private func forwardToDatacenter(_ datacenter: String, _ request: ForwardedRequest) {
        let agent = request.agent
        guard let servers = agent.remoteServers[datacenter], !servers.isEmpty else {
            logRemoteFailure(of: request, .noPathToDatacenter)
            return finish(.failure(.noPathToDatacenter), for: request.replyTarget)
        }
        guard let first = servers.first else {
            logRemoteFailure(of: request, .datacenterNotReachable)
            return finish(.failure(.datacenterNotReachable), for: request.replyTarget)
        }

        agent.metrics.count(.rpcCrossDatacenter, [datacenter], at: now)
        forward(request, to: agents[first]) { cluster, error in
            agent.remoteServers[datacenter]?.failed(first)
            cluster.logRemoteFailure(of: request, error, at: cluster.agents[first])
            cluster.finish(.failure(error), for: request.replyTarget)
        }
    }

    private func forward(
        _ request: ForwardedRequest,
        to target: Agent,
        onFailure: @escaping (Cluster, ConsulError) -> Void
    ) {
        // A real agent serves a cached read immediately. A healthy server has the same data as the cache, so the
        // simulator only uses the cached reply if the server cannot respond.
        let canRespond = isReachable(target, by: request.agent) && target.server?.knowsLeader == true
        if !canRespond, let cached = cachedReply(to: request) {
            return finish(.success(cached), for: request.replyTarget)
        }

        let blocking = request.blockingTime
        let timeout =
            blocking > .zero
            ? blocking + request.agent.configuration.performance.rpcHoldTimeout
            : request.agent.configuration.limits.rpcClientTimeout

        let caller = request.replyTarget.caller
        call(
            target,
            from: request.agent,
            request.operation.sent(from: request.agent, at: now),
            for: caller,
            timeout: timeout
        ) { cluster, outcome in
            guard request.isCurrent else { return }
            switch outcome {
            case .success: cluster.finish(outcome, for: request.replyTarget)
            case .failure(let error): onFailure(cluster, request.operation.transport.reportedError(error))
            }
        }
    }

    /// Sends an operation to another agent and reports the outcome. All RPCs between agents go through this function,
    /// while Raft messages go through `send` in `Consensus`. An agent of an older release drops the fields that it
    /// doesn't know, in both directions.
    ///
    /// - Parameter metric: the metric that counts the call at the target.
    func call(
        _ target: Agent,
        from source: Agent,
        _ operation: Operation,
        for caller: Caller,
        timeout: Duration,
        metric: Metric.Event? = .rpcRequest,
        complete: @escaping ClusterCompletion<SharedReply>
    ) {
        rpc.call(
            target,
            from: source,
            for: caller,
            over: operation.transport,
            isWrite: !operation.isRead,
            timeout: timeout,
            perform: { cluster, reply in
                if let metric {
                    target.metrics.count(metric, at: cluster.now)
                }

                let release = target.identity.release
                guard release < source.identity.release else {
                    return cluster.dispatch(
                        operation,
                        at: target,
                        for: ReplyTarget(caller: caller, completion: reply)
                    )
                }

                let replyTarget = ReplyTarget(
                    caller: caller,
                    completion: { cluster, outcome in reply(cluster, outcome.map { $0.forwarded(release) }) }
                )

                cluster.dispatch(operation.forwarded(release), at: target, for: replyTarget)
            },
            complete: complete
        )
    }

    /// Handles a failed attempt. The request is retried later, or it fails with the error.
    private func handleFailure(_ request: ForwardedRequest, _ error: ConsulError, at server: Agent? = nil) {
        if let cached = cachedReply(to: request) {
            return finish(.success(cached), for: request.replyTarget)
        }
        if request.agent.isTerminating {
            return failAtShutdown(request, error)
        }

        request.lastError = error
        let isRetried = retryIfAllowed(request, after: error)
        if let server, request.operation.transport == .rpc {
            logFailedRPC(request.method, error, to: server, of: request.agent, isRetried: isRetried)
        }
        if isRetried {
            return
        }

        if request.agent.server == nil {
            request.agent.metrics.count(
                .clientRPCFailed,
                server.map { [$0.identity.nodeName] } ?? [],
                at: now
            )
        }

        finish(.failure(error), for: request.replyTarget)
    }

    /// Schedules a retry if Consul would retry. The backoff matches Consul's: after attempt n, the delay is a random
    /// time between the previous delay and hold timeout/16 × 2^(n-1) (`lib.RandomStaggerWithRange`, `getWaitTime`).
    private func retryIfAllowed(_ request: ForwardedRequest, after error: ConsulError) -> Bool {
        let holdTimeout = request.agent.configuration.performance.rpcHoldTimeout
        guard now - request.startedAt <= holdTimeout + request.blockingTime,
            request.operation.transport != .ownConnection,
            !request.agent.isLeaving,
            error.isNoLeader || isRetriedRateLimit(request, error)
                || (request.operation.isRetriedAfterEOF && (error.isEndOfFile || isGRPCConnectionError(request, error)))
        else {
            return false
        }

        let maximum = request.agent.firstRetryDelay.nanoseconds << Int64(min(request.attempts - 1, 16))
        let minimum = min(request.previousWait.nanoseconds, maximum)
        request.previousWait = .nanoseconds(minimum + Int64(random.retries.below(UInt64(max(1, maximum - minimum)))))
        request.attempts += 1
        scheduleRetry(request, after: request.previousWait)
        return true
    }

    /// Returns true for the rate limit error that an agent retries. A client agent tries the next server after a 429,
    /// and a follower tries the leader again after a 503. Each returns the other error to its caller.
    private func isRetriedRateLimit(_ request: ForwardedRequest, _ error: ConsulError) -> Bool {
        let retried: ConsulError = request.agent.server == nil ? .tooManyRequests : .leaderRateLimitExceeded
        return error.status == retried.status && error.message.hasSuffix(retried.message)
    }

    private func scheduleRetry(_ request: ForwardedRequest, after delay: Duration) {
        requests.addPendingRetry(request)
        machines.schedule(at: now + delay) { cluster in cluster.retry(request) }
    }

    /// Retries a failed read, as an agent's gRPC client does after any error: five attempts in total, with random
    /// delays of up to 1, 2, 4 and 5 seconds (`consul agent/grpc-internal/client.go`). Without a leader, each attempt
    /// also waits for `rpc_hold_timeout` on the server, so the client only gets the error after a minute.
    func retryOverGRPC(_ replyTarget: ReplyTarget) -> Bool {
        guard let (read, attempts) = replyTarget.grpcRead, attempts < 5 else { return false }

        if replyTarget.caller.agent.isTerminating {
            return false
        }

        var replyTarget = replyTarget
        replyTarget.grpcRead = (read, attempts + 1)
        let delay = random.retries.duration(upTo: .seconds(min(1 << (attempts - 1), 5)))
        let agent = replyTarget.caller.agent
        scheduleRetry(
            ForwardedRequest(read, at: agent, for: registerWait(for: replyTarget), now: now + delay),
            after: delay
        )
        return true
    }

    /// Returns true if a read over gRPC lost its connection to the leader. Such a read waits for the next leader.
    private func isGRPCConnectionError(_ request: ForwardedRequest, _ error: ConsulError) -> Bool {
        request.operation.transport == .grpc && error.message.hasPrefix("rpc error getting client: ")
    }

    private func retry(_ request: ForwardedRequest) {
        requests.removePendingRetry(request)
        let machine = request.agent.machine
        switch links[machine] {
        case .running: break
        case .frozen: return machines.hold(on: machine) { cluster in cluster.retry(request) }
        case .dead: return
        }

        let caller = request.replyTarget.caller
        // A server keeps trying to forward a write, even if the agent that sent it has given up or died.
        let outlivesCaller = !request.operation.isRead && request.agent !== caller.agent
        if caller.isClient, !outlivesCaller, !requests.isAwaiting(caller.id) {
            return
        }

        journal.recordHold(caller.id, for: now - request.startedAt)
        forwardRequest(request)
    }

    // MARK: Known servers

    /// Returns the agent itself if it is a server, and otherwise the server that it would call.
    func nearestServer(of agent: Agent) throws(ConsulError) -> Agent {
        if agent.server != nil {
            return agent
        }
        guard let first = agent.servers.first else { throw .noKnownServers }
        return agents[first]
    }

    /// Returns the datacenters that a server knows: its own first, then the others, nearest first.
    func datacenters(knownTo agent: Agent) -> [String] {
        let known = agent.remoteServers.filter { !$0.value.order.isEmpty }
        let others: [(distance: Int64, name: String)] = known.map { name, servers in
            (known.count > 1 ? wanDistance(from: agent, to: servers.order) : 0, name)
        }

        return [agent.identity.datacenter] + others.sorted { $0 < $1 }.map(\.name)
    }

    /// Returns the server that a client agent calls next, or nil if it knows no servers.
    func nextServer(of agent: Agent) -> Agent? {
        let nextRebalance = agent.servers.rebalanceAt ?? now
        if nextRebalance <= now || isLagTriggered {
            rebalanceServers(of: agent)
        }
        return agent.servers.first.map { agents[$0] }
    }

    /// A client only reads older data than before if its agent changes servers, which otherwise takes minutes.
    private var isLagTriggered: Bool {
        faults.active.contains {
            guard case .trigger(.lag, _, _, _, _, _) = $0.fault else { return false }
            return !$0.isArmed
        }
    }

    private func rebalanceServers(of agent: Agent) {
        var servers = agent.servers
        defer { agent.servers = servers }

        let members = membership.memberCount(seenBy: agent)
        servers.shuffle(using: &random.servers)
        servers.rebalanceAt = now + servers.rebalanceDelay(members: members, using: &random.servers)

        // Servers that do not respond to a ping move to the end.
        for _ in servers.order.indices {
            guard let first = servers.first, !isReachable(agents[first], by: agent) else { break }
            servers.failed(first)
        }
    }

    /// Returns an error if the call exceeds the server's rate limit (`limits.request_limits`), and nil otherwise. In
    /// permissive mode, the server only logs and counts such a call.
    func rateLimitError(of operation: Operation, at agent: Agent, for replyTarget: ReplyTarget) -> ConsulError? {
        guard agent.limits.mode != .disabled else { return nil }

        let call = RPCSpec(operation, for: replyTarget.caller)
        guard !agent.limits.allows(call.kind, at: now) else { return nil }

        let isEnforced = agent.limits.mode == .enforcing
        let limit = call.kind == .write ? "global/write" : "global/read"
        let values: AgentLog.Values = [
            "rpc": call.name,
            "source_addr": replyTarget.caller.agent.identity.loggedServerAddress,
            "limit_type": limit,
            "limit_enforced": isEnforced,
        ]

        let line = AgentLog.Line("agent.server.rpc-rate-limit", "RPC exceeded allowed rate limit", values)
        log(.debug, line, of: agent)
        agent.metrics.count(.rpcLimitExceeded, [limit, agent.limits.mode.rawValue, call.name], at: now)
        guard isEnforced else { return nil }
        return agent.isLeader && call.kind == .write ? .leaderRateLimitExceeded : .tooManyRequests
    }
}

extension ConsulError {
    static let tooManyRequests = ConsulError(
        .tooManyRequests,
        "rate limit exceeded, try again later or against a different server"
    )

    static let leaderRateLimitExceeded = ConsulError(
        .serviceUnavailable,
        "rate limit exceeded for operation that can only be performed by the leader, try again later"
    )

    static let rpcRateExceeded = ConsulError(.tooManyRequests, "RPC rate limit exceeded")
}
