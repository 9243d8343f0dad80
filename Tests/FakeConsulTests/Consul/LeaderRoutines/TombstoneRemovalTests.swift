// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct TombstoneRemovalTests {
    private let leader: TestLeader

    init() throws {
        leader = try TestLeader()
    }

    private func writeAndDelete(_ key: String) {
        var pair = KVPair()
        pair.key = KVKey(key)
        leader.propose(.kv(.set, pair))
        leader.propose(.kv(.delete, KVPair(key: pair.key)))
    }

    private var count: Int { leader.store.kv.tombstones.count }

    @Test func tombstones_expireTogether() {
        let routine = TombstoneRemoval(of: leader)
        leader.begin(routine)

        for key in ["a", "b", "c"] {
            writeAndDelete(key)
        }

        leader.advance(by: TombstoneRemoval.lifetime)
        expectEqual(count, 3)

        let before = leader.commands.count
        leader.advance(by: TombstoneRemoval.granularity)
        expectEqual(count, 0)
        expectEqual(leader.commands.count, before + 1)
    }

    @Test func newLeader_removesThoseThatItFinds() {
        writeAndDelete("a")
        let routine = TombstoneRemoval(of: leader)
        leader.begin(routine)
        leader.advance(by: TombstoneRemoval.lifetime + TombstoneRemoval.granularity)
        expectEqual(count, 0)
    }
}
