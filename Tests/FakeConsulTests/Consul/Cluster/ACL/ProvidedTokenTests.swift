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

    /// Each change is a list of requests. `TOKEN` and `POLICY` stand for their paths.
    @Test(
        arguments: [
            ([], 200),
            (["DELETE TOKEN"], 403),
            (["DELETE POLICY"], 403),
            (["DELETE TOKEN", "DELETE POLICY"], 403),
            (["DELETE POLICY", "DELETE TOKEN"], 403),
            (["PUT TOKEN {}"], 403),
            ([#"PUT POLICY {"Name":"emptied"}"#], 403),
            ([#"PUT TOKEN {"Policies":[{"Name":"global-management"}]}"#, "DELETE POLICY"], 200),
        ] as [([String], Int)]
    )
    func changedToken_staysSo_afterARestartOrALossOfData(requests: [String], status: Int) throws {
        let world = try TestWorld.withACLs("dc1=1+1")
        let token = try token(in: world)
        let stored = try world.json("GET", "/v1/acl/token/self?token=" + token, at: "s1")
        let paths = [
            "TOKEN": "/v1/acl/token/" + stored.text("AccessorID"),
            "POLICY": try "/v1/acl/policy/" + require(stored["Policies"]?.elements.first).text("ID"),
        ]

        for request in requests {
            let words = request.split(separator: " ").map(String.init) + [""]
            let path = try require(paths[words[1]])
            expectEqual(world.send(words[0], path, words[2], at: "s1", as: ACLToken.simulationSecret).status, 200)
        }

        for wipesData in [false, true, true] {
            try world.inject(.restart("s1", wipingData: wipesData))
            world.advance(by: .seconds(30))
            expectEqual(world.send("PUT", "/v1/kv/a", at: "s1", as: token).status, status)

            // Asking for the same rules again must not restore the token either.
            let isDeleted = requests.contains("DELETE TOKEN")
            try expectEqual(self.token(in: world) != token, isDeleted)
        }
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
