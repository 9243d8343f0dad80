// SPDX-License-Identifier: MIT

import FakeConsul
import LibC

/// The decisions of a command that runs for long, such as `lock`: a value without clock, sockets or processes.
///
/// It turns events into actions. `PlanRunner` does them for real, a test in virtual time.
protocol CommandPlan {
    var agenda: Agenda<Self> { get set }

    mutating func begin()
    /// The child process has ended, or could not start. The message is nil if its exit status is 0.
    mutating func childEnded(_ failure: String?)
    /// The command got SIGINT or SIGTERM.
    mutating func interrupted()
}

enum CommandEvent: Sendable {
    case began
    case answered(PlanAnswer, question: Int)
    /// The time of `Agenda.alarm` has come.
    case alarm
    case childBegan(processID: Int32)
    case childEnded(String?)
    case interrupted
}

enum CommandAction: Sendable {
    case ask(PlanQuestion, number: Int)
    /// Starts the child process. Without input, it has ours.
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
    /// How long the agent may be silent.
    let patience: Duration
}

struct PlanAnswer: Sendable {
    /// 0 if there is no answer. The text is the error message then.
    let status: Int
    /// The answer's `X-Consul-Index`.
    let index: UInt64
    let text: String

    var json: JSONValue { JSONValue.reading(Array(text.utf8)) ?? .null }
    /// True if a write was carried out.
    var isTrue: Bool { status == 200 && text.hasPrefix("true") }

    /// The error message for any status but 200.
    var failure: String? {
        status == 200 ? nil : status == 0 ? text : "\(ConsulClient.Refusal(status: status, text: text))"
    }
}

/// The pending answers, timers and actions of a plan.
struct Agenda<Plan> {
    fileprivate(set) var now = Instant(nanoseconds: 0)
    fileprivate var actions: [CommandAction] = []
    fileprivate var questions = 0
    fileprivate var pending: [Int: (inout Plan, PlanAnswer) -> Void] = [:]
    fileprivate var timers: [(time: Instant, act: (inout Plan) -> Void)] = []
    /// The process ID of the child process, while it runs.
    fileprivate(set) var child: Int32?
    /// When the plan wants its next `CommandEvent.alarm`.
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

    /// Drops all pending answers and waits.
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

    /// Sends a blocking query, which is answered when the index moves or the time is over; without an index, at once.
    ///
    /// If the answer comes at once although the index has not moved on, it is held back for a second. So no agent can
    /// drive a plan into a busy loop.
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

        // The agent adds up to a sixteenth to the time.
        ask("GET", path, query, patience: time * 17 / 16 + .seconds(15)) { plan, answer in
            let isIdle = answer.index <= index ?? 0 && plan.agenda.now - asked < .seconds(1)
            plan.wait(isIdle ? .seconds(1) : .zero) { act(&$0, answer) }
        }
    }
}

/// Carries out a plan with an agent, a child process and the real time.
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

    /// Returns when the plan has ended.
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
        // A file, as a pipe would block when it is full.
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
