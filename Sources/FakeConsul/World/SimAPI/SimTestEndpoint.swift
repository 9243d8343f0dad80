// SPDX-License-Identifier: MIT

/// The endpoints for the beginning and the end of a test, which keep the fixtures of all languages free of rules.
enum SimTestEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.post, "/sim/v1/environment", checkEnvironment),
        (.post, "/sim/v1/test/begin", begin),
        (.post, "/sim/v1/test/check", check),
        (.post, "/sim/v1/test/end", end),
        (.get, "/sim/v1/test/report", report),
    ]

    private static func checkEnvironment(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let names = try fields.texts("variables", upTo: 100_000) ?? []
        try fields.finish()

        do throws(FakeConsulError) {
            try call.world.checkEnvironment(names)
        } catch {
            throw ConsulError(.conflict, error.reason)
        }
        return .json(JSONValue.object([]))
    }

    private static func begin(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let clearsJournal = try fields.bool("clear_journal") ?? true
        try fields.finish()
        return .command(.task(.beginTest(clearsJournal: clearsJournal)))
    }

    private static func end(_ call: SimCall) throws -> SimResult {
        try call.fields().finish()
        return .command(.task(.endTest))
    }

    private static func check(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let ids = try fields.texts("faults", upTo: 10_000)?.map { text -> FaultID in
            guard let id = FaultID(text) else { throw SimFaultEndpoint.unknown(text) }
            return id
        }
        try fields.finish()

        let isText = try wantsText(call)
        let (gaps, warnings) = call.world.judgeFaults(ids)
        let reason: String? = gaps.isEmpty ? nil : gaps.joined(separator: "; ")
        guard isText else { return .json(["inconclusive": reason, "warnings": warnings] as JSONMembers) }
        return .reply(Reply(reason == nil ? .ok : .conflict, body: .text(reason ?? warnings.joined(separator: "\n"))))
    }

    private static func report(_ call: SimCall) throws -> SimResult {
        let text = call.world.testReport.joined(separator: "\n")
        return try wantsText(call) ? .reply(Reply(.ok, body: .text(text))) : .json(["text": text] as JSONMembers)
    }

    private static func wantsText(_ call: SimCall) throws(FakeConsulError) -> Bool {
        let format = call.query["format"] ?? "json"
        guard format == "json" || format == "text" else {
            throw FakeConsulError("must be json or text, not \(GoQuote.quote(format))", field: "format")
        }
        return format == "text"
    }
}
