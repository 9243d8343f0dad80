// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct HCLRecordTests {
    private func rules(_ text: String, _ field: String = "key") throws -> [String] {
        try HCLRecord(parsing: text).records(field).map {
            "\(try $0.key(for: "Prefix")):\(try $0.string("Policy") ?? "")"
        }
    }

    @Test func blocks_areRecordsWithTheirLabels() throws {
        let text =
            "acl = \"read\"\nkey \"\" { policy = \"read\" }\nkey \"a/\" { Policy = \"deny\" }\nkey_prefix \"b\" {}\n"
        try expectEqual(rules(text), [":read", "a/:deny"])
        try expectEqual(rules(text, "key_prefix"), ["b:"])
        try expectEqual(rules(text, "node"), [])
        try expectEqual(HCLRecord(parsing: text).string("acl"), "read")
        try expectNil(HCLRecord(parsing: text).string("keyring"))
    }

    @Test func json_givesTheSameRecords() throws {
        try expectEqual(
            rules(#"{"key": {"": {"policy": "read"}, "a/": {"policy": "deny"}}}"#),
            [":read", "a/:deny"]
        )
        try expectEqual(
            rules(#"{"key": [{"": {"policy": "read"}}, {"a/": {"policy": "deny"}}], "acl": "x"}"#),
            [":read", "a/:deny"]
        )
        try expectEqual(HCLRecord(parsing: #"{"operator": "write"}"#).string("operator"), "write")
    }

    @Test func unusualBlocks_areReadAsInConsul() throws {
        try expectEqual(rules("key { policy = \"read\" }"), ["policy:read"])
        try expectEqual(rules("key { \"foo\" { policy = \"read\" } }"), ["foo:read"])
        try expectEqual(rules("key \"a\" \"b\" { policy = \"read\" }"), ["a:"])
        try expectEqual(rules("key \"a\" { policy = 5 }"), ["a:5"])
        try expectEqual(rules("key \"a\" { policy = \"read\" policy = \"write\" }"), ["a:write"])
        try expectEqual(rules("nonsense \"a\" { policy = \"read\" }"), [])
    }

    @Test(arguments: [
        ("key = 5", "At 1:7: unknown slice type: *ast.LiteralType"),
        ("key = [\"a\"]", "At 1:8: root.key[0]: not an object type for struct (*ast.LiteralType)"),
        ("key = [{ policy = \"read\" }]", "At 1:10: root.key[0]: Prefix asked for 'key', impossible"),
        ("key \"a\" { policy = true }", "At 1:20: root.key[0].Policy: unknown type for string *ast.LiteralType"),
        ("key \"a\" { policy = [1] }", "At 1:20: root.key[0].Policy: unknown type for string *ast.ListType"),
        ("key {", "At 1:7: object expected closing RBRACE got: EOF"),
    ])
    func invalidInput_isRejected(_ text: String, reason: String) {
        #expect(throws: FormatError(reason)) { try rules(text) }
    }

    @Test func blockInsteadOfString_isRejected() {
        let error = FormatError("At 1:5: root.acl: unknown type for string *ast.ObjectList")
        #expect(throws: error) { try HCLRecord(parsing: "acl \"x\" {}").string("acl") }
    }

    @Test func policiesOfTheDeploymentGuide_areRead() throws {
        let text = """
            agent "" {
              policy = "write"
            }

            node "" {
              policy = "write"
            }

            service "" {
              policy = "write"
            }

            """

        for field in ["agent", "node", "service"] {
            try expectEqual(rules(text, field), [":write"])
        }
    }
}
