// SPDX-License-Identifier: MIT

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
