// SPDX-License-Identifier: MIT

/// The agents and links that a fault affects, after its selectors are resolved.
struct FaultTarget: Sendable {
    var agents: [Int] = []
    var links: LinkSet?
}

extension Roster {
    /// Returns the machines that these agents or service instances communicate with: all agents, and for instances also
    /// their external callers.
    fileprivate func network(of numbers: [Int]) -> [Int] {
        let hasPrograms = numbers.contains { !members.indices.contains($0) }
        return Array(members.indices) + (hasPrograms ? [MachineID.outside.number] : [])
    }
}

extension Fault {
    func servers(_ selector: Selector, _ aim: inout Aim) throws(FaultRefusal) -> [Int] {
        let named = try aim.agents(selector)
        let servers = named.filter { aim.roster.members[$0].isServer }
        guard servers.isEmpty else { return servers }
        throw FaultRefusal("\(kind): only works on servers, not on \(aim.roster.names(of: named))")
    }

    func instances(_ selector: Selector, _ aim: inout Aim) throws(FaultRefusal) -> [Int] {
        let named = try aim.agents(selector)
        guard let agent = named.first(where: aim.roster.members.indices.contains) else { return named }
        throw FaultRefusal(
            "\(kind): only works on instances of services, and \(aim.roster.name(of: agent)) is an agent"
        )
    }

    /// Returns the current instances of a service. A new service has none.
    func scaled(_ service: String, _ aim: inout Aim) throws(FaultRefusal) -> FaultTarget {
        let roster = aim.roster
        let names = Set(roster.programs.map(\.service)).sorted()
        if !names.contains(service) {
            if let near = NearestWord.hint(for: service, among: names) {
                throw FaultRefusal("service: there is no \(GoQuote.quote(service))\(near)")
            }

            let taken = Selector.words.map(\.word) + roster.members.map(\.name) + roster.programs.map(\.name)
            guard !taken.contains(service),
                service.utf8.allSatisfy({ $0.isASCIILetter || $0.isASCIIDigit || $0 == 45 }),
                !service.isEmpty
            else {
                throw FaultRefusal("service: \(GoQuote.quote(service)) cannot be the name of a service here")
            }
        }

        return FaultTarget(agents: roster.programs.filter { $0.service == service }.map(\.number))
    }

    static func target(
        ofGroups groups: [[Selector]],
        _ aim: inout Aim
    ) throws(FaultRefusal) -> FaultTarget {
        var found: [[Int]] = []
        for group in groups {
            let agents = try aim.agents(group)
            for agent in agents where found.contains(where: { $0.contains(agent) }) {
                throw FaultRefusal("groups: \(aim.roster.name(of: agent)) is in two groups")
            }
            found.append(agents)
        }

        let named = found.flatMap { $0 }.sorted()
        let rest = aim.roster.network(of: named).filter { !named.contains($0) }
        if !rest.isEmpty {
            found.append(rest)
        }

        guard found.count > 1 else {
            let words = "groups: all agents are in one group, so nothing is cut"
            throw FaultRefusal("\(words); the agents are \(aim.roster.text)")
        }

        return FaultTarget(agents: named, links: .groups(found.map { $0.map(MachineID.init) }))
    }

    static func target(
        from: [Selector],
        to: [Selector],
        _ aim: inout Aim
    ) throws(FaultRefusal) -> FaultTarget {
        let sources = try aim.agents(from)
        let targets = try aim.agents(to)
        for agent in sources where targets.contains(agent) {
            throw FaultRefusal("from and to: \(aim.roster.name(of: agent)) is in both")
        }

        return FaultTarget(
            agents: sources + targets,
            links: .oneWay(from: sources.map(MachineID.init), to: targets.map(MachineID.init))
        )
    }

    /// Returns the links between the selected agents and all others, or those of `to`, in both directions.
    func links(
        of selector: Selector,
        to: Selector?,
        _ aim: inout Aim
    ) throws(FaultRefusal) -> FaultTarget {
        let near = try aim.agents(selector)
        let far =
            try to.map { (to) throws(FaultRefusal) in
                try aim.agents(to)
            } ?? aim.roster.network(of: near)

        let isAgent = { [count = aim.roster.members.count] (machine: MachineID) in
            machine.number < count
        }
        func both(_ a: [MachineID], _ b: [MachineID]) -> LinkSet {
            .oneWay(from: a, to: b) + .oneWay(from: b, to: a)
        }

        let sources = near.map(MachineID.init)
        let targets = far.map(MachineID.init)

        // Instances don't call each other.
        let links =
            both(sources.filter(isAgent), targets)
            + both(
                sources.filter { !isAgent($0) },
                targets.filter(isAgent)
            )

        guard !LinkSet.ends(of: [links], atMost: 1).isEmpty else {
            throw FaultRefusal("\(kind): there is no link from \(aim.roster.names(of: near)) to another agent")
        }

        return FaultTarget(agents: near, links: links)
    }

    /// Returns the servers that should lead, one per datacenter; empty if any server will do.
    static func successors(_ selector: Selector?, _ aim: inout Aim) throws(FaultRefusal) -> [Int] {
        guard let selector else {
            guard aim.roster.members.contains(where: \.isLeader) else { throw aim.roster.noLeader }
            return []
        }

        let named = try candidates(selector, &aim)
        for agent in named {
            let member = aim.roster.members[agent]
            guard !member.isLeader else { throw FaultRefusal("to: \(member.name) is already the leader") }
            let others = aim.roster.members.filter { $0.datacenter == member.datacenter }
            guard others.contains(where: \.isLeader) else { throw aim.roster.noLeader }
        }

        return named
    }

    /// Returns the selected candidates for leadership, at most one per datacenter, regardless of the current leader.
    static func candidates(_ selector: Selector, _ aim: inout Aim) throws(FaultRefusal) -> [Int] {
        let named = try aim.agents(selector)
        for agent in named {
            let member = aim.roster.members[agent]
            guard member.isServer else { throw FaultRefusal("to: \(member.name) is not a server") }
            if named.contains(where: { $0 != agent && aim.roster.members[$0].datacenter == member.datacenter }) {
                throw FaultRefusal("to: must name one server, not \(aim.roster.names(of: named))")
            }
        }

        return named
    }
}
