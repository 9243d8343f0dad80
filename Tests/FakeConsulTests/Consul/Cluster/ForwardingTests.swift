// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Three servers and a client agent: which agent responds, which forwards, and which errors clients get.
struct ForwardingTests {
    private func started(seed: UInt64 = 1) throws -> TestWorld {
        let harness = try TestWorld.deployed(servers: 3, clients: 1, seed: seed)
        harness.advance(by: .seconds(5))
        return harness
    }

    @Test func write_throughAnyAgent_isSeenThroughAnyOther() throws {
        let harness = try started()
        for (number, agent) in harness.cluster.agents.enumerated() {
            expectEqual(harness.send("PUT", "/v1/kv/k\(number)", "v", at: agent.name)?.text, "true")
            for other in harness.cluster.agents {
                expectEqual(harness.send("GET", "/v1/kv/k\(number)?raw", at: other.name)?.text, "v")
            }
        }
    }

    @Test func deadLeader_refusesConnections_thenCallsAreHeldAndSucceed() throws {
        let harness = try started()
        let leader = try require(harness.leader)
        let follower = try require(harness.cluster.serverAgents.first { $0 !== leader })
        expectEqual(harness.send("PUT", "/v1/kv/k", "1", at: follower.name)?.text, "true")

        harness.cluster.crash(leader)
        harness.advance(by: .milliseconds(100))
        let refused = try require(harness.send("PUT", "/v1/kv/k", "2", at: follower.name))
        let own = follower.identity.address
        expectEqual(
            refused.text,
            "rpc error getting client: failed to get conn: dial tcp \(own):0->"
                + "\(leader.identity.serverAddress): connect: connection refused"
        )
        expectEqual(refused.status, 500)
        expectLessThan(refused.after, .milliseconds(20))

        _ = harness.advance(upTo: .seconds(10)) { follower.server?.raft.leader == nil }
        let held = try require(harness.send("PUT", "/v1/kv/k", "3", at: follower.name))
        expectEqual(held.text, "true")

        // A client agent whose server has died gets one error, and uses another server from then on.
        _ = harness.send("GET", "/v1/kv/k?raw", at: "c1")
        expectEqual(harness.send("GET", "/v1/kv/k?raw", at: "c1")?.text, "3")
    }

    @Test func withoutQuorum_readsFailAfterTheHoldTimeout_butStaleReadsSucceed() throws {
        let harness = try started()
        let leader = try require(harness.leader)
        expectEqual(harness.send("PUT", "/v1/kv/k", "1", at: leader.name)?.text, "true")

        for agent in harness.cluster.serverAgents where agent !== leader {
            harness.cluster.crash(agent)
        }

        harness.advance(by: .seconds(2))
        expectNil(leader.server?.raft.leader)

        let read = try require(harness.send("GET", "/v1/kv/k", at: leader.name))
        expectEqual(read.status, 500)
        expectEqual(read.text, "No cluster leader")
        expectGreaterThan(read.after, .seconds(7))
        expectLessThan(read.after, .seconds(19))
        expectEqual(harness.send("GET", "/v1/kv/k?stale&raw", at: leader.name)?.text, "1")

        expect(harness.wait { harness["c1"].servers.order == [leader.number] })
        expectEqual(harness.send("GET", "/v1/kv/k?stale&raw", at: "c1")?.text, "1")
        expectEqual(
            harness.send("GET", "/v1/kv/k", at: "c1")?.text,
            "rpc error making call: No cluster leader"
        )
    }

    /// The registration's own sync fails, and then the anti-entropy's, which holds the local state as well.
    @Test(arguments: [5, 150])
    func localState_isHeld_afterARegistrationWithoutALeader(seconds: Int) throws {
        let harness = try started()
        let survivor = try require(harness.leader)
        for agent in harness.cluster.serverAgents where agent !== survivor {
            harness.cluster.crash(agent)
        }

        harness.advance(by: .seconds(seconds))
        let registered = try require(
            harness.send("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#, at: survivor.name)
        )
        expectEqual(registered.status, 200)
        expectGreaterThan(registered.after, .seconds(7))

        let read = try require(harness.send("GET", "/v1/agent/services", at: survivor.name))
        expectEqual(read.status, 200)
        expectGreaterThan(read.after, .seconds(7))
    }

    /// A real agent responded 17 to 20 seconds after the registration began.
    @Test(arguments: ["/v1/agent/checks", "/v1/agent/services", "/v1/agent/self"])
    func readOfLocalState_isServedBetweenTwoSyncs(target: String) throws {
        let harness = try started()
        for agent in harness.cluster.serverAgents.prefix(2) {
            harness.cluster.crash(agent)
        }

        harness.advance(by: .seconds(15))
        let start = harness.now
        _ = harness.submit(
            "PUT",
            "/v1/agent/service/register",
            #"{"Name":"w","Check":{"TTL":"10m"}}"#,
            at: "c1"
        )

        harness.advance(by: .seconds(1))
        let change = harness.submit("PUT", "/v1/agent/check/pass/service:w", at: "c1")
        expectEqual(harness.send("GET", target, at: "c1")?.status, 200)
        expect(
            harness.now - start,
            isIn: Duration.seconds(14)...Duration.seconds(28),
            "\(harness.now - start)"
        )
        expect(harness["c1"].local.isLocked)
        expect(harness.isWaiting(change))
    }

    @Test func frozenLeader_endsItsCallsByKeepAlive_andNewCallsSucceed() throws {
        let harness = try started()
        let leader = try require(harness.leader)
        let follower = try require(harness.cluster.serverAgents.first { $0 !== leader })
        expectEqual(harness.send("GET", "/v1/kv/k", at: follower.name)?.status, 404)

        harness.cluster.freeze(leader)
        let hanging = harness.submit("PUT", "/v1/kv/k", "1", at: follower.name)
        _ = harness.advance(upTo: .seconds(10)) { harness.leader != nil }
        expectEqual(harness.send("PUT", "/v1/kv/k", "2", at: follower.name)?.text, "true")

        let start = harness.now
        let ended = try require(harness.takeResponse(to: hanging, within: .seconds(60)))
        expectEqual(ended.response.text, "rpc error making call: EOF")
        expectGreaterThan(ended.at - start, .seconds(5))
        expectLessThan(ended.at - start, .seconds(41))

        harness.cluster.thaw(leader)
        harness.cluster.settle()
        _ = harness.advance(upTo: .seconds(5)) { leader.server?.raft.leader != nil }
        expectEqual(harness.send("GET", "/v1/kv/k?raw", at: leader.name)?.text, "2")
    }

    @Test func restartedServer_hasItsDataAgain() throws {
        let harness = try started()
        let follower = harness.follower
        expectEqual(harness.send("PUT", "/v1/kv/k", "1", at: follower.name)?.text, "true")

        harness.cluster.crash(follower)
        harness.advance(by: .seconds(1))
        try expectEqual(
            harness.send("PUT", "/v1/kv/l", "2", at: require(harness.leader).name)?.text,
            "true"
        )

        harness.cluster.restart(follower)
        harness.advance(by: .seconds(3))
        expectEqual(harness.send("GET", "/v1/kv/k?stale&raw", at: follower.name)?.text, "1")
        expectEqual(harness.send("GET", "/v1/kv/l?stale&raw", at: follower.name)?.text, "2")
    }

    /// The client agent doesn't see the connection close, and the server is still dead when the link works again.
    @Test func connection_isReplaced_whenItsServerDiedBehindACutLink() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        expect(world.put("k", "1", at: "c1"))

        let cut = try world.inject(.partition([[.named("c1")]]))
        let crash = try world.inject(.crash(.named("s1")))
        for fault in [cut, crash] {
            world.advance(by: .milliseconds(500))
            world.undo(fault)
        }

        world.advance(by: .seconds(10))
        expectEqual(world.send("GET", "/v1/kv/k?raw", at: "c1", within: .seconds(1))?.text, "1")
    }

    @Test func healthyCluster_causesFewEvents() throws {
        let harness = try started()
        harness.advance(by: .seconds(600))
        var events = 0
        _ = harness.advance(upTo: .seconds(600)) {
            events += 1
            return false
        }
        expectLessThan(events, 300)
    }
}
