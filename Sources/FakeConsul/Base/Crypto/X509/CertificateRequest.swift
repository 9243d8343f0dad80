// SPDX-License-Identifier: MIT

/// A certificate signing request (PKCS #10, RFC 2986).
struct CertificateRequest: Sendable {
    let der: [UInt8]
    let subject: DistinguishedName
    let publicKey: PublicKey
    let extensions: [CertificateExtension]
    let alternativeNames: AlternativeNames
    private let signedPart: [UInt8]
    private let signatureAlgorithm: SignatureAlgorithm?
    private let signature: [UInt8]

    /// Parses the first PEM block. Errors use Consul's wording (`connect.ParseCSR`).
    init(pem: String) throws(CryptoError) {
        guard let block = PEMBlock.first(in: pem) else { throw CryptoError("no PEM-encoded data found") }
        guard block.type == "CERTIFICATE REQUEST" else {
            throw CryptoError("first PEM-block should be CERTIFICATE REQUEST type")
        }
        try self.init(der: block.bytes)
    }

    init(der encoded: [UInt8]) throws(CryptoError) {
        der = encoded
        var file = DERReader(encoded)
        var outer = try file.read(.sequence)
        guard file.isAtEnd else { throw CryptoError("asn1: syntax error: trailing data") }

        signedPart = try outer.next().whole
        signatureAlgorithm = SignatureAlgorithm(try outer.next().whole)
        signature = try outer.readByteString()

        var fields = try DERReader.sequence(signedPart)
        _ = try fields.readSmallInteger()
        subject = DistinguishedName(der: try fields.next().whole)
        publicKey = try PublicKey(info: fields.next().whole)
        extensions = try fields.readIfPresent(.explicit(0)).map(Self.requested) ?? []
        alternativeNames = try extensions.alternativeNames
    }

    private static func requested(_ attributes: DERReader) throws(CryptoError) -> [CertificateExtension] {
        var attributes = attributes
        while !attributes.isAtEnd {
            var attribute = try attributes.read(.sequence)
            guard try attribute.readObjectID() == .extensionRequest else { continue }
            return try CertificateExtension.list(attribute.read(.set))
        }

        return []
    }

    /// Creates a request. The alternative names are critical if the subject is empty.
    init(
        key: PrivateKey,
        subject: DistinguishedName = DistinguishedName(commonName: ""),
        names: AlternativeNames,
        extensions: [CertificateExtension] = []
    ) throws(CryptoError) {
        let alternative = CertificateExtension(
            id: .subjectAlternativeName,
            isCritical: subject.isEmpty,
            value: names.der
        )

        let part = DERWriter.sequence { der in
            der.unsigned(0)
            der.raw(subject.der)
            der.raw(key.publicKey.info)
            der.constructed(.explicit(0)) { der in
                der.sequence { der in
                    der.objectID(.extensionRequest)
                    der.constructed(.set) { der in
                        der.sequence { der in
                            for part in extensions + [alternative] {
                                part.write(to: &der)
                            }
                        }
                    }
                }
            }
        }

        try self.init(der: key.signed(part))
    }

    var pem: String { PEMBlock(type: "CERTIFICATE REQUEST", bytes: der).text }

    var isSigned: Bool {
        signatureAlgorithm.map { publicKey.verify(signedPart, derSignature: signature, $0) } ?? false
    }
}
