// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Code that has taken the simulation's clock is trusted to use it. Otherwise, all timers are real.
@Suite(.liveOverlapping.last)
struct FakeConsulRealTimerTests {
    private static let poll = "GET /v1/kv/a"

    /// Sends one request, and then waits for a real timer.
    private func startRealPoller(of consul: FakeConsul) async throws -> Task<Void, any Error> {
        let poller = Task {
            _ = try await TestClient.status(of: Self.poll, at: consul.address)
            try await Task.sleep(for: .unlimited)
        }
        try await consul.wait(for: .request(.get("/v1/kv/a")), within: .unlimited)
        return poller
    }

    // MARK: Limits on requests

    @Test(arguments: [JournalExpectation.atMost(10), .exactly(1), .atMostPerSecond(5), .atLeast(60)], [1, 3])
    func limit_isInconclusive_ifTheClockHasLeftTheClientBehind(limit: JournalExpectation, servers: Int) async throws {
        try await withFakeConsul(.init(servers: servers, seed: 1, clock: .manual)) { consul in
            let poller = try await startRealPoller(of: consul)
            defer { poller.cancel() }
            try await consul.verify(.all, .atMost(10))

            try await consul.advance(by: .seconds(300))
            let error = await #expect(throws: FakeConsulError.self) { try await consul.verify(.all, limit) }
            expectEqual(error?.code, .inconclusive)
            expect(error?.reason ?? "", hasPrefix: "INCONCLUSIVE: all requests: 1 request")
            expect(error?.reason ?? "", contains: "the clock skipped 5m0s")

            try await consul.verify(.all, .atLeast(1))
            try await consul.verify(.all, .atMost(10), allowsSkippedTime: true)
            _ = try await consul.journal.only(.all)
            await expectError(.verificationFailed) { try await consul.verify(.all, .exactly(0)) }
        }
    }

    @Test(arguments: [FakeConsul.ClockMode.manual, .running()])
    func always_isInconclusive_ifTheClockHasLeftTheClientBehind(clock: FakeConsul.ClockMode) async throws {
        try await withFakeConsul(.init(seed: 1, clock: clock)) { consul in
            try await consul.advance(by: .seconds(3), always: "no client") { true }
            let poller = try await startRealPoller(of: consul)
            defer { poller.cancel() }

            let error = await expectError(.inconclusive) {
                try await consul.advance(by: .seconds(3), always: "no page") { true }
            }
            expect(error?.reason ?? "", hasPrefix: #"INCONCLUSIVE: "no page" was always true, but the clock skipped"#)
            try await consul.advance(by: .seconds(3), always: "no page", allowsSkippedTime: true) { true }

            _ = consul.clock
            try await consul.advance(by: .seconds(3), always: "no page") { true }
        }
    }

    @Test(arguments: [JournalExpectation.atLeast(5), .between(5...15), .exactly(5)])
    func lowerLimit_isInconclusive_ifTheClientsPortWasClosed(limit: JournalExpectation) async throws {
        try await withFakeConsul(.init(servers: 1, clients: 1, seed: 1, clock: .manual)) { consul in
            _ = consul.clock
            _ = try await TestClient.status(of: Self.poll, at: consul.address)
            await expectError(.verificationFailed) { try await consul.verify(.all, limit) }

            try await consul.inject(.crash("c1"), allowsInconclusive: true)
            try await consul.advance(by: .seconds(60))
            let error = await expectError(.inconclusive) { try await consul.verify(.all, limit) }
            expect(error?.reason ?? "", contains: "use the failure connection-reset")
            try await consul.verify(.all, .atLeast(1))
        }
    }

    @Test func limit_ignoresSkippedTime_outsideItsPeriod() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            try await consul.advance(by: .seconds(60))
            try await consul.send("GET", "/v1/kv/a")
            try await consul.verify(.all, .exactly(1))

            let beforeSkip = consul.now
            try await consul.advance(by: .seconds(60))
            let afterSkip = consul.now
            try await consul.send("GET", "/v1/kv/a")
            await expectError(.inconclusive) { try await consul.verify(.all, .exactly(2)) }
            try await consul.verify(.all, .exactly(1), until: beforeSkip)
            try await consul.verify(.all, .exactly(1), since: afterSkip)

            try await consul.journal.clear()
            try await consul.send("GET", "/v1/kv/a")
            try await consul.verify(.all, .exactly(1))
        }
    }

    @Test func limit_isInconclusive_afterManyShortAdvances() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            try await consul.send("GET", "/v1/kv/a")
            for _ in 0..<20 {
                try await consul.advance(by: .milliseconds(50))
            }
            await expectError(.inconclusive) { try await consul.verify(.all, .atMost(10)) }
        }
    }

    @Test(arguments: [200, 403, 500], [true, false])
    func limit_isDecided_onceTheClockIsTaken(status: Int, isTakenFirst: Bool) async throws {
        let consul = try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            _ = isTakenFirst ? consul.clock : nil
            try await consul.inject(.wire(.all, .respond(status: status)))
            _ = try await TestClient.status(of: Self.poll, at: consul.address)
            try await consul.advance(by: .seconds(60))
            _ = isTakenFirst ? nil : consul.clock

            try await consul.verify(.all, .exactly(1))
            let error = await expectError(.verificationFailed) { try await consul.verify(.all, .exactly(12)) }
            expect(error?.reason ?? "", hasPrefix: "all requests: 1 request, expected exactly 12\n")
            await expect(!(consul.diagnostics ?? "").contains("real timer"))
            return consul
        }
        expectEqual(consul.warnings { $0 }, [])
    }

    @Test(arguments: [
        (FakeConsul.ClockMode.manual, true, true, 1), (.manual, false, true, 0), (.manual, true, false, 0),
        (.running(), true, true, 0),
    ])
    func test_getsOneWarning_ifNoCodeTakesItsManualClock(
        clock: FakeConsul.ClockMode,
        sends: Bool,
        advances: Bool,
        count: Int
    ) async throws {
        let consul = try await withFakeConsul(.init(seed: 1, clock: clock)) { consul in
            for _ in 0..<3 {
                _ = sends ? try await consul.send("GET", "/v1/kv/a") : nil
                try await consul.advance(by: advances ? .seconds(60) : .zero)
            }
            return consul
        }
        expectEqual(consul.warnings { $0 }.count { $0.contains("no code has taken consul.clock") }, count)
    }

    /// A loop that ignores the errors of its sleeps outlives its test.
    @Test func sleep_waits_ifItBeginsAfterTheStop() async throws {
        let clock = try await withFakeConsul(.init(seed: 1, clock: .manual)) { $0.clock }
        let turns = Locked(0)
        let loop = Task {
            while !Task.isCancelled, turns({ $0 < 100 }) {
                try? await clock.sleep(for: .unlimited)
                turns { $0 += 1 }
            }
        }

        try await withFakeConsul(.init(seed: 1, clock: .manual)) { later in
            _ = later.clock
            try await later.advance(by: .seconds(60))
        }
        expectEqual(turns { $0 }, 0)

        loop.cancel()
        await loop.value
        await #expect(throws: CancellationError.self) { try await clock.sleep(for: .milliseconds(1)) }
    }

    @Test func limit_isInconclusive_ifTheClockRunsFasterThanRealTimers() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .running(rate: 300))) { consul in
            let poller = try await startRealPoller(of: consul)
            defer { poller.cancel() }
            try await consul.letTimePass(.seconds(3))

            let error = await expectError(.inconclusive) { try await consul.verify(.all, .atMost(10)) }
            expect(error?.reason ?? "", contains: "the clock has run 300 times as fast as real time")
            try await consul.verify(.all, .atLeast(1))
        }
    }

    // MARK: Waits

    @Test(arguments: [true, false])
    func wait_movesTheClock_forAConditionThatOnlyClientsCanMeet(isQuery: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let start = consul.now
            consul.spawn { [clock = consul.clock] in
                try await clock.sleep(for: .seconds(5))
                async let query = consul.send("GET", "/v1/kv/a?index=999")
                async let sleep: Void = clock.sleep(for: .unlimited)
                try await clock.sleep(for: .unlimited)
                _ = try await (query, sleep)
            }

            try await consul.wait(for: isQuery ? .blockedQueries(1) : .sleepers(2))
            expect(consul.now - start, isIn: Duration.seconds(5)...Duration.seconds(6))
        }
    }

    @Test func wait_outlastsARealTimer() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            await consul.run { $0.loop.timeouts.waitAfterLimit = .zero }
            let (end, status) = (consul.now + .unlimited, Locked<Int?>(nil))
            Task { [address = consul.address, clock = consul.ownClock] in
                while clock.now < end {
                    try await Task.sleep(for: .milliseconds(100))
                }
                try await Task.sleep(for: .milliseconds(100))
                let found = try await TestClient.status(of: Self.poll, at: address)
                status { $0 = found }
            }

            try await consul.wait(within: .unlimited) { status { $0 == 404 } }
        }
    }

    @Test func wait_endsWithTheVirtualLimit_ifTheClientUsesTheClock() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            await consul.run { $0.loop.timeouts.waitAfterLimit = .zero }
            let sleeper = Task { [clock = consul.clock] in try await clock.sleep(for: .unlimited * 2) }
            defer { sleeper.cancel() }
            await expectError(.timedOut) { try await consul.wait(within: .unlimited) { false } }
        }
    }

    // MARK: Requests that need virtual time

    /// Returns the notes about a test that hangs. They come without the usual delay.
    private func notes(of consul: FakeConsul) async -> AsyncStream<String> {
        let (notes, printer) = AsyncStream<String>.makeStream()
        await consul.run { consul in
            consul.loop.timeouts.stalledRequest = .milliseconds(1)
            consul.host.clock.clients.printNote = { printer.yield($0) }
        }
        return notes
    }

    @Test(arguments: [1, 3], [50, 2_000])
    func call_completes_overASlowLink(servers: Int, milliseconds: Int) async throws {
        try await withFakeConsul(.init(servers: servers, seed: 1, clock: .manual)) { consul in
            let slow = try await consul.inject(
                .slow(servers == 1 ? "s1" : .follower, latency: .milliseconds(milliseconds))
            )
            let start = consul.now
            let address = try consul.agent(slow.agents.first ?? "s1").address
            try await expectEqual(TestClient.status(of: Self.poll, at: address), 404)
            expectAtLeast(consul.now, start + .milliseconds(milliseconds))
        }
    }

    @Test(arguments: [poll, "GET /v1/kv/a?index=999"])
    func call_saysThatItWaitsForTheClock(line: String) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let notes = await notes(of: consul)
            try await consul.inject(.wire(.all, .delay(.seconds(1))), allowsInconclusive: true)
            let call = Task { try await TestClient.status(of: line, at: consul.address) }
            defer { call.cancel() }
            let note = await notes.first { _ in true }
            expect(note ?? "", hasPrefix: "GET /v1/kv/a waits for the manual clock")
        }
    }

    @Test(arguments: [true, false])
    func awaitedClient_saysThatTheClockIsManual(usesClock: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let notes = await notes(of: consul)
            try await consul.inject(.wire(.all, .respond(status: 500)))
            let client = Task {
                while try await TestClient.status(of: Self.poll, at: consul.address) == 500 {
                    try await usesClock ? consul.clock.sleep(for: .seconds(1)) : Task.sleep(for: .milliseconds(20))
                }
            }
            defer { client.cancel() }

            let note = await notes.first { _ in true }
            expect(note ?? "", hasPrefix: usesClock ? "a client sleeps on" : "a client keeps getting errors")
        }
    }

    @Test func diagnostics_doNotBlameTheClock_forACancelledWatch() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let watch = Task { try await consul.send("GET", "/v1/kv/a?index=999") }
            try await consul.wait(for: .blockedQueries(1), within: .unlimited)
            watch.cancel()
            _ = await watch.result
            await expect(!(consul.diagnostics ?? "").contains("manual clock"))
        }
    }
}
