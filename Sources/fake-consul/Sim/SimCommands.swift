// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Subcommand {
    static var simulation: [Subcommand] {
        [statusCommands, faultCommands, healthCommands, clockCommands, wireCommands, [saveSeedData]].flatMap { $0 }
    }

    static let sim = group(
        "sim",
        sections: [
            ("Inspect the simulation", ["status", "instances", "journal", "trace", "seed"]),
            ("Inject, list and undo faults", []),
            ("Processes", ["crash", "restart", "pause", "resume", "leave", "upgrade"]),
            ("Network", ["partition", "slow", "lose", "gray", "dns"]),
            (
                "Raft, disks and clocks",
                ["elect", "transfer-leadership", "lag", "recover", "fill-disk", "slow-disk", "skew-clock"]
            ),
            ("Service instances", ["health", "deregister", "scale", "deploy", "untidy"]),
            ("Virtual time", ["clock", "advance", "sleep"]),
            ("Manage the simulation", ["listen", "reset", "save"]),
        ],
        subcommands: simulation
    )

    /// Describes a subcommand of `sim`. Each one calls the simulation's HTTP API.
    static func sim(
        _ name: String,
        _ help: CommandHelp? = nil,
        action: @escaping @Sendable (CommandCall) throws -> Void
    ) -> Subcommand {
        let name = "sim " + name
        return Subcommand(name, help, flags: CommandHelp(of: "sim options").flags) { call in
            if (help ?? CommandHelp(of: name)).arguments == "[options]" {
                try call.rejectArguments()
            }
            try action(call)
        }
    }

    /// The subcommands that control the clock and reset the simulation.
    static let clockCommands: [Subcommand] = [
        sim("clock", action: clock),
        sim("advance", action: advance),
        sim("sleep") { call in
            let duration = try duration(call)
            try call.report(
                "POST",
                "/sim/v1/clock/sleep",
                body: Array(#"{"for":"\#(duration)"}"#.utf8),
                lines(after: "Slept for \(duration)")
            )
        },
        sim("reset", action: reset),
    ]

    private static func reset(_ call: CommandCall) throws {
        let simulation = try call.simulation
        var lines = ["Reset the simulation at \(simulation.address): removed its data, faults and journal"]
        if !simulation.dataDirectory.isEmpty {
            lines.append("Removed the agents' files from the data directory \(simulation.dataDirectory)")
        }
        try call.report("POST", "/sim/v1/reset") { response in
            lines + response.list("seed_data").map { "Seed data: " + $0.text }
        }
    }

    private static func clock(_ call: CommandCall) throws {
        switch call.arguments {
        case []:
            if call.values["rate"] != nil {
                throw CommandError("-rate: only works with `resume`")
            }
            try call.report("GET", "/sim/v1/clock", lines)
        case ["pause"]:
            try call.report(
                "PUT",
                "/sim/v1/clock",
                body: Array(#"{"mode":"paused"}"#.utf8),
                lines(after: "Paused the clock")
            )
        case ["resume"]:
            let rate = try call.number("rate") ?? 1
            try call.report(
                "PUT",
                "/sim/v1/clock",
                body: Array(#"{"mode":"running","rate":\#(rate)}"#.utf8),
                lines(after: "Resumed the clock")
            )
        default:
            let words = call.arguments.joined(separator: " ")
            throw CommandError("Expected `pause`, `resume` or no argument, not: \(words)")
        }
    }

    private static func advance(_ call: CommandCall) throws {
        if call.isOn("to-next-event") {
            try call.rejectArguments()
        }

        let duration = call.isOn("to-next-event") ? nil : Duration(goText: try duration(call))
        let dead = call.values["dead"]?.split(separator: ",").map(String.init) ?? []
        let heartbeats = try Heartbeats(call.values["heartbeats"], dead: dead)
        try call.report(
            "POST",
            "/sim/v1/clock/advance",
            body: heartbeats.json(advancingBy: duration),
            lines(
                after: "Advanced the clock " + (duration.map { "by " + GoDuration.format($0) } ?? "to the next event")
            )
        )
    }

    private static func duration(_ call: CommandCall) throws -> String {
        let text = try call.requiredArgument("a duration")
        guard Duration(goText: text) != nil else {
            throw CommandError("DURATION: must be a duration such as 30s, 1m30s or 24h, not \(text)")
        }
        return text
    }

    private static func lines(after action: String) -> (JSONValue) -> [String] {
        { [action + ": " + lines($0).joined(separator: "\n")] }
    }

    private static func lines(_ clock: JSONValue) -> [String] {
        let isPaused = clock["mode"]?.text == "paused"
        let next = clock.text("next_event")
        return [
            "\(clock.text("now")) " + (isPaused ? "(paused)" : "(running at rate \(clock["rate"]?.text ?? "1"))")
        ] + (isPaused && !next.isEmpty ? ["next event at \(next)"] : [])
    }

    static let statusCommands: [Subcommand] = [
        sim("status") { call in
            let names = call.arguments.joined(separator: ",").escaped
            try call.report("GET", "/sim/v1/cluster" + (names.isEmpty ? "" : "?agents=\(names)"), status)
        },
        sim("listen") { call in
            if call.arguments.isEmpty {
                throw CommandError("Expected the names of agents, such as c51")
            }

            let body = JSONValue.object([("agents", .array(call.arguments.map(JSONValue.string)))]).json
            try call.report("POST", "/sim/v1/listeners", body: body) { agents in
                agents.elements.map {
                    $0.list("http").first?.text ?? "\($0.text("name")) has no HTTP port"
                }
            }
        },
        sim("instances") { call in
            try call.report("GET", "/sim/v1/instances") { instanceTable($0.elements) }
        },
        sim("faults") { call in
            try call.report("GET", "/sim/v1/faults") { response in
                response.elements.isEmpty ? ["No active faults"] : response.elements.map(fault)
            }
        },
        sim("seed") { call in try call.report("GET", "/sim/v1/seed") { [$0.text("seed")] } },
        sim("trace") { call in
            let count = try call.integer("lines") ?? 20
            try call.report("GET", "/sim/v1/trace?lines=\(count)") { trace in
                let lines = trace.list("lines").map(\.text)
                return lines + ["hash \(trace.text("hash")) of \(trace.count("recorded", of: "line"))"]
            }
        },
        sim("elect") { call in
            let selector = try call.optionalArgument("a server").map { try AgentSelector($0) } ?? .follower
            let body = JSONValue.object([("candidate", .string(selector.description))])
            try call.report("POST", "/sim/v1/elections", body: body.json) {
                ["Candidate: " + $0.list("agents").map(\.text).joined(separator: ", ")]
            }
        },
    ]

    private static func status(_ cluster: JSONValue) -> [String] {
        var rows = [
            [
                "Agent", "DC", "Role", "Version", "Process", "Raft", "Voter", "Term", "Leader", "Last", "Commit",
                "Applied", "HTTP",
            ]
        ]

        for agent in cluster.list("agents") {
            let raft = agent["raft"]
            let leader = raft?.text("leader") ?? ""
            let vote = agent["voter"] == .bool(true) ? "yes" : "no"
            var row = ["name", "datacenter", "role", "consul_version", "process"].map { agent[$0]?.text ?? "" }
            row.append(raft?["state"]?.text ?? "-")
            row.append(agent.text("role") == "server" ? vote : "-")
            row.append(raft?["term"]?.text ?? "-")
            row.append(leader.isEmpty ? "-" : leader)
            row += ["last_index", "commit_index", "applied_index"].map { raft?[$0]?.text ?? "-" }
            rows.append(row + [agent.text("http")])
        }

        for group in cluster.list("groups") {
            let http = group.text("http")
            let first = group.text("agents").prefix { !" ,".contains($0) }
            rows.append(
                [
                    group.text("agents"),
                    group.text("datacenter"),
                    group.count("count", of: "client"),
                    group.text("consul_version"),
                    group.text("process"),
                ] + Array(repeating: "-", count: 7) + [http.isEmpty ? "none: sim listen \(first)" : http + " ..."]
            )
        }

        var lines = Terminal.table(rows)
        let servers = cluster.list("agents").filter { $0.text("role") == "server" }
        let multipliers = servers.map { $0.text("raft_multiplier") }.unique
        if !multipliers.isEmpty {
            lines.append("Timing: raft_multiplier " + multipliers.joined(separator: " and "))
        }

        lines += serviceLines(cluster.list("instances"))

        let links = cluster.list("links")
        lines += links.prefix(maxLinks).map(link)
        if links.count > maxLinks {
            lines.append("More links are affected: add -json to list them")
        }

        return lines + cluster.list("faults").map { (isPlanned($0) ? "In progress: " : "Fault ") + fault($0) }
    }

    /// The largest number of links to list. Isolating one rack cuts hundreds.
    private static let maxLinks = 20

    /// Returns true for a deployment or an upgrade.
    private static func isPlanned(_ fault: JSONValue) -> Bool {
        ["deploy", "upgrade"].contains(fault.text("kind"))
    }

    private static func link(_ link: JSONValue) -> String {
        var text = "Link \(link.text("from")) -> \(link.text("to")): "
        if link["cut"] == .bool(true) {
            let cut = link["reject"] == .bool(true) ? "cut, rejecting" : "cut"
            let only = link.list("only").map(\.text).joined(separator: " and ")
            guard !only.isEmpty else { return text + cut }
            text += "\(only) \(cut), "
        }

        let jitter = link["jitter"]?.text ?? "0s"
        let loss = link["loss"]?.text ?? "0/1"
        return text + "latency \(link.text("latency"))" + (jitter == "0s" ? "" : ", jitter \(jitter)")
            + (loss.hasPrefix("0/") ? "" : ", loss \(loss)")
    }

    /// The subcommands that inject and undo faults. There is one for each kind of fault, derived from its schema.
    /// `fail`, `wire` and `random-faults` take no selector, and are written by hand.
    static let faultCommands =
        Fault.names.filter { !["fail", "wire", "random_faults"].contains($0) }.map(inject) + [
            randomFaults,
            sim("undo") { try undo($0) },
            sim("heal") { call in
                try call.report("DELETE", "/sim/v1/faults") { response in
                    response.elements.isEmpty
                        ? ["No active faults"] : response.elements.map { undone($0, warning: lackOfEffect($0)) }
                }
            },
        ]

    /// Creates the subcommand for a kind of fault. The first field is its argument, and the others are its flags.
    private static func inject(_ kind: String) -> Subcommand {
        let codecs = Fault.codecs.filter { $0.name == kind }
        let members = codecs.flatMap(\.members).distinct
        let argument = members[0]
        let fields = members.dropFirst()
        let name = flagName(kind)
        var flags = fields.map { field in
            let isSwitch = if case .flag = field.schema { true } else { false }
            return FlagSet.Flag(
                flagName(field.name),
                isSwitch: isSwitch,
                placeholder: field.schema.placeholder,
                field.summary
            )
        }

        if !Fault.instantaneousKinds.contains(kind) {
            flags.append(
                FlagSet.Flag(
                    "for",
                    placeholder: "duration",
                    "Undo the fault after this much virtual time."
                )
            )
        }

        let help = faultHelp(of: name, summary: codecs[0].summary, flags: flags)
        return sim(name, help) { call in
            var call = call
            if kind == "scale", call.arguments.count == 2 {
                call.values["count"] = call.arguments.removeLast()
            }

            var members = [("kind", JSONValue.string(kind))]
            if let value = try value(of: argument, call) {
                members.append((argument.name, value))
            }

            for field in fields {
                guard let text = call.values[flagName(field.name)] else { continue }
                members.append((field.name, field.schema.value(of: text)))
            }

            if let lifetime = call.values["for"] {
                members.append(("for", .string(lifetime)))
            }

            let body = JSONValue.object(members).json
            // Validate locally, so that errors are reported even if no simulation is running.
            let injection = try Injection(body: body)
            if kind == "restart", !injection.fault.isInstantaneous, !call.isJSON {
                return try awaitRestart(call.send("POST", "/sim/v1/faults", body), call)
            }
            if kind == "upgrade", !call.isJSON {
                return try follow(call.send("POST", "/sim/v1/faults", body), call)
            }
            if kind == "deploy", !call.isJSON {
                return try deploy(body, call)
            }
            if kind == "scale" {
                return try scale(body, call)
            }

            try call.report("POST", "/sim/v1/faults", body: body) { [fault($0)] }
        }
    }

    /// Waits until restarted agents are running again, as `systemctl restart` does. Returns early if the clock is
    /// paused.
    private static func awaitRestart(_ response: ConsulResponse, _ call: CommandCall) throws {
        guard let restart = JSONValue.reading(response.body) else { return }

        Terminal.print(fault(restart))
        while try call.read("faults").elements.contains(where: { $0.text("id") == restart.text("id") }) {
            if try call.read("clock").text("mode") == "paused" {
                return Terminal.print("The clock is paused: run `sim advance` to continue the restart")
            }
            usleep(50_000)
        }
    }

    /// Prints the advisories and the progress of an upgrade until it finishes. Returns early if the clock is paused.
    private static func follow(_ response: ConsulResponse, _ call: CommandCall) throws {
        guard var upgrade = JSONValue.reading(response.body) else { return }

        let id = upgrade.text("id")
        Terminal.print(fault(.object(upgrade.members.filter { $0.name != "waits_for" })))
        var printedAdvisories = 0
        var blocker = ""

        while true {
            for advisory in upgrade.list("advisories").dropFirst(printedAdvisories) {
                Terminal.print("! " + advisory.text)
            }

            if let new = upgrade["waits_for"]?.text, new != blocker {
                Terminal.print("Waiting for " + new)
            }

            printedAdvisories = upgrade.list("advisories").count
            blocker = upgrade.text("waits_for")

            if try call.read("clock").text("mode") == "paused" {
                return Terminal.print(
                    "The clock is paused: continue the upgrade with `sim advance`, and check it with `sim faults`"
                )
            }

            usleep(100_000)
            guard let next = try call.read("faults").elements.first(where: { $0.text("id") == id }) else {
                break
            }

            upgrade = next
        }

        let chosen = Set(upgrade.list("agents").map(\.text))
        let release = upgrade.text("to")
        let rest = try call.read("cluster").list("agents").filter {
            chosen.contains($0.text("name")) && $0.text("consul_version") != release
        }
        guard let first = rest.first?.text("name") else {
            let outage = longestTimeWithoutLeader(during: id, in: try call.read("history"))
            let tenths = Int((outage * 10).rounded())
            return Terminal.print(
                "upgrade finished: \(counted(chosen.count, "agent")) on \(release), "
                    + "longest time without a leader \(tenths / 10).\(tenths % 10)s"
            )
        }

        let others = rest.count > 1 ? " and \(rest.count - 1) more" : ""
        throw CommandError("upgrade stopped: \(first)\(others) not upgraded to \(release)")
    }

    /// Returns the longest time, in seconds, for which one of a fault's datacenters had no leader during the fault.
    private static func longestTimeWithoutLeader(during id: String, in history: JSONValue) -> Double {
        guard let fault = history.list("faults").last(where: { $0.text("id") == id }),
            let start = Double(fault.text("from")),
            let end = Double(fault.text("to"))
        else {
            return 0
        }

        let agents = history.list("agents")
        let names = Set(fault.list("names").map(\.text))
        var longest = 0.0
        for datacenter in Set(agents.filter { names.contains($0.text("name")) }.map { $0.text("datacenter") }) {
            var leaders: Set<Int> = []
            var lastChange = start

            // Each state is `[agent, since, phase, term]`, oldest first.
            for state in history.list("states").map(\.elements) where state.count >= 3 {
                guard let agent = Int(state[0].text),
                    agents.indices.contains(agent),
                    agents[agent].text("datacenter") == datacenter,
                    let since = Double(state[1].text),
                    leaders.contains(agent) != (state[2].text == "leader")
                else {
                    continue
                }

                let time = min(max(since, start), end)
                if leaders.isEmpty {
                    longest = max(longest, time - lastChange)
                }
                leaders.formSymmetricDifference([agent])
                lastChange = time
            }

            if leaders.isEmpty {
                longest = max(longest, end - lastChange)
            }
        }

        return longest
    }

    /// Returns the flag for a field. An upgrade's `-wait` is the field `waits`, because every scenario step already has
    /// a `wait`.
    static func flagName(_ field: String) -> String {
        field == "waits" ? "wait" : String(field.map { $0 == "_" ? "-" : $0 })
    }

    private static func value(of argument: Schema.Member, _ call: CommandCall) throws -> JSONValue? {
        if case .list(let group) = argument.schema {
            return call.arguments.isEmpty ? nil : .array(call.arguments.map(group.value))
        }
        let text =
            argument.isRequired ? try call.requiredArgument("a selector") : try call.optionalArgument("a selector")
        return text.map { argument.schema.value(of: $0) }
    }

    /// Combines a fault's section in `commands.txt` with the summary and the flags from its codec.
    private static func faultHelp(of name: String, summary: String, flags: [FlagSet.Flag]) -> CommandHelp {
        let section = CommandHelp(of: "sim " + name)
        let details = section.details.split(separator: "\n", omittingEmptySubsequences: false).map(expanded)
        return CommandHelp(
            summary: summary,
            arguments: section.arguments,
            introduction: section.introduction,
            flags: flags,
            details: details.joined(separator: "\n")
        )
    }

    private static let selectorHelp = CommandHelp(of: "selectors").introduction

    /// Returns the text for a line of help that is a placeholder, and any other line unchanged.
    private static func expanded(_ line: Substring) -> String {
        switch String(line) {
        case "{selectors}":
            return selectorHelp
        case "{variations}":
            return DataVariation.allCases.map { "    \($0.rawValue)" }.joined(separator: "\n")
        default:
            return String(line)
        }
    }

    static func fault(_ value: JSONValue) -> String {
        if value.text("kind") == "scale" {
            return "\(value.text("service")): \(value.count("count", of: "instance"))"
        }

        let until = value["until"].map { " until \($0.text)" } ?? ""
        let wait = value["waits_for"].map { ", waiting for \($0.text)" } ?? ""
        let counters = value["matched"].map { ": matched \($0.text), applied \(value.text("applied"))" } ?? ""
        let held = value["held"].map { ", holding \($0.text)" } ?? ""
        return "\(value.text("id")) \(value.text("summary"))\(until)\(wait)\(counters)\(held)"
    }

    private static func undo(_ call: CommandCall) throws {
        let id = try call.requiredArgument("a fault's ID, such as f1")
        let response = try call.send("DELETE", "/sim/v1/faults/" + id.escaped, [])
        let verdict = lackOfEffect(response.json).map(Verdict.inconclusive)
        call.print(response) { [undone($0)] }
        if let verdict, !call.isJSON {
            Terminal.printReport(verdict.description)
        }
        try verdict.map(call.requirePass)
    }

    /// Returns the reason if a fault is known to have touched nothing.
    private static func lackOfEffect(_ fault: JSONValue) -> String? {
        fault.text("verdict") == "inconclusive" ? fault.text("reason") : nil
    }

    /// Describes a fault that was undone. A deployment or an upgrade only stops; it is not rolled back.
    private static func undone(_ value: JSONValue, warning: String? = nil) -> String {
        let line = (isPlanned(value) ? "Stopped: " : "Undone: ") + fault(value)
        return (warning ?? value["warning"]?.text).map { "\(line)\nWarning: \($0)" } ?? line
    }
}

extension JSONValue {
    /// Returns an integer member followed by a noun, such as `2 instances`.
    func count(_ name: String, of noun: String) -> String {
        counted(Int(text(name)) ?? 0, noun)
    }
}
