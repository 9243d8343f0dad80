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
            throw .internal("invalid URL escape \(GoQuote.quote(invalidEscape(in: call.tail)))")
        }
        return try call.aclRecord(.policy, in: \.policies) { acl, _ in acl.policy(named: name) }
    }

    /// Returns the first invalid escape, at most three bytes long, as Go reports it.
    private static func invalidEscape(in text: [UInt8]) -> String {
        var position = 0
        while position < text.count {
            guard text[position] == UInt8(ascii: "%") else {
                position += 1
                continue
            }

            let end = min(position + 3, text.count)
            if end - position < 3 || PercentEncoding.decodePath(text[position..<end]) == nil {
                return String(decoding: text[position..<end], as: UTF8.self)
            }

            position = end
        }

        return ""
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
            var policy = try validated(policy, in: view.store.acl, view.agent.identity.release)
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

    /// Returns the policy if it is valid (`PolicySet`).
    private static func validated(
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

/// Templated policies (`consul agent/acl_endpoint.go`).
enum ACLTemplatedPolicyEndpoint: Endpoint {
    static let routes = [
        Route("/v1/acl/templated-policies", (.get, list)).since(.templatedPolicies),
        Route("/v1/acl/templated-policy/name/", (.get, read)).since(.templatedPolicies),
        Route("/v1/acl/templated-policy/preview/", (.post, preview)).since(.templatedPolicies),
    ]

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        return try respond(call) {
            .json { json in
                json.object { json in
                    for template in ACLTemplate.all {
                        json.key(template.name)
                        template.write(to: &json)
                    }
                }
            }
        }
    }

    private static func read(_ call: Call) throws(ConsulError) -> Operation {
        let name = try call.aclName(orReject: "Missing templated policy Name")
        return try respond(call) { () throws(ConsulError) in
            guard let template = ACLTemplate.named(name) else {
                throw .badRequest("Invalid templated policy Name: \(name)")
            }
            return .json(template)
        }
    }

    private static func preview(_ call: Call) throws(ConsulError) -> Operation {
        let name = try call.aclName(orReject: "Missing templated policy Name")
        return try respond(call) { () throws(ConsulError) in
            let quoted = GoQuote.quote(name)
            guard let template = ACLTemplate.named(name) else {
                throw .badRequest("templated policy \(quoted) does not exist")
            }

            let variables: ACLTemplatedPolicy.Variables = try call.decodeACL("Failed to decode request body")
            try attempt(template.validate(variables)) {
                .badRequest("validation error for templated policy: \(quoted): \($0)")
            }
            return .json(template.policy(for: variables.name, datacenters: nil))
        }
    }

    private static func respond(
        _ call: Call,
        _ reply: @escaping () throws(ConsulError) -> Reply
    ) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        return .agent(as: call.token) { (view) throws(ConsulError) in
            try view.authorizer().require(.read, .acl)
            return try reply()
        }
    }
}
