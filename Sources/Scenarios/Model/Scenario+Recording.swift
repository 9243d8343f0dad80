// SPDX-License-Identifier: MIT

import FakeConsul

/// Converts a recording or a fault schedule to a scenario, so that it can be kept as a test.
extension Scenario {
    /// Creates a scenario from everything in a recording that changed the cluster: faults and write requests.
    ///
    /// It omits reads, failed requests, and requests with IDs that Consul generated, because those differ in another
    /// run. Simulated clients can replace them. It also omits the steps that fail when the scenario is run, and lists
    /// them in the summary.
    ///
    /// - Throws: `FakeConsulError` if the recording is corrupt, or no scenario can express it.
    package init(_ recording: Recording) throws(FakeConsulError) {
        var recorded = RecordedSteps(agents: try recording.agents(), isCopy: recording.copy != nil)
        let replay = try Replay(recording)
        // The operations, by the number of requests before them. A request's outcome is only known at the end.
        var operations: [Int: [(ControlOperation, ControlResult, Duration)]] = [:]
        replay.onOperation = { [unowned replay] in
            operations[replay.successes.count, default: []].append(($0, $1, replay.elapsed))
        }
        while try replay.step() {}

        let requests = recording.requests
        for position in 0...requests.count {
            for (operation, result, time) in operations[position] ?? [] {
                recorded.add(operation, result, at: time)
            }
            if position < requests.count, replay.successes[position] {
                recorded.add(requests[position])
            }
        }

        let release = try recording.release()
        self.init("Recorded with seed \(recording.seed).", on: recorded, settings: recording.settings)
        consulVersion = release == .defaultRelease ? nil : release
        token = try recording.managementToken()

        if let source = recording.copy?.source {
            copyOf = source
            self.datacenters = ""
            consulVersion = recording.settings["simulation"]?["consul_version"] == nil ? nil : release
        }

        if !recorded.unsupported.isEmpty {
            let names = abbreviated(recorded.unsupported, to: Self.maxListedOmissions) { $0 }
            summary += " Scenarios have no step for: \(names)."
        }

        steps = recorded.steps
        do throws(FakeConsulError) {
            // `scenario run` uses seed 1 by default.
            try rehearse(seeds: [1, recording.seed].unique)
        } catch {
            throw FakeConsulError("the recording cannot be converted to a scenario: \(error)")
        }
    }

    /// Creates a scenario from a response of `POST /sim/v1/schedules`.
    package init(schedule: JSONValue) throws {
        let agents = schedule.list("agents").map {
            Testbed.Agent(
                name: $0.text("name"),
                datacenter: $0.text("datacenter"),
                isServer: $0["server"] == .bool(true)
            )
        }

        let cluster = RecordedSteps(agents: agents, isCopy: false)
        self.init("Random faults for \(schedule.text("for")).", on: cluster, settings: .null)
        seed = UInt64(schedule.text("seed"))
        duration = max(try GoDuration.parse(schedule.text("for")), Self.durationRange.lowerBound)
        steps = try schedule.list("entries").map { entry in
            let injection = try cluster.renamedInjection(entry["fault"] ?? .null)
            return Step(FaultSchedule.Entry(at: try GoDuration.parse(entry.text("at")), injection))
        }
    }

    /// Creates a scenario without steps that has the same agents as another simulation.
    private init(_ summary: String, on recorded: RecordedSteps, settings: JSONValue) {
        let datacenters = recorded.datacenters
        let first = datacenters.first ?? ("dc1", 1, 0, "")
        let isSimple =
            datacenters.count <= 1 && first.name == "dc1" && Self.serverRange.contains(first.servers)
            && Self.clientRange.contains(first.clients)

        self.init(
            summary,
            servers: isSimple ? first.servers : 3,
            clients: isSimple ? first.clients : 0,
            datacenters: isSimple ? "" : datacenters.map(\.text).joined(separator: ","),
            configuration: Self.portable(settings, nodeName: recorded.nodeName)
        ) {}
    }

    /// The maximum number of rehearsals. Omitting a step can make a later one fail.
    private static let maxRehearsals = 20
    private static let maxListedOmissions = 5

    /// Runs the scenario as its file would run, omits the steps that fail, and derives the expectations.
    private mutating func rehearse(seeds: [UInt64]) throws(FakeConsulError) {
        var omissions = omit(try invalidSteps())
        for _ in 0..<Self.maxRehearsals {
            var draft = try Scenario(parsing: text)
            draft.expectations = [Expect("leader elected", within: Self.durationRange.upperBound)]
            var failures: [Int: String] = [:]
            var runs: [ScenarioRun] = []

            for seed in seeds where failures.isEmpty {
                let testbed = try draft.makeTestbed(seed: seed, isObserved: false)
                runs.append(try draft.run(on: testbed) { failures[$0] = $1 })
            }

            guard failures.isEmpty else {
                omissions += omit(failures)
                continue
            }

            if let aborted = runs.first(where: \.isAborted) {
                throw FakeConsulError(aborted.failures.joined())
            }

            // The limit has a margin, because elections can take longer with another seed.
            if runs.allSatisfy(\.passed), let longest = runs.compactMap({ $0.checks.first?.longest }).max(),
                longest > .zero
            {
                let limit = Duration.seconds(10 + 2 * (longest.nanoseconds / 1_000_000_000))
                expectations = [Expect("leader elected", within: limit)]
            } else if runs.allSatisfy({ $0.failures.isEmpty && $0.checks.first?.longest == .zero }) {
                expectations = [Expect(always: "leader elected")]
            }

            if !omissions.isEmpty {
                summary += " Omitted \(counted(omissions.count, "step")) that failed in a trial run: "
                summary += omissions.prefix(Self.maxListedOmissions).joined(separator: "; ")
            }

            return
        }

        throw FakeConsulError("its steps fail differently in every run")
    }

    /// Returns the errors of the steps that a scenario file would reject, by position.
    private func invalidSteps() throws(FakeConsulError) -> [Int: String] {
        let testbed = try makeTestbed(seed: 1, isObserved: false)
        defer { testbed.cancelTimers() }

        let validator = StepValidator(testbed)
        var errors: [Int: String] = [:]
        for (position, step) in steps.enumerated() {
            do throws(FakeConsulError) {
                _ = try Step(step.json, at: "")
                try ResolvedScenario.check(step.action, at: "", with: validator)
            } catch {
                errors[position] = error.reason
            }
        }

        return errors
    }

    /// Removes steps, and those that heal them. Returns a description of each.
    private mutating func omit(_ errors: [Int: String]) -> [String] {
        let names = Set(errors.keys.map { steps[$0].name })
        let descriptions = errors.sorted { $0.key < $1.key }.map { position, error in
            let step = steps[position]
            let line = error.unicodeScalars.prefix(200).prefix { $0.value >= 0x20 }
            return "\(step.action.kindName) at \(GoDuration.format(step.at ?? .zero)) (\(String(line)))"
        }

        steps = steps.indices.filter { errors[$0] == nil }.map { steps[$0] }
        steps.removeAll { $0.action.healedStep.map(names.contains) ?? false }
        return descriptions
    }

    /// Returns the settings that also make sense on another machine.
    private static func portable(_ settings: JSONValue, nodeName: String?) -> String {
        var rest = settings.members.filter { !nonPortableSettings.contains($0.name) }
        if let nodeName {
            rest.append(("node_name", .string(nodeName)))
        }

        let simulation = settings["simulation"]?.members.filter {
            ["agent_settings", "agent_versions", "instances", "instance_counts"].contains($0.name)
        }
        if let simulation, !simulation.isEmpty {
            rest.append(("simulation", .object(simulation)))
        }

        return rest.isEmpty ? "" : JSONValue.object(rest).compact
    }

    /// The settings that are specific to a process, or that the scenario sets itself.
    private static let nonPortableSettings: Set<String> = [
        "addresses", "advertise_addr", "auto_config", "auto_encrypt", "bind_addr", "bootstrap", "bootstrap_expect",
        "client_addr", "data_dir", "datacenter", "log_file", "log_level", "node_id", "node_name", "pid_file", "ports",
        "retry_join", "retry_join_wan", "server", "simulation", "start_join", "start_join_wan", "tls",
    ]
}

extension Action {
    var healedStep: String? {
        if case .heal(let name) = self {
            name
        } else {
            nil
        }
    }
}

private struct RecordedSteps {
    let agents: [Testbed.Agent]
    /// The names that the agents have in the scenario. Those of separate processes were named after their nodes.
    private var names: [String: String] = [:]
    private var allSteps: [Step] = []
    private var start: Duration?
    /// The operations that no step can express.
    private(set) var unsupported: [String] = []
    /// The latest step for each kind of heartbeat, with the times of its first and last heartbeat.
    private var heartbeats: [String: (step: Int, first: Duration, last: Duration)] = [:]
    /// Everything that clients have sent, used to recognize the IDs that they chose themselves.
    private var sent = ""

    /// - Parameter isCopy: true if the scenario copies the same datacenter, so that the agents keep their names.
    init(agents: [Testbed.Agent], isCopy: Bool) {
        self.agents = agents
        guard nodeName == nil, !isCopy else { return }

        var counts: [String: Int] = [:]
        for agent in agents {
            let letter = agent.isServer ? "s" : "c"
            let suffix = agent.datacenter == agents[0].datacenter ? "" : "." + agent.datacenter
            let number = counts[letter + suffix, default: 0] + 1
            counts[letter + suffix] = number
            names[agent.name] = "\(letter)\(number)\(suffix)"
        }
    }

    /// The name of a single server, which keeps it in the scenario.
    var nodeName: String? { agents.count == 1 && agents[0].isServer ? agents[0].name : nil }

    /// The steps. A step keeps its name only if another step heals it.
    var steps: [Step] {
        let healed = Set(allSteps.compactMap(\.action.healedStep))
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
            let servers = max(1, agents.count { $0.datacenter == name && $0.isServer })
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
        if request.method != "GET", request.method != "HEAD" {
            addWrite(request, request.target.split(separator: "/"))
        }
    }

    /// Adds the step for an operation, if there is one. A fault's step is named after its ID.
    mutating func add(_ operation: ControlOperation, _ result: ControlResult, at time: Duration) {
        let name = result.faults.first?.id.description ?? ""
        switch operation {
        case .inject(var injection):
            // The result has the seed of random faults.
            injection.fault = result.faults.first?.fault ?? injection.fault
            if let renamed = try? renamedInjection(injection.json) {
                add(.fault(renamed.fault), at: time, named: name, for: renamed.lifetime)
            }
        case .injectSchedule:
            start = start ?? time - .seconds(1)
            for entry in result.entries {
                guard let renamed = try? renamedInjection(entry.injection.json) else { continue }
                add(.fault(renamed.fault), at: time + entry.at, for: renamed.lifetime)
                allSteps[allSteps.count - 1].isOptional = true
            }
        case .undo:
            if !name.isEmpty, allSteps.contains(where: { $0.name == name }) {
                add(.heal(name), at: time)
            } else if !name.isEmpty {
                unsupported.append("undo \(name)")
            }
        case .heal:
            add(.heal(Action.everything), at: time)
        case .elect(let candidate):
            unsupported.append("elect \(candidate)")
        case .addInstances, .addApplication, .exitApplication, .destroyMachines, .addToken, .clearJournal, .beginRun:
            break
        }
    }

    /// Parses an injection, and gives its agents the names that they have in the scenario.
    func renamedInjection(_ json: JSONValue) throws(FakeConsulError) -> Injection {
        try Injection(body: Array(renamingAgents(in: json).orderedJSON.utf8))
    }

    /// Replaces the agents' names in the selectors of a fault or a wire rule.
    private func renamingAgents(in value: JSONValue, isSelector: Bool = false) -> JSONValue {
        switch value {
        case .object(let members):
            let fields = ["selector", "from", "to", "groups", "agent"]
            return .object(
                members.map { ($0.name, renamingAgents(in: $0.value, isSelector: fields.contains($0.name))) }
            )
        case .array(let elements):
            return .array(elements.map { renamingAgents(in: $0, isSelector: isSelector) })
        case .string(let text) where isSelector:
            return (try? AgentSelector(text)).map { .string(renamed($0).description) } ?? value
        default:
            return value
        }
    }

    private func renamed(_ selector: AgentSelector) -> AgentSelector {
        var selector = selector
        switch selector.role {
        case .named(let name): selector.role = .named(names[name] ?? name)
        case .machine(let name): selector.role = .machine(names[name] ?? name)
        case .several(let selectors): selector.role = .several(selectors.map(renamed))
        default: break
        }

        return selector
    }

    private mutating func addWrite(_ request: Recording.Request, _ parts: [Substring]) {
        let agent = request.agent
        guard agents.indices.contains(agent),
            isRepeatable(request, parts),
            let body = Self.text(request.body)
        else {
            return
        }

        sent += request.target + body

        // A step would delete all keys under a name that ends in a slash.
        if let key = Self.key(of: request.target), request.method != "DELETE" || !key.hasSuffix("/") {
            return add(
                request.method == "DELETE" ? .delete(key) : .put(key, value: body),
                at: request.time
            )
        }

        let isLocal = agents.count > 1 && parts.count > 1 && parts[1] == "agent"
        let to = isLocal ? renamed(.named(agents[agent].name)) : nil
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
