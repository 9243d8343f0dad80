// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ProtobufMessageTests {
    @Test func fields_areFoundByNumber() throws {
        let message = try ProtobufMessage([0x08, 0x96, 0x01, 0x12, 7] + Array("testing".utf8) + [0x12, 0])
        expectEqual(message.uint(1), 150)
        try expectEqual(message.texts(2), ["testing", ""])
        try expectEqual(message.text(2), "")
        expectEqual(message.uint(9), 0)
        expectEqual(message.uint(2), 0)
        try expect(message.texts(1).isEmpty)
        try expectNil(message.message(3))
    }

    @Test func repeatedSubmessages_areMerged() throws {
        let message = try ProtobufMessage([0x0a, 2, 8, 1, 0x0a, 2, 16, 2])
        let inner = try require(message.message(1))
        expectEqual(inner.uint(1), 1)
        expectEqual(inner.uint(2), 2)
        try expectEqual(message.messages(1).map { $0.uint(2) }, [0, 2])
    }

    @Test(
        arguments: [
            [0x08],
            [0x0a],
            [0x0a, 2, 0],
            [0x00, 0],
            [0x0b],
            [0x0c],
            [0x09, 0],
            [0x0d, 0],
            [0x0f],
            [0x08] + [UInt8](repeating: 0xff, count: 10),
            [0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1],
        ] as [[UInt8]]
    )
    func brokenBytes_areRejected(_ bytes: [UInt8]) {
        do throws(FormatError) {
            _ = try ProtobufMessage(bytes)
            Issue.record("\(bytes) was taken")
        } catch {
            expectEqual(error.message, "proto: cannot parse invalid wire-format data")
        }
    }

    @Test func invalidUTF8_isRejected() throws {
        let message = try ProtobufMessage([0x0a, 1, 0xff])
        #expect(throws: FormatError("proto: field 1 contains invalid UTF-8")) { try message.text(1) }
    }
}
