// SPDX-License-Identifier: MIT

#if canImport(XCTest)
import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import XCTest

final class XCTestCaseTests: XCTestCase {
    func testStart_fromAnAsynchronousTest_stopsAtTeardown() async throws {
        let started = Locked<FakeConsul?>(nil)
        // Teardown blocks run in reverse order.
        addTeardownBlock {
            let isStopped = await started { $0 }?.isRejectingCalls
            XCTAssertEqual(isStopped, true)
        }

        let consul = try await startFakeConsul(.init(servers: 3, seed: 7))
        started { $0 = consul }
        let isStopped = await consul.isRejectingCalls
        XCTAssertFalse(isStopped)
        XCTAssertEqual(consul.agents.count, 3)
    }

    func testStart_fromASynchronousTest() throws {
        let consul = try startFakeConsul()
        try consul.blocking { try await $0.kv.put("color", "blue") }
        XCTAssertEqual(try consul.blocking { try await $0.kv.get("color") }?.text, "blue")
    }

    func testCurrent_isTheSimulationOfTheTest() async throws {
        XCTAssertThrowsError(try FakeConsul.current)
        let consul = try await startFakeConsul(datacenter: "eu")
        XCTAssertTrue(try FakeConsul.current === consul)

        try await forEachFakeConsul(seeds: 1...2) { seed in XCTAssertTrue(try FakeConsul.current === seed) }
        _ = try await startFakeConsul()
        XCTAssertThrowsError(try FakeConsul.current)
    }

    func testSpawn_cancelsTheTaskAtTeardown() throws {
        let isCancelled = Locked(false)
        addTeardownBlock { XCTAssertTrue(isCancelled { $0 }) }

        let consul = try startFakeConsul()
        XCTAssertTrue(try FakeConsul.current === consul)
        consul.spawn {
            defer { isCancelled { $0 = Task.isCancelled } }
            try await consul.clock.sleep(for: .seconds(86_400))
        }
    }

    func testBlocking_letsTheMainActorRun() throws {
        XCTAssertEqual(try startFakeConsul().blocking { _ in await MainActor.run { 7 } }, 7)
    }

    func testVirtualClock_worksInsideAClosure() async throws {
        try XCTSkipUnless(TestSystem.isLinux)

        try await withFakeConsul(clock: .virtual) { consul in
            let start = Date()
            let sleeper = Task { try await Task.sleep(for: .seconds(3_600)) }
            try await consul.advance(by: .seconds(3_600))
            try await sleeper.value
            XCTAssertEqual(Date().timeIntervalSince(start), 3_600, accuracy: 0.001)
        }
    }

    func testVirtualClock_isAnError_withoutAClosure() {
        XCTAssertThrowsError(try startFakeConsul(clock: .virtual)) { error in
            XCTAssertTrue("\(error)".contains("withFakeConsul(clock: .virtual)"), "\(error)")
        }
    }

    func testForEach_runsEverySeed() async throws {
        var seeds: [UInt64] = []
        try await forEachFakeConsul(seeds: 3...5) { seeds.append($0.seed) }
        XCTAssertEqual(seeds, [3, 4, 5])
    }

    func testForEach_returnsFromSimulateInTheOrderOfTheSeeds() async throws {
        var seeds: [UInt64] = []
        try await forEachFakeConsul(seeds: 1...8) { consul in
            let report = try await consul.simulate { try await $0.kv.put("k", "v") }
            seeds.append(report.seed)
        }
        XCTAssertEqual(seeds, Array(1...8))
    }
}

extension FakeConsul {
    fileprivate var isRejectingCalls: Bool { (try? setClock(.manual)) == nil }
}

// On Apple's platforms, the tests are a bundle rather than a program that they could run.
#if !canImport(ObjectiveC)
/// Runs the tests of `PlantedFailures` in a process of their own, and checks what they report.
final class XCTestFailureTests: XCTestCase {
    func testPassedTest_showsNoSeed_andKeepsNoRecording() throws {
        let result = try runPlanted("testPasses")
        XCTAssertEqual(result.status, 0)
        XCTAssertEqual(result.seeds, [])
        XCTAssertEqual(result.recordings, 0)
    }

    func testEveryKindOfFailure_showsTheSeedOnce_andKeepsTheRecording() throws {
        for name in ["testAssertsTwice", "testThrows", "testFailsAfterTheSimulationHasStopped", "testThrowsForOneSeed"]
        {
            let result = try runPlanted(name)
            XCTAssertEqual(result.status, 1, name)
            XCTAssertEqual(result.seeds, ["42"], name)
            XCTAssertEqual(result.recordings, 1, name)
        }
    }

    func testErrorOfASpawnedTask_failsTheTest() throws {
        for name in ["testThrowsInATask", "testAssertsAfterItsTaskHasThrown"] {
            let result = try runPlanted(name)
            XCTAssertEqual(result.status, 1, name)
            XCTAssertEqual(result.seeds, ["42"], name)
            XCTAssertTrue(result.output.contains("the spawned task threw Planted()"), result.output)
        }
    }

    func testAssertionInSimulate_endsTheRun_andIsShrunk() throws {
        let result = try runPlanted("testAssertsInSimulate")
        XCTAssertEqual(result.status, 1)
        XCTAssertTrue(result.output.contains("FakeConsul ran with FAKE_CONSUL_SCHEDULE="), result.output)
        XCTAssertTrue(result.output.contains("the agent is dead (XCTestCaseTests.swift:"), result.output)
        XCTAssertTrue(result.output.contains("node1 is killed, and down for 1s\n"), result.output)
    }

    func testReproduction_namesTheTest_whenAHelperStartsTheSimulation() throws {
        for name in ["testSearchesInAHelper", "testStartsInAHelper"] {
            let result = try runPlanted(name)
            XCTAssertTrue(result.output.contains(" swift test --filter PlantedFailures/\(name)\n"), result.output)
            XCTAssertFalse(result.output.contains("is a helper"), result.output)
        }
    }

    func testReproduction_warnsOfAHelper_whenNoFrameworkKnowsTheTest() throws {
        let result = try runPlanted("testSimulatesInAHelper")
        XCTAssertTrue(result.output.contains("If simulateAndThrow() is a helper"), result.output)
    }

    func testReproduction_isOneWordForTheShell() {
        XCTAssertEqual(TestName("`it's $5 (net)`()").command, "swift test --filter .it.s..5.")
    }

    func testPassedSeeds_printOneLine() throws {
        let result = try runPlanted("testSimulates")
        XCTAssertEqual(result.status, 0)
        XCTAssertEqual(
            result.output.split(separator: "\n").filter { $0.contains("request") },
            ["testSimulates(): 3 seeds, 3 requests, 0 faults"]
        )
    }

    func testSometimes_isNotRequired_whenTheEnvironmentSelectsASeed() throws {
        let result = try runPlanted("testSimulates", seed: "1")
        XCTAssertEqual(result.status, 0)
        XCTAssertTrue(result.output.contains(#"1 seed, 1 request, 0 faults, never true: "seed 2""#), result.output)
    }

    func testExpectationWithoutATest_endsTheRunOfItsSeed() throws {
        let result = try runPlanted("plantedExpectationInInvariant")
        XCTAssertEqual(result.status, 1)
        XCTAssertTrue(result.output.contains("Run 2 failed"), result.output)
    }

    func testFailureInWithFakeConsul_showsTheSeedAndTheRequests() throws {
        for name in ["testAssertsInAScope", "plantedExpectationInAScope"] {
            let result = try runPlanted(name)
            XCTAssertEqual(result.status, 1, name)
            XCTAssertEqual(result.seeds, ["42"], name)
            XCTAssertTrue(result.output.contains("GET /v1/kv/planted"), result.output)
            XCTAssertEqual(result.output.components(separatedBy: "FAKE_CONSUL_SEED=").count, 2, result.output)
        }
    }

    private func runPlanted(
        _ name: String,
        seed: String = ""
    ) throws -> (status: Int32, output: String, seeds: [String], recordings: Int) {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }

        let process = Process()
        let pipe = Pipe()
        process.executableURL = Bundle.main.executableURL
        process.arguments =
            name.hasPrefix("test")
            ? ["FakeConsulTestingTests.PlantedFailures/" + name]
            : ["--testing-library", "swift-testing", "--filter", name]
        process.environment = ProcessInfo.processInfo.environment.merging(
            [
                "FAKE_CONSUL_RECORDINGS": folder, "FAKE_CONSUL_SEED": seed, "FAKE_CONSUL_CACHE": "off",
                PlantedFailures.variable: "1",
            ]
        ) { $1 }
        process.standardOutput = pipe
        process.standardError = pipe
        try process.run()

        let output = String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()

        let seeds = output.components(separatedBy: "FakeConsul ran with FAKE_CONSUL_SEED=").dropFirst()
        let recordings = try FileManager.default.contentsOfDirectory(atPath: folder)
        return (process.terminationStatus, output, seeds.map { String($0.prefix(while: \.isNumber)) }, recordings.count)
    }
}

final class PlantedFailures: XCTestCase {
    static let variable = "RUN_PLANTED_FAILURES"

    private struct Planted: Error {}

    override func setUpWithError() throws {
        try XCTSkipIf(ProcessInfo.processInfo.environment[Self.variable] == nil, "XCTestFailureTests runs these")
    }

    func testPasses() throws {
        XCTAssertEqual(try startFakeConsul(.init(seed: 42)).seed, 42)
    }

    func testSimulates() async throws {
        try await forEachFakeConsul(seeds: 1...3) { consul in
            try await consul.simulate { sim in
                sim.sometimes("seed 2") { consul.seed == 2 }
                try await sim.send("PUT", "/v1/kv/a")
            }
        }
    }

    func testAssertsInAScope() async throws {
        try await withFakeConsul(.init(seed: 42)) { consul in
            let status = try await consul.send("GET", "/v1/kv/planted").status
            XCTAssertEqual(status, 200)
        }
    }

    func testAssertsTwice() throws {
        _ = try startFakeConsul(.init(seed: 42))
        XCTFail("first")
        XCTFail("second")
    }

    func testThrows() async throws {
        _ = try await startFakeConsul(.init(seed: 42))
        throw Planted()
    }

    func testThrowsInATask() throws {
        try startFakeConsul(seed: 42).spawn { throw Planted() }
    }

    func testAssertsAfterItsTaskHasThrown() async throws {
        try await startFakeConsul(seed: 42).spawn { throw Planted() }.value
        XCTFail("the client has done nothing")
    }

    func testFailsAfterTheSimulationHasStopped() throws {
        addTeardownBlock { XCTFail("late") }
        _ = try startFakeConsul(.init(seed: 42))
    }

    func testThrowsForOneSeed() async throws {
        try await forEachFakeConsul(seeds: 40...45) { consul in
            if consul.seed >= 42 {
                throw Planted()
            }
        }
    }

    private func searchAndThrow() async throws {
        try await forEachFakeConsul(seeds: 1...2) { try await $0.simulate { _ in throw Planted() } }
    }

    private func start() async throws -> FakeConsul {
        try await startFakeConsul()
    }

    private func simulateAndThrow() async throws {
        try await FakeConsul.simulate(.init()) { _ in throw Planted() }
    }

    func testSearchesInAHelper() async throws {
        try await searchAndThrow()
    }

    func testStartsInAHelper() async throws {
        try await start().simulate { _ in throw Planted() }
    }

    func testSimulatesInAHelper() async throws {
        try await simulateAndThrow()
    }

    func testAssertsInSimulate() async throws {
        try await forEachFakeConsul(seeds: 1...2) { consul in
            try await consul.simulate { sim in
                sim.spawn {
                    while true {
                        try await sim.clock.sleep(for: .seconds(1))
                        let process = await sim.consul.cluster.agents[0].process
                        XCTAssertNotEqual(process, .dead, "the agent is dead")
                    }
                }
                try await sim.randomFaults([.pause], for: .seconds(100))
                try await sim.randomFaults([.crash], for: .seconds(100))
            }
        }
    }
}
#endif
#endif
