// SPDX-License-Identifier: MIT

/// Writes JSON like Go's `encoding/json`. `<`, `>`, `&`, U+2028 and U+2029 are escaped, and invalid UTF-8 is replaced.
/// Members keep the order in which they are written. With `pretty`, each is on its own line.
package struct JSONWriter {
    var bytes: [UInt8] = []
    let pretty: Bool
    private let indentation: StaticString
    private(set) var depth = 0
    /// The number of bytes that base64 has added to binary values.
    private(set) var base64Overhead = 0
    private var isFirst = true
    private var afterKey = false
    /// True to write every nil list as null (`FieldTraits.neverNull`).
    var writesNilAsNull = false
    let release: ConsulRelease

    /// Creates a writer. Consul indents its responses by four spaces, and the output of some commands by a tab or two
    /// spaces.
    init(
        pretty: Bool = false,
        indentation: StaticString = "    ",
        reserving capacity: Int = 0,
        _ release: ConsulRelease = .defaultRelease
    ) {
        self.pretty = pretty
        self.release = release
        self.indentation = indentation
        if capacity > 0 {
            bytes.reserveCapacity(capacity)
        }
    }

    /// Returns the output of `write` as a `JSONValue`.
    static func document(_ write: (inout JSONWriter) -> Void) -> JSONValue {
        var json = JSONWriter()
        write(&json)
        return JSONValue.reading(json.bytes) ?? .null
    }

    mutating func object(_ body: (inout JSONWriter) throws -> Void) rethrows {
        open(UInt8(ascii: "{"))
        try body(&self)
        close(UInt8(ascii: "}"))
    }

    mutating func array(_ body: (inout JSONWriter) throws -> Void) rethrows {
        open(UInt8(ascii: "["))
        try body(&self)
        close(UInt8(ascii: "]"))
    }

    /// Starts a member; the next value written is its value. The name must not need escaping.
    mutating func key(_ name: StaticString) {
        separate()
        bytes.append(UInt8(ascii: "\""))
        bytes.append(name)
        bytes.append(UInt8(ascii: "\""))
        endKey()
    }

    /// Starts a member whose name may need escaping.
    mutating func key(_ name: String) {
        separate()
        bytes.append(jsonString: name)
        endKey()
    }

    mutating func null() {
        literal("null")
    }

    mutating func bool(_ value: Bool) {
        literal(value ? "true" : "false")
    }

    mutating func string(_ value: String) {
        beginValue()
        bytes.append(jsonString: value)
    }

    /// Writes a string that may not be valid UTF-8. Invalid bytes become `\ufffd`.
    mutating func string(utf8 value: [UInt8]) {
        beginValue()
        value.withUnsafeBufferPointer { bytes.append(jsonString: $0) }
    }

    mutating func int(_ value: some BinaryInteger) {
        beginValue()
        if let value = Int64(exactly: value) {
            bytes.append(decimal: value.magnitude, isNegative: value < 0)
        } else {
            bytes.append(contentsOf: String(value).utf8)
        }
    }

    /// Writes a number like Go writes a `float64`. Infinity and NaN, which Go can't write, become null.
    mutating func double(_ value: Double) {
        guard value.isFinite else { return null() }
        beginValue()
        bytes.append(contentsOf: GoFloat.json(value).utf8)
    }

    /// Writes bytes like Go writes a `[]byte`: in base64, or null for a nil slice.
    mutating func base64(_ value: [UInt8]?) {
        guard let value else { return null() }
        base64Overhead += value.count / 3
        beginValue()
        bytes.append(UInt8(ascii: "\""))
        value.withUnsafeBufferPointer { Base64.standard.append($0, to: &bytes) }
        bytes.append(UInt8(ascii: "\""))
    }

    mutating func raw(_ json: some Sequence<UInt8>) {
        beginValue()
        bytes.append(contentsOf: json)
    }

    mutating func newline() {
        bytes.append(UInt8(ascii: "\n"))
    }

    private mutating func literal(_ text: StaticString) {
        beginValue()
        bytes.append(text)
    }

    mutating func beginValue() {
        if afterKey {
            afterKey = false
        } else if depth > 0 {
            separate()
        }
    }

    private mutating func separate() {
        if !isFirst {
            bytes.append(UInt8(ascii: ","))
        }

        isFirst = false
        if pretty {
            indent()
        }
    }

    private mutating func endKey() {
        bytes.append(UInt8(ascii: ":"))
        if pretty {
            bytes.append(UInt8(ascii: " "))
        }
        afterKey = true
    }

    private mutating func open(_ bracket: UInt8) {
        beginValue()
        bytes.append(bracket)
        depth += 1
        isFirst = true
    }

    private mutating func close(_ bracket: UInt8) {
        depth -= 1
        if pretty && !isFirst {
            indent()
        }
        bytes.append(bracket)
        isFirst = false
    }

    private mutating func indent() {
        bytes.append(UInt8(ascii: "\n"))
        for _ in 0..<depth {
            bytes.append(indentation)
        }
    }
}

/// A type that writes itself as JSON, in Consul's field order.
protocol JSONWritable {
    func write(to json: inout JSONWriter)
}
