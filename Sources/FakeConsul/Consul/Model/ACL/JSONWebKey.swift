// SPDX-License-Identifier: MIT

/// A key of a JSON web key set (RFC 7517). Errors use the wording of go-jose.
struct JSONWebKey: Sendable, BinaryRecord {
    var id = ""
    /// The key as a `SubjectPublicKeyInfo`. Empty for a key that cannot verify any token, such as a symmetric one.
    private var info: [UInt8] = []

    var publicKey: PublicKey? { try? PublicKey(info: info) }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&id, &info)
    }

    /// Parses a key set. As in go-jose, one invalid key makes the whole set invalid.
    static func parseSet(_ document: JSONValue) throws(FormatError) -> [JSONWebKey] {
        let list = try JSONObjectReader.read(
            document,
            .plain("jose.JSONWebKeySet"),
            rejectsUnknown: false
        ) {
            $0.interface("keys")
        }

        guard let list, !list.isNull else { return [] }
        guard case .array(let elements) = list else {
            throw FormatError(
                "json: cannot unmarshal \(list.goKind) into Go struct field JSONWebKeySet.keys of type "
                    + "[]jose.JSONWebKey"
            )
        }

        return try elements.map { (element) throws(FormatError) in try parse(element) }
    }

    private static func parse(_ key: JSONValue) throws(FormatError) -> JSONWebKey {
        guard case .object = key else {
            throw FormatError("json: cannot unmarshal \(key.goKind) into Go value of type jose.rawJSONWebKey")
        }

        let publicKey: PublicKey?
        switch key.text("kty") {
        case "RSA":
            publicKey = try rsaKey(key)
        case "EC":
            publicKey = try ellipticCurveKey(key)
        case "OKP" where key.text("crv") == "Ed25519":
            guard let point = try bytes("x", of: key) else {
                throw failure("invalid Ed key, missing x value")
            }
            publicKey = .ed25519(point)
        case "oct":
            publicKey = nil
        case "":
            throw failure("missing json web key type")
        default:
            throw failure("unsupported key type/format")
        }

        try checkCertificates(of: key, against: publicKey)
        // go-jose does not verify with a key that includes its private part.
        let isPrivate = try bytes("d", of: key) != nil
        return JSONWebKey(id: key.text("kid"), info: isPrivate ? [] : publicKey?.info ?? [])
    }

    private static func rsaKey(_ key: JSONValue) throws(FormatError) -> PublicKey? {
        guard let modulus = try bytes("n", of: key), let exponent = try bytes("e", of: key) else {
            throw failure("invalid RSA key, missing n/e values")
        }
        // Go only rejects impossible numbers when it verifies a signature.
        return (try? RSAPublicKey(modulus: modulus, exponent: exponent)).map(PublicKey.rsa)
    }

    private static func ellipticCurveKey(_ key: JSONValue) throws(FormatError) -> PublicKey {
        let curves: [String: Curve] = ["P-256": .p256, "P-384": .p384, "P-521": .p521]
        guard let curve = curves[key.text("crv")] else {
            throw failure("unsupported elliptic curve '\(key.text("crv"))'")
        }
        guard let x = try bytes("x", of: key), let y = try bytes("y", of: key) else {
            throw failure("invalid EC key, missing x/y values")
        }
        guard x.count == curve.size else { throw failure("invalid EC public key, wrong length for x") }
        guard y.count == curve.size else { throw failure("invalid EC public key, wrong length for y") }

        let uncompressed: [UInt8] = [4] + x + y
        guard curve.group.isPublicKey(uncompressed) else {
            throw failure("invalid EC key, X/Y are not on declared curve")
        }

        return .ec(curve, point: uncompressed)
    }

    /// Checks that the first certificate in `x5c`, if there is one, is for the same key.
    private static func checkCertificates(
        of key: JSONValue,
        against publicKey: PublicKey?
    ) throws(FormatError) {
        guard let first = key.list("x5c").first else { return }

        let certificate: Certificate
        do throws(FormatError) {
            certificate = try Certificate(der: Base64.standard.decode(first.text))
        } catch {
            throw failure("failed to unmarshal x5c field: \(error.message)")
        }

        if let publicKey, certificate.publicKey != publicKey {
            throw failure("invalid JWK, public keys in key and x5c fields do not match")
        }
    }

    private static func bytes(_ name: String, of key: JSONValue) throws(FormatError) -> [UInt8]? {
        guard let value = key[name], !value.isNull else { return nil }
        return try Base64.rawURL.decode(value.text)
    }

    private static func failure(_ message: String) -> FormatError {
        FormatError("go-jose/go-jose: " + message)
    }
}
