// SPDX-License-Identifier: MIT

import FakeConsul

#if canImport(Testing)
import Testing
#endif

/// Starts a simulated Consul, passes it to `body`, and stops it when `body` returns or throws.
///
/// Use it instead of the trait if the options depend on a test's argument:
///
/// ```swift
/// @Test(arguments: [1, 3, 5])
/// func clientReadsTheColor(servers: Int) async throws {
///     try await withFakeConsul(servers: servers) { consul in
///         ...
///     }
/// }
/// ```
///
/// This takes the place of the same function in `FakeConsul`, which can't see the test framework. If an `#expect` or
/// an `XCTAssert` fails in `body`, it prints the seed and the last requests.
///
/// - Parameters:
///   - options: the cluster's size and settings.
///   - function: the test's name, for reports and recordings. A helper should pass on its own caller's.
///   - isolation: the actor that `body` runs on.
///   - body: the test.
/// - Returns: the result of `body`.
/// - Throws: `FakeConsulError` if the simulation cannot start, if a spawned task fails, or with the code
///   `inconclusive` if a fault is known to have affected no client; or any error that `body` throws.
public func withFakeConsul<Result>(
    _ options: FakeConsul.Options,
    function: String = #function,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (FakeConsul) async throws -> Result
) async throws -> Result {
    try await runTest(options, caller: function) { consul in
        // Capturing the isolation keeps the closures on the caller's actor.
        _ = isolation
        var result = Swift.Result<Result, any Error>.failure(CancellationError())
        await observeFailures(for: consul) {
            _ = isolation
            do {
                result = .success(try await body(consul))
            } catch {
                result = .failure(error)
            }
        }
        return try result.get()
    }
}

/// Marks the simulation's test as failed if the test framework records a failure while `body` runs.
private func observeFailures(
    for consul: FakeConsul,
    isolation: isolated (any Actor)? = #isolation,
    _ body: () async -> Void
) async {
    #if canImport(Testing)
    if Test.current != nil {
        // A matcher that matches nothing only observes. Unlike an issue handler, it takes a body that isn't Sendable.
        return await withKnownIssue(
            isIntermittent: true,
            isolation: isolation,
            body,
            matching: { issue in
                if FailureReporter.isFailure(issue), !consul.isInterrupted, !consul.hasTestFailed {
                    print("\(consul.testName): \(consul.markTestFailed())")
                }
                return false
            }
        )
    }
    #endif

    #if canImport(XCTest)
    let observer = await MainActor.run { FailureObserver.shared }
    observer.add(consul, to: nil)
    defer { observer.stopObserving(consul) }
    #endif
    await body()
}
