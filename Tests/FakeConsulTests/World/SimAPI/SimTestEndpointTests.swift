// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct SimTestEndpointTests {
    private static let typo = #"{"kind":"wire","rule":{"match":{"path":"/v1/kv/typo"},"action":"reset"}}"#

    @Test func check_judgesEachFaultOfTheTestOnce_unlessItIsExempt() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        try world.control("POST", "/faults", Self.typo)
        try world.control("POST", "/test/begin")
        try world.control("POST", "/faults?allow_inconclusive=true", Self.typo)
        try world.control("POST", "/faults", Self.typo)
        try world.control("POST", "/faults", #"{"kind":"crash","selector":"follower"}"#)

        let early = try world.control("POST", "/test/check", #"{"faults":["f3","f4"]}"#).text("inconclusive")
        expect(early, hasPrefix: "f3 ")
        expect(!early.contains("f4"), "the crash can still get a client")

        try world.control("POST", "/test/end")
        expectEqual(world.cluster.faultStates.map(\.id.description), ["f1"])
        expect(world.controlError("POST", "/test/check?format=text"), hasPrefix: "409 f4 ")
        expectEqual(try world.control("POST", "/test/check")["inconclusive"], .null)
    }

    @Test func end_leavesAClusterThatSurvivesTheNextCrash_withItsSessions() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        try world.control("POST", "/faults", #"{"kind":"crash","selector":"leader"}"#)
        world.advance(by: .seconds(120))
        let session = try world.json("PUT", "/v1/session/create", #"{"TTL":"10s"}"#, at: "c1").text("ID")
        try world.json("PUT", "/v1/session/renew/" + session, at: "c1")
        try world.control("PUT", "/clock", #"{"mode":"paused"}"#)

        try world.control("POST", "/test/end")
        expectEqual(try world.control("GET", "/clock").text("mode"), "running")
        expectEqual(try world.control("GET", "/sessions").elements.count, 1)
        try world.inject(.crash(.leader))
        expectEqual(try world.control("PUT", "/leader/v1/kv/a", "1"), .bool(true))
    }

    @Test func end_waitsUntilTheClientAgentsHaveRejoined_afterALossOfData() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        try world.control("POST", "/faults", #"{"kind":"fail","name":"starts-empty"}"#)
        try world.control("POST", "/test/end")
        try world.json("PUT", "/v1/session/create", at: "c1")
    }

    @Test func inheritedToken_isRejected_onlyWithACLs() throws {
        let body = #"{"variables":["PATH","CONSUL_TOKEN"]}"#
        try TestWorld().control("POST", "/environment", body)

        let world = try TestWorld.withACLs("dc1=1")
        expect(world.controlError("POST", "/environment", body), hasPrefix: "409 CONSUL_TOKEN is set")
        try world.control("POST", "/environment", #"{"variables":["PATH"]}"#)
    }

    @Test func report_hasReasonsChecksAndTheLog_butNoSecrets() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        world.cluster.journal.contents = RequestLog()
        _ = world.send("PUT", "/v1/agent/service/register?token=s3cr3t-of-the-app", "{}", at: "c1")
        for _ in 0..<12 {
            _ = world.send("GET", "/v1/kv/a", at: "c1")
        }
        let output = "disk full, s3cr3t-of-the-app"
        try world.control("POST", "/services", #"{"name":"web","status":"critical","output":"\#(output)"}"#)

        let report = try world.control("GET", "/test/report").text("text")
        expect(report, contains: "at c1: 400, Missing service name")
        expect(report, contains: "service:web on c1 is critical: disk full, <hidden>")
        expect(report, contains: "agent: Synced service: service=web")
        expect(!report.contains("s3cr3t"), report)
    }
}
