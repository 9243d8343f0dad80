// SPDX-License-Identifier: MIT

import Testing

extension Trait where Self == LiveTrait {
    /// For tests with sockets, processes or a running clock, which have to act within real seconds.
    ///
    /// Most tests are simulations that occupy a thread for seconds. At equal priority, each step of a live test would
    /// have to wait for all of them.
    static var live: Self { LiveTrait() }
}

/// Runs tests at a higher priority: see `Trait.live`.
struct LiveTrait: TestTrait, SuiteTrait, TestScoping {
    var isRecursive: Bool { true }

    func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await withoutActuallyEscaping(function) { function in
            try await Task(priority: .userInitiated) { try await function() }.value
        }
    }
}
