// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

/// Clusters of several agents, as a user's test would use them.
@Suite(.live.last)
struct FakeConsulAgentsTests {
    @Test func singleAgent_isNamedAfterItsNode() async throws {
        let consul = try await FakeConsul.start()
        let agent = try require(consul.agents.first)
        expectEqual(consul.agents.count, 1)
        expectEqual(agent.name, "node1")
        expect(agent.isServer)
        expectEqual(agent.datacenter, "dc1")
        try expectEqual(consul.agent("s1").port, consul.port)
        expectEqual(agent.address, consul.address)
        expectEqual(agent.clusterAddress, "127.0.0.1")
        await expectEqual(consul.leader?.name, "node1")
        expectEqual(consul.servers[0].name, "node1")
        try expectEqual(consul.agent("node1").address, consul.address)

        await consul.stop()
        await expectEqual(consul.leader?.name, "node1")
    }

    @Test func everyAgent_hasANameAndAnAddress() async throws {
        let consul = try await FakeConsul.start(
            .init(
                datacenters: ["west": .init(servers: 1, clients: 2), "east": 1],
                configuration: #"node_meta { a = "b" }"#
            )
        )
        expectEqual(consul.agents.map(\.name), ["s1", "c1", "c2", "s1.east"])
        expectEqual(consul.agents.map(\.node), ["s1", "c1", "c2", "s1"])
        expectEqual(consul.agents.map(\.datacenter), ["west", "west", "west", "east"])
        expectEqual(consul.agents.map(\.isServer), [true, false, false, true])
        expectEqual(Set(consul.agents.map(\.address)).count, 4)
        try expectEqual(consul.agent("c1").address, consul.agents[1].address)
        expectNil(try? consul.agent("s9"))
        await expectEqual(consul.leader?.name, "s1")
        await expectEqual(consul.leader(of: "east")?.name, "s1.east")
        await expectNil(consul.leader(of: "north"))

        await consul.stop()
    }

    @Test func agentWithoutAPort_respondsInSwift_andGetsOneWhenAsked() async throws {
        let consul = try await FakeConsul.start(.init(clients: 60))
        try expectNotEqual(consul.agent("c50").address, "")
        let early = try consul.agent("c51")
        expectNil(early.dnsAddress)
        try await consul.agent("c51").kv.put("k", "v")

        let agent = try await consul.listen(at: "c51")
        expectEqual(early.address, agent.address)
        expect(agent.dnsAddress != nil)
        try await expectEqual(consul.listen(at: "c51").address, agent.address)

        await consul.stop()
    }

    @Test func agentWithAToken_sendsIt() async throws {
        let secret = "e95b599e-166e-7d80-08ad-aee76e7ddf19"
        let consul = try await FakeConsul.start(
            .init(
                configuration: """
                    acl { enabled = true
                    default_policy = "deny"
                    tokens { initial_management = "\(secret)" } }
                    """
            )
        )

        let bearer = consul.withToken(secret)
        let error = await expectError(.errorResponse) { try await consul.withToken("").kv.put("k", "v") }
        expectEqual(error?.status, 403)

        try await bearer.kv.put("k", "v")
        try await expectEqual(bearer.kv.get("k")?.text, "v")
        try await expectEqual(
            bearer.send("GET", "/v1/kv/k", headers: ["X-Consul-Token": "none"]).text,
            "ACL not found"
        )

        await consul.stop()
    }

    @Test func calls_goToTheNamedAgent() async throws {
        let consul = try await FakeConsul.start(.init(datacenters: ["dc1": 1, "dc2": 1]))
        let other = try consul.agent("s1.dc2")
        try await consul.kv.put("k", "one")
        try await other.kv.put("k", "two")
        try await expectEqual(consul.kv.get("k")?.text, "one")
        try await expectEqual(other.kv.get("k")?.text, "two")
        try await expectEqual(other.send("GET", "/v1/kv/k?raw").text, "two")

        try await other.register(.init("web"))
        try await other.setCheck("service:web", .critical, output: "down")
        try await expect(other.send("GET", "/v1/health/service/web").text, contains: "down")
        try await expectEqual(consul.send("GET", "/v1/agent/services").text, "{}")

        try await other.deregister(service: "web")
        try await expectEqual(other.send("GET", "/v1/agent/services").text, "{}")

        await expectError(.errorResponse) { try await other.deregister(service: "web") }
        try await consul.reset()
        try await expectNil(other.kv.get("k"))

        await consul.stop()
    }

    @Test func severalServers_haveALeader_andShareTheirState() async throws {
        for seed in UInt64(1)...5 {
            let consul = try await FakeConsul.start(.init(servers: 3, clients: 2, seed: seed))
            let leader = try require(await consul.leader)
            expect(consul.servers.contains(leader))
            try await consul.agent("c1").kv.put("k", "v")

            try await consul.advance(by: .seconds(1))
            for name in ["s1", "s2", "s3", "c1", "c2"] {
                try await expectEqual(consul.agent(name).kv.get("k")?.text, "v")
                let nodes = try await consul.agent(name).send("GET", "/v1/catalog/nodes").text
                for node in ["s1", "s2", "s3", "c1", "c2"] {
                    expect(nodes, contains: "\"Node\": \"\(node)\"")
                }
            }

            let stale = try await consul.agent("s2").send("GET", "/v1/kv/k?stale&raw")
            expectEqual(stale.text, "v")

            await consul.stop()
        }
    }

    @Test func impossibleClusters_areRejected() async throws {
        func errorMessage(_ servers: Int?, _ clients: Int?, _ text: String = "") async -> String? {
            do {
                await (try FakeConsul.start(.init(servers: servers, clients: clients, configuration: text))).stop()
                return nil
            } catch {
                return error.description
            }
        }

        await expectEqual(
            errorMessage(0, nil),
            #"simulation: datacenter "dc1" must have at least 1 server, not 0"#
        )
        await expectEqual(errorMessage(3, 19_998), "simulation: must have at most 20000 agents")
        await expectEqual(
            errorMessage(3, nil, #"simulation { datacenters { a = 1 } }"#)?.contains("cannot be combined"),
            true
        )
    }

    @Test func coldStart_hasNoLeaderYet_andPausedStart_stopsTheClock() async throws {
        let consul = try await FakeConsul.start(
            .init(
                clients: 1,
                configuration: "simulation { paused = true }",
                seed: 1,
                startsCold: true
            )
        )
        await expectNil(consul.leader)

        let before = consul.now
        expectEqual(consul.now, before)

        try await consul.advance(by: .seconds(30))
        await expectEqual(consul.leader?.name, "s1")

        await consul.stop()
    }

    @Test func everyAgentOfAPausedCluster_acceptsRegistrations() async throws {
        try await withFakeConsul(.init(servers: 3, clients: 1, seed: 42, clock: .manual)) { consul in
            let before = consul.now
            for info in consul.agents {
                let agent = try consul.agent(info.name)
                try await agent.register(.init("web"))
                try await agent.setCheck("service:web", .critical)
                try await expect(agent.send("GET", "/v1/agent/services").text, contains: "web")
                try await agent.deregister(service: "web")
            }

            expectLessThan(consul.now, before + .seconds(1))
        }
    }

    @Test func hundredAgents_areStarted() async throws {
        let consul = try await FakeConsul.start(.init(clients: 99))
        expectEqual(consul.agents.count, 100)
        try await consul.agent("c99").kv.put("k", "v")
        await consul.stop()
    }
}
