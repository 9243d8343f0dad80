// SPDX-License-Identifier: MIT

import FakeConsul

/// Replaces the host's world when this process joins other processes, resynchronizes with them or is reset.
extension ReplicationTransport {
    /// Replaces the current world with an empty one. Pending client requests get their responses from the new world.
    func enterWorld(seed: UInt64, at time: Instant, indexBeforeReset: UInt64 = 0) {
        if mode == .replaying {
            // Reset the clients' connections, because the peers may already have executed their requests.
            for agent in host.plan.agents.indices {
                host.refuseConnections(to: agent, because: .process)
            }
        }

        for agent in host.plan.agents.indices {
            host.refuseConnections(to: agent, because: .joiningWorld)
        }

        host.cancelPendingWork(keepingClients: true)
        if !host.ownAgents.isEmpty {
            previousAgents = Array(host.ownAgents)
        }

        let recording = host.plan.recording
        host.replaceWorld(
            with: World(sharedWithSeed: seed, recording: recording, now: time, indexBeforeReset: indexBeforeReset)
        )
        firstAgent = .max
        deferredProbes = [:]
        host.clock.replace(with: VirtualClock(realTime: host.loop.clock.now, virtualTime: max(time, host.now)))
    }

    /// Serves this process's agents in the shared world.
    func serveOwnAgents() {
        firstAgent = host.world.processes[core.localPeer.name]?.first ?? 0
        host.world.replicate = { [weak self] in self?.handle(.proposed(.input($0))) }

        if mode == .replaying {
            return
        }

        host.listeners.reopenAll()
        // A client agent may have kept running in this world while its process was disconnected.
        startDeferredProbes()
        host.resubmitPendingRequests()
        storeData()
    }

    /// Restarts the shared world with the agents of the same processes and without any data.
    func resetSharedWorld(_ processes: [PeerHello], seed: UInt64, at time: Instant) {
        let clock = host.clock.virtual

        // The agents of exited processes crash again as soon as their peers notice that they are missing.
        let all = processes.map { process in
            (process, host.world.agents(of: process.name).map(AgentRecord.init(withoutDataOf:)))
        }

        host.cancelPendingWork()
        host.wipeStorage()
        enterWorld(seed: seed, at: time, indexBeforeReset: host.world.lastIndex)

        for (process, agents) in all {
            try? host.world.apply(.input(.processJoined(process: process, agents)), at: time)
        }

        host.world.electLeaders()
        // `enterWorld` starts a new clock. Restore the old one, which may be paused.
        host.clock.replace(with: clock)
        host.clock.skip(by: host.world.now - host.now)
        serveOwnAgents()
    }

    /// Overwrites the data directories with the state of this process's agents in the shared world. While the process
    /// was disconnected, its peers may have continued as if its agents were still storing entries.
    private func storeData() {
        for (number, agent) in host.ownAgents.enumerated() {
            do throws(IOError) {
                for (name, file) in agent.disk[.serf].pairs {
                    try host.directory(of: number)?.perform(.write(.serf, id: name, file))
                }

                if !agent.identity.isServer {
                    continue
                }

                let data = AgentData(agent)
                try host.directory(of: number)?.replace(snapshot: data.snapshot, records: data.log)
            } catch {
                host.fail(error)
            }
        }
    }

    /// Continues standalone, with a partition around this process's agents.
    func runStandalone() {
        host.world.replicate = nil
        let names = host.ownAgents.map { AgentSelector(stringLiteral: $0.name) }
        _ = try? host.perform(.inject(Injection(.partition([names]))))
        host.world.stepDownLeaders(of: host.ownAgents)
        host.writeLog(.warn, "Lost contact with a majority of processes")
    }

    /// Resumes real I/O (listeners, health probes, HTTP fetches and storage) after this process has rejoined its peers.
    func resumeExternalWork() {
        host.listeners.reopenAll()
        startDeferredProbes()
        for fetch in host.world.pendingFetches {
            host.perform(fetch)
        }
        storeData()
    }

    /// Starts the probes of this process's agents that have no result yet.
    private func startDeferredProbes() {
        for effect in deferredProbes.values where host.world.agent(running: effect) != nil {
            host.perform(effect)
        }
        deferredProbes = [:]
    }
}
