// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct SortedMapTests {
    @Test func keys_areInTheOrderOfTheirBytes() {
        let map: StringMap = ["b": "1", "a": "2", "B": "3", "é": "4", "ab": "5"]
        expectEqual(map.keys, ["B", "a", "ab", "b", "é"])
        expectEqual(map["ab"], "5")
        expectNil(map["c"])
        expectEqual(StringMap(["b": "1", "a": "2"]).keys, ["a", "b"])
    }

    @Test func canonicallyEquivalentKeys_areTwo() {
        var map: StringMap = ["\u{e9}": "composed"]
        map["e\u{301}"] = "decomposed"
        expectEqual(map.count, 2)
        expectEqual(map["\u{e9}"], "composed")
        let other: StringMap = ["e\u{301}": "composed", "\u{e9}": "decomposed"]
        expectNotEqual(map, other)
    }

    @Test func setting_replacesAndRemoves() {
        var map: StringMap = ["a": "1", "a": "2"]
        expectEqual(map["a"], "2")
        expectEqual(map.count, 1)
        map["a"] = nil
        map["none"] = nil
        expect(map.isEmpty)
    }

    @Test func filter_matches_whenEveryPairIsPresent() {
        let map: StringMap = ["os": "linux", "rack": "r1"]
        expect(map.satisfies([("os", "linux"), ("rack", "r1")]))
        expect(map.satisfies([]))
        expect(!map.satisfies([("os", "bsd")]))
        expect(!map.satisfies([("zone", "")]))
    }

    @Test func pairs_areSorted_andTheLastDuplicateWins() {
        let map = SortedMap([("b", 1), ("a", 2), ("b", 3), ("é", 4), ("e\u{301}", 5), ("b", 6), ("a", 7)])
        expectEqual(map.keys.map { Array($0.utf8) }, ["a", "b", "e\u{301}", "é"].map { Array($0.utf8) })
        expectEqual(map.pairs.map(\.value), [7, 6, 5, 4])
        expect(SortedMap([(key: String, value: Int)]()).isEmpty)
    }
}
