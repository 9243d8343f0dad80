// SPDX-License-Identifier: MIT

import FakeConsul

/// Joins and leaves a cluster that consists of several `fake-consul agent` processes.
///
/// A `World` is the whole simulation: a deterministic state machine that contains every agent and does no I/O. The
/// `Host` connects it to real sockets, files and time. Processes that join each other *share a world*: each one keeps a
/// full replica of it, but only serves its own agents. See `ProcessReplication`.
extension Host {
    /// Nil unless other processes can join this one.
    var transport: ReplicationTransport? { replication as? ReplicationTransport }

    /// Lets other processes join this one, and this one join others.
    ///
    /// Processes with several agents or with service instances (simulated backends) always run standalone.
    ///
    /// - Parameter opensDefaultPorts: false to open only the ports that the user has set, or that a join needs.
    func startReplication(
        _ configuration: AgentConfiguration,
        opensDefaultPorts: Bool,
        timeouts: ReplicationTimeouts
    ) throws(IOError) {
        let identity = plan.agents[0].identity
        let join = configuration.join
        if plan.hasInstances, !join.lan.isEmpty || !join.wan.isEmpty {
            throw IOError("an agent with instances cannot join other processes: add agents with -sim-clients instead")
        }

        guard plan.agents.count == 1, !plan.hasInstances else { return }

        var hello = PeerHello(identity, startingAt: loop.clock.now)
        hello.gossipKeyHash =
            configuration.encryption.key.isEmpty ? [] : SHA256.hash(Array(configuration.encryption.key.utf8))
        let replication = ReplicationTransport(self, localPeer: hello, timeouts: timeouts)
        let addresses = configuration.addresses
        var endpoints = [(addresses.serfLAN, identity.serfLANPort, JoinPurpose.lan, "serf_lan")]
        if identity.isInWANPool {
            endpoints.append((addresses.serfWAN, identity.serfWANPort, .wan, "serf_wan"))
        }

        for case .ip(let ip, let port) in identity.isServer ? addresses.grpcTLS : [] {
            endpoints.append((ip, port, .peering, "grpc_tls"))
        }

        for (ip, port, purpose, setting) in endpoints where port > 0 {
            let joins = purpose == .lan && !join.lan.isEmpty || purpose == .wan && !join.wan.isEmpty
            guard opensDefaultPorts || joins || configuration.settings.table("ports")[setting] != nil else { continue }

            let address = ListenAddress.tcp(ip: ip.description, port: UInt16(clamping: port))
            do throws(IOError) {
                try replication.listen(at: address, for: purpose)
            } catch {
                // Agents that don't join anything may be configured with the same port, so only fail if this one joins.
                if joins {
                    throw error
                }
            }
        }

        self.replication = replication
        if !join.lan.isEmpty || !join.wan.isEmpty {
            replication.logExperimentalWarning()
        }
    }

    /// Makes this process's agent leave the cluster before the process exits, which takes seconds even without peers.
    ///
    /// - Returns: false if there is nothing to wait for: the process simulates a whole cluster, or its agent cannot
    ///   complete a leave because it is down or its clock is paused.
    func leaveCluster() -> Bool {
        defer { performEffects() }
        if let transport, !isJoiningWorld {
            let name = transport.core.localPeer.name
            if transport.usesReplicatedLog {
                transport.handle(.proposed(.input(.processLeaving(process: name))))
                return true
            }
            if !isClockPaused, ownAgents.allSatisfy(world.isRunning) {
                world.processLeaving(name)
                return true
            }
        }

        world.persistLeave(of: ownAgents)
        return false
    }

    /// Makes this process's agent respond to its blocking queries before the process exits. Returns false if the
    /// process is standalone.
    func terminateInCluster() -> Bool {
        guard let transport, transport.usesReplicatedLog, !isJoiningWorld else { return false }
        world.processTerminating(transport.core.localPeer.name)
        return true
    }

    /// Makes the agents of a standalone process respond to their pending requests.
    func shutDownOwnAgents() {
        world.shutDown(ownAgents)
        performEffects()
        flushResponses()
    }
}
