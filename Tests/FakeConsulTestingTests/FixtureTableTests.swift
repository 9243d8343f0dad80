// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Testing

/// The Swift column of docs/reference/fixtures.md, as far as the ordinary tests omit it.
@Suite(.liveOverlapping.last)
struct FixtureTableTests {
    private static let twoDatacenters = FakeConsul.Options(
        datacenters: ["dc1": .init(servers: 1, clients: 2), "dc2": .init(servers: 1, clients: 1)],
        acl: .denyByDefault,
        seed: 1,
        clock: .manual
    )

    /// Returns the ID, the node, the port and the status of each instance of `web`.
    private func instances(at agent: String) async throws -> [String] {
        try await FakeConsul.current.agent(agent).health.instances(of: "web").map {
            "\($0.service.id) \($0.node.name) \($0.service.port) \($0.status)"
        }
    }

    @Test(.fakeConsul(twoDatacenters))
    func instance_isRegisteredChangedAndRemoved_anywhere() async throws {
        let consul = try FakeConsul.current
        let node = try consul.agent("c1.dc2").node
        try await consul.agent("c2").register(.init("web", id: "web-1", port: 8001))
        try await consul.register(.init("web", id: "web-2", port: 8002), datacenter: "dc2")
        try await expectEqual(instances(at: "s1"), ["web-1 c2 8001 passing"])
        try await expectEqual(instances(at: "s1.dc2"), ["web-2 \(node) 8002 passing"])

        try await consul.register(.init("web", id: "web-1", port: 9001, health: .warning), datacenter: "dc1")
        try await consul.setHealth("web-2", .critical)
        try await expectEqual(instances(at: "s1"), ["web-1 c2 9001 warning"])
        try await expectEqual(instances(at: "s1.dc2"), ["web-2 \(node) 8002 critical"])

        try await consul.deregister(instance: "web-1")
        try await consul.deregister(instance: "web-2")
        try await expectEqual(instances(at: "s1") + instances(at: "s1.dc2"), [])
        await #expect(throws: FakeConsulError.self) { try await consul.deregister(instance: "web-1") }
    }

    @Test(.fakeConsul(twoDatacenters))
    func instanceWithoutAnID_onlyConflictsWithinItsDatacenter() async throws {
        let consul = try FakeConsul.current
        try await consul.register(.init("web", port: 8002), datacenter: "dc2")
        try await consul.register(.init("web", port: 8001))
        await #expect(throws: FakeConsulError.self) {
            try await consul.register(.init("web", port: 8003), datacenter: "dc2")
        }

        await #expect(throws: FakeConsulError.self) { try await consul.setHealth("web", .critical) }
        try await consul.setHealth("web", .critical, datacenter: "dc1")
        try await consul.deregister(instance: "web", node: "c1.dc2")
        try await expectEqual(instances(at: "s1") + instances(at: "s1.dc2"), ["web c1 8001 critical"])
    }

    @Test(.fakeConsul(clock: .manual))
    func health_isSet_forAnInstanceWithoutACheck() async throws {
        let consul = try FakeConsul.current
        try await consul.register(.init("web", health: nil))
        for status in [FakeConsul.CheckStatus.critical, nil] {
            try await consul.setHealth("web", status)
            try await expectEqual(consul.health.instances(of: "web").map(\.status), [status ?? .passing])
        }
    }

    @Test(.fakeConsul(twoDatacenters), arguments: [("dc1", "c1"), ("dc2", "c1.dc2")])
    func rival_holdsALock_untilItsSessionEnds(datacenter: String, name: String) async throws {
        let consul = try FakeConsul.current
        let agent = try consul.agent(name)
        let rival = try await consul.holdLock("leader", value: "other", datacenter: datacenter)
        try await expectEqual(agent.sessions.list().map(\.id), [rival])
        try await expectEqual(agent.kv.get("leader")?.text, "other")

        let own = try await agent.sessions.create()
        try await expect(!agent.kv.acquire("leader", session: own))
        try await consul.endSession(rival)
        try await expect(agent.kv.acquire("leader", session: own))
        await #expect(throws: FakeConsulError.self) { try await consul.holdLock("leader", datacenter: datacenter) }
    }

    @Test(arguments: [
        FakeConsul.Options(datacenter: "eu-west"), .init(servers: 3, clients: 1, datacenter: "EU-West"),
        .init(datacenter: "eu-west", configuration: "server = true\nbootstrap_expect = 3\ndata_dir = \"/opt/consul\""),
    ])
    func datacenter_hasItsName(options: FakeConsul.Options) async throws {
        try await withFakeConsul(options) { try await expectEqual($0.catalog.datacenters(), ["eu-west"]) }
    }

    @Test(arguments: [
        FakeConsul.Options(datacenter: "a\" b"), .init(datacenter: ""), .init(datacenter: "a", datacenters: ["b": 1]),
        .init(datacenter: "a", configuration: #"datacenter = "b""#),
    ])
    func datacenter_isRejected_ifItIsInvalidOrHasAnotherName(options: FakeConsul.Options) async throws {
        let error = await #expect(throws: FakeConsulError.self) { try await withFakeConsul(options) { _ in } }
        expect(error?.description ?? "", contains: "datacenter")
    }

    @Test func dnsAddress_isThatOfTheClientsAgent() async throws {
        try await withFakeConsul(clients: 1) { try expectEqual(require($0.dnsAddress), $0.clients[0].dnsAddress) }
        try await withFakeConsul(configuration: "ports { dns = -1 }") { expectNil($0.dnsAddress) }
    }

    @Test(.fakeConsul(clock: .manual))
    func heldRequest_isExecutedAfterARivalsWrite() async throws {
        let consul = try FakeConsul.current
        let hold = try await consul.inject(.wire(.put("/v1/kv/counter"), .hold(), count: 1))
        async let isWritten = consul.asClient.kv.put("counter", "1", ifModifyIndex: 0)
        try await consul.wait(for: .held(by: hold))

        try await consul.kv.put("counter", "7")
        await hold.undo()
        let result = try await isWritten
        expect(!result)
        try await expectEqual(consul.kv.get("counter")?.text, "7")
    }

    @Test(.fakeConsul(clock: .manual))
    func report_hasConsulsReason_theChecksOutput_andTheAgentsLog() async throws {
        let consul = try FakeConsul.current
        try await consul.register(.init("web"))
        try await consul.setHealth("web", .critical, output: "disk full")
        try await consul.send("PUT", "/v1/agent/service/register", body: Array("{}".utf8))
        try await consul.send("PUT", "/v1/kv/k?acquire=unknown")

        let report = await consul.diagnostics ?? ""
        for text in ["Missing service name", "disk full", "[ERROR]"] {
            expect(report, contains: text)
        }
    }

    @Test(.fakeConsul(servers: 3, clients: 1, seed: 1, clock: .manual))
    func fault_hasSettled_whenItsCallReturns() async throws {
        let consul = try FakeConsul.current
        try await consul.inject(.fail(.startsEmpty), allowsInconclusive: true)
        await expectNotEqual(consul.leader, nil)
    }

    @Test(.fakeConsul(clock: .manual))
    func asClient_getsAnInjectedError() async throws {
        let consul = try FakeConsul.current
        try await consul.inject(.wire(.get("/v1/kv/*"), .respond(status: 500), count: 1))
        let error = await #expect(throws: FakeConsulError.self) { try await consul.asClient.kv.get("k") }
        expectEqual(error?.status, 500)
        try await consul.verify(.all, .exactly(1))
    }

    @Test func spawnedTaskOfASimulation_getsAnInjectedError() async throws {
        let error = await #expect(throws: FakeConsulError.self) {
            try await FakeConsul.simulate { sim in
                try await sim.consul.inject(.wire(.get("/v1/kv/*"), .respond(status: 500), count: 1))
                await sim.spawn { _ = try await sim.kv.get("k") }.value
            }
        }
        expect(error?.reason ?? "", contains: "status 500")
    }

    @Test(.fakeConsul(servers: 3, clients: 1, acl: .denyByDefault, seed: 1, clock: .manual))
    func token_expiresAfterItsLifetime() async throws {
        let consul = try FakeConsul.current
        let rules = #"key_prefix "" { policy = "read" }"#
        let short = try await consul.withToken(consul.createToken(rules: rules, lifetime: .seconds(60)))
        let long = try await consul.withToken(consul.createToken(rules: rules, lifetime: .seconds(600)))
        try await expectEqual(short.send("GET", "/v1/kv/k").status, 404)
        try await expectEqual(short.send("PUT", "/v1/kv/k").status, 403)

        try await consul.advance(by: .seconds(61))
        try await expectEqual(short.send("GET", "/v1/kv/k").status, 403)
        try await expectEqual(long.send("GET", "/v1/kv/k").status, 404)
        await #expect(throws: FakeConsulError.self) { try await consul.createToken(rules: rules, lifetime: .zero) }
    }
}
