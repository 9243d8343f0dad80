// SPDX-License-Identifier: MIT

/// One of Consul's Go structs, with its fields listed once:
///
///     mutating func members(_ field: inout some FieldVisitor) {
///         field("ID", &id)
///         field("SocketPath", &socketPath, .omitEmpty)
///     }
///
/// Everything else is derived from this list: JSON encoding and decoding, filters, the binary encoding, snapshots and
/// hashes. Fields are in the order of Consul's JSON. A change to the order or the types needs a new `BinaryVersion`.
protocol GoStruct: GoElement, BinaryRecord, Filterable, Sendable {
    /// The struct's Go name, and how its decoder reports errors.
    static var shape: JSONStruct { get }

    /// The name of the same struct in Consul's client library, which is part of its hash.
    static var clientName: String { get }

    mutating func members(_ field: inout some FieldVisitor)

    /// Passes the fields to a visitor that doesn't change them.
    func visit(by visitor: inout some FieldVisitor)

    init(_ object: inout JSONObjectReader)
}

/// A struct that lists only stored properties. As a field, it is written in place, which saves a copy.
protocol PlainGoStruct: GoStruct {}

/// A visitor of a struct's fields, such as an encoder.
protocol FieldVisitor {
    /// - Parameter type: the field's type in Go, if it can't be derived from the Swift type (`types.CheckID`).
    mutating func visit(
        _ name: StaticString,
        _ value: inout some GoValue,
        _ traits: FieldTraits,
        type: StaticString?
    )

    /// Returns whether to visit a field that a later release added. Guard each such field with its own `if
    /// field.has(.namedPorts)`. The binary encoding always includes all fields.
    mutating func has(_ change: Change) -> Bool

    /// The version of the stored bytes that the visitor reads. It is the current one for all other visitors.
    var version: BinaryVersion { get }
}

extension FieldVisitor {
    var version: BinaryVersion { .current }

    func has(_ change: Change) -> Bool {
        true
    }

    @inline(__always) mutating func callAsFunction(
        _ name: StaticString,
        _ value: inout some GoValue,
        _ traits: FieldTraits = FieldTraits(),
        type: StaticString? = nil
    ) {
        visit(name, &value, traits, type: type)
    }

    /// Visits a field that our type doesn't have, because it is always zero.
    mutating func zero<Value: GoValue>(_ name: StaticString, _: Value.Type, _ traits: FieldTraits) {
        var value = Value.zeroValue
        visit(name, &value, traits, type: nil)
    }
}

/// The properties of a field that can't be derived from its type.
struct FieldTraits: OptionSet {
    let rawValue: UInt16

    /// JSON omits the zero value (`json:",omitempty"`).
    static let omitEmpty = FieldTraits(rawValue: 1)
    /// Filters can't select the field (`bexpr:"-"`).
    static let unfiltered = FieldTraits(rawValue: 2)
    /// JSON doesn't contain the field, but snapshots do (`json:"-"`).
    static let notInJSON = FieldTraits(rawValue: 4)
    /// The field is derived from where the record is stored, and is not read from JSON.
    static let derived = FieldTraits(rawValue: 8)
    static let onlyStored = FieldTraits(rawValue: 16)
    /// JSON encodes the duration as a number of nanoseconds.
    static let nanoseconds = FieldTraits(rawValue: 32)
    /// Clients may also use the name in snake case.
    static let snakeCase = FieldTraits(rawValue: 64)
    /// Most responses show a nil list as an empty one.
    static let neverNull = FieldTraits(rawValue: 128)
}

// Every field of every record uses these members. Those of `OptionSet` are generic, and slow in debug builds.
extension FieldTraits {
    init(arrayLiteral elements: FieldTraits...) {
        var rawValue: UInt16 = 0
        for index in elements.indices {
            rawValue |= elements[index].rawValue
        }
        self.init(rawValue: rawValue)
    }

    func contains(_ member: FieldTraits) -> Bool {
        rawValue & member.rawValue == member.rawValue
    }

    func isDisjoint(with other: FieldTraits) -> Bool {
        rawValue & other.rawValue == 0
    }
}

protocol GoValue: BinaryCodable, JSONWritable {
    static var zeroValue: Self { get }
    static var goType: GoType { get }
    /// The type for filters; nil if they can't select such fields.
    static var filterKind: FilterKind? { get }
    /// The hash of a nil pointer to the type.
    static var nilHash: StructureHash { get }

    /// True if `omitempty` omits the value. Go never omits a struct.
    var isOmitted: Bool { get }
    /// Nil for a nil pointer.
    var filterValue: FilterValue? { get }

    func structureHash(_ release: ConsulRelease) -> StructureHash

    /// Writes a field's value without copying it, which matters for large structs. Doesn't modify the value.
    mutating func writeInPlace(to json: inout JSONWriter)

    /// Recursively zeroes the fields that a release doesn't have. Returns true if any of them was set.
    @discardableResult
    mutating func stripFields(to release: ConsulRelease) -> Bool

    /// Reads a field. Returns nil if it is absent or null.
    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self?
}

protocol GoElement: GoValue {
    static var typeName: String { get }

    /// Decodes an element of the field with this name. The position is that of the whole field.
    static func decode(
        _ value: JSONValue,
        of name: String,
        at position: Int,
        in object: inout JSONObjectReader
    ) -> Self
}
