// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// A minimal HTTP/2 server: enough to respond to a ping and to one health check.
private final class FrameServer: ReadinessHandler {
    let port: UInt16
    private let loop: EventLoop
    private let descriptor: Int32
    private let response: [UInt8]
    private var streams: [SocketStream] = []

    /// Each client gets the settings, the response, and an echo of its PING.
    init(loop: EventLoop, response: [UInt8]) throws {
        self.loop = loop
        self.response = response
        descriptor = try ListenAddress.tcp(ip: "127.0.0.1", port: 0).open()
        port = SocketAddress(boundTo: descriptor)?.port ?? 0
        expect(loop.watch(descriptor, self))
    }

    func ready(_ readiness: Readiness) {
        var client = SocketAddress()
        guard let accepted = try? Sockets.accept(descriptor, from: &client) else { return }

        let stream = SocketStream(accepted, loop: loop) { _ in }
        streams.append(stream)
        stream.start()
        let echo = HTTP2Frame(
            type: HTTP2Frame.ping,
            flags: HTTP2Frame.endOrAck,
            payload: Array("fakeping".utf8)
        )

        stream.send(HTTP2Frame(type: HTTP2Frame.settings).bytes + response + echo.bytes)
    }
}

@Suite(.live)
struct HTTP2ProbeTests {
    private func result(_ response: [UInt8], _ kind: (String) -> ProbeRequest.Kind) throws -> ProbeResult? {
        let bench = try ProbeBench()
        let server = try FrameServer(loop: bench.loop, response: response)
        var result = bench.result(of: ProbeRequest(kind: kind("127.0.0.1:\(server.port)")))
        result?.output.replace("\(server.port)", with: "PORT")
        return result
    }

    private func data(_ message: [UInt8]) -> [UInt8] {
        HTTP2Frame(
            type: HTTP2Frame.data,
            stream: 1,
            payload: [0, 0, 0, 0, UInt8(message.count)] + message
        ).bytes
    }

    /// Returns trailers as literals with incremental indexing, the way Go's server sends them.
    private func trailers(_ fields: [(String, String)]) -> [UInt8] {
        var block: [UInt8] = []
        for (name, value) in fields {
            block += [0x40, UInt8(name.utf8.count)] + Array(name.utf8)
            block += [UInt8(value.utf8.count)] + Array(value.utf8)
        }

        let flags = HTTP2Frame.endHeaders | HTTP2Frame.endOrAck
        return HTTP2Frame(type: HTTP2Frame.headers, flags: flags, stream: 1, payload: block).bytes
    }

    @Test func ping_passes_whenItIsEchoed() throws {
        try expectEqual(
            result([]) { .h2Ping(address: $0) },
            ProbeResult(status: .passing, output: "HTTP2 ping was successful")
        )
    }

    @Test func ping_isCritical_whenNothingListens() throws {
        let result = try ProbeBench().result(of: ProbeRequest(kind: .h2Ping(address: "127.0.0.1:1")))
        let message = "Failed to dial to 127.0.0.1:1: dial tcp 127.0.0.1:1: connect: connection refused"
        expectEqual(result, ProbeResult(status: .critical, output: message))
    }

    @Test func ping_isCritical_whenTheServerSpeaksHTTP1() throws {
        let bench = try ProbeBench()
        let result = bench.result(of: ProbeRequest(kind: .h2Ping(address: "127.0.0.1:\(bench.port)")))
        expectEqual(result?.status, .critical)
        expectEqual(result?.output.hasPrefix("HTTP2 ping failed: "), true)
    }

    @Test func grpc_passes_whenServing() throws {
        let response = data([0x08, 1]) + trailers([("grpc-status", "0")])
        try expectEqual(
            result(response) { .grpc(target: $0 + "/svc") },
            ProbeResult(status: .passing, output: "gRPC check 127.0.0.1:PORT/svc: success")
        )
    }

    @Test func grpc_isCritical_whenNotServing() throws {
        let response = data([0x08, 2]) + trailers([("grpc-status", "0")])
        try expectEqual(
            result(response) { .grpc(target: $0) },
            ProbeResult(status: .critical, output: "gRPC 127.0.0.1:PORT serving status: NOT_SERVING")
        )
    }

    @Test func grpc_isCritical_withTheServersMessage() throws {
        let response = trailers([("grpc-status", "5"), ("grpc-message", "unknown%20service")])
        try expectEqual(
            result(response) { .grpc(target: $0) },
            ProbeResult(status: .critical, output: "rpc error: code = NotFound desc = unknown service")
        )
    }

    @Test func grpc_isCritical_whenNothingListens() throws {
        let result = try ProbeBench().result(of: ProbeRequest(kind: .grpc(target: "127.0.0.1:1")))
        let cause = "transport: Error while dialing: dial tcp 127.0.0.1:1: connect: connection refused"
        expectEqual(
            result?.output,
            "rpc error: code = Unavailable desc = connection error: desc = \"\(cause)\""
        )
    }
}
