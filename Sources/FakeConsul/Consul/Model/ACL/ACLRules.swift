// SPDX-License-Identifier: MIT

/// The rules of one policy, before they are merged with those of other policies (`consul acl/policy.go`).
struct ACLRules: Sendable, Equatable {
    /// A kind of rule for named resources: a block with a label. Consul reads and checks the kinds in this order.
    enum Section: String, CaseIterable, Sendable {
        case agent, agentPrefix = "agent_prefix"
        case key, keyPrefix = "key_prefix"
        case node, nodePrefix = "node_prefix"
        case service, servicePrefix = "service_prefix"
        case session, sessionPrefix = "session_prefix"
        case event, eventPrefix = "event_prefix"
        case query, queryPrefix = "query_prefix"
    }

    /// A kind of rule without a label: one value for the whole cluster.
    enum GlobalKind: String, CaseIterable, Sendable {
        case acl, keyring, `operator`, mesh, peering
    }

    struct Rule: Sendable, Equatable {
        /// The name of the resources, or their prefix.
        var name: String
        /// The access level as the user wrote it; empty if it is missing.
        var policy: String
        /// For services only: the access level for intentions with the service as their destination. If it is empty, it
        /// follows from `policy`.
        var intentions = ""
    }

    private var globals: [GlobalKind: String] = [:]
    private var sections: [Section: [Rule]] = [:]

    /// The access level as the user wrote it; empty if it is missing.
    subscript(global: GlobalKind) -> String {
        get { globals[global] ?? "" }
        set { globals[global] = newValue.isEmpty ? nil : newValue }
    }

    subscript(section: Section) -> [Rule] {
        get { sections[section] ?? [] }
        set { sections[section] = newValue }
    }
}

enum ACLLevel: Sendable, Equatable {
    case deny, read, list, write

    /// Parses a level, ignoring case (`AccessLevelFromString`).
    init?(_ text: String) {
        switch text.utf8.count <= 5 ? text.lowercased() : "" {
        case "deny": self = .deny
        case "read": self = .read
        case "list": self = .list
        case "write": self = .write
        default: return nil
        }
    }

    func grants(_ access: ACLAccess) -> Bool {
        switch (self, access) {
        case (.write, _), (.list, .list), (.list, .read), (.read, .read): true
        default: false
        }
    }

    /// Returns the level that takes precedence if several policies have a rule for the same name
    /// (`takesPrecedenceOver`).
    static func takingPrecedence(_ a: String, _ b: String) -> String {
        ["deny", "write", "list", "read"].first { $0 == a || $0 == b } ?? a
    }
}

extension ACLRules {
    /// Parses a policy in HCL or JSON. Unknown fields are ignored, as in Consul.
    ///
    /// - Parameters:
    ///   - isStrict: true to throw if an argument is set twice. Stored policies may do so.
    ///   - explain: returns the message for an invalid access level, in place of Consul's.
    /// - Throws: Consul's error for a syntax error, or for the first invalid rule.
    init(
        parsing text: String,
        isStrict: Bool = false,
        explain: ((_ subject: String, _ level: String) -> String)? = nil
    ) throws(FormatError) {
        guard !text.isEmpty else { return }

        do throws(FormatError) {
            try read(HCLRecord(parsing: text, isStrict: isStrict))
        } catch {
            throw FormatError("Failed to parse ACL rules: \(error.message)")
        }

        do throws(InvalidLevel) {
            try validate()
        } catch {
            throw FormatError(explain?(error.subject, error.level) ?? error.message)
        }
    }

    private struct InvalidLevel: Error {
        let subject: String
        let level: String
        let message: String
    }

    private mutating func read(_ document: HCLRecord) throws(FormatError) {
        self[.acl] = try document.string("acl") ?? ""
        for section in Section.allCases {
            for record in try document.records(section.rawValue) {
                self[section].append(try Self.rule(record, section))
            }
        }

        for global in GlobalKind.allCases where global != .acl {
            self[global] = try document.string(global.rawValue) ?? ""
        }
    }

    private static func rule(_ record: HCLRecord, _ section: Section) throws(FormatError) -> Rule {
        var rule = Rule(name: try record.key(for: section.nameField), policy: "")
        rule.policy = try record.string("Policy") ?? ""
        if section.hasIntentions {
            rule.intentions = try record.string("Intentions") ?? ""
        }
        return rule
    }

    /// Validates the rules in the same order as Consul (`PolicyRules.Validate`).
    private func validate() throws(InvalidLevel) {
        try validate(.acl)
        for section in Section.allCases {
            for rule in self[section] {
                try validate(rule, section)
            }
        }

        for global in GlobalKind.allCases where global != .acl {
            try validate(global)
        }
    }

    private func validate(_ global: GlobalKind) throws(InvalidLevel) {
        let policy = self[global]
        guard policy.isEmpty || Self.isValid(policy) else {
            let message = "Invalid \(global.rawValue) policy: \(GoQuote.quote(policy))"
            throw InvalidLevel(subject: global.rawValue, level: policy, message: message)
        }
    }

    private func validate(_ rule: Rule, _ section: Section) throws(InvalidLevel) {
        func error(_ field: String, _ level: String) -> InvalidLevel {
            let message = "Invalid \(section.rawValue) \(field): \(section.goText(of: rule))"
            return InvalidLevel(
                subject: "\(section.rawValue) \(GoQuote.quote(rule.name))",
                level: level,
                message: message
            )
        }

        guard Self.isValid(rule.policy, allowsList: section == .key || section == .keyPrefix) else {
            throw error("policy", rule.policy)
        }
        guard rule.intentions.isEmpty || Self.isValid(rule.intentions) else {
            throw error("intentions policy", rule.intentions)
        }
    }

    private static func isValid(_ policy: String, allowsList: Bool = false) -> Bool {
        guard let level = ACLLevel(policy) else { return false }
        return level != .list || allowsList
    }
}

extension ACLRules.Section {
    var hasIntentions: Bool { self == .service || self == .servicePrefix }

    /// Consul's struct for the rule, and its field that stores the label.
    private var goNames: (type: String, label: String) {
        switch self {
        case .agent, .agentPrefix: ("AgentRule", "Node")
        case .key, .keyPrefix: ("KeyRule", "Prefix")
        case .node, .nodePrefix: ("NodeRule", "Name")
        case .service, .servicePrefix: ("ServiceRule", "Name")
        case .session, .sessionPrefix: ("SessionRule", "Node")
        case .event, .eventPrefix: ("EventRule", "Event")
        case .query, .queryPrefix: ("PreparedQueryRule", "Prefix")
        }
    }

    fileprivate var nameField: String { goNames.label }

    /// Returns the rule as Go's `%#v` formats Consul's struct.
    fileprivate func goText(of rule: ACLRules.Rule) -> String {
        var text = "&acl.\(goNames.type){\(nameField):\(GoQuote.quote(rule.name)), Policy:\(GoQuote.quote(rule.policy))"
        if hasIntentions {
            text += ", Intentions:\(GoQuote.quote(rule.intentions))"
        }
        if ["KeyRule", "NodeRule", "ServiceRule"].contains(goNames.type) {
            text += ", EnterpriseRule:acl.EnterpriseRule{}"
        }

        return text + "}"
    }
}
