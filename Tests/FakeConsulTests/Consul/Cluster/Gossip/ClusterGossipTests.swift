// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Members that fail, come back and leave in a whole cluster, and what its leader makes of it.
struct ClusterGossipTests {
    private func settled(servers: Int = 3, clients: Int = 2, seed: UInt64 = 1) throws -> TestWorld {
        let harness = try TestWorld.deployed(servers: servers, clients: clients, seed: seed)
        harness.advance(by: .seconds(30))
        return harness
    }

    private func serfHealth(_ node: String, in harness: TestWorld) -> HealthStatus? {
        harness.leader?.server?.store.catalog.check(HealthCheck.serfHealthID, onNode: node)?.value.status
    }

    private func follower(of harness: TestWorld) -> Agent {
        harness.cluster.serverAgents.first { !$0.isLeader }!
    }

    private func status(_ subject: Agent, by observer: Agent, in harness: TestWorld) -> Member.Status {
        harness.cluster.membership.status(of: subject, seenBy: observer)
    }

    private func group(_ harness: TestWorld) -> RaftConfiguration {
        harness.leader?.server?.raft.membership.latest ?? RaftConfiguration()
    }

    @Test func allMembers_knowEachOther_andAreInTheCatalog() throws {
        let harness = try settled()
        for agent in harness.cluster.agents {
            expectEqual(harness.cluster.membership.members(seenBy: agent).count, 5)
        }

        for name in ["s1", "s2", "s3", "c1", "c2"] {
            expectEqual(serfHealth(name, in: harness), .passing)
        }

        expectEqual(harness.cluster.membership.wanMembers(seenBy: harness["s2"])?.count, 3)
        expectNil(harness.cluster.membership.wanMembers(seenBy: harness["c1"]))

        let response = try require(harness.send("GET", "/v1/agent/members?wan=1", at: "c1"))
        expectEqual(response.text, "null")
    }

    @Test func deadClient_failsInTheCatalog_andComesBack() throws {
        let harness = try settled()
        let client = harness["c1"]
        harness.cluster.crash(client)
        let failed = try require(
            harness.advance(upTo: .seconds(20)) {
                serfHealth("c1", in: harness) == .critical
            }
        )
        expectGreaterThan(failed, .seconds(4))
        expectLessThan(failed, .seconds(9))

        harness.advance(by: .seconds(1))
        expectEqual(status(client, by: harness["c2"], in: harness), .failed)

        harness.cluster.restart(client)
        let back = try require(
            harness.advance(upTo: .seconds(5)) {
                serfHealth("c1", in: harness) == .passing
            }
        )
        expectLessThan(back, .seconds(1))
    }

    @Test func deadServer_leavesItsGroup_andReturnsAsAVoterInTime() throws {
        let harness = try settled()
        let dead = follower(of: harness)
        let name = dead.identity.nodeName
        harness.cluster.crash(dead)
        let removed = try require(
            harness.advance(upTo: .seconds(30)) {
                group(harness).servers.count == 2
            }
        )
        expectGreaterThan(removed, .seconds(5))
        expectLessThan(removed, .seconds(19))

        _ = harness.advance(upTo: .seconds(1)) { serfHealth(name, in: harness) == nil }
        expectNil(serfHealth(name, in: harness))

        harness.advance(by: .seconds(1))
        expectEqual(status(dead, by: harness.leader!, in: harness), .left)

        let other = follower2(harness, not: dead)
        let health = try require(harness.send("GET", "/v1/operator/autopilot/health", at: other.name))
        expect(health.text, contains: #""FailureTolerance":0"#)

        harness.cluster.restart(dead)
        let id = ServerID(dead.identity.nodeID)
        let joined = try require(harness.advance(upTo: .seconds(5)) { group(harness).contains(id) })
        expectLessThan(joined, .seconds(1))
        expect(!group(harness).hasVote(id))

        let voter = try require(harness.advance(upTo: .seconds(40)) { group(harness).hasVote(id) })
        expectGreaterThan(voter, .seconds(9))
        expectLessThan(voter, .seconds(24))

        harness.advance(by: .seconds(3))
        let healthy = try require(
            harness.send(
                "GET",
                "/v1/operator/autopilot/health",
                at: harness.leader!.name
            )
        )
        expectEqual(healthy.status, 200)
        expect(healthy.text, hasPrefix: #"{"Healthy":true,"FailureTolerance":1,"Servers":[{"ID":"#)
    }

    private func follower2(_ harness: TestWorld, not dead: Agent) -> Agent {
        harness.cluster.serverAgents.first { !$0.isLeader && $0 !== dead }!
    }

    @Test func secondDeadServer_isNotRemoved_withoutAQuorum() throws {
        let harness = try settled()
        let leader = harness.leader!
        for server in harness.cluster.serverAgents where server !== leader {
            harness.cluster.crash(server)
        }

        harness.advance(by: .seconds(60))
        expectEqual(leader.server?.raft.membership.latest.servers.count, 3)
        expect(!leader.isLeader)
    }

    @Test func deadLeader_isRemovedByTheNextOne() throws {
        let harness = try settled()
        let old = harness.leader!
        harness.cluster.crash(old)
        let elected = try require(harness.advance(upTo: .seconds(20)) { harness.leader != nil })
        expectLessThan(elected, .seconds(8))

        let health = try require(
            harness.send(
                "GET",
                "/v1/operator/autopilot/health",
                at: harness.leader!.name
            )
        )
        expectEqual(health.status, 429)
        expect(health.text, hasPrefix: #"{"Healthy":false,"FailureTolerance":0,"Servers":"#)

        _ = try require(harness.advance(upTo: .seconds(40)) { group(harness).servers.count == 2 })
        harness.advance(by: .seconds(5))
        expectNil(serfHealth(old.identity.nodeName, in: harness))
    }

    @Test func client_leaves_andIsGoneFromTheCatalog() throws {
        let harness = try settled()
        let client = harness["c2"]
        let start = harness.now
        let id = harness.submit("PUT", "/v1/agent/leave", at: client.name)
        let gone = try require(
            harness.advance(upTo: .seconds(3)) {
                serfHealth("c2", in: harness) == nil
            }
        )
        expectGreaterThan(gone, .milliseconds(200))
        expectLessThan(gone, .milliseconds(800))

        let (response, at) = try require(harness.takeResponse(to: id, within: .seconds(60)))
        expectEqual(response.status, .ok)
        expectGreaterThan(at - start, .milliseconds(3_300))
        expectLessThan(at - start, .milliseconds(3_800))

        harness.advance(by: .seconds(1))
        expectEqual(harness.cluster.links[client.machine], .dead)

        harness.advance(by: .seconds(60))
        expectEqual(status(client, by: harness["c1"], in: harness), .left)
    }

    @Test func leader_leaves_andAnotherLeads() throws {
        let harness = try settled()
        let old = harness.leader!
        let start = harness.now
        let id = harness.submit("PUT", "/v1/agent/leave", at: old.name)
        let elected = try require(
            harness.advance(upTo: .seconds(5)) { harness.leader != nil && harness.leader !== old }
        )
        expectLessThan(elected, .seconds(1))

        let response = try require(harness.takeResponse(to: id, within: .seconds(60)))
        expectEqual(response.response.status.code, 200)

        let took = harness.now - start
        expectGreaterThan(took, .milliseconds(12_600))
        expectLessThan(took, .milliseconds(14_100))
        expectEqual(group(harness).servers.count, 2)

        harness.advance(by: .seconds(3))
        let health = try require(
            harness.send(
                "GET",
                "/v1/operator/autopilot/health",
                at: harness.leader!.name
            )
        )
        expectEqual(health.status, 200)
    }

    @Test func forcedLeave_isForTheDead_andOnlyForMembers() throws {
        let harness = try settled()
        let unknown = try require(harness.send("PUT", "/v1/agent/force-leave/nosuch", at: "c2"))
        expectEqual(unknown.status, 500)
        expectEqual(unknown.text, "agent: No node found with name 'nosuch'")

        let alive = try require(harness.send("PUT", "/v1/agent/force-leave/c1", at: "c2"))
        expectEqual(alive.status, 200)
        expectEqual(status(harness["c1"], by: harness["c2"], in: harness), .alive)

        harness.cluster.crash(harness["c1"])
        harness.advance(by: .seconds(12))
        _ = harness.send("PUT", "/v1/agent/force-leave/c1", at: "c2")
        expectEqual(status(harness["c1"], by: harness["s1"], in: harness), .left)
        expectNil(serfHealth("c1", in: harness))

        _ = harness.send("PUT", "/v1/agent/force-leave/c1?prune", at: "c2")
        expectEqual(status(harness["c1"], by: harness["s1"], in: harness), .none)
    }

    @Test func isolatedFollower_isRemoved_andReturnsWhenHealed() throws {
        let harness = try settled()
        let lone = follower(of: harness)
        let others = harness.cluster.agents.map(\.machine)
        let partition = LinkSet.isolating(lone.machine, from: others)
        harness.cluster.links.cut(partition)
        harness.cluster.topologyChanged()
        _ = try require(harness.advance(upTo: .seconds(30)) { group(harness).servers.count == 2 })
        harness.advance(by: .seconds(10))
        harness.cluster.links.heal(partition)
        harness.cluster.topologyChanged()
        let id = ServerID(lone.identity.nodeID)
        let back = try require(harness.advance(upTo: .seconds(60)) { group(harness).contains(id) })
        expectLessThan(back, .seconds(37))

        _ = try require(harness.advance(upTo: .seconds(60)) { group(harness).hasVote(id) })
        harness.advance(by: .seconds(30))
        expectEqual(serfHealth(lone.identity.nodeName, in: harness), .passing)

        for agent in harness.cluster.agents {
            expectEqual(status(lone, by: agent, in: harness), .alive)
        }
    }

    @Test func nodeThatGossipDoesNotKnow_isRemoved_ifItHasASerfCheck() throws {
        let harness = try settled(clients: 0)
        let leader = harness.leader!
        let body = #"{"Node":"ghost","Address":"10.0.0.9","Check":{"CheckID":"serfHealth","Status":"passing"}}"#
        expectEqual(harness.send("PUT", "/v1/catalog/register", body, at: leader.name)?.status, 200)

        let outside = #"{"Node":"outside","Address":"10.0.0.8"}"#
        expectEqual(harness.send("PUT", "/v1/catalog/register", outside, at: leader.name)?.status, 200)

        harness.advance(by: .seconds(61))
        expectNil(leader.server?.store.catalog.node(named: "ghost"))
        expect(leader.server?.store.catalog.node(named: "outside") != nil)
    }

    @Test func userEvent_reachesThoseThatGossipReaches() throws {
        let harness = try settled()
        let lone = harness["c2"]
        harness.cluster.links.cut(.isolating(lone.machine, from: harness.cluster.agents.map(\.machine)))
        harness.cluster.topologyChanged()
        let fired = try require(harness.send("PUT", "/v1/event/fire/deploy", at: "c1"))
        expectEqual(fired.status, 200)

        harness.advance(by: .seconds(1))
        for name in ["s1", "s2", "s3", "c1"] {
            expectEqual(harness[name].events.count, 1)
        }

        expectEqual(lone.events.count, 0)
    }

    @Test func healthyDay_costsNothingForGossipAndAutopilot() throws {
        let harness = try settled()
        expectNil(harness.cluster.membership.nextDeadline)
        harness.advance(by: .seconds(130))
        let autopilot: AutopilotRoutine = try require(harness.leader?.server?.leadership?.routine())
        expectNil(autopilot.nextHealthCheck)
        expectNil(autopilot.nextReconciliation)
    }

    @Test func agent_countsItsPeers() throws {
        let harness = try settled()
        let server = try require(harness.send("GET", "/v1/agent/self", at: follower(of: harness).name))
        expect(server.text, contains: #""num_peers":"2""#)
        expect(server.text, contains: #""leader_addr":"\#(harness.leader!.identity.serverAddress)""#)
        expect(server.text, contains: #""members":"5""#)
        expect(server.text, contains: #""members":"3""#)

        let client = try require(harness.send("GET", "/v1/agent/self", at: "c1"))
        expect(client.text, contains: #""known_servers":"3""#)
    }

    @Test func clients_beginWithAnyServer() throws {
        let firstServers = try (UInt64(1)...8).flatMap { seed in
            try TestWorld(servers: 3, clients: 6, seed: seed).cluster.agents.suffix(6).map(\.servers.first)
        }
        expectEqual(Set(firstServers), [0, 1, 2])
    }

    @Test func follower_losesTheLeadersAddress_whenTheClientsCannotReachTheLeader() throws {
        let world = try settled(clients: 5)
        let leader = try require(world.leader)
        let observer = follower(of: world)
        try world.inject(.oneWay(from: [.clients], to: [.leader]))
        try world.inject(.oneWay(from: [.leader], to: [.clients]))
        expect(world.wait(.seconds(600)) { status(leader, by: observer, in: world) == .failed })
        expect(leader.isLeader)
        expect(!world.cluster.membership.canLookUp(leader, from: observer))
    }

    /// The leave only arrives if an exchange of state happens to fall into its last three seconds.
    @Test func node_mostlyBecomesCritical_whenItLeavesWithoutUDP() throws {
        let critical = try (UInt64(1)...8).count { seed in
            let world = try settled(servers: 1, clients: 4, seed: seed)
            try world.inject(.partition([["s1"], ["c1"], ["c2"], ["c3"], ["c4"]], only: .udp))
            try world.inject(.leave("c1"))
            world.advance(by: .seconds(60))
            return serfHealth("c1", in: world) == .critical
        }
        expectAtLeast(critical, 5)
    }
}

/// Servers of several datacenters.
struct ClusterFederationTests {
    @Test func serversOfAllDatacenters_knowEachOther_andNoticeALossLate() throws {
        let cluster = try TestWorld(datacenters: "dc1=1+1,dc2=1,dc3=1").cluster
        let first = cluster.agents[0]
        let client = cluster.agents[1]
        let second = cluster.agents[2]
        expectEqual(cluster.membership.wanMembers(seenBy: first)?.map(\.name), ["s1.dc1", "s1.dc2", "s1.dc3"])
        expectEqual(cluster.membership.members(seenBy: first).map(\.name), ["s1", "c1"])
        expectNil(cluster.membership.wanMembers(seenBy: client))

        cluster.crash(second)
        cluster.advance(to: cluster.now + .seconds(30))
        expectEqual(cluster.membership.status(of: second, seenBy: first), .alive)

        cluster.advance(to: cluster.now + .seconds(26))
        expectEqual(cluster.membership.status(of: second, seenBy: first), .failed)

        cluster.restart(second)
        cluster.advance(to: cluster.now + .seconds(1))
        expectEqual(cluster.membership.status(of: second, seenBy: first), .alive)

        cluster.leave(second)
        cluster.advance(to: cluster.now + .seconds(2))
        expectEqual(cluster.membership.wanMembers(seenBy: first)?.map(\.status), [.alive, .left, .alive])
    }

    @Test func failedMember_isRemoved_afterItsAdvertisedReconnectTimeout() throws {
        let harness = TestWorld(
            try .deployed([
                ("n0", #""server":true,"bootstrap_expect":1"#),
                ("n1", #""advertise_reconnect_timeout":"30s""#),
                ("n2", #""server":false"#),
            ])
        )

        harness.advance(by: .seconds(20))
        expectEqual(
            harness.send("GET", "/v1/agent/members", at: "n0")?.text.contains(#""rc_tm":"30s""#),
            true
        )

        harness.cluster.crash(harness["n1"])
        harness.cluster.crash(harness["n2"])
        harness.advance(by: .seconds(120))
        expectEqual(harness.cluster.membership.status(of: harness["n1"], seenBy: harness["n0"]), .none)
        expectEqual(harness.cluster.membership.status(of: harness["n2"], seenBy: harness["n0"]), .failed)
    }
}
