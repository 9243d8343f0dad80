// SPDX-License-Identifier: MIT

/// The ACL tables: tokens, policies, roles, binding rules and auth methods.
struct ACLTables: ACLSource, BinaryRecord {
    var tokens = RecordTable<ACLToken>()
    var policies = RecordTable<ACLPolicy>()
    var roles = RecordTable<ACLRole>()
    var bindingRules = RecordTable<ACLBindingRule>()
    var authMethods = RecordTable<ACLAuthMethod>()
    /// The index of the last ACL bootstrap, or nil if there was none.
    var bootstrapIndex: UInt64?
    /// The secret of the token that servers use for requests to each other. Each new leader generates one. Empty if
    /// there is none.
    var serverManagementToken = ""

    // MARK: Looking up

    /// Returns the key for an ID.
    ///
    /// - Throws: go-memdb's error for an invalid ID.
    static func key(_ id: String, of kind: String) throws(ConsulError) -> KVKey {
        do throws(FormatError) {
            return KVKey(try UUIDText.tableKey(id))
        } catch {
            throw .internal("failed acl \(kind) lookup: index error: \(error.message)")
        }
    }

    func policy(id: String) throws(ConsulError) -> ACLPolicy? {
        policies[secondary: try Self.key(id, of: "policy")]
    }

    func policy(named name: String) -> ACLPolicy? {
        policies[.folded(name)]
    }

    func role(id: String) throws(ConsulError) -> ACLRole? {
        roles[secondary: try Self.key(id, of: "role")].map(named)
    }

    func role(named name: String) -> ACLRole? {
        roles[.folded(name)].map(named)
    }

    func token(accessor id: String) throws(ConsulError) -> ACLToken? {
        tokens[secondary: try Self.key(id, of: "token")].map(named)
    }

    func token(secret: String) -> ACLToken? {
        tokens[KVKey(secret)].map(named)
    }

    /// Returns the modify indexes of a token, its roles and their policies. An empty secret is the anonymous token.
    func modifyIndexes(ofToken secret: String) -> [UInt64] {
        guard let token = token(secret: secret.isEmpty ? ACLToken.anonymousSecret : secret) else { return [] }

        let roles = token.roles.compactMap { role(withID: $0.id) }
        let policies = (token.policies + roles.flatMap(\.policies)).compactMap { policy(withID: $0.id) }
        return [token.indexes.modify] + roles.map(\.indexes.modify) + policies.map(\.indexes.modify)
    }

    func bindingRule(id: String) throws(ConsulError) -> ACLBindingRule? {
        bindingRules[try Self.key(id, of: "binding rule")]
    }

    func authMethod(named name: String) -> ACLAuthMethod? {
        authMethods[.folded(name)]
    }

    // MARK: Names

    /// Returns the token with the current names of its policies and roles. Links to deleted ones are omitted.
    func named(_ token: ACLToken) -> ACLToken {
        var token = token
        token.policies = namedPolicies(token.policies)
        token.roles = token.roles.compactMap { link in
            roles[secondary: .uuid(link.id)].map { ACLLink(id: link.id, name: $0.name) }
        }
        return token
    }

    func named(_ role: ACLRole) -> ACLRole {
        var role = role
        role.policies = namedPolicies(role.policies)
        return role
    }

    private func namedPolicies(_ links: [ACLLink]) -> [ACLLink] {
        links.compactMap { link in
            policies[secondary: .uuid(link.id)].map { ACLLink(id: link.id, name: $0.name) }
        }
    }

    // MARK: Lists

    /// A filter for tokens. An empty field matches all tokens.
    struct TokenFilter: Sendable {
        var policy = ""
        var role = ""
        var authMethod = ""
        var serviceName = ""
        /// Excludes local tokens.
        var isGlobalOnly = false
    }

    /// Returns the matching tokens, sorted by secret.
    ///
    /// - Throws: Consul's error for more than one filter, or for an invalid ID.
    func tokens(_ filter: TokenFilter, _ release: ConsulRelease) throws(ConsulError) -> [ACLToken] {
        let filters = [
            filter.policy, filter.role, filter.authMethod, filter.serviceName,
        ].filter { !$0.isEmpty }
        guard filters.count <= 1 else {
            let others = release.has(.tokensByService) ? "policy, role, serviceName" : "policy, role"
            throw .internal("can only filter by one of \(others), or methodName at a time")
        }

        var found = tokens.all
        if !filter.policy.isEmpty {
            let id = try Self.key(filter.policy, of: "token")
            found = found.filter { $0.policies.contains { KVKey.uuid($0.id) == id } }
        }

        if !filter.role.isEmpty {
            let id = try Self.key(filter.role, of: "token")
            found = found.filter { $0.roles.contains { KVKey.uuid($0.id) == id } }
        }

        if !filter.authMethod.isEmpty {
            let method = KVKey.folded(filter.authMethod)
            found = found.filter { KVKey.folded($0.authMethod) == method }
        }

        if !filter.serviceName.isEmpty {
            let service = KVKey.folded(filter.serviceName)
            found = found.filter { Self.serviceNames(of: $0, release).contains { KVKey.folded($0) == service } }
        }

        return found.filter { !filter.isGlobalOnly || !$0.isLocal }.map(named)
    }

    /// Returns the names under which `?servicename=` finds a token.
    private static func serviceNames(of token: ACLToken, _ release: ConsulRelease) -> [String] {
        let identities = token.serviceIdentities.map(\.serviceName)
        guard release.has(.tokensByTemplatedService) else { return identities }
        let templated = token.templatedPolicies.filter { $0.templateName == ACLTemplate.service.name }
        return identities + templated.compactMap { $0.variables?.name }
    }

    /// Returns the roles, sorted by name. If a policy ID is given, returns only the roles with that policy.
    func roles(withPolicy policy: String) throws(ConsulError) -> [ACLRole] {
        guard !policy.isEmpty else { return roles.all.map(named) }
        let id = try Self.key(policy, of: "role")
        return roles.all.filter { $0.policies.contains { KVKey.uuid($0.id) == id } }.map(named)
    }

    /// Returns the rules, sorted by ID. If an auth method is given, returns only its rules.
    func bindingRules(ofMethod method: String) -> [ACLBindingRule] {
        method.isEmpty ? bindingRules.all : bindingRules.all.filter { KVKey.folded($0.authMethod) == .folded(method) }
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&tokens, &policies, &roles)
        io(&bindingRules, &authMethods)
        io(&bootstrapIndex, &serverManagementToken)
    }

    func policy(withID id: String) -> ACLPolicy? {
        policies[secondary: .uuid(id)]
    }

    func role(withID id: String) -> ACLRole? {
        roles[secondary: .uuid(id)]
    }
}

/// A record of an ACL table (`consul agent/consul/state/acl_schema.go`).
protocol ACLRecord: TableRecord {
    /// The key of the record's ID, which stays the same when it is renamed.
    var secondaryKey: KVKey { get }
    var indexes: RaftIndexes { get set }
}

extension ACLRecord {
    var secondaryKeys: [KVKey] { [secondaryKey] }
}

extension RecordTable where Record: ACLRecord {
    /// Adds a record or replaces the one with the same ID. Returns the stored record, with its indexes.
    @discardableResult
    mutating func insert(_ record: Record, index: UInt64) -> Record {
        var record = record
        let old = self[secondary: record.secondaryKey]

        // The record was renamed.
        if let old, old.key != record.key {
            remove(old.key, index: index)
        }

        record.indexes = RaftIndexes(create: old?.indexes.create ?? index, modify: index)
        restore(record)
        raiseIndex(to: index)
        return record
    }
}

extension ACLToken: ACLRecord {
    /// Tokens are sorted by their secrets, as in Consul.
    var key: KVKey { KVKey(secretID) }
    var secondaryKey: KVKey { .uuid(accessorID) }
}

extension ACLPolicy: ACLRecord {
    var key: KVKey { .folded(name) }
    var secondaryKey: KVKey { .uuid(id) }
}

extension ACLRole: ACLRecord {
    var key: KVKey { .folded(name) }
    var secondaryKey: KVKey { .uuid(id) }
}

extension ACLBindingRule: ACLRecord {
    var key: KVKey { .uuid(id) }
    var secondaryKey: KVKey { key }
}

extension ACLAuthMethod: ACLRecord {
    var key: KVKey { .folded(name) }
    var secondaryKey: KVKey { key }
}

extension KVKey {
    static func folded(_ name: String) -> KVKey {
        KVKey(name.lowercased())
    }

    /// Returns the bytes of a UUID, or the string's own bytes if it is not a UUID.
    static func uuid(_ id: String) -> KVKey {
        KVKey((try? UUIDText.tableKey(id)) ?? Array(id.utf8))
    }
}

/// A source of policies and roles: a server's tables or a client agent's cache.
protocol ACLSource {
    func policy(withID id: String) -> ACLPolicy?
    func role(withID id: String) -> ACLRole?
}

extension ACLToken {
    /// Returns the links to the token's own policies and to those of its roles.
    func policyLinks(with roles: [ACLRole]) -> [ACLLink] {
        ACLLink.deduplicated(policies + roles.flatMap(\.policies))
    }

    /// Returns all policies that apply to the token in a datacenter, without duplicates: its own, those of its roles,
    /// and those generated for its identities and templates
    /// (`consul agent/consul/acl.go resolvePoliciesForIdentity`).
    func policies(from source: some ACLSource, in datacenter: String) -> [ACLPolicy] {
        let roles = roles.compactMap { source.role(withID: $0.id) }
        let links = policyLinks(with: roles)
        let services = ACLServiceIdentity.deduplicated(serviceIdentities + roles.flatMap(\.serviceIdentities))
        let nodes = ACLNodeIdentity.deduplicated(nodeIdentities + roles.flatMap(\.nodeIdentities))
        let templated = ACLTemplatedPolicy.deduplicated(templatedPolicies + roles.flatMap(\.templatedPolicies))
        var all = links.compactMap { source.policy(withID: $0.id) }
        all += services.map { $0.policy() } + nodes.map { $0.policy() } + templated.compactMap(\.policy)
        return all.filter { $0.applies(in: datacenter) }
    }

    func authorizer(
        from source: some ACLSource,
        in datacenter: String,
        fallback: Authorizer.Fallback
    ) -> Authorizer {
        let policies = policies(from: source, in: datacenter)
        let builtin = policies.count == 1 ? Self.builtinRules[policies[0].rules] : nil
        return Authorizer(accessorID: accessorID, rules: builtin ?? Self.compile(policies), fallback: fallback)
    }

    /// By their text. Every server of every run needs them for the agents' token.
    private static let builtinRules = Dictionary(
        uniqueKeysWithValues: ACLPolicy.builtin.map { ($0.rules, compile([$0])) }
    )

    private static func compile(_ policies: [ACLPolicy]) -> CompiledACLRules {
        // Rules are parsed before they are stored, so none are lost here.
        CompiledACLRules(policies.compactMap { try? ACLRules(parsing: $0.rules) })
    }
}
