// SPDX-License-Identifier: MIT

/// A root certificate that the mesh trusts (`structs.CARoot`).
package struct CARoot: BinaryRecord, JSONWritable, Equatable, Sendable {
    /// The SHA-1 of the certificate.
    var id = ""
    var name = ""
    var serialNumber: UInt64 = 0
    /// The subject key ID of the certificate that signs leaf certificates in this datacenter.
    var signingKeyID = ""
    /// The cluster's ID when the root was created.
    var externalTrustDomain = ""
    /// Seconds since 1970.
    var notBefore: Int64 = 0
    var notAfter: Int64 = 0
    var rootCert = ""
    /// Nil if there are none.
    var intermediateCerts: [String]?
    var isActive = true
    /// The time at which another root replaced this one; nil for the active root.
    var rotatedOutAt: Instant?
    /// `ec` or `rsa`.
    var privateKeyType = ""
    var privateKeyBits = 0
    var createIndex: UInt64 = 0, modifyIndex: UInt64 = 0

    init() {}

    /// Creates a root from its certificate (`consul agent/consul/leader_connect_ca.go newCARoot`).
    init(pem: String, provider: String, clusterID: String) throws(CryptoError) {
        let certificate = try Certificate(pem: pem)
        let (type, bits) = try Self.keyKind(certificate.publicKey)
        id = Self.colonHex(SHA1.hash(certificate.der))
        name = "\(Self.prettyName(provider)) CA Primary Cert"
        serialNumber = certificate.serialNumber.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        signingKeyID = Self.colonHex(certificate.subjectKeyID)
        externalTrustDomain = clusterID
        notBefore = certificate.notBefore
        notAfter = certificate.notAfter
        rootCert = Self.withTrailingNewline(pem)
        privateKeyType = type
        privateKeyBits = bits
    }

    private static func prettyName(_ provider: String) -> String {
        switch provider {
        case "consul": "Consul"
        case "vault": "Vault"
        case "aws-pca": "Aws-Pca"
        default: provider
        }
    }

    private static func keyKind(_ key: PublicKey) throws(CryptoError) -> (String, Int) {
        switch key {
        case .ec(let curve, _): ("ec", curve.bitCount)
        case .rsa(let key): ("rsa", key.bitCount)
        case .ed25519: throw CryptoError("error extracting root key info: unsupported key type")
        }
    }

    /// Returns the ID of a key, as Consul computes it: the SHA-256 of its `SubjectPublicKeyInfo`.
    package static func keyID(_ key: PublicKey) throws(CryptoError) -> [UInt8] {
        if case .ed25519 = key {
            throw CryptoError("invalid key type: ed25519.PublicKey")
        }
        return SHA256.hash(key.info)
    }

    /// Returns the bytes in hexadecimal, separated by colons (`connect.HexString`).
    package static func colonHex(_ bytes: [UInt8]) -> String {
        bytes.map { Hex.encode([$0]) }.joined(separator: ":")
    }

    /// Returns the string with a trailing newline, unless it is empty (`lib.EnsureTrailingNewline`).
    static func withTrailingNewline(_ text: String) -> String {
        text.utf8.last == 0x0a || text.isEmpty ? text : text + "\n"
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("ID", id)
            json.member("Name", name)
            json.member("SerialNumber", serialNumber)
            json.member("SigningKeyID", signingKeyID)
            json.member("ExternalTrustDomain", externalTrustDomain)
            json.member("NotBefore", Timestamp.rfc3339(seconds: notBefore))
            json.member("NotAfter", Timestamp.rfc3339(seconds: notAfter))
            json.member("RootCert", rootCert)
            json.member("IntermediateCerts", intermediateCerts)
            json.member("Active", isActive)
            json.member("PrivateKeyType", privateKeyType)
            json.member("PrivateKeyBits", privateKeyBits)
            json.member("CreateIndex", createIndex)
            json.member("ModifyIndex", modifyIndex)
        }
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&id, &name, &serialNumber)
        io(&signingKeyID, &externalTrustDomain)
        io(&notBefore, &notAfter)
        io(&rootCert, &intermediateCerts)
        io(&isActive, &rotatedOutAt)
        io(&privateKeyType, &privateKeyBits)
        io(&createIndex, &modifyIndex)
    }
}

/// All roots, as the API returns them (`structs.IndexedCARoots`).
struct TrustedRoots: JSONWritable, Sendable {
    let trustDomain: String
    let roots: [CARoot]

    var active: CARoot? { roots.first { $0.isActive } }

    func write(to json: inout JSONWriter) {
        json.object { json in
            // The last active root wins, although there is never more than one.
            json.member("ActiveRootID", roots.last { $0.isActive }?.id ?? "")
            json.member("TrustDomain", trustDomain)
            json.member("Roots", roots)
        }
    }

    var pem: String { roots.map { $0.rootCert + ($0.intermediateCerts ?? []).joined() }.joined() }
}

/// The stored state of Consul's own provider (`structs.CAConsulProviderState`).
struct CAProviderState: GoStruct, Equatable, Sendable {
    /// A hash of the settings that determine the key and the root certificate.
    var id = ""
    var privateKey = ""
    var rootCert = ""
    /// Signed by the primary datacenter's root; empty in the primary itself.
    var intermediateCert = ""
    var createIndex: UInt64 = 0, modifyIndex: UInt64 = 0

    /// Returns the ID of a provider with these settings (`ConsulProvider.Configure`).
    static func id(of settings: CAProviderSettings, isPrimary: Bool) -> String {
        let text =
            "\(settings.privateKey),\(settings.rootCert),\(settings.privateKeyType),\(settings.privateKeyBits),"
            + "\(isPrimary)"
        return CARoot.colonHex(SHA256.hash(Array(text.utf8)))
    }

    static let shape = JSONStruct.plain("structs.CAConsulProviderState")

    mutating func members(_ field: inout some FieldVisitor) {
        field("ID", &id)
        field("PrivateKey", &privateKey)
        field("RootCert", &rootCert)
        field("IntermediateCert", &intermediateCert)
        field("CreateIndex", &createIndex)
        field("ModifyIndex", &modifyIndex)
    }
}
