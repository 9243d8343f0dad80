// SPDX-License-Identifier: MIT

import Dispatch
import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct SeedRunnerTests {
    private func run(
        _ options: FakeConsul.Options = .init(),
        seeds: ClosedRange<Int> = 1...3,
        isParallel: Bool = true,
        capacity: SeedCapacity = SeedCapacity(cores: 3),
        _ test: SeedRunner.Test
    ) async throws -> String {
        do {
            let runner = try SeedRunner(options, seeds: seeds, isParallel: isParallel, name: TestName("test"))
            return try await SeedRunner.capacity.withValue(capacity) {
                try await ReportFile.directory.withValue("") { try await runner.run(test) }
            } ?? ""
        } catch let error as FakeConsulError {
            return "\(error.code): \(error)"
        }
    }

    @Test func lowestSeed_isTheOnlyOneToBeRerun_whenAHigherOneFailsFirst() async throws {
        let higherSeed = DispatchSemaphore(value: 0)
        let runs = Locked<[UInt64]>([])
        let result = try await run { consul in
            try await consul.simulate { sim in
                try await sim.kv.put("k", "v")
                guard consul.seed > 1 else { return }

                if consul.seed == 2 {
                    higherSeed.block()
                }
                runs { $0.append(consul.seed) }
                sim.always("planted") { false }
                higherSeed.signal()
            }
        }

        expect(result, hasPrefix: "simulationFailed: Run 2 failed")
        expectEqual(runs { $0 }, [3, 2, 2])
    }

    @Test(arguments: [(false, true, 3), (true, false, 3), (true, true, 0)])
    func seeds_doNotOverlap_unlessTheyMayAndCan(isParallel: Bool, simulates: Bool, freeCores: Int) async throws {
        let steps = Locked<[UInt64]>([])
        _ = try await run(isParallel: isParallel, capacity: SeedCapacity(cores: freeCores)) { consul in
            steps { $0.append(consul.seed) }
            expectEqual(consul.address.isEmpty, simulates && consul.seed > 1)
            if simulates {
                try await consul.simulate { try await $0.clock.sleep(for: .seconds(60)) }
            }
            steps { $0.append(consul.seed) }
        }
        expectEqual(steps { $0 }, [1, 1, 2, 2, 3, 3])
    }

    @Test func trace_isTheSame_forTheFirstSeedAndALaterOne() async throws {
        let hashes = Locked<[String]>([])
        for seeds in [1...2, 2...2] {
            _ = try await run(.init(servers: 3), seeds: seeds) { consul in
                let report = try await consul.simulate { try await $0.kv.put("k", "v") }
                hashes { $0.append(report.traceHash) }
            }
        }
        expectEqual(hashes { all in all.map { $0 == all.last } }, [false, true, true])
    }

    @Test func cancellation_endsAllSeeds_andReleasesTheirCapacity() async throws {
        let capacity = SeedCapacity(cores: 2)
        let started = Latch()
        let task = Task {
            try await run(seeds: 0...Int.max, capacity: capacity) { consul in
                if consul.seed == 4 {
                    started.open()
                }
                try await consul.simulate { try await $0.kv.put("k", "v") }
            }
        }

        try await started.wait()
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        expectEqual((0..<3).map { _ in capacity.reserve(bytes: 1, evenIfFull: false) }, [true, true, false])
    }

    @Test func capacity_limitsTheSeedsThatWaitForTheirTurn() {
        let capacity = SeedCapacity(cores: 1)
        for _ in 0..<3 {
            expect(capacity.reserve(bytes: 1, evenIfFull: false))
            capacity.releaseCore()
        }
        expect(!capacity.reserve(bytes: 1, evenIfFull: false))
    }

    // MARK: Evidence

    @Test(arguments: [true, false], [(2, "test: 3 seeds"), (4, #"simulationFailed: "written" (SeedRunnerTests"#)])
    func sometimes_needsOneSeed(isAsync: Bool, subject: (seed: Int, result: String)) async throws {
        let result = try await run { consul in
            try await consul.simulate { sim in
                var isWritten = false
                if isAsync {
                    sim.sometimes("written") { try await sim.kv.get("\(subject.seed)") != nil }
                } else {
                    sim.sometimes("written") { isWritten }
                }

                try await sim.clock.sleep(for: .seconds(1))
                isWritten = consul.seed == subject.seed
                try await sim.kv.put("\(consul.seed)", "v")
                isWritten = false
            }
        }
        expect(result, hasPrefix: subject.result)
    }

    @Test(arguments: [(true, "passed"), (false, "inconclusive")])
    func sometimes_decidesASingleRun(isTrue: Bool, verdict: String) async throws {
        let report = try await FakeConsul.simulate(.init(seed: 1), allowsInconclusive: true) { sim in
            try await sim.kv.put("k", "v")
            sim.sometimes("at the end") { isTrue }
        }
        expectEqual(report.verdict.name, verdict)
    }

    @Test(arguments: [false, true])
    func codeThatStopsAtItsFirstError_getsAWarning(stops: Bool) async throws {
        let result = try await run { consul in
            try await consul.simulate { sim in
                try await sim.send("PUT", "/v1/kv/a")
                sim.spawn {
                    while try await sim.send("PUT", "/v1/kv/a").status == 200 || !stops {
                        try await sim.clock.sleep(for: .seconds(1))
                    }
                }

                try await sim.randomFaults([.fault(.fail(.rpcLimit))], for: .seconds(30))
                try await sim.clock.sleep(for: .seconds(2))
            }
        }
        expectEqual(result.contains("warning: no request succeeded after"), stops, result)
    }

    @Test(arguments: [
        (2, "inconclusive: The test is inconclusive: 1 of "), (12, "test: 12 runs, 1200 requests"),
    ])
    func affectedRequests_areNeededInSeveralRuns(activeSeeds: Int, text: String) async throws {
        let result = try await run(seeds: 1...12) { consul in
            try await consul.simulate { sim in
                try await sim.send("PUT", "/v1/kv/a")
                sim.spawn {
                    for _ in 1..<100 where consul.seed <= activeSeeds {
                        try await sim.clock.sleep(for: .seconds(1))
                        try await sim.servers[0].send("PUT", "/v1/kv/a")
                    }
                }

                try await sim.randomFaults([.pause], for: .seconds(100))
                try await sim.clock.sleep(for: .seconds(101))
            }
        }
        expect(result, hasPrefix: text)
    }

    @Test func unfinishedCheck_isInconclusive_inAnySeed() async throws {
        let result = try await run { consul in
            try await consul.simulate { sim in
                sim.spawn { try await sim.eventually(within: .seconds(60)) { consul.seed != 2 } }
                try await sim.kv.put("k", "v")
            }
        }
        expect(result, hasPrefix: "inconclusive: Run 2 is inconclusive")
    }

    @Test func summary_addsUpWhatClientsWentThrough() async throws {
        let result = try await run(.init(servers: 3, clients: 1), seeds: 1...2) { consul in
            try await consul.simulate { sim in
                let agent = sim.clients[0]
                sim.process("worker", on: agent) { try await $0.clock.sleep(for: .seconds(600)) }
                try await consul.withFault(.pause("worker")) {}
                try await consul.withFault(.crash("worker")) {}

                // One session expires, one ends with its node before it would expire, and one is destroyed.
                try await sim.send("PUT", "/v1/session/create", body: Array(#"{"TTL": "10s"}"#.utf8))
                try await sim.clock.sleep(for: .seconds(25))
                try await agent.send("PUT", "/v1/session/create", body: Array(#"{"TTL": "30s"}"#.utf8))
                try await sim.sessions.destroy(sim.sessions.create())
                try await agent.send("GET", "/v1/kv/a?index=invalid")

                let query = sim.spawn { try await agent.send("GET", "/v1/kv/a?index=1000") }
                try await sim.clock.sleep(for: .seconds(1))
                query.cancel()
                await query.value

                try await consul.inject(.crash("c1"))
                _ = try? await agent.send("GET", "/v1/kv/a")
                try await consul.inject(.crash(.leader))
                try await sim.clock.sleep(for: .seconds(90))
            }
        }

        expectEqual(
            result,
            "test: 2 seeds, 10 requests (2 errors, 2 refused, 2 timed out or cancelled), 8 faults, 2 elections, "
                + "4 sessions lost, 2 processes frozen, 2 processes killed"
        )
    }
}

extension DispatchSemaphore {
    /// Blocks a simulation's own thread, which is not one of Swift's pool.
    func block() {
        wait()
    }
}
