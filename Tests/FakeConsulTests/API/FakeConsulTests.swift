// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

/// The public actor, as a user's test would use it.
@Suite(.live.last)
struct FakeConsulTests {
    @Test func directWrite_isSeenOverTheWire() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        try await consul.kv.put("config/color", "blue")
        let response = try TestClient.exchange("GET /v1/kv/config/color?raw", at: TestClient.port(of: consul.address))
        expect(response, hasPrefix: "HTTP/1.1 200")
        expect(response, hasSuffix: "\r\n\r\nblue")
        await consul.stop()
    }

    @Test func wireWrite_isSeenDirectly() async throws {
        let consul = try await FakeConsul.start()
        _ = try TestClient.exchange("PUT /v1/kv/a%20b?flags=7", "x", at: TestClient.port(of: consul.address))
        let pair = try require(await consul.kv.get("a b"))
        expectEqual(pair.text, "x")
        expectEqual(pair.flags, 7)
        try await expectEqual(consul.kv.list().map(\.key), ["a b"])

        try await consul.kv.delete("a b")
        try await expectNil(consul.kv.get("a b"))

        await consul.stop()
    }

    @Test func pausedClock_movesOnlyByAdvance() async throws {
        let consul = try await FakeConsul.start(.init(seed: 3))
        try await consul.setClock(.manual)
        let before = consul.now
        try await consul.kv.put("k", "v")
        expectEqual(consul.now, before)

        try await consul.advance(by: .seconds(30))
        expectEqual(consul.now, before + .seconds(30))

        await consul.stop()
    }

    @Test func blockingQuery_timesOutInVirtualTime() async throws {
        let consul = try await FakeConsul.start(.init(seed: 4))
        try await consul.kv.put("k", "v")
        try await consul.setClock(.manual)
        let index = try require(await consul.send("GET", "/v1/kv/k").header("X-Consul-Index"))
        async let response = consul.send("GET", "/v1/kv/k?index=\(index)&wait=5m")

        while await consul.blockedQueries == 0 {
            await Task.yield()
        }

        try await consul.advance(by: .seconds(320))
        try await expectEqual(response.status, 200)

        await consul.stop()
    }

    @Test func reset_deletesAllKeys() async throws {
        let consul = try await FakeConsul.start(.init(seed: 5))
        try await consul.kv.put("k", "v")
        try await consul.reset()
        try await expectNil(consul.kv.get("k"))
        try await consul.kv.put("k", "w")

        await consul.stop()
        await expectError(.stopped) { try await consul.send("GET", "/v1/kv/k") }
    }

    @Test func simulations_shareNoData() async throws {
        var worlds: [FakeConsul] = []
        for number in 0..<20 {
            let consul = try await FakeConsul.start()
            try await consul.kv.put("n", String(number))
            worlds.append(consul)
        }

        expectEqual(Set(worlds.map(\.address)).count, 20)
        for (number, consul) in worlds.enumerated() {
            try await expectEqual(consul.kv.get("n")?.text, String(number))
            await consul.stop()
        }
    }

    @Test(arguments: [FakeConsul.Options(), .init(servers: 3, clients: 2)])
    func fixedPort_isThatOfTheClientsAgent(options: FakeConsul.Options) async throws {
        var options = options
        options.port = Int(try freePort())
        try await withFakeConsul(options) { [port = options.port] in expectEqual($0.port, port) }
    }

    @Test func takenPort_isRejectedWithConsulsMessage() async throws {
        let consul = try await FakeConsul.start()
        let port = try require(Int(consul.address.split(separator: ":")[1]))
        await #expect { try await FakeConsul.start(.init(port: port)) } throws: {
            "\($0)".contains("bind: address already in use")
        }
        await consul.stop()
    }
}
