// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// The blocking client that commands use to send requests to an agent.
@Suite(.live)
struct AgentClientTests {
    @Test func response_isComplete_evenWithAPathPrefix() throws {
        let server = try TestHTTPServer()
        let client = try AgentClient(address: "http://127.0.0.1:\(server.port)/proxy")
        let response = try client.send("PUT", "/a?b", Array("12345".utf8))
        expectEqual(response.status, 200)
        expectEqual(response.text, "PUT /proxy/a 5")
        expectEqual(response.header("content-length"), "14")
        expectEqual(client.url(of: "/a"), "http://127.0.0.1:\(server.port)/proxy/a")
        try expectEqual(client.redirected.send("GET", "/a").text, "GET /a 0")

        server.stop()
    }

    /// The server stands in for the proxy. Nothing listens at the agent's address.
    @Test func proxy_getsTheWholeURL() throws {
        let server = try TestHTTPServer()
        let proxy = "http://me:secret@127.0.0.1:\(server.port)"
        let client = try AgentClient(address: "192.0.2.1:8500") { $0 == "HTTP_PROXY" ? proxy : nil }
        try expect(client.send("GET", "/a").text, hasSuffix: "/a 0")
        server.stop()
    }

    @Test func proxy_isTheOneThatGoWouldTake() throws {
        let environment = [
            "http_proxy": "proxy:3128",
            "HTTPS_PROXY": "http://me@[::1]",
            "NO_PROXY": "10.0.0.0/8, .inside.example,db.example:80, 192.0.2.7,*.wild.example",
        ]

        let cases: [(target: String, usesTLS: Bool, proxy: String?)] = [
            ("consul.example:8500", false, "proxy:3128"),
            ("consul.example:8501", true, "[::1]:80"),
            ("localhost:8500", false, nil),
            ("127.0.0.9:8500", false, nil),
            ("10.1.2.3:8500", false, nil),
            ("a.inside.example:1", false, nil),
            ("inside.example:1", false, "proxy:3128"),
            ("DB.example:80", false, nil),
            ("x.db.example:80", false, nil),
            ("db.example:81", false, "proxy:3128"),
            ("192.0.2.7:1", true, nil),
            ("192.0.2.8:1", false, "proxy:3128"),
            ("a.wild.example:1", false, nil),
        ]

        for (target, usesTLS, proxy) in cases {
            let found = try HTTPProxy.configured(for: target, usesTLS: usesTLS) { environment[$0] }
            expectEqual(found?.address, proxy, target)
            expectEqual(found?.authorization, proxy == "[::1]:80" ? "Basic bWU6" : nil)
        }
    }

    @Test func chunks_arriveUntilTheCallerStops() throws {
        let server = try TestHTTPServer()
        var count = 0
        let client = try AgentClient(address: "127.0.0.1:\(server.port)")
        try expectEqual(client.send("GET", "/big").body.count, 8 << 20)

        let response = try client.send("GET", "/big") { piece in
            count += piece.count
            return count < 1 << 20
        }
        expect(response.body.isEmpty)
        expect(count, isIn: 1 << 20..<8 << 20)

        server.stop()
    }

    /// A server that verifies its clients sends nothing after the handshake until it gets a request.
    @Test(.enabled(if: TestSystem.hasOpenSSL), arguments: [false, true])
    func https_worksWithAndWithoutVerifiedClients(_ verifies: Bool) throws {
        let acceptor = try TLSAcceptor(TLSFixtures.settings(verifies: verifies), timeout: .unlimited)
        let server = try TestHTTPServer(tls: acceptor)
        var tls = AgentClient.TLS()
        tls.caFile = TLSFixtures.path("ca.pem")
        tls.certFile = TLSFixtures.path("client.pem")
        tls.keyFile = TLSFixtures.path("client-key.pem")
        let client = try AgentClient(address: "https://localhost:\(server.port)", tls: tls)
        try expectEqual(client.send("GET", "/a").text, "GET /a 0")

        server.stop()
    }

    @Test(.enabled(if: TestSystem.hasOpenSSL))
    func endOfTheHandshake_isAnError() throws {
        let listener = try ListenAddress.tcp(ip: "127.0.0.1", port: 0).open()
        let address = try require(SocketAddress(boundTo: listener))
        Threads.start {

            var client = address
            guard TestClient.wait(listener, POLLIN),
                let accepted = try? Sockets.accept(listener, from: &client)
            else {
                return
            }

            Sockets.endOutput(accepted)
            while TestClient.wait(accepted, POLLIN),
                let bytes = try? Sockets.receive(accepted, maxBytes: 4096),
                !bytes.isEmpty
            {}

            Sockets.resetOnClose(accepted)
            closeDescriptor(accepted)
            closeDescriptor(listener)
        }

        let client = try AgentClient(address: "https://" + address.text)
        #expect { try client.send("GET", "/") } throws: { "\($0)" == "EOF" }
    }

    @Test func missingPort_isThatOfTheScheme() {
        expectEqual(AgentClient.withPort("localhost", isSecure: false), "localhost:80")
        expectEqual(AgentClient.withPort("localhost", isSecure: true), "localhost:443")
        expectEqual(AgentClient.withPort("[::1]", isSecure: false), "[::1]:80")
        expectEqual(AgentClient.withPort("[::1]:8500", isSecure: false), "[::1]:8500")
    }

    @Test(arguments: [
        ("", "a:1 is not a control address: it responded with status 404"),
        ("Invalid URL path: if attempting to use the HTTP API, use the /v1/ prefix", "a:1 is not a control address"),
        ("no such fault", "Simulation at a:1: no such fault"),
    ])
    func errorAtAControlAddress_isExplained(body: String, message: String) {
        let error = CommandError(ConsulResponse(.text(body, .notFound)), fromControlAddress: "a:1")
        expect(error.message, hasPrefix: message)
    }
}
