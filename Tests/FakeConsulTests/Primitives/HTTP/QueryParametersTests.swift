// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct QueryParametersTests {
    @Test func pairs_areReadAsInGo() {
        let query = QueryParameters.parse("a=1&b&c=&a=2&&d=x%20y+z&=e&f=g=h")
        expectEqual(query["a"], "1")
        expectEqual(query.all("a"), ["1", "2"])
        expectEqual(query["b"], "")
        expectEqual(query["c"], "")
        expect(query.has("b"))
        expectEqual(query["d"], "x y z")
        expectEqual(query[""], "e")
        expectEqual(query["f"], "g=h")
        expectNil(query["missing"])
        expect(!query.has("missing"))
    }

    @Test func pair_isLeftOut_whenBroken() {
        let query = QueryParameters.parse("a=%zz&b;c=1&%4=2&d=3&e=%")
        expectEqual(query.pairs.map(\.name), ["d"])
        expect(query.isMalformed)
        expect(!QueryParameters.parse("a=1&&b").isMalformed)
    }

    @Test func emptyInput_givesNothing() {
        expect(QueryParameters.parse("").pairs.isEmpty)
    }
}
