// SPDX-License-Identifier: MIT

/// Logins with keys from a `JWKSURL` or an `OIDCDiscoveryURL`.
extension JWTAuthMethod {
    /// Checks the document that Consul fetches before it accepts the method.
    ///
    /// - Parameter source: the method's `remoteSource`.
    /// - Returns: the location of the key set. Consul does not keep the keys that it has fetched for this check.
    static func check(_ source: RemoteSource, response: FetchResult) throws(FormatError) -> RemoteKeys {
        do throws(FormatError) {
            if let issuer = source.issuer {
                return try RemoteKeys.discovered(in: response, issuer: issuer)
            }
            _ = try RemoteKeys.keys(in: response)
            return RemoteKeys(url: source.request.url)
        } catch {
            throw FormatError(
                "error checking \(source.issuer == nil ? "JWKSURL" : "OIDCDiscoveryURL"): \(error.message)"
            )
        }
    }

    /// Returns the identity that a token proves, or nil if the key set must be fetched first.
    ///
    /// Like go-oidc, this tries the cached keys first, and refetches the key set whenever none of them verifies the
    /// token.
    ///
    /// - Parameters:
    ///   - remote: the cached keys. They are replaced if the response has a valid key set.
    ///   - response: the key set that was fetched for this login; nil if it has not been fetched.
    func identity(
        of token: String,
        remote: inout RemoteKeys,
        response: FetchResult?,
        at now: Instant
    ) throws(FormatError) -> VerifiedIdentity? {
        guard !token.isEmpty else { throw FormatError("missing jwt") }

        if let issuer = remoteSource?.issuer {
            return try identity(
                ofIDToken: token,
                issuer: issuer,
                remote: &remote,
                response: response,
                at: now
            )
        }

        let signed: JSONWebSignature
        do throws(FormatError) {
            signed = try Self.parse(token, algorithms: RemoteKeys.supportedAlgorithms)
            guard try Self.verify(signed, remote: &remote, response: response) else { return nil }
        } catch {
            throw FormatError("error verifying token: " + error.message)
        }

        let (claims, registered) = try Self.claims(
            in: signed.payload,
            failure: "failed to unmarshal claims"
        )

        try validate(registered, at: now)
        return try identity(from: claims)
    }

    /// Verifies an OIDC ID token. `BoundIssuer` and the leeways do not apply, and the audience may be unbound.
    private func identity(
        ofIDToken token: String,
        issuer: String,
        remote: inout RemoteKeys,
        response: FetchResult?,
        at now: Instant
    ) throws(FormatError) -> VerifiedIdentity? {
        let claims: JSONValue
        let registered: RegisteredClaims
        do throws(FormatError) {
            (claims, registered) = try Self.claims(
                in: Self.payload(of: token),
                failure: "oidc: failed to unmarshal claims"
            )

            try Self.validate(idToken: registered, issuer: issuer, at: now)
            let algorithms = [supportedAlgorithms, remote.algorithms].first { !$0.isEmpty } ?? ["RS256"]
            let signed = try Self.parse(token, algorithms: algorithms)
            do throws(FormatError) {
                guard try Self.verify(signed, remote: &remote, response: response) else { return nil }
            } catch {
                throw FormatError("failed to verify signature: " + error.message)
            }
        } catch {
            throw FormatError("error validating signature: " + error.message)
        }

        if !boundAudiences.isEmpty {
            do throws(FormatError) {
                try validate(audience: registered.audience)
            } catch {
                throw FormatError("error validating claims: " + error.message)
            }
        }

        return try identity(from: claims)
    }

    /// The tolerance of go-oidc for the `nbf` claim, in seconds.
    private static let notBeforeTolerance: Int64 = 300

    private static func validate(
        idToken claims: RegisteredClaims,
        issuer: String,
        at now: Instant
    ) throws(FormatError) {
        let isGoogle = issuer == "https://accounts.google.com" && claims.issuer == "accounts.google.com"
        guard claims.issuer.hasSameBytes(as: issuer) || isGoogle else {
            throw FormatError(
                "oidc: id token issued by a different provider, expected \(GoQuote.quote(issuer)) got "
                    + GoQuote.quote(claims.issuer)
            )
        }

        let roundedUp = now.seconds + (now.nanoseconds % 1_000_000_000 > 0 ? 1 : 0)
        if claims.expiry < roundedUp {
            let expiry = claims.expiry == 0 ? "0001-01-01 00:00:00 +0000 UTC" : goTime(seconds: claims.expiry)
            throw FormatError("oidc: token is expired (Token Expiry: \(expiry))")
        }

        if now.seconds + notBeforeTolerance < claims.notBefore {
            throw FormatError(
                "oidc: current time \(Timestamp.goString(nanoseconds: now.nanoseconds)) before the nbf (not before) "
                    + "time: \(goTime(seconds: claims.notBefore))"
            )
        }
    }

    private static func goTime(seconds: Int64) -> String {
        let limit = Int64.max / 1_000_000_000
        return Timestamp.goString(nanoseconds: min(max(seconds, -limit), limit) * 1_000_000_000)
    }

    /// Returns true if the signature is valid, and false if the key set must be fetched to decide that.
    private static func verify(
        _ token: JSONWebSignature,
        remote: inout RemoteKeys,
        response: FetchResult?
    ) throws(FormatError) -> Bool {
        guard let response else { return remote.verify(token) }
        remote.keys = try RemoteKeys.keys(in: response)
        guard remote.verify(token) else { throw FormatError("failed to verify id token signature") }
        return true
    }

    private static func parse(
        _ token: String,
        algorithms: [String]
    ) throws(FormatError) -> JSONWebSignature {
        do throws(FormatError) {
            let signed = try JSONWebSignature(token)
            if algorithms.contains(signed.algorithmName) {
                return signed
            }

            let expected = algorithms.map { GoQuote.quote($0) }.joined(separator: " ")
            throw FormatError(
                "unexpected signature algorithm \(GoQuote.quote(signed.algorithmName)); expected [\(expected)]"
            )
        } catch {
            throw FormatError("oidc: malformed jwt: " + error.message)
        }
    }

    /// Returns the payload of a token without looking at the other parts.
    private static func payload(of token: String) throws(FormatError) -> [UInt8] {
        let parts = token.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count >= 2 else {
            throw FormatError("oidc: malformed jwt: oidc: malformed jwt, expected 3 parts got \(parts.count)")
        }

        do throws(FormatError) {
            return try Base64.rawURL.decode(Array(parts[1]))
        } catch {
            throw FormatError("oidc: malformed jwt: oidc: malformed jwt payload: " + error.message)
        }
    }

    private static func claims(
        in payload: [UInt8],
        failure: String
    ) throws(FormatError) -> (JSONValue, RegisteredClaims) {
        do throws(FormatError) {
            let claims = try JSONValue(parsing: payload)
            guard let registered = RegisteredClaims(claims) else {
                throw FormatError("json: cannot unmarshal a registered claim of the wrong type")
            }
            return (claims, registered)
        } catch {
            throw FormatError("\(failure): \(error.message)")
        }
    }
}
