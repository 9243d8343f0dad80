// SPDX-License-Identifier: MIT

/// The data that a request wrote and read. The journal keeps this only for a timeline.
final class RequestDetails {
    /// False if the timeline leaves the request out.
    let isListed: Bool
    /// The position of its end among the events of the same instant.
    var order = 0
    /// The time at which the response reached the client, if that is known.
    var deliveredAt: Instant?
    /// True if the network will report the delivery, but has not done so yet.
    var awaitsDelivery = false
    /// The place in the user's code that has sent the request, if the driver knows it.
    var place: String?
    /// The newest committed write that the response lacks, and whether it came from the agent's cache.
    var missedWrite: (index: UInt64, isCached: Bool)?
    /// The value that the request writes to a key, or the TTL of its new session. Other bodies may hold tokens.
    private(set) var value = ""
    /// A summary of the response's body, such as `false`, `2 entries` or an error.
    private(set) var content = ""
    /// The log entries of the request that have changed data. If an agent retries a write, there can be several.
    var commits: [(index: UInt64, at: Instant)] = []
    /// The end of the lock-delay, if the leader has rejected a lock because of it.
    var lockDelayEnd: Instant?

    private let showsValues: Bool

    private static let maxValueLength = 40
    private static let maxListedEntries = 3
    /// Parsing larger responses would slow down a command in real time.
    private static let maxParsedSize = 16 << 10

    init(_ request: Request?, isListed: Bool, showsValues: Bool) {
        self.isListed = isListed
        self.showsValues = showsValues
        guard isListed, let request else { return }

        if request.rawPath == "/v1/session/create" {
            let ttl = JSONValue.reading(request.body)?.members.last { $0.name.lowercased() == "ttl" }?.value.text ?? ""
            value = ttl.isEmpty ? "(no TTL)" : "(TTL \(ttl.shortened(to: Self.maxValueLength)))"
        } else {
            value = request.rawPath.hasPrefix("/v1/kv/") && !request.body.isEmpty ? quote(request.body) : ""
        }
    }

    func record(_ response: Response, to record: JournalRecord) {
        guard isListed, !response.body.isEmpty, response.status.code == 200 || record.isError else { return }

        if record.isError {
            let message = String(decoding: response.body.prefix(2_000), as: UTF8.self)
            content = message.withShortIDs.shortenedInTheMiddle(to: 140)
        } else if record.method == .get, record.path.hasPrefix("/v1/kv/"),
            QueryParameters.parse(record.query).has("raw")
        {
            content = quote(response.body)
        } else if response.body.count > Self.maxParsedSize {
            content = "(\(response.body.count) bytes)"
        } else if let json = JSONValue.reading(response.body) {
            content = summary(of: json, for: record)
        }
    }

    private func summary(of json: JSONValue, for record: JournalRecord) -> String {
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
            let names = entries.count > Self.maxListedEntries ? [] : entries.compactMap(name)
            return names.isEmpty ? count : "[\(names.joined(separator: ", ").withShortIDs.shortened(to: 200))]"
        default:
            return ""
        }
    }

    private func name(of entry: JSONValue) -> String? {
        entry["Key"].map { "\($0.text) \(summary(ofPair: entry))" } ?? entry["Service"]?["ID"]?.text
    }

    private func summary(ofPair pair: JSONValue) -> String {
        let value = quote((try? Base64.standard.decode(pair.text("Value"))) ?? [])
        return value + (pair["Session"].map { " locked by \($0.text)" } ?? "")
    }

    private func quote(_ bytes: [UInt8]) -> String {
        // Encrypted or compressed data would garble a terminal.
        let start = bytes.prefix(8 * Self.maxValueLength)
        guard showsValues, !start.contains(where: { $0 < 9 || (14..<27).contains($0) }) else {
            return "(\(counted(bytes.count, "byte")))"
        }

        let text = String(decoding: start, as: UTF8.self).withShortIDs
        let mark = text.contains("\"") ? "'" : "\""
        return mark + text.shortened(to: Self.maxValueLength) + mark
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

    /// Like `shortened`, but also keeps the end, where a wrapped error has its reason.
    package func shortenedInTheMiddle(to length: Int) -> String {
        guard unicodeScalars.count > length else { return shortened(to: length) }

        // A cut word could be the end of a secret.
        let end = unicodeScalars.suffix(length - length / 3).drop { $0 != " " }
        return shortened(to: length / 3) + String(UnicodeScalarView(end)).shortened(to: length)
    }

    /// Returns the start of the text on one line, without control characters.
    package func shortened(to length: Int) -> String {
        let start = unicodeScalars.prefix(length).map { $0.properties.generalCategory == .control ? " " : $0 }
        return String(UnicodeScalarView(start)) + (unicodeScalars.dropFirst(length).isEmpty ? "" : "...")
    }
}
