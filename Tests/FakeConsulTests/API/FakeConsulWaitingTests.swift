// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Waiting for a condition, with a running clock and with a paused one.
@Suite(.live.last)
struct FakeConsulWaitingTests {
    private func message(_ wait: () async throws -> Void) async -> String? {
        do {
            try await wait()
            return nil
        } catch {
            return (error as? FakeConsulError)?.reason
        }
    }

    @Test func pausedClock_isMovedUntilThereIsALeader_andNoFurther() async throws {
        func timeWithoutLeader() async throws -> Duration {
            try await withFakeConsul(.init(servers: 3, seed: 7, clock: .manual)) { consul in
                let before = consul.now
                try await consul.wait(for: .leader)
                expectEqual(consul.now, before)
                try await consul.inject(.crash(.leader))
                try await consul.wait(for: .leader)
                return before.duration(to: consul.now)
            }
        }

        let duration = try await timeWithoutLeader()
        expectGreaterThan(duration, .seconds(5))
        expectLessThan(duration, .seconds(20))
        try await expectEqual(timeWithoutLeader(), duration)
    }

    @Test func missingLeader_isReported_withTheStateOfTheServers() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 7, clock: .manual)) { consul in
            for server in ["s1", "s2"] {
                try await consul.inject(.crash(.named(server)))
            }

            let before = consul.now
            let message = await message { try await consul.wait(for: .leader) }
            expectAtLeast(consul.now, before + .seconds(30))

            let text = try require(message)
            expect(text, hasPrefix: "no leader within 30s: s1 dead, s2 dead, s3 ", "\(text)")
            expect(text, contains: " in term ")

            let other = await self.message {
                try await consul.wait(for: .leader(of: "dc9"), within: .seconds(1))
            }
            expectEqual(other, "no leader within 1s: no datacenter dc9")
        }
    }

    @Test func leader_isWaitedForWhileTheClockRuns() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 7)) { consul in
            try await consul.setClock(.running(rate: 20))
            try await consul.inject(.crash(.leader))
            try await consul.wait(for: .leader, within: .unlimited)
            await expect(consul.leader != nil)
        }
    }

    /// The client needs real time while the clock is paused.
    @Test func healthyInstances_areWaitedForWhileAClientRegistersThem() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            let client = Task {
                try await Task.sleep(for: .milliseconds(100))
                try await consul.register(.init("web"))
            }

            try await consul.wait(for: .healthy("web"), within: .unlimited)
            try await client.value
            try await consul.register(.init("web", id: "web-2", health: .critical))
            let wait = { try await consul.wait(for: .healthy("web", count: 2), within: .milliseconds(100)) }
            let text =
                "fewer than 2 healthy instances of web within 100ms: web on node1: passing;"
                + " web-2 on node1: service:web-2 critical"
            await expectEqual(message(wait), text)
            await expectEqual(
                message { try await consul.wait(for: .healthy("db"), within: .milliseconds(1)) },
                "no healthy instance of db within 1ms: no instances are registered"
            )
        }
    }

    @Test func wait_endsWhenTheClosureReturnsTrue() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let before = consul.now
            try await consul.wait(until: "a minute is over", within: .seconds(90)) {
                consul.now >= before + .seconds(60)
            }
            expectLessThan(consul.now, before + .seconds(90))

            try await consul.wait { true }
            let never = { try await consul.wait(until: "pigs fly", within: .milliseconds(20)) { false } }
            let message = try require(await message(never))
            expectEqual(message, #""pigs fly" was still false after 20ms"#)

            let failing = {
                try await consul.wait(within: .milliseconds(20)) { throw FakeConsulError("no") }
            }
            try await consul.inject(.crash(.leader))
            let text = "the condition was still false after 20ms: it threw no; the cluster has no leader"
            await expectEqual(self.message(failing), text)
        }
    }

    /// Without a leader, these requests need virtual time, and nothing else advances the clock.
    @Test func directCalls_andConditions_doNotHangOnAPausedClock() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 7, clock: .manual)) { consul in
            for server in ["s1", "s2"] {
                try await consul.inject(.crash(.named(server)))
            }

            try await consul.advance(by: .seconds(20))
            let survivor = try consul.agent("s3")
            let before = consul.now
            await expectError(.errorResponse) { try await survivor.kv.put("k", "v") }
            expectAtLeast(consul.now, before + .seconds(5))

            try await consul.wait(until: "the write succeeds", within: .unlimited) {
                if consul.now > before + .seconds(20) {
                    try await consul.healAll()
                }
                return try await survivor.send("PUT", "/v1/kv/k").status == 200
            }
        }
    }

    @Test func blockedClients_areWaitedFor_withoutMovingThePausedClock() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            try await consul.kv.put("k", "v")
            let before = consul.now
            async let response = consul.send("GET", "/v1/kv/k?index=1000000&wait=5m")
            try await consul.wait(for: .blockedQueries(1), within: .unlimited)
            expectEqual(consul.now, before)

            try await consul.advance(by: .seconds(320))
            try await expectEqual(response.status, 200)
        }
    }

    @Test func wait_ends_whenItsTaskIsCancelled_orTheSimulationStops() async throws {
        let consul = try await FakeConsul.start()
        let waiter = Task { try await consul.wait(for: .healthy("web"), within: .unlimited) }
        waiter.cancel()
        await #expect(throws: CancellationError.self) { try await waiter.value }
        async let message = message { try await consul.wait(for: .healthy("web"), within: .unlimited) }
        await consul.stop()
        await expectEqual(message, "the simulation was stopped")
    }
}
