// SPDX-License-Identifier: MIT

/// A signed token in the compact form of RFC 7515. Errors use the wording of square/go-jose.
struct JSONWebSignature: Sendable {
    let payload: [UInt8]
    let algorithmName: String
    /// The ID of the signing key (`kid`); empty if the header has none.
    let keyID: String
    private let input, signature: [UInt8]
    /// True if the header's `crit` lists an unknown extension, in which case verification always fails (RFC 7515,
    /// 4.1.11).
    private let hasUnknownExtension: Bool

    init(_ text: String) throws(CryptoError) {
        let token = text.utf8.filter { $0 != 0x20 && !(0x09...0x0d).contains($0) }
        let parts = token.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 3 else {
            throw CryptoError("square/go-jose: compact JWS format must have three parts")
        }

        let header = try Self.decode(parts[0])
        payload = try Self.decode(parts[1])
        signature = try Self.decode(parts[2])
        input = Array(parts[0]) + [UInt8(ascii: ".")] + Array(parts[1])
        let fields = try Self.fields(header)
        algorithmName = try Self.text(fields["alg"]) ?? ""
        keyID = try Self.text(fields["kid"]) ?? ""
        hasUnknownExtension = fields["crit"].map(Self.listsUnknownExtension) ?? false
    }

    func isSigned(by key: PublicKey) -> Bool {
        guard !hasUnknownExtension,
            let (algorithm, size) = Self.algorithm(algorithmName)
        else {
            return false
        }

        if let size, signature.count != size {
            return false
        }

        return key.verify(input, signature: signature, algorithm)
    }

    /// Returns the algorithm for a name (RFC 7518, 3.1), and the size of its signatures if that is fixed.
    private static func algorithm(_ name: String) -> (SignatureAlgorithm, size: Int?)? {
        switch name {
        case "ES256": (.ecdsa(.sha256), 64)
        case "ES384": (.ecdsa(.sha384), 96)
        case "ES512": (.ecdsa(.sha512), 132)
        case "RS256": (.rsa(.sha256), nil)
        case "RS384": (.rsa(.sha384), nil)
        case "RS512": (.rsa(.sha512), nil)
        case "PS256": (.rsaPSS(.sha256), nil)
        case "PS384": (.rsaPSS(.sha384), nil)
        case "PS512": (.rsaPSS(.sha512), nil)
        case "EdDSA": (.ed25519, 64)
        default: nil
        }
    }

    private static func decode(_ part: ArraySlice<UInt8>) throws(CryptoError) -> [UInt8] {
        try Base64.rawURL.decode(Array(part))
    }

    private static func fields(_ header: [UInt8]) throws(CryptoError) -> [String: JSONValue] {
        guard !header.isEmpty else { return [:] }
        guard case .object(let members) = try JSONParser.parse(header, .whole) else {
            throw CryptoError("json: cannot unmarshal into Go value of type jose.rawHeader")
        }
        return Dictionary(members.map { ($0.name, $0.value) }, uniquingKeysWith: { $1 })
    }

    private static func text(_ value: JSONValue?) throws(CryptoError) -> String? {
        switch value {
        case .string(let text): return text
        case nil, .null: return nil
        default: throw CryptoError("json: cannot unmarshal value into Go value of type string")
        }
    }

    private static func listsUnknownExtension(_ value: JSONValue) -> Bool {
        if value.isNull {
            return false
        }
        guard case .array(let names) = value else { return true }
        return names.contains { $0 != .string("b64") }
    }
}
