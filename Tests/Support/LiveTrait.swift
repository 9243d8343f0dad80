// SPDX-License-Identifier: MIT

import Dispatch
import Testing

extension Trait where Self == LiveTrait {
    /// For tests with sockets, processes or a running clock. They run one at a time, outside Swift's thread pool.
    ///
    /// Swift Testing starts all tests at once, and the simulations among them occupy every thread of the pool for
    /// minutes. In the pool, any `await` could take that long.
    public static var live: Self { LiveTrait() }
}

/// Runs tests one at a time on their own thread: see `Trait.live`.
public struct LiveTrait: TestTrait, SuiteTrait, TestScoping {
    private static let queue = DispatchQueue(label: "live tests", qos: .userInitiated)
    private static let executor = ClosureExecutor { queue.async(execute: $0) }
    private static let lock = AsyncLock()

    public var isRecursive: Bool { true }

    public func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await withoutActuallyEscaping(function) { function in
            // Unstructured tasks don't inherit the executor, but the priority gets them ahead of the simulations.
            let task = Task(executorPreference: Self.executor, priority: .userInitiated) {
                try await Self.lock.withLock(function)
            }

            try await task.value
        }
    }
}

/// An executor that passes its jobs to a closure, such as the `async` method of a queue.
public final class ClosureExecutor: TaskExecutor {
    private let submit: @Sendable (@escaping @Sendable () -> Void) -> Void

    public init(_ submit: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void) {
        self.submit = submit
    }

    public func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        submit { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}

/// A lock that can be held across suspension points.
private actor AsyncLock {
    private var isLocked = false
    private var waiters: [CheckedContinuation<Void, Never>] = []

    func withLock(_ body: @Sendable () async throws -> Void) async throws {
        if isLocked {
            await withCheckedContinuation { waiters.append($0) }
        }

        isLocked = true
        defer { unlock() }
        try await body()
    }

    private func unlock() {
        if waiters.isEmpty {
            isLocked = false
        } else {
            waiters.removeFirst().resume()
        }
    }
}
