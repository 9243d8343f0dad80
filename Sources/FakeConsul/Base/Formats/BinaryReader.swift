// SPDX-License-Identifier: MIT

/// Reads the output of a `BinaryWriter`. On malicious input it throws, and never traps or allocates excessively.
package struct BinaryReader {
    private let input: [UInt8]
    /// The version in which the input was written.
    let version: BinaryVersion
    private(set) var position = 0
    /// The first error that occurred while reading a record's fields.
    var failure: FormatError?

    package init(_ bytes: [UInt8], version: BinaryVersion = .current) {
        input = bytes
        self.version = version
    }

    var isAtEnd: Bool { remaining == 0 }

    var remaining: Int { input.count - position }

    package func decodingError(_ reason: String) -> FormatError {
        FormatError("\(reason) at byte \(position)")
    }

    package mutating func byte() throws(FormatError) -> UInt8 {
        guard position < input.count else { throw decodingError("unexpected end of input") }
        defer { position += 1 }
        return input[position]
    }

    mutating func uint() throws(FormatError) -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 70, by: 7) {
            let next = try byte()
            guard shift < 63 || next <= 1 else { break }
            value |= UInt64(next & 0x7f) << shift
            if next < 0x80 {
                return value
            }
        }

        throw decodingError("number too large")
    }

    package mutating func fixed() throws(FormatError) -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 64, by: 8) {
            value |= UInt64(try byte()) << shift
        }
        return value
    }

    mutating func bytes() throws(FormatError) -> [UInt8] {
        let count = try count()
        defer { position += count }
        return Array(input[position..<position + count])
    }

    package mutating func value<Value: BinaryCodable>(_: Value.Type = Value.self) throws(FormatError) -> Value {
        try Value(from: &self)
    }

    /// Reads a length. It can't exceed the number of bytes left, because each element takes at least one.
    private mutating func count() throws(FormatError) -> Int {
        let count = try uint()
        guard count <= UInt64(remaining) else { throw decodingError("length exceeds the input") }
        return Int(count)
    }

    mutating func array<Value>(
        _ read: (inout BinaryReader) throws(FormatError) -> Value
    ) throws(FormatError) -> [Value] {
        let count = try count()
        var values: [Value] = []

        // Cap the reservation, so a malicious count can't allocate more than the size of the input.
        values.reserveCapacity(min(count, remaining / max(1, MemoryLayout<Value>.stride)))
        for _ in 0..<count {
            values.append(try read(&self))
        }

        return values
    }

    /// Reads the elements of a list without keeping them.
    mutating func each<Value: BinaryCodable>(_ use: (Value) throws(FormatError) -> Void) throws(FormatError) {
        for _ in 0..<(try count()) {
            try use(try Value(from: &self))
        }
    }
}

/// Writes values as bytes, without names or types. The reader must read the same types in the same order.
///
/// Integers are varints, so small ones take one byte. Strings and arrays are prefixed with their length.
package struct BinaryWriter {
    package private(set) var bytes: [UInt8] = []

    /// Reserves enough space for most records of the write-ahead log.
    package init() {
        bytes.reserveCapacity(256)
    }

    mutating func byte(_ value: UInt8) {
        bytes.append(value)
    }

    mutating func uint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(truncatingIfNeeded: rest))
    }

    /// Writes a number as eight little-endian bytes. This suits hashes and other numbers that are rarely small.
    package mutating func fixed(_ value: UInt64) {
        for shift in stride(from: UInt64(0), to: 64, by: 8) {
            bytes.append(UInt8(truncatingIfNeeded: value >> shift))
        }
    }

    mutating func bytes(_ value: some Collection<UInt8>) {
        uint(UInt64(value.count))
        bytes.append(contentsOf: value)
    }

    mutating func value(_ value: some BinaryCodable) {
        value.write(to: &self)
    }

    package mutating func values<each Part: BinaryCodable>(_ part: repeat each Part) {
        repeat (each part).write(to: &self)
    }

    /// Writes an enum case: its tag, then its associated values.
    package mutating func enumCase<each Part: BinaryCodable>(_ number: UInt8, _ part: repeat each Part) {
        byte(number)
        repeat (each part).write(to: &self)
    }

    mutating func array<Value>(_ values: [Value], _ write: (inout BinaryWriter, Value) -> Void) {
        uint(UInt64(values.count))
        for value in values {
            write(&self, value)
        }
    }
}
