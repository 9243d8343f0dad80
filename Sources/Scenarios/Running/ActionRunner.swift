// SPDX-License-Identifier: MIT

import FakeConsul

/// Performs the actions of a run as requests to the agents and operations on the simulation.
final class ActionRunner {
    private unowned let run: RunningScenario
    private var testbed: Testbed { run.testbed }

    private struct ActionRequest {
        let method: String
        let target: String
        let body: [UInt8]
        /// The agent; nil for any.
        var agent: Int?
        var token: String?
        /// The ID of the instance that the request registers, if its agent doesn't have it yet.
        var newInstance: String?

        init(_ method: String, _ target: String, _ body: [UInt8] = []) {
            self.method = method
            self.target = target
            self.body = body
        }

        /// True if a `request` step names a path of the control API.
        var isForSimulation: Bool { target.hasPrefix("/sim/") }
    }

    /// The closures that undo each step.
    private var undoActions: [Int: [() -> Void]] = [:]
    /// The numbers of the registered instances of each service.
    private var instances: [String: Set<Int>] = [:]
    /// The IDs of the instances whose status a step has set.
    private var marked: Set<String> = []
    /// The steps that have registered instances. Each repetition of such a step registers new ones.
    private var deployments: Set<Int> = []
    private var snapshots: [String: [UInt8]] = [:]
    /// The commands that the run waits for.
    private(set) var runningCommands = 0
    /// The steps that are retrying a fault, because it is impossible.
    private(set) var retryingSteps: Set<Int?> = []

    /// The maximum number of retries, one per second, for a request or a fault that the cluster cannot execute.
    private static let maxRetries = 60

    init(_ run: RunningScenario) {
        self.run = run
    }

    typealias Completion = (_ errorMessage: String?) -> Void

    /// Performs an action.
    ///
    /// - Parameters:
    ///   - step: the index of the action's step; nil during setup.
    ///   - time: the time after which the action is reverted.
    ///   - done: called once, with an error message if the action failed.
    ///   - injected: called once a fault is in effect.
    func perform(
        _ action: Action,
        of step: Int?,
        for time: Duration?,
        done: @escaping Completion,
        injected: @escaping (FaultState) -> Void = { _ in }
    ) {
        switch action {
        case .fault(let fault):
            guard let log = run.scenario.receiver(crashedBy: action).map({ run.receivers[$0] }) else {
                return inject(Injection(fault, lifetime: time), of: step, done, injected)
            }

            let end = show("crash", log.name, in: step)
            log.crashCount += 1
            undo(step, after: time) {
                end()
                log.crashCount -= 1
            }
            done(nil)
        case .heal(let name):
            if let step = run.scenario.steps.firstIndex(where: { $0.name == name }) {
                undo(step)
            } else {
                healAll()
            }
            done(nil)
        case .stop(let load, let count):
            let stopped = clients(of: load, upTo: count)
            for client in stopped {
                client.isStopped = true
            }

            let end = show("stop", "\(stopped.count) of \(load)", in: step)
            undo(step, after: time) {
                end()
                for client in stopped {
                    client.isStopped = false
                }
            }

            done(nil)
        case .advance(let time):
            run.after(time) { done(nil) }
        case .run(let command, let machines):
            runCommand(command, on: machines, of: step, done)
        case .signal(let signal, let target):
            let names = (try? testbed.targets(of: .pause(target))) ?? []
            let replicas = (run.programs?.replicas ?? []).filter { names.contains($0.name) && $0.hasProcess }
            replicas.forEach { $0.send(signal) }
            done(
                replicas.isEmpty ? "\(action.json.text("to")) is not running, so it can't get \(signal.rawValue)" : nil
            )
        case .save(let name):
            send(ActionRequest("GET", "/v1/snapshot")) { [self] response in
                snapshots[name] = response.body
                done(response.errorMessage)
            }
        case .restore(let name):
            restore(name, done)
        case .put, .delete, .register, .deregister, .mark, .request:
            sendAll(requests(for: action, of: step), done)
        }
    }

    /// A command that fails in a step fails the run. In the setup, or if it can't start, it aborts it.
    private func runCommand(_ command: String, on machines: AgentSelector?, of step: Int?, _ done: @escaping Completion)
    {
        let finish = run.ifAlive { [self] (status: Int32, output: String) in
            guard status != 0 else { return done(nil) }

            let summary = ShellCommand.summary(status: status, output: output)
            guard step != nil, !ShellCommand.launchFailures.contains(status) else {
                return done("the command " + summary)
            }

            let what = "run = " + GoQuote.quote(command.shortened(to: 80))
            run.recordViolation(what, "it " + summary, dependingOn: .programs)
            done(nil)
        }

        guard let programs = run.programs else { return done("only `fake-consul scenario run` can run commands") }

        do {
            try programs.runCommand(command, on: machines) { [self] status, output in
                runningCommands -= 1
                finish((status, output))
            }
            runningCommands += 1
        } catch {
            done(error.reason)
        }
    }

    /// Adds a fault to the report's timeline.
    ///
    /// - Parameter time: the time after which the fault ends by itself.
    /// - Returns: a closure to call when the fault ends.
    private func show(
        _ what: String,
        _ detail: String,
        of fault: FaultState? = nil,
        in step: Int? = nil,
        for time: Duration? = nil
    ) -> () -> Void {
        let band = run.timeline.recordStart(
            Timeline.Span(
                what: what,
                detail: detail,
                state: fault,
                step: step,
                agents: fault?.agents ?? [],
                from: max(run.now, .zero)
            )
        )

        let end = { [self] in
            run.timeline.recordEnd(band, at: run.now)
            run.changed()
        }
        if let time {
            run.after(time, end)
        }

        return end
    }

    private func inject(
        _ injection: Injection,
        of step: Int?,
        attemptsLeft: Int = maxRetries,
        _ done: @escaping Completion,
        _ injected: @escaping (FaultState) -> Void
    ) {
        if case .transferLeadership(let to?) = injection.fault,
            testbed.agents(for: to).allSatisfy(testbed.state.isLeader)
        {
            return done(nil)
        }

        if losesLogs(injection.fault) {
            forgetLogs()
        }

        do throws(FakeConsulError) {
            guard let state = try testbed.perform(.inject(injection)).faults.first else {
                return done("scenarios can't inject faults into a multi-process cluster")
            }

            retryingSteps.remove(step)
            injected(state)
            track(state, of: step, for: injection.lifetime, done)
        } catch {
            if let step, run.scenario.steps[step].maySkipFaults {
                return done(nil)
            }

            guard attemptsLeft > 0 else { return done(error.reason) }

            retryingSteps.insert(step)
            run.after(.seconds(1)) { [self] in
                guard !run.hasEnded else { return }
                inject(injection, of: step, attemptsLeft: attemptsLeft - 1, done, injected)
            }
        }
    }

    /// Calls the closure at the time of each fault of a schedule, with its index, until the step is healed.
    func play(_ schedule: FaultSchedule, of step: Int, _ inject: @escaping (Int) -> Void) {
        var isHealed = false
        onHeal(of: step) { isHealed = true }

        for (index, entry) in schedule.entries.enumerated() {
            run.after(entry.at) { [self] in
                if !isHealed, !run.hasEnded {
                    inject(index)
                }
            }
        }
    }

    /// Shows a fault in the timeline until it ends, and lets its step undo it.
    private func track(_ state: FaultState, of step: Int?, for time: Duration?, _ done: @escaping Completion) {
        let fault = state.fault
        let end = show(fault.kind, fault.detail, of: state, in: step, for: time)
        if fault.isInstantaneous {
            end()
        }

        undo(step, after: nil) { [self] in
            end()
            if testbed.state.isActive(state.id) {
                _ = try? testbed.perform(.undo(state.id))
            }
        }

        // The step does not wait for a deployment, but the report shows when it finished.
        if case .deploy = fault {
            awaitEnd(of: state, until: testbed.now + .seconds(3600)) { timeout in
                if timeout == nil {
                    end()
                }
            }
        }

        guard let limit = fault.longestWait, time == nil else { return done(nil) }

        awaitEnd(of: state, until: testbed.now + limit) { errorMessage in
            end()
            done(errorMessage)
        }
    }

    private func losesLogs(_ fault: Fault) -> Bool {
        switch fault {
        case .restart(_, wipingData: true, _, _, _, _), .fail(.startsEmpty, _):
            true
        case .upgrade(_, let release, _, _):
            !release.has(.writeAheadLog) && (run.scenario.consulVersion ?? .defaultRelease).has(.writeAheadLog)
        default:
            false
        }
    }

    /// Records that the servers may have lost their logs: terms restart, and writes are gone.
    private func forgetLogs() {
        run.kvHistory.forgetAll()
        run.timeline.forgetLeaders()
    }

    private func awaitEnd(of state: FaultState, until limit: Instant, _ done: @escaping Completion) {
        guard testbed.state.isActive(state.id) else { return done(nil) }
        guard testbed.now < limit else { return done("the \(state.fault.kind) did not finish within an hour") }
        run.after(.milliseconds(100)) { [self] in awaitEnd(of: state, until: limit, done) }
    }

    private func clients(of load: String, upTo count: Int?) -> [Client] {
        let all = run.clients.all.filter { run.scenario.loads[$0.load].name == load && !$0.isStopped }
        let holdersFirst = all.filter(\.holdsLock) + all.filter { !$0.holdsLock }
        return Array(holdersFirst.prefix(count ?? .max))
    }

    private func restore(_ name: String, _ done: @escaping Completion) {
        guard let snapshot = snapshots[name] ?? (try? Files.read(name)) else {
            return done("unknown snapshot \(GoQuote.quote(name)): save it in an earlier step, or name a file")
        }
        // The restore discards all writes after the snapshot.
        run.kvHistory.forgetAll()
        send(ActionRequest("PUT", "/v1/snapshot", snapshot)) { done($0.errorMessage) }
    }

    // MARK: State

    private func requests(for action: Action, of step: Int?) -> [ActionRequest] {
        switch action {
        case .put(let key, let value):
            run.kvHistory.touch(key)
            return [ActionRequest("PUT", Client.path(of: key), Array(value.utf8))]
        case .delete(let key):
            run.kvHistory.touch(key)
            return [ActionRequest("DELETE", Client.path(of: key) + (key.hasSuffix("/") ? "?recurse" : ""))]
        case .register(let service, let count, let time):
            let known = instances[service] ?? []
            let isRepeated = step.map { !deployments.insert($0).inserted } ?? false
            let new = isRepeated ? Array((0...).lazy.filter { !known.contains($0) }.prefix(count)) : Array(0..<count)
            instances[service] = known.union(new)
            return new.map { register(service, $0, deregistersAfter: time) }
        case .deregister(let service, let count):
            let old = numbers(of: service, upTo: count)
            instances[service]?.subtract(old)
            return old.map { number in
                let id = PercentEncoding.encodePath(instanceID(service, number))
                return request("PUT", "/v1/agent/service/deregister/" + id, at: agent(of: number))
            }
        case .mark(let service, let status, let count):
            return numbers(of: service, upTo: count).map { number in
                let id = instanceID(service, number)
                marked.insert(id)
                return report(status, of: id, at: agent(of: number))
            }
        case .request(let line, let body, let to, let token):
            guard let (method, target) = Action.parts(of: line) else { return [] }
            var request = ActionRequest(method, target, resolvingNode(in: Array(body.utf8)))
            request.agent = to.flatMap { testbed.agents(for: $0).first }
            request.token = token
            return [request]
        case .fault, .heal, .stop, .advance, .run, .signal, .save, .restore:
            return []
        }
    }

    /// In a copy, replaces `"Node": "c1"` by the name of the first client agent. Otherwise, Consul would ignore the
    /// deregistration of that node, and the scenario would pass without its fault.
    private func resolvingNode(in body: [UInt8]) -> [UInt8] {
        guard testbed.state.copy != nil,
            var members = JSONValue.reading(body)?.members,
            let index = members.firstIndex(where: { $0.name.lowercased() == "node" }),
            let node = testbed.nodeName(aliased: members[index].value.text)
        else {
            return body
        }

        members[index].value = .string(node)
        return Array(JSONValue.object(members).orderedJSON.utf8)
    }

    private func numbers(of service: String, upTo count: Int?) -> ArraySlice<Int> {
        (instances[service] ?? []).sorted().prefix(count ?? .max)
    }

    /// Returns the ID of an instance of `register`. It must not replace one of an `instances` block.
    private func instanceID(_ service: String, _ number: Int) -> String {
        testbed.state.hasInstances(of: service) ? "\(service)-extra-\(number + 1)" : "\(service)-\(number + 1)"
    }

    private func agent(of instance: Int) -> Int {
        let agents = testbed.agents(for: nil)
        return agents[instance % agents.count]
    }

    private func register(_ service: String, _ number: Int, deregistersAfter time: Duration?) -> ActionRequest {
        let id = instanceID(service, number)
        let body = Action.registration(of: service, id: id, number, ttl: .seconds(315_360_000), deregistersAfter: time)
        var request = request("PUT", "/v1/agent/service/register", body, at: agent(of: number))
        if !testbed.state.hasService(id, at: agent(of: number)) {
            marked.remove(id)
            request.newInstance = id
        }
        return request
    }

    private func report(_ status: Action.Status, of instance: String, at agent: Int?) -> ActionRequest {
        let path = "/v1/agent/check/update/" + PercentEncoding.encodePath("service:" + instance)
        return request("PUT", path, ["Status": .string(status.rawValue)], at: agent)
    }

    private func request(_ method: String, _ target: String, _ body: JSONValue? = nil, at agent: Int?) -> ActionRequest
    {
        var request = ActionRequest(method, target, body?.json ?? [])
        request.agent = agent
        return request
    }

    // MARK: Undoing

    private func undo(_ step: Int?, after time: Duration?, _ undoAction: @escaping () -> Void) {
        var isDone = false
        let once = {
            if isDone {
                return
            }
            isDone = true
            undoAction()
        }

        undoActions[step ?? -1, default: []].append(once)
        if let time {
            run.after(time, once)
        }
    }

    private func undo(_ step: Int) {
        for undoAction in undoActions.removeValue(forKey: step) ?? [] {
            undoAction()
        }
    }

    func onHeal(of step: Int, _ work: @escaping () -> Void) {
        undo(step, after: nil, work)
    }

    /// - Parameter kept: steps, or nil for the setup.
    func undoAll(except kept: [Int?] = []) {
        for step in undoActions.keys.sorted() where !kept.contains(step < 0 ? nil : step) {
            undo(step)
        }
    }

    func healAll() {
        undoAll()
        _ = try? testbed.perform(.heal)
    }

    // MARK: Requests

    /// A step that changes data while a program is cut off must not use the agent of that program.
    private var defaultAgent: Int { run.programs == nil ? testbed.runningAgent : run.unaffectedAgent() }

    /// Sends all requests concurrently, so that a request that hangs does not delay the others.
    private func sendAll(_ requests: [ActionRequest], _ done: @escaping Completion) {
        if requests.isEmpty {
            return done(nil)
        }

        var remaining = requests.count
        var errorMessage: String?
        for request in requests {
            write(request) { response in
                remaining -= 1
                errorMessage = errorMessage ?? response.errorMessage
                if remaining == 0 {
                    done(errorMessage)
                }
            }
        }
    }

    /// Sends a request, and reports the status of a new instance. An agent saves only a reported status, so a restart
    /// would otherwise make the instance critical.
    private func write(_ request: ActionRequest, then: @escaping (ConsulResponse) -> Void) {
        send(request) { [self] response in
            guard let id = request.newInstance, response.errorMessage == nil, !marked.contains(id) else {
                return then(response)
            }
            send(report(.passing, of: id, at: request.agent), attemptsLeft: 0) { _ in then(response) }
        }
    }

    /// Sends a request to any agent, and retries it after transient errors.
    func send(_ method: String, _ target: String, then: @escaping (ConsulResponse) -> Void) {
        send(ActionRequest(method, target), then: then)
    }

    private func send(
        _ request: ActionRequest,
        attemptsLeft: Int = maxRetries,
        then: @escaping (ConsulResponse) -> Void = { _ in }
    ) {
        let agent = request.isForSimulation ? nil : request.agent ?? defaultAgent
        let token = request.isForSimulation ? "" : request.token ?? run.scenario.token
        let limit = Duration.seconds(15)
        let completion = run.ifAlive { [self] (response: ConsulResponse) in
            let shouldRetry = response.isTransientError || request.isForSimulation && response.status >= 400
            if attemptsLeft == 0 || !shouldRetry {
                return then(response)
            }
            run.after(.seconds(1)) { [self] in send(request, attemptsLeft: attemptsLeft - 1, then: then) }
        }

        testbed.send(
            request.method,
            request.target,
            request.body,
            token: token,
            to: agent,
            within: limit,
            completion: completion
        )
    }
}

extension Action {
    /// Returns the request body that registers one instance of a service.
    static func registration(
        of service: String,
        id: String,
        _ number: Int,
        ttl: Duration,
        deregistersAfter time: Duration?
    ) -> JSONValue {
        var check: [(name: String, value: JSONValue)] = [
            ("TTL", .string(GoDuration.format(ttl))),
            ("Status", "passing"),
        ]

        if let time {
            check.append(("DeregisterCriticalServiceAfter", .string(GoDuration.format(time))))
        }

        return [
            "ID": .string(id),
            "Name": .string(service),
            "Port": .number(8_000 + number),
            "Check": .object(check),
        ]
    }
}

extension ConsulResponse {
    /// The reason why the request failed; nil if it succeeded.
    fileprivate var errorMessage: String? {
        switch status {
        case 0: "no response"
        case 200..<300: nil
        default: text.isEmpty ? "status \(status)" : text
        }
    }
}

extension Fault {
    /// How long a step waits for a fault that ends by itself; nil if the step does not wait.
    fileprivate var longestWait: Duration? {
        switch self {
        case .upgrade: .seconds(3600)
        case .restart(_, _, _, _, let down, _) where !isInstantaneous: (down ?? .zero) + .seconds(3600)
        default: nil
        }
    }
}

extension ConsulResponse {
    fileprivate var isTransientError: Bool {
        // Servers that have lost their data know no tokens until their new leader has created the initial ones.
        status == 0 || status == 429 || status >= 500 || status == 403 && text.contains("must be bootstrapped")
    }
}
