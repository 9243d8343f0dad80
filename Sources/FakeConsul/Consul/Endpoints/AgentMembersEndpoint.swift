// SPDX-License-Identifier: MIT

/// The gossip pools, as an agent sees them, and changes to their members.
enum AgentMembersEndpoint: Endpoint {
    static let routes = [
        Route("/v1/agent/members", (.get, members)),
        Route("/v1/agent/join/", (.put, join)),
        Route("/v1/agent/leave", (.put, leave)),
        Route("/v1/agent/force-leave/", (.put, forceLeave)),
    ]

    @Sendable static func members(_ call: Call) throws(ConsulError) -> Operation {
        let wan = !(call.query["wan"] ?? "").isEmpty
        let segment = call.query["segment"] ?? ""
        if wan && !segment.isEmpty && segment != "_all" {
            throw .badRequest("Cannot provide a segment with wan=true")
        }

        try call.rejectPartitions()
        let filter = call.query["filter"] ?? ""
        return .agent(as: call.token) { (view) throws(ConsulError) in
            view.cluster.membership.track(view.agent)
            let found =
                wan
                ? view.cluster.membership.wanMembers(seenBy: view.agent)
                : view.cluster.membership.members(seenBy: view.agent)
            let authorizer = try view.authorizer()
            guard let found else { return .json { $0.null() } }

            if !wan && !segment.isEmpty && segment != "_all" {
                throw .internal(AgentConfiguration.segmentsError)
            }

            let compiled = try CompiledFilter.checked(filter, for: Member.filterSchema)
            let ordered = view.cluster.random.responseOrders.inMapOrder(found)
            let members = view.visible(ordered, to: authorizer) { $0.filter { compiled.matches($0) } }
            return .json(members).filtered(by: authorizer)
        }
    }

    @Sendable static func join(_ call: Call) -> Operation {
        let address = call.tailText
        let wan = !(call.query["wan"] ?? "").isEmpty
        return .work(as: call.token) { (view, done) throws(ConsulError) in
            _ = try view.authorizer(with: .agent(.write, of: call))
            try call.rejectPartitions()

            if wan && view.agent.server == nil {
                throw .internal("Must be a server to join WAN cluster")
            }

            view.cluster.joins.join(view.agent, at: address, wan: wan) { failure in
                done(failure.map { .failure($0) } ?? .success(.empty))
            }
        }
    }

    /// Makes the agent leave its cluster. If its process runs no other agent, the process exits as well.
    @Sendable static func leave(_ call: Call) -> Operation {
        .work(as: call.token) { (view, done) throws(ConsulError) in
            _ = try view.authorizer(with: .agent(.write, of: call))
            let agent = view.agent
            view.cluster.leave(agent) { cluster in
                done(.success(.empty))
                if cluster.agents.count == 1 || cluster.isMultiProcess {
                    cluster.effects.append(.stop(agent: agent.number))
                }
            }
        }
    }

    @Sendable static func forceLeave(_ call: Call) -> Operation {
        let name = call.tailText
        let wan = call.query.has("wan")
        let prune = call.query.has("prune")
        return .work(as: call.token) { (view, done) throws(ConsulError) in
            _ = try view.authorizer(with: RequiredPermission(.write, .operator))
            try call.rejectPartitions()
            let agent = view.agent
            let cluster = view.cluster

            if wan && agent.server == nil {
                throw .internal("Must be a server to force-leave a node from the WAN cluster")
            }

            let targets = cluster.membership.forceLeaveTargets(named: name, seenBy: agent, onlyWAN: wan)
            guard !targets.isEmpty else {
                // For the WAN pool, Consul's message omits the name.
                throw .internal("agent: No node found with name '\(wan ? "" : name)'")
            }

            // Consul matches the name case-insensitively, but Serf removes only the member with exactly that name.
            let exact = targets.first(where: \.isExact)
            let onlyWAN = (exact ?? targets[0]).isInWAN
            cluster.membership.forceLeave(exact?.member, by: agent, prune: prune, onlyWAN: onlyWAN) { _ in
                done(.success(.empty))
            }
        }
    }
}
