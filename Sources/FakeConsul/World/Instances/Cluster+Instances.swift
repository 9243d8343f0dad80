// SPDX-License-Identifier: MIT

/// The lifecycle of service instances: they start, register, hang, crash and leave.
extension Cluster {
    /// Adds the configured instances, already running and registered.
    func begin(_ groups: [InstanceSettings]) {
        var hosts: [String: [Int]] = [:]
        for group in groups {
            let agents = hosts[group.datacenter] ?? instanceHosts(in: group.datacenter)
            hosts[group.datacenter] = agents

            add(0..<group.count, of: group, among: agents, isRunning: true)
        }
    }

    /// Adds the instances at these positions of their group. They run beside `hosts`, unless the settings name agents.
    private func add(
        _ positions: Range<Int>,
        of settings: InstanceSettings,
        among hosts: [Int],
        like model: Instance? = nil,
        isRunning: Bool = false
    ) {
        let chosen = chosenHosts(of: settings, in: agents[hosts[0]].identity.datacenter)
        for position in positions {
            let agent = chosen.isEmpty ? hosts[instances.all.count % hosts.count] : chosen[position % chosen.count]
            addInstance(of: settings, at: agent, like: model, isRunning: isRunning)
        }
    }

    private func chosenHosts(of settings: InstanceSettings, in datacenter: String) -> [Int] {
        guard !settings.agents.isEmpty else { return [] }

        let own = agents.filter { $0.identity.datacenter == datacenter }
        let numbers = Dictionary(own.map { (name(of: $0.number), $0.number) }) { first, _ in first }
        return settings.agents.compactMap { numbers[$0] }
    }

    /// Deregisters the instances that only an earlier process has had, because no process of theirs exists any more.
    func removeEarlierInstances(at agent: Agent) {
        let current = Set(instances.all.filter { $0.agent == agent.number }.map(\.serviceID))
        for (id, _) in agent.local.state.services.pairs where !current.contains(id) {
            guard let service = agent.local.state.service(id), Int(id.trimmingPrefix(service.name + "-")) != nil,
                InstanceAddressRange.isReserved(service.address)
            else { continue }

            withLocal(of: agent) { $0.remove(service: id) }
        }
    }

    /// Returns the agents that register a datacenter's instances in turn: its client agents, or else its first server.
    ///
    /// - Parameter datacenter: empty for the first one.
    func instanceHosts(in datacenter: String) -> [Int] {
        let datacenter = datacenter.isEmpty ? agents[0].identity.datacenter : datacenter
        let own = agents.filter { $0.identity.datacenter == datacenter && !isDownAsInSource($0) }
        let clients = own.filter { !$0.identity.isServer }
        return clients.isEmpty ? [own.first?.number ?? 0] : clients.map(\.number)
    }

    /// Adds an instance with the next number of its service.
    ///
    /// - Parameters:
    ///   - agent: the agent that registers it.
    ///   - model: a copied instance whose registrations the new one imitates; nil to use that of the settings.
    @discardableResult
    func addInstance(
        of settings: InstanceSettings,
        at agent: Int,
        like model: Instance? = nil,
        isRunning: Bool = false
    ) -> Instance {
        var settings = settings
        if settings.usesNodeAddress {
            settings.address = instances.addressRange.address(ofNode: agent)
        }

        let name = unusedName(for: settings.service, at: agent)
        let instance = instances.add(settings, name: name, serviceID: name, agent: agent, now: now)
        instance.tags = instances.deployedTags[group(of: instance)]
        instance.source = model?.source?.replica(id: name)
        for (_, source) in model?.otherSources ?? [] {
            let name = unusedName(for: source.service.name, at: agent)
            instances.add(source.replica(id: name), named: name, to: instance)
        }

        links.place(instance.machine, on: MachineID(agent))
        links[instance.machine] = .dead

        if isRunning {
            markReady(instance)
            register(instance, status: "passing")
        } else {
            start(instance)
        }

        return instance
    }

    private func unusedName(for service: String, at agent: Int) -> String {
        // In a copy, a node or another instance can already have such a name.
        var number = instances.of(service).count + 1
        while isTaken("\(service)-\(number)", at: agent) {
            number += 1
        }
        return "\(service)-\(number)"
    }

    private func isTaken(_ name: String, at agent: Int) -> Bool {
        instances.named(name) != nil || instances.instance(withServiceID: name, at: agent) != nil
            || instances.reservedNames.contains(name) || applications.named(name) != nil
    }

    // MARK: Scaling

    func group(of instance: Instance) -> Instances.Group {
        Instances.Group(service: instance.settings.service, datacenter: agents[instance.agent].identity.datacenter)
    }

    /// Returns a group's instances, including those that were removed by scaling down.
    func members(of group: Instances.Group) -> [Instance] {
        instances.of(group.service).filter { agents[$0.agent].identity.datacenter == group.datacenter }
    }

    /// Returns the members that count towards a group's size. Those on a copy's failed agents can't run.
    private func scalableMembers(of group: Instances.Group) -> [Instance] {
        members(of: group).filter { !isDownAsInSource(agents[$0.agent]) }
    }

    /// Returns the settings for new instances: those of the group, or of the service in another datacenter.
    private func settings(of group: Instances.Group) -> InstanceSettings {
        (members(of: group).first ?? instances.of(group.service).first)?.settings ?? InstanceSettings(group.service)
    }

    /// The agent that has the services of the seed data, and the definitions of those that no instance has taken over.
    var seededServices: (agent: Agent, definitions: ArraySlice<JSONValue>)? {
        guard let simulation = agents.first?.configuration.simulation else { return nil }

        let agent = agents[simulation.roles.isEmpty ? defaultAgent : 0]
        return (agent, agent.configuration.services.filter(\.isFromSeedData)[...])
    }

    /// Gives each of a group's registrations from the seed data a running instance, like those of a copy.
    /// A registration keeps its ID, tags and metadata, but its address and its checks lead to the instance.
    ///
    /// - Returns: the new instances.
    func takeOverSeededServices(of group: Instances.Group) -> [Instance] {
        guard let (agent, definitions) = seededServices, agent.identity.datacenter == group.datacenter else {
            return []
        }

        let own = definitions.filter { $0.text("name") == group.service }
        guard !own.isEmpty else { return [] }

        // Otherwise, a restart of the agent would register the old address again.
        agent.configuration.services.removeAll { $0.isFromSeedData && $0.text("name") == group.service }

        var added: [Instance] = []
        for id in own.map({ $0.text("id").isEmpty ? group.service : $0.text("id") }).unique {
            guard let service = agent.local.state.service(id) else { continue }

            let name = unusedName(for: group.service, at: agent.number)
            let instance = instances.add(settings(of: group), name: name, serviceID: id, agent: agent.number, now: now)
            var checks = agent.local.state.checks(ofService: id).filter { !$0.isMaintenance }
            for index in checks.indices {
                checks[index].status = .passing
                checks[index].output = ""
            }
            instance.source = SourceService(service: service, checks: checks)

            // A check of another kind would keep running beside its replacement.
            withAgent(of: instance) { cluster, agent in
                cluster.withLocal(of: agent) { local in
                    for check in local.state.checks(ofService: id) where !check.isMaintenance {
                        local.remove(check: check.id)
                    }
                }
            }

            links.place(instance.machine, on: agent.machine)
            markReady(instance)
            register(instance, status: "passing")
            added.append(instance)
        }
        return added
    }

    /// Throws if the simulation has no capacity for this many instances of a group.
    func checkCapacity(scaling group: Instances.Group, to count: Int) throws(FakeConsulError) {
        let new = count - scalableMembers(of: group).count
        if new > 0, let shortage = instances.shortage(adding: new, like: settings(of: group)) {
            throw FakeConsulError("count: " + shortage)
        }
    }

    /// Starts or removes instances until there are this many. Those that could not listen try again.
    func scale(_ group: Instances.Group, to count: Int) {
        let all = scalableMembers(of: group)
        let present = all.filter(\.exists)
        for instance in present.dropFirst(count) {
            deregister(instance)
            instance.exists = false
            crash(instance)
        }

        for instance in present.prefix(count) where instance.listenError != nil && !instance.faults.isDown {
            start(instance)
        }

        let missing = count - present.count
        for instance in all.filter({ !$0.exists }).prefix(max(0, missing)) {
            instances.move(instance)
            instance.tags = instances.deployedTags[group]
            start(instance)
        }

        guard count > all.count else { return }

        let hosts = instanceHosts(in: group.datacenter)
        add(all.count..<count, of: settings(of: group), among: hosts, like: members(of: group).first)
    }

    // MARK: Processes

    /// Starts an instance's process. Like a real program, it registers immediately and starts serving a little later.
    func start(_ instance: Instance, within time: Duration? = nil) {
        guard links[instance.machine] == .dead, instance.start == nil else { return }

        setPower(true, of: [instance.number])
        instance.exists = true
        instance.listenError = nil
        instance.start = machines.schedule(at: now + (time ?? instance.settings.startsIn)) { cluster in
            cluster.markReady(instance)
        }
        record(.process(agent: instance.number, .dead))
        effects.append(.checkPort(instance: instance.number))
        let isKnown = agents[instance.agent].local.state.service(instance.serviceID) != nil

        if !isKnown || !instance.isRegistered {
            register(instance)
        }
    }

    func markReady(_ instance: Instance) {
        instance.start = nil
        change(instance, to: .running)
        reportHealth(of: instance)
        effects.append(.acceptConnections(agent: instance.number))

        if instance.faults.isFrozen {
            change(instance, to: .frozen)
        }
    }

    /// Ends the process of an instance whose port is not available. The instance deregisters, because its callers could
    /// reach another program at its address.
    func failedToListen(_ instance: Instance, _ error: String) {
        guard links[instance.machine] != .dead || instance.start != nil else { return }

        let line = AgentLog.Line("agent", "instance failed to listen", ["instance": instance.name, "error": error])
        log(.error, line, of: agents[instance.agent])
        instance.listenError = error
        deregister(instance)
        crash(instance)
    }

    /// Kills an instance's process, like `kill -9`. Its service stays registered.
    func crash(_ instance: Instance) {
        let start = instance.start.take()
        if let start {
            machines.cancel(start)
        }

        guard links[instance.machine] != .dead || start != nil || !instance.exists else { return }

        change(instance, to: .dead)
        if links.hasPower(instance.machine) {
            resetConnections(to: instance)
        }
    }

    func freeze(_ instance: Instance) {
        if links[instance.machine] == .running {
            change(instance, to: .frozen)
        }
    }

    func thaw(_ instance: Instance) {
        guard links[instance.machine] == .frozen else { return }
        change(instance, to: .running)
        reportHealth(of: instance)
        machines.release(instance.machine)
    }

    /// Updates the instance's TTL checks to passing while it runs, at half of the shortest TTL.
    private func reportHealth(of instance: Instance) {
        if let next = instance.nextReport.take() {
            machines.cancel(next)
        }

        guard let ttl = instance.ttl, links[instance.machine] == .running else { return }

        let agent = agents[instance.agent]
        if links[agent.machine] == .running, !agent.local.isLocked {
            withLocal(of: agent) { local in
                for check in local.state.checks(ofService: instance.serviceID) {
                    // Other kinds of checks reject the update.
                    try? local.updateTTL(check: check.id, status: .passing, output: "", at: now)
                }
            }

            syncOnce(for: instance)
        }

        instance.nextReport = machines.schedule(at: now + ttl / 2) { cluster in cluster.reportHealth(of: instance) }
    }

    private func change(_ instance: Instance, to condition: MachineCondition) {
        links[instance.machine] = condition
        instance.since = now
        instance.calls = CallCount()
        record(.process(agent: instance.number, condition))
        effects.append(.adjustConnections(instance: instance.number))
    }

    /// The name of an agent, a service instance or an application process, or of the programs that call instances.
    func name(of number: Int) -> String {
        number == MachineID.outside.number
            ? "callers" : instances[number]?.name ?? applications[number]?.name ?? agents[number].name
    }

    // MARK: Registrations

    /// Registers an instance with its agent, as soon as the agent is available.
    func register(_ instance: Instance, status: String = "") {
        instance.isRegistered = true
        withAgent(of: instance) { cluster, agent in
            // The instance may have been deregistered while the agent was down.
            guard instance.isRegistered else { return }

            instance.isRegistrationDenied = false
            do throws(ConsulError) {
                try cluster.register(instance, status: status, with: agent)
                instance.registrationError = nil
            } catch {
                let values: AgentLog.Values = ["service": instance.serviceID, "error": error.message]
                cluster.withLocal(of: agent) { $0.log(.warn, "failed to register instance", values) }
                instance.registrationError = error.message
            }

            cluster.syncOnce(for: instance)
            cluster.reportHealth(of: instance)
        }
    }

    private func register(_ instance: Instance, status: String, with agent: Agent) throws(ConsulError) {
        if instance.source != nil {
            let token = registrationToken(configured: "", at: agent)
            return try withLocal(of: agent) { (local) throws(ConsulError) in
                for source in instance.sources {
                    try local.add(source, as: instance, token: token, keepsStatus: !status.isEmpty, at: now)
                }
            }
        }

        var registration = try registration(of: instance, at: agent)
        guard instance.externalNode == nil else { return }

        for index in registration.checks.indices where registration.checks[index].status.isEmpty {
            registration.checks[index].status = status
        }

        try withLocal(of: agent) { (local) throws(ConsulError) in try local.add(registration, at: now) }
        if !status.isEmpty {
            setInitialOutputs(ofChecksOf: instance.serviceID, at: agent)
        }
        instance.ttl = registration.checks.map(\.ttl).filter { $0 > .zero }.min()
    }

    /// Returns the service and the checks that an instance registers.
    func registration(of instance: Instance, at agent: Agent) throws(ConsulError) -> ServiceRegistration {
        let definition: ServiceDefinition
        do throws(JSONError) {
            definition = try instance.settings.registration(
                id: instance.serviceID,
                address: instance.address,
                port: instance.port,
                tags: instance.tags
            )
        } catch {
            throw .badRequest("invalid service definition: \(error)")
        }

        var registration = ServiceRegistration(
            service: definition.nodeService,
            checks: definition.checks,
            token: registrationToken(configured: definition.token, at: agent)
        )

        if instance.settings.usesNodeAddress, registration.service.address == agent.identity.address {
            registration.service.address = ""
        }

        applyVariations(of: instance, to: &registration)
        return registration
    }

    /// Returns an instance's registration token. Without a configured token, it gets one with all permissions.
    func registrationToken(configured token: String, at agent: Agent) -> String {
        token.isEmpty && agent.configuration.acl.isEnabled ? simulationToken : token
    }

    func deregister(_ instance: Instance, then proceed: @escaping (Cluster) -> Void = { _ in }) {
        instance.isRegistered = false
        withAgent(of: instance) { cluster, agent in
            // While the agent was down, the instance may have started again.
            if !instance.isRegistered {
                for id in [instance.serviceID] + instance.otherSources.map(\.source.service.id) {
                    cluster.withLocal(of: agent) { $0.remove(service: id) }
                }
                cluster.syncOnce(for: instance)
            }
            proceed(cluster)
        }
    }

    /// Makes an instance's agent sync with the catalog, once for all instances that changed at the same moment. A sync
    /// visits every service, so syncing separately for a thousand instances would be very slow.
    func syncOnce(for instance: Instance) {
        guard instances.requestSync(for: instance) else { return }

        machines.schedule(at: now) { cluster in
            cluster.instances.syncStarted(for: instance)
            cluster.withAgent(of: instance) { cluster, agent in
                cluster.withLocal(of: agent) { $0.drainSignals(at: cluster.now) }
            }
        }
    }

    /// Calls the closure once the instance's agent is available, retrying every second.
    private func withAgent(of instance: Instance, _ body: @escaping (Cluster, Agent) -> Void) {
        let agent = agents[instance.agent]
        if links[agent.machine] == .running, !agent.local.isLocked {
            return body(self, agent)
        }
        let pause = agent.local.isLocked ? Duration.milliseconds(10) : .seconds(1)
        machines.schedule(at: now + pause) { cluster in cluster.withAgent(of: instance, body) }
    }
}
