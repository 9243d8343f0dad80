// SPDX-License-Identifier: MIT

enum SimJournalEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.get, "/sim/v1/journal", list),
        (.get, "/sim/v1/journal/summary", summarize),
        (.delete, "/sim/v1/journal", { _ in .operation(.clearJournal) }),
        (.post, "/sim/v1/journal/verify", verify),
    ]

    private static let filters = [
        "method", "path", "agent", "client", "token", "status", "since", "until", "rule", "body",
    ]

    private static func list(_ call: SimCall) throws -> SimResult {
        let limit = try call.count("limit", default: 1000)
        let (reader, match) = try read(call)
        var records = reader.records(match)
        if let text = call.query["ended_since"],
            let start = try JournalMatch(json: .object([("since", .string(text))]), at: "ended_since").since
        {
            records = records.filter { record in record.endedAt.map { $0 >= start } ?? false }
        }

        var entries = records.suffix(limit).map(reader.entry)
        if call.query["bodies"] == "true", let contents = call.cluster.journal.contents {
            var mask = TokenMask()
            for index in entries.indices {
                entries[index].body = contents[entries[index].number].flatMap { mask.contents(of: $0).body }
            }
        }

        var reply = Reply.json(entries)
        reply.headers.add(.simStart, Timestamp.rfc3339(nanoseconds: call.world.readyAt.nanoseconds))
        return .reply(reply)
    }

    private static func summarize(_ call: SimCall) throws -> SimResult {
        let (reader, match) = try read(call)
        return .json(reader.summary(match))
    }

    private static func read(_ call: SimCall) throws(FakeConsulError) -> (JournalReader, JournalMatch) {
        var match = try JournalMatch(json: fields(of: call.query), at: "")
        for parameter in call.query.pairs where parameter.name == "header" {
            guard let (name, value) = parameter.value.cut(at: ":") else {
                throw FakeConsulError("must be a name, a colon and a value", field: "header")
            }
            match.request.headers[name] = value.trimmingASCIISpaces()
        }

        let reader = call.world.journalReader
        try reader.check(match)
        return (reader, match)
    }

    private static func fields(of query: QueryParameters) -> JSONValue {
        .object(
            filters.compactMap { name in
                guard let text = query[name] else { return nil }
                let isNumber = name == "status" && Int(text) != nil
                return (name: name, value: isNumber ? .number(text) : .string(text))
            }
        )
    }

    private static func verify(_ call: SimCall) throws -> SimResult {
        var check = try JournalCheck(json: try call.body())
        check.countsSkippedTime = call.query["allow_skipped_time"] != "true"
        let reader = call.world.journalReader
        try reader.check(check.match)
        return .json(reader.verify(check))
    }
}
