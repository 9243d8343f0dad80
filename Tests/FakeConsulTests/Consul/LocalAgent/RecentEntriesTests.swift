// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct RecentEntriesTests {
    @Test func newestEntries_areKept_oldestFirst() {
        var recent = RecentEntries<Int>(capacity: 256)
        expect(recent.entries().isEmpty)

        for number in 0..<300 {
            recent.append(number)
        }

        expectEqual(recent.entries(), Array(44..<300))
        expectEqual(recent.entries(from: 298), [298, 299])
        expect(recent.entries(from: 300).isEmpty)
        expectEqual(recent.count, 300)
    }
}
