// SPDX-License-Identifier: MIT

/// A type that is stored as a Protocol Buffers message. It lists its fields once, in the order of their numbers.
protocol ProtobufRecord: BinaryCodable {
    init()

    mutating func fields(_ field: inout some ProtobufFields)
}

extension ProtobufRecord {
    var message: [UInt8] {
        var copy = self
        var writer = ProtobufWriter()
        copy.fields(&writer)
        return writer.bytes
    }

    init(message bytes: [UInt8]) throws(FormatError) {
        self.init()
        var message = try ProtobufMessage(bytes)
        fields(&message)
        if let failure = message.failure {
            throw failure
        }
    }

    func write(to writer: inout BinaryWriter) {
        writer.bytes(message)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        try self.init(message: reader.bytes())
    }
}

protocol ProtobufFields {
    mutating func callAsFunction(_ number: UInt64, _ value: inout some ProtobufValue)

    /// Visits the fields of a nested message. The message is omitted if they are all empty.
    mutating func nested(_ number: UInt64, _ fields: (inout Self) -> Void)
}

protocol ProtobufValue {
    func write(as field: UInt64, to writer: inout ProtobufWriter)
    static func read(_ field: UInt64, of message: ProtobufMessage) throws(FormatError) -> Self
}

extension ProtobufWriter: ProtobufFields {
    mutating func callAsFunction(_ number: UInt64, _ value: inout some ProtobufValue) {
        value.write(as: number, to: &self)
    }

    mutating func nested(_ number: UInt64, _ fields: (inout ProtobufWriter) -> Void) {
        var message = ProtobufWriter()
        fields(&message)
        if !message.bytes.isEmpty {
            self.message(number) { $0 = message }
        }
    }
}

extension ProtobufMessage: ProtobufFields {
    /// Reads a field. After the first error, the remaining fields are skipped.
    mutating func callAsFunction<Value: ProtobufValue>(_ number: UInt64, _ value: inout Value) {
        guard failure == nil else { return }
        do throws(FormatError) {
            value = try Value.read(number, of: self)
        } catch {
            failure = error
        }
    }

    mutating func nested(_ number: UInt64, _ fields: (inout ProtobufMessage) -> Void) {
        do throws(FormatError) {
            guard failure == nil, var nested = try message(number) else { return }
            fields(&nested)
            failure = nested.failure
        } catch {
            failure = error
        }
    }
}

// MARK: Values

extension String: ProtobufValue {
    func write(as field: UInt64, to writer: inout ProtobufWriter) {
        writer.text(field, self)
    }

    static func read(_ field: UInt64, of message: ProtobufMessage) throws(FormatError) -> String {
        try message.text(field)
    }
}

extension [String]: ProtobufValue {
    func write(as field: UInt64, to writer: inout ProtobufWriter) {
        writer.texts(field, self)
    }

    static func read(_ field: UInt64, of message: ProtobufMessage) throws(FormatError) -> [String] {
        try message.texts(field)
    }
}

extension UInt64: ProtobufValue {
    func write(as field: UInt64, to writer: inout ProtobufWriter) {
        writer.uint(field, self)
    }

    static func read(_ field: UInt64, of message: ProtobufMessage) -> UInt64 {
        message.uint(field)
    }
}

/// Nil if the message lacks the field.
extension Optional: ProtobufValue where Wrapped: ProtobufValue {
    func write(as field: UInt64, to writer: inout ProtobufWriter) {
        self?.write(as: field, to: &writer)
    }

    static func read(_ field: UInt64, of message: ProtobufMessage) throws(FormatError) -> Wrapped? {
        message.has(field) ? try Wrapped.read(field, of: message) : nil
    }
}

/// `google.protobuf.Timestamp`: seconds since the Unix epoch, and nanoseconds.
extension Instant: ProtobufValue {
    func write(as field: UInt64, to writer: inout ProtobufWriter) {
        let fraction = nanoseconds % 1_000_000_000
        let rest = fraction < 0 ? fraction + 1_000_000_000 : fraction
        let seconds = nanoseconds / 1_000_000_000 - (fraction < 0 ? 1 : 0)
        writer.message(field) { message in
            message.uint(1, UInt64(bitPattern: seconds))
            message.uint(2, UInt64(rest))
        }
    }

    /// Clamps the time to what 64 bits of nanoseconds can represent.
    static func read(_ field: UInt64, of message: ProtobufMessage) throws(FormatError) -> Instant {
        let time = try message.message(field)
        let seconds = Int64(bitPattern: time?.uint(1) ?? 0)
        let (whole, overflows) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        let (sum, exceeds) = whole.addingReportingOverflow(Int64(Int32(truncatingIfNeeded: time?.uint(2) ?? 0)))

        if overflows || exceeds {
            return Instant(nanoseconds: seconds < 0 ? .min : .max)
        }

        return Instant(nanoseconds: sum)
    }
}

/// A Protocol Buffers message, split into its fields. A field with an unexpected wire type is treated as absent.
struct ProtobufMessage {
    private enum Value {
        case number(UInt64)
        case bytes([UInt8])
    }

    private var fields: [(number: UInt64, value: Value)] = []
    /// The first error that occurred while reading a field.
    var failure: FormatError?

    /// - Throws: Go's error for an invalid message.
    init(_ bytes: [UInt8]) throws(FormatError) {
        var reader = BinaryReader(bytes)
        do throws(FormatError) {
            while !reader.isAtEnd {
                try readField(from: &reader)
            }
        } catch {
            throw FormatError("proto: cannot parse invalid wire-format data")
        }
    }

    private mutating func readField(from reader: inout BinaryReader) throws(FormatError) {
        let tag = try reader.uint()
        let number = tag >> 3
        guard (1..<1 << 29).contains(number) else { throw reader.decodingError("invalid number") }

        switch tag & 7 {
        case 0:
            fields.append((number, .number(try reader.uint())))
        case 1:
            _ = try reader.fixed()
        case 2:
            fields.append((number, .bytes(try reader.bytes())))
        case 5:
            for _ in 0..<4 {
                _ = try reader.byte()
            }
        // Groups are obsolete, and none of our messages has any.
        default:
            throw reader.decodingError("invalid type")
        }
    }

    func has(_ field: UInt64) -> Bool {
        !all(field).isEmpty
    }

    func uint(_ field: UInt64) -> UInt64 {
        for case (field, .number(let number)) in fields.reversed() {
            return number
        }
        return 0
    }

    func text(_ field: UInt64) throws(FormatError) -> String {
        try texts(field).last ?? ""
    }

    func texts(_ field: UInt64) throws(FormatError) -> [String] {
        try all(field).map { (bytes) throws(FormatError) in
            let text = String(decoding: bytes, as: UTF8.self)
            guard text.utf8.elementsEqual(bytes) else {
                throw FormatError("proto: field \(field) contains invalid UTF-8")
            }
            return text
        }
    }

    func messages(_ field: UInt64) throws(FormatError) -> [ProtobufMessage] {
        try all(field).map { (bytes) throws(FormatError) in try ProtobufMessage(bytes) }
    }

    /// Returns a nested message, or nil if it is absent. If the field is repeated, its values are merged.
    func message(_ field: UInt64) throws(FormatError) -> ProtobufMessage? {
        let parts = all(field)
        return parts.isEmpty ? nil : try ProtobufMessage(Array(parts.joined()))
    }

    private func all(_ field: UInt64) -> [[UInt8]] {
        fields.compactMap {
            if case (field, .bytes(let bytes)) = $0 {
                bytes
            } else {
                nil
            }
        }
    }
}

/// Writes a Protocol Buffers message. Zero and empty values are omitted, as in proto3. Write the fields in the order of
/// their numbers, as Go does.
struct ProtobufWriter {
    private var writer = BinaryWriter()

    var bytes: [UInt8] { writer.bytes }

    mutating func uint(_ field: UInt64, _ number: UInt64) {
        guard number != 0 else { return }
        writer.uint(field << 3)
        writer.uint(number)
    }

    mutating func text(_ field: UInt64, _ text: String) {
        if !text.isEmpty {
            element(field, Array(text.utf8))
        }
    }

    /// Writes all elements, even empty ones.
    mutating func texts(_ field: UInt64, _ list: [String]) {
        for text in list {
            element(field, Array(text.utf8))
        }
    }

    /// Writes a nested message, even if it is empty.
    mutating func message(_ field: UInt64, _ write: (inout ProtobufWriter) -> Void) {
        var message = ProtobufWriter()
        write(&message)
        element(field, message.bytes)
    }

    private mutating func element(_ field: UInt64, _ content: [UInt8]) {
        writer.uint(field << 3 | 2)
        writer.bytes(content)
    }
}
