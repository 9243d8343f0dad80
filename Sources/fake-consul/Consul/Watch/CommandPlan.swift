// SPDX-License-Identifier: MIT

import FakeConsul
import LibC

/// The state machine of a long-running command, such as `lock`. It has no clock, sockets or processes.
///
/// It turns events into actions. `PlanRunner` performs them for real, and tests perform them in virtual time.
protocol CommandPlan {
    var agenda: Agenda<Self> { get set }

    mutating func begin()
    /// Handles the exit of the child process, or its failure to start. `failure` is nil if the exit status is 0.
    mutating func childEnded(_ failure: String?)
    /// Handles SIGINT or SIGTERM.
    mutating func interrupted()
}

enum CommandEvent: Sendable {
    case began
    case answered(PlanAnswer, question: Int)
    /// The deadline in `nextDeadline` has passed.
    case alarm
    case childBegan(processID: Int32)
    case childEnded(String?)
    case interrupted
}

enum CommandAction: Sendable {
    case ask(PlanQuestion, number: Int)
    /// Starts the child process. If `input` is nil, it inherits our standard input.
    case start(input: String?, variables: [String])
    case signalChild(Int32)
    case print(String)
    case printError(String)
    case end(Int32)
}

/// A request to the agent.
struct PlanQuestion: Sendable {
    let method, path: String
    let query: ConsulClient.Query
    let body: JSONValue?
    /// The read timeout.
    let patience: Duration
}

struct PlanAnswer: Sendable {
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
        status == 200 ? nil : status == 0 ? text : "\(ConsulClient.Refusal(status: status, text: text))"
    }
}

/// The pending requests, timers and actions of a state machine.
struct Agenda<Plan> {
    fileprivate(set) var now = Instant(nanoseconds: 0)
    fileprivate var actions: [CommandAction] = []
    fileprivate var questions = 0
    fileprivate var pending: [Int: (inout Plan, PlanAnswer) -> Void] = [:]
    fileprivate var timers: [(time: Instant, act: (inout Plan) -> Void)] = []
    /// The process ID of the child process, while it runs.
    fileprivate(set) var child: Int32?
    /// The time at which the state machine needs its next `CommandEvent.timerFired`.
    var alarm: Instant? { timers.map(\.time).min() }
}

extension CommandPlan {
    mutating func handle(_ event: CommandEvent, at now: Instant) -> [CommandAction] {
        agenda.now = now
        switch event {
        case .began:
            begin()
        case .answered(let answer, let question):
            agenda.pending.removeValue(forKey: question)?(&self, answer)
        case .alarm:
            break
        case .childBegan(let id):
            agenda.child = id
        case .childEnded(let failure):
            agenda.child = nil
            childEnded(failure)
        case .interrupted:
            interrupted()
        }

        while let due = agenda.timers.firstIndex(where: { $0.time <= now }) {
            agenda.timers.remove(at: due).act(&self)
        }
        defer { agenda.actions = [] }
        return agenda.actions
    }

    mutating func act(_ action: CommandAction) {
        agenda.actions.append(action)
    }

    mutating func wait(_ time: Duration, then act: @escaping (inout Self) -> Void) {
        agenda.timers.append((agenda.now + time, act))
    }

    /// Cancels all pending requests and timers.
    mutating func forget() {
        agenda.pending = [:]
        agenda.timers = []
    }

    mutating func ask(
        _ method: String,
        _ path: String,
        _ query: ConsulClient.Query = [],
        _ body: JSONValue? = nil,
        patience: Duration = .seconds(30),
        then act: @escaping (inout Self, PlanAnswer) -> Void
    ) {
        agenda.questions += 1
        agenda.pending[agenda.questions] = act
        let question = PlanQuestion(
            method: method,
            path: path,
            query: query,
            body: body,
            patience: patience
        )

        self.act(.ask(question, number: agenda.questions))
    }

    /// Sends a blocking query, which returns when the index changes or the wait expires. Without an index, it returns
    /// immediately.
    ///
    /// An immediate response without a newer index is delayed by a second, so that no agent can cause a busy loop.
    mutating func follow(
        _ path: String,
        _ query: ConsulClient.Query,
        after index: UInt64?,
        upTo time: Duration,
        then act: @escaping (inout Self, PlanAnswer) -> Void
    ) {
        let asked = agenda.now
        // A query with the index 0 would not wait.
        let index = index.map { max(1, $0) }
        let query =
            query + (index.map { [("index", "\($0)")] } ?? []) + [("wait", "\(max(1, time.nanoseconds / 1_000_000))ms")]

        // The agent adds up to a sixteenth of the wait as jitter.
        ask("GET", path, query, patience: time * 17 / 16 + .seconds(15)) { plan, answer in
            let isIdle = answer.index <= index ?? 0 && plan.agenda.now - asked < .seconds(1)
            plan.wait(isIdle ? .seconds(1) : .zero) { act(&$0, answer) }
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
    private let loop = EventLoop()
    private var child: ChildProcess?
    private var alarm: EventID?
    private var status: Int32?

    init(
        _ plan: some CommandPlan,
        _ call: CommandCall,
        _ consul: ConsulClient,
        command: [String],
        verb: String
    ) {
        var plan = plan
        advance = { (plan.handle($0, at: $1), plan.agenda.alarm) }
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
            let words = status > 0 ? "exit status \(status)" : "signal: \(signal)"
            handle(.childEnded(status == 0 ? nil : "Error \(verb) handler: \(words)"))
        }

        loop.later { [self] in handle(.began) }
        loop.run()
        signals.close()

        if let status, status != 0 {
            throw CommandError("", status: status)
        }
    }

    private func handle(_ event: CommandEvent) {
        guard status == nil else { return }

        var news: CommandEvent?
        let (actions, time) = advance(event, loop.clock.now)
        for action in actions {
            switch action {
            case .ask(let question, let number):
                Threads.start { [self] in
                    let answer = answer(to: question)
                    loop.perform { self.handle(.answered(answer, question: number)) }
                }
            case .start(let input, let variables):
                news = start(input, variables)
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

        if let alarm {
            loop.cancel(alarm)
        }

        alarm = time.map { loop.schedule(at: $0) { [self] in handle(.alarm) } }
        if let news {
            handle(news)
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
            return .childBegan(processID: child.id)
        } catch {
            return .childEnded("Error starting handler: \(error.message)")
        }
    }

    private func answer(to question: PlanQuestion) -> PlanAnswer {
        do {
            let answer = try consul.exchange(
                question.method,
                question.path,
                question.query,
                question.body?.json ?? [],
                patience: question.patience
            )

            return PlanAnswer(status: answer.status, index: answer.index, text: answer.text)
        } catch {
            return PlanAnswer(status: 0, index: 0, text: error.message)
        }
    }
}
