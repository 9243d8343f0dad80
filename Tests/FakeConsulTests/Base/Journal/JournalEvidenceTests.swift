// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A check of the journal passes only with evidence.
struct JournalEvidenceTests {
    /// A client that reads a key three times, a second apart, and each time after a change.
    private struct Client {
        var reads = 3
        var pause = Duration.seconds(1)
        var keepsIndex = false
        var deletes = false

        func run(in world: TestWorld) {
            var index = "0"
            for round in 0..<reads {
                _ = world.text("PUT", "/v1/kv/a", "\(round)")
                let response = world.send("GET", "/v1/kv/a?index=\(index)")
                if round == 0 || !keepsIndex {
                    index = response.headers[.consulIndex] ?? ""
                }
                world.advance(by: pause)
            }

            if deletes {
                _ = world.send("DELETE", "/v1/kv/a")
            }
        }
    }

    private static let rows: [(check: String, buggy: Client, idle: String)] = [
        (#"{"match":{"method":"GET"},"at_least":3}"#, Client(reads: 2), "failed"),
        (#"{"match":{"method":"GET"},"at_most":3}"#, Client(reads: 4), "inconclusive"),
        (#"{"match":{"method":"GET"},"exactly":3}"#, Client(reads: 4), "failed"),
        (#"{"match":{"method":"DELETE"},"exactly":0}"#, Client(deletes: true), "inconclusive"),
        (#"{"match":{"method":"GET"},"at_most_per_second":1}"#, Client(pause: .zero), "inconclusive"),
        (#"{"no_index_older_than":"500ms"}"#, Client(keepsIndex: true), "inconclusive"),
    ]

    private func verdict(_ check: String, in world: TestWorld) throws -> Verdict {
        world.world.journalReader.verify(try JournalCheck(json: Array(check.utf8))).verdict
    }

    private func verdict(_ check: String, of client: Client) throws -> Verdict {
        let world = try TestWorld()
        client.run(in: world)
        return try verdict(check, in: world)
    }

    @Test func eachExpectation_tellsCorrectBuggyAndIdleClientsApart() throws {
        for row in Self.rows {
            try expectEqual(verdict(row.check, of: Client()).name, "passed", row.check)
            try expectEqual(verdict(row.check, of: row.buggy).name, "failed", row.check)
            try expectEqual(verdict(row.check, of: Client(reads: 0)).name, row.idle, row.check)
        }
    }

    /// The parser's error lists every field that it accepts.
    @Test func eachExpectation_hasARow() {
        var message = ""
        do {
            _ = try JournalCheck(json: Array(#"{"zzzzzz":1}"#.utf8))
        } catch {
            message = error.reason
        }

        let accepted = message.split(separator: "valid fields are ").last?.split(separator: ", ") ?? []
        let tested = Self.rows.flatMap { JSONValue.reading(Array($0.check.utf8))?.members ?? [] }
        expectEqual(Set(tested.map { $0.name }), Set(accepted.map { String($0) }))
    }

    @Test(arguments: [
        (#"{"match":{"path":"/v1/kv/b"},"at_most_per_second":5}"#, "INCONCLUSIVE: the filter matches none of 6"),
        (#"{"match":{"path":"/v1/kvv/*"},"exactly":0}"#, "INCONCLUSIVE: the path"),
        (#"{"match":{"path":"/v1/kv"},"at_most":0}"#, "INCONCLUSIVE: the path"),
        (#"{"match":{"path":"/v1/kv/"},"at_most":0}"#, "INCONCLUSIVE: the path"),
        (#"{"match":{"path":"/kv/*"},"at_most":0}"#, "INCONCLUSIVE: the path"),
        (#"{"match":{"path":"/v1/kv/*?index=*"},"at_most":0}"#, "INCONCLUSIVE: the path"),
        (#"{"match":{"client":"10.0.0.1"},"at_most":0}"#, "INCONCLUSIVE: the filter"),
        (#"{"match":{"since":"2100-01-01T00:00:00Z"},"at_most":0}"#, "INCONCLUSIVE: the filter"),
        (#"{"match":{"method":"PUT"},"no_index_older_than":"1s"}"#, "INCONCLUSIVE: no blocking query"),
        (#"{"at_least":0}"#, "INCONCLUSIVE: at least 0 can never fail"),
        (#"{"match":{"status":"5xx"},"at_most":2}"#, "PASS: 6 requests, 0 matching"),
        (#"{"match":{"path":"/v1/session/*"},"exactly":0}"#, "PASS: 6 requests, 0 matching"),
    ])
    func check_explainsItsEvidence(check: String, start: String) throws {
        try expect(verdict(check, of: Client()).description, hasPrefix: start)
    }

    @Test(arguments: [0, 6])
    func droppedRequests_areInconclusive_untilTheJournalIsCleared(capacity: Int) throws {
        let world = try TestWorld()
        let journal = world.world.cluster.journal
        let noDelete = #"{"match":{"method":"DELETE"},"at_most":0}"#
        journal.resize(to: capacity)
        _ = world.send("DELETE", "/v1/kv/a")
        Client().run(in: world)
        try expect(verdict(noDelete, in: world).description, hasPrefix: "INCONCLUSIVE: the journal keeps")
        try expectEqual(verdict(#"{"at_least":7}"#, in: world).name, "inconclusive")

        journal.resize(to: 6)
        journal.clear()
        Client().run(in: world)
        try expectEqual(verdict(noDelete, in: world).name, "passed")
    }

    @Test func closedPort_makesAnUpperLimitInconclusive_onlyIfAClientUsesIt() throws {
        let world = try TestWorld(servers: 3, clients: 0)
        let check = #"{"at_most_per_second":5}"#
        _ = world.send("GET", "/v1/agent/services")
        try world.inject(.crash("s3"))
        world.advance(by: .seconds(1))
        try expectEqual(verdict(check, in: world).name, "passed")
        try expect(verdict(check, in: world).reason, contains: "can't see refused connections to s3")

        try world.inject(.crash("s1"))
        world.advance(by: .seconds(1))
        for limit in [check, #"{"exactly":1}"#, #"{"match":{"method":"DELETE"},"at_most":0}"#] {
            let text = try verdict(limit, in: world).description
            expect(text, hasPrefix: "INCONCLUSIVE: can't see refused connections to s1")
            expect(text, contains: "connection-reset")
        }
        try expectEqual(verdict(#"{"at_most":0}"#, in: world).name, "failed")
        try expectEqual(verdict(#"{"at_least":1}"#, in: world).name, "passed")
    }

    @Test func closedPort_ofTheDefaultAgent_counts_ifTheClientHasTurnedToAnother() throws {
        let world = try TestWorld(servers: 3, clients: 2)
        try world.inject(.crash("c1"))
        world.advance(by: .seconds(1))
        var request = TestWorld.request("GET", "/v1/agent/services")
        request.remoteAddress = "127.0.0.1:50000"
        _ = world.submit(request, to: world["c2"].number)
        try expectEqual(verdict(#"{"at_most":5}"#, in: world).name, "inconclusive")
    }

    @Test(arguments: [Fault.crash("c1"), .fail(.connectionRefused)])
    func refusedConnections_count_withoutASocket(fault: Fault) async throws {
        let report = try await simulate(.init(servers: 3, clients: 1)) { sim in
            try await sim.consul.inject(fault)
            for _ in 0..<20 {
                _ = try? await sim.clients[0].send("GET", "/v1/kv/a")
            }

            let reads = RequestMatch(path: "/v1/kv/*")
            await expect(sim.consul.check(JournalMatch(reads), .atMostPerSecond(5)).description, hasPrefix: "FAIL: 20 ")
            await expect(sim.consul.check(JournalMatch(reads), .atMostPerSecond(20)).isPass)
        }
        expect(report.verdict.isPass)
    }

    @Test func helpers_areNoEvidence() async throws {
        try await withFakeConsul { consul in
            let deletes = RequestMatch(method: "DELETE")
            try await consul.kv.put("a", "b")
            await expectEqual(consul.check(JournalMatch(deletes), .exactly(0)).verdict.name, "inconclusive")
            await expectEqual(consul.check(.all, .atLeast(1)).verdict.name, "failed")

            try await consul.send("GET", "/v1/kv/a")
            await expectEqual(consul.check(JournalMatch(deletes), .exactly(0)).verdict.name, "passed")
            await expectEqual(consul.check(.all, .atMost(-1)).verdict.name, "inconclusive")
        }
    }
}
