// SPDX-License-Identifier: MIT

/// A JSON document as a value. Objects keep the order of their members, and duplicates.
package enum JSONValue: Sendable {
    case null
    case bool(Bool)
    /// The number as written. Readers check its range.
    case number(String)
    case string(String)
    case array([JSONValue])
    case object([(name: String, value: JSONValue)])

    /// The value's compact JSON, as Go writes it: members are sorted by name.
    package var json: [UInt8] {
        var json = JSONWriter()
        json.value(self)
        return json.bytes
    }

    /// The value's indented JSON, with all members in their order.
    package var prettyJSON: String { pretty(indentation: "  ") }

    /// The value's compact JSON, with all members in their order.
    package var orderedJSON: String {
        var json = JSONWriter()
        json.document(self)
        return String(decoding: json.bytes, as: UTF8.self)
    }

    package func pretty(indentation: StaticString) -> String {
        var json = JSONWriter(pretty: true, indentation: indentation)
        json.document(self)
        return String(decoding: json.bytes, as: UTF8.self)
    }
}

extension JSONValue: Equatable {
    /// Compares documents exactly: members in order, and numbers as written.
    package static func == (a: JSONValue, b: JSONValue) -> Bool {
        switch (a, b) {
        case (.null, .null):
            true
        case (.bool(let a), .bool(let b)):
            a == b
        case (.number(let a), .number(let b)):
            a == b
        case (.string(let a), .string(let b)):
            a.utf8.elementsEqual(b.utf8)
        case (.array(let a), .array(let b)):
            a == b
        case (.object(let a), .object(let b)):
            a.count == b.count
                && zip(a, b).allSatisfy { $0.name.utf8.elementsEqual($1.name.utf8) && $0.value == $1.value }
        default:
            false
        }
    }

    /// Parses a whole document. Returns nil if it is invalid.
    package static func reading(_ bytes: [UInt8]) -> JSONValue? {
        try? JSONParser.parse(bytes, .whole, maxDepth: JSONParser.maxWrappedDepth)
    }

    /// Parses a document.
    ///
    /// - Parameter isStream: whether other data can follow.
    /// - Throws: Go's error for an invalid document.
    package init(parsing bytes: [UInt8], isStream: Bool = false) throws(FormatError) {
        self = try JSONParser.parse(bytes, isStream ? .stream : .whole)
    }

    /// The value of an object's first member with this name, or nil.
    package subscript(name: String) -> JSONValue? {
        guard case .object(let members) = self else { return nil }
        return members.first { $0.name == name }?.value
    }

    /// The members of an object; empty for other values.
    package var members: [(name: String, value: JSONValue)] {
        if case .object(let members) = self {
            members
        } else {
            []
        }
    }

    /// Returns a member as a string; empty if there is none.
    package func text(_ name: String) -> String {
        self[name]?.text ?? ""
    }

    /// Returns the elements of a member; empty if it is not a list.
    package func list(_ name: String) -> [JSONValue] {
        self[name]?.elements ?? []
    }

    /// The elements of a list; empty for other values.
    package var elements: [JSONValue] {
        if case .array(let elements) = self {
            elements
        } else {
            []
        }
    }

    /// A string, number or Boolean as a string; empty for other values.
    package var text: String {
        switch self {
        case .string(let text), .number(let text): text
        case .bool(let flag): flag ? "true" : "false"
        case .null, .array, .object: ""
        }
    }
}

/// The members of a JSON object as a literal: `["Version": 1, "Tags": tags]`. They keep their order.
typealias JSONMembers = KeyValuePairs<String, any JSONConvertible>

protocol JSONConvertible {
    var document: JSONValue { get }
}

extension JSONConvertible where Self: BinaryInteger {
    var document: JSONValue { .number(String(self)) }
}

extension Int: JSONConvertible, JSONWritable {}
extension Int64: JSONConvertible, JSONWritable {}
extension UInt: JSONConvertible, JSONWritable {}
extension UInt16: JSONConvertible, JSONWritable {}
extension UInt64: JSONConvertible, JSONWritable {}

extension Bool: JSONConvertible {
    var document: JSONValue { .bool(self) }
}

extension Double: JSONConvertible {
    var document: JSONValue { .number(GoFloat.json(self)) }
}

extension Duration: JSONConvertible {
    var document: JSONValue { .string(GoDuration.format(self)) }
}

extension Instant: JSONConvertible {
    var document: JSONValue { .string(Timestamp.rfc3339(nanoseconds: nanoseconds)) }
}

extension JSONValue: JSONConvertible {
    var document: JSONValue { self }
}

extension String: JSONConvertible {
    var document: JSONValue { .string(self) }
}

extension Optional: JSONConvertible where Wrapped: JSONConvertible {
    var document: JSONValue { self?.document ?? .null }
}

extension Array: JSONConvertible where Element: JSONConvertible {
    var document: JSONValue { .array(map { $0.document }) }
}

extension Dictionary: JSONConvertible where Key == String, Value: JSONConvertible {
    var document: JSONValue {
        .object(
            sorted { $0.key.precedesInBytes($1.key) }.map {
                (name: $0.key, value: $0.value.document)
            }
        )
    }
}

extension KeyValuePairs: JSONConvertible, JSONWritable where Key == String, Value == any JSONConvertible {
    var document: JSONValue { .object(map { (name: $0.key, value: $0.value.document) }) }
}

extension JSONWritable where Self: JSONConvertible {
    func write(to json: inout JSONWriter) {
        json.document(document)
    }
}

extension JSONValue {
    /// Returns one object with the members of several literals.
    static func object(merging parts: JSONMembers...) -> JSONValue {
        .object(parts.flatMap { $0.map { (name: $0.key, value: $0.value.document) } })
    }
}

extension ConsulRelease {
    /// Returns the members if the release has the change, and no members otherwise.
    func with(_ change: Change, _ members: JSONMembers) -> JSONMembers {
        has(change) ? members : [:]
    }
}

extension JSONWriter {
    mutating func members(_ members: JSONMembers) {
        members.write(to: &self)
    }

    /// Adds members to the object that is being written.
    mutating func append(_ members: JSONMembers) {
        for (name, value) in members {
            key(name)
            document(value.document)
        }
    }

    /// Writes an array of values of several types.
    mutating func list(_ values: any JSONConvertible...) {
        document(.array(values.map(\.document)))
    }
}

/// Opaque configuration that Consul passes through without interpreting it.
///
/// HCL turns a block into a list with one map. Consul therefore replaces every list of one element within these
/// settings by its element (lib/decode HookWeakDecodeFromSlice).
enum OpaqueConfig {
    static func unwrappingSingletons(_ value: JSONValue) -> JSONValue {
        guard case .array(let elements) = value, elements.count == 1 else { return value }
        return membersUnsliced(elements[0])
    }

    private static func membersUnsliced(_ value: JSONValue) -> JSONValue {
        switch value {
        case .array(let elements):
            return .array(elements.map(membersUnsliced))
        case .object(let members):
            return .object(
                members.map { name, value in
                    let isSingleton = value.elements.count == 1
                    return (name, membersUnsliced(isSingleton ? value.elements[0] : value))
                }
            )
        default:
            return value
        }
    }
}
