// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul

@Suite(.live, .enabled(if: FailedCalls.areReported))
struct FailedCallsTests {
    /// An address that no other test uses.
    private static let ip = "127.65.3.7"

    /// The system drops reports when other programs close many sockets.
    @Test(.retried(ifSlowerThan: .seconds(10)))
    func onlyAttemptsThatFailed_areReported() throws {
        let loop = makeEventLoop()
        let found = Locked<[FailedCalls.Call]>([])
        let calls = try require(
            FailedCalls(on: loop) { call in
                if call.ip.description != Self.ip {
                    return
                }

                found { $0.append(call) }
                if found({ $0.count }) == 2 {
                    loop.stop()
                }
            }
        )

        let listener = try ListenAddress.tcp(ip: Self.ip, port: 0).open()
        let address = try require(SocketAddress(boundTo: listener))
        var connected: TestClient? = try TestClient(to: address)
        try TestClient(acceptedBy: listener).reset()
        closeDescriptor(listener)
        expectEqual(connected?.isReset(), true)

        connected = nil
        let ports = try [false, true].map { isBlocking in
            let client = try Sockets.open(AF_INET, .stream)
            defer { closeDescriptor(client) }

            if isBlocking {
                _ = fcntl(client, F_SETFL, 0)
            }

            _ = try? Sockets.connect(client, to: address)
            return try require(SocketAddress(boundTo: client)).port
        }

        loop.schedule(after: .seconds(10)) { loop.stop() }
        loop.run()
        calls.close()
        let expected = zip(ports, [address.port, 0]).map {
            FailedCalls.Call(clientPort: $0, ip: IPAddress(v4: 0x7f41_0307), port: $1)
        }
        expectEqual(found { $0.sorted { $0.port > $1.port } }, expected)
    }
}

extension FailedCalls {
    /// True if this system reports failed connection attempts.
    static let areReported = FailedCalls(on: makeEventLoop()) { _ in }.map { $0.close() } != nil
}
