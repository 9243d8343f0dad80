// SPDX-License-Identifier: MIT

/// A snapshot of the agents and service instances, against which selectors are resolved.
struct Roster: Sendable {
    struct Member: Sendable {
        /// The agent's name in the simulation: `s1`, `c2`, `s1.dc2`. Node names would not work, because two datacenters
        /// can both have an `s1`.
        var name: String
        var datacenter: String
        var isServer: Bool
        var isLeader: Bool
        /// True if the agent has a process, even a frozen one.
        var isRunning: Bool
    }

    /// A simulated service instance.
    struct Program: Sendable {
        let number: Int
        let name, service: String
        /// The agent on the same machine.
        let agent: Int
    }

    let members: [Member]
    var programs: [Program] = []

    var datacenters: [String] { members.map(\.datacenter).unique }

    var text: String {
        let names = members.prefix(20)
            .map { $0.isLeader ? "\($0.name) (leader)" : $0.name }
            .joined(separator: ", ")
        return members.count > 20 ? "\(names) and \(members.count - 20) more" : names
    }

    var noLeader: FaultRefusal { FaultRefusal("there is no leader yet; the agents are \(text)") }

    func name(of number: Int) -> String {
        if members.indices.contains(number) {
            return members[number].name
        }
        return programs.first { $0.number == number }?.name ?? ""
    }

    func names(of agents: [Int]) -> String {
        agents.map(name).joined(separator: ", ")
    }
}

/// Resolves the selectors of one fault.
///
/// Random choices are made once per fault: `follower` and `client` name the same agent each time, and `minority` and
/// `majority` never overlap.
struct Aim {
    let roster: Roster
    /// True if the fault can also affect service instances.
    var includesPrograms = false
    /// The servers of each datacenter, in shuffled order.
    private var orders: [String: [Int]] = [:]
    private var drawn: [Selector: Int] = [:]
    private var random: SeededRandom

    /// - Parameter random: the random stream. Afterwards, `stream` has its new state.
    init(at roster: Roster, random: SeededRandom) {
        self.roster = roster
        self.random = random
    }

    var stream: SeededRandom { random }

    /// Returns the agents' numbers in order, without duplicates.
    ///
    /// - Throws: `FaultError` if no agent matches.
    mutating func agents(_ selector: Selector) throws(FaultRefusal) -> [Int] {
        if case .several(let selectors) = selector.role {
            return try agents(selectors)
        }

        if let datacenter = selector.datacenter, !roster.datacenters.contains(datacenter) {
            let names = roster.datacenters.joined(separator: ", ")
            throw FaultRefusal("unknown datacenter \(GoQuote.quote(datacenter)); the datacenters are \(names)")
        }

        var found: [Int] = []
        for datacenter in roster.datacenters where selector.datacenter.map({ $0 == datacenter }) ?? true {
            found += members(selector.role, in: datacenter, isNamed: selector.datacenter != nil)
        }

        guard found.isEmpty else { return found.sorted() }

        if selector.role == .leader {
            throw roster.noLeader
        }

        if case .named(let name) = selector.role, selector.datacenter == nil {
            let programs = roster.programs.filter { $0.name == name || $0.service == name }.map(\.number)
            if !programs.isEmpty, includesPrograms {
                return programs
            }
            if !programs.isEmpty {
                throw FaultRefusal("\(roster.names(of: programs)): service instances cannot have this fault")
            }
        }

        let names = includesPrograms ? roster.programs.flatMap { [$0.service, $0.name] } : []
        let near = NearestWord.hint(for: selector.description, among: names) ?? ""
        throw FaultRefusal(
            "no agent matches \(GoQuote.quote(selector.description)); the agents are \(roster.text)\(near)"
        )
    }

    mutating func agents(_ selectors: [Selector]) throws(FaultRefusal) -> [Int] {
        var found: Set<Int> = []
        for selector in selectors {
            found.formUnion(try agents(selector))
        }
        return found.sorted()
    }

    private mutating func members(_ role: Selector.Role, in datacenter: String, isNamed: Bool) -> [Int] {
        let here = roster.members.indices.filter { roster.members[$0].datacenter == datacenter }
        let servers = here.filter { roster.members[$0].isServer }
        switch role {
        case .all:
            return here
        case .servers:
            return servers
        case .clients:
            return here.filter { !roster.members[$0].isServer }
        case .leader:
            return servers.filter { roster.members[$0].isLeader }
        case .followers:
            return servers.filter { !roster.members[$0].isLeader }
        case .follower:
            return one(of: servers.filter { !roster.members[$0].isLeader }, as: role, in: datacenter)
        case .client:
            return one(of: here.filter { !roster.members[$0].isServer }, as: role, in: datacenter)
        case .minority:
            return Array(order(of: servers, in: datacenter).prefix(max(0, servers.count - 1) / 2))
        case .majority:
            return Array(order(of: servers, in: datacenter).dropFirst(max(0, servers.count - 1) / 2))
        case .several:
            return []
        case .machine(let name):
            let agents = members(.named(name), in: datacenter, isNamed: isNamed)
            return agents + roster.programs.filter { includesPrograms && agents.contains($0.agent) }.map(\.number)
        case .named(let name):
            // The agent `s1.dc2` also matches `s1@dc2`.
            let names = isNamed ? [name, "\(name).\(datacenter)"] : [name]
            return here.filter { names.contains(roster.members[$0].name) }
        }
    }

    private mutating func one(
        of candidates: [Int],
        as role: Selector.Role,
        in datacenter: String
    ) -> [Int] {
        let selector = Selector(role, datacenter: datacenter)
        if let known = drawn[selector] {
            return [known]
        }

        let running = candidates.filter { roster.members[$0].isRunning }
        guard let agent = random.pick(from: running.isEmpty ? candidates : running) else { return [] }

        drawn[selector] = agent
        return [agent]
    }

    private mutating func order(of servers: [Int], in datacenter: String) -> [Int] {
        if let order = orders[datacenter] {
            return order
        }

        var order = servers
        random.shuffle(&order)
        orders[datacenter] = order
        return order
    }
}
