// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Clients that sleep in virtual time.
@Suite(.live.last)
struct FakeConsulClockTests {
    private actor Diary {
        private(set) var entries: [String] = []

        func record(_ entry: String) {
            entries.append(entry)
        }
    }

    @Test func sleepers_wakeInTheOrderOfTheirDeadlines_eachAtItsTime() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let clock = consul.clock
            let start = consul.clock.now
            let diary = Diary()
            async let all: Void = withThrowingTaskGroup(of: Void.self) { group in
                for seconds in [30, 10, 20] {
                    group.addTask {
                        try await clock.sleep(for: .seconds(seconds))
                        await diary.record("\(seconds) at \(start.duration(to: clock.now))")
                    }
                }

                try await group.waitForAll()
            }

            try await consul.wait(for: .sleepers(3), within: .unlimited)
            expectEqual(clock.now, start)

            try await consul.advance(by: .seconds(25))
            await expectEqual(diary.entries, ["10 at 10.0 seconds", "20 at 20.0 seconds"])
            expectEqual(clock.now, start + .seconds(25))

            try await consul.advance(by: .seconds(5))
            try await all
            await expectEqual(diary.entries.last, "30 at 30.0 seconds")
        }
    }

    @Test func lockOfAClientThatSleepsInVirtualTime_outlivesAnAdvance() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            let session = try await session(in: consul)
            try await expect(consul.send("PUT", "/v1/kv/lock?acquire=" + session).text, hasPrefix: "true")

            let client = Task {
                while true {
                    try await consul.clock.sleep(for: .seconds(5))
                    try await consul.send("PUT", "/v1/session/renew/" + session)
                }
            }

            try await consul.wait(for: .sleepers(1), within: .unlimited)
            let before = consul.clock.now
            try await consul.advance(by: .seconds(300))
            expectAtLeast(consul.clock.now, before + .seconds(300))
            try await expectEqual(consul.kv.get("lock")?.session, session)

            client.cancel()
            await #expect(throws: CancellationError.self) { try await client.value }
            try await consul.advance(by: .seconds(30))
            try await expectNil(consul.kv.get("lock")?.session)
        }
    }

    private func session(in consul: FakeConsul) async throws -> String {
        let response = try await consul.send("PUT", "/v1/session/create", body: Array(#"{"TTL": "10s"}"#.utf8))
        return try require(JSONValue.reading(response.body)?["ID"]?.text)
    }

    @Test func sleep_endsImmediately_whenItsTaskIsCancelled() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            for waits in [true, false] {
                let sleeper = Task { try await consul.clock.sleep(for: .seconds(5)) }
                if waits {
                    try await consul.wait(for: .sleepers(1), within: .unlimited)
                }
                sleeper.cancel()
                await #expect(throws: CancellationError.self) { try await sleeper.value }
            }

            await expectError(.timedOut) {
                try await consul.wait(for: .sleepers(1), within: .milliseconds(50))
            }
            try await consul.clock.sleep(until: consul.clock.now)
        }
    }

    @Test func sleep_ends_whenTheSimulationDoes() async throws {
        for isDropped in [true, false] {
            var consul: FakeConsul? = try await FakeConsul.start(.init(clock: .manual))
            let clock = try require(consul?.clock)
            let sleeper = Task { try await clock.sleep(for: .seconds(5)) }
            try await consul?.wait(for: .sleepers(1), within: .unlimited)

            if !isDropped {
                await consul?.stop()
            }

            consul = nil
            await #expect(throws: CancellationError.self) { try await sleeper.value }
            await #expect(throws: CancellationError.self) { try await clock.sleep(for: .seconds(1)) }
        }
    }

    @Test func runningClock_wakesSleepers_andIsMovedToo() async throws {
        try await withFakeConsul { consul in
            try await consul.setClock(.running(rate: 1000))
            try await consul.clock.sleep(for: .seconds(20))
            try await consul.setClock(.running())
            let realStart = ContinuousClock.now
            let before = consul.clock.now
            try await consul.advance(by: .seconds(3600))
            let passed = before.duration(to: consul.clock.now)
            expectAtLeast(passed, .seconds(3600))
            expectLessThan(passed, .seconds(3601) + realStart.duration(to: .now))
        }
    }

    /// Real time never affects a run that starts paused.
    @Test(arguments: [1, 3])
    func sameSeedAndCalls_giveTheSameTrace(servers: Int) async throws {
        func play() async throws -> String {
            try await withFakeConsul(
                .init(
                    servers: servers,
                    clients: servers / 2,
                    seed: 42,
                    clock: .manual
                )
            ) { consul in
                for number in 0..<10 {
                    try await consul.kv.put("key-\(number % 3)", String(number))
                }

                try await consul.register(.init("web"))
                let crash = try await consul.inject(.crash(.leader), allowsInconclusive: true)
                if servers == 1 {
                    await crash.undo()
                }

                try await consul.wait(for: .leader, within: .seconds(30))
                try await consul.advance(by: .seconds(20))
                try await consul.healAll()
                try await consul.advanceToNextEvent()
                try await consul.agent(require(consul.agents.last).name).kv.put("last", "1")
                try await consul.advance(by: .seconds(60))
                return await consul.trace.hash
            }
        }

        let hash = try await play()
        for _ in 0..<4 {
            try await expectEqual(play(), hash)
        }
    }
}
