// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ProvidedTokenTests {
    private func token(in world: TestWorld, rules: String = TestWorld.applicationRules) throws -> String {
        try world.json("POST", "/sim/v1/tokens", (["rules": .string(rules)] as JSONValue).compact, at: "s1").text(
            "token"
        )
    }

    @Test(arguments: ["s1", "s2", "c1", "c1.dc2"])
    func token_worksAtOnce_andHasOnlyItsRules(agent: String) throws {
        let world = try TestWorld.withACLs("dc1=3+1,dc2=1+1")
        let token = try token(in: world)
        expectEqual(world.send("PUT", "/v1/agent/service/register", #"{"Name": "web"}"#, at: agent, as: token).text, "")
        expectEqual(world.send("PUT", "/v1/session/create", at: agent, as: token).status, 403)
    }

    @Test(arguments: [(false, 403), (true, 200)])
    func deletedToken_comesBack_onlyAfterALossOfData(wipesData: Bool, status: Int) throws {
        let world = try TestWorld.withACLs("dc1=1+1")
        let token = try token(in: world)
        let accessor = try world.json("GET", "/v1/acl/token/self?token=" + token, at: "s1").text("AccessorID")
        world.send("DELETE", "/v1/acl/token/" + accessor, at: "s1", as: ACLToken.simulationSecret)
        try world.inject(.restart("s1", wipingData: wipesData))
        world.advance(by: .seconds(30))
        expectEqual(world.send("PUT", "/v1/kv/a", at: "s1", as: token).status, status)
    }

    @Test(arguments: [
        ("{}", "rules"), (#"{"rules": "key {"}"#, "rules"), (#"{"rules": ""}"#, #"acl="deny""#),
        (#"{"rules": "key \"a\" { policy = \"wrte\" }"}"#, #"key "a" has the policy "wrte": use read, write"#),
    ])
    func request_isRejected_withoutValidRulesOrACLs(body: String, error: String) throws {
        let response = try TestWorld().text("POST", "/sim/v1/tokens", body)
        expectEqual(response.status, 400)
        expect(response.text, contains: error)
    }

    @Test(
        arguments: [
            ("PUT /v1/session/create", #"'session:write' on "c1""#),
            ("PUT /v1/txn", #"'key:write' on "a""#),
            ("GET /v1/kv/?recurse", #"'key:read' on "a""#),
            ("GET /v1/health/service/consul", #"'node:read' on "s1""#),
            ("GET /v1/health/service/consul?cached", #"'node:read' on "s1""#),
            ("GET /v1/catalog/nodes?index=999&wait=1s", #"'node:read' on "c1""#),
            ("GET /v1/agent/services", #"'service:read' on "web""#),
            ("GET /v1/internal/ui/services", #"'node:read' on "c1""#),
            ("GET /v1/health/connect/web", #"'service:read' on "web""#),
            ("PUT /v1/event/fire/x", #"'event:write' on "x""#),
            ("GET /v1/kv/b?recurse", nil),
        ] as [(String, String?)]
    )
    func journal_namesTheMissingPermission(request: String, permission: String?) throws {
        let world = try TestWorld.withACLs("dc1=1+1")
        try world.manage("/v1/kv/a", "1")
        try world.manage("/v1/agent/service/register", #"{"Name": "web"}"#, at: "c1")
        let token = try token(in: world, rules: #"service "consul" { policy = "read" }"#)

        let (method, target) = try require(request.cut(at: " "))
        let body = target == "/v1/txn" ? #"[{"KV": {"Verb": "set", "Key": "a"}}]"# : ""
        world.send(method, target, body, at: "c1", as: token)
        expectEqual(world.cluster.journal.inOrder.last?.missingPermission, permission)
    }
}
