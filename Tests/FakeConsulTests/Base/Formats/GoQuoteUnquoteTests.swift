// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct GoQuoteUnquoteTests {
    @Test(arguments: [
        (#""a\n\t\\\"""#, "a\n\t\\\""),
        (#""\x41\101\u00e9\U0001F600""#, "AAé😀"),
        ("`a\\n\rb`", "a\\nb"),
        ("``", ""),
        (#""""#, ""),
    ])
    func literal_isUnquoted(_ literal: String, text: String) {
        expectEqual(GoQuote.unquote(Array(literal.utf8)), Array(text.utf8))
    }

    @Test(arguments: [
        "", "\"", "\"a", "a", #""\q""#, #""\'""#, #""\x4""#, #""\400""#, #""\ud800""#, #""\U00110000""#, "\"a\nb\"",
        "`a`b`", #""a"b""#,
    ])
    func malformedLiteral_returnsNil(_ literal: String) {
        expectNil(GoQuote.unquote(Array(literal.utf8)))
    }
}
