// SPDX-License-Identifier: MIT

/// The fields of a record that a filter can select. go-bexpr finds them in Consul's types by reflection: all exported
/// fields without the tag `bexpr:"-"`, under their Go names.
struct FilterSchema: Sendable {
    let member: @Sendable (String) -> FilterKind?

    init(_ member: @escaping @Sendable (String) -> FilterKind?) {
        self.member = member
    }

    init(_ fields: (String, FilterKind)...) {
        self.init(fields.map { (name: $0.0, kind: $0.1) })
    }

    init(_ fields: [(name: String, kind: FilterKind)]) {
        member = { name in fields.first { $0.name.hasSameBytes(as: name) }?.kind }
    }
}

indirect enum FilterKind: Sendable {
    case string, bool
    case int(bits: Int)
    case uint(bits: Int)
    case float(bits: Int)
    case record(FilterSchema)
    case list(FilterKind)
    case map(FilterKind)
    /// A map whose values cannot be selected (`map[string]interface{}`).
    case opaqueMap

    static let int = FilterKind.int(bits: 64)
    static let uint = FilterKind.uint(bits: 64)
    static let strings = FilterKind.list(.string)
    static let stringMap = FilterKind.map(.string)

    var isPrimitive: Bool {
        switch self {
        case .string, .bool, .int, .uint, .float: return true
        case .record, .list, .map, .opaqueMap: return false
        }
    }

    func supports(_ comparison: FilterComparison) -> Bool {
        switch self {
        case .string:
            return [.equal, .contains, .matches].contains(comparison)
        case .bool, .int, .uint, .float:
            return comparison == .equal
        case .list(let element):
            return comparison == .isEmpty || (comparison == .contains && element.isPrimitive)
        case .map, .opaqueMap:
            return comparison == .isEmpty || comparison == .contains
        case .record:
            return false
        }
    }

    /// Returns the type of the selector's next component, or nil if there is none. A list forwards the name to its
    /// elements, so nested lists are treated as flat.
    func member(_ name: String) -> FilterKind? {
        switch self {
        case .record(let schema): return schema.member(name)
        case .map(let value): return value
        case .list(let element): return element.member(name)
        case .string, .bool, .int, .uint, .float, .opaqueMap: return nil
        }
    }

    /// Converts the value in an expression to the type that it is compared with (go-bexpr's coercions).
    func operand(_ raw: String) throws(FormatError) -> FilterOperand {
        switch self {
        case .list(let element) where element.isPrimitive: return try element.operand(raw)
        case .bool: return .bool(try GoNumber.bool(raw))
        case .int(let bits): return .int(try GoNumber.int(raw, bits: bits))
        case .uint(let bits): return .uint(try GoNumber.uint(raw, bits: bits))
        case .float(let bits): return .float(try GoNumber.float(raw, bits: bits))
        case .string, .map, .opaqueMap, .record, .list: return .string(raw)
        }
    }
}

/// A record that `?filter=` can select from. Fields are read on demand, so a filter only reads what it selects.
protocol Filterable {
    static var filterSchema: FilterSchema { get }

    /// Returns the value of a field, or nil if the record has none (Go's nil pointer).
    func filterValue(_ field: String) -> FilterValue?
}

enum FilterValue {
    case string(String)
    case bool(Bool)
    case int(Int64)
    case uint(UInt64)
    case float(Double)
    case list([FilterValue])
    /// A map with string keys: the number of its entries, and a function that looks up a value.
    case lookup(count: Int, value: (String) -> FilterValue?)
    case record(any Filterable)

    static func int(_ value: Int) -> FilterValue {
        .int(Int64(value))
    }
}
