// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftMembershipTests {
    private let three = NodeHarness.configuration(3)
    private let two = NodeHarness.configuration(2)

    @Test func latest_isCommitted_whenItsEntryIs() {
        var membership = RaftMembership()
        membership.appended(three, at: 1)
        expect(!membership.isStable)

        membership.committed(upTo: 1)
        expect(membership.isStable)

        membership.appended(two, at: 5)
        membership.committed(upTo: 4)
        expectEqual(membership.committed, three)

        membership.committed(upTo: 7)
        expectEqual(membership.committed, two)
    }

    @Test func truncation_returnsToTheCommittedOne() {
        var membership = RaftMembership()
        membership.appended(three, at: 1)
        membership.committed(upTo: 1)
        membership.appended(two, at: 5)
        membership.truncated(from: 6)
        expectEqual(membership.latest, two)

        membership.truncated(from: 5)
        expectEqual(membership.latest, three)
        expectEqual(membership.latestIndex, 1)
    }
}
