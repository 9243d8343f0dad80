// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Events, joins and new tags that meet a freeze, a partition or a quick restart.
struct MissedGossipTests {
    private static func eventNames(at name: String, in world: TestWorld) -> [String] {
        world[name].events.entries().map(\.name)
    }

    private static func logCount(of text: String, at agent: Agent) -> Int {
        agent.log.entries(from: 0).count { $0.text.contains(text) }
    }

    // MARK: Events

    /// A real agent listed the event 0.2 s after it had resumed.
    @Test(arguments: [1, 16, 120])
    func frozenAgent_getsEvents_whenItResumes(_ seconds: Int) throws {
        let world = try TestWorld(servers: 3, clients: 2)
        let pause = try world.inject(.pause("c1"))
        world.advance(by: .seconds(seconds))

        for name in ["first", "second"] {
            try world.json("PUT", "/v1/event/fire/\(name)", at: "s1")
        }

        world.advance(by: .seconds(4))
        expectEqual(Self.eventNames(at: "c1", in: world), [])

        world.undo(pause)
        world.advance(by: .milliseconds(200))
        expectEqual(Self.eventNames(at: "c1", in: world), ["first", "second"])

        world.advance(by: .seconds(120))
        expectEqual(Self.eventNames(at: "c1", in: world), ["first", "second"])
    }

    @Test func cutOffAgent_getsEvents_withItsNextStateExchange() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let partition = try world.inject(.partition([["c1"]]))
        try world.json("PUT", "/v1/event/fire/deploy", at: "s1")
        world.advance(by: .seconds(90))
        expectEqual(Self.eventNames(at: "c1", in: world), [])

        world.undo(partition)
        expect(world.wait { world.cluster.membership.status(of: world["s1"], seenBy: world["c1"]) == .alive })

        world.advance(by: .seconds(30))
        expectEqual(Self.eventNames(at: "c1", in: world), ["deploy"])
    }

    @Test func events_keepTheirOrder_ifTheyFitIntoOnePacket() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        let names = (0..<10).map { "e\($0)" }
        for name in names {
            try world.json("PUT", "/v1/event/fire/" + name, at: "s1")
        }

        world.advance(by: .milliseconds(250))
        expectEqual(Self.eventNames(at: "c1", in: world), names)
    }

    /// Real clusters had 5 to 11 late deliveries.
    @Test func fewEvents_areLate_amongEightAgents() throws {
        let world = try TestWorld(servers: 1, clients: 7)
        var late = 0
        for name in (0..<150).map({ "e\($0)" }) {
            try world.json("PUT", "/v1/event/fire/" + name, at: "s1")
            world.advance(by: .seconds(2))
            late += world.cluster.agents.count { !Self.eventNames(at: $0.name, in: world).contains(name) }
        }
        expect(late, isIn: 2..<15)

        world.advance(by: .seconds(30))
        expectEqual(Set(world.cluster.agents.map { $0.events.count }), [150])
    }

    /// Real agents got the event after 9 to 14 of 24 restarts.
    @Test(arguments: [false, true])
    func restartedAgent_sometimesGetsMissedEvents_unlessItHasLeft(leaves: Bool) throws {
        let world = try TestWorld(servers: 1, clients: 1)
        world.advance(by: .seconds(5))
        try world.json("PUT", "/v1/event/fire/seen", at: "s1")
        world.advance(by: .seconds(5))

        var count = 0
        var received: [String] = []
        for name in (0..<24).map({ "e\($0)" }) {
            let fault = try world.inject(leaves ? .leave("c1") : .crash("c1"))
            world.advance(by: .seconds(20))
            try world.json("PUT", "/v1/event/fire/\(name)?node=c1", at: "s1")
            world.undo(fault)
            world.advance(by: .seconds(2))
            received += Self.eventNames(at: "c1", in: world)
            count += received.last == name ? 1 : 0
        }

        expect(count, isIn: leaves ? 0..<1 : 5..<16)
        expect(!received.contains("seen"))
        expectEqual(Set(received).count < received.count, !leaves, "repeats events")
    }

    @Test func restartedProcess_keepsItsID_andGetsMissedEvents_withoutRetryJoin() throws {
        let world = TestWorld(WorldPlan(agents: [], seed: 3, isMultiProcess: true))
        try world.joinProcesses([("s1", #""server":true,"bootstrap_expect":1"#), ("c1", #""server":false"#)])
        let id = world["c1"].identity.nodeID
        let record = AgentRecord(world["c1"])
        try world.change { try $0.apply(.processExited(process: "c1")) }
        try world.json("PUT", "/v1/event/fire/deploy", at: "s1")
        world.advance(by: .seconds(2))

        var process = PeerHello()
        process.name = "c1"
        process.datacenter = "dc1"
        process.federation = "dc1"
        try world.change { try $0.apply(.processJoined(process: process, [record])) }
        world.advance(by: .seconds(1))
        expectEqual(world["c1"].identity.nodeID, id)
        expectEqual(Self.eventNames(at: "c1", in: world), ["deploy"])
    }

    @Test func frozenAgent_hearsOfANewLeader_whenItResumes() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let before = Self.logCount(of: "New leader elected", at: world["c1"])
        try world.inject(.pause("c1"), for: .seconds(10))
        try world.inject(.crash("leader"))
        world.advance(by: .seconds(11))
        expectEqual(Self.logCount(of: "New leader elected", at: world["c1"]), before + 1)
    }

    // MARK: New tags

    /// A real leader listed the new ID immediately, and promoted it to a voter after 15 to 18 s.
    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func serverWithANewID_isReplacedImmediately(_ seed: UInt64) throws {
        let world = try TestWorld(servers: 3, json: #"{"performance":{"raft_multiplier":5}}"#, seed: seed)
        let leader = try require(world.leader)
        let raft = try require(leader.server)
        let follower = world.follower
        let old = ServerID(follower.identity.nodeID)
        try world.inject(.restart(AgentSelector(stringLiteral: follower.name), wipingData: true))
        let new = ServerID(follower.identity.nodeID)
        world.advance(by: .seconds(1))
        expect(!raft.raft.membership.latest.contains(old))
        expectEqual(raft.raft.membership.latest.server(new)?.suffrage, .nonvoter)
        expectEqual(Self.logCount(of: "removed server with duplicate address", at: leader), 1)

        let wait = try require(
            world.advance(upTo: .seconds(60)) {
                raft.raft.membership.latest.hasVote(new)
            }
        )
        expectGreaterThan(wait, .seconds(9), "\(wait)")
        expectLessThan(wait, .seconds(22), "\(wait)")
        expect(leader.isLeader)
        expectEqual(raft.store.catalog.node(named: follower.identity.nodeName)?.value.id, old.name)
    }

    @Test func quickRestart_isNoUpdate_withTheSameTags() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        try world.inject(.restart("c1"))
        world.advance(by: .seconds(2))
        expectEqual(Self.logCount(of: "EventMemberUpdate", at: world["s1"]), 0)

        try world.inject(.restart("c1", wipingData: true))
        world.advance(by: .seconds(2))
        expectEqual(Self.logCount(of: "serf: EventMemberUpdate: c1", at: world["s1"]), 1)
    }

    // MARK: Joins

    @Test(arguments: [0, 1, 3])
    func firstJoin_isCompleted_whenOneSideFreezesMeanwhile(_ frozen: Int) {
        let lab = ClusterLab(clients: 1, seed: 1)
        lab.freeze(frozen)
        lab.run(for: .seconds(3))
        lab.thaw(frozen)
        lab.run(for: .seconds(1))
        expect(lab.allSeeAllAlive)
    }

    @Test func join_waitsForAFrozenServer() {
        let lab = ClusterLab(servers: 1, clients: 1, seed: 1)
        lab.freeze(0)
        lab.run(for: .seconds(3))
        lab.thaw(0)
        lab.run(for: .seconds(1))
        expect(lab.allSeeAllAlive)
    }

    @Test(arguments: [(3, 200, 3), (20, 500, 10)])
    func joinRequest_waitsTenSeconds_forAFrozenAgent(
        _ freeze: Int,
        _ status: Int,
        _ seconds: Int
    ) throws {
        let world = try TestWorld(servers: 1, clients: 1)
        try world.inject(.pause("s1"), for: .seconds(freeze))
        let response = try require(world.send("PUT", "/v1/agent/join/s1", at: "c1"))
        expectEqual(response.status, status)
        expectEqual(Int(response.seconds), seconds)
    }
}
