// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct RegexParserTests {
    @Test(arguments: [
        ("*", "missing argument to repetition operator: `*`"),
        ("+?", "missing argument to repetition operator: `+?`"),
        ("(?)*", "missing argument to repetition operator: `*`"),
        ("a|*", "missing argument to repetition operator: `*`"),
        ("(*)", "missing argument to repetition operator: `*`"),
        ("(abc", "missing closing ): `(abc`"),
        ("abc)", "unexpected ): `abc)`"),
        ("[a", "missing closing ]: `[a`"),
        ("x[a-z", "missing closing ]: `[a-z`"),
        ("x[", "missing closing ]: `[`"),
        ("[z-a]", "invalid character class range: `z-a`"),
        ("[\\d-\\w-z-a]", "invalid character class range: `z-a`"),
        ("abc\\", "trailing backslash at end of expression: ``"),
        ("a**", "invalid nested repetition operator: `**`"),
        ("a*+", "invalid nested repetition operator: `*+`"),
        ("a{2}*?b", "invalid nested repetition operator: `{2}*?`"),
        ("a{1001}", "invalid repeat count: `{1001}`"),
        ("a{2,1}", "invalid repeat count: `{2,1}`"),
        ("a{99999999999999999999}", "invalid repeat count: `{99999999999999999999}`"),
        ("(a{100}){100}", "invalid repeat count: `{100}`"),
        ("((a{10}){10}){11}?", "invalid repeat count: `{11}?`"),
        ("\\x", "invalid escape sequence: `\\x`"),
        ("\\x{}", "invalid escape sequence: `\\x{}`"),
        ("\\x{110000}", "invalid escape sequence: `\\x{110000`"),
        ("\\q", "invalid escape sequence: `\\q`"),
        ("\\1", "invalid escape sequence: `\\1`"),
        ("\\8", "invalid escape sequence: `\\8`"),
        ("\\é", "invalid escape sequence: `\\é`"),
        ("a\\C", "invalid escape sequence: `\\C`"),
        ("[\\b]", "invalid escape sequence: `\\b`"),
        ("[[:nope:]]", "invalid character class range: `[:nope:]`"),
        ("\\pX", "invalid character class range: `\\pX`"),
        ("\\p", "invalid character class range: `\\p`"),
        ("\\p{Greek}", "invalid character class range: `\\p{Greek}`"),
        ("\\P{L", "invalid character class range: `\\P{L`"),
        ("(?=a)", "invalid or unsupported Perl syntax: `(?=`"),
        ("(?<n>a)", "invalid or unsupported Perl syntax: `(?<`"),
        ("(?P=n)", "invalid or unsupported Perl syntax: `(?P`"),
        ("(?i-)", "invalid or unsupported Perl syntax: `(?i-)`"),
        ("(?i", "invalid or unsupported Perl syntax: `(?i`"),
        ("(?P<n", "invalid named capture: `(?P<n`"),
        ("(?P<>a)", "invalid named capture: `(?P<>`"),
        ("(?P<a-b>a)", "invalid named capture: `(?P<a-b>`"),
    ])
    func invalidInput_isRejected(_ pattern: String, reason: String) {
        let error = #expect(throws: FormatError.self) { try RegularExpression(pattern) }
        expectEqual(error?.message, "error parsing regexp: " + reason)
    }

    @Test func nesting_isLimited() throws {
        func nested(_ depth: Int) -> String {
            String(repeating: "(?:", count: depth) + "a" + String(repeating: ")*", count: depth)
        }
        try expect(RegularExpression(nested(900)).isMatch(""))
        let deep = nested(1100)
        #expect(throws: FormatError("expression nests too deeply", in: deep)) { try RegularExpression(deep) }
    }

    @Test func size_isLimited() throws {
        try expect(!RegularExpression(String(repeating: ".{1000}", count: 30)).isMatch("a"))
        for pattern in [
            String(repeating: ".{1000}", count: 40),
            String(repeating: "a", count: 40_000),
            "(abcdefghij{1}klmnopqrstuvwxyz0123456789){1000}",
        ] {
            #expect(throws: FormatError("expression too large", in: pattern)) { try RegularExpression(pattern) }
        }
    }
}
