// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ChecksumsTests {
    @Test func crc32_matchesIEEE() {
        expectEqual(CRC32.checksum([]), 0)
        expectEqual(CRC32.checksum(Array("123456789".utf8)), 0xcbf4_3926)
        var sum = CRC32()
        sum.update(Array("12345".utf8))
        sum.update(Array("6789".utf8))
        expectEqual(sum.value, 0xcbf4_3926)
    }
}
