// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The behaviour of servers that resume after a freeze. The expected values are those of Consul 1.22.7.
struct FrozenServerTests {
    static func cluster(seed: UInt64) throws -> TestWorld {
        try TestWorld(servers: 3, clients: 1, json: #"{"performance":{"raft_multiplier":5}}"#, seed: seed)
    }

    /// Real servers accepted writes within 0.9 s, and had committed the failed write, in 6 of 6 runs.
    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func followers_reelectTheirLeaderImmediately_andKeepItsWrite(_ seed: UInt64) throws {
        let world = try Self.cluster(seed: seed)
        let leader = try require(world.leader)
        expect(world.put("a", "old", at: leader.name))

        world.advance(by: .seconds(1))
        let thaw = world.now + .seconds(12)
        try world.inject(.pause("followers"), for: .seconds(12))
        world.advance(by: .milliseconds(200))
        let write = try require(world.send("PUT", "/v1/kv/a", "new", at: leader.name))
        expectEqual(write.text, "raft apply failed: leadership lost while committing log")

        world.advance(by: thaw - world.now)
        expect(world.wait(.milliseconds(900)) { leader.server?.leadership?.isEstablished == true })
        expectEqual(world.value(of: "a", at: leader.name), "new")
    }

    /// The old leader forwards the first attempt to the new one, where the retry then waits beside it.
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func retriedBlockingQuery_endsAtItsOwnTime(_ seed: UInt64) throws {
        let world = try TestWorld(servers: 3, seed: seed)
        let leader = try require(world.leader).name
        try world.inject(.pause("leader"), for: .seconds(13))
        let queries = ["s1", "s2", "s3"].filter { $0 != leader }.map {
            world.submit("GET", "/v1/catalog/services?index=9999&wait=50s", at: $0)
        }
        world.advance(by: .seconds(21))
        try world.inject(.crash(AgentSelector(stringLiteral: leader)))
        for query in queries {
            expectEqual(world.takeResponse(to: query, within: .seconds(90))?.response.status, .ok)
        }
    }

    /// The freeze is longer than the lease of 2.5 s, and shorter than the followers' timeout of 5 s.
    @Test(arguments: [Duration.zero, .seconds(1)])
    func leader_stepsDown_afterAFreezeLongerThanItsLease(_ idle: Duration) throws {
        let world = try Self.cluster(seed: 1)
        let leader = try require(world.leader)
        expect(world.put("a", "1", at: "c1"))

        world.advance(by: idle)
        try world.inject(.pause("leader"), for: .seconds(3))
        world.advance(by: .seconds(3))
        let read = world.submit("GET", "/v1/status/leader", at: leader.name)
        expect(!leader.isLeader)
        expectEqual(world.takeResponse(to: read)?.text.hasPrefix(#""""#), true)
    }

    @Test func leader_staysTheLeader_afterAShortFreeze() throws {
        let world = try Self.cluster(seed: 1)
        let leader = try require(world.leader)
        try world.inject(.pause("leader"), for: .seconds(2))
        expect(!world.wait(.seconds(30)) { !leader.isLeader })
    }

    @Test func expiredSession_endsAtTheNextAttempt_whenItsServerLeadsAgain() throws {
        let world = try TestWorld(servers: 3)
        let leader = try require(world.leader)
        let session = try world.json(
            "PUT",
            "/v1/session/create",
            #"{"TTL":"10s","NodeChecks":[]}"#,
            at: leader.name
        )

        let id = try require(session["ID"]?.text)
        world.advance(by: .seconds(19))
        try world.inject(.pause("leader"), for: .milliseconds(1_500))
        try world.inject(.pause("followers"), for: .seconds(5))
        world.advance(by: .seconds(8))
        expect(leader.isLeader)
        expectEqual(world.send("PUT", "/v1/session/renew/\(id)", at: leader.name)?.status, 200)

        let wait = world.advance(upTo: .seconds(30)) { leader.server?.store.sessions[id] == nil }
        expectEqual(
            wait.map { $0 > .seconds(3) && $0 < .seconds(4) },
            true,
            "\(String(describing: wait))"
        )
    }

    @Test func unreadMessages_stayFew_duringALongFreeze() throws {
        let world = try TestWorld(servers: 3, json: #"{"autopilot":{"cleanup_dead_servers":false}}"#)
        let leader = try require(world.leader)
        let follower = world.follower
        let pause = try world.inject(.pause(AgentSelector(stringLiteral: follower.name)))

        for number in 0..<20 {
            expect(world.put("a", "\(number)", at: leader.name))
            world.advance(by: .seconds(5))
        }

        expectEqual(follower.server?.transport.unread.count, 3)
        world.undo(pause)
        world.advance(by: .seconds(1))
        expect(leader.isLeader)
        expectEqual(world.value(of: "a", at: follower.name), "19")
    }

    @Test func ttlCheck_racesWithAWaitingRequest() throws {
        let outcomes = try (1...12).map { (seed: UInt64) in
            let world = try TestWorld(servers: 1, clients: 1, seed: seed)
            try world.json("PUT", "/v1/agent/check/register", #"{"Name":"a","TTL":"2s","Status":"passing"}"#, at: "c1")
            try world.inject(.pause("c1"), for: .seconds(3))
            return world.send("GET", "/v1/agent/checks", at: "c1")?.text.contains("TTL expired")
        }
        expectEqual(Set(outcomes), [true, false])
    }

    /// A real leader did this after 8 of 21 freezes.
    @Test func deposedLeader_sometimesRenewsADestroyedSession() throws {
        let statuses = try (1...16).map { (seed: UInt64) in
            let world = try TestWorld(servers: 3, seed: seed)
            let (old, other) = (try require(world.leader).name, world.follower.name)
            let id = try require(world.json("PUT", "/v1/session/create", #"{"NodeChecks":[]}"#, at: old)["ID"]?.text)
            world.advance(by: .seconds(1))
            let pause = try world.inject(.pause(.leader))
            expect(world.wait { world.leader != nil })
            try world.json("PUT", "/v1/session/destroy/" + id, at: other)

            let renewal = world.submit("PUT", "/v1/session/renew/" + id, at: old)
            let read = world.submit("GET", "/v1/session/info/\(id)?consistent", at: old)
            world.undo(pause)
            world.advance(by: .seconds(20))
            expectEqual(world.takeResponse(to: read)?.text.contains(id), false)
            return world.takeResponse(to: renewal)?.status.code
        }
        expect(statuses.count { $0 == 200 }, isIn: 1...11)
        expect(statuses.contains(404))
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func failedWrite_waitsInAFrozenFollower_andOverwritesANewerOne(_ seed: UInt64) throws {
        let world = try Self.cluster(seed: seed)
        let follower = world.follower
        world["c1"].servers.prefer(follower.number)
        expect(world.put("a", "first", at: "c1"))

        let pause = try world.inject(.pause(.named(follower.name)))
        expectEqual(world.send("PUT", "/v1/kv/a", "old", at: "c1")?.text, "rpc error making call: EOF")
        expect(world.put("a", "new", at: "c1"))

        world.advance(by: .seconds(5))
        world.undo(pause)
        world.advance(by: .seconds(15))
        expectEqual(world.send("GET", "/v1/kv/a?raw&consistent", at: "c1")?.text, "old")
    }

    @Test(arguments: [(Fault.resume("s1"), "new"), (.restart("s1"), "old")])
    func write_outlivesItsAgent_butNotItsServer(_ end: Fault, _ expected: String) throws {
        let world = try TestWorld(servers: 1, clients: 1)
        expect(world.put("a", "old", at: "c1"))
        try world.inject(.pause("s1"))
        _ = world.submit("PUT", "/v1/kv/a", "new", at: "c1")

        for fault in [.crash("c1"), end] {
            world.advance(by: .seconds(1))
            try world.inject(fault)
        }
        world.advance(by: .seconds(10))
        expectEqual(world.value(of: "a", at: "s1"), expected)
    }
}
