// SPDX-License-Identifier: MIT

/// The data that a request wrote and read. The journal keeps this only for the report of a failed run.
final class RequestDetails {
    /// The position of a write in a datacenter's Raft log.
    struct LogPosition: Hashable {
        let datacenter: String
        let index: UInt64
        let term: UInt64
    }

    /// The ID under which Consul executes the request. A late write gets a new one.
    var id: RequestID
    /// The value that the request writes to a key, or the TTL of its new session. Other bodies may hold tokens.
    let value: String
    /// A summary of the response's body, such as `false` or `2 entries`.
    private(set) var content = ""
    /// The log entries of the request that have changed data. If an agent retries a write, there can be several.
    var commits: [(index: UInt64, at: Instant)] = []
    /// The end of the lock-delay, if the leader has rejected a lock because of it.
    var lockDelayEnd: Instant?

    private static let maxValueLength = 40
    private static let maxListedEntries = 3

    init(_ request: Request, id: RequestID) {
        self.id = id
        if request.rawPath == "/v1/session/create" {
            let ttl = JSONValue.reading(request.body)?.members.last { $0.name.lowercased() == "ttl" }?.value.text ?? ""
            value = ttl.isEmpty ? "(no TTL)" : "(TTL \(ttl.shortened(to: Self.maxValueLength)))"
        } else {
            value = request.rawPath.hasPrefix("/v1/kv/") && !request.body.isEmpty ? Self.quote(request.body) : ""
        }
    }

    func record(_ response: Response, to record: JournalRecord) {
        guard response.status.code == 200, !response.body.isEmpty else { return }

        if record.method == .get, record.path.hasPrefix("/v1/kv/"), QueryParameters.parse(record.query).has("raw") {
            content = Self.quote(response.body)
        } else if let json = JSONValue.reading(response.body) {
            content = Self.summary(of: json, for: record)
        }
    }

    private static func summary(of json: JSONValue, for record: JournalRecord) -> String {
        switch json {
        case .bool:
            return json.text
        case .object where record.path == "/v1/session/create":
            return json.text("ID")
        case .array(let entries) where record.method == .get:
            if entries.count == 1, record.path == "/v1/kv/" + entries[0].text("Key") {
                return summary(ofPair: entries[0])
            }

            let count = entries.count == 1 ? "1 entry" : "\(entries.count) entries"
            let names = entries.count > maxListedEntries ? [] : entries.compactMap(name)
            return names.isEmpty ? count : "[\(names.joined(separator: ", "))]"
        default:
            return ""
        }
    }

    private static func name(of entry: JSONValue) -> String? {
        entry["Key"].map { "\($0.text) \(summary(ofPair: entry))" } ?? entry["Service"]?["ID"]?.text
    }

    private static func summary(ofPair pair: JSONValue) -> String {
        let value = quote((try? Base64.standard.decode(pair.text("Value"))) ?? [])
        return value + (pair["Session"].map { " locked by \($0.text)" } ?? "")
    }

    private static func quote(_ bytes: [UInt8]) -> String {
        let text = String(decoding: bytes.prefix(8 * maxValueLength), as: UTF8.self).withShortIDs
        let mark = text.contains("\"") ? "'" : "\""
        return mark + text.shortened(to: maxValueLength) + mark
    }
}

extension String {
    /// The text with only the first eight digits of each UUID.
    var withShortIDs: String {
        let bytes = Array(utf8)
        var short: [UInt8] = []
        var position = 0
        while position < bytes.count {
            let isID =
                position + 36 <= bytes.count && bytes[position + 8] == UInt8(ascii: "-")
                && (0..<36).allSatisfy { offset in
                    let character = Character(Unicode.Scalar(bytes[position + offset]))
                    return [8, 13, 18, 23].contains(offset) ? character == "-" : character.isHexDigit
                }

            short += bytes[position..<position + (isID ? 8 : 1)]
            position += isID ? 36 : 1
        }

        return String(decoding: short, as: UTF8.self)
    }

    /// Returns the start of the text on one line, without control characters.
    func shortened(to length: Int) -> String {
        let start = unicodeScalars.prefix(length).map { $0.properties.generalCategory == .control ? " " : $0 }
        return String(UnicodeScalarView(start)) + (unicodeScalars.dropFirst(length).isEmpty ? "" : "...")
    }
}
