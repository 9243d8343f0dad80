// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Client agents and followers retry calls that exceed a rate limit, so callers mostly wait instead of failing.
struct RateLimitRetryTests {
    private func cluster(servers: Int = 3, _ limits: String) throws -> TestWorld {
        let json = #"{"limits":{"request_limits":{"mode":"enforcing",\#(limits)}},"performance":{"raft_multiplier":5}}"#
        let world = try TestWorld(servers: servers, clients: 1, json: json)
        world.advance(by: .seconds(10))
        return world
    }

    @Test func write_failsImmediatelyAtTheLeader_andWaitsAtAFollower() throws {
        let world = try cluster(#""write_rate":2"#)
        let leader = try require(world.leader)
        let follower = try require(world.cluster.serverAgents.first { $0 !== leader })
        let direct = try (0..<21).map { _ in try require(world.send("PUT", "/v1/kv/a", at: leader.name)) }
        expectEqual(direct.last?.status, 503)
        expectEqual(direct.last?.after, .zero)

        let forwarded = try (0..<40).map { _ in
            try require(world.send("PUT", "/v1/kv/a", at: follower.name))
        }
        expect(
            forwarded.allSatisfy { $0.status == 200 && $0.seconds < 3.1 },
            "\(forwarded.map(\.seconds))"
        )
        expectGreaterThan(forwarded.map(\.seconds).reduce(0, +), 19)
    }

    @Test func readsAndDNS_waitAtAClientAgent() throws {
        let world = try cluster(servers: 1, #""read_rate":2"#)
        let start = world.now
        for _ in 0..<40 {
            expectEqual(world.send("GET", "/v1/kv/a", at: "c1")?.status, 404)
        }

        for _ in 0..<20 {
            expectEqual(world.queryDNS("consul.service.consul", at: "c1")?.code, .noError)
        }

        expectGreaterThan(world.now - start, .seconds(19))
    }

    @Test func read_failsAfterTheHoldTimeout_whenTheLimitNeverAllowsIt() throws {
        let world = try cluster(#""read_rate":0"#)
        let response = try require(world.send("GET", "/v1/kv/a", at: "c1"))
        expectEqual(response.status, 429)
        expect(response.seconds, isIn: 7.0...21.1, "\(response.seconds)")
    }

    /// A real cluster accepted 8 writes a second, and rejected 1.2 to 1.6% of them and 3% of the renewals.
    @Test func flood_slowsWritersAndRenewals_butHardlyFailsThem() throws {
        let world = try cluster(#""write_rate":10"#)
        try world["c1"].servers.prefer(require(world.leader).number)
        let sessions = try (0..<10).map { _ in
            try require(
                world.json(
                    "PUT",
                    "/v1/session/create",
                    #"{"TTL":"10s"}"#,
                    at: "c1"
                ).at("/ID")?.text
            )
        }

        let end = world.now + .seconds(40)
        var statuses: [Int] = []
        func repeatPut(_ target: String, every interval: Duration) {
            guard world.now < end else { return }
            let next = world.now + interval
            world.send("PUT", target, at: world["c1"].number) { response in
                statuses.append(response?.status.code ?? 0)
                world.embedded.after(max(.zero, next - world.now)) { repeatPut(target, every: interval) }
            }
        }

        for number in 0..<6 {
            repeatPut("/v1/kv/k\(number)", every: .milliseconds(100))
        }

        for session in sessions {
            repeatPut("/v1/session/renew/" + session, every: .seconds(5))
        }

        world.advance(by: .seconds(40))
        expect(statuses.count, isIn: 400...520, "\(statuses.count)")
        expectLessThan(
            statuses.count { $0 != 200 } * 100,
            statuses.count * 5,
            "\(statuses.filter { $0 != 200 })"
        )
        try expectAtLeast(require(world.leader?.server).store.sessions.all.count, 8)
    }

    @Test func antiEntropy_waitsForTheLimit() throws {
        let world = try cluster(#""write_rate":2"#)
        let leader = try require(world.leader)
        for number in 0..<40 {
            try world.json(
                "PUT",
                "/v1/agent/service/register",
                #"{"ID":"w\#(number)","Name":"web"}"#,
                at: "c1"
            )
        }

        world.advance(by: .seconds(3))
        expectEqual(
            world.send("GET", "/v1/catalog/service/web", at: leader.name)?.text.split(separator: "ServiceID").count,
            41
        )
    }

    @Test func server_limitsItsOwnClients_withRPCRate() throws {
        let world = try TestWorld(json: #"{"limits":{"rpc_rate":1,"rpc_max_burst":10}}"#)
        let last = (0..<11).map { _ in world.text("GET", "/v1/kv/a") }.last
        expectEqual(last?.status, 429)
        expectEqual(last?.text, "RPC rate limit exceeded")
    }

    @Test func frozenFollower_retriesOnlyWhenItResumes() throws {
        let world = try cluster(#""write_rate":1"#)
        let leader = try require(world.leader)
        let follower = world.follower
        for _ in 0..<11 {
            _ = world.put("flood", "x", at: leader.name)
        }

        let id = world.submit("PUT", "/v1/kv/a", "late", at: follower.name)
        world.advance(by: .milliseconds(5))
        expectEqual(world.cluster.requests.clientRetryCount, 1)

        try world.inject(.pause(.named(follower.name)), for: .seconds(3))
        world.change { world in
            var configuration = leader.configuration
            configuration.limits.requests.mode = "disabled"
            world.reload(leader.number, with: configuration)
        }

        world.advance(by: .seconds(2))
        expectEqual(world.value(of: "a", at: leader.name), nil)
        expectEqual(world.takeResponse(to: id, within: .seconds(2))?.response.status, .ok)
    }

    @Test func clientAgent_reachesItsServerAgain_afterItWasKilledBeforeARetry() throws {
        let world = try cluster(servers: 1, #""read_rate":0"#)
        _ = try require(
            world.advance(upTo: .seconds(60)) {
                world.cluster.requests.hasInternalRetry(at: world["c1"])
            }
        )

        try world.inject(.crash("c1"), for: .seconds(20))
        world.advance(by: .seconds(30))
        expect(world.put("a", "1", at: "c1"))
    }

    @Test func retry_takesTime_withoutAHoldTimeout() throws {
        let world = try TestWorld(servers: 3, json: #"{"performance":{"rpc_hold_timeout":"0s"}}"#)
        try world.inject(.crash("s1"))
        try world.inject(.crash("s2"))
        world.advance(by: .seconds(30))
        let response = try require(world.send("PUT", "/v1/kv/a", at: "s3"))
        expectEqual(response.text, "No cluster leader")
        expectAtMost(response.after, .milliseconds(1))
    }

    /// A server checks its own limit before it forwards a call, and only a client agent retries that error.
    @Test func write_failsImmediately_atAFollowerThatExceedsItsOwnLimit() throws {
        let world = try cluster(#""write_rate":2"#)
        let ids = (0..<21).map { _ in world.submit("PUT", "/v1/kv/a", at: world.follower.name) }
        expectEqual(ids.last.flatMap { world.takeResponse(to: $0) }?.status, .tooManyRequests)
    }
}
