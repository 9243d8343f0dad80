// SPDX-License-Identifier: MIT

import FakeConsul

/// A kind of record in the ACL system, such as a policy. Most of the `acl` commands follow from this description.
struct ACLKind {
    /// A flag for the value of one member.
    struct Field {
        enum ValueType {
            case string
            /// A duration that isn't positive counts as an empty value.
            case duration
            /// The rules of a policy, which can also come from a file or from standard input.
            case rules
        }

        let flag: String
        let member: String
        var type = ValueType.string
        /// The flag's default value.
        var defaultValue = ""
        /// True if only `create` has the flag.
        var isCreateOnly = false
        /// True if an empty value clears the member. Otherwise an empty value changes nothing.
        var canClear = false
    }

    /// The raw value is the name in messages.
    enum Record: String {
        case token, policy, role
        case authMethod = "auth method"
        case bindingRule = "binding rule"
    }

    let record: Record
    /// The member with the ID.
    var id = "ID"
    /// Well-known IDs, by their aliases.
    var aliases: [String: String] = [:]
    /// The flags that `create` requires.
    var required: [String] = []
    /// The flags for single values, except for the description.
    var fields: [Field] = []
    /// The row labels of the text output. A row shows the member whose name is its label without spaces.
    let rows: [String]
    /// The row that is the heading in lists; nil if they have no headings.
    var heading: String?
    var width = 14
    /// The JSON members in the order of Consul's Go API. `Hash:null` is null if the response has none. A member with a
    /// question mark is omitted if it is empty.
    let members: String

    static let token = ACLKind(
        record: .token,
        id: "AccessorID",
        aliases: ["anonymous": "00000000-0000-0000-0000-000000000002"],
        fields: [
            Field(flag: "name", member: "Name"),
            Field(flag: "accessor", member: "AccessorID", isCreateOnly: true),
            Field(flag: "secret", member: "SecretID", isCreateOnly: true),
            Field(flag: "expires-ttl", member: "ExpirationTTL", type: .duration, isCreateOnly: true),
        ],
        rows: Subcommand.since(.tokenNames, ["Name"]) + [
            "AccessorID", "SecretID", "Partition", "Namespace", "Description", "Local", "Auth Method", "Create Time",
            "Expiration Time",
        ],
        width: 18,
        members: "CreateIndex:0 ModifyIndex:0 Name? AccessorID SecretID Description Policies? Roles? "
            + "ServiceIdentities? NodeIdentities? TemplatedPolicies? Local:false AuthMethod? ExpirationTTL? "
            + "ExpirationTime? CreateTime:null Hash? Namespace? Partition? AuthMethodNamespace?"
    )

    static let policy = ACLKind(
        record: .policy,
        aliases: [
            "global-management": "00000000-0000-0000-0000-000000000001",
            "builtin/global-read-only": "00000000-0000-0000-0000-000000000002",
        ],
        required: ["name"],
        fields: [
            Field(flag: "name", member: "Name", canClear: true),
            Field(flag: "rules", member: "Rules", type: .rules, canClear: true),
        ],
        rows: ["ID", "Name", "Partition", "Namespace", "Description", "Datacenters"],
        heading: "Name",
        members: "ID Name Description Rules Datacenters:null Hash:null CreateIndex:0 ModifyIndex:0 Namespace? "
            + "Partition?"
    )

    static let role = ACLKind(
        record: .role,
        required: ["name"],
        fields: [Field(flag: "name", member: "Name")],
        rows: ["ID", "Name", "Partition", "Namespace", "Description"],
        heading: "Name",
        members: "ID Name Description Policies? ServiceIdentities? NodeIdentities? TemplatedPolicies? Hash:null "
            + "CreateIndex:0 ModifyIndex:0 Namespace? Partition?"
    )

    static let authMethod = ACLKind(
        record: .authMethod,
        id: "Name",
        required: ["type", "name"],
        fields: [
            Field(flag: "type", member: "Type", isCreateOnly: true),
            Field(flag: "name", member: "Name"),
            Field(flag: "display-name", member: "DisplayName"),
            Field(flag: "max-token-ttl", member: "MaxTokenTTL", type: .duration),
            Field(flag: "token-locality", member: "TokenLocality"),
            Field(flag: "token-name-format", member: "TokenNameFormat"),
        ],
        rows: [
            "Name", "Type", "Partition", "Namespace", "DisplayName", "Description", "MaxTokenTTL", "TokenLocality",
            "TokenNameFormat",
        ],
        heading: "Name",
        width: 15,
        members: "MaxTokenTTL? Name Type DisplayName? Description? TokenLocality? Config:null CreateIndex:0 "
            + "ModifyIndex:0 NamespaceRules? Namespace? Partition? TokenNameFormat?"
    )

    static let bindingRule = ACLKind(
        record: .bindingRule,
        required: ["method", "bind-type", "bind-name"],
        fields: [
            Field(flag: "method", member: "AuthMethod", isCreateOnly: true),
            Field(flag: "selector", member: "Selector", canClear: true),
            Field(flag: "bind-type", member: "BindType", defaultValue: "service"),
            Field(flag: "bind-name", member: "BindName"),
        ],
        rows: [
            "ID", "Partition", "Namespace", "AuthMethod", "Description", "BindType", "BindName", "BindVars", "Selector",
        ],
        heading: "ID",
        members: "ID Description AuthMethod Selector BindType BindName BindVars? CreateIndex:0 ModifyIndex:0 "
            + "Namespace? Partition?"
    )
}

extension ACLKind {
    var name: String { record.rawValue }
    /// The capitalized name.
    var title: String { name.prefix(1).uppercased() + name.dropFirst() }
    var plural: String { record == .policy ? "policies" : name + "s" }
    /// The name in commands and paths: `auth-method`.
    var word: String { Self.hyphenated(name) }
    var path: String { "/v1/acl/" + word }
    var listPath: String { "/v1/acl/" + Self.hyphenated(plural) }

    private static func hyphenated(_ name: String) -> String {
        name.split(separator: " ").joined(separator: "-")
    }

    /// Returns the error message for flags that do not select a record.
    func missingSelectorMessage(_ command: String) -> String {
        let flag =
            switch record {
            case .token: "-accessor-id"
            case .authMethod: "-name"
            default: "-id"
            }
        if ["update", "clone"].contains(command), record != .policy {
            let article = name.hasPrefix("a") ? "an" : "a"
            return "Cannot update \(article) \(name) without specifying the \(flag) parameter"
        }

        if record == .policy || record == .role {
            return "Must specify \(record == .role && command == "delete" ? "" : "either ")the -id or -name parameters"
        }

        return "Must specify the \(flag) parameter" + (record == .bindingRule && command == "read" ? "." : "")
    }

    var allFields: [Field] {
        fields + [Field(flag: "description", member: "Description", canClear: record == .policy)]
    }
}
