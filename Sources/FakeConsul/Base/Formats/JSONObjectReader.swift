// SPDX-License-Identifier: MIT

/// Decodes a JSON object like Go's `encoding/json` decodes it into a struct, with one line per field:
///
///     let request = try JSONObjectReader.read(body, .plain("structs.RegisterRequest")) { object in
///         var request = RegisterRequest()
///         request.node = object.string("Node")
///         request.meta = object.stringMap("NodeMeta") ?? [:]
///         request.service = object.struct("Service", .plain("structs.NodeService")) { NodeService(&$0) }
///         return request
///     }
///
/// Names are case-insensitive, the last duplicate wins, and null leaves the zero value. Reading a field never throws.
/// At the end, the reader throws the error that Go would report: the first in document order, regardless of the order
/// of the reads. A member that is never read is an unknown field.
struct JSONObjectReader {
    let members: [(name: String, value: JSONValue)]
    let shape: JSONStruct
    /// True if unknown fields are rejected, also in nested plain structs.
    let rejectsUnknown: Bool
    let release: ConsulRelease
    private var isKnown: [Bool]
    /// The fields of a `GoStruct` that keep their values.
    var skipped: [String] = []
    /// True while a `GoStruct` is read under its alias, which only sets fields that are still empty.
    var setsOnlyEmptyFields = false
    var errors = JSONErrorCollector()

    init(
        members: [(name: String, value: JSONValue)],
        shape: JSONStruct,
        rejectsUnknown: Bool,
        release: ConsulRelease
    ) {
        self.release = release
        self.members = members
        self.shape = shape
        self.rejectsUnknown = rejectsUnknown
        isKnown = [Bool](repeating: false, count: members.count)
    }

    // MARK: Documents

    /// Decodes a request's body like Consul's `decodeBody`: reads its first JSON value, and rejects unknown fields.
    static func read<Value>(
        _ body: [UInt8],
        _ shape: JSONStruct,
        release: ConsulRelease = .defaultRelease,
        _ fields: (inout JSONObjectReader) -> Value
    ) throws(JSONError) -> Value {
        try read(JSONParser.parse(body), shape, rejectsUnknown: true, release: release, fields)
    }

    /// Decodes a document. `shape.unknownFields` overrides `rejectsUnknown`, unless it is `.inherited`.
    static func read<Value>(
        _ document: JSONValue,
        _ shape: JSONStruct,
        rejectsUnknown: Bool,
        release: ConsulRelease = .defaultRelease,
        _ fields: (inout JSONObjectReader) -> Value
    ) throws(JSONError) -> Value {
        var errors = JSONErrorCollector()
        let value = decode(document, shape, rejectsUnknown, release, &errors, fields)
        if let error = errors.first?.error {
            throw JSONError(error.message)
        }
        return value
    }

    /// Decodes a list of objects. `type` is the Go type of the list. Null is an empty list.
    static func readList<Value>(
        _ document: JSONValue,
        type: String,
        of shape: JSONStruct,
        rejectsUnknown: Bool = true,
        release: ConsulRelease = .defaultRelease,
        _ fields: (inout JSONObjectReader) -> Value
    ) throws(JSONError) -> [Value] {
        var errors = JSONErrorCollector()
        var values: [Value] = []
        switch document {
        case .null:
            break
        case .array(let elements):
            values = elements.map { decode($0, shape, rejectsUnknown, release, &errors, fields) }
        default:
            errors.add(.mismatch(document, type), rank: .saved, position: 0)
        }

        if let error = errors.first?.error {
            throw JSONError(error.message)
        }

        return values
    }

    /// Decodes one value into a struct. Errors are added to `errors`, at position 0.
    static func decode<Value>(
        _ value: JSONValue,
        _ shape: JSONStruct,
        _ rejectsUnknown: Bool,
        _ release: ConsulRelease,
        _ errors: inout JSONErrorCollector,
        _ fields: (inout JSONObjectReader) -> Value
    ) -> Value {
        var members: [(name: String, value: JSONValue)] = []
        switch value {
        case .object(let found):
            members = found
        case .null:
            break
        default:
            let type = shape.decodedType(in: release)
            errors.add(
                .mismatch(value, type),
                rank: shape.hasUnmarshaler ? .final : .saved,
                position: 0
            )
        }

        let rejects =
            switch shape.unknownFields {
            case .rejected: true
            case .ignored: false
            case .inherited: rejectsUnknown
            }

        var reader = JSONObjectReader(
            members: members,
            shape: shape,
            rejectsUnknown: rejects,
            release: release
        )

        let result = fields(&reader)
        if let (error, rank) = reader.finish() {
            errors.add(error, rank: rank, position: 0)
        }

        return result
    }

    /// Returns the error for the whole struct, if there is one.
    private mutating func finish() -> (JSONDecodingError, JSONErrorCollector.Rank)? {
        if rejectsUnknown, let unknown = isKnown.firstIndex(of: false) {
            let text = "json: unknown field \(GoQuote.quote(members[unknown].name))"
            errors.add(.message(text), rank: .saved, position: unknown)
        }
        guard let first = errors.first else { return nil }
        return (first.error, shape.hasUnmarshaler ? .final : first.rank)
    }

    // MARK: Members

    func has(_ name: String) -> Bool {
        members.contains { $0.name.matchesGoField(name) }
    }

    func hasNull(_ name: String) -> Bool {
        members.contains { $0.name.matchesGoField(name) && $0.value.isNull }
    }

    /// Returns the positions of all members that Go would store into the field, in order. Marks them as known.
    mutating func take(_ name: String) -> [Int] {
        var found: [Int] = []
        for index in members.indices where !isKnown[index] && members[index].name.matchesGoField(name) {
            isKnown[index] = true
            found.append(index)
        }
        return found
    }

    /// Accepts members that Consul decodes but doesn't use, regardless of their values.
    mutating func ignore(_ names: String...) {
        for name in names {
            _ = take(name)
        }
    }

    /// Rejects the struct after all of it is decoded, like Consul's own checks in an `UnmarshalJSON`.
    mutating func reject(_ message: String) {
        errors.add(.message(message), rank: .late, position: 0)
    }

    mutating func reject(
        _ error: JSONDecodingError,
        field: String,
        at position: Int,
        rank: JSONErrorCollector.Rank = .saved
    ) {
        errors.add(error.within(shape, field, release), rank: rank, position: position)
    }
}

extension String {
    /// Returns true if Go's case-insensitive decoder matches this name to the field. Besides A to Z, Go folds the long
    /// s and the Kelvin sign to `s` and `k`.
    func matchesGoField(_ field: String) -> Bool {
        if utf8.count == field.utf8.count {
            return equalsIgnoringASCIICase(field)
        }

        guard utf8.count > field.utf8.count, utf8.contains(where: { $0 >= 0x80 }) else { return false }

        let folded = unicodeScalars.map { scalar -> Unicode.Scalar in
            switch scalar {
            case "\u{17f}": "s"
            case "\u{212a}": "k"
            default: scalar
            }
        }
        var text = String.UnicodeScalarView()
        text.append(contentsOf: folded)
        return String(text).equalsIgnoringASCIICase(field)
    }
}

extension JSONObjectReader {
    /// Reads a `[]string`. Returns nil if it is absent or null. If it is empty, the aliases are used, in order.
    mutating func strings(_ name: String, or aliases: String..., type: String = "[]string") -> [String]? {
        var result = [String].read(name, type: type, from: &self)
        for alias in aliases {
            let second = strings(alias, type: type)
            if result?.isEmpty ?? true {
                result = second ?? result
            }
        }

        return result
    }

    /// Reads a `map[string]string`. Returns nil if it is absent or null.
    mutating func stringMap(_ name: String, type: String = "map[string]string") -> [String: String]? {
        entries(name, type) { String.decode($1, of: name, at: $2, in: &$0) }
    }

    /// Reads a `map[string]interface{}`. Returns its members unchanged, or nil if it is absent or null.
    mutating func interfaceMap(_ name: String) -> [(name: String, value: JSONValue)]? {
        each(name, "map[string]interface {}") { _, value, earlier, _ in
            guard case .object(let found) = value else { return nil }
            return (earlier ?? []) + found
        }
    }

    // MARK: Structs

    /// Reads a struct, or a pointer to one. Returns nil if it is absent or null. Values of a repeated member are
    /// merged, because Go decodes each into the same struct.
    mutating func `struct`<Value>(
        _ name: String,
        _ shape: JSONStruct,
        _ fields: (inout JSONObjectReader) -> Value
    ) -> Value? {
        var merged: [(name: String, value: JSONValue)]?
        var last = 0
        for position in take(name) {
            switch members[position].value {
            case .null:
                merged = nil
            case .object(let found):
                if merged == nil {
                    merged = found
                } else {
                    merged?.append(contentsOf: found)
                }
                last = position
            case let other:
                _ = decode(other, shape, field: name, at: position, fields)
            }
        }

        return merged.map { decode(.object($0), shape, field: name, at: last, fields) }
    }

    /// Reads a list of structs. Returns nil if it is absent or null.
    mutating func structs<Value>(
        _ name: String,
        type: String,
        of shape: JSONStruct,
        _ fields: (inout JSONObjectReader) -> Value
    ) -> [Value]? {
        elements(name, type) { $0.decode($1, shape, field: name, at: $2, fields) }
    }

    mutating func decode<Value>(
        _ value: JSONValue,
        _ shape: JSONStruct,
        field: String,
        at position: Int,
        _ fields: (inout JSONObjectReader) -> Value
    ) -> Value {
        var nested = JSONErrorCollector()
        let result = Self.decode(value, shape, rejectsUnknown, release, &nested, fields)
        if let (error, rank, _) = nested.first {
            reject(
                shape.hasUnmarshaler ? error.withoutStruct : error,
                field: field,
                at: position,
                rank: rank
            )
        }

        return result
    }

    // MARK: Elements

    /// Reads a list. `read` receives each element and the position of the whole member.
    mutating func elements<Value>(
        _ name: String,
        _ type: String,
        _ read: (inout JSONObjectReader, JSONValue, _ position: Int) -> Value
    ) -> [Value]? {
        each(name, type) { object, value, _, position in
            guard case .array(let elements) = value else { return nil }
            return elements.map { read(&object, $0, position) }
        }
    }

    mutating func entries<Value>(
        _ name: String,
        _ type: String,
        _ read: (inout JSONObjectReader, JSONValue, _ position: Int) -> Value
    ) -> [String: Value]? {
        each(name, type) { object, value, earlier, position in
            guard case .object(let found) = value else { return nil }
            return found.reduce(into: earlier ?? [:]) { $0[$1.name] = read(&object, $1.value, position) }
        }
    }

    /// Reads all members that Go would store into the field. A null discards the earlier values.
    ///
    /// - Parameter read: returns nil for a value of the wrong type.
    mutating func each<Value>(
        _ name: String,
        _ type: String,
        _ read: (inout JSONObjectReader, JSONValue, _ earlier: Value?, _ position: Int) -> Value?
    ) -> Value? {
        var result: Value?
        for position in take(name) {
            let value = members[position].value
            if value.isNull {
                result = nil
            } else if let new = read(&self, value, result, position) {
                result = new
            } else {
                reject(.mismatch(value, type), field: name, at: position)
            }
        }

        return result
    }
}
