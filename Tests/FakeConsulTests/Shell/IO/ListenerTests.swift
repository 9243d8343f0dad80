// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

@Suite(.live)
struct ListenerTests {
    @Test func client_waits_whileTheListenerIsUnreachable() throws {
        let loop = makeEventLoop()
        var admitted: [UInt16] = []
        let listener = try Listener(.tcp(ip: "127.0.0.1", port: 0), on: loop) { descriptor, client in
            admitted.append(client.port)
            closeDescriptor(descriptor)
            loop.stop()
        }

        listener.isReachable = false
        let client = try Sockets.open(AF_INET, .stream)
        defer { closeDescriptor(client) }
        _ = try Sockets.connect(client, to: require(SocketAddress(ip: "127.0.0.1", port: listener.port)))
        expect(!TestClient.wait(client, POLLOUT, 0))

        listener.isReachable = true
        loop.run()
        try expectEqual(admitted, [require(SocketAddress(boundTo: client)).port])

        listener.close()
    }

    /// A new child has copies of all our descriptors. They would take a client's bytes, and keep the port in use.
    @Test func closedPort_isFreeAtOnce_whileAnotherThreadStartsCommands() throws {
        let isRunning = Locked(true)
        defer { isRunning { $0 = false } }
        Threads.start {
            let environment = Environment.all
            while isRunning({ $0 }), let child = try? ChildProcess(inForeground: ["true"], environment: environment) {
                while waitpid(child.id, nil, 0) < 0, errno == EINTR {}
            }
        }

        // DNS has both kinds of socket.
        let server = DNSServer(loop: makeEventLoop(), random: SeededRandom(seed: 1)) { _, _, _, _, _ in }
        defer { server.closeAll() }

        let port = try freePort()
        for _ in 0..<2_000 {
            try expectEqual(server.listen(ip: "127.0.0.1", port: port, as: ListenerID(0)), port)
            server.close(ListenerID(0))
        }
    }
}
