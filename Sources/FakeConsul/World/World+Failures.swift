// SPDX-License-Identifier: MIT

extension World {
    /// The names of the active failures, in the order in which they were produced.
    var activeFailures: [String] { failures.map(\.mode.name).unique }

    /// Injects a failure, and returns the ID with which this injection alone can be ended.
    ///
    /// - Parameter lifetime: the time after which it ends; nil if it lasts until it is ended.
    func fail(_ failure: FailureMode, for lifetime: Duration? = nil) throws(FakeConsulError) -> FaultID {
        if let lifetime, lifetime <= .zero {
            throw FakeConsulError("must be greater than zero, not \(GoDuration.format(lifetime))", field: "for")
        }

        guard failures.count < FaultTable.maxActiveFaults else {
            throw FakeConsulError("too many active failures (limit \(FaultTable.maxActiveFaults)): end some first")
        }

        let setup = try produce(failure)
        let id = cluster.faults.allocateID()
        let expiry = lifetime.map { lifetime in
            cluster.schedule(after: lifetime, owner: self) { $0.endFailure(id) }
        }

        failures.append(ActiveFailure(id: id, mode: failure, setup: setup, expiry: expiry))
        history.recordStart(setup)
        return id
    }

    /// Ends one injection of a failure. Does nothing if it has already ended.
    func endFailure(_ id: FaultID) {
        guard let index = failures.firstIndex(where: { $0.id == id }) else { return }

        var ended = failures.remove(at: index)
        if let expiry = ended.expiry {
            cluster.machines.cancel(expiry)
        }

        // Injections of one failure share their changes to Consul, such as maintenance mode. The last one reverts them.
        if activeFailures.contains(ended.mode.name) {
            ended.setup.requests = []
        }

        end(ended.setup)
    }

    /// Repairs everything: undoes all faults, ends all failures, removes all wire rules.
    ///
    /// - Returns: the faults that were active.
    @discardableResult
    func healAll() -> [FaultState] {
        let undone = cluster.healAll()
        for failure in failures {
            endFailure(failure.id)
        }

        removeAllRules()
        cluster.settle()
        return undone
    }

    /// Sets up a failure.
    ///
    /// - Throws: `FakeConsulError` if this cluster cannot have the failure. Nothing has changed in this case.
    func produce(_ failure: FailureMode) throws(FakeConsulError) -> FailureSetup {
        var setup = FailureSetup(name: failure.name)
        do throws(FakeConsulError) {
            for step in try steps(of: failure) {
                try perform(step, of: failure, into: &setup)
            }
        } catch {
            end(setup)
            throw error
        }

        cluster.settle()
        return setup
    }

    /// Undoes what a failure has set up. Its effects on the state remain.
    func end(_ setup: FailureSetup) {
        for rule in setup.rules {
            removeRule(rule)
        }

        for fault in setup.faults.reversed() {
            cluster.undo(fault)
        }

        for request in setup.requests {
            sendInternal(request)
        }

        if let flap = setup.flap, !failures.contains(where: { $0.setup.flap === flap }) {
            if let next = flap.next {
                cluster.machines.cancel(next)
            }
            setGossip(of: flap.agent, isOn: true)
        }
    }

    private func steps(of failure: FailureMode) throws(FakeConsulError) -> [FailureStep] {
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
            return steps
        }

        guard let steps = failure.singleAgent else {
            throw FakeConsulError(
                failure.servers == nil ? failure.summary : "\(failure.name) requires a cluster with multiple servers"
            )
        }

        return steps
    }

    private func perform(
        _ step: FailureStep,
        of failure: FailureMode,
        into setup: inout FailureSetup
    ) throws(FakeConsulError) {
        switch step {
        case .rule(var rule):
            rule.id = unusedRuleName(failure.name)
            let datacenter = cluster.agents[0].identity.datacenter
            rule.match.query = rule.match.query.map { condition in
                condition.rule == .equal("{datacenter}") ? .equal(condition.name, datacenter) : condition
            }
            setup.rules.append(try addRule(rule))
        case .fault(let fault):
            try inject(fault, into: &setup)
        case .request(let method, let target, let body, let undo):
            sendInternal(method, target, body)
            if let undo, let request = undoRequest(method, target, undo) {
                setup.requests.append(request)
            }
        case .action(.forgetRegistrations):
            forgetRegistrations()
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
            destroySessions()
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
            try inject(.partition([[AgentSelector.all.in(first)]]), into: &setup)
        case .action(.flapGossip):
            // A second timer would restore the gossip that the first one has stopped.
            setup.flap = failures.compactMap(\.setup.flap).first
            guard setup.flap == nil else { return }

            let members = cluster.directory.members
            let flap = GossipFlap(of: members.firstIndex { !$0.isServer } ?? members.firstIndex { !$0.isLeader } ?? 0)
            setup.flap = flap
            flapGossip(flap, isOn: false)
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
                cluster.withRaft(agent) { $0.becomeFollower(in: term + 1) }
            }
        }
    }

    private func destroySessions() {
        for datacenter in cluster.directory.datacenters {
            // At the leader, these writes precede every write that a client sends from now on.
            let leader = cluster.leader(of: datacenter)
            for session in cluster.newestStore(of: datacenter)?.sessions.all ?? [] {
                sendInternal("PUT", "/v1/session/destroy/\(session.id)?dc=\(datacenter)", at: leader?.number)
            }
        }
    }

    /// Stops or restores an agent's gossip, and schedules the opposite.
    private func flapGossip(_ flap: GossipFlap, isOn: Bool) {
        setGossip(of: flap.agent, isOn: isOn)
        flap.next = cluster.schedule(after: GossipFlap.interval, owner: self) { $0.flapGossip(flap, isOn: !isOn) }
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

    private func inject(_ fault: Fault, into setup: inout FailureSetup) throws(FakeConsulError) {
        do throws(FakeConsulError) {
            setup.faults.append(try cluster.inject(Injection(fault)).id)
        } catch {
            throw FakeConsulError(error.description)
        }
    }

    private func unusedRuleName(_ name: String) -> String {
        if wire.ruleTable.entry(name) == nil {
            return name
        }

        var number = 2
        while wire.ruleTable.entry("\(name)-\(number)") != nil {
            number += 1
        }

        return "\(name)-\(number)"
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

    private func escaped(_ id: String) -> String {
        PercentEncoding.encodePath(id)
    }

    // MARK: Internal requests

    /// The agent that clients use: the first client agent, or the first server if there is none.
    private var defaultAgent: Int { cluster.agents.firstIndex { !$0.identity.isServer } ?? 0 }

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

    private func sendInternal(_ request: Request, at agent: Int? = nil) {
        lastInternalRequest += 1
        var request = request
        request.headers.add(.consulToken, cluster.simulationToken)
        dispatch(request, id: RequestID(.failureMode, serial: lastInternalRequest), at: agent ?? defaultAgent)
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
