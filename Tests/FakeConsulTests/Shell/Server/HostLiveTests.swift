// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The web UI and the endpoints that it uses, over sockets.
@Suite(.live)
struct HostLiveTests {
    private func withSimulation(_ body: (FakeConsul, UInt16) async throws -> Void) async throws {
        let consul = try await FakeConsul.start(.init(servers: 3))
        let port = try TestClient.port(of: consul.simAddress)
        try await body(consul, port)
        await consul.stop()
    }

    @Test func webUI_isServed_andMayOnlyLoadItsOwnFiles() async throws {
        try await withSimulation { consul, port in
            let page = try TestClient.exchange("GET /", at: port)
            expect(page, hasPrefix: "HTTP/1.1 200")
            expect(page, contains: "Content-Security-Policy: default-src 'none'")
            try expect(TestClient.exchange("GET /main.js", at: port), contains: "text/javascript")
            try expect(TestClient.exchange("GET /report.html", at: port), hasPrefix: "HTTP/1.1 404")
        }
    }

    @Test func stream_sendsOnlyUpdates_andRestartsAfterAReset() async throws {
        try await withSimulation { consul, port in
            let client = try TestClient(port: port)
            try client.send("GET /sim/v1/live HTTP/1.1\r\nHost: localhost\r\n\r\n")
            expect(client.read(until: "\n\n\r\n"), contains: #""start":"#)

            _ = try TestClient.exchange(
                "POST /sim/v1/faults",
                #"{"kind":"crash","selector":"leader"}"#,
                at: port
            )

            var events = ""
            while !events.contains(#""what":"crash""#) {
                events = client.read(until: "\n\n\r\n")
            }

            expect(!events.contains(#""start":"#))
            _ = try TestClient.exchange("POST /sim/v1/reset", at: port)

            while !events.contains(#""start":"#) {
                events = client.read(until: "\n\n\r\n")
            }

            // A slow reader gets earlier updates along with this one.
            let restart = try require(events.split(separator: "\n\n").first { $0.contains(#""start":"#) })
            expect(!restart.contains(#""what":"crash""#))
        }
    }

    @Test func forwardedWrite_completes_whenTheClockIsPaused() async throws {
        try await withSimulation { consul, port in
            try await consul.setClock(.manual)
            try expect(TestClient.exchange("PUT /sim/v1/agents/s2/v1/kv/a", "1", at: port), hasSuffix: "true")
        }
    }

    @Test func exporter_responds_whenTheClockIsPaused() async throws {
        try await withSimulation { consul, port in
            try await consul.setClock(.manual)
            for agent in ["s1", "s2"] {
                let response = try TestClient.exchange("GET /sim/v1/exporter/metrics?agent=\(agent)", "", at: port)
                expect(response.contains("consul_up 1"))
            }
        }
    }

    @Test func requestsToAgents_areForwarded_andBreakWithTheAgent() async throws {
        try await withSimulation { consul, port in
            try expect(
                TestClient.exchange("PUT /sim/v1/agents/s1/v1/kv/a%2Fb", "1", at: port),
                hasSuffix: "true"
            )
            try expect(
                TestClient.exchange("GET /sim/v1/agents/s2/v1/kv/a%2Fb?raw", at: port),
                contains: "X-Consul-Index"
            )
            try expect(
                TestClient.exchange("GET /sim/v1/agents/s9/v1/kv/a", at: port),
                hasPrefix: "HTTP/1.1 404"
            )

            let waiting = try TestClient(port: port)
            try waiting.send("GET /sim/v1/agents/s1/v1/kv/none?index=999&wait=5m HTTP/1.1\r\nHost: localhost\r\n\r\n")
            _ = try TestClient.exchange(
                "POST /sim/v1/faults",
                #"{"kind":"crash","selector":"s1"}"#,
                at: port
            )
            expect(waiting.read(until: "is not responding"), hasPrefix: "HTTP/1.1 502")
            try expect(
                TestClient.exchange("GET /sim/v1/agents/s1/v1/kv/a", at: port),
                hasPrefix: "HTTP/1.1 502"
            )
        }
    }
}
