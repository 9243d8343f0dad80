// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension MixedReleasesTests {
    @Test(arguments: UInt64(1)...15)
    func newServer_cannotWin_withTheVoteOfAnOldOne(seed: UInt64) throws {
        let world = try start(new: "s1", seed: seed)
        let cut = try world.inject(.partition([["s3"]]))
        for number in 0..<30 {
            expect(world.put("key\(number)", "x", at: "s2"))
        }

        let crash = try world.inject(.crash("s2"))
        world.undo(cut)
        expect(!world.wait(.seconds(90)) { world.leader != nil })

        world.undo(crash)
        expect(world.wait { world.leader != nil })
    }

    @Test(arguments: UInt64(1)...15)
    func upgrade_takesTheLeaderLast_andAlwaysHasOne(seed: UInt64) throws {
        let world = try start(seed: seed)
        let id = try world.inject(.upgrade("all", to: .v1_22))
        var order: [String] = []
        var waits: Set<String> = []
        let isOver = world.wait(.seconds(300)) {
            order += Self.all.filter { world[$0].identity.release == .v1_22 && !order.contains($0) }
            if let reason = world.cluster.faults[id]?.upgrade.waitsFor {
                waits.insert(reason)
            }
            return world.cluster.faults[id] == nil
        }
        expect(isOver)
        expectEqual(order, ["s1", "s3", "s2", "c1", "c2"])
        expect(
            waits,
            contains: "s3, which is not a voter yet (`operator raft list-peers`)",
            "\(waits)"
        )

        let service = try world.json("GET", "/v1/catalog/service/consul", at: "c1")
        expectEqual(
            service.elements.map { $0["ServiceMeta"]?.text("version") },
            ["1.22.0", "1.22.0", "1.22.0"]
        )
    }
}
