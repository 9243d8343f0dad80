// SPDX-License-Identifier: MIT

/// Changes to the ACL tables (`consul agent/consul/state/acl.go`).
extension StateStore {
    func apply(_ command: ACLCommand, index: UInt64) -> CommandResult {
        let before = acl
        authorizers.removeAll()

        do throws(StateError) {
            try perform(command, index: index)
            return .done
        } catch {
            // A batch is applied atomically.
            acl = before
            return .rejected(error.message)
        }
    }

    private func perform(_ command: ACLCommand, index: UInt64) throws(StateError) {
        if let secret = command.serverManagementToken {
            acl.serverManagementToken = secret
        }

        for token in command.tokens {
            if let resetIndex = command.resetIndex {
                try bootstrap(token, resetIndex: resetIndex, index: index)
            } else {
                try set(token, command.options, index: index)
            }
        }

        for policy in command.policies {
            try set(policy, index: index)
        }

        for role in command.roles {
            try set(role, command.options, index: index)
        }

        for rule in command.bindingRules {
            try set(rule, index: index)
        }

        for method in command.authMethods {
            acl.authMethods.insert(method, index: index)
            touch(.aclAuthMethods, method.key)
        }

        for id in command.deleted {
            switch command.kind {
            case .token: try deleteToken(id, index: index)
            case .policy: try deletePolicy(id, index: index)
            case .role: deleteRole(id, index: index)
            case .bindingRule: deleteBindingRule(.uuid(id), index: index)
            case .authMethod: deleteAuthMethod(id, index: index)
            }
        }
    }

    func touch(_ table: WatchKey.Table, _ key: KVKey) {
        touch(.table(table))
        touch(.record(table, key))
    }

    // MARK: Tokens

    private func bootstrap(_ token: ACLToken, resetIndex: UInt64, index: UInt64) throws(StateError) {
        if let bootstrapped = acl.bootstrapIndex {
            guard resetIndex != 0 else { throw StateError("ACL bootstrap no longer allowed") }
            guard resetIndex == bootstrapped else {
                throw StateError("Invalid ACL bootstrap reset index")
            }
        }

        do throws(StateError) {
            try set(token, ACLCommand.Options(), index: index)
        } catch {
            throw StateError("failed inserting bootstrap token: \(error.message)")
        }

        acl.bootstrapIndex = index
    }

    private func set(
        _ token: ACLToken,
        _ options: ACLCommand.Options,
        index: UInt64
    ) throws(StateError) {
        guard !token.secretID.isEmpty else { throw StateError("Missing ACL Token SecretID") }
        guard !token.accessorID.isEmpty else { throw StateError("Missing ACL Token AccessorID") }

        if options.isReplication && token.isLocal {
            throw StateError("Cannot replicate local tokens")
        }

        let policies = try count(token.policies, in: acl.policies, "policy", options)
        let roles = try count(token.roles, in: acl.roles, "role", options)
        if !token.authMethod.isEmpty,
            !options.isReplication,
            acl.authMethod(named: token.authMethod) == nil
        {
            throw StateError("No such auth method with Name: \(token.authMethod)")
        }

        if options.prohibitsUnprivileged,
            policies == 0,
            roles == 0,
            token.serviceIdentities.isEmpty,
            token.nodeIdentities.isEmpty,
            token.templatedPolicies.isEmpty
        {
            throw .tokenWithoutPrivileges
        }

        if let original = acl.tokens[secondary: token.secondaryKey], original.secretID != token.secretID {
            throw StateError("The ACL Token SecretID field is immutable")
        }

        let stored = acl.tokens.insert(token.hash == nil ? token.hashed : token, index: index)
        touch(.aclTokens, stored.key)
    }

    /// Counts the links that refer to an existing record. Throws on a dangling link, unless the options allow it.
    private func count<Record: ACLRecord>(
        _ links: [ACLLink],
        in table: RecordTable<Record>,
        _ kind: String,
        _ options: ACLCommand.Options
    ) throws(StateError) -> Int {
        var valid = 0
        for link in links {
            let key: KVKey
            do throws(ConsulError) {
                key = try ACLTables.key(link.id, of: kind)
            } catch {
                throw StateError(error.message)
            }

            if table[secondary: key] != nil {
                valid += 1
            } else if !options.allowsMissingLinks {
                throw StateError("No such \(kind) with ID: \(link.id)")
            }
        }

        return valid
    }

    private func deleteToken(_ accessor: String, index: UInt64) throws(StateError) {
        guard let token = acl.tokens[secondary: .uuid(accessor)] else { return }
        guard token.accessorID != Authorizer.anonymousID else {
            throw StateError("Deletion of the builtin anonymous token is not permitted")
        }
        remove(token, index: index)
    }

    private func remove(_ token: ACLToken, index: UInt64) {
        _ = acl.tokens.remove(token.key, index: index)
        touch(.aclTokens, token.key)
    }

    // MARK: Policies and roles

    private func set(_ policy: ACLPolicy, index: UInt64) throws(StateError) {
        guard !policy.id.isEmpty else { throw StateError("Missing ACL Policy ID") }
        guard !policy.name.isEmpty else { throw StateError("Missing ACL Policy Name") }

        if let name = ACLPolicy.builtinName(policy.id), acl.policies[secondary: policy.secondaryKey] != nil {
            let builtin = ACLPolicy.builtin.first { $0.id == policy.id }
            guard policy.rules == builtin?.rules else {
                throw StateError("Changing the Rules for the builtin \(name) policy is not permitted")
            }
            guard policy.datacenters?.isEmpty ?? true else {
                throw StateError("Changing the Datacenters of the builtin \(name) policy is not permitted")
            }
        }

        if let other = acl.policy(named: policy.name), other.secondaryKey != policy.secondaryKey {
            throw StateError("A policy with name \(GoQuote.quote(policy.name)) already exists")
        }

        let stored = acl.policies.insert(policy, index: index)
        touch(.aclPolicies, stored.secondaryKey)
    }

    private func deletePolicy(_ id: String, index: UInt64) throws(StateError) {
        guard let policy = acl.policies[secondary: .uuid(id)] else { return }
        if let name = ACLPolicy.builtinName(policy.id) {
            throw StateError("Deletion of the builtin \(name) policy is not permitted")
        }
        _ = acl.policies.remove(policy.key, index: index)
        touch(.aclPolicies, policy.secondaryKey)
    }

    private func set(_ role: ACLRole, _ options: ACLCommand.Options, index: UInt64) throws(StateError) {
        guard !role.id.isEmpty else { throw StateError("Missing ACL Role ID") }
        guard !role.name.isEmpty else { throw StateError("Missing ACL Role Name") }

        if let other = acl.roles[role.key], other.secondaryKey != role.secondaryKey {
            throw StateError("A role with name \(GoQuote.quote(role.name)) already exists")
        }

        _ = try count(role.policies, in: acl.policies, "policy", options)
        let stored = acl.roles.insert(role, index: index)
        touch(.aclRoles, stored.secondaryKey)
    }

    private func deleteRole(_ id: String, index: UInt64) {
        guard let role = acl.roles[secondary: .uuid(id)] else { return }
        _ = acl.roles.remove(role.key, index: index)
        touch(.aclRoles, role.secondaryKey)
    }

    // MARK: Auth methods

    private func set(_ rule: ACLBindingRule, index: UInt64) throws(StateError) {
        guard acl.authMethod(named: rule.authMethod) != nil else {
            throw StateError("failed inserting acl binding rule: auth method not found")
        }
        acl.bindingRules.insert(rule, index: index)
        touch(.aclBindingRules, rule.key)
    }

    private func deleteBindingRule(_ key: KVKey, index: UInt64) {
        if acl.bindingRules.remove(key, index: index) != nil {
            touch(.aclBindingRules, key)
        }
    }

    /// Deletes an auth method with its binding rules and tokens. Only tokens with the method's locality are deleted.
    private func deleteAuthMethod(_ name: String, index: UInt64) {
        guard let method = acl.authMethods.remove(.folded(name), index: index) else { return }

        touch(.aclAuthMethods, method.key)
        for rule in acl.bindingRules(ofMethod: method.name) {
            deleteBindingRule(rule.key, index: index)
        }

        let isGlobal = method.tokenLocality == "global"
        for token in acl.tokens.all where KVKey.folded(token.authMethod) == method.key && token.isLocal != isGlobal {
            remove(token, index: index)
        }
    }
}

extension StateError {
    static let tokenWithoutPrivileges = StateError("Token has no privileges")
}
