// SPDX-License-Identifier: MIT

/// Reads the state of a testbed's cluster. That takes no virtual time, and changes nothing.
package struct ClusterInspector {
    package struct ServiceInstance: Sendable {
        package let name: String
        package let service: String
        /// The further services that a copied process has registered.
        package let otherServices: [String]
        package let agent: String
        package let datacenter: String
        package let address: String
        /// The term is 1 when Consul no longer lists a dead instance.
        package let states: [(since: Instant, phase: AgentPhase, term: UInt64)]
    }

    let driver: any WorldDriver
    var cluster: Cluster { driver.world.cluster }

    /// The real datacenter that the cluster copies; nil if there is none.
    package var copy: DatacenterCopy? { cluster.agents[0].configuration.simulation.copy }
    /// The reason why a copied catalog or the seed data was not in place at the start, or nil.
    package var startError: String? { driver.world.startError }
    /// True if the cluster was built from the files of production agents.
    package var isSite: Bool { cluster.agents[0].configuration.isSite }
    package var raftMultiplier: Int { cluster.agents[0].configuration.performance.raftMultiplier }

    /// True if any ACLs come from a copy, from production files or from `simulation.acl`, and not from a scenario.
    package var hasImplicitACLs: Bool {
        copy != nil || isSite || !cluster.agents[0].configuration.simulation.defaultACLPolicy.isEmpty
    }

    /// The token that programs get in `CONSUL_HTTP_TOKEN`; empty without ACLs.
    package var managementToken: String {
        let acl = cluster.agents[0].configuration.acl
        return acl.isEnabled ? acl.tokens.initialManagement : ""
    }

    /// Returns the secret that `ControlOperation.addToken` gives the token for these rules.
    package func token(for rules: String) -> String {
        ProvidedToken(rules: rules, driver.world.cluster.random, at: driver.world.cluster.now).secret
    }

    package var instanceCount: Int { cluster.instances.all.count }

    package func phase(of agent: Int) -> (phase: AgentPhase, term: UInt64) {
        cluster.phase(of: cluster.agents[agent])
    }

    /// Returns the server that a client agent tries first; nil for a server.
    package func preferredServer(of agent: Int) -> Int? {
        cluster.agents[agent].preferredServer
    }

    /// The running leader of a datacenter that has replayed its log, and that a quorum of its Raft group follows.
    package func leader(of datacenter: String) -> Int? {
        guard let leader = cluster.leader(of: datacenter),
            cluster.links[leader.machine] == .running,
            leader.server?.isReplaying == false,
            let id = leader.server?.id,
            let quorum = leader.server?.raft.membership.latest.quorum
        else {
            return nil
        }

        let servers = cluster.serverAgents.filter { $0.identity.datacenter == datacenter }
        let followers = servers.count {
            $0.server?.raft.leader == id && cluster.links[$0.machine] == .running
        }
        return followers >= quorum ? leader.number : nil
    }

    package func isLeader(_ agent: Int) -> Bool {
        cluster.leader(of: cluster.agents[agent].identity.datacenter)?.number == agent
    }

    /// The reason why the cluster has not converged; nil if it has. In a converged cluster, all servers of a datacenter
    /// follow one leader, and all agents see each other.
    package var convergenceProblem: ConvergenceProblem? {
        for (datacenter, servers) in cluster.serversByDatacenter {
            guard let leader = leader(of: datacenter), let id = cluster.agents[leader].server?.id else {
                return ConvergenceProblem(.noLeader, "\(datacenter) has no leader")
            }

            if cluster.agents[leader].server?.leadership?.isEstablished != true {
                let reason = cluster.agents[leader].bootstrapError(reloading: cluster.agents[leader].configuration)
                let text = "the leader of \(datacenter) is not ready" + (reason.map { ": " + $0 } ?? "")
                return ConvergenceProblem(.leaderNotReady, text)
            }

            for server in servers where !cluster.isDownAsInSource(server) {
                if cluster.links[server.machine] != .running {
                    return ConvergenceProblem(.stoppedServer, "\(server.name) is not running")
                }
                if server.server?.raft.leader != id {
                    return ConvergenceProblem(.serverWithoutLeader, "\(server.name) does not follow the leader")
                }
            }
        }

        for observer in cluster.agents where !cluster.isDownAsInSource(observer) {
            if cluster.membership.seesAllMembers(observer) {
                continue
            }

            for member in cluster.agents where member.identity.datacenter == observer.identity.datacenter {
                if !cluster.membership.isReached(member, by: observer), !cluster.isDownAsInSource(member) {
                    let text = "\(observer.name) does not see \(member.name)"
                    guard cluster.membership.isRejected(member) else { return ConvergenceProblem(.unseenMember, text) }

                    let cause = ", whose name gossip knows at another address: keep it down for longer"
                    return ConvergenceProblem(.memberAtNewAddress, text + cause)
                }
            }
        }

        return nil
    }

    /// The difference between the servers of a datacenter; nil if all have the same data. While clients write, one
    /// server is always ahead.
    package var difference: ConvergenceProblem? {
        for (datacenter, servers) in cluster.serversByDatacenter {
            let servers = servers.filter { !cluster.isDownAsInSource($0) }
            let newest = servers.compactMap { $0.server?.raft.log.lastIndex }.max()
            if let server = servers.first(where: { $0.server?.lastApplied != newest }) {
                return ConvergenceProblem(.laggingServer, "\(server.name) is behind the others")
            }
            if Set(servers.compactMap { $0.server?.store.digest }).count > 1 {
                return ConvergenceProblem(.differentData, "the servers of \(datacenter) have different data")
            }
        }

        return nil
    }

    /// Returns the partitioned or degraded links after each change since a time, as `[from, to, change]`.
    package func changedLinks(since start: Instant) -> [(at: Duration, changed: [[String]])] {
        driver.world.history.updateLinks(of: cluster)
        return driver.world.history.links.map { (max(.zero, $0.since - start), $0.changed) }
    }

    /// The service instances, with their states since a time.
    package func instances(since start: Instant) -> [ServiceInstance] {
        let states = Dictionary(grouping: driver.world.history.states, by: \.agent)
        return cluster.instances.all.map { instance in
            let all = states[instance.number] ?? []
            let agent = cluster.agents[instance.agent]
            return ServiceInstance(
                name: instance.name,
                service: instance.settings.service,
                otherServices: instance.otherSources.map(\.source.service.name),
                agent: agent.name,
                datacenter: agent.identity.datacenter,
                address: instance.location,
                states: all[(all.lastIndex { $0.since <= start } ?? 0)...].map { ($0.since, $0.phase, $0.term) }
            )
        }
    }

    package var traceHash: String { cluster.trace.hash }

    package func hasInstances(of service: String) -> Bool {
        !cluster.instances.of(service).isEmpty
    }

    /// The services whose instances forward their connections to a real program.
    package var forwardingServices: [String] {
        cluster.instances.all.filter { !$0.settings.forward.isEmpty }.map(\.settings.service).unique
    }

    /// Returns true if an agent or a service instance is back in service: as a voter, a member, or with passing checks.
    package func isInService(_ name: String) -> Bool {
        if let instance = cluster.instances.named(name) {
            let datacenter = cluster.agents[instance.agent].identity.datacenter
            return cluster.links[instance.machine] == .running
                && passing(instance.settings.service, in: datacenter).contains(instance.listedID)
        }

        guard let agent = cluster.agents.first(where: { $0.name == name }), cluster.links[agent.machine] == .running,
            let leader = leader(of: agent.identity.datacenter).map({ cluster.agents[$0] }),
            !agent.hasBegunLeave, cluster.membership.isReached(agent, by: leader)
        else { return false }
        return agent.server.map { cluster.hasVote(agent) && $0.raft.leader == leader.server?.id } ?? true
    }

    /// Returns true if an agent's local state has the service with this ID.
    package func hasService(_ id: String, at agent: Int) -> Bool {
        cluster.agents[agent].local.state.service(id) != nil
    }

    /// Returns true if a service's instances don't all listen on the same port.
    package func hasSeveralPorts(_ service: String) -> Bool {
        let instances = cluster.instances.of(service)
        return instances.contains { $0.port != instances[0].port }
    }

    /// The number of faults that anyone has injected since the last reset.
    package var injectionCount: Int { cluster.faults.lastNumber }

    /// The active variations that change the form of the data, and not only an instance's health.
    package var variations: [DataVariation] {
        let ofFaults: [DataVariation] = cluster.faults.active.compactMap {
            if case .untidy(let variation, _) = $0.fault { variation } else { nil }
        }
        // Those that last for the rest of a run have no active fault.
        return (ofFaults + cluster.instances.all.flatMap(\.variations)).filter { $0.span != .fault }
    }

    /// Returns true if a fault may keep the programs on these agents' machines from using an instance.
    package func isImpaired(instance name: String, from agents: [Int]) -> Bool {
        let instance = cluster.instances.named(name)
        guard instance?.variations.contains(.noPort) != true else { return true }

        return cluster.faults.active.contains { fault in
            switch fault.fault.effect {
            case .onLinks, .partition(only: nil, _):
                (agents + [instance?.number, instance?.agent].compactMap { $0 }).contains(where: fault.agents.contains)
            default:
                !fault.fault.isVariation && fault.agents.contains { $0 == instance?.number }
            }
        }
    }

    package var hasActiveFaults: Bool { !cluster.faults.active.isEmpty || !cluster.faults.restarts.isEmpty }

    package func isActive(_ fault: FaultID) -> Bool {
        cluster.faults[fault] != nil
    }
}

extension Cluster {
    fileprivate var serversByDatacenter: [(datacenter: String, servers: [Agent])] {
        Set(serverAgents.map(\.identity.datacenter)).sorted().map { datacenter in
            (datacenter, serverAgents.filter { $0.identity.datacenter == datacenter })
        }
    }
}

extension StateStore {
    var digest: UInt64 {
        var hash = FNV1a()
        hash.add(snapshot.binaryEncoding)
        return hash.value
    }
}
