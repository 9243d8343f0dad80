// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Runs a test's body, or a task that the test owns, so that its sleeps are attributed to this simulation.
    package func withTestClock<Result>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async rethrows -> Result {
        guard !test.startsIsolated else { return try await body() }
        return try await testClock.bind(isolation: isolation, body)
    }
}

extension FakeConsul.Options {
    /// Throws if the clock needs `withTestClock`, for a caller that returns the simulation instead of running the test.
    package func checkClockNeedsNoScope() throws(FakeConsulError) {
        guard clock == .virtual else { return }

        throw FakeConsulError(
            ".virtual must enclose the test, so that the test's tasks inherit the clock. Use "
                + "withFakeConsul(clock: .virtual) { consul in … }, or the trait .fakeConsul(clock: .virtual)",
            field: "clock"
        )
    }
}
