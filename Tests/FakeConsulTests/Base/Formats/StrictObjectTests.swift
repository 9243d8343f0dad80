// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct StrictObjectTests {
    private func object(_ json: String) throws -> StrictObject {
        try StrictObject(Array(json.utf8))
    }

    @Test func fields_areTakenOnce_andTheRestIsRejected() throws {
        var object = try object(#"{"a": "x", "n": 7, "t": true, "d": "1.5s", "l": ["p"], "o": {"i": 1}, "null": null}"#)
        let text = try object.text("a")
        expectEqual(text, "x")

        let again = try object.text("a")
        expectNil(again)

        let number = try object.integer("n", in: 0...10)
        expectEqual(number, 7)

        let flag = try object.bool("t")
        expectEqual(flag, true)

        let duration = try object.duration("d")
        expectEqual(duration, .milliseconds(1500))

        let list = try object.texts("l", upTo: 1)
        expectEqual(list, ["p"])

        let null = try object.text("null")
        expectNil(null)
        let error = #expect(throws: FakeConsulError.self) { try object.finish() }
        expect(error?.description ?? "", hasPrefix: "o: unknown field; valid fields are a, ")

        let found = try object.object("o")
        var inner = try require(found)
        #expect(throws: FakeConsulError("must be an integer from 2 to 3, not 1", field: "o.i")) {
            try inner.integer("i", in: 2...3)
        }

        try object.finish()
    }

    @Test func wrongKinds_areNamed() throws {
        var object = try object(#"{"a": 1, "l": ["x", 2], "long": ["1", "2", "3"]}"#)
        #expect(throws: FakeConsulError("must be a string, not 1", field: "a")) { try object.text("a") }
        #expect(throws: FakeConsulError("must be a string, not 2", field: "l[1]")) { try object.texts("l", upTo: 9) }
        #expect(throws: FakeConsulError("must have at most 2 elements", field: "long")) {
            try object.texts("long", upTo: 2)
        }
        #expect(throws: FakeConsulError.self) { try StrictObject(Array("{} x".utf8)) }
    }
}
