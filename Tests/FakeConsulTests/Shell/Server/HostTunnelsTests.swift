// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Service instances that forward connections to a program. The test acts as that program.
@Suite(.live)
struct HostTunnelsTests {
    private func start(forward: String) async throws -> (consul: FakeConsul, instances: [SocketAddress]) {
        let consul = try await FakeConsul.start(
            .init(
                configuration: """
                    simulation { instances "web" { count = 2  forward = "\(forward)"  check { ttl = "1h" } } }
                    """
            )
        )

        let addresses = await consul.run { consul in
            consul.host.world.cluster.instances.all.compactMap {
                SocketAddress(ip: $0.address.description, port: UInt16($0.port))
            }
        }

        return (consul, addresses)
    }

    @Test func connection_isACall_andEndsWithItsInstance() async throws {
        let listener = try ListenAddress.tcp(ip: "127.0.0.1", port: 0).open()
        defer { closeDescriptor(listener) }
        let (consul, instances) = try await start(forward: require(SocketAddress(boundTo: listener)).text)
        let clients = try instances.map { try TestClient(to: $0) }
        var programs: [TestClient] = []

        for client in clients {
            try client.send("question")
            try programs.append(TestClient(acceptedBy: listener))
            expectEqual(programs.last?.read(until: "question"), "question")
        }

        try await consul.inject(.crash("web-1"))
        expect(clients[0].isReset())
        expect(programs[0].isReset())

        try programs[1].send("answer")
        expectEqual(clients[1].read(until: "answer"), "answer")

        programs = []
        expectEqual(clients[1].readToEnd(), "")

        clients[1].endOutput()
        try await consul.wait(until: "the call has ended", within: .unlimited) {
            await consul.journal.entries().contains { $0.agent == "web-2" && $0.status == 200 }
        }
        await consul.stop()
    }

    @Test func connection_staysOpen_whenAFailureModeSendsARequest() async throws {
        let listener = try ListenAddress.tcp(ip: "127.0.0.1", port: 0).open()
        defer { closeDescriptor(listener) }
        let (consul, instances) = try await start(forward: require(SocketAddress(boundTo: listener)).text)
        let client = try TestClient(to: instances[0])
        try client.send("request")
        let program = try TestClient(acceptedBy: listener)
        expectEqual(program.read(until: "request"), "request")

        // The first connection and the first request of a failure mode have the same serial.
        try await consul.inject(.fail(.maintenance))
        try await consul.wait(until: "the node is in maintenance mode", within: .unlimited) {
            try await consul.send("GET", "/v1/health/state/critical").text.contains("_node_maintenance")
        }

        try program.send("response")
        expectEqual(client.read(until: "response"), "response")
        await consul.stop()
    }

    @Test func journal_saysWhatToDo_whenNoProgramListens() async throws {
        let (consul, instances) = try await start(forward: "127.0.0.1:1")
        try expect(TestClient(to: instances[0]).isReset())

        try await consul.wait(until: "the call is in the journal", within: .unlimited) {
            await consul.journal.entries().contains {
                $0.status == 502
                    && $0.explanation.contains(
                        "nothing is listening at 127.0.0.1:1: start the program, or change the forward setting"
                    )
            }
        }

        await consul.stop()
    }

    @Test(.enabled(if: TestSystem.reportsClosedSockets, "needs Linux with sock_diag"))
    func journal_hasCalls_thatReachNoInstance() async throws {
        let (consul, instances) = try await start(forward: "")
        try await consul.inject(.crash("web-2"))
        try await consul.wait(until: "the call is in the journal", within: .unlimited) {
            // The system drops reports when other tests close many sockets, so one call is not enough.
            _ = try? TestClient(to: instances[1]).isReset()
            return await consul.journal.entries().contains { $0.agent == "web-2" && $0.isError }
        }

        await consul.stop()
    }
}
