// SPDX-License-Identifier: MIT

#if canImport(XCTest)
import FakeConsul
import XCTest

extension XCTestCase {
    /// Starts a simulated Consul for the current test, as `FakeConsul.current`, and stops it at teardown.
    ///
    /// ```swift
    /// func testClientSurvivesLeaderLoss() async throws {
    ///     let consul = try await startFakeConsul(servers: 3)
    ///     ...
    /// }
    /// ```
    ///
    /// Call it from the test or from `setUp`. After the test's first failure, its log shows the seed that reproduces
    /// the run. Recordings are kept only for failed tests.
    ///
    /// Inside `simulate`, a failed `XCTAssert` fails the test and ends the run, whose faults are then shrunk. XCTest
    /// cannot withdraw a failure, so it lists the assertion again for each rerun that fails.
    ///
    /// - Parameters:
    ///   - options: the cluster's size and settings.
    ///   - isolation: the caller's actor.
    /// - Throws: `FakeConsulError` if the simulation cannot start.
    public func startFakeConsul(
        _ options: FakeConsul.Options,
        isolation: isolated (any Actor)? = #isolation
    ) async throws -> FakeConsul {
        try FakeConsul.checkIsNotEnclosed()
        try options.checkClockNeedsNoScope()
        let observer = await MainActor.run { FailureObserver.shared }
        return adopt(try await FakeConsul.start(options, for: testName), observer)
    }

    /// Starts a simulated Consul for the current synchronous test, and stops it at teardown.
    ///
    /// ```swift
    /// func testClientReadsTheColor() throws {
    ///     let consul = try startFakeConsul()
    ///     try consul.blocking { try await $0.kv.put("config/color", "blue") }
    ///     XCTAssertEqual(try MyConsulClient(consul.url).color().wait(), "blue")
    /// }
    /// ```
    ///
    /// Failures and recordings are handled as in an asynchronous test.
    ///
    /// - Throws: `FakeConsulError` if the simulation cannot start, or if the caller is not on the main thread, where
    ///   XCTest runs synchronous tests.
    @_disfavoredOverload  // Swift 6.2 prefers the overload with exactly one parameter, even for a call with `await`.
    @available(*, noasync, message: "await the call instead")
    public func startFakeConsul(_ options: FakeConsul.Options) throws -> FakeConsul {
        guard Thread.isMainThread else {
            throw FakeConsulError("call startFakeConsul on the main thread, or await it")
        }

        try FakeConsul.checkIsNotEnclosed()
        try options.checkClockNeedsNoScope()
        let observer = MainActor.assumeIsolated { FailureObserver.shared }
        let name = testName
        return adopt(try runBlocking { try await FakeConsul.start(options, for: name) }, observer)
    }

    /// Runs `body` once for each seed, each time with a new simulated Consul, until the test fails.
    ///
    /// ```swift
    /// try await forEachFakeConsul(.init(servers: 3), seeds: 1...500) { consul in
    ///     try await consul.simulate { sim in ... }
    /// }
    /// ```
    ///
    /// `docs/reference/search.md` describes the runs, the `regressions`, and the variables that change them.
    /// Failures and recordings are handled as by `startFakeConsul`.
    ///
    /// If the first seed calls `simulate`, the others start without ports, and their simulations run in parallel,
    /// unless `parallel` is false. The rest of `body` never runs on two threads at once, so it can capture variables.
    /// Only the lowest seed that fails is shrunk and named, but XCTest also lists the assertions that have failed in
    /// higher seeds until then.
    ///
    /// - Throws: `FakeConsulError` if a simulation cannot start, or any error that `body` throws.
    public func forEachFakeConsul(
        _ options: FakeConsul.Options = FakeConsul.Options(),
        seeds: ClosedRange<Int>,
        regressions: [String] = [],
        parallel: Bool = true,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (FakeConsul) async throws -> Void
    ) async throws {
        try FakeConsul.checkIsNotEnclosed()
        let observer = await MainActor.run { FailureObserver.shared }

        let runner = try SeedRunner(
            options,
            seeds: seeds,
            regressions: regressions,
            isParallel: parallel,
            name: testName,
            id: name
        )
        let test = ObjectIdentifier(self)
        let queue = parallel ? QueueExecutor() : nil

        let summary = try await withoutActuallyEscaping(body) { body in
            // Capturing the isolation keeps this closure on the caller's actor.
            _ = isolation
            // The calls share an actor or the queue, so they alternate only where they suspend.
            let body = SharedBody(run: body)
            return try await runner.run { consul in
                try await observer.observe(seed: consul, of: test) {
                    try await withTaskExecutorPreference(queue) {
                        try await consul.withTestScope { try await body.run(consul) }
                    }
                    try await consul.finishTest()
                }
            }
        }

        if let summary {
            print(summary)
        }
    }

    /// XCTest's own name is `Suite.testName` on Linux, and `-[Suite testName]` on Apple's platforms.
    private var testName: TestName {
        let words = name.split { "-[]. ".contains($0) }.map(String.init)
        return TestName("\(words.last ?? name)()", in: words.dropLast().last)
    }

    private func adopt(_ consul: FakeConsul, _ observer: FailureObserver) -> FakeConsul {
        observer.add(consul, to: ObjectIdentifier(self))
        FakeConsul.ofTestCase { $0.append(consul) }
        // Teardown blocks run in reverse order.
        addTeardownBlock { await consul.stop() }
        addTeardownBlock { try await consul.finishTest() }
        return consul
    }
}

/// The body of a test, whose caller ensures that it never runs on two threads at once.
private struct SharedBody: @unchecked Sendable {
    let run: (FakeConsul) async throws -> Void
}

/// Passes the failures of tests to their simulations. XCTest calls it on the thread of the failed assertion.
final class FailureObserver: NSObject, XCTestObservation, @unchecked Sendable {
    /// XCTest accepts observers only on the main thread.
    @MainActor static let shared: FailureObserver = {
        let observer = FailureObserver()
        XCTestObservationCenter.shared.addTestObserver(observer)
        return observer
    }()

    private struct Entry {
        /// Nil for whichever test is running.
        let test: ObjectIdentifier?
        let consul: FakeConsul
        var hasShownSeed = false
    }

    private let entries = Locked<[Entry]>([])
    /// The simulation of the seed that the current task belongs to.
    private let currentSeed = TaskLocal<FakeConsul?>(wrappedValue: nil)

    func add(_ consul: FakeConsul, to test: ObjectIdentifier?) {
        entries { $0.append(Entry(test: test, consul: consul)) }
    }

    /// Observes one of a test's seeds while `body` runs.
    func observe(seed consul: FakeConsul, of test: ObjectIdentifier, _ body: () async throws -> Void) async throws {
        add(consul, to: test)
        var thrown: (any Error)?
        do {
            try await currentSeed.withValue(consul, operation: body)
        } catch {
            thrown = error
        }

        guard await consul.awaitTurn() else { return remove(consul) }

        showSeedIfFailed(of: consul)
        if let thrown {
            // The simulation is kept until XCTest has recorded the error.
            throw thrown
        }
        remove(consul)
    }

    /// Stops observing a simulation, and removes its recording unless its test has failed.
    private func remove(_ consul: FakeConsul) {
        stopObserving(consul)
        consul.removeRecordingIfPassed()
    }

    func stopObserving(_ consul: FakeConsul) {
        entries { $0.removeAll { $0.consul === consul } }
    }

    #if canImport(ObjectiveC)
    func testCase(_ testCase: XCTestCase, didRecord issue: XCTIssue) {
        let location = issue.sourceCodeContext.location
        fail(testCase, issue.compactDescription, inFile: location?.fileURL.path, line: location?.lineNumber ?? 0)
    }
    #else
    func testCase(_ testCase: XCTestCase, didFailWithDescription text: String, inFile path: String?, atLine line: Int) {
        fail(testCase, text, inFile: path, line: line)
    }
    #endif

    /// A test can still fail in `tearDown`, after its teardown blocks.
    func testCaseDidFinish(_ testCase: XCTestCase) {
        FakeConsul.ofTestCase { $0 = [] }
        for consul in simulations(of: testCase) {
            remove(consul)
            if let summary = consul.summaryIfPassed {
                print(summary)
            }
        }
    }

    private func fail(_ test: XCTestCase, _ message: String, inFile path: String?, line: Int) {
        let all = simulations(of: test)
        let source = all.first { $0.isOnSimulationThread } ?? currentSeed.get()
        // A failure of unknown origin counts for the lowest seed.
        let failed = source.flatMap { $0.hasTurn ? nil : [$0] } ?? all.filter(\.hasTurn)

        for consul in failed {
            _ = consul.markTestFailed()
            showSeedIfFailed(of: consul)
            consul.failSimulation(message, inFile: path ?? "", line: line)
        }
    }

    private func showSeedIfFailed(of consul: FakeConsul) {
        guard consul.hasTestFailed, consul.hasTurn else { return }

        entries { entries in
            if let index = entries.firstIndex(where: { $0.consul === consul && !$0.hasShownSeed }) {
                entries[index].hasShownSeed = true
                print("\(consul.testName): \(consul.markTestFailed())")
            }
        }
    }

    private func simulations(of test: XCTestCase) -> [FakeConsul] {
        entries { $0 }.filter { $0.test == nil || $0.test == ObjectIdentifier(test) }.map(\.consul)
    }
}
#endif
