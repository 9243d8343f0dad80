// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct SeedExportTests {
    static let management = "aaaaaaaa-aaaa-4aaa-8aaa-aaaaaaaaaaaa"

    /// Starts an agent that denies by default, and bootstraps its ACLs as an init script would.
    static func bootstrapped(seed: UInt64 = 1) throws -> TestWorld {
        let settings = #"{"node_name": "node1", "acl": {"enabled": true, "default_policy": "deny"}}"#
        let world = TestWorld(WorldPlan(try .development(settings), seed: seed))
        try world.json("PUT", "/v1/acl/bootstrap", #"{"BootstrapSecret": "\#(management)"}"#, at: "node1")
        return world
    }

    /// Saves a world, and starts another one from the files.
    ///
    /// - Returns: the new world, and what was reported as not saved.
    static func saveAndLoad(_ world: TestWorld) throws -> (loaded: TestWorld, omitted: [String]) {
        let export = try world.json("GET", "/sim/v1/seed-data", at: world.cluster.agents[0].name)
        let files = (export["files"]?.members ?? []).map {
            SeedData.File(path: $0.name, name: $0.name, bytes: Array($0.value.prettyJSON.utf8))
        }
        let configuration = try AgentConfiguration.development(
            "{}",
            simulation: ["seed_data": .string("saved")],
            readSeedData: { SeedData(path: $0, files: files) }
        )

        let loaded = TestWorld(WorldPlan(configuration, seed: 1 << 40), now: world.now)
        return (loaded, export.list("omitted").map(\.text).filter { !$0.hasPrefix("1 CA root: ") })
    }

    @Test func agentTokens_areSaved_whenTheAPIHasSetThem() throws {
        let world = try Self.bootstrapped()
        for kind in ["agent", "default"] {
            let body = #"{"Token": "\#(Self.management)"}"#
            world.send("PUT", "/v1/agent/token/" + kind, body, at: "node1", as: Self.management)
        }
        try world.json("PUT", "/v1/agent/service/register", #"{"Name": "web"}"#, at: "node1")
        world.advance(by: .seconds(10))

        let (loaded, omitted) = try Self.saveAndLoad(world)
        expectEqual(omitted, [])
        try expectEqual(loaded.json("GET", "/v1/catalog/service/web", at: "node1").elements.count, 1)
        expectEqual(loaded["node1"].tokens.agent, Self.management)
    }

    @Test(arguments: [
        ("PUT", "session/create", #"{"Name": "lock"}"#, "1 session: lock"),
        ("PUT", "event/fire/deploy", "", "1 user event: deploy"),
        ("PUT", "operator/autopilot/configuration", #"{"MinQuorum": 3}"#, "MinQuorum"),
        ("PUT", "agent/maintenance?enable=true", "", "1 check: _node_maintenance"),
        ("PUT", "agent/check/pass/service:web?note=fine", "", "the Output of 1 check: service:web"),
        ("PUT", "acl/token", #"{"Description": "short", "ExpirationTTL": "1h"}"#, "1 ACL token: short"),
        (
            "PUT", "acl/policy/00000000-0000-0000-0000-000000000001",
            #"{"Name": "root", "Rules": \#(GoQuote.quote(ACLPolicy.builtin[0].rules))}"#, "of 1 ACL policy: root"
        ),
        (
            "PUT", "catalog/register", #"{"Node": "s1", "SkipNodeUpdate": true, "Service": {"Service": "stray"}}"#,
            "1 service: stray at s1"
        ),
    ])
    func stateThatFilesLack_isNamed(method: String, path: String, body: String, text: String) throws {
        let world = try TestWorld.withACLs("dc1=1+1")
        try world.manage("/v1/agent/service/register", #"{"Name": "web", "Check": {"TTL": "1h"}}"#, at: "c1")
        expectEqual(try Self.saveAndLoad(world).omitted, [])

        let agent = path.hasPrefix("agent/") ? "c1" : "s1"
        let response = world.send(method, "/v1/" + path, body, at: agent, as: ACLToken.simulationSecret)
        expectEqual(response.status, 200, response.text)
        world.advance(by: .seconds(1))
        try expect(Self.saveAndLoad(world).omitted.joined(separator: "\n"), contains: text)
    }

    @Test func stateOfOtherAgents_isNamed() throws {
        let world = try TestWorld.withACLs("dc1=1+2")
        try world.manage("/v1/agent/token/default", #"{"Token": "\#(ACLToken.simulationSecret)"}"#, at: "c2")
        try world.manage("/v1/agent/service/register", #"{"Name": "web"}"#, at: "c2")
        expectEqual(
            try Self.saveAndLoad(world).omitted,
            ["the agent of 1 service: web", "1 agent token: default at c2"]
        )
    }

    @Test func settingThatIsNotSaved_isNamed() throws {
        let world = try TestWorld(servers: 1, json: #"{"recursors": ["127.0.0.1"], "domain": "test"}"#)
        expectEqual(try Self.saveAndLoad(world).omitted, ["1 setting: recursors"])
    }

    /// If this fails, add the new state to `StateDescription`, unless clients can't observe it or it is derived.
    @Test func description_hasConsideredAllState() throws {
        func properties(of value: Any) -> String {
            Mirror(reflecting: value).children.compactMap(\.label).joined(separator: " ")
        }

        let tables = StateSnapshot()
        expectEqual(
            properties(of: tables),
            "kv sessions catalog autopilot acl coordinates preparedQueries federationStates configEntries connect "
                + "peerings imported appliedIndex entryTime minIndex"
        )
        expectEqual(
            properties(of: tables.acl),
            "tokens policies roles bindingRules authMethods bootstrapIndex serverManagementToken"
        )

        let agent = try TestWorld().cluster.agents[0]
        let memory = try require(Mirror(reflecting: agent).descendant("memory"))
        expectEqual(
            properties(of: memory),
            "isLeaving hasBegunLeave isTerminating reloadedConfiguration onExit servers remoteServers tokens local "
                + "localTimers localWaits log streams limits cache views streamConnections bodies metrics events "
                + "hasMembersToRejoin acceptsOldEvents aclCache centralConfigs keyrings leafCertificates autoTLS "
                + "autoTLSCertificate watchStates remoteExec coordinates"
        )
    }
}
