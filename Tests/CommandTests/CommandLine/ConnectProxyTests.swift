// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Consul's built-in proxy, run by the built command: `web` reaches the application of `db` through two of them.
///
/// The application is the agent itself, because it can be made to respond, wait and hang up.
@Suite(.live, .enabled(if: TestSystem.hasOpenSSL))
final class ConnectProxyTests {
    private let consul: FakeConsul
    /// The local port at which `web` reaches `db`.
    private let port: UInt16
    private var proxies: [TestProcess] = []

    init() async throws {
        consul = try await FakeConsul.start()
        let (host, application) = try require(consul.address.cut(at: ":"))
        port = try freePort()
        let timeout = Duration.unlimited.components.seconds * 1_000
        let db = """
            {"Kind": "connect-proxy", "ID": "db-1-proxy", "Name": "db-proxy", "Address": "127.0.0.1",
             "Port": \(try freePort()), "Proxy": {"DestinationServiceName": "db", "DestinationServiceID": "db-1",
             "LocalServiceAddress": "\(host)", "LocalServicePort": \(application),
             "Config": {"local_connect_timeout_ms": \(timeout), "handshake_timeout_ms": \(timeout)}}}
            """
        let web = """
            {"Kind": "connect-proxy", "Name": "web-1-proxy", "Address": "127.0.0.1", "Port": \(try freePort()),
             "Proxy": {"DestinationServiceName": "web", "DestinationServiceID": "web-1", "Upstreams": [
             {"DestinationName": "db", "LocalBindPort": \(port), "Config": {"connect_timeout_ms": \(timeout)}}]}}
            """

        for (service, proxy) in [("db-1", db), ("web-1", web)] {
            let response = try await consul.send("PUT", "/v1/agent/service/register", body: Array(proxy.utf8))
            try require(response.status == 200, "\(response.text)")
            try startProxy(["-sidecar-for=" + service])
        }

        try await waitForUpstream(at: port)
    }

    deinit {
        for proxy in proxies {
            proxy.terminate()
        }
    }

    private func startProxy(_ options: [String]) throws {
        let command = [BuiltCommand.path, "connect", "proxy", "-http-addr=" + consul.address]
        proxies.append(try TestProcess(command + options))
    }

    private func waitForUpstream(at port: UInt16) async throws {
        try await consul.wait(until: "web reaches db", within: .unlimited) {
            let client = try TestClient(port: port)
            try client.send("GET /v1/status/leader HTTP/1.0\r\n\r\n")
            return client.readToEnd().contains("200 OK")
        }
    }

    /// Sends a request to `db`, and returns everything until the connection ends.
    private func sendRequest(_ path: String, putting body: String? = nil) throws -> String {
        let client = try TestClient(port: port)
        let head = "\(body == nil ? "GET" : "PUT") \(path) HTTP/1.1\r\nHost: db\r\nConnection: close\r\n"
        try client.send(head + "Content-Length: \(body?.utf8.count ?? 0)\r\n\r\n" + (body ?? ""))
        let response = client.readToEnd()
        var byte: UInt8 = 0
        expectEqual(recv(client.descriptor, &byte, 1, 0), 0, "the connection is still open")

        return response
    }

    @Test func proxy_passesBytesBothWays_untilTheApplicationHangsUp() async throws {
        // More than the proxy queues for one side.
        let value = (0..<80_000).map { "\($0) " }.joined()
        try expect(sendRequest("/v1/kv/k", putting: value), contains: "200 OK")
        try await expectEqual(consul.kv.get("k")?.text, value)
        try expect(sendRequest("/v1/kv/k?raw"), hasSuffix: "\r\n\r\n" + value)
    }

    @Test func application_seesTheHangUp_ofItsClient() async throws {
        func query() async -> JournalEntry? {
            await consul.journal.entries().last { $0.path == "/v1/kv/none" }
        }

        var client: TestClient? = try TestClient(port: port)
        try client?.send("GET /v1/kv/none?index=1000000&wait=9m HTTP/1.1\r\nHost: db\r\n\r\n")
        try await consul.wait(until: "the query waits", within: .unlimited) { await query() != nil }
        client = nil
        try await consul.wait(until: "the query has ended", within: .unlimited) {
            await query()?.wakeReason == .hangUp
        }
    }

    @Test func deniedIntention_blocks() async throws {
        let intention = "/v1/connect/intentions/exact?source=web&destination=db"
        let denial = try await consul.send("PUT", intention, body: Array(#"{"Action": "deny"}"#.utf8))
        expectEqual(denial.status, 200)
        try expectEqual(sendRequest("/v1/status/leader"), "")
        try await expectEqual(consul.send("DELETE", intention).status, 200)
        try expect(sendRequest("/v1/status/leader"), contains: "200 OK")
    }

    @Test func registration_endsWithTheProxy() async throws {
        let upstream = try freePort()
        try startProxy([
            "-service=web",
            "-upstream=db:\(upstream)",
            "-register",
            "-listen=127.0.0.1:\(freePort())",
            "-service-addr=127.0.0.1:1",
        ])

        try await waitForUpstream(at: upstream)
        try await consul.wait(for: .healthy("web-proxy"), within: .unlimited)
        proxies[2].terminate()
        try await consul.wait(until: "the proxy is deregistered", within: .unlimited) {
            try await consul.send("GET", "/v1/agent/service/web-proxy").status == 404
        }
    }
}
