// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Restarted servers that respond while they replay their log, as those of Consul 1.22.7 do.
struct LogReplayTests {
    /// Returns a cluster in which the key `a` has had the values from 1 to `writes`.
    private func cluster(servers: Int, writes: Int) throws -> TestWorld {
        let world = try TestWorld(servers: servers, clients: 1)
        for value in 1...writes {
            expect(world.put("a", "\(value)", at: "s1"))
        }
        return world
    }

    /// Restarts all servers, and returns the name of the leader once it has begun to apply entries.
    private func restart(_ world: TestWorld, replay: Duration? = nil) throws -> String {
        try world.inject(.restart(.servers, replay: replay))
        expect(world.wait { (world.leader?.server?.lastApplied ?? 0) > 0 })
        return try require(world.leader).name
    }

    private func session(in world: TestWorld) throws -> String {
        let body = #"{"NodeChecks":[],"LockDelay":"60s"}"#
        return try require(world.json("PUT", "/v1/session/create", body, at: "s1")["ID"]?.text)
    }

    @Test(arguments: [1, 3])
    func leader_servesThePast_exceptToConsistentReads(servers: Int) throws {
        let world = try cluster(servers: servers, writes: 200)
        expect(world.put("b", "1", at: "s1"))
        try world.json(
            "PUT",
            "/v1/catalog/register",
            #"{"Node":"n","Address":"x","Service":{"Service":"web"}}"#,
            at: "s1"
        )
        let renewal = try "/v1/session/renew/" + session(in: world)
        let leader = try restart(world)

        let old = try require(world.send("GET", "/v1/kv/a?raw", at: leader))
        expect(Int(old.text) ?? 0, isIn: 1...199)
        expectEqual(old.response?.headers[.consulKnownLeader], "true")
        expectEqual(world.send("GET", "/v1/kv/b", at: leader)?.status, 404)
        expectEqual(world.send("PUT", renewal, at: leader)?.status, 404)
        expectEqual(try world.json("GET", "/v1/health/service/web", at: leader).elements.count, 0)

        expectEqual(world.send("GET", "/v1/kv/a?raw&consistent", at: leader)?.text, "200")
        expectEqual(world.send("PUT", renewal, at: leader)?.status, 200)
    }

    @Test func newWatcher_runsThroughHistory() throws {
        let world = try cluster(servers: 3, writes: 3)
        let leader = try restart(world, replay: .seconds(5))
        let start = world.now

        var index = "0"
        for expected in ["", "1", "2", "3"] {
            let result = try require(world.send("GET", "/v1/kv/a?raw&index=" + index, at: leader))
            expectEqual(result.text, expected)
            index = try require(result.response?.headers[.consulIndex])
        }
        expect(world.now - start, isIn: Duration.seconds(4)...Duration.seconds(5))
    }

    @Test(arguments: [nil, Duration.seconds(5)])
    func lockDelay_isBypassed_butNotBecauseOfAFault(replay: Duration?) throws {
        let world = try cluster(servers: 1, writes: 100)
        let (holder, rival) = try (session(in: world), session(in: world))
        try world.json("PUT", "/v1/kv/lock?acquire=" + holder, at: "s1")
        try world.json("PUT", "/v1/session/destroy/" + holder, at: "s1")

        let leader = try restart(world, replay: replay)
        let result = try require(world.send("PUT", "/v1/kv/lock?acquire=" + rival, at: leader))
        expect(result.text.hasPrefix(replay == nil ? "true" : "false"), result.text)
    }

    @Test(arguments: [false, true], [false, true])
    func lockDelay_isBypassedBehindASlowDisk_butNotDuringRandomFaults(hasSchedule: Bool, isDiskBusy: Bool) throws {
        let world = try cluster(servers: 1, writes: 1)
        let (holder, rival) = try (session(in: world), session(in: world))
        try world.json("PUT", "/v1/kv/lock?acquire=" + holder, at: "s1")

        try world.inject(.slowDisk(.servers, latency: .seconds(1)))
        if hasSchedule {
            try world.inject(.randomFaults([.dns]), for: .seconds(60))
        }
        if isDiskBusy {
            _ = world.submit("PUT", "/v1/kv/b", "1", at: "s1")
        }

        _ = world.submit("PUT", "/v1/session/destroy/" + holder, "", at: "s1")
        let result = try require(world.send("PUT", "/v1/kv/lock?acquire=" + rival, at: "s1"))
        expect(result.text.hasPrefix(hasSchedule ? "false" : "true"), result.text)
    }

    @Test(arguments: [
        Fault.transferLeadership(), .fail(.indexGoesBack), .pause(.leader), .slowDisk(.servers, latency: .seconds(1)),
    ])
    func write_waitsForTheReplay_andSurvivesAnotherFault(_ fault: Fault) throws {
        let world = try cluster(servers: 3, writes: 3)
        let leader = try restart(world, replay: .seconds(5))
        let write = world.submit("PUT", "/v1/kv/b", "1", at: leader)
        world.advance(by: .seconds(1))
        expect(world.isWaiting(write))

        try world.inject(fault, for: fault.takesLifetime ? .seconds(3) : nil)
        world.advance(by: .seconds(30))
        expectEqual(world.takeResponse(to: write)?.status.code, 200)
        for server in ["s1", "s2", "s3"] {
            expectEqual(["a", "b"].map { world.value(of: $0, at: server) }, ["3", "1"])
        }
    }
}
