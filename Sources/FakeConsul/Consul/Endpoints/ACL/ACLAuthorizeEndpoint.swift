// SPDX-License-Identifier: MIT

/// Checks a token's permissions on request (`consul agent/acl_endpoint.go ACLAuthorize`).
enum ACLAuthorizeEndpoint: Endpoint {
    static let routes = [Route("/v1/internal/acl/authorize", (.post, authorize))]

    private static let limit = 64

    private static func authorize(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        let requests = try call.decodeACL("Failed to decode request body") { body throws(JSONError) in
            try JSONObjectReader.readList(
                JSONParser.parse(body),
                type: "[]structs.ACLAuthorizationRequest",
                of: .plain("structs.ACLAuthorizationRequest")
            ) { ACLAuthorizationRequest(&$0) }
        }

        try reject(
            if: requests.count > limit,
            .badRequest("Refusing to process more than \(limit) authorizations at once")
        )

        if requests.isEmpty {
            return .reply(.json([ACLAuthorizationRequest]()))
        }

        guard call.datacenter != call.agent.identity.datacenter else {
            return .agent(as: call.token) { (view) throws(ConsulError) in
                let authorizer = try view.authorizer()
                do throws(ConsulError) {
                    return .json(
                        try requests.map { request throws(ConsulError) in
                            try request.evaluated(by: authorizer)
                        }
                    )
                } catch {
                    throw .badRequest(error.message)
                }
            }
        }

        let options = QueryOptions(datacenter: call.datacenter, token: call.token, consistency: .stale)
        return .read(Read(options: options, omitsIndexHeaders: true)) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            return .json(
                try requests.map { (request) throws(ConsulError) in
                    try request.evaluated(by: authorizer)
                }
            )
        }
    }
}

struct ACLAuthorizationRequest: Sendable, JSONWritable {
    let kind: String
    let segment: String
    let access: String
    var isAllowed = false

    init(_ object: inout JSONObjectReader) {
        kind = object.string("Resource", type: "acl.Resource")
        segment = object.string("Segment")
        access = object.string("Access")
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Resource", kind)
            json.member("Segment", unlessEmpty: segment)
            json.member("Access", access)
            json.member("Allow", isAllowed)
        }
    }

    /// Returns this request with the authorizer's decision filled in (`consul acl/authorizer.go Enforce`).
    func evaluated(by authorizer: Authorizer) throws(ConsulError) -> ACLAuthorizationRequest {
        guard let resource else {
            throw .internal("Invalid ACL resource requested: \(GoQuote.quote(kind))")
        }

        let isPrefix = kind == "key" && access.equalsIgnoringASCIICase("write-prefix")
        guard let evaluated = isPrefix ? .write : ACLAccess(rawValue: access.lowercased()),
            evaluated != .list || kind == "key"
        else {
            throw .internal("Invalid access level for \(kind) resource: \(access)")
        }

        var result = self
        result.isAllowed = authorizer.allows(evaluated, isPrefix ? .keyPrefix(KVKey(segment)) : resource)
        return result
    }

    private var resource: ACLResource? {
        switch kind {
        case "acl": .acl
        case "agent": .agent(segment)
        case "event": .event(segment)
        case "intention": .intention(segment)
        case "key": .key(KVKey(segment))
        case "keyring": .keyring
        case "mesh": .mesh
        case "node": .node(segment)
        case "operator": .operator
        case "peering": .peering
        case "query": .query(segment)
        case "service": .service(segment)
        case "session": .session(segment)
        default: nil
        }
    }
}
