// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct PercentEncodingTests {
    @Test func path_keepsPlusAndGivesBytes() {
        expectEqual(PercentEncoding.decodePath("a+b%2F%fF".utf8), Array("a+b/".utf8) + [0xff])
        expectNil(PercentEncoding.decodePath("a%2".utf8))
        expectNil(PercentEncoding.decodePath("%G0".utf8))
    }

    @Test func encoding_matchesGo() {
        expectEqual(PercentEncoding.encodePath("/v1/a b?c#d&e!é"), "/v1/a%20b%3Fc%23d&e%21%C3%A9")
        expectEqual(PercentEncoding.encodeQueryPart("a b&c/~"), "a+b%26c%2F~")
    }
}
