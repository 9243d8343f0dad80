// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Testing

/// The tasks that a test owns.
@Suite(.liveOverlapping.last)
struct SpawnTests {
    private struct Broken: Error {}

    @Test(arguments: [FakeConsul.ClockMode.manual, .running()])
    func task_isCancelledAtTheEnd_andCanCleanUp(clock: FakeConsul.ClockMode) async throws {
        let hasCleanedUp = Locked(false)
        let consul = try await withFakeConsul(servers: 3, clients: 1, clock: clock) { consul in
            consul.spawn {
                try? await consul.clock.sleep(for: .seconds(86_400))
                try await Task { try await FakeConsul.current.asClient.kv.delete("worker") }.value
                hasCleanedUp { $0 = true }
                throw Broken()
            }
            return consul
        }
        expect(hasCleanedUp { $0 })
        expectEqual(consul.warnings { $0 }, [])
    }

    @Test func error_failsTheTest_evenIfTheBodyReturnsAtOnce() async throws {
        let line = #line + 1
        let body: @Sendable (FakeConsul) -> Void = { $0.spawn { throw Broken() } }
        let error = await #expect(throws: FakeConsulError.self) { try await withFakeConsul { body($0) } }
        expectEqual(error?.code, .taskFailed)
        expectEqual(error?.description, "SpawnTests.swift:\(line): the spawned task threw Broken()")
    }

    @Test func error_endsAWait() async throws {
        let error = await #expect(throws: FakeConsulError.self) {
            try await withFakeConsul(clock: .manual) { consul in
                await consul.spawn { throw Broken() }.value
                try await consul.wait(for: .blockedQueries(1))
            }
        }
        expectEqual(error?.code, .taskFailed)
    }

    @Test(.fakeConsul(clock: .manual))
    func error_isIgnored_afterTheTestHasCancelledTheTask() async throws {
        let consul = try FakeConsul.current
        let task = consul.spawn { try await consul.clock.sleep(for: .seconds(60)) }
        task.cancel()
        await task.value
        try consul.tasks.checkNoneHasFailed()
    }

    @Test func taskThatIgnoresItsCancellation_endsWithTheSimulation() async throws {
        let hasEnded = Locked(false)
        let task = try await withFakeConsul(clock: .manual) { consul in
            consul.spawn {
                _ = await Task { try await consul.send("GET", "/v1/kv/k?index=1000") }.result
                hasEnded { $0 = true }
            }
        }
        await task.value
        expect(hasEnded { $0 })
    }

    @Test func task_isPartOfTheRun_insideSimulate() async throws {
        let error = await #expect(throws: FakeConsulError.self) {
            try await FakeConsul.simulate { sim in
                sim.consul.spawn { throw Broken() }
                try await sim.clock.sleep(for: .seconds(1))
            }
        }
        expectEqual(error?.code, .simulationFailed)
    }

    @MainActor @Test(.fakeConsul())
    func task_inheritsTheActor() async throws {
        var count = 0
        await (try FakeConsul.current).spawn { count += 1 }.value
        expectEqual(count, 1)
    }

    @Suite(.serialized, .fakeConsul(clock: .manual, shared: true))
    struct InSharingSuite {
        private static let running = Locked(0)

        @Test(arguments: 1...2)
        func task_endsWithItsTest(_: Int) async throws {
            let consul = try FakeConsul.current
            expectEqual(Self.running { $0 }, 0)
            consul.spawn {
                Self.running { $0 += 1 }
                defer { Self.running { $0 -= 1 } }
                try await consul.clock.sleep(for: .seconds(86_400))
            }
            try await consul.wait(for: .sleepers(1))
        }
    }
}
