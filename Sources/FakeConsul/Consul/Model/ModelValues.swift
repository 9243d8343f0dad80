// SPDX-License-Identifier: MIT

extension SortedMap: GoValue where Value: GoElement {
    static var zeroValue: SortedMap { SortedMap() }
    static var goType: GoType { .map(Value.goType) }
    static var filterKind: FilterKind? { Value.filterKind.map { .map($0) } }
    var isOmitted: Bool { isEmpty }
    var filterValue: FilterValue? { .lookup(count: count) { self[$0]?.filterValue } }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .map(pairs.map { (key: .string($0.key), value: $0.value.structureHash(release)) })
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self? {
        object
            .entries(name, type ?? "map[string]" + Value.typeName) { Value.decode($1, of: name, at: $2, in: &$0) }
            .map(SortedMap.init)
    }
}

/// Opaque settings: an object.
extension JSONValue: GoValue {
    static var zeroValue: JSONValue { .null }
    static var goType: GoType { .any }
    static var filterKind: FilterKind? { nil }

    var isOmitted: Bool {
        if case .object(let members) = self {
            members.isEmpty
        } else {
            false
        }
    }

    var filterValue: FilterValue? { nil }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> JSONValue? {
        object.config(name)
    }
}

/// A named Go string type.
protocol GoName: GoValue, BinaryName {
    static var typeName: String { get }
}

extension GoName {
    static var zeroValue: Self { Self("") }
    static var goType: GoType { .text }
    static var filterKind: FilterKind? { .string }
    var isOmitted: Bool { name.isEmpty }
    var filterValue: FilterValue? { .string(name) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .string(name)
    }

    func write(to json: inout JSONWriter) {
        json.string(name)
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self? {
        Self(object.string(name, or: alias, type: type ?? typeName))
    }
}

extension ServiceKind: GoName {
    static var typeName: String { "structs.ServiceKind" }
}

extension HealthStatus: GoName {
    static var typeName: String { "string" }
}

/// An enum with string values. Unknown values are treated as absent.
protocol GoStringEnum: GoValue, RawRepresentable<String> {}

extension GoStringEnum {
    static var goType: GoType { .text }
    static var filterKind: FilterKind? { .string }
    var isOmitted: Bool { rawValue.isEmpty }
    var filterValue: FilterValue? { .string(rawValue) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .string(rawValue)
    }

    func write(to json: inout JSONWriter) {
        json.string(rawValue)
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self? {
        Self(rawValue: object.string(name, or: alias, type: type ?? "string"))
    }
}

extension JSONValue {
    /// The value with the members of every object sorted by name and without duplicates, like Go's maps. Equivalent
    /// documents then compare equal.
    var canonical: JSONValue {
        switch self {
        case .array(let elements): return .array(elements.map(\.canonical))
        case .object(let members): return .canonicalObject(members)
        case .null, .bool, .number, .string: return self
        }
    }

    /// Returns an object with sorted members. The last of several members with the same name wins.
    static func canonicalObject(_ members: [(name: String, value: JSONValue)]) -> JSONValue {
        SortedMap(members.map { (key: $0.name, value: $0.value.canonical) }).document
    }
}

extension JSONObjectReader {
    /// Reads an opaque object (`map[string]interface{}`); nil if absent or null.
    mutating func config(_ name: String) -> JSONValue? {
        interfaceMap(name).map(JSONValue.canonicalObject)
    }

    /// Reads a `map[string]string`; nil if absent or null.
    mutating func sortedStringMap(_ name: String) -> StringMap? {
        stringMap(name).map(StringMap.init)
    }
}

/// Stored as a JSON string.
extension JSONValue: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.value(orderedJSON)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self = try JSONParser.parse(reader.bytes(), .whole, maxDepth: JSONParser.maxWrappedDepth)
    }
}

extension SortedMap: BinaryCodable where Value: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.array(pairs) { writer, pair in
            writer.value(pair.key)
            writer.value(pair.value)
        }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(
            try reader.array { (reader) throws(FormatError) in
                (key: try reader.value(), value: try reader.value())
            }
        )
    }
}

extension Set: BinaryCodable where Element: BinaryCodable & Comparable {
    package func write(to writer: inout BinaryWriter) {
        writer.value(sorted())
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(try reader.value([Element].self))
    }
}

/// A type that wraps an arbitrary string.
protocol BinaryName: BinaryCodable {
    var name: String { get }
    init(_ name: String)
}

extension BinaryName {
    package func write(to writer: inout BinaryWriter) {
        name.write(to: &writer)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(try String(from: &reader))
    }
}
