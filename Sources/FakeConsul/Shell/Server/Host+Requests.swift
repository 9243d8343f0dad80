// SPDX-License-Identifier: MIT

/// Passes requests from the HTTP server to the world.
extension Host: HTTPService {
    func bodyLimit(for head: RequestHead, at listener: ListenerID) -> Int {
        let path = head.request.path
        if listener == .control || listener.agent >= Instance.first {
            return SimAPI.bodyLimit(path: path)
        }
        return world.api.bodyLimit(for: head, at: ownAgent(listener.agent))
    }

    func readTimeouts(at listener: ListenerID) -> ReadTimeouts? {
        if listener == .control || listener.agent >= Instance.first {
            return nil
        }
        return ownAgent(listener.agent).configuration.readTimeouts
    }

    func received(_ request: Request, id: RequestID, at listener: ListenerID) {
        clock.inputDidArrive()
        if listener == .control {
            return receivedControl(request, id: id)
        }
        if listener.agent >= Instance.first {
            return world.received(request, id: id, at: listener.agent)
        }

        if let rejection = listeners.rejection(of: request, at: listener) ?? replication?.rejection(of: request) {
            listeners.http[id]?.respond(rejection)
            return
        }

        // The request waits in its connection.
        if isJoiningWorld {
            return
        }

        if clock.virtual.isPaused {
            world.cluster.journal.recordPausedClock()
        }

        world.onConnectionUse?(
            world.socketClients[listener.agent],
            request.remoteAddress,
            listeners.http[id]?.requestCount == 1 ? listeners.http.idleCount(at: listener) : nil
        )
        audit?.recordRequest(request, id: id, at: ownAgent(listener.agent), time: now)
        world.received(request, id: id, at: ownAgent(listener.agent).number)
    }

    /// Passes the requests that waited in their connections to the world, which this process has now joined.
    package func resubmitPendingRequests() {
        for waiting in listeners.http.pendingRequests {
            received(waiting.request, id: waiting.id, at: waiting.listener)
        }
    }

    private func receivedControl(_ request: Request, id: RequestID) {
        if let rejection = replication?.rejection(of: request) {
            listeners.http[id]?.respond(rejection)
            return
        }

        guard isJoiningWorld, request.method != .get else {
            return world.receivedControl(request, id: id, access: listeners.controlAccess)
        }
        // A control command must apply to the world that this process is about to join, so retry later.
        loop.schedule(after: .milliseconds(50), owner: self) { $0.receivedControl(request, id: id) }
    }

    func clientHungUp(_ id: RequestID) -> Bool {
        if control.cancel(id, on: self) {
            return false
        }

        clock.clients.clientDidHangUp(id)
        let willRespond = world.clientHungUp(id)
        if !willRespond {
            audit?.discardRequest(id)
        }

        return willRespond
    }

    func date(wallClock: Instant) -> Instant {
        clock.virtual.time(at: wallClock)
    }

    func handshakeFailed(with client: String, _ reason: String, at listener: ListenerID) {
        let line = AgentLog.Line("agent.http", "TLS handshake error from \(client): \(reason)")
        world.cluster.log(.warn, line, of: ownAgent(listener.agent))
    }
}

/// Changes the world on behalf of in-process callers.
extension Host {
    /// Brings the world up to date, and performs an operation and its effects.
    @discardableResult
    package func perform(_ operation: ControlOperation) throws(FakeConsulError) -> ControlResult {
        run()
        clock.inputDidArrive()
        defer { run() }
        return try world.perform(operation)
    }
}

/// Lets simulated clients run alongside real ones. They act during an iteration of the event loop, which also executes
/// their requests.
extension Host: WorldDriver {
    @discardableResult
    package func after(_ delay: Duration, _ work: @escaping () -> Void) -> EventID {
        // A client that wakes up late counts from its own deadline. A shared cluster's time only moves with its events.
        let start = replication?.usesReplicatedLog == true ? now : min(now, world.cluster.now)
        return clock.schedule(at: start + delay, work)
    }

    package func cancel(_ timer: EventID) {
        clock.cancel(timer)
    }

    /// Does nothing, because the current iteration of the event loop performs all effects.
    package func perform() {}
}
