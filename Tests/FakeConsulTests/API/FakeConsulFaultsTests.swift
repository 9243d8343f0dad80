// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

/// The control API, from Swift and over a socket.
@Suite(.live)
struct FakeConsulFaultsTests {
    private struct Stop: Error {}

    @Test func fault_isInjectedAndUndone() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        try await consul.setClock(.manual)
        let crash = try await consul.inject(.crash(.leader), for: .seconds(30))
        await expectEqual(consul.cluster.agents.map(\.process), [.dead])
        await expectEqual(consul.faults.map(\.id), [crash.id])
        expectEqual(crash.agents.count, 1)

        await crash.undo()
        await expectEqual(consul.cluster.agents.map(\.process), [.running])
        await crash.undo()
        await expect(consul.faults.isEmpty)

        try await consul.inject(.crash(.all), for: .seconds(30))
        try await consul.advance(by: .seconds(30))
        await expect(consul.faults.isEmpty)

        await consul.stop()
    }

    @Test func withFault_undoesItEvenWhenTheBodyThrows() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        await #expect(throws: Stop.self) {
            try await consul.withFault(.pause(.leader)) {
                await expectEqual(consul.cluster.agents.map(\.process), [.frozen])
                throw Stop()
            }
        }
        await expectEqual(consul.cluster.agents.map(\.process), [.running])

        let count = try await consul.withFault(.fillDisk(.servers)) { await consul.faults.count }
        expectEqual(count, 1)
        await expect(consul.faults.isEmpty)

        await consul.stop()
    }

    @Test func errors_areThrown_andNothingChanges() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        await expectError(.invalidArgument) { try await consul.inject(.crash("s9")) }
        await expectError(.invalidArgument) {
            try await consul.inject(.lag(.leader, by: .entries(0)))
        }
        await expect(consul.faults.isEmpty)

        try await consul.healAll()
        await consul.stop()
        await expectError(.stopped) { try await consul.inject(.crash(.leader)) }
    }

    @Test func clock_goesToTheNextEvent() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1, clock: .manual))
        let before = await consul.now
        let after = try await consul.advanceToNextEvent()
        let now = await consul.now
        expectGreaterThan(after, before)
        expectEqual(now, after)
        await expectEqual(consul.trace.hash.count, 16)

        try await consul.setClock(.running())
        try await expectGreaterThan(consul.advanceToNextEvent(), after)

        await consul.stop()
    }

    // MARK: Over a socket

    @Test func controlCommands_respondOnceTheyAreDone() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        let client = try AgentClient(address: consul.simAddress)
        try expectEqual(
            client.send("PUT", "/sim/v1/clock", Array(#"{"mode":"paused"}"#.utf8)).status,
            200
        )

        let before = await consul.now
        let response = try client.send("POST", "/sim/v1/clock/advance", Array(#"{"by":"1h"}"#.utf8))
        expectEqual(response.status, 200)

        let after = await consul.now
        expectEqual(after - before, .seconds(3600))
        expectEqual(
            JSONValue.reading(response.body)?["now"]?.text,
            Timestamp.rfc3339(nanoseconds: after.nanoseconds)
        )

        await consul.stop()
    }

    @Test func reset_getsAResponse_andForgetsFaultsAndState() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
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
        let consul = try await FakeConsul.start(.init(seed: 1))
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
}
