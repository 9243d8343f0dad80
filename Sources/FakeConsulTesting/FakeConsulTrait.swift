// SPDX-License-Identifier: MIT

#if canImport(Testing)
import FakeConsul
import Testing

extension Trait where Self == FakeConsulTrait {
    /// Starts a simulated Consul for each test, as `FakeConsul.current`, and stops it when the test ends.
    ///
    /// ```swift
    /// let production = FakeConsul.Options(servers: 3, acl: .denyByDefault)
    ///
    /// @Test(.fakeConsul(production))
    /// func clientSurvivesLeaderLoss() async throws {
    ///     let consul = try FakeConsul.current
    ///     ...
    /// }
    /// ```
    ///
    /// On a suite, the trait applies to every test that doesn't have its own, which replaces both the options and the
    /// seeds. Each case of a parameterized test gets a new simulation. If a test fails, its report includes the seed
    /// that reproduces the run. Recordings are kept only for failed runs. Known issues and warnings are not failures.
    ///
    /// Inside `simulate`, a failed `#expect` or `#require` ends the run. It is reported once, as the error of
    /// `simulate`, with the values of the shrunk run and the faults that cause it.
    ///
    /// If the first seed calls `simulate`, the others start without ports, and their simulations run in parallel. Only
    /// the lowest seed that fails is reported. The seeds of other tests run one after another.
    ///
    /// - Parameters:
    ///   - options: the cluster's size and settings.
    ///   - seeds: the test runs once for each, until it fails. `docs/reference/search.md` describes the runs, and the
    ///     environment variables that change them. By default, the test runs once.
    ///   - regressions: schedules to run first. Copy each from `FAKE_CONSUL_SCHEDULE` in a report. Requires `seeds`.
    ///   - parallel: false to start each seed only when the previous one has ended. Use it if the seeds share state.
    ///   - shared: true to start one simulation for all tests of a suite, which must be `.serialized`. Each test starts
    ///     with an empty journal and without faults, but with the data that the earlier tests have left.
    public static func fakeConsul(
        _ options: FakeConsul.Options,
        seeds: ClosedRange<Int>? = nil,
        regressions: [String] = [],
        parallel: Bool = true,
        shared: Bool = false
    ) -> Self {
        FakeConsulTrait(
            options: options,
            seeds: seeds,
            regressions: regressions,
            isParallel: parallel,
            sharing: shared ? Sharing() : nil
        )
    }
}

/// The simulation that the tests of one suite share, while that suite runs.
private final class Sharing: Sendable {
    let consul = Locked<FakeConsul?>(nil)
}

/// A trait that starts a simulated Consul for each test. See `Trait.fakeConsul`.
public struct FakeConsulTrait: TestTrait, SuiteTrait, TestScoping {
    fileprivate let options: FakeConsul.Options
    fileprivate let seeds: ClosedRange<Int>?
    fileprivate let regressions: [String]
    fileprivate let isParallel: Bool
    fileprivate let sharing: Sharing?

    /// Always true, so that the trait applies to each test of a suite.
    public var isRecursive: Bool { true }

    /// Returns the trait for each test case, and for a suite whose tests share a simulation. Swift Testing calls this.
    public func scopeProvider(for test: Test, testCase: Test.Case?) -> Self? {
        testCase != nil || sharing != nil ? self : nil
    }

    /// Runs a test case with its simulations. Swift Testing calls this.
    public func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        if let sharing, testCase == nil {
            return try await share(sharing, in: test, function)
        }

        // Scopes nest from the outermost suite to the test, and only the innermost trait applies.
        let position = Self.overriddenCount.get() + 1
        if position < test.traits.count(where: { $0 is Self }) {
            return try await Self.overriddenCount.withValue(position, operation: function)
        }

        if let consul = sharing?.consul({ $0 }) {
            try await consul.beginSharedTest(TestName(test.name))
            return try await withCleanup({ await consul.endSharedTest() }) {
                try await run(test, testCase, with: consul, function)
            }
        }

        try FakeConsul.checkIsNotEnclosed()
        let summary: String?
        if let seeds {
            // Only the description of a test case has its arguments.
            let arguments = test.isParameterized ? [String(describing: testCase)] : []
            let id = ([test.id.moduleName] + test.id.nameComponents + arguments).joined(separator: "/")
            let runner = try SeedRunner(
                options,
                seeds: seeds,
                regressions: regressions,
                isParallel: isParallel,
                name: TestName(test.name),
                id: id
            )
            summary = try await runner.run { try await run(test, testCase, with: $0, function) }
        } else {
            guard regressions.isEmpty else { throw FakeConsulError("requires seeds", field: "regressions") }

            summary = try await runTest(on: FakeConsul.start(options, for: TestName(test.name))) { consul in
                try await run(test, testCase, with: consul, function)
                return consul.summaryIfPassed
            }
        }

        if let summary {
            print(summary)
        }
    }

    /// Keeps a simulation running during a suite. The tests and suites inside it find that simulation running.
    private func share(_ sharing: Sharing, in test: Test, _ function: @Sendable () async throws -> Void) async throws {
        guard sharing.consul({ $0 == nil }) else { return try await function() }
        guard test.traits.contains(where: { $0 is ParallelizationTrait }) else {
            throw FakeConsulError("requires .serialized, so that no test sees the faults of another", field: "shared")
        }
        guard seeds == nil, regressions.isEmpty else {
            throw FakeConsulError("can't be combined with seeds", field: "shared")
        }

        try FakeConsul.checkIsNotEnclosed()
        try await runTest(on: FakeConsul.start(options, for: TestName(test.name))) { consul in
            sharing.consul { $0 = consul }
            defer {
                sharing.consul { $0 = nil }
                consul.removeRecordingIfPassed()
            }
            try await function()
        }
    }

    /// The number of the test's traits that have been skipped in favor of a later one.
    private static let overriddenCount = TaskLocal(wrappedValue: 0)

    private func run(
        _ test: Test,
        _ testCase: Test.Case?,
        with consul: FakeConsul,
        _ function: @Sendable () async throws -> Void
    ) async throws {
        // A test that throws may just have been skipped.
        defer {
            if sharing == nil {
                consul.removeRecordingIfPassed()
            }
        }

        try await consul.withTestScope {
            try await FailureReporter(consul: consul, test: test, testCase: testCase).run {
                try await function()
                try await consul.finishTest()
            }
        }
    }
}
#endif
