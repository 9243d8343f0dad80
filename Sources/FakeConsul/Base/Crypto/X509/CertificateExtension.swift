// SPDX-License-Identifier: MIT

package struct CertificateExtension: Sendable {
    package var id: ObjectID
    package var isCritical: Bool
    package var value: [UInt8]

    package init(id: ObjectID, isCritical: Bool = false, value: [UInt8]) {
        self.id = id
        self.isCritical = isCritical
        self.value = value
    }

    func write(to der: inout DERWriter) {
        der.sequence { der in
            der.objectID(id)
            if isCritical {
                der.boolean(true)
            }
            der.octets(value)
        }
    }

    static func list(_ reader: DERReader) throws(CryptoError) -> [CertificateExtension] {
        var reader = reader
        var list = try reader.read(.sequence)
        var extensions: [CertificateExtension] = []
        while !list.isAtEnd {
            var fields = try list.read(.sequence)
            let id = try fields.readObjectID()
            let isCritical = fields.tag == .boolean ? try fields.readBoolean() : false
            extensions.append(
                CertificateExtension(
                    id: id,
                    isCritical: isCritical,
                    value: try fields.read(.octetString).rest
                )
            )
        }

        return extensions
    }
}

extension [CertificateExtension] {
    package subscript(id: ObjectID) -> [UInt8]? { first { $0.id == id }?.value }

    var alternativeNames: AlternativeNames {
        get throws(CryptoError) {
            guard let value = self[.subjectAlternativeName] else { return AlternativeNames() }
            return try AlternativeNames(der: value)
        }
    }

    /// The subject's CA flag, and the maximum number of intermediate CAs below it.
    var basicConstraints: (isCA: Bool, pathLength: Int?) {
        get throws(CryptoError) {
            guard let value = self[.basicConstraints] else { return (false, nil) }
            var fields = try DERReader.sequence(value)
            let isCA = fields.tag == .boolean ? try fields.readBoolean() : false
            return (isCA, fields.tag == .integer ? try fields.readSmallInteger() : nil)
        }
    }
}

/// The alternative names of a certificate's subject (RFC 5280, 4.2.1.6). Name types that we don't use are omitted.
package struct AlternativeNames: Equatable, Sendable {
    package var dnsNames: [String] = []
    var emailAddresses: [String] = []
    package var ipAddresses: [IPAddress] = []
    package var uris: [String] = []

    var isEmpty: Bool {
        dnsNames.isEmpty && emailAddresses.isEmpty && ipAddresses.isEmpty && uris.isEmpty
    }
}

extension AlternativeNames {
    private static let email = DERReader.Tag.implicit(1)
    private static let dns = DERReader.Tag.implicit(2)
    private static let uri = DERReader.Tag.implicit(6)
    private static let ip = DERReader.Tag.implicit(7)

    init(der: [UInt8]) throws(CryptoError) {
        var names = try DERReader.sequence(der)
        while !names.isAtEnd {
            let (tag, content, _) = try names.next()
            let text = String(decoding: content.rest, as: UTF8.self)
            switch tag {
            case Self.email:
                emailAddresses.append(text)
            case Self.dns:
                dnsNames.append(text)
            case Self.uri:
                uris.append(text)
            case Self.ip:
                guard let address = IPAddress(bytes: content.rest) else {
                    throw CryptoError("x509: cannot parse IP address of length \(content.rest.count)")
                }
                ipAddresses.append(address)
            default:
                break
            }
        }
    }

    var der: [UInt8] {
        DERWriter.sequence { der in
            for name in dnsNames {
                der.value(Self.dns, Array(name.utf8))
            }

            for address in emailAddresses {
                der.value(Self.email, Array(address.utf8))
            }

            for address in ipAddresses {
                der.value(Self.ip, address.bytes)
            }

            for uri in uris {
                der.value(Self.uri, Array(uri.utf8))
            }
        }
    }
}

/// The permitted uses of a certificate's key (RFC 5280, 4.2.1.3). Bit 0 is the highest bit of the first byte.
package struct KeyUsage: OptionSet, Sendable {
    package let rawValue: UInt16

    package static let digitalSignature = KeyUsage(rawValue: 0x8000)
    package static let keyEncipherment = KeyUsage(rawValue: 0x2000)
    static let dataEncipherment = KeyUsage(rawValue: 0x1000)
    static let keyAgreement = KeyUsage(rawValue: 0x0800)
    package static let certificateSigning = KeyUsage(rawValue: 0x0400)
    package static let crlSigning = KeyUsage(rawValue: 0x0200)

    package init(rawValue: UInt16) {
        self.rawValue = rawValue
    }

    init(der: [UInt8]) throws(CryptoError) {
        var reader = DERReader(der)
        let bytes = try reader.readBits().bytes
        rawValue = UInt16(bytes.first ?? 0) << 8 | UInt16(bytes.dropFirst().first ?? 0)
    }

    /// The extension's value, without trailing zero bits.
    var der: [UInt8] {
        let bits = 16 - rawValue.trailingZeroBitCount
        let bytes = [UInt8(rawValue >> 8), UInt8(rawValue & 0xff)].prefix((bits + 7) / 8)
        return DERWriter.make { $0.bits(Array(bytes), unused: UInt8((8 - bits % 8) % 8)) }
    }
}
