// SPDX-License-Identifier: MIT

/// An agent's response to a recorded request, in one of the runs that are compared.
struct RerunResponse {
    /// The HTTP status, or the DNS response code.
    let status: String
    /// True if the request failed. A missing key or name is not a failure.
    let isError: Bool
    var headers = HTTPHeaders()
    let body: [UInt8]
}

extension RerunResponse {
    /// The status if there was no response.
    static let noResponse = "no response"

    /// - Parameter response: nil if the connection broke.
    init(_ response: Response?) {
        let code = response?.status.code
        self.init(
            status: code.map { "\($0)" } ?? Self.noResponse,
            isError: code.map { $0 >= 400 && $0 != 404 } ?? true,
            headers: response?.headers ?? HTTPHeaders(),
            body: response.map { Self.trimmed($0.body) } ?? []
        )
    }

    /// - Parameter message: the bytes of a DNS message; nil if the agent sent none.
    init(dns message: [UInt8]?) {
        guard let message, let answer = try? DNSDecoder.decode(message) else {
            self.init(nil)
            return
        }

        // The order of the records is random.
        let records = answer.answers.map(\.text).sorted().joined(separator: "\n")
        self.init(
            status: DNSResponseCode.name(of: answer.responseCode),
            isError: ![DNSResponseCode.noError, .nameError].map(\.rawValue).contains(answer.responseCode),
            body: Array(records.utf8)
        )
    }

    /// True if the request failed because the cluster had no leader, or a new one. Such failures depend on timing.
    var isOutage: Bool { isError && Self.outages.contains { $0.end(in: body) != nil } }
    private static let outages = [ByteSearch("leader"), ByteSearch("Raft error")]

    /// Some agents end JSON with a newline.
    private static func trimmed(_ body: [UInt8]) -> [UInt8] {
        body.last == UInt8(ascii: "\n") ? Array(body.dropLast()) : body
    }

    /// The start of an error message, in one line. Lists of errors lose their first line, `1 error occurred:`.
    var message: String {
        let lines = String(decoding: body.prefix(400), as: UTF8.self).split(whereSeparator: \.isNewline)
        let errors = lines.filter { !$0.hasSuffix("occurred:") }.map { $0.drop { " \t*".contains($0) } }
        return String(errors.joined(separator: "; ").prefix(200))
    }

    /// The values in the body with their paths, in order. Elements of a list share a path. Nulls, empty strings and
    /// empty lists are omitted, because they are equivalent to a missing field. Metric values are omitted too.
    var fields: [(path: String, value: String)] {
        var fields: [(path: String, value: String)] = []
        func add(_ value: JSONValue, at path: String) {
            switch value {
            case .object(let members):
                let isMetric = value["Labels"] != nil
                // Consul's documentation warns clients not to rely on `DebugConfig`.
                for (name, value) in members where name != "DebugConfig" && (!isMetric || name == "Name") {
                    add(value, at: path.isEmpty ? name : path + "." + name)
                }
            case .array(let elements):
                for element in elements {
                    add(element, at: path)
                }
            case .null, .string(""):
                break
            case .bool, .number, .string:
                fields.append((path, value.text))
            }
        }

        if let document = JSONValue.reading(body) {
            add(document, at: "")
        } else if let text = String(validating: body, as: UTF8.self) {
            // Metrics as text have a name at the start of each line.
            for line in text.split(separator: "\n") where !line.hasPrefix("# HELP") && !line.hasPrefix("# TYPE") {
                fields.append((String(line.prefix { $0 != " " && $0 != "{" }), String(line)))
            }
        }

        return fields
    }

    /// Returns the differences from another release's response, each with a description. Ignores indexes and headers.
    func differences(from old: RerunResponse) -> [ResponseDifference: String] {
        if old.status == Self.noResponse || old.isOutage || isOutage {
            return [:]
        }

        let statuses = old.status == status ? status : "\(old.status), now \(status)"
        if old.isError || isError {
            if old.isError && isError && old.status == status && old.normalizedMessage == normalizedMessage {
                return [:]
            }
            if !isError {
                return [ResponseDifference(kind: .accepted, subject: statuses): statuses]
            }

            let kind = old.isError ? ResponseDifference.Kind.reworded : .rejected
            let detail = message.isEmpty ? statuses : "\(statuses): \(message)"
            return [ResponseDifference(kind: kind, subject: statuses + normalizedMessage): detail]
        }

        if old.status != status {
            return [ResponseDifference(kind: .status, subject: statuses): statuses]
        }

        return old.body == body ? [:] : fieldDifferences(from: old)
    }

    private func fieldDifferences(from old: RerunResponse) -> [ResponseDifference: String] {
        let before = old.sortedFields
        let after = sortedFields
        var result: [ResponseDifference: String] = [:]
        for (path, values) in after where before[path] != values {
            let isNew = before[path] == nil
            if isNew, values.allSatisfy({ ["false", "0", "0s"].contains($0) }) {
                continue
            }
            result[ResponseDifference(kind: isNew ? .added : .changed, subject: path)] = path
        }

        for path in before.keys where after[path] == nil {
            result[ResponseDifference(kind: .missing, subject: path)] = path
        }

        return result
    }

    /// The sorted values of each field. Indexes are left out, and hashes, which cover the fields of their release.
    private var sortedFields: [String: [String]] {
        var values: [String: [String]] = [:]
        for (path, value) in fields where !IssuedIDs.isIndex(path) && !path.hasSuffix("Hash") {
            values[path, default: []].append(value)
        }
        return values.mapValues { $0.sorted() }
    }

    private var normalizedMessage: String {
        String(decoding: Array(message.utf8).replacingWords { _, _ in "*" }, as: UTF8.self)
    }
}

extension [UInt8] {
    /// Returns the text with some of its words replaced. Words have letters, digits, dots and hyphens.
    ///
    /// - Parameter replace: gets the text before a word, and the word. Returns nil to keep the word.
    func replacingWords(_ replace: (_ before: ArraySlice<UInt8>, _ word: String) -> String?) -> [UInt8] {
        var result: [UInt8] = []
        var start = 0
        while start < count {
            var end = start
            while end < count, Self.isInWord(self[end]) {
                end += 1
            }

            let word = self[start..<end]
            // Names and numbers that the simulation generates contain a digit.
            let hasDigit = word.contains { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
            let new = hasDigit ? replace(self[..<start], String(decoding: word, as: UTF8.self)) : nil
            if let new {
                result += new.utf8
            } else {
                result += word
            }

            if end < count {
                result.append(self[end])
            }

            start = end + 1
        }

        return result
    }

    private static func isInWord(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."):
            true
        default:
            false
        }
    }
}

/// A way in which two responses to the same request differ.
struct ResponseDifference: Hashable, Comparable {
    /// The most harmful first.
    enum Kind: Comparable {
        /// The agent rejects a request that it accepted before, or does not respond.
        case rejected
        /// Another status, such as 404 in place of 200.
        case status
        /// A field is gone.
        case missing
        /// A field has another value.
        case changed
        /// The agent accepts a request that it rejected before.
        case accepted
        /// The agent rejects the request with a different status or message.
        case reworded
        /// There is a new field.
        case added
    }

    let kind: Kind
    /// The name of the field, or both statuses and the message. IDs and numbers in a message are left out.
    let subject: String

    static func < (a: Self, b: Self) -> Bool {
        (a.kind, a.subject) < (b.kind, b.subject)
    }
}
