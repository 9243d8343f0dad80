// SPDX-License-Identifier: MIT

/// The interface through which `ClusterMembership` and `Joins` access the rest of the cluster.
protocol MembershipDelegate: AnyObject {
    var agents: [Agent] { get }
    var serverAgents: [Agent] { get }

    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line, of agent: Agent)
    /// Called before the pools handle a timer, or a change of processes or links.
    func membersWillChange()
    /// Handles the events of one datacenter's pool. The delegate may change the pools while it does.
    func handleLANEvents(_ events: [GossipPool.MemberEvent])
    func handleWANEvents(_ events: [GossipPool.MemberEvent])
}

/// The gossip pools of a cluster, which determine how agents see each other.
///
/// This class passes changes of processes and links to the pools, runs their timer, and reports the resulting member
/// events to its delegate.
final class ClusterMembership {
    /// The state of an agent's process, as far as the pools know it.
    private struct Process {
        var incarnation: Int
        var condition: MachineCondition
        var address: String
        var tags: StringMap
    }

    /// The largest cluster in which every agent logs and counts the member events of its gossip pool.
    private static let maxFullyTrackedAgents = 100

    unowned var delegate: (any MembershipDelegate)!
    let knownMembers: KnownMembersStore

    private let machines: Machines<Cluster>
    private let isMultiProcess: Bool
    private var gossip: GossipPools
    /// By agent number.
    private var processes: [Int: Process] = [:]
    /// The scheduled event that next advances the pools.
    private var timer: (event: EventID, deadline: Instant)?
    /// The time from which `takeLogLines` may return a line.
    private(set) var nextLogTime: Instant?
    /// The Lamport time of the next user event, by datacenter. It starts at 1.
    private var eventClocks: [String: UInt64] = [:]
    /// The time by which all user events so far have reached all agents.
    private var eventsArriveBy = Instant(nanoseconds: .min)

    init(on machines: Machines<Cluster>, effects: EffectQueue, random: SeededRandom, isMultiProcess: Bool) {
        self.machines = machines
        self.isMultiProcess = isMultiProcess
        gossip = GossipPools(random: random)
        knownMembers = KnownMembersStore(effects: effects, isEnabled: isMultiProcess)
    }

    private var now: Instant { machines.now }
    private var links: Links { machines.links }
    private var agents: [Agent] { delegate.agents }

    // MARK: How agents see each other

    /// Returns the members of an agent's LAN pool, as the agent sees them.
    func members(seenBy agent: Agent) -> [Member] {
        agents.compactMap { subject in
            guard subject.identity.datacenter == agent.identity.datacenter else { return nil }
            var member = subject.member
            member.status = status(of: subject, seenBy: agent)
            return member.status == .none ? nil : member
        }
    }

    /// Returns the members of the WAN pool as a server sees them; nil for an agent that is not in that pool.
    func wanMembers(seenBy agent: Agent) -> [Member]? {
        guard agent.identity.isInWANPool else { return nil }
        return delegate.serverAgents.compactMap { subject in
            var member = subject.wanMember
            member.status = wanStatus(of: subject, seenBy: agent)
            return member.status == .none ? nil : member
        }
    }

    /// Returns the number of members that an agent sees in one of its pools, itself included.
    func memberCount(seenBy agent: Agent, wan: Bool = false) -> Int {
        wan
            ? gossip.wan.knownCount(by: agent.number)
            : gossip.lan[agent.identity.datacenter]?.knownCount(by: agent.number) ?? 0
    }

    /// Returns how an agent sees another of its datacenter, or how a server sees one of another datacenter.
    func status(of subject: Agent, seenBy observer: Agent) -> Member.Status {
        let isLocal = subject.identity.datacenter == observer.identity.datacenter
        return isLocal
            ? gossip.lan[observer.identity.datacenter]?.listedStatus(of: subject.number, seenBy: observer.number)
                ?? .none
            : wanStatus(of: subject, seenBy: observer)
    }

    /// Returns the agents of the same datacenter that an agent's gossip reaches, itself included.
    func gossipReach(of agent: Agent) -> [Agent] {
        let agents = agents
        return gossip.lan[agent.identity.datacenter]?.reached(from: agent.number).map { agents[$0] } ?? []
    }

    func wanStatus(of subject: Agent, seenBy observer: Agent) -> Member.Status {
        gossip.wan.listedStatus(of: subject.number, seenBy: observer.number)
    }

    /// Returns true if a server can find another by its address. For this, gossip must see the other as alive.
    func canLookUp(_ target: Agent, from agent: Agent) -> Bool {
        switch status(of: target, seenBy: agent) {
        case .alive, .leaving: target.identity.isServer
        case .none, .left, .failed: false
        }
    }

    /// Returns true while the members of a pool still know an agent by its former address, and ignore it.
    func isRejected(_ agent: Agent, wan: Bool = false) -> Bool {
        let pool = wan ? gossip.wan : gossip.lan[agent.identity.datacenter]
        return pool?.rejects(agent.number) == true
    }

    /// Returns true if an agent is known to see all members of its LAN pool as alive, without checking each of them.
    func seesAllMembers(_ agent: Agent) -> Bool {
        gossip.lan[agent.identity.datacenter]?.seesAll(agent.number) == true
    }

    /// Returns true if an agent can run a push/pull exchange with another member of its LAN pool.
    func canExchangeState(_ agent: Agent, with other: Agent) -> Bool {
        gossip.lan[agent.identity.datacenter]?.canCommunicate(agent.number, other.number) == true
            && status(of: other, seenBy: agent) == .alive
    }

    /// Returns the running peers of an agent: the other agents of its datacenter or, for the WAN pool, the servers of
    /// federated datacenters.
    func otherMembers(of agent: Agent, wan: Bool) -> [Agent] {
        let datacenter = agent.identity.datacenter
        return agents.filter { other in
            let belongs =
                wan
                ? other.identity.isInWANPool && other.identity.datacenter != datacenter
                    && gossip.areFederated(other.identity.datacenter, datacenter)
                : other !== agent && other.identity.datacenter == datacenter
            return belongs && links[other.machine] == .running
        }
    }

    /// Returns true if servers of the two datacenters discover each other without an explicit join.
    func areFederated(_ first: String, _ second: String) -> Bool {
        gossip.areFederated(first, second)
    }

    // MARK: Changes of processes and links

    /// Updates the pools after a change of links or processes, or of only one agent's process.
    ///
    /// - Parameter join: called for each agent whose process has just started, before any events are delivered.
    func topologyChanged(at changed: Agent?, join: (Agent) -> Void) {
        membersWillChange()

        let started = (changed.map { [$0] } ?? agents).filter { syncProcessState(of: $0) }
        if !started.isEmpty {
            updateIgnoredMembers(after: started)
        }

        if changed == nil {
            let gossipLinks = links.isHealthy ? .healthy : GossipLinks(links, machines: agents.map(\.machine))
            gossip.inAll { [now] in $0.linksChanged(gossipLinks, at: now) }
        }

        started.forEach(join)
        deliverEvents()
    }

    /// Stops or restores an agent's gossip in its LAN pool, while its process keeps running.
    func setGossip(of agent: Agent, isOn: Bool) {
        updatePool(of: agent) { pool, now in
            if isOn {
                pool.resumed(agent.number, at: now)
            } else {
                pool.froze(agent.number, at: now)
            }
        }
    }

    /// Makes a client agent in a large cluster log and count the member events of its gossip pool, because its log or
    /// metrics are being read.
    func track(_ agent: Agent) {
        guard !agent.isTracked else { return }
        agent.isTracked = true
        updatePool(of: agent) { $0.track(agent.number, at: $1) }
        agent.metrics.joined("lan", times: memberCount(seenBy: agent) - 1, at: agent.startedAt)
    }

    /// Notifies the pools if an agent's process has changed.
    ///
    /// - Returns: true if the process has just started.
    private func syncProcessState(of agent: Agent) -> Bool {
        let number = agent.number
        let condition = links[agent.machine]
        let before = processes[number]
        if let before, before.incarnation == agent.incarnation {
            guard before.condition != condition else { return false }

            processes[number]?.condition = condition
            gossip.inPools(of: agent) { [now] pool in
                switch condition {
                case .running: pool.resumed(number, at: now)
                case .frozen: pool.froze(number, at: now)
                case .dead: pool.stopped(number, at: now)
                }
            }

            return false
        }

        let address = agent.identity.address.withPort(agent.identity.serfLANPort)
        let tags = agent.member.tags
        processes[number] = Process(
            incarnation: agent.incarnation,
            condition: condition,
            address: address,
            tags: tags
        )

        guard condition != .dead else { return false }

        gossip.recordSettings(of: agent)
        // A server in a process of its own is accepted at its new address at once.
        let isServer = agent.identity.isServer
        let hasMoved = before != nil && before?.address != address
        let isElsewhere = hasMoved && !(isServer && isMultiProcess)
        if agents.count <= Self.maxFullyTrackedAgents {
            agent.isTracked = true
        }

        let isAggregated = before == nil && !agent.isTracked && needsAggregation(agent.identity.datacenter)
        gossip.inPools(of: agent) { [now] pool in
            pool.started(
                number,
                atNewAddress: isElsewhere,
                resolvesConflicts: !isServer,
                aggregated: isAggregated,
                at: now
            )
            if let before, before.tags != tags {
                pool.changedTags(of: number)
            }
        }

        return true
    }

    /// Returns true if there are too many agents to simulate every agent's view of every other agent.
    private func needsAggregation(_ datacenter: String) -> Bool {
        if isMultiProcess {
            return false
        }
        return agents.count > 1_000
            || !agents.lazy.filter { $0.identity.datacenter == datacenter }.dropFirst(128).isEmpty
    }

    // MARK: Joining and leaving

    /// Adds a datacenter to the federation of `other`. Passing a new datacenter's own name starts a new federation.
    func federate(_ datacenter: String, with other: String) {
        gossip.federate(datacenter, with: other)
    }

    /// Starts to join an agent to the pool of `contact`. The caller must call `deliverEvents` afterwards.
    ///
    /// - Returns: the time at which both agents know each other.
    func beginJoin(of agent: Agent, to contact: Agent, wan: Bool, after delay: GossipDelay = .join) -> Instant {
        let join = { [now] (pool: inout GossipPool) in
            pool.joined(agent.number, to: contact.number, after: delay, at: now)
        }
        return wan ? gossip.inWAN(join) : gossip.inLAN(of: agent, join)
    }

    /// Returns true if the agent's last join to a pool failed, and clears that flag.
    func takeFailedJoin(of agent: Agent, wan: Bool) -> Bool {
        let take = { (pool: inout GossipPool) in pool.takeFailedJoin(of: agent.number) }
        return wan ? gossip.inWAN(take) : gossip.inLAN(of: agent, take)
    }

    /// Announces to the other members of a pool that an agent leaves it.
    func leave(_ agent: Agent, wan: Bool) {
        knownMembers.recordLeave(of: agent, wan: wan)
        updatePool(of: agent, wan: wan) { $0.leaves(agent.number, at: $1) }
    }

    /// Marks a member as left in its datacenter's pool and, if it is a server, in the WAN pool.
    ///
    /// - Returns: the time for which the agent waits before it prunes a live member, in one pool after the other.
    @discardableResult
    func forceLeave(_ subject: Agent, by agent: Agent, prune: Bool, onlyWAN: Bool = false) -> Duration {
        func delay(in pool: GossipPool?) -> Duration {
            prune && pool?.delaysPruning(of: subject.number, by: agent.number) == true
                ? GossipTimings.pruneDelay : .zero
        }

        let lanDelay = onlyWAN ? .zero : delay(in: gossip.lan[agent.identity.datacenter])
        if !onlyWAN {
            updatePool(of: agent) { $0.forcedToLeave(subject.number, by: agent.number, prune: prune, at: $1) }
        }

        guard agent.identity.isInWANPool, subject.identity.isInWANPool else { return lanDelay }

        let wanDelay = delay(in: gossip.wan)
        if lanDelay > .zero {
            machines.runAfter(lanDelay, at: agent) { cluster in
                cluster.membership.forceLeave(subject, by: agent, prune: prune, onlyWAN: true)
            }
        } else {
            updatePool(of: agent, wan: true) {
                $0.forcedToLeave(subject.number, by: agent.number, prune: prune, at: $1)
            }
        }
        return lanDelay + wanDelay
    }

    /// A member whose name matches that of a `force-leave` request, ignoring case.
    struct ForceLeaveTarget {
        let member: Agent
        let isInWAN: Bool
        /// True if the case matches, too.
        let isExact: Bool
    }

    /// Returns the matching members, those of the LAN pool first. A server always searches the WAN pool as well, where
    /// names end with the datacenter (`RemoveFailedNode`).
    func forceLeaveTargets(named name: String, seenBy agent: Agent, onlyWAN: Bool) -> [ForceLeaveTarget] {
        var targets: [ForceLeaveTarget] = []
        for member in agents where !onlyWAN && member.identity.nodeName.isSameName(as: name) {
            guard member.identity.datacenter == agent.identity.datacenter,
                status(of: member, seenBy: agent) != .none
            else {
                continue
            }

            let isExact = member.identity.nodeName.hasSameBytes(as: name)
            targets.append(ForceLeaveTarget(member: member, isInWAN: false, isExact: isExact))
        }

        guard agent.identity.isInWANPool else { return targets }

        let suffix = "." + agent.identity.datacenter
        let wanName = onlyWAN || name.hasSuffix(suffix) ? name : name + suffix
        for member in agents where member.identity.isServer && member.wanMember.name.isSameName(as: wanName) {
            guard wanStatus(of: member, seenBy: agent) != .none else { continue }
            let isExact = member.wanMember.name.hasSameBytes(as: wanName)
            targets.append(ForceLeaveTarget(member: member, isInWAN: true, isExact: isExact))
        }

        return targets
    }

    // MARK: Ignored members

    /// Returns true if the members would accept another agent under the name of its current holder.
    func hasLostName(_ holder: Agent, to agent: Agent) -> Bool {
        let witness = gossipReach(of: agent).first { $0 !== holder && $0.identity.nameClaim == .holds }
        guard let witness, let pool = gossip.lan[agent.identity.datacenter] else {
            return links[holder.machine] == .dead
        }
        return !pool.canCommunicate(holder.number, witness.number)
            && pool.acceptsNewAddress(of: holder.number, seenBy: witness.number, at: now)
    }

    /// Makes the members accept an agent that they have ignored, because it now holds its name.
    func acceptNameClaim(of agent: Agent) {
        updateIgnoredMembers(after: agents)
        updatePool(of: agent) { $0.accept(agent.number, at: $1) }

        if agent.identity.isInWANPool {
            updatePool(of: agent, wan: true) { $0.accept(agent.number, at: $1) }
        }
    }

    /// Updates the members that each agent ignores, either because their addresses are not in its allowed networks
    /// (`serf_lan_allowed_cidrs`, `serf_wan_allowed_cidrs`), or because another agent holds their name. Ignored members
    /// still see the agent, and can call it.
    private func updateIgnoredMembers(after started: [Agent]) {
        let duplicates = isMultiProcess ? agents.filter { $0.identity.nameClaim != .holds } : []
        let areKnown =
            !duplicates.isEmpty || !gossip.wan.ignoredMembers.isEmpty
            || gossip.lan.values.contains { !$0.ignoredMembers.isEmpty }
        for observer in areKnown ? agents : started {
            let settings = observer.configuration.join
            if settings.lanAllowed == nil, settings.wanAllowed == nil, !areKnown {
                continue
            }

            var conflicting = duplicates
            if observer.identity.nameClaim != .holds {
                conflicting += agents.filter { $0.identity.isSameNode(as: observer.identity) }
            }

            let ignored = Set(conflicting.map(\.number)).subtracting([observer.number])
            for (wan, allowed) in [
                (false, settings.lanAllowed ?? []),
                (true, settings.wanAllowed ?? []),
            ] {
                let pool = wan ? gossip.wan : gossip.lan[observer.identity.datacenter]
                let known = pool?.ignoredMembers[observer.number] ?? []
                if allowed.isEmpty, known.isEmpty, ignored.isEmpty {
                    continue
                }

                let disallowed =
                    allowed.isEmpty
                    ? []
                    : agents.filter { other in
                        let address = IPAddress(wan ? other.identity.wanAddress : other.identity.address)
                        return other !== observer
                            && !allowed.contains { network in address.map(network.contains) ?? false }
                    }

                let numbers = Set(disallowed.map(\.number))
                if wan {
                    gossip.inWAN { $0.ignoredMembers[observer.number] = numbers.union(ignored) }
                } else {
                    gossip.inLAN(of: observer) { $0.ignoredMembers[observer.number] = numbers.union(ignored) }
                }

                for member in otherMembers(of: observer, wan: wan)
                where numbers.contains(member.number) && !known.contains(member.number) {
                    reject(member, by: observer, wan: wan)
                }
            }
        }
    }

    private func reject(_ member: Agent, by observer: Agent, wan: Bool) {
        let (name, address) =
            wan
            ? (member.wanMember.name, member.identity.wanAddress)
            : (member.identity.nodeName, member.identity.address)

        let loggerName = "agent.\(observer.kind).memberlist.\(wan ? "wan" : "lan")"
        let message = "memberlist: Rejected node \(name) (\(address)): \(address) is not allowed"
        delegate.log(.warn, AgentLog.Line(loggerName, message), of: observer)
    }

    // MARK: User events

    /// True if a user event has not yet arrived at all agents that gossip reaches.
    var hasEventsInTransit: Bool { now < eventsArriveBy }

    /// Returns the Lamport time of the next user event in a datacenter.
    func eventTime(in datacenter: String) -> UInt64 {
        eventClocks[datacenter, default: 1]
    }

    func advanceEventTime(in datacenter: String) {
        eventClocks[datacenter, default: 1] += 1
    }

    /// Records that a user event is on its way to an agent.
    func expectEvent(at time: Instant) {
        eventsArriveBy = max(eventsArriveBy, time)
    }

    // MARK: Member events

    /// The time at which the pools next change by themselves; nil if they have converged.
    var nextDeadline: Instant? { gossip.nextDeadline }

    /// Delivers the pools' member events to the delegate, and schedules the timer.
    func deliverEvents() {
        for datacenter in gossip.datacenters {
            delegate.handleLANEvents(gossip.takeLANEvents(of: datacenter))
        }
        delegate.handleWANEvents(gossip.inWAN { $0.takeMemberEvents() })

        nextLogTime = gossip.nextLogTime
        let deadline = gossip.nextDeadline
        guard deadline != timer?.deadline else { return }

        if let timer {
            machines.cancel(timer.event)
        }

        timer = deadline.map { deadline in
            (machines.schedule(at: deadline) { $0.membership.timerFired() }, deadline)
        }
    }

    func takeLogLines(upTo limit: Instant) -> [(line: GossipLog.Line, wan: Bool)] {
        defer { nextLogTime = gossip.nextLogTime }
        return gossip.takeLogLines(upTo: limit)
    }

    func gauges(of agent: Agent, wan: Bool) -> GossipGauges {
        let read = { [now] (pool: inout GossipPool) in pool.gauges(of: agent.number, at: now) }
        return wan ? gossip.inWAN(read) : gossip.inLAN(of: agent, read)
    }

    private func membersWillChange() {
        delegate.membersWillChange()
        if agents.first?.configuration.isObserved == true {
            gossip.inAll { [now] in $0.sampleStates(upTo: now) }
        }
    }

    private func timerFired() {
        timer = nil
        membersWillChange()
        gossip.inAll { [now] in $0.advance(to: now) }
        deliverEvents()
    }

    /// Passes an input to one of an agent's pools, and delivers the resulting member events.
    private func updatePool(of agent: Agent, wan: Bool = false, _ input: (inout GossipPool, Instant) -> Void) {
        if wan {
            gossip.inWAN { input(&$0, now) }
        } else {
            gossip.inLAN(of: agent) { input(&$0, now) }
        }
        deliverEvents()
    }

    // MARK: Checkpoints

    /// The state that a checkpoint keeps.
    struct Snapshot {
        var federations: [String: String] = [:]
        var eventClocks: [String: UInt64] = [:]
        var lan: [String: [MemberCheckpoint]] = [:]
        var wan: [MemberCheckpoint] = []
    }

    /// The current state; nil while a pool has not converged.
    var snapshot: Snapshot? {
        let lan = gossip.lan.compactMapValues(\.checkpoint)
        guard let wan = gossip.wan.checkpoint, lan.count == gossip.lan.count else { return nil }
        return Snapshot(federations: gossip.federations, eventClocks: eventClocks, lan: lan, wan: wan)
    }

    /// Restores a snapshot in a new cluster.
    ///
    /// - Parameter startAgents: starts the agents. They need the federations, and the pools need them.
    func restore(_ snapshot: Snapshot, startAgents: () throws(FormatError) -> Void) throws(FormatError) {
        gossip.federations = snapshot.federations
        eventClocks = snapshot.eventClocks
        try startAgents()

        for datacenter in gossip.datacenters {
            guard let agent = agents.first(where: { $0.identity.datacenter == datacenter }) else { continue }
            updatePool(of: agent) { $0.resume(snapshot.lan[datacenter] ?? [], at: $1) }
        }

        if let agent = agents.first {
            updatePool(of: agent, wan: true) { $0.resume(snapshot.wan, at: $1) }
        }
    }
}

extension Links {
    /// Returns true if an agent is dead for a reason other than a fault. In multi-process mode, this means that its
    /// real process has exited.
    func hasProcessEnded(_ agent: Agent) -> Bool {
        self[agent.machine] == .dead && !agent.faults.isDown
    }
}
