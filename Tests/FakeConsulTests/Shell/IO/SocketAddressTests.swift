// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct SocketAddressTests {
    @Test(arguments: [
        ("127.0.0.1", "127.0.0.1:8500"),
        ("::1", "[::1]:8500"),
        ("0.0.0.0", "0.0.0.0:8500"),
        ("fe80:0::1", "[fe80::1]:8500"),
        ("::ffff:10.0.0.1", "10.0.0.1:8500"),
    ])
    func text_isGos(_ ip: String, _ text: String) throws {
        let address = try require(SocketAddress(ip: ip, port: 8500))
        expectEqual(address.text, text)
        expectEqual(address.port, 8500)
    }

    @Test func address_isNil_whenNotInDigits() {
        expectNil(SocketAddress(ip: "localhost", port: 1))
        expectNil(SocketAddress(ip: "1.2.3", port: 1))
        expectNil(SocketAddress(unixPath: String(repeating: "x", count: 200)))
    }

    @Test func unixAddress_hasConsulsText() throws {
        try expectEqual(require(SocketAddress(unixPath: "/run/x")).text, "@")
    }
}
