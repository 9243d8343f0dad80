// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

@Suite(.live)
struct SyslogTests {
    private let folder = TemporaryDirectory()

    @Test func lines_reachADaemonThatHasRestarted() throws {
        let path = folder.path + "/log"
        let address = try require(SocketAddress(unixPath: path))
        let first = try Sockets.open(address.family, .datagram)
        try Sockets.bind(first, to: address)
        let syslog = try Syslog(facility: "local3", paths: [path])
        closeBoundSocket(first)
        try Files.remove(path)

        let second = try Sockets.open(address.family, .datagram)
        defer { closeDescriptor(second) }
        try Sockets.bind(second, to: address)
        syslog.write(Array("again".utf8), at: Instant(nanoseconds: 0))
        var buffer = [UInt8](repeating: 0, count: 1000)
        let count = try buffer.withUnsafeMutableBytes { try Sockets.receive(second, into: $0) }
        expect(String(decoding: buffer.prefix(count), as: UTF8.self), hasSuffix: "again")
    }

    @Test(arguments: [
        ("2006-01-02T15:04:05.000Z [ERROR] agent: a", 155, "agent: a"),
        ("2006-01-02T15:04:05.000Z [WARN]  agent: [ERROR] a", 156, "agent: [ERROR] a"),
        ("2006-01-02T15:04:05.000Z [INFO]  agent: a", 157, "agent: a"),
        ("2006-01-02T15:04:05.000Z [DEBUG] agent: a", 158, "agent: a"),
        ("2006-01-02T15:04:05.000Z [TRACE] agent: a", 159, "agent: a"),
        (#"{"@level":"error"}"#, 157, #"{"@level":"error"}"#),
        (#"{"@level":"info","servers":"[]"}"#, 157, "}"),
    ])
    func lines_areSentWithTheirPriority(_ line: String, _ priority: Int, _ message: String) throws {
        let path = folder.path + "/log"
        let address = try require(SocketAddress(unixPath: path))
        let receiver = try Sockets.open(address.family, .datagram)
        defer { closeDescriptor(receiver) }
        try Sockets.bind(receiver, to: address)
        let syslog = try Syslog(facility: "local3", paths: ["/absent", path])
        syslog.write(Array("\(line)\n".utf8), prefix: "[s1] ", at: Instant(nanoseconds: 1_136_214_245_000_000_000))
        var buffer = [UInt8](repeating: 0, count: 1000)
        let count = try buffer.withUnsafeMutableBytes { try Sockets.receive(receiver, into: $0) }
        let text = String(decoding: buffer.prefix(count), as: UTF8.self)
        expect(text, hasPrefix: "<\(priority)>Jan  2 15:04:05 consul[")
        expect(text, hasSuffix: "]: [s1] \(message)\n")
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
