// SPDX-License-Identifier: MIT

/// The agents and links that a fault affects, after its selectors are resolved.
struct FaultTarget: Sendable {
    var agents: [Int] = []
    var links: LinkSet?
    /// The agents and instances that the fault selects together with their machines.
    var wholeMachines: [Int] = []
}

extension AgentDirectory {
    /// Returns the service and the datacenter that a `scale` fault names as `web` or `web@dc2`.
    func scaledGroup(_ text: String) throws(FakeConsulError) -> (service: String, datacenter: String) {
        let parts = text.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false).map { String($0) }
        if serviceDatacenters[parts[0]] == nil, let reason = reasonForNoFaults(parts[0]) {
            throw FakeConsulError("\(text): \(reason)")
        }

        if parts.count == 2 {
            guard datacenters.contains(parts[1]) else {
                let names = datacenters.joined(separator: ", ")
                throw FakeConsulError("unknown datacenter \(GoQuote.quote(parts[1])); the datacenters are \(names)")
            }
            return (parts[0], parts[1])
        }

        let known = serviceDatacenters[text] ?? []
        guard known.count <= 1 else {
            let names = known.map { "\(text)@\($0)" }.joined(separator: " or ")
            throw FakeConsulError("service: \(text) runs in several datacenters; name one: \(names)")
        }

        return (text, known.first ?? members.first?.datacenter ?? "")
    }

    /// Returns the machines that these agents or service instances communicate with: all agents, and for instances also
    /// their external callers.
    fileprivate func network(of numbers: [Int]) -> [Int] {
        let hasInstances = numbers.contains { !members.indices.contains($0) }
        return Array(members.indices) + (hasInstances ? [MachineID.outside.number] : [])
    }
}

extension SelectorResolver {
    /// Throws if a field that only applies to agents, or to servers, would have no effect on a part of a selector.
    /// `all` and `machine:s1` include a server, but the second part of `s1,c1` doesn't.
    fileprivate mutating func requireAgent(
        in selector: AgentSelector,
        for field: String,
        mustBeServer: Bool = false
    ) throws(FakeConsulError) {
        if case .several(let parts) = selector.role {
            for part in parts {
                try requireAgent(in: part, for: field, mustBeServer: mustBeServer)
            }
            return
        }

        let named = try agents(selector)
        let members = named.filter(directory.members.indices.contains).map { directory.members[$0] }
        guard members.contains(where: { $0.isServer || !mustBeServer }) else {
            let subject = mustBeServer ? "servers" : "agents"
            throw FakeConsulError("only works on \(subject), not on \(directory.names(of: named))", field: field)
        }
    }
}

extension Fault {
    func servers(_ selector: AgentSelector, _ resolver: inout SelectorResolver) throws(FakeConsulError) -> [Int] {
        try resolver.requireAgent(in: selector, for: kind, mustBeServer: true)
        let named = try resolver.agents(selector)
        return named.filter { resolver.directory.members[$0].isServer }
    }

    /// Returns the processes to restart, or throws if a field doesn't apply to them.
    func restartTarget(
        _ selector: AgentSelector,
        _ resolver: inout SelectorResolver
    ) throws(FakeConsulError) -> FaultTarget {
        if case .restart(_, wipingData: true, _, _, _, _) = self {
            try resolver.requireAgent(in: selector, for: "wipe_data")
        }
        if case .restart(_, _, atNewAddress: true, _, _, _) = self {
            try resolver.requireAgent(in: selector, for: "new_address")
        }
        if case .restart(_, _, _, _, _, replay: .some) = self {
            try resolver.requireAgent(in: selector, for: "replay", mustBeServer: true)
        }

        let agents = try resolver.agents(selector)
        return FaultTarget(agents: agents, wholeMachines: try resolver.agents(selector.wholeMachines))
    }

    func instances(_ selector: AgentSelector, _ resolver: inout SelectorResolver) throws(FakeConsulError) -> [Int] {
        let named = try resolver.agents(selector)
        guard let agent = named.first(where: resolver.directory.members.indices.contains) else { return named }
        throw FakeConsulError(
            "only works on service instances, and \(resolver.directory.name(of: agent)) is an agent",
            field: kind
        )
    }

    /// Returns the current instances of a service in one datacenter. A new service has none.
    ///
    /// An unknown name is probably a typo, unless the simulation has no instances yet or `creates` is true.
    func scaleTarget(
        _ text: String,
        to count: Int,
        creates: Bool,
        in directory: AgentDirectory
    ) throws(FakeConsulError) -> FaultTarget {
        let (service, datacenter) = try directory.scaledGroup(text)
        if directory.serviceDatacenters[service] == nil {
            let taken =
                AgentSelector.keywords.map(\.word) + directory.members.map(\.name) + directory.instances.map(\.name)
                + directory.applications.map(\.name)
            guard !taken.contains(service),
                service.utf8.allSatisfy({ $0.isASCIILetter || $0.isASCIIDigit || $0 == 45 }),
                !service.isEmpty
            else {
                throw FakeConsulError(
                    "service: \(GoQuote.quote(service)) is not a valid service name, or is already in use"
                )
            }

            let names = directory.serviceDatacenters.keys.sorted()
            guard count > 0, creates || names.isEmpty else {
                let hint = SpellingSuggestion.hint(for: service, among: names) ?? "."
                let advice = count > 0 ? " To add a service, use the create option" : " It has no instances to remove"
                throw FakeConsulError("service: unknown service \(GoQuote.quote(service))\(hint)\(advice)")
            }
        }

        let current = directory.instances.filter {
            $0.provides(service) && directory.members[$0.agent].datacenter == datacenter
        }
        return FaultTarget(agents: current.map(\.number))
    }

    static func target(
        ofGroups groups: [[AgentSelector]],
        _ resolver: inout SelectorResolver
    ) throws(FakeConsulError) -> FaultTarget {
        var result: [[Int]] = []
        var grouped: Set<Int> = []
        for group in groups {
            let agents = try resolver.agents(group)
            for agent in agents where !grouped.insert(agent).inserted {
                throw FakeConsulError("\(resolver.directory.name(of: agent)) is in two groups", field: "groups")
            }
            result.append(agents)
        }

        let named = grouped.sorted()
        let rest = resolver.directory.network(of: named).filter { !grouped.contains($0) }
        if !rest.isEmpty {
            result.append(rest)
        }

        guard result.count > 1 else {
            let message = "all agents are in one group, so nothing is cut"
            throw FakeConsulError("\(message); the agents are \(resolver.directory.summary)", field: "groups")
        }

        return FaultTarget(agents: named, links: .groups(result.map { $0.map(MachineID.init) }))
    }

    static func target(
        from: [AgentSelector],
        to: [AgentSelector],
        _ resolver: inout SelectorResolver
    ) throws(FakeConsulError) -> FaultTarget {
        let sources = try resolver.agents(from)
        let targets = try resolver.agents(to)
        if let agent = Set(sources).intersection(targets).min() {
            throw FakeConsulError("\(resolver.directory.name(of: agent)) is in both", field: "from and to")
        }

        return FaultTarget(
            agents: sources + targets,
            links: .oneWay(from: sources.map(MachineID.init), to: targets.map(MachineID.init))
        )
    }

    /// Returns the links between the selected agents and all others, or those of `to`, in both directions.
    func links(
        of selector: AgentSelector,
        to: AgentSelector?,
        _ resolver: inout SelectorResolver
    ) throws(FakeConsulError) -> FaultTarget {
        let selected = try resolver.agents(selector)
        let peers =
            try to.map { (to) throws(FakeConsulError) in
                try resolver.agents(to)
            } ?? resolver.directory.network(of: selected)

        let isAgent = { [count = resolver.directory.members.count] (machine: MachineID) in
            machine.number < count
        }
        func both(_ a: [MachineID], _ b: [MachineID]) -> LinkSet {
            .oneWay(from: a, to: b) + .oneWay(from: b, to: a)
        }

        let sources = selected.map(MachineID.init)
        let targets = peers.map(MachineID.init)

        // Instances don't call each other.
        let links =
            both(sources.filter(isAgent), targets)
            + both(
                sources.filter { !isAgent($0) },
                targets.filter(isAgent)
            )

        guard !LinkSet.ends(of: [links], atMost: 1).isEmpty else {
            throw FakeConsulError(
                "there is no link from \(resolver.directory.names(of: selected)) to another agent",
                field: kind
            )
        }

        return FaultTarget(agents: selected, links: links)
    }

    /// Returns the servers that should lead, one per datacenter; empty if any server will do.
    static func successors(
        _ selector: AgentSelector?,
        _ resolver: inout SelectorResolver
    ) throws(FakeConsulError) -> [Int] {
        guard let selector else {
            guard resolver.directory.members.contains(where: \.isLeader) else { throw resolver.directory.noLeaderError }
            return []
        }

        let named = try candidates(selector, &resolver)
        for agent in named {
            let member = resolver.directory.members[agent]
            guard !member.isLeader else { throw FakeConsulError("\(member.name) is already the leader", field: "to") }
            let others = resolver.directory.members.filter { $0.datacenter == member.datacenter }
            guard others.contains(where: \.isLeader) else { throw resolver.directory.noLeaderError }
        }

        return named
    }

    /// Returns the selected candidates for leadership, at most one per datacenter, regardless of the current leader.
    static func candidates(
        _ selector: AgentSelector,
        _ resolver: inout SelectorResolver
    ) throws(FakeConsulError) -> [Int] {
        let named = try resolver.agents(selector)
        for agent in named {
            let member = resolver.directory.members[agent]
            guard member.isServer else { throw FakeConsulError("\(member.name) is not a server", field: "to") }
            if named.contains(where: { $0 != agent && resolver.directory.members[$0].datacenter == member.datacenter })
            {
                throw FakeConsulError("must name one server, not \(resolver.directory.names(of: named))", field: "to")
            }
        }

        return named
    }
}
