// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

struct ModelBinaryTests {
    @Test func records_roundTrip() throws {
        let node = try Samples.again(Samples.node).value
        expect(node.isSame(as: Samples.node))
        expectEqual(node.locality, Samples.node.locality)
        expectEqual(node.indexes, Samples.node.indexes)

        let service = try Samples.again(Samples.service).value
        expect(service.isSame(as: Samples.service))
        expectEqual(service.indexes, Samples.service.indexes)

        let check = try Samples.again(Samples.check).value
        expect(check.isSame(as: Samples.check))
        expectEqual(check.indexes, Samples.check.indexes)
        expectEqual(check.type, "http")
        expectEqual(check.interval, "10s")
        expectEqual(check.timeout, "1s")
        expectEqual(check.exposedPort, 21_500)
        try expectEqual(Samples.again(Samples.pair).value, Samples.pair)
        try expectEqual(Samples.again(Samples.session).value, Samples.session)
    }

    @Test func absentAndEmpty_areNotTheSame() throws {
        var service = NodeService(id: "a", name: "a")
        try expectNil(Samples.again(service).value.tags)

        service.tags = []
        service.meta = [:]
        let copy = try Samples.again(service).value
        expectEqual(copy.tags, [])
        expectEqual(copy.meta, [:])
        expectNil(copy.taggedAddresses)
        expectNil(copy.weights)
        try expectNil(Samples.again(Session(id: "s", node: "n")).value.nodeChecks)
        try expectEqual(Samples.again(Session(id: "s", node: "n", nodeChecks: [])).value.nodeChecks, [])
    }

    @Test func json_thatIsNestedTooDeep_isRejected() {
        let text = String(repeating: "[", count: 100_000) + String(repeating: "]", count: 100_000)
        #expect(throws: FormatError.self) { try JSONValue(binaryForm: text.binaryForm) }
    }

    @Test func truncatedInput_throws_atEveryLength() {
        let bytes = Samples.service.binaryForm
        for count in 0..<bytes.count {
            #expect(throws: FormatError.self) { try NodeService(binaryForm: Array(bytes[..<count])) }
        }
    }
}
