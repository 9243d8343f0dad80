// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

struct FakeConsulMetricsTests {
    private let options = FakeConsul.Options(servers: 3, clients: 1, simulatesTelemetry: true)

    @Test func metric_isReadByNameAndLabels() async throws {
        try await simulate(options) { sim in
            let leader = try await require(sim.consul.leader)
            expectEqual(try await leader.metric("consul_kvs_apply_count"), 0)
            expectEqual(try await leader.metric("consul_serf_member_failed"), 0)

            try await sim.kv.put("color", "blue")
            expectGreaterThan(try await leader.metric("consul_kvs_apply", labels: ["quantile": "0.5"]), 0)

            try await sim.consul.inject(.crash("c1"))
            try await sim.clock.sleep(for: .seconds(60))
            expectEqual(try await leader.metric("consul_kvs_apply_count"), 1)
            expectEqual(try await leader.metric("consul.server.isLeader"), 1)
            expectEqual(try await leader.metric("consul_members_servers"), 3)
            expectEqual(try await leader.metric("consul_serf_member_failed", labels: ["network": "lan"]), 1)
            expectGreaterThan(try await leader.metric("go_goroutines"), 0)
        }
    }

    @Test(
        arguments: [
            ("s1", "consul_autopilot_helthy", [:], "did you mean consul_autopilot_healthy?"),
            ("s1", "consul_autopilot_healthy_count", [:], "unknown metric"),
            ("s1", "consul_serf_member_join", [:], #"use the labels ["network": "lan"], ["network": "wan"]"#),
            ("s1", "consul_members_servers", ["datacenter": "dc2"], #"use the labels ["datacenter": "dc1"]"#),
            ("s1", "consul_autopilot_healthy", ["node": ""], "use the labels [:]"),
            ("s1", "consul_serf_member_failed", ["network": "lna"], "has not reported"),
            ("s1", "consul_fsm_register", ["quantile": "0.5"], "no samples from the last ten seconds"),
            ("s1", "consul_rpc_server_call_count", [:], "telemetry.prefix_filter"),
            ("c1", "consul_raft_apply", [:], "read a server"),
            ("s2", "consul_autopilot_healthy", [:], "s2 is not running"),
            ("s3", "consul_autopilot_healthy", [:], "s3 is frozen"),
        ] as [(String, String, [String: String], String)]
    )
    func metric_throws_withoutOneValue(agent: String, name: String, labels: [String: String], text: String) async throws
    {
        let error = try await simulationError(options) { sim in
            try await sim.clock.sleep(for: .seconds(40))
            try await sim.consul.inject(.crash("s2"))
            try await sim.consul.inject(.pause("s3"))
            _ = try await sim.consul.agent(agent).metric(name, labels: labels)
        }
        expect(error.reason, contains: text)
    }

    @Test func metric_failsTheRun_withoutTelemetry() async throws {
        let error = try await simulationError { sim in
            _ = try? await sim.servers[0].metric("consul_raft_apply")
        }
        expect(error.reason, contains: "set the option simulatesTelemetry")
    }
}
