// SPDX-License-Identifier: MIT

/// The public keys of an auth method with a `JWKSURL` or an `OIDCDiscoveryURL`, as a leader caches them. Errors use the
/// wording of go-oidc.
struct RemoteKeys: Sendable, BinaryRecord {
    /// The URL of the key set.
    var url = ""
    /// The signature algorithms that the discovery document lists.
    var algorithms: [String] = []
    /// Empty until a login has fetched them.
    var keys: [JSONWebKey] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&url, &algorithms, &keys)
    }

    /// All algorithms that go-oidc supports.
    static let supportedAlgorithms = JWTAuthMethod.algorithms + ["EdDSA"]

    /// The maximum number of keys to try for one token. Each takes milliseconds, and a key set can have thousands.
    private static let maxCandidates = 32

    /// Returns true if one of the keys has signed the token. If the token has a key ID, only that key is tried.
    func verify(_ token: JSONWebSignature) -> Bool {
        let candidates = keys.filter { token.keyID.isEmpty || $0.id == token.keyID }
        return candidates.prefix(Self.maxCandidates).contains { key in
            key.publicKey.map { token.isSigned(by: $0) } ?? false
        }
    }

    /// Returns the keys in the response to a request for a key set.
    static func keys(in result: FetchResult) throws(FormatError) -> [JSONWebKey] {
        do throws(FormatError) {
            if let error = result.requestError {
                let isInvalidURL = error.hasPrefix("parse ")
                throw FormatError((isInvalidURL ? "oidc: can't create request: " : "oidc: get keys failed ") + error)
            }

            if let error = result.bodyError {
                throw FormatError("unable to read response body: " + error)
            }

            guard result.isOK else {
                throw FormatError("oidc: get keys failed: \(result.status) \(result.text)")
            }

            do throws(FormatError) {
                return try decode(result, JSONWebKey.parseSet)
            } catch {
                throw FormatError("oidc: failed to decode keys: \(error.message) \(result.text)")
            }
        } catch {
            throw FormatError("fetching keys " + error.message)
        }
    }

    /// Reads the response to a request for an issuer's discovery document. The result has no keys yet.
    static func discovered(in result: FetchResult, issuer: String) throws(FormatError) -> RemoteKeys {
        if let error = result.requestError {
            throw FormatError(error)
        }
        if let error = result.bodyError {
            throw FormatError("unable to read response body: " + error)
        }

        guard result.isOK else { throw FormatError("\(result.status): \(result.text)") }

        var remote = RemoteKeys()
        var ownIssuer = ""
        do throws(FormatError) {
            try decode(result) { (document) throws(FormatError) in
                try JSONObjectReader.read(
                    document,
                    .plain("oidc.providerJSON"),
                    rejectsUnknown: false
                ) { object in
                    ownIssuer = object.string("issuer")
                    remote.url = object.string("jwks_uri")
                    remote.algorithms = object.strings("id_token_signing_alg_values_supported") ?? []
                }
            }
        } catch {
            throw FormatError("oidc: failed to decode provider discovery object: " + error.message)
        }

        guard ownIssuer.hasSameBytes(as: issuer) else {
            throw FormatError(
                "oidc: issuer did not match the issuer returned by provider, expected \(GoQuote.quote(issuer)) got "
                    + GoQuote.quote(ownIssuer)
            )
        }

        remote.algorithms.removeAll { !supportedAlgorithms.contains($0) }
        return remote
    }

    /// Decodes a JSON body. The content type only matters for the error message.
    private static func decode<Value>(
        _ result: FetchResult,
        _ read: (JSONValue) throws(FormatError) -> Value
    ) throws(FormatError) -> Value {
        do throws(FormatError) {
            return try read(JSONValue(parsing: result.body))
        } catch {
            let mediaType = result.contentType.prefix { $0 != ";" && $0 != " " }.lowercased()
            if mediaType == "application/json" {
                throw FormatError(
                    "got Content-Type = application/json, but could not unmarshal as JSON: \(error.message)"
                )
            }

            throw FormatError(
                "expected Content-Type = application/json, got \(GoQuote.quote(result.contentType)): \(error.message)"
            )
        }
    }
}

/// The leader's cache of remote keys, by auth method name. As in Consul, a change to any auth method clears the cache.
struct RemoteKeyCache: BinaryRecord {
    /// The index of the auth method table at which the entries are valid.
    private var index: UInt64 = 0
    private var entries: [String: RemoteKeys] = [:]

    mutating func fields(_ io: inout some BinaryFields) {
        io(&index, &entries)
    }

    func keys(of method: String, at index: UInt64) -> RemoteKeys? {
        index == self.index ? entries[method] : nil
    }

    mutating func store(_ keys: RemoteKeys, of method: String, at index: UInt64) {
        if index != self.index {
            entries = [:]
        }
        self.index = index
        entries[method] = keys
    }
}
