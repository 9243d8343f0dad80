// SPDX-License-Identifier: MIT

/// Selects the agents that a fault affects, by name or by their role at the time of injection.
///
/// Without a datacenter, a role means every datacenter: `.leader` selects the leader of each one.
///
///     .leader              // "leader"
///     .followers.in("dc2") // "followers@dc2"
///     .named("s1.dc2")     // "s1.dc2"
///     .meta("rack", "r2")  // "meta:rack=r2"
///     ["s1", .clients]     // "s1,clients"
public struct AgentSelector: Hashable, Sendable {
    /// The agents to choose within a datacenter.
    package enum Role: Hashable, Sendable {
        /// The leader. If two servers believe that they lead, the one with the later term.
        case leader
        /// All servers except the leader, even crashed ones.
        case followers
        /// One random follower, if possible a running one.
        case follower
        /// All servers.
        case servers
        /// All client agents.
        case clients
        /// One random client agent, if possible a running one.
        case client
        /// All agents.
        case all
        /// The largest number of followers that can fail while the cluster keeps its quorum. They are chosen at random.
        case minority
        /// The leader, and the followers that are not in `minority`. Within one fault, the two never overlap.
        case majority
        /// The agent with this name (`s1`, `c1`, `s1.dc2`), or the service instance (`web-2`), or all instances of a
        /// service (`web`). Likewise, a process (`worker-1`), or all replicas of a program (`worker`).
        case named(String)
        /// The agents with this name or role, and the instances on their machines: `machine:c1`, `machine:leader`.
        case machine(String)
        /// The agent on the machine of a process, an instance or a lock's holder: `agent:worker-1`.
        case agent(of: String)
        /// The process that holds the lock on a key, or else the agent of its session: `holder:jobs/leader`.
        case holder(of: String)
        /// The agents whose node metadata has this pair, and the service instances on their machines: `meta:rack=r2`.
        case meta(key: String, value: String)
        /// All agents of several selectors.
        case several([AgentSelector])
    }

    /// The agents to choose.
    package var role: Role
    /// The datacenter to choose from; nil for all datacenters.
    package var datacenter: String?

    /// Creates a selector for a role in one datacenter, or in all of them if `datacenter` is nil.
    package init(_ role: Role, datacenter: String? = nil) {
        self.role = role
        self.datacenter = datacenter
    }

    /// The leader. If two servers claim leadership, the one with the higher term.
    public static let leader = AgentSelector(.leader)
    /// All servers except the leader, even crashed ones.
    public static let followers = AgentSelector(.followers)
    /// One random follower, if possible a running one.
    public static let follower = AgentSelector(.follower)
    /// All servers.
    public static let servers = AgentSelector(.servers)
    /// All client agents.
    public static let clients = AgentSelector(.clients)
    /// One random client agent, if possible a running one.
    public static let client = AgentSelector(.client)
    /// All agents.
    public static let all = AgentSelector(.all)
    /// The largest number of followers that can fail while the cluster keeps its quorum, chosen at random. That is one
    /// of three servers, or two of five.
    public static let minority = AgentSelector(.minority)
    /// The leader, and the followers that are not in ``minority``. Within one fault, the two never overlap.
    public static let majority = AgentSelector(.majority)

    /// Selects an agent (`s1`, `s1.dc2`), a service instance (`web-2`), or all instances of a service (`web`).
    public static func named(_ name: String) -> AgentSelector {
        AgentSelector(.named(name))
    }

    /// Selects an agent and the service instances on its machine.
    public static func machine(_ agent: String) -> AgentSelector {
        AgentSelector(.machine(agent))
    }

    /// Selects the agents whose node metadata has this pair, and the service instances on their machines.
    public static func meta(_ key: String, _ value: String) -> AgentSelector {
        AgentSelector(.meta(key: key, value: value))
    }

    /// Returns the same selector, limited to one datacenter.
    public func `in`(_ datacenter: String) -> AgentSelector {
        if case .several(let selectors) = role {
            return AgentSelector(.several(selectors.map { $0.in(datacenter) }))
        }
        return AgentSelector(role, datacenter: datacenter)
    }

    /// The parts of the selector that name machines rather than processes.
    var wholeMachines: [AgentSelector] {
        switch role {
        case .machine, .meta: [self]
        case .several(let selectors): selectors.flatMap(\.wholeMachines)
        default: []
        }
    }

    private static let machinePrefix = "machine:"
    private static let agentPrefix = "agent:"
    private static let holderPrefix = "holder:"
    private static let metaPrefix = "meta:"

    package static let keywords: [(word: String, role: Role)] = [
        ("leader", .leader),
        ("followers", .followers),
        ("follower", .follower),
        ("servers", .servers),
        ("clients", .clients),
        ("client", .client),
        ("all", .all),
        ("minority", .minority),
        ("majority", .majority),
    ]
}

extension AgentSelector: CustomStringConvertible, ExpressibleByStringLiteral, ExpressibleByArrayLiteral {
    private static let maxLength = 512

    /// Parses the text form: a role or an agent's name, optionally with `@` and a datacenter. Commas separate several.
    ///
    /// - Throws: `FakeConsulError` if a name or a datacenter is empty, or if `meta:` is not followed by `KEY=VALUE`.
    public init(_ text: String) throws(FakeConsulError) {
        guard text.utf8.count <= Self.maxLength else {
            throw FakeConsulError("a selector must be at most \(Self.maxLength) bytes long")
        }

        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        if parts.count > 1 {
            role = .several(try parts.map { (part) throws(FakeConsulError) in try AgentSelector(String(part)) })
            datacenter = nil
            return
        }

        let at = text.lastIndex(of: "@")
        let name = at.map { String(text[..<$0]) } ?? text
        datacenter = at.map { String(text[text.index(after: $0)...]) }
        guard !name.isEmpty else { throw FakeConsulError("a selector must not be empty") }
        guard datacenter != "" else {
            throw FakeConsulError("\(GoQuote.quote(text)) needs a datacenter after the @")
        }

        if name.hasPrefix(Self.metaPrefix) {
            guard let (key, value) = String(name.dropFirst(Self.metaPrefix.count)).cut(at: "="), !key.isEmpty else {
                throw FakeConsulError("\(GoQuote.quote(text)) must have the form meta:KEY=VALUE")
            }
            role = .meta(key: key, value: value)
            return
        }

        role = Self.role(named: name)
    }

    /// Parses any single role but `meta`.
    static func role(named name: String) -> Role {
        let argument = name.cut(at: ":")?.1 ?? ""
        return switch String(name.dropLast(argument.count)) {
        case machinePrefix: .machine(argument)
        case agentPrefix: .agent(of: argument)
        case holderPrefix: .holder(of: argument)
        default: keywords.first { $0.word == name }?.role ?? .named(name)
        }
    }

    /// Parses the text form. An invalid literal becomes a name that no agent has.
    public init(stringLiteral text: String) {
        do throws(FakeConsulError) {
            self = try AgentSelector(text)
        } catch {
            self = .named(text)
        }
    }

    /// Creates a selector for all agents of several selectors.
    public init(arrayLiteral selectors: AgentSelector...) {
        self.init(.several(selectors))
    }

    /// The text form, such as `followers@dc2`.
    public var description: String {
        if case .several(let selectors) = role {
            return selectors.map(\.description).joined(separator: ",")
        }

        var text = Self.keywords.first { $0.role == role }?.word ?? ""
        if case .named(let name) = role {
            text = name
        }
        if case .machine(let name) = role {
            text = Self.machinePrefix + name
        }
        if case .agent(let name) = role {
            text = Self.agentPrefix + name
        }
        if case .holder(let key) = role {
            text = Self.holderPrefix + key
        }
        if case .meta(let key, let value) = role {
            text = "\(Self.metaPrefix)\(key)=\(value)"
        }

        return datacenter.map { text + "@" + $0 } ?? text
    }
}

extension Field<AgentSelector> {
    package static func selector(_ name: String, _ summary: String) -> Self {
        Self(name, .selector, summary, else: nil, write: { $1.string($0.description) }) { try $0.selector(name) }
    }
}

extension Field<[AgentSelector]> {
    package static func selectors(_ name: String, _ summary: String) -> Self {
        Self(
            name,
            .list(.selector),
            summary,
            else: nil,
            write: {
                $0.map(\.description).write(to: &$1)
            }
        ) { object in try object.take(name).map { try object.selectors($0, at: name) } }
    }
}

extension Field<[[AgentSelector]]> {
    package static func groups(_ name: String, _ summary: String) -> Self {
        let write = { @Sendable (groups: [[AgentSelector]], json: inout JSONWriter) in
            groups.map { $0.map(\.description) }.write(to: &json)
        }
        return Self(name, .list(.list(.selector)), summary, else: nil, write: write) { object in
            guard let value = object.take(name) else { return nil }
            if case .string = value {
                return [try object.selectors(value, at: name)]
            }
            guard case .array(let groups) = value else {
                throw object.mismatch(name, "a selector, or a list of groups", value)
            }
            guard groups.count <= AgentSelector.maxSelectors else { throw object.tooManySelectors(name) }

            if groups.isEmpty {
                throw object.error(name, "must have at least one group")
            }

            let selectors = try groups.map { try object.selectors($0, at: name) }
            guard selectors.reduce(0, { $0 + $1.count }) <= AgentSelector.maxSelectors else {
                throw object.tooManySelectors(name)
            }

            return selectors
        }
    }
}

extension AgentSelector {
    /// The maximum number of selectors in one field. Resolving each takes a pass over all agents.
    fileprivate static let maxSelectors = 1_000
}

extension StrictObject {
    mutating func selector(_ name: String) throws(FakeConsulError) -> AgentSelector? {
        guard let text = try text(name) else { return nil }
        return try selector(text, at: name)
    }

    private func selector(_ text: String, at name: String) throws(FakeConsulError) -> AgentSelector {
        do throws(FakeConsulError) {
            return try AgentSelector(text)
        } catch {
            throw self.error(name, error.description)
        }
    }

    fileprivate func tooManySelectors(_ name: String) -> FakeConsulError {
        error(name, "must have at most \(AgentSelector.maxSelectors) selectors")
    }

    fileprivate func selectors(_ value: JSONValue, at name: String) throws(FakeConsulError) -> [AgentSelector] {
        if case .string(let text) = value {
            return [try selector(text, at: name)]
        }
        guard case .array(let elements) = value else {
            throw error(name, "must be a selector or a list of them, not \(value.errorSummary)")
        }
        guard elements.count <= AgentSelector.maxSelectors else { throw tooManySelectors(name) }

        if elements.isEmpty {
            throw error(name, "must name at least one agent")
        }

        return try elements.map { (element) throws(FakeConsulError) in
            guard case .string(let text) = element else {
                throw error(name, "a selector must be a string, not \(element.errorSummary)")
            }
            return try selector(text, at: name)
        }
    }
}
