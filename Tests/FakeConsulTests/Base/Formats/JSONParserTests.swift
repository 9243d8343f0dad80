// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct JSONParserTests {
    private func errorMessage(_ text: String, _ framing: JSONParser.Framing) -> String? {
        do {
            _ = try JSONParser.parse(Array(text.utf8), framing)
            return nil
        } catch {
            return error.message
        }
    }

    private func parsed(_ text: String) throws -> JSONValue {
        try JSONParser.parse(Array(text.utf8), .whole)
    }

    @Test func values_areRead() throws {
        let text = " { \"a\" : [ 1 , -2.5e+3, true,false ,null ] , \"a\":\"x\", \"\":{} }\n"
        try expectEqual(
            parsed(text),
            .object([
                (
                    name: "a",
                    value: .array([
                        .number("1"),
                        .number("-2.5e+3"),
                        .bool(true),
                        .bool(false),
                        .null,
                    ])
                ),
                (name: "a", value: .string("x")),
                (name: "", value: .object([])),
            ])
        )
        try expectEqual(parsed("0"), .number("0"))
        try expectEqual(parsed("[]"), .array([]))
    }

    @Test(arguments: [
        (#""\"\\\/\b\f\n\r\t""#, "\"\\/\u{8}\u{c}\n\r\t"),
        (#""\u0041\u00e9\u20AC\ud83d\ude00""#, "Aé€😀"),
        (#""\ud83d""#, "\u{fffd}"),
        (#""\ude00\ud83dx""#, "\u{fffd}\u{fffd}x"),
        (#""\ud83d\u0041""#, "\u{fffd}A"),
        (#""\ud83d\ud83d\ude00""#, "\u{fffd}😀"),
        (#""\u0000""#, "\0"),
        (#""é😀""#, "é😀"),
    ])
    func string_isUnescaped(_ text: String, _ value: String) throws {
        try expectEqual(parsed(text), .string(value))
    }

    @Test func invalidUTF8_becomesOneReplacementPerByte() throws {
        let bytes = [0x22, 0x61, 0xe2, 0x82, 0x62, 0xff, 0xed, 0xa0, 0x80, 0x22].map { UInt8($0) }
        let expected = "a\u{fffd}\u{fffd}b\u{fffd}\u{fffd}\u{fffd}\u{fffd}"
        try expectEqual(JSONParser.parse(bytes), .string(expected))
    }

    /// Go's `json.Unmarshal`.
    @Test(arguments: [
        ("", "unexpected end of JSON input"),
        ("  ", "unexpected end of JSON input"),
        ("junk", "invalid character 'j' looking for beginning of value"),
        ("not json", "invalid character 'o' in literal null (expecting 'u')"),
        ("tru", "invalid character ' ' in literal true (expecting 'e')"),
        ("falsy", "invalid character 'y' in literal false (expecting 'e')"),
        ("{", "unexpected end of JSON input"),
        ("{\"a\"", "unexpected end of JSON input"),
        ("{\"a\" 1}", "invalid character '1' after object key"),
        ("{\"a\"}", "invalid character '}' after object key"),
        ("{\"a\":}", "invalid character '}' looking for beginning of value"),
        ("{\"a\":1]", "invalid character ']' after object key:value pair"),
        ("{\"a\":1,}", "invalid character '}' looking for beginning of object key string"),
        ("{a:1}", "invalid character 'a' looking for beginning of object key string"),
        ("[1 2]", "invalid character '2' after array element"),
        ("[1,]", "invalid character ']' looking for beginning of value"),
        ("[1}", "invalid character '}' after array element"),
        ("1 2", "invalid character '2' after top-level value"),
        ("01", "invalid character '1' after top-level value"),
        ("{} x", "invalid character 'x' after top-level value"),
        ("-", "invalid character ' ' in numeric literal"),
        ("-x", "invalid character 'x' in numeric literal"),
        ("1.", "invalid character ' ' after decimal point in numeric literal"),
        ("[1.]", "invalid character ']' after decimal point in numeric literal"),
        ("1e+x", "invalid character 'x' in exponent of numeric literal"),
        ("\"a", "unexpected end of JSON input"),
        ("\"\\", "invalid character ' ' in string escape code"),
        ("\"\\x\"", "invalid character 'x' in string escape code"),
        ("\"\\u12g4\"", "invalid character 'g' in \\u hexadecimal character escape"),
        ("\"a\nb\"", "invalid character '\\n' in string literal"),
        ("\"a\u{1}b\"", "invalid character '\\x01' in string literal"),
        ("'a'", "invalid character '\\'' looking for beginning of value"),
        ("[\"a\"\"", "invalid character '\"' after array element"),
        ("\\", "invalid character '\\\\' looking for beginning of value"),
        ("é", "invalid character 'Ã' looking for beginning of value"),
        ("\u{20ac}", "invalid character 'â' looking for beginning of value"),
        ("\u{7f}", "invalid character '\\x7f' looking for beginning of value"),
    ])
    func whole_throwsGoErrors(_ text: String, _ message: String) {
        expectEqual(errorMessage(text, .whole), message)
    }

    @Test func stream_distinguishesEmptyFromTruncated() {
        expectEqual(errorMessage("", .stream), "EOF")
        expectEqual(errorMessage(" \n\t\r", .stream), "EOF")
        expectEqual(errorMessage("{\"a\":", .stream), "unexpected EOF")
        expectEqual(errorMessage("tru", .stream), "unexpected EOF")
        expectEqual(errorMessage("\"\\", .stream), "unexpected EOF")
        expectEqual(errorMessage("[1", .stream), "unexpected EOF")
    }

    @Test func stream_ignoresWhatFollowsTheFirstValue() throws {
        for text in ["{\"a\":1}junk", "{\"a\":1} {", "{\"a\":1}}"] {
            try expectEqual(
                JSONParser.parse(Array(text.utf8)),
                .object([(name: "a", value: .number("1"))])
            )
        }

        try expectEqual(JSONParser.parse(Array("12x".utf8)), .number("12"))
        try expectEqual(JSONParser.parse(Array("nullnull".utf8)), .null)
    }

    @Test func nesting_isLimitedAsInGo() throws {
        let deep = String(repeating: "[", count: 10_000) + String(repeating: "]", count: 10_000)
        expectEqual(errorMessage(deep, .whole), "exceeded max depth: fake-consul reads JSON with at most 500 levels")
        expectEqual(errorMessage("[" + deep + "]", .whole), "invalid character '[' exceeded max depth")
        expectEqual(
            errorMessage(String(repeating: "{\"a\":", count: 200_000), .stream),
            "invalid character '{' exceeded max depth"
        )

        // Errors before the limit are still reported.
        expectEqual(
            errorMessage(String(repeating: "[", count: 10_000) + "x", .whole),
            "invalid character 'x' looking for beginning of value"
        )
    }

    @Test func deepestDocument_isKeptWhole_evenIfItIsStoredInsideAnother() throws {
        let deepest = String(repeating: "[", count: 500) + "1" + String(repeating: "]", count: 500)
        try expectEqual(parsed(deepest).orderedJSON, deepest)
        #expect(throws: FormatError.self) { try parsed("[" + deepest + "]") }

        let wrapped = JSONValue.array([try parsed(deepest)])
        try expectEqual(JSONValue(binaryEncoding: wrapped.binaryEncoding), wrapped)
    }

    @Test func largeArray_isParsedCompletely() throws {
        let element = "{\"name\":\"value\",\"n\":[1,2,3]},"
        let text = "[" + String(repeating: element, count: 20_000) + "0]"
        guard case .array(let elements) = try parsed(text) else { return expect(Bool(false)) }
        expectEqual(elements.count, 20_001)
    }
}
