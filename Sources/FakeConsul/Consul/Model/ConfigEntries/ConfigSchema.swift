// SPDX-License-Identifier: MIT

/// The schema of a Go struct in configuration entries: the names and types of its fields, and their JSON encoding. Each
/// kind's decoding, JSON, hash and binary encoding are derived from its schema.
final class ConfigSchema: Sendable {
    /// The struct's name in Go. It is part of the hash.
    let name: String
    /// The fields in Go's order.
    let fields: [ConfigField]
    private let positions: [String: Int]
    /// The positions of the fields that are written to JSON, in output order.
    let written: [Int]
    let zeros: [ConfigValue]

    init(_ name: String, _ fields: [ConfigField]) {
        self.name = name
        self.fields = fields
        zeros = fields.map(\.type.zero)
        positions = Dictionary(
            fields.enumerated().map { ($1.name, $0) },
            uniquingKeysWith: { first, _ in first }
        )

        // Consul's custom marshalers write some durations as strings, before all other fields.
        let first = fields.indices.filter { fields[$0].rule == .leadingDurationString }
        written = first + fields.indices.filter { ![.leadingDurationString, .hidden].contains(fields[$0].rule) }
    }

    func position(of name: String) -> Int? {
        positions[name]
    }

    var zero: ConfigRecord { ConfigRecord(schema: self, values: zeros) }
}

struct ConfigField: Sendable {
    enum Rule: Sendable {
        case always
        /// Omitted if empty (`omitempty`).
        case omitEmpty
        /// Written as a duration string, before all other fields; omitted if zero.
        case leadingDurationString
        /// Never written (`json:"-"`).
        case hidden
    }

    let name: String
    let type: ConfigType
    var rule = Rule.always
    /// The other names that the decoder accepts (the `alias` tag).
    var aliases: [String] = []
    /// The Consul change that introduced the field; nil if all releases have it.
    var since: Change?
}

indirect enum ConfigType: Sendable {
    case bool
    /// A string. Error messages contain the name of its Go type.
    case string(String)
    /// An `int` or `int64`.
    case int(String)
    /// A `uint32` or `uint64`, with its width in bytes.
    case uint(bytes: Int)
    /// A `float32`.
    case float
    case duration
    case time
    case bytes
    case list(ConfigType)
    case map(ConfigType)
    /// A map whose Go keys are `ServiceName` structs; JSON has only the names.
    case mapByService(ConfigType)
    /// A `map[string]interface{}`.
    case opaque
    case structure(ConfigSchema)
    case pointer(ConfigType)

    var zero: ConfigValue {
        switch self {
        case .bool: .bool(false)
        case .string: .text("")
        case .int, .duration, .time: .int(0)
        case .uint: .uint(0)
        case .float: .float(0)
        case .structure(let schema): .record(schema.zero)
        case .bytes, .list, .map, .mapByService, .opaque, .pointer: .null
        }
    }

    /// The type that a pointer points to, or the type itself.
    var pointee: ConfigType {
        if case .pointer(let type) = self {
            type
        } else {
            self
        }
    }

    var isPointer: Bool {
        if case .pointer = self {
            true
        } else {
            false
        }
    }
}

/// Decodes structs of configuration entries from clients and configuration files. It accepts the same input as Consul's
/// mapstructure, and has the same error messages.
extension LooseObjectReader {
    /// Returns a closure that reads the fields of a struct, for `read` and `decode`.
    static func fields(of schema: ConfigSchema) -> (inout LooseObjectReader) -> ConfigRecord {
        { reader in
            let release = reader.options.release
            return ConfigRecord(
                schema: schema,
                values: schema.fields.map {
                    release.has(since: $0.since) ? reader.value(of: $0) : $0.type.zero
                }
            )
        }
    }

    private mutating func value(of field: ConfigField) -> ConfigValue {
        // An embedded struct such as `EnterpriseMeta` has no key of its own.
        if case .structure(let schema) = field.type, schema.fields.isEmpty {
            return field.type.zero
        }

        switch field.type.pointee {
        case .list(let type):
            guard let places = elements(field.name, field.aliases) else { return .null }
            return .list(places.map { value(at: $0, type) })
        case .map(let type), .mapByService(let type):
            guard let entries = entries(field.name, field.aliases) else { return .null }
            return .map(SortedMap(entries.map { (key: $0.name, value: value(at: $0.located, type)) }))
        case .opaque:
            guard let entries = entries(field.name, field.aliases) else { return .null }
            let members = entries.map {
                (name: $0.name, value: OpaqueConfig.unwrappingSingletons($0.located.value))
            }
            return .opaque(JSONValue.canonicalObject(members))
        case .bytes:
            return bytes(field)
        default:
            guard let located = single(field.name, field.aliases) else { return field.type.zero }
            return value(at: located, field.type)
        }
    }

    /// Reads a single value. A one-element list is unwrapped, and null becomes the zero value.
    private mutating func value(at located: LocatedValue, _ type: ConfigType) -> ConfigValue {
        guard let located = Self.unwrapped(located), !located.value.isNull else { return type.pointee.zero }

        switch type.pointee {
        case .bool: return .bool(bool(located) ?? false)
        case .string(let name): return .text(string(located, name) ?? "")
        case .int(let name): return .int(integer(located, name) ?? 0)
        case .uint(let bytes): return .uint(uint(located, bytes: bytes))
        case .float: return .float(Float(double(located, "float32") ?? 0))
        case .duration: return .int(duration(located)?.nanoseconds ?? 0)
        case .time: return .int(time(located))
        case .structure(let schema): return .record(decode(located, Self.fields(of: schema)))
        case .list, .map, .mapByService, .opaque, .bytes, .pointer: return nested(located, type)
        }
    }

    /// Reads a list or a map inside another one.
    private mutating func nested(_ located: LocatedValue, _ type: ConfigType) -> ConfigValue {
        guard case .list(let element) = type else { return .null }

        if located.value.isNull {
            return .null
        }

        guard case .array(let elements) = located.value else { return .list([value(at: located, element)]) }

        return .list(
            elements.enumerated().map { index, item in
                value(at: LocatedValue(value: item, path: "\(located.path)[\(index)]"), element)
            }
        )
    }

    private mutating func uint(_ located: LocatedValue, bytes: Int) -> UInt64 {
        let number = unsigned(located, "uint\(bytes * 8)") ?? 0
        return bytes == 4 ? number & 0xffff_ffff : number
    }

    private mutating func time(_ located: LocatedValue) -> Int64 {
        guard case .string(let text) = located.value else {
            rejectKind(located)
            return 0
        }

        do {
            return try Timestamp.parseRFC3339(text)
        } catch {
            reject(located, error)
            return 0
        }
    }

    /// Reads a `[]byte` from a string or a list of numbers.
    private mutating func bytes(_ field: ConfigField) -> ConfigValue {
        if case .string(let text)? = take(field.name, field.aliases) {
            return .bytes(Array(text.utf8))
        }
        guard let places = elements(field.name, field.aliases) else { return .null }
        return .bytes(places.map { UInt8(truncatingIfNeeded: unsigned($0, "uint8") ?? 0) })
    }
}
