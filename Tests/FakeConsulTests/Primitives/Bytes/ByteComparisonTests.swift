// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulPrimitives

struct ByteComparisonTests {
    /// The lengths cover whole words of eight bytes, and the bytes after them.
    @Test(arguments: [1, 7, 8, 9, 16, 23])
    func difference_isFoundAtEveryPosition(length: Int) {
        let bytes = [UInt8](repeating: 7, count: length)
        expect(bytes.hasSameBytes(as: [UInt8](repeating: 7, count: length)))

        for position in bytes.indices {
            var other = bytes
            other[position] = 0x87
            expectEqual(bytes.commonPrefixLength(with: other), position)
            expect(!bytes.hasSameBytes(as: other))
            expect(!bytes.hasSameBytes(as: Array(bytes.prefix(position))))
            expectLessThan(KVKey(bytes), KVKey(other))
            expectLessThan(KVKey(bytes).prefix(position), KVKey(bytes))
        }
    }
}
