// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Testing

@Suite(.fakeConsul(.init(clients: 1, instances: ["web": 1], clock: .manual)))
struct FoundationTests {
    @Test func decode_returnsTheValue() async throws {
        let response = try await FakeConsul.current.send("GET", "/v1/catalog/datacenters")
        try expectEqual(response.decode([String].self), ["dc1"])
    }

    @Test func decode_throwsConsulsError_evenIfItsBodyIsValidJSON() async throws {
        let consul = try FakeConsul.current
        let transaction = Data(#"[{"KV":{"Verb":"get","Key":"missing"}}]"#.utf8)
        let conflict = try await consul.send("PUT", "/v1/txn", body: transaction)

        struct Anything: Decodable {}
        let error = #expect(throws: FakeConsulError.self) { try conflict.decode(Anything.self) }
        expectEqual(error?.code, .errorResponse)
        expectEqual(error?.status, 409)
        expect(error?.reason ?? "", contains: "doesn't exist")
    }

    @Test func decode_throws_whenTheTypeDoesNotMatch() async throws {
        let response = try await FakeConsul.current.send("GET", "/v1/catalog/datacenters")
        let error = #expect(throws: FakeConsulError.self) { try response.decode([Int].self) }
        expectEqual(error?.code, .invalidResponse)
    }

    @Test func data_keepsBytesThatAreNotText() async throws {
        let consul = try FakeConsul.current
        let data = Data([0, 0xFF, 0xC0])
        try await consul.kv.put("a", data: data, flags: 7)
        try await consul.send("PUT", "/v1/kv/b", body: data)

        try await expectEqual(consul.kv.list().map(\.data), [data, data])
        try await expectEqual(consul.kv.get("a")?.flags, 7)
        try await expectEqual(consul.send("GET", "/v1/kv/a?raw").data, data)
    }

    @Test func send_takesTheURLsOfAgentsAndInstances() async throws {
        let consul = try FakeConsul.current
        let agent = try consul.agent("c1")
        try await agent.send("PUT", agent.url.appendingPathComponent("v1/kv/a b"), body: Data("x".utf8))

        let url = try require(URL(string: "/v1/kv/a%20b?raw#part", relativeTo: consul.url))
        try await expectEqual(consul.send("GET", url).text, "x")
        try await expectEqual(consul.send("GET", consul.instances[0].url).status, 200)
        await expectEqual(consul.instances[0].process, .running)
    }

    @Test func url_failsTheTest_whenTheAgentHasNoPort() async throws {
        let inside = await #expect(throws: FakeConsulError.self) {
            try await FakeConsul.simulate { _ = $0.servers[0].url }
        }
        expect(inside?.reason ?? "", contains: "has no ports")

        let outside = await #expect(throws: FakeConsulError.self) {
            try await withFakeConsul(.init(clients: 60)) { _ = $0.clients[50].url }
        }
        expect(outside?.reason ?? "", contains: #"call listen(at: "c51")"#)
    }
}
