// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Idle virtual time costs nothing, so a day with three servers and a hundred client agents is simulated quickly.
/// `Benchmarks day` measures it in a release build, where it should take about a second.
struct HealthyDayTests {
    @Test func hourOfAHealthyCluster_takesFewEvents_andLeavesItAsItWas() throws {
        let lab = ClusterLab(clients: 100, seed: 1)
        lab.settle()

        // Until every agent has sent its network coordinate.
        lab.run(for: .seconds(60))
        let leader = try require(lab.leader)
        let applied = lab.applied(leader)
        let end = lab.cluster.now + .seconds(3_600)
        var events = 0
        while let next = lab.cluster.machines.nextDeadline, next <= end {
            lab.run(until: next)
            events += 1
        }

        expectEqual(lab.leader, leader)
        expect(lab.allSeeAllAlive)
        expect(lab.hasConverged)
        expectEqual(lab.applied(leader), applied, "nothing was to be written")

        // Real agents would send a gossip probe every second, which alone is 3,600 events each.
        expectLessThan(events / lab.cluster.agents.count, 100)
    }
}
