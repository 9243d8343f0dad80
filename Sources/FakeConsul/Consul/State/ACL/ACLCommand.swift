// SPDX-License-Identifier: MIT

/// A change to the ACL tables: records of one kind to set or to delete (`consul agent/consul/fsm/commands_ce.go`).
struct ACLCommand: BinaryRecord, Sendable {
    /// The kinds of records, as named in metrics.
    enum Kind: String, BinaryCodable, Sendable {
        case token, policy, role, bindingRule = "bindingrule", authMethod = "authmethod"

        /// The name in Consul's error messages.
        var displayName: String {
            switch self {
            case .bindingRule: "binding rule"
            case .authMethod: "auth method"
            case .token, .policy, .role: rawValue
            }
        }
    }

    struct Options: BinaryRecord, Equatable, Sendable {
        /// Accepts tokens and roles that link to missing policies and roles.
        var allowsMissingLinks = false
        /// Rejects tokens that grant nothing.
        var prohibitsUnprivileged = false
        var isReplication = false

        static let login = Options(allowsMissingLinks: true, prohibitsUnprivileged: true)
        static let replication = Options(allowsMissingLinks: true, isReplication: true)

        mutating func fields(_ io: inout some BinaryFields) {
            io(&allowsMissingLinks, &prohibitsUnprivileged, &isReplication)
        }
    }

    var kind = Kind.token
    var tokens: [ACLToken] = []
    var policies: [ACLPolicy] = []
    var roles: [ACLRole] = []
    var bindingRules: [ACLBindingRule] = []
    var authMethods: [ACLAuthMethod] = []
    /// The accessor IDs of tokens, the names of auth methods, or the IDs of other records.
    var deleted: [String] = []
    var options = Options()
    /// Set for an ACL bootstrap: the index of the previous bootstrap, or 0. Bootstrapping again requires this index.
    var resetIndex: UInt64?
    var serverManagementToken: String?

    mutating func fields(_ io: inout some BinaryFields) {
        io(&kind, &tokens, &policies)
        io(&roles, &bindingRules, &authMethods)
        io(&deleted, &options)
        io(&resetIndex, &serverManagementToken)
    }

    /// The prefix of Consul's error message if the command is rejected.
    var failurePrefix: String {
        if resetIndex != nil || serverManagementToken != nil {
            return ""
        }
        let writeVerb = kind == .token ? "write" : "upsert"
        let verb = deleted.isEmpty ? writeVerb : "delete"
        return "Failed to apply \(kind.displayName) \(verb) request: "
    }
}
