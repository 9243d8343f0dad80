// SPDX-License-Identifier: MIT

package enum PrivateKey: Sendable, Equatable {
    /// The scalar is padded to the curve's size.
    case ec(Curve, scalar: [UInt8])
    case rsa(RSAPrivateKey)

    /// Parses the first PEM block. Errors use Consul's wording (`connect.ParseSigner`).
    package init(pem: String) throws(CryptoError) {
        guard let block = PEMBlock.first(in: pem) else { throw CryptoError("no PEM-encoded data found") }

        switch block.type {
        case "EC PRIVATE KEY": self = try Self.sec1(block.bytes, curve: nil)
        case "RSA PRIVATE KEY": self = .rsa(try RSAPrivateKey(pkcs1: block.bytes))
        case "PRIVATE KEY": self = try Self.pkcs8(block.bytes)
        default: throw CryptoError("unknown PEM block type for signing key: \(block.type)")
        }
    }

    /// Reads an `ECPrivateKey` (RFC 5915).
    private static func sec1(_ bytes: [UInt8], curve named: Curve?) throws(CryptoError) -> PrivateKey {
        do throws(CryptoError) {
            var fields = try DERReader.sequence(bytes)
            guard try fields.readSmallInteger() == 1 else {
                throw CryptoError("x509: unknown EC private key version")
            }

            let octets = try fields.read(.octetString).rest
            var curve = named
            if curve == nil, var parameters = try fields.readIfPresent(.explicit(0)) {
                curve = Curve(try parameters.readObjectID())
            }

            guard let curve else { throw CryptoError("x509: unknown elliptic curve") }
            guard let scalar = BigEndian.padded(octets, to: curve.size),
                curve.group.isPrivateKey(scalar)
            else {
                throw CryptoError("x509: invalid elliptic curve private key value")
            }

            return .ec(curve, scalar: scalar)
        } catch {
            guard error.message.hasPrefix("asn1: ") else { throw error }
            throw CryptoError("x509: failed to parse EC private key: \(error.message)")
        }
    }

    /// Reads a `PrivateKeyInfo` (RFC 5208).
    private static func pkcs8(_ bytes: [UInt8]) throws(CryptoError) -> PrivateKey {
        var fields = try DERReader.sequence(bytes)
        _ = try fields.readSmallInteger()
        var algorithm = try fields.read(.sequence)
        let id = try algorithm.readObjectID()
        let key = try fields.read(.octetString).rest

        switch id {
        case .rsaEncryption: return .rsa(try RSAPrivateKey(pkcs1: key))
        case .ecPublicKey: return try sec1(key, curve: Curve(try algorithm.readObjectID()))
        default: throw CryptoError("x509: PKCS#8 wrapping contained private key with unknown algorithm")
        }
    }

    var pem: String { pem(with: publicKey) }

    /// Returns the same as `pem`, but avoids the slow derivation of the public key.
    package func pem(with publicKey: PublicKey) -> String {
        switch self {
        case .rsa(let key):
            PEMBlock(type: "RSA PRIVATE KEY", bytes: key.pkcs1).text
        case .ec(let curve, let scalar):
            PEMBlock(
                type: "EC PRIVATE KEY",
                bytes: DERWriter.sequence { der in
                    der.unsigned(1)
                    der.octets(scalar)
                    der.constructed(.explicit(0)) { $0.objectID(curve.objectID) }
                    der.constructed(.explicit(1)) { $0.bits(publicKey.content) }
                }
            ).text
        }
    }

    package var publicKey: PublicKey {
        switch self {
        case .ec(let curve, let scalar): .ec(curve, point: curve.group.publicKey(of: scalar) ?? [])
        case .rsa(let key): .rsa(key.publicKey)
        }
    }

    /// The algorithm of certificates that this key signs (`connect.SigAlgoForKey`).
    var signatureAlgorithm: SignatureAlgorithm {
        switch self {
        case .ec: .ecdsa(.sha256)
        case .rsa: .rsa(.sha256)
        }
    }

    /// Signs a message. Returns the signature in the form that certificates use.
    func sign(_ message: [UInt8]) -> [UInt8] {
        let hash = HashAlgorithm.sha256.hash(message)
        switch self {
        case .rsa(let key):
            return key.signPKCS1(hash, .sha256)
        case .ec(let curve, let scalar):
            guard let (r, s) = curve.group.sign(hash, key: scalar, .sha256) else { return [] }
            return DERWriter.sequence { der in
                der.unsigned(r)
                der.unsigned(s)
            }
        }
    }

    /// Signs the body of a certificate or certificate request. Returns the DER sequence of body, algorithm and
    /// signature.
    func signed(_ part: [UInt8]) -> [UInt8] {
        DERWriter.sequence { der in
            der.raw(part)
            der.raw(signatureAlgorithm.identifier)
            der.bits(sign(part))
        }
    }
}
