// SPDX-License-Identifier: MIT

/// A snapshot of the agents and service instances, against which selectors are resolved.
struct AgentDirectory: Sendable {
    struct Member: Sendable {
        /// The agent's name in the simulation: `s1`, `c2`, `s1.dc2`. Node names would not work, because two datacenters
        /// can both have an `s1`.
        var name: String
        var datacenter: String
        var isServer: Bool
        var isLeader: Bool
        /// True if the agent has a process, even a frozen one.
        var isRunning: Bool
        /// The agent's `node_meta`.
        var meta: [String: String] = [:]
        /// True for an agent of a copy, unless it has failed in the source, and for a single agent without a name
        /// such as `s2`.
        var hasAlias = false
    }

    /// A simulated service instance.
    struct ServiceInstance: Sendable {
        let number: Int
        let name: String
        let service: String
        /// The agent on the same machine.
        let agent: Int
        /// The further registrations of a copied process.
        var others: [(name: String, service: String)] = []

        func provides(_ name: String) -> Bool {
            service == name || others.contains { $0.service == name }
        }

        func isSelected(by text: String) -> Bool {
            name == text || others.contains { $0.name == text } || provides(text)
                || text.hasSuffix("/") && provides(String(text.dropLast()))
        }
    }

    /// The maximum number of service instances in a simulation.
    static let maxInstances = 50_000

    private(set) var members: [Member]
    /// The instances, in the order of their numbers.
    var instances: [ServiceInstance] = []
    var applications: [ApplicationProcess] = []
    var hasACLs = false
    /// The datacenters of each service that has had instances, even if it was scaled to zero.
    var serviceDatacenters: [String: [String]] = [:]
    /// The definitions of the seed data's services that no instance has taken over.
    var seededServices: ArraySlice<JSONValue> = []
    /// Returns the reason why a node or service of a copy can't be selected; nil for other names.
    var reasonForNoFaults: @Sendable (_ name: String) -> String? = { _ in nil }

    var datacenters: [String] { members.map(\.datacenter).unique }

    var summary: String { abbreviated(members) { $0.isLeader ? "\($0.name) (leader)" : $0.name } }

    var noLeaderError: FakeConsulError { FakeConsulError("there is no leader yet; the agents are \(summary)") }

    /// Adds an instance whose number is higher than all others.
    ///
    /// - Parameter exists: false if it was removed by scaling down, so that only its service is known.
    mutating func add(_ instance: ServiceInstance, exists: Bool = true) {
        if exists {
            instances.append(instance)
        }

        let datacenter = members[instance.agent].datacenter
        add(datacenter, toService: instance.service)
        for other in instance.others {
            add(datacenter, toService: other.service)
        }
    }

    private mutating func add(_ datacenter: String, toService service: String) {
        if serviceDatacenters[service]?.contains(datacenter) != true {
            serviceDatacenters[service, default: []].append(datacenter)
        }
    }

    /// Returns the directory for a `FaultGenerator` that should only pick these client agents, if there are any.
    func withoutClientAgents(otherThan names: Set<String>) -> AgentDirectory {
        var directory = self
        directory.members.removeAll { !$0.isServer && !names.isEmpty && !names.contains($0.name) }
        return directory
    }

    /// Gives each datacenter a leader, to validate the selectors of faults that start later.
    mutating func assumeLeaders() {
        for name in datacenters where !members.contains(where: { $0.datacenter == name && $0.isLeader }) {
            if let server = members.firstIndex(where: { $0.datacenter == name && $0.isServer }) {
                members[server].isLeader = true
            }
        }
    }

    func name(of number: Int) -> String {
        if members.indices.contains(number) {
            return members[number].name
        }

        if let process = applications.first(where: { $0.number == number }) {
            return process.name
        }

        var rest = instances[...]
        while rest.count > 1 {
            let middle = rest.startIndex + rest.count / 2
            rest = number < rest[middle].number ? rest[..<middle] : rest[middle...]
        }

        return rest.first { $0.number == number }?.name ?? ""
    }

    /// Returns the process with a name, or else the replicas `NAME-1`, `NAME-2` and so on.
    fileprivate func applications(named name: String) -> [ApplicationProcess] {
        if let process = applications.first(where: { $0.name == name }) {
            return [process]
        }
        guard serviceDatacenters[name] == nil else { return [] }
        return applications.filter { $0.name.hasPrefix(name + "-") && UInt($0.name.dropFirst(name.count + 1)) != nil }
    }

    /// Returns the agent of a process, and any other number unchanged.
    fileprivate func agent(of number: Int) -> Int {
        applications.first { $0.number == number }?.agent ?? number
    }

    func names(of agents: [Int]) -> String {
        abbreviated(agents, name: name)
    }

    /// Describes the node metadata for a selector that matches nothing: the key's values, or else all keys.
    fileprivate func knownMetadata(for key: String, in datacenter: String?) -> String {
        let metadata = members.filter { $0.datacenter == datacenter ?? $0.datacenter }.map(\.meta)
        let values = Set(metadata.compactMap { $0[key] }).sorted()
        guard values.isEmpty else { return "the values of \(key) are \(abbreviated(values) { $0 })" }

        let keys = Set(metadata.flatMap(\.keys)).sorted()
        return keys.isEmpty ? "no agent has node metadata" : "the metadata keys are \(abbreviated(keys) { $0 })"
    }
}

/// Resolves the selectors of one fault.
///
/// Random choices are made once per fault: `follower` and `client` name the same agent each time, and `minority` and
/// `majority` never overlap.
struct SelectorResolver {
    /// The target of a fault that names an application process.
    enum ApplicationTarget {
        case unsupported, process
        /// The links of its machine, which it shares with its agent.
        case machine
    }

    let directory: AgentDirectory
    /// True if the fault can also affect service instances.
    var includesInstances = false
    var applications = ApplicationTarget.unsupported
    /// Returns the number of the process or the agent that holds the lock on a key in a datacenter.
    var holder: (_ key: String, _ datacenter: String) -> Int? = { _, _ in nil }
    /// The servers of each datacenter: the followers in shuffled order, and then the leader.
    private var shuffledServers: [String: [Int]] = [:]
    private var randomPicks: [AgentSelector: Int] = [:]
    private var random: SeededRandom

    /// - Parameter random: the random stream. Afterwards, `stream` has its new state.
    init(at directory: AgentDirectory, random: SeededRandom) {
        self.directory = directory
        self.random = random
    }

    var stream: SeededRandom { random }

    /// Returns the agents' numbers in order, without duplicates.
    ///
    /// - Throws: `FakeConsulError` if no agent matches.
    mutating func agents(_ selector: AgentSelector) throws(FakeConsulError) -> [Int] {
        if case .several(let selectors) = selector.role {
            return try agents(selectors)
        }

        if let datacenter = selector.datacenter, !directory.datacenters.contains(datacenter) {
            let names = directory.datacenters.joined(separator: ", ")
            throw FakeConsulError("unknown datacenter \(GoQuote.quote(datacenter)); the datacenters are \(names)")
        }

        var result: [Int] = []
        for datacenter in directory.datacenters where selector.datacenter.map({ $0 == datacenter }) ?? true {
            result += members(selector.role, in: datacenter, isNamed: selector.datacenter != nil)
        }

        guard result.isEmpty else { return result.sorted() }

        if selector.role == .leader {
            throw directory.noLeaderError
        }

        if let (_, key) = selector.description.cut(at: "holder:") {
            throw FakeConsulError("no session holds a lock on \(GoQuote.quote(key))")
        }
        if case .meta(let key, _) = selector.role {
            let known = directory.knownMetadata(for: key, in: selector.datacenter)
            throw FakeConsulError("no agent matches \(GoQuote.quote(selector.description)); \(known)")
        }

        if case .named(let name) = selector.role {
            let processes = directory.applications(named: name)
                .filter { selector.datacenter == nil || selector.datacenter == directory.members[$0.agent].datacenter }
            if !processes.isEmpty {
                return try targets(for: processes, named: name)
            }

            let instances = directory.instances
                .filter { $0.isSelected(by: name) }
                .filter { selector.datacenter == nil || selector.datacenter == directory.members[$0.agent].datacenter }
                .map(\.number)

            if !instances.isEmpty, includesInstances {
                return instances
            }
            if !instances.isEmpty {
                throw FakeConsulError(
                    "\(directory.names(of: instances)): this fault does not apply to service instances"
                )
            }
        }

        switch selector.role {
        case .named(let name), .machine(let name):
            if let reason = directory.reasonForNoFaults(name) {
                throw FakeConsulError("\(selector.description): \(reason)")
            }

            let seeded = directory.seededServices
            if let service = seeded.first(where: { $0.text("name") == name || $0.text("id") == name })?.text("name") {
                let count = seeded.count { $0.text("name") == service }
                throw FakeConsulError(
                    "\(name) is only a registration from the seed data, which has no process; "
                        + "to run it as a simulated instance, use `sim scale \(service) \(count)`"
                )
            }
        default:
            break
        }

        let names = includesInstances ? directory.instances.flatMap { [$0.service, $0.name] } : []
        let processes = abbreviated(directory.applications, name: \.name)
        let hint =
            SpellingSuggestion.hint(for: selector.description, among: names + directory.applications.map(\.name)) ?? ""
        throw FakeConsulError(
            "no agent matches \(GoQuote.quote(selector.description)); the agents are \(directory.summary)"
                + (processes.isEmpty ? "" : ", and the processes \(processes)") + hint
        )
    }

    mutating func agents(_ selectors: [AgentSelector]) throws(FakeConsulError) -> [Int] {
        var result: Set<Int> = []
        for selector in selectors {
            result.formUnion(try agents(selector))
        }
        return result.sorted()
    }

    private func targets(for processes: [ApplicationProcess], named name: String) throws(FakeConsulError) -> [Int] {
        switch applications {
        case .process:
            return processes.map(\.number)
        case .machine:
            return processes.map(\.agent).unique.sorted()
        case .unsupported:
            throw FakeConsulError(
                "\(name): only crash, leave, restart, pause, resume and network faults apply to a process; "
                    + "its agent is agent:\(name), and its machine is machine:\(name)"
            )
        }
    }

    private mutating func members(_ role: AgentSelector.Role, in datacenter: String, isNamed: Bool) -> [Int] {
        let here = directory.members.indices.filter { directory.members[$0].datacenter == datacenter }
        let servers = here.filter { directory.members[$0].isServer }
        switch role {
        case .all:
            return here
        case .servers:
            return servers
        case .clients:
            return here.filter { !directory.members[$0].isServer }
        case .leader:
            return servers.filter { directory.members[$0].isLeader }
        case .followers:
            return servers.filter { !directory.members[$0].isLeader }
        case .follower:
            return pickOne(of: servers.filter { !directory.members[$0].isLeader }, as: role, in: datacenter)
        case .client:
            return pickOne(of: here.filter { !directory.members[$0].isServer }, as: role, in: datacenter)
        case .minority:
            return Array(order(of: servers, in: datacenter).prefix(max(0, servers.count - 1) / 2))
        case .majority:
            return Array(order(of: servers, in: datacenter).dropFirst(max(0, servers.count - 1) / 2))
        case .several:
            return []
        case .machine(let name):
            return machines(of: members(.agent(of: name), in: datacenter, isNamed: isNamed))
        case .agent(let name):
            let named = members(AgentSelector.role(named: name), in: datacenter, isNamed: isNamed)
            guard named.isEmpty else { return named.map(directory.agent).unique }

            let hosts =
                directory.applications(named: name).map(\.agent)
                + directory.instances.filter { $0.isSelected(by: name) }.map(\.agent)
            return hosts.filter(here.contains).unique
        case .holder(let key):
            return holder(key, datacenter).map { [applications == .process ? $0 : directory.agent(of: $0)] } ?? []
        case .meta(let key, let value):
            return machines(of: here.filter { directory.members[$0].meta[key] == value })
        case .named(let name):
            // The agent `s1.dc2` also matches `s1@dc2`.
            let names = isNamed ? [name, "\(name).\(datacenter)"] : [name]
            let named = here.filter { names.contains(directory.members[$0].name) }
            return named.isEmpty ? members(aliased: name, among: here) : named
        }
    }

    /// In a copy, `s2` is the second server and `c1` the first client agent, so that any scenario can run there.
    /// Likewise, `s1` is a single agent, which has the name of its host.
    private func members(aliased name: String, among candidates: [Int]) -> [Int] {
        guard let letter = name.first, "sc".contains(letter), let number = Int(name.dropFirst()), number > 0 else {
            return []
        }

        let isServer = letter == "s"
        let aliased = candidates.filter { directory.members[$0].hasAlias && directory.members[$0].isServer == isServer }
        return number <= aliased.count ? [aliased[number - 1]] : []
    }

    /// Returns the agents, and the other processes on their machines to which the fault applies.
    private func machines(of agents: [Int]) -> [Int] {
        let selected = Set(agents)
        let instances = directory.instances.filter { includesInstances && selected.contains($0.agent) }
        let processes = directory.applications.filter { applications == .process && selected.contains($0.agent) }
        return agents + instances.map(\.number) + processes.map(\.number)
    }

    private mutating func pickOne(
        of candidates: [Int],
        as role: AgentSelector.Role,
        in datacenter: String
    ) -> [Int] {
        let selector = AgentSelector(role, datacenter: datacenter)
        if let known = randomPicks[selector] {
            return [known]
        }

        let running = candidates.filter { directory.members[$0].isRunning }
        guard let agent = random.pick(from: running.isEmpty ? candidates : running) else { return [] }

        randomPicks[selector] = agent
        return [agent]
    }

    private mutating func order(of servers: [Int], in datacenter: String) -> [Int] {
        if let order = shuffledServers[datacenter] {
            return order
        }

        var order = servers
        random.shuffle(&order)
        // The leader belongs to the majority, because clients see at once whether a fault has hit it.
        order = order.filter { !directory.members[$0].isLeader } + order.filter { directory.members[$0].isLeader }
        shuffledServers[datacenter] = order
        return order
    }
}
