// SPDX-License-Identifier: MIT

#if canImport(Testing)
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
    /// On a suite, the trait applies to every test that doesn't have its own, which replaces both the options and the
    /// seeds. Each case of a parameterized test gets a new simulation. If a test fails, its report includes the seed
    /// that reproduces the run. Recordings are kept only for failed runs. Known issues and warnings are not failures.
    ///
    /// Inside `simulate`, a failed `#expect` or `#require` ends the run. It is reported once, followed by the error of
    /// `simulate` with the faults that cause it.
    ///
    /// - Parameters:
    ///   - options: the cluster's size and settings.
    ///   - seeds: the seeds to run the test with, one after another, until it fails. If the environment variable
    ///     `FAKE_CONSUL_SEED` is set, only that seed runs. By default, the test runs once.
    public static func fakeConsul(
        _ options: FakeConsul.Options = FakeConsul.Options(),
        seeds: ClosedRange<Int>? = nil
    ) -> Self {
        FakeConsulTrait(options: options, seeds: seeds)
    }

    /// Starts a cluster with this many servers and client agents for each test, and otherwise default options.
    public static func fakeConsul(servers: Int, clients: Int? = nil, seeds: ClosedRange<Int>? = nil) -> Self {
        fakeConsul(FakeConsul.Options(servers: servers, clients: clients), seeds: seeds)
    }
}

/// A trait that starts a simulated Consul for each test. See `Trait.fakeConsul`.
public struct FakeConsulTrait: TestTrait, SuiteTrait, TestScoping {
    fileprivate let options: FakeConsul.Options
    fileprivate let seeds: ClosedRange<Int>?

    /// Always true, so that each test of a suite gets its own simulation.
    public var isRecursive: Bool { true }

    /// Runs a test case with its simulations. Swift Testing calls this.
    public func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        // Scopes nest from the outermost suite to the test, and only the innermost trait applies.
        let position = Self.overriddenCount.get() + 1
        if position < test.traits.count(where: { $0 is Self }) {
            return try await Self.overriddenCount.withValue(position, operation: function)
        }

        try FakeConsul.checkIsNotEnclosed()
        guard let seeds else {
            _ = try await passes(test, testCase, with: options, function)
            return
        }

        for options in try options.forEachSeed(seeds) {
            try Task.checkCancellation()
            guard try await passes(test, testCase, with: options, function) else { return }
        }
    }

    /// The number of the test's traits that have been skipped in favor of a later one.
    private static let overriddenCount = TaskLocal(wrappedValue: 0)

    private func passes(
        _ test: Test,
        _ testCase: Test.Case?,
        with options: FakeConsul.Options,
        _ function: @Sendable () async throws -> Void
    ) async throws -> Bool {
        try await withFakeConsul(options, function: test.name) { consul in
            // A test that throws may just have been skipped.
            defer { consul.removeRecordingIfPassed() }

            let reporter = FailureReporter(consul: consul, test: test)
            try await FakeConsul.running.withValue(consul) {
                let editor = IssueHandlingTrait.compactMapIssues { reporter.edit($0) }
                try await editor.provideScope(for: test, testCase: testCase) {
                    try await reporter.observe {
                        try await function()
                        try await consul.checkFaultsHadEffect()
                    }
                }
            }
            return !consul.hasTestFailed
        }
    }
}

/// Notices the failures of one run of a test, and makes sure that its report shows the seed.
private struct FailureReporter: Sendable {
    let consul: FakeConsul
    let test: Test
    private let hasShownSeed = Locked(false)

    init(consul: FakeConsul, test: Test) {
        self.consul = consul
        self.test = test
    }

    /// Runs the test. Records the error that it throws as an issue, because only an issue can carry a comment.
    func observe(_ function: @Sendable () async throws -> Void) async throws {
        var controlFlow: (any Error)?

        // Unlike the issue handler, a matcher doesn't see the test's own known issues.
        await withKnownIssue("a rerun of the failed simulation", isIntermittent: true) {
            do {
                try await withTaskCancellationHandler(operation: function, onCancel: reportTimeLimit)
            } catch  where Self.isControlFlow(error) {
                controlFlow = error
            } catch {
                Issue.record(error, hint(for: error), sourceLocation: test.sourceLocation)
            }
        } matching: { issue in
            notice(issue)
            return consul.isInRerun
        }

        if consul.hasTestFailed, !hasShownSeed({ $0 }) {
            Issue.record(seedHint(), sourceLocation: test.sourceLocation)
        }
        if let controlFlow {
            throw controlFlow
        }
    }

    /// Adds the seed to a failure, and drops the issues of reruns.
    func edit(_ issue: Issue) -> Issue? {
        guard !consul.isInRerun else { return nil }
        guard consul.hasTestFailed, !showsSeed(issue) else { return issue }

        var issue = issue
        issue.comments.append(seedHint())
        return issue
    }

    private func notice(_ issue: Issue) {
        #if compiler(>=6.3)
        guard issue.severity >= .error else { return }
        #endif

        _ = consul.markTestFailed()
        let parts = ["\(issue.kind)"] + issue.comments.map(\.rawValue).filter { !$0.isEmpty }
        let location = issue.sourceLocation ?? test.sourceLocation
        consul.failSimulation(parts.joined(separator: ": "), inFile: location.fileName, line: location.line)
    }

    /// Swift Testing records an exceeded time limit outside of every trait, and then cancels the test.
    @Sendable private func reportTimeLimit() {
        if test.timeLimit != nil {
            print("\(test.name) was cancelled. \(seedHint())")
        }
    }

    /// Returns true for the errors that end a test without being failures themselves: that of a failed `#require`,
    /// and those of a cancelled test.
    private static func isControlFlow(_ error: any Error) -> Bool {
        String(reflecting: type(of: error)).hasPrefix("Testing.") || error is CancellationError && Task.isCancelled
    }

    private func hint(for error: any Error) -> Comment? {
        guard namesSeed(error) else { return seedHint() }

        hasShownSeed { $0 = true }
        return consul.replayCommand.map { Comment(rawValue: "Replay it with: " + $0) }
    }

    private func seedHint() -> Comment {
        hasShownSeed { $0 = true }
        return Comment(rawValue: consul.markTestFailed())
    }

    private func showsSeed(_ issue: Issue) -> Bool {
        let hint = consul.markTestFailed()
        return issue.error.map(namesSeed) == true || issue.comments.contains { $0.rawValue == hint }
    }

    private func namesSeed(_ error: any Error) -> Bool {
        (error as? FakeConsulError)?.report?.seed == consul.seed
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
