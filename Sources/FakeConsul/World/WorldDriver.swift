// SPDX-License-Identifier: MIT

/// Runs a world and its clients. `EmbeddedWorld` does so without sockets, `Host` with them.
package protocol WorldDriver: AnyObject {
    var world: World { get }

    /// Calls a client's closure after some virtual time.
    @discardableResult
    func after(_ delay: Duration, _ work: @escaping () -> Void) -> EventID

    func cancel(_ timer: EventID)

    /// The clients' requests that are in flight.
    var requests: DirectRequests { get }

    /// Performs the pending effects.
    func perform()

    /// Called for every request that a client sends through this driver.
    func willSend(_ request: RequestID)
}

/// A driver for clients that end before their world does.
final class ScopedDriver: WorldDriver {
    private let base: any WorldDriver
    private var timers: [EventID] = []
    private var sent: [RequestID] = []
    private var isClosed = false

    var world: World { base.world }
    var requests: DirectRequests { base.requests }

    init(_ base: any WorldDriver) {
        self.base = base
    }

    @discardableResult
    func after(_ delay: Duration, _ work: @escaping () -> Void) -> EventID {
        let timer = base.after(delay, work)
        if isClosed {
            base.cancel(timer)
        } else {
            timers.append(timer)
        }
        return timer
    }

    func cancel(_ timer: EventID) {
        base.cancel(timer)
    }

    func perform() {
        base.perform()
    }

    func willSend(_ request: RequestID) {
        sent.append(request)
    }

    /// Cancels the clients' timers, and closes their connections.
    func close() {
        isClosed = true
        for timer in timers.takeAll() {
            base.cancel(timer)
        }
        for request in sent.takeAll() {
            base.hangUp(request)
        }
    }
}

extension WorldDriver {
    package func willSend(_ request: RequestID) {}

    /// Sends a request.
    ///
    /// - Parameters:
    ///   - agent: the agent's number; nil for the simulation's own API, `/sim/v1/`.
    ///   - onChunk: receives each chunk of a streamed body. If it is nil, the client disconnects from endless streams.
    ///   - completion: called once, possibly before this returns. The response is nil if the connection broke.
    @discardableResult
    func send(
        _ request: Request,
        to agent: Int?,
        onChunk: ((RequestID, [UInt8]) -> Void)? = nil,
        completion: @escaping DirectRequests.Completion
    ) -> RequestID {
        perform()
        let id = requests.add(to: agent, onChunk: onChunk, completion: completion)
        willSend(id)
        if let agent {
            world.received(request, id: id, at: agent)
        } else {
            world.receivedControl(request, id: id)
        }

        perform()
        return id
    }

    /// Closes a client's connection. The client gets no response.
    func hangUp(_ id: RequestID) {
        guard requests.remove(id) else { return }
        _ = world.clientHungUp(id)
        perform()
    }

    /// Sends a DNS message to an agent.
    ///
    /// - Parameter completion: called at most once, possibly before this returns; with nil if the agent does not
    ///   respond.
    func sendDNS(
        _ message: [UInt8],
        at agent: Int,
        isTCP: Bool = false,
        client: String = "127.0.0.1",
        completion: @escaping ([UInt8]?) -> Void
    ) {
        let id = requests.addQuestion(completion: completion)
        world.report(.dns(message, id, agent: agent, isTCP: isTCP, client: client))
        perform()
    }

    /// Sends a request, and disconnects if there is no response in time.
    ///
    /// - Parameter completion: called once, possibly before this returns.
    func send(
        _ request: Request,
        to agent: Int?,
        within limit: Duration,
        completion: @escaping (ConsulResponse) -> Void
    ) {
        var isDone = false
        var timeout: EventID?
        let id = send(request, to: agent, onChunk: nil) { [weak self] _, response in
            isDone = true
            if let timeout {
                self?.cancel(timeout)
            }
            completion(ConsulResponse(response))
        }

        if isDone {
            return
        }

        timeout = after(limit) { [weak self] in
            self?.hangUp(id)
            completion(ConsulResponse(nil))
        }
    }
}

/// The in-flight HTTP requests and DNS queries of in-process clients, which use no socket.
package final class DirectRequests {
    /// Called once. The response is nil if the connection broke first.
    typealias Completion = (RequestID, Response?) -> Void

    private struct Waiter {
        let agent: Int?
        let onChunk: ((RequestID, [UInt8]) -> Void)?
        var completion: Completion
        /// A response whose body is still incomplete.
        var partial: Response?
    }

    private var waiting: [RequestID: Waiter] = [:]
    private var lastSerial: UInt64 = 0

    private var questions: [RequestID: ([UInt8]?) -> Void] = [:]
    private var lastQuestion = RequestID.firstInProcessQuery

    /// The number of HTTP requests that have no response yet.
    var count: Int { waiting.count }

    func add(
        to agent: Int?,
        onChunk: ((RequestID, [UInt8]) -> Void)? = nil,
        completion: @escaping Completion
    ) -> RequestID {
        lastSerial += 1
        let id = RequestID(.driver, serial: lastSerial)
        waiting[id] = Waiter(agent: agent, onChunk: onChunk, completion: completion)
        return id
    }

    func contains(_ id: RequestID) -> Bool {
        waiting[id] != nil
    }

    /// Removes a request. Returns false if it has already completed.
    func remove(_ id: RequestID) -> Bool {
        waiting.removeValue(forKey: id) != nil
    }

    func removeAll() {
        waiting = [:]
    }

    /// Adds a DNS query and returns its ID. The completion receives nil if there is no response.
    func addQuestion(completion: @escaping ([UInt8]?) -> Void) -> RequestID {
        lastQuestion += 1
        let id = RequestID(.dns, serial: lastQuestion)
        questions[id] = completion
        return id
    }

    func dropQuestions() {
        for id in questions.keys.sorted(by: { $0.serial < $1.serial }) {
            questions.removeValue(forKey: id)?(nil)
        }
    }

    /// Breaks the connections to one agent, or to all agents.
    func dropAll(to agent: Int? = nil) {
        let dropped = waiting.filter { $0.value.agent != nil && (agent == nil || $0.value.agent == agent) }.keys
        for id in dropped.sorted(by: { $0.serial < $1.serial }) {
            complete(id, nil)
        }
    }

    /// Performs an effect if it concerns one of these requests. Otherwise returns false.
    func perform(_ effect: Effect, of world: World) -> Bool {
        switch effect {
        case .respond(let id, let response) where id.isFrom(.driver):
            complete(id, response)
        case .begin(let id, let head) where id.isFrom(.driver):
            begin(id, head, of: world)
        case .send(let id, let chunk) where id.isFrom(.driver):
            waiting[id]?.partial?.body += chunk
            waiting[id]?.onChunk?(id, chunk)
        case .end(let id) where id.isFrom(.driver):
            complete(id, waiting[id]?.partial)
        case .hangUp(let id, let mode, let response) where id.isFrom(.driver):
            complete(id, mode.deliveredPart(of: response))
        case .drop(let id) where id.isFrom(.driver):
            complete(id, nil)
        case .respondDNS(let id, let message) where questions[id] != nil:
            questions.removeValue(forKey: id)?(message)
        case .drop(let id) where questions[id] != nil:
            questions.removeValue(forKey: id)?(nil)
        default:
            return false
        }

        return true
    }

    private func begin(_ id: RequestID, _ head: Response, of world: World) {
        // A slow response has one of these headers, and an endless stream has neither.
        if head.headers[.contentLength] != nil || head.headers[.transferEncoding] != nil {
            waiting[id]?.partial = head
        } else if let waiter = waiting[id], waiter.onChunk != nil {
            // Only chunks follow, and possibly the end of the connection.
            waiting[id]?.completion = { _, _ in }
            waiter.completion(id, head)
        } else {
            _ = world.clientHungUp(id)
            complete(id, head)
        }
    }

    private func complete(_ id: RequestID, _ response: Response?) {
        waiting.removeValue(forKey: id)?.completion(id, response)
    }
}

/// A control request for the clock or the whole world. It is performed after all effects of the same turn.
struct PendingControlCommand {
    let id: RequestID
    let command: ControlCommand
    let completion: (Result<ClockState, FakeConsulError>) -> Response
}

extension FakeConsulError {
    package static let noNextEvent = FakeConsulError("no event is scheduled")

    static func tooManyEvents(_ limit: Int, stoppedAt time: Instant) -> FakeConsulError {
        let time = Timestamp.rfc3339(nanoseconds: time.nanoseconds)
        return FakeConsulError("stopped at \(time) after \(limit) events: advance again to continue")
    }
}

extension World {
    /// The maximum number of events that one control request may run, so that no client waits forever.
    static let maxEventsPerAdvance = 3_000_000
    /// The number of events to run before their effects are performed.
    private static let batch = 1_024
    /// A report to statsd takes about as long as this many other events.
    private static let eventsPerMetricsReport = 100

    /// Runs everything that is due until a time, in order. Stops early if a watch's handler must be called.
    ///
    /// - Parameter flush: performs the pending effects.
    /// - Returns: the number of events.
    /// - Throws: If more events are due than the limit allows. The clock then stops at the last event that ran.
    @discardableResult
    func advance(
        to target: Instant,
        atMost limit: Int = maxEventsPerAdvance,
        flush: () -> Void
    ) throws(FakeConsulError) -> Int {
        let (eventCount, isAtLimit) = runEvents(upTo: target, atMost: limit) { count in
            guard count > 0 else { return false }
            guard !cluster.effects.hasHandlerCall else { return true }

            if count % Self.batch == 0 || cluster.effects.hasMetrics || cluster.effects.hasPortCheck {
                flush()
            }
            return false
        }

        if isAtLimit {
            throw .tooManyEvents(limit, stoppedAt: cluster.now)
        }
        return eventCount
    }

    /// Moves the cluster from event to event, until it reaches the target or the limit.
    ///
    /// - Parameter shouldStop: called before each step, with the number of events so far.
    func runEvents(
        upTo target: Instant,
        atMost limit: Int,
        until shouldStop: (Int) -> Bool
    ) -> (count: Int, isAtLimit: Bool) {
        var count = 0
        while !shouldStop(count) {
            guard let next = cluster.machines.nextDeadline, next <= target else {
                cluster.advance(to: target)
                break
            }
            guard count < limit else { return (count, true) }

            cluster.advance(to: next)
            count += cluster.effects.hasMetrics ? Self.eventsPerMetricsReport : 1
        }
        return (count, false)
    }
}
