// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The state machine of a long-running command, such as `lock`. It has no clock, sockets or processes.
///
/// It turns events into actions. `PlanRunner` performs them for real, and tests perform them in virtual time.
protocol CommandPlan {
    var pendingWork: PendingWork<Self> { get set }

    mutating func begin()
    /// Handles the exit of the child process, or its failure to start. `failure` is nil if the exit status is 0.
    mutating func childExited(_ failure: String?)
    /// Handles SIGINT or SIGTERM.
    mutating func interrupted()
}

enum CommandEvent: Sendable {
    case started
    case responseReceived(PlanResponse, requestNumber: Int)
    /// The deadline in `nextDeadline` has passed.
    case timerFired
    case childStarted(processID: Int32)
    case childExited(String?)
    case interrupted
}

enum CommandAction: Sendable {
    case send(PlanRequest, number: Int)
    /// Starts the child process. If `input` is nil, it inherits our standard input.
    case start(input: String?, variables: [String])
    case signalChild(Int32)
    case print(String)
    case printError(String)
    case end(Int32)
}

/// A request to the agent.
struct PlanRequest: Sendable {
    let method: String
    let path: String
    let query: ConsulClient.Query
    let body: JSONValue?
    /// The read timeout.
    let timeout: Duration
}

struct PlanResponse: Sendable {
    /// 0 if there was no response. `text` is then the error message.
    let status: Int
    /// The response's `X-Consul-Index`.
    let index: UInt64
    let text: String

    var json: JSONValue { JSONValue.reading(Array(text.utf8)) ?? .null }
    /// True if a write succeeded.
    var isTrue: Bool { status == 200 && text.hasPrefix("true") }

    /// The error message for any status but 200.
    var failure: String? {
        switch status {
        case 200: nil
        case 0: text
        default: "\(ConsulClient.StatusError(status: status, text: text))"
        }
    }
}

/// The pending requests, timers and actions of a state machine.
struct PendingWork<Plan> {
    fileprivate(set) var now = Instant(nanoseconds: 0)
    fileprivate var actions: [CommandAction] = []
    fileprivate var requestCount = 0
    fileprivate var pending: [Int: (inout Plan, PlanResponse) -> Void] = [:]
    fileprivate var timers: [(time: Instant, act: (inout Plan) -> Void)] = []
    /// The process ID of the child process, while it runs.
    fileprivate(set) var child: Int32?
    /// The time at which the state machine needs its next `CommandEvent.timerFired`.
    var nextDeadline: Instant? { timers.map(\.time).min() }
}

extension CommandPlan {
    mutating func handle(_ event: CommandEvent, at now: Instant) -> [CommandAction] {
        pendingWork.now = now
        switch event {
        case .started:
            begin()
        case .responseReceived(let response, let request):
            pendingWork.pending.removeValue(forKey: request)?(&self, response)
        case .timerFired:
            break
        case .childStarted(let id):
            pendingWork.child = id
        case .childExited(let failure):
            pendingWork.child = nil
            childExited(failure)
        case .interrupted:
            interrupted()
        }

        while let due = pendingWork.timers.firstIndex(where: { $0.time <= now }) {
            pendingWork.timers.remove(at: due).act(&self)
        }
        defer { pendingWork.actions = [] }
        return pendingWork.actions
    }

    mutating func act(_ action: CommandAction) {
        pendingWork.actions.append(action)
    }

    mutating func wait(_ time: Duration, then act: @escaping (inout Self) -> Void) {
        pendingWork.timers.append((pendingWork.now + time, act))
    }

    /// Cancels all pending requests and timers.
    mutating func cancelPending() {
        pendingWork.pending = [:]
        pendingWork.timers = []
    }

    mutating func send(
        _ method: String,
        _ path: String,
        _ query: ConsulClient.Query = [],
        _ body: JSONValue? = nil,
        timeout: Duration = .seconds(30),
        then act: @escaping (inout Self, PlanResponse) -> Void
    ) {
        pendingWork.requestCount += 1
        pendingWork.pending[pendingWork.requestCount] = act
        let request = PlanRequest(
            method: method,
            path: path,
            query: query,
            body: body,
            timeout: timeout
        )

        self.act(.send(request, number: pendingWork.requestCount))
    }

    /// Sends a blocking query, which returns when the index changes or the wait expires. Without an index, it returns
    /// immediately.
    ///
    /// An immediate response without a newer index is delayed by a second, so that no agent can cause a busy loop.
    mutating func sendBlockingQuery(
        _ path: String,
        _ query: ConsulClient.Query,
        after index: UInt64?,
        upTo time: Duration,
        then act: @escaping (inout Self, PlanResponse) -> Void
    ) {
        let sentAt = pendingWork.now
        // A query with the index 0 would not wait.
        let index = index.map { max(1, $0) }
        let query =
            query + (index.map { [("index", "\($0)")] } ?? []) + [("wait", "\(max(1, time.nanoseconds / 1_000_000))ms")]

        // The agent adds up to a sixteenth of the wait as jitter.
        send("GET", path, query, timeout: time * 17 / 16 + .seconds(15)) { plan, response in
            let isIdle = response.index <= index ?? 0 && plan.pendingWork.now - sentAt < .seconds(1)
            plan.wait(isIdle ? .seconds(1) : .zero) { act(&$0, response) }
        }
    }
}

/// Drives a state machine with a real agent, a real child process and the wall clock.
final class PlanRunner: @unchecked Sendable {
    private let advance: (CommandEvent, Instant) -> (actions: [CommandAction], alarm: Instant?)
    private let consul: ConsulClient
    private let childCommand: [String]
    /// The verb of the error message if the child process fails: `running`.
    private let verb: String
    private let loop: EventLoop
    private var child: ChildProcess?
    private var timer: EventID?
    private var status: Int32?

    init(
        _ plan: some CommandPlan,
        _ call: CommandCall,
        _ consul: ConsulClient,
        command: [String],
        verb: String
    ) throws(IOError) {
        loop = try EventLoop()
        var plan = plan
        advance = { (plan.handle($0, at: $1), plan.pendingWork.nextDeadline) }
        self.consul = consul
        let shell = [Environment["SHELL"] ?? "/bin/sh", "-c", command.joined(separator: " ")]
        childCommand = call.usesShell ? shell : command
        self.verb = verb
    }

    /// Runs until the state machine exits.
    func run() throws(CommandError) {
        let signals = SignalSource([SIGCHLD, SIGINT, SIGTERM], on: loop) { [self] signal in
            guard signal == SIGCHLD else { return handle(.interrupted) }
            guard let status = child?.collectStatus(afterSignal: { -$0 }) else { return }
            child = nil
            let signal = strsignal(-status).map { String(cString: $0).lowercased().prefix { $0 != ":" } } ?? ""
            let reason = status > 0 ? "exit status \(status)" : "signal: \(signal)"
            handle(.childExited(status == 0 ? nil : "Error \(verb) handler: \(reason)"))
        }

        loop.later { [self] in handle(.started) }
        loop.run()
        signals.close()

        if let status, status != 0 {
            throw CommandError("", status: status)
        }
    }

    private func handle(_ event: CommandEvent) {
        guard status == nil else { return }

        var nextEvent: CommandEvent?
        let (actions, time) = advance(event, loop.clock.now)
        for action in actions {
            switch action {
            case .send(let request, let number):
                Threads.start { [self] in
                    let response = fetchResponse(to: request)
                    loop.perform { self.handle(.responseReceived(response, requestNumber: number)) }
                }
            case .start(let input, let variables):
                nextEvent = start(input, variables)
            case .signalChild(let signal):
                if let child {
                    ChildProcess.send(signal, to: child.id)
                }
            case .print(let text):
                Terminal.print(text)
            case .printError(let text):
                Terminal.printError(text)
            case .end(let status):
                self.status = status
                return loop.stop()
            }
        }

        if let timer {
            loop.cancel(timer)
        }

        timer = time.map { loop.schedule(at: $0) { [self] in handle(.timerFired) } }
        if let nextEvent {
            handle(nextEvent)
        }
    }

    private func start(_ input: String?, _ variables: [String]) -> CommandEvent {
        // Use a file, because writing to a full pipe would block.
        let file = input == nil ? nil : tmpfile()
        defer {
            if let file {
                fclose(file)
            }
        }

        if let input, let file {
            fputs(input, file)
            rewind(file)
        }

        do throws(IOError) {
            let child = try ChildProcess(
                inForeground: childCommand,
                environment: Environment.all + variables,
                input: file.map { fileno($0) }
            )

            self.child = child
            return .childStarted(processID: child.id)
        } catch {
            return .childExited("Error starting handler: \(error.message)")
        }
    }

    private func fetchResponse(to request: PlanRequest) -> PlanResponse {
        do {
            let fetchResponse = try consul.exchange(
                request.method,
                request.path,
                request.query,
                request.body?.json ?? [],
                timeout: request.timeout
            )

            return PlanResponse(
                status: fetchResponse.status,
                index: fetchResponse.indexOrZero,
                text: fetchResponse.text
            )
        } catch {
            return PlanResponse(status: 0, index: 0, text: error.message)
        }
    }
}
