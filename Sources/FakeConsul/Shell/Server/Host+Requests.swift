// SPDX-License-Identifier: MIT

/// Passes requests from the HTTP server to the world.
extension Host: HTTPService {
    func bodyLimit(for head: RequestHead, at listener: ListenerID) -> Int {
        let path = head.request.path
        if listener == .control || listener.agent >= Instance.first {
            return SimAPI.bodyLimit(path: path)
        }
        return world.api.bodyLimit(path: path, at: ownAgent(listener.agent))
    }

    func readTimeouts(at listener: ListenerID) -> ReadTimeouts? {
        if listener == .control || listener.agent >= Instance.first {
            return nil
        }
        return ownAgent(listener.agent).configuration.readTimeouts
    }

    func received(_ request: Request, id: RequestID, at listener: ListenerID) {
        if listener == .control {
            return receivedControl(request, id: id)
        }
        if listener.agent >= Instance.first {
            return world.received(request, id: id, at: listener.agent)
        }

        // The request waits in its connection.
        if isJoiningWorld {
            return
        }

        lastTraffic = loop.now
        audit?.recordRequest(request, id: id, at: listener.agent)
        world.received(request, id: id, at: ownAgent(listener.agent).number)
    }

    private func receivedControl(_ request: Request, id: RequestID) {
        guard isJoiningWorld, request.method != .get else {
            return world.receivedControl(request, id: id, access: simAccess)
        }
        // A control command must apply to the world that this process is about to join, so retry later.
        loop.schedule(after: .milliseconds(50)) { [weak self] in self?.receivedControl(request, id: id) }
    }

    func clientHungUp(_ id: RequestID) -> Bool {
        if let sleep = sleepingClients.removeValue(forKey: id) {
            sleepers.remove(sleep)
            return false
        }

        if cancelLiveRequest(id) {
            return false
        }

        let willRespond = world.clientHungUp(id)
        if !willRespond {
            audit?.discardRequest(id)
        }

        return willRespond
    }

    func date(wallClock: Instant) -> Instant {
        clock.time(at: wallClock)
    }

    func handshakeFailed(with client: String, _ reason: String, at listener: ListenerID) {
        let line = AgentLog.Line("agent.http", "TLS handshake error", ["from": client, "error": reason])
        world.cluster.log(.warn, line, of: ownAgent(listener.agent))
    }
}

/// Handles control API requests that need the shell, such as advancing the clock.
extension Host {
    /// Executes a control command and responds to it. For an advance or a sleep, the response is sent once the clock
    /// has reached its target.
    func perform(_ pending: PendingControlCommand) {
        let complete = { [unowned self] (outcome: Result<Void, FaultError>) in
            respond(pending.id, pending.completion(outcome.map { clockState }))
        }
        if performShared(pending.command, complete) {
            return
        }

        switch pending.command {
        case .readClock:
            complete(.success(()))
        case .pause:
            clock.pause(at: loop.clock.now)
            complete(.success(()))
        case .resume(let rate):
            clock.resume(at: loop.clock.now, rate: rate)
            complete(.success(()))
        case .reset:
            reset()
            complete(.success(()))
        case .export(let target):
            ExporterScrape.run(target, on: self) { [unowned self] in respond(pending.id, $0) }
        case .watch:
            if let error = watch(pending.id) {
                complete(.failure(error))
            }
        case .play(let playback):
            play(playback, for: pending.id)
        case .listen(let agents):
            respond(pending.id, listen(onDemand: agents))
        case .forward(let request, let agent):
            forward(request, to: agent, for: pending.id)
        case .advance(let duration, let heartbeats):
            advanceClock(.by(duration), heartbeats, completion: complete)
        case .advanceToNextEvent(let heartbeats):
            guard let next = nextEvent else { return complete(.failure(.noNextEvent)) }
            advanceClock(.nextEvent(limit: next), heartbeats, completion: complete)
        case .sleep(let duration):
            sleepingClients[pending.id] = sleep(until: now + duration) { [unowned self] reachedDeadline in
                sleepingClients[pending.id] = nil
                sleepers.markRunning()
                if reachedDeadline {
                    complete(.success(()))
                }
            }
        }
    }

    var clockState: ClockState { ClockState(clock, at: loop.clock.now, nextEvent: nextEvent) }

    func inject(_ injection: Injection) throws(FaultError) -> FaultState {
        try change(as: .control("POST", "/sim/v1/faults", injection.write(to:))) { (world) throws(FaultError) in
            try world.cluster.inject(injection)
        }
    }

    /// Brings the world up to date, changes it, and performs the resulting effects.
    ///
    /// - Parameter input: the equivalent control API request, for recordings. Nil if `change` only reads.
    @discardableResult
    func change<Result, Failure: Error>(
        as input: @autoclosure () -> Input?,
        _ change: (World) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        run()
        if let recorder = world.recorder, let input = input() {
            recorder.record(input)
        }
        defer {
            world.cluster.settle()
            run()
        }

        return try change(world)
    }
}

/// Lets simulated clients run alongside real ones. They act during an iteration of the event loop, which also executes
/// their requests.
extension Host: WorldDriver {
    @discardableResult
    func after(_ delay: Duration, _ work: @escaping () -> Void) -> EventID {
        // A client that wakes up late counts from its own deadline. A shared cluster's time only moves with its events.
        let start = replication?.usesReplicatedLog == true ? now : min(now, world.cluster.now)
        return sleepers.add(until: start + delay, isSynchronous: true) { reachedDeadline in
            if reachedDeadline {
                work()
            }
        }
    }

    func cancel(_ timer: EventID) {
        sleepers.remove(timer)
    }

    /// Does nothing, because the current iteration of the event loop performs all effects.
    func perform() {}
}
