// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Subcommand {
    static let wireCommands: [Subcommand] = [
        sim("wire") { try inject(.wire(WireRule($0)), $0) },
        sim("fail", action: fail),
        sim("journal", action: journal),
    ]

    private static func fail(_ call: CommandCall) throws {
        if call.arguments.isEmpty, call.values["for"] == nil {
            return try call.report("GET", "/sim/v1/failures") { failures in
                failures.elements.map { "\($0.text("name")): \($0.text("summary"))" }
            }
        }

        let failure = try FailureMode.find(call.requiredArgument("the name of a failure"))
        try inject(.fail(failure, agent: call.values["agent"]), call)
    }

    private static func inject(_ new: Fault, _ call: CommandCall) throws {
        var members = Injection(new).json.members
        if let lifetime = call.values["for"] {
            members.append(("for", .string(lifetime)))
        }
        try call.report("POST", "/sim/v1/faults", body: JSONValue.object(members).json) { [fault($0)] }
    }

    private static let filters = ["method", "path", "agent", "status", "rule", "limit"]

    private static let expectations = [
        "at-least", "at-most", "exactly", "at-most-per-second", "no-index-older-than",
    ]

    private static func journal(_ call: CommandCall) throws {
        let expected = expectations.filter { call.values[$0] != nil }
        if call.isOn("follow"), !expected.isEmpty || !call.arguments.isEmpty || call.isOn("summary") {
            throw CommandError("-follow: cannot be combined with clear, -summary or an expectation")
        }

        if call.arguments == ["clear"] {
            guard expected.isEmpty else { throw CommandError("clear: cannot be combined with an expectation") }
            return try call.report("DELETE", "/sim/v1/journal") { response in
                ["Removed \(response.count("deleted", of: "request"))"]
            }
        }

        try call.rejectArguments()
        guard let expectation = expected.first else { return try list(call) }
        guard expected.count == 1 else { throw CommandError("Pass only one expectation at a time") }
        guard call.values["limit"] == nil else { throw CommandError("-limit: cannot be combined with an expectation") }

        let target = "/sim/v1/journal/verify?allow_skipped_time=\(call.isOn("allow-skipped-time"))"
        let response = try call.send("POST", target, check(expectation, call))
        let result = JSONValue.reading(response.body) ?? .null
        let reason = result.text("reason")
        guard result.text("verdict") != "passed" else {
            return call.isJSON ? Terminal.print(response.text) : Terminal.printReport("PASS: " + reason)
        }

        let verdict: Verdict = result.text("verdict") == "inconclusive" ? .inconclusive(reason) : .failed(reason)
        let lines = [verdict.description] + result.list("violations").map(entry)
        call.isJSON ? Terminal.print(response.text) : Terminal.printReport(lines.joined(separator: "\n"))

        let status = verdict.exitStatus(allowingInconclusive: call.allowsInconclusive)
        if status != 0 {
            let hint =
                result["lacks_only_skipped_time"] == .bool(true)
                ? "If no client was waiting for a timer, pass -allow-skipped-time"
                : "The check lacks evidence. To accept that, pass -allow-inconclusive"
            throw CommandError(verdict.isFailure ? "The requests do not meet the expectation" : hint, status: status)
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

        let resource = "journal?" + (["bodies=true"] + query).joined(separator: "&")
        if call.isOn("follow") {
            return try follow(resource, call)
        }
        try call.report("GET", "/sim/v1/" + resource) { $0.elements.isEmpty ? ["No requests"] : $0.elements.map(entry) }
    }

    /// Prints each request when it has ended, until the command is interrupted or the simulation stops.
    private static func follow(_ resource: String, _ call: CommandCall) throws {
        // Numbers start again after a reset.
        let identify = { (request: JSONValue) in ["number", "at", "client"].map { request.text($0) } }
        var limit = try call.integer("limit") ?? 1000
        guard limit >= 0 else { throw CommandError("-limit: must not be negative") }

        let unlimited = resource.split(separator: "&").filter { !$0.hasPrefix("limit=") }.joined(separator: "&")
        var since = "1970-01-01T00:00:00Z"
        var seen: Set<[String]> = []
        var worldStart: String?
        while true {
            // The clock is read first, so that the rounds overlap and miss no request.
            let now = try call.read("clock").text("now")
            let query = "&limit=\(Int.max)&ended_since=\(PercentEncoding.encodeQueryPart(since))"
            let response = try call.send("GET", "/sim/v1/" + unlimited + query)
            let start = response.header("X-Sim-Start")
            if let previous = exchange(&worldStart, with: start), previous != start {
                Terminal.printError("The simulation was reset. The requests just before that may be missing.")
            }

            let requests = JSONValue.reading(response.body)?.elements ?? []
            for request in requests.suffix(limit) where !seen.contains(identify(request)) {
                Terminal.print(call.isJSON ? request.orderedJSON : entry(request))
            }

            seen = Set(requests.map(identify))
            since = now
            limit = .max
            usleep(250_000)
        }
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

    /// Describes a request's client and its token: `127.0.0.1:50412 curl/8.5.0 with token 1b3f0c52 "router"`.
    private static func sender(of request: JSONValue) -> String {
        let parts = ["process", "client", "user_agent"].map { request.text($0).shortened(to: 60) }
        let client = parts.filter { !$0.isEmpty }.joined(separator: " ")
        guard request["token"] != nil else { return client }
        guard let accessor = request["token_accessor"]?.text else { return client + " with an unknown token" }

        let description = request.text("token_description").shortened(to: 60)
        return "\(client) with token \(accessor.prefix(8))"
            + (description.isEmpty ? "" : " " + GoQuote.quote(description))
    }

    private static func entry(_ value: JSONValue) -> String {
        let query = value.text("query")
        let path = value.text("path") + (query.isEmpty ? "" : "?" + query)
        let status = (value["status"] ?? value["dns_status"])?.text ?? "-"
        let head = ["at", "agent", "method"].map { value[$0]?.text ?? "" }.joined(separator: " ")
        var line = "\(head) \(path) \(status)"
        line += value["duration"].map { " \($0.text)" } ?? ""
        line += value["rule"].map { " rule \($0.text)" } ?? ""
        line += " from " + sender(of: value)

        let reason = value.text("explanation")
        if !reason.isEmpty, reason != "wire rule " + value.text("rule") {
            line += " (\(reason.shortened(to: 500)))"
        }
        if let body = value["body"] {
            line +=
                " body: " + body.text.split(whereSeparator: \.isWhitespace).joined(separator: " ").shortened(to: 200)
        }
        return line
    }
}
