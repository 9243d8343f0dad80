// SPDX-License-Identifier: MIT

/// Resolves tokens to permissions, on the agent that needs them (`consul agent/consul/acl.go`).
extension Cluster {
    func authorizer(
        for token: String,
        on agent: Agent,
        _ store: StateStore
    ) throws(ConsulError) -> Authorizer {
        if token.first == Authorizer.denyReadsPrefix {
            return try authorizer(for: String(token.dropFirst()), on: agent, store).withReadsDenied
        }

        let settings = agent.requests.acl
        guard settings.isEnabled else { return .unrestricted }

        if let own = try ownAuthorizer(for: token, at: agent) {
            return own
        }

        agent.metrics.measure(.aclResolveToken, since: now, at: now)
        let secret = token.isEmpty ? ACLToken.anonymousSecret : token
        if let known = store.authorizers.authorizer(for: secret, at: now) {
            return known
        }
        if !store.acl.serverManagementToken.isEmpty, secret == store.acl.serverManagementToken {
            return Authorizer(accessorID: "server-management-token", fallback: .manage)
        }

        // Until tokens have been replicated, the primary datacenter resolves them.
        guard settings.isPrimary || (settings.replicatesTokens && store.acl.tokens.index > 0) else {
            return try remoteAuthorizer(
                for: secret,
                at: agent,
                primary: settings.primaryDatacenter,
                store
            )
        }

        let identity = try identity(of: secret, in: store, isPrimary: settings.isPrimary)
        let authorizer = identity.authorizer(
            from: store.acl,
            in: agent.identity.datacenter,
            fallback: settings.fallback
        )

        store.authorizers.insert(authorizer, for: identity)
        return authorizer
    }

    /// Returns a token's permissions for a request that the agent handles itself.
    func authorizer(for token: String, at agent: Agent) throws(ConsulError) -> Authorizer {
        if let server = agent.server {
            return try authorizer(for: token, on: agent, server.store)
        }
        if token.first == Authorizer.denyReadsPrefix {
            return try authorizer(for: String(token.dropFirst()), at: agent).withReadsDenied
        }

        guard agent.requests.acl.isEnabled else { return .unrestricted }

        if let own = try ownAuthorizer(for: token, at: agent) {
            return own
        }

        agent.metrics.measure(.aclResolveToken, since: now, at: now)
        let secret = token.isEmpty ? ACLToken.anonymousSecret : token
        return try cachedAuthorizer(for: secret, at: agent)
    }

    /// Returns the token with this secret, if it has not expired.
    func identity(
        of secret: String,
        in store: StateStore,
        isPrimary: Bool
    ) throws(ConsulError) -> ACLToken {
        let token = store.acl.token(secret: secret)
        if let token, !token.isExpired(at: now) {
            return token
        }

        if token == nil, isPrimary, secret == ACLToken.anonymousSecret {
            return ACLToken(
                accessorID: Authorizer.anonymousID,
                secretID: ACLToken.anonymousSecret,
                description: "synthesized anonymous token"
            )
        }

        throw store.acl.bootstrapIndex == nil ? .aclNotBootstrapped : .aclNotFound
    }

    private func ownAuthorizer(for token: String, at agent: Agent) throws(ConsulError) -> Authorizer? {
        if ["allow", "deny", "manage"].contains(token) {
            throw .rootDenied
        }
        if token.isEmpty {
            return nil
        }
        if token == simulationToken {
            return Authorizer(accessorID: "simulation", fallback: .manage)
        }

        guard token == agent.tokens.agentRecovery else { return nil }
        // The recovery token gives write access to the agent itself, and read access to nodes.
        let node = agent.identity.nodeName
        var rules = ACLRules()
        rules[.agent] = [ACLRules.Rule(name: node, policy: "write")]
        rules[.nodePrefix] = [ACLRules.Rule(name: "", policy: "read")]
        return Authorizer(
            accessorID: "agent-recovery:\(node)",
            rules: CompiledACLRules([rules]),
            fallback: .deny
        )
    }
}

extension ConsulError {
    static let aclNotBootstrapped = ConsulError(
        .forbidden,
        "ACL system must be bootstrapped before making any requests that require authorization: ACL not found"
    )

    /// The reserved words `allow`, `deny` and `manage` are not tokens.
    static let rootDenied = ConsulError.internal("Cannot resolve root ACL")
}

extension ReadView {
    /// Returns the permissions of the request's token, according to the current state of the responding server.
    ///
    /// - Throws: `ACL not found` if the server does not know the token.
    mutating func authorizer() throws(ConsulError) -> Authorizer {
        if permissions.areFinal, let latest = permissions.latest {
            return latest
        }
        let result = try cluster.authorizer(for: token, on: agent, store)
        permissions.record(result)
        return result
    }

    /// Returns the permissions that the request's token had when the query started. Most of Consul's handlers resolve
    /// the token once, and then block. Only handlers that filter lists resolve it again on each run.
    mutating func initialAuthorizer() throws(ConsulError) -> Authorizer {
        if let first = permissions.first {
            return first
        }
        return try authorizer()
    }

    /// Returns the elements of a list that the token may see and that pass the request's filter.
    mutating func visible<Element: ACLFilterable>(
        _ all: [Element],
        filtered filter: ([Element]) -> [Element] = { $0 }
    ) throws(ConsulError) -> ACLFilterResult<Element> {
        let authorizer = try authorizer()
        return shown(ACLFilterResult(all, store.release, filtered: filter) { authorizer.visible($0) })
    }

    /// Returns the elements of a list that the token was allowed to see when the query started.
    mutating func filterByInitialACLs<Element: ACLFilterable>(
        _ all: [Element],
        filtered filter: ([Element]) -> [Element] = { $0 }
    ) throws(ConsulError) -> ACLFilterResult<Element> {
        let authorizer = try initialAuthorizer()
        return shown(ACLFilterResult(all, store.release, filtered: filter) { authorizer.visible($0) })
    }

    private func shown<Element>(_ visible: ACLFilterResult<Element>) -> ACLFilterResult<Element> {
        ACLFilterResult(elements: visible.elements, isFiltered: visible.isFiltered && revealsFiltering && !isStreamed)
    }

    /// True if the response may reveal that ACLs have filtered its results.
    var revealsFiltering: Bool { store.revealsFiltering(to: token) }
}

extension StateStore {
    /// Returns true if responses may reveal that ACLs have filtered their results, which requires the request to have a
    /// token (`consul agent/consul/rpc.go maskResultsFilteredByACLs`).
    func revealsFiltering(to token: String) -> Bool {
        !token.isEmpty && !(token == ACLToken.anonymousSecret && release.has(.anonymousUntold))
    }
}

extension LeaderView {
    func authorizer() throws(ConsulError) -> Authorizer {
        try cluster.authorizer(for: token, on: agent, store)
    }
}

extension AgentView {
    func authorizer() throws(ConsulError) -> Authorizer {
        try authorizer(for: token)
    }

    /// Returns the elements of a list that the token may see. The response only reveals that results were filtered if
    /// the request has a token.
    func visible<Element: ACLFilterable>(
        _ all: [Element],
        to authorizer: Authorizer,
        filtered filter: ([Element]) -> [Element] = { $0 }
    ) -> ACLFilterResult<Element> {
        let visible = ACLFilterResult(all, agent.identity.release, filtered: filter) { authorizer.visible($0) }
        return ACLFilterResult(elements: visible.elements, isFiltered: visible.isFiltered && !token.isEmpty)
    }

    func authorizer(for token: String) throws(ConsulError) -> Authorizer {
        try cluster.authorizer(for: token, at: agent)
    }
}

/// Resolves tokens at agents that must query servers: client agents, and servers in datacenters without token
/// replication (`consul agent/consul/acl.go`). In the simulation, these requests take no time.
extension Cluster {
    /// Returns a token's permissions at a client agent, from the servers of its datacenter or from the agent's cache.
    func cachedAuthorizer(for secret: String, at agent: Agent) throws(ConsulError) -> Authorizer {
        let source = reachableServer(of: agent.servers, from: agent)?.server?.store
        let token = try agent.aclCache.token(
            secret,
            agent.requests.acl,
            at: now,
            from: source,
            &agent.metrics
        )

        return cachedAuthorizer(token, at: agent, from: source)
    }

    /// Returns the permissions of a token from the primary datacenter, at a server without replicated tokens.
    func remoteAuthorizer(
        for secret: String,
        at agent: Agent,
        primary: String,
        _ store: StateStore
    ) throws(ConsulError) -> Authorizer {
        let source = reachableServer(of: agent.remoteServers[primary], from: agent)?.server?.store
        let token = try agent.aclCache.token(
            secret,
            agent.requests.acl,
            at: now,
            from: source,
            &agent.metrics
        )

        if let token, token.isLocal {
            throw ConsulError(
                .forbidden,
                "Permission denied: This is a local token in datacenter \(GoQuote.quote(primary))"
            )
        }

        // Once policies are replicated, the local copies apply.
        if let token, store.acl.policies.index > 0 {
            let settings = agent.requests.acl
            return token.authorizer(
                from: store.acl,
                in: agent.identity.datacenter,
                fallback: settings.fallback
            )
        }

        return cachedAuthorizer(token, at: agent, from: source)
    }

    private func cachedAuthorizer(
        _ token: ACLToken?,
        at agent: Agent,
        from source: StateStore?
    ) -> Authorizer {
        agent.aclCache.authorizer(
            of: token,
            in: agent.identity.datacenter,
            agent.requests.acl,
            at: now,
            from: source
        )
    }
}
