// SPDX-License-Identifier: MIT

import FakeConsul

/// Converts a recording to a scenario, so that a manual session can be kept as a test.
extension Scenario {
    /// Creates a scenario from everything in a recording that changed the cluster: faults and write requests.
    ///
    /// It omits reads, failed requests, and requests with IDs that Consul generated, because those differ in another
    /// run. Simulated clients can replace them.
    package init(_ recording: Recording) throws(FakeConsulError) {
        var recorded = RecordedSteps(agents: try recording.agents())
        let replay = try Replay(recording)
        while try replay.step() {}

        for (request, isDone) in zip(recording.requests, replay.successes) where isDone {
            recorded.add(request)
        }

        let datacenters = recorded.datacenters
        let release = try recording.release()
        self.init(
            "Recorded with seed \(recording.seed).",
            servers: datacenters[0].servers,
            clients: datacenters[0].clients,
            datacenters: datacenters.count == 1 ? "" : datacenters.map(\.text).joined(separator: ","),
            consulVersion: release == .defaultRelease ? nil : release,
            configuration: Self.portable(recording.settings),
            token: try recording.managementToken()
        ) {
            for step in recorded.steps {
                step
            }
        }
        expectations = derivedExpectations(seed: recording.seed)
    }

    /// Runs the scenario to measure its longest time without a leader. The limit has a margin, because elections can
    /// take longer with another seed.
    private func derivedExpectations(seed: UInt64) -> [Expect] {
        var draft = self
        draft.expectations = [Expect("leader elected", within: Self.durationRange.upperBound)]
        guard let run = try? draft.run(seed: seed),
            run.passed,
            let longest = run.checks.first?.longest
        else {
            return []
        }

        return [
            Expect("leader elected", within: .seconds(10 + 2 * (longest.nanoseconds / 1_000_000_000)))
        ]
    }

    /// Returns the settings that also make sense on another machine.
    private static func portable(_ settings: JSONValue) -> String {
        guard case .object(let members) = settings else { return "" }
        var rest = members.filter { !nonPortableSettings.contains($0.name) }
        if let releases = settings["simulation"]?["agent_versions"] {
            rest.append(("simulation", .object([("agent_versions", releases)])))
        }
        return rest.isEmpty ? "" : JSONValue.object(rest).compact
    }

    /// The settings that are specific to a process, or that the scenario sets itself.
    private static let nonPortableSettings: Set<String> = [
        "addresses", "advertise_addr", "bind_addr", "bootstrap", "bootstrap_expect", "client_addr", "data_dir",
        "datacenter", "log_file", "log_level", "node_id", "node_name", "pid_file", "ports", "retry_join", "server",
        "simulation", "start_join", "tls",
    ]
}

private struct RecordedSteps {
    let agents: [Testbed.Agent]
    private var allSteps: [Step] = []
    private var start: Duration?
    private var faults = 0
    /// The latest step for each kind of heartbeat, with the times of its first and last heartbeat.
    private var heartbeats: [String: (step: Int, first: Duration, last: Duration)] = [:]
    /// Everything that clients have sent, used to recognize the IDs that they chose themselves.
    private var sent = ""

    init(agents: [Testbed.Agent]) {
        self.agents = agents
    }

    /// The steps. A step keeps its name only if another step heals it.
    var steps: [Step] {
        let healed = allSteps.compactMap {
            if case .heal(let name) = $0.action {
                name
            } else {
                nil
            }
        }

        return allSteps.map { step in
            var step = step
            if !healed.contains(step.name) {
                step.name = ""
            }
            return step
        }
    }

    typealias Datacenter = (name: String, servers: Int, clients: Int, text: String)

    var datacenters: [Datacenter] {
        agents.map(\.datacenter).unique.map { name in
            let servers = agents.count { $0.datacenter == name && $0.isServer }
            let clients = agents.count { $0.datacenter == name && !$0.isServer }
            return (name, servers, clients, "\(name)=\(servers)+\(clients)")
        }
    }

    private mutating func add(
        _ action: Action,
        at time: Duration,
        named name: String = "",
        for duration: Duration? = nil
    ) {
        // The first step happens after a second.
        let shift = start ?? time - .seconds(1)
        start = shift
        let at = Duration.milliseconds((time - shift).milliseconds)
        allSteps.append(Step(named: name, at: at, action, for: duration))
    }

    mutating func add(_ request: Recording.Request) {
        guard request.method != "GET", request.method != "HEAD" else { return }

        let parts = request.target.split(separator: "/", omittingEmptySubsequences: true)
        guard request.agent == nil else { return addWrite(request, parts) }
        guard parts.count > 2, parts[0] == "sim" else { return }

        if request.method == "DELETE" {
            let name = parts.count > 3 ? String(parts[3]) : Action.everything
            if name == Action.everything || allSteps.contains(where: { $0.name == name }) {
                add(.heal(name), at: request.time)
            }
            return
        }

        switch parts[2] {
        case "faults":
            guard let injection = try? Injection(body: request.body) else { return }
            faults += 1
            add(.fault(injection.fault), at: request.time, named: "f\(faults)", for: injection.lifetime)
        case "failures":
            let name = JSONValue.reading(request.body)?.text("name") ?? ""
            if let failure = FailureMode.named(name) {
                add(.fail(failure), at: request.time, named: failure.name)
            }
        case "wire":
            if let rule = try? WireRule(json: request.body) {
                add(.wire(rule), at: request.time, named: rule.id)
            }
        default:
            break
        }
    }

    private mutating func addWrite(_ request: Recording.Request, _ parts: [Substring]) {
        guard let agent = request.agent,
            agents.indices.contains(agent),
            isRepeatable(request, parts),
            let body = Self.text(request.body)
        else {
            return
        }

        sent += request.target + body
        if let key = Self.key(of: request.target) {
            return add(
                request.method == "DELETE" ? .delete(key) : .put(key, value: body),
                at: request.time
            )
        }

        let isLocal = agents.count > 1 && parts.count > 1 && parts[1] == "agent"
        let to = isLocal ? try? AgentSelector(agents[agent].name) : nil
        let line = "\(request.method) \(request.target)"
        let isHeartbeat = parts.count == 5 && parts[1...2] == ["agent", "check"] && parts[3] != "deregister"

        if isHeartbeat, mergeHeartbeat("\(agent) \(line) \(body)", at: request.time) {
            return
        }

        add(.request(line, body: body, to: to), at: request.time)
    }

    /// Merges a heartbeat into its previous step as a repetition, if it arrives at about the same interval.
    ///
    /// - Returns: false if it needs a step of its own.
    private mutating func mergeHeartbeat(_ heartbeat: String, at time: Duration) -> Bool {
        if var series = heartbeats[heartbeat] {
            let pause = time - series.last
            let step = allSteps[series.step]
            if pause < .milliseconds(1) {
                return true
            }

            if step.times == 1 || pause > step.every / 2 && pause < step.every * 3 / 2 {
                series.last = time
                heartbeats[heartbeat] = series
                allSteps[series.step].times += 1
                let mean = (time - series.first) / step.times
                allSteps[series.step].every = .milliseconds(mean.nanoseconds / 1_000_000)
                return allSteps[series.step].every > .zero
            }
        }

        heartbeats[heartbeat] = (allSteps.count, time, time)
        return false
    }

    /// Decodes the bytes, or returns nil if they are not UTF-8.
    private static func text(_ bytes: [UInt8]) -> String? {
        let text = String(decoding: bytes, as: UTF8.self)
        return text.utf8.elementsEqual(bytes) ? text : nil
    }

    /// Returns the key of a KV request without query parameters.
    private static func key(of target: String) -> String? {
        let prefix = "/v1/kv/"
        guard target.hasPrefix(prefix), !target.contains("?") else { return nil }
        let path = PercentEncoding.decodePath(target.utf8.dropFirst(prefix.utf8.count))
        return path.flatMap(text)
    }

    /// Returns false for session requests, and for requests with IDs that the clients did not choose.
    private func isRepeatable(_ request: Recording.Request, _ parts: [Substring]) -> Bool {
        if parts.count > 1, parts[1] == "session" {
            return false
        }
        let words = request.target.split { !$0.isHexDigit && $0 != "-" }
        return words.allSatisfy { $0.count != 36 || sent.contains($0) }
    }
}
