// SPDX-License-Identifier: MIT

/// The servers' Raft group, and autopilot (`consul agent/operator_endpoint.go`).
enum OperatorEndpoint: Endpoint {
    static let routes = [
        Route("/v1/operator/raft/configuration", (.get, raftConfiguration)),
        Route("/v1/operator/raft/transfer-leader", (.post, transferLeader)),
        Route("/v1/operator/raft/peer", (.delete, removePeer)),
        Route("/v1/operator/autopilot/configuration", (.get, configuration), (.put, configure)),
        Route("/v1/operator/autopilot/health", (.get, health)),
        Route("/v1/operator/autopilot/state", (.get, state)),
        Route("/v1/operator/utilization", (.get, utilization)).since(.utilization),
        Route("/v1/internal/rpc/methods", (.get, rpcMethods)).since(.rpcMethods),
    ]

    /// Lists the servers' RPC methods. As in Consul, the order differs each time.
    private static func rpcMethods(_ call: Call) -> Operation {
        .agent(as: call.token) { (view) throws(ConsulError) in
            try view.authorizer().require(.read, .operator)
            let names = BuiltInFile.lines(of: "rpc-methods.txt").flatMap { service, methods in
                methods.split(separator: " ").map { "\(service).\($0)" }
            }
            return .json(view.cluster.random.responseOrders.inMapOrder(names))
        }
    }

    // MARK: Raft

    private static func raftConfiguration(_ call: Call) throws(ConsulError) -> Operation {
        try read(call) { view in
            let servers = view.cluster.groupMembers(seenBy: view.server)
            return .json(["Servers": servers.isEmpty ? JSONValue.null : servers.document, "Index": 0])
        }
    }

    private static func transferLeader(_ call: Call) throws(ConsulError) -> Operation {
        let target = call.nonEmpty(call.query["id"])
        return call.write(in: call.agent.identity.datacenter) { (view) throws(ConsulError) in
            try view.authorizer().require(.write, .operator)
            return .perform { cluster, leader, done in
                if let target, !cluster.knowsServer(target, leader) {
                    return done(.failure(.internal("Could not find address for server id \(target)")))
                }

                cluster.transferLeadership(from: leader, to: target.map { ServerID($0) }) { _, error in
                    if let error {
                        return done(.failure(.internal(error.message)))
                    }
                    done(.success(.json(["Success": true])))
                }
            }
        }
    }

    private static func removePeer(_ call: Call) throws(ConsulError) -> Operation {
        let id = call.query["id"]
        let address = call.query["address"]
        if id == nil && address == nil {
            throw .badRequest("Must specify either ?id with the server's ID or ?address with IP:port of peer to remove")
        }
        if id != nil && address != nil {
            throw .badRequest("Must specify only one of ?id or ?address")
        }

        return call.write { (view) throws(ConsulError) in
            try view.authorizer().require(.write, .operator)
            return .perform { cluster, leader, done in
                let servers = leader.server?.raft.membership.latest.servers ?? []
                let found = servers.first { $0.id.name == id || $0.address == address }
                guard let found else {
                    let what = id.map { "id \(GoQuote.quote($0))" } ?? "address \(GoQuote.quote(address ?? ""))"
                    return done(.failure(.internal("\(what) was not found in the Raft configuration")))
                }

                cluster.removeFromGroup(found.id, by: leader) { error in
                    done(error.map { .failure($0) } ?? .success(.empty))
                }
            }
        }
    }

    // MARK: Autopilot

    private static func configuration(_ call: Call) throws(ConsulError) -> Operation {
        try read(call) { (view) throws(ConsulError) in
            guard let configuration = view.store.autopilot else {
                throw .internal("autopilot config not initialized yet")
            }
            return .json(configuration)
        }
    }

    private static func configure(_ call: Call) throws(ConsulError) -> Operation {
        var configuration = try attempt(AutopilotConfiguration(json: call.readJSONBody())) {
            .badRequest("Error parsing autopilot config: " + $0)
        }
        var isConditional = false

        do {
            if let modifyIndex = try call.unsigned("cas") {
                isConditional = true
                configuration.modifyIndex = modifyIndex
            }
        } catch {
            throw .badRequest("Error parsing cas value: " + error.message)
        }

        return call.write { (view) throws(ConsulError) in
            try view.authorizer().require(.write, .operator)
            return .propose(.autopilot(configuration, isConditional: isConditional)) { .bool($0.isAccepted) }
        }
    }

    private static func health(_ call: Call) throws(ConsulError) -> Operation {
        try read(call) { view in
            var state = view.cluster.autopilotState(of: view.server)
            state.servers = view.inMapOrder(state.servers)
            var reply = Reply.json { [state] in state.writeHealth(to: &$0) }
            if !state.isHealthy {
                reply.status = .tooManyRequests
                reply.metaHeaders = .late
            }

            return reply
        }
    }

    private static func state(_ call: Call) throws(ConsulError) -> Operation {
        try read(call) { view in .json(view.cluster.autopilotState(of: view.server)) }
    }

    private static func utilization(_: Call) throws(ConsulError) -> Operation {
        throw ConsulError(.notFound, "operator utilization requires Consul Enterprise")
    }

    /// Returns a read that requires the permission `operator:read`. It does not block, and its response has no index.
    private static func read(_ call: Call, _ run: @escaping Read.Run) throws(ConsulError) -> Operation {
        let requested = try call.queryOptions()
        let options = QueryOptions(
            datacenter: requested.datacenter,
            token: requested.token,
            consistency: requested.consistency == .stale ? .stale : .default
        )

        return .read(Read(options: options, omitsIndexHeaders: true)) { (view) throws(ConsulError) in
            try view.authorizer().require(.read, .operator)
            return try run(&view)
        }
    }
}

extension Cluster {
    /// Returns the members of the Raft group as operators see them (`structs.RaftServer`). Some may be unknown to
    /// gossip.
    func groupMembers(seenBy server: Server) -> [JSONMembers] {
        guard let agent = agentsByServerID[server.id].map({ agents[$0] }) else { return [] }

        let group = server.raft.membership.latest
        let state = autopilotState(of: server)
        let leader = server.raft.leader.flatMap { group.server($0)?.address }
        return group.servers.map { member in
            let owners = serverAgents.filter { peer in
                peer.identity.datacenter == agent.identity.datacenter && peer.identity.serverAddress == member.address
                    && membership.status(of: peer, seenBy: agent) != .none
            }

            // A new server may have the address of a dead one.
            let peer = owners.first { membership.status(of: $0, seenBy: agent) == .alive } ?? owners.first
            return [
                "ID": member.id.name,
                "Node": peer?.identity.nodeName ?? "(unknown)",
                "Address": member.address,
                "Leader": member.address == leader,
                "ProtocolVersion": peer == nil ? "unknown" : "3",
                "Voter": member.suffrage == .voter,
                // The index at autopilot's last health check; 0 if it does not know the server yet.
                "LastIndex": state.server(member.id)?.statistics.lastIndex ?? 0,
            ]
        }
    }

    /// Returns true if gossip sees the server as a member, so that its address can be looked up.
    func knowsServer(_ id: String, _ agent: Agent) -> Bool {
        serverAgents.contains { peer in
            peer.identity.nodeID == id && peer.identity.datacenter == agent.identity.datacenter
                && [.alive, .leaving].contains(membership.status(of: peer, seenBy: agent))
        }
    }
}

/// Service and node counts (`consul agent/consul/operator_usage_endpoint.go`).
enum OperatorUsageEndpoint: Endpoint {
    static let routes = [Route("/v1/operator/usage", countedAs: "operator_usage", (.get, usage))]

    @Sendable private static func usage(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        var options = try call.queryOptions()
        options.datacenter = call.agent.identity.datacenter
        var read = Read(
            options: options,
            showsConsistency: true,
            addsMetadataToErrors: true,
            needsNoLeader: true
        ) { [options] (view) throws(ConsulError) in
            try view.initialAuthorizer().require(.read, .operator)
            return reply(view.store.catalog.usage(watch: &view.watch), options, others: [:], view)
        }

        if call.query.has("global") {
            read.perform = { [options] view, done in
                var found: SortedMap<ServiceUsage> = [:]
                // Datacenters that do not respond are omitted.
                Array(view.cluster.datacenters(knownTo: view.agent).dropFirst()).forEachSequentially {
                    datacenter,
                    next in
                    var usage: ServiceUsage?
                    let requested = QueryOptions(datacenter: datacenter, token: options.token)
                    let read = Read(options: requested, needsNoLeader: true, omitsIndexHeaders: true) {
                        (view) throws(ConsulError) in
                        try view.authorizer().require(.read, .operator)
                        usage = view.store.catalog.usage(watch: &view.watch).value
                        return .empty
                    }

                    view.cluster.request(.read(read), from: view.agent, "Operator.Usage") { _, outcome in
                        if case .success = outcome {
                            found[datacenter] = usage
                        }
                        next(false)
                    }
                } then: {
                    var view = view
                    do throws(ConsulError) {
                        try view.authorizer().require(.read, .operator)
                        let own = view.store.catalog.usage(watch: &view.watch)
                        done(.success(reply(own, options, others: found, view)))
                    } catch {
                        done(.failure(error))
                    }
                }
            }
        }

        return .read(read)
    }

    private static func reply(
        _ own: CatalogResult<ServiceUsage>,
        _ options: QueryOptions,
        others: SortedMap<ServiceUsage>,
        _ view: ReadView
    ) -> Reply {
        var all = others
        all[view.agent.identity.datacenter] = own.value
        let meta = queryMeta(
            view.contact,
            index: max(1, own.index),
            consistency: options.consistency.name
        )

        return .json(index: own.index) { json in
            json.object { json in
                json.member("Usage", all)
                json.append(meta)
            }
        }
    }
}

/// One server's view of the Raft group, which is available even without a leader (`consul agent/status_endpoint.go`).
enum StatusEndpoint: Endpoint {
    static let routes = [
        Route("/v1/status/leader", (.get, leader)),
        Route("/v1/status/peers", (.get, peers)),
    ]

    private static func leader(_ call: Call) throws(ConsulError) -> Operation {
        try readRaft(call) { raft in
            let address = raft.leader.flatMap { raft.membership.latest.server($0)?.address } ?? ""
            return .json { $0.string(address) }
        }
    }

    private static func peers(_ call: Call) throws(ConsulError) -> Operation {
        try readRaft(call) { raft in
            let addresses = raft.membership.latest.servers.map(\.address)
            return .json(addresses)
        }
    }

    private static func readRaft(
        _ call: Call,
        _ render: @escaping (RaftNode<Command>) -> Reply
    ) throws(ConsulError) -> Operation {
        let options = QueryOptions(datacenter: try call.queryOptions().datacenter)
        return .read(Read(options: options, needsNoLeader: true, omitsIndexHeaders: true)) { view in
            render(view.server.raft)
        }
    }
}
