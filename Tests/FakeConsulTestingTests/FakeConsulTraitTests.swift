// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Testing

struct FakeConsulTraitTests {
    @Test(.fakeConsul(.init(servers: 3, seed: 7, clock: .manual)))
    func test_getsTheSimulationThatItAsksFor() async throws {
        let consul = try FakeConsul.current
        expectEqual(consul.agents.count, 3)
        expectEqual(consul.seed, 7)
        try await consul.kv.put("k", "v")
    }

    @Test(.fakeConsul(), arguments: 1...3)
    func everyCase_getsANewSimulation(_: Int) async throws {
        try await expectNil(FakeConsul.current.kv.get("k"))
        try await FakeConsul.current.kv.put("k", "v")
    }

    @Suite(.fakeConsul(.init(clients: 1)))
    struct InSuite {
        let consul: FakeConsul

        init() throws {
            consul = try FakeConsul.current
        }

        @Test func everyTest_getsTheSimulationOfItsSuite() async throws {
            expectEqual(consul.agents.count, 2)
            try await consul.kv.put("k", "v")
        }

        @Test(.fakeConsul(servers: 3))
        func ownTrait_winsOverThatOfTheSuite() {
            expectEqual(consul.agents.count, 3)
        }
    }

    @Suite(.fakeConsul(seeds: 1...3))
    struct InSuiteWithSeeds {
        private static let seeds = Locked<[UInt64]>([])

        @Test(.fakeConsul(seeds: 11...12))
        func ownSeeds_replaceThoseOfTheSuite() throws {
            let seed = try FakeConsul.current.seed
            Self.seeds { $0.append(seed) }
            expectEqual(Self.seeds { $0 }, Array(11...seed))
        }
    }

    @Suite(.serialized, .fakeConsul(shared: true))
    struct InSharingSuite {
        private static let runs = Locked(0)

        @Test(arguments: 1...3)
        func everyTest_getsTheData_butNoFaultOrRequestOfTheOthers(_: Int) async throws {
            let consul = try FakeConsul.current
            let earlier = Self.runs { exchange(&$0, with: $0 + 1) }
            try await expectEqual(consul.asClient.kv.get("runs")?.text ?? "0", "\(earlier)")
            try await consul.verify(.all, .exactly(1))

            try await consul.kv.put("runs", "\(earlier + 1)")
            try await consul.inject(.wire(.all, .respond(status: 403)))
            try await expectEqual(consul.send("GET", "/v1/kv/runs").status, 403)
        }

        @Test func laterTest_findsTheSameSimulation() async throws {
            try await expectEqual(FakeConsul.current.kv.get("runs")?.text ?? "0", "\(Self.runs { $0 })")
        }
    }

    @Suite(.serialized, .fakeConsul(servers: 3, clients: 1, clock: .manual, shared: true))
    struct InSuiteWithOutages {
        @Test(arguments: [AgentSelector.majority, "c1", .all, .leader])
        func everyTest_startsWithAWorkingCluster(victims: AgentSelector) async throws {
            let consul = try FakeConsul.current
            await expectNotEqual(consul.leader, nil)
            await expect(!(consul.diagnostics ?? "").contains("crash"))
            try await expectEqual(consul.agent("c1").send("GET", "/v1/kv/k").status, 404)
            try await consul.inject(.crash(victims))
        }
    }

    @Test func sharing_requiresASerializedSuite() async throws {
        let trait: FakeConsulTrait = .fakeConsul(shared: true)
        let test = try require(Test.current)
        let error = await #expect(throws: FakeConsulError.self) {
            try await trait.provideScope(for: test, testCase: nil) {}
        }
        expect(error?.reason ?? "", hasPrefix: "requires .serialized")
    }

    @Test(.fakeConsul())
    func current_isTheInnermostSimulation() async throws {
        let outer = try FakeConsul.current
        try await withFakeConsul { inner in try expect(FakeConsul.current === inner) }
        try expect(FakeConsul.current === outer)
    }

    @Test func current_throws_withoutTheTrait() {
        #expect(throws: FakeConsulError.self) { try FakeConsul.current }
    }
}

/// `XCTestFailureTests` runs this in a process of its own, because its issue goes to every running test.
@Test(.enabled(if: ProcessInfo.processInfo.environment["RUN_PLANTED_FAILURES"] != nil), .fakeConsul(seeds: 1...3))
func plantedExpectationInInvariant() async throws {
    try await FakeConsul.current.simulate { sim in
        sim.always("planted") {
            #expect(sim.consul.seed == 1)
            return true
        }
        try await sim.kv.put("k", "v")
    }
}

/// `XCTestFailureTests` runs this in a process of its own, to read what it prints.
@Test(.enabled(if: ProcessInfo.processInfo.environment["RUN_PLANTED_FAILURES"] != nil))
func plantedExpectationInAScope() async throws {
    try await withFakeConsul(.init(seed: 42)) { consul in
        try await expectEqual(consul.send("GET", "/v1/kv/planted").status, 200)
    }
}

#if compiler(>=6.3)
struct FakeConsulTraitFailureTests {
    @Test func issue_showsTheSeed_andEndsTheSeeds() async throws {
        let result = try await run(seeds: 1...5) { expectNotEqual($0.seed, 3) }
        expectEqual(result.seeds, [1, 2, 3])
        expectEqual(result.failures.count, 1)
        expect(result.lastComment, hasPrefix: "FakeConsul ran with FAKE_CONSUL_SEED=3; replay with: ")
        expectEqual(result.recordings.count, 1)
    }

    @Test func thrownError_keepsItsType_andShowsTheSeedOnce() async throws {
        let result = try await run(seeds: 4...5) { consul in
            try await consul.kv.put("k", "v")
            throw Planted()
        }

        expectEqual(result.seeds, [4])
        expectEqual(result.failures.map { $0.error is Planted }, [true])
        expectEqual(result.failures.map(\.comments.count), [1])
        expect(result.lastComment, hasPrefix: "FakeConsul ran with FAKE_CONSUL_SEED=4")
        expectEqual(result.recordings.count, 1)
        let replay = try Replay(require(result.recordings.first))
        while try replay.step() {}
        expectEqual(replay.requestCount, 1)
        await #expect(throws: FakeConsulError.stopped) { try await result.simulations[0].send("GET", "/") }
    }

    @Test func failedRequire_isNotReportedAsAnError() async throws {
        let result = try await run(seeds: 1...2) { try #require($0.seed == 0) }
        expectEqual(result.seeds, [1])
        expectEqual(result.failures.count, 1)
        expect(result.lastComment, contains: "FAKE_CONSUL_SEED=1")
        expect(result.thrown is ExpectationFailedError)
    }

    @Test func knownIssuesAndWarnings_areNotFailures() async throws {
        let result = try await run(seeds: 1...2) { consul in
            try await consul.simulate(allowsInconclusive: true) { _ in
                withKnownIssue { Issue.record("known") }
                Issue.record("warning", severity: .warning)
            }
        }

        expectEqual(result.seeds, [1, 2])
        expectEqual(
            result.issues.map { $0.comments.map(\.rawValue) },
            [["known"], ["warning"], ["known"], ["warning"]]
        )
        expectEqual(result.failures.count, 0)
        expectEqual(result.recordings.count, 0)
    }

    @Test(arguments: [true, false])
    func expectationInSimulate_endsTheRun_andIsShrunk(isRequired: Bool) async throws {
        let place = #_sourceLocation
        let result = try await run(seeds: 1...2) { consul in
            try await consul.simulate { sim in
                sim.spawn {
                    while true {
                        try await sim.clock.sleep(for: .seconds(1))
                        let isUp = await sim.consul.cluster.agents[0].process != .dead
                        if isRequired {
                            try #require(isUp, sourceLocation: place)
                        } else {
                            #expect(isUp, sourceLocation: place)
                        }
                    }
                }
                try await sim.randomFaults([.pause], for: .seconds(100))
                try await sim.randomFaults([.crash], for: .seconds(100))
            }
        }

        expectEqual(result.issues.map(\.sourceLocation), [place])

        let error = try require(result.failures.last?.error as? FakeConsulError)
        expect(error.reason, contains: "Expectation failed: isUp (FakeConsulTraitTests.swift:\(place.line))")
        expect(error.reason, contains: "the server node1 is killed, and down for 1s\n")
        expect(result.lastComment, hasPrefix: "Replay it with: ")
        expectEqual(result.recordings.count, 1)
    }

    @Test func expectationInSimulate_failsTheTest_whenTheErrorIsIgnored() async throws {
        let result = try await run(seeds: 1...2) { consul in
            _ = try? await consul.simulate { _ in Issue.record("planted") }
        }

        expectEqual(result.failures.map(\.comments.first), ["planted"])
        expect(result.lastComment, contains: "FAKE_CONSUL_SEED=1")
    }

    @Test func failedVerification_isReportedAtItsLine_withTheNearestRequests() async throws {
        let line = #line + 4
        let result = try await run(seeds: 1...1) { consul in
            try await consul.send("GET", "/v1/health/service/wbe")
            try await consul.send("GET", "/v1/kv/a")
            try await consul.verify(.get("/v1/health/service/web"), .exactly(1))
        }

        expectEqual(result.failures.map(\.sourceLocation?.line), [line])
        let message = try require(result.failures.first?.error).localizedDescription
        expect(message, contains: "0 requests, expected exactly 1\nThe nearest requests:\n  GET /v1/health/service/wbe")
    }

    @Test func failedWait_isReportedAtItsLine() async throws {
        let line = #line + 2
        let result = try await run(seeds: 1...1) { consul in
            try await consul.wait(for: .request(.all), within: .milliseconds(1))
        }
        expectEqual(result.failures.map(\.sourceLocation?.line), [line])
    }

    @Test func expectationInSimulate_showsOnlyTheValuesOfTheLastRun() async throws {
        let runs = Locked(0)
        let result = try await run(seeds: 1...1) { consul in
            try await consul.simulate { _ in
                runs { $0 += 1 }
                let number = runs { $0 }
                #expect(number == 0)
            }
        }

        expectEqual(result.issues.count, 1)
        expect("\(result.failures)", contains: "(number → 2) == 0")
    }

    @Test func expectation_failsTheTest_whenItFailsAfterTheBodyHasReturned() async throws {
        let result = try await run(seeds: 1...2) { consul in
            try await consul.simulate { sim in
                sim.spawn {
                    try? await sim.clock.sleep(for: .seconds(60))
                    Issue.record("cleanup")
                }
                try await sim.kv.put("k", "v")
            }
        }
        expectEqual(result.failures.map(\.comments.first), ["cleanup"])
    }

    @Test(arguments: [true, false])
    func expectationInProcess_failsTheTest_unlessTheProcessIsDead(isKilled: Bool) async throws {
        let result = try await run(seeds: 1...1) { consul in
            try await consul.simulate(allowsInconclusive: true) { sim in
                sim.process("worker", on: sim.servers[0]) { process in
                    try? await process.clock.sleep(for: .seconds(2))
                    Issue.record("planted")
                }

                try await sim.clock.sleep(for: .seconds(1))
                if isKilled {
                    try await consul.inject(.crash("worker"))
                }
                try await sim.clock.sleep(for: .seconds(2))
            }
        }
        expectEqual(result.issues.map(\.isFailure), isKilled ? [] : [true])
    }

    @Test func failure_isReported_whenItsSeedIsCancelledBeforeItsTurn() async throws {
        let cancelled = Latch()
        let result = try await run(seeds: 0...2) { consul in
            if consul.seed < 2 {
                try await consul.simulate { try await $0.kv.put("k", "v") }
                if consul.seed == 1 {
                    try await cancelled.wait()
                }
            } else {
                Issue.record("planted")
                withUnsafeCurrentTask { $0?.cancel() }
                cancelled.open()
            }
        }
        expectEqual(result.failures.map(\.comments.first), ["planted"])
    }

    @Test func higherSeeds_leaveNoIssuesOrRecordings() async throws {
        let higherSeed = DispatchSemaphore(value: 0)
        let result = try await run(seeds: 0...2) { consul in
            if consul.seed == 2 {
                Issue.record("before")
                Issue.record("warning", severity: .warning)
            }

            try await consul.simulate { _ in
                // The first run overlaps with no other.
                guard consul.seed > 0 else { return }

                Issue.record("seed \(consul.seed)")
                if consul.seed == 1 {
                    higherSeed.block()
                }
                higherSeed.signal()
            }
        }

        expectEqual(result.issues.map { ($0.error as? FakeConsulError)?.report?.seed }, [1])
        expectEqual(result.recordings.count, 1)
    }

    @Test(arguments: [true, false])
    func failureOfAHigherSeed_failsTheTest_evenIfItDoesNotRepeat(isInSimulate: Bool) async throws {
        let hasFailed = Locked(false)
        let result = try await run(seeds: 1...4) { consul in
            expect(isInSimulate || consul.seed != 3)
            try await consul.simulate { sim in
                if isInSimulate, consul.seed == 3, !hasFailed({ $0 }) {
                    hasFailed { $0 = true }
                    Issue.record("once")
                }
                try await sim.kv.put("k", "v")
            }
        }

        expectEqual(result.failures.count, 1)
        expect("\(result.failures)", contains: isInSimulate ? "Run 3 failed" : "FAKE_CONSUL_SEED=3")
    }

    @Test(.liveOverlapping.last)
    func errorOfASpawnedTask_failsTheTestOnce_atTheLineOfSpawn() async throws {
        let line = #line + 1
        let result = try await run(seeds: 1...2) { await $0.spawn { throw Planted() }.value }
        expectEqual(result.seeds, [1])
        expectEqual(result.failures.map { $0.sourceLocation?.line }, [line])
        expect("\(result.failures)", contains: "the spawned task threw Planted()")
    }

    private struct Outcome {
        var simulations: [FakeConsul] = []
        var issues: [Issue] = []
        var recordings: [Recording] = []
        var thrown: (any Error)?

        var seeds: [UInt64] { simulations.map(\.seed) }
        var failures: [Issue] { issues.filter(\.isFailure) }
        var lastComment: String { failures.last?.comments.last?.rawValue ?? "" }
    }

    /// Runs a body as a test with the trait, and collects its issues instead of reporting them.
    private func run(
        seeds: ClosedRange<Int>,
        _ body: @Sendable (FakeConsul) async throws -> Void
    ) async throws -> Outcome {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }

        let options = FakeConsul.Options(recordingDirectory: folder)
        let trait: FakeConsulTrait = .fakeConsul(options, seeds: seeds)

        let test = try require(Test.current)
        let outcome = Locked(Outcome())
        let collector = IssueHandlingTrait.filterIssues { issue in
            outcome { $0.issues.append(issue) }
            return false
        }

        do {
            try await collector.provideScope(for: test, testCase: Test.Case.current) { [trait] in
                try await SeedRunner.capacity.withValue(SeedCapacity(cores: 4)) {
                    try await SearchVariables.current.withValue(.none) {
                        try await trait.provideScope(for: test, testCase: Test.Case.current) {
                            let consul = try FakeConsul.current
                            outcome { $0.simulations.append(consul) }
                            try await ReportFile.directory.withValue("") { try await body(consul) }
                        }
                    }
                }
            }
        } catch {
            outcome { $0.thrown = error }
        }

        var result = outcome { $0 }
        result.recordings = try FileManager.default.contentsOfDirectory(atPath: folder).map {
            try Recording(path: folder + "/" + $0)
        }
        return result
    }
}

private struct Planted: Error {}
#endif
