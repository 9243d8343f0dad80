// SPDX-License-Identifier: MIT

/// The result of a step in a write that may first need to fetch a document from outside the simulation.
enum FetchStep<Value> {
    case done(Value)
    /// The write must return `Prepared.fetch` with this request. It then runs again.
    case needs(FetchRequest)
}

/// Auth methods with their cached keys (`consul agent/consul/acl_authmethod.go`).
extension LeaderView {
    /// Verifies a bearer token and returns its identity.
    func identity(
        of token: String,
        by method: ACLAuthMethod
    ) throws(ConsulError) -> FetchStep<VerifiedIdentity> {
        let release = agent.identity.release
        let failure = { (message: String) in
            ConsulError.internal(
                release.has(.joseErrors) ? message.replacing("square/go-jose", with: "go-jose/go-jose") : message
            )
        }

        let kind = try AuthMethodKind.loaded(method, release)
        guard case .jwt(let jwt) = kind, let source = jwt.remoteSource else {
            return .done(try attempt(kind.identity(of: token, at: now), failure))
        }
        guard var remote = try remoteKeys(of: method, source) else { return .needs(source.request) }
        defer { cache(remote, of: method) }
        let request = FetchRequest(url: remote.url, caCertificates: source.request.caCertificates)
        let identity = try attempt(
            jwt.identity(of: token, remote: &remote, response: fetched[request], at: now),
            failure
        )

        return identity.map(FetchStep.done) ?? .needs(request)
    }

    /// Returns the cached keys of a stored method, or nil if the source's document must be fetched first.
    ///
    /// Each leader checks the source again when it first uses the method, and fails while the source is unreachable.
    func remoteKeys(
        of method: ACLAuthMethod,
        _ source: JWTAuthMethod.RemoteSource
    ) throws(ConsulError) -> RemoteKeys? {
        if let cached = agent.server?.leadership?.remoteKeys.keys(of: method.name, at: store.acl.authMethods.index) {
            return cached
        }

        guard let response = fetched[source.request] else { return nil }

        let remote = try attempt(JWTAuthMethod.check(source, response: response)) { .uninitialized(method, $0) }
        cache(remote, of: method)
        return remote
    }

    private func cache(_ remote: RemoteKeys, of method: ACLAuthMethod) {
        agent.server?.leadership?.remoteKeys.store(
            remote,
            of: method.name,
            at: store.acl.authMethods.index
        )
    }
}

extension ConsulError {
    /// Returns the error for a stored auth method that a leader cannot use.
    static func uninitialized(_ method: ACLAuthMethod, _ reason: String) -> ConsulError {
        .internal("auth method validator for \(GoQuote.quote(method.name)) could not be initialized: \(reason)")
    }
}
