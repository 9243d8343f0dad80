// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

@Suite(.live)
struct MetricsSenderTests {
    /// Receives datagrams, or the data of one connection.
    private final class Collector: ReadinessHandler {
        private(set) var text = ""
        let port: UInt16
        private var descriptor: Int32
        private let isStream: Bool
        private let loop: EventLoop
        private var connection: Int32 = -1

        init(_ loop: EventLoop, isStream: Bool) throws {
            self.loop = loop
            self.isStream = isStream

            if isStream {
                descriptor = try ListenAddress.tcp(ip: "127.0.0.1", port: 0).open()
            } else {
                descriptor = try Sockets.open(SocketFamily.ipv4, .datagram)
                try Sockets.bind(descriptor, to: try require(SocketAddress(ip: "127.0.0.1", port: 0)))
            }

            port = SocketAddress(boundTo: descriptor)?.port ?? 0
            _ = loop.watch(descriptor, self)
        }

        deinit {
            closeDescriptor(descriptor)
        }

        func ready(_ readiness: Readiness) {
            var from = SocketAddress()
            if isStream && connection < 0, let accepted = try? Sockets.accept(descriptor, from: &from) {
                connection = accepted
                _ = loop.watch(accepted, self)
            }

            var buffer = [UInt8](repeating: 0, count: 65536)
            let source = isStream ? connection : descriptor
            while let count = try? buffer.withUnsafeMutableBytes({ try Sockets.receive(source, into: $0) }),
                count > 0
            {
                text += String(decoding: buffer.prefix(count), as: UTF8.self)
            }
        }
    }

    @Test func counters_andGauges_reachTheirCollectors() throws {
        let loop = makeEventLoop()
        let collectors = [
            try Collector(loop, isStream: false),
            try Collector(loop, isStream: true),
            try Collector(loop, isStream: false),
        ]

        let hcl = """
            telemetry { statsd_address = "127.0.0.1:\(collectors[0].port)"
              statsite_address = "127.0.0.1:\(collectors[1].port)" dogstatsd_addr = "127.0.0.1:\(collectors[2].port)"
              dogstatsd_tags = ["env:test"] disable_hostname = true }
            """

        let configuration = try load(["-dev", "-hcl=\(hcl)"]).configuration
        let host = Host(loop: loop, plan: WorldPlan(configuration, seed: 1))
        let request = try require(Request(method: "GET", target: "/v1/kv/a", headers: [], body: []))
        host.send(request) { _ in }
        host.world.cluster.advance(to: host.now + .seconds(11))
        let isDone = {
            collectors.allSatisfy { $0.text.contains("api.http") && $0.text.contains("server.isLeader") }
        }

        func poll() {
            if isDone() {
                loop.stop()
            } else {
                loop.schedule(after: .milliseconds(2), poll)
            }
        }

        poll()
        loop.schedule(after: .unlimited) { loop.stop() }
        loop.run()
        expect(isDone())
        expect(collectors[0].text, contains: "consul.raft.peers:1.000000|g\n")
        expect(collectors[1].text, contains: "consul.api.http.GET.v1_kv_:")
        expect(collectors[2].text, contains: "|ms|#env:test,method:GET,path:v1_kv_\n")

        host.close()
    }
}
