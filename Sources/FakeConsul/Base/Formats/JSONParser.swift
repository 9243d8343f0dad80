// SPDX-License-Identifier: MIT

/// Parses JSON like Go's `encoding/json`, with the same error messages.
///
/// Parsing takes linear time and doesn't recurse, so a malicious document can't exhaust the CPU or the stack.
struct JSONParser {
    /// The input that is allowed after the first value.
    enum Framing {
        /// Any input, as with `json.Decoder`. Consul reads request bodies like this.
        case stream
        /// Only whitespace, as with `json.Unmarshal`.
        case whole
    }

    /// Go's limit on nesting.
    private static let maxDepthOfGo: Int = 10_000
    /// Our limit for files and requests. Writing, comparing and deallocating a value recurse to its depth.
    static let maxDepth: Int = 500
    /// The limit for documents that we may have written ourselves, which wrap accepted values in further levels.
    static let maxWrappedDepth: Int = maxDepth + 100

    /// Parses a document. Throws Go's errors: `EOF` for an empty stream, `unexpected EOF` for a truncated one. A
    /// document that only Go would accept, because it is deeper than `maxDepth`, gets an error that names the limit.
    static func parse(
        _ bytes: [UInt8],
        _ framing: Framing = .stream,
        maxDepth: Int = maxDepth
    ) throws(JSONError) -> JSONValue {
        try bytes.withUnsafeBufferPointer { (input) throws(JSONError) -> JSONValue in
            var parser = JSONParser(input: input, framing: framing, depthLimit: maxDepth)
            return try parser.document()
        }
    }

    let input: UnsafeBufferPointer<UInt8>
    let framing: Framing
    let depthLimit: Int
    var position = 0
    /// True once the document has exceeded `depthLimit`. The rest is still checked, because Go's errors come first.
    private var isTooDeep: Bool = false
    /// The finished values in all open containers, innermost last.
    private var values: [JSONValue] = []
    private var names: [String] = []
    private var open: [Container] = []

    private struct Container {
        let isObject: Bool
        /// The number of values, and of names, that belong to the enclosing containers.
        let firstValue: Int
        let firstName: Int
    }

    private enum Expectation {
        case value, valueOrEnd, key, keyOrEnd, colon, separatorOrEnd, nothing
    }

    private mutating func document() throws(JSONError) -> JSONValue {
        var expected = Expectation.value
        while expected != .nothing {
            skipSpace()
            guard position < input.count else { throw endOfInput() }
            expected = try take(input[position], as: expected)
        }

        if framing == .whole {
            skipSpace()
            if position < input.count {
                throw unexpected(input[position], "after top-level value")
            }
        }

        guard !isTooDeep else {
            throw JSONError("exceeded max depth: fake-consul reads JSON with at most \(depthLimit) levels")
        }
        return values[0]
    }

    private mutating func take(_ byte: UInt8, as expected: Expectation) throws(JSONError) -> Expectation {
        switch expected {
        case .value:
            return try beginValue(byte)
        case .valueOrEnd:
            return byte == UInt8(ascii: "]") ? close() : try beginValue(byte)
        case .key:
            return try key(byte)
        case .keyOrEnd:
            return byte == UInt8(ascii: "}") ? close() : try key(byte)
        case .colon:
            guard byte == UInt8(ascii: ":") else { throw unexpected(byte, "after object key") }
            position += 1
            return .value
        case .separatorOrEnd:
            return try separatorOrEnd(byte)
        case .nothing:
            return .nothing
        }
    }

    private mutating func beginValue(_ byte: UInt8) throws(JSONError) -> Expectation {
        switch byte {
        case UInt8(ascii: "{"), UInt8(ascii: "["):
            return try openContainer(byte)
        case UInt8(ascii: "\""):
            values.append(.string(try string()))
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
            values.append(.number(try number()))
        case UInt8(ascii: "t"):
            values.append(try literal("true", .bool(true)))
        case UInt8(ascii: "f"):
            values.append(try literal("false", .bool(false)))
        case UInt8(ascii: "n"):
            values.append(try literal("null", .null))
        default:
            throw unexpected(byte, "looking for beginning of value")
        }

        return open.isEmpty ? .nothing : .separatorOrEnd
    }

    private mutating func openContainer(_ byte: UInt8) throws(JSONError) -> Expectation {
        let isObject = byte == UInt8(ascii: "{")
        open.append(Container(isObject: isObject, firstValue: values.count, firstName: names.count))
        guard open.count <= Self.maxDepthOfGo else { throw unexpected(byte, "exceeded max depth") }
        isTooDeep = isTooDeep || open.count > depthLimit
        position += 1
        return isObject ? .keyOrEnd : .valueOrEnd
    }

    private mutating func key(_ byte: UInt8) throws(JSONError) -> Expectation {
        guard byte == UInt8(ascii: "\"") else {
            throw unexpected(byte, "looking for beginning of object key string")
        }
        names.append(try string())
        return .colon
    }

    private mutating func separatorOrEnd(_ byte: UInt8) throws(JSONError) -> Expectation {
        let isObject = open[open.count - 1].isObject
        switch byte {
        case UInt8(ascii: ","):
            position += 1
            return isObject ? .key : .value
        case UInt8(ascii: "}") where isObject, UInt8(ascii: "]") where !isObject:
            return close()
        default:
            throw unexpected(byte, isObject ? "after object key:value pair" : "after array element")
        }
    }

    private mutating func close() -> Expectation {
        let container = open.removeLast()
        var value = JSONValue.null
        if !isTooDeep {
            value = container.isObject ? object(container) : .array(Array(values[container.firstValue...]))
        }

        values.removeSubrange(container.firstValue...)
        names.removeSubrange(container.firstName...)
        values.append(value)
        position += 1
        return open.isEmpty ? .nothing : .separatorOrEnd
    }

    private func object(_ container: Container) -> JSONValue {
        var members: [(name: String, value: JSONValue)] = []
        var index = 0
        // A debug build takes several times as long for `zip` and `map`.
        while container.firstValue + index < values.count {
            members.append((names[container.firstName + index], values[container.firstValue + index]))
            index += 1
        }
        return .object(members)
    }

    private mutating func skipSpace() {
        while position < input.count {
            switch input[position] {
            case 0x20, 0x09, 0x0a, 0x0d: position += 1
            default: return
            }
        }
    }
}
