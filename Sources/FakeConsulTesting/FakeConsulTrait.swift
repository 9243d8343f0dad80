// SPDX-License-Identifier: MIT

// Traits can run code around a test since Swift 6.1.
#if canImport(Testing) && compiler(>=6.1)
import FakeConsul
import Testing

extension Trait where Self == FakeConsulTrait {
    /// Starts a simulated Consul for each test, as `FakeConsul.current`, and stops it when the test ends.
    ///
    /// ```swift
    /// @Test(.fakeConsul(servers: 3, seed: 7))
    /// func clientSurvivesLeaderLoss() async throws {
    ///     let consul = FakeConsul.current
    ///     ...
    /// }
    /// ```
    ///
    /// On a suite, the trait applies to every test. Each case of a parameterized test gets a new simulation. If a test
    /// fails, the message includes the seed that reproduces the run (Swift 6.2 or newer).
    ///
    /// The parameters are the same as for `withFakeConsul`. Recordings are kept only for failed tests.
    public static func fakeConsul(
        servers: Int? = nil,
        clients: Int? = nil,
        datacenters: KeyValuePairs<String, FakeConsul.Datacenter> = [:],
        instances: KeyValuePairs<String, Int> = [:],
        configuration: String = "",
        seed: UInt64? = nil,
        consulVersion: ConsulRelease? = nil,
        startsCold: Bool = false,
        paused: Bool = false,
        recordings: String? = nil
    ) -> Self {
        FakeConsulTrait { name, body in
            try await withFakeConsul(
                servers: servers,
                clients: clients,
                datacenters: datacenters,
                instances: instances,
                configuration: configuration,
                seed: seed,
                consulVersion: consulVersion,
                startsCold: startsCold,
                paused: paused,
                recordings: recordings,
                function: name,
                body
            )
        }
    }
}

/// A trait that starts a simulated Consul for each test. See `Trait.fakeConsul`.
public struct FakeConsulTrait: TestTrait, SuiteTrait, TestScoping {
    fileprivate typealias Body = @Sendable (FakeConsul) async throws -> Void

    fileprivate let run: @Sendable (_ name: String, Body) async throws -> Void

    /// Always true, so that each test of a suite gets its own simulation.
    public var isRecursive: Bool { true }

    public func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await run(test.name) { consul in
            try await FakeConsul.$running.withValue(consul) {
                #if compiler(>=6.2)
                let seedReporter = IssueHandlingTrait.compactMapIssues { issue in
                    var issue = issue
                    issue.comments.append(Comment(rawValue: consul.markTestFailed()))
                    return issue
                }

                do {
                    try await seedReporter.provideScope(for: test, testCase: testCase, performing: function)
                    consul.removeRecordingIfPassed()
                } catch {
                    // Swift Testing has its own errors for a failed #require or a cancelled test.
                    let isTestingError = String(reflecting: type(of: error)).hasPrefix("Testing.")
                    if isTestingError || error is CancellationError {
                        throw error
                    }
                    throw SeededError(error: error, hint: consul.markTestFailed())
                }
                #else
                try await function()
                #endif
            }
        }
    }
}

#if compiler(>=6.2)
/// An error that a test threw, with the seed that reproduces the run and the command that replays its recording.
private struct SeededError: Error, CustomStringConvertible {
    let error: any Error
    let hint: String

    var description: String { "\(error) (\(hint))" }
}
#endif

extension FakeConsul {
    @TaskLocal fileprivate static var running: FakeConsul?

    /// The current test's simulation. Traps if the test does not have the `.fakeConsul()` trait.
    public static var current: FakeConsul {
        guard let running else {
            preconditionFailure("FakeConsul.current: this test has no simulation; add the trait .fakeConsul() to it")
        }
        return running
    }
}
#endif
