// SPDX-License-Identifier: MIT

/// Client agents of a large cluster that have the same state.
struct AgentGroup: Hashable, JSONConvertible, JSONWritable {
    /// The agents' names: `c1 to c16, c18 to c9997`.
    var agents: String
    var count: Int
    var datacenter: String
    var process: MachineCondition
    /// The HTTP address of the first of them; empty if they do not listen.
    var http: String

    var document: JSONValue {
        .object(merging: [
            "agents": agents,
            "count": count,
            "datacenter": datacenter,
            "process": process.rawValue,
            "http": http,
        ])
    }
}

/// The common properties of client agents in the same group.
private struct Look: Hashable {
    let datacenter: String
    let process: MachineCondition
    let isHit, listens: Bool
}

extension Cluster {
    /// The largest number of agents that are listed one by one.
    static let mostListed = 60
    /// The largest number of client agents with the same problem that a large cluster lists one by one.
    private static let mostAlike = 10

    /// The cluster's state. In a large cluster, client agents are summarized in groups, except for the few that are
    /// affected by a fault.
    var overview: ClusterState {
        guard agents.count > Self.mostListed else { return state }

        let hit = Set(faults.active.flatMap(\.agents))
        let clients = agents.filter { !$0.identity.isServer }
        let looks = Dictionary(grouping: clients) { agent in
            Look(
                datacenter: agent.identity.datacenter,
                process: links[agent.machine],
                isHit: hit.contains(agent.number),
                listens: !agent.identity.httpAddress.isEmpty
            )
        }

        var listed = serverAgents
        var groups: [AgentGroup] = []
        for (look, alike) in looks.sorted(by: { $0.value[0].number < $1.value[0].number }) {
            if alike.count <= Self.mostAlike, look.isHit || look.process != .running {
                listed += alike
            } else {
                groups.append(
                    AgentGroup(
                        agents: Self.names(of: alike),
                        count: alike.count,
                        datacenter: look.datacenter,
                        process: look.process,
                        http: alike[0].identity.httpAddress
                    )
                )
            }
        }

        var state = state(of: listed.sorted { $0.number < $1.number })
        state.groups = groups
        return state
    }

    /// Returns the agents with these names.
    ///
    /// - Parameter field: the parameter that has the names, for the error about an unknown one.
    func agents(named names: [String], in field: String) throws(FaultRefusal) -> [Agent] {
        try names.map { (name) throws(FaultRefusal) in
            if let agent = agents.first(where: { $0.name == name }) {
                return agent
            }
            let near = NearestWord.hint(for: name, among: agents.map(\.name)) ?? ""
            throw FaultRefusal("\(field): there is no agent \(GoQuote.quote(name))\(near)")
        }
    }

    /// Returns the agents' names, abbreviated as ranges.
    private static func names(of agents: [Agent]) -> String {
        var ranges: [(first: Agent, last: Agent)] = []
        for agent in agents {
            if let last = ranges.last?.last, last.number + 1 == agent.number {
                ranges[ranges.count - 1].last = agent
            } else {
                ranges.append((agent, agent))
            }
        }

        let names = ranges.prefix(3).map { $0 === $1 ? $0.name : "\($0.name) to \($1.name)" }
        return names.joined(separator: ", ") + (ranges.count > names.count ? " ..." : "")
    }
}
