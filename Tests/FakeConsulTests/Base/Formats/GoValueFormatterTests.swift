// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct GoValueFormatterTests {
    private func value(_ text: String) throws -> JSONValue {
        try JSONParser.parse(Array(text.utf8))
    }

    @Test(arguments: [
        ("null", "<nil>", "invalid"),
        ("true", "true", "bool"),
        ("\"a b\"", "a b", "string"),
        ("5", "5", "float64"),
        ("1000000", "1e+06", "float64"),
        ("[1,[\"a\"]]", "[1 [a]]", "[]interface {}"),
        ("{\"b\":null,\"a\":{}}", "map[a:map[] b:<nil>]", "map[string]interface {}"),
    ])
    func json_isShownAsGoReadsIt(_ json: String, _ text: String, _ type: String) throws {
        let go = GoValueFormatter(readsIntegers: false)
        try expectEqual(go.text(value(json)), text)
        try expectEqual(go.type(value(json)), type)
    }

    @Test func integers_stayIntegers_fromHCL() throws {
        let go = GoValueFormatter(readsIntegers: true)
        try expectEqual(go.text(value("1000000")), "1000000")
        try expectEqual(go.type(value("1000000")), "int")
        try expectEqual(go.kind(value("1.5")), "float64")
        try expectEqual(go.kind(value("[]")), "slice")
        try expectEqual(go.kind(value("{}")), "map")
    }
}
