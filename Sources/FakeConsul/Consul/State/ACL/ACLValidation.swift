// SPDX-License-Identifier: MIT

/// The checks of policies and roles before they are written (`consul agent/consul/acl_endpoint.go`).
enum ACLValidation {
    /// Returns the policy if it is valid (`PolicySet`).
    static func validated(
        _ policy: ACLPolicy,
        in acl: ACLTables,
        _ release: ConsulRelease
    ) throws(ConsulError) -> ACLPolicy {
        guard !policy.name.isEmpty else { throw .internal("Invalid Policy: no Name is set") }

        try attempt(ACLNames.validatePolicy(policy.name))
        if !policy.id.isEmpty && !UUIDText.isValid(policy.id) {
            throw .internal("Policy ID invalid UUID")
        }

        try checkIdentity(of: policy, in: acl)
        _ = try attempt(ACLRules(parsing: policy.rules, isStrict: release.has(.ruleKeysOnce)))
        return policy
    }

    private static func checkIdentity(of policy: ACLPolicy, in acl: ACLTables) throws(ConsulError) {
        let sameName = acl.policy(named: policy.name)
        let name = GoQuote.quote(policy.name)
        if policy.id.isEmpty {
            guard sameName == nil else {
                throw .internal("Invalid Policy: A Policy with Name \(name) already exists")
            }
            return
        }

        guard let existing = acl.policy(withID: policy.id) else {
            throw .internal("cannot find policy \(policy.id)")
        }

        if existing.name != policy.name && sameName != nil {
            throw .internal("Invalid Policy: A policy with name \(name) already exists")
        }

        guard let builtin = ACLPolicy.builtinName(policy.id) else { return }

        if policy.datacenters != nil {
            throw .internal("Changing the Datacenters of the \(builtin) policy is not permitted")
        }
        if policy.rules != existing.rules {
            throw .internal("Changing the Rules for the builtin \(builtin) policy is not permitted")
        }
    }

    /// Throws if the role's name or ID is invalid or conflicts with another role (`RoleSet`).
    static func checkIdentity(of role: ACLRole, in acl: ACLTables) throws(ConsulError) {
        guard !role.name.isEmpty else { throw .internal("Invalid Role: no Name is set") }
        guard ACLNames.isRole(role.name) else {
            throw .internal("Invalid Role: invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
        }

        let sameName = acl.roles[role.key]
        if role.id.isEmpty {
            guard sameName == nil else {
                throw .internal("Invalid Role: A Role with Name \(GoQuote.quote(role.name)) already exists")
            }
            return
        }

        guard UUIDText.isValid(role.id) else { throw .internal("Role ID invalid UUID") }
        guard let existing = acl.role(withID: role.id) else {
            throw .internal("cannot find role \(role.id)")
        }

        if existing.name != role.name && sameName != nil {
            throw .internal("Invalid Role: A role with name \(GoQuote.quote(role.name)) already exists")
        }
    }

    static func normalize(_ role: inout ACLRole, in acl: ACLTables) throws(ConsulError) {
        role.policies = try ACLLink.resolved(
            role.policies,
            "policy",
            named: { acl.policy(named: $0)?.id }
        )

        role.serviceIdentities = try ACLServiceIdentity.validated(role.serviceIdentities, on: "role")
        role.nodeIdentities = try ACLNodeIdentity.validated(role.nodeIdentities, on: "role")
        role.templatedPolicies = try ACLTemplatedPolicy.validated(role.templatedPolicies, on: .role)
    }
}

extension ACLServiceIdentity {
    static func validated(
        _ identities: [ACLServiceIdentity],
        on owner: String,
        isLocal: Bool = false
    ) throws(ConsulError) -> [ACLServiceIdentity] {
        for identity in identities {
            let name = GoQuote.quote(identity.serviceName)
            guard !identity.serviceName.isEmpty else {
                throw .internal("Service identity is missing the service name field on this \(owner)")
            }

            if isLocal, identity.datacenters?.isEmpty == false {
                throw .internal("Service identity \(name) cannot specify a list of datacenters on a local token")
            }

            try reject(
                if: !ACLNames.isIdentity(identity.serviceName),
                .internal(
                    "Service identity \(name) has an invalid name. "
                        + "Only lowercase alphanumeric characters, '-' and '_' are allowed"
                )
            )
        }

        return deduplicated(identities)
    }
}

extension ACLNodeIdentity {
    static func validated(
        _ identities: [ACLNodeIdentity],
        on owner: String
    ) throws(ConsulError) -> [ACLNodeIdentity] {
        for identity in identities {
            guard !identity.nodeName.isEmpty else {
                throw .internal("Node identity is missing the node name field on this \(owner)")
            }
            guard !identity.datacenter.isEmpty else {
                throw .internal("Node identity is missing the datacenter field on this \(owner)")
            }

            try reject(
                if: !ACLNames.isIdentity(identity.nodeName),
                .internal(
                    "Node identity has an invalid name. "
                        + "Only lowercase alphanumeric characters, '-' and '_' are allowed"
                )
            )
        }

        return deduplicated(identities)
    }
}

extension ACLTemplatedPolicy {
    enum Owner: String {
        case token, role
    }

    static func validated(
        _ policies: [ACLTemplatedPolicy],
        on owner: Owner
    ) throws(ConsulError) -> [ACLTemplatedPolicy] {
        var validated = policies
        for (index, policy) in policies.enumerated() {
            let name = GoQuote.quote(policy.templateName)
            guard !policy.templateName.isEmpty else {
                throw .internal("templated policy is missing the template name field on this \(owner.rawValue)")
            }
            guard let template = ACLTemplate.named(policy.templateName) else {
                throw .internal(
                    owner == .token
                        ? "no such ACL templated policy with Name \(name)"
                        : "templated policy with an invalid templated name: \(policy.templateName) for this role"
                )
            }

            let message =
                owner == .token
                ? "validation error for templated policy \(name)"
                : "encountered role with invalid templated policy"

            try attempt(template.validate(policy.variables)) { .internal("\(message): \($0)") }
            // Roles keep an ID that the client sent.
            if owner == .token || policy.templateID.isEmpty {
                validated[index].templateID = template.id
            }
        }

        return deduplicated(validated)
    }
}
