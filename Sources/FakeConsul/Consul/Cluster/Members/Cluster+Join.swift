// SPDX-License-Identifier: MIT

/// Joins an agent to a pool on request (`/v1/agent/join/`).
extension Cluster {
    /// The connection timeout for a machine that does not respond.
    static let joinTimeout = Duration.seconds(10)
    /// The interval at which a waiting join checks whether it can continue.
    private static let joinPollInterval = Duration.milliseconds(100)

    /// Joins an agent to the agent that listens at an address. Calls `completion` with the error, or with nil.
    func join(
        _ agent: Agent,
        at address: String,
        wan: Bool,
        then completion: @escaping (ConsulError?) -> Void
    ) {
        contact(agent, at: address, wan: wan) { completion($0.map { .internal(GoMultiError.text([$0])) }) }
    }

    /// Like `join`, but calls `completion` with only the reason for a failure.
    func contact(
        _ agent: Agent,
        at address: String,
        wan: Bool,
        then completion: @escaping (String?) -> Void
    ) {
        let port = wan ? agent.identity.serfWANPort : agent.identity.serfLANPort
        // The host may be able to resolve names that the simulation doesn't know.
        let isForeign = requests.isMultiProcess && !address.isEmpty
        let foreign = isForeign ? address.contains(":") ? address : address.withPort(port) : nil
        let resolved: String?

        do {
            resolved = try resolve(address, port: port)
        } catch {
            return completion("Failed to resolve \(address): \(error.message)")
        }

        guard let target = resolved ?? foreign else {
            return completion("Failed to resolve \(address): lookup \(address.prefix { $0 != ":" }): no such host")
        }

        let contact = listener(at: target, wan: wan)
        func fail(_ reason: String) {
            completion("Failed to join \(target): \(reason)")
        }

        // A new process may be listening on the address of a process that has exited.
        if requests.isMultiProcess, contact.map(hasProcessEnded) ?? true {
            let number = requests.awaitReport(at: agent.number) { reason in
                guard let reason else { return completion(nil) }

                let isUnknown = reason.hasPrefix("lookup ")
                if isUnknown {
                    completion("Failed to resolve \(address): \(reason)")
                } else {
                    fail(reason)
                }
            }

            return effects.append(.connectToProcess(number, agent: agent.number, address: target, wan ? .wan : .lan))
        }

        guard let contact, links[contact.machine] != .dead else {
            return fail("dial tcp \(target): connect: connection refused")
        }

        if contact === agent {
            return completion(nil)
        }

        let retry = { [unowned self] in self.contact(agent, at: address, wan: wan, then: completion) }
        guard links[contact.machine] == .running,
            links.carriesGossip(between: agent.machine, and: contact.machine)
        else {
            return awaitResponse(
                from: [contact],
                at: agent,
                until: now + Self.joinTimeout
            ) { hasResponded in
                if hasResponded {
                    retry()
                } else {
                    fail("dial tcp \(target): i/o timeout")
                }
            }
        }

        let datacenter = contact.identity.datacenter
        guard wan || datacenter == agent.identity.datacenter else {
            return fail("Member '\(contact.identity.nodeName)' part of wrong datacenter '\(datacenter)'")
        }

        if !gossip.areFederated(datacenter, agent.identity.datacenter) {
            gossip.federate(agent.identity.datacenter, with: datacenter)
        }

        var due = now
        gossip(of: agent, wan: wan) { due = $0.joined(agent.number, to: contact.number, at: $1) }

        if due == now {
            return completion(nil)
        }

        // The request completes once both agents know each other.
        resumeRequest(after: due - now + .milliseconds(1), at: agent) { [unowned self] in
            if gossip.takeFailedJoin(of: agent, wan: wan) {
                retry()
            } else {
                completion(nil)
            }
        }
    }

    /// Waits until one of the frozen or unreachable contacts of a join responds. Calls `completion` with false if none
    /// responds by the deadline.
    func awaitResponse(
        from contacts: [Agent],
        at agent: Agent,
        until deadline: Instant,
        then completion: @escaping (Bool) -> Void
    ) {
        runAfter(min(Self.joinPollInterval, deadline - now), at: agent) { [unowned self] in
            let hasResponded = contacts.contains { contact in
                links[contact.machine] == .running && links.carriesGossip(between: agent.machine, and: contact.machine)
            }
            if hasResponded || now >= deadline {
                return completion(hasResponded)
            }

            awaitResponse(from: contacts, at: agent, until: deadline, then: completion)
        }
    }

    /// Returns the running peers of an agent: the other agents of its datacenter or, for the WAN pool, the servers of
    /// federated datacenters.
    func otherMembers(of agent: Agent, wan: Bool) -> [Agent] {
        let datacenter = agent.identity.datacenter
        return agents.filter { other in
            let belongs =
                wan
                ? other.identity.isServer && other.identity.datacenter != datacenter
                    && gossip.areFederated(other.identity.datacenter, datacenter)
                : other !== agent && other.identity.datacenter == datacenter
            return belongs && links[other.machine] == .running
        }
    }

    /// Returns true if an agent is dead for a reason other than a fault. In multi-process mode, this means that its
    /// real process has exited.
    func hasProcessEnded(_ agent: Agent) -> Bool {
        links[agent.machine] == .dead && !agent.faults.isDown
    }

    /// Returns the agent that listens for gossip on this address, or a dead agent that used to.
    private func listener(at target: String, wan: Bool) -> Agent? {
        let owners = agents.filter { other in
            let identity = other.identity
            guard !wan || identity.isServer else { return false }
            if wan {
                return "\(identity.wanAddress):\(identity.serfWANPort)" == target
            }
            return "\(identity.address):\(identity.serfLANPort)" == target
        }

        return owners.first { links[$0.machine] != .dead } ?? owners.last
    }

    /// Resolves an address to `ip:port`. Only `localhost` and the agents' names are known; other names return nil.
    private func resolve(_ address: String, port: Int) throws(FormatError) -> String? {
        if address.utf8.first == UInt8(ascii: "[") {
            return address
        }
        if address.contains(":") && IPAddress(address) != nil {
            return "[\(address)]:\(port)"
        }

        let parts = address.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let host = String(parts[0])
        if host.isEmpty {
            return nil
        }

        let target = parts.count == 2 ? String(parts[1]) : String(port)
        _ = try GoNumber.uint(target, bits: 16)

        if IPAddress(host) != nil {
            return "\(host):\(target)"
        }
        if host == "localhost" {
            return "127.0.0.1:\(target)"
        }

        let named = agents.first { $0.identity.nodeName == host || $0.name == host }
        return named.map { "\($0.identity.address):\(target)" }
    }

    /// Marks a member as left in its datacenter's pool and, if it is a server, in the WAN pool.
    func forceLeave(_ subject: Agent, by agent: Agent, prune: Bool, onlyWAN: Bool = false) {
        if !onlyWAN {
            gossip(of: agent) { $0.forcedToLeave(subject.number, by: agent.number, prune: prune, at: $1) }
        }

        guard agent.identity.isServer, subject.identity.isServer else { return }

        gossip(of: agent, wan: true) {
            $0.forcedToLeave(subject.number, by: agent.number, prune: prune, at: $1)
        }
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
                memberStatus(of: member, seenBy: agent) != .none
            else {
                continue
            }

            let isExact = member.identity.nodeName.hasSameBytes(as: name)
            targets.append(ForceLeaveTarget(member: member, isInWAN: false, isExact: isExact))
        }

        guard agent.identity.isServer else { return targets }

        let suffix = "." + agent.identity.datacenter
        let wanName = onlyWAN || name.hasSuffix(suffix) ? name : name + suffix
        for member in agents where member.identity.isServer && member.wanMember.name.isSameName(as: wanName) {
            guard gossip.wan.status(of: member.number, seenBy: agent.number) != .none else { continue }
            let isExact = member.wanMember.name.hasSameBytes(as: wanName)
            targets.append(ForceLeaveTarget(member: member, isInWAN: true, isExact: isExact))
        }

        return targets
    }

    var forceLeaveTime: Duration {
        random.gossip.duration(in: .milliseconds(1_000)..<(.milliseconds(1_300)))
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

    func beginRetryJoin(_ agent: Agent) {
        for wan in agent.identity.isServer ? [false, true] : [false] {
            let plan = RetryJoin(agent.configuration.join, wan: wan)
            if plan.addresses.isEmpty {
                continue
            }

            log(.info, AgentLog.Line("agent", "Joining cluster...", ["cluster": plan.cluster]), of: agent)
            // By then, the other agents of a new cluster have started.
            let delay = requests.isMultiProcess ? Duration.zero : .seconds(1)
            runAfter(delay, at: agent) { [unowned self] in retryJoin(agent, plan, attempt: 1) }
        }
    }

    private func retryJoin(_ agent: Agent, _ plan: RetryJoin, attempt: Int) {
        let others = otherMembers(of: agent, wan: plan.isWAN)
        if !others.isEmpty {
            return joined(agent, plan, count: others.count)
        }

        var failures: [String] = []
        var open = plan.addresses.count
        for address in plan.addresses {
            contact(agent, at: address, wan: plan.isWAN) { [unowned self] failure in
                open -= 1
                if let failure {
                    failures.append(failure)
                }

                guard open == 0 else { return }

                let count = plan.addresses.count - failures.count
                if count > 0 {
                    return joined(agent, plan, count: count)
                }

                retryLater(agent, plan, attempt: attempt, GoMultiError.text(failures))
            }
        }
    }

    private func joined(_ agent: Agent, _ plan: RetryJoin, count: Int) {
        let values: KeyValuePairs = ["cluster": plan.cluster, "num_agents": String(count)]
        log(
            .info,
            AgentLog.Line("agent", "Join cluster completed. Synced with initial agents", values),
            of: agent
        )
    }

    private func retryLater(_ agent: Agent, _ plan: RetryJoin, attempt: Int, _ error: String) {
        if plan.maxAttempts > 0 && attempt > plan.maxAttempts {
            let error = "agent: max join \(plan.cluster) retry exhausted, exiting"
            log(.error, AgentLog.Line("agent", "Retry join failed", ["error": error]), of: agent)
            if agents.count == 1 || requests.isMultiProcess {
                effects.append(.stop(agent: agent.number, status: 1))
            }
            return
        }

        let values: KeyValuePairs = [
            "cluster": plan.cluster,
            "retry_interval": GoDuration.format(plan.interval),
            "error": error,
        ]

        log(.warn, AgentLog.Line("agent", "Join cluster failed, will retry", values), of: agent)
        runAfter(max(plan.interval, .seconds(1)), at: agent) { [unowned self] in
            retryJoin(agent, plan, attempt: attempt + 1)
        }
    }
}
