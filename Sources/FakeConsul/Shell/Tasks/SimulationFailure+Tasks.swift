// SPDX-License-Identifier: MIT

/// The ways in which Swift tasks can fail a run.
extension SimulationFailure {
    var isCancellation: Bool { kind == .cancellation }

    static let cancelled = SimulationFailure(kind: .cancellation, message: "the simulation was cancelled")

    /// A failed check, such as an invariant or an expectation of the test framework.
    static func check(_ message: String, at place: String) -> Self {
        Self(kind: .repeatable(identity: place), message: "\(message) (\(place))", place: place)
    }

    static func thrown(_ error: any Error, by task: String) -> Self {
        Self(
            kind: .repeatable(identity: "\(task) \(type(of: error)) \(variant(of: error))"),
            message: "\(task) threw \(type(of: error)): \(error)"
        )
    }

    /// Returns an error's code or enum case, without the details that change when faults are left out.
    private static func variant(of error: any Error) -> String {
        if let error = error as? FakeConsulError {
            return "\(error.code) \(error.status ?? 0)"
        }

        let mirror = Mirror(reflecting: error)
        return mirror.displayStyle == .enum ? mirror.children.first?.label ?? "\(error)" : ""
    }

    static func deadlock(_ waits: [String]) -> Self {
        Self(
            kind: .repeatable(identity: "deadlock"),
            message: "every task is waiting, and no event can wake one:" + list(waits) + "\n" + advice
        )
    }

    static func timeLimit(_ limit: Duration, _ waits: [String]) -> Self {
        Self(
            kind: .repeatable(identity: "time limit"),
            message: "the body did not return within \(GoDuration.format(limit)) of virtual time:" + list(waits)
                + "\nIf the test needs more time, pass a longer timeLimit to simulate."
        )
    }

    static func busyLoop(jobs: Int) -> Self {
        Self(
            kind: .repeatable(identity: "busy loop"),
            message: "tasks ran \(jobs) times without waiting for the clock or a response, so no time can pass. "
                + "Look for a loop around Task.yield() or an actor call, and make it sleep on the simulation's clock."
        )
    }

    static func ignoredCancellation(of tasks: [String]) -> Self {
        Self(
            kind: .repeatable(identity: "ignored cancellation"),
            message: "these tasks kept running after they were cancelled:" + list(tasks)
                + "\nA loop that catches every error must end on CancellationError, or check Task.isCancelled."
        )
    }

    static func stillRunning(_ tasks: [String]) -> Self {
        Self(
            kind: .escape,
            message: "these tasks, or tasks that they started, did not end when they were cancelled:" + list(tasks)
                + "\n" + advice
        )
    }

    static func realSleep(in origin: String?) -> Self {
        Self(
            kind: .escape,
            message: (origin.map { "\($0), or a task that it started," } ?? "a task") + " slept on a real clock.\n"
                + "Sleeps on ContinuousClock and SuspendingClock, such as Task.sleep, take real time, so a timeout "
                + "would not expire. Make your code sleep on sim.clock.\n" + examAdvice
        )
    }

    static func escaped(_ action: String, at callSite: CallSite?, from origin: String?) -> Self {
        let place = callSite.map { " at \($0)" } ?? ""
        let parent = origin.map { " It comes from \($0)." } ?? ""
        return Self(kind: .escape, message: "a task outside the simulation \(action)\(place).\(parent)\n" + advice)
    }

    static func resumedOutside(_ suspects: [String]) -> Self {
        let hint = suspects.isEmpty ? "" : " These tasks may have been involved:" + list(suspects)
        return Self(
            kind: .escape,
            message: "another thread resumed a task of the simulation, or called FakeConsul." + hint + "\n" + advice
        )
    }

    /// Returns the failure with a list of tasks that may have missed their turn, because the run couldn't see them.
    func mentioning(unfinished tasks: [String]) -> Self {
        guard !tasks.isEmpty else { return self }

        let hint = "\nTasks that these have started never ended, and may be waiting outside the simulation:"
        return appending(hint + Self.list(tasks))
    }

    /// The failure, with the additional rule for a run that has no `ConcurrencyRuntime`.
    var explainingUncapturedTasks: Self {
        let hint = """
            Task { } and Task.detached are outside this simulation, because the Swift runtime's enqueue hook doesn't \
            work, is turned off, or another library has replaced it. Start tasks with a task group, async let, \
            sim.spawn or Task(executorPreference: sim.executor).
            """
        return appending("\n" + hint)
    }

    /// Returns the failure with a hint if tasks were left outside the simulation, since they may be its cause.
    func followed(by later: Self?) -> Self {
        guard let later, later.kind == .escape else { return self }
        return appending("\nIn addition, " + later.message)
    }

    private func appending(_ text: String) -> Self {
        var failure = self
        failure.message += text
        return failure
    }

    private static let advice = """
        The main actor, custom executors, Task.sleep, signals, sockets and child processes are outside the simulation. \
        Use default actors, sim.clock, process.onGracefulStop and a transport. An actor must not be shared with tests \
        or seeds that run at the same time: create it in the body, or pass parallel: false.
        \(examAdvice)
        """
    private static let examAdvice = "If a library does that, test the whole program with: fake-consul exam -- COMMAND"

    private static func list(_ lines: [String]) -> String {
        let omitted = lines.count > maxLines ? ["and \(lines.count - maxLines) more"] : []
        return (lines.prefix(maxLines) + omitted).map { "\n  " + $0 }.joined()
    }

    private static let maxLines = 20
}
