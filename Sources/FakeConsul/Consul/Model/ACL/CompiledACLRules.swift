// SPDX-License-Identifier: MIT

/// The rules of all policies of a token, compiled for fast checks (`consul acl/policy_authorizer.go`).
struct CompiledACLRules: Sendable {
    private let globals: [ACLRules.GlobalKind: ACLLevel]
    private let agents: ACLRuleTable
    private let events: ACLRuleTable
    private let intentions: ACLRuleTable
    private let keys: ACLRuleTable
    private let nodes: ACLRuleTable
    private let queries: ACLRuleTable
    private let services: ACLRuleTable
    private let sessions: ACLRuleTable

    init(_ policies: [ACLRules]) {
        func table(
            _ section: ACLRules.Section,
            _ prefixes: ACLRules.Section,
            _ policy: (ACLRules.Rule) -> String = { $0.policy }
        ) -> ACLRuleTable {
            func levels(_ section: ACLRules.Section) -> [(name: KVKey, level: ACLLevel)] {
                ACLRules.merged(policies.flatMap { $0[section] }).compactMap { name, rule in
                    ACLLevel(policy(rule)).map { (name: name, level: $0) }
                }
            }
            return ACLRuleTable(exact: levels(section), prefixes: levels(prefixes))
        }

        var globals: [ACLRules.GlobalKind: ACLLevel] = [:]
        for global in ACLRules.GlobalKind.allCases {
            globals[global] = ACLLevel(policies.map { $0[global] }.reduce("", ACLLevel.takingPrecedence))
        }

        self.globals = globals
        agents = table(.agent, .agentPrefix)
        events = table(.event, .eventPrefix)
        intentions = table(.service, .servicePrefix) { $0.effectiveIntentions }
        keys = table(.key, .keyPrefix)
        nodes = table(.node, .nodePrefix)
        queries = table(.query, .queryPrefix)
        services = table(.service, .servicePrefix)
        sessions = table(.session, .sessionPrefix)
    }

    func decision(_ access: ACLAccess, _ resource: ACLResource) -> ACLDecision {
        switch resource {
        case .acl: ACLDecision(globals[.acl], access)
        case .snapshot: ACLDecision(globals[.acl], .write)
        case .keyring: ACLDecision(globals[.keyring], access)
        case .operator: ACLDecision(globals[.operator], access)
        // Without rules of their own, mesh and peering follow the operator rule.
        case .mesh: ACLDecision(globals[.mesh] ?? globals[.operator], access)
        case .peering: ACLDecision(globals[.peering] ?? globals[.operator], access)
        default: namedDecision(access, resource)
        }
    }

    private func namedDecision(_ access: ACLAccess, _ resource: ACLResource) -> ACLDecision {
        switch resource {
        case .agent(let name):
            agents.decision(access, KVKey(name))
        case .event(let name):
            events.decision(access, KVKey(name))
        case .intention("*"):
            access == .write ? intentions.allAllowed(.write) : intentions.anyAllowed(access)
        case .intention(let name):
            intentions.decision(access, KVKey(name))
        case .key(let key):
            keys.decision(access, key)
        case .keyPrefix(let key):
            access == .write ? keys.allAllowed(.write, under: key) : keys.decision(access, key)
        case .node(let name):
            nodes.decision(access, KVKey(name))
        case .allNodes:
            nodes.allAllowed(access)
        case .query(let name):
            queries.decision(access, KVKey(name))
        case .service(let name):
            services.decision(access, KVKey(name))
        case .allServices:
            services.allAllowed(access)
        case .servicePrefix(let prefix):
            services.allAllowed(access, under: KVKey(prefix))
        case .anyService:
            services.anyAllowed(access)
        case .session(let name):
            sessions.decision(access, KVKey(name))
        default:
            .undecided
        }
    }
}

extension ACLRules.Rule {
    /// The access level for the service's intentions. By default, access to the service includes reading them, but not
    /// writing them. As in Consul, only lowercase levels are recognized here.
    fileprivate var effectiveIntentions: String {
        if !intentions.isEmpty {
            return intentions
        }
        return policy == "read" || policy == "write" ? "read" : "deny"
    }
}

extension ACLRules {
    /// Merges rules with the same name (`consul acl/policy_merger.go`).
    fileprivate static func merged(_ rules: [Rule]) -> [KVKey: Rule] {
        Dictionary(rules.map { (KVKey($0.name), $0) }) { known, rule in
            Rule(
                name: known.name,
                policy: ACLLevel.takingPrecedence(known.policy, rule.policy),
                intentions: ACLLevel.takingPrecedence(known.intentions, rule.intentions)
            )
        }
    }
}

enum ACLDecision: Sendable, Equatable {
    case allow, deny
    /// No rule applies, so the default policy decides.
    case undecided

    init(_ level: ACLLevel?, _ access: ACLAccess) {
        self = level.map { $0.grants(access) ? .allow : .deny } ?? .undecided
    }
}

/// The rules for one kind of named resource. An exact rule takes precedence; otherwise, the rule with the longest
/// matching prefix applies (`consul acl/policy_authorizer.go`).
struct ACLRuleTable: Sendable {
    private struct Leaf: Sendable {
        var exact: ACLLevel?
        var prefix: ACLLevel?

        /// Returns true if one of the rules allows the access or, if `isAllowed` is false, denies it.
        func has(_ access: ACLAccess, isAllowed: Bool) -> Bool {
            prefix?.grants(access) == isAllowed || exact?.grants(access) == isAllowed
        }
    }

    private var leaves: [KVKey: Leaf] = [:]
    /// The lengths of all prefixes, longest first.
    private var prefixLengths: [Int] = []

    init(exact: [(name: KVKey, level: ACLLevel)], prefixes: [(name: KVKey, level: ACLLevel)]) {
        for (name, level) in exact {
            leaves[name, default: Leaf()].exact = level
        }

        for (name, level) in prefixes {
            leaves[name, default: Leaf()].prefix = level
        }

        prefixLengths = Set(prefixes.map(\.name.bytes.count)).sorted(by: >)
    }

    /// Returns the access level for a name, or nil if no rule applies.
    func level(of name: KVKey) -> ACLLevel? {
        if leaves.isEmpty {
            return nil
        }
        return leaves[name]?.exact ?? prefixLevel(of: name)
    }

    private func prefixLevel(of name: KVKey) -> ACLLevel? {
        for length in prefixLengths where length <= name.bytes.count {
            if let level = leaves[name.prefix(length)]?.prefix {
                return level
            }
        }
        return nil
    }

    func decision(_ access: ACLAccess, _ name: KVKey) -> ACLDecision {
        ACLDecision(level(of: name), access)
    }

    /// Returns `.allow` if any rule allows the access (`anyAllowed`).
    func anyAllowed(_ access: ACLAccess) -> ACLDecision {
        let everything = ACLDecision(leaves[.empty]?.prefix, access)
        if everything == .allow {
            return .allow
        }
        return leaves.values.contains { $0.has(access, isAllowed: true) } ? .allow : everything
    }

    /// Returns `.allow` if a rule for all names allows the access and no other rule denies it (`allAllowed`).
    func allAllowed(_ access: ACLAccess) -> ACLDecision {
        let everything = ACLDecision(leaves[.empty]?.prefix, access)
        if everything == .deny {
            return .deny
        }
        return leaves.values.contains { $0.has(access, isAllowed: false) } ? .deny : everything
    }

    /// Returns `.allow` if the access is allowed for the prefix and no rule below it denies it (`KeyWritePrefix`).
    func allAllowed(_ access: ACLAccess, under prefix: KVKey) -> ACLDecision {
        let base = ACLDecision(prefixLevel(of: prefix), access)
        if base == .deny {
            return .deny
        }
        return leaves.contains { $0.hasPrefix(prefix) && $1.has(access, isAllowed: false) } ? .deny : base
    }
}
