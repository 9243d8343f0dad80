// SPDX-License-Identifier: MIT

/// The control API clients that are waiting for cluster updates or for an agent's response.
struct LiveClients {
    var readers: [RequestID: HistoryReader] = [:]
    /// The state that was last sent to the streams: the cluster's event count and the clock.
    var lastSent: (events: Int, clock: ClockState?) = (0, nil)
    var idleIntervals = 0
    /// The requests that were forwarded to agents, keyed by the original control API request.
    var forwarded: [RequestID: RequestID] = [:]
}

extension Host {
    private static let maxStreams = 32
    private static let updateInterval = Duration.milliseconds(200)
    /// The number of intervals without updates after which the streams get a keep-alive message.
    private static let maxIdleIntervals = 25

    /// Starts a stream of cluster updates.
    func watch(_ id: RequestID) -> FaultError? {
        guard live.readers.count < Self.maxStreams else {
            return FaultError("too many streams (limit \(Self.maxStreams))")
        }

        let isFirst = live.readers.isEmpty
        live.readers[id] = HistoryReader(from: world.readyAt)
        let headers = HTTPHeaders([(.contentType, "text/event-stream"), (.cacheControl, "no-store")])
        http?[id]?.beginStream(Response(headers: headers))
        sendUpdate(id)

        if isFirst {
            loop.schedule(after: Self.updateInterval) { [weak self] in self?.broadcastUpdates() }
        }

        return nil
    }

    private func broadcastUpdates() {
        guard !live.readers.isEmpty else { return }

        loop.schedule(after: Self.updateInterval) { [weak self] in self?.broadcastUpdates() }
        run()
        var clock = clockState
        clock.now = world.readyAt
        clock.nextEvent = nil
        let events = world.cluster.trace.recorded
        live.idleIntervals += 1
        guard live.lastSent != (events, clock) || live.idleIntervals == Self.maxIdleIntervals else { return }

        live.lastSent = (events, clock)
        live.idleIntervals = 0

        for id in live.readers.keys {
            sendUpdate(id)
        }
    }

    /// Sends a client the changes since its last message.
    private func sendUpdate(_ id: RequestID) {
        guard var reader = live.readers[id] else { return }

        var json = JSONWriter()
        json.object { json in
            json.member("clock", clockState)
            json.key("history")
            reader.write(world.history, of: world.cluster, to: &json)
        }

        live.readers[id] = reader
        let isSent = http?[id]?.sendChunk(Array("data: ".utf8) + json.bytes + Array("\n\n".utf8)) ?? false
        if !isSent {
            live.readers[id] = nil
        }
    }

    /// Restarts all streams, because the world has been replaced.
    func restartStreams() {
        for id in live.readers.keys {
            live.readers[id] = HistoryReader(from: world.readyAt)
        }
        live.lastSent.clock = nil
    }

    /// Forwards a request to an agent, and relays its response.
    func forward(_ request: Request, to agent: Int, for id: RequestID) {
        // In a shared world, the agent may belong to another process.
        guard !refusesConnections(to: agent - firstAgent) else { return respond(id, .badGateway) }

        var request = request
        if request.body.count > world.api.bodyLimit(path: request.path, at: world.cluster.agents[agent]) {
            request.body = []
            request.bodyError = .tooLong
        }

        var hasResponded = false
        let forwarded = send(request, to: agent, onChunk: nil) { [unowned self] _, response in
            hasResponded = true
            live.forwarded[id] = nil
            respond(id, response ?? .badGateway)
        }

        if !hasResponded {
            live.forwarded[id] = forwarded
        }
    }

    /// Cancels a control API client's stream or forwarded request. Returns false if the ID belongs to neither.
    func cancelLiveRequest(_ id: RequestID) -> Bool {
        if let request = live.forwarded.removeValue(forKey: id) {
            hangUp(request)
            return true
        }
        return live.readers.removeValue(forKey: id) != nil
    }

    /// Runs a scenario or a recording on a separate thread, and responds with its history.
    func play(_ playback: PlaybackSource, for id: RequestID) {
        let library = scenarios
        switch playback {
        case .list:
            let entries = (library?.entries() ?? []).map { name, about in
                JSONValue.object([("name", .string(name)), ("about", .string(about))])
            }
            respond(id, .json(Array(JSONValue.array(entries).pretty(indentation: "    ").utf8)))
        case .scenario(let name, let seed):
            guard let library else { return respond(id, .text("no scenarios are available", .notFound)) }
            play(for: id) { Array(try library.play(name, seed).utf8) }
        case .recording(let file):
            play(for: id) { try Replay.history(of: file) }
        }
    }

    private func play(for id: RequestID, _ work: @escaping @Sendable () throws -> [UInt8]) {
        guard !isPlaying else {
            return respond(id, .text("another playback is in progress", .tooManyRequests))
        }

        isPlaying = true
        Threads.start { [loop] in
            let response: Response
            do {
                response = .json(try work())
            } catch {
                response = .text("\(error)", .badRequest)
            }

            loop.perform {
                guard let host = loop.core as? Host else { return }
                host.isPlaying = false
                host.respond(id, response)
            }
        }
    }
}

/// The scenarios that the web UI offers. They are defined in a module that depends on this one.
package struct ScenarioLibrary: Sendable {
    package typealias Entry = (name: String, about: String)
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
