// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// With a paused clock, a healthy cluster responds to every request that is not documented to wait for time.
struct PausedClockTests {
    /// Sends a request and lets only as much time pass as the shell does while the clock is paused.
    static func send(
        _ method: String,
        _ target: String,
        _ body: String,
        at agent: Int,
        in world: TestWorld
    ) -> Response? {
        let id = world.submit(TestWorld.request(method, target, body), to: agent)
        world.cluster.settleRequests(upTo: world.now + .seconds(600))
        world.embedded.perform()
        defer { world.hangUp(id) }
        return world.takeResponse(to: id)
    }

    @Test(arguments: [Fault.partition([["c1"]]), .partition([["c1"]], only: .rpc), .partition([[.leader]])])
    func write_waitsDuringACut_butNotAfterIt(_ fault: Fault) throws {
        let world = try TestWorld(servers: 3, clients: 1, json: #"{"performance":{"raft_multiplier":5}}"#)
        func write() -> String? {
            Self.send("PUT", "/v1/kv/a", "1", at: world["c1"].number, in: world)?.text
        }

        expectEqual(write(), "true")
        let cut = try world.inject(fault)
        expectNil(write())
        world.advance(by: .seconds(1))
        world.undo(cut)
        expectEqual(write(), "true")

        world.advance(by: .seconds(10))
        expect(!world.cluster.tcp.isRecovering)
    }

    /// The old leader responds before the election is over, so it holds the next write and retries it.
    @Test func write_needsNoAdvance_afterALeadershipTransfer() throws {
        let world = try TestWorld(servers: 3)
        let leader = try require(world.cluster.agents.first(where: \.isLeader)).number
        expectEqual(
            Self.send(
                "POST",
                "/v1/operator/raft/transfer-leader",
                "",
                at: leader,
                in: world
            )?.status.code,
            200
        )
        expectEqual(Self.send("PUT", "/v1/kv/a", "", at: leader, in: world)?.status.code, 200)
    }

    @Test(arguments: ["", "?prune"])
    func forceLeave_ofAMember_needsNoAdvance(query: String) throws {
        let world = try TestWorld(servers: 3, clients: 1)
        expectEqual(
            Self.send("PUT", "/v1/agent/force-leave/c1" + query, "", at: 0, in: world)?.status.code,
            200
        )
    }

    @Test func request_waitsForTime_whileThereIsNoLeader() throws {
        let world = try TestWorld(servers: 3)
        try world.inject(.crash(.named("s1")))
        try world.inject(.crash(.named("s2")))
        world.advance(by: .seconds(30))
        let start = world.now
        expectNil(Self.send("PUT", "/v1/kv/a", "", at: world["s3"].number, in: world))
        expectLessThan(world.now - start, .milliseconds(10))
    }

    @Test(arguments: ["true", "false"])
    func dnsQuery_getsAResponse(allowsStale: String) throws {
        let world = try TestWorld(
            servers: 3,
            clients: 1,
            json: #"{"dns_config": {"allow_stale": \#(allowsStale)}}"#
        )

        let question = DNSMessage(id: 1, querying: DNSName("consul.service.consul."), .a)
        var response: [UInt8]?
        world.embedded.sendDNS(
            try require(DNSEncoder.encode(question, compresses: false)),
            at: world["c1"].number
        ) {
            response = $0
        }

        world.cluster.settleRequests(upTo: world.now + .seconds(600))
        world.embedded.perform()
        expectEqual(try DNSDecoder.decode(try require(response)).answers.count, 3)
    }

    @Test func write_needsNoAdvance_afterAClientHasHungUpOnAFrozenAgent() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let fault = try world.inject(.pause("c1"))
        world.hangUp(world.submit("GET", "/v1/kv/other?index=999999", at: "c1"))
        expectEqual(Self.send("PUT", "/v1/kv/a", "", at: 0, in: world)?.status.code, 200)

        world.undo(fault)
        world.advance(by: .seconds(1))
        expectEqual(Self.send("PUT", "/v1/kv/a", "", at: 0, in: world)?.status.code, 200)
        expectEqual(world.cluster.requests.blockedClientCount, 0)
    }
}
