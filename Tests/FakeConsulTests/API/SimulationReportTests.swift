// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul

/// The report of a failed run shows what the client could not see.
struct SimulationReportTests {
    private struct Planted: Error {}

    /// Runs the body, fails the run, and returns the report.
    private func report(
        servers: Int = 1,
        options: FakeConsul.Options? = nil,
        directory: String = "",
        _ body: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
    ) async throws -> String {
        let error = try await ReportFile.directory.withValue(directory) {
            try await simulationError(options ?? FakeConsul.Options(servers: servers, clients: 1)) { sim in
                try await body(sim)
                throw Planted()
            }
        }

        expect(error.reason, contains: "threw Planted")
        // The run with a timeline has the same trace as the one without.
        expect(!error.reason.contains("different course"))
        return error.reason
    }

    private func line(with text: String, in report: String) throws -> String {
        String(try require(report.split(separator: "\n").first { $0.contains(text) }, report))
    }

    @Test func write_isShownAsApplied_onlyIfItChangedData() async throws {
        let report = try await report { sim in
            try await sim.consul.inject(
                .wire(WireRule(name: "lost", RequestMatch(method: "PUT"), .reset(afterBytes: 1), count: 2))
            )
            for value in ["first", "second", "third"] {
                _ = try? await sim.send("PUT", "/v1/kv/a?cas=0", body: Array(value.utf8))
            }
        }

        try expect(line(with: #""first" -> connection reset"#, in: report), contains: "but it was applied at")
        try expect(!line(with: #""second" -> connection reset"#, in: report).contains("applied"))
        expect(report, contains: #""third" -> 200 false (CAS lost)"#)
    }

    @Test func write_isNotShownAsAppliedAgain_whenWipedServersReuseItsIndex() async throws {
        let report = try await report(options: FakeConsul.Options(servers: 1, clients: 2)) { sim in
            for number in 1...10 {
                _ = try await sim.send("PUT", "/v1/kv/a\(number)")
            }
            try await sim.consul.inject(.restart(.servers, wipingData: true))

            // The leader writes each change of the node's health itself.
            for _ in 0..<2 {
                try await sim.clock.sleep(for: .seconds(40))
                try await sim.consul.inject(.crash("c2"), for: .seconds(60))
                try await sim.clock.sleep(for: .seconds(70))
            }
        }

        expect(report, contains: "has lost data")
        expect(!report.contains("applied again"), report)
    }

    @Test func write_isShownAsApplied_whenItsClientHasGivenUp() async throws {
        let report = try await report { sim in
            try await sim.consul.inject(.pause("c1"), for: .seconds(2))
            let write = sim.spawn { try await sim.clients[0].send("PUT", "/v1/kv/a") }
            try await sim.clock.sleep(for: .seconds(1))
            write.cancel()
            try await sim.clock.sleep(for: .seconds(2))
        }

        try expect(line(with: "the client disconnected", in: report), contains: "but it was applied at 2.0")
        try expect(line(with: "starts: pause c1", in: report), contains: "0.000s")
        try expect(line(with: "ends: pause c1", in: report), contains: "2.000s")
    }

    @Test func staleRead_isShown_amongManyOtherRequests() async throws {
        let report = try await report(servers: 3) { sim in
            let leader = try await require(sim.consul.leader)
            let follower = try require(sim.servers.first { $0.name != leader.name })
            try await leader.kv.put("a", "old")
            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.partition([[.named(follower.name)]]))

            for round in 1...120 {
                try await leader.send("PUT", "/v1/kv/a", body: Array("\(round)".utf8))
                try await sim.clock.sleep(for: .milliseconds(50))
                if round == 60 {
                    try await follower.send("GET", "/v1/kv/a?stale")
                }
            }
        }

        try expect(line(with: #"?stale -> 200 "old""#, in: report), contains: "stale: the server was 3.")
        expectAtMost(report.split(separator: "\n").count { $0.contains("s  ") }, RunTimeline.maxRows)
    }

    @Test func responses_areInTheOrderThatTheCodeSaw() async throws {
        let report = try await report { sim in
            for round in 1...8 {
                await withTaskGroup { group in
                    for key in ["key\(round)a", "key\(round)b"] {
                        group.addTask {
                            _ = try? await sim.send("GET", "/v1/kv/" + key)
                            sim.note("got " + key)
                        }
                    }
                }
            }
        }

        let keys = report.matches(of: /(kv.|got )(key..)/).map { "\($0.1)\($0.2)" }
        expectEqual(keys.count, 32)
        expectEqual(keys, report.matches(of: /got (key..)/).flatMap { ["kv/\($0.1)", "got \($0.1)"] })
    }

    @Test func responseToAFrozenProcess_isShownWhenItResumes() async throws {
        let report = try await report { sim in
            sim.process("worker", on: sim.clients[0]) {
                _ = try await $0.send("GET", "/v1/kv/a?index=999&wait=2s")
                sim.note("awake")
            }
            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.pause("worker"), for: .seconds(9))
            try await sim.clock.sleep(for: .seconds(10))
        }

        expect(report, contains: "10.000s  worker  GET")
        expect(report, contains: "10.000s  worker  awake")
    }

    @Test(arguments: [Fault.fail(.startsEmpty), .lag(.followers, by: .time(.seconds(60)))])
    func currentData_isNotStale(fault: Fault) async throws {
        let report = try await report(servers: 3) { sim in
            try await sim.kv.put("a", "1")
            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(fault)
            try await sim.clock.sleep(for: .seconds(20))
            try await sim.kv.put("other", "1")
            try await sim.clock.sleep(for: .seconds(2))
            for server in sim.servers {
                try await server.send("GET", "/v1/kv/a?stale")
            }
        }

        expect(!report.contains("stale: "), report)
    }

    @Test(arguments: [
        ("/v1/catalog/service/web?cached", Fault.partition([["c1"]])),
        ("/v1/health/service/web?cached", .partition([["c1"]])),
        ("/v1/health/service/web", .wire(WireRule(name: "old", RequestMatch(method: "GET"), .staleResponse))),
    ])
    func oldDataOfAnAgent_isStale(target: String, fault: Fault) async throws {
        let report = try await report { sim in
            try await sim.clients[0].send("GET", target)
            try await sim.consul.inject(fault)
            try await sim.clients[0].send("GET", target)
            try await sim.send("PUT", "/v1/agent/service/register", body: Array(#"{"Name": "web"}"#.utf8))
            try await sim.clock.sleep(for: .seconds(2))
            try await sim.clients[0].send("GET", target)
        }

        expectEqual(report.ranges(of: "stale: the agent's cache lacked index").count, 1, report)
    }

    @Test func healthyRequests_areNotMarked() async throws {
        let report = try await report(options: .init(datacenters: ["dc1": 1, "dc2": 1])) { sim in
            for key in ["a", "ab", "ac", "ad"] {
                try await sim.kv.put(key, "1")
            }
            for query in ["?recurse", "", "?dc=dc2"] {
                try await sim.send("GET", "/v1/kv/a" + query)
            }
            sim.spawn { try await sim.send("GET", "/v1/kv/a?index=999") }
            try await sim.clock.sleep(for: .seconds(20))
        }

        expect(report, contains: "still waiting")
        expect(!report.contains("\n!"), report)
    }

    @Test func lowerIndex_andHangingBlockingQuery_areMarked() async throws {
        let report = try await report { sim in
            try await sim.kv.put("a", "1")
            try await sim.send("GET", "/v1/kv/a")
            try await sim.consul.inject(
                .wire(WireRule(name: "back", RequestMatch(method: "GET"), .indexBack(by: 2), count: 1))
            )
            try await sim.send("GET", "/v1/kv/a?stale")
            sim.spawn { try await sim.clients[0].send("GET", "/v1/kv/a?index=999&wait=5s") }
            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.pause("c1"))
            try await sim.clock.sleep(for: .seconds(10))
        }

        expect(report, contains: "index went back")
        try expect(line(with: "still waiting", in: report), hasPrefix: "!")
    }

    @Test func longError_keepsItsReason() async throws {
        let report = try await report { sim in
            let body = String(repeating: "rpc error making call: ", count: 20) + "the reason"
            try await sim.consul.inject(
                .wire(WireRule(name: "long", RequestMatch(), .respond(status: 500, body: body)))
            )
            try await sim.send("GET", "/v1/kv/a")
        }

        try expect(line(with: "-> 500 rpc error", in: report), contains: "the reason after")
    }

    @Test func lostLock_andItsCause_areShownAmongManyFaults() async throws {
        let report = try await report(options: .init(servers: 1, clients: 2)) { sim in
            _ = try await sim.kv.acquire("a", session: sim.clients[1].sessions.create())
            for round in 1...60 {
                try await sim.consul.inject(
                    .wire(WireRule(name: "r", RequestMatch(), .respond(status: 500 + round))),
                    for: .seconds(1)
                )
                try await sim.clock.sleep(for: .seconds(2))
                if round == 10 {
                    try await sim.consul.inject(.crash("c2"))
                }
            }
        }

        expect(report, contains: "starts: crash c2")
        try expect(line(with: "on c2 loses the lock on a", in: report), contains: "probably because of crash c2")
    }

    @Test(arguments: [1, 3])
    func lag_isNeverLongerThanTheRun(servers: Int) async throws {
        let report = try await report(servers: servers) { sim in
            try await sim.kv.put("a", "b")
            try await sim.consul.inject(.restart(.servers, replay: .seconds(300)))
            try await sim.clock.sleep(for: .seconds(30))
            try await sim.send("GET", "/v1/kv/a?stale")
        }
        try expect(line(with: "stale:", in: report), contains: "had data from before the run")
    }

    @Test func expiredSession_isNotBlamedOnAnEarlierLossOfSessions() async throws {
        let report = try await report { sim in
            _ = try await sim.sessions.create()
            try await sim.consul.inject(.fail(.sessionGone), for: .seconds(80))
            try await sim.clock.sleep(for: .seconds(5))
            _ = try await sim.kv.acquire("a", session: sim.sessions.create(ttl: .seconds(10)))
            try await sim.clock.sleep(for: .seconds(30))
        }

        let loss = try line(with: "loses the lock on a", in: report)
        expect(!loss.contains("probably because of"))
    }

    @Test func secrets_areHidden_inFaultsAndValues() async throws {
        let report = try await report { sim in
            try await sim.consul.inject(.wire(WireRule(name: "r", RequestMatch(token: "hunter2-rule"), .hang)))
            try await sim.kv.put("a", "hunter2-sent")
            try await sim.kv.put("b", String(repeating: " ", count: 32) + "hunter2-sent")
            try await sim.send("GET", "/v1/kv/a?token=hunter2-sent")
        }

        expect(!report.contains("hunter2"), report)
    }

    @Test(arguments: [false, true])
    func violatedInvariant_showsItsValues(isAsync: Bool) async throws {
        let error = try await simulationError { sim in
            if isAsync {
                sim.always("none", showing: { [1, 2] }, { await sim.consul.leader == nil })
            } else {
                sim.always("none", showing: { [1, 2] }, { false })
            }
            try await sim.clock.sleep(for: .seconds(1))
        }

        expect(error.reason, contains: #""none" was violated: [1, 2] ("#)
    }

    @Test func invalidatedSessions_areShownWithTheReason() async throws {
        let report = try await report { sim in
            _ = try await sim.kv.acquire("a", session: sim.sessions.create(ttl: .seconds(10)))
            _ = try await sim.clients[0].sessions.create()
            try await sim.sessions.destroy(sim.sessions.create(ttl: .seconds(11)))
            try await sim.consul.inject(.crash("c1"))
            try await sim.eventually(within: .seconds(60)) { sim.committed.sessions.isEmpty }

            _ = try await sim.sessions.create(ttl: .seconds(11))
            try await sim.consul.inject(.fail(.sessionGone))
            try await sim.clock.sleep(for: .seconds(1))
        }

        expect(report, contains: "acquires the lock on a")
        expect(report, contains: "is invalidated: its TTL of 10s expired")
        expect(report, contains: "loses the lock on a")
        expect(report, contains: "is invalidated: check serfHealth on c1 is critical")
        expect(report, contains: "is destroyed")
        expect(report, contains: "/v1/session/create (no TTL)")
        expect(!report.contains("TTL of 11s"))
    }

    @Test func lateWrite_isShownAsApplied() async throws {
        let report = try await report { sim in
            try await sim.consul.inject(.trigger(.lateWrite, on: .write, lasting: .seconds(2)))
            try await sim.send("PUT", "/v1/kv/a")
            try await sim.clock.sleep(for: .seconds(3))
        }

        try expect(line(with: "-> 500", in: report), contains: "but it was applied at 2.0")
    }

    @Test func deletionOfALockedKey_isNotShownAsARelease() async throws {
        let report = try await report { sim in
            _ = try await sim.kv.acquire("a", session: sim.sessions.create())
            try await sim.send("DELETE", "/v1/kv/a")
        }

        expect(report, contains: "loses the lock on a: the key is deleted")
        expect(!report.contains("releases"))
    }

    @Test func lockDelay_isNamed_onlyIfItRejectedTheRequest() async throws {
        let report = try await report(servers: 3) { sim in
            let holder = try await sim.sessions.create()
            let target = try await "/v1/kv/a?acquire=\(sim.sessions.create())"
            _ = try await sim.kv.acquire("a", session: holder)
            try await sim.clients[0].send("PUT", target, body: Array("held".utf8))
            try await sim.sessions.destroy(holder)
            try await sim.clients[0].send("PUT", target, body: Array("free".utf8))
        }

        expect(report, contains: #""held" -> 200 false (not acquired)"#)
        expect(report, contains: #""free" -> 200 false (lock-delay until 15.0"#)
    }

    @Test func sessionsWithoutLocks_doNotDisplaceAHolder() async throws {
        let report = try await report { sim in
            for seconds in 10...90 {
                let session = try await sim.sessions.create(ttl: .seconds(seconds))
                if seconds == 30 {
                    _ = try await sim.kv.acquire("a", session: session)
                }
            }
            try await sim.eventually(within: .seconds(200)) { sim.committed.sessions.isEmpty }
        }

        expect(report, contains: "its TTL of 30s expired")
        // The others are the first one, and the last three rows of the run.
        expectEqual(report.split(separator: "\n").count { $0.contains("is invalidated") }, 5)
    }

    @Test func flagsAndQuotedValues_areReadable() async throws {
        let report = try await report { sim in
            try await sim.kv.put("a", #""node""#)
            try await sim.consul.inject(.restart("c1", graceful: true, down: .seconds(1)))
        }

        expect(report, contains: #" '"node"' -> 200"#)
        expect(report, contains: "restart c1, graceful, down 1s")
    }

    @Test func repetitions_areFolded_andTokensHidden() async throws {
        let report = try await report { sim in
            try await sim.consul.inject(.crash("c1"))
            for _ in 1...50 {
                _ = try? await sim.clients[0].send("GET", "/v1/kv/a?token=secret")
            }
        }

        try expect(line(with: "token=<hidden> -> connection refused", in: report), contains: "(50 times until")
    }

    @Test func selection_keepsARareEventAndTheReactionToIt() {
        let rows = (0..<500).map { number in
            RunTimeline.Row(
                time: .seconds(number),
                source: "worker",
                text: "",
                kind: number == 200 ? "lost" : "refused",
                relevance: number == 200 ? .anomaly : .error,
                isRequest: true
            )
        }

        let selection = RunTimeline(rows: rows, duration: .seconds(500)).selection(limit: 9)
        expectEqual(selection, [0, 199, 200, 201, 202, 203, 497, 498, 499])
    }

    @Test func html_isWrittenToThePrintedPath() async throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }

        let report = try await report(directory: folder) { try await $0.kv.put("a", "</script>planted") }
        let path = try require(line(with: "HTML timeline: ", in: report).cut(at: ": ")).1
        let html = try String(contentsOfFile: path, encoding: .utf8)
        expect(html, contains: #"\u003c/script\u003eplanted"#)
        expect(html, contains: #""leader","#)
    }

    @Test func report_isComplete_whenTheHTMLCannotBeWritten() async throws {
        let report = try await report(directory: "/dev/null/reports") { try await $0.kv.put("a", "b") }
        expect(report, contains: "Cannot write the HTML timeline: ")
    }
}
