// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The defaults that protect the production data in a copy.
@Suite(.live)
struct CopyAccessTests {
    private static let source = DatacenterCopyTests.snapshot()
    private static let webToken = DatacenterCopyTests.webToken

    private func plan(_ settings: String = "") throws -> WorldPlan {
        WorldPlan(try FakeConsul.Options(copyOf: Self.source, configuration: settings).agentConfiguration(), seed: 1)
    }

    private func newWebToken(in plan: WorldPlan) throws -> String {
        let original = try require(DatacenterSource.read(Self.source).state.acl.token(secret: Self.webToken))
        return try require(plan.copy?.state.acl.tokens.all.first { $0.accessorID == original.accessorID }).secretID
    }

    @Test func tokens_getNewSecrets_andKeepTheirPermissions() throws {
        let world = TestWorld(try plan())
        let token = try newWebToken(in: plan())
        expectEqual(world.send("GET", "/v1/kv/config/web/greeting?token=\(token)", at: "app-1")?.status, 200)
        expectEqual(world.send("GET", "/v1/kv/config/binary?token=\(token)", at: "app-1")?.status, 403)
        expectEqual(world.send("GET", "/v1/kv/config/web/greeting?token=\(Self.webToken)", at: "app-1")?.status, 403)
    }

    @Test(arguments: [false, true])
    func secretsOfTheSource_areNowhereInTheCopy_unlessKept(isKept: Bool) throws {
        let copy = try require(plan("simulation { keep_tokens = \(isKept) }").copy)
        let text = String(decoding: copy.binaryEncoding, as: UTF8.self)
        expectEqual(text.contains(Self.webToken), isKept)
        expectEqual(text.contains(DatacenterCopyTests.managementToken), isKept)
        expectEqual(copy.notes.contains { $0.hasPrefix("Tokens have new secrets") }, !isKept)
    }

    @Test(arguments: ["bbbbbbbb-1111-2222-3333-444444444444", "c2VjcmV0LXRva2VuMQ==", "root"])
    func secret_isReplacedWhereverItOccurs(secret: String) throws {
        let acl = #"{"acl": {"enabled": true, "tokens": {"initial_management": "\#(secret)"}}}"#
        let source = try TestWorld(servers: 1, clients: 1, json: acl)
        let url = "http://127.0.0.1:1/?token=" + secret
        let writes = [
            "/v1/kv/app": #"{"consul_token": "\#(secret)"}"#,
            "/v1/kv/user": "root",
            "/v1/config": #"{"Kind": "service-defaults", "Name": "db", "Meta": {"token": "\#(secret)"}}"#,
            "/v1/agent/check/register": #"{"Name": "own", "TTL": "1h", "Notes": "Bearer \#(secret)"}"#,
            "/v1/catalog/register": """
            {"Node": "ext", "Address": "127.0.0.9", "Service": {"Service": "db", "Tags": ["token=\(secret)"]},
            "Check": {"Name": "a", "Output": "HTTP GET \(url): 200",
            "Definition": {"HTTP": "\(url)", "Header": {"X-Consul-Token": ["\(secret)"]}}}}
            """,
        ]
        for (path, body) in writes {
            expectEqual(source.send("PUT", path, body, at: "s1")?.status, 200)
        }

        let snapshot = try require(source.send("GET", "/v1/snapshot?token=" + secret, at: "s1")?.response)
        var copy = try DatacenterCopy(file: snapshot.body)
        try copy.replaceTokenSecrets()

        // The value of the key `user` is not a token, and stays.
        let parts = String(decoding: copy.binaryEncoding, as: UTF8.self).split(separator: secret)
        expectEqual(parts.count - 1, secret == "root" ? 1 : 0)
        expectEqual(copy.state.configEntries.all.count, 1)
    }

    @Test(arguments: ["", ":", "u:"], ["Basic ", "0", "abc"])
    func secret_isReplacedInsideBase64(user: String, prefix: String) {
        let (old, new) = ("bbbbbbbb-1111-2222-3333-444444444444", "cccccccc-5555-6666-7777-888888888888")
        let encoded = { (secret: String) in prefix + Base64.standard.encode(Array((user + secret).utf8)) }
        var replacer = SecretReplacer()
        replacer.add(old, replacement: new)

        var bytes = Array(encoded(old).utf8)
        expectEqual(replacer.replace(in: &bytes), true)
        expectEqual(String(decoding: bytes, as: UTF8.self), encoded(new))
    }

    @Test func secret_isReplacedInUpperCase() {
        let (old, new) = ("bbbbbbbb-1111-2222-3333-444444444444", "cccccccc-5555-6666-7777-888888888888")
        var replacer = SecretReplacer()
        replacer.add(old, replacement: new)

        var bytes = Array(old.uppercased().utf8)
        expectEqual(replacer.replace(in: &bytes), true)
        expectEqual(String(decoding: bytes, as: UTF8.self), new)
    }

    @Test func recording_replays_withTheNewSecrets() throws {
        let recorded = RecordedWorld(try plan())
        let token = try newWebToken(in: plan())
        recorded.send("GET", "/v1/kv/config/web/greeting", token: token)
        recorded.send("GET", "/v1/status/leader")

        let replay = try Replay(Recording(recorded.bytes))
        while try replay.step() {}
        expectNil(replay.difference)
        expectEqual(replay.world.cluster.journal.records.first?.status, 200)
    }

    @Test func allAddresses_areBeyondLoopback() throws {
        expectEqual(try plan(#"client_addr = "0.0.0.0""#).agents[0].configuration.remoteAddress, .anyV4)
    }

    @Test(arguments: [false, true])
    func agents_serveOnlyLocalHostNames_unlessAllowed(isAllowed: Bool) async throws {
        let settings = "simulation { allow_remote = \(isAllowed) }"
        let consul = try await FakeConsul.start(.init(copyOf: Self.source, configuration: settings))
        for (host, status) in [("localhost:8500", 200), ("127.0.0.1", 200), ("evil.example", isAllowed ? 200 : 403)] {
            let client = try TestClient(port: TestClient.port(of: consul.agents[0].address))
            try client.send("GET /v1/status/leader HTTP/1.1\r\nHost: \(host)\r\nConnection: close\r\n\r\n")
            expect(client.readToEnd(), hasPrefix: "HTTP/1.1 \(status) ", host)
        }

        await consul.stop()
    }
}
