// SPDX-License-Identifier: MIT

/// The last lines that an agent logged, for `/v1/agent/monitor`, the log file and tests.
package struct AgentLog: Sendable {
    package typealias Values = KeyValuePairs<String, any LogValue>

    /// A log line without its timestamp: the module that logged it, the message and its values.
    package struct Line: Equatable, Sendable {
        /// The logger's name, such as `agent`, `agent.server` or `agent.anti_entropy`.
        var module: String
        package var message: String
        var values: [Value] = []
        /// True if empty values are printed without quotes, as hclog does with values of another type than `string`.
        var hasBareValues = false

        struct Value: Equatable, Sendable {
            let name: String
            let content: any LogValue

            var text: String { content.logText }

            static func == (a: Self, b: Self) -> Bool {
                a.name == b.name && a.text == b.text
            }
        }

        package init(_ module: String, _ message: String, _ values: Values = [:]) {
            self.module = module
            self.message = message
            self.values = values.map { Value(name: $0.key, content: $0.value) }
        }
    }

    package struct Entry: Equatable, Sendable {
        package let time: Instant
        package let level: LogLevel
        package let line: Line

        package init(time: Instant, level: LogLevel, line: Line) {
            self.time = time
            self.level = level
            self.line = line
        }
    }

    private var recent = RecentEntries<Entry>(capacity: 512)
    package var count: UInt64 { recent.count }

    mutating func append(_ entry: Entry) {
        recent.append(entry)
    }

    package func entries(from number: UInt64) -> [Entry] {
        recent.entries(from: number)
    }
}

/// A ring buffer that keeps the most recent entries.
struct RecentEntries<Entry: Sendable>: Sendable {
    private let capacity: Int
    private var ring: [Entry] = []
    /// The number of entries ever added, which is also the number of the next one.
    private(set) var count: UInt64 = 0

    init(capacity: Int) {
        self.capacity = capacity
    }

    mutating func append(_ entry: Entry) {
        if ring.count < capacity {
            ring.append(entry)
        } else {
            ring[Int(count % UInt64(capacity))] = entry
        }
        count += 1
    }

    /// Returns the entries that are still in the buffer, oldest first.
    func entries(from number: UInt64 = 0) -> [Entry] {
        let first = max(number, count - UInt64(ring.count))
        guard first < count else { return [] }
        return (first..<count).map { ring[Int($0 % UInt64(capacity))] }
    }
}

extension AgentLog.Entry {
    /// The line as hclog writes it: `2026-11-24T10:00:00.000Z [INFO]  agent: Synced service: service=web`.
    package var text: String { String(decoding: bytes, as: UTF8.self) }

    /// The same line in UTF-8. It is built without a `String`, because dev mode logs a line for each request.
    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(192)
        Self.append(time, digits: 3, to: &bytes)
        bytes.append(UInt8(ascii: " "))
        level.bracket.withUTF8Buffer { bytes += $0 }
        bytes.append(UInt8(ascii: " "))
        bytes += line.module.utf8
        bytes += ": ".utf8
        bytes += line.message.utf8

        if !line.values.isEmpty {
            bytes.append(UInt8(ascii: ":"))
        }

        for value in line.values {
            bytes.append(UInt8(ascii: " "))
            bytes += value.name.utf8
            bytes.append(UInt8(ascii: "="))
            let text = value.text
            if !text.isEmpty || !line.hasBareValues {
                bytes += Self.quoted(text).utf8
            }
        }

        return bytes
    }

    package var json: [UInt8] {
        var json = JSONWriter()
        var members = line.values.map { (name: $0.name, content: $0.content) }
        members += [
            ("@level", level.name),
            ("@message", line.message),
            ("@module", line.module),
            ("@timestamp", Self.microseconds(time)),
        ]

        json.object { json in
            for member in members.sorted(by: { $0.name.precedesInBytes($1.name) }) {
                json.key(member.name)
                json.document(member.content.logJSON)
            }
        }

        return json.bytes
    }

    private static func microseconds(_ time: Instant) -> String {
        var bytes: [UInt8] = []
        append(time, digits: 6, to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// - Parameter digits: the digits of the fraction. Trailing zeros are kept, unlike in Go's `time.RFC3339Nano`.
    private static func append(_ time: Instant, digits: Int, to bytes: inout [UInt8]) {
        bytes += Timestamp.rfc3339(nanoseconds: time.nanoseconds).utf8.prefix(19)
        bytes.append(UInt8(ascii: "."))
        var rest = (time.nanoseconds % 1_000_000_000 + 1_000_000_000) % 1_000_000_000
        var weight: Int64 = 100_000_000

        for _ in 0..<digits {
            bytes.append(UInt8(ascii: "0") + UInt8(rest / weight))
            rest %= weight
            weight /= 10
        }

        bytes.append(UInt8(ascii: "Z"))
    }

    /// Returns a value as hclog shows it: in quotes if it is empty or has spaces, quotes or control characters.
    private static func quoted(_ text: String) -> String {
        let isPlain = !text.isEmpty && text.utf8.allSatisfy { $0 > 0x20 && $0 != 0x7f && $0 != UInt8(ascii: "\"") }
        return isPlain ? text : GoQuote.quote(text)
    }
}

extension LogLevel {
    fileprivate var name: String { ["trace", "debug", "info", "warn", "error"][rawValue] }

    fileprivate var bracket: StaticString {
        switch self {
        case .trace: "[TRACE]"
        case .debug: "[DEBUG]"
        case .info: "[INFO] "
        case .warn: "[WARN] "
        case .error: "[ERROR]"
        }
    }
}
