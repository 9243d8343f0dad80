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
        if isBetweenWorlds {
            return
        }

        lastTraffic = loop.now
        audit?.began(request, id: id, at: listener.agent)
        world.received(request, id: id, at: ownAgent(listener.agent).number)
    }

    private func receivedControl(_ request: Request, id: RequestID) {
        guard isBetweenWorlds, request.method != .get else {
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

        if endsLive(id) {
            return false
        }

        let isAnswered = world.clientHungUp(id)
        if !isAnswered {
            audit?.ended(id)
        }

        return isAnswered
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
    func carryOut(_ pending: PendingOrder) {
        let answer = { [unowned self] (outcome: Result<Void, FaultRefusal>) in
            respond(pending.id, pending.answer(outcome.map { clockState }))
        }
        if carryOutShared(pending.order, answer) {
            return
        }

        switch pending.order {
        case .readClock:
            answer(.success(()))
        case .pause:
            clock.pause(at: loop.clock.now)
            answer(.success(()))
        case .resume(let rate):
            clock.resume(at: loop.clock.now, rate: rate)
            answer(.success(()))
        case .reset:
            reset()
            answer(.success(()))
        case .export(let target):
            ExporterScrape.run(target, on: self) { [unowned self] in respond(pending.id, $0) }
        case .watch:
            if let refusal = watch(pending.id) {
                answer(.failure(refusal))
            }
        case .play(let film):
            play(film, for: pending.id)
        case .listen(let agents):
            respond(pending.id, listen(asked: agents))
        case .forward(let request, let agent):
            forward(request, to: agent, for: pending.id)
        case .advance(let duration, let heartbeats):
            jump(.by(duration), heartbeats, landed: answer)
        case .advanceToNextEvent(let heartbeats):
            guard let next = nextEvent else { return answer(.failure(.noNextEvent)) }
            jump(.nextEvent(limit: next), heartbeats, landed: answer)
        case .sleep(let duration):
            sleepingClients[pending.id] = sleep(until: now + duration) { [unowned self] isOver in
                sleepingClients[pending.id] = nil
                sleepers.runs()
                if isOver {
                    answer(.success(()))
                }
            }
        }
    }

    var clockState: ClockState { ClockState(clock, at: loop.clock.now, nextEvent: nextEvent) }

    func inject(_ injection: Injection) throws(FaultRefusal) -> FaultState {
        try change(as: .control("POST", "/sim/v1/faults", injection.write(to:))) { (world) throws(FaultRefusal) in
            try world.cluster.inject(injection)
        }
    }

    /// Brings the world up to date, changes it, and performs the resulting effects.
    ///
    /// - Parameter input: the equivalent control API request, for recordings. Nil if `change` only reads.
    @discardableResult
    func change<Result, Failure: Error>(
        as order: @autoclosure () -> Fact?,
        _ change: (World) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        run()
        if let recorder = world.recorder, let order = order() {
            recorder.note(order)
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
        let start = sharing?.keepsOrder == true ? now : min(now, world.cluster.now)
        return sleepers.add(until: start + delay, actsAtOnce: true) { isOver in
            if isOver {
                work()
            }
        }
    }

    func cancel(_ timer: EventID) {
        sleepers.remove(timer)
    }

    /// Does nothing, because the current iteration of the event loop performs all effects.
    func carryOut() {}
}
