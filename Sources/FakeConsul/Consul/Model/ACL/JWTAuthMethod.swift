// SPDX-License-Identifier: MIT

/// An auth method that accepts JSON web tokens (`consul internal/go-sso/oidcauth`).
struct JWTAuthMethod: Sendable {
    var boundAudiences: [String] = []
    var boundIssuer = ""
    /// The names of claims in the token, and their new names in the identity.
    var claimMappings = StringMap()
    var listClaimMappings = StringMap()
    var keys: [PublicKey] = []
    /// The source of the keys if they are not in the configuration.
    var remoteSource: RemoteSource?
    /// `JWTSupportedAlgs`. Consul only applies it with OIDC discovery.
    var supportedAlgorithms: [String] = []
    /// The leeways for a missing `exp` claim, a missing `nbf` claim and clock skew, in nanoseconds. Zero means Consul's
    /// default, and a negative value means no leeway.
    var expirationLeeway: Int64 = 0
    var notBeforeLeeway: Int64 = 0
    var clockSkewLeeway: Int64 = 0

    struct RemoteSource: Sendable {
        /// The request for the key set, or for the discovery document.
        let request: FetchRequest
        /// The `OIDCDiscoveryURL`; nil for a `JWKSURL`.
        let issuer: String?
    }

    private struct Settings {
        var discoveryURL = ""
        var discoveryCACert = ""
        var jwksURL = ""
        var jwksCACert = ""
        var publicKeys: [String] = []
    }

    init(_ config: JSONValue, _ release: ConsulRelease) throws(FormatError) {
        var settings = Settings()
        try LooseObjectReader.readMethod(config, release) { object in
            supportedAlgorithms = object.strings("JWTSupportedAlgs") ?? []
            boundAudiences = object.strings("BoundAudiences") ?? []
            claimMappings = StringMap(object.stringMap("ClaimMappings") ?? [:])
            listClaimMappings = StringMap(object.stringMap("ListClaimMappings") ?? [:])
            settings.discoveryURL = object.string("OIDCDiscoveryURL")
            settings.discoveryCACert = object.string("OIDCDiscoveryCACert")
            settings.jwksURL = object.string("JWKSURL")
            settings.jwksCACert = object.string("JWKSCACert")
            settings.publicKeys = object.strings("JWTValidationPubKeys") ?? []
            boundIssuer = object.string("BoundIssuer")
            expirationLeeway = Int64(object.int("ExpirationLeeway", type: "time.Duration"))
            notBeforeLeeway = Int64(object.int("NotBeforeLeeway", type: "time.Duration"))
            clockSkewLeeway = Int64(object.int("ClockSkewLeeway", type: "time.Duration"))
        }

        remoteSource = try Self.remoteSource(settings)
        keys = try Self.keys(settings.publicKeys)

        for algorithm in supportedAlgorithms where !Self.algorithms.contains(algorithm) {
            throw FormatError("Invalid supported algorithm: \(algorithm)")
        }

        try Self.validate(claimMappings, "ClaimMappings")
        try Self.validate(listClaimMappings, "ListClaimMappings")
    }

    static let algorithms = ["RS", "ES", "PS"].flatMap { kind in ["256", "384", "512"].map { kind + $0 } }

    /// Validates the sources of keys. Returns nil if the keys are in the configuration.
    private static func remoteSource(_ settings: Settings) throws(FormatError) -> RemoteSource? {
        let sources = [
            !settings.discoveryURL.isEmpty,
            !settings.publicKeys.isEmpty,
            !settings.jwksURL.isEmpty,
        ]

        guard sources.count(where: { $0 }) == 1 else {
            throw FormatError(
                "exactly one of 'JWTValidationPubKeys', 'JWKSURL', or 'OIDCDiscoveryURL' must be set for type \"jwt\""
            )
        }

        if settings.jwksURL.isEmpty && !settings.jwksCACert.isEmpty {
            throw FormatError("'JWKSCACert' should not be set unless 'JWKSURL' is set")
        }

        try validate(caCertificates: settings.jwksCACert, "JWKSCACert")
        if settings.discoveryURL.isEmpty && !settings.discoveryCACert.isEmpty {
            throw FormatError("'OIDCDiscoveryCACert' should not be set unless 'OIDCDiscoveryURL' is set")
        }

        try validate(caCertificates: settings.discoveryCACert, "OIDCDiscoveryCACert")
        if !settings.jwksURL.isEmpty {
            let request = FetchRequest(url: settings.jwksURL, caCertificates: settings.jwksCACert)
            return RemoteSource(request: request, issuer: nil)
        }

        let issuer = settings.discoveryURL
        if issuer.isEmpty {
            return nil
        }

        let url = (issuer.hasSuffix("/") ? issuer : issuer + "/") + ".well-known/openid-configuration"
        return RemoteSource(
            request: FetchRequest(url: url, caCertificates: settings.discoveryCACert),
            issuer: issuer
        )
    }

    private static func validate(caCertificates pem: String, _ field: String) throws(FormatError) {
        let hasCertificate = PEMBlock.blocks(in: pem).contains { block in
            block.type == "CERTIFICATE" && (try? Certificate(der: block.bytes)) != nil
        }
        if !pem.isEmpty && !hasCertificate {
            throw FormatError("error checking \(field): could not parse CA PEM value successfully")
        }
    }

    private static func keys(_ texts: [String]) throws(FormatError) -> [PublicKey] {
        var keys: [PublicKey] = []
        for (index, text) in texts.enumerated() {
            do throws(CryptoError) {
                keys.append(try PublicKey(pem: text))
            } catch {
                throw FormatError("error parsing public key JWTValidationPubKeys[\(index)]: \(error.message)")
            }
        }

        return keys
    }

    private static func validate(_ mappings: StringMap, _ field: String) throws(FormatError) {
        var targets = StringMap()
        for (_, target) in mappings.pairs {
            guard targets[target] == nil else {
                throw FormatError("\(field) contains multiple mappings for key \(GoQuote.quote(target))")
            }
            targets[target] = ""
        }
    }

    /// An identity with all mapped claims, each of them empty.
    var blankIdentity: VerifiedIdentity {
        let names = claimMappings.pairs.map(\.value)
        return VerifiedIdentity(
            variables: StringMap(names.map { (key: "value." + $0, value: "") }),
            fields: JWTClaims(
                values: StringMap(names.map { (key: $0, value: "") }),
                lists: SortedMap(listClaimMappings.pairs.map { (key: $0.value, value: []) })
            )
        )
    }

    func identity(of token: String, at now: Instant) throws(FormatError) -> VerifiedIdentity {
        guard !token.isEmpty else { throw FormatError("missing jwt") }

        let signed: JSONWebSignature
        do throws(CryptoError) {
            signed = try JSONWebSignature(token)
        } catch {
            throw FormatError("error parsing token: \(error.message)")
        }

        guard keys.contains(where: { signed.isSigned(by: $0) }),
            let claims = try? JSONParser.parse(signed.payload, .whole),
            let registered = RegisteredClaims(claims)
        else {
            throw FormatError("no known key successfully validated the token signature")
        }

        try validate(registered, at: now)
        return try identity(from: claims)
    }

    /// Returns the identity with the mapped claims of a verified token.
    func identity(from claims: JSONValue) throws(FormatError) -> VerifiedIdentity {
        let extracted = try extract(from: claims)
        var identity = blankIdentity
        for (name, value) in extracted.values.pairs {
            identity.variables["value." + name] = value
        }

        identity.fields = extracted
        return identity
    }

    /// The default leeway for a missing `exp` or `nbf` claim, in seconds.
    private static let defaultLeeway: Int64 = 150
    /// The default tolerance for clock skew, in nanoseconds.
    private static let defaultClockSkew: Int64 = 60_000_000_000

    /// Checks the times, the issuer and the audience (`verifyVanillaJWT`).
    func validate(_ claims: RegisteredClaims, at now: Instant) throws(FormatError) {
        var claims = claims
        if claims.issuedAt == 0 && claims.expiry == 0 && claims.notBefore == 0 {
            throw FormatError("no issue time, notbefore, or expiration time encoded in token")
        }
        if claims.expiry == 0 {
            claims.expiry = max(claims.issuedAt, claims.notBefore) &+ Self.seconds(expirationLeeway)
        }
        if claims.notBefore == 0 {
            claims.notBefore = claims.issuedAt != 0 ? claims.issuedAt : claims.expiry &- Self.seconds(notBeforeLeeway)
        }

        let skew = clockSkewLeeway == 0 ? Self.defaultClockSkew : max(0, clockSkewLeeway)
        do throws(FormatError) {
            try validate(claims, at: now, skew: .nanoseconds(skew))
            try validate(audience: claims.audience)
        } catch {
            throw FormatError("error validating claims: \(error.message)")
        }
    }

    private static func seconds(_ leeway: Int64) -> Int64 {
        leeway == 0 ? defaultLeeway : max(0, leeway) / 1_000_000_000
    }

    private func validate(
        _ claims: RegisteredClaims,
        at now: Instant,
        skew: Duration
    ) throws(FormatError) {
        let prefix = "square/go-jose/jwt: validation "
        if !boundIssuer.isEmpty && claims.issuer != boundIssuer {
            throw FormatError(prefix + "failed, invalid issuer claim (iss)")
        }
        if (now + skew).seconds < claims.notBefore {
            throw FormatError(prefix + "failed, token not valid yet (nbf)")
        }

        let late = now - skew
        if late.seconds > claims.expiry || (late.seconds == claims.expiry && late.nanoseconds % 1_000_000_000 > 0) {
            throw FormatError(prefix + "failed, token is expired (exp)")
        }
        if (now + skew).seconds < claims.issuedAt {
            throw FormatError(prefix + "field, token issued in the future (iat)")
        }
    }

    func validate(audience: [String]) throws(FormatError) {
        if boundAudiences.isEmpty {
            guard audience.isEmpty else {
                throw FormatError("audience claim found in JWT but no audiences are bound")
            }
        } else if !boundAudiences.contains(where: { audience.contains($0) }) {
            throw FormatError("aud claim does not match any bound audience")
        }
    }

    // MARK: Extraction

    func extract(from claims: JSONValue) throws(FormatError) -> JWTClaims {
        var found = JWTClaims()
        for (source, target) in claimMappings.pairs {
            guard let value = Self.claim(source, in: claims) else { continue }
            guard let text = Self.text(value) else {
                throw FormatError(
                    "error converting claim '\(source)' to string from unknown type \(Self.goType(value))"
                )
            }

            found.values[target] = text
        }

        for (source, target) in listClaimMappings.pairs {
            guard let value = Self.claim(source, in: claims) else { continue }
            found.lists[target] = try Self.texts(value, source)
        }

        return found
    }

    private static func texts(_ value: JSONValue, _ source: String) throws(FormatError) -> [String] {
        let name = GoQuote.quote(source)
        var elements = [value]
        if case .array(let found) = value {
            elements = found
        }
        if case .object = value {
            throw FormatError("\(name) list claim could not be converted to string list")
        }

        var texts: [String] = []
        for element in elements {
            guard let text = text(element) else {
                let shown = GoValueFormatter(readsIntegers: false).text(element)
                throw FormatError("value \(shown) in \(name) list claim could not be parsed as string")
            }

            if !text.isEmpty {
                texts.append(text)
            }
        }

        return texts
    }

    /// Returns a claim by its name or, if the name starts with a slash, by a JSON pointer (RFC 6901).
    private static func claim(_ name: String, in claims: JSONValue) -> JSONValue? {
        guard name.hasPrefix("/") else { return present(member(name, of: claims)) }

        var value = claims
        for part in name.dropFirst().split(separator: "/", omittingEmptySubsequences: false) {
            let name = part.split(separator: "~1", omittingEmptySubsequences: false).joined(separator: "/").split(
                separator: "~0",
                omittingEmptySubsequences: false
            ).joined(separator: "~")

            switch value {
            case .object:
                guard let found = member(name, of: value) else { return nil }
                value = found
            case .array(let elements):
                guard let index = Int(name), elements.indices.contains(index) else { return nil }
                value = elements[index]
            default:
                return nil
            }
        }

        return present(value)
    }

    /// Returns the member with this name. Go keeps the last one if there are several.
    private static func member(_ name: String, of value: JSONValue) -> JSONValue? {
        guard case .object(let members) = value else { return nil }
        return members.last { $0.name.utf8.elementsEqual(name.utf8) }?.value
    }

    private static func present(_ value: JSONValue?) -> JSONValue? {
        if case .null? = value {
            return nil
        }
        return value
    }

    /// Converts a value to a string. Numbers are truncated to integers, as in Consul.
    private static func text(_ value: JSONValue) -> String? {
        switch value {
        case .string(let text):
            return text
        case .bool(let flag):
            return flag ? "true" : "false"
        case .number(let text):
            let number = Double(text) ?? 0
            return String(number.magnitude < 0x1p63 ? Int64(number) : .min)
        case .null, .array, .object:
            return nil
        }
    }

    private static func goType(_ value: JSONValue) -> String {
        if case .array = value {
            return "[]interface {}"
        }
        return "map[string]interface {}"
    }
}

/// The registered claims of a JSON web token (RFC 7519, 4.1). Times are in seconds since the Unix epoch; zero if
/// missing.
struct RegisteredClaims {
    var issuer = ""
    var audience: [String] = []
    var expiry: Int64 = 0, notBefore: Int64 = 0, issuedAt: Int64 = 0

    /// Returns nil if a claim has the wrong type.
    init?(_ claims: JSONValue) {
        guard case .object = claims else { return nil }

        switch claims["iss"] {
        case nil, .null: break
        case .string(let text): issuer = text
        default: return nil
        }

        switch claims["aud"] {
        case nil, .null:
            break
        case .string(let text):
            audience = [text]
        case .array(let elements):
            for element in elements {
                guard case .string(let text) = element else { return nil }
                audience.append(text)
            }
        default:
            return nil
        }

        guard let expiry = Self.seconds(claims["exp"]),
            let notBefore = Self.seconds(claims["nbf"]),
            let issuedAt = Self.seconds(claims["iat"])
        else {
            return nil
        }

        self.expiry = expiry
        self.notBefore = notBefore
        self.issuedAt = issuedAt
    }

    private static func seconds(_ value: JSONValue?) -> Int64? {
        switch value {
        case nil, .null:
            return 0
        case .number(let text):
            guard let number = Double(text), number.magnitude < 0x1p62 else { return nil }
            return Int64(number)
        default:
            return nil
        }
    }
}
