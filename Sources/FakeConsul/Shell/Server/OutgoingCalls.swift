// SPDX-License-Identifier: MIT

/// The probes of health checks and the handlers of watches that are running. An advance waits for them, so that they
/// take no virtual time: a check has every result, and a watch sees every change.
final class OutgoingCalls {
    enum Kind {
        /// - Parameters:
        ///   - start: sends the probe.
        ///   - expire: ends the probe with its timeout.
        case probe(timeout: Duration, start: () -> Void, expire: () -> Void)
        case handler
    }

    /// How far the clients have got. Later sleeps and requests have higher numbers.
    struct Position {
        let sleep: Int
        let request: UInt64
    }

    private struct Call {
        let kind: Kind
        let start: Instant
        var realStart: Instant
        /// Nil for a probe that has not been sent yet.
        var position: Position?
        /// Called if an advance continues without the call.
        let onSkip: () -> Void
        /// The real timer that limits the wait for a handler.
        var realTimer: EventID?
        /// The timeout, in virtual time, of a probe whose server has waited for the clock.
        var virtualTimer: EventID?
    }

    /// The clock owns this object.
    private unowned let clock: ClockController
    private let loop: EventLoop
    private var calls: [ProbeID: Call] = [:]
    private var hasUnsent = false
    /// The real time that the current advance has spent on slow probes.
    private var slowProbeTime = Duration.zero

    init(of clock: ClockController, on loop: EventLoop) {
        self.clock = clock
        self.loop = loop
    }

    var isEmpty: Bool { calls.isEmpty }
    /// False once the current advance has used up its time for slow probes.
    private var awaitsProbes: Bool { slowProbeTime < loop.timeouts.slowProbes }

    /// - Parameter onSkip: called if an advance continues without the call, or without the next probes.
    func add(_ id: ProbeID, _ kind: Kind, onSkip: @escaping () -> Void) {
        remove(id)
        var call = Call(kind: kind, start: clock.now, realStart: loop.clock.now, onSkip: onSkip)
        if case .handler = kind {
            call.position = clock.position
            call.realTimer = loop.schedule(after: loop.timeouts.watchHandler, owner: clock) { clock in
                if clock.isAdvancing {
                    onSkip()
                }
                clock.calls.remove(id)
            }
        }
        calls[id] = call
        hasUnsent = hasUnsent || call.position == nil
        sendProbesUnlessAwaited()
    }

    /// Sends the probes that are due, and returns true if there were any.
    ///
    /// An advance first lets the clients finish at this time. Whatever happens next is then caused by a probe.
    func sendProbes() -> Bool {
        sendProbes(at: clock.position)
    }

    /// Sends the probes that no advance will send. A test with a manual clock only sends them in an advance.
    func sendProbesUnlessAwaited() {
        guard hasUnsent else { return }

        let isAwaited = clock.isAdvancing ? awaitsProbes : clock.isManual
        if !isAwaited {
            // Clients are active meanwhile, so nothing that they do counts as the server's.
            _ = sendProbes(at: Position(sleep: .max, request: .max))
        }
    }

    private func sendProbes(at position: Position) -> Bool {
        guard exchange(&hasUnsent, with: false) else { return false }

        let unsent = calls.filter { $0.value.position == nil }.sorted { $0.value.realStart < $1.value.realStart }
        for (id, call) in unsent {
            calls[id]?.position = position
            calls[id]?.realStart = loop.clock.now
            if case .probe(_, let start, _) = call.kind {
                start()
            }
        }
        return !unsent.isEmpty
    }

    func remove(_ id: ProbeID) {
        guard let call = calls.removeValue(forKey: id) else { return }

        call.realTimer.map(loop.cancel)
        call.virtualTimer.map(clock.cancel)
        countIfSlow(call)
        clock.continueLater()
    }

    func removeAll() {
        for id in Array(calls.keys) {
            remove(id)
        }
    }

    /// Gives a new advance its own time for slow probes.
    func resetLimit() {
        slowProbeTime = .zero
    }

    /// Decides whether a probe has timed out, now that its real time is up.
    ///
    /// A server in this process may only be waiting for a thread that other tests occupy, or for the manual clock.
    func confirmTimeout(of id: ProbeID, _ decide: @escaping (_ hasExpired: Bool) -> Void) {
        guard clock.isManual else { return decide(true) }

        // It only runs on the loop.
        nonisolated(unsafe) let finish = { [weak self] in decide(self?.waitsForClock(id) != true) }
        clock.clients.awaitIdleProcess { [loop] _ in loop.perform { finish() } }
    }

    private func waitsForClock(_ id: ProbeID) -> Bool {
        guard let call = calls[id], case .probe = call.kind, let position = call.position else { return false }
        return clock.hasWait(after: position)
    }

    /// Returns the start of the newest call that the clock must wait for; nil if it may move.
    ///
    /// If a sleep or a request has begun during a probe, the probe's server is waiting for the clock, and not the other
    /// way round. That probe then times out in virtual time.
    func startOfAwaitedCall() -> Instant? {
        var newest: Instant?
        for (id, call) in calls {
            if case .probe(let timeout, _, let expire) = call.kind, let position = call.position {
                guard awaitsProbes else { continue }
                guard !clock.hasWait(after: position) else {
                    calls[id]?.virtualTimer = call.virtualTimer ?? clock.schedule(at: call.start + timeout, expire)
                    continue
                }
            }
            newest = max(call.start, newest ?? call.start)
        }
        return newest
    }

    /// Without a limit, one unreachable service would slow a long advance down to real time. Other tests can delay a
    /// server in this process, so only timeouts count there.
    private func countIfSlow(_ call: Call) {
        guard case .probe(let timeout, _, _) = call.kind, clock.isAdvancing, awaitsProbes else { return }

        let time = loop.clock.now - call.realStart
        if clock.clients.presence == nil || time >= timeout {
            slowProbeTime += min(time, timeout)
        }
        if !awaitsProbes {
            call.onSkip()
        }
    }
}
