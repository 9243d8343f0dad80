// SPDX-License-Identifier: MIT

/// Policies (`consul agent/acl_endpoint.go`, `agent/consul/acl_endpoint.go`).
enum ACLPolicyEndpoint: Endpoint {
    static let routes = [
        Route("/v1/acl/policies", (.get, list)),
        Route("/v1/acl/policy", (.put, create)),
        Route("/v1/acl/policy/", (.get, read), (.put, update), (.delete, delete)),
        Route("/v1/acl/policy/name/", (.get, readByName)),
    ]

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclList(.policy) { view in
            let policies = view.store.acl.policies
            return .json(index: policies.index) { json in
                json.array { json in
                    for policy in policies.all {
                        policy.writeStub(to: &json)
                    }
                }
            }
        }
    }

    private static func read(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclRecord(.policy, in: \.policies) { (acl, id) throws(ConsulError) in
            try acl.policy(id: id)
        }
    }

    private static func readByName(_ call: Call) throws(ConsulError) -> Operation {
        _ = try call.aclName(orReject: "Missing policy Name")
        // Consul decodes the name a second time.
        guard let name = PercentEncoding.decodeQueryPart(call.tail) else {
            throw .internal("invalid URL escape \(GoQuote.quote(PercentEncoding.invalidEscape(in: call.tail[...])))")
        }
        return try call.aclRecord(.policy, in: \.policies) { acl, _ in acl.policy(named: name) }
    }

    private static func create(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        let policy = try decode(call)
        guard policy.id.isEmpty else {
            throw .badRequest("Cannot specify the ID when creating a new policy")
        }
        return set(policy, call)
    }

    private static func update(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        var policy = try decode(call)
        guard policy.id.isEmpty || policy.id == call.tailText else {
            throw .badRequest("Policy ID in URL and payload do not match")
        }

        policy.id = call.tailText
        return set(policy, call)
    }

    private static func decode(_ call: Call) throws(ConsulError) -> ACLPolicy {
        try call.rejectNamespaces()
        return try call.decodeACL("Policy decoding failed")
    }

    private static func set(_ policy: ACLPolicy, _ call: Call) -> Operation {
        call.aclWrite("policy", in: call.primaryDatacenter) { (view) throws(ConsulError) in
            var policy = try ACLValidation.validated(policy, in: view.store.acl, view.agent.identity.release)
            if policy.id.isEmpty {
                policy.id = view.newID { $0.acl.policy(withID: $1) != nil || ACLUUID.isReserved($1) }
            }

            let id = policy.id
            let store = view.store
            return .change(ACLCommand(kind: .policy, policies: [policy.hashed])) {
                .json(store.acl.policy(withID: id) ?? ACLPolicy())
            }
        }
    }

    private static func delete(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclDeletion(.policy) { (acl, id) throws(ConsulError) in
            guard let policy = try acl.policy(id: id) else { return nil }
            if let builtin = ACLPolicy.builtinName(policy.id) {
                throw .internal("Delete operation not permitted on the builtin \(builtin) policy")
            }
            return ACLCommand(kind: .policy, deleted: [id])
        }
    }
}
