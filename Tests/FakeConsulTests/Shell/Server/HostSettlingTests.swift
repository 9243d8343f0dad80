// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// What the control API waits for, over sockets.
@Suite(.live)
struct HostSettlingTests {
    /// Passes a function that calls the control API of a simulation whose clients are all in other processes.
    private func withSimulation(
        _ options: FakeConsul.Options,
        _ body: (FakeConsul, (_ line: String, _ body: String) throws -> JSONValue) async throws -> Void
    ) async throws {
        let consul = try await FakeConsul.startForPrograms(options)
        let port = try TestClient.port(of: consul.simAddress)
        try await withCleanup({ await consul.stop() }) {
            try await body(consul) { line, body in
                let response = try TestClient.exchange(line, body, at: port)
                expect(response, hasPrefix: "HTTP/1.1 200", line)
                return JSONValue.reading(
                    Array((response.firstRange(of: "\r\n\r\n").map { response[$0.upperBound...] } ?? "").utf8)
                ) ?? .null
            }
        }
    }

    @Test(arguments: [
        #"{"kind":"fail","name":"starts-empty"}"#, #"{"kind":"restart","selector":"servers","wipe_data":true}"#,
        #"{"kind":"transfer_leadership"}"#,
    ])
    func fault_returnsWithALeader_evenIfTheClockIsPaused(fault: String) async throws {
        try await withSimulation(.init(servers: 3, clients: 1, seed: 1, clock: .manual)) { _, call in
            _ = try call("POST /sim/v1/faults", fault)
            // With a paused clock, this request doesn't wait for an election.
            expectEqual(try call("PUT /sim/v1/leader/v1/kv/a", "1"), .bool(true))
        }
    }

    @Test func startsEmpty_returnsWithALeader_whileTheClockRuns() async throws {
        try await withSimulation(.init(seed: 1)) { _, call in
            _ = try call("POST /sim/v1/faults", #"{"kind":"fail","name":"starts-empty"}"#)
            expectEqual(try call("GET /sim/v1/cluster", "").list("agents").first?["leader"], .bool(true))
        }
    }

    @Test func agent_hasJoined_whenItsCrashIsUndone() async throws {
        try await withSimulation(.init(servers: 3, clients: 1, seed: 1, clock: .manual)) { _, call in
            _ = try call("POST /sim/v1/faults", #"{"kind":"crash","selector":"c1"}"#)
            _ = try call("DELETE /sim/v1/faults", "")
            expectEqual(try call("PUT /sim/v1/agents/c1/v1/kv/a", "1"), .bool(true))
        }
    }

    @Test func health_isInTheCatalog_whenItWasSetDuringAnElection() async throws {
        try await withSimulation(.init(servers: 3, clients: 1, seed: 1, clock: .manual)) { _, call in
            _ = try call("POST /sim/v1/services", #"{"name":"web"}"#)
            _ = try call("POST /sim/v1/faults", #"{"kind":"crash","selector":"leader"}"#)
            _ = try call("PUT /sim/v1/clock", #"{"mode":"running","rate":100}"#)
            _ = try call("PUT /sim/v1/health/web", #"{"status":"critical"}"#)
            expectEqual(try call("GET /sim/v1/leader/v1/health/service/web?passing", "").elements.count, 0)
        }
    }

    @Test func changesOfData_areCommitted_whenTheirFaultReturns() async throws {
        try await withSimulation(.init(servers: 3, clients: 1, seed: 1, clock: .manual)) { _, call in
            _ = try call("POST /sim/v1/locks", #"{"key":"leader"}"#)
            _ = try call("POST /sim/v1/faults", #"{"kind":"fail","name":"session-gone"}"#)
            for server in ["s1", "s2", "s3"] {
                expectEqual(try call("GET /sim/v1/agents/\(server)/v1/session/list?stale", "").elements.count, 0)
            }

            _ = try call("POST /sim/v1/faults", #"{"kind":"scale","service":"web","count":2,"create":true}"#)
            expectEqual(try call("GET /sim/v1/committed?service=web", "").list("instances").count, 2)
        }
    }

    @Test func call_getsStatus408_ifItNeedsMoreTimeThanItsHeaderAllows() async throws {
        try await withSimulation(.init(servers: 3, seed: 1, clock: .manual)) { consul, _ in
            let body = #"{"kind":"fail","name":"starts-empty"}"#
            let client = try TestClient(port: TestClient.port(of: consul.simAddress))
            let headers = "X-Sim-Within: 5ms\r\nConnection: close\r\nContent-Length: \(body.utf8.count)"
            try client.send("POST /sim/v1/faults HTTP/1.1\r\nHost: localhost\r\n\(headers)\r\n\r\n\(body)")
            expect(client.readToEnd(), hasPrefix: "HTTP/1.1 408")
        }
    }

    @Test func reset_returnsToTheRealTime_andKeepsTheClockPaused() async throws {
        try await withSimulation(.init(seed: 1, clock: .manual)) { consul, call in
            _ = try call("POST /sim/v1/clock/advance", #"{"by":"2h"}"#)
            let before = await consul.run { $0.loop.clock.now }
            _ = try call("POST /sim/v1/reset", "")

            let after = await consul.run { $0.loop.clock.now }
            expect(consul.now, isIn: before...after)
            expectEqual(try call("GET /sim/v1/clock", "").text("mode"), "paused")

            let start = consul.now
            _ = try call("POST /sim/v1/clock/advance", #"{"by":"1s"}"#)
            expectEqual(consul.now - start, .seconds(1))
        }
    }
}
