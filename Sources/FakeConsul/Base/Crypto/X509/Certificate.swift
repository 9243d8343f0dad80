// SPDX-License-Identifier: MIT

/// A parsed X.509 certificate (RFC 5280).
package struct Certificate: Sendable {
    let der: [UInt8]
    let signedPart: [UInt8]
    let signatureAlgorithm: SignatureAlgorithm?
    let signature: [UInt8]

    /// Big-endian, without leading zeros.
    package let serialNumber: [UInt8]
    package let issuer, subject: DistinguishedName
    /// The validity period in seconds since 1970, inclusive.
    package let notBefore: Int64
    package let notAfter: Int64
    package let publicKey: PublicKey
    package let extensions: [CertificateExtension]
    package let alternativeNames: AlternativeNames
    package let isCA: Bool
    /// The maximum number of intermediate CAs between this certificate and a leaf. Nil means unlimited.
    let pathLength: Int?
    package let keyUsage: KeyUsage
    /// Both key IDs are empty if missing.
    package let subjectKeyID: [UInt8]
    let authorityKeyID: [UInt8]

    /// Parses the first PEM block. Errors use Consul's wording (`connect.ParseCert`).
    package init(pem: String) throws(CryptoError) {
        guard let block = PEMBlock.first(in: pem) else { throw CryptoError("no PEM-encoded data found") }
        guard block.type == "CERTIFICATE" else {
            throw CryptoError("first PEM-block should be CERTIFICATE type")
        }
        try self.init(der: block.bytes)
    }

    package init(der: [UInt8]) throws(CryptoError) {
        do throws(CryptoError) {
            try self.init(reading: der)
        } catch {
            throw error.message.hasPrefix("x509: ") ? error : CryptoError("x509: malformed certificate")
        }
    }

    private init(reading encoded: [UInt8]) throws(CryptoError) {
        var file = DERReader(encoded)
        var outer = try file.read(.sequence)
        guard file.isAtEnd else { throw CryptoError("x509: trailing data") }

        der = encoded
        signedPart = try outer.next().whole
        signatureAlgorithm = SignatureAlgorithm(try outer.next().whole)
        signature = try outer.readByteString()

        var fields = try DERReader.sequence(signedPart)
        if var version = try fields.readIfPresent(.explicit(0)), try version.readSmallInteger() > 2 {
            throw CryptoError("x509: invalid version")
        }

        serialNumber = try fields.readUnsigned()
        _ = try fields.read(.sequence)
        issuer = DistinguishedName(der: try fields.next().whole)
        var validity = try fields.read(.sequence)
        notBefore = try validity.readTime()
        notAfter = try validity.readTime()
        subject = DistinguishedName(der: try fields.next().whole)
        publicKey = try PublicKey(info: fields.next().whole)
        _ = try fields.readIfPresent(.implicit(1))
        _ = try fields.readIfPresent(.implicit(2))
        let extensions = try fields.readIfPresent(.explicit(3)).map(CertificateExtension.list) ?? []
        self.extensions = extensions
        alternativeNames = try extensions.alternativeNames
        (isCA, pathLength) = try extensions.basicConstraints
        keyUsage = try extensions[.keyUsage].map(KeyUsage.init(der:)) ?? []
        subjectKeyID = try extensions[.subjectKeyID].map(Self.octets) ?? []
        authorityKeyID = try extensions[.authorityKeyID].map(Self.authorityKey) ?? []
    }

    private static func octets(_ der: [UInt8]) throws(CryptoError) -> [UInt8] {
        var reader = DERReader(der)
        return try reader.read(.octetString).rest
    }

    private static func authorityKey(_ der: [UInt8]) throws(CryptoError) -> [UInt8] {
        var fields = try DERReader.sequence(der)
        return try fields.readIfPresent(.implicit(0))?.rest ?? []
    }

    package var pem: String { PEMBlock(type: "CERTIFICATE", bytes: der).text }

    func isSigned(by key: PublicKey) -> Bool {
        signatureAlgorithm.map { key.verify(signedPart, derSignature: signature, $0) } ?? false
    }
}

/// The content of a certificate to issue. The extensions have the same order as in Go's `x509.CreateCertificate`.
package struct CertificateTemplate: Sendable {
    package var serialNumber: [UInt8]
    package var subject = DistinguishedName(commonName: "")
    /// Seconds since 1970.
    package var notBefore: Int64
    package var notAfter: Int64
    package var publicKey: PublicKey
    package var keyUsage: KeyUsage
    package var extendedKeyUsages: [ObjectID] = []
    package var isCA = false
    var pathLength: Int?
    package var subjectKeyID: [UInt8] = []
    package var authorityKeyID: [UInt8] = []
    package var alternativeNames = AlternativeNames()
    /// Additional extensions, written last. An extension replaces the field that has the same ID.
    package var extraExtensions: [CertificateExtension] = []

    package init(serialNumber: [UInt8], notBefore: Int64, notAfter: Int64, publicKey: PublicKey, keyUsage: KeyUsage) {
        self.serialNumber = serialNumber
        self.notBefore = notBefore
        self.notAfter = notAfter
        self.publicKey = publicKey
        self.keyUsage = keyUsage
    }

    package func signed(by key: PrivateKey, issuer: DistinguishedName) throws(CryptoError) -> Certificate {
        let part = DERWriter.sequence { der in
            der.constructed(.explicit(0)) { $0.unsigned(2) }
            der.unsigned(serialNumber)
            der.raw(key.signatureAlgorithm.identifier)
            der.raw(issuer.der)
            der.sequence { der in
                der.time(notBefore)
                der.time(notAfter)
            }

            der.raw(subject.der)
            der.raw(publicKey.info)
            der.constructed(.explicit(3)) { der in
                der.sequence { der in
                    for part in extensions {
                        part.write(to: &der)
                    }
                }
            }
        }

        return try Certificate(der: key.signed(part))
    }

    private var extensions: [CertificateExtension] {
        let own = [
            CertificateExtension(id: .keyUsage, isCritical: true, value: keyUsage.der),
            extendedKeyUsage,
            CertificateExtension(id: .basicConstraints, isCritical: true, value: basicConstraints),
            subjectKeyID.isEmpty
                ? nil
                : CertificateExtension(
                    id: .subjectKeyID,
                    value: DERWriter.make { $0.octets(subjectKeyID) }
                ),
            authorityKeyID.isEmpty ? nil : CertificateExtension(id: .authorityKeyID, value: authorityKey),
            alternativeNames.isEmpty
                ? nil
                : CertificateExtension(
                    id: .subjectAlternativeName,
                    isCritical: subject.isEmpty,
                    value: alternativeNames.der
                ),
        ]

        return own.compactMap { $0 }.filter { extraExtensions[$0.id] == nil } + extraExtensions
    }

    private var extendedKeyUsage: CertificateExtension? {
        guard !extendedKeyUsages.isEmpty else { return nil }

        let list = DERWriter.sequence { der in
            for id in extendedKeyUsages {
                der.objectID(id)
            }
        }

        return CertificateExtension(id: .extendedKeyUsage, value: list)
    }

    private var basicConstraints: [UInt8] {
        DERWriter.sequence { der in
            if isCA {
                der.boolean(true)
            }
            if let pathLength {
                der.unsigned(UInt64(pathLength))
            }
        }
    }

    private var authorityKey: [UInt8] { DERWriter.sequence { $0.value(.implicit(0), authorityKeyID) } }
}

/// The name of a subject or issuer. It is kept DER-encoded, because an issuer must match its CA's subject byte for
/// byte.
package struct DistinguishedName: Equatable, Sendable {
    let der: [UInt8]

    package init(der: [UInt8]) {
        self.der = der
    }

    package init(commonName: String) {
        der = DERWriter.sequence { der in
            guard !commonName.isEmpty else { return }

            der.constructed(.set) { der in
                der.sequence { der in
                    der.objectID(.commonName)
                    der.text(commonName)
                }
            }
        }
    }

    var isEmpty: Bool { der == [0x30, 0] }

    package var commonName: String {
        var name = ""
        guard var parts = try? DERReader.sequence(der) else { return name }

        while !parts.isAtEnd, var set = try? parts.read(.set) {
            while !set.isAtEnd, var part = try? set.read(.sequence) {
                guard let id = try? part.readObjectID(),
                    let value = try? part.next(),
                    id == .commonName
                else {
                    continue
                }

                name = String(decoding: value.content.rest, as: UTF8.self)
            }
        }

        return name
    }
}
