// SPDX-License-Identifier: MIT

/// Decodes an object like mapstructure, which Consul uses for configuration entries and configuration files. It is used
/// like `JSONObjectReader`, with one line per field, but is weakly typed: `"80"` is a number, and a single value is a
/// list of one. Errors are collected and reported together.
///
/// HCL decodes repeated blocks as lists, so a single-element list is unwrapped if the field is not a list. A field can
/// have aliases, which come from its `alias` tag.
struct LooseObjectReader {
    struct Options: Sendable {
        /// mapstructure's `WeaklyTypedInput`.
        var isWeak = true
        /// True if whole numbers are integers, as from HCL.
        var readsIntegers = false
        var release = ConsulRelease.defaultRelease
    }

    let members: [(name: String, value: JSONValue)]
    let options: Options
    /// The path of this object in errors, such as `Listeners[0].Services`; empty for the root.
    let path: String
    private var isKnown: [Bool]
    private(set) var errors: [String] = []
    /// The paths of the members that were never read, in document order.
    private(set) var unused: [String] = []

    init(members: [(name: String, value: JSONValue)], path: String, options: Options) {
        self.members = members
        self.path = path
        self.options = options
        isKnown = [Bool](repeating: false, count: members.count)
    }

    /// Decodes a document. Also returns the paths of unused members. Throws mapstructure's list of errors.
    static func read<Value>(
        _ document: JSONValue,
        options: Options = Options(),
        _ fields: (inout LooseObjectReader) -> Value
    ) throws(FormatError) -> (value: Value, unused: [String]) {
        var members: [(name: String, value: JSONValue)] = []
        switch document {
        case .object(let found):
            members = found
        case .null:
            break
        default:
            let kind = GoValueFormatter(readsIntegers: options.readsIntegers).kind(document)
            throw FormatError("'' expected a map, got '\(kind)'")
        }

        var reader = LooseObjectReader(members: members, path: "", options: options)
        let value = fields(&reader)
        reader.finish()
        guard reader.errors.isEmpty else { throw failure(reader.errors, options.release) }
        return (value, reader.unused)
    }

    /// Returns mapstructure's combined error for a list of errors.
    static func failure(_ errors: [String], _ release: ConsulRelease) -> FormatError {
        if release.has(.validationTexts) {
            return FormatError("decoding failed due to the following error(s):\n\n" + errors.joined(separator: "\n"))
        }
        let bullets = errors.map { "* \($0)" }.sorted { $0.precedesInBytes($1) }
        return FormatError("\(bullets.count) error(s) decoding:\n\n" + bullets.joined(separator: "\n"))
    }

    mutating func finish() {
        for index in members.indices where !isKnown[index] {
            unused.append(join(members[index].name))
        }
    }

    private func join(_ name: String) -> String {
        path.isEmpty ? name : "\(path).\(name)"
    }

    /// Returns the member for a field: by its exact name, in another case, or by an alias. Null counts as absent.
    mutating func take(_ name: String, _ aliases: [String]) -> JSONValue? {
        var found = position(of: name)
        for alias in aliases {
            guard let second = position(of: alias) else { continue }
            markKnown(second)
            found = found ?? second
        }

        guard let found else { return nil }

        markKnown(found)
        return members[found].value.isNull ? nil : members[found].value
    }

    private func position(of name: String) -> Int? {
        members.lastIndex { $0.name == name } ?? members.lastIndex { $0.name.equalsIgnoringASCIICase(name) }
    }

    /// Marks all members with the same name as known, because Go treats them as one key.
    private mutating func markKnown(_ position: Int) {
        for index in members.indices where members[index].name == members[position].name {
            isKnown[index] = true
        }
    }

    mutating func ignore(_ names: String...) {
        for name in names {
            _ = take(name, [])
        }
    }

    /// Records an error. Since 1.21.5, Consul's decoder prefixes each error with the path and omits the value;
    /// `newFormat` is the message for those releases.
    mutating func reject(_ input: LocatedValue, _ message: String, newFormat: String) {
        errors.append(options.release.has(.validationTexts) ? "'\(input.path)' \(newFormat)" : message)
    }

    struct LocatedValue: Equatable, Sendable {
        let value: JSONValue
        let path: String
    }

    /// Reads a field that is not a list. A single-element list is unwrapped.
    mutating func single(_ name: String, _ aliases: [String] = []) -> LocatedValue? {
        guard let value = take(name, aliases) else { return nil }
        return Self.unwrapped(LocatedValue(value: value, path: join(name)))
    }

    static func unwrapped(_ input: LocatedValue) -> LocatedValue? {
        guard case .array(let elements) = input.value, elements.count == 1 else { return input }
        return elements[0].isNull ? nil : LocatedValue(value: elements[0], path: input.path)
    }

    /// Reads a list. With weak typing, any other value is a list of one, and an empty map is an empty list.
    mutating func elements(_ name: String, _ aliases: [String] = []) -> [LocatedValue]? {
        take(name, aliases).flatMap { elements(LocatedValue(value: $0, path: join(name))) }
    }

    mutating func elements(_ input: LocatedValue) -> [LocatedValue]? {
        let value = input.value
        let path = input.path
        if case .array(let elements) = value {
            return elements.enumerated().map { LocatedValue(value: $1, path: "\(path)[\($0)]") }
        }

        guard options.isWeak else {
            let kind = GoValueFormatter(readsIntegers: options.readsIntegers).kind(value)
            let message = "source data must be an array or slice, got \(kind)"
            reject(input, "'\(path)': \(message)", newFormat: message)
            return nil
        }

        if case .object(let members) = value, members.isEmpty {
            return []
        }

        return [LocatedValue(value: value, path: "\(path)[0]")]
    }

    /// Reads a field that is a map. With weak typing, or if the field may be repeated, a list of maps is merged into
    /// one.
    mutating func entries(
        _ name: String,
        _ aliases: [String] = [],
        canRepeat: Bool = false
    ) -> [(name: String, located: LocatedValue)]? {
        guard let input = single(name, aliases) else { return nil }

        switch input.value {
        case .object(let members):
            return Self.entries(members, at: input.path)
        case .array(let elements) where options.isWeak || canRepeat:
            return elements.enumerated().flatMap { index, element -> [(name: String, located: LocatedValue)] in
                guard case .object(let members) = element else {
                    rejectKind(LocatedValue(value: element, path: "\(input.path)[\(index)]"))
                    return []
                }

                return Self.entries(members, at: "\(input.path)[\(index)]")
            }
        default:
            rejectKind(input)
            return nil
        }
    }

    private static func entries(
        _ members: [(name: String, value: JSONValue)],
        at path: String
    ) -> [(name: String, located: LocatedValue)] {
        members.map { ($0.name, LocatedValue(value: $0.value, path: path.extendingPath(with: "[\($0.name)]"))) }
    }

    mutating func rejectKind(_ input: LocatedValue) {
        let kind = GoValueFormatter(readsIntegers: options.readsIntegers).kind(input.value)
        reject(
            input,
            "'\(input.path)' expected a map, got '\(kind)'",
            newFormat: "expected a map or struct, got \(GoQuote.quote(kind))"
        )
    }

    /// Returns the members of an object. Other values are errors.
    mutating func members(_ input: LocatedValue) -> [(name: String, value: JSONValue)] {
        switch Self.unwrapped(input)?.value {
        case .object(let members): return members
        case nil, .null: break
        case .some(let other): rejectKind(LocatedValue(value: other, path: input.path))
        }
        return []
    }

    mutating func decode<Value>(_ input: LocatedValue, _ fields: (inout LooseObjectReader) -> Value) -> Value {
        var nested = LooseObjectReader(members: members(input), path: input.path, options: options)
        let value = fields(&nested)
        nested.finish()
        errors += nested.errors

        // mapstructure doesn't report the unused keys of an object that has errors.
        if nested.errors.isEmpty {
            unused += nested.unused
        }

        return value
    }
}

/// An absent or null field is nil, or the zero value of a type that is not optional.
extension LooseObjectReader {
    mutating func string(_ name: String, or aliases: String..., type: String = "string") -> String {
        single(name, aliases).flatMap { string($0, type) } ?? ""
    }

    mutating func bool(_ name: String) -> Bool {
        single(name).flatMap { bool($0) } ?? false
    }

    mutating func int(_ name: String, type: String = "int") -> Int {
        optionalInt(name, type: type) ?? 0
    }

    mutating func optionalInt(_ name: String, type: String = "int") -> Int? {
        single(name).flatMap { integer($0, type) }.map { Int($0) }
    }

    mutating func uint64(_ name: String) -> UInt64 {
        single(name).flatMap { unsigned($0, "uint64") } ?? 0
    }

    mutating func double(_ name: String, type: String = "float64") -> Double {
        single(name).flatMap { double($0, type) } ?? 0
    }

    /// Reads a `time.Duration`: a string, or a number of nanoseconds.
    mutating func duration(_ name: String, or aliases: String...) -> Duration? {
        single(name, aliases).flatMap { duration($0) }
    }

    mutating func strings(_ name: String) -> [String]? {
        elements(name)?.map { element in Self.unwrapped(element).flatMap { string($0, "string") } ?? "" }
    }

    mutating func stringMap(_ name: String) -> [String: String]? {
        entries(name)?.reduce(into: [:]) { result, entry in
            result[entry.name] = Self.unwrapped(entry.located).flatMap { string($0, "string") } ?? ""
        }
    }

    mutating func interface(_ name: String) -> JSONValue? {
        single(name)?.value
    }

    mutating func `struct`<Value>(
        _ name: String,
        or aliases: String...,
        fields: (inout LooseObjectReader) -> Value
    ) -> Value? {
        single(name, aliases).map { decode($0, fields) }
    }

    mutating func structs<Value>(_ name: String, fields: (inout LooseObjectReader) -> Value) -> [Value]? {
        elements(name)?.map { decode($0, fields) }
    }
}
