// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul

/// Consul's built-in proxy, run by the built command: `web` reaches the application of `db` through two of them.
///
/// The application is the agent itself, because it can be made to respond, wait and hang up.
/// A proxy gives the application a second to accept a connection.
@Suite(.live, .retried(ifSlowerThan: .seconds(1)), .enabled(if: TLSFixtures.hasLibrary))
final class ConnectProxyTests {
    private let consul: FakeConsul
    /// The local port at which `web` reaches `db`.
    private let port: UInt16
    private let proxies: [TestProcess]

    init() async throws {
        consul = try await FakeConsul.start()
        let (host, application) = try require(consul.address.cut(at: ":"))
        let ports = Array(Self.freePorts.prefix(3))
        port = ports[0]
        let proxy = """
            {"Kind": "connect-proxy", "ID": "db-1-proxy", "Name": "db-proxy", "Address": "127.0.0.1",
             "Port": \(ports[1]), "Proxy": {"DestinationServiceName": "db", "DestinationServiceID": "db-1",
             "LocalServiceAddress": "\(host)", "LocalServicePort": \(application)}}
            """

        let response = try await consul.send("PUT", "/v1/agent/service/register", body: Array(proxy.utf8))
        try require(response.status == 200, "\(response.text)")
        let options = [
            ["-sidecar-for=db-1"],
            [
                "-service=web",
                "-upstream=db:\(port)",
                "-register",
                "-listen=127.0.0.1:\(ports[2])",
                "-service-addr=127.0.0.1:1",
            ],
        ]

        proxies = try options.map { [address = consul.address] options in
            try TestProcess([BuiltCommand.path, "connect", "proxy", "-http-addr=" + address] + options)
        }

        try await consul.wait(until: "web reaches db", within: .unlimited) {
            try sendRequest("/v1/status/leader").contains("200 OK")
        }
    }

    deinit {
        for proxy in proxies {
            proxy.terminate()
        }
    }

    /// Ports below the ephemeral range, so that no other socket gets them before the proxies do.
    private static var freePorts: some Sequence<UInt16> {
        (20_000..<30_000).shuffled().lazy
            .map { UInt16($0) }
            .filter { port in
                guard let descriptor = try? ListenAddress.tcp(ip: "127.0.0.1", port: port).open() else {
                    return false
                }
                closeDescriptor(descriptor)
                return true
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
        try await consul.wait(for: .healthy("web-proxy"), within: .unlimited)
        proxies[1].terminate()
        try await consul.wait(until: "the proxy is deregistered", within: .unlimited) {
            try await consul.send("GET", "/v1/agent/service/web-proxy").status == 404
        }
    }
}
