// SPDX-License-Identifier: MIT

/// Resolves tokens to permissions, on the agent that needs them (`consul agent/consul/acl.go`).
extension Cluster {
    /// Returns a token's permissions.
    ///
    /// - Parameter store: the state of a server; nil for a client agent.
    /// - Throws: `ACL not found`, or `tokenLookupPending` if the agent has to ask a server first.
    func authorizer(for token: String, on agent: Agent, _ store: StateStore?) throws(ConsulError) -> Authorizer {
        if token.first == Authorizer.denyReadsPrefix {
            return try authorizer(for: String(token.dropFirst()), on: agent, store).withReadsDenied
        }

        let settings = agent.requests.acl
        guard settings.isEnabled else { return .unrestricted }
        if let own = try ownAuthorizer(for: token, at: agent, store) {
            return own
        }

        let secret = token.isEmpty ? ACLToken.anonymousSecret : token
        guard let store, agent.resolvesTokens(from: store) else { return try remoteAuthorizer(for: secret, at: agent) }
        agent.metrics.measure(.aclResolveToken, since: now, at: now)
        if let known = store.authorizers.authorizer(for: secret, at: now) {
            return known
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
        try authorizer(for: token, on: agent, agent.server?.store)
    }

    private func remoteAuthorizer(for secret: String, at agent: Agent) throws(ConsulError) -> Authorizer {
        let settings = agent.requests.acl
        do {
            let resolved = try lookUp(secret, at: agent)
            return agent.aclCache.authorizer(for: resolved, in: agent.identity.datacenter, fallback: settings.fallback)
        } catch {
            guard error != .tokenLookupPending, error.status != .forbidden else { throw error }
            return Authorizer(accessorID: Authorizer.unresolvedID, fallback: settings.down)
        }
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

    private func ownAuthorizer(
        for token: String,
        at agent: Agent,
        _ store: StateStore?
    ) throws(ConsulError) -> Authorizer? {
        if token == "allow" || token == "deny" || token == "manage" {
            throw .rootDenied
        }
        if token.isEmpty {
            return nil
        }
        if token == simulationToken || isManagementTokenOfProcess(token) {
            return Authorizer(accessorID: "simulation", fallback: .manage)
        }

        if token == store?.acl.serverManagementToken {
            return Authorizer(accessorID: "server-management-token", fallback: .manage)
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
    static let aclsDisabled = ConsulError(.unauthorized, "ACL support disabled")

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
        let result = try cluster.authorizer(for: token, on: agent, store).recordingDenials()
        permissions.record(result)
        return result
    }

    /// Returns the permissions that the request's token had when the query started. Most of Consul's handlers resolve
    /// the token once, and then block. Only handlers that filter lists resolve it again on each run.
    mutating func initialAuthorizer() throws(ConsulError) -> Authorizer {
        if let first = permissions.first {
            return try first.get()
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
    var revealsFiltering: Bool {
        let isUnresolved = permissions.latest?.accessorID == Authorizer.unresolvedID
        return store.revealsFiltering(to: token) && !(isUnresolved && store.release.has(.anonymousUntold))
    }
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
        try authorizer(for: token).recordingDenials()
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

extension Cluster {
    /// Each process with a salt has chosen its own management token, and the servers only store those of their leaders.
    fileprivate func isManagementTokenOfProcess(_ token: String) -> Bool {
        guard isMultiProcess, agents.count > 1, token != ACLToken.simulationSecret else { return false }
        return agents.contains {
            $0.configuration.acl.tokens.initialManagement == token && $0.configuration.createdManagementToken != nil
        }
    }
}
