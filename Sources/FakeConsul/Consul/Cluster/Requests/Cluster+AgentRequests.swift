// SPDX-License-Identifier: MIT

/// Agents' internal requests, which have no client.
extension Cluster {

    func request(
        _ operation: Operation,
        from agent: Agent,
        _ purpose: String,
        completed: @escaping ClusterCompletion<SharedReply>
    ) {
        dispatch(
            operation,
            at: agent,
            for: ReplyTarget(caller: requests.internalCaller(agent, purpose: purpose), completion: completed)
        )
    }

    /// Sends an agent's internal read. By default, any server may handle it.
    ///
    /// - Parameter run: returns the result of the read and its index.
    func read<Value>(
        from agent: Agent,
        of datacenter: String? = nil,
        as token: String = "",
        _ purpose: String,
        minIndex: UInt64 = 0,
        maxWait: Duration? = nil,
        maxStale: Duration = .zero,
        consistency: ConsistencyMode = .stale,
        countsAsQuery: Bool? = nil,
        _ run: @escaping (inout ReadView) throws(ConsulError) -> (Value, UInt64),
        completed: @escaping ClusterCompletion<(Value, UInt64)>
    ) {
        var options = QueryOptions()
        options.datacenter = datacenter ?? agent.identity.datacenter
        options.token = token
        options.consistency = consistency
        options.minIndex = minIndex
        options.maxWait = maxWait ?? agent.configuration.queries.maxTime
        options.maxStale = maxStale
        options.isInternal = true
        var result: (Value, UInt64)?
        var read = Read(options: options, countsAsQuery: countsAsQuery) { (view) throws(ConsulError) in
            let output = try run(&view)
            result = output
            return Reply(index: output.1)
        }

        if consistency == .stale, readDirectly(read, from: agent), let result {
            return completed(self, .success(result))
        }

        let incarnation = agent.incarnation
        // A read delivers its result through its own closure, so it can't share a parked query with another.
        read.bodyKey = String(requests.internalCount)
        request(.read(read), from: agent, purpose) { cluster, outcome in
            guard agent.incarnation == incarnation else { return }

            switch outcome {
            case .success:
                if let result {
                    completed(cluster, .success(result))
                }
            case .failure(let error):
                completed(cluster, .failure(error))
            }
        }
    }

    /// Sends an agent's internal write.
    func write(
        _ command: Command,
        from agent: Agent,
        as token: String,
        completed: @escaping ClusterCompletion<CommandResult>
    ) {
        var result = CommandResult.done
        let metric = command.endpointMetric
        write(from: agent, as: token, command.method, metric: metric) { (view) throws(ConsulError) in
            try view.authorizer().vet(command, against: view.store.catalog)
            return .propose(command) {
                result = $0
                return .empty
            }
        } completed: { cluster, outcome in
            completed(cluster, outcome.map { result })
        }
    }

    /// Sends an agent's internal write, which the leader prepares with `prepare`.
    func write(
        from agent: Agent,
        to datacenter: String? = nil,
        as token: String,
        _ purpose: String,
        metric: MetricsKey? = nil,
        _ prepare: @escaping Write.Preparation,
        completed: @escaping ClusterCompletion<Void>
    ) {
        let write = Write(
            datacenter: datacenter ?? agent.identity.datacenter,
            token: token,
            metric: metric,
            prepare: prepare
        )

        let incarnation = agent.incarnation
        request(.write(write), from: agent, purpose) { cluster, outcome in
            if agent.incarnation == incarnation {
                completed(cluster, outcome.map { _ in })
            }
        }
    }

    /// Runs an agent's own read directly if a simulated network call would make no difference. This makes the regular
    /// syncs of a healthy cluster cheap.
    ///
    /// - Returns: False if the read needs a network call.
    private func readDirectly(_ read: Read, from agent: Agent) -> Bool {
        guard !read.options.blocks,
            agent.server == nil,
            read.options.maxStale > .zero,
            agent.configuration.limits.rpcRate == .unlimited
        else {
            return false
        }
        guard let target = nextServer(of: agent),
            let server = target.server,
            target.faults.gray == nil,
            !target.limits.limitsReads,
            !target.requests.acl.isEnabled || target.resolvesTokens(from: server.store),
            isNear(target, agent),
            !rpc.hasBrokenConnection(from: agent, to: target),
            let contact = server.raft.timeSinceLastContact(at: now),
            contact <= read.options.maxStale
        else {
            return false
        }

        agent.metrics.count(.clientRPC, at: now)
        target.metrics.count(.rpcRequest, at: now)
        target.metrics.count(.rpcQuery, at: now)
        return (try? runOnce(read, on: target, server)) != nil
    }

    /// Returns true if the links between two agents are so fast and reliable that a call needs no simulated network.
    private func isNear(_ a: Agent, _ b: Agent) -> Bool {
        guard links.isReliable(between: a.machine, and: b.machine) else { return false }
        return [(a, b), (b, a)].allSatisfy { source, target in
            let quality = links.quality(from: source.machine, to: target.machine)
            return quality.latency + quality.jitter <= .milliseconds(1)
        }
    }
}

extension Command {
    /// The RPC with which an agent sends one of its own writes.
    fileprivate var method: String {
        switch self {
        case .kv: "KVS.Apply"
        case .deregister: "Catalog.Deregister"
        default: "Catalog.Register"
        }
    }
}
