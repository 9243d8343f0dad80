// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    /// `exec`: writes a job to the KV store and notifies the agents with an event. They write their results next to it.
    static let exec: Subcommand = consul("exec", apiOptions: .servers) { call in
        let wait = call.duration("wait") ?? .seconds(2)
        let job = try call.job(wait: wait)
        let filters = try call.eventFilters()
        let consul = try call.consul()
        let session = try call.createSession(consul)
        call.logVerbose("Created remote execution session: \(session)")
        let prefix = call.values["prefix"] ?? "_rexec"
        let folder = "/v1/kv/" + "\(prefix)/\(session)/".escaped
        defer {
            // Without the session, no agent can write any more.
            _ = try? consul.put("/v1/session/destroy/" + session)
            _ = try? consul.delete(folder, [("recurse", "")])
        }

        try call.withErrorPrefix("Failed to create job file") {
            let isDone = try consul.put(folder + "job", [("acquire", session)], job)
            if isDone != .bool(true) {
                throw CommandError("failed to acquire key \(prefix)/\(session)/job")
            }
        }

        call.logVerbose("Uploaded remote execution spec")
        usleep(UInt32(clamping: (call.duration("wait-repl") ?? .milliseconds(200)).nanoseconds / 1_000))
        let payload: JSONValue = ["Prefix": .string(prefix), "Session": .string(session)]
        let event = try call.withErrorPrefix("Failed to fire event") {
            try consul.put("/v1/event/fire/_rexec", filters, payload)
        }
        call.logVerbose("Fired remote execution event: \(event.text("ID"))")
        let code = try call.withErrorPrefix("Failed to read results") {
            try call.streamResults(session, folder, consul, wait)
        }

        if code != 0 {
            throw CommandError("", status: code)
        }
    }
}

extension CommandCall {
    fileprivate func logVerbose(_ text: String) {
        if isOn("verbose") {
            Terminal.print(text)
        }
    }

    /// The job of `consul exec` as agents read it.
    fileprivate func job(wait: Duration) throws -> JSONValue {
        let line = arguments.joined(separator: " ")
        if line == "-", !usesShell {
            throw CommandError("Cannot configure -shell=false when reading from stdin")
        }

        let script = line == "-" ? try ArgumentData.load(line) : []
        if line.isEmpty || line == "-" && script.isEmpty {
            throw usageError("Must specify a command to execute")
        }

        let command: (String, JSONValue) =
            if line == "-" {
                ("Script", .string(Base64.standard.encode(script)))
            } else if usesShell {
                ("Command", .string(line))
            } else {
                ("Args", .array(arguments.map { .string($0) }))
            }

        return .object([command, ("Wait", .number("\(wait.nanoseconds)"))])
    }

    /// Creates the session for `consul exec`. In a remote datacenter, it is bound to one of the servers there.
    fileprivate func createSession(_ consul: ConsulClient) throws -> String {
        let agent = try fetch("/v1/agent/self", of: consul, or: "Error querying Consul agent")["Config"]
        let own = agent?.text("Datacenter") ?? ""
        var request: JSONValue = ["Behavior": "delete", "Name": "Remote Exec", "TTL": "15s"]
        if let datacenter = nonEmptyValue("datacenter"), datacenter != own {
            logVerbose("Remote exec in foreign datacenter, using Session TTL")
            let servers = try? consul.get("/v1/health/service/consul", [("passing", "1")]).elements
            guard let node = servers?.first?["Node"]?["Node"]?.text else {
                throw CommandError("Failed to create session: Failed to find Consul server in remote datacenter")
            }

            logVerbose("Binding session to remote node \(node)@\(datacenter)")
            let name = JSONValue.string("Remote Exec via \(agent?.text("NodeName") ?? "")@\(own)")
            let checks = JSONValue.array([])
            request = [
                "Behavior": "delete",
                "Name": name,
                "Node": .string(node),
                "NodeChecks": checks,
                "TTL": "15s",
            ]
        }

        let response = try withErrorPrefix("Failed to create session") {
            try consul.put("/v1/session/create", [], request)
        }
        return response.text("ID")
    }

    /// Prints what the agents write next to a job: `NODE/ack`, `NODE/out/00000` ... and `NODE/exit`. Stops after `wait`
    /// without updates, or twice that while a node is still running the job. Returns the exit status.
    fileprivate func streamResults(
        _ session: String,
        _ folder: String,
        _ consul: ConsulClient,
        _ wait: Duration
    ) throws -> Int32 {
        let startedAt = ContinuousClock.now
        var lastUpdate = startedAt
        var renewed = startedAt
        var index = "0"
        var seen = Set<String>()
        var acknowledged = 0
        var completed = 0
        var failed = 0

        while true {
            let rest = lastUpdate + (acknowledged > completed ? wait * 2 : wait) - .now
            if rest <= .zero {
                break
            }

            if renewed + .seconds(5) <= .now {
                try consul.put("/v1/session/renew/" + session)
                renewed = .now
            }

            let time = "\(max(1, min(rest, .seconds(5)).nanoseconds / 1_000_000))ms"
            let response = try consul.send("GET", folder, [("index", index), ("keys", ""), ("wait", time)])
            index = response.header("X-Consul-Index") ?? "0"

            for key in JSONValue.reading(response.body)?.elements ?? [] where seen.insert(key.text).inserted {
                lastUpdate = .now
                let name = key.text.cut(at: session + "/")?.1 ?? ""
                let (node, kind) = name.cut(at: "/") ?? (name, "")
                let pair = try consul.get(folder + name.escaped).elements.first
                let value = String(decoding: pair?.bytes("Value") ?? [], as: UTF8.self)

                if kind == "ack" {
                    acknowledged += 1
                    logVerbose("==> \(node): acknowledged")
                } else if kind == "exit" {
                    completed += 1
                    if value != "0" {
                        failed += 1
                    }
                    Terminal.print("==> \(node): finished with exit code \(value)")
                } else if kind.hasPrefix("out/"), value.isEmpty {
                    logVerbose("==> \(node): heartbeat received")
                } else if kind.hasPrefix("out/") {
                    let lines = value.split(separator: "\n", omittingEmptySubsequences: false)
                    Terminal.print("    " + lines.map { "    \(node): \($0)" }.joined(separator: "\n").trimmed)
                } else if name != "job" {
                    Terminal.printError("Unknown key '\(name)', ignoring.")
                }
            }
        }

        Terminal.print("\(completed) / \(acknowledged) node(s) completed / acknowledged")
        logVerbose("Completed in \(((ContinuousClock.now - startedAt) / .seconds(1)).fixed(digits: 2)) seconds")
        return failed > 0 || completed < acknowledged ? 2 : 0
    }
}
