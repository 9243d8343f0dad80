// SPDX-License-Identifier: MIT

/// The interface through which `ClusterMembership` and `Joins` access the rest of the cluster.
protocol MembershipDelegate: AnyObject {
    var agents: [Agent] { get }
    var serverAgents: [Agent] { get }

    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line, of agent: Agent)
    /// Called before the pools handle a timer, or a change of processes or links.
    func membersWillChange()

    // The outputs of the pools. The delegate may change the pools while it handles them.
    func handleLANEvent(_ event: MemberEvent)
    func handleWANEvent(_ event: MemberEvent)
    func receive(_ event: SerfEvent, at agent: Agent)
    func write(_ line: GossipLogLine, wan: Bool)
    func count(_ metric: GossipMetric, at agent: Agent, wan: Bool)
}

/// The gossip pools of a cluster, which determine how agents see each other.
///
/// This class passes changes of processes and links to the pools, runs their timer, and reports their outputs to its
/// delegate.
final class ClusterMembership {
    /// The state of an agent's process, as far as the pools know it.
    private struct Process {
        var incarnation: Int
        var condition: MachineCondition
        var address: String
        var tags: StringMap
    }

    /// A join or a leave that a pool is working on.
    private struct Request {
        let agent: Int
        /// True if it takes only a moment, so that a paused clock advances until it completes.
        let isBrief: Bool
        let completion: Completion
    }

    typealias Completion = (Cluster, ConnectionFailure?) -> Void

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
    private var gossipLinks = GossipLinks.healthy
    /// The members that each agent ignores, in its LAN pool (false) and in the WAN pool (true).
    private var ignoredMembers: [Bool: [Int: Set<Int>]] = [:]
    private var requests: [Int: Request] = [:]
    private var lastRequest = 0
    /// True if the agents that start next belong to a cluster that has been running for a while, so that they know each
    /// other without a join.
    var startsFormed = false
    /// True while agents start from a checkpoint.
    private(set) var isRestoring = false
    /// The first time at which a large pool has met a fault that it doesn't model.
    private(set) var ignoredFaultTime: Instant?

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
        gossip.pool(of: agent, wan: wan)?.knownCount(by: agent.number) ?? 0
    }

    /// Returns how an agent sees another of its datacenter, or how a server sees one of another datacenter.
    func status(of subject: Agent, seenBy observer: Agent) -> Member.Status {
        let isLocal = subject.identity.datacenter == observer.identity.datacenter
        return isLocal
            ? gossip.lan[observer.identity.datacenter]?.listedStatus(of: subject.number, seenBy: observer.number)
                ?? .none
            : wanStatus(of: subject, seenBy: observer)
    }

    func wanStatus(of subject: Agent, seenBy observer: Agent) -> Member.Status {
        gossip.wan?.listedStatus(of: subject.number, seenBy: observer.number) ?? .none
    }

    /// Returns true if an agent sees another as alive, or as leaving. Serf can list a live member as leaving for good,
    /// if the member has never heard of a force-leave.
    func isReached(_ target: Agent, by agent: Agent) -> Bool {
        switch status(of: target, seenBy: agent) {
        case .alive, .leaving: true
        case .none, .left, .failed: false
        }
    }

    /// Returns true if a server can find another by its address.
    func canLookUp(_ target: Agent, from agent: Agent) -> Bool {
        target.identity.isServer && isReached(target, by: agent)
    }

    /// Returns true while the members of a pool still know an agent by its former address, and ignore it.
    func isRejected(_ agent: Agent, wan: Bool = false) -> Bool {
        gossip.pool(of: agent, wan: wan)?.rejects(agent.number) == true
    }

    func isInLargePool(_ agent: Agent, wan: Bool) -> Bool {
        gossip.pool(of: agent, wan: wan) is LargeGossipPool
    }

    /// Returns true if an agent is known to see all members of its LAN pool as alive, without checking each of them.
    func seesAllMembers(_ agent: Agent) -> Bool {
        (gossip.pool(of: agent) as? LargeGossipPool)?.seesAll(agent.number) == true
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
            updateLinks()
        }
        if startsFormed {
            startsFormed = false
            gossip.simulated.forEach { $0.form(at: now) }
        }

        started.forEach(join)
        deliverOutputs()
    }

    private func updateLinks() {
        let new = links.isHealthy ? .healthy : GossipLinks(links, machines: agents.map(\.machine))
        guard new != gossipLinks else { return }

        gossipLinks = new
        for pool in gossip.all {
            pool.linksChanged(new, at: now)
        }

        guard ignoredFaultTime == nil, gossip.large.contains(where: \.ignoresFault) else { return }

        ignoredFaultTime = now
        for agent in delegate.serverAgents {
            delegate.log(.warn, AgentLog.Line("sim", Self.ignoredFaultMessage), of: agent)
        }
    }

    static let ignoredFaultMessage =
        "the gossip of more than \(LargeGossipPool.threshold) agents ignores packet loss, long delays, blocked UDP and "
        + "partial partitions; test these faults with fewer agents"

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
        updatePool(of: agent) { ($0 as? LargeGossipPool)?.track(agent.number, at: $1) }
        agent.metrics.joined("lan", times: memberCount(seenBy: agent) - 1, at: agent.startedAt)
    }

    /// Returns true if the pools know of an agent's current process.
    func hasStarted(_ agent: Agent) -> Bool {
        processes[agent.number]?.incarnation == agent.incarnation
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
            if condition == .dead, !requests.isEmpty {
                requests = requests.filter { $0.value.agent != number }
            }

            for wan in agent.identity.poolsAreWAN {
                let pool = gossip.pool(of: agent, wan: wan)
                switch condition {
                case .running: pool?.resumed(number, at: now)
                case .frozen: pool?.froze(number, at: now)
                case .dead: pool?.stopped(number, at: now)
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

        if agents.count <= Self.maxFullyTrackedAgents {
            agent.isTracked = true
        }

        let isServer = agent.identity.isServer
        let advertisedTimeout = agent.configuration.leave.advertisedReconnectTimeout
        for wan in agent.identity.poolsAreWAN {
            var process = GossipProcess(timings: GossipTimings(agent.configuration, wan: wan))
            // A server in a process of its own is accepted at its new address at once.
            process.hasNewAddress = before != nil && before?.address != address && !(isServer && isMultiProcess)
            process.hasNewTags = before != nil && before?.tags != tags
            process.reconnectTimeout = !wan && advertisedTimeout > .zero ? advertisedTimeout : nil
            process.resolvesConflicts = !isServer
            process.lastEventTime = wan ? 0 : agent.savedEventTime.onDisk
            process.isObserved = agent.configuration.isObserved
            process.isAggregated = !agent.isTracked
            (gossip.pool(of: agent, wan: wan) ?? addPool(of: agent, wan: wan)).started(number, as: process, at: now)
        }

        return true
    }

    private func addPool(of agent: Agent, wan: Bool) -> any GossipPool {
        // The agents of a multi-process cluster start one by one, even if a checkpoint later restores them together.
        let datacenter = agent.identity.datacenter
        let size =
            isMultiProcess ? 1 : agents.count { wan ? $0.identity.isInWANPool : $0.identity.datacenter == datacenter }
        let pool = gossip.addPool(of: agent, wan: wan, size: size)
        pool.linksChanged(gossipLinks, at: now)
        return pool
    }

    // MARK: Joining and leaving

    /// Adds a datacenter to the federation of `other`. Passing a new datacenter's own name starts a new federation.
    func federate(_ datacenter: String, with other: String) {
        gossip.federate(datacenter, with: other)
    }

    /// Joins an agent to the pool of `contact`, and calls `completion` once the two have exchanged their state.
    func join(_ agent: Agent, to contact: Agent, wan: Bool, then completion: @escaping Completion = { _, _ in }) {
        let ignoresOldEvents = wan || !agent.acceptsOldEvents
        let isBrief =
            links[contact.machine] == .running && links.carriesGossip(between: agent.machine, and: contact.machine)
        request(by: agent, wan: wan, isBrief: isBrief) { pool, request in
            pool.join(agent.number, to: contact.number, ignoringOldEvents: ignoresOldEvents, request: request, at: now)
        } then: { cluster, failure in
            if failure == nil, !wan {
                agent.acceptsOldEvents = false
            }
            completion(cluster, failure)
        }
    }

    /// Makes an agent leave a pool, and calls `completion` once the news has had time to spread.
    func leave(_ agent: Agent, wan: Bool, then completion: @escaping (Cluster) -> Void) {
        knownMembers.recordLeave(of: agent, wan: wan)
        request(by: agent, wan: wan, isBrief: false) { pool, request in
            pool.leave(agent.number, request: request, at: now)
        } then: { cluster, _ in
            completion(cluster)
        }
    }

    /// Marks a member as left in its datacenter's pool and then, if it is a server, in the WAN pool.
    ///
    /// - Parameter subject: nil for a name that no member has. Serf announces that all the same.
    func forceLeave(
        _ subject: Agent?,
        by agent: Agent,
        prune: Bool,
        onlyWAN: Bool = false,
        then completion: @escaping (Cluster) -> Void = { _ in }
    ) {
        request(by: agent, wan: onlyWAN, isBrief: true) { pool, request in
            pool.forceLeave(subject?.number ?? -1, by: agent.number, prune: prune, request: request, at: now)
        } then: { cluster, _ in
            guard !onlyWAN, let subject, cluster.membership.wanStatus(of: subject, seenBy: agent) != .none else {
                return completion(cluster)
            }
            cluster.membership.forceLeave(subject, by: agent, prune: prune, onlyWAN: true, then: completion)
        }
    }

    /// True if a client's request may be waiting for a few messages of gossip.
    var hasBriefRequests: Bool { requests.values.contains(where: \.isBrief) }

    private func request(
        by agent: Agent,
        wan: Bool,
        isBrief: Bool,
        _ begin: (any GossipPool, _ request: Int) -> Void,
        then completion: @escaping Completion
    ) {
        lastRequest += 1
        requests[lastRequest] = Request(agent: agent.number, isBrief: isBrief, completion: completion)
        updatePool(of: agent, wan: wan) { pool, _ in begin(pool, lastRequest) }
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
        guard let witness = contact(of: agent, wan: false, except: holder),
            let pool = gossip.pool(of: agent) as? SerfPool
        else {
            return links[holder.machine] == .dead
        }
        return pool.acceptsNewAddress(of: holder.number, seenBy: witness.number, at: now)
    }

    /// Makes the members accept an agent that they have ignored, because it now holds its name.
    func acceptNameClaim(of agent: Agent) {
        updateIgnoredMembers(after: agents)
        for wan in agent.identity.poolsAreWAN {
            contact(of: agent, wan: wan).map { join(agent, to: $0, wan: wan) }
        }
    }

    /// Returns a member with which an agent can exchange its state, and which holds its own name.
    private func contact(of agent: Agent, wan: Bool, except excluded: Agent? = nil) -> Agent? {
        agents.first { other in
            other !== agent && other !== excluded && other.identity.nameClaim == .holds
                && gossip.pool(of: agent, wan: wan)?.listedStatus(of: other.number, seenBy: agent.number) == .alive
                && links[other.machine] == .running && links.carriesGossip(between: agent.machine, and: other.machine)
        }
    }

    /// Updates the members that each agent ignores, either because their addresses are not in its allowed networks
    /// (`serf_lan_allowed_cidrs`, `serf_wan_allowed_cidrs`), or because another agent holds their name. Ignored members
    /// still see the agent, and can call it.
    private func updateIgnoredMembers(after started: [Agent]) {
        let duplicates = isMultiProcess ? agents.filter { $0.identity.nameClaim != .holds } : []
        let areKnown = !duplicates.isEmpty || !ignoredMembers.isEmpty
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
                let known = ignoredMembers[wan]?[observer.number] ?? []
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
                ignoredMembers[wan, default: [:]][observer.number] = numbers.union(ignored)
                gossip.pool(of: observer, wan: wan)?.setIgnored(numbers.union(ignored), by: observer.number, at: now)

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

    // MARK: Events

    /// Returns the Lamport time of the next event that an agent would broadcast.
    func eventTime(of agent: Agent) -> UInt64 {
        gossip.pool(of: agent)?.eventTime(of: agent.number) ?? 1
    }

    /// Broadcasts an event in an agent's datacenter. The agent itself receives it at once.
    func broadcast(_ event: SerfEvent, from agent: Agent) {
        updatePool(of: agent) { $0.broadcast(event, from: agent.number, at: $1) }
    }

    // MARK: Outputs

    /// The time at which the pools next change by themselves; nil if they have settled for good.
    var nextDeadline: Instant? { timer?.deadline }

    /// Delivers the pools' outputs to the delegate, and schedules the timer.
    private func deliverOutputs() {
        let pools = gossip.all
        for pool in pools {
            let outputs = pool.takeOutputs()
            if !outputs.isEmpty {
                deliver(outputs, wan: pool === gossip.wan)
            }
        }

        var deadline: Instant?
        nextLogTime = nil
        for pool in pools {
            deadline = .earlier(deadline, pool.nextDeadline)
            nextLogTime = .earlier(nextLogTime, pool.nextLogTime)
        }

        guard deadline != timer?.deadline else { return }

        if let timer {
            machines.cancel(timer.event)
        }

        timer = deadline.map { deadline in
            (machines.schedule(at: deadline) { $0.membership.timerFired() }, deadline)
        }
    }

    private func deliver(_ outputs: [GossipOutput], wan: Bool) {
        for output in outputs {
            switch output {
            case .member(let event):
                wan ? delegate.handleWANEvent(event) : delegate.handleLANEvent(event)
            case .event(let event, let member):
                delegate.receive(event, at: agents[member])
            case .line(let line):
                delegate.write(line, wan: wan)
            case .metric(let metric, let member):
                delegate.count(metric, at: agents[member], wan: wan)
            case .completed(let number, let failure):
                guard let request = requests.removeValue(forKey: number) else { continue }
                machines.runAfter(.zero, at: agents[request.agent]) { request.completion($0, failure) }
            }
        }
    }

    /// Returns the lines that have no event of their own, and counts the metrics that come with them.
    func takeLogLines(upTo limit: Instant) -> [(line: GossipLogLine, wan: Bool)] {
        let lines = gossip.takeLogLines(upTo: limit)
        nextLogTime = gossip.all.compactMap(\.nextLogTime).min()
        for pool in gossip.large {
            deliver(pool.log?.metrics.takeAll() ?? [], wan: pool === gossip.wan)
        }
        return lines
    }

    func gauges(of agent: Agent, wan: Bool) -> GossipGauges {
        gossip.pool(of: agent, wan: wan)?.gauges(of: agent.number, at: now) ?? GossipGauges()
    }

    /// Returns the time for which an agent's metrics have come from simulated messages.
    func awakeTime(of agent: Agent, wan: Bool, until time: Instant) -> Duration {
        gossip.pool(of: agent, wan: wan)?.awakeTime(of: agent.number, until: time) ?? .zero
    }

    /// Returns the round trips to the members that an agent probes, sorted.
    func roundTrips(from agent: Agent, wan: Bool) -> [Duration] {
        gossip.pool(of: agent, wan: wan)?.roundTrips(from: agent.number).sorted() ?? []
    }

    private func membersWillChange() {
        delegate.membersWillChange()
        if !gossip.large.isEmpty {
            gossip.large.forEach { $0.sampleStates(upTo: now) }
        }
    }

    private func timerFired() {
        timer = nil
        membersWillChange()
        for pool in gossip.all {
            pool.advance(to: now)
        }
        deliverOutputs()
    }

    /// Passes an input to one of an agent's pools, and delivers the resulting outputs.
    private func updatePool(of agent: Agent, wan: Bool = false, _ input: (any GossipPool, Instant) -> Void) {
        guard let pool = gossip.pool(of: agent, wan: wan) else { return }

        membersWillChange()
        input(pool, now)
        deliverOutputs()
    }

    // MARK: Checkpoints

    /// The state that a checkpoint keeps. The views are keyed by agent number.
    struct Snapshot {
        var federations: [String: String] = [:]
        var lan: [String: [Int: SerfView]] = [:]
        var wan: [Int: SerfView] = [:]
    }

    /// The current state; nil while news is spreading, or if a pool is large.
    var snapshot: Snapshot? {
        guard requests.isEmpty, gossip.large.isEmpty, !gossip.simulated.contains(where: \.isBusy) else { return nil }

        return Snapshot(
            federations: gossip.federations,
            lan: gossip.lan.compactMapValues { ($0 as? SerfPool)?.checkpoint },
            wan: (gossip.wan as? SerfPool)?.checkpoint ?? [:]
        )
    }

    /// Restores a snapshot in a new cluster.
    ///
    /// - Parameter startAgents: starts the agents. They need the federations, and the pools need them.
    func restore(_ snapshot: Snapshot, startAgents: () throws(FormatError) -> Void) throws(FormatError) {
        gossip.federations = snapshot.federations
        isRestoring = true
        try startAgents()
        isRestoring = false

        for view in snapshot.lan.values.flatMap(\.values) + snapshot.wan.values {
            guard (view.order + view.peers.keys + view.members.keys).allSatisfy(agents.indices.contains) else {
                throw FormatError("checkpoint refers to an unknown member")
            }
        }

        for (datacenter, pool) in gossip.lan {
            (pool as? SerfPool)?.resume(snapshot.lan[datacenter] ?? [:], at: now)
        }
        (gossip.wan as? SerfPool)?.resume(snapshot.wan, at: now)
        deliverOutputs()
    }
}

extension Instant? {
    fileprivate static func earlier(_ a: Instant?, _ b: Instant?) -> Instant? {
        guard let a, let b else { return a ?? b }
        return a < b ? a : b
    }
}

extension Links {
    /// Returns true if two members can connect to each other, even if only after many attempts.
    func carriesGossip(between a: MachineID, and b: MachineID) -> Bool {
        passesBothWays(.gossipTCP, between: a, and: b)
            && quality(from: a, to: b).latency + quality(from: b, to: a).latency < GossipTimings.lan.tcpTimeout
    }

    /// Returns true if an agent is dead for a reason other than a fault. In multi-process mode, this means that its
    /// real process has exited.
    func hasProcessEnded(_ agent: Agent) -> Bool {
        self[agent.machine] == .dead && !agent.faults.isDown
    }
}
