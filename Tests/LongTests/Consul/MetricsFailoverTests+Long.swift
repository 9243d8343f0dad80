// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension MetricsFailoverTests {
    /// How long it takes until a series has a value.
    private func wait(_ lab: ClusterLab, _ agent: Int, _ series: String, _ value: Double) -> Double? {
        lab
            .wait(.seconds(60), every: .milliseconds(500)) { lab.scrape(agent)["consul_" + series] == value }
            .map { Double($0.nanoseconds) / 1e9 }
    }

    /// In some other seeds, autopilot's force-leave reaches an agent first, which then counts no failure.
    @Test(arguments: [3, 5] as [UInt64])
    func leaderKilled_countersThenGaugesFollow(_ seed: UInt64) throws {
        let lab = settled(seed: seed)
        let old = try require(lab.leader)
        let client = lab.clients.lowerBound
        expectEqual(lab.scrape(old)["consul_server_isLeader"], 1)
        expectEqual(lab.scrape(old)["consul_raft_peers"], 3)

        let before = lab.scrape(client)
        lab.crash(old)
        lab.wait(.seconds(30)) { lab.leader != nil && lab.leader != old }
        let new = try require(lab.leader)
        lab.run(for: .milliseconds(200))
        let early = lab.scrape(new)
        expectEqual(early["consul_raft_state_leader"], 1)
        expectEqual(early["consul_raft_peers"], 3)
        expectEqual(early["consul_raft_state_candidate"].map { $0 >= 1 }, true)

        let timeouts = lab.liveServers.compactMap {
            lab.scrape($0)["consul_raft_transition_heartbeat_timeout"]
        }
        expect(timeouts.contains { $0 >= 1 })

        // The gauge comes nine seconds late.
        expectEqual(early["consul_server_isLeader"], 0)
        let events = "consul_serf_events_consul:new_leader{network=\"lan\"}"
        expectEqual(lab.scrape(client)[events], (before[events] ?? 0) + 1)

        // Measured: 5.6 s, 6.7 s, 13.4 s, 13.9 s and 15.7 s after the kill.
        for agent in lab.liveServers + [client] {
            expect(wait(lab, agent, "serf_member_failed{network=\"lan\"}", 1) != nil)
        }

        try expectLessThan(require(wait(lab, new, "autopilot_healthy", 0)), 5)
        expectEqual(lab.scrape(new)["consul_autopilot_failure_tolerance"], 0)
        try expectAtMost(require(wait(lab, new, "members_servers{datacenter=\"dc1\"}", 2)), 10)
        try expectLessThan(require(wait(lab, new, "raft_peers", 2)), 20)
        expect(wait(lab, new, "autopilot_healthy", 1) != nil)
        expect(wait(lab, new, "server_isLeader", 1) != nil)
    }
}
