// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A caller's mistakes and broken responses are errors, never traps or results.
@Suite(.live.last)
struct FakeConsulErrorTests {
    private static let manual = FakeConsul.Options(seed: 1, clock: .manual)

    @Test func unknownAgent_isAnError_thatListsTheAgents() async throws {
        try await withFakeConsul(.init(servers: 1, clients: 1)) { consul in
            let error = await expectError(.invalidArgument) { try consul.agent("typo") }
            expectEqual(error?.description, #"unknown agent "typo"; the agents are s1, c1"#)
            await expectError(.invalidArgument) { try await consul.listen(at: "typo") }
        }
    }

    @Test func stoppedSimulation_rejectsCalls_andKeepsItsFinalState() async throws {
        let consul = try await FakeConsul.start(Self.manual)
        try await consul.asClient.kv.put("a", "1")
        let fault = try await consul.inject(.pause(.leader))
        let time = consul.now
        let hash = await consul.trace.hash
        await consul.stop()
        await consul.stop()
        await fault.undo()

        await expectError(.stopped) { try await consul.send("GET", "/v1/kv/a") }
        await expectError(.stopped) { try await consul.kv.get("a") }
        await expectError(.stopped) { try await consul.register(.init("web")) }
        await expectError(.stopped) { try await consul.advance(by: .seconds(1)) }
        await expectError(.stopped) { try await consul.advanceToNextEvent() }
        await expectError(.stopped) { try await consul.setClock(.running()) }
        await expectError(.stopped) { try await consul.wait(for: .healthy("web")) }
        await expectError(.stopped) { try await consul.inject(.crash(.leader)) }
        await expectError(.stopped) { try await consul.inject(.fail(.aclNotFound)) }
        await expectError(.stopped) { try await consul.inject(.wire(.all, .hang)) }
        await expectError(.stopped) { try await consul.healAll() }
        await expectError(.stopped) { try await consul.forceElection() }
        await expectError(.stopped) { try await consul.reset() }
        await expectError(.stopped) { try await consul.listen(at: "node1") }
        await expectError(.stopped) { try await consul.journal.clear() }
        await expectError(.stopped) { try await consul.simulate { _ in } }

        await expectEqual(consul.journal.entries().map(\.path), ["/v1/kv/a"])
        await expectEqual(consul.cluster.agents.map(\.process), [.frozen])
        expectEqual(consul.now, time)
        await expectEqual(consul.trace.hash, hash)
    }

    @Test func stoppedSimulation_keepsItsTime_whenTheClockWasRunning() async throws {
        let consul = try await FakeConsul.start(.init(clock: .running(rate: 1_000)))
        await consul.stop()
        let time = consul.now
        expectEqual(consul.now, time)
        expectEqual(consul.clock.now, time)
    }

    @Test func failureMode_ends_afterItsLifetime() async throws {
        try await withFakeConsul(Self.manual) { consul in
            try await consul.inject(.fail(.aclNotFound), for: .seconds(10))
            try await consul.advance(by: .seconds(9))
            try await expectEqual(consul.send("GET", "/v1/kv/a").status, 403)
            try await consul.advance(by: .seconds(1))
            try await expectEqual(consul.send("GET", "/v1/kv/a").status, 404)

            // The lifetime of an earlier injection does not apply to a later one.
            try await consul.inject(.fail(.aclNotFound), for: .seconds(10), allowsInconclusive: true).undo()
            try await consul.inject(.fail(.aclNotFound))
            try await consul.advance(by: .seconds(20))
            try await expectEqual(consul.send("GET", "/v1/kv/a").status, 403)
        }
    }

    @Test func failureMode_endsOnTime_whileAHelperWaits() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            try await consul.inject(.fail(.noLeader), for: .seconds(1), allowsInconclusive: true)
            _ = try? await consul.asClient.kv.put("a", "b")

            let start = try require(await consul.journal.entries().last?.at)
            let heals = await consul.trace.lines.filter { $0.contains(" healed ") }
            let faults = await consul.trace.lines.filter { $0.contains(" fault ") }
            let times = [faults.last, heals.last].compactMap { $0?.split(separator: " ").first.flatMap { Int($0) } }
            expectGreaterThan(consul.now, start + .seconds(1))
            try expectEqual(require(times.last) - require(times.first), 1_000_000_000)
        }
    }

    @Test func endedHandle_leavesALaterFaultAlone() async throws {
        try await withFakeConsul(Self.manual) { consul in
            let rule = WireRule(name: "same", .all, .respond(status: 503))
            let handles = [
                try await consul.inject(.fail(.aclNotFound), for: .seconds(1)),
                try await consul.inject(.wire(rule), for: .seconds(1)),
            ]
            try await consul.advance(by: .seconds(2))
            try await consul.inject(.fail(.aclNotFound))
            try await consul.inject(.wire(rule))

            let count = await consul.faults.count
            for handle in handles {
                await handle.undo()
            }
            await expectEqual(consul.faults.count, count)

            try await consul.reset()
            let pause = try await consul.inject(.pause(.all))
            try await consul.reset()
            try await consul.inject(.pause(.all), allowsInconclusive: true)
            await pause.undo()
            await expectEqual(consul.faults.count, 1)
        }
    }

    @Test func lifetimeOfAFailureMode_isNoSleepingClient() async throws {
        try await withFakeConsul(Self.manual) { consul in
            try await consul.inject(.fail(.aclNotFound), for: .seconds(10), allowsInconclusive: true)
            await expectError(.timedOut) { try await consul.wait(for: .sleepers(1), within: .zero) }
        }
    }

    @Test func url_failsTheRun_insideSimulate() async throws {
        let error = try await simulationError { _ = $0.consul.address }
        expect(error.reason, contains: "has no ports")
    }

    @Test func incompleteResponse_isAnError() async throws {
        try await withFakeConsul(Self.manual) { consul in
            try await consul.kv.put("a", "a value")
            let cases: [(WireAction, String)] = [
                (.reset(afterBytes: 3), "3 of 7"),
                (.wrongLength(by: 5), "7 of 12"),
            ]

            for (action, count) in cases {
                let rule = try await consul.inject(.wire(.all, action))
                let error = await expectError(.connectionReset) { try await consul.send("GET", "/v1/kv/a?raw") }
                expectEqual(error?.reason, "node1 closed the connection after \(count) bytes")
                await expectError(.connectionReset) { try await consul.asClient.kv.get("a") }
                await rule.undo()
            }

            // The length matches the truncated body, so only the JSON is incomplete.
            try await consul.withFault(.wire(.all, .truncateBody(afterBytes: 3))) {
                try await expectEqual(consul.send("GET", "/v1/kv/a?raw").text, "a v")
            }

            // An HTTP client reads only as much as the header announces.
            try await consul.inject(.wire(.all, .wrongLength(by: -5)))
            try await expectEqual(consul.send("GET", "/v1/kv/a?raw").text, "a ")
        }
    }

    // MARK: Extreme values

    @Test func invalidOptions_areRejected() async {
        let options: [FakeConsul.Options] = [
            .init(servers: .max), .init(servers: .min), .init(servers: .max, clients: .max), .init(clients: -1),
            .init(datacenters: ["a": .init(servers: .max, clients: .max)]), .init(datacenters: ["a": -1]),
            .init(instances: ["web": .max]), .init(instances: ["web": -1]),
            .init(clients: 1, port: .max), .init(port: -1),
            .init(clock: .running(rate: .nan)), .init(clock: .running(rate: .infinity)),
            .init(clock: .running(rate: 0)),
        ]
        for options in options {
            await expectError(.invalidArgument) { try await FakeConsul.start(options) }
        }
    }

    @Test func invalidValues_areRejected() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            let forever = Duration.seconds(Int64.max)
            await expectError(.invalidArgument) { try await consul.setClock(.running(rate: .nan)) }
            await expectError(.invalidArgument) { try await consul.inject(.fail(.aclNotFound), for: .zero) }
            await expectError(.invalidArgument) { try await consul.inject(.crash(.leader), for: .zero - forever) }
            await expectError(.invalidArgument) { try await consul.inject(.slow(.followers, latency: forever)) }
            await expectError(.invalidArgument) { try await consul.inject(.lose(.followers, Ratio(1, in: 0))) }
            await expectError(.invalidArgument) { try await consul.inject(.lag(.followers, by: .entries(.max))) }
            await expectError(.invalidArgument) {
                try await consul.inject(.wire(.all, .hang, probability: Ratio(1, in: 0)))
            }
            await expectError(.invalidArgument) {
                try await consul.inject(.wire(.all, .hang), for: .zero - forever)
            }
            await expectError(.invalidArgument) { try await consul.inject(.wire(.all, .garbage(bytes: -1))) }
            await expectError(.invalidArgument) { try await consul.inject(.wire(.all, .garbage(bytes: .max))) }
            await expectError(.invalidArgument) { try await consul.inject(.wire(.all, .wrongLength(by: .max))) }
            await expectError(.invalidArgument) {
                try await consul.inject(.wire(.all, .drip(bytes: 0, every: .zero)))
            }
            await expectError(.invalidArgument) {
                try await consul.inject(.wire(.all, .delay(.zero - forever)))
            }
            await expectError(.invalidArgument) { try await consul.send("GET", "no path\r\n") }
        }
    }

    @Test func endlessDurations_neverExpire() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .running(rate: 0.001))) { consul in
            let forever = Duration.seconds(Int64.max)
            try await consul.inject(.fillDisk(.leader), for: forever)
            try await consul.inject(.fail(.aclNotFound), for: forever)
            let sleeper = Task { try await consul.clock.sleep(for: forever) }
            try await consul.wait(for: .sleepers(1), within: forever)
            try await consul.clock.sleep(for: .zero - forever)
            try await consul.advance(by: .seconds(60))
            try await expectEqual(consul.send("GET", "/v1/kv/a").status, 403)

            sleeper.cancel()
            await #expect(throws: CancellationError.self) { try await sleeper.value }
        }
    }
}
