// SPDX-License-Identifier: MIT

extension EventLoop {
    /// Starts an operation on the loop's thread, and returns the closure that cancels it.
    package typealias Operation<Value> =
        @Sendable (Host, _ resume: @escaping (Result<Value, any Error>) -> Void) throws -> () -> Void

    /// The simulation that is running the user's tasks, if any. May be read from any thread.
    var simulation: SimulationRun? { scheduler { $0 } as? SimulationRun }

    /// Suspends the current task until an operation on the loop's host has a result, or the task is cancelled.
    ///
    /// It suspends even if the task is already cancelled, so that a loop that ignores errors can't block the thread.
    ///
    /// - Parameters:
    ///   - subject: what the task waits for, such as `GET /v1/kv/color`.
    ///   - isPassive: true if the operation only observes a simulation, and so doesn't keep it from being stuck.
    ///   - process: the process that waits, if the task itself belongs to none.
    /// - Throws: `FakeConsulError` if the simulation was stopped, or if the task doesn't belong to the running one.
    package func suspend<Value: Sendable>(
        for subject: @autoclosure @escaping @Sendable () -> String,
        at callSite: CallSite? = nil,
        isPassive: Bool = false,
        in process: ProcessIncarnation? = nil,
        _ operation: @escaping Operation<Value>
    ) async throws -> Value {
        if SimulatedTask.current.get()?.hasRunEnded({ $0 }) == true {
            // An abandoned task has woken up. It must neither disturb the next run, nor retry for ever.
            await withUnsafeContinuation { (_: UnsafeContinuation<Void, Never>) in }
        }

        let run = simulation
        try run?.checkCurrentTask(waitingFor: subject(), at: callSite)
        let origin = run?.scheduler.registerCurrentTask()
        let process = origin?.process ?? process
        if run?.isRunning == false {
            // The run may not have known the task when it cancelled the others.
            withUnsafeCurrentTask { $0?.cancel() }
        }

        let suspension = Suspension<Value>(in: process)
        let wait = SimulationRun.Wait(
            task: origin?.name ?? "a task",
            process: process,
            subject: subject,
            isPassive: isPassive,
            cancel: suspension.cancel
        )

        return try await withTaskCancellationHandler {
            try await withUnsafeThrowingContinuation { continuation in
                perform {
                    suspension.begin(operation, on: self.core as? Host, continuation) { run?.add(wait) }
                }
            }
        } onCancel: {
            perform { suspension.cancel() }
        }
    }
}

/// The state of one call to `suspend`. Only accessed on the event loop.
private final class Suspension<Value: Sendable>: @unchecked Sendable {
    private var continuation: UnsafeContinuation<Value, any Error>?
    private var cancelOperation: (() -> Void)?
    private var unregister: (() -> Void)?
    private var isCancelled = false
    private let process: ProcessIncarnation?

    init(in process: ProcessIncarnation?) {
        self.process = process
    }

    func begin(
        _ operation: @escaping EventLoop.Operation<Value>,
        on host: Host?,
        _ continuation: UnsafeContinuation<Value, any Error>,
        register: () -> (() -> Void)?
    ) {
        self.continuation = continuation
        unregister = register()
        guard !isCancelled else { return resume(with: .failure(CancellationError())) }
        guard let host else { return resume(with: .failure(FakeConsulError.stopped)) }

        whenRunning { self.start(operation, on: host) }
    }

    /// Delays an action while the process is frozen, and drops it if the process dies, which cancels the wait.
    private func whenRunning(_ action: @escaping () -> Void) {
        guard let process else { return action() }

        process.whenReleased {
            if process.state == .running, !self.isCancelled {
                action()
            }
        }
    }

    private func start(_ operation: EventLoop.Operation<Value>, on host: Host) {
        do {
            let cancel = try operation(host) { result in
                self.cancelOperation = nil
                self.whenRunning { self.resume(with: result) }
            }
            // The operation may have finished already.
            if self.continuation != nil {
                cancelOperation = cancel
            }
        } catch {
            resume(with: .failure(error))
        }
    }

    @Sendable func cancel() {
        isCancelled = true
        let cancel = cancelOperation
        resume(with: .failure(CancellationError()))
        cancel?()
    }

    private func resume(with result: Result<Value, any Error>) {
        unregister?()
        unregister = nil
        cancelOperation = nil
        continuation.take()?.resume(with: result)
    }
}
