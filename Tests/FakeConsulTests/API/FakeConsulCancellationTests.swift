// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Calls that are waiting when their task is cancelled, or the simulation stops.
@Suite(.live.last)
struct FakeConsulCancellationTests {
    /// The things that a waiting call holds in the host.
    struct Pending: Equatable {
        var requests = 0
        var timers = 0
        var autoAdvances = 0
        var isAdvancing = false
    }

    func pending(in consul: FakeConsul) async -> Pending {
        await consul.run { consul in
            let host = consul.host
            return Pending(
                requests: host.requests.count,
                timers: host.clock.sleeperCount,
                autoAdvances: host.autoAdvanceCount,
                isAdvancing: host.clock.isAdvancing
            )
        }
    }

    /// Starts a call, cancels it once the host holds `expected`, and checks that nothing remains.
    private func cancel(
        in consul: FakeConsul,
        holding expected: Pending,
        _ call: @escaping @Sendable () async throws -> Void
    ) async {
        let task = Task { try await call() }
        while await pending(in: consul) != expected {
            await Task.yield()
        }

        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        await expectEqual(pending(in: consul), Pending())
    }

    private func withPausedAgent(_ body: (FakeConsul) async throws -> Void) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            try await consul.inject(.pause(.leader), allowsInconclusive: true)
            try await body(consul)
        }
    }

    @Test func send_isCancelled_whileTheAgentIsPaused() async throws {
        try await withPausedAgent { consul in
            await cancel(in: consul, holding: Pending(requests: 1)) {
                try await consul.servers[0].send("GET", "/v1/kv/a")
            }
        }
    }

    @Test func helper_isCancelled_whileTheAgentIsPaused() async throws {
        try await withPausedAgent { consul in
            await cancel(in: consul, holding: Pending(requests: 1, autoAdvances: 1)) {
                _ = try await consul.servers[0].kv.get("a")
            }
        }
    }

    @Test func blockingQuery_ends_whenItIsCancelled() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            await cancel(in: consul, holding: Pending(requests: 1)) {
                try await consul.send("GET", "/v1/kv/a?index=999")
            }
            await expectEqual(consul.blockedQueries, 0)
        }
    }

    @Test func sleep_isCancelled() async throws {
        try await withPausedAgent { consul in
            await cancel(in: consul, holding: Pending(timers: 1)) { try await consul.clock.sleep(for: .seconds(1)) }
        }
    }

    @Test func wait_isCancelled_whileItsConditionWaitsForAPausedAgent() async throws {
        try await withPausedAgent { consul in
            await cancel(in: consul, holding: Pending(requests: 1, autoAdvances: 1)) {
                try await consul.wait(within: .unlimited) {
                    try await consul.servers[0].send("GET", "/v1/kv/a").status == 200
                }
            }
        }
    }

    /// Starts an advance of a year that a client keeps busy, and returns both tasks once it is under way.
    private func startLongAdvance(in consul: FakeConsul) async throws -> [Task<Void, any Error>] {
        let client = Task {
            while true {
                try await consul.clock.sleep(for: .milliseconds(1))
            }
        }
        try await consul.wait(for: .sleepers(1), within: .unlimited)

        let advance = Task { try await consul.advance(by: .seconds(365 * 86_400), heartbeats: .keep) }
        while await !pending(in: consul).isAdvancing {
            await Task.yield()
        }
        return [advance, client]
    }

    @Test func advance_stopsMovingTheClock_whenItIsCancelled() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            for task in try await startLongAdvance(in: consul) {
                task.cancel()
                await #expect(throws: CancellationError.self) { try await task.value }
            }
            await expectEqual(pending(in: consul), Pending())

            let before = consul.now
            try await consul.advance(by: .seconds(1))
            expectEqual(consul.now, before + .seconds(1))
        }
    }

    @Test func advance_throws_whenTheSimulationStopsFirst() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let tasks = try await startLongAdvance(in: consul)
            await consul.stop()
            await expectError(.stopped) { try await tasks[0].value }
        }
    }

    @Test func send_throws_whenTheSimulationStopsFirst() async throws {
        try await withPausedAgent { consul in
            let request = Task { try await consul.servers[0].send("GET", "/v1/kv/a") }
            while await pending(in: consul).requests == 0 {
                await Task.yield()
            }

            await consul.stop()
            await expectError(.stopped) { try await request.value }
        }
    }
}
