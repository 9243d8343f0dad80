// SPDX-License-Identifier: MIT

/// An agent's cache of tokens, policies and roles from the servers (`consul agent/structs/acl_cache.go`).
struct AgentACLCache: Sendable, ACLSource {
    /// A cached response. The value is nil if the servers have no such object.
    struct Entry<Value: Sendable>: Sendable {
        var value: Value?
        var fetchedAt: Instant

        func isFresh(at now: Instant, for ttl: Duration) -> Bool {
            now - fetchedAt < ttl
        }
    }

    private var tokens: [KVKey: Entry<ACLToken>] = [:]
    private var policies: [KVKey: Entry<ACLPolicy>] = [:]
    private var roles: [KVKey: Entry<ACLRole>] = [:]

    private struct CachedAuthorizer: Sendable {
        let token: ACLToken
        let fallback: Authorizer.Fallback
        let authorizer: Authorizer
    }

    /// The compiled permissions of tokens. Every change of the cached policies and roles clears them.
    private var authorizers: [KVKey: CachedAuthorizer] = [:]

    /// The maximum number of entries of each kind. Consul's client agents keep fewer, but evict only the least used.
    private static let capacity = 1024

    /// Returns a token from the cache or from a server. Returns nil if no server is reachable and the cache cannot
    /// help.
    mutating func token(
        _ secret: String,
        _ settings: ACLSettings,
        at now: Instant,
        from store: StateStore?,
        _ metrics: inout Metrics
    ) throws(ConsulError) -> ACLToken? {
        let known = tokens[KVKey(secret)]
        if let known, let token = known.value, now - known.fetchedAt <= settings.tokenTTL {
            metrics.count(.aclCacheHit, at: now)
            return try token.unexpired(at: now)
        }

        metrics.count(.aclCacheMiss, at: now)
        guard let store else {
            guard settings.extendsCache, let token = known?.value else { return nil }
            keep(token, at: now)
            return try token.unexpired(at: now)
        }
        guard let token = store.acl.token(secret: secret)?.known(to: settings.release),
            !token.isExpired(at: now)
        else {
            tokens[KVKey(secret)] = nil
            // The expired entry is used one more time, while the agent refreshes it in the background.
            if settings.isAsynchronous, let token = known?.value {
                return try token.unexpired(at: now)
            }
            throw .aclNotFound
        }

        keep(token, at: now)
        return settings.isAsynchronous ? try (known?.value ?? token).unexpired(at: now) : token
    }

    private mutating func keep(_ token: ACLToken, at now: Instant) {
        Self.evictIfFull(in: &tokens)
        tokens[token.key] = Entry(value: token, fetchedAt: now)
    }

    /// Returns the permissions of a token in the agent's datacenter, from the cache or from a server.
    mutating func authorizer(
        of token: ACLToken?,
        in datacenter: String,
        _ settings: ACLSettings,
        at now: Instant,
        from store: StateStore?
    ) -> Authorizer {
        guard let token, refresh(token, settings, at: now, from: store) else {
            return Authorizer(accessorID: "primary-dc-down", fallback: settings.down)
        }

        let fallback = settings.fallback
        if let known = authorizers[token.key], known.token == token, known.fallback == fallback {
            return known.authorizer
        }

        let authorizer = token.authorizer(from: self, in: datacenter, fallback: fallback)
        Self.evictIfFull(in: &authorizers)
        authorizers[token.key] = CachedAuthorizer(token: token, fallback: fallback, authorizer: authorizer)
        return authorizer
    }

    /// Refreshes the roles and policies of a token. Returns false if no server is reachable and the cache cannot help.
    private mutating func refresh(
        _ token: ACLToken,
        _ settings: ACLSettings,
        at now: Instant,
        from store: StateStore?
    ) -> Bool {
        let hasRoles = Self.refresh(
            &roles,
            of: token.roles,
            for: settings.roleTTL,
            settings,
            at: now,
            &authorizers,
            from: store
        ) { $0.role(withID: $1)?.known(to: settings.release) }

        guard hasRoles else { return false }

        let inherited = token.roles.compactMap { role(withID: $0.id) }.flatMap(\.policies)
        return Self.refresh(
            &policies,
            of: ACLLink.deduplicated(token.policies + inherited),
            for: settings.policyTTL,
            settings,
            at: now,
            &authorizers,
            from: store
        ) { $0.policy(withID: $1) }
    }

    private static func refresh<Record>(
        _ entries: inout [KVKey: Entry<Record>],
        of links: [ACLLink],
        for ttl: Duration,
        _ settings: ACLSettings,
        at now: Instant,
        _ authorizers: inout [KVKey: CachedAuthorizer],
        from store: StateStore?,
        _ read: (ACLTables, String) -> Record?
    ) -> Bool {
        for link in links {
            let known = entries[.uuid(link.id)]
            if let known, known.value == nil || known.isFresh(at: now, for: ttl) {
                continue
            }

            if let store {
                evictIfFull(in: &entries)
                entries[.uuid(link.id)] = Entry(value: read(store.acl, link.id), fetchedAt: now)
                authorizers.removeAll()
            } else if known == nil || !settings.extendsCache {
                return false
            }
        }

        return true
    }

    private static func evictIfFull<Value>(in entries: inout [KVKey: Value]) {
        if entries.count >= capacity {
            entries.removeAll()
        }
    }

    func policy(withID id: String) -> ACLPolicy? {
        policies[.uuid(id)]?.value
    }

    func role(withID id: String) -> ACLRole? {
        roles[.uuid(id)]?.value
    }
}

extension ACLToken {
    fileprivate func unexpired(at now: Instant) throws(ConsulError) -> ACLToken {
        if isExpired(at: now) {
            throw .aclNotFound
        }
        return self
    }
}
