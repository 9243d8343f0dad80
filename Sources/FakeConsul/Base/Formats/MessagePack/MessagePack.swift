// SPDX-License-Identifier: MIT

/// A MessagePack document as Consul's codec uses it: strings and bytes share one type, and nearly all keys are strings.
package enum MessagePack: Sendable {
    package struct MapEntry: Equatable, Sendable {
        let name: String
        let value: MessagePack
    }

    /// An entry of a map whose Go keys are structs.
    package struct KeyedEntry: Equatable, Sendable {
        let key: MessagePack
        let value: MessagePack
    }

    case null
    case bool(Bool)
    case int(Int64)
    /// Non-negative numbers are always written as `uint`, but may also be read as `int`.
    case uint(UInt64)
    case double(Double)
    case bytes([UInt8])
    case array([MessagePack])
    case map([MapEntry])
    /// A map whose keys are not strings.
    case keyed([KeyedEntry])

    static func text(_ text: String) -> MessagePack {
        .bytes(Array(text.utf8))
    }

    /// Returns a map with the members in this order. Go's codec reads them in any order.
    static func record(_ members: KeyValuePairs<String, MessagePack>) -> MessagePack {
        .map(members.map { MapEntry(name: $0.key, value: $0.value) })
    }

    /// The value of a map's last member with this name, as in Go's codec. Nil if there is none.
    package subscript(name: String) -> MessagePack? {
        guard case .map(let members) = self else { return nil }
        return members.last { $0.name.hasSameBytes(as: name) }?.value
    }
}

extension MessagePack: Equatable {
    /// Compares documents. Numbers are equal if their values are, signed or not.
    package static func == (a: MessagePack, b: MessagePack) -> Bool {
        switch (a, b) {
        case (.null, .null): true
        case (.bool(let a), .bool(let b)): a == b
        case (.int(let a), .int(let b)): a == b
        case (.uint(let a), .uint(let b)): a == b
        case (.int(let a), .uint(let b)), (.uint(let b), .int(let a)): UInt64(exactly: a) == b
        case (.double(let a), .double(let b)): a == b
        case (.bytes(let a), .bytes(let b)): a == b
        case (.array(let a), .array(let b)): a == b
        case (.map(let a), .map(let b)): a == b
        case (.keyed(let a), .keyed(let b)): a == b
        default: false
        }
    }

    /// The value as JSON, for when its Go type is unknown. Strings, times and other bytes are then indistinguishable,
    /// so bytes that are neither a time nor valid UTF-8 become base64.
    package var json: JSONValue {
        switch self {
        case .null:
            return .null
        case .bool(let flag):
            return .bool(flag)
        case .int(let number):
            return .number(String(number))
        case .uint(let number):
            return .number(String(number))
        case .double(let number):
            return number.isFinite ? .number(GoFloat.json(number)) : .null
        case .bytes(let bytes):
            if let time = try? GoTime.rfc3339(bytes) {
                return .string(time)
            }
            let text = String(decoding: bytes, as: UTF8.self)
            return .string(text.utf8.elementsEqual(bytes) ? text : Base64.standard.encode(bytes))
        case .array(let elements):
            return .array(elements.map(\.json))
        case .map(let members):
            return .object(members.map { ($0.name, $0.value.json) })
        case .keyed(let members):
            // The keys are numbers, or structs with a name.
            return .object(members.map { ($0.key.json.text + $0.key.json.text("Name"), $0.value.json) })
        }
    }
}

/// Reads MessagePack values. On invalid input it throws, and never traps or allocates excessively.
package struct MessagePackReader {
    private let input: [UInt8]
    /// The number of bytes read.
    package private(set) var position = 0

    /// The maximum nesting: enough for the deepest JSON document that the parser keeps, inside a snapshot record.
    static let maxDepth = JSONParser.maxDepth + 16

    package init(_ input: [UInt8]) {
        self.input = input
    }

    package var isAtEnd: Bool { position == input.count }

    private func decodingError(_ reason: String) -> FormatError {
        FormatError("msgpack decode error [pos \(position)]: \(reason)")
    }

    package mutating func byte() throws(FormatError) -> UInt8 {
        guard position < input.count else { throw FormatError("unexpected EOF") }
        defer { position += 1 }
        return input[position]
    }

    package mutating func value() throws(FormatError) -> MessagePack {
        try value(depth: 0)
    }

    private mutating func value(depth: Int) throws(FormatError) -> MessagePack {
        let tag = try byte()
        switch tag {
        case ...0x7f: return .uint(UInt64(tag))
        case 0x80...0x8f: return try map(Int(tag & 0x0f), depth)
        case 0x90...0x9f: return try array(Int(tag & 0x0f), depth)
        case 0xa0...0xbf: return .bytes(try bytes(Int(tag & 0x1f)))
        case 0xc0: return .null
        case 0xc2, 0xc3: return .bool(tag == 0xc3)
        case 0xc4, 0xd9: return .bytes(try bytes(Int(try number(UInt8.self))))
        case 0xc5, 0xda: return .bytes(try bytes(Int(try number(UInt16.self))))
        case 0xc6, 0xdb: return .bytes(try bytes(Int(try number(UInt32.self))))
        case 0xca: return .double(Double(Float(bitPattern: try number(UInt32.self))))
        case 0xcb: return .double(Double(bitPattern: try number(UInt64.self)))
        case 0xcc: return .uint(UInt64(try number(UInt8.self)))
        case 0xcd: return .uint(UInt64(try number(UInt16.self)))
        case 0xce: return .uint(UInt64(try number(UInt32.self)))
        case 0xcf: return .uint(try number(UInt64.self))
        case 0xd0: return .int(Int64(try number(Int8.self)))
        case 0xd1: return .int(Int64(try number(Int16.self)))
        case 0xd2: return .int(Int64(try number(Int32.self)))
        case 0xd3: return .int(try number(Int64.self))
        case 0xdc: return try array(Int(try number(UInt16.self)), depth)
        case 0xdd: return try array(Int(try number(UInt32.self)), depth)
        case 0xde: return try map(Int(try number(UInt16.self)), depth)
        case 0xdf: return try map(Int(try number(UInt32.self)), depth)
        case 0xe0...: return .int(Int64(Int8(bitPattern: tag)))
        default: throw decodingError("unknown type byte 0x\(Hex.encode([tag]))")
        }
    }

    private mutating func array(_ count: Int, _ depth: Int) throws(FormatError) -> MessagePack {
        try check(count, of: 1, depth)
        var elements: [MessagePack] = []
        for _ in 0..<count {
            elements.append(try value(depth: depth + 1))
        }
        return .array(elements)
    }

    private mutating func map(_ count: Int, _ depth: Int) throws(FormatError) -> MessagePack {
        try check(count, of: 2, depth)
        var members: [MessagePack.MapEntry] = []
        var keyed: [MessagePack.KeyedEntry] = []
        for _ in 0..<count {
            let key = try value(depth: depth + 1)
            let value = try value(depth: depth + 1)
            if case .bytes(let name) = key {
                members.append(
                    MessagePack.MapEntry(
                        name: String(decoding: name, as: UTF8.self),
                        value: value
                    )
                )
            } else {
                keyed.append(MessagePack.KeyedEntry(key: key, value: value))
            }
        }

        if keyed.isEmpty {
            return .map(members)
        }

        guard members.isEmpty else { throw decodingError("map has both string and non-string keys") }
        return .keyed(keyed)
    }

    /// Checks the depth and the number of elements. Each takes at least `size` bytes, so the input limits their number.
    private func check(_ count: Int, of size: Int, _ depth: Int) throws(FormatError) {
        guard depth < Self.maxDepth else { throw decodingError(nestedTooDeeply(limit: Self.maxDepth)) }
        guard count <= (input.count - position) / size else { throw FormatError("unexpected EOF") }
    }

    private mutating func bytes(_ count: Int) throws(FormatError) -> [UInt8] {
        guard count <= input.count - position else { throw FormatError("unexpected EOF") }
        defer { position += count }
        return Array(input[position..<position + count])
    }

    private mutating func number<Number: FixedWidthInteger>(_: Number.Type) throws(FormatError) -> Number {
        let size = Number.bitWidth / 8
        guard size <= input.count - position else { throw FormatError("unexpected EOF") }

        var number: Number = 0
        for byte in input[position..<position + size] {
            number = number << 8 | Number(truncatingIfNeeded: byte)
        }

        position += size
        return number
    }
}

/// Writes MessagePack like `go-msgpack` without `WriteExt`, so it never uses the `bin` and `str 8` formats.
struct MessagePackWriter {
    private(set) var bytes: [UInt8] = []

    mutating func byte(_ byte: UInt8) {
        bytes.append(byte)
    }

    mutating func value(_ value: MessagePack) {
        switch value {
        case .null:
            bytes.append(0xc0)
        case .bool(let flag):
            bytes.append(flag ? 0xc3 : 0xc2)
        case .int(let number):
            int(number)
        case .uint(let number):
            uint(number)
        case .double(let number):
            tagged(0xcb, number.bitPattern)
        case .bytes(let content):
            length(content.count, fixed: 0xa0, below: 32, 0xda, 0xdb)
            bytes += content
        case .array(let elements):
            length(elements.count, fixed: 0x90, below: 16, 0xdc, 0xdd)
            for element in elements {
                self.value(element)
            }
        case .map(let members):
            self.value(
                .keyed(
                    members.map {
                        MessagePack.KeyedEntry(key: .text($0.name), value: $0.value)
                    }
                )
            )
        case .keyed(let members):
            length(members.count, fixed: 0x80, below: 16, 0xde, 0xdf)
            for member in members {
                self.value(member.key)
                self.value(member.value)
            }
        }
    }

    private mutating func int(_ number: Int64) {
        switch number {
        case 0...: uint(UInt64(number))
        case (-32)...: bytes.append(UInt8(bitPattern: Int8(number)))
        case Int64(Int8.min)...: tagged(0xd0, UInt8(bitPattern: Int8(number)))
        case Int64(Int16.min)...: tagged(0xd1, UInt16(bitPattern: Int16(number)))
        case Int64(Int32.min)...: tagged(0xd2, UInt32(bitPattern: Int32(number)))
        default: tagged(0xd3, UInt64(bitPattern: number))
        }
    }

    private mutating func uint(_ number: UInt64) {
        switch number {
        case ...0x7f: bytes.append(UInt8(number))
        case ...0xff: tagged(0xcc, UInt8(number))
        case ...0xffff: tagged(0xcd, UInt16(number))
        case ...0xffff_ffff: tagged(0xce, UInt32(number))
        default: tagged(0xcf, number)
        }
    }

    private mutating func length(
        _ count: Int,
        fixed: UInt8,
        below limit: Int,
        _ short: UInt8,
        _ long: UInt8
    ) {
        if count < limit {
            bytes.append(fixed | UInt8(count))
        } else if count <= 0xffff {
            tagged(short, UInt16(count))
        } else {
            // No document gets close to 4 GiB, because its contents have much lower limits.
            tagged(long, UInt32(clamping: count))
        }
    }

    private mutating func tagged(_ tag: UInt8, _ number: some FixedWidthInteger) {
        bytes.append(tag)
        withUnsafeBytes(of: number.bigEndian) { bytes.append(contentsOf: $0) }
    }
}
