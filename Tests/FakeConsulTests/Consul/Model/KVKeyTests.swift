// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct KVKeyTests {
    @Test func order_isBytewise() {
        let keys: [KVKey] = ["", "a", "a/b", "ab", "b", "z", "\u{e9}"]
        expectEqual(keys.shuffledBySteps().sorted(), keys)
        expectLessThan(KVKey([0x7f]), KVKey([0x80]))
        expectLessThan(KVKey([1, 2, 3, 4, 5, 6, 7, 8, 9]), KVKey([1, 2, 3, 4, 5, 6, 7, 8, 10]))
        expectGreaterThan(KVKey([1, 2, 3, 4, 5, 6, 7, 9]), KVKey([1, 2, 3, 4, 5, 6, 7, 8, 10]))
    }

    @Test func equality_isBytewise() {
        let composed = KVKey("caf\u{e9}")
        let decomposed = KVKey("cafe\u{301}")
        expectNotEqual(composed, decomposed)
        expectEqual(composed.text, decomposed.text)
        expectEqual(Set([composed, decomposed, KVKey("caf\u{e9}")]).count, 2)
    }

    @Test(arguments: 0...20)
    func commonPrefix_isFoundAtEveryLength(length: Int) {
        let shared = [UInt8](repeating: 7, count: length)
        let a = KVKey(shared + [1])
        let b = KVKey(shared + [2, 7, 7, 7, 7, 7, 7, 7, 7, 7])
        expectEqual(a.commonPrefixLength(with: b), length)
        expectEqual(KVKey(shared).commonPrefixLength(with: a), length)
        expect(a.hasPrefix(KVKey(shared)))
        expect(!KVKey(shared).hasPrefix(a))
        expectLessThan(a, b)
    }

    @Test func text_replacesBrokenUTF8() {
        expectEqual(KVKey([0x61, 0xff, 0x62]).text, "a\u{fffd}b")
    }
}

extension Array {
    /// The same elements in another order.
    fileprivate func shuffledBySteps() -> [Element] {
        indices.map { self[($0 * 3 + 1) % count] }
    }
}
