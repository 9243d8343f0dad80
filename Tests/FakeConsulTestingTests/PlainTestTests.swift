// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Scenarios
import Testing

/// Ordinary tests, which don't use `simulate`. `send` stands for the code under test.
@Suite(.liveOverlapping.last)
struct PlainTestTests {
    // MARK: The setup

    @Test(arguments: [FakeConsul.ClockMode.manual, .running()], 1...3 as ClosedRange<UInt64>)
    func write_isVisibleToStaleReads(clock: FakeConsul.ClockMode, seed: UInt64) async throws {
        try await withFakeConsul(.init(servers: 3, clients: 1, seed: seed, clock: clock)) { consul in
            for agent in consul.agents {
                try await consul.kv.put("k", agent.name)
                try await expectEqual(agent.send("GET", "/v1/kv/k?stale&raw").text, agent.name)

                try await consul.register(.init("web", tags: ["at-" + agent.name]))
                try await expect(agent.send("GET", "/v1/catalog/service/web?stale").text, contains: "at-" + agent.name)
            }
        }
    }

    @Test(.fakeConsul(servers: 3, seed: 1, clock: .manual))
    func laggingFollower_hasTheWritesFromBeforeItsFault() async throws {
        let consul = try FakeConsul.current
        try await consul.kv.put("k", "old")
        let lag = try await consul.inject(.lag(.follower, by: .time(.seconds(3))))
        try await consul.kv.put("k", "new")
        try await expectEqual(consul.agent(lag.agents[0]).send("GET", "/v1/kv/k?stale&raw").text, "old")
    }

    @Test(.fakeConsul(servers: 3, clients: 1, seed: 1, clock: .manual))
    func defaults_surviveTheLossOfTheFirstServer() async throws {
        let consul = try FakeConsul.current
        try await consul.register(.init("web"))
        let session = try await consul.sessions.create()
        try await consul.inject(.crash(consul.servers[0]), allowsInconclusive: true)
        try await consul.advance(by: .seconds(60))

        expectEqual(consul.url, consul.clients[0].url)
        try await expectEqual(consul.health.instances(of: "web", passingOnly: true).count, 1)
        try await expectEqual(consul.sessions.info(session)?.node, "c1")
    }

    @Test(
        .fakeConsul(servers: 3, seed: 1, clock: .manual),
        arguments: [Fault.partition([[.leader]]), .transferLeadership()]
    )
    func newLeader_isNotTheOldOne(fault: Fault) async throws {
        let consul = try FakeConsul.current
        let old = await consul.leader
        try await consul.inject(fault, allowsInconclusive: true)
        try await consul.wait(for: .newLeader)
        await expectNotEqual(consul.leader, old)
        try await consul.kv.put("k", "v")
    }

    @Test(.fakeConsul(clock: .manual))
    func wireRulesAndTheJournal_ignoreHelpers() async throws {
        let consul = try FakeConsul.current
        try await consul.withFault(.fail(.connectionRefused), allowsInconclusive: true) {
            try await consul.kv.put("k", "v")
        }
        try await consul.inject(.wire(.all, .respond(status: 500), probability: 1.0, count: 2))
        try await consul.register(.init("web"))
        try await consul.call("PUT", "/v1/kv/k", json: ["a": 1])

        for _ in 0..<3 {
            try? await consul.asClient.kv.put("k", "v")
        }
        await expectEqual(consul.journal.entries().map(\.status), [500, 500, 200])
    }

    @Test(.fakeConsul(acl: .denyByDefault, clock: .manual))
    func call_hasAllPermissions_andThrowsAtAnError() async throws {
        let consul = try FakeConsul.current
        try await consul.call("PUT", "/v1/agent/service/register", json: ["Name": "web", "Port": 80])
        try await consul.call("PUT", "/v1/agent/service/register", json: Registration(name: "db", token: ""))
        try await expectEqual(consul.catalog.services().keys.sorted(), ["consul", "db", "web"])

        let error = await #expect(throws: FakeConsulError.self) {
            try await consul.call("PUT", "/v1/acl/token", json: "{")
        }
        expectEqual(error?.status, 400)
    }

    @Test(.fakeConsul(servers: 3, clients: 1, acl: .denyByDefault, seed: 1, clock: .manual))
    func revokedToken_staysRevoked() async throws {
        let consul = try FakeConsul.current
        let rules = #"key_prefix "" { policy = "read" }"#
        let (old, other) = try await (consul.createToken(rules: rules), consul.createToken(rules: rules))
        try await consul.revoke(old)
        let new = try await consul.createToken(rules: rules)

        for _ in 0..<2 {
            let start = consul.now
            for (token, status) in [(old, 403), (other, 404), (new, 404)] {
                try await expectEqual(consul.withToken(token).send("GET", "/v1/kv/k").status, status)
            }
            expectLessThan(start.duration(to: consul.now), .seconds(1))

            try await consul.inject(.restart(.servers, wipingData: true))
            try await consul.advance(by: .seconds(120))
        }
    }

    @Test(.fakeConsul(instances: ["db": 1], seed: 1, clock: .manual))
    func setCheck_setsEveryKindOfCheck() async throws {
        let consul = try FakeConsul.current
        let probed = #"{"Name": "api", "Check": {"TCP": "127.0.0.1:1", "Interval": "1s"}}"#
        try await consul.call("PUT", "/v1/agent/service/register", json: probed)
        try await consul.register(.init("web"))
        try await consul.catalog.register(.init("far", address: "192.0.2.1"), service: .init("external"))

        for output in ["disk almost full", "disk full"] {
            for id in ["api", "web", "external", "db-1"] {
                try await consul.setCheck("service:" + id, .warning, output: output)
            }
            for _ in 0..<2 {
                try await expectEqual(consul.health.checks().count { $0.status == .warning && $0.output == output }, 4)
                try await consul.advance(by: .seconds(15))
            }
        }
    }

    @Test(.fakeConsul(acl: .denyByDefault, clock: .manual))
    func transaction_changesAllKeysOrNone() async throws {
        let consul = try FakeConsul.current
        try await consul.kv.put("old/a", "1")
        let pairs = try await consul.kv.transaction([
            .put("a", "1", flags: .max), .deleteTree("old/"), .put("b", "", ifModifyIndex: 0), .get("a"),
        ])
        expectEqual(pairs.map(\.text), ["", "", "1"])
        expectEqual(pairs[2].flags, .max)
        expectEqual(Set(pairs.map(\.modifyIndex)).count, 1)

        let failures: [(FakeConsul.KV, [FakeConsul.KV.Operation], status: Int)] = [
            (consul.kv, [.delete("a"), .delete("b", ifModifyIndex: 1)], 409),
            (consul.withToken("").kv, [.get("a")], 403),
        ]
        for (kv, operations, status) in failures {
            let error = await #expect(throws: FakeConsulError.self) { try await kv.transaction(operations) }
            expectEqual(error?.status, status)
        }
        try await expectEqual(consul.kv.keys(), ["a", "b"])

        try await consul.kv.transaction([.delete("a")])
        try await expectEqual(consul.kv.keys(), ["b"])
    }

    @Test(.fakeConsul(clock: .manual))
    func service_keepsItsWeights() async throws {
        let consul = try FakeConsul.current
        let service = FakeConsul.Service("web", weights: .init(passing: 10, warning: 0))
        try await consul.register(service)
        try await consul.catalog.register(.init("far", address: "192.0.2.1"), service: service)
        try await expectEqual(consul.health.instances(of: "web").map(\.service), [service, service])
    }

    @Test(.fakeConsul(clock: .manual))
    func register_rejectsASecondInstanceWithoutAnID() async throws {
        let consul = try FakeConsul.current
        try await consul.register(.init("web", port: 8001, health: .critical))
        try await consul.register(.init("web", port: 8001, meta: ["zone": "a"]))
        let error = await #expect(throws: FakeConsulError.self) { try await consul.register(.init("web", port: 8002)) }
        expect(error?.reason ?? "", contains: "give the second instance an id")

        try await consul.register(.init("web", id: "web-2", port: 8002))
        try await expectEqual(consul.health.instances(of: "web").map(\.service.meta), [["zone": "a"], [:]])
    }

    @Test func errors_pointAtTheirCall() async throws {
        try await withFakeConsul(clock: .manual) { consul in
            let calls: [(line: Int, call: () async throws -> Void)] = [
                (#line, { try await consul.setCheck("unknown", .passing) }),
                (#line, { try await consul.kv.put("", data: Data()) }),
                (#line, { try await consul.call("PUT", "/v1/unknown", json: ["a": 1]) }),
                (#line, { try await consul.advance(by: .seconds(1), heartbeats: .keep(except: ["unknown"])) }),
                (#line, { try await consul.inject(.crash("unknown")) }),
            ]
            for (line, call) in calls {
                let error = await #expect(throws: FakeConsulError.self) { try await call() }
                expect(error?.description ?? "", hasPrefix: "PlainTestTests.swift:\(line): ")
            }
        }
    }

    // MARK: The code under test

    @Test(arguments: [Fault.pause("c1"), .crash(.leader), .slow(.all, latency: .seconds(1))], [true, false])
    func fault_isInconclusive_ifNoClientUsesTheSimulation(fault: Fault, hasClient: Bool) async throws {
        do {
            try await withFakeConsul(servers: 3, clients: 1, seed: 1, clock: .manual) { consul in
                try await consul.kv.put("flag", "on")
                try await consul.withFault(fault) {}
                _ = hasClient ? try await consul.send("GET", "/v1/agent/self") : nil
            }
            expect(hasClient)
        } catch let error as FakeConsulError where !hasClient {
            expectEqual(error.code, .inconclusive)
            expect(error.reason, contains: "is created after the simulation has started")
        }
    }

    @Test(arguments: [(Fault.crash("c1"), 1), (.crash("s2"), 0)])
    func fault_needsNoClient_ifItClosesAPortThatAClientMayUse(fault: Fault, clients: Int) async throws {
        let consul = try await withFakeConsul(servers: 3, clients: clients, clock: .manual) { consul in
            try await consul.inject(fault)
            return consul
        }
        expectEqual(consul.warnings { $0 }, [])
    }

    @Test(.fakeConsul(clock: .manual))
    func match_looksAtHeadersAndTheBody() async throws {
        let consul = try FakeConsul.current
        try await consul.inject(.wire(.post("/v1/query", body: "broken"), .respond(status: 500)))
        for (name, status) in [("broken", 500), ("web", 200)] {
            let body = Data(#"{"Name": "q", "Service": {"Service": "\#(name)"}}"#.utf8)
            try await expectEqual(
                consul.send("POST", "/v1/query", headers: ["X-Team": name], body: body).status,
                status
            )
        }

        try await consul.verify(.post("/v1/query"), .exactly(2))
        try await consul.verify(.post("/v1/query", headers: ["x-team": "web"], body: #""web""#), .exactly(1))
        try await consul.verify(.post("/v1/query", headers: ["X-Team": "we"]), .exactly(0))
        try await consul.verify(.post("/v1/query", headers: ["X-Team": "web"], body: "broken"), .exactly(0))
    }

    private struct Registration: Codable {
        enum CodingKeys: String, CodingKey {
            case name = "Name"
            case token = "Token"
        }

        let name: String
        let token: String
    }

    @Test(.fakeConsul(clock: .manual))
    func journal_hasTheWholeRequest_withoutItsSecrets() async throws {
        let consul = try FakeConsul.current
        try await consul.withToken("secret-1").send(
            "PUT",
            "/v1/agent/service/register?replace-existing-checks=true&token=secret-2",
            headers: ["Content-Type": "application/json", "Authorization": "Basic secret-3"],
            body: JSONEncoder().encode(Registration(name: "web", token: "secret-4"))
        )
        try await consul.send("POST", "/v1/acl/login", body: Data(#"{"BearerToken": "secret-5"}"#.utf8))
        try await consul.send("PUT", "/v1/acl/token", body: Data(#"{"SecretID": "secret-6""#.utf8))

        let request = try await consul.journal.only(.put("/v1/agent/service/register?replace-existing-checks"))
        try expectEqual(request.decode(Registration.self).name, "web")
        expectEqual(request.header("content-type"), "application/json")
        expectEqual(request.query["replace-existing-checks"], "true")

        let all = await consul.journal.entries().map { "\($0) \($0.query) \($0.headers) \($0.text ?? "")" }
        expectEqual(all.map { $0.contains("secret-") }, [false, false, false])
    }

    @Test(.fakeConsul(clock: .manual))
    func verify_takesARange() async throws {
        let consul = try FakeConsul.current
        for count in 1...4 {
            try await consul.send("GET", "/v1/kv/k")
            do {
                try await consul.verify(.get("/v1/kv/k"), .between(2...3))
                expect(count, isIn: 2...3)
            } catch {
                expect(count == 1 || count == 4)
                expectEqual(error.code, .verificationFailed)
                expect(error.reason, contains: "expected 2 to 3")
            }
        }
    }

    @Test(.fakeConsul(clock: .manual))
    func journal_dropsTheOldestBodies() async throws {
        let consul = try FakeConsul.current
        let body = [UInt8](repeating: 1, count: 20 << 20)
        for _ in 0..<2 {
            try await consul.send("PUT", "/v1/kv/k", body: body)
        }
        await expectEqual(consul.journal.entries().map(\.body?.count), [nil, body.count])

        let error = await #expect(throws: FakeConsulError.self) {
            try await consul.verify(.put("/v1/kv/k", body: "secret"), .exactly(0))
        }
        expectEqual(error?.code, .inconclusive)
    }

    @Test(.fakeConsul(acl: .denyByDefault, clock: .manual))
    func diagnostics_haveTheRequests_theFaults_andTheirCauses() async throws {
        let consul = try FakeConsul.current
        try await consul.register(.init("web"))
        let token = try await consul.createToken(rules: #"service "web" { policy = "read" }"#)
        try await consul.withToken(token).send("GET", "/v1/health/service/web")

        try await consul.inject(.slow(.all, latency: .seconds(7_200)))
        let waiting = Task { try await consul.send("GET", "/v1/status/leader") }
        defer { waiting.cancel() }
        while await consul.journal.entries().count < 2 {
            await Task.yield()
        }

        let text = await consul.diagnostics ?? ""
        expect(text, contains: "starts: ")
        expect(text, contains: "silently omitted results, because its token lacks 'node:read'")
        expect(text, contains: "GET /v1/status/leader waits for the manual clock")
    }

    @Test(.fakeConsul(servers: 1, clients: 1, acl: .denyByDefault, clock: .manual))
    func diagnostics_doNotBlameACLs_forWhatAFilterExcludes() async throws {
        let consul = try FakeConsul.current
        let token = try await consul.createToken(rules: #"node "c1" { policy = "read" }"#)
        for (query, isBlamed) in [("?filter=Node==c1", false), ("", true)] {
            try await consul.withToken(token).send("GET", "/v1/catalog/nodes" + query)
            let text = await consul.diagnostics ?? ""
            expectEqual(text.contains("silently omitted"), isBlamed, text)
        }
    }

    @Test(.fakeConsul(servers: 3, clients: 1, seed: 1, clock: .manual))
    func journal_doesNotCallARegistrationABlockingQuery() async throws {
        let consul = try FakeConsul.current
        for _ in 0..<2 {
            try await consul.asClient.register(.init("web"))
        }

        let text = await consul.journal.entries().map(\.description).joined(separator: "\n")
        expect(text, contains: "PUT /v1/agent/service/register")
        expect(!text.contains("blocked"), text)
    }

    @Test(.fakeConsul(servers: 3, seed: 1, clock: .manual))
    func requestInAnElection_completes_afterTheWaitForTheLeader() async throws {
        let consul = try FakeConsul.current
        try await consul.inject(.fail(.noLeader), for: .seconds(1))
        let write = Task { try await consul.send("PUT", "/v1/kv/k") }
        defer { write.cancel() }
        while await consul.journal.entries().isEmpty {
            await Task.yield()
        }

        try await consul.wait(for: .leader)
        try await expectEqual(write.value.status, 200)
    }

    @Test(arguments: [true, false])
    func scenario_judgesTheClientBesideIt(isMet: Bool) async throws {
        let scenario = try Scenario(
            parsing: """
                step { at = "1s"  crash = "leader"  for = "20s" }
                expect { that = "instances of web = \(isMet ? 1 : 2)" }
                """
        )
        try await withFakeConsul(.init(servers: 3, clients: 1, seed: 1, clock: .manual)) { consul in
            try await consul.asClient.register(.init("web"))
            let start = consul.now
            do {
                try await expectEqual(consul.run(scenario).passed, isMet)
            } catch let error as FakeConsulError where !isMet {
                expectEqual(error.code, .simulationFailed)
            }
            expect(start.duration(to: consul.now), isIn: .seconds(21) ... .seconds(200))
        }
    }
}
