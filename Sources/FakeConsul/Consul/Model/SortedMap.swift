// SPDX-License-Identifier: MIT

/// A map with string keys, sorted by bytes like the maps in Go's JSON. Keys are equal only if their bytes are. Swift's
/// `==` would also match canonically equivalent Unicode strings, which are two keys in Consul.
package struct SortedMap<Value: Sendable>: Sendable {
    package private(set) var pairs: [(key: String, value: Value)] = []

    init() {}

    init(_ dictionary: [String: Value]) {
        guard !dictionary.isEmpty else { return }
        pairs = dictionary.map { (key: $0.key, value: $0.value) }.sorted { $0.key.precedesInBytes($1.key) }
    }

    /// If a key occurs several times, the last pair wins.
    init(_ elements: [(key: String, value: Value)]) {
        guard elements.count > 1 else {
            pairs = elements
            return
        }

        let sorted = elements.enumerated().sorted { a, b in
            if a.element.key.precedesInBytes(b.element.key) {
                return true
            }
            return a.offset < b.offset && !b.element.key.precedesInBytes(a.element.key)
        }

        pairs.reserveCapacity(sorted.count)
        for (_, pair) in sorted {
            if let last = pairs.last, last.key.hasSameBytes(as: pair.key) {
                pairs.removeLast()
            }
            pairs.append(pair)
        }
    }

    var isEmpty: Bool { pairs.isEmpty }
    var count: Int { pairs.count }
    var keys: [String] { pairs.map { $0.key } }

    package subscript(_ key: String) -> Value? {
        get {
            let position = position(of: key)
            return isKey(key, at: position) ? pairs[position].value : nil
        }
        set {
            let position = position(of: key)
            switch (isKey(key, at: position), newValue) {
            case (true, let value?): pairs[position].value = value
            case (true, nil): pairs.remove(at: position)
            case (false, let value?): pairs.insert((key, value), at: position)
            case (false, nil): break
            }
        }
    }

    private func isKey(_ key: String, at position: Int) -> Bool {
        position < pairs.count && pairs[position].key.hasSameBytes(as: key)
    }

    /// Returns the index of the key, or the index to insert it at.
    private func position(of key: String) -> Int {
        var low = 0
        var high = pairs.count
        while low < high {
            let middle = (low + high) / 2
            if pairs[middle].key.precedesInBytes(key) {
                low = middle + 1
            } else {
                high = middle
            }
        }

        return low
    }
}

/// `map[string]string`.
typealias StringMap = SortedMap<String>

extension SortedMap: ExpressibleByDictionaryLiteral {
    package init(dictionaryLiteral elements: (String, Value)...) {
        for (key, value) in elements {
            self[key] = value
        }
    }
}

extension SortedMap: Equatable where Value: Equatable {
    package static func == (a: Self, b: Self) -> Bool {
        guard a.count == b.count else { return false }
        return a.isEmpty || zip(a.pairs, b.pairs).allSatisfy { $0.key.hasSameBytes(as: $1.key) && $0.value == $1.value }
    }
}

extension SortedMap: JSONWritable where Value: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in
            for (key, value) in pairs {
                json.key(key)
                value.write(to: &json)
            }
        }
    }
}

extension SortedMap: JSONConvertible where Value: JSONConvertible {
    var document: JSONValue { .object(pairs.map { (name: $0.key, value: $0.value.document) }) }
}

extension StringMap {
    /// Returns whether the map contains every pair of the filter (`?node-meta`).
    func satisfies(_ filter: [(key: String, value: String)]) -> Bool {
        filter.allSatisfy {
            self[$0.key].map { [value = $0.value] in $0.hasSameBytes(as: value) } ?? false
        }
    }
}

extension JSONWriter {
    // MARK: Members that Consul omits if they are empty (`omitempty`)

    mutating func member(_ name: StaticString, unlessZero value: some BinaryInteger & JSONWritable) {
        if value != 0 {
            member(name, value)
        }
    }

    mutating func member(_ name: StaticString, ifTrue value: Bool) {
        if value {
            member(name, true)
        }
    }

    mutating func member(_ name: StaticString, unlessNil value: (some JSONWritable)?) {
        if let value {
            member(name, value)
        }
    }

    mutating func member(_ name: StaticString, unlessEmpty values: (some Collection & JSONWritable)?) {
        if let values, !values.isEmpty {
            member(name, values)
        }
    }

    mutating func member(_ name: StaticString, unlessEmpty map: SortedMap<some JSONWritable>?) {
        if let map, !map.isEmpty {
            member(name, map)
        }
    }

}

extension [String] {
    /// The strings without duplicates, sorted by bytes.
    var sortedWithoutDuplicates: [String] { SortedMap(map { (key: $0, value: true) }).keys }
}
