// SPDX-License-Identifier: MIT

/// Reads DER (X.690) one value at a time. It does not recurse: the caller decides how deep to read.
package struct DERReader {
    /// An identifier octet: class, constructed flag and number.
    package typealias Tag = UInt8

    private let bytes: [UInt8]
    private var position: Int
    private let end: Int

    package init(_ bytes: [UInt8]) {
        self.init(bytes, 0..<bytes.count)
    }

    private init(_ bytes: [UInt8], _ range: Range<Int>) {
        self.bytes = bytes
        position = range.lowerBound
        end = range.upperBound
    }

    static func sequence(_ bytes: [UInt8]) throws(CryptoError) -> DERReader {
        var reader = DERReader(bytes)
        return try reader.read(.sequence)
    }

    var isAtEnd: Bool { position >= end }
    var tag: Tag? { position < end ? bytes[position] : nil }
    package var rest: [UInt8] { Array(bytes[position..<end]) }

    package mutating func read(_ expected: Tag) throws(CryptoError) -> DERReader {
        guard tag == expected else { throw CryptoError("asn1: structure error: tags don't match") }
        return try next().content
    }

    mutating func readIfPresent(_ expected: Tag) throws(CryptoError) -> DERReader? {
        tag == expected ? try next().content : nil
    }

    /// Reads the next value, regardless of its tag. `whole` includes the value's header.
    mutating func next() throws(CryptoError) -> (tag: Tag, content: DERReader, whole: [UInt8]) {
        let start = position
        guard end - position >= 2 else { throw Self.truncated }

        let tag = bytes[position]
        guard tag & 0x1f != 0x1f else {
            throw CryptoError("asn1: structure error: base 128 integer too large")
        }

        position += 1
        let count = try length()
        guard count <= end - position else { throw Self.truncated }

        let content = position..<position + count
        position = content.upperBound
        return (tag, DERReader(bytes, content), Array(bytes[start..<position]))
    }

    private mutating func length() throws(CryptoError) -> Int {
        let first = bytes[position]
        position += 1
        guard first & 0x80 != 0 else { return Int(first) }

        let size = Int(first & 0x7f)
        guard size > 0 else { throw CryptoError("asn1: syntax error: indefinite length found (not DER)") }
        guard size <= 4 else { throw CryptoError("asn1: structure error: length too large") }
        guard end - position >= size else { throw Self.truncated }

        let value = bytes[position..<position + size].reduce(0) { $0 << 8 | Int($1) }
        guard bytes[position] != 0, value >= 0x80 else {
            throw CryptoError("asn1: structure error: superfluous leading zeros in length")
        }

        position += size
        return value
    }

    private static let truncated = CryptoError("asn1: syntax error: data truncated")
}

extension DERReader.Tag {
    static let boolean: UInt8 = 0x01
    static let integer: UInt8 = 0x02
    static let bitString: UInt8 = 0x03
    static let octetString: UInt8 = 0x04
    static let null: UInt8 = 0x05
    static let objectID: UInt8 = 0x06
    static let utf8String: UInt8 = 0x0c
    package static let sequence: UInt8 = 0x30
    package static let set: UInt8 = 0x31
    static let printableString: UInt8 = 0x13
    static let utcTime: UInt8 = 0x17
    static let generalizedTime: UInt8 = 0x18

    /// An explicit tag `[number]`, which wraps a complete value.
    package static func explicit(_ number: UInt8) -> UInt8 {
        0xa0 | number
    }

    /// An implicit tag `[number]`, which replaces the tag of a primitive value.
    package static func implicit(_ number: UInt8) -> UInt8 {
        0x80 | number
    }
}

extension DERReader {
    /// Reads a non-negative integer. Returns its bytes without leading zeros.
    mutating func readUnsigned() throws(CryptoError) -> [UInt8] {
        let digits = try read(.integer).rest
        guard let first = digits.first else { throw CryptoError("asn1: structure error: empty integer") }
        guard digits.count == 1 || first != 0 || digits[1] & 0x80 != 0 else {
            throw CryptoError("asn1: structure error: integer not minimally-encoded")
        }
        guard first & 0x80 == 0 else { throw CryptoError("asn1: structure error: negative integer") }
        return BigEndian.trimmed(digits)
    }

    /// Reads an integer from 0 to 2³¹ − 1.
    mutating func readSmallInteger() throws(CryptoError) -> Int {
        let digits = try readUnsigned()
        guard BigEndian.bitCount(digits) < 32 else {
            throw CryptoError("asn1: structure error: integer too large")
        }
        return digits.reduce(0) { $0 << 8 | Int($1) }
    }

    mutating func readBoolean() throws(CryptoError) -> Bool {
        let content = try read(.boolean).rest
        guard content == [0] || content == [0xff] else {
            throw CryptoError("asn1: syntax error: invalid boolean")
        }
        return content == [0xff]
    }

    /// Reads a bit string. `unused` is the number of unused bits in the last byte.
    mutating func readBits() throws(CryptoError) -> (bytes: [UInt8], unused: UInt8) {
        let content = try read(.bitString).rest
        guard let unused = content.first, unused < 8, unused == 0 || content.count > 1 else {
            throw CryptoError("asn1: syntax error: invalid padding bits in BIT STRING")
        }
        return (Array(content.dropFirst()), unused)
    }

    mutating func readByteString() throws(CryptoError) -> [UInt8] {
        let bits = try readBits()
        guard bits.unused == 0 else {
            throw CryptoError("asn1: syntax error: invalid padding bits in BIT STRING")
        }
        return bits.bytes
    }

    mutating func readObjectID() throws(CryptoError) -> ObjectID {
        ObjectID(encoded: try read(.objectID).rest)
    }

    /// Reads a `UTCTime` or `GeneralizedTime` in the form of RFC 5280, 4.1.2.5. Returns seconds since 1970.
    mutating func readTime() throws(CryptoError) -> Int64 {
        let (tag, content, _) = try next()
        let text = content.rest
        let yearDigits =
            switch tag {
            case .utcTime: 2
            case .generalizedTime: 4
            default: 0
            }
        guard yearDigits > 0,
            text.count == yearDigits + 11,
            text.last == UInt8(ascii: "Z"),
            text.dropLast().allSatisfy({ (0x30...0x39).contains($0) })
        else {
            throw CryptoError("x509: malformed UTCTime")
        }

        func number(_ range: Range<Int>) -> Int {
            text[range].reduce(0) { $0 * 10 + Int($1 - 0x30) }
        }

        var year = number(0..<yearDigits)
        if yearDigits == 2 {
            year += year < 50 ? 2000 : 1900
        }

        let fields = (0..<5).map { number(yearDigits + 2 * $0..<yearDigits + 2 * $0 + 2) }
        guard (1...12).contains(fields[0]),
            (1...31).contains(fields[1]),
            fields[2] < 24,
            fields[3] < 60,
            fields[4] < 60
        else {
            throw CryptoError("x509: malformed UTCTime")
        }

        let days = CivilTime.daysSinceEpoch(year: year, month: fields[0], day: fields[1])
        return Int64(days) * 86_400 + Int64(fields[2] * 3600 + fields[3] * 60 + fields[4])
    }
}

/// Writes DER (X.690) as Go's `encoding/asn1` does.
package struct DERWriter {
    private(set) var bytes: [UInt8] = []

    package static func make(_ write: (inout DERWriter) -> Void) -> [UInt8] {
        var writer = DERWriter()
        write(&writer)
        return writer.bytes
    }

    static func sequence(_ write: (inout DERWriter) -> Void) -> [UInt8] {
        make { $0.sequence(write) }
    }

    mutating func raw(_ encoded: [UInt8]) {
        bytes += encoded
    }

    package mutating func value(_ tag: DERReader.Tag, _ content: [UInt8]) {
        bytes.append(tag)
        if content.count < 0x80 {
            bytes.append(UInt8(content.count))
        } else {
            let digits = BigEndian.trimmed(content.count.bigEndianBytes)
            bytes.append(0x80 | UInt8(digits.count))
            bytes += digits
        }

        bytes += content
    }

    package mutating func constructed(_ tag: DERReader.Tag, _ write: (inout DERWriter) -> Void) {
        value(tag, Self.make(write))
    }

    package mutating func sequence(_ write: (inout DERWriter) -> Void) {
        constructed(.sequence, write)
    }

    mutating func unsigned(_ number: [UInt8]) {
        let digits = BigEndian.trimmed(number)
        value(.integer, (digits.first ?? 0x80) & 0x80 != 0 ? [0] + digits : digits)
    }

    mutating func unsigned(_ number: UInt64) {
        unsigned(number.bigEndianBytes)
    }

    mutating func boolean(_ flag: Bool) {
        value(.boolean, [flag ? 0xff : 0])
    }

    mutating func null() {
        value(.null, [])
    }

    mutating func octets(_ content: [UInt8]) {
        value(.octetString, content)
    }

    mutating func bits(_ content: [UInt8], unused: UInt8 = 0) {
        value(.bitString, [unused] + content)
    }

    package mutating func objectID(_ id: ObjectID) {
        value(.objectID, id.encoded)
    }

    /// Writes a string as `PrintableString` if possible, otherwise as `UTF8String`.
    package mutating func text(_ text: String) {
        let isPrintable = text.utf8.allSatisfy { byte in
            switch byte {
            case 0x30...0x39, 0x41...0x5a, 0x61...0x7a: true
            default: " '()+,-./:=?".utf8.contains(byte)
            }
        }

        value(isPrintable ? .printableString : .utf8String, Array(text.utf8))
    }

    /// Writes a time in seconds since 1970. RFC 5280 (4.1.2.5) requires `UTCTime` up to 2049.
    mutating func time(_ seconds: Int64) {
        let time = CivilTime(seconds: seconds)
        let isShort = (1950...2049).contains(time.year)
        let year = Timestamp.padded(time.year, 4).utf8.dropFirst(isShort ? 2 : 0)
        let rest = [time.month, time.day, time.hour, time.minute, time.second].map { Timestamp.padded($0, 2) }
        value(isShort ? .utcTime : .generalizedTime, year + Array((rest.joined() + "Z").utf8))
    }
}
