// SPDX-License-Identifier: MIT

/// A value with a compact binary encoding, for persisted state and the write-ahead log.
package protocol BinaryCodable {
    func write(to writer: inout BinaryWriter)

    /// Throws if the input is truncated or was not produced by `write`; never traps.
    init(from reader: inout BinaryReader) throws(FormatError)

    /// Writes an array. `UInt8` overrides this to copy all bytes in one operation.
    static func write(_ list: [Self], to writer: inout BinaryWriter)
    static func readList(from reader: inout BinaryReader) throws(FormatError) -> [Self]
}

extension BinaryCodable {
    package var binaryEncoding: [UInt8] {
        var writer = BinaryWriter()
        write(to: &writer)
        return writer.bytes
    }

    package init(binaryEncoding bytes: [UInt8], version: BinaryVersion = .current) throws(FormatError) {
        var reader = BinaryReader(bytes, version: version)
        try self.init(from: &reader)
        guard reader.isAtEnd else { throw FormatError(counted(reader.remaining, "trailing byte")) }
    }

    package static func write(_ list: [Self], to writer: inout BinaryWriter) {
        writer.array(list) { $1.write(to: &$0) }
    }

    package static func readList(from reader: inout BinaryReader) throws(FormatError) -> [Self] {
        try reader.array { (reader) throws(FormatError) in try Self(from: &reader) }
    }
}

/// A type that lists its fields once. A change to their order or types needs a new `BinaryVersion`.
protocol BinaryRecord: BinaryCodable {
    /// Creates an empty value for the reader to fill in.
    init()

    mutating func fields(_ io: inout some BinaryFields)
}

extension BinaryRecord {
    package func write(to writer: inout BinaryWriter) {
        var copy = self
        copy.fields(&writer)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init()
        try readFields(from: &reader)
    }

    mutating func readFields(from reader: inout BinaryReader) throws(FormatError) {
        fields(&reader)
        if let failure = reader.failure {
            throw failure
        }
    }
}

protocol BinaryFields: FieldVisitor {
    /// Writes the field when encoding, and overwrites it when decoding.
    mutating func callAsFunction(_ field: inout some BinaryCodable)
}

extension BinaryFields {
    mutating func callAsFunction(_ first: inout some BinaryCodable, _ second: inout some BinaryCodable) {
        self(&first)
        self(&second)
    }

    mutating func callAsFunction(
        _ first: inout some BinaryCodable,
        _ second: inout some BinaryCodable,
        _ third: inout some BinaryCodable
    ) {
        self(&first, &second)
        self(&third)
    }
}

extension BinaryWriter: BinaryFields {
    mutating func callAsFunction(_ field: inout some BinaryCodable) {
        field.write(to: &self)
    }
}

extension BinaryReader: BinaryFields {
    /// Reads a field. After the first error, the remaining fields are skipped, and the record's `init` throws that
    /// error.
    mutating func callAsFunction<Field: BinaryCodable>(_ field: inout Field) {
        guard failure == nil else { return }
        do throws(FormatError) {
            field = try Field(from: &self)
        } catch {
            failure = error
        }
    }
}

extension Bool: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.byte(self ? 1 : 0)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        let byte = try reader.byte()
        guard byte < 2 else { throw reader.decodingError("invalid Boolean") }
        self = byte == 1
    }
}

extension UInt8: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.byte(self)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self = try reader.byte()
    }

    package static func write(_ list: [UInt8], to writer: inout BinaryWriter) {
        writer.bytes(list)
    }

    package static func readList(from reader: inout BinaryReader) throws(FormatError) -> [UInt8] {
        try reader.bytes()
    }
}

extension UInt64: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.uint(self)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self = try reader.uint()
    }
}

/// Uses zigzag encoding, so numbers near zero take few bytes.
extension Int64: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.uint(UInt64(bitPattern: self << 1 ^ self >> 63))
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        let value = try reader.uint()
        self = Int64(bitPattern: value >> 1) ^ -Int64(value & 1)
    }
}

/// Other integers are stored as `Int64` or `UInt64`.
extension BinaryCodable where Self: FixedWidthInteger {
    package func write(to writer: inout BinaryWriter) {
        if Self.isSigned {
            Int64(self).write(to: &writer)
        } else {
            writer.uint(UInt64(self))
        }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        let value = Self.isSigned ? Self(exactly: try Int64(from: &reader)) : Self(exactly: try reader.uint())
        guard let value else { throw reader.decodingError("number too large") }
        self = value
    }
}

extension Int: BinaryCodable {}
extension UInt: BinaryCodable {}
extension UInt32: BinaryCodable {}

extension Double: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.fixed(bitPattern)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(bitPattern: try reader.fixed())
    }
}

extension String: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.bytes(utf8)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self = GoText.string(try reader.bytes())
    }
}

extension Duration: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        nanoseconds.write(to: &writer)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self = .nanoseconds(try Int64(from: &reader))
    }
}

extension Instant: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        nanoseconds.write(to: &writer)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(nanoseconds: try reader.value())
    }
}

extension VirtualClock: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.values(realTime, virtualTime, rate)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(realTime: try reader.value(), virtualTime: try reader.value())
        guard let rate: Double = try reader.value() else {
            pause(at: realTime)
            return
        }

        if Self.rates.contains(rate) {
            resume(at: realTime, rate: rate)
        }
    }
}

extension Optional: BinaryCodable where Wrapped: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.value(self != nil)
        if let self {
            writer.value(self)
        }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self = try Bool(from: &reader) ? try Wrapped(from: &reader) : nil
    }
}

extension Array: BinaryCodable where Element: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        Element.write(self, to: &writer)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self = try Element.readList(from: &reader)
    }
}

extension Dictionary: BinaryCodable where Key: BinaryCodable, Value: BinaryCodable {
    /// Writes the entries in sorted order, so equal dictionaries have equal encodings.
    package func write(to writer: inout BinaryWriter) {
        let pairs = map { ($0.binaryEncoding, $0, $1) }.sorted { $0.0.lexicographicallyPrecedes($1.0) }
        writer.array(pairs) { $0.values($1.1, $1.2) }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        let pairs = try reader.array { (reader) throws(FormatError) in
            (try Key(from: &reader), try Value(from: &reader))
        }
        self.init(pairs) { $1 }
    }
}

extension RawRepresentable where Self: BinaryCodable, RawValue: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        rawValue.write(to: &writer)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        let raw = try RawValue(from: &reader)
        guard let value = Self(rawValue: raw) else { throw reader.decodingError("unknown \(Self.self) \(raw)") }
        self = value
    }
}
