// SPDX-License-Identifier: MIT

/// Tells a scenario when its conditions are worth evaluating again.
package final class ChangeObserver {
    package enum WatchedData {
        case none, catalog, all
    }

    /// Called after all events and timers of one instant, if they may have changed the cluster.
    package var onChange: () -> Void = {}
    /// Called when one of an agent's watches calls its handler, or fails.
    package var onWatchEvent: (_ agent: Int, _ text: String) -> Void = { _, _ in }
    /// The data changes that trigger `onChange`. Changes of processes, faults and leaders always do.
    package var watchedData = WatchedData.all
    /// True if requests and their responses trigger `onChange`.
    package var watchesRequests = false

    private let driver: any WorldDriver
    private var isChangePending = false
    /// The index of the newest change of each datacenter's catalog.
    private var catalogIndexes: [String: UInt64] = [:]
    /// The agents whose process has changed since `takeChangedAgents`.
    private var changedProcesses: Set<Int> = []

    private var cluster: Cluster { driver.world.cluster }

    package init(_ testbed: Testbed) {
        driver = testbed.driver
        observeCluster()
    }

    private func observeCluster() {
        cluster.addObserver { [weak self] _, observation in
            switch observation {
            case .process(let agent, _):
                self?.changedProcesses.insert(agent)
                self?.changed()
            case .became, .followed, .restored, .fault:
                self?.changed()
            case .applied(let agent, let index, _):
                self?.applied(index, at: agent)
            case .receivedRequest, .responded:
                if self?.watchesRequests == true {
                    self?.changed()
                }
            case .watch(let agent, let event):
                self?.onWatchEvent(agent, event)
            case .saw, .sawDatacenter:
                break
            }
        }
    }

    /// Returns the agents whose phase may have changed since the last call, in order.
    package func takeChangedAgents() -> [Int] {
        defer { changedProcesses = [] }
        return changedProcesses.union(cluster.serverAgents.map(\.number)).filter(cluster.agents.indices.contains)
            .sorted()
    }

    /// Calls `onChange` once everything that is due now has happened.
    package func changed() {
        guard !isChangePending else { return }

        isChangePending = true
        notifyLast()
    }

    /// Lets all other work of this instant go first. The order of a run then doesn't depend on what it observes.
    private func notifyLast() {
        driver.after(.zero) { [weak self] in
            guard let self else { return }
            if let embedded = driver as? EmbeddedWorld, embedded.nextEvent == embedded.now {
                return notifyLast()
            }

            isChangePending = false
            onChange()
        }
    }

    private func applied(_ index: LogIndex, at number: Int) {
        let agent = cluster.agents[number]
        guard let server = agent.server else { return }

        if watchedData == .all || server.isLeader && mayDecideLeadership(index, of: server) {
            changed()
        } else if watchedData == .catalog {
            let datacenter = agent.identity.datacenter
            let newest = cluster.newestStore(of: datacenter)?.catalog.indexes.newest ?? 0
            if catalogIndexes.updateValue(newest, forKey: datacenter) != newest {
                changed()
            }
        }
    }

    /// `ClusterInspector.leader(of:)` depends on the end of the leader's replay, and on the size of its quorum.
    private func mayDecideLeadership(_ index: LogIndex, of server: Server) -> Bool {
        if case .configuration? = server.raft.log[index]?.kind { true } else { server.isReplaying }
    }
}
