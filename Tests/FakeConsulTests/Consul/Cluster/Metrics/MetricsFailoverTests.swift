// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Metrics while a cluster fails, compared with measurements of real ones (CLUSTER_FACTS, section 10).
struct MetricsFailoverTests {
    func settled(clients: Int = 1, seed: UInt64 = 3) -> ClusterLab {
        let lab = ClusterLab(clients: clients, seed: seed, json: ClusterLab.telemetry)
        lab.settle()
        lab.run(for: .seconds(15))
        return lab
    }

    @Test func quorumLost_leaderStepsDown_andItsGaugeStaysForNineSeconds() throws {
        let lab = settled()
        let leader = try require(lab.leader)
        let follows = lab.scrape(leader)["consul_raft_state_follower"] ?? 0
        for server in lab.servers where server != leader {
            lab.crash(server)
        }

        lab.run(for: .seconds(5))
        let early = lab.scrape(leader)
        expectEqual(early["consul_raft_transition_leader_lease_timeout"], 1)
        expectEqual(early["consul_raft_state_follower"], follows + 1)
        expectEqual(early["consul_server_isLeader"], 1)
        expectEqual(early["consul_mesh_active_root_ca_expiry"]?.isNaN, true)

        lab.run(for: .seconds(20))
        let later = lab.scrape(leader)
        expectEqual(later["consul_server_isLeader"], 0)
        expectEqual(later["consul_autopilot_healthy"], 0)

        let elections = (later["consul_raft_state_candidate"] ?? 0) - (early["consul_raft_state_candidate"] ?? 0)
        expect(elections, isIn: 8...20, "\(elections)")

        // A client agent's calls fail.
        let client = lab.clients.lowerBound
        _ = lab.request("GET", "/v1/kv/a", at: client)
        let failed = lab.scrape(client).values
            .filter { $0.key.hasPrefix("consul_client_rpc_failed") }
            .map(\.value)
        expectAtLeast(failed.reduce(0, +), 1)
    }

    @Test func partitionedLeader_isReplaced_andFlapsWhenItIsBack() throws {
        let lab = settled(seed: 5)
        let old = try require(lab.leader)
        let rest = lab.agents.filter { $0 != old }
        lab.partition([[old], rest])
        lab.run(for: .seconds(25))
        let new = try require(rest.first { lab.cluster.agents[$0].isLeader })
        expectEqual(lab.scrape(new)["consul_server_isLeader"], 1)
        expectEqual(lab.scrape(old)["consul_server_isLeader"], 0)
        expectEqual(lab.scrape(old)["consul_raft_transition_leader_lease_timeout"], 1)
        expectEqual(lab.scrape(new)["consul_serf_member_failed{network=\"lan\"}"], 1)

        // The old leader's suspicions can make other members flap, too.
        lab.healLinks()
        lab.run(for: .seconds(35))
        let failed = lab.scrape(new)["consul_serf_member_failed{network=\"lan\"}"]
        expectEqual(lab.scrape(new)["consul_serf_member_flap{network=\"lan\"}"], failed)
    }

    @Test func slowLink_showsInTheLeadersLastContact() throws {
        let lab = settled()
        let leader = try require(lab.leader)
        func contact() -> Double {
            lab.scrape(leader)["consul_raft_leader_lastContact{quantile=\"0.5\"}"] ?? .nan
        }

        expectLessThan(contact(), 100)
        lab.act { cluster in
            cluster.links.defaultQuality.latency = .milliseconds(150)
            cluster.topologyChanged()
        }

        lab.run(for: .seconds(20))
        expectGreaterThan(contact(), 100, "\(contact())")
    }

    @Test func sameSeed_sameMetrics() {
        func text() -> String {
            let lab = settled()
            _ = lab.request("PUT", "/v1/kv/a", "x", at: 0)
            return lab.request("GET", "/v1/agent/metrics?format=prometheus", at: 0).text
        }

        let first = text()
        expectEqual(first, text())
        expectGreaterThan(first.count, 50_000)
    }
}
