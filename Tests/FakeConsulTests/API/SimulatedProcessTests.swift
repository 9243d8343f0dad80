// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct SimulatedProcessTests {
    @Test(arguments: TaskKind.allCases)
    func frozenProcess_seesTimersResponsesAndStreamsLate(kind: TaskKind) async throws {
        let times = Locked<[Int64]>([])
        try await simulate { sim in
            let start = sim.clock.now
            let (stream, continuation) = AsyncStream<Void>.makeStream()
            let waits: [@Sendable () async throws -> Void] = [
                { try await sim.clock.sleep(for: .seconds(2)) },
                { try await sim.send("GET", "/v1/kv/a?index=999&wait=2s") },
                { for await _ in stream {} },
            ]
            let worker = sim.process("worker", on: sim.servers[0]) { process in
                for wait in waits {
                    sim.spawn {
                        await kind.start {
                            try await process.send("GET", "/v1/kv/a")
                            try await wait()
                            times { $0.append((process.clock.now - start).components.seconds) }
                        }
                    }
                }
            }

            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.pause("worker"), for: .seconds(10))
            expect(!worker.isRunning)
            continuation.finish()
            try await sim.clock.sleep(for: .seconds(20))
            expect(worker.isRunning)
        }
        expectEqual(times { $0 }, [11, 11, 11])
    }

    @Test(arguments: TaskKind.allCases)
    func killedProcess_isCancelled_andItsCleanupIsLost(kind: TaskKind) async throws {
        try await simulate { sim in
            let attempts = Locked(0)
            let cleanUp: @Sendable () async -> Void = {
                _ = try? await sim.send("DELETE", "/v1/kv/a")
                attempts { $0 += 1 }
            }
            sim.process("worker", on: sim.servers[0]) { process in
                await kind.start {
                    try await process.kv.put("a", "b")
                    try? await withTaskCancellationHandler {
                        try await process.clock.sleep(for: .seconds(100))
                    } onCancel: {
                        Task { await cleanUp() }
                    }
                    await Task.detached { await cleanUp() }.value
                }
            }

            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.crash("worker"))
            try await sim.clock.sleep(for: .seconds(1))
            expectEqual(attempts { $0 }, 2)
            expectEqual(try await sim.send("GET", "/v1/kv/a").status, 200)
        }
    }

    @Test func restart_runsANewIncarnation_withTheTaskLocalValuesOfTheTest() async throws {
        try await simulate { sim in
            var incarnations: [FakeConsul.Simulation.Process] = []
            var numbers: Set<UInt64> = []
            let worker = sim.process("worker", on: sim.servers[0]) { process in
                guard Test.current != nil else { return }
                var random = process.makeRandomNumberGenerator()
                numbers.insert(random.next())
                incarnations.append(process)
            }

            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.crash("worker"), for: .seconds(1))
            expect(!worker.isRunning)
            try await sim.clock.sleep(for: .seconds(5))

            expectEqual((incarnations + [worker]).map(\.isRunning), [false, true, true])
            expectEqual(numbers.count, 2)
            expectNil(try? await incarnations.first?.send("PUT", "/v1/kv/a"))
            expectEqual(try await incarnations.last?.send("GET", "/v1/kv/a").status, 404)
        }
    }

    @Test func process_canBeKilled_whenItIgnoresItsCancellation() async throws {
        try await simulate { sim in
            var starts = 0
            sim.process("worker", on: sim.servers[0]) { process in
                starts += 1
                while true {
                    try? await process.clock.sleep(for: .seconds(1))
                }
            }

            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.crash("worker"), for: .seconds(1))
            try await sim.eventually(within: .seconds(5)) { starts == 2 }
        }
    }

    @Test func process_failsTheRun_whenItThrows() async throws {
        let error = try await simulationError { sim in
            sim.process("worker", on: sim.servers[0]) { _ in throw FakeConsulError("planted") }
        }
        expect(error.reason, contains: "the process \"worker\" threw")
    }

    @Test func process_failsTheRun_whenItsNameIsTaken() async throws {
        let error = try await simulationError { sim in
            sim.process("worker", on: sim.servers[0]) { _ in }
            sim.process("worker", on: sim.servers[0]) { _ in }
        }
        expect(error.reason, contains: "\"worker\" is already the name")
    }
}
