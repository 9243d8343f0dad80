// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Wire rules in a world: what a client receives, and when.
struct WorldWireTests {
    private func world() throws -> TestWorld {
        let world = try TestWorld()
        _ = world.text("PUT", "/v1/kv/a", "one")
        return world
    }

    @Test func delay_postponesTheResponse_inVirtualTime() throws {
        let world = try world()
        try world.add(WireRule(RequestMatch(path: "/v1/kv/*"), .delay(.seconds(2))))
        let start = world.now
        let id = world.submit("GET", "/v1/kv/a?raw")
        expect(world.isWaiting(id))

        let (response, at) = try require(world.takeResponse(to: id, within: .seconds(5)))
        expectEqual(response.text, "one")
        expectEqual(at, start + .seconds(2))
        expectEqual(world.send("GET", "/v1/status/leader").status, .ok)
    }

    /// When the rule ends, the query runs again with the client's own token.
    @Test func blockingQuery_endsInTime_ifItsACLFilterEndsBefore() throws {
        let world = try world()
        let index = try require(world.index("/v1/catalog/nodes"))
        let start = world.now
        let rule = try world.add(WireRule(.all, .aclFilter))
        let id = world.submit("GET", "/v1/catalog/nodes?index=\(index)&wait=16s")
        world.advance(by: .seconds(10))
        world.undo(rule)
        let (response, at) = try require(world.takeResponse(to: id, within: .seconds(30)))
        expectEqual(response.status, .ok)
        expectNotEqual(response.text, "[]\n")
        expectAtMost(at - start, .seconds(17), "after \(at - start)")
    }

    /// The agent caches this list, which must not mix the filtered and the complete one.
    @Test func aclFilter_hidesTheServicesOfTheAgent_onlyWhileItIsActive() throws {
        let world = try world()
        _ = world.send("PUT", "/v1/agent/service/register", body: Array(#"{"Name": "billing"}"#.utf8))
        expect(world.send("GET", "/v1/agent/services").text, contains: "billing")

        let rule = try world.add(WireRule(.all, .aclFilter))
        expectEqual(world.send("GET", "/v1/agent/services").text, "{}")

        world.undo(rule)
        expect(world.send("GET", "/v1/agent/services").text, contains: "billing")
    }

    @Test func drip_sendsTheBodyPieceByPiece() throws {
        let world = try world()
        try world.add(WireRule(RequestMatch(path: "/v1/kv/*"), .drip(bytes: 2, every: .seconds(1))))
        let start = world.now
        let id = world.submit("GET", "/v1/kv/a?raw")
        let (response, at) = try require(world.takeResponse(to: id, within: .seconds(5)))
        expectEqual(world.chunks[id], ["on", "e"])
        expectEqual(response.text, "one")
        expectEqual(response.headers[.contentLength], "3")
        expectEqual(at, start + .seconds(1))
    }

    @Test(arguments: [WireAction.delay(.seconds(1)), .rateLimit(perSecond: 1000), .indexZero, .staleResponse])
    func ruleThatLetsARequestThrough_doesNotHideALaterOne(_ action: WireAction) throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        try world.add(WireRule(.all, action))
        let waiting = world.submit("GET", "/v1/kv/a?index=\(index)")
        try world.add(WireRule(.all, .aclNotFound, includesInFlight: true))

        for id in [waiting, world.submit("GET", "/v1/kv/a")] {
            expectEqual(world.takeResponse(to: id, within: .seconds(2))?.response.status, .forbidden)
        }
    }

    @Test func waitingRequest_keepsItsOtherRules_whenOneEnds() throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        try world.add(WireRule(.all, .delay(.seconds(60))), for: .seconds(1))
        try world.add(WireRule(.all, .indexZero))
        let id = world.submit("GET", "/v1/kv/a?index=\(index)&wait=5s")
        expectEqual(world.takeResponse(to: id, within: .seconds(6))?.response.headers[.consulIndex], "0")
    }

    @Test func firstRuleThatResponds_applies() throws {
        let world = try world()
        try world.add(WireRule(name: "put", RequestMatch(method: "PUT"), .respond(status: 503)))
        let all = try world.add(WireRule(name: "all", .all, .respond(status: 500, body: "No cluster leader")))
        expectEqual(world.send("PUT", "/v1/kv/b").status, .serviceUnavailable)

        let refused = world.send("GET", "/v1/kv/b")
        expectEqual(refused.status, .internalServerError)
        expectEqual(refused.text, "No cluster leader")
        expectEqual(refused.headers[.vary], "Accept-Encoding")
        expectEqual(refused.headers[.consulDefaultACLPolicy], "allow")

        world.undo(all)
        expectEqual(world.send("GET", "/v1/kv/b").status, .notFound)
    }

    @Test func afterCountAndLifetime_boundARule() throws {
        let world = try world()
        try world.add(WireRule(.all, .respond(status: 500), after: 2, count: 1))
        expectEqual(
            (0..<5).map { _ in world.send("GET", "/v1/kv/a").status.code },
            [200, 200, 500, 200, 200]
        )

        try world.add(WireRule(.all, .respond(status: 500)), for: .seconds(30))
        expectEqual(world.send("GET", "/v1/kv/a").status.code, 500)

        world.advance(by: .seconds(31))
        expectEqual(world.send("GET", "/v1/kv/a").status.code, 200)
        expectEqual(world.cluster.faults.rules.entries.map(\.applied), [1])
    }

    @Test func probability_isThatOfTheSeed() throws {
        func statuses() throws -> [Int] {
            let world = try world()
            try world.add(WireRule(.all, .respond(status: 500), probability: Ratio(1, in: 4)))
            return (0..<200).map { _ in world.send("GET", "/v1/kv/a").status.code }
        }

        let first = try statuses()
        try expectEqual(statuses(), first)
        expect(first.filter { $0 == 500 }.count, isIn: 30...70)
    }

    @Test func brokenWrite_isExecuted_onlyIfTheRuleAllowsIt() throws {
        let world = try world()
        for carriesOut in [false, true] {
            let id = try world.add(
                WireRule(
                    RequestMatch(method: "PUT"),
                    .reset(),
                    executesRequest: carriesOut
                )
            )

            let request = world.submit("PUT", "/v1/kv/b", body: [0x78])
            expectEqual(world.hangUps[request], .reset)

            world.undo(id)
            expectEqual(world.send("GET", "/v1/kv/b").status.code, carriesOut ? 200 : 404)
        }
    }

    @Test func hungRequest_isReset_whenTheRuleGoes() throws {
        let world = try world()
        let rule = try world.add(WireRule(.all, .hang))
        let id = world.submit("GET", "/v1/kv/a")
        world.advance(by: .seconds(3600))
        expectNil(world.hangUps[id])

        world.undo(rule)
        expectEqual(world.hangUps[id], .reset)
        expect(world.world.isWireIdle)
    }

    @Test func refuse_closesTheAgentsListeners_whileItLives() throws {
        let world = try world()
        try world.add(WireRule(RequestMatch(agent: "node1"), .refuse), for: .seconds(5))
        expectEqual(world.closedListeners[0], true)

        let refused = world.submit("GET", "/v1/kv/a")
        expectEqual(world.hangUps[refused], .reset)

        world.advance(by: .seconds(5))
        expectEqual(world.closedListeners[0], false)
        expectEqual(world.send("GET", "/v1/kv/a").status, .ok)
        #expect(throws: FakeConsulError("unknown agent \"another\"; the agents are node1")) {
            try world.add(WireRule(RequestMatch(agent: "another"), .refuse))
        }
    }

    @Test func rateLimit_rejectsExcessRequests_withConsulsMessage() throws {
        let world = try world()
        try world.add(WireRule(.all, .rateLimit(perSecond: 2)))
        let statuses = (0..<3).map { _ in world.send("GET", "/v1/kv/a").status.code }
        expectEqual(statuses, [200, 200, 429])

        world.advance(by: .seconds(1))
        expectEqual(world.send("GET", "/v1/kv/a").status, .ok)
        expectEqual(world.cluster.faults.rules.entries[0].applied, 1)
    }

    @Test func staleResponse_repeatsTheFirst() throws {
        let world = try world()
        try world.add(WireRule(RequestMatch(path: "/v1/kv/*"), .staleResponse))
        let first = world.send("GET", "/v1/kv/a")
        _ = world.text("PUT", "/v1/kv/a", "two")
        let index = first.headers[.consulIndex] ?? ""
        expectEqual(world.send("GET", "/v1/kv/a?index=\(index)&wait=1m").body, first.body)
        expectEqual(world.send("GET", "/v1/kv/a?raw").body, Array("two".utf8))
    }

    @Test func blockingQuery_returnsEarly_unchanged() throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        try world.add(WireRule(RequestMatch(query: [.present("index")]), .respondEarly()))
        let start = world.now
        let id = world.submit("GET", "/v1/kv/a?index=\(index)&wait=5m&raw")
        let (response, at) = try require(world.takeResponse(to: id, within: .seconds(1)))
        expectEqual(response.text, "one")
        expectEqual(response.headers[.consulIndex], String(index))
        expectEqual(at, start + .milliseconds(1))
        expect(world.world.cluster.parked.isEmpty)
    }

    @Test func agentCall_thatBlocksOnItsHash_returnsEarly() throws {
        let world = try world()
        _ = world.text("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#)
        let hash = try require(world.send("GET", "/v1/agent/service/web").headers[.consulContentHash])
        try world.add(WireRule(.all, .respondEarly(after: .seconds(1))))
        let id = world.submit("GET", "/v1/agent/service/web?hash=\(hash)")
        let (response, _) = try require(world.takeResponse(to: id, within: .seconds(2)))
        expectEqual(response.headers[.consulContentHash], hash)
    }

    @Test(arguments: [(WireInvalidTokenResponse.forbidden, 403, "ACL not found"), (.emptyList, 200, "[]")])
    func invalidatedToken_endsTheQuery(_ death: WireInvalidTokenResponse, _ status: Int, _ body: String) throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        try world.add(WireRule(RequestMatch(token: "t1"), .invalidateToken(after: .seconds(3), death)))
        let start = world.now
        let id = world.submit("GET", "/v1/kv/a?index=\(index)", headers: [("X-Consul-Token", "t1")])
        let (response, at) = try require(world.takeResponse(to: id, within: .seconds(5)))
        expectEqual(response.status.code, status)
        expectEqual(response.text, body)
        expectEqual(at, start + .seconds(3))
        expectEqual(world.send("GET", "/v1/kv/a", headers: [("X-Consul-Token", "t1")]).status, .ok)
    }

    @Test func index_goesBack_inABlockingQuery() throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        try world.add(WireRule(RequestMatch(query: [.present("index")]), .indexBack(by: 3), count: 1))
        expectEqual(world.send("GET", "/v1/kv/a?index=\(index)").headers[.consulIndex], String(index - 3))
    }

    /// A new rule responds to a query that would block for another minute. Each case has the seconds until the
    /// response.
    @Test(arguments: [
        (WireAction.respond(status: 500, body: "boom"), 0, 500, "boom"),
        (.reset(), 0, 0, ""),
        (.staleResponse, 3, 200, "two"),
        (.respondEarly(after: .seconds(2)), 2, 200, "one"),
        (.delay(.seconds(4)), 7, 200, "two"),
        (.truncateBody(afterBytes: 1), 3, 200, "t"),
        (.aclFilter, 0, 403, "Permission denied"),
        (.hang, 10, 0, ""),
    ])
    func waitingQuery_isReached_onlyOnRequest(
        _ action: WireAction,
        _ seconds: Int,
        _ status: Int,
        _ body: String
    ) throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        let match = RequestMatch(query: [.equal("who", "me")])
        let start = world.now
        let ids = ["me", "other"].map {
            world.submit("GET", "/v1/kv/a?raw&index=\(index)&wait=60s&who=\($0)")
        }
        let plain = try world.add(WireRule(name: "default", match, action))
        expect(ids.allSatisfy(world.isWaiting))

        world.undo(plain)
        let rule = try world.add(WireRule(match, action, includesInFlight: true))
        world.advance(by: .seconds(3))
        _ = world.text("PUT", "/v1/kv/a", "two")
        world.advance(by: .seconds(7))
        world.undo(rule)
        let (response, at) = try require(world.responses[ids[0]])
        expectEqual(response?.status.code ?? 0, status, "\(response as Any)")
        expect(response.map(\.text)?.hasPrefix(body) ?? body.isEmpty, "\(response as Any)")
        expectEqual(at, start + .seconds(seconds))
        expectEqual(world.responses[ids[1]]?.response?.text, "two")
        expect(world.world.isWireIdle)
        expect(world.world.wire.waiting.isEmpty)
    }

    @Test func queryThatOutlivesItsRule_completesNormally() throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        for action in [WireAction.truncateBody(), .aclFilter, .respondEarly(after: .seconds(50))] {
            let rule = try world.add(WireRule(.all, action))
            let id = world.submit("GET", "/v1/kv/?recurse&index=\(index + 10)&wait=60s")
            expect(world.isWaiting(id))

            world.undo(rule)
            let (response, _) = try require(world.takeResponse(to: id, within: .seconds(70)))
            expectEqual(response.status, .ok)
            expect(response.text, contains: "LockIndex")
            expect(response.text, hasSuffix: "]")
        }

        expect(world.world.wire.waiting.isEmpty)
    }

    @Test func client_thatHangsUp_leavesNothingBehind() throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        try world.add(WireRule(RequestMatch(query: [.present("hang")]), .hang, executesRequest: true))
        try world.add(
            WireRule(
                RequestMatch(query: [.present("drip")]),
                .drip(bytes: 1, every: .seconds(9))
            )
        )

        try world.add(WireRule(.all, .delay(.seconds(9))))
        let waits = ["?hang&index=\(index)", "?drip", "?raw", "?index=\(index)"]
        let ids = waits.map { world.submit("GET", "/v1/kv/a" + $0) }
        for id in ids {
            world.hangUp(id)
        }

        expect(world.world.wire.interceptions.isEmpty)
        expect(world.world.cluster.parked.isEmpty)
        expect(world.world.wire.waiting.isEmpty)

        world.advance(by: .seconds(1000))
        expect(ids.allSatisfy(world.isWaiting))
    }

    @Test func wrongRule_leavesTheWorldAsItWas() throws {
        let world = try world()
        #expect(throws: FakeConsulError.self) { try world.add(WireRule(name: "x", .all)) }

        try expectEqual(world.add(WireRule(name: "x", .all, .hang)).description, "f1")
        expectEqual(world.cluster.faults.rules.entries.count, 1)
    }
}
