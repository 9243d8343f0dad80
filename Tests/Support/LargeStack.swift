// SPDX-License-Identifier: MIT

import FakeConsul
import Testing

/// Runs a test on the kind of thread that the core has. The threads of Swift's pool have only 512 KiB on macOS, which
/// is too little for a debug build's parsers at their nesting limits.
public struct LargeStack: TestTrait, TestScoping {
    public func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await withTaskExecutorPreference(ThreadPerJob()) { try await function() }
    }
}

extension Trait where Self == LargeStack {
    public static var largeStack: Self { Self() }
}

private final class ThreadPerJob: TaskExecutor {
    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        Threads.start { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
