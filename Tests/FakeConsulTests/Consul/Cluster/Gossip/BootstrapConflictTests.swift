// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct BootstrapConflictTests {
    @Test(arguments: [
        ([3, 3, 5], 0, "Member has a conflicting expect value. All nodes should expect the same number."),
        ([3, 2, 2], 0, "Member has a conflicting expect value. All nodes should expect the same number."),
        ([3, 3, 1], 1, "Member has bootstrap mode. Expect disabled."),
        ([3, 0, 3], 1, "New leader elected"),
    ])
    func servers_bootstrap_onlyIfTheyExpectTheSameNumber(values: [Int], leaders: Int, message: String) throws {
        let world = TestWorld(WorldPlan(agents: [], seed: 3, isMultiProcess: true))
        try world.joinProcesses(values.enumerated().map { ("s\($0 + 1)", #""server":true,"bootstrap_expect":\#($1)"#) })

        expectEqual(world.cluster.agents.count(where: \.isLeader), leaders)
        expect(world["s1"].log.entries(from: 0).contains { $0.line.message == message })
    }
}
