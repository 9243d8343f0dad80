// SPDX-License-Identifier: MIT

/// Executes the control API commands that need the shell, such as advancing the clock, and tracks the clients that are
/// waiting for one.
final class ControlCommandRunner {
    let streams = UpdateStreams()
    /// The scenarios that clients can run; nil for none.
    private let scenarios: ScenarioLibrary?
    private var queue: [PendingControlCommand] = []
    /// Pending requests to sleep, with their timers.
    private var sleeps: [RequestID: EventID] = [:]
    /// Pending requests to advance the clock, with the IDs of their advances.
    private var advances: [RequestID: Int] = [:]
    /// The requests that were forwarded to agents, keyed by the original control API request.
    private var forwarded: [RequestID: RequestID] = [:]
    /// The running tasks by their numbers.
    private var tasks: [Int: ControlTaskRun] = [:]
    /// The tasks that requests wait for, with the timers of their limits.
    private var waitingTasks: [RequestID: (number: Int, timer: EventID?)] = [:]
    private var lastTaskNumber = 0
    /// True while a scenario or a recording is being played.
    private var isPlaying = false

    init(scenarios: ScenarioLibrary?) {
        self.scenarios = scenarios
    }

    var hasQueuedCommands: Bool { !queue.isEmpty }

    func enqueue(_ command: PendingControlCommand) {
        queue.append(command)
    }

    func performQueuedCommands(on host: Host) {
        while !queue.isEmpty {
            perform(queue.removeFirst(), on: host)
            host.performEffects()
        }
    }

    /// Starts a task, and returns its number.
    func start(_ task: ControlTask, on host: Host, completion: @escaping (Response) -> Void) -> Int {
        lastTaskNumber += 1
        let number = lastTaskNumber
        let run = ControlTaskRun(task, on: host) { [weak self] response in
            self?.tasks[number] = nil
            completion(response)
        }

        tasks[number] = run
        run.start()
        return number
    }

    func cancel(task number: Int) {
        tasks.removeValue(forKey: number)?.cancel()
    }

    /// Ends the tasks with an error, because their world ends.
    func abortTasks() {
        for number in tasks.keys.sorted() {
            tasks[number]?.abort("the simulation was reset or stopped")
        }
    }

    /// Cancels a client's sleep, advance, task, forwarded request or stream. Returns false for any other ID.
    func cancel(_ id: RequestID, on host: Host) -> Bool {
        if let (number, timer) = waitingTasks.removeValue(forKey: id) {
            timer.map(host.clock.cancel)
            cancel(task: number)
            return true
        }
        if let sleep = sleeps.removeValue(forKey: id) {
            host.clock.cancel(sleep)
            return true
        }
        if let advance = advances.removeValue(forKey: id) {
            host.clock.cancelAdvance(advance)
            return true
        }
        if let request = forwarded.removeValue(forKey: id) {
            host.hangUp(request)
            return true
        }

        return streams.close(id)
    }

    /// Ends the clients' sleeps and advances with an error, because their deadlines belong to an earlier world.
    func abortWaits(on host: Host) {
        for id in (Array(sleeps.keys) + advances.keys).inOrder where cancel(id, on: host) {
            host.respond(id, .text("the simulation was reset", .conflict))
        }
    }

    /// Executes a command and responds to it. For an advance or a sleep, the response is sent once the clock has
    /// reached its target.
    private func perform(_ pending: PendingControlCommand, on host: Host) {
        let id = pending.id
        let complete = { [weak host] (outcome: Result<Void, FakeConsulError>) in
            guard let host else { return }

            if case .reset = pending.command, case .success = outcome {
                return host.respond(id, SimWorldEndpoint.resetResponse(of: host.plan, at: host.now))
            }
            host.respond(id, pending.completion(outcome.map { host.clockState }))
        }
        if host.replication?.perform(pending.command, completion: complete) == true {
            return
        }

        switch pending.command {
        case .readClock:
            complete(.success(()))
        case .pause:
            host.clock.pause()
            complete(.success(()))
        case .resume(let rate):
            host.clock.resume(rate: rate)
            complete(.success(()))
        case .reset:
            complete(Result { () throws(FakeConsulError) in try host.reset() })
        case .task(let task):
            start(task, for: id, on: host)
        case .export(let target):
            ExporterScrape.run(target, on: host) { [weak host] in host?.respond(id, $0) }
            // Wakes the host to complete the scrape's requests. With a paused clock, nothing else does.
            host.loop.later {}
        case .watch:
            if let error = streams.open(id, on: host) {
                complete(.failure(error))
            }
        case .play(let playback):
            play(playback, for: id, on: host)
        case .listen(let agents):
            host.respond(id, host.listen(onDemand: agents))
        case .forward(let request, let agent):
            forward(request, to: agent, for: id, on: host)
        case .advance(let duration, let heartbeats):
            advance(.by(duration), heartbeats, for: id, on: host, completion: complete)
        case .advanceToNextEvent(let heartbeats):
            guard let next = host.nextEvent else { return complete(.failure(.noNextEvent)) }
            advance(.nextEvent(limit: next), heartbeats, for: id, on: host, completion: complete)
        case .sleep(let duration):
            sleeps[id] = host.clock.sleep(until: host.now + duration, isRemote: true) { [weak host] reachedDeadline in
                host?.control.sleeps[id] = nil
                if reachedDeadline {
                    complete(.success(()))
                }
            }
        }
    }

    /// Performs a task for a client, which can limit its virtual time with a header.
    private func start(_ task: ControlTask, for id: RequestID, on host: Host) {
        let header = host.listeners.http[id]?.request?.headers[.simWithin]
        let timer = header.flatMap { try? GoDuration.parse($0) }.map { limit in
            host.clock.schedule(at: host.now + limit) { [weak host] in
                if let host, host.control.cancel(id, on: host) {
                    let reason = "the call needs more than \(GoDuration.format(limit)), as for an election"
                    host.respond(id, .text(reason, HTTPStatus(408)))
                }
            }
        }

        let number = start(task, on: host) { [weak host] response in
            timer.map { host?.clock.cancel($0) }
            host?.control.waitingTasks[id] = nil
            host?.respond(id, response)
        }
        waitingTasks[id] = tasks[number] == nil ? nil : (number, timer)
    }

    /// Advances the clock until it reaches the goal, or the client disconnects.
    private func advance(
        _ goal: ClockController.Goal,
        _ heartbeats: Heartbeats,
        for id: RequestID,
        on host: Host,
        completion: @escaping (Result<Void, FakeConsulError>) -> Void
    ) {
        var hasEnded = false
        let advance = host.clock.advance(goal, heartbeats) { [weak self] outcome in
            hasEnded = true
            self?.advances[id] = nil
            completion(outcome)
        }

        if !hasEnded {
            advances[id] = advance
        }
    }

    /// Forwards a request to an agent, and relays its response.
    private func forward(_ request: Request, to agent: Int, for id: RequestID, on host: Host) {
        // In a shared world, the agent may belong to another process.
        guard !host.listeners.refusesConnections(to: agent - host.firstAgent) else {
            return host.respond(id, .badGateway)
        }

        let request = host.world.limitingBody(of: request, at: agent)
        var hasResponded = false
        let sent = host.send(request, to: agent, onChunk: nil) { [weak host] _, response in
            hasResponded = true
            host?.control.forwarded[id] = nil
            host?.respond(id, response ?? .badGateway)
        }

        if !hasResponded {
            forwarded[id] = sent
            // Commands run after the host has settled its requests. With a paused clock, nothing else wakes it again.
            host.loop.later {}
        }
    }

    /// Runs a scenario or a recording on a separate thread, and responds with its history.
    private func play(_ playback: PlaybackSource, for id: RequestID, on host: Host) {
        let library = scenarios
        switch playback {
        case .list:
            let entries = (library?.entries() ?? []).map { name, summary in
                JSONValue.object([("name", .string(name)), ("summary", .string(summary))])
            }
            host.respond(id, .json(Array(JSONValue.array(entries).pretty(indentation: "    ").utf8)))
        case .scenario(let name, let seed):
            guard let library else { return host.respond(id, .text("no scenarios are available", .notFound)) }
            play(for: id, on: host) { Array(try library.play(name, seed).utf8) }
        case .recording(let file):
            play(for: id, on: host) { try Replay.history(of: file) }
        }
    }

    private func play(for id: RequestID, on host: Host, _ work: @escaping @Sendable () throws -> [UInt8]) {
        guard !isPlaying else {
            return host.respond(id, .text("another playback is in progress", .tooManyRequests))
        }

        isPlaying = true
        Threads.start { [loop = host.loop] in
            let response: Response
            do {
                response = .json(try work())
            } catch {
                response = .text("\(error)", .badRequest)
            }

            loop.perform {
                guard let host = loop.core as? Host else { return }
                host.control.isPlaying = false
                host.respond(id, response)
            }
        }
    }
}

/// The scenarios that the web UI offers. They are defined in a module that depends on this one.
package struct ScenarioLibrary: Sendable {
    package typealias Entry = (name: String, summary: String)
    /// Runs a scenario and returns its report as JSON.
    package typealias Play = @Sendable (_ name: String, _ seed: UInt64) throws -> String

    let entries: @Sendable () -> [Entry]
    let play: Play

    package init(_ entries: @escaping @Sendable () -> [Entry], play: @escaping Play) {
        self.entries = entries
        self.play = play
    }
}

extension Response {
    static func json(_ body: [UInt8]) -> Response {
        Response(headers: HTTPHeaders([(.contentType, "application/json")]), body: body)
    }
}
