// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// If other machines can reach a simulation, its secrets follow neither from a constant nor from the seed.
struct SecretSaltTests {
    private func load(_ line: String, hcl: String = "") throws -> AgentConfiguration {
        var flags = try AgentFlags(parsing: ("-dev " + line).split(separator: " ").map(String.init) + ["-hcl=" + hcl])
        return try ConfigurationLoader.loadForListening(&flags).configuration
    }

    /// Returns the secrets of all kinds that a cluster creates, and a session's ID.
    private func secrets(of configuration: AgentConfiguration) throws -> (secrets: [String], session: String) {
        let world = TestWorld(WorldPlan(configuration, seed: 1))
        world.advance(by: .seconds(10))
        let token = configuration.acl.tokens.initialManagement
        func field(_ name: String, _ method: String, _ path: String, _ body: String = "") throws -> String {
            let text = world.text(method, "/v1/\(path)?token=\(token)", body).text
            return try require(JSONValue.reading(Array(text.utf8))?[name]?.text, text)
        }

        let store = try require(world.cluster.agents[0].server?.store)
        let secrets = [
            token, world.cluster.simulationToken, store.acl.serverManagementToken,
            ProvidedToken(rules: "", world.cluster.random, at: world.now).secret,
            try field("SecretID", "PUT", "acl/token", "{}"),
            try require(store.connect.roots.first?.signingKeyID),
            try field("PrivateKeyPEM", "GET", "agent/connect/ca/leaf/web"),
        ]
        return (secrets, try field("ID", "PUT", "session/create"))
    }

    @Test(arguments: ["-client 0.0.0.0", "-sim-addr 0.0.0.0:8400 -sim-token t", "-serf-lan-bind 192.0.2.1"])
    func secrets_differAtEachStart_whenAListenerIsNotOnLoopback(flags: String) throws {
        let runs = try (0..<2).map { _ in try secrets(of: load("-sim-acl deny " + flags)) }
        expectEqual(Set(runs[0].secrets).intersection(runs[1].secrets), [])
        expectEqual(runs[0].session, runs[1].session)
    }

    @Test func secrets_followFromTheSeed_onLoopback() throws {
        let runs = try (0..<2).map { _ in try secrets(of: load("-sim-acl deny")).secrets }
        expectEqual(runs[0], runs[1])
        expectEqual(runs[0][0], FakeConsul.managementToken)
    }

    @Test func usersToken_stays() throws {
        let configuration = try load(
            "-sim-acl deny -client 0.0.0.0",
            hcl: #"acl { tokens { initial_management = "root" } }"#
        )
        expectEqual(configuration.acl.tokens.initialManagement, "root")
    }

    @Test func replay_createsTheSameSecrets() throws {
        let configuration = try load("-sim-acl deny -client 0.0.0.0")
        expectEqual(
            try secrets(of: ConfigurationRecord(configuration).load()).secrets,
            try secrets(of: configuration).secrets
        )
    }

    @Test func savedFolder_getsTheNewManagementToken() throws {
        let folder = TemporaryDirectory()
        let saved = #"{"acl": {"tokens": {"initial_management": "\#(FakeConsul.managementToken)"}}}"#
        folder.write(Array(saved.utf8), to: "agent.json")
        let configuration = try load("-sim-acl deny -client 0.0.0.0 -sim-seed-data " + folder.path)
        expectNotEqual(try require(configuration.createdManagementToken), FakeConsul.managementToken)
    }

    @Test func wellKnownToken_isDeletedFromStoredData() throws {
        let configuration = try load("-sim-acl deny -client 0.0.0.0 -sim-servers 3")
        let world = TestWorld(WorldPlan(configuration, seed: 1))
        let body = #"{"SecretID": "\#(FakeConsul.managementToken)"}"#
        let path = "/v1/acl/token?token=" + configuration.acl.tokens.initialManagement
        expectEqual(world.send("PUT", path, body, at: "s1")?.status, 200)

        try world.inject(.restart(.servers))
        world.advance(by: .seconds(120))
        expectEqual(world.send("GET", "/v1/acl/token/self?token=" + FakeConsul.managementToken, at: "s1")?.status, 403)
    }
}
