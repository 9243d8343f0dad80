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
            try ACLValidation.checkIdentity(of: role, in: view.store.acl)
            var role = role
            if role.id.isEmpty {
                role.id = view.newID { $0.acl.role(withID: $1) != nil || ACLUUID.isReserved($1) }
            }

            try ACLValidation.normalize(&role, in: view.store.acl)
            role.serviceIdentities = view.cluster.random.storedOrders.inMapOrder(role.serviceIdentities)
            let key = role.id
            let store = view.store
            return .change(ACLCommand(kind: .role, roles: [role.hashed])) {
                .json(store.acl.role(withID: key).map(store.acl.named) ?? ACLRole())
            }
        }
    }

    private static func delete(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclDeletion(.role) { (acl, id) throws(ConsulError) in
            try acl.role(id: id) == nil ? nil : ACLCommand(kind: .role, deleted: [id])
        }
    }
}
