// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

/// Returns the status of the error response that the body throws; nil if it throws none.
func errorStatus<Result>(
    isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Result
) async -> Int? {
    do {
        _ = try await body()
        return nil
    } catch {
        return (error as? FakeConsulError)?.status
    }
}

/// The typed helpers never turn a failure into a result.
struct ConsulAPIErrorTests {
    private typealias Call = @Sendable (FakeConsul.Transport) async throws -> Void

    /// One call of every helper, each valid on its own apart from IDs that don't exist.
    private static let calls: [(name: String, run: Call)] = [
        ("kv.get", { _ = try await $0.kv.get("a") }),
        ("kv.list", { _ = try await $0.kv.list() }),
        ("kv.keys", { _ = try await $0.kv.keys() }),
        ("kv.put", { try await $0.kv.put("a", "c") }),
        ("kv.put if", { _ = try await $0.kv.put("a", "c", ifModifyIndex: 0) }),
        ("kv.delete", { try await $0.kv.delete("a") }),
        ("kv.delete if", { _ = try await $0.kv.delete("a", ifModifyIndex: 1) }),
        ("kv.deleteTree", { try await $0.kv.deleteTree("a") }),
        ("kv.acquire", { _ = try await $0.kv.acquire("a", session: "x") }),
        ("kv.release", { _ = try await $0.kv.release("a", session: "x") }),
        ("kv.holder", { _ = try await $0.kv.holder(of: "a") }),
        ("sessions.create", { _ = try await $0.sessions.create() }),
        ("sessions.info", { _ = try await $0.sessions.info("x") }),
        ("sessions.list", { _ = try await $0.sessions.list() }),
        ("catalog.nodes", { _ = try await $0.catalog.nodes() }),
        ("catalog.services", { _ = try await $0.catalog.services() }),
        ("catalog.register", { try await $0.catalog.register(.init("db", address: "10.0.0.9")) }),
        ("catalog.deregister", { try await $0.catalog.deregister(node: "db") }),
        ("health.instances", { _ = try await $0.health.instances(of: "consul") }),
        ("health.checks", { _ = try await $0.health.checks() }),
        ("register", { try await $0.register(.init("web")) }),
        ("setNodeMaintenance", { try await $0.setNodeMaintenance(enabled: true) }),
    ]

    // MARK: Elections

    @Test(.live.last) func get_returnsTheValue_afterALeaderCrash() async throws {
        for seed in 1...UInt64(12) {
            try await withFakeConsul(.init(servers: 3, seed: seed, clock: .manual)) { consul in
                try await consul.kv.put("a", "b")
                try await consul.inject(.crash(.leader))
                try await consul.wait(for: .leader)
                expectEqual(try await consul.kv.get("a")?.text, "b", "seed \(seed)")
            }
        }
    }

    @Test(.live.last) func reads_throw_withoutAQuorum() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            try await consul.kv.put("a", "b")
            try await consul.inject(.crash(.leader))
            try await consul.inject(.crash(.follower))

            await expectEqual(errorStatus { try await consul.kv.get("a") }, 500)
            await expectEqual(errorStatus { try await consul.kv.list() }, 500)
            await expectEqual(errorStatus { try await consul.kv.put("a", "c") }, 500)
        }
    }

    // MARK: Malformed responses

    @Test func everyHelper_throws_whenTheBodyIsMalformed() async throws {
        try await simulate { sim in
            for body in ["null", "[{\"Key\":", "[{}]", "{\"a\":1}", "7", "<html>"] {
                try await sim.consul.withFault(.wire(.all, .respond(status: 200, body: body))) {
                    for call in Self.calls {
                        let code = await errorCode { try await call.run(sim.asClient) }
                        expectEqual(code, .invalidResponse, "\(call.name) with \(body)")
                    }
                }
            }
        }
    }

    @Test func unconditionalWrites_throw_whenTheResponseIsFalse() async throws {
        try await simulate { sim in
            try await sim.consul.inject(.wire(.all, .respond(status: 200, body: "false")))
            await expectEqual(errorCode { try await sim.asClient.kv.put("a", "b") }, .invalidResponse)
            await expectEqual(errorCode { try await sim.asClient.kv.delete("a") }, .invalidResponse)
            await expectEqual(errorCode { try await sim.asClient.kv.deleteTree("a") }, .invalidResponse)
            await expectEqual(errorCode { try await sim.asClient.sessions.destroy("x") }, .invalidResponse)
            await expectEqual(errorCode { try await sim.asClient.deregister(service: "web") }, .invalidResponse)
        }
    }

    @Test func get_throws_whenThePairIsIncomplete() async throws {
        let indexes = #""CreateIndex":1,"ModifyIndex":1,"LockIndex":0"#
        let bodies = [
            "", "[]",
            #"[{"Key":"a","Value":"!","Flags":0,\#(indexes)}]"#,
            #"[{"Key":"a","Value":null,"Flags":-1,\#(indexes)}]"#,
            #"[{"Key":"a","Flags":0,\#(indexes)}]"#,
        ]

        try await simulate { sim in
            try await sim.kv.put("a", "b")
            for action in bodies.map({ WireAction.respond(status: 200, body: $0) }) + [.truncateBody()] {
                try await sim.consul.withFault(.wire(.all, action)) {
                    await expectEqual(errorCode { try await sim.asClient.kv.get("a") }, .invalidResponse, "\(action)")
                }
            }
        }
    }

    // MARK: ACLs

    @Test func everyHelper_throws403_withoutAToken() async throws {
        try await simulate(.init(acl: .denyByDefault)) { sim in
            let anonymous = sim.withToken("")
            await expectEqual(errorStatus { try await anonymous.kv.list() }, 403)
            try await sim.kv.put("a", "b")

            for call in Self.calls {
                await expectEqual(errorStatus { try await call.run(anonymous) }, 403, call.name)
            }
            expectEqual(try await sim.kv.list().map(\.text), ["b"])
        }
    }

    @Test(arguments: [false, true])
    func lists_throw_exactlyIfACLsHideAnElement(isAnonymous: Bool) async throws {
        try await simulate(.init(servers: 3, clients: 1, acl: .denyByDefault)) { sim in
            let admin = sim.withToken(FakeConsul.managementToken)
            try await admin.kv.put("app/color", "blue")
            try await admin.kv.put("secret", "42")
            try await admin.catalog.register(.init("public", address: "10.0.0.8"), service: .init("web"))
            try await admin.catalog.register(.init("private", address: "10.0.0.9"), service: .init("db"))
            let session = try await admin.sessions.create()

            let rules = """
                key_prefix "app/" { policy = "read" }
                node "public" { policy = "read" }
                service "web" { policy = "read" }
                """
            let policy: JSONValue = ["Name": "app", "Rules": .string(rules)]
            expectEqual(try await admin.send("PUT", "/v1/acl/policy", body: policy.json).status, 200)

            var client = sim.clients[0].withToken("")
            if isAnonymous {
                let body = Array(#"{"Policies":[{"Name":"app"}]}"#.utf8)
                let target = "/v1/acl/token/00000000-0000-0000-0000-000000000002"
                expectEqual(try await admin.send("PUT", target, body: body).status, 200)
            } else {
                client = client.withToken(try await sim.consul.createToken(rules: rules))
            }

            expectEqual(try await client.kv.keys("app"), ["app/color"])
            expectEqual(try await client.kv.list("app/none"), [])
            expectEqual(try await client.health.instances(of: "web").count, 1)
            expectEqual(try await client.health.checks(node: "public").count, 1)

            await expectEqual(errorStatus { try await client.kv.list() }, 403)
            await expectEqual(errorStatus { try await client.kv.keys("sec") }, 403)
            await expectEqual(errorStatus { try await client.catalog.nodes() }, 403)
            await expectEqual(errorStatus { try await client.catalog.services() }, 403)
            await expectEqual(errorStatus { try await client.health.instances(of: "db") }, 403)
            await expectEqual(errorStatus { try await client.health.checks() }, 403)
            await expectEqual(errorStatus { try await client.sessions.list() }, 403)
            await expectEqual(errorStatus { try await client.sessions.info(session) }, 403)
        }
    }

    @Test func list_usesTheAgentsDefaultToken() async throws {
        let configuration = "acl { tokens { default = \"\(FakeConsul.managementToken)\" } }"
        try await simulate(.init(acl: .denyByDefault, configuration: configuration)) { sim in
            try await sim.kv.put("a", "b")
            expectEqual(try await sim.withToken("").kv.keys(), ["a"])
        }
    }

    @Test func list_throws_whenAWireRuleFiltersIt() async throws {
        try await simulate { sim in
            try await sim.kv.put("a", "b")
            try await sim.consul.inject(.wire(.all, .aclFilter))
            await expectEqual(errorStatus { try await sim.asClient.kv.list() }, 403)
            await expectEqual(errorStatus { try await sim.asClient.catalog.nodes() }, 403)
        }
    }

    // MARK: Calls that name no agent

    @Test(.live.last, arguments: [Fault.crash("s1"), .pause("s1")])
    func calls_useAnotherAgent_whenTheFirstIsDown(fault: Fault) async throws {
        for seed in 1...UInt64(4) {
            try await withFakeConsul(.init(servers: 3, seed: seed, clock: .manual)) { consul in
                try await consul.register(.init("web"))
                try await consul.inject(fault, allowsInconclusive: true)
                try await consul.advance(by: .seconds(60))

                try await consul.kv.put("a", "b")
                expectEqual(try await consul.kv.get("a")?.text, "b")
                await expectEqual(errorCode { try await consul.setCheck("service:web", .critical) }, .connectionRefused)
                await expectEqual(errorCode { try await consul.deregister(service: "web") }, .connectionRefused)
            }
        }
    }

    @Test func serviceCalls_goToTheAgentThatHasTheService() async throws {
        try await simulate(.init(servers: 1, clients: 2)) { sim in
            try await sim.clients[1].register(.init("web"))
            try await sim.setCheck("service:web", .warning)
            try await sim.eventually(within: .seconds(10)) {
                try await sim.health.instances(of: "web").map(\.status) == [.warning]
            }

            try await sim.clients[0].register(.init("web"))
            await expectEqual(errorCode { try await sim.deregister(service: "web") }, .invalidArgument)
            await expectEqual(errorCode { try await sim.setNodeMaintenance(enabled: true) }, .invalidArgument)

            try await sim.clients[0].deregister(service: "web")
            try await sim.deregister(service: "web")
            expectEqual(try await sim.health.instances(of: "web"), [])
            await expectEqual(errorStatus { try await sim.deregister(service: "web") }, 404)
            await expectEqual(errorStatus { try await sim.setCheck("service:web", .passing) }, 404)
        }
    }
}
