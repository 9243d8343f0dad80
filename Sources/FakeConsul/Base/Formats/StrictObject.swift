// SPDX-License-Identifier: MIT

/// Reads a JSON object in one of our own formats, with one line per field.
///
/// Names match exactly. Unknown fields and duplicates are rejected, and every error names its field.
///
///     var object = try StrictObject(body)
///     let count = try object.integer("count", in: 1...1_000_000)
///     try object.finish()
package struct StrictObject {
    /// The object's path in its document; empty for the root.
    let path: String
    private var members: [(name: String, value: JSONValue)]
    /// The names of the fields that were read, or could have been.
    private var known: [String] = []
    private var renamed: [String: String] = [:]

    /// The default limit for a string, in bytes.
    static let maxStringLength = 8192
    package static let maxFieldCount: Int = 256

    init(_ body: [UInt8]) throws(FakeConsulError) {
        let value: JSONValue
        do throws(JSONError) {
            value = try JSONParser.parse(body, .whole)
        } catch {
            throw FakeConsulError("invalid JSON: " + error.message)
        }

        try self.init(value, at: "")
    }

    init(_ value: JSONValue, at path: String) throws(FakeConsulError) {
        let errorPath = path.isEmpty ? "body" : path
        guard case .object(let members) = value else {
            throw FakeConsulError("must be an object, not \(value.errorSummary)", field: errorPath)
        }

        self.path = path
        self.members = members
        guard members.count <= Self.maxFieldCount else {
            throw FakeConsulError("must have at most \(Self.maxFieldCount) fields", field: errorPath)
        }

        for (position, member) in members.enumerated() where index(of: member.name) != position {
            throw FakeConsulError("is specified more than once", field: field(member.name))
        }
    }

    private func index(of name: String) -> Int? {
        members.firstIndex { $0.name.hasSameBytes(as: name) }
    }

    var remainingNames: [String] { members.map(\.name) }

    func field(_ name: String) -> String {
        let name = renamed[name] ?? name
        let shown = name.utf8.count > 64 ? String(name.prefix(64)) + "..." : name
        return path.isEmpty ? shown : path + "." + shown
    }

    /// Returns true if the field is present, not yet read, and not null.
    func has(_ name: String) -> Bool {
        members.contains { $0.name.utf8.elementsEqual(name.utf8) && !$0.value.isNull }
    }

    func fieldPath(of name: String) -> String {
        name.isEmpty ? path : field(name)
    }

    func error(_ name: String, _ reason: String) -> FakeConsulError {
        FakeConsulError(reason, field: field(name))
    }

    /// Returns the error for a value of the wrong type or out of range: `count: must be a whole number, not "x"`.
    func mismatch(_ name: String, _ expected: String, _ value: JSONValue) -> FakeConsulError {
        error(name, "must be \(expected), not \(value.errorSummary)")
    }

    func required<Value>(_ name: String, _ value: Value?) throws(FakeConsulError) -> Value {
        if let value {
            return value
        }
        // Reporting a misspelled name is more helpful than reporting the missing one.
        let typo = members.first { SpellingSuggestion.hint(for: $0.name, among: [name]) != nil }
        throw typo.map { unknown($0.name, among: [name]) } ?? error(name, "is required")
    }

    func finish() throws(FakeConsulError) {
        if let first = members.first {
            throw unknown(first.name, among: known)
        }
    }

    func unknown(_ name: String, among names: [String]) -> FakeConsulError {
        let names = names.indices.filter { !names[..<$0].contains(names[$0]) }.map { names[$0] }
        let all = names.isEmpty ? "" : "; valid fields are " + names.joined(separator: ", ")
        return error(name, "unknown field" + (SpellingSuggestion.hint(for: name, among: names) ?? all))
    }

    /// Renames a field to the name that its reader expects. Errors still use the original name.
    mutating func rename(_ name: String, to newName: String) {
        guard name != newName, let index = members.firstIndex(where: { $0.name == name }) else { return }
        members[index].name = newName
        renamed[newName] = name
    }

    /// Registers valid field names, which the error for an unknown field lists.
    mutating func registerKnown(_ names: [String]) {
        known += names.map { renamed[$0] ?? $0 }
    }

    func peek(_ name: String) -> JSONValue? {
        members.first { $0.name.utf8.elementsEqual(name.utf8) }?.value
    }

    /// Removes the field and returns its value; nil if it is absent or null.
    mutating func take(_ name: String) -> JSONValue? {
        known.append(renamed[name] ?? name)
        guard let index = index(of: name) else { return nil }
        let value = members.remove(at: index).value
        return value.isNull ? nil : value
    }

    mutating func text(_ name: String, upTo limit: Int = maxStringLength) throws(FakeConsulError) -> String? {
        guard let value = take(name) else { return nil }
        guard case .string(let text) = value else { throw mismatch(name, "a string", value) }
        guard text.utf8.count <= limit else { throw error(name, "must be at most \(limit) bytes long") }
        return text
    }

    mutating func bool(_ name: String) throws(FakeConsulError) -> Bool? {
        guard let value = take(name) else { return nil }
        guard case .bool(let flag) = value else { throw mismatch(name, "true or false", value) }
        return flag
    }

    mutating func integer(_ name: String, in range: ClosedRange<Int>) throws(FakeConsulError) -> Int? {
        guard let value = take(name) else { return nil }
        guard case .number(let text) = value, let number = Int(text), range.contains(number) else {
            throw mismatch(name, "an integer from \(range.lowerBound) to \(range.upperBound)", value)
        }
        return number
    }

    mutating func number(_ name: String) throws(FakeConsulError) -> Double? {
        guard let value = take(name) else { return nil }
        guard case .number(let text) = value, let number = Double(text), number.isFinite else {
            throw mismatch(name, "a number", value)
        }
        return number
    }

    mutating func ratio(_ name: String) throws(FakeConsulError) -> Ratio? {
        guard let value = take(name) else { return nil }

        switch value {
        case .string(let text), .number(let text):
            if let ratio = Ratio(text) {
                return ratio
            }
        default:
            break
        }

        throw mismatch(name, Ratio.formatDescription, value)
    }

    /// Reads an enum case by its raw value.
    mutating func choice<Value: RawRepresentable<String> & CaseIterable>(
        _ name: String
    ) throws(FakeConsulError) -> Value? {
        guard let text = try text(name) else { return nil }

        if let value = Value(rawValue: text) {
            return value
        }

        throw mismatch(
            name,
            "one of " + Value.allCases.map(\.rawValue).joined(separator: ", "),
            .string(text)
        )
    }

    /// Reads a duration in Go's format: `1.5s`.
    mutating func duration(
        _ name: String,
        in range: ClosedRange<Duration> = .zero ... .seconds(315_360_000)
    ) throws(FakeConsulError) -> Duration? {
        guard let value = take(name) else { return nil }
        guard case .string(let text) = value,
            text.utf8.count <= 64,
            let duration = try? GoDuration.parse(text)
        else {
            throw mismatch(name, "a duration such as \"30s\"", value)
        }
        guard range.contains(duration) else {
            let bounds = "\(GoDuration.format(range.lowerBound)) to \(GoDuration.format(range.upperBound))"
            throw error(name, "must be from \(bounds), not \(GoDuration.format(duration))")
        }

        return duration
    }

    /// Reads an RFC 3339 time. Returns nanoseconds since the Unix epoch.
    mutating func time(_ name: String) throws(FakeConsulError) -> Int64? {
        guard let value = take(name) else { return nil }
        guard case .string(let text) = value,
            text.utf8.count <= 64,
            let time = try? Timestamp.parseRFC3339(text)
        else {
            throw mismatch(name, "a time such as \"2025-11-24T16:00:00Z\"", value)
        }

        return time
    }

    mutating func object(_ name: String) throws(FakeConsulError) -> StrictObject? {
        guard let value = take(name) else { return nil }
        return try StrictObject(value, at: field(name))
    }

    /// Reads a list. Returns each element with its path in the document.
    mutating func list(
        _ name: String,
        upTo limit: Int
    ) throws(FakeConsulError) -> [(path: String, value: JSONValue)]? {
        guard let value = take(name) else { return nil }
        guard case .array(let elements) = value else { throw mismatch(name, "a list", value) }
        guard elements.count <= limit else { throw error(name, "must have at most \(limit) elements") }
        return elements.enumerated().map { ("\(field(name))[\($0.offset)]", $0.element) }
    }

    mutating func texts(_ name: String, upTo limit: Int) throws(FakeConsulError) -> [String]? {
        guard let elements = try list(name, upTo: limit) else { return nil }

        var texts: [String] = []
        for (path, value) in elements {
            guard case .string(let text) = value else {
                throw FakeConsulError("must be a string, not \(value.errorSummary)", field: path)
            }
            guard text.utf8.count <= Self.maxStringLength else {
                throw FakeConsulError("must be at most \(Self.maxStringLength) bytes long", field: path)
            }

            texts.append(text)
        }

        return texts
    }
}

extension JSONValue {
    /// The value as shown in an error message: the value itself if it is short, otherwise its type.
    var errorSummary: String {
        switch self {
        case .null:
            "null"
        case .bool(let flag):
            flag ? "true" : "false"
        case .number(let text):
            text.utf8.count <= 32 ? text : "a number"
        case .string(let text):
            text.utf8.count <= 64 ? GoQuote.quote(text) : "a string of \(text.utf8.count) bytes"
        case .array:
            "a list"
        case .object:
            "an object"
        }
    }
}
