// SPDX-License-Identifier: MIT

/// Client agents of a large cluster that have the same state.
package struct AgentGroup: Hashable, JSONConvertible, JSONWritable {
    /// The agents' names: `c1 to c16, c18 to c9997`.
    package var agents: String
    package var count: Int
    package var datacenter: String
    var process: MachineCondition
    var release: ConsulRelease
    /// The HTTP address of the first of them; empty if they do not listen.
    package var http: String

    var document: JSONValue {
        .object(merging: [
            "agents": agents,
            "count": count,
            "datacenter": datacenter,
            "process": process.rawValue,
            "http": http,
            "consul_version": release.description,
        ])
    }
}

/// The common properties of client agents in the same group.
private struct GroupKey: Hashable {
    let datacenter: String
    let process: MachineCondition
    let release: ConsulRelease
    let hasFault: Bool
    let listens: Bool
}

extension Cluster {
    /// The largest number of agents that are listed one by one.
    package static let maxListedAgents = 60
    /// The largest number of client agents with the same problem that a large cluster lists one by one.
    private static let maxListedPerGroup = 10

    /// The cluster's state. In a large cluster, client agents are summarized in groups, except for the few that are
    /// affected by a fault.
    package var overview: ClusterState {
        guard agents.count > Self.maxListedAgents else { return state }

        let faulted = Set(faults.active.flatMap(\.agents))
        let clients = agents.filter { !$0.identity.isServer }
        let agentsByKey = Dictionary(grouping: clients) { agent in
            GroupKey(
                datacenter: agent.identity.datacenter,
                process: links[agent.machine],
                release: agent.identity.release,
                hasFault: faulted.contains(agent.number),
                listens: !agent.identity.httpAddress.isEmpty
            )
        }

        var listed = serverAgents
        var groups: [AgentGroup] = []
        for (key, members) in agentsByKey.sorted(by: { $0.value[0].number < $1.value[0].number }) {
            if members.count <= Self.maxListedPerGroup, key.hasFault || key.process != .running {
                listed += members
            } else {
                groups.append(
                    AgentGroup(
                        agents: Self.names(of: members),
                        count: members.count,
                        datacenter: key.datacenter,
                        process: key.process,
                        release: key.release,
                        http: members[0].identity.httpAddress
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
    func agents(named names: [String], in field: String) throws(FakeConsulError) -> [Agent] {
        try names.map { (name) throws(FakeConsulError) in
            if let agent = agents.first(where: { $0.name == name }) {
                return agent
            }
            let hint = SpellingSuggestion.hint(for: name, among: agents.map(\.name)) ?? ""
            throw FakeConsulError("\(field): unknown agent \(GoQuote.quote(name))\(hint)")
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
        let text = names.joined(separator: ", ") + (ranges.count > names.count ? " ..." : "")

        // Ranges of host names would be too wide for a table.
        return text.utf8.count > 60 && agents.count > 1 ? "\(agents[0].name) ..." : text
    }
}
