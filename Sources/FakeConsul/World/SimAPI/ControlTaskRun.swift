// SPDX-License-Identifier: MIT

/// A driver whose clock a `ControlTask` can read and move.
protocol ControlDriver: WorldDriver {
    /// Virtual seconds per real second; nil while the clock is paused.
    var clockRate: Double? { get set }
    /// False if something else decides when time passes, as in a simulation test.
    var canAdvanceClock: Bool { get }

    /// Advances the clock, and returns the closure that ends the advance early.
    func advanceClock(
        by duration: Duration,
        _ heartbeats: Heartbeats,
        completion: @escaping (Result<Void, FakeConsulError>) -> Void
    ) -> () -> Void

    /// Called after a task has given the world an input.
    func taskDidAct()
}

/// Performs one `ControlTask`.
///
/// It changes the world only with control operations and with the requests of a test helper, so that recordings and
/// other processes get these changes like any others.
final class ControlTaskRun {
    typealias Step = (World) throws -> Void

    private weak var driver: (any ControlDriver)?
    private let task: ControlTask
    private var completion: ((Response) -> Void)?
    private var request: RequestID?
    private var cancelWait: (() -> Void)?
    /// The time up to which a simulation test repeats the task during an outage.
    private var retryDeadline: Instant?

    /// Enough for several rounds of an election with Consul's default timing.
    static let electionTimeout = Duration.seconds(45)
    private static let maxOutage = Duration.seconds(120)

    /// An error that ends with the faults that cause it.
    struct Outage: Error {
        let message: String
    }

    /// - Parameter completion: called once, unless the run is cancelled.
    init(_ task: ControlTask, on driver: any ControlDriver, completion: @escaping (Response) -> Void) {
        self.task = task
        self.driver = driver
        self.completion = completion
    }

    func start() {
        perform { world in
            retryDeadline = world.cluster.faults.isPartOfRun ? world.cluster.now + Self.maxOutage : nil
            try begin(in: world)
        }
    }

    func cancel() {
        completion = nil
        cancelWait.take()?()
        if let id = request.take() {
            driver?.hangUp(id)
        }
    }

    /// Ends the task with an error.
    func abort(_ reason: String) {
        let completion = completion
        cancel()
        completion?(SimAPI.response { throw ConsulError(.conflict, reason) })
    }

    private func begin(in world: World) throws {
        switch task {
        case .register(let setup): try register(setup, in: world)
        case .setHealth(let address, let status, let output): try setHealth(status, output, of: address, in: world)
        case .deregister(let address): try deregister(address, in: world)
        case .holdLock(let setup): try holdLock(setup, in: world)
        case .endSession(let id): try endSession(id, in: world)
        case .askLeader(let request): try askLeader(request, in: world)
        case .settle(let settling, let response): settle(settling, respondingWith: response)
        case .recover: recover { _ in self.finish(.object([])) }
        case .beginTest(let clearsJournal): beginTest(clearingJournal: clearsJournal)
        case .endTest: try endTest(in: world)
        }
    }

    // MARK: Steps

    var clockRate: Double? {
        get { driver?.clockRate }
        set { driver?.clockRate = newValue }
    }

    func finish(_ result: JSONValue) {
        finish(SimAPI.response { .json(result) })
    }

    func finish(_ response: Response) {
        cancelWait.take()?()
        completion.take()?(response)
    }

    /// Runs a step unless the task has ended. Its error ends the task.
    func perform(_ step: Step) {
        guard completion != nil, let world = driver?.world else { return }

        do {
            try step(world)
        } catch let outage as Outage {
            guard let retryDeadline, world.cluster.now < retryDeadline else { return abort(outage.message) }
            pause(for: .seconds(1), advancing: nil, then: begin)
        } catch {
            finish(SimAPI.response { throw error })
        }
    }

    func perform(_ operation: ControlOperation, in world: World) throws {
        try world.perform(operation)
        driver?.taskDidAct()
    }

    // MARK: Waiting

    /// Continues once a condition is true, or after a limit. A paused clock is advanced for that.
    func wait(atMost limit: Duration, until isDone: @escaping (World) -> Bool, then next: @escaping Step) {
        perform { poll(since: $0.cluster.now, limit, isDone, next) }
    }

    private func poll(
        since start: Instant,
        _ limit: Duration,
        _ isDone: @escaping (World) -> Bool,
        _ next: @escaping Step
    ) {
        perform { world in
            let elapsed = world.cluster.now - start
            let isPaused = clockRate == nil
            // The processes of a shared world can only advance their paused clocks together.
            guard !isDone(world), elapsed < limit, !isPaused || world.replicate == nil else { return try next(world) }

            let step = min(max(elapsed / 4, .milliseconds(1)), .milliseconds(100))
            pause(for: step, advancing: isPaused ? .lapse : nil) { _ in self.poll(since: start, limit, isDone, next) }
        }
    }

    /// Continues after some virtual time.
    ///
    /// - Parameter heartbeats: nil to let the time pass by itself; otherwise the clock is advanced.
    func pause(for duration: Duration, advancing heartbeats: Heartbeats?, then next: @escaping Step) {
        guard let driver else { return }
        guard let heartbeats, driver.canAdvanceClock else {
            let timer = driver.after(duration) { self.perform(next) }
            cancelWait = { [weak driver] in driver?.cancel(timer) }
            return
        }

        var hasEnded = false
        let cancel = driver.advanceClock(by: duration, heartbeats) { outcome in
            hasEnded = true
            self.perform { world in
                try outcome.get()
                try next(world)
            }
        }
        if !hasEnded {
            cancelWait = cancel
        }
    }

    /// Continues with the number of a datacenter's leader. Waits for an election, unless the clock is paused.
    func withLeader(of datacenter: String, then next: @escaping (World, _ leader: Int) throws -> Void) {
        let isTimePassing = clockRate != nil || retryDeadline != nil
        wait(atMost: isTimePassing ? Self.electionTimeout : .zero) { world in
            world.cluster.readyLeader(of: datacenter) != nil || !world.cluster.canElectLeader(of: datacenter)
        } then: { world in
            if let leader = world.cluster.readyLeader(of: datacenter) {
                return try next(world, leader.number)
            }

            let isWaitingForClock = !isTimePassing && world.cluster.canElectLeader(of: datacenter)
            let advice = isWaitingForClock ? "the clock is paused: advance it" : "can't elect one now: undo the fault"
            throw Outage(message: "\(datacenter) has no leader, and \(advice) first")
        }
    }

    // MARK: Requests

    /// A write of a test helper.
    struct Write {
        let target: String
        var body: [UInt8] = []

        init(_ target: String, _ body: JSONValue? = nil) {
            self.target = target
            self.body = body.map { Array($0.orderedJSON.utf8) } ?? []
        }
    }

    /// Throws for a path that Consul would redirect to another key or ID.
    static func requireReachable(_ path: String) throws(FakeConsulError) {
        guard GoPath.clean(Array(path.utf8)) != Array(path.utf8) else { return }
        throw FakeConsulError(
            #"Consul can't address \#(path): a key or an ID must not begin with a slash, or have a segment that is "", "." or "..""#
        )
    }

    /// Sends writes one after another, and continues with the body of the last response. An error ends the task.
    func send(_ writes: [Write], to agent: Int, then next: @escaping (World, _ body: [UInt8]) throws -> Void) {
        perform { world in
            guard let write = writes.first else { return try next(world, []) }

            // All are checked first, so that no change is half done.
            try writes.forEach { try Self.requireReachable($0.target.cut(at: "?")?.0 ?? $0.target) }
            guard let request = Request(method: "PUT", target: write.target, headers: [], body: write.body) else {
                throw FakeConsulError("invalid request PUT \(write.target)")
            }

            try send(request, to: agent, in: world) { world, response in
                guard response.status == .ok else {
                    let message = String(decoding: response.body, as: UTF8.self)
                    let isOutage = self.retryDeadline != nil && response.status.code >= 500
                    throw isOutage ? Outage(message: message) as any Error : ConsulError(response.status, message)
                }
                guard writes.count > 1 else { return try next(world, response.body) }
                self.send(Array(writes.dropFirst()), to: agent, then: next)
            }
        }
    }

    /// Sends a request as a test helper, with all permissions.
    func send(
        _ original: Request,
        to number: Int,
        in world: World,
        then next: @escaping (World, Response) throws -> Void
    ) throws {
        let agent = world.cluster.agents[number]
        let name = agent.name
        guard let driver, world.cluster.links[agent.machine] == .running else {
            throw Outage(message: "the agent \(name) is not running: undo the fault first")
        }

        var request = original
        request.markAsOwn(isFromHelper: true)
        request.headers[.consulToken] = agent.requests.acl.isEnabled ? world.cluster.simulationToken : nil
        let isHeld = !world.cluster.reachesLeader(agent)

        var hasEnded = false
        let id = driver.send(request, to: number, onChunk: nil) { _, response in
            hasEnded = true
            self.request = nil
            self.cancelWait.take()?()
            self.perform { world in
                guard let response else { throw Outage(message: "the agent \(name) has closed the connection") }
                try next(world, response)
            }
        }
        driver.taskDidAct()
        guard !hasEnded else { return }

        self.request = id
        // The agent responds when its sync has failed, which takes virtual time.
        if isHeld, clockRate == nil {
            wait(atMost: Self.maxOutage, until: { _ in hasEnded }, then: { _ in })
        }
    }
}
