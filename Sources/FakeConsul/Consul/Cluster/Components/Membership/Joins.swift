// SPDX-License-Identifier: MIT

/// Joins agents to gossip pools: when their processes start, on request (`/v1/agent/join/`), with `retry_join`, and to
/// the members that they knew before a restart.
final class Joins {
    /// Receives the reason why a contact failed, or nil.
    private typealias ContactCompletion = (Joins, _ failure: String?) -> Void

    /// The measured time from the moment when a new process is ready until it joins.
    static let startDelay = GossipDelay(5, 30, 150)
    private static let wanDisabledMessage = "WAN Federation is disabled"

    unowned var delegate: (any MembershipDelegate)!

    private let membership: ClusterMembership
    private let machines: Machines<Cluster>
    private let requests: PendingRequests
    private let effects: EffectQueue
    private let isMultiProcess: Bool
    /// The time by which all processes so far have begun their first join.
    private var lastStart = Instant(nanoseconds: .min)

    init(
        to membership: ClusterMembership,
        on machines: Machines<Cluster>,
        requests: PendingRequests,
        effects: EffectQueue,
        isMultiProcess: Bool
    ) {
        self.membership = membership
        self.machines = machines
        self.requests = requests
        self.effects = effects
        self.isMultiProcess = isMultiProcess
    }

    private var now: Instant { machines.now }
    private var links: Links { machines.links }
    private var agents: [Agent] { delegate.agents }

    // MARK: At startup

    /// True if a process has started, and is about to join its peers.
    var hasUpcomingJoin: Bool { now < lastStart }

    /// Starts all joins of an agent whose process has just started.
    func begin(for agent: Agent) {
        let pools = agent.identity.poolsAreWAN
        for wan in pools where isAlone(agent, wan: wan) {
            if membership.isRestoring {
                joinPeersLater(agent, awaiting: awaitedPeers(of: agent, wan: wan), wan: wan)
            } else if hasPeers(agent, wan: wan) {
                let delay = Self.startDelay.draw(&machines.random)
                lastStart = max(lastStart, now + delay)
                machines.runAfter(delay, at: agent) { cluster in
                    let joins = cluster.joins
                    joins.joinPeers(agent, awaiting: joins.awaitedPeers(of: agent, wan: wan), wan: wan)
                }
            }
        }

        for wan in pools {
            beginRejoin(agent, wan: wan)
        }

        // A server with a disabled WAN port tries too, and fails.
        for wan in agent.identity.isServer ? [false, true] : [false] {
            beginRetryJoin(agent, wan: wan)
        }
    }

    private func isPeer(_ other: Agent, of agent: Agent, wan: Bool) -> Bool {
        let datacenter = agent.identity.datacenter
        return other !== agent
            && (wan
                ? other.identity.isInWANPool && membership.areFederated(other.identity.datacenter, datacenter)
                : other.identity.datacenter == datacenter)
    }

    private func hasPeers(_ agent: Agent, wan: Bool) -> Bool {
        (wan ? delegate.serverAgents : agents).contains { isPeer($0, of: agent, wan: wan) }
    }

    /// Returns the peers that a new process tries to join until it has succeeded, as with `retry_join`.
    ///
    /// A client agent needs any one of the servers. A server needs every peer that has a process, because those may
    /// have forgotten it, or have seen it leave. A peer that starts later does its own joins, so no pool stays split.
    private func awaitedPeers(of agent: Agent, wan: Bool) -> [Agent] {
        guard agent.identity.isServer else { return delegate.serverAgents.filter { isPeer($0, of: agent, wan: wan) } }
        return (wan ? delegate.serverAgents : agents).filter {
            isPeer($0, of: agent, wan: wan) && links[$0.machine] != .dead
        }
    }

    /// Returns those of the awaited peers that an agent still has to join.
    private func missingPeers(of agent: Agent, among awaited: [Agent], wan: Bool) -> [Agent] {
        guard agent.identity.isServer else {
            return awaited.contains { membership.isReached($0, by: agent) } ? [] : awaited
        }

        let status = wan ? membership.wanStatus : membership.status
        return awaited.filter { links[$0.machine] != .dead && status($0, agent) == .none }
    }

    private func isAlone(_ agent: Agent, wan: Bool) -> Bool {
        membership.memberCount(seenBy: agent, wan: wan) <= 1
    }

    /// Makes one attempt to join an agent to its peers in one pool.
    private func joinPeers(_ agent: Agent, awaiting awaited: [Agent], wan: Bool, isRetry: Bool = false) {
        func accepts(_ peer: Agent, while condition: MachineCondition) -> Bool {
            isPeer(peer, of: agent, wan: wan) && links[peer.machine] == condition && !peer.isLeaving
                && links.carriesGossip(between: agent.machine, and: peer.machine)
                && !membership.isRejected(peer, wan: wan)
        }

        if isRetry, !isAlone(agent, wan: wan) {
            let contacts = awaited.filter { accepts($0, while: .running) }
            return join(agent, to: contacts[...], awaiting: awaited, wan: wan, skipsKnownContacts: true)
        }

        var contacts = delegate.serverAgents.filter { accepts($0, while: .running) }
        if contacts.isEmpty, !wan, let client = agents.first(where: { accepts($0, while: .running) }) {
            contacts = [client]
        }
        contacts += delegate.serverAgents.filter { accepts($0, while: .frozen) }

        // In a large pool, all members learn of a join at once.
        guard !membership.isInLargePool(agent, wan: wan) else {
            return join(agent, to: contacts.prefix(1), awaiting: awaited, wan: wan)
        }

        // Serf also joins a random member from its snapshot, so servers that restart together find the client agents.
        if agent.hasMembersToRejoin,
            let known = machines.random.pick(from: agents.filter { accepts($0, while: .running) })
        {
            contacts.insert(known, at: 0)
        }
        join(agent, to: contacts[...], awaiting: awaited, wan: wan)
    }

    /// Joins an agent to one contact after the other, as memberlist does with a list of addresses.
    private func join(
        _ agent: Agent,
        to contacts: ArraySlice<Agent>,
        awaiting awaited: [Agent],
        wan: Bool,
        skipsKnownContacts: Bool = false
    ) {
        let rest = contacts.drop { skipsKnownContacts && missingPeers(of: agent, among: [$0], wan: wan).isEmpty }
        guard let contact = rest.first else {
            return joinPeersLater(agent, awaiting: missingPeers(of: agent, among: awaited, wan: wan), wan: wan)
        }

        membership.join(agent, to: contact, wan: wan) { cluster, failure in
            // A contact that ignores the agent stays unknown, and another join would not change that.
            let others = failure == nil && agent.identity.isServer ? awaited.filter { $0 !== contact } : awaited
            cluster.joins.join(
                agent,
                to: rest.dropFirst(),
                awaiting: others,
                wan: wan,
                skipsKnownContacts: skipsKnownContacts
            )
        }
    }

    /// Tries again after the interval of `retry_join`, if the agent is still alone or lacks a peer then.
    private func joinPeersLater(_ agent: Agent, awaiting awaited: [Agent], wan: Bool) {
        guard !awaited.isEmpty || isAlone(agent, wan: wan) && hasPeers(agent, wan: wan) else { return }

        let settings = agent.configuration.join
        machines.runAfter(max(wan ? settings.wanInterval : settings.lanInterval, .seconds(1)), at: agent) { cluster in
            let joins = cluster.joins
            let missing = joins.missingPeers(of: agent, among: awaited, wan: wan)
            if !agent.isLeaving, !missing.isEmpty || joins.isAlone(agent, wan: wan) {
                joins.joinPeers(agent, awaiting: missing, wan: wan, isRetry: true)
            }
        }
    }

    // MARK: By address

    /// Joins an agent to the agent that listens at an address. Calls `completion` with the error, or with nil.
    func join(
        _ agent: Agent,
        at address: String,
        wan: Bool,
        then completion: @escaping (ConsulError?) -> Void
    ) {
        if wan, !agent.identity.isInWANPool {
            logFailedJoin(of: agent, wan: true, Self.wanDisabledMessage)
            return completion(.internal(Self.wanDisabledMessage))
        }

        contact(agent, at: address, wan: wan) { joins, failure in
            if let failure {
                joins.logFailedJoin(of: agent, wan: wan, GoMultiError.text([failure]))
            }
            completion(failure.map { .internal(GoMultiError.text([$0])) })
        }
    }

    private func logFailedJoin(of agent: Agent, wan: Bool, _ error: String) {
        let message = wan ? "(WAN) couldn't join" : "(LAN) couldn't join"
        delegate.log(.warn, AgentLog.Line("agent", message, ["number_of_nodes": 0, "error": error]), of: agent)
    }

    /// Like `join`, but calls `completion` with only the reason for a failure.
    private func contact(
        _ agent: Agent,
        at address: String,
        wan: Bool,
        then completion: @escaping ContactCompletion
    ) {
        let port = wan ? agent.identity.serfWANPort : agent.identity.serfLANPort
        // The host may be able to resolve names that the simulation doesn't know.
        let isForeign = isMultiProcess && !address.isEmpty
        let addressWithPort = Self.addingPort(port, to: address)
        let foreign = isForeign ? addressWithPort : nil
        let parts: (host: String, port: String)
        let resolved: String?

        do throws(FormatError) {
            parts = try HostPort.split(addressWithPort)
            resolved = try resolve(parts.host, port: parts.port)
        } catch {
            return completion(self, "Failed to resolve \(address): \(error.message)")
        }

        guard let target = resolved ?? foreign else {
            return completion(self, "Failed to resolve \(address): lookup \(parts.host): no such host")
        }

        let contact = listener(at: target, wan: wan)
        let failure = { (reason: String) in "Failed to join \(target): \(reason)" }

        // A new process may be listening on the address of a process that has exited.
        if isMultiProcess, contact.map(links.hasProcessEnded) ?? true {
            let number = requests.awaitEffectResult(at: agent.number) { cluster, reason in
                guard let reason else { return completion(cluster.joins, nil) }

                let isUnknown = reason.hasPrefix("lookup ")
                completion(cluster.joins, isUnknown ? "Failed to resolve \(address): \(reason)" : failure(reason))
            }

            return effects.append(.connectToProcess(number, agent: agent.number, address: target, wan ? .wan : .lan))
        }

        let fail = { (joins: Joins, reason: ConnectionFailure) in
            completion(joins, failure(reason.text(from: agent.identity.address, to: target, at: joins.now)))
        }
        guard let contact, !isRefused(from: agent.machine, to: contact.machine) else { return fail(self, .refused) }

        if contact === agent {
            return completion(self, nil)
        }

        let datacenter = contact.identity.datacenter
        guard wan || datacenter == agent.identity.datacenter else {
            guard links[contact.machine] == .running, links.carriesGossip(between: agent.machine, and: contact.machine)
            else {
                machines.runAfter(GossipTimings.lan.tcpTimeout, at: agent) { fail($0.joins, .dialTimedOut) }
                return
            }

            let reason = "Member '\(contact.identity.nodeName)' part of wrong datacenter '\(datacenter)'"
            return completion(self, failure(reason))
        }

        membership.join(agent, to: contact, wan: wan) { cluster, reason in
            if let reason {
                return fail(cluster.joins, reason)
            }
            if !cluster.membership.areFederated(datacenter, agent.identity.datacenter) {
                cluster.membership.federate(agent.identity.datacenter, with: datacenter)
            }
            completion(cluster.joins, nil)
        }
    }

    /// Returns true if a firewall refuses a connection, or the kernel of a machine whose agent is not running.
    private func isRefused(from source: MachineID, to target: MachineID) -> Bool {
        links.rejects(.gossipTCP, from: source, to: target)
            || links[target] == .dead && links.carriesGossip(between: source, and: target)
    }

    /// Returns the agent that listens for gossip on this address, or a dead agent that used to.
    private func listener(at target: String, wan: Bool) -> Agent? {
        let owners = agents.filter { other in
            let identity = other.identity
            guard !wan || identity.isInWANPool else { return false }
            if wan {
                return identity.wanAddress.withPort(identity.serfWANPort) == target
            }
            return identity.address.withPort(identity.serfLANPort) == target
        }

        return owners.first { links[$0.machine] != .dead } ?? owners.last
    }

    /// Adds the default port to an address without one. An IPv6 address needs brackets to have a port.
    private static func addingPort(_ port: Int, to address: String) -> String {
        let colons = address.count { $0 == ":" }
        let hasPort = address.hasPrefix("[") ? !address.hasSuffix("]") : colons == 1
        return hasPort ? address : HostPort.removingBrackets(address).withPort(port)
    }

    /// Resolves a host to `ip:port`. Only `localhost` and the agents' names are known; other names return nil.
    private func resolve(_ host: String, port: String) throws(FormatError) -> String? {
        guard !host.isEmpty else { return nil }

        let number = try GoNumber.uint(port, bits: 16)
        if let ip = IPAddress(host == "localhost" ? "127.0.0.1" : host) {
            return ip.description.withPort(number)
        }

        let named = agents.first { $0.identity.nodeName == host || $0.name == host }
        return named?.identity.address.withPort(number)
    }

    // MARK: Retry join

    // Joins the agents at the configured addresses: `retry_join` and `retry_join_wan` (`consul agent/retry_join.go`).
    //
    // The agents of a simulated cluster find each other without it. An agent that runs in its own process keeps
    // retrying the addresses. If `retry_max` is set and reached, its process exits.

    private struct RetryJoin {
        let isWAN: Bool
        let addresses: [String]
        let interval: Duration
        /// 0 for no limit.
        let maxAttempts: Int
        var cluster: String { isWAN ? "WAN" : "LAN" }

        init(_ settings: AgentConfiguration.Join, wan: Bool) {
            isWAN = wan
            addresses = wan ? settings.wan : settings.lan
            interval = wan ? settings.wanInterval : settings.lanInterval
            maxAttempts = wan ? settings.wanMaxAttempts : settings.lanMaxAttempts
        }
    }

    private func beginRetryJoin(_ agent: Agent, wan: Bool) {
        let plan = RetryJoin(agent.configuration.join, wan: wan)
        guard !plan.addresses.isEmpty else { return }

        delegate.log(.info, AgentLog.Line("agent", "Joining cluster...", ["cluster": plan.cluster]), of: agent)
        // By then, the other agents of a new cluster have started.
        let delay = isMultiProcess ? Duration.zero : .seconds(1)
        machines.runAfter(delay, at: agent) { $0.joins.retryJoin(agent, plan, attempt: 1) }
    }

    private func retryJoin(_ agent: Agent, _ plan: RetryJoin, attempt: Int) {
        if plan.isWAN, !agent.identity.isInWANPool {
            return retryLater(agent, plan, attempt: attempt, Self.wanDisabledMessage)
        }

        let others = membership.otherMembers(of: agent, wan: plan.isWAN)
        if !others.isEmpty {
            return joined(agent, plan, count: others.count)
        }

        var failures: [String] = []
        var open = plan.addresses.count
        for address in plan.addresses {
            contact(agent, at: address, wan: plan.isWAN) { joins, failure in
                open -= 1
                if let failure {
                    failures.append(failure)
                }

                guard open == 0 else { return }

                let count = plan.addresses.count - failures.count
                if count > 0 {
                    return joins.joined(agent, plan, count: count)
                }

                joins.retryLater(agent, plan, attempt: attempt, GoMultiError.text(failures))
            }
        }
    }

    private func joined(_ agent: Agent, _ plan: RetryJoin, count: Int) {
        let values: AgentLog.Values = ["cluster": plan.cluster, "num_agents": count]
        delegate.log(
            .info,
            AgentLog.Line("agent", "Join cluster completed. Synced with initial agents", values),
            of: agent
        )
    }

    private func retryLater(_ agent: Agent, _ plan: RetryJoin, attempt: Int, _ error: String) {
        logFailedJoin(of: agent, wan: plan.isWAN, error)
        if plan.maxAttempts > 0 && attempt > plan.maxAttempts {
            let error = "agent: max join \(plan.cluster) retry exhausted, exiting"
            delegate.log(.error, AgentLog.Line("agent", "Retry join failed", ["error": error]), of: agent)
            if agents.count == 1 || isMultiProcess {
                effects.append(.stop(agent: agent.number, status: 1))
            }
            return
        }

        let values: AgentLog.Values = [
            "cluster": plan.cluster,
            "retry_interval": plan.interval,
            "error": error,
        ]

        delegate.log(.warn, AgentLog.Line("agent", "Join cluster failed, will retry", values), of: agent)
        machines.runAfter(max(plan.interval, .seconds(1)), at: agent) { cluster in
            cluster.joins.retryJoin(agent, plan, attempt: attempt + 1)
        }
    }

    // MARK: Rejoin

    /// Makes a new process try to rejoin the members that its agent knew (`serf.go handleRejoin`).
    private func beginRejoin(_ agent: Agent, wan: Bool) {
        let peers = membership.knownMembers.peers(of: agent, wan: wan)
        guard !peers.isEmpty else { return }

        // In a new process, the shell must be ready first.
        machines.runAfter(.zero, at: agent) { $0.joins.rejoin(peers[...], agent, wan: wan) }
    }

    private func rejoin(_ members: ArraySlice<(key: String, value: String)>, _ agent: Agent, wan: Bool) {
        guard membership.otherMembers(of: agent, wan: wan).isEmpty else { return }

        let loggerName = "agent.\(agent.kind).serf.\(wan ? "wan" : "lan")"
        guard let member = members.first else {
            let message = "serf: Failed to re-join any previously known node"
            return delegate.log(.warn, AgentLog.Line(loggerName, message), of: agent)
        }

        let name = "previously known node: \(member.key): \(member.value)"
        delegate.log(.info, AgentLog.Line(loggerName, "serf: Attempting re-join to \(name)"), of: agent)
        contact(agent, at: member.value, wan: wan) { joins, failure in
            if failure != nil {
                return joins.rejoin(members.dropFirst(), agent, wan: wan)
            }
            joins.delegate.log(.info, AgentLog.Line(loggerName, "serf: Re-joined to \(name)"), of: agent)
        }
    }
}
