// SPDX-License-Identifier: MIT

import FakeConsul

extension Subcommand {
    static let wireCommands: [Subcommand] = [
        sim("wire", action: wire),
        sim("fail", action: fail),
        sim("journal", action: journal),
    ]

    private static func wire(_ call: CommandCall) throws {
        let words = call.arguments
        if call.isOn("in-flight"), words.first != "add" {
            throw CommandError("-in-flight requires `add RULE`")
        }

        switch (words.first, words.count) {
        case (nil, _):
            try call.report("GET", "/sim/v1/wire") { response in
                response.elements.isEmpty ? ["No rules"] : response.elements.map(rule)
            }
        case ("add", 2):
            var body = Array(words[1].utf8)
            if call.isOn("in-flight"), case .object(var members)? = JSONValue.reading(body) {
                members.append(("includes_in_flight", .bool(true)))
                body = JSONValue.object(members).json
            }
            try call.report("POST", "/sim/v1/wire", body: body) { [rule($0)] }
        case ("remove", 2):
            try call.report("DELETE", "/sim/v1/wire/" + words[1].escaped) { ["Removed: \(rule($0))"] }
        case ("clear", 1):
            try call.report("DELETE", "/sim/v1/wire") { $0.elements.map { "Removed: \(rule($0))" } }
        default:
            throw CommandError("Expected `add RULE`, `remove ID`, `clear` or no arguments")
        }
    }

    static func rule(_ value: JSONValue) -> String {
        "\(value.text("id")): matched \(value.text("matched")), applied \(value.text("applied"))"
    }

    private static func fail(_ call: CommandCall) throws {
        let words = call.arguments
        if call.values["for"] != nil, words.count != 1 || words == ["clear"] {
            throw CommandError("-for: requires the name of a failure to start")
        }

        switch (words.first, words.count) {
        case (nil, _):
            try call.report("GET", "/sim/v1/failures") { $0.elements.map(failure) }
        case ("end", 2):
            try call.report("DELETE", "/sim/v1/failures/" + words[1].escaped) { ["Ended: \(failure($0))"] }
        case ("clear", 1):
            try call.report("DELETE", "/sim/v1/failures") { $0.elements.map { "Ended: \(failure($0))" } }
        case (let name?, 1):
            var members = [("name", JSONValue.string(name))]
            if let lifetime = call.values["for"] {
                members.append(("for", .string(lifetime)))
            }
            try call.report("POST", "/sim/v1/failures", body: JSONValue.object(members).json) {
                ["Started: \($0.text("id")) \(failure($0))"]
            }
        default:
            throw CommandError("Expected the name of a failure, `end NAME`, `end ID`, `clear` or no arguments")
        }
    }

    private static func failure(_ value: JSONValue) -> String {
        "\(value.text("name")): \(value.text("summary"))"
    }

    private static let filters = ["method", "path", "agent", "status", "rule", "limit"]

    private static let expectations = [
        "at-least", "at-most", "exactly", "at-most-per-second", "no-index-older-than",
    ]

    private static func journal(_ call: CommandCall) throws {
        if call.arguments == ["clear"] {
            return try call.report("DELETE", "/sim/v1/journal") { response in
                ["Removed \(response.count("deleted", of: "request"))"]
            }
        }

        try call.rejectArguments()
        let expected = expectations.filter { call.values[$0] != nil }
        guard let expectation = expected.first else { return try list(call) }
        guard expected.count == 1 else { throw CommandError("Pass only one expectation at a time") }

        let response = try call.send("POST", "/sim/v1/journal/verify", check(expectation, call))
        let verdict = JSONValue.reading(response.body) ?? .null
        let lines = [verdict.text("reason")] + verdict.list("violations").map(entry)
        Terminal.print(call.isJSON ? response.text : lines.joined(separator: "\n"))

        if verdict["passed"] != .bool(true) {
            throw CommandError("FAIL: the requests do not meet the expectation")
        }
    }

    private static func list(_ call: CommandCall) throws {
        let query = filters.compactMap { filter in
            call.values[filter].map { "\(filter)=\(PercentEncoding.encodeQueryPart($0))" }
        }
        let filter = query.isEmpty ? "" : "?" + query.joined(separator: "&")

        if call.isOn("summary") {
            if call.values["limit"] != nil {
                throw CommandError("-limit: cannot be combined with -summary")
            }
            return try summarize(call, filter)
        }

        try call.report("GET", "/sim/v1/journal" + filter) { $0.elements.map(entry) }
    }

    private static func summarize(_ call: CommandCall, _ query: String) throws {
        try call.report("GET", "/sim/v1/journal/summary" + query) { response in
            let head = ["Client", "Request", "Status", "Count", "Per minute", "Pause"]
            return Terminal.table(
                [head]
                    + response.elements.map { group in
                        let pauses = ["shortest_pause", "longest_pause", "median_pause"].compactMap { group[$0]?.text }
                        let range =
                            Set(pauses).count > 1 ? "\(pauses[0]) to \(pauses[1]), median \(pauses[2])" : pauses.first
                        return [
                            group.text("client"),
                            "\(group.text("method")) \(group.text("path"))",
                            group.text("status"),
                            group.text("count"),
                            group["per_minute"]?.text ?? "",
                            range ?? "",
                        ]
                    }
            )
        }

        if call.isJSON {
            return
        }

        let instances = JSONValue.reading(try call.send("GET", "/sim/v1/instances").body)?.elements ?? []
        for instance in instances where !instance.text("diagnostic").isEmpty {
            Terminal.print("\(instance.text("name")): \(instance.text("diagnostic"))")
        }
    }

    private static func check(_ flag: String, _ call: CommandCall) -> [UInt8] {
        let conditions = filters.dropLast().compactMap { filter in
            call.values[filter].map { text in
                (name: filter, value: filter == "status" ? Schema.integer.value(of: text) : .string(text))
            }
        }

        let name = flag.map { $0 == "-" ? "_" : String($0) }.joined()
        let value = Schema.integer.value(of: call.values[flag] ?? "")
        return JSONValue.object([("match", .object(conditions)), (name, value)]).json
    }

    private static func entry(_ value: JSONValue) -> String {
        let query = value.text("query")
        let path = value.text("path") + (query.isEmpty ? "" : "?" + query)
        let status = (value["status"] ?? value["dns_status"])?.text ?? "-"
        let head = ["at", "agent", "method"].map { value[$0]?.text ?? "" }.joined(separator: " ")
        return "\(head) \(path) \(status)" + (value["duration"].map { " \($0.text)" } ?? "")
            + (value["rule"].map { " rule \($0.text)" } ?? "")
    }
}
