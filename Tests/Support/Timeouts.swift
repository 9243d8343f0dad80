// SPDX-License-Identifier: MIT

import Synchronization
import Testing

// No test may depend on the speed of the machine. These are the ways to deal with a timeout in real time, best first.

extension Duration {
    /// A timeout that must not expire. Only a test that hangs reaches it.
    public static let unlimited = Duration.seconds(3_600)
}

/// Tests a timeout that must expire, but only after something else has happened.
///
/// `body` first gets a short timeout. As long as it fails, it is repeated with a timeout that is ten times as long.
public func withIncreasingTimeouts(_ body: (Duration) throws -> Void) throws {
    for milliseconds in [50, 500, 5_000] {
        let hasFailed = Mutex(false)
        try withKnownIssue("\(milliseconds) ms may be too short for this machine", isIntermittent: true) {
            try body(.milliseconds(milliseconds))
        } matching: { _ in
            hasFailed.withLock { $0 = true }
            return true
        }

        guard hasFailed.withLock({ $0 }) else { return }
    }

    try body(.seconds(50))
}

extension Trait where Self == RetryTrait {
    /// For tests that need a timeout not to expire, but cannot configure it.
    ///
    /// A test that fails after running for longer than `timeout` is repeated, and the failure is reported as a known
    /// issue. An earlier failure counts, and so does any failure of the last attempt.
    public static func retried(ifSlowerThan timeout: Duration) -> Self {
        RetryTrait(timeout: timeout)
    }
}

/// Repeats tests that a slow machine may have broken: see `Trait.retried(ifSlowerThan:)`.
public struct RetryTrait: TestTrait, SuiteTrait, TestScoping {
    private static let maxAttempts = 5
    let timeout: Duration

    public var isRecursive: Bool { true }

    public func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        for _ in 1..<Self.maxAttempts {
            let deadline = ContinuousClock.now + timeout
            let hasFailedLate = Mutex(false)
            try await withKnownIssue("a timeout of \(timeout) may have expired", isIntermittent: true) {
                try await function()
            } matching: { _ in
                hasFailedLate.withLock { isLate in
                    isLate = ContinuousClock.now >= deadline
                    return isLate
                }
            }

            guard hasFailedLate.withLock({ $0 }) else { return }
        }

        try await function()
    }
}
