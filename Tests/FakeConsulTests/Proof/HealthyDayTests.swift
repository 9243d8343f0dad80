// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Idle virtual time costs nothing, so a day with three servers and a hundred client agents is simulated quickly.
/// `Benchmarks day` measures it in a release build, where it should take about a second.
struct HealthyDayTests {
    @Test func hourOfAHealthyCluster_isCheap_andLeavesItAsItWas() throws {
        let lab = ClusterLab(clients: 100, seed: 1)
        lab.settle()

        // Until every agent has sent its network coordinate.
        lab.run(for: .seconds(60))
        let leader = try require(lab.leader)
        let applied = lab.applied(leader)
        let lines = lab.cluster.trace.recorded
        let begin = threadSeconds()
        lab.run(for: .seconds(3_600))
        let seconds = threadSeconds() - begin
        expectEqual(lab.leader, leader)
        expect(lab.allSeeAllAlive)
        expect(lab.hasConverged)
        expectEqual(lab.applied(leader), applied, "nothing was to be written")

        if Effort.isHigh {
            print("an hour: \(seconds) s of processor time, \(lab.cluster.trace.recorded - lines) lines of trace")
        }

        // The limit is for a debug build on any machine. A release build takes a twentieth of that.
        expectLessThan(seconds, 10, "\(seconds) s")
    }
}
