// SPDX-License-Identifier: MIT

/// One item of seed data, in the format of Consul's HTTP API.
struct SeedRecord: Sendable {
    /// The raw values are for error messages.
    enum Kind: String, Sendable, CaseIterable {
        case key = "a key"
        case policy = "an ACL policy"
        case role = "an ACL role"
        case token = "an ACL token"
        case configEntry = "a config entry"
        case node = "a catalog registration"
        case service = "a service registration"
        case check = "a check registration"

        var needsACLs: Bool { self == .policy || self == .role || self == .token }
        /// False for the records that an agent registers at each of its starts.
        var isKeptByServers: Bool { self != .service && self != .check }

        var noun: (singular: String, plural: String) {
            switch self {
            case .key: ("key", "keys")
            case .policy: ("ACL policy", "ACL policies")
            case .role: ("ACL role", "ACL roles")
            case .token: ("ACL token", "ACL tokens")
            case .configEntry: ("config entry", "config entries")
            case .node: ("catalog registration", "catalog registrations")
            case .service: ("service", "services")
            case .check: ("check", "checks")
            }
        }
    }

    let kind: Kind
    let file: String
    /// The position in the file's list, if it has one.
    var position: Int?
    let body: JSONValue

    /// Identifies the record for the user, without a secret.
    var name: String {
        func first(of names: String...) -> String? {
            let values = names.map { name in body.members.last { $0.name.lowercased() == name }?.value.text ?? "" }
            return values.first { !$0.isEmpty }
        }

        let name: String? =
            switch kind {
            case .key: first(of: "key")
            case .policy, .role: first(of: "name")
            case .token: first(of: "description", "accessorid")
            case .configEntry: [first(of: "kind"), first(of: "name")].compactMap { $0 }.joined(separator: "/")
            case .node: first(of: "node")
            case .service, .check: first(of: "id", "checkid", "name")
            }
        return name ?? "unnamed"
    }

    func error(_ message: String) -> FormatError {
        let entry = position.map { "entry \($0 + 1): " } ?? ""
        let advice = kind == .key ? "" : Self.advice(readAs: kind.rawValue)
        return FormatError("\(file): \(entry)\(message.trimmingWhitespace())\(advice)")
    }

    static func advice(readAs kind: String) -> String {
        "\nThis was read as \(kind). If the file is the value of a key, move it into the subfolder kv."
    }

    /// Returns true for ACL rules. Agent settings also have `acl`, `peering` and `service`, but with other contents.
    static func isRules(_ document: JSONValue) -> Bool {
        func members(_ value: JSONValue) -> [(name: String, value: JSONValue)] {
            value.members + value.elements.flatMap(\.members)
        }

        return document.members.contains { name, value in
            switch name {
            case "acl", "keyring", "mesh", "operator", "peering":
                !value.text.isEmpty
            case "agent", "event", "key", "node", "query", "service", "session":
                members(value).allSatisfy { $0.value.text.isEmpty }
                    && members(value).flatMap { members($0.value) }.contains { $0.name == "policy" }
            default:
                name.hasSuffix("_prefix") && value.text.isEmpty
            }
        }
    }
}

extension SeedRecord.Kind {
    /// Recognizes a request body by fields that an agent's settings don't have. Returns nil for other documents.
    init?(of body: JSONValue) throws(FormatError) {
        let names = Set(body.members.map { $0.name.lowercased().replacing("_", with: "") })
        func has(_ fields: String...) -> Bool {
            !names.isDisjoint(with: fields)
        }

        let hasGrants = has("policies", "roles", "serviceidentities", "nodeidentities", "templatedpolicies")
        if has("secretid", "accessorid") || hasGrants && !has("name") {
            self = .token
        } else if has("kind") {
            // Gateways are both kinds of services and kinds of config entries.
            self = has("id", "address", "port", "proxy", "tags", "check", "checks") ? .service : .configEntry
        } else if has("rules") {
            self = .policy
        } else if has("node") {
            self = .node
        } else if has("bindtype") || has("name") && has("type", "service", "template") {
            throw FormatError(
                "this looks like an auth method, a binding rule or a prepared query, which seed data doesn't support; "
                    + "create it after the start. If the file is the value of a key, move it into the subfolder kv"
            )
        } else if !has("name") {
            return nil
        } else if hasGrants || has("description") {
            self = .role
        } else {
            self = has("ttl", "interval", "serviceid", "aliasnode", "aliasservice") ? .check : .service
        }
    }
}

/// The form in `simulation.seed_records`.
extension SeedRecord: JSONConvertible {
    var document: JSONValue {
        .object(merging: ["kind": kind.rawValue, "file": file, "position": position, "body": body])
    }

    init?(document: JSONValue) {
        guard let kind = Kind(rawValue: document.text("kind")), let body = document["body"] else { return nil }
        let position = UInt32(document.text("position")).map { Int($0) }
        self.init(kind: kind, file: document.text("file"), position: position, body: body)
    }
}
