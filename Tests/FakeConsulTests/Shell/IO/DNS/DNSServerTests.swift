// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// DNS over sockets.
@Suite(.live)
struct DNSServerTests {
    private static func packet(_ name: String, _ type: DNSType = .a, id: UInt16 = 7) -> [UInt8] {
        DNSEncoder.encode(DNSSamples.question(name, type, id: id), compresses: false) ?? []
    }

    private static func start(
        _ configuration: String = "",
        servers: Int? = nil
    ) async throws -> FakeConsul {
        let consul = try await FakeConsul.start(.init(servers: servers, configuration: configuration, seed: 1))
        await consul.removeTimeouts()
        return consul
    }

    @Test func datagrams_getResponses() async throws {
        let consul = try await Self.start()
        let client = try DNSTestClient(port: try TestClient.port(of: consul.agents[0].dnsAddress))
        for id: UInt16 in 1...50 {
            try client.send(Self.packet("consul.service.consul", id: id))
            let reply = try DNSDecoder.decode(try require(client.receive()))
            expectEqual(reply.id, id)
            expectEqual(reply.answers.map(\.text), ["consul.service.consul. 0 A 127.0.0.1"])
        }

        await consul.stop()
    }

    @Test func streams_takeMessagesInChunks_andInARow() async throws {
        let consul = try await Self.start()
        let client = try DNSTestClient(
            port: try TestClient.port(of: consul.agents[0].dnsAddress),
            isTCP: true
        )

        let packets = (1...20).map { Self.packet("consul.service.consul", id: $0) }
        let bytes = packets.flatMap { [UInt8($0.count >> 8), UInt8($0.count)] + $0 }
        try client.send(Array(bytes[..<5]))
        try client.send(Array(bytes[5...]))

        for id: UInt16 in 1...20 {
            let reply = try DNSDecoder.decode(try require(client.receiveMessage()))
            expectEqual(reply.id, id)
            expectEqual(reply.answers.count, 1)
        }

        client.endOutput()
        expectNil(client.receive())

        await consul.stop()
    }

    @Test func streams_areClosedAfter128Messages() async throws {
        let consul = try await Self.start()
        let client = try DNSTestClient(
            port: try TestClient.port(of: consul.agents[0].dnsAddress),
            isTCP: true
        )

        let packet = Self.packet("consul", .soa)
        let message = [UInt8(packet.count >> 8), UInt8(packet.count)] + packet
        try client.send(Array(repeatElement(message, count: 130).joined()))

        var count = 0
        while client.receiveMessage() != nil {
            count += 1
        }

        expectEqual(count, 128)
        await consul.stop()
    }

    @Test func eachAgent_hasItsOwnPort_thatClosesWithItsProcess() async throws {
        let consul = try await Self.start(servers: 3)
        let ports = try consul.agents.map { try TestClient.port(of: $0.dnsAddress) }
        expectEqual(Set(ports).count, 3)

        let crash = try await consul.inject(.crash(.named("s2")))
        let client = try DNSTestClient(port: ports[1])
        try? client.send(Self.packet("consul", .soa))
        expectNil(client.receive(waiting: 300))

        await crash.undo()
        let again = try DNSTestClient(port: ports[1])
        try again.send(Self.packet("consul", .soa))
        expect(again.receive() != nil)

        await consul.stop()
    }

    @Test func noPort_whereTheConfigurationSaysSo() async throws {
        let consul = try await Self.start("ports { dns = -1 }")
        expectNil(consul.agents[0].dnsAddress)
        await consul.stop()
    }

    @Test func otherQuestions_goToTheResolver() async throws {
        let outside = try await Self.start(#"domain = "example""#)
        let address = try require(outside.agents[0].dnsAddress)
        let consul = try await Self.start(#"recursors = ["\#(address)"]  dns_config { recursor_timeout = "1h" }"#)
        for isTCP in [false, true] {
            let client = try DNSTestClient(
                port: try TestClient.port(of: consul.agents[0].dnsAddress),
                isTCP: isTCP
            )

            let packet = Self.packet("consul.service.example")
            try client.send((isTCP ? [0, UInt8(packet.count)] : []) + packet)
            let bytes = try require(isTCP ? client.receiveMessage() : client.receive())
            try expectEqual(
                DNSDecoder.decode(bytes).answers.map(\.text),
                ["consul.service.example. 0 A 127.0.0.1"]
            )
        }

        await outside.stop()
        let client = try DNSTestClient(port: try TestClient.port(of: consul.agents[0].dnsAddress))
        try client.send(Self.packet("consul.service.example"))
        try expectEqual(DNSDecoder.decode(try require(client.receive())).code, .serverFailure)

        await consul.stop()
    }

    @Test func hostileStreams_leaveItServing() async throws {
        let consul = try await Self.start()
        let port = try TestClient.port(of: consul.agents[0].dnsAddress)
        let hostile: [[UInt8]] = [
            [0],
            [0, 0],
            [0xff, 0xff, 1, 2],
            Array(repeating: 0xff, count: 70_000),
            [0, 12] + Array(repeating: 0, count: 12),
        ]

        for bytes in hostile {
            let client = try DNSTestClient(port: port, isTCP: true)
            try? client.send(bytes)
            client.endOutput()
            _ = client.receive(waiting: 100)
        }

        let client = try DNSTestClient(port: port)
        try client.send(Self.packet("consul", .soa))
        expect(client.receive() != nil)

        await consul.stop()
    }

    @Test func datagramsThatArriveTogether_areHandledInEitherOrder() throws {
        func order(seed: UInt64) throws -> [UInt8] {
            var handled: [UInt8] = []
            let server = DNSServer(loop: makeEventLoop(), random: SeededRandom(seed: seed)) { packet, _, _, _, _ in
                handled += packet
            }
            defer { server.closeAll() }

            let port = try freePort()
            let socket = try DNSDatagrams(ip: "127.0.0.1", port: port, ListenerID(0), server)
            defer { socket.close() }

            let client = try DNSTestClient(port: port)
            for pair in 1...40 {
                try client.send([1])
                try client.send([2])
                while handled.count < pair * 2 {
                    socket.ready(Readiness())
                }
            }
            return stride(from: 0, to: handled.count, by: 2).map { handled[$0] }
        }

        try expectEqual(Set(order(seed: 1)), [1, 2])
        try expectNotEqual(order(seed: 1), order(seed: 2))
    }
}

/// A blocking DNS client of the tests.
private final class DNSTestClient {
    private let socket: TestClient
    private var input: [UInt8] = []

    init(port: UInt16, isTCP: Bool = false) throws {
        socket = try TestClient(port: port, isTCP ? .stream : .datagram)
    }

    func send(_ bytes: [UInt8]) throws {
        try socket.send(bytes)
    }

    func endOutput() {
        socket.endOutput()
    }

    /// Returns nil at EOF, after an error, or on timeout.
    func receive(waiting time: Int32? = nil) -> [UInt8]? {
        socket.readSome(waiting: time)
    }

    /// The next message of a stream.
    func receiveMessage() -> [UInt8]? {
        while true {
            if input.count >= 2 {
                let length = Int(input[0]) << 8 | Int(input[1])
                if input.count >= 2 + length {
                    defer { input.removeFirst(2 + length) }
                    return Array(input[2..<(2 + length)])
                }
            }

            guard let more = receive() else { return nil }
            input += more
        }
    }
}
