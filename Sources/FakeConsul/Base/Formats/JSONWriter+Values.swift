// SPDX-License-Identifier: MIT

extension JSONWriter {
    /// Writes a document like Go writes an `interface{}`: members are sorted by the bytes of their names, the last of
    /// several with the same name wins, and numbers are `float64`.
    mutating func value(_ value: JSONValue) {
        switch value {
        case .null:
            null()
        case .bool(let value):
            bool(value)
        case .number(let text):
            number(text)
        case .string(let text):
            string(text)
        case .array(let elements):
            array { json in
                for element in elements {
                    json.value(element)
                }
            }
        case .object(let members):
            members.isEmpty ? object { _ in } : sortedObject(members)
        }
    }

    /// Writes a document unchanged: members in their order, and numbers as written.
    mutating func document(_ value: JSONValue) {
        switch value {
        case .number(let text):
            beginValue()
            bytes.append(contentsOf: text.utf8)
        case .array(let elements):
            array { json in
                for element in elements {
                    json.document(element)
                }
            }
        case .object(let members):
            object { json in
                for (name, value) in members {
                    json.key(name)
                    json.document(value)
                }
            }
        case .null, .bool, .string:
            self.value(value)
        }
    }

    private mutating func number(_ text: String) {
        // Most numbers are small integers, which Go writes unchanged.
        if text.utf8.count < 16, let integer = Int64(text), integer != 0 {
            return int(integer)
        }
        double(Double(text) ?? .infinity)
    }

    private mutating func sortedObject(_ members: [(name: String, value: JSONValue)]) {
        let sorted = members.enumerated().sorted { a, b in
            if a.element.name.precedesInBytes(b.element.name) {
                return true
            }
            return !b.element.name.precedesInBytes(a.element.name) && a.offset < b.offset
        }

        object { json in
            for (index, (_, member)) in sorted.enumerated() {
                if index + 1 < sorted.count,
                    !member.name.precedesInBytes(sorted[index + 1].element.name)
                {
                    continue
                }

                json.key(member.name)
                json.value(member.value)
            }
        }
    }
}

extension String: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.string(self)
    }
}

extension Bool: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.bool(self)
    }
}

extension Double: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.double(self)
    }
}

extension Duration: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.string(GoDuration.format(self))
    }
}

extension JSONValue: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.value(self)
    }
}

extension JSONWritable where Self: BinaryInteger & JSONConvertible {
    func write(to json: inout JSONWriter) {
        json.int(self)
    }
}

extension Optional: JSONWritable where Wrapped: JSONWritable {
    func write(to json: inout JSONWriter) {
        if let self {
            self.write(to: &json)
        } else {
            json.null()
        }
    }
}

extension Array: JSONWritable where Element: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.array { json in
            for element in self {
                element.write(to: &json)
            }
        }
    }
}

extension JSONWriter {
    mutating func member(_ name: StaticString, _ value: some JSONWritable) {
        key(name)
        value.write(to: &self)
    }

    mutating func base64(_ name: StaticString, _ value: [UInt8]?) {
        key(name)
        base64(value)
    }

    mutating func object(_ name: StaticString, _ body: (inout JSONWriter) throws -> Void) rethrows {
        key(name)
        try object(body)
    }

    mutating func array(_ name: StaticString, _ body: (inout JSONWriter) throws -> Void) rethrows {
        key(name)
        try array(body)
    }
}
