// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The services and checks of the seed data reach the catalog, whatever the ACLs allow.
struct SeedRegistrationTests {
    private static let files: [(name: String, text: String)] = [
        ("a.hcl", #"service { name = "web"  port = 80  check { id = "ttl"  ttl = "10m"  status = "passing" } }"#),
        ("b.hcl", #"service { name = "api"  token = "gone"  connect { sidecar_service { token = "gone" } } }"#),
        ("c.hcl", #"check { name = "disk"  ttl = "24h" }"#),
        ("d.json", #"{"Name": "db", "Token": "gone"}"#),
        ("e.json", #"{"Name": "load", "TTL": "24h"}"#),
    ]
    private static let seeded: Set<String> = ["web", "api", "api-sidecar-proxy", "db", "disk", "load"]

    private func world(_ size: String, _ settings: String) throws -> TestWorld {
        let files = Self.files.map { SeedData.File(path: $0.name, name: $0.name, bytes: Array($0.text.utf8)) }
        let configuration = try AgentConfiguration.development(
            settings,
            simulation: ["datacenters": .string(size), "seed_data": .string("seed")],
            readSeedData: { SeedData(path: $0, files: files) },
            onSite: { _ in }
        )
        return TestWorld(WorldPlan(configuration, seed: 1))
    }

    private func denying(_ tokens: String) -> String {
        #"acl { enabled = true  default_policy = "deny"  tokens { \#(tokens) } }"#
    }

    private func checks(in world: TestWorld) throws -> [HealthCheck] {
        let catalog = try require(world.cluster.agents[0].server).store.catalog
        return world.cluster.agents.flatMap { catalog.checks(onNode: $0.identity.nodeName).map(\.value) }
    }

    private func names(in world: TestWorld) throws -> Set<String> {
        let catalog = try require(world.cluster.agents[0].server).store.catalog
        return Set(catalog.services.map { $0.value.value.service.name }).union(try checks(in: world).map(\.name))
    }

    @Test(
        arguments: ["dc1=1", "dc1=1+1"],
        [
            "", #"initial_management = "root"  agent = "root""#, #"agent = "gone""#, #"default = "gone""#,
            #"config_file_service_registration = "gone""#,
        ]
    )
    func seedData_isInTheCatalog_unlikeAConfiguredService(size: String, tokens: String) throws {
        let world = try world(size, denying(tokens) + "\n" + #"service { name = "configured" }"#)
        try expectEqual(Self.seeded.subtracting(names(in: world)), [])

        try world.inject(.restart(.all, wipingData: true))
        world.advance(by: .seconds(300))
        try expectEqual(Self.seeded.subtracting(names(in: world)), [])
        try expect(!names(in: world).contains("configured"))
    }

    @Test func checkStatus_reachesTheCatalog_whileTheAgentsTokenIsRejected() throws {
        let world = try world("dc1=1+1", denying(#"agent = "gone""#))
        world.advance(by: .seconds(598))
        try expectEqual(checks(in: world).first { $0.id == "ttl" }?.status, .passing)
        world.advance(by: .seconds(2))
        try expectEqual(checks(in: world).first { $0.id == "ttl" }?.status, .critical)
    }

    @Test func productionService_isNotTakenForSeedData() throws {
        let world = try world("dc1=2", #"server = true  data_dir = "/d"  service { name = "own" }"#)
        let names: [[String]] = world.cluster.agents.map { $0.configuration.services.map { $0.text("name") } }
        expectEqual(names, [["own", "web", "api", "db"], ["own"]])
        expectEqual(world.cluster.agents[0].configuration.services.map(\.isFromSeedData), [false, true, true, true])
    }

    @Test func savedFiles_lackTheSimulationsToken() throws {
        let world = try world("dc1=1", denying(#"initial_management = "root""#))
        let items = try StateDescription(of: world.cluster).parts.flatMap(\.items)
        let files: [String] = items.compactMap { $0.saved?.orderedJSON }
        expect(files.joined(), contains: "disk")
        expect(!files.joined().contains(world.cluster.simulationToken))
    }
}
