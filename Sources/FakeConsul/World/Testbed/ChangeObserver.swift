// SPDX-License-Identifier: MIT

/// Tells a scenario when its conditions are worth evaluating again.
package final class ChangeObserver {
    package enum WatchedData {
        case none, catalog, all
    }

    /// Called once after all events of one moment, if they may have changed the cluster.
    package var onChange: () -> Void = {}
    /// Called when one of an agent's watches calls its handler, or fails.
    package var onWatchEvent: (_ agent: Int, _ text: String) -> Void = { _, _ in }
    /// Called when a session, a check, a service or a token runs out of time.
    package var onExpiry: (Expiry) -> Void = { _ in }
    /// The data changes that trigger `onChange`. Changes of processes and leaders always do.
    package var watchedData = WatchedData.all
    /// True if completed requests trigger `onChange`.
    package var watchesRequests = false

    private let driver: any WorldDriver
    private var isChangePending = false
    /// The index of the newest change of the catalog that each server has applied.
    private var catalogIndexes: [MachineID: UInt64] = [:]
    /// The agents whose process has changed since `takeChangedAgents`.
    private var changedProcesses: Set<Int> = []

    private var cluster: Cluster { driver.world.cluster }

    package init(_ testbed: Testbed) {
        driver = testbed.driver
        observeCluster()
    }

    private func observeCluster() {
        cluster.onExpiry = { [weak self] in self?.onExpiry($0) }
        cluster.addObserver { [weak self] _, observation in
            switch observation {
            case .process(let agent, _):
                self?.changedProcesses.insert(agent)
                self?.changed()
            case .became, .followed, .restored:
                self?.changed()
            case .applied(let agent, _, _):
                self?.applied(at: agent)
            case .responded:
                if self?.watchesRequests == true {
                    self?.changed()
                }
            case .watch(let agent, let event):
                self?.onWatchEvent(agent, event)
            case .saw, .sawDatacenter, .receivedRequest, .fault:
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
        driver.after(.zero) { [weak self] in
            self?.isChangePending = false
            self?.onChange()
        }
    }

    private func applied(at agent: Int) {
        switch watchedData {
        case .none:
            return
        case .all:
            changed()
        case .catalog:
            let index = cluster.agents[agent].server?.store.catalog.indexes.newest
            if catalogIndexes.updateValue(index ?? 0, forKey: MachineID(agent)) != index {
                changed()
            }
        }
    }
}
