// SPDX-License-Identifier: MIT

// Traits can run code around a test since Swift 6.1.
#if canImport(Testing) && compiler(>=6.1)
import FakeConsul
import Testing

extension Trait where Self == FakeConsulTrait {
    /// Starts a simulated Consul for each test, as `FakeConsul.current`, and stops it when the test ends.
    ///
    /// ```swift
    /// @Test(.fakeConsul(.init(servers: 3, acl: .denyByDefault)))
    /// func clientSurvivesLeaderLoss() async throws {
    ///     let consul = try FakeConsul.current
    ///     ...
    /// }
    /// ```
    ///
    /// On a suite, the trait applies to every test. Each case of a parameterized test gets a new simulation. If a test
    /// fails, its report includes the seed that reproduces the run. Recordings are kept only for failed tests.
    ///
    /// - Parameters:
    ///   - options: the cluster's size and settings.
    ///   - seeds: the seeds to run the test with, one after another, until it fails. If the environment variable
    ///     `FAKE_CONSUL_SEED` is set, only that seed runs. By default, the test runs once.
    public static func fakeConsul(
        _ options: FakeConsul.Options = FakeConsul.Options(),
        seeds: ClosedRange<UInt64>? = nil
    ) -> Self {
        FakeConsulTrait(options: options, seeds: seeds)
    }

    /// Starts a cluster with this many servers and client agents for each test, and otherwise default options.
    public static func fakeConsul(servers: Int, clients: Int? = nil, seeds: ClosedRange<UInt64>? = nil) -> Self {
        fakeConsul(FakeConsul.Options(servers: servers, clients: clients), seeds: seeds)
    }
}

/// A trait that starts a simulated Consul for each test. See `Trait.fakeConsul`.
public struct FakeConsulTrait: TestTrait, SuiteTrait, TestScoping {
    fileprivate let options: FakeConsul.Options
    fileprivate let seeds: ClosedRange<UInt64>?

    /// Always true, so that each test of a suite gets its own simulation.
    public var isRecursive: Bool { true }

    /// Runs a test case with its simulations. Swift Testing calls this.
    public func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        guard let seeds else {
            _ = try await passes(test, testCase, with: options, function)
            return
        }

        for options in try options.forEachSeed(seeds) {
            try Task.checkCancellation()
            guard try await passes(test, testCase, with: options, function) else { return }
        }
    }

    private func passes(
        _ test: Test,
        _ testCase: Test.Case?,
        with options: FakeConsul.Options,
        _ function: @Sendable () async throws -> Void
    ) async throws -> Bool {
        try await withFakeConsul(options, function: test.name) { consul in
            try await FakeConsul.running.withValue(consul) {
                try await reportingSeed(of: consul, test, testCase, function)
            }

            consul.removeRecordingIfPassed()
            return !consul.hasTestFailed
        }
    }

    /// Runs the test, and adds the seed to every failure.
    private func reportingSeed(
        of consul: FakeConsul,
        _ test: Test,
        _ testCase: Test.Case?,
        _ function: @Sendable () async throws -> Void
    ) async throws {
        let handler = IssueHandlingTrait.compactMapIssues { issue in
            var issue = issue
            issue.comments.append(Comment(rawValue: consul.markTestFailed()))
            return consul.failSimulation("\(issue.kind)", at: "\(issue.sourceLocation?.line ?? 0)") ? issue : nil
        }
        try await handler.provideScope(for: test, testCase: testCase, performing: function)
    }
}

extension FakeConsul {
    fileprivate static let running = TaskLocal<FakeConsul?>(wrappedValue: nil)

    /// The current test's simulation.
    ///
    /// - Throws: `FakeConsulError` if the test does not have the `.fakeConsul()` trait.
    public static var current: FakeConsul {
        get throws(FakeConsulError) {
            guard let consul = running.get() else {
                throw FakeConsulError("this test has no simulation; add the trait .fakeConsul() to it")
            }
            return consul
        }
    }
}
#endif
