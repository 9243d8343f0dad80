// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Health checks of an agent with a proxy in its environment. The bench's service acts as the proxy.
@Suite(.live)
struct ProxyProbeTests {
    private func bench(_ variable: String, port: UInt16? = nil) throws -> ProbeBench {
        let bench = try ProbeBench()
        let proxy = "u:p@127.0.0.1:\(port ?? bench.port)"
        bench.tasks.environment = { $0 == variable ? proxy : nil }
        return bench
    }

    private func output(_ url: String, _ bench: ProbeBench) throws -> String {
        try require(bench.result(of: ProbeRequest(kind: .http(HTTPProbe(url: url))))).output
    }

    @Test func http_getsTheProxysResponse() throws {
        let bench = try bench("http_proxy")
        try expect(output("http://web.invalid/status/403", bench), contains: "403 Forbidden")
        expectEqual(bench.asked.first?.headers[HTTPHeader("Proxy-Authorization")], "Basic dTpw")
    }

    @Test func unreachableProxy_failsAllButLoopbackChecks() throws {
        let error = "proxyconnect tcp: dial tcp 127.0.0.1:1: connect: connection refused"
        try expect(output("http://web.invalid", bench("HTTP_PROXY", port: 1)), hasSuffix: error)

        let direct = try bench("HTTP_PROXY", port: 1)
        expectEqual(direct.result(of: direct.http("/status/200"))?.status, .passing)
    }

    @Test func httpsAndGRPC_reportARejectedTunnel() throws {
        try expectEqual(output("https://web.invalid", bench("https_proxy")), #"Get "https://web.invalid": Forbidden"#)

        let grpc = try require(bench("https_proxy").result(of: ProbeRequest(kind: .grpc(target: "web.invalid:1"))))
        expect(grpc.output, contains: #"failed to do connect handshake, response: \"HTTP/1.1 403 Forbidden"#)
    }

    @Test func handshake_keepsTheTargetsFirstBytes() throws {
        let proxy = try HTTPProxy.configured(for: "web:1", usesTLS: true) { $0 == "HTTPS_PROXY" ? "proxy" : nil }
        var handshake = ProxyHandshake(try require(proxy), as: .grpc)
        let outcomes = ["HTTP/1.1 200 OK\r\n", "\r\nab"].map { handshake.handle(.received(Array($0.utf8))) }
        expectEqual(outcomes, [nil, .established(Array("ab".utf8))])
    }
}
