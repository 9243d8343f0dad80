// SPDX-License-Identifier: MIT

/// Faults of agents and links. The fault table has the intended state, and the functions here apply it.
extension Cluster {
    /// The agents and instances against which selectors are resolved.
    var directory: AgentDirectory {
        let leaders = Set(Set(serverAgents.map(\.identity.datacenter)).compactMap { leader(of: $0)?.number })
        var directory = AgentDirectory(
            members: agents.map { agent in
                AgentDirectory.Member(
                    name: agent.name,
                    datacenter: agent.identity.datacenter,
                    isServer: agent.identity.isServer,
                    isLeader: leaders.contains(agent.number),
                    isRunning: links[agent.machine] != .dead,
                    meta: agent.identity.nodeMeta,
                    hasAlias: agent.configuration.sourceNode?.hasFailed == false
                        || agents.count == 1 && Int(agent.name.dropFirst()) == nil
                )
            }
        )

        if let copy = agents.first?.configuration.simulation.copy {
            directory.reasonForNoFaults = { copy.reasonForNoFaults(of: $0) }
        }

        for instance in instances.all {
            let entry = AgentDirectory.ServiceInstance(
                number: instance.number,
                name: instance.name,
                service: instance.settings.service,
                agent: instance.agent,
                others: instance.otherSources.map { ($0.name, $0.source.service.name) }
            )
            directory.add(entry, exists: instance.exists)
        }

        directory.seededServices = seededServices?.definitions ?? []
        directory.hasACLs = agents.first?.configuration.acl.isEnabled ?? false
        directory.applications = applications.all
        return directory
    }

    /// Returns the group that a `scale` fault names.
    func group(named name: String) throws(FakeConsulError) -> Instances.Group {
        let (service, datacenter) = try directory.scaledGroup(name)
        return Instances.Group(service: service, datacenter: datacenter)
    }

    /// Returns the leader of a datacenter. If several servers think that they lead, the latest term decides.
    func leader(of datacenter: String) -> Agent? {
        let leaders = serverAgents.filter {
            $0.identity.datacenter == datacenter && $0.isLeader && links[$0.machine] != .dead
        }
        return leaders.max { ($0.server?.raft.term ?? 0) < ($1.server?.raft.term ?? 0) }
    }

    /// Returns true if the agent is a voter for the server of its datacenter that has the longest log.
    func hasVote(_ agent: Agent) -> Bool {
        guard agent.identity.isServer else { return false }

        let servers = serverAgents.filter { $0.identity.datacenter == agent.identity.datacenter }.compactMap(\.server)
        let latest = servers.max { $0.raft.log.lastIndex < $1.raft.log.lastIndex }
        return latest?.raft.membership.latest.hasVote(ServerID(agent.identity.nodeID)) ?? false
    }

    /// Applies a fault now.
    ///
    /// - Throws: `FakeConsulError` if the fault is invalid. Then nothing has changed, not even the random stream.
    func inject(_ new: ActiveFault) throws(FakeConsulError) -> FaultState {
        let injection = new.injection
        var resolver = makeResolver(random: random.faults)
        var target = try injection.fault.target(&resolver)
        target.agents = withoutMachinesDownAsInSource(target.agents)
        try checkProcesses(of: target.agents, for: injection.fault)
        try checkOverlap(of: new, on: target.agents)

        if case .transferLeadership = injection.fault {
            try transferLeadership(to: target.agents)
        }

        if case .scale(let name, let count, _) = injection.fault {
            try checkCapacity(scaling: group(named: name), to: count)
        }

        if case .scale = injection.fault, isMultiProcess, agents.count > 1 {
            throw FakeConsulError(
                "not supported in a multi-process cluster; run a single process with -sim-clients instead",
                field: "scale"
            )
        }

        if case .restart(_, _, atNewAddress: true, _, _, _) = injection.fault, isMultiProcess, agents.count > 1,
            let server = serverAgents.first(where: { target.agents.contains($0.number) })
        {
            throw FakeConsulError(
                "not supported for servers in a multi-process cluster; start \(server.name) with another -bind instead",
                field: "new_address"
            )
        }

        if case .upgrade(_, let release, _, _) = injection.fault {
            try checkUpgrade(of: target.agents, to: release)
        }

        if case .scale(let name, _, _) = injection.fault {
            target.agents += takeOverSeededServices(of: try group(named: name)).map(\.number)
        }

        random.faults = resolver.stream
        var fault = new
        fault.setAgents(target.agents)
        fault.links = target.links
        fault.wholeMachines = Set(target.wholeMachines).intersection(target.agents)

        recordStart(of: fault)
        addPeriodicWork(before: fault.fault)
        var state = self.state(of: fault)
        apply(fault)
        state.waitsFor = faults[fault.id]?.upgrade.waitsFor
        state.advisories = faults[fault.id]?.upgrade.advisories ?? []
        return state
    }

    /// Adds a fault to the table that the world has applied.
    func register(_ fault: ActiveFault) -> FaultState {
        faults.insert(fault)
        recordStart(of: fault)
        return state(of: fault)
    }

    private func recordStart(of fault: ActiveFault) {
        record(.fault(fault, isOver: false))
        journal.exposure.faultStarted(
            fault,
            servers: fault.agents.count { $0 < agents.count && agents[$0].identity.isServer },
            stopping: fault.fault.isAppliedByCluster ? fault.agents.compactMap { applications[$0]?.name } : []
        )
    }

    /// Removes a fault from the table, and ends its effects on the cluster. Does nothing if it is not active.
    func undo(_ id: FaultID) {
        guard let fault = faults[id] else { return }

        addPeriodicWork(before: fault.fault)
        let affected = fault.fault.isAppliedByCluster ? fault.agents : []
        let before = conditions(of: affected)
        faults.remove(id)
        retire(fault)
        setPower(true, of: fault.withoutPower.sorted().filter { !faults.cutsPower(of: $0) })
        applyFaults(affected, before: before)

        if case .restart = fault.fault {
            endDowntime(of: fault)
        }
    }

    /// The active faults as users see them, in the order of injection.
    var faultStates: [FaultState] { faults.active.filter { !$0.isPart }.map(state) }

    func state(of fault: ActiveFault) -> FaultState {
        var state = FaultState(
            id: fault.id,
            fault: fault.fault,
            since: fault.since,
            until: fault.until,
            agents: fault.agents.map(name),
            waitsFor: fault.upgrade.waitsFor,
            advisories: fault.upgrade.advisories
        )

        addRequestCounts(of: fault, to: &state)
        if case .failure(_, let missingTarget) = fault.progress {
            state.missingTarget = missingTarget
            for part in faults.children(of: fault.id) {
                addRequestCounts(of: part, to: &state)
            }
        }

        addExposure(to: &state)

        if case .deploy = fault.fault, faults[fault.id] != nil {
            state.waitsFor = fault.agents.lazy.compactMap { [self] in instances[$0]?.deploymentBlocker }.first
        }

        return state
    }

    /// Updates the counts of a fault that is defined by what clients see, although it acts on the cluster.
    func addExposure(to state: inout FaultState) {
        guard !state.id.hasOwner, state.applied == nil else { return }

        switch state.fault {
        case .fail(let failure, _) where !failure.changesData:
            state.exposure = journal.exposure.exposure(to: state.id)
        case .gray where state.agents.allSatisfy({ instances.named($0) == nil }):
            state.exposure = journal.exposure.exposure(to: state.id)
        case .randomFaults where !faults.isPartOfRun:
            var exposure = journal.exposure.total
            exposure.affected = journal.exposure.exposure(to: state.id).affected
            state.scheduleVerdict = exposure.verdict
        default:
            break
        }
    }

    private func addRequestCounts(of fault: ActiveFault, to state: inout FaultState) {
        if case .trigger = fault.fault {
            let count = fault.isArmed ? 0 : 1
            state.add(matched: count, applied: count, affected: count)
        } else if case .dns = fault.fault {
            state.add(matched: fault.queryCount, applied: fault.queryCount, affected: fault.queryCount)
        } else if let entry = faults.rules.entries.first(where: { $0.serial == fault.ruleSerial }) {
            state.add(matched: entry.matched, applied: entry.applied, affected: entry.affected)
            state.held = entry.plan.hold == nil ? state.held : entry.held
            state.shadowedBy = state.shadowedBy ?? entry.shadowedBy
            state.hidesRefusals = state.hidesRefusals || entry.refuses && !journal.hasAllRefusals
        }
    }

    // MARK: Applying faults

    private func apply(_ fault: ActiveFault) {
        switch fault.fault {
        case .restart(_, let wipingData, let atNewAddress, let graceful, let down, let replay):
            let restart = PendingRestart(
                fault: fault.id,
                downtime: down ?? PendingRestart.defaultDowntime,
                wipesData: wipingData,
                hasNewAddress: atNewAddress,
                replayTime: replay
            )

            if !fault.fault.isInstantaneous {
                faults.insert(fault)
            }

            // Switching on all machines at once changes the topology only once.
            setPower(true, of: fault.agents)
            for number in fault.agents {
                // systemd sends SIGCONT after SIGTERM.
                if graceful, applications[number] == nil, links[MachineID(number)] == .frozen {
                    release(number, from: \.freezes)
                }

                endFaults(thatStop: number)
                if fault.fault.isInstantaneous {
                    kill(number)
                    startAgain(number, restart)
                } else {
                    beginRestart(of: number, restart, graceful: graceful)
                }
            }
        case .resume:
            for number in fault.agents {
                release(number, from: \.freezes)
            }
        case .transferLeadership:
            break
        case .recover:
            for number in fault.agents {
                endFaults(thatStop: number)
            }
            recover(fault.agents.map { agents[$0] })
        case .scale(let name, let count, _):
            // `inject` has checked the name.
            if let group = try? group(named: name) {
                scale(group, to: count)
            }
        default:
            precondition(!fault.fault.isInstantaneous, "unhandled fault kind \(fault.fault.kind)")
            let before = conditions(of: fault.agents)

            // The restart that follows an undone leave belongs to no fault. This one takes its place.
            for number in fault.agents where fault.fault.endsProcesses {
                if let restart = faults.restarts[number], restart.fault == nil, !restart.isOverdue {
                    cancelRestart(of: number)
                }
            }

            faults.insert(fault)
            if let changed = fault.links {
                if case .onLinks(let change) = fault.fault.effect {
                    links.change(changed, id: fault.id.description, change)
                } else if case .partition(let only, let rejects) = fault.fault.effect {
                    links.cut(changed, only: only, rejects: rejects)
                }
                topologyChanged()
            }

            setPower(false, of: fault.withoutPower.sorted())
            applyFaults(fault.agents, before: before)
            if case .upgrade(_, let release, let waits, let down) = fault.fault {
                RollingUpgrade(fault, to: release, waits: waits, down: down, in: self).begin()
            }

            if case .deploy(_, let plan) = fault.fault {
                beginDeployment(fault, plan)
            }
        }
    }

    private func beginDeployment(_ fault: ActiveFault, _ plan: Fault.Deployment) {
        let deployment = InstanceDeployment(
            of: fault.agents.compactMap { instances[$0] },
            plan: plan,
            fault: fault.id,
            willReplace: { cluster, instance in cluster.endFaults(thatStop: instance.number) },
            done: { [id = fault.id] cluster in cluster.undo(id) }
        )
        deployment.begin(in: self)
    }

    /// Ends the faults that stop an agent or an instance, before its process is replaced. Starts nothing.
    func endFaults(thatStop number: Int) {
        cancelRestart(of: number)
        release(number, from: { $0.endsProcesses || $0.freezes }, restarting: false)
        setPower(true, of: [number])
    }

    /// Removes an agent from faults that stop its process.
    private func release(_ number: Int, from matches: (Fault) -> Bool, restarting: Bool = true) {
        let before = conditions(of: [number])
        for fault in faults.release(number, from: matches) {
            retire(fault)
        }

        if restarting {
            return applyFaults([number], before: before)
        }

        let state = faults.state(of: number)
        if let instance = instances[number] {
            instance.faults = state
        } else if applications[number] == nil {
            agents[number].faults = state
        }
    }

    /// Ends a fault's timer and its effect on links.
    private func retire(_ fault: ActiveFault) {
        if let expiry = fault.expiry {
            machines.cancel(expiry)
        }

        if !fault.isArmed {
            record(.fault(fault, isOver: true))
            journal.exposure.faultEnded(fault.id, now: now)
        }
        guard let changed = fault.links else { return }

        if case .onLinks = fault.fault.effect {
            links.undoChange(fault.id.description)
        } else if case .partition(let only, let rejects) = fault.fault.effect {
            links.heal(changed, only: only, rejects: rejects)
        }

        topologyChanged()
    }

    private func conditions(of agents: [Int]) -> [Int: AgentFaults] {
        Dictionary(uniqueKeysWithValues: agents.map { ($0, faults.state(of: $0)) })
    }

    private func applyFaults(_ numbers: [Int], before: [Int: AgentFaults]) {
        for number in numbers {
            let before = before[number] ?? AgentFaults()
            if let instance = instances[number] {
                applyFaults(instance, before: before)
            } else if applications[number] != nil {
                applyFaults(toApplication: number)
            } else {
                applyFaults(agents[number], before: before)
            }
        }
    }

    private func applyFaults(_ instance: Instance, before: AgentFaults) {
        let state = faults.state(of: instance.number)
        instance.faults = state

        if before.isDown, !state.isDown, faults.restarts[instance.number] != nil {
            completeRestartIfOverdue(of: instance.number)
        } else if before.isDown, !state.isDown, instance.exists {
            start(instance)
        } else if state.isDown, !before.isDown {
            if state.hasLeft {
                deregister(instance)
            }
            crash(instance)
        }

        if state.isFrozen {
            freeze(instance)
        } else {
            thaw(instance)
        }

        effects.append(.adjustConnections(instance: instance.number))
    }

    private func applyFaults(_ agent: Agent, before: AgentFaults) {
        let state = faults.state(of: agent.number)
        agent.faults = state
        applyFaultSettings(agent)

        if before.isDown, !state.isDown {
            if faults.restarts[agent.number] != nil {
                completeRestartIfOverdue(of: agent.number)
            } else if links[agent.machine] != .dead, agent.hasBegunLeave {
                // A leave cannot be stopped.
                restartAfterExit(agent, PendingRestart())
            } else {
                crash(agent)
                startAgain(agent.number, PendingRestart())
            }
        } else if state.isCrashed, !before.isCrashed {
            crash(agent)
        } else if state.hasLeft, !before.hasLeft {
            // If the only agent left, the whole simulation would end.
            if agents.count == 1 {
                terminate(agent)
            } else if !agent.hasBegunLeave {
                leave(agent)
            }
        }

        // An agent that is leaving can still be frozen.
        if state.isFrozen != before.isFrozen {
            if state.isFrozen {
                freeze(agent)
            } else {
                thaw(agent)
            }
        }

        if before.isDiskFull, !state.isDiskFull {
            for instance in instances.all
            where instance.agent == agent.number && instance.isRegistered && instance.registrationError != nil {
                register(instance)
            }
        }

        if before.gray == .stall(nil) {
            streams.resumeStalledStreams(at: agent)
        }

        releaseBacklog(of: agent)
        if state.diskLatency == .zero {
            finishWrite(of: agent)
        }
    }

    /// Makes servers start an election.
    ///
    /// - Returns: the names of the candidates.
    func forceElection(of selector: AgentSelector) throws(FakeConsulError) -> [String] {
        var resolver = makeResolver(random: random.faults)
        let candidates = try resolver.agents(selector).map { agents[$0] }
        for agent in candidates {
            guard let raft = agent.server?.raft else {
                throw FakeConsulError("candidate: \(agent.name) is not a server")
            }
            guard links[agent.machine] == .running else {
                throw FakeConsulError("candidate: \(agent.name) is not running")
            }
            guard raft.role != .leader else {
                throw FakeConsulError("candidate: \(agent.name) is already the leader")
            }
            guard raft.membership.latest.hasVote(raft.id) else {
                throw FakeConsulError("candidate: \(agent.name) is not a voter, so it cannot become the leader")
            }

            let peers = candidates.filter { $0.identity.datacenter == agent.identity.datacenter }
            guard peers.count == 1 else {
                throw FakeConsulError(
                    "candidate: must name one server, not \(peers.map(\.name).joined(separator: ", "))"
                )
            }
        }

        random.faults = resolver.stream
        for agent in candidates {
            withRaft(agent) { $0.becomeCandidate(byTransfer: true) }
        }

        return candidates.map(\.name)
    }

    // MARK: Validation

    private func checkProcesses(of numbers: [Int], for fault: Fault) throws(FakeConsulError) {
        if case .resume = fault, !numbers.contains(where: { links[MachineID($0)] == .frozen }) {
            let names = abbreviated(numbers, name: name)
            throw FakeConsulError("nothing to resume: \(names) \(numbers.count == 1 ? "is" : "are") not paused")
        }

        let isDead = { [links, instances] in links[MachineID($0)] == .dead && instances[$0]?.start == nil }
        let allAreDead = numbers.allSatisfy(isDead)
        for number in numbers {
            // The name of a service or a machine also selects processes that are dead already.
            let isDead = number < Instance.first ? isDead(number) : allAreDead
            switch fault {
            case .crash where isDead && !faults.state(of: number).isDown && faults.restarts[number] == nil:
                throw FakeConsulError("\(name(of: number)) cannot crash: it is not running")
            case .pause where isDead, .leave where isDead:
                throw FakeConsulError("\(name(of: number)) cannot \(fault.kind): it is not running")
            case .recover where agents[number].server?.raft.log.isEmpty != false:
                throw FakeConsulError("\(name(of: number)) cannot be recovered: it has no Raft data")
            case .leave where links[MachineID(number)] == .frozen:
                throw FakeConsulError("\(name(of: number)) cannot leave: it is paused")
            default:
                break
            }
        }
    }

    private func checkUpgrade(of numbers: [Int], to release: ConsulRelease) throws(FakeConsulError) {
        guard let first = numbers.first(where: { agents[$0].identity.release != release }) else {
            throw FakeConsulError(
                "\(directory.names(of: numbers)) \(numbers.count == 1 ? "is" : "are") already on \(release)",
                field: "to"
            )
        }

        if let configurationError = agents[first].configuration.validationError(by: release) {
            throw FakeConsulError("Consul \(release) would not start: \(configurationError)", field: "to")
        }
    }

    /// Throws if a new fault would end another one early.
    private func checkOverlap(of new: ActiveFault, on numbers: [Int]) throws(FakeConsulError) {
        let kind = new.kind
        // A repair revives a process that a fault without a lifetime has stopped. Only the user can ask for one.
        let isRepair: Bool
        switch new.fault {
        case .upgrade, .deploy:
            if let other = faults.active.first(where: { $0.kind == kind && numbers.contains(where: $0.affects) }) {
                let subject = "\(kind) \(other.id) of these \(kind == "deploy" ? "instances" : "agents")"
                throw FakeConsulError("\(subject) is still in progress: wait for it, or undo it")
            }
            fallthrough
        case .resume:
            guard new.id.hasOwner else { return }
            isRepair = false
        case .restart(_, _, _, _, let down, _):
            isRepair = down == nil && !new.id.hasOwner
        case .recover:
            isRepair = !new.id.hasOwner
        default:
            return
        }

        for number in numbers {
            if let other = faults.timedOutage(of: number)
                ?? faults.active.first(where: { !isRepair && $0.stops(number) })
            {
                throw FakeConsulError(
                    "\(name(of: number)) cannot \(kind) during \(other.fault.kind) \(other.id): undo that first"
                )
            }
        }
    }

    /// Transfers leadership to the given servers, or in every datacenter to the server with the most complete log.
    private func transferLeadership(to numbers: [Int]) throws(FakeConsulError) {
        let targets = numbers.map { agents[$0] }
        var transfers: [(leader: Agent, target: Agent?)] = []
        for datacenter in directory.datacenters {
            guard let leader = leader(of: datacenter) else { continue }

            let target = targets.first { $0.identity.datacenter == datacenter }
            if !targets.isEmpty && target == nil {
                continue
            }

            guard let raft = leader.server?.raft, raft.transfer == nil else {
                throw FakeConsulError("\(leader.name) is already transferring its leadership")
            }
            guard raft.followers.contains(where: \.hasVote) else {
                throw FakeConsulError("\(leader.name) cannot transfer its leadership: no other server is a voter")
            }

            if let target, !raft.membership.latest.hasVote(target.server?.id ?? raft.id) {
                throw FakeConsulError("\(target.name) is not a voter, so it cannot become the leader", field: "to")
            }

            transfers.append((leader, target))
        }

        for order in transfers {
            transferLeadership(from: order.leader, to: order.target?.server?.id) { _, _ in }
        }
    }
}
