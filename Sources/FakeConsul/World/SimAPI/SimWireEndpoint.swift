// SPDX-License-Identifier: MIT

enum SimWireEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.get, "/sim/v1/wire", { .json($0.world.rules) }),
        (.post, "/sim/v1/wire", add),
        (.delete, "/sim/v1/wire", removeAll),
        (.get, "/sim/v1/wire/", { .json(try find($0.tail, in: $0.world)) }),
        (.delete, "/sim/v1/wire/", remove),
    ]

    private static func add(_ call: SimCall) throws -> SimResult {
        let rule = try WireRule(json: try call.body())
        return .json(try find(try call.world.addRule(rule), in: call.world))
    }

    private static func removeAll(_ call: SimCall) -> SimResult {
        let rules = call.world.rules
        for entry in rules {
            call.world.removeRule(entry.rule.id)
        }
        return .json(rules)
    }

    private static func remove(_ call: SimCall) throws -> SimResult {
        let entry = try find(call.tail, in: call.world)
        call.world.removeRule(entry.rule.id)
        return .json(entry)
    }

    private static func find(_ id: String, in world: World) throws -> WireRuleTable.Entry {
        guard let entry = world.rules.first(where: { $0.rule.id == id }) else {
            throw ConsulError.notFound("unknown rule \(GoQuote.quote(id))")
        }
        return entry
    }
}

extension WireRuleTable.Entry: JSONWritable {}

enum SimJournalEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.get, "/sim/v1/journal", list),
        (.get, "/sim/v1/journal/summary", summarize),
        (.delete, "/sim/v1/journal", clear),
        (.post, "/sim/v1/journal/verify", verify),
    ]

    private static let filters = [
        "method", "path", "agent", "client", "token", "status", "since", "until", "rule",
    ]

    private static func list(_ call: SimCall) throws -> SimResult {
        let limit = try call.count("limit", default: 1000)
        let (reader, match) = try read(call)
        return .json(reader.entries(match, limit: limit))
    }

    private static func summarize(_ call: SimCall) throws -> SimResult {
        let (reader, match) = try read(call)
        return .json(reader.summary(match))
    }

    private static func read(_ call: SimCall) throws(FakeConsulError) -> (JournalReader, JournalMatch) {
        let match = try JournalMatch(json: fields(of: call.query), at: "")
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

    private static func clear(_ call: SimCall) -> SimResult {
        let count = call.cluster.journal.inOrder.count
        call.cluster.journal.clear()
        return .json(["deleted": count])
    }

    private static func verify(_ call: SimCall) throws -> SimResult {
        let check = try JournalCheck(json: try call.body())
        let reader = call.world.journalReader
        try reader.check(check.match)
        return .json(reader.verify(check))
    }
}
