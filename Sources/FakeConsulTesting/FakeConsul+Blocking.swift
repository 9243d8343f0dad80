// SPDX-License-Identifier: MIT

import Dispatch
import FakeConsul
import Foundation

extension FakeConsul {
    /// Calls the asynchronous API from a synchronous test, and blocks the thread until `body` returns.
    ///
    /// ```swift
    /// try consul.blocking { try await $0.kv.put("config/color", "blue") }
    /// let leader = try consul.blocking { await $0.leader }
    /// ```
    ///
    /// `body` runs on a queue of its own, so it doesn't need a free thread in Swift's pool. On the main thread, the run
    /// loop keeps running, so `body` can use the main actor, unless the caller is itself a task on the main actor.
    ///
    /// - Throws: any error of `body`, or `FakeConsulError` if the caller runs inside `simulate`, where it would block
    ///   the simulation.
    @available(*, noasync, message: "await the call instead")
    @discardableResult
    public nonisolated func blocking<Value: Sendable>(
        _ body: @escaping @Sendable (FakeConsul) async throws -> Value
    ) throws -> Value {
        guard !isOnSimulationThread else {
            throw FakeConsulError("blocking is not available inside simulate; await the call instead")
        }

        let isMain = Thread.isMainThread || DispatchQueue.getSpecific(key: mainQueueKey) != nil
        return try presence.whileBlocking(isMain: isMain) {
            try runBlocking { try await body(self) }
        }
    }
}

/// Identifies the main queue. On Linux, Swift Testing runs it on another thread than the main thread.
private let mainQueueKey: DispatchSpecificKey<Bool> = {
    let key = DispatchSpecificKey<Bool>()
    DispatchQueue.main.setSpecific(key: key, value: true)
    return key
}()

/// Runs `body` outside Swift's thread pool, and blocks the thread until it returns.
func runBlocking<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) throws -> Value {
    let result = Locked<Result<Value, any Error>>(.failure(CancellationError()))
    let done = DispatchSemaphore(value: 0)
    let isMainThread = Thread.isMainThread

    Task(executorPreference: QueueExecutor()) {
        do {
            let value = try await body()
            result { $0 = .success(value) }
        } catch {
            result { $0 = .failure(error) }
        }
        done.signal()
        if isMainThread {
            // Wakes the run loop.
            DispatchQueue.main.async {}
        }
    }

    if isMainThread {
        // The thread must sleep in the run loop. Elsewhere, it would look idle while jobs wait for the main actor.
        var pause = 0
        while done.wait(timeout: .now() + .milliseconds(pause)) == .timedOut {
            let canRun = RunLoop.current.run(mode: .default, before: Date() + 0.01)
            pause = canRun ? 0 : 10
        }
    } else {
        done.wait()
    }
    return try result { $0 }.get()
}

/// An executor with a serial queue, which gets a thread even if all threads of Swift's pool are blocked.
final class QueueExecutor: TaskExecutor {
    private let queue = DispatchQueue(label: "FakeConsul")

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
