// SPDX-License-Identifier: MIT

/// The settings of a source: only the keys that were given, in their canonical spelling.
package struct ConfigurationTree: Sendable {
    package enum Value: Sendable {
        case bool(Bool)
        case int(Int)
        case float(Double)
        case string(String)
        case strings([String])
        case stringMap([String: String])
        case stringsMap([String: [String]])
        case table(ConfigurationTree)
        case record(ConfigurationTree)
        case records([ConfigurationTree])
        case recordMap([String: ConfigurationTree])
        case object([(name: String, value: JSONValue)])
        case objects([JSONValue])
        case value(JSONValue)
    }

    private var values: [String: Value] = [:]

    package subscript(key: String) -> Value? {
        get { values[key] }
        set { values[key] = newValue }
    }

    func has(_ key: String) -> Bool {
        values[key] != nil
    }

    mutating func merge(_ later: ConfigurationTree) {
        values.merge(later.values) { $0.merged(with: $1) }
    }
}

extension ConfigurationTree.Value {
    fileprivate func merged(with later: Self) -> Self {
        switch (self, later) {
        case (.strings(let a), .strings(let b)):
            return .strings(a + b)
        case (.stringMap(let a), .stringMap(let b)):
            return .stringMap(a.merging(b) { $1 })
        case (.stringsMap(let a), .stringsMap(let b)):
            return .stringsMap(a.merging(b) { $1 })
        case (.records(let a), .records(let b)):
            return .records(a + b)
        case (.recordMap(let a), .recordMap(let b)):
            return .recordMap(a.merging(b) { $1 })
        case (.objects(let a), .objects(let b)):
            return .objects(a + b)
        case (.object(let a), .object(let b)):
            return .object(a.filter { member in !b.contains { $0.name == member.name } } + b)
        case (.table(var a), .table(let b)):
            a.merge(b)
            return .table(a)
        default:
            return later
        }
    }

    fileprivate var json: JSONValue {
        switch self {
        case .bool(let value): .bool(value)
        case .int(let value): .number(String(value))
        case .float(let value): .number(GoFloat.format(value))
        case .string(let value): .string(value)
        case .strings(let value): .array(value.map { .string($0) })
        case .stringMap(let value): object(value) { .string($0) }
        case .stringsMap(let value): object(value) { .array($0.map { .string($0) }) }
        case .table(let value), .record(let value): value.json
        case .records(let value): .array(value.map(\.json))
        case .recordMap(let value): object(value) { $0.json }
        case .object(let value): .object(value)
        case .objects(let value): .array(value)
        case .value(let value): value
        }
    }

    private func object<Member>(_ members: [String: Member], _ json: (Member) -> JSONValue) -> JSONValue {
        .object(members.sorted { $0.key < $1.key }.map { (name: $0.key, value: json($0.value)) })
    }
}

// MARK: Reading

extension ConfigurationTree {
    /// Merges trees, of which the later ones override the earlier ones.
    init(merging trees: [ConfigurationTree]) {
        trees.forEach { merge($0) }
    }

    func bool(_ key: String) -> Bool? {
        if case .bool(let value)? = values[key] {
            value
        } else {
            nil
        }
    }

    func int(_ key: String) -> Int? {
        if case .int(let value)? = values[key] {
            value
        } else {
            nil
        }
    }

    func float(_ key: String) -> Double? {
        if case .float(let value)? = values[key] {
            value
        } else {
            nil
        }
    }

    func string(_ key: String) -> String? {
        if case .string(let value)? = values[key] {
            value
        } else {
            nil
        }
    }

    package func strings(_ key: String) -> [String]? {
        if case .strings(let value)? = values[key] {
            value
        } else {
            nil
        }
    }

    package func stringMap(_ key: String) -> [String: String]? {
        if case .stringMap(let value)? = values[key] {
            value
        } else {
            nil
        }
    }

    /// Returns the table or record at the key, or an empty tree if there is none.
    package func table(_ key: String) -> ConfigurationTree {
        record(key) ?? ConfigurationTree()
    }

    func record(_ key: String) -> ConfigurationTree? {
        switch values[key] {
        case .table(let value)?, .record(let value)?: value
        default: nil
        }
    }

    func records(_ key: String) -> [ConfigurationTree] {
        if case .records(let value)? = values[key] {
            value
        } else {
            []
        }
    }

    func recordMap(_ key: String) -> [(name: String, value: ConfigurationTree)] {
        guard case .recordMap(let value)? = values[key] else { return [] }
        return value.map { (name: $0.key, value: $0.value) }.sorted { $0.name < $1.name }
    }

    func object(_ key: String) -> [(name: String, value: JSONValue)]? {
        if case .object(let value)? = values[key] {
            value
        } else {
            nil
        }
    }

    func objects(_ key: String) -> [JSONValue] {
        if case .objects(let value)? = values[key] {
            value
        } else {
            []
        }
    }

    /// Sets the value at a path, unless it is already set.
    mutating func fill(_ path: [String], with value: Value) {
        if self.value(at: path) == nil {
            set(path, to: value)
        }
    }

    package mutating func set(_ path: [String], to value: Value) {
        guard let key = path.first else { return }
        guard path.count > 1 else {
            values[key] = value
            return
        }

        var inner = table(key)
        inner.set(Array(path.dropFirst()), to: value)
        values[key] = .table(inner)
    }

    /// Removes the value at a path such as `ports.http`. Returns false if there is none.
    @discardableResult
    mutating func remove(_ path: String) -> Bool {
        guard let dot = path.firstIndex(of: ".") else { return values.removeValue(forKey: path) != nil }

        let key = String(path[..<dot])
        guard var inner = record(key), inner.remove(String(path[dot...].dropFirst())) else { return false }
        values[key] = .table(inner)
        return true
    }

    var json: JSONValue {
        .object(values.sorted { $0.key < $1.key }.map { (name: $0.key, value: $0.value.json) })
    }
}

// MARK: Writing

extension LooseObjectReader {
    /// Converts a parsed file into settings. Rejects values of the wrong type with mapstructure's errors.
    mutating func tree(of stanza: Stanza) -> ConfigurationTree {
        var tree = ConfigurationTree()
        for field in stanza.fields where options.release.has(since: field.since) {
            tree[field.name] = value(of: field)
        }
        return tree
    }

    private mutating func value(of field: ConfigurationField) -> ConfigurationTree.Value? {
        switch field.kind {
        case .strings:
            return elements(field.name, field.aliases).map { .strings(texts($0)) }
        case .records(let stanza):
            return elements(field.name, field.aliases).map {
                .records($0.map { decode($0) { $0.tree(of: stanza) } })
            }
        case .objects:
            return elements(field.name, field.aliases).map { .objects($0.map { .object(object($0)) }) }
        case .stringMap:
            return map(of: field) { $0.text($1) }.map { .stringMap($0) }
        case .stringsMap:
            return map(of: field) { reader, located in reader.elements(located).map { reader.texts($0) } }.map {
                .stringsMap($0)
            }
        case .recordMap(let stanza):
            return map(of: field) { $0.decode($1) { $0.tree(of: stanza) } }.map { .recordMap($0) }
        default:
            return single(field.name, field.aliases).flatMap { value(at: $0, as: field.kind) }
        }
    }

    private mutating func value(
        at located: LocatedValue,
        as kind: ConfigurationField.Kind
    ) -> ConfigurationTree.Value? {
        switch kind {
        case .bool: bool(located).map { .bool($0) }
        case .int: integer(located, "int").map { .int(Int($0)) }
        case .uint: unsigned(located, Self.unsignedType(at: located.path)).map { .int(Int(clamping: $0)) }
        case .float: double(located, "float64").map { .float($0) }
        case .string: string(located, "string").map { .string($0) }
        case .table(let stanza): .table(decode(located) { $0.tree(of: stanza) })
        case .record(let stanza): .record(decode(located) { $0.tree(of: stanza) })
        case .object: .object(object(located))
        default: .value(located.value)
        }
    }

    private static func unsignedType(at path: String) -> String {
        if path.hasPrefix("limits.") {
            return "uint64"
        }
        return path.hasPrefix("dns_config.soa.") ? "uint32" : "uint"
    }

    private mutating func map<Member>(
        of field: ConfigurationField,
        _ decode: (inout Self, LocatedValue) -> Member?
    ) -> [String: Member]? {
        // HCL turns repeated blocks into a list. Consul rejects that, but `instances` is our own stanza.
        let canRepeat = field.name == "instances"
        guard let entries = entries(field.name, field.aliases, canRepeat: canRepeat) else { return nil }

        var result: [String: Member] = [:]
        for (name, located) in entries {
            result[name] = decode(&self, located)
        }

        return result
    }

    private mutating func text(_ located: LocatedValue) -> String {
        Self.unwrapped(located).flatMap { $0.value.isNull ? nil : string($0, "string") } ?? ""
    }

    private mutating func texts(_ places: [LocatedValue]) -> [String] {
        places.map { text($0) }
    }

    private mutating func object(_ located: LocatedValue) -> [(name: String, value: JSONValue)] {
        members(located).map { ($0.name, OpaqueConfig.unwrappingSingletons($0.value)) }
    }
}
