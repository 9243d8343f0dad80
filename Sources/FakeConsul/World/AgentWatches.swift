// SPDX-License-Identifier: MIT

/// A request to an agent that may belong to a monitor.
package struct MonitorRequest {
    /// Its sender, its agent, its method and its path. The repetitions of a request have the same subject.
    package let subject: String
    package let start: Instant
    /// Nil while it has no response.
    package let end: Instant?
    /// True if ACLs have denied it, or have hidden some of its results.
    package let isRestricted: Bool
}

/// Runs the `watches` of all agents. As in Consul, each is a client of its own agent's HTTP API.
///
/// Their queries and responses stay in the core, so they don't depend on when a driver performs the effects. The
/// journal and the wire rules don't see them.
final class AgentWatches {
    private final class Watch {
        let settings: ConfiguredWatch
        let agent: Agent
        /// The index in the agent's `watches` and `watchStates`.
        let position: Int
        var query: RequestID?
        var isStopped = false

        init(_ settings: ConfiguredWatch, of agent: Agent, position: Int) {
            self.settings = settings
            self.agent = agent
            self.position = position
        }

        var isFromProduction: Bool { position < agent.configuration.productionWatchCount }
    }

    private unowned let world: World
    private var watches: [Int: [Watch]] = [:]
    private var queries: [RequestID: (watch: Watch, sentAt: Instant)] = [:]
    private var calls: [ProbeID: (watch: Watch, call: HandlerCall)] = [:]
    private var lastSerial: UInt64 = 0
    /// The queries that have ended last.
    private(set) var recentQueries: [MonitorRequest] = []

    /// Prevents an endless loop at one instant, if an agent doesn't block.
    private static let minQueryInterval = Duration.milliseconds(100)
    private static let maxRecentQueries = 10_000

    private var cluster: Cluster { world.cluster }

    init(_ world: World) {
        self.world = world
    }

    /// The effects that start the handlers which have not ended yet.
    var pendingCalls: [Effect] {
        calls.filter { isActive($0.value.watch) }
            .sorted { $0.key.number < $1.key.number }
            .map { .callHandler($0.key, $0.value.call) }
    }

    /// The error for the first invalid watch of any agent, or nil.
    var configurationError: String? { cluster.agents.compactMap(\.configuration.watchError).first }

    /// Returns the agent that waits for the end of a call, if any.
    func agent(awaiting id: ProbeID) -> Int? {
        calls[id]?.call.agent
    }

    // MARK: Starting and stopping

    /// Starts the watches of the running agents, and from now on those of each new process.
    func begin() {
        cluster.setWatchesRunning = { [weak self] isRunning, agent in
            self?.stop(at: agent)
            if isRunning {
                self?.start(at: agent)
            }
        }
        cluster.effects.onWatchResponse = { [weak self] in self?.received($1, to: $0) }

        for agent in cluster.agents where cluster.links[agent.machine] != .dead {
            start(at: agent)
        }
    }

    private func start(at agent: Agent) {
        guard let all = try? agent.configuration.watches.map(ConfiguredWatch.init), !all.isEmpty else { return }

        if agent.watchStates.count != all.count {
            agent.watchStates = all.map { _ in WatchState() }
        }

        for (position, settings) in all.enumerated() {
            if settings.hasOldHandler {
                let message =
                    "The 'handler' field in watches has been deprecated and replaced with the 'args' field. "
                    + "See https://www.consul.io/docs/agent/watches.html"
                cluster.log(.warn, AgentLog.Line("agent", message), of: agent)
            }

            let watch = Watch(settings, of: agent, position: position)
            watches[agent.number, default: []].append(watch)
            resume(watch, at: agent.watchStates[position].retryAt) { $0.sendQuery(of: watch) }
        }
    }

    /// Running handlers are not cancelled, as in Consul.
    private func stop(at agent: Agent) {
        guard let stopped = watches.removeValue(forKey: agent.number) else { return }

        agent.watchStates = []
        calls = calls.filter { $0.value.call.agent != agent.number }
        for watch in stopped {
            watch.isStopped = true
            if let id = watch.query, queries.removeValue(forKey: id) != nil, !cluster.requests.outlivesClient(id) {
                _ = cluster.requests.clientHungUp(id)
            }
        }
    }

    private func isActive(_ watch: Watch) -> Bool {
        !watch.isStopped && !watch.agent.isTerminating
    }

    /// Continues a watch in an event of its agent's process, which waits while that process is frozen.
    private func resume(_ watch: Watch, at time: Instant? = nil, _ work: @escaping (AgentWatches) -> Void) {
        let delay = time.map { max(.zero, $0 - cluster.now) } ?? .zero
        cluster.runAfter(delay, at: watch.agent, owner: self) { watches in
            if watches.isActive(watch) {
                work(watches)
            }
        }
    }

    // MARK: Queries

    private func sendQuery(of watch: Watch) {
        // Each watch keeps a connection, and all come from one address.
        let limit = watch.agent.configuration.limits.httpMaxConnectionsPerClient
        if limit > 0, watch.position >= limit {
            return handle(.tooManyConnections, for: watch, sentAt: cluster.now)
        }

        let settings = watch.settings
        let state = watch.agent.watchStates[watch.position]
        var parameters = settings.subject.query + settings.query
        if let index = state.index {
            parameters.append(settings.subject.hasHash ? ("hash", state.hash) : ("index", "\(max(1, index))"))
        }

        // Production's tokens don't exist here.
        let token = watch.isFromProduction ? watch.agent.configuration.acl.tokens.initialManagement : settings.token
        let headers = settings.token.isEmpty ? [] : [(name: "X-Consul-Token", value: token)]
        let target =
            settings.subject.path + (parameters.isEmpty ? "" : "?" + QueryParameters(pairs: parameters).encoded)
        guard var request = Request(method: "GET", target: target, headers: headers, body: []) else {
            return handle(.text("invalid request", .badRequest), for: watch, sentAt: cluster.now)
        }

        request.markAsOwn()
        lastSerial += 1
        let id = RequestID(.watch, serial: lastSerial)
        watch.query = id
        queries[id] = (watch, cluster.now)
        world.dispatch(request, id: id, at: watch.agent.number)
    }

    private func received(_ response: Response?, to id: RequestID) {
        guard let (watch, sentAt) = queries.removeValue(forKey: id) else { return }
        resume(watch) { $0.handle(response, for: watch, sentAt: sentAt) }
    }

    private func handle(_ response: Response?, for watch: Watch, sentAt: Instant) {
        recordQuery(of: watch, sentAt: sentAt, response)

        let subject = watch.settings.subject
        let index = response?.headers[.consulIndex].flatMap { UInt64($0) } ?? 0
        let isSameIndex = index == watch.agent.watchStates[watch.position].index
        let step = watch.agent.watchStates[watch.position].handle(
            status: response?.status.code ?? 0,
            index: index,
            body: response?.body ?? [],
            for: subject,
            at: cluster.now
        )

        switch step {
        case .query:
            resume(watch, at: isSameIndex ? sentAt + Self.minQueryInterval : nil) { $0.sendQuery(of: watch) }
        case .call(let result):
            callHandler(of: watch, with: result, index: index)
        case .retry(let delay):
            let error = response.map {
                "Unexpected response code: \($0.status.code) (\(GoText.string($0.body).trimmingWhitespace()))"
            }
            let retry = GoDuration.format(delay)
            let values: AgentLog.Values = ["type": subject.type, "error": error ?? "EOF", "retry": retry]
            cluster.log(.error, AgentLog.Line("agent.watch.watch", "Watch errored", values), of: watch.agent)
            record("retries in \(retry), after: \(error ?? "EOF")", of: watch)
            resume(watch, at: cluster.now + delay) { $0.sendQuery(of: watch) }
        }
    }

    private func recordQuery(of watch: Watch, sentAt: Instant, _ response: Response?) {
        if recentQueries.count == Self.maxRecentQueries {
            recentQueries.removeFirst(Self.maxRecentQueries / 2)
        }

        let isRestricted = response?.status == .forbidden || response?.headers[.consulResultsFilteredByACLs] == "true"
        let subject = "watch \(watch.position) of \(watch.agent.number)"
        recentQueries.append(
            MonitorRequest(subject: subject, start: sentAt, end: cluster.now, isRestricted: isRestricted)
        )
    }

    // MARK: Handlers

    private func callHandler(of watch: Watch, with result: JSONValue, index: UInt64) {
        if watch.settings.subject.hasHash {
            // Consul logs this, but runs the handler anyway.
            let message = "Handler only supports index-based  watches but non index-based watch run. Skipping Handler."
            cluster.log(.error, AgentLog.Line("agent.watch.watch", message), of: watch.agent)
        }

        let call = HandlerCall(
            agent: watch.agent.number,
            handler: watch.settings.handler,
            index: index,
            input: result.orderedJSON + "\n",
            isFromProduction: watch.isFromProduction
        )
        let id = cluster.probes.nextID()
        calls[id] = (watch, call)
        cluster.effects.append(.callHandler(id, call))

        let size = if case .array(let elements) = result { " with " + counted(elements.count, "result") } else { "" }
        record("calls \(call.handler.name)\(size), index \(index)", of: watch)
    }

    /// Logs the result of a handler, and continues its watch. Consul doesn't repeat a call that has failed.
    func handlerEnded(_ id: ProbeID, with result: HandlerResult) {
        guard let (watch, call) = calls.removeValue(forKey: id) else { return }

        resume(watch) { watches in
            watches.log(result, of: call.handler, at: watch.agent)
            if let failure = result.failure {
                // Go's errors repeat the URL.
                let reason = failure.cut(at: "\": ")?.1 ?? failure
                watches.record("fails to call \(call.handler.name): \(reason)", of: watch)
            }
            watches.sendQuery(of: watch)
        }
    }

    private func log(_ result: HandlerResult, of handler: WatchHandler, at agent: Agent) {
        func log(_ level: LogLevel, _ message: String, _ values: AgentLog.Values) {
            cluster.log(level, AgentLog.Line("agent", message, values), of: agent)
        }

        let name = handler.text
        guard case .http = handler else {
            if let error = result.error {
                log(.error, "Failed to run watch handler", ["watch_handler": name, "error": error])
            }
            return log(.debug, "watch handler output", ["watch_handler": name, "output": result.output])
        }

        if let error = result.error {
            log(.error, "Failed to invoke http watch handler", ["watch": name, "error": error])
        } else if let status = result.failure {
            let values: AgentLog.Values = ["watch": name, "status": status, "output": result.output]
            log(.error, "http watch handler failed with output", values)
        } else {
            log(.trace, "http watch handler output", ["watch": name, "output": result.output])
        }
    }

    private func record(_ event: String, of watch: Watch) {
        cluster.record(.watch(agent: watch.agent.number, event: "the \(watch.settings.subject.type) watch \(event)"))
    }
}

/// One call of a watch's script.
package struct WatchScript {
    package let arguments: [String]
    /// The watch's result, for standard input.
    package let input: String
    /// The value of `CONSUL_INDEX`.
    package let index: UInt64
    package let agent: Int
    /// Continues the watch. Call it in an event of the simulation.
    package let finish: (_ status: Int32, _ output: String) -> Void
}

extension World {
    /// Performs a call if `runScript` or one of the `webhooks` takes it. Otherwise returns false.
    func intercept(_ call: HandlerCall, as id: ProbeID) -> Bool {
        switch call.handler {
        case .program(let arguments): passOn(call, as: id, running: arguments)
        case .shell(let line): passOn(call, as: id, running: ["/bin/sh", "-c", line])
        case .http(let template, _): deliver(call, as: id, with: template)
        }
    }

    private func passOn(_ call: HandlerCall, as id: ProbeID, running arguments: [String]) -> Bool {
        guard let runScript, !call.isFromProduction else { return false }

        runScript(
            WatchScript(arguments: arguments, input: call.input, index: call.index, agent: call.agent) {
                [weak self] status, output in
                let error = status == 0 ? nil : "exit status \(status)"
                self?.report(.handlerEnded(id, HandlerResult(error: error, output: output)))
            }
        )
        return true
    }

    private func deliver(_ call: HandlerCall, as id: ProbeID, with template: HTTPProbe) -> Bool {
        guard let url = call.handler.url, ["http", "https"].contains(url.scheme),
            let receive = webhooks[url.hostName.lowercased()]
        else {
            return false
        }

        let headers = call.completing(template).headers.flatMap { header in
            header.values.map { (name: header.name, value: $0) }
        }
        let body = Array(call.input.utf8)
        guard var request = Request(method: template.method, target: url.requestTarget, headers: headers, body: body)
        else {
            report(.handlerEnded(id, HandlerResult(error: "net/http: invalid method or header")))
            return true
        }

        request.headers[.host] = url.host
        request.userAgent = request.headers[.userAgent] ?? "Go-http-client/1.1"
        request.headers[.userAgent] = request.userAgent

        let response = receive(request)
        let status = "\(response.status.code) \(response.status.reason ?? "")"
        report(.handlerEnded(id, HandlerResult(status: status, output: GoText.string(response.body))))
        return true
    }
}
