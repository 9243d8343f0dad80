// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Each row of the catalogue, as a client of a lone agent sees it.
struct FailureTests {
    /// A request and its expected response.
    struct Row: Sendable, CustomTestStringConvertible {
        let failure: FailureMode
        var method = "GET"
        var target = "/v1/kv/a"
        var status = 200
        /// The body, without the line end of a pretty one; nil for any.
        var body: String?
        var headers: [String: String] = [:]
        var accepts = "identity"
        var hangUp: HangUp?
        var testDescription: String { failure.name }
    }

    static let rows: [Row] = [
        Row(failure: .noLeader, status: 500, body: "No cluster leader"),
        Row(failure: .wrappedError, status: 500, body: "rpc error making call: EOF"),
        Row(
            failure: .leadershipLost,
            method: "PUT",
            status: 500,
            body: "raft apply failed: leadership lost while committing log"
        ),
        Row(
            failure: .leadershipLost,
            method: "PUT",
            target: "/v1/agent/maintenance?enable=false",
            body: ""
        ),
        Row(failure: .noLeader, target: "/v1/status/leader", body: "\"\""),
        Row(failure: .noLeader, target: "/v1/kv/a?stale", headers: ["X-Consul-Knownleader": "false"]),
        Row(failure: .noLeader, target: "/v1/agent/version"),
        Row(failure: .leaderUnknown, status: 500, body: "Raft leader not found in server lookup mapping"),
        Row(
            failure: .notReady,
            target: "/v1/kv/a?consistent",
            status: 500,
            body: "Not ready to serve consistent reads"
        ),
        Row(
            failure: .noServers,
            target: "/v1/catalog/nodes",
            status: 500,
            body: "No known Consul servers"
        ),
        Row(failure: .noLeaderInStatus, target: "/v1/status/leader", body: "\"\""),
        Row(failure: .indexZero, headers: ["X-Consul-Index": "0"]),
        Row(
            failure: .streamingShape,
            target: "/v1/health/service/consul?cached",
            headers: ["X-Consul-Query-Backend": "streaming"]
        ),
        Row(failure: .aclNotFound, status: 403, body: "ACL not found"),
        Row(
            failure: .aclFilter,
            target: "/v1/catalog/nodes",
            body: "[]",
            headers: ["X-Consul-Results-Filtered-By-Acls": "true"]
        ),
        Row(failure: .aclFilter, target: "/v1/catalog/services", body: "{}"),
        Row(
            failure: .aclFilter,
            status: 403,
            body: "Permission denied: anonymous token lacks permission 'key:read' on \"a\". "
                + "The anonymous token is used implicitly when a request does not specify a token."
        ),
        Row(
            failure: .aclFilter,
            target: "/v1/kv/?recurse",
            status: 404,
            body: "",
            headers: ["X-Consul-Results-Filtered-By-Acls": "true"]
        ),
        Row(failure: .aclFilter, target: "/v1/kv/?keys", body: "[]"),
        Row(failure: .aclFilter, target: "/v1/agent/self"),
        Row(failure: .emptyList, target: "/v1/catalog/nodes", body: "[]"),
        Row(failure: .emptyList, status: 404, body: ""),
        Row(
            failure: .unknownCheck,
            method: "PUT",
            target: "/v1/agent/check/pass/service:web",
            status: 404,
            body: #"Unknown check ID "service:web". Ensure that the check ID is passed, not the check name."#
        ),
        Row(
            failure: .unknownService,
            method: "PUT",
            target: "/v1/agent/service/deregister/web",
            status: 404,
            body: #"Unknown service ID "web". Ensure that the service ID is passed, not the service name."#
        ),
        Row(failure: .agentAndCatalogDiffer, target: "/v1/catalog/service/web", body: "[]"),
        Row(
            failure: .tooManyConnections,
            status: 429,
            body: "Your IP is issuing too many concurrent connections, please rate limit your calls"
        ),
        Row(
            failure: .rateLimit,
            status: 429,
            body: "rate limit exceeded, try again later or against a different server"
        ),
        Row(
            failure: .rateLimit,
            method: "PUT",
            status: 503,
            body: "rate limit exceeded for operation that can only be performed by the leader, try again later"
        ),
        Row(failure: .rpcLimit, status: 429, body: "RPC rate limit exceeded"),
        Row(failure: .connectionRefused, status: 0, hangUp: .reset),
        Row(failure: .connectionReset, status: 0, hangUp: .reset),
        Row(failure: .resetInBody, hangUp: .resetWithin(afterBytes: 10)),
        Row(failure: .emptyReply, status: 0, hangUp: .emptyReply),
        Row(failure: .htmlPage, status: 502, headers: ["Content-Type": "text/html"]),
        Row(failure: .cutJSON, target: "/v1/agent/version"),
        Row(failure: .cutGzip, headers: ["Content-Encoding": "gzip"], accepts: "gzip"),
        Row(
            failure: .longLength,
            target: "/v1/kv/a?raw",
            headers: ["Content-Length": "67"],
            hangUp: .respondAndClose
        ),
        Row(
            failure: .shortLength,
            target: "/v1/kv/a?raw",
            headers: ["Content-Length": "2"],
            hangUp: .respondAndClose
        ),
        Row(
            failure: .datacenterCut,
            target: "/v1/catalog/nodes?dc=dc2",
            status: 500,
            body: "Remote DC has no server currently reachable"
        ),
        Row(failure: .datacenterCut, target: "/v1/catalog/nodes?dc=dc1"),
        Row(
            failure: .snapshotFails,
            method: "PUT",
            target: "/v1/snapshot",
            status: 500,
            body: "Raft error when restoring snapshot: timed out enqueuing operation"
        ),
        Row(
            failure: .snapshotFails,
            target: "/v1/snapshot",
            status: 500,
            body: "Raft error when taking snapshot: timed out enqueuing operation"
        ),
        Row(failure: .nothingFound, target: "/v1/kv/none", status: 404),
        Row(
            failure: .txnConflict,
            method: "PUT",
            target: "/v1/txn",
            status: 409,
            body: #"{"Results":null,"Errors":[{"OpIndex":0,"What":"failed to set key \"lock\", index is stale"}]}"#
        ),
    ]

    private func world() throws -> TestWorld {
        let world = try TestWorld()
        _ = world.text("PUT", "/v1/kv/a", "one")
        let web = #"{"Name":"web","Port":80,"Check":{"TTL":"1h","Status":"passing"}}"#
        _ = world.text("PUT", "/v1/agent/service/register", web)

        // By then, the agent has synced in full for the second time.
        world.advance(by: .seconds(2))
        return world
    }

    private func body(_ response: Response) -> String {
        let text = response.text
        return text.hasSuffix("\n") ? String(text.dropLast()) : text
    }

    @Test(arguments: rows)
    func failure_givesTheExpectedResponse(_ row: Row) throws {
        let world = try world()
        let setup = try world.produce(row.failure)
        let id = world.submit(row.method, row.target, headers: [("Accept-Encoding", row.accepts)])
        let response = world.takeResponse(to: id, within: .seconds(30))?.0
        expectEqual(response?.status.code ?? 0, row.status)

        if let wanted = row.body {
            expectEqual(response.map(body), wanted)
        }

        for (name, value) in row.headers {
            expectEqual(response?.headers[HTTPHeader(name)], value)
        }

        expectEqual(world.hangUps[id], row.hangUp)
        world.end(setup)
        expect(world.world.wire.isIdle)
        expectEqual(world.send("GET", "/v1/kv/a").status, .ok)
    }

    @Test func noLeader_holdsItsCalls_butNotStaleOnes() throws {
        let world = try world()
        try world.produce(.noLeader)
        let start = world.now
        let (_, at) = try require(world.takeResponse(to: world.submit("PUT", "/v1/kv/b"), within: .seconds(30)))
        expect(at - start, isIn: Duration.milliseconds(7050)..<(.milliseconds(18_140)))
        expectEqual(world.send("GET", "/v1/kv/a?stale").status, .ok)
    }

    @Test func leadershipLost_executesSomeWrites() throws {
        let world = try world()
        let setup = try world.produce(.leadershipLost)
        for number in 0..<20 {
            _ = world.send("PUT", "/v1/kv/lost/\(number)", body: [0x78])
        }

        world.end(setup)
        let written = (0..<20).count { world.send("GET", "/v1/kv/lost/\($0)").status == .ok }
        expect(written, isIn: 3...17)
    }

    /// Only one query blocks needlessly, as after a real restore. Later queries behave normally.
    @Test(arguments: ["/v1/kv/a", "/v1/kv/?recurse", "/v1/catalog/service/web", "/v1/health/service/web"])
    func index_goesBackOnce(_ path: String) throws {
        let world = try world()
        let target = path + (path.contains("?") ? "&" : "?")
        let index = try require(world.index(path))
        let before = body(world.send("GET", path))
        let waiting = world.submit("GET", "\(target)index=\(index)&wait=32s")
        try world.produce(.indexGoesBack)

        if !path.contains("health") {
            expectEqual(world.takeResponse(to: waiting, within: .zero)?.0.headers[.consulIndex], String(index))
        }

        let start = world.now
        let next = world.submit("GET", "\(target)index=\(index)&wait=16s")
        let (response, at) = try require(world.takeResponse(to: next, within: .seconds(20)))
        let lower = try require(response.headers[.consulIndex].flatMap { UInt64($0) })
        expectLessThan(lower, index)
        expectAtLeast(at - start, .seconds(16))
        expectEqual(world.index(path), lower)

        let last = world.submit("GET", "\(target)index=\(lower)&wait=60s")
        world.advance(by: .seconds(5))
        expect(world.isWaiting(last))

        _ = world.text("PUT", "/v1/kv/a", "two")
        _ = world.text("PUT", "/v1/agent/service/register", #"{"Name":"web","Port":81}"#)
        let updates = try require(world.takeResponse(to: last, within: .seconds(1))?.0)
        try expectGreaterThan(require(updates.headers[.consulIndex].flatMap { UInt64($0) }), index)
        expect(!before.isEmpty)
        expectNotEqual(before, body(updates))
    }

    @Test func earlyResponse_hasTheSameIndexAndValue() throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        try world.produce(.earlyResponse)
        let id = world.submit("GET", "/v1/kv/a?index=\(index)&raw")
        let (early, _) = try require(world.takeResponse(to: id, within: .milliseconds(1)))
        expectEqual(early.headers[.consulIndex], String(index))
        expectEqual(body(early), "one")
    }

    @Test(arguments: [FailureMode.watchesAbandoned, .thunderingHerd])
    func allWatches_wakeTogether(_ failure: FailureMode) throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        let ids = (0..<5).map { world.submit("GET", "/v1/kv/a?index=\(index)&n=\($0)") }
        try world.produce(failure)

        for id in ids {
            expectEqual(world.takeResponse(to: id, within: .zero)?.0.headers[.consulIndex], String(index))
        }

        let wakes = world.world.journalReader.entries(.all).suffix(5).map(\.wakeReason)
        expectEqual(wakes, [.abandoned, .abandoned, .abandoned, .abandoned, .abandoned])
    }

    @Test(arguments: [("/v1/health/service/web", 200, "[]"), ("/v1/kv/a", 403, "ACL not found")])
    func token_isInvalidatedAfterASecond(path: String, status: Int, text: String) throws {
        let world = try world()
        let index = try require(world.index(path))
        let start = world.now
        let waiting = world.submit("GET", path + "?index=\(index)")
        try world.produce(.tokenDies)

        for id in [waiting, world.submit("GET", path + "?index=\(index)")] {
            let (response, at) = try require(world.takeResponse(to: id, within: .seconds(5)))
            expectEqual(response.status.code, status)
            expectEqual(body(response), text)
            expectEqual(at, start + .seconds(1))
        }
    }

    @Test func oldLeader_readIsOld() throws {
        let world = try world()
        try world.produce(.oldLeader)
        _ = world.send("GET", "/v1/kv/a?stale&raw")
        _ = world.text("PUT", "/v1/kv/a", "two")
        expectEqual(body(world.send("GET", "/v1/kv/a?stale&raw")), "one")
    }

    @Test func waitJitterAndHashBlocking_keepConsulsBehavior() throws {
        let world = try world()
        for failure in [FailureMode.waitJitter, .hashBlocking] {
            try world.produce(failure)
        }

        let index = try require(world.index("/v1/kv/a"))
        let start = world.now
        let id = world.submit("GET", "/v1/kv/a?index=\(index)&wait=16s")
        let (_, at) = try require(world.takeResponse(to: id, within: .seconds(20)))
        expect(at - start, isIn: Duration.seconds(16)...(.seconds(17)))

        let hash = try require(world.send("GET", "/v1/agent/service/web").headers[.consulContentHash])
        expect(world.isWaiting(world.submit("GET", "/v1/agent/service/web?hash=\(hash)")))
    }

    @Test(arguments: [FailureMode.checksCritical, .criticalServicesGo])
    func checks_areCritical(_ failure: FailureMode) throws {
        let world = try world()
        try world.produce(failure)
        let checks = world.text("GET", "/v1/agent/checks").text
        expect(checks, contains: #""Status": "critical""#)
        expect(checks, contains: "TTL expired")

        _ = world.text("PUT", "/v1/agent/check/pass/service:web")
        expect(world.text("GET", "/v1/agent/checks").text, contains: #""Status": "passing""#)
    }

    @Test func criticalService_goes_afterItsTime() throws {
        let world = try world()
        let check = #"{"TTL":"10h","Status":"passing","DeregisterCriticalServiceAfter":"1m"}"#
        _ = world.text("PUT", "/v1/agent/service/register", #"{"Name":"brief","Check":\#(check)}"#)
        try world.produce(.criticalServicesGo)
        world.advance(by: .seconds(95))
        expect(!world.text("GET", "/v1/agent/services").text.contains("brief"))
    }

    @Test func ghostService_isListed_andDisappears() throws {
        let world = try world()
        try world.produce(.catalogGhost)
        expect(world.text("GET", "/v1/catalog/service/ghost").text, contains: "ghost")
        world.advance(by: .seconds(180))
        expect(!world.text("GET", "/v1/catalog/service/ghost").text.contains("ghost"))
    }

    @Test func duplicates_areOnTwoNodes_untilTheyEnd() throws {
        let world = try world()
        let setup = try world.produce(.duplicates)
        let text = world.text("GET", "/v1/catalog/service/duplicate").text
        expect(text, contains: "duplicate-a")
        expect(text, contains: "duplicate-b")

        world.end(setup)
        expect(!world.text("GET", "/v1/catalog/service/duplicate").text.contains("duplicate-a"))
    }

    @Test func sessions_areGone_withTheirLocks() throws {
        let world = try world()
        let session = world.session()
        expect(world.text("PUT", "/v1/kv/lock?acquire=\(session)").text, hasPrefix: "true")

        let index = try require(world.index("/v1/kv/lock"))
        for failure in [FailureMode.sessionGone, .deadSession, .lockDelay, .lockLost] {
            try world.produce(failure)
        }

        let renewed = world.text("PUT", "/v1/session/renew/\(session)")
        expectEqual(renewed.status, 404)
        expectEqual(renewed.text, "Session id '\(session)' not found")

        let acquired = world.text("PUT", "/v1/kv/free?acquire=\(session)")
        expectEqual(acquired.status, 500)
        expect(acquired.text, contains: "invalid session")

        let next = world.session()
        expect(world.text("PUT", "/v1/kv/lock?acquire=\(next)").text, hasPrefix: "false")

        let lost = world.text("GET", "/v1/kv/lock").text
        expect(!lost.contains("Session"))
        expect(lost, contains: #""LockIndex": 1"#)
        try expectGreaterThan(require(world.index("/v1/kv/lock")), index)

        world.advance(by: .seconds(16))
        expect(world.text("PUT", "/v1/kv/lock?acquire=\(next)").text, hasPrefix: "true")
    }

    @Test func maintenance_isACheck_untilItEnds() throws {
        let world = try world()
        let setup = try world.produce(.maintenance)
        expect(world.text("GET", "/v1/agent/checks").text, contains: "_node_maintenance")
        world.end(setup)
        expect(!world.text("GET", "/v1/agent/checks").text.contains("_node_maintenance"))
    }

    @Test func clock_isSkewed_untilItEnds() throws {
        let world = try world()
        let setup = try world.produce(.clockSkew)
        let session = world.session(#"{"TTL":"10s"}"#)
        world.advance(by: .seconds(11))
        expect(world.text("GET", "/v1/session/info/\(session)").text, hasPrefix: "[]")

        world.end(setup)
        expect(world.world.cluster.faults.active.isEmpty)
    }

    @Test(arguments: [FailureMode.slowResponses, .slowBody])
    func responses_areSlow(_ failure: FailureMode) throws {
        let world = try world()
        try world.produce(failure)
        let start = world.now
        let (_, at) = try require(world.takeResponse(to: world.submit("GET", "/v1/kv/a"), within: .seconds(60)))
        expectGreaterThan(at, start)
    }

    @Test func silenceGarbageAndPartialFailures_breakRequests() throws {
        let world = try world()
        let silence = try world.produce(.silence)
        let hung = world.submit("GET", "/v1/kv/a")
        world.advance(by: .seconds(900))
        expect(world.isWaiting(hung))

        world.end(silence)
        let garbage = try world.produce(.garbage)
        let answered = world.submit("GET", "/v1/kv/a")
        guard case .garbage(let bytes)? = world.hangUps[answered] else {
            Issue.record("no garbage")
            return
        }

        expectEqual(bytes.count, 64)
        world.end(garbage)
        try world.produce(.grayServer)
        let statuses = (0..<60).map { _ in world.send("GET", "/v1/kv/a").status.code }
        expect(statuses.count { $0 == 500 }, isIn: 8...32)
    }

    // MARK: The catalogue

    @Test func everyFailureOfTheCatalogue_hasAName() {
        let rows = Set(FailureMode.all.map(\.catalogID))
        for number in 1...48 {
            expect(rows, contains: "C\(number)", "C\(number) has no name")
        }

        expectEqual(Set(FailureMode.all.map(\.name)).count, FailureMode.all.count)
        expectEqual(FailureMode.named("index-goes-back")?.catalogID, "C8")
        expectEqual(FailureMode.named("C38")?.name, "html-page")
        expectNil(FailureMode.named("nonsense"))
    }

    @Test(arguments: FailureMode.all.filter { $0.singleAgent != nil }.map(\.name))
    func failure_canBeProducedAndEnded_againAndAgain(_ name: String) throws {
        let world = try world()
        let failure = try require(FailureMode.named(name))
        for _ in 0..<3 {
            let setups = [try world.produce(failure), try world.produce(failure)]
            for setup in setups {
                world.end(setup)
            }
        }

        expect(world.world.wire.isIdle)
        expect(world.world.cluster.faults.active.isEmpty)

        let response = world.takeResponse(to: world.submit("GET", "/v1/kv/a"), within: .seconds(20))?.response
        expectEqual(response?.status, name == "starts-empty" ? .notFound : .ok)
    }

    @Test func failure_thatALoneAgentCannotHave_isRejected() throws {
        let world = try world()
        for failure in [FailureMode.gossipFlap, .staleFollower] {
            #expect(throws: FakeConsulError("\(failure.name) requires a cluster with multiple servers")) {
                try world.produce(failure)
            }
        }
    }
}
