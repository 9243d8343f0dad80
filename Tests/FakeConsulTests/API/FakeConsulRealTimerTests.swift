// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Clients that don't take the simulation's clock never get a wrong verdict.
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

    /// Sends some requests, and then sleeps on the clock, again and again.
    private func startPoller(
        of consul: FakeConsul,
        every seconds: Int = 10,
        sending count: Int = 1
    ) -> Task<Void, any Error> {
        Task { [clock = consul.clock] in
            while true {
                for _ in 0..<count {
                    _ = try await TestClient.status(of: Self.poll, at: consul.address)
                }
                try await clock.sleep(for: .seconds(seconds))
            }
        }
    }

    /// Sends a request at once and at each tick, which another task passes on.
    private func startTicker(of consul: FakeConsul, sending line: String) async throws -> Task<Void, any Error> {
        let (ticks, ticker) = AsyncStream<Void>.makeStream()
        let client = Task { [clock = consul.clock] in
            async let _ = {
                for await _ in ticks {
                    _ = try? await TestClient.status(of: line, at: consul.address)
                }
            }()
            while true {
                try await clock.sleep(for: .seconds(10))
                ticker.yield()
            }
        }

        try await consul.wait(for: .sleepers(1), within: .unlimited)
        ticker.yield()
        return client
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
            expect(error?.reason ?? "", contains: "the clock skipped 5m0s after GET /v1/kv/a")

            try await consul.verify(.all, .atLeast(1))
            try await consul.verify(.all, .atMost(10), allowsSkippedTime: true)
            _ = try await consul.journal.only(.all)
            await expectError(.verificationFailed) { try await consul.verify(.all, .exactly(0)) }
        }
    }

    @Test(arguments: [Fault.restart("s1"), .wire(WireRule(.all, .respond(status: 500), includesInFlight: true))])
    func limit_isInconclusive_ifAWatchWaitsForARealTimerAfterAnError(fault: Fault) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let watch = Task { try await TestClient.status(of: "GET /v1/kv/a?index=999&wait=10m", at: consul.address) }
            defer { watch.cancel() }
            try await consul.advance(by: .seconds(60))
            try await consul.verify(.all, .atMost(1))

            try await consul.journal.clear()
            try await consul.inject(fault, allowsInconclusive: true)
            try await consul.advance(by: .seconds(60))
            await expectError(.inconclusive) { try await consul.verify(.all, .exactly(0)) }
        }
    }

    /// The client may have a loop that begins with a real timer, and has sent nothing yet.
    @Test(arguments: ["10m", "20s"], [true, false])
    func limit_passesWithAWarning_ifAClientWithoutTheClockHasOnlyWatched(wait: String, clears: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let watch = Task {
                while true {
                    _ = try await TestClient.status(of: "GET /v1/kv/a?index=999&wait=\(wait)", at: consul.address)
                }
            }
            defer { watch.cancel() }
            try await consul.wait(for: .blockedQueries(1), within: .unlimited)
            await expectNil(consul.check(.all, .atMost(50)).warning)
            if clears {
                try await consul.advance(by: .seconds(60))
                try await consul.journal.clear()
                await expectNil(consul.check(.all, .exactly(0)).warning)
            }

            try await consul.advance(by: .seconds(300))
            for match in [JournalMatch.all, JournalMatch(.put("/v1/kv/beat"))] {
                let isAll = match == .all
                let result = await consul.check(match, isAll && (!clears || wait == "20s") ? .atMost(50) : .exactly(0))
                expect(result.isPass, "\(result)")
                expect(result.warning ?? "", hasPrefix: "the clock skipped 5m0s, and no code uses consul.clock")
            }
            await expectNil(consul.check(JournalMatch(.get("/v1/kv/a")), .atMost(50)).warning)
            await expectNil(consul.check(.all, .atMost(50), countsSkippedTime: false).warning)
        }
    }

    @Test func limitOnIndexes_ignoresAClientThatOnlyWrites() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            _ = try await TestClient.status(of: "PUT /v1/kv/a", at: consul.address)
            let watch = Task { try await TestClient.status(of: "GET /v1/kv/a?index=999&wait=10m", at: consul.address) }
            defer { watch.cancel() }

            try await consul.advance(by: .seconds(60))
            try await consul.verify(.all, .noIndexOlderThan(.seconds(5)))
        }
    }

    @Test func limit_isOnlyInconclusive_forTheClientWithRealTimers() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let ticker = try await startTicker(of: consul, sending: "GET /v1/kv/beat")
            defer { ticker.cancel() }
            try await consul.advance(by: .seconds(5))
            let poller = try await startRealPoller(of: consul)
            defer { poller.cancel() }

            try await consul.advance(by: .seconds(300))
            try await consul.verify(.get("/v1/kv/beat"), .exactly(31))
            await expectError(.inconclusive) { try await consul.verify(.get("/v1/kv/a"), .atMost(10)) }
            await expectError(.inconclusive) { try await consul.verify(.all, .atMost(50)) }
        }
    }

    @Test(arguments: [0, 4])
    func limit_isConclusive_ifAClientWithTheClockHasEnded(failures: Int) async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            if failures > 0 {
                try await consul.inject(WireRule(.all, .respond(status: 500), count: failures))
            }
            Task { [clock = consul.clock] in
                while try await TestClient.status(of: Self.poll, at: consul.address) == 500 {
                    try await clock.sleep(for: .seconds(1))
                }
            }

            try await consul.advance(by: .seconds(60))
            try await consul.verify(.all, .exactly(failures + 1))
            await expectEqual(consul.check(.all, .atMost(10)).warning == nil, failures > 0)
            await expect(!(consul.diagnostics ?? "").contains("Note: "))
        }
    }

    /// It looks exactly like a client that has ended, but whose clock is still kept.
    @Test(arguments: [500, 404], [true, false])
    func limit_passesWithAWarning_ifAClientGoesOnWithARealTimer(status: Int, hasSleeper: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let sleeper = Task { hasSleeper ? try await consul.clock.sleep(for: .unlimited) : () }
            defer { sleeper.cancel() }
            try await consul.inject(WireRule(.all, .respond(status: status), count: 3))
            let client = Task { [clock = consul.clock] in
                while try await TestClient.status(of: "GET /v1/status/leader", at: consul.address) != 200 {
                    try await clock.sleep(for: .seconds(1))
                }
                try await Task.sleep(for: .unlimited)
                _ = clock.now
            }
            defer { client.cancel() }

            try await consul.advance(by: .seconds(60))
            let result = await consul.check(.all, .atMost(10))
            expect(result.isPass)
            expect(result.warning ?? "", hasPrefix: "GET /v1/status/leader was not repeated")
        }
    }

    @Test(arguments: [true, false])
    func limit_passesWithAWarning_ifBothKindsOfClientSendTheSameRequest(isRealOneFirst: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            _ = isRealOneFirst ? try await TestClient.status(of: Self.poll, at: consul.address) : 0
            let poller = startPoller(of: consul)
            defer { poller.cancel() }
            try await consul.advance(by: .seconds(15))
            _ = isRealOneFirst ? 0 : try await TestClient.status(of: Self.poll, at: consul.address)

            try await consul.advance(by: .seconds(300))
            let result = await consul.check(.all, .atMost(50))
            expect(result.isPass)
            expect(result.warning ?? "", hasPrefix: "GET /v1/kv/a was sent 2 times without a wake-up")
        }
    }

    @Test(arguments: [true, false])
    func limit_isNoSilentPass_ifOnlyTheUserAgentTellsTheClientsApart(isRealOneFirst: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let sendOnce = { _ = try await TestClient.status(of: Self.poll, at: consul.address, userAgent: "other") }
            try await isRealOneFirst ? sendOnce() : ()
            let poller = Task { [clock = consul.clock] in
                while true {
                    try await clock.sleep(for: .seconds(10))
                    _ = try await TestClient.status(of: Self.poll, at: consul.address)
                }
            }
            defer { poller.cancel() }
            try await consul.advance(by: .zero)
            try await isRealOneFirst ? () : sendOnce()

            try await consul.advance(by: .seconds(300))
            let result = await consul.check(.all, .atMost(50))
            expect(!result.isPass || result.warning != nil, "\(result)")
        }
    }

    @Test(arguments: [1, 3], [1, 2])
    func limit_passesWithoutAWarning_forSeveralClientsWithTheClock(count: Int, requestsPerRound: Int) async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            let pollers = (0..<count).map { startPoller(of: consul, every: 10 + $0, sending: requestsPerRound) }
            defer { pollers.forEach { $0.cancel() } }

            try await consul.advance(by: .seconds(300))
            let result = await consul.check(.all, .atMost(200))
            expect(result.isPass)
            expectNil(result.warning)
        }
    }

    @Test func limit_isInconclusive_ifOnlyTheRetriesUseARealTimer() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            try await consul.inject(WireRule(.all, .respond(status: 500)))
            let poller = Task { [clock = consul.clock] in
                try await clock.sleep(for: .seconds(10))
                _ = try await TestClient.status(of: Self.poll, at: consul.address)
                try await Task.sleep(for: .unlimited)
            }
            defer { poller.cancel() }

            try await consul.advance(by: .seconds(300))
            await expectError(.inconclusive) { try await consul.verify(.all, .atMost(10)) }
        }
    }

    @Test(arguments: [true, false])
    func limit_isInconclusive_forARealHeartbeat_besideAnotherClient(isWatch: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let sleeper = Task { isWatch ? () : try await consul.clock.sleep(for: .unlimited) }
            try await consul.advance(by: .seconds(1))
            _ = try await TestClient.status(of: "PUT /v1/kv/beat", at: consul.address)
            let watch = Task { isWatch ? try await consul.send("GET", "/v1/kv/a?index=999&wait=10m") : nil }
            defer {
                sleeper.cancel()
                watch.cancel()
            }

            try await consul.advance(by: .seconds(300))
            await expectError(.inconclusive) { try await consul.verify(.put("/v1/kv/beat"), .atMost(10)) }
        }
    }

    @Test func limit_passesWithAWarning_ifAWatchOfTheSamePathHasTheClock() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let watch = Task { [clock = consul.clock] in
                _ = try await TestClient.status(of: "GET /v1/kv/a?index=999&wait=10m", at: consul.address)
                try await clock.sleep(for: .seconds(1))
            }
            defer { watch.cancel() }
            try await consul.wait(for: .blockedQueries(1), within: .unlimited)
            _ = try await TestClient.status(of: Self.poll, at: consul.address)

            try await consul.advance(by: .seconds(300))
            let result = await consul.check(.all, .atMost(10))
            expect(result.isPass)
            expect(result.warning ?? "", hasPrefix: "GET /v1/kv/a was not repeated")
        }
    }

    @Test func limit_isConclusive_afterTheParallelStartOfAClientWithTheClock() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            let client = Task { [clock = consul.clock] in
                async let first = TestClient.status(of: "GET /v1/kv/a", at: consul.address)
                async let second = TestClient.status(of: "GET /v1/kv/b", at: consul.address)
                _ = try await (first, second)
                try await clock.sleep(for: .unlimited)
            }
            defer { client.cancel() }

            try await consul.advance(by: .seconds(60))
            try await consul.verify(.all, .exactly(2))
            try await consul.verify(.put("/v1/kv/a"), .exactly(0))
        }
    }

    @Test func limit_isInconclusive_forAWokenClient_thatWaitsForARealTimer() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let client = Task { [clock = consul.clock] in
                _ = try await TestClient.status(of: Self.poll, at: consul.address)
                try await clock.sleep(for: .seconds(1))
                try await Task.sleep(for: .unlimited)
            }
            defer { client.cancel() }

            try await consul.advance(by: .seconds(60))
            await expectError(.inconclusive) { try await consul.verify(.all, .atLeast(10)) }
            await expectError(.inconclusive) { try await consul.verify(.all, .atMost(10)) }
        }
    }

    @Test func limit_isInconclusive_forARequest_thatAnotherClientsSleepMayHide() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            _ = try await TestClient.status(of: Self.poll, at: consul.address)
            let ticker = try await startTicker(of: consul, sending: "GET /v1/kv/beat")
            defer { ticker.cancel() }

            try await consul.advance(by: .seconds(60))
            for limit in [JournalExpectation.atMost(10), .atLeast(10)] {
                let error = await expectError(.inconclusive) { try await consul.verify(.get("/v1/kv/a"), limit) }
                expect(error?.reason ?? "", contains: "GET /v1/kv/a was not repeated while the clock skipped 1m0s")
            }
            await expectError(.inconclusive) { try await consul.verify(.all, .atMost(10)) }
            await expectNil(consul.check(JournalMatch(.get("/v1/kv/beat")), .atMost(10)).warning)
            await expectNil(consul.check(.all, .atMost(10), countsSkippedTime: false).warning)
        }
    }

    @Test(arguments: [true, false])
    func limit_isInconclusive_forARequest_thatAnotherClientsFirstSleepMayHide(isPoller: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let earlyClock = isPoller ? consul.clock : nil
            _ = try await TestClient.status(of: Self.poll, at: consul.address)
            let other = Task { [clock = earlyClock ?? consul.clock] in
                _ = isPoller ? try await TestClient.status(of: "GET /v1/kv/b", at: consul.address) : 0
                try await clock.sleep(for: .unlimited)
            }
            defer { other.cancel() }

            try await consul.advance(by: .seconds(60))
            await expectError(.inconclusive) { try await consul.verify(.get("/v1/kv/a"), .atMost(10)) }
        }
    }

    @Test func limit_passesWithAWarning_ifAClientWithTheClockBeginsWithAnotherRequest() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let client = Task { [clock = consul.clock] in
                _ = try await TestClient.status(of: Self.poll, at: consul.address)
                while true {
                    try await clock.sleep(for: .seconds(10))
                    _ = try await TestClient.status(of: "GET /v1/kv/beat", at: consul.address)
                }
            }
            defer { client.cancel() }

            try await consul.advance(by: .seconds(65))
            let result = await consul.check(.all, .exactly(7))
            expect(result.isPass)
            expect(result.warning ?? "", hasPrefix: "GET /v1/kv/a was not repeated")
        }
    }

    /// A slow poller looks exactly like a real timer beside another client's sleep.
    @Test(arguments: [true, false])
    func limit_passesWithAWarning_untilAPollerHasRepeatedItsRequest(clears: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let poller = Task { [clock = consul.clock] in
                while true {
                    _ = try await TestClient.status(of: Self.poll, at: consul.address)
                    try await clock.sleep(for: .seconds(61))
                }
            }
            defer { poller.cancel() }
            try await consul.advance(by: .seconds(1))
            if clears {
                try await consul.journal.clear()
            }
            _ = try await TestClient.status(of: "PUT /v1/session/create", at: consul.address)

            try await consul.advance(by: .seconds(59))
            let result = await consul.check(.all, .atMost(10))
            expect(result.isPass)
            expect(result.warning ?? "", hasPrefix: "GET /v1/kv/a was not repeated")
            let error = await expectError(.verificationFailed) { try await consul.verify(.all, .atLeast(60)) }
            expect(error?.reason ?? "", contains: "If its client waits for a real timer")

            try await consul.advance(by: .seconds(30))
            await expectNil(consul.check(.all, .atMost(10)).warning)
        }
    }

    @Test func limit_passesWithAWarning_ifOtherCodeHasReleasedTheClock() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            await Task { [clock = consul.clock] in
                _ = try? await TestClient.status(of: Self.poll, at: consul.address)
                _ = clock.now
            }.value

            try await consul.advance(by: .seconds(60))
            let result = await consul.check(.all, .atMost(10))
            expect(result.isPass)
            expect(result.warning ?? "", hasPrefix: "GET /v1/kv/a was not repeated")
        }
    }

    @Test(arguments: [true, false])
    func limit_passesWithAWarning_ifAWatchHasStartedAClientWithoutTheClock(hasSleeper: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let sleeper = Task { hasSleeper ? try await consul.clock.sleep(for: .unlimited) : () }
            defer { sleeper.cancel() }
            let client = Task {
                _ = try await TestClient.status(of: "GET /v1/kv/a?index=999&wait=10s", at: consul.address)
                _ = try await TestClient.status(of: "PUT /v1/kv/beat", at: consul.address)
                try await Task.sleep(for: .unlimited)
            }
            defer { client.cancel() }
            try await consul.wait(for: .blockedQueries(1), within: .unlimited)

            try await consul.advance(by: .seconds(60))
            let result = await consul.check(JournalMatch(.put("/v1/kv/beat")), .atMost(10))
            expect(result.warning ?? "", hasPrefix: "PUT /v1/kv/beat was not repeated")
        }
    }

    @Test(arguments: [true, false])
    func limit_isInconclusive_forAClient_thatKeepsTheClockButSleepsInRealTime(readsTime: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let client = Task { [clock = consul.clock] in
                _ = try await TestClient.status(of: Self.poll, at: consul.address)
                _ = readsTime ? clock.now : nil
                try await Task.sleep(for: .unlimited)
                _ = clock.now
            }
            defer { client.cancel() }

            try await consul.advance(by: .seconds(60))
            await expectError(.inconclusive) { try await consul.verify(.all, .atMost(10)) }

            try await consul.journal.clear()
            try await consul.advance(by: .seconds(60))
            client.cancel()
            _ = await client.result
            await expectError(.inconclusive) { try await consul.verify(.all, .exactly(0)) }
        }
    }

    /// A cache looks exactly like a real timer beside other code that reads the time.
    @Test func limit_passesWithAWarning_forACache() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let clock = consul.clock
            _ = try await TestClient.status(of: Self.poll, at: consul.address)
            let expiry = clock.now + .seconds(90)

            try await consul.advance(by: .seconds(60))
            expectLessThan(clock.now, expiry)
            try await consul.verify(.all, .exactly(1))
            await expect(consul.check(.all, .exactly(1)).warning ?? "", hasPrefix: "GET /v1/kv/a was not repeated")
            await expectNil(consul.check(.all, .exactly(1), countsSkippedTime: false).warning)
        }
    }

    @Test func limit_passesWithAWarning_ifAnotherClientMayHaveReadTheTime() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let clock = consul.clock
            _ = try await TestClient.status(of: Self.poll, at: consul.address)
            _ = try await TestClient.status(of: "GET /v1/kv/cached", at: consul.address)

            try await consul.advance(by: .seconds(60))
            _ = clock.now
            let result = await consul.check(JournalMatch(.get("/v1/kv/a")), .atMost(10))
            expect(result.isPass)
            expect(result.warning ?? "", hasPrefix: "GET /v1/kv/a was not repeated")
        }
    }

    @Test func limit_isInconclusive_ifOnlyARealTimeoutCouldEndARequest() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            try await consul.inject(WireRule(.all, .delay(.seconds(400))))
            let client = Task { try await TestClient.status(of: Self.poll, at: consul.address) }
            defer { client.cancel() }
            try await consul.wait(for: .request(.all), within: .unlimited)

            try await consul.advance(by: .seconds(300))
            let error = await expectError(.inconclusive) { try await consul.verify(.all, .atMost(10)) }
            expect(error?.reason ?? "", contains: "the clock skipped 5m0s while GET /v1/kv/a had no response")
        }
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

    @Test func wait_outlastsARealTimer() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            await consul.run { $0.loop.timeouts.waitAfterLimit = .zero }
            let (end, status) = await (consul.now + .unlimited, Locked<Int?>(nil))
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
            let start = await consul.now
            let address = try consul.agent(slow.agents.first ?? "s1").address
            try await expectEqual(TestClient.status(of: Self.poll, at: address), 404)
            await expectAtLeast(consul.now, start + .milliseconds(milliseconds))
        }
    }

    @Test(arguments: [poll, "GET /v1/kv/a?index=999"])
    func call_saysThatItWaitsForTheClock(line: String) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let notes = await notes(of: consul)
            try await consul.inject(WireRule(.all, .delay(.seconds(1))), allowsInconclusive: true)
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
            try await consul.inject(WireRule(.all, .respond(status: 500)))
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
