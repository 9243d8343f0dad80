// SPDX-License-Identifier: MIT

/// The tasks that change instances, locks and sessions.
extension ControlTaskRun {
    /// A check with this TTL keeps its status without heartbeats.
    private static let endlessTTL: Duration = .seconds(87_600 * 3_600)
    /// The flags without which Go's `api.Lock` rejects a key.
    private static let lockFlags: UInt64 = 0x2ddc_cbc0_58a5_0c18
    static let automaticHealth = "auto"
    static let noCheck = "none"

    // MARK: Instances

    func register(_ setup: ServiceSetup, in world: World) throws {
        let parts = [setup.name, setup.address, setup.port == 0 ? "" : String(setup.port)]
        let id = setup.id.isEmpty ? parts.filter { !$0.isEmpty }.joined(separator: "-") : setup.id
        let agent = try world.cluster.agent(for: setup, id: id)
        let hasCheck = setup.status != Self.noCheck
        let check: JSONMembers = ["TTL": Self.endlessTTL, "Status": setup.status]
        let weights = setup.weights.map { JSONValue.object(merging: ["Passing": $0.passing, "Warning": $0.warning]) }
        let service: JSONMembers = [
            "Name": setup.name, "ID": id, "Address": setup.address, "Port": setup.port, "Tags": setup.tags,
            "Meta": setup.meta, "Weights": weights, "Check": hasCheck ? check.document : .null,
        ]

        // A check of another kind would keep running beside its replacement.
        let checkID = "service:" + id
        let outdated = agent.local.state.checks(ofService: id).filter { known in
            !known.isMaintenance && (!hasCheck || known.id != checkID || agent.local.runners[checkID]?.kind != .ttl)
        }
        var writes = outdated.map { Write("/v1/agent/check/deregister/" + PercentEncoding.encodePath($0.id)) }
        writes.append(Write("/v1/agent/service/register", service.document))
        // An agent only saves a reported status, and ignores the initial one of a known check.
        writes += hasCheck ? [Self.update(checkID, to: setup.status, setup.output)] : []

        let result = RegisteredInstance(id: id, service: setup.name, at: agent).document
        send(writes, to: agent.number) { _, _ in self.finish(result) }
    }

    func deregister(_ address: InstanceAddress, in world: World) throws {
        let instance = try world.cluster.registeredInstance(at: address)
        guard let agent = instance.agent?.number else {
            let body: JSONMembers = ["Node": instance.node, "ServiceID": instance.id]
            return sendToCatalog([Write("/v1/catalog/deregister", body.document)], of: instance)
        }

        let write = Write("/v1/agent/service/deregister/" + PercentEncoding.encodePath(instance.id))
        send([write], to: agent) { world, _ in
            if let simulated = world.cluster.instances.instance(withServiceID: instance.id, at: agent) {
                try self.perform(.edit(.registration(false, instance: simulated.name)), in: world)
            }
            self.finish(instance, afterSyncOf: agent, in: world)
        }
    }

    func setHealth(_ status: String, _ output: String, of address: InstanceAddress, in world: World) throws {
        let instance = try world.cluster.registeredInstance(at: address)
        let catalog = world.cluster.newestStore(of: instance.datacenter)?.catalog
        if status != Self.automaticHealth, status != HealthStatus.critical.name,
            let failing = catalog?.checks(ofService: "", onNode: instance.node).map(\.value).first(where: {
                $0.status != .passing && $0.status.name != status
            })
        {
            let cause = "the check \(failing.id) of its node \(instance.node) is \(failing.status.name)"
            throw ConsulError(.conflict, "\(instance.id) can't be \(status), because \(cause)")
        }

        guard let agent = instance.agent?.number else {
            let checks = catalog?.checks(ofService: instance.id, onNode: instance.node).map(\.value) ?? []
            return sendToCatalog(Self.catalogWrites(setting: checks, of: instance, to: status, output), of: instance)
        }

        let checks = world.cluster.agents[agent].local.state.checks(ofService: instance.id)
        guard world.cluster.links[MachineID(agent)] == .running else {
            throw Outage(message: "the agent of \(instance.id) is not running: undo the fault first")
        }

        // No heartbeat will ever decide the check of an instance that a test has registered.
        let own: String = "service:" + instance.id
        let isOwn: Bool = world.cluster.agents[agent].local.runners[own, .ttl]?.type.ttl == Self.endlessTTL
        var writes: [Write] = Self.agentWrites(setting: checks, of: instance, to: status, output)
        writes += status == Self.automaticHealth && isOwn ? [Self.update(own, to: HealthStatus.passing.name, "")] : []
        send(writes, to: agent) { world, _ in self.finish(instance, afterSyncOf: agent, in: world) }
    }

    /// An agent accepts a change during an election, and only syncs it afterwards.
    private func finish(_ instance: RegisteredInstance, afterSyncOf number: Int, in world: World) {
        let datacenter: String = instance.datacenter
        guard world.cluster.readyLeader(of: datacenter) == nil, !world.cluster.faults.isPartOfRun, clockRate != nil
        else {
            return finish(instance.document)
        }

        wait(atMost: Self.electionTimeout) { world in
            let (cluster, agent): (Cluster, Agent) = (world.cluster, world.cluster.agents[number])
            guard cluster.readyLeader(of: datacenter) != nil else { return !cluster.canElectLeader(of: datacenter) }

            let state: LocalState = agent.local.state
            let isSynced: Bool =
                state.services.pairs.allSatisfy { $0.value.isInSync && !$0.value.isDeleted }
                && state.checks.pairs.allSatisfy { $0.value.isInSync && !$0.value.isDeleted }
            return isSynced || !cluster.reachesLeader(agent)
        } then: { _ in
            self.settle(Settling(), respondingWith: SimAPI.response { .json(instance.document) })
        }
    }

    /// The ID of the check that an instance without checks gets.
    private static func addedCheckID(of instance: RegisteredInstance) -> String {
        HealthCheck.simulatedPrefix + instance.id
    }

    private static func agentWrites(
        setting checks: [HealthCheck],
        of instance: RegisteredInstance,
        to status: String,
        _ output: String
    ) -> [Write] {
        let added = addedCheckID(of: instance)
        var ids = checks.filter { !$0.isMaintenance }.map(\.id)
        guard status != automaticHealth else {
            return ids.map { id in
                id == added
                    ? Write("/v1/agent/check/deregister/" + PercentEncoding.encodePath(id))
                    : update(id, to: HealthStatus.passing.name, "", pins: false)
            }
        }

        var writes: [Write] = []
        if ids.isEmpty, status != HealthStatus.passing.name {
            let check: JSONMembers = [
                "ID": added, "Name": "Simulated health", "ServiceID": instance.id, "TTL": endlessTTL, "Status": status,
            ]
            writes.append(Write("/v1/agent/check/register", check.document))
            ids = [added]
        }

        writes += ids.map { update($0, to: status, output, pins: true) }
        if status != HealthStatus.critical.name, checks.contains(where: \.isMaintenance) {
            writes.append(
                Write("/v1/agent/service/maintenance/\(PercentEncoding.encodePath(instance.id))?enable=false")
            )
        }
        return writes
    }

    private static func catalogWrites(
        setting checks: [HealthCheck],
        of instance: RegisteredInstance,
        to status: String,
        _ output: String
    ) -> [Write] {
        let added = addedCheckID(of: instance)
        guard status != automaticHealth else {
            let body: JSONMembers = ["Node": instance.node, "CheckID": added]
            return checks.contains { $0.id == added } ? [Write("/v1/catalog/deregister", body.document)] : []
        }
        guard !checks.isEmpty || status != HealthStatus.passing.name else { return [] }

        let new = HealthCheck(node: instance.node, id: added, name: "Simulated health", serviceID: instance.id)
        let changed = (checks.isEmpty ? [new] : checks).map { original -> JSONValue in
            var check = original
            check.status = HealthStatus(status)
            check.output = output
            return JSONWriter.document(check.write)
        }
        let body: JSONMembers = ["Node": instance.node, "SkipNodeUpdate": true, "Checks": changed]
        return [Write("/v1/catalog/register", body.document)]
    }

    /// - Parameter pins: see `AgentCheckEndpoint.pinParameter`.
    private static func update(_ check: String, to status: String, _ output: String, pins: Bool? = nil) -> Write {
        let query = pins.map { "?\(AgentCheckEndpoint.pinParameter)=\($0)" } ?? ""
        let body: JSONMembers = ["Status": status, "Output": output]
        return Write("/v1/agent/check/update/" + PercentEncoding.encodePath(check) + query, body.document)
    }

    private func sendToCatalog(_ writes: [Write], of instance: RegisteredInstance) {
        withLeader(of: instance.datacenter) { _, leader in
            self.send(writes, to: leader) { _, _ in self.finish(instance.document) }
        }
    }

    // MARK: Locks and sessions

    func holdLock(_ setup: LockSetup, in world: World) throws {
        let datacenter = try world.cluster.datacenter(named: setup.datacenter)
        withLeader(of: datacenter) { _, leader in
            // On a node of its own, and without a TTL or checks, the session outlasts any fault of an agent.
            let name = "simulated-rival"
            let node: JSONMembers = ["Node": name, "Address": "192.0.2.100"]
            let session: JSONMembers = [
                "Name": setup.name, "Node": name, "LockDelay": setup.lockDelay, "NodeChecks": [String](),
            ]
            let writes = [Write("/v1/catalog/register", node.document), Write("/v1/session/create", session.document)]
            self.send(writes, to: leader) { world, body in
                self.acquire(setup, as: JSONValue.reading(body)?.text("ID") ?? "", at: leader, in: world)
            }
        }
    }

    private func acquire(_ setup: LockSetup, as session: String, at leader: Int, in world: World) {
        let datacenter = world.cluster.agents[leader].identity.datacenter
        let known = world.cluster.newestStore(of: datacenter)?.kv.pairs[KVKey(setup.key)]
        let flags = setup.flags ?? known?.flags ?? Self.lockFlags
        var write = Write("/v1/kv/\(PercentEncoding.encodePath(setup.key))?acquire=\(session)&flags=\(flags)")
        write.body = setup.value ?? known?.value ?? []

        send([write], to: leader) { world, body in
            let sessions = world.cluster.sessionSummaries(in: datacenter)
            let holder = sessions.first { $0["keys"]?.elements.contains { $0.text == setup.key } == true }
            if body.starts(with: "true".utf8), let holder {
                return self.finish(holder)
            }

            let cause = holder.map { "the session \($0.text("id")) holds it: end that session first" }
            let reason = "can't lock \(GoQuote.quote(setup.key)), because " + (cause ?? "its lock-delay has not ended")
            self.send([Write("/v1/session/destroy/" + session)], to: leader) { _, _ in self.abort(reason) }
        }
    }

    func endSession(_ id: String, in world: World) throws {
        let sessions = world.cluster.datacenterNames.flatMap(world.cluster.sessionSummaries)
        guard let session = sessions.first(where: { $0.text("id") == id }) else {
            throw ConsulError.notFound("no session has the ID \(GoQuote.quote(id))")
        }

        withLeader(of: session.text("datacenter")) { _, leader in
            self.send([Write("/v1/session/destroy/" + id)], to: leader) { _, _ in self.finish(session) }
        }
    }

    func askLeader(_ request: Request, in world: World) throws {
        try Self.requireReachable(request.rawPath)
        let name = request.query["dc"].flatMap { $0.isEmpty ? nil : $0 }
        withLeader(of: try world.cluster.datacenter(named: name)) { world, leader in
            let limited = world.limitingBody(of: request, at: leader)
            try self.send(limited, to: leader, in: world) { _, response in self.finish(response) }
        }
    }
}
