// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

@Suite(
    .live,
    .enabled(
        if: TestSystem.reportsClosedSockets && TestSystem.hasSeveralLoopbackAddresses,
        "needs Linux with sock_diag"
    )
)
struct FailedCallsTests {
    /// An address that no other test uses.
    private static let ip = "127.65.3.7"

    @Test func onlyAttemptsThatFailed_areReported() throws {
        let loop = makeEventLoop()
        var reported: [FailedCalls.Call] = []
        let calls = try require(
            FailedCalls(on: loop) { call in
                if call.ip.description == Self.ip {
                    reported.append(call)
                }
            }
        )
        defer { calls.close() }

        let listener = try ListenAddress.tcp(ip: Self.ip, port: 0).open()
        let address = try require(SocketAddress(boundTo: listener))
        var connected: TestClient? = try TestClient(to: address)
        try TestClient(acceptedBy: listener).reset()
        closeBoundSocket(listener)
        expectEqual(connected?.isReset(), true)

        connected = nil
        var failed: [FailedCalls.Call] = []
        // The system drops reports when other programs close many sockets, so keep calling until both kinds are in.
        while Set(reported.map(\.port)).count < 2, loop.clock.now - loop.now < .unlimited {
            for isBlocking in [false, true] {
                let client = try Sockets.open(AF_INET, .stream)
                defer { closeDescriptor(client) }

                if isBlocking {
                    _ = fcntl(client, F_SETFL, 0)
                }

                _ = try? Sockets.connect(client, to: address)
                let clientPort = try require(SocketAddress(boundTo: client)).port
                let port = isBlocking ? 0 : address.port
                failed.append(FailedCalls.Call(clientPort: clientPort, ip: IPAddress(v4: 0x7f41_0307), port: port))
            }

            sched_yield()
            calls.ready(Readiness(isReadable: true))
        }

        expectEqual(Set(reported.map(\.port)), [0, address.port])
        expectEqual(reported.filter { !failed.contains($0) }, [])
    }
}
