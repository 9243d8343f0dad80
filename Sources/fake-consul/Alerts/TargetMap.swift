// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Decides which simulated agent each address in a Prometheus configuration stands for.
struct TargetMap {
    enum Destination {
        case agent(Int)
        /// A consul_exporter that queries this agent.
        case exporter(Int)
        /// Nothing serves Consul's metrics there, so every scrape fails.
        case unreachable
        /// The simulation can't tell, for this reason.
        case unknown(String)
    }

    /// Consul's ports for RPC, gossip, gRPC and DNS, and that of node_exporter.
    private static let otherPorts = ["8300", "8301", "8302", "8502", "8503", "8600", "9100"]

    private let scraping: Scraping
    private let testbed: Testbed
    private var nodes: [(name: String, address: String?, agent: Int)] = []
    private var assigned: [String: Int] = [:]
    /// The addresses that could as well be servers as client agents.
    private var ambiguous: Set<String> = []

    init(_ scraping: Scraping, on testbed: Testbed) throws(FakeConsulError) {
        self.scraping = scraping
        self.testbed = testbed

        // The nodes of a copy have loopback addresses, but the configuration has their real ones.
        let originals = testbed.state.copy?.topology.list("Nodes") ?? []
        let addresses = Dictionary(originals.map { ($0.text("Node"), $0.text("Address")) }) { first, _ in first }
        nodes = testbed.state.nodeNames.enumerated().map { agent, name in (name, addresses[name], agent) }

        for (address, name) in scraping.namedAgents {
            let node = testbed.nodeName(aliased: name) ?? name
            let agent =
                testbed.agents.firstIndex { [$0.name, "\($0.name).\($0.datacenter)"].contains(name) }
                ?? nodes.first { $0.name == node }?.agent
            guard let agent else {
                let names = testbed.agents.prefix(20).map(\.name).joined(separator: ", ")
                throw FakeConsulError("-target: \(name) is not servers, clients, exporter, none or an agent: \(names)")
            }
            assigned[address] = agent
        }

        let targets = scraping.agentAddresses
        for target in targets where assigned[target.address] == nil && !target.isStated {
            let agent = node(at: TargetAddress(target.address), in: target.datacenter)
            assigned[target.address] = agent
        }

        let guessed = targets.filter { $0.role == nil && assigned[$0.address] == nil }
        for target in targets where assigned[target.address] == nil {
            let taken = Set(assigned.values)
            let candidates = agents(target.role.map { [$0] } ?? [.servers, .clients], in: target.datacenter)
            assigned[target.address] = candidates.first { !taken.contains($0) }
        }

        let groups = Dictionary(grouping: guessed) { "\($0.rank) \($0.datacenter ?? "")" }.values
        for group in groups where Set(group.map(\.job)).count > 1 {
            if Set(group.map { assigned[$0.address].map { testbed.agents[$0].isServer } == true }).count > 1 {
                ambiguous.formUnion(group.map(\.address))
            }
        }
    }

    /// - Parameter datacenter: nil for the first one. Most datacenters have a Prometheus of their own.
    func agents(_ roles: [Scraping.Role], in datacenter: String? = nil) -> [Int] {
        let all = testbed.agents
        let datacenter = datacenter ?? all[0].datacenter
        return roles.flatMap { role in
            all.indices.filter { all[$0].datacenter == datacenter && all[$0].isServer == (role == .servers) }
        }
    }

    /// Returns the agent that a discovery or an exporter queries: the one on its host, or else a client agent.
    ///
    /// - Parameter number: distributes several exporters across the agents.
    func agent(near address: String, of job: String = "", number: Int = 0, in datacenter: String? = nil) -> Int {
        let parts = TargetAddress(address)
        let stated = Scraping.Role(rawValue: scraping.corrections[address] ?? scraping.corrections[job] ?? "")
        let neighbors = assigned.filter { TargetAddress($0.key).host == parts.host }.values
        let onHost = node(at: parts, in: datacenter) ?? (neighbors.count == 1 ? neighbors.first : nil)
        if stated == nil, let agent = assigned[address] ?? assigned[job] ?? onHost {
            return agent
        }

        let isServer = (stated ?? Scraping.Role(suggestedBy: parts.host)) == .servers
        let clients = isServer ? [] : agents([.clients], in: datacenter)
        let candidates = clients.isEmpty ? agents([.servers], in: datacenter) : clients
        return candidates.isEmpty ? 0 : candidates[number % candidates.count]
    }

    /// - Parameter origin: the labels with which the target was discovered; nil for a static target.
    func destination(of target: Scraping.Target, in job: Scraping.Job, origin: LabelSet?) -> Destination {
        let address = TargetAddress(target.address)
        let datacenter = origin == nil ? scraping.datacenter(of: target) : nil
        let hosts = (origin ?? [:]).filter { $0.key.hasPrefix("__meta_") && $0.key.contains("_address") }.values
        let source = nodes.first {
            $0.name == origin?["__meta_consul_node"]
                && testbed.agents[$0.agent].datacenter == origin?["__meta_consul_dc"]
        }
        let discovered = hosts.contains(address.host) ? source?.agent : node(at: address, in: datacenter)
        let isStated = scraping.corrections[target.address] != nil || scraping.corrections[job.name] != nil
        let advice = "add -target \(target.address)=AGENT"
        if Self.otherPorts.contains(address.port), !scraping.ports.values.contains(address.port) {
            return .unreachable
        }

        if let datacenter, !testbed.datacenters.contains(datacenter), assigned[target.address] == nil {
            let names = testbed.datacenters.joined(separator: ", ")
            return .unknown(
                "\(target.address) is in \(datacenter), but the datacenters are \(names); add it, or \(advice)"
            )
        }

        if job.isExporter {
            guard isStated || ["/metrics", Scraping.exporterPath].contains(target.path) else {
                return .unknown("consul_exporter does not serve \(target.path) by default; if yours does, \(advice)")
            }
            let number = job.staticTargets.firstIndex(of: target) ?? 0
            let local = origin == nil || isStated ? nil : discovered
            return .exporter(local ?? agent(near: target.address, of: job.name, number: number, in: datacenter))
        }

        guard isStated || target.path.hasSuffix(Scraping.agentPath) else {
            return .unknown("\(target.address)\(target.path) is not simulated; add -target \(target.address)=none")
        }
        if !isStated, address.port != scraping.ports[target.scheme] {
            let isAPIPort = scraping.ports.values.contains(address.port)
            if !isAPIPort, address.port == origin?["__meta_consul_service_port"] {
                return .unreachable
            }
            // Static targets often have a port that a container or a proxy maps.
            if isAPIPort || origin != nil || address.port.isEmpty {
                let problem = "\(target.address) is not the agents' \(target.scheme) port"
                return .unknown("\(problem); set ports with -hcl, or \(advice)")
            }
        }
        if !isStated, address.host.contains(".service.") {
            return .unknown("\(address.host) resolves to any healthy agent; if it is always the same, \(advice)")
        }
        if ambiguous.contains(target.address) {
            return .unknown("the role of its targets is unclear; add -target \(job.name)=servers or =clients")
        }

        let agent = origin == nil || isStated ? assigned[target.address] : nil
        return (agent ?? discovered).map { .agent($0) }
            ?? .unknown("the cluster has no agent for \(target.address); change its size, or \(advice)")
    }

    /// Describes a destination for a report.
    func describe(_ destination: Destination) -> String {
        switch destination {
        case .agent(let agent):
            "\(testbed.agents[agent].isServer ? "server" : "client agent") \(testbed.agents[agent].name)"
        case .exporter(let agent): "consul_exporter for " + describe(.agent(agent))
        case .unreachable: "not an agent's API, so always down"
        case .unknown: "unknown"
        }
    }

    private func node(at address: TargetAddress, in datacenter: String?) -> Int? {
        let candidates = nodes.filter { datacenter == nil || testbed.agents[$0.agent].datacenter == datacenter }
        return address.isLocal ? nil : candidates.first { address.names($0.name) || $0.address == address.host }?.agent
    }
}

extension Scraping.Target {
    fileprivate var datacenterLabel: String? { labels["datacenter"] ?? labels["dc"] }
}

extension Scraping.Role {
    /// Returns the role that a host name, a label or a job name mentions.
    init?(suggestedBy text: String) {
        let words = text.lowercased().split { !$0.isLetter }.map(String.init)
        if words.contains(where: { $0.contains("client") || $0.hasPrefix("worker") }) {
            self = .clients
        } else if words.contains(where: { $0.hasPrefix("server") || $0.hasPrefix("consulserver") }) {
            self = .servers
        } else {
            return nil
        }
    }
}

extension Scraping {
    /// A static target that is an agent.
    struct AgentAddress {
        let address: String
        let job: String
        let role: Role?
        /// Nil unless the targets are in several.
        let datacenter: String?
        /// True if the role comes from the user.
        let isStated: Bool
        /// Addresses with a lower rank get their agents first, and so are more likely to be servers.
        let rank: Int
    }

    /// The datacenters that the labels of the static targets name; empty unless there are several.
    var datacenters: [String] {
        let names = jobs.flatMap(\.staticTargets).compactMap(\.datacenterLabel).unique
        return names.count > 1 ? names : []
    }

    func datacenter(of target: Target) -> String? {
        datacenters.isEmpty ? nil : target.datacenterLabel
    }

    /// The corrections that name an agent.
    var namedAgents: [(key: String, value: String)] {
        let keywords = ["servers", "clients", "exporter", "none"]
        return corrections.sorted { $0.key < $1.key }.filter { !keywords.contains($0.value) }
    }

    /// Each address once, by rank. The order of the jobs has no effect.
    var agentAddresses: [AgentAddress] {
        var all: [AgentAddress] = []
        for job in jobs.sorted(by: { $0.name < $1.name }) where !job.isExporter {
            for target in job.staticTargets {
                let stated = Role(rawValue: corrections[target.address] ?? corrections[job.name] ?? "")
                let roleLabels = target.labels.filter { !["job", "instance"].contains($0.key) }.values.sorted()
                let hints = (roleLabels + [target.address, job.name]).compactMap { Role(suggestedBy: $0) }
                // Machines with client agents have names such as web-server-1, so a mention of clients counts more.
                let role = stated ?? (hints.contains(.clients) ? .clients : hints.first)
                let signs = [
                    stated != nil,
                    role != nil,
                    target.address.prefix { $0 != "." }.contains("consul"),
                    [3, 5, 7].contains(job.staticTargets.count),
                ]
                let rank = signs.reduce(0) { $0 * 2 + ($1 ? 0 : 1) }
                all.append(
                    AgentAddress(
                        address: target.address,
                        job: job.name,
                        role: role,
                        datacenter: datacenter(of: target),
                        isStated: stated != nil,
                        rank: rank
                    )
                )
            }
        }

        var seen: Set<String> = []
        return all.sorted { $0.rank < $1.rank }.filter { seen.insert($0.address).inserted }
    }

    /// Returns the scenario with an agent for each static target, unless it describes its datacenters itself.
    ///
    /// - Parameter servers: the number of servers that the user has set.
    func addingAgents(to scenario: Scenario, servers: Int?) -> Scenario {
        guard scenario.datacenters.isEmpty else { return scenario }

        var scenario = scenario
        let names = scenario.copyOf.isEmpty ? datacenters : []
        let sizes = names.map { clusterSize(for: scenario, servers: servers, in: $0) }
        scenario.datacenters = zip(names, sizes).map { "\($0)=\($1.servers)+\($1.clients)" }.joined(separator: ",")
        (scenario.servers, scenario.clients) = clusterSize(for: scenario, servers: servers)
        return scenario
    }

    /// Returns the size of a cluster that has an agent for each static target.
    ///
    /// - Parameters:
    ///   - servers: the number of servers that the user has set.
    ///   - datacenter: one of `datacenters`; nil for the first.
    func clusterSize(
        for scenario: Scenario,
        servers: Int?,
        in datacenter: String? = nil
    ) -> (servers: Int, clients: Int) {
        let highest = { (letter: Character) -> Int in
            namedAgents.compactMap { $0.value.first == letter ? Int($0.value.dropFirst()) : nil }.max() ?? 0
        }
        let named = namedAgents.filter { $0.value.hasPrefix("c") }.map(\.key)
        let first = datacenters.first
        let all = agentAddresses.filter { ($0.datacenter ?? first) == (datacenter ?? first) }
        let candidates = all.filter { $0.role != .clients && !named.contains($0.address) }
        let known = candidates.filter { $0.role == .servers }.count
        let likely = candidates.filter { $0.rank == candidates[0].rank && $0.job == candidates[0].job }.count
        let guessed = [5, 7].contains(likely) ? likely : 0
        let derived = known > 0 ? known : guessed
        let servers = servers ?? min(max(derived, highest("s"), scenario.servers), Scenario.serverRange.upperBound)

        let discoverers = jobs.contains { !$0.discoveries.isEmpty } ? 1 : 0
        return (servers, max(scenario.clients, all.count - min(servers, candidates.count), highest("c"), discoverers))
    }
}
