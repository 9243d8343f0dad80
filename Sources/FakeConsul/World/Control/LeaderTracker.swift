// SPDX-License-Identifier: MIT

/// Follows the running leader of each datacenter through a cluster's observations.
struct LeaderTracker {
    private var leaders: [String: Int] = [:]

    init(_ cluster: Cluster) {
        for datacenter in cluster.serverAgents.map(\.identity.datacenter).unique {
            leaders[datacenter] = cluster.runningLeader(of: datacenter)?.number
        }
    }

    /// The number of a datacenter's last known leader.
    subscript(datacenter: String) -> Int? { leaders[datacenter] }

    /// Returns the change that an observation has caused, if any. Its leader is nil if the datacenter has lost it.
    mutating func update(after observation: Observation, in cluster: Cluster) -> (datacenter: String, leader: Agent?)? {
        let datacenter: String
        switch observation {
        case .process(let number, _) where number < Instance.first, .became(let number, _, _):
            datacenter = cluster.agents[number].identity.datacenter
        default:
            return nil
        }

        let leader = cluster.runningLeader(of: datacenter)
        guard leader?.number != leaders[datacenter] else { return nil }

        leaders[datacenter] = leader?.number
        return (datacenter, leader)
    }
}
