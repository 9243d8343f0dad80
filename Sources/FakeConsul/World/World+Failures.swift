// SPDX-License-Identifier: MIT

/// Named failures. Each consists of other faults, which it owns, and of requests to Consul.
extension World {
    /// Starts the parts of a failure.
    ///
    /// - Parameter target: the only agent to affect, for a failure that takes one.
    /// - Throws: `FakeConsulError` if this cluster cannot have the failure. Parts that have started are undone.
    func startFailure(_ failure: FailureMode, at target: Int?, as fault: inout ActiveFault) throws(FakeConsulError) {
        let missingTarget = missingTarget(of: failure)
        var undoRequests: [Request] = []
        do throws(FakeConsulError) {
            for (index, step) in try steps(of: failure).enumerated() {
                try perform(
                    step,
                    of: failure,
                    at: target,
                    as: fault.id.child(index + 1),
                    undoRequests: &undoRequests
                )
            }
        } catch {
            end(fault.id)
            endFailure(failure, sending: undoRequests)
            throw error
        }

        fault.progress = .failure(undoRequests: undoRequests, missingTarget: missingTarget)
        fault.setAgents(target.map { [$0] } ?? cluster.faults.children(of: fault.id).flatMap(\.agents).unique)
    }

    /// Returns what a failure acts on at its start, if there is nothing of that kind.
    private func missingTarget(of failure: FailureMode) -> String? {
        switch failure {
        case .sessionGone:
            cluster.serverAgents.compactMap(\.server).contains { $0.store.tables.sessions.count > 0 } ? nil : "session"
        case .unknownService:
            cluster.agents.allSatisfy { $0.local.state.services.pairs.isEmpty && $0.local.state.checks.pairs.isEmpty }
                ? "service or check" : nil
        case .checksCritical:
            cluster.agents.contains { $0.local.runners.all.contains { $0.kind == .ttl } } ? nil : "TTL check"
        case .watchesAbandoned:
            cluster.requests.external.isEmpty ? "blocking query" : nil
        default:
            nil
        }
    }

    /// Reverts what all injections of a failure share, such as maintenance mode, unless one of them is still active.
    func endFailure(_ failure: FailureMode, sending undoRequests: [Request]) {
        guard !cluster.faults.active.contains(where: { $0.fault == .fail(failure) }) else { return }

        if failure == .gossipFlap, let flap = gossipFlap.take() {
            cluster.machines.cancel(flap.next)
            setGossip(of: flap.agent, isOn: true)
        }

        // Another fault must not swallow the requests, or the failure would outlast its injection.
        let agent = cluster.agents[defaultAgent]
        guard undoRequests.isEmpty || cluster.links[agent.machine] == .running && agent.faults.gray == nil else {
            cluster.schedule(after: .seconds(1), owner: self) { $0.endFailure(failure, sending: undoRequests) }
            return
        }

        // A request that has to wait for the agent's sync is lost if the agent crashes. One to an agent that has just
        // been resumed can overtake the request that it should undo.
        let mayBeLost = agent.local.isLocked || cluster.requests.open.contains { $0.isFrom(.failureMode) }
        for request in undoRequests {
            sendInternal(request)
        }

        // A write to the catalog also needs a quorum.
        if !undoRequests.isEmpty {
            cluster.schedule(after: .seconds(10), owner: self) {
                $0.endFailure(failure, sending: mayBeLost ? undoRequests : undoRequests.filter($0.namesRegisteredNode))
            }
        }
    }

    private func namesRegisteredNode(_ request: Request) -> Bool {
        guard let node = JSONValue.reading(request.body)?.text("Node") else { return false }
        return cluster.newestStore(of: cluster.agents[defaultAgent].identity.datacenter)?.catalog.node(named: node)
            != nil
    }

    func steps(of failure: FailureMode) throws(FakeConsulError) -> [FailureStep] {
        let datacenters = Set(cluster.agents.map(\.identity.datacenter))
        if let steps = failure.datacenters, datacenters.count > 1 {
            return steps
        }
        if let steps = failure.clients, cluster.agents.contains(where: { !$0.identity.isServer }) {
            return steps
        }

        let first = cluster.agents[0].identity.datacenter
        let servers = cluster.agents.count { $0.identity.isServer && $0.identity.datacenter == first }
        if let steps = failure.servers, servers > 1 {
            return steps.flatMap(splitByDatacenter)
        }

        guard let steps = failure.singleAgent else {
            throw FakeConsulError(
                "\(failure.name) requires a cluster with "
                    + (failure.servers == nil ? "a client agent" : "multiple servers")
            )
        }

        return steps
    }

    /// Limits a step that drops messages between servers to the links inside each datacenter, which spares the WAN.
    private func splitByDatacenter(_ step: FailureStep) -> [FailureStep] {
        guard case .fault(.lose(let agents, let peers?, let ratio)) = step else { return [step] }

        return cluster.directory.datacenters
            .filter { datacenter in cluster.serverAgents.count { $0.identity.datacenter == datacenter } > 1 }
            .map { .fault(.lose(agents.in($0), to: peers.in($0), ratio)) }
    }

    private func perform(
        _ step: FailureStep,
        of failure: FailureMode,
        at target: Int?,
        as id: FaultID,
        undoRequests: inout [Request]
    ) throws(FakeConsulError) {
        switch step {
        case .rule(var rule):
            rule.name = failure.name
            if rule.match.query == [.equal("dc", "{remote}")] {
                rule.match.query = [.present("dc")]
                rule.match.exception = .equal("dc", cluster.agents[0].identity.datacenter)
            }
            try start(Injection(.wire(rule)), as: id, isPart: true)
        case .fault(let fault):
            try start(Injection(fault), as: id, isPart: true)
        case .request(let method, let target, let body, let undo):
            sendInternal(method, target, body)
            if let undo, let request = undoRequest(method, target, undo) {
                undoRequests.append(request)
            }
        case .action(.forgetRegistrations):
            forgetRegistrations()
        case .action(.replaceAgent):
            try start(Injection(.crash(target.map { .named(cluster.name(of: $0)) } ?? .client)), as: id, isPart: true)
            for number in cluster.faults[id]?.agents ?? [] {
                discardRegistrations(of: cluster.agents[number])
            }
        case .action(.expireChecks):
            for (number, agent) in cluster.agents.enumerated() {
                for runner in agent.local.runners.all where runner.kind == .ttl {
                    let body = #"{"Status":"critical","Output":"TTL expired"}"#
                    sendInternal(
                        "PUT",
                        "/v1/agent/check/update/" + escaped(runner.run.checkID),
                        body,
                        at: number
                    )
                }
            }
        case .action(.destroySessions):
            destroySessions(of: target.map { cluster.agents[$0] })
        case .action(.abandonQueries):
            for agent in cluster.serverAgents {
                cluster.parked.abandonQueries(on: agent)
            }
            for agent in cluster.agents {
                cluster.parked.abandonViewQueries(of: agent)
            }
        case .action(.lowerIndexes):
            try lowerIndexes(for: failure)
        case .action(.cutDatacenters):
            let first = cluster.agents[0].identity.datacenter
            try start(Injection(.partition([[AgentSelector.all.in(first)]])), as: id, isPart: true)
        case .action(.flapGossip):
            // A second timer would restore the gossip that the first one has stopped.
            guard gossipFlap == nil else { return }

            let members = cluster.directory.members
            flapGossip(of: members.firstIndex { !$0.isServer } ?? members.firstIndex { !$0.isLeader } ?? 0, isOn: false)
        case .action(.deposeLeaders):
            deposeLeaders()
        }
    }

    /// Moves the servers to a new term without a leader, as after a failed election. They then reject the old leader's
    /// messages that are still in transit.
    private func deposeLeaders() {
        for datacenter in cluster.directory.datacenters {
            let servers = cluster.serverAgents.filter { $0.identity.datacenter == datacenter }
            guard servers.count > 1, let term = servers.compactMap({ $0.server?.raft.term }).max() else { continue }

            for agent in servers where cluster.links[agent.machine] == .running {
                // A server that has a term can no longer bootstrap.
                guard agent.server?.raft.log.isEmpty == false else { continue }
                cluster.withRaft(agent) { $0.becomeFollower(in: term + 1) }
            }
        }
    }

    private func destroySessions(of agent: Agent?) {
        for datacenter in agent.map({ [$0.identity.datacenter] }) ?? cluster.directory.datacenters {
            // At the leader, these writes precede every write that a client sends from now on.
            let leader = cluster.leader(of: datacenter)
            for session in cluster.newestStore(of: datacenter)?.sessions.all ?? []
            where agent == nil || session.node == agent?.identity.nodeName {
                sendInternal("PUT", "/v1/session/destroy/\(session.id)?dc=\(datacenter)", at: leader?.number)
            }
        }
    }

    /// Stops or restores an agent's gossip, and schedules the opposite.
    private func flapGossip(of agent: Int, isOn: Bool) {
        setGossip(of: agent, isOn: isOn)
        let next = cluster.schedule(after: GossipFlap.interval, owner: self) { $0.flapGossip(of: agent, isOn: !isOn) }
        gossipFlap = GossipFlap(agent: agent, next: next)
    }

    private func setGossip(of number: Int, isOn: Bool) {
        let agent = cluster.agents[number]
        // A frozen process only resumes gossiping when it is resumed itself.
        if isOn, cluster.links[agent.machine] != .running {
            return
        }

        cluster.membership.setGossip(of: agent, isOn: isOn)
    }

    private func lowerIndexes(for failure: FailureMode) throws(FakeConsulError) {
        for datacenter in Set(cluster.serverAgents.map(\.identity.datacenter)).sorted() {
            var errorMessage: String? = "there is no leader"
            if let leader = cluster.leader(of: datacenter) {
                errorMessage = nil
                cluster.restoreLowerIndexes(on: leader) { errorMessage = $0?.message }
            }

            if let errorMessage {
                throw FakeConsulError("\(failure.name) requires a cluster that accepts writes: \(errorMessage)")
            }
        }
    }

    private func forgetRegistrations() {
        for (number, agent) in cluster.agents.enumerated() {
            let state = agent.local.state
            // Simulated instances would re-register immediately.
            for (id, service) in state.services.pairs
            where service.service != nil && !service.isDeleted
                && cluster.instances.instance(withServiceID: id, at: number) == nil
            {
                sendInternal("PUT", "/v1/agent/service/deregister/" + escaped(id), at: number)
            }

            for (id, check) in state.checks.pairs where check.check?.serviceID.isEmpty == true && !check.isDeleted {
                sendInternal("PUT", "/v1/agent/check/deregister/" + escaped(id), at: number)
            }
        }
    }

    /// Deletes the files of a dead agent's services and checks. It keeps those of simulated instances and fixtures,
    /// which have no code that could register them again.
    private func discardRegistrations(of agent: Agent) {
        func isLost(_ id: String) -> Bool {
            cluster.instances.instance(withServiceID: id, at: agent.number) == nil
                && !cluster.faults.fixtures.services.contains(Fixtures.Service(agent: agent.number, id: id))
        }
        func records(_ name: String, in folder: LocalFile.Folder) -> [JSONValue] {
            agent.disk[folder].pairs.compactMap { JSONValue.reading($0.value)?[name] }
        }

        let services = records("Service", in: .services).map { $0.text("ID") }.filter(isLost)
        if !services.isEmpty {
            let names = services.joined(separator: ", ").shortened(to: 100)
            timeline?.add(
                "\(agent.name) forgets \(names): your code must register again"
                    + (socketClients.isEmpty ? "; for test data, use simulated instances" : ""),
                .anomaly
            )
        }

        let keepsMaintenance = cluster.faults.fixtures.agentsWithMaintenance.contains(agent.number)
        var files = services.map { LocalFile.remove(.services, id: $0) }
        for check in records("Check", in: .checks) where isLost(check.text("ServiceID")) {
            guard !keepsMaintenance || check.text("CheckID") != HealthCheck.nodeMaintenanceID else { continue }
            files += [.remove(.checks, id: check.text("CheckID")), .remove(.checkState, id: check.text("CheckID"))]
        }

        for file in files {
            agent.disk.apply(file)
            cluster.effects.append(.file(agent: agent.number, file))
        }
    }

    private func escaped(_ id: String) -> String {
        PercentEncoding.encodePath(id)
    }

    // MARK: Internal requests

    /// The agent that clients use: the first client agent, or the first server if there is none.
    private var defaultAgent: Int { cluster.defaultAgent }

    /// Sends a request that bypasses wire rules, the journal and ACLs.
    ///
    /// - Parameter agent: the receiver; nil for `defaultAgent`.
    private func sendInternal(_ method: String, _ target: String, _ body: String = "", at agent: Int? = nil) {
        let node = cluster.agents[agent ?? defaultAgent].identity.nodeName
        let body = body.split(separator: "{node}", omittingEmptySubsequences: false).joined(separator: node)
        guard let request = Request(method: method, target: target, headers: [], body: Array(body.utf8)) else {
            return
        }
        sendInternal(request, at: agent)
    }

    func sendInternal(_ request: Request, at agent: Int? = nil) {
        var request = request
        request.headers.add(.consulToken, cluster.simulationToken)
        dispatchWithoutClient(request, at: agent ?? defaultAgent)
    }

    /// Executes a request whose response is ignored.
    ///
    /// - Parameter original: the client's request to which a report attributes the write, if any.
    func dispatchWithoutClient(_ request: Request, at agent: Int, continuing original: RequestID? = nil) {
        lastInternalRequest += 1
        let id = RequestID(.failureMode, serial: lastInternalRequest)
        if let original, let proposals = cluster.journal.proposals, let record = proposals.requests[original] {
            proposals.requests.set(record, for: id)
        }
        dispatch(request, id: id, at: agent)
        cluster.settle()
    }

    /// Returns the request that undoes another one. `undo` is its target or, for a registration, the body that
    /// deregisters it.
    private func undoRequest(_ method: String, _ target: String, _ undo: String) -> Request? {
        undo.hasPrefix("/")
            ? Request(method: method, target: undo, headers: [], body: [])
            : Request(
                method: method,
                target: "/v1/catalog/deregister",
                headers: [],
                body: Array(undo.utf8)
            )
    }
}

/// An agent whose gossip is interrupted for half of the time.
struct GossipFlap {
    static let interval = Duration.seconds(20)
    let agent: Int
    /// The timer at which gossip next stops or resumes.
    let next: EventID
}
