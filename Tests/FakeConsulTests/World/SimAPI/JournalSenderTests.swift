// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The journal says who has changed a key.
struct JournalSenderTests {
    private let world: TestWorld

    init() throws {
        world = try TestWorld.withACLs("dc1=1+1")
        world.cluster.journal.contents = RequestLog()
    }

    private func entries(_ query: String) throws -> [JSONValue] {
        try world.json("GET", "/sim/v1/journal?" + query, at: "s1").elements
    }

    @Test func entry_namesItsToken_evenAfterItsDeletion() throws {
        let token = try world.manage("/v1/acl/token", #"{"Description": "router"}"#)
        world.send("PUT", "/v1/kv/a", at: "c1", as: token.text("SecretID"))
        world.send("DELETE", "/v1/acl/token/" + token.text("AccessorID"), at: "s1", as: ACLToken.simulationSecret)

        let entry = try require(entries("path=/v1/kv/a").first)
        expectEqual(entry.text("token_accessor"), token.text("AccessorID"))
        expectEqual(entry.text("token_description"), "router")
    }

    @Test(arguments: [
        ("/v1/kv/app/set", ["/v1/txn", "/v1/kv/app/"]), ("/v1/kv/tree/a", ["/v1/txn"]), ("/v1/kv/read", []),
        ("/v1/kv/tr*", ["/v1/txn"]),
    ])
    func pathOfAKey_selectsTheRequestsThatChangeIt(path: String, expected: [String]) throws {
        let operations = [("set", "app/set"), ("delete-tree", "tree/"), ("get-or-empty", "read")]
            .map { #"{"KV": {"Verb": "\#($0.0)", "Key": "\#($0.1)"}}"# }
        try world.manage("/v1/txn", "[" + operations.joined(separator: ",") + "]")
        world.send("DELETE", "/v1/kv/app/?recurse", at: "s1", as: ACLToken.simulationSecret)
        expectEqual(try entries("path=" + path).map { $0.text("path") }, expected)
    }

    @Test func hiddenSecret_doesNotLookLikeAValue() throws {
        try world.manage("/v1/acl/token", #"{"SecretID": "22222222-2222-4222-8222-222222222222"}"#)
        expect(try require(entries("bodies=true").last).text("body"), hasPrefix: #"{"SecretID":"(hidden "#)
    }

    @Test func webUI_isListedOnlyWithItsWrites() throws {
        expectEqual(world.send("GET", "/ui/main.js", at: "s1")?.status, 200)
        for method in ["GET", "PUT"] {
            var request = TestWorld.request(method, "/v1/kv/a")
            request.headers[.simWebUI] = "true"
            _ = world.takeResponse(to: world.submit(request), within: .seconds(1))
        }
        expectEqual(try entries("").map { $0.text("method") + " " + $0.text("user_agent") }, ["PUT web UI"])
    }
}
