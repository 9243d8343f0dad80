// SPDX-License-Identifier: MIT

extension Cluster {
    /// Returns the running server that claims leadership of a datacenter in the highest term.
    func runningLeader(of datacenter: String) -> Agent? {
        serverAgents
            .filter { $0.isLeader && $0.identity.datacenter == datacenter && links[$0.machine] == .running }
            .max { ($0.server?.raft.term ?? 0) < ($1.server?.raft.term ?? 0) }
    }
}
