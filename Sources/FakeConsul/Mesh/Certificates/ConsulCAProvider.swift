// SPDX-License-Identifier: MIT

/// Consul's built-in certificate authority (`consul agent/connect/ca/provider_consul.go`). It is pure: callers pass the
/// time, random numbers and serial numbers.
struct ConsulCAProvider: Sendable {
    let settings: CAProviderSettings
    let clusterID: String
    let isPrimary: Bool

    /// The number of seconds by which certificates other than roots are backdated, to allow for clock drift.
    private static let clockDrift: Int64 = 60

    var id: String { CAProviderState.id(of: settings, isPrimary: isPrimary) }

    // MARK: Roots

    /// Generates the private key and root certificate of a new provider, unless the settings supply them.
    func generateRoot(
        _ state: CAProviderState,
        serial: UInt64,
        at now: Int64,
        _ random: inout SeededRandom,
        salt: SecretSalt = SecretSalt()
    ) throws(CryptoError) -> CAProviderState {
        var state = state
        var generated: (key: PrivateKey, publicKey: PublicKey)?
        state.privateKey = settings.privateKey

        if settings.privateKey.isEmpty {
            let key = try settings.newPrivateKey(&random, salt: salt)
            let publicKey = key.publicKey
            state.privateKey = key.pem(with: publicKey)
            generated = (key, publicKey)
        }

        state.rootCert = settings.rootCert
        if settings.rootCert.isEmpty {
            let uid = Self.compactUID(&random)
            let (key, publicKey) = if let generated { generated } else { try Self.keyPair(state.privateKey) }
            state.rootCert = try root(key, publicKey, serial: serial, at: now, uid: uid)
        }

        return state
    }

    private static func keyPair(_ pem: String) throws(CryptoError) -> (key: PrivateKey, publicKey: PublicKey) {
        do throws(CryptoError) {
            let key = try PrivateKey(pem: pem)
            return (key, key.publicKey)
        } catch {
            throw CryptoError("error generating CA: error parsing private key \(GoQuote.quote(pem)): \(error.message)")
        }
    }

    private func root(
        _ key: PrivateKey,
        _ publicKey: PublicKey,
        serial: UInt64,
        at now: Int64,
        uid: String
    ) throws(CryptoError) -> String {
        var template = try Self.template(
            publicKey,
            serial,
            from: now,
            for: settings.rootCertTTL,
            [.certificateSigning, .crlSigning, .digitalSignature]
        )

        template.subject = DistinguishedName(commonName: commonName(uid: uid))
        template.isCA = true
        template.authorityKeyID = template.subjectKeyID
        template.alternativeNames.uris = [SpiffeID.signing(for: clusterID).uri]
        return try template.signed(by: key, issuer: template.subject).pem
    }

    private static func template(
        _ key: PublicKey,
        _ serial: UInt64,
        from start: Int64,
        for lifetime: Duration,
        _ usage: KeyUsage,
        issuer: Certificate? = nil
    ) throws(CryptoError) -> CertificateTemplate {
        var template = CertificateTemplate(
            serialNumber: serial.bigEndianBytes,
            notBefore: start,
            notAfter: start &+ lifetime.nanoseconds / 1_000_000_000,
            publicKey: key,
            keyUsage: usage
        )

        template.subjectKeyID = try CARoot.keyID(key)
        if let issuer {
            let id = issuer.subjectKeyID
            template.authorityKeyID = id.isEmpty ? try CARoot.keyID(issuer.publicKey) : id
        }

        return template
    }

    /// Returns a common name such as `pri-1b2c3d4e.consul.ca.11111111.consul` (`connect.CACN`).
    private func commonName(uid: String) -> String {
        let cluster = String(decoding: clusterID.utf8.prefix(8), as: UTF8.self)
        return "\(isPrimary ? "pri" : "sec")-\(uid).consul.ca.\(cluster).consul"
    }

    /// Returns an ID of up to eight characters that distinguishes CAs (`connect.CompactUID`). As in Consul, the number
    /// may be negative, and its sign is removed only after the string is truncated.
    private static func compactUID(_ random: inout SeededRandom) -> String {
        let number = Int64(bitPattern: random.next())
        let digits = String(number, radix: 36).utf8.prefix(8).filter { $0 != UInt8(ascii: "-") }
        return String(decoding: digits, as: UTF8.self)
    }

    // MARK: Signing

    /// Signs a leaf certificate for a request (`ConsulProvider.Sign`).
    func sign(
        _ request: CertificateRequest,
        uris: [String],
        by state: CAProviderState,
        serial: UInt64,
        at now: Int64
    ) throws(CryptoError) -> Certificate {
        guard !state.privateKey.isEmpty else { throw Self.notInitialized }

        let key = try PrivateKey(pem: state.privateKey)
        let issuer = try Self.authority(isPrimary ? state.rootCert : state.intermediateCert)
        var template = try Self.template(
            request.publicKey,
            serial,
            from: now &- Self.clockDrift,
            for: settings.leafCertTTL,
            [.dataEncipherment, .keyAgreement, .digitalSignature, .keyEncipherment],
            issuer: issuer
        )

        template.extendedKeyUsages = [.clientAuthentication, .serverAuthentication]
        template.alternativeNames = request.alternativeNames
        template.alternativeNames.uris = uris
        return try template.signed(by: key, issuer: issuer.subject)
    }

    /// Signs an intermediate certificate for another datacenter (`SignIntermediate`).
    func signIntermediate(
        _ request: CertificateRequest,
        by state: CAProviderState,
        serial: UInt64,
        at now: Int64
    ) throws(CryptoError) -> Certificate {
        try validateIntermediate(request)
        let key = try PrivateKey(pem: state.privateKey)
        let issuer = try Self.authority(state.rootCert)
        var template = try Self.template(
            request.publicKey,
            serial,
            from: now &- Self.clockDrift,
            for: settings.intermediateCertTTL,
            [.certificateSigning, .crlSigning, .digitalSignature],
            issuer: issuer
        )

        template.subject = request.subject
        template.isCA = true
        template.pathLength = 0
        template.alternativeNames = request.alternativeNames
        return try template.signed(by: key, issuer: issuer.subject)
    }

    private func validateIntermediate(_ request: CertificateRequest) throws(CryptoError) {
        let uris = request.alternativeNames.uris
        guard let uri = uris.first else { return }
        guard uris.count == 1 else {
            throw CryptoError("incoming CSR has unexpected number of URIs: \(uris.count)")
        }

        let own = SpiffeID.signing(for: clusterID)
        let other = try SpiffeID(uri: uri)
        guard own.canSign(other) else {
            throw CryptoError(
                "incoming CSR domain \(GoQuote.quote(other.uri)) is not valid for our domain \(GoQuote.quote(own.uri))"
            )
        }
    }

    /// Signs another root, so that clients that trust this provider's root also trust the other one (`CrossSignCA`).
    func crossSign(
        _ root: Certificate,
        by state: CAProviderState,
        serial: UInt64,
        at now: Int64
    ) throws(CryptoError) -> Certificate {
        if settings.disablesCrossSigning {
            throw CryptoError("cross-signing disabled")
        }

        let key = try PrivateKey(pem: state.privateKey)
        let issuer = try Certificate(pem: state.rootCert)
        var template = try Self.template(
            root.publicKey,
            serial,
            from: now &- Self.clockDrift,
            for: .seconds(7 * 86_400),
            root.keyUsage,
            issuer: issuer
        )

        template.subject = root.subject
        template.isCA = root.isCA
        template.pathLength = root.pathLength
        template.subjectKeyID = root.subjectKeyID
        template.alternativeNames = root.alternativeNames
        return try template.signed(by: key, issuer: issuer.subject)
    }

    private static func authority(_ pem: String) throws(CryptoError) -> Certificate {
        do throws(CryptoError) {
            return try Certificate(pem: pem)
        } catch {
            throw CryptoError("error parsing CA cert: \(error.message)")
        }
    }

    static let notInitialized = CryptoError("provider not initialized")

    // MARK: Secondary datacenters, which use the primary's root

    /// Generates a new key, and the certificate request for the primary to sign (`GenerateIntermediateCSR`).
    func intermediateRequest(
        _ state: CAProviderState,
        _ random: inout SeededRandom,
        salt: SecretSalt = SecretSalt()
    ) throws(CryptoError) -> (CAProviderState, CertificateRequest) {
        let key = try settings.newPrivateKey(&random, salt: salt)
        var state = state
        state.privateKey = key.pem
        let isAuthority = DERWriter.make { der in der.sequence { $0.boolean(true) } }
        let request = try CertificateRequest(
            key: key,
            names: AlternativeNames(uris: [SpiffeID.signing(for: clusterID).uri]),
            extensions: [
                CertificateExtension(id: .basicConstraints, isCritical: true, value: isAuthority)
            ]
        )

        return (state, request)
    }

    /// Validates the intermediate certificate from the primary, and returns the state with it (`SetIntermediate`).
    func settingIntermediate(
        _ pem: String,
        root: String,
        of state: CAProviderState
    ) throws(CryptoError) -> CAProviderState {
        let intermediate: Certificate
        do throws(CryptoError) {
            intermediate = try Certificate(pem: pem)
        } catch {
            throw CryptoError("error parsing intermediate PEM: \(error.message)")
        }

        guard intermediate.isCA else { throw CryptoError("intermediate is not a CA certificate") }

        let uris = intermediate.alternativeNames.uris
        guard uris.count == 1 else {
            throw CryptoError("incoming intermediate cert has unexpected number of URIs: \(uris.count)")
        }

        let own = SpiffeID.signing(for: clusterID).uri
        guard uris[0] == own else {
            throw CryptoError(
                "incoming cert URI \(GoQuote.quote(uris[0])) does not match current URI: \(GoQuote.quote(own))"
            )
        }
        guard intermediate.isSigned(by: try Certificate(pem: root).publicKey) else {
            throw CryptoError(
                "could not verify intermediate cert against root: x509: certificate signed by unknown authority"
            )
        }
        guard intermediate.publicKey == (try PrivateKey(pem: state.privateKey)).publicKey else {
            throw CryptoError("intermediate cert is for a different private key")
        }

        var state = state
        state.intermediateCert = pem
        state.rootCert = root
        return state
    }
}

extension ConsulCAProvider {
    init(
        _ configuration: CAConfiguration,
        isPrimary: Bool,
        _ release: ConsulRelease = .defaultRelease
    ) throws(CryptoError) {
        let settings: CAProviderSettings
        do throws(CryptoError) {
            switch configuration.provider {
            case "consul": settings = try CAProviderSettings.forConsul(configuration.config, release)
            case "vault", "aws-pca": throw Self.externalProviderError(configuration, release)
            default: throw CryptoError("unknown CA provider \(GoQuote.quote(configuration.provider))")
            }
        } catch {
            let isUnknown = !["consul", "vault", "aws-pca"].contains(configuration.provider)
            let prefix = isUnknown ? "could not initialize provider: " : "error configuring provider: "
            throw CryptoError(prefix + error.message)
        }

        self.init(settings: settings, clusterID: configuration.clusterID, isPrimary: isPrimary)
    }

    /// Returns the error for a provider that depends on an external service. The simulation has no such service, so
    /// this is Consul's error for an unreachable one (`consul agent/connect/ca/provider_vault.go`, `provider_aws.go`).
    private static func externalProviderError(
        _ configuration: CAConfiguration,
        _ release: ConsulRelease
    ) -> CryptoError {
        do throws(CryptoError) {
            let settings = try CAProviderSettings.forExternalProvider(configuration, release)
            return configuration.provider == "vault" ? unreachableVault(configuration) : unusableAWS(settings)
        } catch {
            return error
        }
    }

    private static func unreachableVault(_ configuration: CAConfiguration) -> CryptoError {
        let given = configuration["Address"]?.text ?? ""
        let address = given.isEmpty ? "https://127.0.0.1:8200" : given
        return CryptoError(ClientURL.connectionRefusedError(to: address + "/v1/auth/token/lookup-self"))
    }

    private static func unusableAWS(_ settings: CAProviderSettings) -> CryptoError {
        let bits = settings.privateKeyBits
        if settings.privateKeyType == "ec" && bits != 256 {
            return CryptoError("AWS PCA only supports P256 EC curve, keyBits of \(bits) configured")
        }

        if settings.leafCertTTL < .seconds(86_400) {
            return CryptoError(
                "AWS PCA doesn't support certificates that are valid for less than 24 hours, LeafTTL of "
                    + "\(GoDuration.format(settings.leafCertTTL)) configured"
            )
        }

        return CryptoError(
            "NoCredentialProviders: no valid providers in chain. Deprecated.\n\t"
                + "For verbose messaging see aws.Config.CredentialsChainVerboseErrors"
        )
    }
}
