// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// `consul watch`: reports the result of a blocking query, and then every change to it.
///
/// Rapid changes may be coalesced into one report. An older state is never reported after a newer one.
struct WatchPlan: CommandPlan {
    var pendingWork = PendingWork<WatchPlan>()
    let subject: WatchSubject
    /// True if a child process receives the reports. Otherwise the command prints the first one and exits.
    let hasHandler: Bool
    private(set) var index: UInt64 = 0
    private(set) var reported: JSONValue?
    private(set) var failures = 0

    mutating func begin() {
        poll()
    }

    private mutating func poll(after index: UInt64? = nil, isConsistent: Bool = false) {
        if subject.hasHash {
            let hash = reported.map { [("hash", $0.text("ContentHash")), ("wait", "60s")] } ?? []
            return send("GET", subject.path, hash, timeout: .seconds(80)) { $0.handleResponse($1, isConsistent: true) }
        }

        let query = isConsistent ? subject.query.filter { $0.name != "stale" } + [("consistent", "")] : subject.query
        // The agent responds at least once a minute, so a silently broken connection is detected.
        sendBlockingQuery(subject.path, query, after: index, upTo: .seconds(60)) {
            $0.handleResponse($1, isConsistent: isConsistent)
        }
    }

    private mutating func handleResponse(_ response: PlanResponse, isConsistent: Bool) {
        guard let state = subject.state(in: response, after: reported) else { return retry(response) }

        failures = 0
        // Either the server is lagging, or a restore brought back old data. Only a consistent read can distinguish the
        // two.
        if response.index < index, !subject.isEvents, !isConsistent {
            return poll(isConsistent: true)
        }

        index = response.index
        let hasChanged = reported == nil || (subject.isEvents ? !state.elements.isEmpty : state != reported)
        guard hasChanged else {
            // The delay prevents a busy loop if the agent does not block.
            return subject.hasHash ? wait(.seconds(1)) { $0.poll() } : poll(after: index)
        }

        reported = state
        if hasHandler {
            return act(.start(input: state.orderedJSON + "\n", variables: ["CONSUL_INDEX=\(index)"]))
        }

        act(.print(state.pretty(indentation: "    ")))
        act(.end(0))
    }

    /// Backs off after a failure, and then retries without an index, because the cluster may have been recreated.
    private mutating func retry(_ response: PlanResponse) {
        failures += 1
        let pause = min(failures * failures, 10)
        let head = "\(Timestamp.rfc3339(seconds: pendingWork.now.seconds)) [ERROR] watch.watch: Watch errored: "
        let reason = GoQuote.quote(response.failure ?? "invalid JSON")
        act(.printError(head + "type=\(subject.type) error=\(reason) retry=\(pause)s"))
        wait(.seconds(pause)) { $0.poll() }
    }

    mutating func childExited(_ failure: String?) {
        guard let failure else { return poll(after: index) }
        act(.printError(failure))
        act(.end(1))
    }

    mutating func interrupted() {
        act(.signalChild(SIGTERM))
        act(.end(0))
    }
}

/// The subject of `consul watch`: a type with its parameters.
struct WatchSubject {
    let type: String
    let path: String
    let query: ConsulClient.Query
    /// The type of the state in Consul's Go client, which handlers get.
    private let shape: JSONValue
    /// Events have no state: each report has the new ones. Their index is a hash, which does not grow.
    var isEvents: Bool { type == "event" }
    /// True if the state is local to the agent, which uses hash-based blocking instead of an index.
    var hasHash: Bool { type == "agent_service" }

    /// - Parameter tags: the values of `tag`, which may be repeated.
    init(_ type: String, _ parameters: [String: String], tags: [String]) throws(CommandError) {
        let value = { PercentEncoding.encodePath(String((parameters[$0] ?? "").drop { $0 == "/" })) }
        let (own, path): ([String], String)
        var shape = JSONValue.null
        switch type {
        case "key":
            own = ["stale", "key"]
            path = "kv/" + value("key")
            shape = .array(["KVPair"])
        case "keyprefix":
            own = ["stale", "prefix"]
            path = "kv/" + value("prefix")
            shape = .array(["KVPair"])
        case "services":
            own = ["stale", "filter"]
            path = "catalog/services"
        case "nodes":
            own = ["stale", "filter"]
            path = "catalog/nodes"
            shape = .array(["Node"])
        case "service":
            own = ["stale", "filter", "service", "tag", "passingonly"]
            path = "health/service/" + value("service")
            shape = .array(["ServiceEntry"])
        case "checks":
            own = ["stale", "filter", "service", "state"]
            shape = .array(["HealthCheck"])
            let state = parameters["state"] == nil ? "any" : value("state")
            path = "health/" + (parameters["service"] == nil ? "state/" + state : "checks/" + value("service"))
        case "event":
            own = ["name"]
            path = "event/list"
            shape = .array(["UserEvent"])
        case "agent_service":
            own = ["service_id"]
            path = "agent/service/" + value("service_id")
            shape = "AgentService"
        default:
            throw CommandError("Unsupported watch type: \(type)")
        }

        if let name = ["key": "key", "keyprefix": "prefix", "service": "service"][type],
            parameters[name] == nil
        {
            throw CommandError("Must specify a single \(name) to watch")
        }

        if type == "checks", parameters["service"] != nil, parameters["state"] != nil {
            throw CommandError("Cannot specify service and state")
        }

        let others = parameters.keys.filter { !own.contains($0) }.sorted()
        if !others.isEmpty {
            throw CommandError("Invalid parameters: [\(others.joined(separator: " "))]")
        }

        var query = tags.map { (name: "tag", value: $0) }
        for name in ["stale", "filter", "name"] {
            if let value = parameters[name] {
                query.append((name, value))
            }
        }

        if type == "keyprefix" {
            query.append(("recurse", ""))
        }
        if parameters["passingonly"] == "true" {
            query.append(("passing", "1"))
        }

        self.type = type
        self.path = "/v1/" + path
        self.query = query
        self.shape = shape
    }

    /// Returns the state in a response; nil if it has none. Events that were already reported are omitted.
    func state(in response: PlanResponse, after reported: JSONValue?) -> JSONValue? {
        if response.status == 404, type.hasPrefix("key") {
            return .null
        }

        guard response.status == 200,
            let state = JSONValue.reading(Array(response.text.utf8))?.shaped(like: shape)
        else {
            return nil
        }

        if type == "key" {
            return state.elements.first ?? .null
        }

        guard isEvents, let last = reported?.elements.last else { return state }
        return .array(state.elements.reversed().prefix { $0 != last }.reversed())
    }
}

extension WatchSubject {
    /// The types of Consul's Go client: their members in order, with their default values. Members with a question mark
    /// are left out if they are empty. `{}` stands for any members, and a name for its type.
    fileprivate static let types = JSONValue.reading(BuiltInFile.named("client-types.json")?.content ?? []) ?? .null
}

extension JSONValue {
    /// The value with the members of a template, in their order. See `WatchSubject.types`.
    fileprivate func shaped(like template: JSONValue) -> JSONValue {
        switch (self, WatchSubject.types[template.text] ?? template) {
        case (.array(let elements), .array(let templates)):
            return .array(elements.map { $0.shaped(like: templates.first ?? .null) })
        case (.object(let own), .object(let members)):
            let members = members.isEmpty ? own.map { ($0.name + "?", .null) } : members
            return .object(
                members.compactMap { name, defaultValue in
                    guard name.hasSuffix("?") else {
                        return (name, self[name]?.shaped(like: defaultValue) ?? defaultValue)
                    }
                    let name = String(name.dropLast())
                    let value = self[name]?.shaped(like: defaultValue) ?? .null
                    return ["null", "false", "0", "\"\"", "[]"].contains(value.compact) ? nil : (name, value)
                }
            )
        default:
            return self
        }
    }

    fileprivate var string: String? {
        if case .string(let text) = self {
            text
        } else {
            nil
        }
    }

    /// The value as Go's `%#v` writes it.
    fileprivate var goSyntax: String {
        switch self {
        case .object(let members):
            let fields =
                members
                .sorted { $0.name < $1.name }
                .map { "\(GoQuote.quote($0.name)):\($0.value.goSyntax)" }
            return "map[string]interface {}{\(fields.joined(separator: ", "))}"
        case .array(let elements):
            return "[]interface {}{\(elements.map(\.goSyntax).joined(separator: ", "))}"
        case .string(let text):
            return GoQuote.quote(text)
        default:
            return compact
        }
    }
}

/// A watch in an agent's configuration (`consul agent/agent.go reloadWatches`). It works like `consul watch`, but
/// queries the agent in-process.
final class AgentWatches {
    private let process: AgentProcess
    private let watch: ConfiguredWatch
    private var plan: WatchPlan
    private var isStopped = false
    /// Incremented on each restart of the watch. Events from an earlier generation are ignored.
    private var generation = 0

    private init(_ watch: ConfiguredWatch, _ process: AgentProcess) {
        self.process = process
        self.watch = watch
        plan = WatchPlan(subject: watch.subject, hasHandler: true)
    }

    /// Starts the watches. If any of them is invalid, it throws without starting any.
    static func start(_ process: AgentProcess, _ watches: [JSONValue]) throws -> () -> Void {
        let watches = try watches.map { AgentWatches(try ConfiguredWatch($0), process) }
        for watch in watches where watch.watch.hasOldHandler {
            process.report(
                "The 'handler' field in watches has been deprecated and replaced with the 'args' field. "
                    + "See https://www.consul.io/docs/agent/watches.html",
                isWarning: true
            )
        }

        for watch in watches {
            watch.begin()
        }

        return {
            for watch in watches {
                watch.isStopped = true
            }
        }
    }

    private func begin() {
        generation += 1
        plan = WatchPlan(subject: watch.subject, hasHandler: true)
        handle(.started)
    }

    /// Restarts the watch once the agent is running again.
    private func awaitAgent() {
        process.schedule(after: .milliseconds(200)) { [self] in
            if isStopped {
                return
            }

            if process.isAgentDown {
                awaitAgent()
            } else {
                begin()
            }
        }
    }

    private func handle(_ event: CommandEvent) {
        if isStopped {
            return
        }

        let generation = generation
        let later = { [self] (event: CommandEvent) in
            if generation == self.generation {
                handle(event)
            }
        }

        for action in plan.handle(event, at: process.now) {
            switch action {
            case .send(let request, let number):
                let target = ConsulClient.target(request.path, request.query + watch.query)
                process.sendRequest(target, token: watch.token) { [self] status, index, text in
                    if status == 0 && process.isAgentDown {
                        return generation == self.generation ? awaitAgent() : ()
                    }

                    later(
                        .responseReceived(
                            PlanResponse(status: status, index: index, text: text),
                            requestNumber: number
                        )
                    )
                }
            case .start(let input, _):
                if watch.subject.hasHash {
                    // Consul logs this, but runs the handler anyway.
                    process.report(
                        "Handler only supports index-based  watches but non index-based watch run. Skipping Handler."
                    )
                }
                process.handle(input ?? "", index: plan.index, with: watch.handler) { later(.childExited(nil)) }
            case .printError(let text):
                process.report(text.cut(at: "watch.watch: ")?.1 ?? text)
            case .signalChild, .print, .end:
                break
            }
        }

        guard let alarm = plan.pendingWork.nextDeadline else { return }
        process.schedule(after: max(.zero, alarm - process.now)) { later(.timerFired) }
    }
}

/// A member of `watches`, with the checks and errors of a Consul agent (`agent/watch_handler.go`, `api/watch`).
struct ConfiguredWatch {
    let subject: WatchSubject
    let handler: AgentProcess.WatchHandler
    /// True if the handler is in the deprecated field `handler`.
    let hasOldHandler: Bool
    let token: String
    /// The parameters of all requests.
    let query: ConsulClient.Query

    init(_ settings: JSONValue) throws {
        let members = settings.members
        let type = settings.text("type")
        let handlerType = settings["handler_type"] == nil ? "script" : settings.text("handler_type")
        guard ["http", "script"].contains(handlerType) else {
            throw CommandError("Handler type '\(handlerType)' not recognized")
        }

        if type.hasPrefix("connect_") {
            throw CommandError("Watch type \(type) is not allowed in agent config")
        }

        var parameters: [String: String] = [:]
        var tags: [String] = []
        var http: AgentProcess.WatchHandler?
        do {
            for name in ["datacenter", "token", "type"] {
                _ = try Self.text(name, settings)
            }

            if type.isEmpty {
                throw CommandError("Watch type must be specified")
            }
            if handlerType == "http" {
                http = try Self.httpHandler(settings["http_handler_config"])
            }

            for (name, value) in members where !Self.commonSettings.contains(name) {
                switch (name, value) {
                case ("tag", _):
                    tags = try Self.texts(value, or: "Expecting tag to be a string or []string")
                case ("stale", .bool(let isOn)), ("passingonly", .bool(let isOn)):
                    parameters[name] = "\(isOn)"
                case ("stale", _), ("passingonly", _):
                    throw CommandError("Expecting \(name) to be a boolean")
                default:
                    parameters[name] = try Self.text(name, settings)
                }
            }

            if parameters["stale"] == "false" {
                parameters["stale"] = nil
            }

            subject = try WatchSubject(type, parameters, tags: tags)
        } catch let failure as CommandError {
            let rest = members.filter {
                !["datacenter", "token", "type", "handler_type"].contains($0.name)
            }
            throw CommandError("Failed to parse watch (\(JSONValue.object(rest).goSyntax)): \(failure.message)")
        }

        let script = settings["handler"]
        let arguments = settings["args"]
        if let script, script.string == nil {
            throw CommandError("Watch handler must be a string")
        }

        let words = try arguments.map { try Self.texts($0, or: "Watch args must be a list of strings") }
        let shell = [Environment["SHELL"] ?? "/bin/sh", "-c"]
        let commands = [script.map { shell + [$0.text] }, words].compactMap { $0 }
        let handlers = commands.map { AgentProcess.WatchHandler.command($0) } + (http.map { [$0] } ?? [])
        guard let handler = handlers.first else { throw CommandError("Must define a watch handler") }

        if handlers.count > 1 {
            throw CommandError("Only one watch handler allowed")
        }

        self.handler = handler
        hasOldHandler = script != nil
        token = settings.text("token")
        query = settings["datacenter"].map { [("dc", $0.text)] } ?? []
    }

    /// The settings that are not specific to a watch type.
    private static let commonSettings: Set = [
        "datacenter", "token", "type", "handler_type", "http_handler_config", "handler", "args",
    ]

    private static func text(_ name: String, _ settings: JSONValue) throws -> String {
        guard let value = settings[name] else { return "" }
        guard let text = value.string else { throw CommandError("Expecting \(name) to be a string") }
        return text
    }

    private static func texts(_ value: JSONValue, or errorMessage: String) throws -> [String] {
        if let text = value.string {
            return [text]
        }

        guard case .array(let elements) = value else { throw CommandError(errorMessage) }

        return try elements.map {
            guard let text = $0.string else { throw CommandError(errorMessage) }
            return text
        }
    }

    private static func httpHandler(_ settings: JSONValue?) throws -> AgentProcess.WatchHandler {
        guard let settings else {
            throw CommandError("Handler type 'http' requires 'http_handler_config' to be set")
        }

        let head = "Failed to parse 'http_handler_config': "
        let url = settings.text("path")
        let timeout = settings.text("timeout")
        if url.isEmpty {
            throw CommandError(head + "Requires 'path' to be set")
        }

        guard let time = timeout.isEmpty ? .seconds(10) : Duration(goText: timeout) else {
            throw CommandError(head + "Failed to parse timeout: time: invalid duration \(GoQuote.quote(timeout))")
        }

        let headers = (settings["header"]?.members ?? []).map { name, value in
            (name: name, values: value.string.map { [$0] } ?? value.elements.map(\.text))
        }
        let method = settings.text("method")
        return .http(
            url: url,
            method: method.isEmpty ? "POST" : method,
            headers: headers,
            timeout: time,
            verifies: settings["tls_skip_verify"] != .bool(true)
        )
    }
}
