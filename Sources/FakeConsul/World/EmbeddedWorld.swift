// SPDX-License-Identifier: MIT

/// Runs a world without sockets and without real time.
///
/// Clients are closures in this process. The clock stands still until a method advances it, and then moves from event
/// to event. Requests and responses pass through the wire rules and the journal, just as they do over sockets.
final class EmbeddedWorld: WorldDriver {
    private(set) var world: World
    /// Receives every effect before its client does. The closure performs the effects that leave the simulation, such
    /// as health probes.
    var onEffect: (Effect) -> Void = { _ in }
    var maxEventsPerAdvance = World.maxEventsPerAdvance

    private var plan: WorldPlan
    let requests = DirectRequests()
    private var clientTimers = EventQueue<() -> Void>()
    private var controlCommands: [PendingControlCommand] = []
    /// The rate that clients have set; nil while they have paused the clock.
    private var rate: Double? = 1

    /// Starts a world. Its first effects stay pending until `perform` is called.
    init(_ plan: WorldPlan, now: Instant, keepsHistory: Bool = true) {
        world = World(plan, now: now, keepsHistory: keepsHistory)
        self.plan = plan
        self.plan.discardData()
    }

    // MARK: Time

    var now: Instant { world.cluster.now }

    /// The time of the next event in the cluster or of a client.
    var nextEvent: Instant? {
        guard let next = clientTimers.next else { return world.cluster.machines.nextDeadline }
        return min(next, world.cluster.machines.nextDeadline ?? next)
    }

    @discardableResult
    func after(_ delay: Duration, _ work: @escaping () -> Void) -> EventID {
        clientTimers.schedule(at: now + delay, work)
    }

    func cancel(_ timer: EventID) {
        clientTimers.cancel(timer)
    }

    /// Discards the timers and requests of all clients, which releases whatever their closures capture.
    func cancelAll() {
        clientTimers = EventQueue()
        requests.removeAll()
    }

    func advance(by duration: Duration) {
        advance(to: now + duration)
    }

    func advance(to end: Instant) {
        while let next = nextEvent, next <= end {
            run(until: next)
        }
        run(until: end)
    }

    /// Moves the clock from event to event until the condition holds. Returns false if it does not hold in time.
    func advance(within limit: Duration, until condition: () -> Bool) -> Bool {
        let end = now + limit
        while !condition() {
            guard let next = nextEvent, next <= end else { return false }
            run(until: next)
        }
        return true
    }

    private func run(until time: Instant) {
        world.cluster.advance(to: time)
        perform()
        runClientTimers()
    }

    private func runClientTimers() {
        while let (_, work) = clientTimers.popNext(upTo: now) {
            work()
            perform()
        }
    }

    // MARK: Effects

    /// Performs all pending effects. Call this after changing the world directly.
    func perform() {
        performEffects()
        while !controlCommands.isEmpty {
            perform(controlCommands.removeFirst())
            performEffects()
        }
    }

    private func performEffects() {
        world.performEffects { perform($0) }
    }

    private func perform(_ effect: Effect) {
        onEffect(effect)
        if requests.perform(effect, of: world) {
            return
        }

        switch effect {
        case .refuseConnections(let agent):
            requests.dropAll(to: agent)
        case .reload(let number, let agent):
            world.reload(agent, with: nil)
            world.report(.effectCompleted(number, nil))
        case .control(let id, let command, let respond):
            controlCommands.append(PendingControlCommand(id: id, command: command, completion: respond))
        default:
            break
        }
    }

    private func perform(_ pending: PendingControlCommand) {
        do throws(FakeConsulError) {
            switch pending.command {
            case .readClock:
                break
            case .pause:
                rate = nil
            case .resume(let newRate):
                rate = newRate
            case .advance(let duration, let heartbeats):
                try advanceClock(to: now + duration, heartbeats)
            case .advanceToNextEvent(let heartbeats):
                guard let next = nextEvent else { throw .noNextEvent }
                try advanceClock(to: next, heartbeats)
            case .sleep(let duration):
                after(duration) { [weak self] in self?.complete(pending, with: .success(())) }
                return
            case .reset:
                reset()
                return perform(.respond(pending.id, SimWorldEndpoint.resetResponse(of: plan, at: now)))
            case .export(let target):
                return ExporterScrape.run(target, on: self) { [weak self] in
                    self?.perform(.respond(pending.id, $0))
                }
            case .watch, .play, .listen:
                throw FakeConsulError("this operation requires a running agent process")
            case .forward(let request, let agent):
                send(request, to: agent) { [weak self] in
                    self?.perform(.respond(pending.id, $1 ?? .badGateway))
                }
                return
            case .task(.settle(_, let response)):
                // The caller controls this world's clock.
                return perform(.respond(pending.id, response))
            case .task(let task):
                return ControlTaskRun(task, on: self) { [weak self] in self?.perform(.respond(pending.id, $0)) }.start()
            }

            complete(pending, with: .success(()))
        } catch {
            complete(pending, with: .failure(error))
        }
    }

    private func complete(_ pending: PendingControlCommand, with outcome: Result<Void, FakeConsulError>) {
        let clock = ClockState(isPaused: rate == nil, rate: rate ?? 0, now: now, nextEvent: nextEvent)
        perform(.respond(pending.id, pending.completion(outcome.map { clock })))
    }

    private func advanceClock(to target: Instant, _ heartbeats: Heartbeats) throws(FakeConsulError) {
        try world.cluster.check(heartbeats)
        world.startHeartbeats(heartbeats)
        defer { world.stopHeartbeats() }
        repeat {
            try world.advance(
                to: min(target, clientTimers.next ?? target),
                atMost: maxEventsPerAdvance,
                flush: performEffects
            )

            performEffects()
            runClientTimers()
        } while now < target
    }

    private func reset() {
        requests.dropAll()
        requests.dropQuestions()
        plan.indexBeforeReset = world.lastIndex
        world = World(plan, now: now)
    }
}

extension EmbeddedWorld: ControlDriver {
    var clockRate: Double? {
        get { rate }
        set { rate = newValue }
    }

    var canAdvanceClock: Bool { !world.cluster.faults.isPartOfRun }

    func advanceClock(
        by duration: Duration,
        _ heartbeats: Heartbeats,
        completion: @escaping (Result<Void, FakeConsulError>) -> Void
    ) -> () -> Void {
        completion(Result { () throws(FakeConsulError) in try advanceClock(to: now + duration, heartbeats) })
        return {}
    }

    func taskDidAct() {
        performEffects()
    }
}

/// A world without sockets, for measuring the core alone. For `Benchmarks/` only.
@_spi(Benchmarks) public final class BenchmarkWorld {
    private let embedded: EmbeddedWorld
    private var counter = 0

    private var cluster: Cluster { embedded.world.cluster }
    private static let startTime = Instant(nanoseconds: 1_764_000_000_000_000_000)

    /// Creates a world from an agent configuration in HCL.
    public init(_ configuration: String = "") {
        guard let configuration = try? AgentConfiguration.development(configuration) else {
            preconditionFailure("invalid configuration")
        }
        embedded = EmbeddedWorld(WorldPlan(configuration, seed: 1), now: Self.startTime)
        cluster.agents[0].configuration.isDevMode = false
    }

    /// Creates a cluster and lets it settle.
    public convenience init(servers: Int, clients: Int) {
        self.init("performance { raft_multiplier = 1 } simulation { servers = \(servers) clients = \(clients) }")
        _ = advance(by: .seconds(120))
    }

    /// Advances the clock.
    ///
    /// - Returns: The number of new lines in the trace.
    public func advance(by duration: Duration) -> Int {
        let before = cluster.trace.recorded
        cluster.advance(to: cluster.now + duration)
        embedded.perform()
        return cluster.trace.recorded - before
    }

    /// Sets the keys `key-0`, `key-1` and so on. Registers `service-0` and so on, each on its own node with a check.
    public func fill(keys: Int, services: Int) {
        for number in 0..<keys {
            send("PUT", "/v1/kv/key-\(number)", "value \(number)")
        }
        for number in 0..<services {
            registerService("service-\(number)", status: "passing")
        }
    }

    /// Sends a GET request, and discards the response.
    public func get(_ target: String) {
        send("GET", target)
    }

    /// Starts a blocking query for a key, and sets the key to wake the query.
    public func wakeKeyWatcher(_ key: String) {
        counter += 1
        send("GET", "/v1/kv/\(key)?index=\(lastIndex)&wait=60s")
        send("PUT", "/v1/kv/\(key)", "value \(counter)")
        precondition(cluster.parked.waiterCount == 0, "the watcher of \(key) was not woken")
    }

    /// Starts a blocking query for a service's health, and changes the service's check to wake the query.
    public func wakeServiceWatcher(_ service: String) {
        counter += 1
        send("GET", "/v1/health/service/\(service)?index=\(lastIndex)&wait=60s")
        registerService(service, status: counter % 2 == 0 ? "passing" : "warning")
        precondition(cluster.parked.waiterCount == 0, "the watcher of \(service) was not woken")
    }

    private var lastIndex: UInt64 { cluster.agents[0].server?.store.appliedIndex ?? 0 }

    private func registerService(_ name: String, status: String) {
        send(
            "PUT",
            "/v1/catalog/register",
            #"{"Node":"node-\#(name)","Address":"10.0.0.1","Service":{"Service":"\#(name)","Port":80},"#
                + #""Check":{"Name":"up","ServiceID":"\#(name)","Status":"\#(status)"}}"#
        )
    }

    private func send(_ method: String, _ target: String, _ body: String = "") {
        guard let request = Request(method: method, target: target, headers: [], body: Array(body.utf8)) else {
            preconditionFailure("\(method) \(target) is not a valid request")
        }
        embedded.send(request, to: 0) { _, _ in }
    }
}
