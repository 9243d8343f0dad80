// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

/// The control API, through the command's HTTP client.
@Suite(.live)
struct ControlAPITests {
    @Test func controlCommands_respondOnceTheyAreDone() async throws {
        let consul = try await FakeConsul.startForPrograms(.init(seed: 1))
        let client = try AgentClient(address: consul.simAddress)
        try expectEqual(
            client.send("PUT", "/sim/v1/clock", Array(#"{"mode":"paused"}"#.utf8)).status,
            200
        )

        let before = consul.now
        let response = try client.send("POST", "/sim/v1/clock/advance", Array(#"{"by":"1h"}"#.utf8))
        expectEqual(response.status, 200)

        let after = consul.now
        expectEqual(after - before, .seconds(3600))
        expectEqual(
            JSONValue.reading(response.body)?["now"]?.text,
            Timestamp.rfc3339(nanoseconds: after.nanoseconds)
        )

        await consul.stop()
    }

    @Test func reset_getsAResponse_andForgetsFaultsAndState() async throws {
        let consul = try await FakeConsul.startForPrograms(.init(seed: 1))
        try await consul.kv.put("a", "1")

        try await consul.inject(.fillDisk(.leader))
        let client = try AgentClient(address: consul.simAddress)
        try expectEqual(client.send("POST", "/sim/v1/reset").status, 200)
        try await expectNil(consul.kv.get("a"))
        await expect(consul.faults.isEmpty)
        try await expectEqual(consul.send("POST", "/sim/v1/reset").status, 404)

        await consul.stop()
    }

    @Test func simulationAddress_staysOpen_whenAllAgentsAreDown() async throws {
        let consul = try await FakeConsul.startForPrograms(.init(seed: 1))
        let client = try AgentClient(address: consul.simAddress)
        let body = Array(#"{"kind":"crash","selector":"all"}"#.utf8)
        let response = try client.send("POST", "/sim/v1/faults", body)
        expectEqual(response.status, 200)
        expect(response.text, contains: #""id": "f1""#)

        let agent = try AgentClient(address: consul.address)
        #expect(throws: IOError.self) { try agent.send("GET", "/v1/status/leader") }
        try expectEqual(client.send("DELETE", "/sim/v1/faults").status, 200)
        try expectEqual(agent.send("GET", "/v1/status/leader").status, 200)

        await consul.stop()
    }

    @Test func client_reportsWhyThereIsNoResponse() throws {
        // A port that no other test is given meanwhile.
        let address = "127.0.0.1:1"
        #expect { try AgentClient(address: address).send("GET", "/sim/v1/clock") } throws: {
            "\($0)" == "dial tcp \(address): connect: connection refused"
        }
        #expect(throws: IOError.self) { try AgentClient(address: "ftp://x:1") }
        #expect { try AgentClient(address: "[::1").send("GET", "/") } throws: {
            "\($0)" == "dial tcp: address [::1: missing ']' in address"
        }
    }

    @Test func heartbeats_areKeptOverHTTP() async throws {
        try await runTest(on: FakeConsul.startForPrograms(.init(seed: 1, clock: .manual))) { consul in
            let request = Array(#"{"Name": "worker", "TTL": "10s", "LockDelay": "0s"}"#.utf8)
            let created = try await consul.send("PUT", "/v1/session/create", body: request)
            let session = try require(JSONValue.reading(created.body)).text("ID")
            try await consul.send("PUT", "/v1/kv/lock?acquire=\(session)")
            try await consul.send("PUT", "/v1/session/renew/\(session)")

            let client = try AgentClient(address: consul.simAddress)
            let before = consul.now
            let body = Heartbeats.keep.json(advancingBy: .seconds(60))
            try expectEqual(client.send("POST", "/sim/v1/clock/advance", body).status, 200)
            expectAtLeast(consul.now, before + .seconds(60))
            try await expectEqual(consul.kv.get("lock")?.session, session)

            let dead = try Heartbeats("keep", dead: ["worker"]).json(advancingBy: .seconds(60))
            try expectEqual(client.send("POST", "/sim/v1/clock/advance", dead).status, 200)
            try await expectNil(consul.kv.get("lock")?.session)
        }
    }
}
