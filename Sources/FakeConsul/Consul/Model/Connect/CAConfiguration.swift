// SPDX-License-Identifier: MIT

/// The configuration of the mesh's certificate authority (`structs.CAConfiguration`).
struct CAConfiguration: GoStruct, Equatable, Sendable {
    /// The cluster's ID, which determines the trust domain. The API never returns it.
    var clusterID = ""
    var provider = ""
    /// The provider's settings as the user gave them, sorted by name; nil if there are none.
    var config: JSONValue?
    var state: StringMap?
    var forceWithoutCrossSigning = false
    var createIndex: UInt64 = 0, modifyIndex: UInt64 = 0

    func hasSameSettings(as other: CAConfiguration) -> Bool {
        provider.hasSameBytes(as: other.provider) && config == other.config
    }

    /// The state that Consul's own provider should report, from the setting `test_state`; nil without it. Values that
    /// are not strings are ignored.
    var testState: StringMap? {
        guard case .object(let members)? = self["test_state"] else { return nil }
        var state: StringMap = [:]
        for case (let name, .string(let text)) in members {
            state[name] = text
        }
        return state
    }

    subscript(name: String) -> JSONValue? { config?[name] }

    static let shape = JSONStruct.aliased(
        "structs.CAConfiguration",
        adding: ["ForceWithoutCrossSigningSnake bool=force_without_cross_signing"]
    )

    mutating func members(_ field: inout some FieldVisitor) {
        field("ClusterID", &clusterID, .onlyStored)
        field("Provider", &provider)
        field("Config", &config)
        field("State", &state)
        field("ForceWithoutCrossSigning", &forceWithoutCrossSigning, .snakeCase)
        field("CreateIndex", &createIndex)
        field("ModifyIndex", &modifyIndex)
    }
}

extension CAConfiguration {
    /// Creates the initial configuration of a server: Consul's defaults, overridden by the agent's configuration
    /// (`RuntimeConfig.ConnectCAConfiguration`).
    init(provider: String, settings: [(name: String, value: JSONValue)]) {
        var members: SortedMap<JSONValue> = [
            "LeafCertTTL": .string("72h"),
            "IntermediateCertTTL": .string("8760h"),
            "RootCertTTL": .string("87600h"),
        ]

        for (name, value) in settings {
            members[name] = value.canonical
        }

        clusterID = settings.last { $0.name == "cluster_id" }?.value.text ?? ""
        self.provider = provider.isEmpty ? "consul" : provider
        config = members.document
    }
}

/// The settings of a certificate provider (`structs.CommonCAProviderConfig`, `ConsulCAProviderConfig`).
struct CAProviderSettings: Sendable {
    var leafCertTTL = Duration.seconds(72 * 3600)
    var intermediateCertTTL = Duration.seconds(8760 * 3600)
    var rootCertTTL = Duration.seconds(87600 * 3600)
    var skipsValidation = false
    /// The maximum number of certificates to sign per second; zero for no limit.
    var csrMaxPerSecond = 50.0
    var csrMaxConcurrent = 0
    var privateKeyType = "ec"
    var privateKeyBits = 256
    /// The user's own key and root certificate; empty if Consul generates them.
    var privateKey = ""
    var rootCert = ""
    var disablesCrossSigning = false

    /// Parses the settings like Consul, without validating them.
    init(_ config: JSONValue?, _ release: ConsulRelease = .defaultRelease) throws(CryptoError) {
        let options = LooseObjectReader.Options(release: release)
        do throws(FormatError) {
            _ = try LooseObjectReader.read(config ?? .null, options: options) { read(&$0) }
        } catch {
            throw CryptoError("error decoding config: \(error.message)")
        }
    }

    private mutating func read(_ object: inout LooseObjectReader) {
        leafCertTTL = object.duration("LeafCertTTL") ?? leafCertTTL
        rootCertTTL = object.duration("RootCertTTL") ?? rootCertTTL
        intermediateCertTTL = object.duration("IntermediateCertTTL") ?? intermediateCertTTL
        skipsValidation = object.bool("SkipValidate")

        if object.has("CSRMaxPerSecond") {
            csrMaxPerSecond = object.double("CSRMaxPerSecond", type: "float32")
        }

        csrMaxConcurrent = object.int("CSRMaxConcurrent")
        if object.has("PrivateKeyType") {
            privateKeyType = object.string("PrivateKeyType")
        }

        privateKeyBits = object.optionalInt("PrivateKeyBits") ?? privateKeyBits
        privateKey = object.string("PrivateKey")
        rootCert = object.string("RootCert")
        disablesCrossSigning = object.bool("DisableCrossSigning")
    }

    /// Parses and validates the settings of Consul's own provider (`ParseConsulCAConfig`).
    static func forConsul(
        _ config: JSONValue?,
        _ release: ConsulRelease = .defaultRelease
    ) throws(CryptoError) -> CAProviderSettings {
        let settings = try CAProviderSettings(config, release)
        if settings.privateKey.isEmpty && !settings.rootCert.isEmpty {
            throw CryptoError("must provide a private key when providing a root cert")
        }
        try settings.validate()
        return settings
    }

    /// Parses and validates the settings of the Vault or AWS provider, as far as possible without connecting to it.
    @discardableResult
    static func forExternalProvider(
        _ configuration: CAConfiguration,
        _ release: ConsulRelease = .defaultRelease
    ) throws(CryptoError) -> CAProviderSettings {
        let settings = try CAProviderSettings(configuration.config, release)
        if configuration.provider == "vault" {
            try validateVaultSettings(configuration)
        }
        try settings.validate()
        return settings
    }

    private static func validateVaultSettings(_ configuration: CAConfiguration) throws(CryptoError) {
        let hasToken = !(configuration["Token"]?.text ?? "").isEmpty
        let hasMethod = configuration["AuthMethod"] != nil || configuration["auth_method"] != nil
        if !hasToken && !hasMethod {
            throw CryptoError("must provide a Vault token or configure a Vault auth method")
        }
        if hasToken && hasMethod {
            throw CryptoError("only one of Vault token or Vault auth method can be provided, but not both")
        }
        if (configuration["RootPKIPath"]?.text ?? "").isEmpty {
            throw CryptoError("must provide a valid path to a root PKI backend")
        }
        if (configuration["IntermediatePKIPath"]?.text ?? "").isEmpty {
            throw CryptoError("must provide a valid path for the intermediate PKI backend")
        }
    }

    func validate() throws(CryptoError) {
        if skipsValidation {
            return
        }

        try validateLifetimes()
        switch privateKeyType {
        case "ec":
            guard [224, 256, 384, 521].contains(privateKeyBits) else {
                throw CryptoError("EC key length must be one of (224, 256, 384, 521) bits")
            }
        case "rsa":
            guard [2048, 4096].contains(privateKeyBits) else {
                throw CryptoError("RSA key length must be 2048 or 4096 bits")
            }
        default:
            throw CryptoError("private key type must be either 'ec' or 'rsa'")
        }
    }

    private func validateLifetimes() throws(CryptoError) {
        if rootCertTTL < intermediateCertTTL {
            throw CryptoError(
                "root cert TTL is set and is not greater than intermediate cert ttl. root cert ttl: "
                    + "\(GoDuration.format(rootCertTTL)), intermediate cert ttl: "
                    + GoDuration.format(intermediateCertTTL)
            )
        }

        if leafCertTTL < .seconds(3600) {
            throw CryptoError("leaf cert TTL must be greater or equal than 1h0m0s")
        }
        if leafCertTTL > .seconds(365 * 86_400) {
            throw CryptoError("leaf cert TTL must be less than 8760h0m0s")
        }
        if intermediateCertTTL < .seconds(3 * 3600) {
            throw CryptoError("Intermediate Cert TTL must be greater or equal than 3h")
        }

        if intermediateCertTTL < leafCertTTL * 3 {
            throw CryptoError(
                "Intermediate Cert TTL must be greater or equal than 3 * LeafCertTTL "
                    + "(>=\(GoDuration.format(leafCertTTL * 3)))."
            )
        }
    }

    func newPrivateKey(_ random: inout SeededRandom, salt: SecretSalt) throws(CryptoError) -> PrivateKey {
        switch privateKeyType.lowercased() {
        case "rsa":
            var stream = random.fork("rsa \(random.next())")
            return .rsa(RSAPrivateKey.generate(bits: privateKeyBits) { salt.salted(stream.bytes($0)) })
        case "ec":
            guard let curve = Curve.allCases.first(where: { $0.bitCount == privateKeyBits }) else {
                throw CryptoError("error generating ECDSA private key: unknown curve length \(privateKeyBits)")
            }
            return .ec(curve, scalar: curve.group.privateKey(from: salt.salted(random.bytes(curve.size + 8))))
        default:
            throw CryptoError("unknown private key type requested: \(privateKeyType)")
        }
    }
}

extension LooseObjectReader {
    /// Returns true if the object has a member with this name that is not null.
    fileprivate func has(_ name: String) -> Bool {
        members.contains { $0.name.equalsIgnoringASCIICase(name) && $0.value != .null }
    }
}
