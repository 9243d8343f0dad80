// SPDX-License-Identifier: MIT

import FakeConsul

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

extension RerunResponse {
    /// True if the request failed because the cluster had no leader, or a new one. Such failures depend on timing.
    var isOutage: Bool { isError && Self.outages.contains { $0.end(in: body) != nil } }
    private static let outages = [
        ByteSearch("No cluster leader"), ByteSearch("Raft leader not found"), ByteSearch("node is not the leader"),
        ByteSearch("leadership lost"), ByteSearch("leadership transfer"), ByteSearch("Raft error"),
    ]

    /// Returns false if a difference between the responses would say nothing about their releases.
    func isComparable(with old: RerunResponse) -> Bool {
        old.status != Self.noResponse && !old.isOutage && !isOutage
    }

    /// The start of an error message, in one line. Lists of errors lose their first line, `1 error occurred:`.
    var message: String {
        let lines = String(decoding: body.prefix(400), as: UTF8.self).split(whereSeparator: \.isNewline)
        let errors = lines.filter { !$0.hasSuffix("occurred:") }.map { $0.drop { " \t*".contains($0) } }
        return String(errors.joined(separator: "; ").prefix(200))
    }

    /// Returns the differences from another release's response, each with a description. Ignores indexes and headers.
    func differences(from old: RerunResponse) -> [ResponseDifference: String] {
        guard isComparable(with: old) else { return [:] }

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
        for (path, value) in fields where !Self.isIndex(path) && !path.hasSuffix("Hash") {
            values[path, default: []].append(value)
        }
        return values.mapValues { $0.sorted() }
    }

    private var normalizedMessage: String {
        String(decoding: Array(message.utf8).replacingWords { _, _ in "*" }, as: UTF8.self)
    }
}
