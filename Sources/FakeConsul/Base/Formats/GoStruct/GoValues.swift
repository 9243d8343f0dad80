// SPDX-License-Identifier: MIT

extension GoValue {
    /// Nil lists and maps are hashed like empty ones.
    static var nilHash: StructureHash { .list([]) }

    @inline(__always) mutating func writeInPlace(to json: inout JSONWriter) {
        write(to: &json)
    }

    @discardableResult
    mutating func stripFields(to release: ConsulRelease) -> Bool {
        false
    }

    /// Returns the value without the fields that the release doesn't have.
    func known(to release: ConsulRelease) -> Self {
        var value = self
        value.stripFields(to: release)
        return value
    }

    static func read(_ name: String, type: String? = nil, from object: inout JSONObjectReader) -> Self? {
        read(name, or: nil, type: type, from: &object)
    }
}

extension String: GoElement {
    static var zeroValue: String { "" }
    static var typeName: String { "string" }
    static var goType: GoType { .text }
    static var filterKind: FilterKind? { .string }
    var isOmitted: Bool { isEmpty }
    var filterValue: FilterValue? { .string(self) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .string(self)
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> String? {
        object.string(name, or: alias, type: type ?? typeName)
    }

    static func decode(
        _ value: JSONValue,
        of name: String,
        at position: Int,
        in object: inout JSONObjectReader
    ) -> String {
        switch value {
        case .string(let text): return text
        case .null: break
        default: object.reject(.mismatch(value, typeName), field: name, at: position)
        }
        return ""
    }
}

extension Bool: GoValue {
    static var zeroValue: Bool { false }
    static var goType: GoType { .bool }
    static var filterKind: FilterKind? { .bool }
    var isOmitted: Bool { !self }
    var filterValue: FilterValue? { .bool(self) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .bool(self)
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Bool? {
        object.bool(name, or: alias, type: type ?? "bool")
    }
}

extension Int: GoValue {
    static var zeroValue: Int { 0 }
    static var goType: GoType { .int }
    static var filterKind: FilterKind? { .int }
    var isOmitted: Bool { self == 0 }
    var filterValue: FilterValue? { .int(self) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .int(Int64(self))
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Int? {
        object.int(name, or: alias, type: type ?? "int")
    }
}

extension Double: GoElement {
    static var zeroValue: Double { 0 }
    static var typeName: String { "float64" }
    static var goType: GoType { .double }
    static var filterKind: FilterKind? { .float(bits: 64) }
    var isOmitted: Bool { self == 0 }
    var filterValue: FilterValue? { .float(self) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .double(self)
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Double? {
        object.double(name)
    }

    static func decode(
        _ value: JSONValue,
        of name: String,
        at position: Int,
        in object: inout JSONObjectReader
    ) -> Double {
        switch value {
        case .null:
            return 0
        case .number(let text):
            if let value = Double(text), value.isFinite {
                return value
            }
            object.reject(.mismatch(found: "number \(text)", type: typeName), field: name, at: position)
        default:
            object.reject(.mismatch(value, typeName), field: name, at: position)
        }

        return 0
    }
}

/// `uint` and `uint64`.
extension GoValue where Self: FixedWidthInteger & UnsignedInteger {
    static var zeroValue: Self { 0 }
    static var goType: GoType { .uint }
    static var filterKind: FilterKind? { .uint }
    var isOmitted: Bool { self == 0 }
    var filterValue: FilterValue? { .uint(UInt64(self)) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .uint(UInt64(self))
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self? {
        object.integer(name, as: Self.self, type: type ?? (Self.self == UInt.self ? "uint" : "uint64"))
    }
}

extension UInt: GoValue {}
extension UInt64: GoValue {}

/// A string in JSON (`10s`), unless the field has the trait `.nanoseconds`.
extension Duration: GoValue {
    static var zeroValue: Duration { .zero }
    static var goType: GoType { .duration }
    static var filterKind: FilterKind? { .int }
    var isOmitted: Bool { self == .zero }
    var filterValue: FilterValue? { .int(nanoseconds) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .int(nanoseconds)
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Duration? {
        object.duration(name, or: alias)
    }
}

/// RFC 3339 in JSON. The minimum instant represents Go's zero time, which is out of range.
extension Instant: GoValue {
    static var zeroValue: Instant { Instant(nanoseconds: .min) }
    static var goType: GoType { .time }
    static var filterKind: FilterKind? { nil }
    var isOmitted: Bool { false }
    var filterValue: FilterValue? { nil }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .int(nanoseconds)
    }

    func write(to json: inout JSONWriter) {
        json.string(self == .zeroValue ? Timestamp.zero : Timestamp.rfc3339(nanoseconds: nanoseconds))
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Instant? {
        object.time(name).map { Instant(nanoseconds: $0) }
    }
}

/// A pointer, or a list or map that can be nil.
extension Optional: GoValue where Wrapped: GoValue {
    static var zeroValue: Wrapped? { nil }
    static var goType: GoType { .pointer(Wrapped.goType) }
    static var filterKind: FilterKind? { Wrapped.filterKind }
    var isOmitted: Bool { self?.isOmitted ?? true }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        self?.structureHash(release) ?? Wrapped.nilHash
    }

    var filterValue: FilterValue? { self?.filterValue }

    @discardableResult
    mutating func stripFields(to release: ConsulRelease) -> Bool {
        self?.stripFields(to: release) ?? false
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self? {
        Wrapped.read(name, or: alias, type: type, from: &object).map { $0 }
    }
}

extension Array: GoValue where Element: GoElement {
    static var zeroValue: [Element] { [] }
    static var goType: GoType { .list(Element.goType) }
    static var filterKind: FilterKind? { Element.filterKind.map { .list($0) } }
    var isOmitted: Bool { isEmpty }
    var filterValue: FilterValue? { .list(compactMap(\.filterValue)) }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .list(map { $0.structureHash(release) })
    }

    @discardableResult
    mutating func stripFields(to release: ConsulRelease) -> Bool {
        indices.count { self[$0].stripFields(to: release) } > 0
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self? {
        let list = object.elements(name, type ?? typeName) {
            Element.decode($1, of: name, at: $2, in: &$0)
        }
        guard let alias else { return list }
        let other = read(alias, or: nil, type: type, from: &object)
        return list?.isEmpty == false ? list : other ?? list
    }
}

extension Array: GoElement where Element: GoElement {
    static var typeName: String { "[]" + Element.typeName }

    static func decode(
        _ value: JSONValue,
        of name: String,
        at position: Int,
        in object: inout JSONObjectReader
    ) -> Self {
        switch value {
        case .array(let elements):
            return elements.map { Element.decode($0, of: name, at: position, in: &object) }
        case .null:
            break
        default:
            object.reject(.mismatch(value, typeName), field: name, at: position)
        }

        return []
    }
}
