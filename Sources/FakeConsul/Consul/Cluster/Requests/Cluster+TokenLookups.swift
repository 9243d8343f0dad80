// SPDX-License-Identifier: MIT

/// Resolves tokens at agents that must ask servers: client agents, and servers in datacenters without replicated tokens
/// (`consul agent/consul/acl.go`). A token, its roles and its policies each take a stale read, unless they are cached.
extension Cluster {
    /// How often a lookup starts over if the server's token has other roles or policies than the cached one.
    private static let maxLookupAttempts = 5

    /// Returns a token with its roles and policies, from the agent's cache.
    ///
    /// - Throws: `tokenLookupPending` if that takes a call, a 403 if the servers reject the token, and any other error
    ///   if they are unavailable.
    func lookUp(_ secret: String, at agent: Agent) throws(ConsulError) -> ResolvedToken {
        let cache = agent.aclCache
        if let result = cache.finishedLookups.first(where: { $0.secret == secret })?.result {
            return try result.get()
        }

        let lookup = TokenLookup(secret: secret)
        resolve(secret, at: agent) { [start = now] cluster, result in
            agent.metrics.measure(.aclResolveToken, since: start, at: cluster.now)
            if case .failure(let error) = result, error.status != .forbidden {
                let values: AgentLog.Values = ["error": "Error communicating with the ACL Datacenter: " + error.message]
                cluster.log(
                    .error,
                    AgentLog.Line("agent.\(agent.kind).acl", "Error resolving token", values),
                    of: agent
                )
            }
            lookup.finish(with: result, in: cluster)
        }

        guard let result = lookup.result else {
            cache.pendingLookup = lookup
            throw .tokenLookupPending
        }
        return try result.get()
    }

    /// Runs a handler again when the lookup for which it has thrown `tokenLookupPending` has finished.
    func afterTokenLookup(at agent: Agent, _ retry: @escaping (Cluster) -> Void) {
        guard let lookup = agent.aclCache.pendingLookup.take() else {
            preconditionFailure("no token lookup is pending")
        }
        let earlier = agent.aclCache.finishedLookups
        lookup.onFinish = { cluster, lookup in
            let cache = agent.aclCache
            let outer = cache.finishedLookups
            cache.finishedLookups = earlier + [lookup]
            retry(cluster)
            cache.finishedLookups = outer
        }
    }

    /// Like `afterTokenLookup(at:_:)`, for a read or a write on a server.
    func afterTokenLookup(
        at agent: Agent,
        for replyTarget: ReplyTarget,
        _ retry: @escaping (Cluster, ReplyTarget) throws(ConsulError) -> Void
    ) {
        let replyTarget = replyTarget.completion == nil ? registerWait(for: replyTarget) : replyTarget
        requests.setDependency(of: replyTarget.caller.id, onCallsOf: agent)
        afterTokenLookup(at: agent) { cluster in
            cluster.requests.setDependency(of: replyTarget.caller.id, onCallsOf: nil)
            do throws(ConsulError) {
                try retry(cluster, replyTarget)
            } catch {
                cluster.finish(.failure(error), for: replyTarget)
            }
        }
    }

    private func resolve(
        _ secret: String,
        at agent: Agent,
        attempt: Int = 1,
        then completion: @escaping ClusterCompletion<ResolvedToken>
    ) {
        func ifSuccessful<Value>(_ next: @escaping (Cluster, Value) -> Void) -> ClusterCompletion<Value> {
            { cluster, result in
                switch result {
                case .success(let value):
                    next(cluster, value)
                case .failure(.permissionDenied) where attempt < Self.maxLookupAttempts:
                    cluster.resolve(secret, at: agent, attempt: attempt + 1, then: completion)
                case .failure(let error):
                    completion(cluster, .failure(error))
                }
            }
        }

        func addPolicies(in cluster: Cluster, to token: ACLToken, _ roles: [ACLRole]) {
            let next = ifSuccessful {
                completion($0, .success(ResolvedToken(token: token, roles: roles, policies: $1)))
            }
            cluster.collect(token.policyLinks(with: roles), for: secret, at: agent, then: next)
        }

        func addRoles(in cluster: Cluster, to token: ACLToken) {
            guard !token.isExpired(at: cluster.now) else { return completion(cluster, .failure(.aclNotFound)) }
            let next = ifSuccessful { addPolicies(in: $0, to: token, $1) }
            cluster.collect(token.roles, for: secret, at: agent, then: next)
        }

        findToken(secret, at: agent, then: ifSuccessful(addRoles))
    }

    // MARK: Tokens

    private func findToken(_ secret: String, at agent: Agent, then completion: @escaping ClusterCompletion<ACLToken>) {
        let settings = agent.requests.acl
        let cache = agent.aclCache.tokens
        let entry = cache.entries.value(for: secret)
        if let entry, let token = entry.record, now - entry.fetchedAt <= settings.tokenTTL {
            agent.metrics.count(.aclCacheHit, at: now)
            return completion(self, .success(token))
        }

        agent.metrics.count(.aclCacheMiss, at: now)
        let isInFlight = cache.waiters[secret] != nil
        let usable = settings.isAsynchronous ? entry?.record : nil
        cache.waiters[secret, default: []] += usable == nil ? [{ completion($0, $1.map { $0[0] }) }] : []
        if !isInFlight {
            fetchToken(secret, replacing: entry?.record, at: agent)
        }
        if let usable {
            completion(self, .success(usable))
        }
    }

    private func fetchToken(_ secret: String, replacing expired: ACLToken?, at agent: Agent) {
        let server = (try? nearestServer(of: agent)) ?? agent
        let isLocal = agent.server == nil && server.hasLocalTokens
        let source = isLocal ? agent.identity.datacenter : server.requests.acl.primaryDatacenter

        read(from: agent, of: source, as: secret, "ACL.TokenRead") { (view) throws(ConsulError) in
            (try view.existing(view.store.acl.token(secret: secret)), 0)
        } completed: { cluster, outcome in
            let settings = agent.requests.acl
            let result: Result<ACLToken, ConsulError> =
                switch outcome {
                case .success(let (token, _)) where token.isLocal && source != agent.identity.datacenter:
                    // Consul treats this like an outage, so the client never sees the message.
                    .failure(
                        .internal("Permission denied: This is a local token in datacenter \(GoQuote.quote(source))")
                    )
                case .success(let (token, _)): .success(token.known(to: settings.release))
                case .failure(let error) where error.isACLNotFound: .failure(.aclNotFound)
                case .failure(let error):
                    (settings.extendsCache ? expired : nil).map { .success($0) } ?? .failure(error)
                }

            let cache = agent.aclCache.tokens
            if case .success(let token) = result {
                cache.entries.insert(.init(record: token, fetchedAt: cluster.now), for: secret)
            } else {
                cache.entries.removeValue(for: secret)
            }
            for waiter in cache.waiters.removeValue(forKey: secret) ?? [] {
                waiter(cluster, result.map { [$0] })
            }
        }
    }

    // MARK: Roles and policies

    private func collect<Record: LinkedACLRecord>(
        _ links: [ACLLink],
        for secret: String,
        at agent: Agent,
        then completion: @escaping ClusterCompletion<[Record]>
    ) {
        guard !links.isEmpty else { return completion(self, .success([])) }
        if let table = agent.server.map({ Record.table(in: $0.store.acl) }), table.index > 0 {
            return completion(self, .success(links.compactMap { table[secondary: .uuid($0.id)] }))
        }

        let (cache, ttl) = Record.cache(of: agent)
        var fresh: [Record] = []
        var expired: [Record] = []
        var missing: [String] = []
        for link in links {
            guard let entry = cache.entries.value(for: link.id) else {
                missing.append(link.id)
                continue
            }
            guard let record = entry.record else { continue }
            if now - entry.fetchedAt < ttl {
                fresh.append(record)
            } else {
                expired.append(record)
            }
        }

        guard !missing.isEmpty || !expired.isEmpty else { return completion(self, .success(fresh)) }
        let isInFlight = cache.waiters[secret] != nil
        let waits = !missing.isEmpty || !agent.requests.acl.isAsynchronous
        cache.waiters[secret, default: []] += waits ? [{ [fresh] in completion($0, $1.map { fresh + $0 }) }] : []
        if !isInFlight {
            fetch(missing + expired.map(\.id), replacing: expired, for: secret, at: agent)
        }
        if !waits {
            completion(self, .success(fresh + expired))
        }
    }

    private func fetch<Record: LinkedACLRecord>(
        _ ids: [String],
        replacing expired: [Record],
        for secret: String,
        at agent: Agent
    ) {
        let source = agent.server == nil ? nil : agent.requests.acl.primaryDatacenter
        read(from: agent, of: source, as: secret, Record.method, countsAsQuery: false) { (view) throws(ConsulError) in
            let (records, links) = Record.granted(to: try view.resolvedToken(), in: view.agent.identity.datacenter)
            guard Set(records.map(\.id) + links.map(\.id)).isSuperset(of: ids) else { throw .permissionDenied }
            return (records.filter { ids.contains($0.id) }, 0)
        } completed: { cluster, outcome in
            let result = cluster.store(outcome.map { $0.0 }, as: ids, replacing: expired, at: agent)
            if case .failure(let error) = result, error.status == .forbidden {
                agent.aclCache.tokens.entries.removeValue(for: secret)
            }
            for waiter in Record.cache(of: agent).records.waiters.removeValue(forKey: secret) ?? [] {
                waiter(cluster, result)
            }
        }
    }

    /// Caches the outcome of a call, and returns the records to use.
    private func store<Record: LinkedACLRecord>(
        _ outcome: Result<[Record], ConsulError>,
        as ids: [String],
        replacing expired: [Record],
        at agent: Agent
    ) -> Result<[Record], ConsulError> {
        let settings = agent.requests.acl
        let records: [Record]
        var failure: ConsulError?
        switch outcome {
        case .success(let fetched):
            records = fetched.map { $0.known(to: settings.release) }
        case .failure(let error) where error.status == .forbidden:
            return .failure(error.isACLNotFound ? .aclNotFound : .permissionDenied)
        case .failure(let error):
            records = settings.extendsCache ? expired : []
            failure = records.count < ids.count ? error : nil
        }

        // A record that Consul couldn't fetch stays missing until the agent restarts. No client can recover from that,
        // so random faults must not cause it.
        let storesMissing = failure == nil || faults.scheduledFaultCount == 0
        for id in ids {
            let record = records.first { $0.id == id }
            if record != nil || storesMissing {
                Record.cache(of: agent).records.entries.insert(.init(record: record, fetchedAt: now), for: id)
            }
        }
        return failure.map { .failure($0) } ?? .success(records)
    }
}

/// A role or a policy, which an agent reads with the token that links to it.
private protocol LinkedACLRecord: ACLRecord {
    /// The RPC that reads records of this kind.
    static var method: String { get }
    var id: String { get }

    static func table(in tables: ACLTables) -> RecordTable<Self>
    static func cache(of agent: Agent) -> (records: ACLRecordCache<Self>, ttl: Duration)
    /// Returns the records that a token may read, and its own links, for which it may ask even if they lead nowhere.
    static func granted(to resolved: ResolvedToken, in datacenter: String) -> ([Self], [ACLLink])
    func known(to release: ConsulRelease) -> Self
}

extension ACLRole: LinkedACLRecord {
    fileprivate static let method = "ACL.RoleResolve"

    fileprivate static func table(in tables: ACLTables) -> RecordTable<Self> {
        tables.roles
    }

    fileprivate static func cache(of agent: Agent) -> (records: ACLRecordCache<Self>, ttl: Duration) {
        (agent.aclCache.roles, agent.requests.acl.roleTTL)
    }

    fileprivate static func granted(to resolved: ResolvedToken, in datacenter: String) -> ([Self], [ACLLink]) {
        (resolved.roles, resolved.token.roles)
    }
}

extension ACLPolicy: LinkedACLRecord {
    fileprivate static let method = "ACL.PolicyResolve"

    fileprivate static func table(in tables: ACLTables) -> RecordTable<Self> {
        tables.policies
    }

    fileprivate static func cache(of agent: Agent) -> (records: ACLRecordCache<Self>, ttl: Duration) {
        (agent.aclCache.policies, agent.requests.acl.policyTTL)
    }

    fileprivate static func granted(to resolved: ResolvedToken, in datacenter: String) -> ([Self], [ACLLink]) {
        (resolved.policies.filter { $0.applies(in: datacenter) }, resolved.token.policies)
    }
}

extension ReadView {
    /// Returns the result of `ACL.TokenRead`, and watches it. Throws if the token is missing or has expired.
    mutating func existing(_ token: ACLToken?) throws(ConsulError) -> ACLToken {
        watch.insert(token.map { WatchKey.record(.aclTokens, $0.key) } ?? .table(.aclTokens))
        guard let token else { throw ConsulError(.forbidden, "token does not exist: ACL not found") }
        if token.isExpired(at: now) {
            throw ConsulError(.forbidden, "token has expired: ACL not found")
        }
        return token
    }

    fileprivate func resolvedToken() throws(ConsulError) -> ResolvedToken {
        guard agent.resolvesTokens(from: store) else { return try cluster.lookUp(token, at: agent) }
        let identity = try cluster.identity(of: token, in: store, isPrimary: agent.requests.acl.isPrimary)
        let roles = identity.roles.compactMap { store.acl.role(withID: $0.id) }.map(store.acl.named)
        let policies = identity.policyLinks(with: roles).compactMap { store.acl.policy(withID: $0.id) }
        return ResolvedToken(token: identity, roles: roles, policies: policies)
    }
}

extension Agent {
    /// True if the agent's datacenter stores its own tokens (`LocalTokensEnabled`).
    var hasLocalTokens: Bool {
        requests.acl.isPrimary || (requests.acl.replicatesTokens && !tokens.replication.isEmpty)
    }

    /// Returns false if a server has to ask the primary datacenter, because no tokens have been replicated.
    func resolvesTokens(from store: StateStore) -> Bool {
        requests.acl.isPrimary || (requests.acl.replicatesTokens && store.acl.tokens.index > 0)
    }
}

extension ConsulError {
    var isACLNotFound: Bool { message.contains(Self.aclNotFound.message) }
}
