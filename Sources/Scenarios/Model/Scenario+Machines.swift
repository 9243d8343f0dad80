// SPDX-License-Identifier: MIT

import FakeConsul

/// The machines on which replicas and simulated instances run.
extension Scenario {
    /// The number of client agents, including those that the replicas and the instances need.
    var clientCount: Int {
        max(clients, declaresPrograms ? replicaNames.count : 0, ownMachinesOfInstances.values.joined().max() ?? 0)
    }

    /// The number of client agents that the file gives its first datacenter.
    var declaredClients: Int { Self.sizes(in: datacenters).first?.clients ?? clients }

    /// The value of `datacenters`, with the client agents that the instances need.
    var allDatacenters: String { datacenters(withAtLeast: ownMachinesOfInstances.values.joined().max() ?? 0) }

    /// Returns the value of `datacenters`, with enough client agents in the first one.
    func datacenters(withAtLeast clients: Int) -> String {
        guard let first = Self.sizes(in: datacenters).first, first.clients < clients else { return datacenters }
        return "\(first.name)=\(first.servers)+\(clients)" + datacenters.drop { $0 != "," }
    }

    /// The instances in `configuration`, by service. Unlike those of `instances` blocks, they bring no machines.
    package var configuredInstances: [(name: String, value: JSONValue)] {
        guard !configuration.isEmpty, let simulation = parsedConfiguration["simulation"] else { return [] }

        var groups = simulation["instances"] ?? .object([])
        for text in simulation.text("instance_counts").split(separator: ",") {
            // The cluster's start reports an invalid entry.
            guard let entry = try? AgentConfiguration.Simulation.instanceCount(text) else { continue }

            groups = groups.changing([entry.name, "count"]) { _ in .number(entry.count) }
            if let port = entry.port {
                groups = groups.changing([entry.name, "port"]) { _ in .number(port) }
            }
        }
        return groups.members
    }

    package var configuredInstanceCount: Int {
        configuredInstances.reduce(0) { $0 + Int(UInt16($1.value.text("count")) ?? 1) }
    }

    /// Makes sure that each datacenter has this many client agents besides those of the replicas.
    ///
    /// It doesn't change a copy, or a cluster whose replicas use servers, because those would move to the new agents.
    package mutating func reserveMachines(_ count: Int, besideReplicas replicas: Int) {
        guard copyOf.isEmpty, declaredClients >= replicas else { return }
        guard !datacenters.isEmpty else {
            clients = max(clients, replicas + count)
            return
        }

        let sizes = Self.sizes(in: datacenters).enumerated().map { index, size -> String in
            let needed = index == 0 ? replicas + count : count
            return "\(size.name)=\(size.servers)+\(max(size.clients, needed))"
        }
        datacenters = sizes.joined(separator: ",")
    }

    /// Returns true if the instances of a block run in the first datacenter.
    func isInFirstDatacenter(_ block: JSONValue, named name: String) -> Bool {
        guard let first = Self.sizes(in: datacenters).first else { return true }
        return ["", first.name].contains(name.cut(at: "@")?.1 ?? block.text("datacenter"))
    }

    /// Returns the agent of each replica. As long as there are enough, only those with `agent` share one.
    func placeReplicas(on testbed: Testbed) -> [Int] {
        let chosen: [Int?] = programs.flatMap { program -> [Int?] in
            let agents = program.agents.map(testbed.agents(for:)) ?? []
            return (0..<program.replicas).map { agents.isEmpty ? nil : agents[$0 % agents.count] }
        }
        let ofInstances = Set(declaresPrograms ? ownMachinesOfInstances.values.joined().map { "c\($0)" } : [])
        let all = testbed.agents(for: nil).filter { !ofInstances.contains(testbed.agents[$0].name) }
        let candidates = all.filter { !chosen.contains($0) } + all.filter { chosen.contains($0) }
        return chosen.indices.map { chosen[$0] ?? candidates[chosen[..<$0].count { $0 == nil } % candidates.count] }
    }

    /// The services whose `instances` block names their agents.
    var servicesWithChosenAgents: [String] { instanceGroups.filter { $0.value["agent"] != nil }.map(\.name) }

    /// For each other `instances` block of the first datacenter, the numbers of its client agents, such as 3 for `c3`.
    /// They follow those of the replicas.
    ///
    /// It is empty if the file decides which agents exist. The instances are then spread over those.
    var ownMachinesOfInstances: [String: [Int]] {
        guard instances != .null, copyOf.isEmpty, declaresPrograms || declaredClients == 0 else {
            return [:]
        }

        let groups = instanceGroups
        let choices = groups.map { $0.value.text("agent") } + programs.map { $0.json.text("agent") }
        let taken = Set(choices.flatMap { $0.split { ", ".contains($0) } }.map(String.init))
        // Replicas that don't fit into the first datacenter run in the others.
        let room = datacenters.isEmpty || declaredClients == 0 ? Int.max : declaredClients
        var free = (1...Self.clientRange.upperBound).lazy.filter { !taken.contains("c\($0)") }
            .dropFirst(min(declaredReplicaNames.count, room)).makeIterator()

        var machines: [String: [Int]] = [:]
        for (name, block) in groups where block["agent"] == nil && isInFirstDatacenter(block, named: name) {
            for _ in 0..<largestCount(of: name, in: block) {
                guard let number = free.next() else { return [:] }
                machines[name, default: []].append(number)
            }
        }
        return machines
    }

    private func largestCount(of service: String, in block: JSONValue) -> Int {
        actions.reduce(max(1, Int(block.text("count")) ?? 1)) { largest, part in
            if case .fault(.scale(service, let count, _)) = part.action { max(largest, count) } else { largest }
        }
    }
}
