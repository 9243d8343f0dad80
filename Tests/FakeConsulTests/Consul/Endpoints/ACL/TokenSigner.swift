// SPDX-License-Identifier: MIT

@testable import FakeConsul

/// An identity provider that signs JSON web tokens.
struct TokenSigner {
    private let scalar: [UInt8]

    /// - Parameter number: selects the key.
    init(number: UInt8 = 0) {
        scalar = Curve.p256.group.privateKey(from: (1...40).map { $0 &+ number })
    }

    /// Returns the key as a member of a key set.
    func webKey(id: String) -> String {
        let point = PrivateKey.ec(.p256, scalar: scalar).publicKey.content
        let x = Base64.rawURL.encode(Array(point[1...32]))
        let y = Base64.rawURL.encode(Array(point[33...]))
        return #"{"kty":"EC","crv":"P-256","kid":"\#(id)","x":"\#(x)","y":"\#(y)"}"#
    }

    /// The public key that verifies the tokens.
    var publicKey: String {
        PEMBlock(type: "PUBLIC KEY", bytes: PrivateKey.ec(.p256, scalar: scalar).publicKey.info).text
    }

    /// The key, escaped for JSON.
    var publicKeyJSON: String {
        var json = JSONWriter()
        json.string(publicKey)
        return String(decoding: json.bytes, as: UTF8.self)
    }

    func token(_ claims: String, keyID: String? = nil) -> String {
        let header = keyID.map { #"{"alg":"ES256","kid":"\#($0)"}"# } ?? #"{"alg":"ES256","typ":"JWT"}"#
        let head = [header, claims].map { Base64.rawURL.encode(Array($0.utf8)) }.joined(separator: ".")
        let hash = HashAlgorithm.sha256.hash(Array(head.utf8))
        guard let (r, s) = Curve.p256.group.sign(hash, key: scalar, .sha256) else { return "" }
        return head + "." + Base64.rawURL.encode(r + s)
    }
}
