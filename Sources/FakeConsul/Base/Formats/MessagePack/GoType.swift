// SPDX-License-Identifier: MIT

/// The type of a Go value, which Go's codec needs to write and read it.
///
/// The models read and write JSON in Consul's format. A `GoType` adds the information that JSON lacks: which strings
/// are durations, times or bytes, and which members exist. That is enough to convert between JSON and MessagePack.
indirect enum GoType: Sendable {
    case text, bool, int, uint, double
    /// A string or a number of nanoseconds in JSON.
    case duration
    /// RFC 3339 in JSON, and the bytes of Go's `Time.MarshalBinary` in MessagePack.
    case time
    /// Base64 in JSON.
    case bytes
    case list(GoType)
    case map(GoType)
    case record(GoRecord)
    /// May be null.
    case pointer(GoType)
    /// An `interface{}`: any JSON value.
    case any
    /// A value that Go's JSON doesn't contain. It is written as its zero value, and ignored when it is read.
    case notInJSON(GoType)

    static func record(_ fields: KeyValuePairs<String, GoType>) -> GoType {
        .record(GoRecord(fields))
    }
}

/// The fields of a Go struct, including those of embedded structs.
struct GoRecord: Sendable {
    struct Field: Sendable {
        let name: String
        let type: GoType
        /// The Consul change that introduced the field; nil if all releases have it.
        var since: Change?
    }

    /// Sorted by name, as the codec writes them.
    let fields: [Field]

    var jsonFields: [Field] {
        fields.filter {
            if case .notInJSON = $0.type {
                false
            } else {
                true
            }
        }
    }

    init(_ fields: [Field]) {
        self.fields = fields.sorted { $0.name.precedesInBytes($1.name) }
    }

    init(_ fields: KeyValuePairs<String, GoType>) {
        self.init(fields.map { Field(name: $0.key, type: $0.value) })
    }
}

extension GoType {
    /// Returns what Go's codec would write for a value with this JSON. If the value is missing or has another type, it
    /// is Go's zero value. The JSON comes from our own models, so it isn't validated again.
    func messagePack(from json: JSONValue?) -> MessagePack {
        switch self {
        case .text:
            if case .string(let text)? = json {
                return .text(text)
            } else {
                return .text("")
            }
        case .bool:
            if case .bool(let flag)? = json {
                return .bool(flag)
            } else {
                return .bool(false)
            }
        case .int:
            return number(json).flatMap(Int64.init).map(MessagePack.int) ?? .int(0)
        case .uint:
            return number(json).flatMap(UInt64.init).map(MessagePack.uint) ?? .uint(0)
        case .double:
            return .double(number(json).flatMap(Double.init) ?? 0)
        case .duration:
            return .int(duration(json))
        case .time:
            return .bytes(GoTime.bytes(rfc3339: json?.text ?? "") ?? GoTime.zero)
        case .bytes:
            guard case .string(let text)? = json,
                let bytes = try? Base64.standard.decode(text)
            else {
                return .null
            }
            return .bytes(bytes)
        case .list(let type):
            guard case .array(let elements)? = json else { return .null }
            return .array(elements.map(type.messagePack))
        case .map(let type):
            guard case .object(let members)? = json else { return .null }
            return .map(
                members.map {
                    MessagePack.MapEntry(name: $0.name, value: type.messagePack(from: $0.value))
                }
            )
        case .record(let record):
            return .map(
                record.fields.map { field in
                    MessagePack.MapEntry(
                        name: field.name,
                        value: field.type.messagePack(from: json?[field.name])
                    )
                }
            )
        case .pointer(let type):
            guard let json, json != .null else { return .null }
            return type.messagePack(from: json)
        case .any:
            return Self.untyped(json ?? .null)
        case .notInJSON(let type):
            return type.messagePack(from: nil)
        }
    }

    private func number(_ json: JSONValue?) -> String? {
        if case .number(let text)? = json {
            text
        } else {
            nil
        }
    }

    private func duration(_ json: JSONValue?) -> Int64 {
        switch json {
        case .string(let text)?: (try? GoDuration.nanoseconds(text)) ?? 0
        case .number(let text)?: Int64(text) ?? 0
        default: 0
        }
    }

    /// Converts a value of any type. All numbers are floats, as in Go's JSON decoder.
    private static func untyped(_ json: JSONValue) -> MessagePack {
        switch json {
        case .null:
            .null
        case .bool(let flag):
            .bool(flag)
        case .number(let text):
            .double(Double(text) ?? 0)
        case .string(let text):
            .text(text)
        case .array(let elements):
            .array(elements.map(untyped))
        case .object(let members):
            .map(members.map { MessagePack.MapEntry(name: $0.name, value: untyped($0.value)) })
        }
    }

    /// Converts a value of this type to JSON. Null becomes the zero value, and members that the type doesn't have are
    /// ignored. Throws if Go's codec would reject the value.
    func json(from value: MessagePack) throws(FormatError) -> JSONValue {
        if case .null = value {
            return zero
        }

        switch (self, value) {
        case (.text, .bytes(let bytes)):
            return .string(String(decoding: bytes, as: UTF8.self))
        case (.bool, .bool(let flag)):
            return .bool(flag)
        case (.int, .int(let number)), (.duration, .int(let number)):
            return .number(String(number))
        case (.int, .uint(let number)), (.duration, .uint(let number)):
            guard number <= UInt64(Int64.max) else {
                throw FormatError("msgpack decode error: Overflow int value")
            }
            return .number(String(number))
        case (.uint, .uint(let number)):
            return .number(String(number))
        case (.uint, .int(let number)):
            guard number >= 0 else { throw FormatError("msgpack decode error: Overflow uint value") }
            return .number(String(number))
        case (.double, _):
            return .number(GoFloat.json(try Self.double(value)))
        case (.time, .bytes(let bytes)):
            return .string(try GoTime.rfc3339(bytes))
        case (.bytes, .bytes(let bytes)):
            return .string(Base64.standard.encode(bytes))
        case (.list(let type), .array(let elements)):
            return .array(
                try elements.map { (element) throws(FormatError) in
                    try type.json(from: element)
                }
            )
        case (.map(let type), .map(let members)):
            return .object(
                try members.map { (member) throws(FormatError) in
                    (member.name, try type.json(from: member.value))
                }
            )
        case (.record(let record), .map):
            return .object(
                try record.jsonFields.map { (field) throws(FormatError) in
                    (field.name, try field.type.json(from: value[field.name] ?? .null))
                }
            )
        case (.pointer(let type), _):
            return try type.json(from: value)
        case (.any, _):
            return try Self.untyped(value)
        default:
            throw FormatError("msgpack decode error: Unhandled single-byte value for this type")
        }
    }

    private var zero: JSONValue {
        switch self {
        case .text: .string("")
        case .bool: .bool(false)
        case .int, .uint, .double, .duration: .number("0")
        case .time: .string(Timestamp.zero)
        case .bytes, .list, .map, .pointer, .any, .notInJSON: .null
        case .record(let record): .object(record.jsonFields.map { ($0.name, $0.type.zero) })
        }
    }

    private static func double(_ value: MessagePack) throws(FormatError) -> Double {
        switch value {
        case .double(let number):
            guard number.isFinite else {
                throw FormatError("msgpack decode error: number is not finite")
            }
            return number
        case .int(let number):
            return Double(number)
        case .uint(let number):
            return Double(number)
        default:
            throw FormatError("msgpack decode error: Unhandled single-byte value for this type")
        }
    }

    private static func untyped(_ value: MessagePack) throws(FormatError) -> JSONValue {
        switch value {
        case .null:
            return .null
        case .bool(let flag):
            return .bool(flag)
        case .int(let number):
            return .number(String(number))
        case .uint(let number):
            return .number(String(number))
        case .double:
            return .number(GoFloat.json(try double(value)))
        case .bytes(let bytes):
            return .string(String(decoding: bytes, as: UTF8.self))
        case .array(let elements):
            return .array(try elements.map { (element) throws(FormatError) in try untyped(element) })
        case .map(let members):
            return .object(
                try members.map { (member) throws(FormatError) in
                    (member.name, try untyped(member.value))
                }
            )
        case .keyed:
            throw FormatError("msgpack decode error: map keys must be strings")
        }
    }
}

/// Go's `Time.MarshalBinary`: a version, the seconds since the year 1, nanoseconds, and the zone's offset in minutes.
enum GoTime {
    /// The seconds from the year 1 to the Unix epoch.
    private static let epoch: Int64 = 62_135_596_800

    static let zero = bytes(seconds: 0, nanoseconds: 0)

    /// Encodes an RFC 3339 time. Returns nil if the string is invalid.
    static func bytes(rfc3339 text: String) -> [UInt8]? {
        if text == Timestamp.zero {
            return zero
        }
        guard let time = try? Timestamp.parseRFC3339(text) else { return nil }
        return bytes(nanoseconds: time)
    }

    static func bytes(nanoseconds time: Int64) -> [UInt8] {
        var (seconds, rest) = time.quotientAndRemainder(dividingBy: 1_000_000_000)
        if rest < 0 {
            seconds = seconds - 1
            rest = rest + 1_000_000_000
        }
        return bytes(seconds: seconds + epoch, nanoseconds: UInt32(rest))
    }

    private static func bytes(seconds: Int64, nanoseconds: UInt32) -> [UInt8] {
        // An offset of -1 means UTC.
        [1] + seconds.bigEndianBytes + nanoseconds.bigEndianBytes + [0xff, 0xff]
    }

    /// Decodes a time to RFC 3339 in UTC. Throws if it exceeds 64 bits of nanoseconds, except for Go's zero time.
    static func rfc3339(_ bytes: [UInt8]) throws(FormatError) -> String {
        guard let time = try nanoseconds(bytes) else { return Timestamp.zero }
        return Timestamp.rfc3339(nanoseconds: time)
    }

    /// Decodes a time to nanoseconds since the Unix epoch. Returns nil for Go's zero time.
    static func nanoseconds(_ bytes: [UInt8]) throws(FormatError) -> Int64? {
        guard !bytes.isEmpty else { throw FormatError("Time.UnmarshalBinary: no data") }
        // Version 2 also has the seconds of the zone's offset.
        let version = bytes[0]
        guard version == 1 || version == 2 else {
            throw FormatError("Time.UnmarshalBinary: unsupported version")
        }
        guard bytes.count == (version == 1 ? 15 : 16) else {
            throw FormatError("Time.UnmarshalBinary: invalid length")
        }

        let sinceYearOne = Int64(bitPattern: bytes[1..<9].reduce(0) { $0 << 8 | UInt64($1) })
        let fraction = Int64(bytes[9..<13].reduce(0) { $0 << 8 | UInt32($1) })
        if sinceYearOne == 0, fraction == 0 {
            return nil
        }

        let (unix, underflows) = sinceYearOne.subtractingReportingOverflow(epoch)
        // Before the epoch, seconds are rounded down. Counting from the next second avoids an overflow.
        let (seconds, rest) = unix < 0 ? (unix + 1, fraction - 1_000_000_000) : (unix, fraction)
        let (whole, overflows) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        let (time, exceeds) = whole.addingReportingOverflow(rest)
        guard !underflows, !overflows, !exceeds, fraction < 1_000_000_000 else {
            throw FormatError("Time.UnmarshalBinary: time out of range")
        }

        return time
    }
}
