// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

@Suite(.live.last, .enabled(if: TestSystem.hasOpenSSL))
struct FakeConsulHTTPSTests {
    private func sendRequest(_ address: String, _ path: String, as name: String? = nil) throws -> String {
        let port = try TestClient.port(of: address)
        let client = try TLSTestClient(port: port, as: name)
        try client.send("GET \(path) HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
        return client.readToEnd()
    }

    @Test func everyAgent_respondsOverTLS() async throws {
        let consul = try await FakeConsul.start(
            .init(
                servers: 2,
                configuration: TLSFixtures.configuration(),
                seed: 1
            )
        )

        for agent in consul.agents {
            let address = try require(agent.httpsAddress)
            try expect(sendRequest(address, "/v1/agent/self"), contains: #""NodeName": "\#(agent.node)""#)
        }

        await consul.stop()
    }

    @Test(arguments: ["", #"server = true  bootstrap_expect = 3  data_dir = "/opt/consul"  ports { https = 8501 }"#])
    func option_givesEveryAgentACertificateForLoopback(configuration: String) async throws {
        let folder = TemporaryDirectory()
        try await withFakeConsul(.init(clients: 1, https: true, configuration: configuration)) { consul in
            let caFile = folder.path + "/ca.pem"
            try Files.replace(caFile, with: Array(require(consul.caCertificate).utf8), syncs: false, mode: 0o644)
            expectEqual(consul.httpsAddress, consul.clients[0].httpsAddress)

            for (agent, host) in [(consul.servers[0], "localhost"), (consul.clients[0], "127.0.0.1")] {
                let port = try TestClient.port(of: agent.httpsAddress)
                let client = try TLSTestClient(port: port, to: host, trusting: caFile)
                try client.send("GET /v1/status/leader HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
                expect(client.readToEnd(), hasPrefix: "HTTP/1.1 200")
            }
        }
    }

    @Test func option_isRejected_besideAConfiguredCertificate() async {
        let error = await #expect(throws: FakeConsulError.self) {
            try await FakeConsul.start(.init(https: true, configuration: TLSFixtures.configuration()))
        }
        expectEqual(error?.field, "https")
    }

    @Test func deprecatedKeys_andVerification_areHonored() async throws {
        let configuration = """
            ports { https = 0 grpc = -1 }
            ca_file = "\(TLSFixtures.path("ca.pem"))"
            cert_file = "\(TLSFixtures.path("server.pem"))"
            key_file = "\(TLSFixtures.path("server-key.pem"))"
            verify_incoming_https = true
            limits { https_handshake_timeout = "1h" }
            """

        let consul = try await FakeConsul.start(.init(configuration: configuration))
        let address = try require(consul.agents[0].httpsAddress)
        try expect(sendRequest(address, "/v1/status/leader", as: "client"), contains: "\"127.0.0.1:8300\"")
        expectEqual((try? sendRequest(address, "/v1/status/leader")) ?? "", "")

        await consul.stop()
    }

    @Test func certificateExpiry_isAMetric_thatChangesHourly() async throws {
        let telemetry = #"telemetry { prometheus_retention_time = "1h"  disable_hostname = true }"#
        let consul = try await FakeConsul.start(
            .init(
                configuration: TLSFixtures.configuration() + telemetry,
                clock: .manual
            )
        )

        func secondsLeft() async throws -> Int {
            let text = try await consul.send("GET", "/v1/agent/metrics?format=prometheus").text
            return Int(try require(Scrape(text)["consul_agent_tls_cert_expiry"]))
        }

        let start = try await secondsLeft()
        // The certificate expires on 2126-10-31. A Float32 has seven significant digits.
        let now = consul.now
        expectLessThan(abs(start - Int(4_949_141_076 - now.seconds)), 1000)

        try await consul.advance(by: .seconds(1800))
        try await expectEqual(secondsLeft(), start)

        try await consul.advance(by: .seconds(86_400 * 3))
        expectLessThan(abs(start - (try await secondsLeft()) - 86_400 * 3), 4000)

        await consul.stop()
    }

    @Test func reload_readsTheCertificatesAgain() async throws {
        let folder = TemporaryDirectory()
        func put(_ name: String) throws {
            for end in [".pem", "-key.pem"] {
                let content = try require(Files.read(TLSFixtures.path(name + end)))
                try Files.replace(folder.path + "/agent" + end, with: content, syncs: false)
            }
        }

        try put("server")
        let files = #"cert_file = "\#(folder.path)/agent.pem" key_file = "\#(folder.path)/agent-key.pem""#
        let consul = try await FakeConsul.start(
            .init(
                configuration: """
                    ports { https = 0 grpc = -1 }
                    limits { https_handshake_timeout = "1h" }
                    tls { defaults { \(files) } }
                    """
            )
        )
        let port = try TestClient.port(of: consul.agents[0].httpsAddress)
        _ = try TLSTestClient(port: port, to: "server.dc1.consul")
        try put("server2")
        try await expectEqual(consul.send("PUT", "/v1/agent/reload").status, 200)

        _ = try TLSTestClient(port: port, to: "server2.dc1.consul")
        expectNil(try? TLSTestClient(port: port, to: "server.dc1.consul"))

        await consul.stop()
    }

    @Test func brokenCertificates_areRejectedAtTheStart() async {
        let configuration =
            "ports { https = 0 grpc = -1 } tls { defaults { cert_file = \"/absent\" key_file = \"/absent\" } }"
        await #expect { _ = try await FakeConsul.start(.init(configuration: configuration)) } throws: { error in
            "\(error)" == "Failed to load cert/key pair: open /absent: no such file or directory"
        }
    }

    @Test func noHTTPSPort_needsNoCertificates() async throws {
        let configuration = """
            ports { grpc = -1 } tls { defaults { cert_file = "/absent" key_file = "/absent" verify_incoming = true } }
            """
        let consul = try await FakeConsul.start(.init(configuration: configuration))
        expectNil(consul.agents[0].httpsAddress)
        await consul.stop()
    }
}
