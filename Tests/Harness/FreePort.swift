// SPDX-License-Identifier: MIT

import FakeConsulLibC

@testable import FakeConsul

private let unusedPorts = Locked((UInt16(10_000)..<16_000).shuffled())

/// Returns a free port on the loopback address, never the same one twice. It is below the ephemeral range, so that no
/// other socket gets it before the test listens there.
func freePort() throws -> UInt16 {
    while let port = unusedPorts({ $0.popLast() }) {
        if let descriptor = try? ListenAddress.tcp(ip: "127.0.0.1", port: port).open() {
            closeBoundSocket(descriptor)
            return port
        }
    }

    throw IOError("no port is free")
}
