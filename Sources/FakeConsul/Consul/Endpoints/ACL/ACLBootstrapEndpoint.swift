// SPDX-License-Identifier: MIT

/// ACL bootstrap and replication status (`consul agent/acl_endpoint.go`).
enum ACLBootstrapEndpoint: Endpoint {
    static let routes = [
        Route("/v1/acl/bootstrap", (.put, bootstrap)),
        Route("/v1/acl/replication", (.get, replication)),
    ]

    private static func bootstrap(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        let secret = call.request.contentLength > 0 ? try secret(in: call) : ""
        var write = Write(datacenter: call.agent.identity.datacenter, token: "") { (view) throws(ConsulError) in
            guard view.agent.requests.acl.isPrimary else { throw .internal("ACL support disabled") }

            let resetIndex = try view.previousBootstrapIndex()
            let accessor = view.store.acl.newTokenID(&view.random)
            let salt = view.cluster.random.salt
            let secret =
                try secret.isEmpty ? view.store.acl.newTokenID(&view.random, salt: salt) : validated(secret, view)
            let token = ACLToken.management(
                accessor: accessor,
                secret: secret,
                description: ACLToken.bootstrapDescription,
                at: view.now
            )

            let store = view.store
            return .change(ACLCommand(tokens: [token], resetIndex: resetIndex)) {
                let stored = store.acl.token(secret: token.secretID) ?? token
                return .json { json in
                    json.object { json in
                        json.member("ID", stored.secretID)
                        stored.visit(by: &json)
                    }
                }
            }
        }

        write.mapError = { error in
            error.message.contains("ACL bootstrap no longer allowed")
                ? ConsulError(.forbidden, "Permission denied: " + error.message)
                : error
        }

        return .write(write)
    }

    private static func secret(in call: Call) throws(ConsulError) -> String {
        try call.decodeACL("Request decoding failed") { body throws(JSONError) in
            try JSONObjectReader.read(body, .plain("api.BootstrapRequest")) { $0.string("BootstrapSecret") }
        }
    }

    private static func validated(_ secret: String, _ view: LeaderView) throws(ConsulError) -> String {
        _ = try attempt(UUIDText.parse(secret))
        guard view.store.acl.isFree(tokenID: secret) else {
            throw .internal("Provided token cannot be used because a token with that secret already exists.")
        }
        return secret
    }

    private static func replication(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        let requested = try call.queryOptions()
        let options = QueryOptions(
            datacenter: requested.datacenter,
            token: requested.token,
            consistency: .consistent
        )

        return .read(Read(options: options, omitsIndexHeaders: true)) { view in
            .json(view.server.leadership?.aclReplicator?.status ?? ACLReplicationStatus())
        }
    }
}

extension LeaderView {
    /// Returns the index of the previous bootstrap, or 0. Throws if ACLs are already bootstrapped and no reset file
    /// allows another bootstrap.
    fileprivate func previousBootstrapIndex() throws(ConsulError) -> UInt64 {
        guard let bootstrapped = store.acl.bootstrapIndex else { return 0 }

        let requested = cluster.takeBootstrapReset(of: agent, matching: bootstrapped)
        guard let requested, requested != 0 else {
            throw .internal("ACL bootstrap no longer allowed (reset index: \(bootstrapped))")
        }
        guard requested == bootstrapped else {
            throw .internal("Invalid bootstrap reset index (specified \(requested), reset index: \(bootstrapped))")
        }

        return requested
    }
}

/// The tokens for an agent's own requests (`consul agent/agent_endpoint.go AgentToken`).
enum AgentTokenEndpoint: Endpoint {
    static let routes = [Route("/v1/agent/token/", (.put, set))]

    private static func set(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        let fault = call.request.bodyError
        let target = call.tailText
        return .work(as: call.token) { (view, done) throws(ConsulError) in
            let agent = view.agent
            try view.authorizer().require(.write, .agent(agent.identity.nodeName))

            if let fault {
                throw Call.undecodable(fault.goMessage)
            }

            let shape = JSONStruct.plain("api.AgentToken")
            let token = try attempt(
                JSONObjectReader.read(call.readJSONBody(), shape) { $0.string("Token") },
                Call.undecodable
            )

            guard let kind = AgentTokens.Kind(target, agent.identity.release) else {
                throw .notFound("Token \(GoQuote.quote(target)) is unknown")
            }

            try view.cluster.setToken(kind, to: token, of: agent)
            let line = AgentLog.Line("agent", "Updated agent's ACL token", ["token": target])
            view.cluster.log(.info, line, of: agent)
            done(.success(.empty))
        }
    }
}
