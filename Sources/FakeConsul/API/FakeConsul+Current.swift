// SPDX-License-Identifier: MIT

extension FakeConsul {
    private static let ofTask = TaskLocal<FakeConsul?>(wrappedValue: nil)
    /// The simulations of the running `XCTestCase`, which can't bind a task-local value. XCTest runs one test at a time
    /// in each process.
    package static let ofTestCase = Locked<[FakeConsul]>([])

    /// The current test's simulation: that of the trait `.fakeConsul()`, `withFakeConsul` or `startFakeConsul`.
    ///
    /// If their scopes are nested, it is the innermost one.
    ///
    /// - Throws: ``FakeConsulError`` if the test has no simulation, or has called `startFakeConsul` more than once.
    public static var current: FakeConsul {
        get throws(FakeConsulError) {
            let candidates = ofTask.get().map { [$0] } ?? ofTestCase { $0 }
            guard let consul = candidates.first else {
                throw FakeConsulError(
                    "this test has no simulation; add the trait .fakeConsul() to it, or call startFakeConsul in XCTest. "
                        + "A detached task doesn't know its test, so pass the simulation to it"
                )
            }
            guard candidates.count == 1 else {
                throw FakeConsulError("this test has started \(candidates.count) simulations; pass the one you mean")
            }
            return consul
        }
    }

    /// Runs the body of a test, or of one of its tasks, with this simulation as ``current`` and with its clock.
    package func withTestScope<Result>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async rethrows -> Result {
        try await Self.ofTask.withValue(self) {
            // Capturing the isolation keeps this closure on the caller's actor.
            _ = isolation
            return try await withTestClock(body)
        }
    }
}
