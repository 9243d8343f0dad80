// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Clients that are malicious or die mid-request, over real sockets. They must not affect other clients.
@Suite(.live)
struct HostileClientsTests {
    private func client(of consul: FakeConsul) throws -> TestClient {
        try TestClient(port: TestClient.port(of: consul.address))
    }

    /// Sends one request and reads to the end of the connection.
    private func exchange(_ request: String, with consul: FakeConsul) throws -> String {
        let client = try client(of: consul)
        try client.send(request)
        return client.readToEnd()
    }

    private func status(_ response: String) -> Int {
        response.utf8.count < 12 ? 0 : Int(response.dropFirst(9).prefix(3)) ?? 0
    }

    /// Polls until the condition is true.
    private func eventually(_ condition: () async -> Bool) async -> Bool {
        let clock = ContinuousClock()
        let end = clock.now + .unlimited
        while clock.now < end {
            if await condition() {
                return true
            }
            await Task.yield()
        }

        return await condition()
    }

    private func put(_ key: String, _ body: String, length: Int? = nil) -> String {
        "PUT /v1/kv/\(key) HTTP/1.1\r\nHost: x\r\nContent-Length: \(length ?? body.utf8.count)\r\n\r\n\(body)"
    }

    // MARK: Incomplete requests

    @Test func halfOpenConnections_doNotBlockOthers() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        var open: [TestClient] = []
        for text in [
            "",
            "G",
            "GET /v1/kv/x HTTP/1.1\r\n",
            "PUT /v1/kv/half HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nab",
        ] {
            for ends in [false, true] where !(ends && text.isEmpty) {
                let client = try client(of: consul)
                try client.send(text)
                if ends {
                    client.endOutput()
                }
                open.append(client)
            }
        }

        expectEqual(
            status(
                try exchange(
                    put("whole", "v").replacing("Host: x", with: "Host: x\r\nConnection: close"),
                    with: consul
                )
            ),
            200
        )
        try await expectEqual(consul.kv.get("whole")?.text, "v")
        try await expectNil(consul.kv.get("half"))

        withExtendedLifetime(open) {}
        await consul.stop()
    }

    /// Consul's handler gets `unexpected EOF` from the body, and returns that error to a client that has only
    /// half-closed.
    @Test func shortBody_isNotWritten() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        let client = try client(of: consul)
        try client.send(put("short", "abc", length: 10))
        client.endOutput()
        let response = client.readToEnd()
        expectEqual(status(response), 500, "\(response)")
        expect(response, hasSuffix: "unexpected EOF", "\(response)")

        do {
            let gone = try self.client(of: consul)
            try gone.send(put("gone", "abc", length: 10))
            gone.reset()
        }

        try await consul.kv.put("after", "v")
        try await expectEqual(consul.kv.list().map(\.key), ["after"])

        await consul.stop()
    }

    @Test func longBody_isTheBeginningOfTheNextRequest() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        let response = try exchange(put("long", "abcdef junk\r\n\r\n", length: 3), with: consul)
        expectEqual(status(response), 200)
        expect(response, contains: "\r\n\r\ntrue")
        expect(response, hasSuffix: "Connection: close\r\n\r\n400 Bad Request", "\(response)")
        try await expectEqual(consul.kv.get("long")?.text, "abc")

        await consul.stop()
    }

    @Test(arguments: ["zz", "-1", "fffffffffffffffff", "", " ", "3 x", "3\r\nabcX"])
    func badChunks_areNotWritten(_ size: String) async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        let head = "PUT /v1/kv/chunks HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
        let client = try client(of: consul)
        try client.send(head + size + "\r\nabc\r\n0\r\n\r\n")
        client.endOutput()
        let response = client.readToEnd()
        expectEqual(status(response), 500, "\(response)")
        try await expectNil(consul.kv.get("chunks"))
        try await consul.kv.put("after", "v")

        await consul.stop()
    }

    // MARK: A hundred megabytes

    @Test func hugeBody_isRejectedImmediately_whenItsLengthIsDeclared() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        let client = try client(of: consul)
        try client.send("PUT /v1/kv/x HTTP/1.1\r\nHost: x\r\nContent-Length: 104857600\r\n\r\n")
        let response = client.read(until: "kv_max_value_size.")
        expectEqual(status(response), 413, "\(response)")
        expect(
            response,
            contains: "Request body(104857600 bytes) too large, max size: 524288 bytes. See ",
            "\(response)"
        )
        try await expectNil(consul.kv.get("x"))

        await consul.stop()
    }

    /// The server keeps reading for a moment, so that the client sees the response.
    @Test func endlessChunks_areRejected() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        await consul.removeTimeouts()
        let client = try client(of: consul)
        try client.send("PUT /v1/kv/x HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n")
        let chunk = "10000\r\n" + String(repeating: "x", count: 0x10000) + "\r\n"
        let last = "1\r\nx\r\n"
        try client.send(String(repeating: chunk, count: RequestSettings.minBodyLimit / 0x10000) + last)
        let response = client.readToEnd()
        expectEqual(status(response), 413, "\(response)")
        expect(response, hasSuffix: "Max allowed is 524288 bytes.", "\(response)")

        await consul.run { $0.loop.expireTimeouts() }
        await expect(eventually { (try? client.send(last)) == nil }, "the connection is still open")
        try await expectNil(consul.kv.get("x"))
        try await consul.kv.put("after", "v")

        await consul.stop()
    }

    // MARK: Many connections

    @Test func slowConnections_doNotStopOthers() async throws {
        let consul = try await FakeConsul.start(
            .init(
                configuration: "limits { http_max_conns_per_client = 4000 }",
                seed: 1
            )
        )

        var slow: [TestClient] = []
        for number in 0..<Self.slowCount {
            let client = try client(of: consul)
            try client.send("PUT /v1/kv/slow\(number) HTTP/1.1\r\nContent-Le")
            slow.append(client)
        }

        for number in 0..<20 {
            let response = try exchange(
                "PUT /v1/kv/quick\(number) HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 1\r\n\r\nv",
                with: consul
            )
            expectEqual(status(response), 200, "\(response)")
        }

        for client in slow.prefix(50) {
            try client.send("ngth: 1\r\nHost: x\r\nConnection: close\r\n\r\nv")
        }

        for client in slow.prefix(50) {
            expectEqual(status(client.readToEnd()), 200)
        }

        try await expectEqual(consul.kv.list().count, 70)
        withExtendedLifetime(slow) {}
        await consul.stop()
    }

    /// Two thousand, or as many as this process may open: each takes a descriptor at both ends.
    private static let slowCount = min(2000, max(100, (openFileLimit() - 400) / 2))

    @Test(arguments: [false, true])
    func abandonedQueries_countAsConnections_untilTheyEnd(resets: Bool) async throws {
        let consul = try await FakeConsul.start(
            .init(
                configuration: "limits { http_max_conns_per_client = 5 }",
                seed: 1,
                clock: .manual
            )
        )

        let leader = "GET /v1/status/leader HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"
        func abandon(_ target: String) async throws {
            for _ in 0..<5 {
                do {
                    let client = try client(of: consul)
                    try client.send("GET \(target)&wait=10m HTTP/1.1\r\nHost: x\r\n\r\n")
                    await expect(eventually { await consul.blockedQueries == 1 })

                    if resets {
                        client.reset()
                    }

                    withExtendedLifetime(client) {}
                }

                await expect(eventually { await consul.blockedQueries == 0 })
            }
        }

        try await consul.kv.put("k", "v")
        let index = try require(await consul.send("GET", "/v1/kv/k").header("X-Consul-Index"))

        // Streaming health queries end with their clients, and so leave room for the others.
        try await abandon("/v1/health/service/web?index=999999")
        try await abandon("/v1/kv/k?index=\(index)")
        expectEqual(status(try client(of: consul).readToEnd()), 429)

        try await consul.kv.put("k", "w")
        await expect(eventually { status((try? exchange(leader, with: consul)) ?? "") == 200 })

        await consul.stop()
    }

    @Test func watches_countAsConnections() async throws {
        let settings = """
            limits { http_max_conns_per_client = 2 }
            watches = [{ type = "key"  key = "k"  args = ["true"] }]
            """
        let consul = try await FakeConsul.start(.init(configuration: settings, seed: 1, clock: .manual))
        let first = try client(of: consul)
        expectEqual(status(try client(of: consul).readToEnd()), 429)

        try first.send("GET /v1/status/leader HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
        expectEqual(status(first.readToEnd()), 200)
        await consul.stop()
    }

    @Test func blockedQueries_goWithTheirClients() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1, clock: .manual))
        try await consul.kv.put("k", "v")
        let index = try require(await consul.send("GET", "/v1/kv/k").header("X-Consul-Index"))
        for reset in [false, true] {
            do {
                let clients = try (0..<100).map { _ in try client(of: consul) }
                for (number, client) in clients.enumerated() {
                    try client.send("GET /v1/kv/k?index=\(index)&wait=10m&n=\(number % 3) HTTP/1.1\r\nHost: x\r\n\r\n")
                }

                await expect(eventually { await consul.blockedQueries == 100 })
                if reset {
                    for client in clients {
                        client.reset()
                    }
                }
            }

            await expect(eventually { await consul.blockedQueries == 0 })
        }

        try await consul.kv.put("k", "w")
        await consul.stop()
    }
}
