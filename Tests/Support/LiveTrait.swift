// SPDX-License-Identifier: MIT

import Dispatch
import FakeConsul
import Testing

extension Trait where Self == LiveTrait {
    /// For tests with sockets, processes or a running clock. They run one at a time, outside Swift's thread pool.
    ///
    /// Swift Testing starts all tests at once, and the simulations among them occupy every thread of the pool for
    /// minutes. In the pool, any `await` could take that long.
    public static var live: Self { LiveTrait(mayOverlap: false) }

    /// Like `live`, for tests that mostly wait for a program. A few run at a time, but never beside a `live` test.
    ///
    /// They must not block their thread, use a fixed port, or rely on a port being closed: a program that another test
    /// is starting briefly holds all sockets of this process.
    public static var liveOverlapping: Self { LiveTrait(mayOverlap: true) }
}

/// Runs tests on their own thread: see `Trait.live`.
public struct LiveTrait: TestTrait, SuiteTrait, TestScoping {
    private static let queue = DispatchQueue(label: "live tests", qos: .userInitiated)
    private static let executor = ClosureExecutor { queue.async(execute: $0) }
    private static let admission = Admission()

    let mayOverlap: Bool
    var isLast = false

    /// For tests that advance a clock with clients. They start when no other live test is waiting.
    ///
    /// Such an advance waits until the whole process is idle, so it would hold up all other live tests until the
    /// simulations have ended.
    public var last: Self { LiveTrait(mayOverlap: mayOverlap, isLast: true) }

    public var isRecursive: Bool { true }

    /// Suites and test functions also move to the thread. Otherwise their test cases would wait behind the simulations.
    public func scopeProvider(for test: Test, testCase: Test.Case?) -> Self? { self }

    public func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        // On a slow machine, one of the long tests can compute for minutes.
        QuiescenceDetector.defaultLimit { $0 = .unlimited }

        try await withoutActuallyEscaping(function) { function in
            // Unstructured tasks don't inherit the executor, but the priority gets them ahead of the simulations.
            let task = Task(executorPreference: Self.executor, priority: .userInitiated) {
                guard testCase != nil else { return try await function() }
                try await Self.admission.run(self, function)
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

/// Admits either one test, or a few that may overlap.
private actor Admission {
    private static let maxOverlapping = 4

    private var running = 0
    private var mayOverlap = false
    private var waiters: [(trait: LiveTrait, continuation: CheckedContinuation<Void, Never>)] = []

    func run(_ trait: LiveTrait, _ body: @Sendable () async throws -> Void) async throws {
        await withCheckedContinuation {
            waiters.append((trait, $0))
            admit()
        }

        defer {
            running -= 1
            admit()
        }
        try await body()
    }

    private var nextWaiter: Int? {
        let isLast = waiters.allSatisfy(\.trait.isLast)
        return waiters.firstIndex { $0.trait.isLast == isLast && (running == 0 || $0.trait.mayOverlap) }
    }

    private func admit() {
        while running == 0 || (mayOverlap && running < Self.maxOverlapping), let next = nextWaiter {
            let waiter = waiters.remove(at: next)
            running += 1
            mayOverlap = waiter.trait.mayOverlap
            waiter.continuation.resume()
        }
    }
}
