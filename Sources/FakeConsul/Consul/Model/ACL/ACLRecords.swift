// SPDX-License-Identifier: MIT

/// An ACL token. Clients that send its secret have the permissions of its policies, roles and identities.
struct ACLToken: Sendable, Equatable, ACLHashed {
    /// A human-readable name. It need not be unique.
    var name = ""
    /// The token's public ID.
    var accessorID = ""
    var secretID = ""
    var description = ""
    var policies: [ACLLink] = []
    var roles: [ACLLink] = []
    var serviceIdentities: [ACLServiceIdentity] = []
    var nodeIdentities: [ACLNodeIdentity] = []
    var templatedPolicies: [ACLTemplatedPolicy] = []
    /// True if the token is only valid in its own datacenter.
    var isLocal = false
    /// The auth method that created the token; empty for none.
    var authMethod = ""
    /// Nil if the token never expires.
    var expirationTime: Instant?
    /// The requested lifetime of a new token; zero for none. Always zero in stored tokens.
    var expirationTTL = Duration.zero
    var createTime = Instant.zeroValue
    /// Nil is encoded as null.
    var hash: [UInt8]?
    var indexes = RaftIndexes()

    /// The secret of the anonymous token, which applies to requests without a token.
    static let anonymousSecret = "anonymous"
    /// Replaces token secrets in responses to clients that cannot write ACLs.
    static let redactedSecret = "<hidden>"
    static let bootstrapDescription = "Bootstrap Token (Global Management)"

    var isUnprivileged: Bool {
        policies.isEmpty && roles.isEmpty && serviceIdentities.isEmpty && nodeIdentities.isEmpty
            && templatedPolicies.isEmpty
    }

    func isExpired(at now: Instant) -> Bool {
        expirationTime.map { $0 < now } ?? false
    }

    func add(to hasher: inout ACLHash) {
        hasher.add(description)
        hasher.add(isLocal ? "local" : "global")
        hasher.add(policies)
        hasher.add(roles)
        hasher.add(serviceIdentities)
        hasher.add(nodeIdentities)
        hasher.add(templatedPolicies)
    }
}

extension ACLToken: GoStruct {
    static let shape = JSONStruct.aliased(
        "structs.ACLToken",
        adding: ["ExpirationTTL interface {}", "Hash string"]
    )

    mutating func members(_ field: inout some FieldVisitor) {
        if field.has(.tokenNames) {
            field("Name", &name, .omitEmpty)
        }

        field("AccessorID", &accessorID)
        field("SecretID", &secretID)
        field("Description", &description)
        field("Policies", &policies, .omitEmpty)
        field("Roles", &roles, .omitEmpty)
        field("ServiceIdentities", &serviceIdentities, .omitEmpty, type: "structs.ACLServiceIdentities")
        field("NodeIdentities", &nodeIdentities, .omitEmpty, type: "structs.ACLNodeIdentities")

        if field.has(.templatedPolicies) {
            field(
                "TemplatedPolicies",
                &templatedPolicies,
                .omitEmpty,
                type: "structs.ACLTemplatedPolicies"
            )
        }

        field("Local", &isLocal)
        field("AuthMethod", &authMethod, .omitEmpty)
        field("ExpirationTime", &expirationTime, .omitEmpty)
        field("ExpirationTTL", &expirationTTL, .omitEmpty)
        field("CreateTime", &createTime)
        field("Hash", &storedHash)
        field.indexes(&indexes)
    }

    init(_ object: inout JSONObjectReader) {
        roles = object.aclLinks("Roles", type: "structs.ACLTokenRoleLink")
        object.read(&self, except: "Roles")
    }
}

/// A named set of rules, which tokens and roles refer to.
struct ACLPolicy: GoStruct, Sendable, Equatable, ACLHashed {
    var id = ""
    var name = ""
    var description = ""
    /// The rules in HCL or JSON, as the client wrote them.
    var rules = ""
    /// The datacenters in which it is valid; nil or empty for all.
    var datacenters: [String]?
    /// Nil is encoded as null.
    var hash: [UInt8]?
    var indexes = RaftIndexes()

    func add(to hasher: inout ACLHash) {
        hasher.add(name)
        hasher.add(description)
        hasher.add(rules)
        for datacenter in datacenters ?? [] {
            hasher.add(datacenter)
        }
    }

    func applies(in datacenter: String) -> Bool {
        datacenters.map { $0.isEmpty || $0.contains(datacenter) } ?? true
    }

    static let shape = JSONStruct.aliased("structs.ACLPolicy", adding: ["Hash string"])

    mutating func members(_ field: inout some FieldVisitor) {
        field("ID", &id)
        field("Name", &name)
        field("Description", &description)
        field("Rules", &rules)
        field("Datacenters", &datacenters, .omitEmpty)
        field("Hash", &storedHash)
        field.indexes(&indexes)
    }

    /// Writes the form used in lists, without the rules.
    func writeStub(to json: inout JSONWriter) {
        json.object { json in
            json.member("ID", id)
            json.member("Name", name)
            json.member("Description", description)
            json.member("Datacenters", datacenters)
            json.base64("Hash", hash)
            json.indexes(indexes)
        }
    }

    static let globalManagementID = "00000000-0000-0000-0000-000000000001"

    /// The policies that every cluster has; their rules cannot be changed.
    static let builtin = [
        ACLPolicy(
            id: globalManagementID,
            name: "global-management",
            description: "A built-in policy that grants read and write access to all Consul features",
            rules: globalRules("write")
        ),
        ACLPolicy(
            id: "00000000-0000-0000-0000-000000000002",
            name: "builtin/global-read-only",
            description: "A built-in policy that grants read-only access to all Consul features",
            rules: globalRules("read")
        ),
    ]

    /// Returns the name of a built-in policy for error messages, or nil for other policies.
    static func builtinName(_ id: String) -> String? {
        builtin.first { $0.id == id }?.name
    }

    /// Returns rules that grant one access level to everything. Clients can read this text, so it must equal Consul's.
    private static func globalRules(_ level: String) -> String {
        let prefixed: (String) -> String = { "\($0)_prefix \"\" {\n\tpolicy = \"\(level)\"\n}" }
        let global: (String) -> String = { "\($0) = \"\(level)\"" }
        let service = "service_prefix \"\" {\n\tpolicy = \"\(level)\"\n\tintentions = \"\(level)\"\n}"
        let parts = [
            "",
            global("acl"),
            prefixed("agent"),
            prefixed("event"),
            prefixed("key"),
            global("keyring"),
            prefixed("node"),
            global("operator"),
            global("mesh"),
            global("peering"),
            prefixed("query"),
            service,
            prefixed("session"),
        ]

        return parts.joined(separator: "\n")
    }
}

/// A named set of policies and identities, which tokens refer to.
struct ACLRole: Sendable, Equatable, ACLHashed {
    var id = ""
    var name = ""
    var description = ""
    var policies: [ACLLink] = []
    var serviceIdentities: [ACLServiceIdentity] = []
    var nodeIdentities: [ACLNodeIdentity] = []
    var templatedPolicies: [ACLTemplatedPolicy] = []
    /// Nil is encoded as null.
    var hash: [UInt8]?
    var indexes = RaftIndexes()

    func add(to hasher: inout ACLHash) {
        hasher.add(name)
        hasher.add(description)
        hasher.add(policies)
        hasher.add(serviceIdentities)
        hasher.add(nodeIdentities)
        hasher.add(templatedPolicies)
    }
}

extension ACLRole: GoStruct {
    static let shape = JSONStruct.aliased("structs.ACLRole", adding: ["Hash string"])

    mutating func members(_ field: inout some FieldVisitor) {
        field("ID", &id)
        field("Name", &name)
        field("Description", &description)
        field("Policies", &policies, .omitEmpty)
        field("ServiceIdentities", &serviceIdentities, .omitEmpty, type: "structs.ACLServiceIdentities")
        field("NodeIdentities", &nodeIdentities, .omitEmpty, type: "structs.ACLNodeIdentities")

        if field.has(.templatedPolicies) {
            field(
                "TemplatedPolicies",
                &templatedPolicies,
                .omitEmpty,
                type: "structs.ACLTemplatedPolicies"
            )
        }

        field("Hash", &storedHash)
        field.indexes(&indexes)
    }

    init(_ object: inout JSONObjectReader) {
        policies = object.aclLinks("Policies", type: "structs.ACLRolePolicyLink")
        object.read(&self, except: "Policies")
    }
}

/// A way to exchange credentials from another system for an ACL token.
struct ACLAuthMethod: Sendable, Equatable {
    var name = ""
    /// `jwt`, `kubernetes` ...
    var type = ""
    var displayName = ""
    var description = ""
    /// The maximum lifetime of its tokens; zero for no limit.
    var maxTokenTTL = Duration.zero
    /// `local` or `global`; empty for `local`.
    var tokenLocality = ""
    /// The template for the names of its tokens; empty if they get none.
    var tokenNameFormat = ""
    /// The settings for the type; nil is written as null.
    var config: JSONValue?
    var indexes = RaftIndexes()
}

extension ACLAuthMethod: GoStruct {
    static let shape = JSONStruct.aliased("structs.ACLAuthMethod", adding: ["MaxTokenTTL interface {}"])

    mutating func members(_ field: inout some FieldVisitor) {
        visitStubFields(&field)
        field("Config", &config)
        field.indexes(&indexes)
    }

    private mutating func visitStubFields(_ field: inout some FieldVisitor) {
        field("MaxTokenTTL", &maxTokenTTL, .omitEmpty)
        field("Name", &name)
        field("Type", &type)
        field("DisplayName", &displayName, .omitEmpty)
        field("Description", &description, .omitEmpty)
        field("TokenLocality", &tokenLocality, .omitEmpty)

        if field.has(.tokenNames) {
            field("TokenNameFormat", &tokenNameFormat, .omitEmpty)
        }
    }

    /// Keeps the order of the settings.
    init(_ object: inout JSONObjectReader) {
        config = object.interfaceMap("Config").map { .object($0) }
        object.read(&self, except: "Config")
    }

    /// Writes the form used in lists, without the configuration.
    func writeStub(to json: inout JSONWriter) {
        var copy = self
        json.object { json in
            copy.visitStubFields(&json)
            json.indexes(indexes)
        }
    }
}

/// Grants a role, a policy or an identity to clients that log in with an auth method.
struct ACLBindingRule: GoStruct, Sendable, Equatable {
    /// The kind of grant. `service` and `node` stand for identities.
    enum BindType: String, Sendable {
        case service, node, role, policy, templatedPolicy = "templated-policy"
    }

    var id = ""
    var description = ""
    var authMethod = ""
    /// A filter expression that a client's verified identity must match; empty to match all clients.
    var selector = ""
    /// The bind type as the client wrote it. In stored rules, it is always a valid `BindType`.
    var bindType = ""
    /// The name of the role, policy or identity to grant, with `${...}` for the identity's variables. Template names
    /// have no variables.
    var bindName = ""
    /// The variables of a template, which may contain `${...}`, too.
    var bindVars: ACLTemplatedPolicy.Variables?
    var indexes = RaftIndexes()

    static let shape = JSONStruct.plain("structs.ACLBindingRule")

    mutating func members(_ field: inout some FieldVisitor) {
        field("ID", &id)
        field("Description", &description)
        field("AuthMethod", &authMethod)
        field("Selector", &selector)
        field("BindType", &bindType)
        field("BindName", &bindName)

        if field.has(.templatedPolicies) {
            field("BindVars", &bindVars, .omitEmpty)
        }

        field.indexes(&indexes)
    }
}
