// SPDX-License-Identifier: MIT

/// Tokens (`consul agent/acl_endpoint.go`, `agent/consul/acl_endpoint.go`).
enum ACLTokenEndpoint: Endpoint {
    static let routes = [
        Route("/v1/acl/tokens", (.get, list)),
        Route("/v1/acl/token", (.put, create)),
        Route("/v1/acl/token/self", (.get, readSelf)),
        Route("/v1/acl/token/", (.get, read), (.put, update), (.delete, delete)),
    ]

    // MARK: Reading

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.aclReadOptions()
        var filter = ACLTables.TokenFilter()
        filter.policy = call.query["policy"] ?? ""
        filter.role = call.query["role"] ?? ""
        filter.authMethod = call.query["authmethod"] ?? ""

        if call.release.has(.tokensByService) {
            filter.serviceName = call.query["servicename"] ?? ""
        }

        let datacenter = call.tokenDatacenter(options.datacenter)
        // If the primary datacenter serves the request in place of this one, its local tokens are omitted.
        filter.isGlobalOnly = !call.hasLocalTokens && options.datacenter != datacenter
        return call.aclRead(datacenter: datacenter, options) { [filter] (view) throws(ConsulError) in
            view.watch.insert(.table(.aclTokens))
            let authorizer = try view.initialAuthorizer()
            var known = filter
            if !view.supports(.tokensByService) {
                known.serviceName = ""
            }

            let now = view.now
            let tokens = try view.store.acl.tokens(known, view.store.release).filter { !$0.isExpired(at: now) }
            return .json(tokens.map { $0.redacted(for: authorizer) }, index: view.store.acl.tokens.index)
        }
    }

    private static func read(_ call: Call) throws(ConsulError) -> Operation {
        let id = try call.aclName(orReject: "Missing token AccessorID")
        let options = try call.aclReadOptions()
        let isExpanded = call.query.has("expanded")
        return call.aclRead(datacenter: call.tokenDatacenter(options.datacenter), options) {
            (view) throws(ConsulError) in
            let found = try view.existing(try view.store.acl.token(accessor: id))
            let shown = found.redacted(for: try view.initialAuthorizer())
            let index = view.store.acl.tokens.index
            guard isExpanded else { return .json(shown, index: index) }

            for table in [.aclPolicies, .aclRoles] as [WatchKey.Table] {
                view.watch.insert(.table(table))
            }

            return expanded(shown, in: &view, index: index)
        }
    }

    /// Returns a token with all policies and roles that apply to it (`lookupExpandedTokenInfo`).
    private static func expanded(_ token: ACLToken, in view: inout ReadView, index: UInt64) -> Reply {
        let acl = view.store.acl
        let agent = view.agent
        let release = agent.identity.release
        let settings = agent.configuration.acl
        let roles = view.inMapOrder(token.roles).compactMap { acl.role(withID: $0.id) }.map(acl.named)
        let links = token.policyLinks(with: roles)
        let services = token.serviceIdentities + roles.flatMap(\.serviceIdentities)
        let nodes = token.nodeIdentities + roles.flatMap(\.nodeIdentities)
        let templated = token.templatedPolicies + roles.flatMap(\.templatedPolicies)
        // Consul has one map for both kinds of identities, but the recorded responses require the services first.
        let groups: [[ACLPolicy]] = [
            links.compactMap { acl.policy(withID: $0.id) },
            services.map { $0.policy(release) },
            nodes.map { $0.policy(release) },
            templated.compactMap(\.policy),
        ]
        let policies = groups.flatMap { view.inMapOrder(distinct($0)) }

        let others: JSONMembers = [
            "NamespaceDefaultPolicyIDs": JSONValue.null,
            "NamespaceDefaultRoleIDs": JSONValue.null,
            "AgentACLDefaultPolicy": settings.defaultPolicy,
            "AgentACLDownPolicy": settings.downPolicy,
            "ResolvedByAgent": agent.identity.nodeName,
        ]

        return .json(index: index) { json in
            json.object { json in
                token.visit(by: &json)
                json.member("ExpandedPolicies", policies.isEmpty ? nil : policies)
                json.member("ExpandedRoles", roles.isEmpty ? nil : roles)
                json.append(others)
            }
        }
    }

    private static func distinct(_ policies: [ACLPolicy]) -> [ACLPolicy] {
        var seen: Set<KVKey> = []
        return policies.filter { seen.insert(KVKey($0.id)).inserted }
    }

    /// Returns the request's own token. This requires no permission.
    private static func readSelf(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        var options = try call.queryOptions()
        options.datacenter = call.tokenDatacenter(options.datacenter)
        let secret = options.token
        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            let token = try view.existing(view.store.acl.token(secret: secret))
            return .json(token, index: view.store.acl.tokens.index)
        }
    }

    // MARK: Writing

    private static func create(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        return try set(try decode(call), creates: true, call)
    }

    private static func update(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        let suffix = "/clone"
        if call.tail.reversed().starts(with: suffix.utf8.reversed()) {
            return try clone(String(decoding: call.tail.dropLast(suffix.utf8.count), as: UTF8.self), call)
        }

        var token = try decode(call)
        if token.accessorID.isEmpty {
            token.accessorID = call.tailText
        }

        try reject(
            if: token.accessorID != call.tailText,
            .badRequest("Token Accessor ID in URL and payload do not match")
        )

        return try set(token, creates: token.accessorID.isEmpty, call)
    }

    private static func decode(_ call: Call) throws(ConsulError) -> ACLToken {
        try call.rejectNamespaces()
        return try call.decodeACL("Token decoding failed")
    }

    private static func set(
        _ token: ACLToken,
        creates: Bool,
        _ call: Call
    ) throws(ConsulError) -> Operation {
        if token.isLocal && !call.hasLocalTokens {
            throw .internal("Local tokens are disabled")
        }

        let datacenter = token.isLocal ? call.agent.identity.datacenter : call.primaryDatacenter
        return call.aclWrite("token", in: datacenter) { (view) throws(ConsulError) in
            let writer = view.tokenWriter
            let checked = creates ? try writer.created(token, random: &view.random) : try writer.updated(token)
            return store(view.inStoredOrder(checked), in: view.store)
        }
    }

    private static func store(_ token: ACLToken, in store: StateStore) -> Prepared {
        .change(ACLCommand(tokens: [token])) { () throws(ConsulError) in
            guard let stored = store.acl.token(secret: token.secretID) else {
                throw .internal("Failed to retrieve token after insertion")
            }
            return .json(stored)
        }
    }

    private static func clone(_ accessor: String, _ call: Call) throws(ConsulError) -> Operation {
        let requested = try decode(call)
        let datacenter = call.tokenDatacenter(call.agent.identity.datacenter)
        return .write(cloning(accessor, requested, datacenter: datacenter, token: call.token))
    }

    private static func cloning(
        _ accessor: String,
        _ requested: ACLToken,
        datacenter: String,
        token secret: String
    ) -> Write {
        Write(
            datacenter: datacenter,
            token: secret,
            metric: MetricsKey(.aclTokenClone)
        ) { (view) throws(ConsulError) in
            try view.authorizer().require(.write, .acl)
            guard let token = try view.store.acl.token(accessor: accessor) else {
                throw ConsulError(.forbidden, "token does not exist: ACL not found")
            }

            if token.isExpired(at: view.now) {
                throw ConsulError(.forbidden, "token is expired: ACL not found")
            }
            if let primary = view.otherPrimary, !token.isLocal {
                return .forwarded(
                    cloning(accessor, requested, datacenter: primary, token: secret),
                    as: "ACL.TokenClone"
                )
            }

            guard token.authMethod.isEmpty else {
                throw .internal("Cannot clone a token created from an auth method")
            }

            var copy = token
            copy.name = ""
            copy.accessorID = ""
            copy.secretID = ""

            if !requested.description.isEmpty {
                copy.description = requested.description
            }

            let created = try view.tokenWriter.created(copy, random: &view.random)
            return store(view.inStoredOrder(created), in: view.store)
        }
    }

    private static func delete(_ call: Call) throws(ConsulError) -> Operation {
        let id = try call.aclName(orReject: "Missing token AccessorID")
        try call.rejectNamespaces()
        let datacenter = call.tokenDatacenter(call.agent.identity.datacenter)
        var write = deletion(of: id, datacenter: datacenter, token: call.token)
        write.mapError = Write.mappingNotFound("Cannot find token to delete")
        return .write(write)
    }

    private static func deletion(of id: String, datacenter: String, token secret: String) -> Write {
        Write(datacenter: datacenter, token: secret, metric: MetricsKey(.aclDelete, ["token"])) {
            (view) throws(ConsulError) in
            try view.authorizer().require(.write, .acl)
            guard UUIDText.isValid(id) else {
                throw .internal("Accessor ID is missing or an invalid UUID")
            }

            try reject(
                if: id == Authorizer.anonymousID,
                .internal("Delete operation not permitted on the anonymous token")
            )

            let token = view.store.acl.tokens[secondary: .uuid(id)]
            if let token, token.secretID == view.token {
                throw .internal("Deletion of the request's authorization token is not permitted")
            }
            if let primary = view.otherPrimary, token?.isLocal != true {
                return .forwarded(deletion(of: id, datacenter: primary, token: secret), as: "ACL.TokenDelete")
            }

            guard token != nil else {
                throw ConsulError(.forbidden, "token does not exist: ACL not found")
            }

            return .change(ACLCommand(deleted: [id])) { .bool(true) }
        }
    }
}

extension ACLToken {
    fileprivate func redacted(for authorizer: Authorizer) -> ACLToken {
        if authorizer.allows(.write, .acl) {
            return self
        }
        var token = self
        token.secretID = Self.redactedSecret
        return token
    }
}
