// SPDX-License-Identifier: MIT

/// An agent's cache of the tokens, roles and policies that it has read from servers
/// (`consul agent/structs/acl_cache.go`).
final class AgentACLCache {
    let tokens: ACLRecordCache<ACLToken>
    let roles: ACLRecordCache<ACLRole>
    let policies: ACLRecordCache<ACLPolicy>

    /// The lookup for which the running handler has just thrown `tokenLookupPending`.
    var pendingLookup: TokenLookup?
    /// The lookups that the running handler has waited for. It uses their results, even those that aren't cached.
    var finishedLookups: [TokenLookup] = []

    private var authorizers: TwoQueueCache<String, (source: ResolvedToken, authorizer: Authorizer)>

    /// Servers cache no roles and policies, because they normally replicate them.
    init(isServer: Bool) {
        tokens = ACLRecordCache(capacity: isServer ? 10_240 : 1_024)
        roles = ACLRecordCache(capacity: isServer ? 0 : 128)
        policies = ACLRecordCache(capacity: isServer ? 0 : 128)
        authorizers = TwoQueueCache(capacity: isServer ? 1_024 : 256)
    }

    /// Returns a token's permissions. Its rules are only compiled again if they have changed.
    func authorizer(for resolved: ResolvedToken, in datacenter: String, fallback: Authorizer.Fallback) -> Authorizer {
        let token = resolved.token
        if let known = authorizers.value(for: token.secretID), known.source == resolved {
            return known.authorizer
        }

        let authorizer = token.authorizer(from: resolved, in: datacenter, fallback: fallback)
        authorizers.insert((resolved, authorizer), for: token.secretID)
        return authorizer
    }
}

/// The cached records of one kind, and the calls that are fetching others.
final class ACLRecordCache<Record> {
    struct Entry {
        /// Nil for a record that counts as missing. Such an entry never expires.
        let record: Record?
        let fetchedAt: Instant
    }

    /// Tokens by secret, and other records by ID.
    var entries: TwoQueueCache<String, Entry>
    /// The completions of the calls in flight, by token. Requests with the same token share a call.
    var waiters: [String: [ClusterCompletion<[Record]>]] = [:]

    init(capacity: Int) {
        entries = TwoQueueCache(capacity: capacity)
    }
}

/// A token with its roles, and the policies of both.
struct ResolvedToken: ACLSource, Equatable {
    let token: ACLToken
    let roles: [ACLRole]
    let policies: [ACLPolicy]

    func policy(withID id: String) -> ACLPolicy? {
        policies.first { KVKey.uuid($0.id) == .uuid(id) }
    }

    func role(withID id: String) -> ACLRole? {
        roles.first { KVKey.uuid($0.id) == .uuid(id) }
    }
}

/// One request's attempt to resolve a token with the help of servers.
final class TokenLookup {
    let secret: String
    /// Nil while the lookup waits for a server.
    private(set) var result: Result<ResolvedToken, ConsulError>?
    var onFinish: ((Cluster, TokenLookup) -> Void)?

    init(secret: String) {
        self.secret = secret
    }

    func finish(with result: Result<ResolvedToken, ConsulError>, in cluster: Cluster) {
        precondition(self.result == nil, "a token lookup has finished twice")
        self.result = result
        onFinish.take()?(cluster, self)
    }
}

extension ConsulError {
    /// Interrupts a handler whose token the agent has to look up first. The handler must pass this error on, and must
    /// have had no effect yet, because it runs again after the lookup.
    static let tokenLookupPending = ConsulError.internal("the token has not been resolved yet")
}
