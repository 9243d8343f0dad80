// SPDX-License-Identifier: MIT

#if canImport(Testing)
import FakeConsul
import Testing

/// Runs a test with one seed, decides which of its issues are reported, and makes sure that they show the seed.
///
/// Two kinds of issues are deferred until the test has ended. Those from before the seed's turn are dropped if a lower
/// seed fails. A failure inside `simulate` is dropped if the error of `simulate` shows it, with the values of the
/// shrunk run.
struct FailureReporter: Sendable {
    private struct State {
        var deferred: [Issue] = []
        /// The place of the failure that has ended the first run of `simulate`.
        var failureInRun: SourceLocation?
        var hasShownSeed = false
    }

    private let consul: FakeConsul
    private let test: Test
    private let testCase: Test.Case?
    private let state = Locked(State())

    private static let maxDeferredIssues = 1_000

    init(consul: FakeConsul, test: Test, testCase: Test.Case?) {
        self.consul = consul
        self.test = test
        self.testCase = testCase
    }

    /// Runs the test. Records the error that it throws as an issue, because only an issue can carry a comment.
    func run(_ function: @Sendable () async throws -> Void) async throws {
        let thrown = Locked<(any Error)?>(nil)
        try await withIssueHandler(handle) {
            // Unlike the issue handler, a matcher doesn't see the test's own known issues.
            await withKnownIssue("a rerun of the failed simulation", isIntermittent: true) {
                do {
                    try await withTaskCancellationHandler(operation: function, onCancel: reportTimeLimit)
                } catch {
                    thrown { $0 = error }
                }
            } matching: { issue in
                notice(issue)
                return consul.isInRerun
            }
        }

        if await consul.awaitTurn() {
            try await report(thrown { $0 })
        }
    }

    private func report(_ error: (any Error)?) async throws {
        let place = error.flatMap(placeOfFailure)
        for issue in state({ $0.deferred }) where place == nil || issue.sourceLocation != place {
            // An `Issue` can't be recorded again, but it can replace another one.
            try await withIssueHandler({ _ in addingSeed(to: issue) }) {
                withKnownIssue { Issue.record("a deferred issue") }
            }
        }

        if let error, !Self.isControlFlow(error) {
            let line = (error as? FakeConsulError)?.location.map {
                let fileID = "\(test.id.moduleName)/\($0.fileName)"
                return SourceLocation(fileID: fileID, filePath: $0.filePath, line: $0.line, column: 1)
            }
            // The issue shows the line, so the error need not repeat it.
            let shown: any Error = (error as? FakeConsulError)?.located(at: nil) ?? error
            Issue.record(shown, hint(for: error), sourceLocation: place ?? line ?? test.sourceLocation)
            return
        }

        if consul.hasTestFailed, state({ !$0.hasShownSeed || $0.deferred.count == Self.maxDeferredIssues }) {
            Issue.record(seedHint(), sourceLocation: test.sourceLocation)
        }
        if let error {
            throw error
        }
    }

    private func withIssueHandler(
        _ handler: @escaping @Sendable (Issue) -> Issue?,
        _ body: @Sendable () async throws -> Void
    ) async throws {
        let trait = IssueHandlingTrait.compactMapIssues(handler)
        try await trait.provideScope(for: test, testCase: testCase, performing: body)
    }

    /// Returns the issue to report right away, if any.
    @Sendable private func handle(_ issue: Issue) -> Issue? {
        // A handler must not replace another issue with one of this kind.
        if case .apiMisused = issue.kind {
            return issue
        }

        // An issue from a detached task or a synchronous invariant has no test, and goes to the handlers of all tests.
        if Test.current == nil {
            guard consul.isOnSimulationThread, Self.isFailure(issue) else { return issue }
            notice(issue)
        }

        guard !consul.isInRerun, !consul.isInterrupted else { return nil }
        guard consul.isInRun || !consul.hasTurn else { return addingSeed(to: issue) }

        state { state in
            if state.deferred.count < Self.maxDeferredIssues {
                state.deferred.append(issue)
            }
        }
        return nil
    }

    private func notice(_ issue: Issue) {
        guard Self.isFailure(issue), !consul.isInterrupted else { return }

        _ = consul.markTestFailed()
        guard consul.isInRun else { return }

        let parts = ["\(issue.kind)"] + issue.comments.map(\.rawValue).filter { !$0.isEmpty }
        let location = issue.sourceLocation ?? test.sourceLocation
        state { $0.failureInRun = $0.failureInRun ?? location }
        consul.failSimulation(parts.joined(separator: ": "), inFile: location.fileName, line: location.line)
    }

    /// Returns false for warnings and known issues, as far as this version of Swift Testing shows them.
    static func isFailure(_ issue: Issue) -> Bool {
        #if compiler(>=6.3)
        issue.isFailure
        #else
        true
        #endif
    }

    /// Returns the place of the failed expectation that an error of `simulate` reports, if any.
    private func placeOfFailure(in error: any Error) -> SourceLocation? {
        guard let place = state({ $0.failureInRun }), let report = ownReport(in: error) else { return nil }
        return report.placeOfFailure == "\(place.fileName):\(place.line)" ? place : nil
    }

    /// Swift Testing records an exceeded time limit outside of every trait, and then cancels the test.
    @Sendable private func reportTimeLimit() {
        if test.timeLimit != nil, consul.hasTurn {
            print("\(test.name) was cancelled. \(seedHint())")
        }
    }

    /// Returns true for the errors that end a test without being failures themselves: that of a failed `#require`,
    /// and those of a cancelled test.
    private static func isControlFlow(_ error: any Error) -> Bool {
        String(reflecting: type(of: error)).hasPrefix("Testing.") || error is CancellationError && Task.isCancelled
    }

    private func addingSeed(to issue: Issue) -> Issue {
        guard consul.hasTestFailed, issue.error.flatMap(ownReport) == nil else { return issue }

        var issue = issue
        issue.comments.append(seedHint())
        return issue
    }

    private func hint(for error: any Error) -> Comment? {
        let hint = seedHint()
        guard ownReport(in: error) != nil else { return hint }
        return consul.replayCommand.map { Comment(rawValue: "Replay it with: " + $0) }
    }

    private func seedHint() -> Comment {
        state { $0.hasShownSeed = true }
        return Comment(rawValue: consul.markTestFailed())
    }

    /// Returns the report in an error of `simulate`. Such an error already names the seed.
    private func ownReport(in error: any Error) -> SimulationReport? {
        (error as? FakeConsulError)?.report.flatMap { $0.seed == consul.seed ? $0 : nil }
    }
}
#endif
