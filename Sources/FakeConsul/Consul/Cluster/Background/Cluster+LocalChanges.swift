// SPDX-License-Identifier: MIT

/// A request's change to an agent's services and checks.
enum LocalChange {
    /// Registers services in order. Those before an error stay registered.
    case register([ServiceRegistration])
    case registerCheck(CheckRegistration)
    case update((inout LocalAgent, _ now: Instant) throws(ConsulError) -> Void)
}

/// Applies changes to an agent's services and checks, in the order in which Consul's locks let them through.
extension Cluster {
    /// The chance that a request which has just had the read lock gets the write lock before those that were waiting
    /// for it. Go's mutex favours a running goroutine (22 of 24 with Consul 1.22.7).
    private static let overtakingChance = Ratio(11, in: 12)

    /// Applies a change for which the caller has the locks. Responds after the sync, even if that fails.
    func apply(_ change: LocalChange, for caller: Caller) {
        let agent = caller.agent
        var steps: [LocalAgent.Step] = []
        do throws(ConsulError) {
            switch change {
            case .registerCheck(let registration):
                steps = try withLocal(of: agent) { (local) throws(ConsulError) in
                    try local.beginAdding(registration, at: now)
                }
            case .update(let update):
                try withLocal(of: agent) { (local) throws(ConsulError) in try update(&local, now) }
            case .register(var registrations):
                while var next = registrations.first {
                    if next.centralConfig == nil,
                        let request = agent.local.centralConfigRequest(for: next.service, token: next.token)
                    {
                        next.centralConfig = agent.centralConfigs.value(for: request)
                        guard next.centralConfig != nil else {
                            return register(registrations, after: request, for: caller)
                        }
                    }
                    try withLocal(of: agent) { (local) throws(ConsulError) in try local.add(next, at: now) }
                    registrations.removeFirst()
                }
            }
        } catch {
            return failChange(of: caller, with: error)
        }

        guard agent.local.runners.isAwaitingProbe || !steps.isEmpty else { return respondAfterSync(to: caller) }

        agent.local.isChanging = true
        finishChange(of: caller, with: steps[...])
    }

    /// Runs the remaining steps of a change that holds the mutex. Each waits for the sync that the last one has woken.
    private func finishChange(of caller: Caller, with steps: ArraySlice<LocalAgent.Step>) {
        let agent = caller.agent
        wait(for: .nextStep, of: caller) { cluster in
            if let step = steps.first {
                cluster.withLocal(of: agent) { step(&$0, cluster.now) }
            }
            if steps.count > 1 {
                cluster.withLocal(of: agent) { $0.drainSignals(at: cluster.now) }
                return cluster.finishChange(of: caller, with: steps.dropFirst())
            }

            cluster.endChange(at: agent)
            cluster.respondAfterSync(to: caller)
        }
    }

    private func respondAfterSync(to caller: Caller) {
        let ticket = withLocal(of: caller.agent) { $0.syncForRequest(at: now) }
        wait(for: .sync(ticket: ticket), of: caller) { cluster in
            if cluster.requests.open.contains(caller.id) {
                cluster.respond(with: .empty, to: caller)
            }
        }
    }

    private func failChange(of caller: Caller, with error: ConsulError) {
        // Changes made before the error stay in memory, and anti-entropy syncs them.
        withLocal(of: caller.agent) { $0.drainSignals(at: now) }
        if requests.open.contains(caller.id) {
            respond(with: error, to: caller)
        }
    }

    /// Reads the central configuration of the first registration. No other change is possible meanwhile
    /// (`consul agent/service_manager.go`).
    private func register(
        _ registrations: [ServiceRegistration],
        after request: CentralConfigRequest,
        for caller: Caller
    ) {
        let agent = caller.agent
        agent.local.isChanging = true
        requests.beginLocalWait(of: caller)
        readCentralConfig(request, from: agent) { cluster, result in
            cluster.requests.endLocalWait(of: caller)
            cluster.wait(for: .nextStep, of: caller) { cluster in
                cluster.endChange(at: agent)
                switch result {
                case .success(let config):
                    var registrations = registrations
                    registrations[0].centralConfig = config
                    cluster.apply(.register(registrations), for: caller)
                case .failure(let error):
                    let service = registrations[0].service
                    let id = GoQuote.quote(service.id.isEmpty ? service.name : service.id)
                    let message =
                        "could not retrieve initial service_defaults config for service \(id): \(error.message)"
                    cluster.failChange(of: caller, with: ConsulError(error.status, message))
                }
            }
        }
    }

    /// Releases the mutex of a change that had several steps. The waiting changes follow after the current event.
    func endChange(at agent: Agent) {
        precondition(agent.local.isChanging, "no change holds the mutex")
        agent.local.isChanging = false
        runAfter(.zero, at: agent) { $0.runWriters(at: agent) }
    }

    /// Passes the lock on after a sync. As with Go's `RWMutex`, all readers go first. So a request is checked before
    /// the changes of earlier requests are made.
    func syncEnded(at agent: Agent) {
        respondToSynced(at: agent)
        for reader in agent.localWaits.takeReaders() {
            reader(self)
        }

        if random.locks.chance(Self.overtakingChance) {
            takeWriter(at: agent)?(self)
        }
        withLocal(of: agent) { $0.resume(at: now) }
        runWriters(at: agent)
    }

    /// Passes an input to an agent, and continues a change that has waited for it.
    func deliverLocalInput(_ input: LocalAgent.Input, to agent: Agent) {
        let wasAwaitingProbe = agent.local.runners.isAwaitingProbe
        withLocal(of: agent) { $0.receive(input, at: now) }
        if wasAwaitingProbe {
            runWriters(at: agent)
        }
    }

    private func runWriters(at agent: Agent) {
        respondToSynced(at: agent)
        while let writer = takeWriter(at: agent) {
            writer(self)
        }
    }

    private func takeWriter(at agent: Agent) -> LocalWaits.Work? {
        let isMutexHeld = agent.local.isChanging
        let condition: LocalWaits.Condition = isMutexHeld ? .nextStep : .change
        return condition.isMet(by: agent.local) ? agent.localWaits.takeWriter(isMutexHeld: isMutexHeld) : nil
    }

    private func respondToSynced(at agent: Agent) {
        while let respond = agent.localWaits.takeSynced(in: agent.local.syncs) {
            respond(self)
        }
    }
}
