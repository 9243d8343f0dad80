// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Faults on the wire as a client at a socket sees them.
@Suite(.live.last)
struct WireFaultTests {
    private func fake(
        _ actions: WireAction...,
        match: RequestMatch = .all
    ) async throws -> (FakeConsul, TestClient) {
        let consul = try await FakeConsul.start(.init(seed: 1))
        try await consul.kv.put("a", "a value")
        var rule = WireRule(name: "fault", match)
        rule.actions = actions
        try await consul.inject(.wire(rule))
        return (consul, try client(of: consul))
    }

    private func client(of consul: FakeConsul) throws -> TestClient {
        try TestClient(port: TestClient.port(of: consul.address))
    }

    private func get(_ target: String) -> String {
        "GET \(target) HTTP/1.1\r\nHost: x\r\n\r\n"
    }

    private func response(_ actions: WireAction...) async throws -> String {
        let consul = try await FakeConsul.start(.init(seed: 1))
        try await consul.kv.put("a", "a value")
        var rule = WireRule(name: "fault")
        rule.actions = actions
        try await consul.inject(.wire(rule))
        let client = try client(of: consul)
        try client.send(get("/v1/kv/a?raw"))
        let text = client.readToEnd()
        await consul.stop()
        return text
    }

    @Test func reset_andEmptyReply_sendNothing() async throws {
        try await expectEqual(response(.reset()), "")
        try await expectEqual(response(.emptyReply), "")
    }

    @Test func resetWithin_comesAfterItsBytes() async throws {
        let text = try await response(.reset(afterBytes: 3))
        expect(text, hasPrefix: "HTTP/1.1 200 OK\r\n")
        expect(text, contains: "Content-Length: 7\r\n")
        expect(text, hasSuffix: "\r\n\r\na v")
    }

    @Test func garbage_isNoHTTP() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        try await consul.inject(.wire(.all, .garbage(bytes: 40)))
        let client = try client(of: consul)
        try client.send(get("/v1/kv/a"))
        let text = client.readToEnd()
        expect(!text.isEmpty)
        expect(!text.hasPrefix("HTTP"))

        await consul.stop()
    }

    @Test func wrongLength_isPromised_andTheConnectionEnds() async throws {
        try await expect(response(.wrongLength(by: 5)), contains: "Content-Length: 12\r\n")
        let short = try await response(.wrongLength(by: -5))
        expect(short, contains: "Content-Length: 2\r\n")
        expect(short, hasSuffix: "\r\n\r\na value")
    }

    @Test func hang_isSilent_untilTheRuleGoes() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        let rule = try await consul.inject(.wire(name: "fault", .all, .hang))
        let client = try client(of: consul)
        try client.send(get("/v1/kv/a"))

        while await consul.journal.entries().allSatisfy({ $0.rule != "fault" }) {
            await Task.yield()
        }

        await rule.undo()
        expectEqual(client.readToEnd(), "")

        await consul.stop()
    }

    @Test func refuse_closesThePort_andOpensItAgain() async throws {
        let (consul, client) = try await fake(.refuse)
        expectEqual(client.readToEnd(), "")
        await expectError(.connectionRefused) { try await consul.send("GET", "/v1/kv/a") }

        let refused = try self.client(of: consul)
        try? refused.send(get("/v1/kv/a"))
        expectEqual(refused.readToEnd(), "")

        try await consul.healAll()
        let again = try self.client(of: consul)
        try again.send(get("/v1/kv/a?raw"))
        expect(again.read(until: "a value"), hasSuffix: "a value")

        try await consul.healAll()
        await consul.stop()
    }

    @Test func reset_opensARefusedPort() async throws {
        let (consul, _) = try await fake(.refuse)
        try await consul.reset()
        let again = try client(of: consul)
        try again.send(get("/v1/status/leader"))
        expect(again.read(until: "8300\""), contains: "200 OK")
        await consul.stop()
    }

    @Test func drip_comesInItsChunks_withALength() async throws {
        let (consul, client) = try await fake(.drip(bytes: 2, every: .seconds(1)))
        try await consul.setClock(.manual)
        try client.send(get("/v1/kv/a?raw"))
        let head = client.read(until: "\r\na ")
        expect(head, contains: "Content-Length: 7\r\n")
        expect(head, hasSuffix: "\r\n\r\na ")

        try await consul.advance(by: .seconds(1))
        expectEqual(client.read(until: "va"), "va")

        try await consul.advance(by: .seconds(2))
        expectEqual(client.read(until: "lue"), "lue")

        try await consul.healAll()
        try client.send(get("/v1/kv/a?raw"))
        expect(client.read(until: "a value"), hasSuffix: "a value")

        await consul.stop()
    }

    @Test func callerInProcess_seesWhatAClientWouldRead() async throws {
        let (consul, _) = try await fake(.reset(), match: RequestMatch(path: "/v1/kv/a"))
        await expectError(.connectionReset) { try await consul.send("GET", "/v1/kv/a") }

        try await consul.withFault(
            .wire(
                RequestMatch(path: "/v1/status/leader"),
                .reset(afterBytes: 4)
            )
        ) {
            let error = await expectError(.connectionReset) { try await consul.send("GET", "/v1/status/leader") }
            expect(error?.reason ?? "", hasPrefix: "node1 closed the connection after 4 of ")
        }

        try await expect(consul.send("GET", "/v1/status/leader").text, contains: "8300\"")
        await expectEqual(consul.faults.map(\.applied), [1])

        await consul.stop()
    }

    @Test func largeResponse_isFramedAsInConsul_alsoWithFaults() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        let value = String(repeating: "x", count: 5000)
        try await consul.kv.put("a", value)
        func read(_ query: String = "", _ headers: String = "") throws -> String {
            let client = try client(of: consul)
            try client.send("GET /v1/kv/a\(query) HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\(headers)\r\n")
            return client.readToEnd()
        }

        try expect(read(), contains: "Transfer-Encoding: chunked\r\n")
        try expect(read("?raw"), contains: "Content-Length: 5000\r\n")
        try expect(read("", "Accept-Encoding: gzip\r\n"), contains: "Content-Length: ")
        try expect(!read("?raw", "Accept-Encoding: gzip\r\n").contains("Content-Length: 5000"))

        try await consul.withFault(.wire(.all, .reset(afterBytes: 1))) {
            try expect(read(), hasSuffix: "\r\n[")
        }
        try await consul.withFault(.wire(.all, .drip(bytes: 10_000, every: .seconds(1)))) {
            try expect(read(), hasSuffix: "\r\n0\r\n\r\n")
            try await expectEqual(consul.kv.get("a")?.value.count, value.count)
        }

        await consul.stop()
    }
}
