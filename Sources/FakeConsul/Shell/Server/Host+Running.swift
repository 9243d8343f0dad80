// SPDX-License-Identifier: MIT

/// Runs the world in every iteration of the event loop, and performs its effects.
extension Host: EventLoop.Core, ClockControllerDelegate {
    /// Beyond this limit, clients wake up late. Without it, more clients than the machine can simulate would stall the
    /// loop.
    private static let maxEventsToCatchUp = 20_000

    package var now: Instant { clock.now }

    var nextEvent: Instant? {
        guard let sleeper = clock.nextWakeUp else { return world.cluster.machines.nextDeadline }
        return world.cluster.machines.nextDeadline.map { min($0, sleeper) } ?? sleeper
    }

    var isAutoAdvancing: Bool { autoAdvanceCount > 0 }

    var clockState: ClockState { ClockState(clock.virtual, at: loop.clock.now, nextEvent: nextEvent) }

    func pause() {
        clock.pause()
        run()
    }

    func resume(rate: Double) {
        clock.resume(rate: rate)
        run()
    }

    func run() {
        if let replication, replication.usesReplicatedLog {
            _ = run(upTo: loop.clock.now, with: replication)
        } else {
            runStandalone(upTo: loop.clock.now)
        }
    }

    func run(upTo now: Instant) -> Instant? {
        clock.calls.sendProbesUnlessAwaited()
        if let replication, replication.usesReplicatedLog {
            return run(upTo: now, with: replication)
        }

        runStandalone(upTo: now)
        stalledRequests.scheduleCheck()

        var next = nextEvent
        if let due = world.cluster.nextLogTime {
            next = min(due, next ?? due)
        }
        return next.flatMap { clock.virtual.realDeadline(of: $0) }
    }

    private func runStandalone(upTo now: Instant) {
        catchUp(to: clock.virtual.time(at: now))
        if completesRequestsEarly {
            settleRequests(at: now)
        }
        let lastArrival = world.cluster.requests.lastArrival
        performPendingWork()

        if world.cluster.requests.lastArrival != lastArrival, completesRequestsEarly {
            // A response has just entered a slow link.
            runStandalone(upTo: now)
        } else if world.hasUnappliedSetup {
            world.hasUnappliedSetup = false
            world.cluster.awaitFollowers()
            clock.catchUp(with: world.cluster.now, at: now)
            runStandalone(upTo: now)
        }
    }

    /// Moves a paused clock to a time, and then from event to event for as long as the events are internal: they have
    /// no effect, and don't appear in the trace. Most messages between agents are. Call `run` afterwards.
    ///
    /// - Returns: the new time.
    func skip(to first: Instant, andOverInternalEventsBefore limit: Instant) -> Instant {
        let cluster = world.cluster
        let recorded = cluster.trace.recorded
        var time = first
        while true {
            clock.skip(by: time - now)
            cluster.advance(to: time)

            let isInternal = cluster.effects.isEmpty && cluster.trace.recorded == recorded
            guard isInternal, let next = cluster.machines.nextDeadline, next < limit else { return time }
            time = next
        }
    }

    /// Runs the simulated clients of a shared world. The world's own time advances through the replicated log.
    private func run(upTo now: Instant, with replication: any HostReplication) -> Instant? {
        // A pending command may be about to advance the clock by an amount that the cluster has already advanced.
        if !control.hasQueuedCommands {
            clock.catchUp(with: world.cluster.now, at: now)
        }

        let time = clock.virtual.time(at: now)
        while clock.wakeNext(upTo: time) {}

        performPendingWork()
        let next = [replication.advance(to: time), clock.nextWakeUp].compactMap { $0 }.min()
        return next.flatMap { clock.virtual.realDeadline(of: $0) }
    }

    private func performPendingWork() {
        performEffects()
        control.performQueuedCommands(on: self)
        observers.notify(ifChanged: world)
    }

    /// Advances the cluster, and wakes the clients that are due.
    ///
    /// While the clock runs or clients are sleeping, this steps from event to event. Otherwise, a busy machine would
    /// look like a slow cluster to those clients, and in the journal.
    private func catchUp(to time: Instant) {
        for _ in 0..<Self.maxEventsToCatchUp {
            let isRunning = !clock.virtual.isPaused
            if isRunning {
                performEffects()
            }

            let hasSleepers = clock.nextWakeUp != nil && !clock.holdsBackSleepers
            guard isRunning || hasSleepers, let next = nextEvent, next < time else { break }
            step(to: next)
        }
        step(to: time)
    }

    private func step(to time: Instant) {
        world.cluster.advance(to: time)
        while clock.nextWakeUp != nil {
            performEffects()
            guard clock.wakeNext(upTo: time) else { return }
        }
    }

    /// Completes client requests that are only waiting for RPCs between agents, so that clients don't have to wait for
    /// them. While the clock runs, the cluster may only get slightly ahead of it.
    private func settleRequests(at now: Instant) {
        let time = clock.virtual.time(at: now)
        if clock.virtual.isPaused {
            let limit = clock.settleLimit ?? time + ClockController.maxResponseTime
            world.cluster.settleRequests(upTo: limit, includingDelays: isAutoAdvancing)
            clock.catchUp(with: world.cluster.now, at: now)
            clock.completeSlowRequests()
        } else {
            world.cluster.settleRequests(upTo: time + Cluster.maxClockLead)
            clock.catchUp(with: world.cluster.now, at: now)
        }
    }

    // MARK: Effects

    package func performEffects() {
        world.performEffects { perform($0) }

        // One input for all failures, because each input makes the agents sync, and thousands of instances may fail.
        while !listenFailures.isEmpty {
            world.report(.listenFailed(listenFailures.takeAll()))
            world.performEffects { perform($0) }
        }
    }

    package func respond(_ id: RequestID, _ response: Response) {
        clock.clients.recordActivity()
        audit?.recordResponse(id, response.status.code, time: now)
        listeners.http[id]?.respond(response)
    }

    private func report(_ input: Input) {
        world.report(input)
        run()
    }

    package func perform(_ effect: Effect) {
        var effect = effect
        if let replication {
            guard let local = replication.localEffect(of: effect) else { return }
            effect = local
        }

        notifyClock(of: effect)
        if requests.perform(effect, of: world) || isIsolated && performIsolated(effect) || tunnels.perform(effect) {
            return
        }

        switch effect {
        case .persist(let agent, let change):
            do throws(IOError) {
                try storage[agent]?.store(change)
            } catch {
                fail(error)
            }
        case .respond(let id, let response):
            if let replication {
                replication.respond(id, response)
            } else {
                respond(id, response)
            }
        case .control(let id, let command, let makeResponse):
            control.enqueue(PendingControlCommand(id: id, command: command, completion: makeResponse))
        case .begin(let id, let response):
            audit?.recordResponse(id, response.status.code, time: now)
            listeners.http[id]?.beginStream(response)
        case .send(let id, let chunk):
            if listeners.http[id]?.sendChunk(chunk) != true {
                _ = world.clientHungUp(id)
            }
        case .end(let id):
            listeners.http[id]?.endStream()
        case .hangUp(let id, let mode, let response):
            audit?.discardRequest(id)
            listeners.http[id]?.hangUp(mode, response)
        case .probe(let id, let request):
            start(request, as: id)
        case .callHandler(let id, let call):
            start(call, as: id)
        case .cancelProbe(let id):
            externalTasks.cancel(.probe(id))
            clock.calls.remove(id)
        case .command(let id, let command):
            externalTasks.perform(command, of: id) { [weak self] in self?.report(.command(id, $0)) }
        case .file(let agent, let file):
            do throws(IOError) {
                try perform(file, of: agent)
            } catch {
                fail(error)
            }
        case .drop(let id):
            drop(id)
        case .relay(let id, let request):
            externalTasks.start(request, as: id) { [weak self] in self?.report(.relay(id, $0)) }
        case .fetch(let agent, let request):
            externalTasks.start(request, for: agent) { [weak self] in
                self?.report(.fetched(agent: agent, request, $0))
            }
        case .connectToProcess(let number, _, let address, let purpose):
            replication?.join(address, for: purpose) { [weak self, weak world] reason in
                // A request from an earlier world has been resubmitted in this one, so ignore the old result.
                guard let self, self.world === world else { return }
                report(.effectCompleted(number, reason))
            }
        case .sendMetrics(_, let collector, let packets):
            metricsSender(for: collector).send(packets)
        case .respondDNS(let id, let bytes):
            listeners.dns.respond(id, bytes)
        case .queryResolver(let call):
            externalTasks.start(call) { [weak self] in self?.report(.resolverAnswer(call.number, $0)) }
        case .acceptConnections(let number) where number >= Instance.first:
            listen(toInstance: number)
        case .refuseConnections(let agent):
            refuseConnections(to: agent, because: .process)
        case .acceptConnections(let agent):
            listeners.reopen(agent, clearing: .process)
        case .wipe(let agent):
            wipe(agent)
        case .adjustConnections(let number):
            if !isIsolated {
                tunnels.adjustConnections(to: number)
            }
        case .adjustApplication(let process):
            onApplicationChange?(process)
        case .checkPort(let number):
            checkPort(ofInstance: number)
        case .closePort(let agent):
            refuseConnections(to: agent, because: .wire)
        case .openPort(let agent):
            listeners.reopen(agent, clearing: .wire)
        case .reload(let number, let agent):
            reload(agent, forEffect: number)
        case .stop(let agent, let status):
            stop(agent, status)
        }
    }

    private func start(_ probe: ProbeRequest, as id: ProbeID) {
        let agent = world.cluster.probes.purpose(of: id)?.agent
        let expire: () -> Void = { [weak self] in self?.externalTasks.expire(.probe(id)) }
        let start: () -> Void = { [weak self] in
            self?.externalTasks.start(probe, as: id) { [weak self] result in
                self?.clock.calls.remove(id)
                self?.report(.probe(id, result))
            }
        }

        clock.calls.add(id, .probe(timeout: probe.effectiveTimeout, start: start, expire: expire)) { [weak self] in
            self?.warnOfSkippedCall(
                "The clock no longer waits for slow health checks, so they may skip runs",
                at: agent
            )
        }
    }

    private func warnOfSkippedCall(_ message: String, watch: String? = nil, at agent: Int?) {
        if clock.clients.presence != nil {
            clock.clients.printNote(message)
        }
        if let agent, world.cluster.agents.indices.contains(agent) {
            let line = watch.map { AgentLog.Line("agent", message, ["watch": $0]) } ?? AgentLog.Line("agent", message)
            world.cluster.log(.warn, line, of: world.cluster.agents[agent])
        }
    }

    private func start(_ call: HandlerCall, as id: ProbeID) {
        guard !call.isFromProduction || call.handler.isOnLoopback else {
            let error =
                "fake-consul doesn't run this handler from a production file: to run it, pass the watch with -hcl"
            return world.report(.handlerEnded(id, HandlerResult(error: error)))
        }

        clock.calls.add(id, .handler) { [weak self] in
            let message = "The clock no longer waits for a watch handler, so its watch may skip changes"
            self?.warnOfSkippedCall(message, watch: call.handler.name, at: call.agent)
        }
        externalTasks.start(call, as: id) { [weak self] result in
            self?.report(.handlerEnded(id, result))
            self?.clock.calls.remove(id)
        }
    }

    private func reload(_ agent: Int, forEffect number: UInt64) {
        let failure = onReload.map { $0(agent) } ?? reload(agent)
        world.report(.effectCompleted(number, failure))
        // A reload takes time, and no further input may come to move a paused clock.
        if isClockPaused, completesRequestsEarly, replication?.usesReplicatedLog != true {
            settleRequests(at: loop.clock.now)
        }
    }

    private func performIsolated(_ effect: Effect) -> Bool {
        if let performOnNetwork {
            return performOnNetwork(effect) || world.performIsolated(effect)
        }

        switch effect {
        case .probe(let id, let request): waitingProbes[id] = request
        case .cancelProbe(let id): waitingProbes[id] = nil
        default: break
        }
        return world.performIsolated(effect)
    }

    private func drop(_ id: RequestID) {
        if id.isFrom(.dns) {
            listeners.dns.respond(id, nil)
        } else {
            audit?.discardRequest(id)
            listeners.http[id]?.hangUp(.reset)
        }
    }

    /// Notifies the clock if a client may react to the effect.
    private func notifyClock(of effect: Effect) {
        switch effect {
        case .respond(let id, let response):
            let status = response.status.code
            clock.clients.requestDidEnd(id, hasFailed: status == 429 || status >= 500, at: now)
        case .end(let id), .respondDNS(let id, _):
            clock.clients.requestDidEnd(id, hasFailed: false, at: now)
        case .hangUp(let id, _, _), .drop(let id):
            clock.clients.requestDidEnd(id, hasFailed: true, at: now)
        case .begin(let id, _):
            clock.clients.streamDidBegin(id)
            clock.clients.recordActivity()
        case .persist, .file:
            break
        default:
            clock.clients.recordActivity()
        }
    }

    /// Stops an agent that has left. If it is the only agent, this process exits. Otherwise, the agent's listeners
    /// close once its responses have been sent.
    private func stop(_ agent: Int, _ status: Int32) {
        if plan.agents.count == 1, let onStop {
            return onStop(status)
        }
        loop.later(owner: self) { $0.refuseConnections(to: agent, because: .process) }
    }
}
