// SPDX-License-Identifier: MIT

/// The lifecycle of service instances: they start, register, hang, crash and leave.
extension Cluster {
    /// Adds the configured instances, already running and registered.
    func begin(_ groups: [InstanceSettings], at addresses: InstanceAddressRange) {
        instances.useAddresses(addresses)
        for group in groups {
            for _ in 0..<group.count {
                addInstance(of: group, isRunning: true)
            }
        }
    }

    /// Adds an instance.
    ///
    /// - Parameter agent: the agent that registers it. By default, these are the client agents in turn, or the first
    ///   server if there are none.
    @discardableResult
    func addInstance(
        of group: InstanceSettings,
        at agent: Int? = nil,
        isRunning: Bool = false
    ) -> Instance {
        let clients = agents.filter {
            !$0.identity.isServer && $0.identity.datacenter == agents[0].identity.datacenter
        }
        let agent = agent ?? (clients.isEmpty ? 0 : clients[instances.all.count % clients.count].number)
        let name = "\(group.service)-\(instances.of(group.service).count + 1)"
        let instance = instances.add(group, name: name, agent: agent, now: now)
        links[instance.machine] = .dead

        if isRunning {
            markReady(instance)
            register(instance, status: "passing")
        } else {
            start(instance)
        }

        return instance
    }

    /// Starts or removes instances of a service until there are this many.
    func scale(_ service: String, to count: Int) {
        let all = instances.of(service)
        let present = all.filter(\.exists)
        for instance in present.dropFirst(count) {
            deregister(instance)
            instance.exists = false
            crash(instance)
        }

        let missing = count - present.count
        for instance in all.filter({ !$0.exists }).prefix(max(0, missing)) {
            instances.move(instance)
            start(instance)
        }

        guard count > all.count else { return }

        let settings = all.first?.settings ?? InstanceSettings(service)
        for _ in all.count..<count {
            addInstance(of: settings)
        }
    }

    /// Starts an instance's process. Like a real program, it registers immediately and starts serving a little later.
    func start(_ instance: Instance, within time: Duration? = nil) {
        guard links[instance.machine] == .dead, instance.start == nil else { return }

        instance.exists = true
        instance.start = machines.schedule(at: now + (time ?? instance.settings.startsIn)) { cluster in
            cluster.markReady(instance)
        }
        record(.process(agent: instance.number, .dead))
        let isKnown = agents[instance.agent].local.state.service(instance.name) != nil

        if !isKnown || !instance.isRegistered {
            register(instance)
        }
    }

    private func markReady(_ instance: Instance) {
        instance.start = nil
        change(instance, to: .running)
        reportHealth(of: instance)
        effects.append(.acceptConnections(agent: instance.number))

        if instance.faults.isFrozen {
            change(instance, to: .frozen)
        }
    }

    /// Kills an instance's process, like `kill -9`. Its service stays registered.
    func crash(_ instance: Instance) {
        if let start = instance.start.take() {
            machines.cancel(start)
        }

        guard links[instance.machine] != .dead || !instance.exists else { return }

        change(instance, to: .dead)
        machines.drop(instance.machine, in: self)
        requests.dropWaiting(at: instance.number)
        effects.append(.refuseConnections(agent: instance.number))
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
                for check in local.state.checks(ofService: instance.name) {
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

    /// The name of an agent, of a service instance, or of the programs that call instances.
    func name(of number: Int) -> String {
        number == MachineID.outside.number ? "callers" : instances[number]?.name ?? agents[number].name
    }

    // MARK: Registrations

    /// Registers an instance with its agent, as soon as the agent is available.
    func register(_ instance: Instance, status: String = "") {
        instance.isRegistered = true
        withAgent(of: instance) { cluster, agent in
            // The instance may have been deregistered while the agent was down.
            guard instance.isRegistered,
                var definition = try? instance.settings.registration(
                    id: instance.name,
                    address: instance.address,
                    port: instance.port,
                    tags: instance.tags
                )
            else {
                return
            }

            for index in definition.checks.indices where definition.checks[index].status.isEmpty {
                definition.checks[index].status = status
            }

            var registration = ServiceRegistration(
                service: definition.nodeService,
                checks: definition.checks,
                token: definition.token
            )

            registration.centralConfig = cluster.centralConfig(for: registration.service, at: agent)
            cluster.withLocal(of: agent) { local in
                do throws(ConsulError) {
                    try local.add(registration, at: cluster.now)
                } catch {
                    local.log(
                        .warn,
                        "failed to register instance",
                        ["service": instance.name, "error": error.message]
                    )
                }
            }

            cluster.syncOnce(for: instance)
            instance.ttl = definition.checks.map(\.ttl).filter { $0 > .zero }.min()
            cluster.reportHealth(of: instance)
        }
    }

    func deregister(_ instance: Instance, then proceed: @escaping (Cluster) -> Void = { _ in }) {
        instance.isRegistered = false
        withAgent(of: instance) { cluster, agent in
            // While the agent was down, the instance may have started again.
            if !instance.isRegistered {
                cluster.withLocal(of: agent) { $0.remove(service: instance.name) }
                cluster.syncOnce(for: instance)
            }
            proceed(cluster)
        }
    }

    /// Makes an instance's agent sync with the catalog, once for all instances that changed at the same moment. A sync
    /// visits every service, so syncing separately for a thousand instances would be very slow.
    private func syncOnce(for instance: Instance) {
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
