// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

@Suite(.live)
struct SyslogTests {
    private let folder = TemporaryDirectory()

    @Test func lines_areSentWithTheirPriority() throws {
        let path = folder.path + "/log"
        let address = try require(SocketAddress(unixPath: path))
        let receiver = try Sockets.open(address.family, .datagram)
        defer { closeDescriptor(receiver) }
        try Sockets.bind(receiver, to: address)
        let syslog = try Syslog(facility: "local3", paths: ["/absent", path])
        syslog.write("hello", at: Instant(nanoseconds: 1_136_214_245_000_000_000))
        var buffer = [UInt8](repeating: 0, count: 1000)
        let count = try buffer.withUnsafeMutableBytes { try Sockets.receive(receiver, into: $0) }
        let text = String(decoding: buffer.prefix(count), as: UTF8.self)
        expect(text, hasPrefix: "<157>Jan  2 15:04:05 consul[")
        expect(text, hasSuffix: "]: hello")
    }

    @Test(arguments: ["LOCAL8", "LOCALX", "NOTHING", ""])
    func unknownFacility_isRejected(_ name: String) {
        #expect(throws: IOError("Syslog setup did not succeed within timeout (1m0s).")) {
            _ = try Syslog(facility: name)
        }
    }

    @Test func missingSocket_isRejected() {
        #expect(throws: IOError.self) {
            _ = try Syslog(facility: "LOCAL0", paths: [folder.path + "/none"])
        }
    }
}
