// SPDX-License-Identifier: MIT

/// A Go struct of Consul, with its fields listed once:
///
///     mutating func members(_ field: inout some FieldVisitor) {
///         field("ID", &id)
///         field("SocketPath", &socketPath, .omitEmpty)
///     }
///
/// Everything else follows from this list: reading and writing JSON, filters, the stored form, snapshots and hashes.
/// Fields are in the order of Consul's JSON. If the order or the types change, older data directories no longer load.
protocol GoStruct: GoElement, BinaryRecord, Filterable, Sendable {
    /// The struct's name and the errors of its decoder.
    static var shape: JSONStruct { get }

    /// The name of the same struct in Consul's client library. Hashes contain it.
    static var clientName: String { get }

    mutating func members(_ field: inout some FieldVisitor)

    /// Passes the fields to a visitor that doesn't change them.
    func visit(by visitor: inout some FieldVisitor)

    init(_ object: inout JSONObjectReader)
}

/// A struct that lists only stored properties. As a field, it is written in place, which saves a copy.
protocol PlainGoStruct: GoStruct {}

/// Something that goes through the fields of a struct, such as a writer.
protocol FieldVisitor {
    /// - Parameter type: the field's type in Go, if the Swift type doesn't show it (`types.CheckID`).
    mutating func visit(
        _ name: StaticString,
        _ value: inout some GoValue,
        _ traits: FieldTraits,
        type: StaticString?
    )

    /// Fields that came with a later release stand behind `if field.has(.namedPorts)`, each behind its own. What is
    /// stored has all of them.
    mutating func has(_ change: Change) -> Bool
}

extension FieldVisitor {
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

/// The properties of a field that its type doesn't show.
struct FieldTraits: OptionSet {
    let rawValue: UInt16

    /// JSON leaves out the zero value (`json:",omitempty"`).
    static let omitEmpty = FieldTraits(rawValue: 1)
    /// Filters can't select the field (`bexpr:"-"`).
    static let unfiltered = FieldTraits(rawValue: 2)
    /// JSON doesn't contain the field, but snapshots do (`json:"-"`).
    static let notInJSON = FieldTraits(rawValue: 4)
    /// The field follows from the place of the record. It is not read from JSON.
    static let derived = FieldTraits(rawValue: 8)
    static let onlyStored = FieldTraits(rawValue: 16)
    /// JSON has the duration as a number of nanoseconds.
    static let nanoseconds = FieldTraits(rawValue: 32)
    /// Clients may also use the name in snake case.
    static let snakeCase = FieldTraits(rawValue: 64)
    /// Most responses show a nil list as an empty one.
    static let neverNull = FieldTraits(rawValue: 128)
}

protocol GoValue: BinaryCodable, JSONWritable {
    static var zeroValue: Self { get }
    static var goType: GoType { get }
    /// The type for filters; nil if they can't select such fields.
    static var filterKind: FilterKind? { get }
    /// The hash of a nil pointer to the type.
    static var nilHash: StructureHash { get }

    /// True if `omitempty` leaves out the value. Go never leaves out a struct.
    var isOmitted: Bool { get }
    /// Nil for a nil pointer.
    var filterValue: FilterValue? { get }

    func structureHash(_ release: ConsulRelease) -> StructureHash

    /// Writes the value of a field, without a copy if it is a large struct. Doesn't change it.
    mutating func writeInPlace(to json: inout JSONWriter)

    /// Sets the fields that a release doesn't know to zero, however deep they are. Returns true if any had a value.
    @discardableResult
    mutating func cut(to release: ConsulRelease) -> Bool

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
