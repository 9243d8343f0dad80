// SPDX-License-Identifier: MIT

/// HCL in Consul's configuration files.
package enum HCL {
    /// Decodes a document like Consul's loader, which calls `hcl.Decode` with a `map[string]interface{}`. Every block
    /// becomes a list of objects, one for each occurrence. Its labels become keys of nested objects. A reader that
    /// expects a single object unwraps the list.
    package static func decode(_ text: String) throws(FormatError) -> JSONValue {
        let items = try HCLParser.parse(Array(text.utf8))
        var decoder = HCLDecoder(budget: 1024 + text.utf8.count)
        return try decoder.map("root", .items(items)).json
    }
}

/// Converts items to values like hashicorp/hcl: the current value of a key decides how later values for it are read.
struct HCLDecoder {
    /// The number of values that may still be created. Keys that differ only in case could multiply them.
    private var budget: Int

    init(budget: Int) {
        self.budget = budget
    }

    private mutating func consumeBudget() throws(FormatError) {
        budget -= 1
        if budget < 0 {
            throw FormatError("root: too many values; the limit is one value for each byte of the file")
        }
    }

    /// Decodes a value for a key. `old` is the key's current value. If that is a list, the result is added to it.
    private mutating func value(
        _ name: String,
        _ source: HCLNode,
        over old: HCLValue?,
        inList: Bool
    ) throws(FormatError) -> HCLValue {
        try consumeBudget()
        switch old {
        case .bool: return try source.bool(name)
        case .int: return try source.int(name)
        case .float: return try source.float(name)
        case .string: return .string(try source.string(name))
        case .list: return .list(try elements(name, source))
        case .maps: return .maps(try maps(name, source))
        case .map, nil: return try newValue(name, source, inList: inList)
        }
    }

    private mutating func newValue(
        _ name: String,
        _ source: HCLNode,
        inList: Bool
    ) throws(FormatError) -> HCLValue {
        switch source {
        case .item:
            throw FormatError("\(name): cannot decode into interface: \(source.typeName)")
        case .items, .object:
            return inList ? .map(try map(name, source)) : .maps(try maps(name, source))
        case .list:
            return .list(try elements(name, source))
        case .literal(let token):
            switch token.kind {
            case .bool: return try source.bool(name)
            case .float: return try source.float(name)
            case .number: return try source.int(name)
            default: return .string(try source.string(name))
            }
        }
    }

    private mutating func elements(_ name: String, _ source: HCLNode) throws(FormatError) -> [HCLValue] {
        var elements: [HCLValue] = []
        for (index, part) in try source.parts().enumerated() {
            elements.append(try value(name.extendingPath(with: "[\(index)]"), part, over: nil, inList: true))
        }
        return elements
    }

    private mutating func maps(_ name: String, _ source: HCLNode) throws(FormatError) -> [HCLValue] {
        var maps: [HCLValue] = []
        for (index, part) in try source.parts().enumerated() {
            try consumeBudget()
            maps.append(.map(try map(name.extendingPath(with: "[\(index)]"), part)))
        }
        return maps
    }

    mutating func map(_ name: String, _ source: HCLNode) throws(FormatError) -> HCLMap {
        let items = try source.members(name)
        var map = HCLMap()
        var done: Set<[UInt8]> = []
        let blocks = Self.blocks(in: items)

        for item in items {
            guard let key = item.keys.first else {
                throw source.decodingError("\(name): map must have string keys")
            }

            let bytes = Array(key.name.utf8)
            guard !done.contains(bytes) else { continue }

            var part = item.value
            if item.keys.count > 1 {
                part = .items((blocks[key.folded] ?? []).map { items[$0].droppingFirstKey })
                done.insert(bytes)
            }

            let path = name.extendingPath(withKey: key.name)
            map.set(try value(path, part, over: map[bytes], inList: false), for: bytes)
        }

        return map
    }

    /// Returns the indices of the items by their first keys, so that lookups are fast. Empty if no block has labels.
    private static func blocks(in items: [HCLItem]) -> [[UInt8]: [Int]] {
        guard items.contains(where: { $0.keys.count > 1 }) else { return [:] }

        var indexByKey: [[UInt8]: [Int]] = [:]
        for (index, item) in items.enumerated() {
            if let key = item.keys.first {
                indexByKey[key.folded, default: []].append(index)
            }
        }

        return indexByKey
    }
}

extension HCLItem {
    var droppingFirstKey: HCLItem { HCLItem(keys: Array(keys.dropFirst()), value: value) }
}

extension HCLNode {
    func decodingError(_ reason: String) -> FormatError {
        FormatError(at: position, reason)
    }

    func members(_ name: String) throws(FormatError) -> [HCLItem] {
        switch self {
        case .items(let items), .object(let items, _): return items
        case .item(let item): return [item]
        default: throw decodingError("\(name): not an object type for map (\(typeName))")
        }
    }

    /// Returns the elements of a list. An object is a list of one.
    func parts() throws(FormatError) -> [HCLNode] {
        switch self {
        case .items(let items): return items.map { .item($0) }
        case .object: return [self]
        case .list(let elements, _): return elements
        case .literal, .item: throw decodingError("unknown slice type: \(typeName)")
        }
    }

    private func literal(
        _ name: String,
        _ kinds: HCLToken.Kind...,
        wanted: String = "type"
    ) throws(FormatError) -> HCLToken {
        guard case .literal(let token) = self, kinds.contains(token.kind) else {
            throw decodingError("\(name): unknown \(wanted) \(typeName)")
        }
        return token
    }

    func bool(_ name: String) throws(FormatError) -> HCLValue {
        .bool(try literal(name, .bool).spelling == "true")
    }

    func float(_ name: String) throws(FormatError) -> HCLValue {
        .float(try GoNumber.float(try literal(name, .float, .number).spelling))
    }

    func int(_ name: String) throws(FormatError) -> HCLValue {
        .int(try GoNumber.int(try literal(name, .number, .string).value()))
    }

    func string(_ name: String) throws(FormatError) -> String {
        try literal(name, .number, .string, .heredoc, wanted: "type for string").value()
    }
}

/// A decoded value. The decoder needs to distinguish these kinds of numbers and lists.
indirect enum HCLValue: Sendable {
    case bool(Bool)
    case int(Int64)
    case float(Double)
    case string(String)
    case list([HCLValue])
    /// A block, with a map for each occurrence.
    case maps([HCLValue])
    case map(HCLMap)
}

/// Values by key, in the order in which the keys first occur.
struct HCLMap: Sendable {
    private struct Entry {
        let key: [UInt8]
        var value: HCLValue
        /// Elements that later values append to a list. They are stored separately, so that appending doesn't copy the
        /// list.
        var added: [HCLValue] = []
    }

    private var entries: [Entry] = []
    private var indexByKey: [[UInt8]: Int] = [:]

    /// The value of a key, without what was added to it later.
    subscript(key: [UInt8]) -> HCLValue? { indexByKey[key].map { entries[$0].value } }

    /// Sets the value of a key. If the key has a list, the elements are added to it.
    mutating func set(_ value: HCLValue, for key: [UInt8]) {
        guard let index = indexByKey[key] else {
            indexByKey[key] = entries.count
            entries.append(Entry(key: key, value: value))
            return
        }

        switch (entries[index].value, value) {
        case (.list, .list(let elements)), (.maps, .maps(let elements)): entries[index].added += elements
        default: entries[index].value = value
        }
    }

    var json: JSONValue {
        .object(
            entries.map { entry in
                let value = entry.value.json
                let whole = entry.added.isEmpty ? value : .array(value.elements + entry.added.map(\.json))
                return (name: GoText.string(entry.key), value: whole)
            }
        )
    }
}

extension HCLValue {
    /// Integers have no decimal point. Other numbers have one, or an exponent.
    var json: JSONValue {
        switch self {
        case .bool(let value): return .bool(value)
        case .int(let value): return .number(String(value))
        case .float(let value): return .number(value.description)
        case .string(let value): return .string(value)
        case .list(let elements), .maps(let elements): return .array(elements.map(\.json))
        case .map(let map): return map.json
        }
    }
}
