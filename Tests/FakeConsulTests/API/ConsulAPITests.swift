// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

struct ConsulAPITests {
    // MARK: KV

    @Test func kv_storesListsAndDeletes() async throws {
        try await simulate { sim in
            expectNil(try await sim.kv.get("a/b"))
            expectEqual(try await sim.kv.list(), [])
            expectEqual(try await sim.kv.keys(), [])

            try await sim.kv.put("a/b?&", bytes: [0, 255], flags: .max)
            try await sim.kv.put("a/c/d", "")
            try await sim.kv.put("z", "last")

            let pair = try require(await sim.kv.get("a/b?&"))
            expectEqual(pair.value, [0, 255])
            expectEqual(pair.flags, .max)
            expectEqual(try await sim.kv.list("a/").map(\.value), [[0, 255], []])
            expectEqual(try await sim.kv.keys("a/", separator: "/"), ["a/b?&", "a/c/"])

            try await sim.kv.deleteTree("a/")
            expectEqual(try await sim.kv.keys(), ["z"])
            try await sim.kv.delete("z")
            expectNil(try await sim.kv.get("z"))
        }
    }

    @Test func checkAndSet_requiresTheCurrentIndex() async throws {
        try await simulate { sim in
            expect(try await sim.kv.put("a", "1", ifModifyIndex: 0))
            expect(try await !sim.kv.put("a", "2", ifModifyIndex: 0))

            let first = try require(await sim.kv.get("a"))
            expectEqual(first.text, "1")
            expect(try await sim.kv.put("a", "3", ifModifyIndex: first.modifyIndex))
            expect(try await !sim.kv.delete("a", ifModifyIndex: first.modifyIndex))

            let second = try require(await sim.kv.get("a"))
            expectEqual(second.createIndex, first.modifyIndex)
            expect(try await sim.kv.delete("a", ifModifyIndex: second.modifyIndex))
            expectNil(try await sim.kv.get("a"))
        }
    }

    // MARK: Sessions and locks

    @Test func lock_hasOneHolder_andALockDelay() async throws {
        try await simulate { sim in
            let first = try await sim.sessions.create(name: "first", lockDelay: .seconds(5))
            let second = try await sim.sessions.create(name: "second")
            expectNil(try await sim.kv.holder(of: "lock"))

            expect(try await sim.kv.acquire("lock", session: first, value: "mine"))
            expect(try await !sim.kv.acquire("lock", session: second))
            expect(try await !sim.kv.release("lock", session: second))
            expectEqual(try await sim.kv.holder(of: "lock")?.name, "first")
            expectEqual(try await sim.kv.get("lock")?.text, "mine")

            try await sim.sessions.destroy(first)
            await expectEqual(errorStatus { try await sim.kv.acquire("other", session: first) }, 500)
            expect(try await !sim.kv.acquire("lock", session: second))
            try await sim.clock.sleep(for: .seconds(6))
            expect(try await sim.kv.acquire("lock", session: second))
            expectEqual(try await sim.kv.get("lock")?.lockIndex, 2)

            expect(try await sim.kv.release("lock", session: second))
            expectNil(try await sim.kv.holder(of: "lock"))
        }
    }

    @Test func session_expires_unlessItIsRenewed() async throws {
        try await simulate(.init(servers: 1, clients: 1)) { sim in
            let agent = sim.clients[0]
            let id = try await agent.sessions.create(ttl: .seconds(10), behavior: .delete, lockDelay: .zero)
            expect(try await sim.kv.acquire("lock", session: id))

            let session = try require(await sim.sessions.info(id))
            expectEqual(session.node, agent.node)
            expectEqual(session.ttl, .seconds(10))
            expectEqual(session.behavior, .delete)
            expectEqual(session.lockDelay, .zero)
            expectEqual(session.checks, ["serfHealth"])

            try await sim.clock.sleep(for: .seconds(15))
            try await sim.sessions.renew(id)
            try await sim.clock.sleep(for: .seconds(15))
            expectEqual(try await sim.sessions.list(), [session])

            try await sim.clock.sleep(for: .seconds(6))
            expectNil(try await sim.sessions.info(id))
            expectNil(try await sim.kv.get("lock"))
            await expectEqual(errorStatus { try await sim.sessions.renew(id) }, 404)
        }
    }

    @Test func session_endsWithItsCheck() async throws {
        try await simulate { sim in
            let node = FakeConsul.Node("db", address: "10.0.0.9")
            try await sim.catalog.register(node, service: .init("sql"))
            _ = try await sim.sessions.create(name: "bound", node: "db", checks: ["service:sql"])
            _ = try await sim.sessions.create(name: "free", node: "db", checks: [])

            try await sim.catalog.register(node, service: .init("sql", health: .critical))
            let sessions = try await sim.sessions.list()
            expectEqual(sessions.map(\.name), ["free"])
            expectEqual(sessions.map(\.ttl), [nil])
        }
    }

    // MARK: Catalog and health

    @Test func catalog_registersExternalServices() async throws {
        try await simulate { sim in
            let node = FakeConsul.Node("db", address: "10.0.0.9", meta: ["rack": "7"])
            let main = FakeConsul.Service(
                "sql",
                id: "sql-1",
                address: "10.0.0.10",
                port: 5432,
                tags: ["main"],
                meta: ["v": "16"]
            )
            let spare = FakeConsul.Service("sql", id: "sql-2", health: nil)
            try await sim.catalog.register(node, service: main)
            try await sim.catalog.register(node, service: spare)

            expectEqual(try await sim.catalog.datacenters(), ["dc1"])
            expectEqual(try await sim.catalog.nodes().first, node)
            expectEqual(try await sim.catalog.services(), ["consul": [], "sql": ["main"]])
            expectEqual(try await sim.health.instances(of: "sql").map(\.service), [main, spare])
            expectEqual(try await sim.health.instances(of: "sql", tag: "main").map(\.node), [node])
            expectEqual(try await sim.health.checks(node: "db").map(\.id), [main.checkID])

            await expectEqual(errorCode { try await sim.catalog.deregister(service: "", node: "db") }, .invalidArgument)
            try await sim.catalog.deregister(service: "sql-1", node: "db")
            expectEqual(try await sim.health.instances(of: "sql").map(\.service), [spare])
            try await sim.catalog.deregister(node: "db")
            expectEqual(try await sim.catalog.nodes().count, 1)
        }
    }

    @Test func health_followsChecksAndMaintenance() async throws {
        try await simulate { sim in
            func expectPassing(_ ids: [String], line: UInt = #line) async throws {
                try await sim.eventually(within: .seconds(10), line: line) {
                    try await sim.health.instances(of: "web", passingOnly: true).map(\.service.id) == ids
                }
            }

            try await sim.register(.init("web", id: "a"))
            try await sim.register(.init("web", id: "b"))
            try await expectPassing(["a", "b"])

            try await sim.setCheck("service:a", .warning, output: "slow")
            try await expectPassing(["b"])
            expectEqual(try await sim.health.checks().filter { $0.serviceID == "a" }.map(\.output), ["slow"])

            try await sim.setMaintenance(enabled: true, service: "b", reason: "a & b")
            try await expectPassing([])
            expectEqual(try await sim.health.checks().filter { $0.status == .critical }.map(\.notes), ["a & b"])
            try await sim.setMaintenance(enabled: false, service: "b")
            try await expectPassing(["b"])

            try await sim.setNodeMaintenance(enabled: true)
            try await expectPassing([])
            let entries = try await sim.health.instances(of: "web")
            expectEqual(entries.map(\.status), [.critical, .critical])
            expectEqual(entries.map(\.service.health), [.warning, .passing])
        }
    }

    // MARK: ACLs

    private static let appRules = #"key_prefix "app/" { policy = "write" }"#

    @Test func aclOption_appliesToAllAgentsOfAllDatacenters() async throws {
        let size = FakeConsul.Datacenter(servers: 3, clients: 1)
        for seed in 1...UInt64(3) {
            try await simulate(.init(datacenters: ["east": size, "west": size], acl: .denyByDefault), seed: seed) {
                sim in
                for agent in sim.servers + sim.clients {
                    let admin = agent.withToken(FakeConsul.managementToken)
                    let anonymous = agent.withToken("")
                    await expectEqual(errorStatus { try await anonymous.kv.put("a", "b") }, 403, agent.name)
                    await expectEqual(errorStatus { try await anonymous.kv.list() }, 403, agent.name)
                    try await admin.kv.put("a", "b")
                    expectEqual(try await admin.catalog.nodes().count, 4, agent.name)
                }

                let admin = sim.withToken(FakeConsul.managementToken)
                let policy: JSONValue = ["Name": "app", "Rules": .string(Self.appRules)]
                try await admin.send("PUT", "/v1/acl/policy", body: policy.json)
                let request = Array(#"{"Policies":[{"Name":"app"}]}"#.utf8)
                let response = try await admin.send("PUT", "/v1/acl/token", body: request)
                let token = try require(JSONValue.reading(response.body)).text("SecretID")

                // Replication to the second datacenter takes time.
                try await sim.clock.sleep(for: .seconds(5))
                for agent in sim.servers + sim.clients {
                    try await agent.withToken(token).kv.put("app/color", "blue")
                }
            }
        }
    }
}
