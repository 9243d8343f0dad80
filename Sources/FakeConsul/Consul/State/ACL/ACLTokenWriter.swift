// SPDX-License-Identifier: MIT

/// Validates new and changed tokens, and fills in missing fields (`consul agent/consul/auth/token_writer.go`).
struct ACLTokenWriter {
    let acl: ACLTables
    let now: Instant
    let storesTokens: Bool
    let isPrimary: Bool
    var salt: SecretSalt = SecretSalt()

    /// The bounds of a token's expiration TTL. Consul's default maximum is the longest possible duration.
    static let minTTL = Duration.seconds(60)
    static let maxTTL = Duration.nanoseconds(Int64.max)

    func created(
        _ token: ACLToken,
        byLogin: Bool = false,
        random: inout SeededRandom
    ) throws(ConsulError) -> ACLToken {
        try requireWritable(token)
        var token = token
        token.accessorID = try validatedID(token.accessorID, "AccessorID", &random)
        token.secretID = try validatedID(token.secretID, "SecretID", &random, salt: salt)
        token.createTime = now
        try resolveExpiration(of: &token)

        if byLogin && token.authMethod.isEmpty {
            throw .internal("AuthMethod field is required during login")
        }
        if !byLogin && !token.authMethod.isEmpty {
            throw .internal("AuthMethod field is disallowed outside of login")
        }

        return try normalized(token)
    }

    func updated(_ token: ACLToken) throws(ConsulError) -> ACLToken {
        try requireWritable(token)
        guard UUIDText.isValid(token.accessorID) else {
            throw .internal("AccessorID is not a valid UUID")
        }

        if ["allow", "deny", "manage"].contains(token.secretID) {
            throw ConsulError(.forbidden, "Permission denied: Cannot modify root ACL")
        }

        guard let existing = acl.tokens[secondary: token.secondaryKey], !existing.isExpired(at: now) else {
            throw .internal("Cannot find token \(GoQuote.quote(token.accessorID))")
        }

        var token = token
        if token.secretID.isEmpty {
            token.secretID = existing.secretID
        }

        guard token.secretID == existing.secretID else {
            throw .internal("Changing a token's SecretID is not permitted")
        }
        guard token.isLocal == existing.isLocal else {
            throw .internal("Cannot toggle local mode of \(token.accessorID)")
        }

        if token.authMethod.isEmpty {
            token.authMethod = existing.authMethod
        }

        try reject(
            if: token.authMethod != existing.authMethod,
            .internal("Cannot change AuthMethod of \(token.accessorID)")
        )

        guard token.expirationTTL == .zero,
            token.expirationTime == nil || token.expirationTime == existing.expirationTime
        else {
            throw .internal("Cannot change expiration time of \(token.accessorID)")
        }

        token.expirationTime = existing.expirationTime
        token.createTime = existing.createTime
        return try normalized(token)
    }

    func requireWritable(_ token: ACLToken) throws(ConsulError) {
        guard storesTokens else { throw .internal("Cannot upsert tokens within this datacenter") }
        guard isPrimary || token.isLocal else { throw .cannotWriteGlobalToken }
    }

    /// Returns the ID if it is valid and unused, or generates one if it is empty.
    private func validatedID(
        _ id: String,
        _ field: String,
        _ random: inout SeededRandom,
        salt: SecretSalt = SecretSalt()
    ) throws(ConsulError) -> String {
        if id.isEmpty {
            return acl.newTokenID(&random, salt: salt)
        }

        if ACLUUID.isReserved(id) {
            let prefix = GoQuote.quote(ACLUUID.reservedPrefix)
            throw .internal("Invalid Token: \(field) - UUIDs with the prefix \(prefix) are reserved")
        }

        guard UUIDText.isValid(id) else { throw .internal("Invalid Token: \(field) - not a valid UUID") }
        guard acl.tokens[secondary: .uuid(id)] == nil, acl.tokens[KVKey(id)] == nil else {
            throw .internal("Invalid Token: \(field) is already in use")
        }

        return id
    }

    private func resolveExpiration(of token: inout ACLToken) throws(ConsulError) {
        if token.expirationTTL < .zero {
            throw .internal("Token Expiration TTL '\(GoDuration.format(token.expirationTTL))' should be > 0")
        }

        if token.expirationTTL > .zero {
            guard token.expirationTime == nil else {
                throw .internal("Token Expiration TTL and Expiration Time cannot both be set")
            }
            token.expirationTime = now + token.expirationTTL
            token.expirationTTL = .zero
        }

        guard let expirationTime = token.expirationTime else { return }
        guard expirationTime >= now else { throw .internal("ExpirationTime cannot be before CreateTime") }

        let (left, overflows) = expirationTime.nanoseconds.subtractingReportingOverflow(now.nanoseconds)
        let rest = Duration.nanoseconds(overflows ? .max : left)
        if rest > Self.maxTTL {
            throw Self.expirationError("more", Self.maxTTL, rest)
        }
        if rest < Self.minTTL {
            throw Self.expirationError("less", Self.minTTL, rest)
        }
    }

    private static func expirationError(_ comparison: String, _ bound: Duration, _ requested: Duration) -> ConsulError {
        .internal(
            "ExpirationTime cannot be \(comparison) than \(GoDuration.format(bound)) in the future "
                + "(was \(GoDuration.format(requested)))"
        )
    }

    func normalized(_ token: ACLToken) throws(ConsulError) -> ACLToken {
        var token = token
        token.roles = try ACLLink.resolved(token.roles, "role", named: { acl.role(named: $0)?.id }) {
            id throws(ConsulError) in
            try acl.role(id: id) != nil
        }

        token.policies = try ACLLink.resolved(
            token.policies,
            "policy",
            named: { acl.policy(named: $0)?.id }
        ) { id throws(ConsulError) in
            try acl.policy(id: id) != nil
        }

        token.serviceIdentities = try ACLServiceIdentity.validated(
            token.serviceIdentities,
            on: "token",
            isLocal: token.isLocal
        )

        token.nodeIdentities = try ACLNodeIdentity.validated(token.nodeIdentities, on: "token")
        token.templatedPolicies = try ACLTemplatedPolicy.validated(token.templatedPolicies, on: .token)
        return token.hashed
    }
}

extension ACLLink {
    static func resolved(
        _ links: [ACLLink],
        _ kind: String,
        named find: (String) -> String?,
        exists: (String) throws(ConsulError) -> Bool = { _ in true }
    ) throws(ConsulError) -> [ACLLink] {
        var found: [ACLLink] = []
        for link in links {
            if link.id.isEmpty {
                guard let id = find(link.name) else {
                    throw .internal("No such ACL \(kind) with name \(GoQuote.quote(link.name))")
                }
                found.append(ACLLink(id: id))
                continue
            }

            let id = GoQuote.quote(link.id)
            let isKnown: Bool
            do throws(ConsulError) {
                isKnown = try exists(link.id)
            } catch {
                throw .internal("Error looking up \(kind) for ID: \(id): \(error.message)")
            }

            guard isKnown else { throw .internal("No such ACL \(kind) with ID \(id)") }
            found.append(link)
        }

        return deduplicated(found)
    }
}

extension ConsulError {
    static let cannotWriteGlobalToken = ConsulError.internal("Cannot upsert global tokens within this datacenter")
}

extension ACLTables {
    func newTokenID(_ random: inout SeededRandom, salt: SecretSalt = SecretSalt()) -> String {
        salt.salted(uuid: random.uuid { !isFree(tokenID: salt.salted(uuid: $0)) })
    }

    func isFree(tokenID id: String) -> Bool {
        tokens[secondary: .uuid(id)] == nil && tokens[KVKey(id)] == nil && !ACLUUID.isReserved(id)
    }
}
