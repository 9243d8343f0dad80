// SPDX-License-Identifier: MIT

/// Joins agents to gossip pools: when their processes start, on request (`/v1/agent/join/`), with `retry_join`, and to
/// the members that they knew before a restart.
final class Joins {
    /// Receives the reason why a contact failed, or nil.
    private typealias ContactCompletion = (Joins, _ failure: String?) -> Void

    /// The connection timeout for a machine that does not respond.
    private static let joinTimeout = Duration.seconds(10)
    /// The interval at which a waiting join checks whether it can continue.
    private static let joinPollInterval = Duration.milliseconds(100)
    private static let wanDisabledMessage = "WAN Federation is disabled"

    unowned var delegate: (any MembershipDelegate)!

    private let membership: ClusterMembership
    private let machines: Machines<Cluster>
    private let requests: PendingRequests
    private let effects: EffectQueue
    private let isMultiProcess: Bool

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

    /// Starts all joins of an agent whose process has just started.
    func begin(for agent: Agent) {
        let pools = agent.identity.isInWANPool ? [false, true] : [false]
        for wan in pools {
            joinPeers(agent, wan: wan)
        }

        for wan in pools {
            beginRejoin(agent, wan: wan)
        }

        // A server with a disabled WAN port tries too, and fails.
        for wan in agent.identity.isServer ? [false, true] : [false] {
            beginRetryJoin(agent, wan: wan)
        }
    }

    /// Joins the parts of each pool that have forgotten each other, as an operator would.
    func mergeSplitPools() {
        let running = agents.filter { links[$0.machine] == .running && !$0.isLeaving }
        let servers = running.filter(\.identity.isServer)
        for agent in running {
            for wan in agent.identity.isInWANPool ? [false, true] : [false] {
                let status = wan ? membership.wanStatus : membership.status
                guard let server = servers.first(where: { isPeer($0, of: agent, wan: wan) }),
                    status(server, agent) == .none, status(agent, server) == .none
                else { continue }
                _ = membership.beginJoin(of: agent, to: server, wan: wan)
            }
        }
        membership.deliverEvents()
    }

    private func isPeer(_ other: Agent, of agent: Agent, wan: Bool) -> Bool {
        let datacenter = agent.identity.datacenter
        return other !== agent
            && (wan
                ? other.identity.isInWANPool && membership.areFederated(other.identity.datacenter, datacenter)
                : other.identity.datacenter == datacenter)
    }

    /// Joins an agent that has just started to its peers in one pool, as with `retry_join`.
    private func joinPeers(_ agent: Agent, wan: Bool) {
        let serverAgents = delegate.serverAgents
        let isPeer = { self.isPeer($0, of: agent, wan: wan) }
        func isReachable(_ peer: Agent) -> Bool {
            isPeer(peer) && links[peer.machine] == .running && !peer.isLeaving
                && links.carriesGossip(between: agent.machine, and: peer.machine)
                && !membership.isRejected(peer, wan: wan)
        }

        if let contact = serverAgents.first(where: isReachable) ?? (wan ? nil : agents.first(where: isReachable)) {
            // An agent in its own process has already spent real time starting up.
            let restartDelay = isMultiProcess ? GossipDelay.rejoin : .restart
            let delay = agent.incarnation > 1 ? restartDelay : .join
            let due = membership.beginJoin(of: agent, to: contact, wan: wan, after: delay)
            guard due > now else { return }

            machines.runAfter(due - now + .milliseconds(1), at: agent) { cluster in
                guard cluster.membership.takeFailedJoin(of: agent, wan: wan) else { return }
                cluster.joins.joinPeers(agent, wan: wan)
                cluster.membership.deliverEvents()
            }
            return
        }

        guard (wan ? serverAgents : agents).contains(where: isPeer) else { return }

        let retry = { (cluster: Cluster) in
            guard cluster.membership.memberCount(seenBy: agent, wan: wan) <= 1 else { return }
            cluster.joins.joinPeers(agent, wan: wan)
            cluster.membership.deliverEvents()
        }

        let settings = agent.configuration.join
        let interval = max(wan ? settings.wanInterval : settings.lanInterval, .seconds(1))
        let frozen = serverAgents.filter { isPeer($0) && links[$0.machine] == .frozen }
        guard !frozen.isEmpty else {
            machines.runAfter(interval, at: agent, retry)
            return
        }

        awaitResponse(from: frozen, at: agent, until: now + Self.joinTimeout) { cluster, hasResponded in
            if hasResponded {
                retry(cluster)
            } else {
                cluster.machines.runAfter(interval, at: agent, retry)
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

        guard let contact, !isRefused(from: agent.machine, to: contact.machine) else {
            return completion(self, failure("dial tcp \(target): connect: connection refused"))
        }

        if contact === agent {
            return completion(self, nil)
        }

        let retry = { (joins: Joins) in joins.contact(agent, at: address, wan: wan, then: completion) }
        guard links[contact.machine] == .running,
            links.carriesGossip(between: agent.machine, and: contact.machine)
        else {
            return awaitResponse(
                from: [contact],
                at: agent,
                until: now + Self.joinTimeout
            ) { cluster, hasResponded in
                if hasResponded {
                    retry(cluster.joins)
                } else {
                    completion(cluster.joins, failure("dial tcp \(target): i/o timeout"))
                }
            }
        }

        let datacenter = contact.identity.datacenter
        guard wan || datacenter == agent.identity.datacenter else {
            let reason = "Member '\(contact.identity.nodeName)' part of wrong datacenter '\(datacenter)'"
            return completion(self, failure(reason))
        }

        if !membership.areFederated(datacenter, agent.identity.datacenter) {
            membership.federate(agent.identity.datacenter, with: datacenter)
        }

        let due = membership.beginJoin(of: agent, to: contact, wan: wan)
        membership.deliverEvents()

        if due == now {
            return completion(self, nil)
        }

        // The request completes once both agents know each other.
        machines.resumeRequest(after: due - now + .milliseconds(1), at: agent) { cluster in
            if cluster.membership.takeFailedJoin(of: agent, wan: wan) {
                retry(cluster.joins)
            } else {
                completion(cluster.joins, nil)
            }
        }
    }

    /// Returns true if a firewall refuses a connection, or the kernel of a machine whose agent is not running.
    private func isRefused(from source: MachineID, to target: MachineID) -> Bool {
        links.rejects(.gossipTCP, from: source, to: target)
            || links[target] == .dead && links.carriesGossip(between: source, and: target)
    }

    /// Waits until one of the frozen or unreachable contacts of a join responds. Calls `completion` with false if none
    /// responds by the deadline.
    private func awaitResponse(
        from contacts: [Agent],
        at agent: Agent,
        until deadline: Instant,
        then completion: @escaping (Cluster, Bool) -> Void
    ) {
        machines.runAfter(min(Self.joinPollInterval, deadline - now), at: agent) { [links] cluster in
            let hasResponded = contacts.contains { contact in
                links[contact.machine] == .running && links.carriesGossip(between: agent.machine, and: contact.machine)
            }
            if hasResponded || cluster.now >= deadline {
                return completion(cluster, hasResponded)
            }

            cluster.joins.awaitResponse(from: contacts, at: agent, until: deadline, then: completion)
        }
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
