// SPDX-License-Identifier: MIT

extension Array {
    /// Returns the position of the agent for clients that name none. That is the first datacenter's first client agent,
    /// because it survives the loss of any server, or else the first server.
    func defaultAgent(_ describe: (Element) -> (datacenter: String, isServer: Bool)) -> Int {
        let home = first.map(describe)?.datacenter
        return firstIndex { describe($0).datacenter == home && !describe($0).isServer } ?? 0
    }
}

extension Cluster {
    var defaultAgent: Int { agents.defaultAgent { ($0.identity.datacenter, $0.identity.isServer) } }
}
