// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The journal of a world: what it records, and how it is queried.
struct JournalTests {
    private func world() throws -> TestWorld {
        let world = try TestWorld()
        _ = world.text("PUT", "/v1/kv/a", "one")
        return world
    }

    private func entries(_ world: TestWorld, _ match: JournalMatch = .all) -> [JournalEntry] {
        world.world.journalReader.entries(match)
    }

    private func verify(
        _ world: TestWorld,
        _ match: RequestMatch,
        _ expectation: JournalExpectation
    ) -> JournalVerdict {
        world.world.journalReader.verify(JournalCheck(JournalMatch(match), expectation))
    }

    @Test func transaction_hasNotFailed_whenItIsRolledBack() throws {
        let world = try world()
        world.world.recordAccesses()
        for verb in ["get", "cas"] {
            _ = world.text("PUT", "/v1/txn", #"[{"KV": {"Verb": "\#(verb)", "Key": "b", "Index": 1}}]"#)
        }
        _ = world.text("PUT", "/v1/txn", "invalid")

        expectEqual(entries(world).suffix(3).map(\.status), [409, 409, 400])
        expectEqual(entries(world).suffix(3).map(\.hasFailed), [false, false, true])
    }

    @Test(arguments: [("warning", 429), ("critical", 503)])
    func localHealthRequest_hasNotFailed_whenTheServiceIsUnhealthy(health: String, status: Int) throws {
        let world = try world()
        world.world.recordAccesses()
        let service = #"{"Name": "db", "Check": {"TTL": "1h", "Status": "\#(health)"}}"#
        _ = world.text("PUT", "/v1/agent/service/register", service)
        _ = world.text("GET", "/v1/agent/health/service/id/db")

        let entry = try require(entries(world).last)
        expectEqual(entry.status, status)
        expect(!entry.hasFailed)
    }

    @Test func request_isRecorded_withoutItsToken() throws {
        let world = try world()
        let response = world.send("GET", "/v1/kv/a?stale&token=secret-1&wait=5s")
        let entry = try require(entries(world).last)
        expectEqual(entry.number, 2)
        expectEqual(entry.at, world.now)
        expectEqual(entry.agent, "node1")
        expectEqual(entry.client, "127.0.0.1:50000")
        expectEqual(entry.method, "GET")
        expectEqual(entry.path, "/v1/kv/a")
        expectEqual(entry.rawQuery, "stale&token=<hidden>&wait=5s")
        expectEqual(entry.options.consistency, "stale")
        expectEqual(entry.options.wait, "5s")
        expectNil(entry.options.index)
        expectEqual(entry.status, 200)
        expectEqual(entry.bytes, response.body.count)
        expectEqual(entry.duration, .zero)
        expectEqual(entry.responseIndex.map(String.init), response.headers[.consulIndex])
        expectEqual(entry.token, TokenFingerprint("secret-1").text)
        expectNotEqual(entry.token, TokenFingerprint("secret-2").text)

        var json = JSONWriter()
        entry.write(to: &json)
        expect(!String(decoding: json.bytes, as: UTF8.self).contains("secret"))
        expect(verify(world, RequestMatch(token: "secret-1"), .exactly(1)).verdict.isPass)
        expect(verify(world, RequestMatch(token: ""), .exactly(1)).verdict.isPass)
    }

    /// The old ACL endpoints take the token in their path, and Go rejects a query with a semicolon.
    @Test(arguments: [
        ("/v1/acl/info/secret", "/v1/acl/info/<hidden>"),
        ("/v1/acl/clone/secret?x=1", "/v1/acl/clone/<hidden>"),
        ("/v1/acl/destroy/secret/", "/v1/acl/destroy/<hidden>"),
        ("/v1/%61cl//info/secret", "/v1/acl/info/<hidden>"),
        ("/v1/kv/a?x=1;token=secret", "/v1/kv/a"),
        ("/v1/kv/a?%74oken=secret;y", "/v1/kv/a"),
    ])
    func tokens_areHidden_whereverTheyAre(target: String, path: String) throws {
        let world = try world()
        _ = world.send("GET", target)
        let entry = try require(entries(world).last)
        expectEqual(entry.path, path)

        var json = JSONWriter()
        entry.write(to: &json)
        expect(!String(decoding: json.bytes, as: UTF8.self).contains("secret"))
    }

    @Test func wakes_areRecorded() throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        let byKey = world.submit("GET", "/v1/kv/a?index=\(index)&why=key")
        world.advance(by: .seconds(2))
        _ = world.text("PUT", "/v1/kv/a", "two")
        _ = world.takeResponse(to: byKey, within: .zero)
        _ = world.send("GET", "/v1/kv/a?index=\(index)&why=index")
        let byTimeout = world.submit("GET", "/v1/kv/a?index=\(index + 1)&wait=16s&why=timeout")
        _ = world.takeResponse(to: byTimeout, within: .seconds(18))
        let gone = world.submit("GET", "/v1/kv/a?index=\(index + 1)&why=hang_up")
        world.advance(by: .seconds(3))
        world.hangUp(gone)

        func entry(_ why: String) throws -> JournalEntry {
            let found = entries(world, JournalMatch(RequestMatch(query: [.equal("why", why)])))
            expectEqual(found.count, 1)
            expectEqual(found.first?.wakeReason.rawValue, why)
            return try require(found.first)
        }

        try expectEqual(entry("key").blockedFor, .seconds(2))
        try expectEqual(entry("key").options.index, index)
        try expectEqual(entry("key").responseIndex, index + 1)
        try expectNil(entry("index").blockedFor)
        try expectAtLeast(entry("timeout").blockedFor!, .seconds(16))
        try expectNil(entry("hang_up").status)
        try expectEqual(entry("hang_up").duration, .seconds(3))
    }

    @Test func heldRequest_isRecorded_withoutALeader() throws {
        let world = try TestWorld(flags: [
            "-server", "-bootstrap-expect=3", "-bind=127.0.0.1", "-data-dir=/x",
        ])
        let id = world.submit("GET", "/v1/kv/a")
        let (response, _) = try require(world.takeResponse(to: id, within: .seconds(30)))
        let entry = try require(entries(world).last)
        expectEqual(response.status, .internalServerError)
        expectEqual(entry.status, 500)
        expectGreaterThan(entry.heldFor, .seconds(7))
        expectEqual(entry.heldFor, entry.duration)
    }

    @Test func rule_isRecorded() throws {
        let world = try world()
        try world.add(WireRule(name: "boom", RequestMatch(path: "/v1/kv/b"), .reset()))
        _ = world.submit("GET", "/v1/kv/b")
        let entry = try require(entries(world, JournalMatch(rule: "boom")).first)
        expectNil(entry.status)
        expectEqual(entry.rule, "boom")
        expectEqual(entry.duration, .zero)
        expect(entries(world, JournalMatch(rule: "other")).isEmpty)
    }

    @Test func dnsQueries_areRecorded() throws {
        let world = try world()
        _ = world.query("consul.service.consul", .srv)
        _ = world.query("web.service.consul")
        let failing = try world.inject(.fail(.dnsFails))
        _ = world.query("web.service.consul")
        world.undo(failing)
        let found = entries(world, JournalMatch(RequestMatch(method: "DNS", path: "*.service.consul")))
        expectEqual(found.map(\.dnsStatus), ["NOERROR", "NXDOMAIN", "SERVFAIL"])
        expectEqual(found.map(\.explanation), ["", "", "SERVFAIL"])

        let first = try require(found.first)
        expectEqual(first.path, "consul.service.consul")
        expectEqual(first.rawQuery, "type=SRV")
        expectEqual(first.agent, "node1")
        expectNil(first.status)
        expectEqual(first.duration, .zero)
        expectGreaterThan(first.bytes, 0)
        expectEqual(first.client, "127.0.0.1")
        expectEqual(entries(world, JournalMatch(dnsStatus: "NXDOMAIN")).map(\.number), [found[1].number])

        try world.inject(.fail(.dnsSilence))
        let packet = try require(
            DNSEncoder.encode(
                DNSSamples.question("web.service.consul"),
                compresses: false
            )
        )

        _ = world.sendDNS(packet)
        expectEqual(entries(world).last?.explanation, "no response")
    }

    @Test func ring_keepsTheNewest() throws {
        let world = try world()
        world.world.cluster.journal.resize(to: 5)

        for _ in 0..<12 {
            _ = world.send("GET", "/v1/kv/a")
        }

        expectEqual(entries(world).map(\.number), [9, 10, 11, 12, 13])
        expectEqual(world.world.cluster.journal.dropped, 8)

        world.world.cluster.journal.resize(to: 7)
        for _ in 0..<3 {
            _ = world.send("GET", "/v1/kv/a")
        }

        expectEqual(entries(world).map(\.number), [10, 11, 12, 13, 14, 15, 16])
        expect(entries(world).allSatisfy { $0.status == 200 })

        world.world.cluster.journal.resize(to: 2)
        _ = world.send("GET", "/v1/kv/a")
        expectEqual(entries(world).map(\.number), [16, 17])

        world.world.cluster.journal.clear()
        _ = world.send("GET", "/v1/kv/a")
        expectEqual(entries(world).map(\.number), [18])

        world.world.cluster.journal.resize(to: 0)
        _ = world.send("GET", "/v1/kv/a")
        expect(entries(world).isEmpty)
    }

    @Test func match_isByStatusAndTime() throws {
        let world = try world()
        let start = world.now
        _ = world.send("GET", "/v1/kv/none")
        world.advance(by: .seconds(10))
        _ = world.send("GET", "/v1/kv/a%2Fb")
        expectEqual(entries(world, JournalMatch(statuses: 404...404)).count, 2)
        expectEqual(
            entries(world, JournalMatch(statuses: 400...499, since: start + .seconds(1))).map(\.number),
            [3]
        )
        expectEqual(entries(world, JournalMatch(until: start)).map(\.number), [1, 2])
        expectEqual(entries(world, JournalMatch(RequestMatch(path: "/v1/kv/a/b"))).map(\.number), [3])
    }

    @Test func matchThatNoRequestMeets_isRejected() throws {
        let world = try world()
        let refusals = [
            ("agent=nope", #"unknown agent "nope"; the agents are node1"#),
            ("path=v1/kv/a", #"the path "v1/kv/a" must start with /"#),
            ("method=GET&path=web.service.consul", #"the path "web.service.consul" must start with /"#),
            ("method=GTE", #"unknown method "GTE"; did you mean GET?"#),
            ("since=2030-01-01T00:00:01Z&until=2030-01-01T00:00:00Z", "until must not be before since"),
        ]

        for (query, refusal) in refusals {
            let response = world.text("GET", "/sim/v1/journal?" + query)
            expectEqual(response.status, 400, "\(response)")
            expect(response.text, hasPrefix: refusal, "\(response)")
        }

        for query in [
            "path=web.service.consul",
            "method=dns&path=web.*",
            "path=*",
            "client=127.0.0.1",
            "client=::1",
        ] {
            expectEqual(world.text("GET", "/sim/v1/journal?" + query).status, 200, query)
        }

        let result = verify(world, RequestMatch(agent: "nope"), .exactly(0))
        expect(!result.verdict.isPass)
        expect(result.verdict.reason, contains: "unknown agent")
    }

    // MARK: Verifying

    @Test func counts_areVerified() throws {
        let world = try world()
        for _ in 0..<3 {
            _ = world.send("GET", "/v1/kv/a")
        }

        let reads = RequestMatch(method: "GET", path: "/v1/kv/*")
        expect(verify(world, reads, .atLeast(3)).verdict.isPass)
        expect(!verify(world, reads, .atLeast(4)).verdict.isPass)
        expect(verify(world, reads, .atMost(3)).verdict.isPass)
        expect(verify(world, reads, .exactly(3)).verdict.isPass)

        let result = verify(world, reads, .atMost(1))
        expect(!result.verdict.isPass)
        expectEqual(result.count, 3)
        expectEqual(result.violations.map(\.number), [3, 4])
        expectEqual(result.verdict.reason, "3 requests, expected at most 1")
    }

    @Test func rate_isThatOfTheFullestSecond() throws {
        let world = try world()
        for _ in 0..<6 {
            _ = world.send("GET", "/v1/kv/a")
            world.advance(by: .milliseconds(300))
        }

        let reads = RequestMatch(method: "GET")
        expect(verify(world, reads, .atMostPerSecond(4)).verdict.isPass)

        let result = verify(world, reads, .atMostPerSecond(3))
        expectEqual(result.violations.map(\.number), [5, 6, 7])
        expectEqual(result.verdict.reason, "4 requests in the busiest second, expected at most 3")
    }

    @Test func clientWithAnOldIndex_isReported() throws {
        let world = try world()
        let index = try require(world.index("/v1/kv/a"))
        _ = world.text("PUT", "/v1/kv/a", "two")
        world.advance(by: .seconds(20))
        _ = world.send("GET", "/v1/kv/a?index=\(index)")
        let result = verify(world, .all, .noIndexOlderThan(.seconds(10)))
        expectEqual(result.violations.map(\.number), [4])
        expectEqual(result.verdict.reason, "the oldest index was outdated for 20s, expected at most 10s")
        expect(verify(world, .all, .noIndexOlderThan(.seconds(20))).verdict.isPass)
    }

    @Test func blockingClient_isNotReportedAsBehind() throws {
        let world = try world()
        var index = try require(world.index("/v1/kv/a"))
        for round in 0..<3 {
            let id = world.submit("GET", "/v1/kv/a?index=\(index)")
            world.advance(by: .seconds(30))
            _ = world.text("PUT", "/v1/kv/a", "\(round)")
            let (response, _) = try require(world.takeResponse(to: id, within: .zero))
            index = try require(response.headers[.consulIndex].flatMap { UInt64($0) })
        }

        expect(verify(world, .all, .noIndexOlderThan(.zero)).verdict.isPass)
    }

    // MARK: JSON

    @Test(arguments: [
        #"{"match":{"method":"GET","path":"/v1/kv/*","status":"5xx","rule":"r"},"at_least":2}"#,
        #"{"match":{"status":404,"since":"2025-11-24T16:00:00Z"},"at_most_per_second":5}"#,
        #"{"match":{"method":"DNS","path":"*.consul","status":"NXDOMAIN"},"exactly":0}"#,
        #"{"match":{"method":"GET"},"at_least":2,"at_most":4}"#,
        #"{"match":{"query":{"index":true}},"no_index_older_than":"10s"}"#,
    ])
    func check_roundTrips(_ text: String) throws {
        var json = JSONWriter()
        try JournalCheck(json: Array(text.utf8)).write(to: &json)
        expectEqual(String(decoding: json.bytes, as: UTF8.self), text)
    }

    @Test(arguments: [
        (
            #"{"match":{}}"#,
            "pass at_least, at_most or both, or one of exactly, at_most_per_second and no_index_older_than"
        ),
        (
            #"{"match":{"status":"6xx"},"exactly":1}"#,
            #"match.status: must be a status such as 404, "5xx" or "NXDOMAIN", not "6xx""#
        ),
        (
            #"{"match":{"since":"now"},"exactly":1}"#,
            #"match.since: must be a time such as "2025-11-24T16:00:00Z", not "now""#
        ),
        (
            #"{"match":{"colour":1},"exactly":1}"#,
            "match.colour: unknown field; valid fields are method, path, query, headers, body, agent, client, token, status, since, until, rule"
        ),
        (#"{"exactly":-1}"#, "exactly: must be an integer from 0 to 1000000000, not -1"),
    ])
    func wrongCheck_isRejected(_ text: String, _ reason: String) {
        #expect(throws: (any Error).self) { try JournalCheck(json: Array(text.utf8)) }
        do {
            _ = try JournalCheck(json: Array(text.utf8))
        } catch {
            expectEqual("\(error)", reason)
        }
    }

    @Test func summary_groupsRequests_andMeasuresPausesAfterResponses() throws {
        let world = try world()
        for (number, pause) in [1, 2, 4].enumerated() {
            _ = world.send("GET", "/v1/kv/orders/\(number)?raw")
            world.advance(by: .seconds(pause))
        }

        let index = try require(world.index("/v1/kv/a"))
        for _ in 0..<2 {
            let id = world.submit("GET", "/v1/kv/a?index=\(index)&wait=16s")
            _ = world.takeResponse(to: id, within: .seconds(20))
        }

        let groups = world.world.journalReader.summary(.all)
        let missing = try require(groups.first { $0.path == "/v1/kv/orders/*" })
        expectEqual(missing.status, "404")
        expectEqual(missing.count, 3)
        expectEqual(missing.client, "127.0.0.1")
        expectEqual(
            missing.pauses,
            .init(shortest: .seconds(1), median: .seconds(2), longest: .seconds(2))
        )
        expectEqual(missing.perMinute, 40)

        // The second query follows the response immediately, not after the wait.
        expectEqual(groups.first { $0.path == "/v1/kv/a" && $0.method == "GET" }?.pauses?.longest, .zero)
        let json = try world.json("/sim/v1/journal/summary?path=/v1/kv/orders/*")
        expectEqual(json.elements.map { $0["median_pause"]?.text }, ["2s"])
    }

    @Test(arguments: [
        ("/v1/kv/orders/17", "/v1/kv/orders/*"),
        ("/v1/kv/a%2Fb2", "/v1/kv/a%2Fb*"),
        ("/v1/kv/a", "/v1/kv/a"),
        ("/v1/session/renew/11111111-2222-3333-4444-555555555555", "/v1/session/renew/*"),
        ("web1.service.consul", "web1.service.consul"),
    ])
    func pathShape_hasNoNumbers(path: String, shape: String) {
        expectEqual(PathShape.of(path), shape)
    }
}
