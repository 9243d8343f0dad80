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
    func killedProcess_cleansUpOnlyAfterTheRun(kind: TaskKind) async throws {
        let attempts = Locked(0)
        try await simulate { sim in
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
            expectEqual(attempts { $0 }, 0)
            expectEqual(try await sim.send("GET", "/v1/kv/a").status, 200)
        }
        expectEqual(attempts { $0 }, 2)
    }

    private actor Consumer {
        private(set) var count = 0
        private var waiter: UnsafeContinuation<Void, Never>?

        func start(_ jobs: AsyncStream<Void>) {
            Task {
                for await _ in jobs {
                    count += 1
                }
            }
            Task {
                await withUnsafeContinuation { waiter = $0 }
                count += 1
            }
        }

        func wake() {
            waiter.take()?.resume()
        }
    }

    @Test(arguments: [true, false])
    func stoppedProcess_doesNoWorkOnAnActor_whichTheTestCanStillUse(isKilled: Bool) async throws {
        try await simulate { sim in
            let (jobs, feed) = AsyncStream<Void>.makeStream()
            var consumers: [Consumer] = []
            sim.process("worker", on: sim.servers[0]) { _ in
                consumers.append(Consumer())
                await consumers.last?.start(jobs)
            }

            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(isKilled ? .crash("worker") : .pause("worker"), for: .seconds(10))
            feed.yield()
            await consumers[0].wake()
            try await sim.clock.sleep(for: .seconds(5))
            await expectEqual(consumers[0].count, 0)
            try await sim.clock.sleep(for: .seconds(10))
            await expectEqual(consumers[0].count, isKilled ? 0 : 2)
        }
    }

    @Test func stoppedProcess_makesTheRunInconclusive_whenTheSelfTestFails() async throws {
        let report = try await SimulationRun.loadRuntime.withValue({ nil }) {
            try await simulate { sim in
                sim.process("worker", on: sim.servers[0]) { try await $0.send("GET", "/v1/kv/a") }
                try await sim.clock.sleep(for: .seconds(1))
                try await sim.consul.inject(.crash("worker"))
            }
        }
        expect(report.verdict.reason, contains: "\"worker\" may have worked while stopped")
    }

    // MARK: Exits

    private struct LostLock: Error {}

    @Test(arguments: [
        (RestartPolicy.always, false, [0, 3, 6]), (.always.after(.seconds(4)), true, [0, 6]),
        (.onFailure, true, [0, 3, 6]), (.onFailure, false, [0]), (.never, true, [0]),
    ])
    func process_restartsAsItsPolicySays(policy: RestartPolicy, fails: Bool, expected: [Int]) async throws {
        try await simulate { sim in
            let start = sim.clock.now
            var starts: [Int] = []
            sim.process("worker", on: sim.servers[0], restart: policy) { process in
                starts.append(Int((process.clock.now - start).components.seconds))
                try await process.clock.sleep(for: .seconds(2))
                if fails {
                    throw LostLock()
                }
            }
            try await sim.clock.sleep(for: .seconds(7))
            expectEqual(starts, expected)
        }
    }

    @Test func exitedProcess_staysDown_untilItsMachineBoots() async throws {
        try await simulate { sim in
            var (starts, cleanups) = (0, 0)
            sim.process("worker", on: sim.servers[0], restart: .never) { process in
                starts += 1
                defer { cleanups += 1 }
                try await process.exit(3)
            }

            for (fault, expected) in [(Fault.pause(.machine("node1")), 1), (.crash(.machine("node1")), 2)] {
                try await sim.clock.sleep(for: .seconds(1))
                try await sim.consul.inject(fault, for: .seconds(1))
                try await sim.clock.sleep(for: .seconds(5))
                expectEqual([starts, cleanups], [expected, 0])
            }
        }
    }

    @Test func timeline_showsWhyAProcessHasExited() async throws {
        let error = try await simulationError { sim in
            sim.process("worker", on: sim.servers[0], restart: .never) { _ in throw LostLock() }
            try await sim.eventually(within: .seconds(1)) { false }
        }
        expect(error.reason, contains: "worker exits with status 1: LostLock()")
    }

    @Test(arguments: [
        (RestartPolicy?.none, "pass restart: to sim.process"), (.always.after(.zero), "between 100ms and 24h"),
        (.always, "typo"),
    ])
    func mistakeInTheTest_isNoExit(policy: RestartPolicy?, message: String) async throws {
        let error = try await simulationError { sim in
            sim.process("worker", on: sim.servers[0], restart: policy) { process in
                if policy == nil {
                    try await process.exit(1)
                }
                try await sim.consul.inject(.crash("typo"))
            }
        }
        expect(error.reason, contains: message)
    }

    // MARK: Restarts and errors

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
