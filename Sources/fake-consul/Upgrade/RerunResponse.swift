// SPDX-License-Identifier: MIT

import FakeConsul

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
    /// The result of a request that got no response.
    static let missing = RerunResponse(nil)

    /// - Parameter response: nil if the connection broke.
    init(_ response: Response?) {
        let code = response?.status.code
        self.init(
            status: code.map { "\($0)" } ?? Self.noResponse,
            isError: code.map { $0 >= 400 && $0 != 404 } ?? true,
            headers: response?.headers ?? HTTPHeaders(),
            body: response.map { Self.trimmed(Self.decodedBody(of: $0)) } ?? []
        )
    }

    /// - Parameter message: the bytes of a DNS message; nil if the agent sent none.
    init(dns message: [UInt8]?) {
        guard let answer = message.flatMap(DNSOutcome.init) else {
            self.init(nil)
            return
        }

        // The order of the records is random.
        let records = answer.records.sorted().joined(separator: "\n")
        self.init(status: answer.status, isError: answer.isError, body: Array(records.utf8))
    }

    /// Agents compress large responses for most HTTP clients. A wire rule may have cut the body short.
    private static func decodedBody(of response: Response) -> [UInt8] {
        guard response.headers[.contentEncoding] == "gzip" else { return response.body }
        return Gzip.decompressPart(of: response.body, limit: 1 << 30)
    }

    /// Some agents end JSON with a newline.
    private static func trimmed(_ body: [UInt8]) -> [UInt8] {
        body.last == UInt8(ascii: "\n") ? Array(body.dropLast()) : body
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

    /// True for `ModifyIndex`, `commit_index` and the like.
    static func isIndex(_ name: some StringProtocol) -> Bool {
        name.hasSuffix("ndex")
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
