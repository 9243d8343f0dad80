// SPDX-License-Identifier: MIT

/// Roles (`consul agent/acl_endpoint.go`, `agent/consul/acl_endpoint.go`).
enum ACLRoleEndpoint: Endpoint {
    static let routes = [
        Route("/v1/acl/roles", (.get, list)),
        Route("/v1/acl/role", (.put, set)),
        Route("/v1/acl/role/name/", (.get, readByName)),
        Route("/v1/acl/role/", (.get, read), (.put, set), (.delete, delete)),
    ]

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        let policy = call.query["policy"] ?? ""
        return try call.aclList(.role) { (view) throws(ConsulError) in
            .json(try view.store.acl.roles(withPolicy: policy), index: view.store.acl.roles.index)
        }
    }

    private static func read(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclRecord(.role, in: \.roles) { (acl, id) throws(ConsulError) in try acl.role(id: id) }
    }

    private static func readByName(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclRecord(.role, by: "Name", in: \.roles) { $0.role(named: $1) }
    }

    private static func set(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        // Empty for a new role.
        let id = call.tailText
        try call.rejectNamespaces()
        var requested: ACLRole = try call.decodeACL("Role decoding failed")
        guard requested.id.isEmpty || requested.id == id else {
            throw .badRequest("Role ID in URL and payload do not match")
        }

        requested.id = id
        let role = requested
        return call.aclWrite("role", in: call.primaryDatacenter) { (view) throws(ConsulError) in
            try checkIdentity(of: role, in: view.store.acl)
            var role = role
            if role.id.isEmpty {
                role.id = view.newID { $0.acl.role(withID: $1) != nil || ACLUUID.isReserved($1) }
            }

            try normalize(&role, in: view.store.acl)
            role.serviceIdentities = view.cluster.random.storedOrders.inMapOrder(role.serviceIdentities)
            let key = role.id
            let store = view.store
            return .change(ACLCommand(kind: .role, roles: [role.hashed])) {
                .json(store.acl.role(withID: key).map(store.acl.named) ?? ACLRole())
            }
        }
    }

    /// Throws if the role's name or ID is invalid or conflicts with another role (`RoleSet`).
    private static func checkIdentity(of role: ACLRole, in acl: ACLTables) throws(ConsulError) {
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

    private static func normalize(_ role: inout ACLRole, in acl: ACLTables) throws(ConsulError) {
        role.policies = try ACLLink.resolved(
            role.policies,
            "policy",
            named: { acl.policy(named: $0)?.id }
        )

        role.serviceIdentities = try ACLServiceIdentity.validated(role.serviceIdentities, on: "role")
        role.nodeIdentities = try ACLNodeIdentity.validated(role.nodeIdentities, on: "role")
        role.templatedPolicies = try ACLTemplatedPolicy.validated(role.templatedPolicies, on: .role)
    }

    private static func delete(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclDeletion(.role) { (acl, id) throws(ConsulError) in
            try acl.role(id: id) == nil ? nil : ACLCommand(kind: .role, deleted: [id])
        }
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
