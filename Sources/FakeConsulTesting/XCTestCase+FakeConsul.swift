// SPDX-License-Identifier: MIT

#if canImport(XCTest)
import FakeConsul
import XCTest

extension XCTestCase {
    /// Starts a simulated Consul for the current test, and stops it at teardown.
    ///
    /// ```swift
    /// func testClientSurvivesLeaderLoss() async throws {
    ///     let consul = try await startFakeConsul(.init(servers: 3))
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
    ///   - function: the test's name, used as the prefix of a recording's file name.
    ///   - isolation: the caller's actor.
    /// - Throws: `FakeConsulError` if the simulation cannot start.
    public func startFakeConsul(
        _ options: FakeConsul.Options = FakeConsul.Options(),
        function: String = #function,
        isolation: isolated (any Actor)? = #isolation
    ) async throws -> FakeConsul {
        try FakeConsul.checkIsNotEnclosed()
        let observer = await MainActor.run { FailureObserver.shared }
        return adopt(try await FakeConsul.start(options.recording(test: function)), observer)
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
    @available(*, noasync, message: "await the call instead")
    public func startFakeConsul(
        _ options: FakeConsul.Options = FakeConsul.Options(),
        function: String = #function
    ) throws -> FakeConsul {
        guard Thread.isMainThread else {
            throw FakeConsulError("call startFakeConsul on the main thread, or await it")
        }

        try FakeConsul.checkIsNotEnclosed()
        let observer = MainActor.assumeIsolated { FailureObserver.shared }
        return adopt(try runBlocking { try await FakeConsul.start(options.recording(test: function)) }, observer)
    }

    /// Runs `body` once for each seed, each time with a new simulated Consul, until the test fails.
    ///
    /// ```swift
    /// try await forEachFakeConsul(.init(servers: 3), seeds: 1...500) { consul in
    ///     try await consul.simulate { sim in ... }
    /// }
    /// ```
    ///
    /// If the environment variable `FAKE_CONSUL_SEED` is set, only that seed runs. Failures and recordings are handled
    /// as by `startFakeConsul`.
    ///
    /// - Throws: `FakeConsulError` if a simulation cannot start, or any error that `body` throws.
    public func forEachFakeConsul(
        _ options: FakeConsul.Options = FakeConsul.Options(),
        seeds: ClosedRange<Int>,
        function: String = #function,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (FakeConsul) async throws -> Void
    ) async throws {
        try FakeConsul.checkIsNotEnclosed()
        let observer = await MainActor.run { FailureObserver.shared }

        for options in try options.forEachSeed(seeds) {
            try Task.checkCancellation()
            let hasFailed = try await withFakeConsul(options, function: function) { consul in
                // If the body throws, the observer keeps the simulation until XCTest has recorded the error.
                observer.add(consul, to: self)
                try await body(consul)
                try await consul.checkFaultsHadEffect()
                observer.remove(consul)
                return consul.hasTestFailed
            }

            guard !hasFailed else { return }
        }
    }

    private func adopt(_ consul: FakeConsul, _ observer: FailureObserver) -> FakeConsul {
        observer.add(consul, to: self)
        // Teardown blocks run in reverse order.
        addTeardownBlock { await consul.stop() }
        addTeardownBlock { try await consul.checkFaultsHadEffect() }
        return consul
    }
}

/// Passes the failures of tests to their simulations. XCTest calls it on the thread of the failed assertion.
private final class FailureObserver: NSObject, XCTestObservation, @unchecked Sendable {
    /// XCTest accepts observers only on the main thread.
    @MainActor static let shared: FailureObserver = {
        let observer = FailureObserver()
        XCTestObservationCenter.shared.addTestObserver(observer)
        return observer
    }()

    private let entries = Locked<[(test: ObjectIdentifier, consul: FakeConsul)]>([])

    func add(_ consul: FakeConsul, to test: XCTestCase) {
        entries { $0.append((ObjectIdentifier(test), consul)) }
    }

    /// Stops observing a simulation, and removes its recording unless its test has failed.
    func remove(_ consul: FakeConsul) {
        entries { $0.removeAll { $0.consul === consul } }
        consul.removeRecordingIfPassed()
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
        for consul in simulations(of: testCase) {
            remove(consul)
        }
    }

    private func fail(_ test: XCTestCase, _ message: String, inFile path: String?, line: Int) {
        for consul in simulations(of: test) {
            if !consul.hasTestFailed {
                print("\(test.name): \(consul.markTestFailed())")
            }
            consul.failSimulation(message, inFile: path ?? "", line: line)
        }
    }

    private func simulations(of test: XCTestCase) -> [FakeConsul] {
        entries { $0 }.filter { $0.test == ObjectIdentifier(test) }.map(\.consul)
    }
}
#endif
