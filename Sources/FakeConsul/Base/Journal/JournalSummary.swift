// SPDX-License-Identifier: MIT

/// A group of requests from one client that have the same method, path pattern and status.
package struct JournalGroup: Sendable, Hashable {
    /// The client's address without its port, and its user agent.
    package let client: String
    /// The HTTP method, or `DNS`.
    package let method: String
    /// The path or DNS name, with `*` in place of numbers and IDs. Calls to a service instance are prefixed with its
    /// name: `web-2/`.
    package let path: String
    /// The status, such as `200` or `NXDOMAIN`; `no response`, or `waiting` for open requests.
    package let status: String
    /// The number of requests in the group.
    package let count: Int
    /// The number of requests per minute, from the first to the last; nil if there is only one.
    package let perMinute: Double?
    /// How long the client waited after these responses before repeating the request; nil if it never did.
    package let pauses: Pauses?

    /// Statistics of the time from the end of a response to the client's next request in the same group.
    package struct Pauses: Sendable, Hashable {
        /// The shortest pause.
        package let shortest: Duration
        /// The median pause.
        package let median: Duration
        /// The longest pause.
        package let longest: Duration
    }
}

extension JournalReader {
    private struct GroupKey: Hashable {
        let client: String
        let method: String
        let path: String
    }

    /// Returns the groups of the matching requests, those with the most requests first.
    func summary(_ match: JournalMatch) -> [JournalGroup] {
        var shapes: [String: String] = [:]
        var recordsByKey: [GroupKey: [JournalRecord]] = [:]
        for record in journal.inOrder where matches(record, match) {
            var shape = shapes[record.path] ?? PathShape.of(Redaction.path(record.path))
            shapes[record.path] = shape

            if record.agent >= Self.firstInstance {
                shape = name(of: record.agent) + shape
            }

            recordsByKey[
                GroupKey(
                    client: record.clientName,
                    method: record.method.name,
                    path: shape
                ),
                default: []
            ].append(record)
        }

        return recordsByKey.flatMap(Self.groups).sorted {
            ($1.count, $0.client, $0.path, $0.method, $0.status) < ($0.count, $1.client, $1.path, $1.method, $1.status)
        }
    }

    private static func groups(of key: GroupKey, _ records: [JournalRecord]) -> [JournalGroup] {
        var byStatus: [String: (records: [JournalRecord], pauses: [Duration])] = [:]
        for (record, next) in zip(records, records.dropFirst().map(Optional.some) + [nil]) {
            byStatus[record.statusName, default: ([], [])].records.append(record)
            // A request that is sent before the previous response arrives is not a repetition.
            guard let next, let end = record.endedAt, next.at >= end else { continue }
            byStatus[record.statusName]?.pauses.append(.milliseconds((next.at - end).milliseconds))
        }

        return byStatus.map { status, group in
            let first = group.records[0].at
            let last = group.records[group.records.count - 1].at
            let minutes = Double((last - first).nanoseconds) / 60e9
            let pauses = group.pauses.sorted()
            return JournalGroup(
                client: key.client,
                method: key.method,
                path: key.path,
                status: status,
                count: group.records.count,
                perMinute: minutes > 0 ? Double(group.records.count - 1) / minutes : nil,
                pauses: pauses.isEmpty
                    ? nil
                    : JournalGroup.Pauses(
                        shortest: pauses[0],
                        median: pauses[pauses.count / 2],
                        longest: pauses[pauses.count - 1]
                    )
            )
        }
    }
}

extension JournalRecord {
    fileprivate var statusName: String {
        if status > 0 {
            return "\(status)"
        }
        return dnsCode.map(DNSResponseCode.name) ?? (endedAt == nil ? "waiting" : "no response")
    }
}

/// Paths without their numbers and IDs, to find similar requests.
package enum PathShape {
    /// Returns a path with `*` in place of numbers and IDs: `/v1/kv/orders/*`. The resource and DNS names stay.
    package static func of(_ path: String) -> String {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        guard path.hasPrefix("/"), parts.count > 3 else { return path }
        return (parts[..<3].map(String.init) + parts[3...].map(shape)).joined(separator: "/")
    }

    private static func shape(_ part: Substring) -> String {
        if UUIDText.isValid(String(part)) {
            return "*"
        }

        var shape: [UInt8] = []
        var escaped = 0
        for byte in part.utf8 {
            // The digits of an escape such as %2F don't count as a number.
            if byte == UInt8(ascii: "%") {
                escaped = 3
            }

            let isDigit = (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) && escaped == 0
            escaped = max(0, escaped - 1)

            if !isDigit {
                shape.append(byte)
            } else if shape.last != UInt8(ascii: "*") {
                shape.append(UInt8(ascii: "*"))
            }
        }

        return String(decoding: shape, as: UTF8.self)
    }
}

extension JournalGroup: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("client", client)
            json.member("method", method)
            json.member("path", path)
            json.member("status", status)
            json.member("count", count)

            if let perMinute {
                json.member("per_minute", (perMinute * 10).rounded() / 10)
            }

            if let pauses {
                json.member("shortest_pause", pauses.shortest)
                json.member("median_pause", pauses.median)
                json.member("longest_pause", pauses.longest)
            }
        }
    }
}
