// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    static var members: [Subcommand] {
        [listMembers, info, join, leave, forceLeave, keyring, reload, rtt, monitor]
    }

    private static let listMembers: Subcommand = consul("members", apiOptions: .agent) { call in
        let pattern = try call.withErrorPrefix("Failed to compile status regexp") {
            try RegularExpression(call.values["status"] ?? ".*")
        }
        let segment = call.values["segment"] ?? "_all"
        let response = try call.fetch(
            "/v1/agent/members",
            ["segment": segment, "wan": call.isOn("wan") ? "1" : nil, "filter": call.nonEmptyValue("filter")],
            or: "Error retrieving members"
        )

        let members = response.elements
            .map { Member($0, isOfAllSegments: segment == "_all") }
            .filter { pattern.isMatch($0.status) }
            .sorted { $0.sortKey.lexicographicallyPrecedes($1.sortKey) }

        if members.isEmpty {
            throw CommandError("", status: 2)
        }

        let rows =
            call.isOn("detailed")
            ? [["Node", "Address", "Status", "Tags"]] + members.map(\.details)
            : [["Node", "Address", "Status", "Type", "Build", "Protocol", "DC", "Partition", "Segment"]]
                + members.map(\.row)

        Terminal.table(rows).forEach(Terminal.print)
    }

    private static let join: Subcommand = consul("join", apiOptions: .agent) { call in
        if call.arguments.isEmpty {
            throw call.usageError("At least one address to join must be specified.")
        }

        let consul = try call.consul()
        let query = call.isOn("wan") ? [(name: "wan", value: "1")] : []
        var count = 0
        for address in call.arguments {
            do {
                try consul.put("/v1/agent/join/" + address.escaped, query)
                count += 1
            } catch {
                Terminal.printError("Error joining address '\(address)': \(error)")
            }
        }

        if count == 0 {
            throw CommandError("Failed to join any nodes.")
        }

        Terminal.print("Successfully joined cluster by contacting \(count) nodes.")
    }

    private static let leave: Subcommand = consul("leave", apiOptions: .agent) { call in
        if !call.arguments.isEmpty {
            Terminal.printError("Error found unexpected args: [\(call.arguments.joined(separator: " "))]")
            Terminal.print(Self.leave.usage())
            throw CommandError("")
        }

        let consul = try call.consul()
        try call.withErrorPrefix("Error leaving") { try consul.put("/v1/agent/leave") }
        Terminal.print("Graceful leave complete")
    }

    private static let forceLeave: Subcommand = consul("force-leave", apiOptions: .agent) { call in
        guard call.arguments.count == 1 else {
            throw call.usageError("A single node name must be specified to force leave.")
        }

        let consul = try call.consul()
        try call.withErrorPrefix("Error force leaving") {
            try consul.put(
                "/v1/agent/force-leave/" + call.arguments[0].escaped,
                ["prune", "wan"].filter(call.isOn).map { ($0, "1") }
            )
        }
    }

    private static let info: Subcommand = consul("info", apiOptions: .agent) { call in
        let agent = try call.fetch("/v1/agent/self", or: "Error querying agent")
        guard let statistics = agent["Stats"] else {
            throw CommandError("Agent response did not contain 'Stats' key: \(agent.compact)")
        }

        for (name, values) in statistics.sortedMembers {
            Terminal.print(name + ":")
            for (name, value) in values.sortedMembers {
                Terminal.print("\t\(name) = \(value.text)")
            }
        }
    }

    private static let reload: Subcommand = consul("reload", apiOptions: .agent) { call in
        let consul = try call.consul()
        try call.withErrorPrefix("Error reloading") { try consul.put("/v1/agent/reload") }
        Terminal.print("Configuration reload triggered")
    }

    private static let monitor: Subcommand = consul("monitor", apiOptions: .agent) { call in
        let consul = try call.consul()
        let isJSON = call.isOn("log-json")
        let level = call.values["log-level"] ?? "INFO"
        let query = [
            (name: "loglevel", value: level),
            ("logjson", isJSON ? "true" : ""),
        ].filter { !$0.value.isEmpty }

        for number in [SIGINT, SIGTERM] {
            _ = signal(number) { _ in _exit(0) }
        }

        var rest: [UInt8] = []
        var hasStarted = false
        do {
            try call.withErrorPrefix(isJSON ? "Error starting JSON monitor" : "Error starting monitor") {
                try consul.send("GET", "/v1/agent/monitor", query, timeout: .seconds(1 << 31)) { chunk in
                    hasStarted = true
                    rest += chunk

                    if let end = rest.lastIndex(of: UInt8(ascii: "\n")) {
                        Terminal.print(Array(rest[..<end]))
                        rest.removeSubrange(...end)
                    }

                    return true
                }
            }
        } catch let failure as CommandError where !hasStarted && !failure.message.hasSuffix("unexpected EOF") {
            throw failure
        } catch {}

        if !rest.isEmpty {
            Terminal.print(rest)
        }

        Terminal.print("\nRemote side ended the monitor! This usually means that the")
        Terminal.print("remote side has exited or crashed.")
        throw CommandError("")
    }

    static let keyring: Subcommand = consul("keyring", apiOptions: .agent, action: manageKeys)

    private static func manageKeys(_ call: CommandCall) throws {
        let changes = [
            ("install", "POST", "Installing new gossip encryption key..."),
            ("use", "PUT", "Changing primary gossip encryption key..."),
            ("remove", "DELETE", "Removing gossip encryption key..."),
        ].filter { !call.values[$0.0, default: ""].isEmpty }

        let lists = ["list", "list-primary"].filter(call.isOn)
        if changes.isEmpty, lists.isEmpty {
            throw CommandError(keyring.usage())
        }
        if changes.count + lists.count > 1 {
            throw CommandError("Only a single action is allowed")
        }

        let factor = call.values["relay-factor"].flatMap { Int($0) } ?? 0
        guard (0...5).contains(factor) else {
            throw CommandError("Error parsing relay factor: Relay factor must be in range: [0, 5]")
        }

        if call.isOn("local-only"), !call.isOn("list") {
            throw CommandError("Error validating local-only: local-only can only be set for list requests")
        }

        let consul = try call.consul()
        let path = "/v1/operator/keyring"
        var query = factor == 0 ? [] : [(name: "relay-factor", value: "\(factor)")]
        if let (flag, method, text) = changes.first {
            Terminal.print("==> " + text)
            let body = JSONValue.object([("Key", .string(call.values[flag] ?? ""))]).json
            try call.withErrorPrefix("error") { try consul.send(method, path, query, body) }
            return
        }

        let isPrimary = call.isOn("list-primary")
        Terminal.print("==> Gathering installed \(isPrimary ? "primary " : "")encryption keys...")

        if call.isOn("local-only") {
            query.append(("local-only", "true"))
        }

        for pool in try call.withErrorPrefix("error", { try consul.get(path, query) }).elements {
            let segment = pool.text("Segment")
            let name = pool["WAN"] == .bool(true) ? "WAN" : "\(pool.text("Datacenter")) (LAN)"
            let messages = pool["Messages"]?.sortedMembers.map { "  ===> \($0.name): \($0.value.text)" } ?? []
            let keys = pool[isPrimary ? "PrimaryKeys" : "Keys"]?.sortedMembers.map {
                "  \($0.name) [\($0.value.text)/\(pool["NumNodes"]?.text ?? "0")]"
            }
            let title = "\n" + name + (segment.isEmpty ? "" : " [\(segment)]") + ":"
            Terminal.print(([title] + messages + (keys ?? [])).joined(separator: "\n"))
        }
    }

    static let rtt: Subcommand = consul("rtt", apiOptions: .agent) { call in
        guard (1...2).contains(call.arguments.count) else {
            throw call.usageError("One or two node names must be specified")
        }

        let consul = try call.consul()
        let isWAN = call.isOn("wan")
        var nodes = call.arguments
        if nodes.count == 1 {
            let agent = try call.fetch("/v1/agent/self", of: consul, or: "Unable to look up agent info")
            let names = ["NodeName", "Datacenter"].map { agent["Config"]?[$0]?.text ?? "" }
            nodes.append(isWAN ? names.joined(separator: ".") : names[0])
        }

        if isWAN,
            nodes.contains(where: { $0.split(separator: ".", omittingEmptySubsequences: false).count != 2 })
        {
            throw CommandError("Node names must be specified as <node name>.<datacenter> with -wan")
        }

        let path = "/v1/coordinate/" + (isWAN ? "datacenters" : "nodes")
        let response = try call.fetch(path, of: consul, or: "Error getting coordinates")
        let found = nodes.map { coordinates(of: $0, isWAN: isWAN, response) }

        // Only coordinates of the same area or segment have a distance.
        guard let area = found[0].keys.sorted().first(where: { found[1][$0] != nil }),
            let first = found[0][area],
            let second = found[1][area]
        else {
            let missing = !isWAN && found[1].isEmpty && !found[0].isEmpty ? nodes[1] : nodes[0]
            throw CommandError("Could not find a coordinate for node \(GoQuote.quote(missing))")
        }

        let time = (Double(first.distance(to: second) ?? 0) / 1e6).fixed(digits: 3)
        Terminal.print(
            "Estimated \(nodes[0]) <-> \(nodes[1]) rtt: \(time) ms (using \(isWAN ? "WAN" : "LAN") coordinates)"
        )
    }

    /// The coordinates of a node by network segment, or those of `NODE.DATACENTER` by gossip area.
    private static func coordinates(
        of name: String,
        isWAN: Bool,
        _ response: JSONValue
    ) -> [String: Coordinate] {
        let parts = isWAN ? name.split(separator: ".", omittingEmptySubsequences: false).map(String.init) : [name]
        let areas =
            isWAN
            ? response.elements.filter {
                $0["Datacenter"]?.text == parts[1]
            }
            : [["Coordinates": response]]

        var found: [String: Coordinate] = [:]
        for area in areas {
            for entry in area.list("Coordinates") where entry["Node"]?.text.lowercased() == parts[0].lowercased() {
                found[(area["AreaID"] ?? entry["Segment"])?.text ?? ""] = Coordinate(entry["Coord"] ?? .null)
            }
        }

        return found
    }
}

private struct Member {
    let name: String
    let status: String
    private let address: String
    private let tags: [String: String]

    init(_ json: JSONValue, isOfAllSegments: Bool) {
        name = json.text("Name")
        let statuses = ["none", "alive", "leaving", "left", "failed"]
        let number = Int(json.text("Status")) ?? 0
        status = statuses.indices.contains(number) ? statuses[number] : "unknown MemberStatus: \(number)"
        let host = IPAddress(json.text("Addr")).map(\.description) ?? ""
        address = host.withPort(json["Port"]?.text ?? "0")
        var tags = Dictionary(json["Tags"]?.sortedMembers.map { ($0.name, $0.value.text) } ?? []) { $1 }

        if tags["ap", default: ""].isEmpty {
            tags["ap"] = "default"
        }

        if isOfAllSegments, tags["role"] == "consul" {
            tags["segment"] = "<all>"
        } else if tags["segment", default: ""].isEmpty {
            tags["segment"] = "<default>"
        }

        self.tags = tags
    }

    /// Servers come first, then the default partition.
    var sortKey: [String] {
        [tags["role"] == "consul" ? "0" : "1", tags["ap"] == "default" ? "0" : "1"]
            + ["segment", "ap"].map { tags[$0] ?? "" } + [name]
    }

    var row: [String] {
        let type = ["consul": "server", "node": "client"][tags["role"] ?? ""]
        guard let type else { return [name, address, status, "unknown", "", "", "", "", ""] }
        let build = tags["build", default: ""].prefix { $0 != ":" }
        return [name, address, status, type, build.isEmpty ? "< 0.3" : String(build)]
            + ["vsn", "dc", "ap", "segment"].map { tags[$0] ?? "" }
    }

    var details: [String] {
        [
            name,
            address,
            status,
            tags.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: ","),
        ]
    }
}
