// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Servers that return without their data, at another address, or both.
struct ReplacedServerTests {
    struct Case: Sendable, CustomTestStringConvertible {
        var servers = 3
        let selector: AgentSelector
        var wipes = true
        var moves = false

        var testDescription: String { "\(selector) of \(servers), wipes: \(wipes), moves: \(moves)" }
    }

    /// Returns a cluster that has the key `old`.
    func makeWorld(servers: Int = 3, json: String = "{}", seed: UInt64 = 1) throws -> TestWorld {
        let world = try TestWorld(servers: servers, clients: 1, json: json, seed: seed)
        expect(world.put("old", "1", at: "c1"))
        world.advance(by: .seconds(1))
        return world
    }

    /// Returns true if the voters are exactly the servers, with their current IDs and addresses.
    private func isComplete(_ world: TestWorld) -> Bool {
        let members = world.leader?.server?.raft.membership.latest.servers ?? []
        let servers = world.cluster.serverAgents.map(\.identity)
        let expected = servers.map { RaftServer(suffrage: .voter, id: ServerID($0.nodeID), address: $0.serverAddress) }
        return members.count == expected.count && expected.allSatisfy(members.contains)
    }

    func expectRecovery(of world: TestWorld, keepsData: Bool = true, seed: UInt64 = 1) {
        expect(world.wait(.seconds(300)) { isComplete(world) }, "seed \(seed): not all servers are voters")
        world.advance(by: .seconds(90))
        expect(world.put("new", "2", at: "c1"), "seed \(seed): the write failed")
        world.advance(by: .seconds(1))

        for server in world.cluster.serverAgents {
            expectEqual(world.value(of: "old", at: server.name), keepsData ? "1" : nil, "seed \(seed)")
            expectEqual(world.value(of: "new", at: server.name), "2", "seed \(seed)")
        }
    }

    /// Autopilot replaces only one of the two at first, because that leaves two voters. The leader adds the other one
    /// at its next reconciliation. Consul 1.7.3 has no such limit, and replaces both at once.
    @Test func twoEmptyServers_electTheThird_andBecomeVotersOneByOne() throws {
        let world = try makeWorld()
        try world.inject(.restart(["s2", "s3"], wipingData: true, down: .seconds(30)))
        world.advance(by: .seconds(30))
        expect(world.wait(.seconds(15)) { world["s1"].isLeader })

        let elected = world.now
        let term = world["s1"].server?.raft.term
        expect(world.put("new", "2", at: "s1"))
        expect(world.wait(.seconds(30)) { world.cluster.serverAgents.count(where: world.cluster.hasVote) == 2 })
        expect(world["s1"].hasLogged("removed server with duplicate address: address=127.0.0."))
        expect(world["s1"].hasLogged("Preventing server addition that would require removal of too many servers"))

        expect(world.wait(.seconds(90)) { isComplete(world) })
        expect(world.now - elected, isIn: Duration.seconds(60)...(.seconds(90)))
        expectEqual(world["s1"].server?.raft.term, term)
    }

    @Test(arguments: [2, 15, 45])
    func followers_areReplacedInTurn(_ seconds: Int) throws {
        let world = try makeWorld()
        for follower in world.cluster.serverAgents.filter({ !$0.isLeader }) {
            try world.inject(.restart(.named(follower.name), wipingData: true))
            world.advance(by: .seconds(seconds))
        }
        expectRecovery(of: world)
    }

    @Test func committedWrite_isLost_whenEmptyServersElectOneThatMissedIt() throws {
        let world = try makeWorld(servers: 5)
        let followers = world.cluster.serverAgents.filter { !$0.isLeader }.map(\.name)
        let (behind, current) = (followers[0], followers[1])
        let others = world.cluster.serverAgents.map(\.name).filter { $0 != behind && $0 != current }

        let crash = try world.inject(.crash(.named(behind)))
        expect(world.put("lost", "1", at: current))
        world.advance(by: .seconds(1))
        expectEqual(world.value(of: "lost", at: current), "1")

        try world.inject(.pause(.named(current)), for: .seconds(5))
        try world.inject(.restart(AgentSelector(.several(others.map(AgentSelector.named))), wipingData: true))
        world.undo(crash)
        expectRecovery(of: world)
        expectEqual(world.cluster.serverAgents.compactMap { world.value(of: "lost", at: $0.name) }, [])
    }

    @Test func allServers_formANewCluster_whenTheLastLosesItsDataAfterAnElection() throws {
        let world = try makeWorld()
        try world.inject(.restart(["s2", "s3"], wipingData: true, down: .seconds(30)))
        try world.inject(.slow("s1", latency: .milliseconds(200)), for: .seconds(60))
        world.advance(by: .seconds(30))
        expect(world.wait { world["s2"].server?.raft.votedFor != nil })

        try world.inject(.restart("s1", wipingData: true))
        expectRecovery(of: world, keepsData: false)
    }

    @Test(arguments: [AgentSelector.follower, .followers, [.leader, .follower]])
    func configuredNodeID_isKept(_ selector: AgentSelector) throws {
        let world = try makeWorld()
        let ids = world.cluster.serverAgents.map(\.identity.nodeID)
        for server in world.cluster.serverAgents {
            server.configuration.identity.nodeID = server.identity.nodeID
        }

        try world.inject(.restart(selector, wipingData: true))
        expectRecovery(of: world)
        expectEqual(world.cluster.serverAgents.map(\.identity.nodeID), ids)
    }

    @Test func twoNewMachines_needAnOperator_becauseTheThirdCallsTheOldAddresses() throws {
        let world = try makeWorld()
        try world.inject(.restart(["s2", "s3"], wipingData: true, atNewAddress: true))
        world.advance(by: .seconds(300))
        expectNil(world.leader?.name)
        expect(world["s1"].hasLogged("->127.0.0.2:8300: i/o timeout"))

        try world.inject(.recover("s1"))
        expectRecovery(of: world)
    }

    @Test func newAddress_isAcceptedOnlyAfterTheOldOneHasFailed() throws {
        let world = try makeWorld()
        let follower = world.follower
        let old = follower.identity.address
        try world.inject(.restart(.named(follower.name), atNewAddress: true))
        world.advance(by: .seconds(25))
        expectNil(follower.server?.raft.leader)

        expectRecovery(of: world)
        let node = try world.json("GET", "/v1/catalog/node/\(follower.name)", at: "c1")["Node"]
        expectNotEqual(node?.text("Address"), old)
        expectEqual(node?.text("Address"), follower.identity.address)
    }

    @Test func federatedServer_isFoundAtItsNewAddress() throws {
        let world = try TestWorld(datacenters: "dc1=3,dc2=1")
        try world.inject(.restart("s1.dc2", atNewAddress: true))
        world.advance(by: .seconds(200))
        let members = world.cluster.membership.wanMembers(seenBy: world["s1"]) ?? []
        expectEqual(members.filter { $0.status == .alive }.map(\.address).last, "127.1.0.4")
        expectEqual(world.send("GET", "/v1/kv/a?dc=dc2", at: "s1")?.status, 404)
    }

    @Test func oldAndNewID_areBothListed_whenDeadServersAreKept() throws {
        let world = try makeWorld(json: #"{"autopilot":{"cleanup_dead_servers":false}}"#)
        let follower = world.follower
        try world.inject(.restart(.named(follower.name), wipingData: true, atNewAddress: true))
        expect(world.wait(.seconds(120)) { world.cluster.hasVote(follower) })

        // The new server must not also count as the old one.
        let third = try require(world.cluster.serverAgents.first { !$0.isLeader && $0 !== follower })
        try world.inject(.crash(.named(third.name)))
        world.advance(by: .seconds(30))
        expectNil(world.leader?.name)
    }
}
