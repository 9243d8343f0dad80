// SPDX-License-Identifier: MIT

/// A filter for the journal. An entry must meet all conditions.
package struct JournalMatch: Hashable, Sendable {
    /// The conditions for the request itself.
    package var request: RequestMatch
    /// The allowed statuses; nil to match any response, and requests without one.
    package var statuses: ClosedRange<Int>?
    /// The response code of a DNS response, such as `NXDOMAIN`.
    package var dnsStatus: String?
    /// The earliest time at which the request arrived.
    package var since: VirtualInstant?
    /// The latest time at which the request arrived.
    package var until: VirtualInstant?
    /// The ID of the wire rule that applied.
    package var rule: String?

    /// Creates a filter. A condition that is nil matches every entry.
    package init(
        _ request: RequestMatch = .all,
        statuses: ClosedRange<Int>? = nil,
        dnsStatus: String? = nil,
        since: VirtualInstant? = nil,
        until: VirtualInstant? = nil,
        rule: String? = nil
    ) {
        self.request = request
        self.statuses = statuses
        self.dnsStatus = dnsStatus
        self.since = since
        self.until = until
        self.rule = rule
    }

    /// A filter that matches every entry.
    package static let all = JournalMatch()

    /// - Parameter contents: the request itself, without which no condition for its headers or its body is met.
    func matches(_ record: JournalRecord, agent: String, contents: Request? = nil) -> Bool {
        if let since, record.at < since {
            return false
        }
        if let until, record.at > until {
            return false
        }
        if let statuses, !statuses.contains(record.status) {
            return false
        }
        if let dnsStatus, record.dnsCode.map(DNSResponseCode.name) != dnsStatus {
            return false
        }
        if let rule, record.rule != rule {
            return false
        }
        if request == .all {
            return true
        }

        var request = request
        if !record.keyChanges.isEmpty, let pattern = request.path, record.keyChanges.contains(where: pattern.covers) {
            request.path = nil
        }

        let path = Array(record.path.utf8)
        return request.matches(
            RequestContext(
                method: record.method.name,
                path: PercentEncoding.decodePath(path) ?? path,
                query: QueryParameters.parse(record.query),
                agent: agent,
                client: record.client,
                token: .fingerprint(record.token),
                contents: contents
            )
        )
    }
}

extension JournalMatch: JSONWritable {
    /// Reads the fields of a `RequestMatch`, and `status` (`404`, `"5xx"`, `"NXDOMAIN"`), `since`, `until` and `rule`.
    init(taking object: inout StrictObject) throws(FakeConsulError) {
        self.init(try RequestMatch(taking: &object))
        if let value = object.take("status") {
            dnsStatus = DNSResponseCode.allCases.map(\.name).first { $0 == value.text.uppercased() }
            if dnsStatus == nil {
                statuses = try Self.statuses(value, at: object.field("status"))
            }
        }

        since = try object.time("since").map { Instant(nanoseconds: $0) }
        until = try object.time("until").map { Instant(nanoseconds: $0) }
        rule = try object.text("rule", upTo: 128)
    }

    init(json: JSONValue, at path: String) throws(FakeConsulError) {
        var object = try StrictObject(json, at: path)
        try self.init(taking: &object)
        try object.finish()
    }

    private static func statuses(
        _ value: JSONValue,
        at path: String
    ) throws(FakeConsulError) -> ClosedRange<Int> {
        switch value {
        case .number(let text):
            if let status = Int(text), (100...599).contains(status) {
                return status...status
            }
        case .string(let text):
            let digits = Array(text.utf8)
            if digits.count == 3,
                digits[1...].elementsEqual("xx".utf8),
                let first = Int(text.prefix(1)),
                (1...5).contains(first)
            {
                return first * 100...first * 100 + 99
            }
        default:
            break
        }

        throw FakeConsulError(
            #"must be a status such as 404, "5xx" or "NXDOMAIN", not \#(value.errorSummary)"#,
            field: path
        )
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            request.writeFields(to: &json)
            if let statuses {
                json.key("status")
                let first = statuses.lowerBound
                if statuses.count == 1 {
                    json.int(first)
                } else {
                    json.string("\(first / 100)xx")
                }
            }

            if let dnsStatus {
                json.member("status", dnsStatus)
            }
            if let since {
                json.member("since", since)
            }
            if let until {
                json.member("until", until)
            }
            if let rule {
                json.member("rule", rule)
            }
        }
    }
}
