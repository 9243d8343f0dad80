// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Scenarios
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

@Suite(.liveOverlapping.last)
struct SeedDataTests {
    private let folder = TemporaryDirectory()

    init() {
        write(#"service { name = "web"  port = 80 }"#, to: "web.hcl")
        write(#"{"datacenter": "lab", "services": [{"name": "db"}]}"#, to: "db.json")
        write(#"[{"key": "color", "flags": 7, "value": "Ymx1ZQ=="}]"#, to: "kv.json")
        write("Our seed data", to: "README.md")
    }

    private func write(_ text: String, to name: String) {
        folder.write(Array(text.utf8), to: name)
    }

    @Test(arguments: [0, 1], [FakeConsul.ACLMode.disabled, .denyByDefault])
    func cluster_startsWithTheData_andReturnsToIt(clients: Int, acl: FakeConsul.ACLMode) async throws {
        try await withFakeConsul(.init(clients: clients, acl: acl, seedData: folder.path, seed: 1, clock: .manual)) {
            consul in
            for _ in 0..<2 {
                try await expectEqual(consul.catalog.datacenters(), ["lab"])
                try await expectEqual(consul.kv.list().map { "\($0.key) \($0.text) \($0.flags)" }, ["color blue 7"])
                for name in ["web", "db"] {
                    try await expectEqual(
                        consul.health.instances(of: name).map(\.node.name),
                        [consul.agents[clients].node]
                    )
                }

                try await consul.kv.put("color", "red")
                try await consul.deregister(service: "web")
                try await consul.reset()
            }
        }
    }

    @Test func wipedServers_doNotGetTheKeysBack() async throws {
        try await withFakeConsul(.init(seedData: folder.path, seed: 1, clock: .manual)) { consul in
            try await consul.inject(.restart(.servers, wipingData: true))
            try await consul.advance(by: .seconds(30))
            try await expectNil(consul.kv.get("color"))
        }
    }

    @Test func example_hasHealthyServices() async throws {
        try await withFakeConsul(.init(seedData: SourceFile.root + "/Examples/seed-data", seed: 1, clock: .manual)) {
            consul in
            try await expectEqual(consul.health.instances(of: "ai-provider", passingOnly: true).count, 2)
        }
    }

    @Test func recording_hasTheData() throws {
        let configuration = try FakeConsul.configuration(for: .init(seedData: folder.path))
        let loaded = try ConfigurationRecord(configuration).load()
        expectEqual(loaded.simulation.seedKeys.map(\.flags), [7])
        expectEqual(loaded.services.count, 2)
    }

    @Test(arguments: ["Authorization", "Cookie", "X-Api-Key"])
    func recording_hidesCredentialsInHeaders(name: String) throws {
        let header = #"header { "\#(name)" = ["swordfish"]  Accept = ["text/csv"] }"#
        let handler = #"http_handler_config { path = "http://localhost/"  \#(header) }"#
        write(#"watches = [{ type = "nodes"  handler_type = "http"  \#(handler) }]"#, to: "watch.hcl")
        write(#"check { name = "a"  http = "http://localhost/"  interval = "1s"  \#(header) }"#, to: "check.hcl")

        var mask = TokenMask()
        let record = ConfigurationRecord(try FakeConsul.configuration(for: .init(seedData: folder.path)))
        let text = mask.masked(WorldOrigin(configuration: record)).configuration.settings.orderedJSON
        expect(text, contains: "text/csv")
        expect(!text.contains("swordfish"), text)
    }

    private static let secret = "22222222-2222-4222-8222-222222222222"

    @Test(arguments: [0, 1])
    func folder_takesConsulsOtherFormats_inAnyOrder(clients: Int) async throws {
        let files = [
            "a-router.hcl": #"Kind = "service-router"  Name = "web""#,
            "a-token.json": #"{"SecretID": "\#(Self.secret)", "Roles": [{"Name": "app"}]}"#,
            "b-role.json": #"{"Name": "app", "Policies": [{"Name": "reader"}, {"Name": "writer"}]}"#,
            "reader.hcl": #"key_prefix "" { policy = "read" }"#,
            "writer.json": #"{"service": {"web": {"policy": "write"}}}"#,
            "defaults.json": #"{"Kind": "service-defaults", "Name": "web", "Protocol": "http"}"#,
            "api.json": #"{"ID": "api-1", "Name": "api", "Meta": {"a_b": "c"}, "Check": {"TTL": "1h"}}"#,
            "disk.json": #"{"Name": "disk", "TTL": "1h"}"#,
            "rds.json": #"{"Node": "rds", "Address": "192.0.2.1", "Service": {"Service": "sql"}}"#,
            "kv/config/data.yml": "a: 1",
            "kv/app.json": #"{"name": "value"}"#,
        ]
        for (name, text) in files {
            try Files.makeDirectories(Files.directory(of: folder.path + "/" + name), mode: 0o700)
            write(text, to: name)
        }

        let options = FakeConsul.Options(
            clients: clients,
            acl: .denyByDefault,
            seedData: folder.path,
            seed: 1,
            clock: .manual
        )
        try await withFakeConsul(options) { consul in
            for (path, text) in [
                ("kv/config/data.yml?raw&token=" + Self.secret, "a: 1"), ("kv/app.json?raw", "value"),
                ("config/service-router/web", "web"), ("catalog/service/api", "a_b"), ("catalog/service/sql", "rds"),
                ("health/state/critical", "disk"),
            ] {
                try await expect(consul.call("GET", "/v1/" + path).text, contains: text)
            }
        }

        var mask = TokenMask()
        let origin = WorldOrigin(configuration: ConfigurationRecord(try FakeConsul.configuration(for: options)))
        let recorded = mask.masked(origin).configuration
        expect(!recorded.settings.orderedJSON.contains(Self.secret))
        expectEqual(try recorded.load().simulation.seedCommands.count, 7)
    }

    @Test(arguments: [
        ("", "x.json: the file is empty"),
        (#"{"SecretID": "dev"}"#, "must be a UUID"),
        (#"{"SecretID": "\#(ACLToken.simulationSecret)"}"#, "would replace the initial management token"),
        (#"{"SecretID": "anonymous", "Policies": [{"Name": "none"}]}"#, "x.json: No such ACL policy"),
        (#"[{"Name": "a", "Rules": ""}, {"Name": "a", "Rules": ""}]"#, "x.json: entry 2: "),
        (#"{"Kind": "service-router", "Name": "web"}"#, "does not permit advanced routing"),
        (#"{"Name": "a", "TTL": "1s", "ServiceID": "none"}"#, "x.json:1: Failed to register check"),
        (#"{"Name": "a", "Prot": 1}"#, "read as a service registration"),
        (#"{"Name": "a", "Service": {"Service": "web"}}"#, "prepared query"),
        (#"{"retries": 3}"#, "move it into the subfolder kv"),
        (#"{"ports": {"dns": 53}}"#, "needs a restart"),
        (#"{"datacenter": "other"}"#, "needs a restart"),
    ])
    func reset_changesNothing_untilTheFileIsValid(text: String, reason: String) async throws {
        try await withFakeConsul(.init(acl: .denyByDefault, seedData: folder.path, seed: 1, clock: .manual)) { consul in
            try await consul.kv.put("color", "green")
            write(text, to: "x.json")
            let error = await #expect(throws: FakeConsulError.self) { try await consul.reset() }
            expect(error?.reason ?? "", contains: reason)
            try await expectEqual(consul.kv.list().map(\.text), ["green"])

            write(#"[{"key": "color", "value": "cmVk"}, {"Name": "new"}]"#, to: "x.json")
            try await consul.reset()
            try await expectEqual(consul.kv.list().map(\.text), ["red"])
            try await expectEqual(consul.health.instances(of: "new").count, 1)
        }
    }

    private func world(clients: Int = 0) throws -> TestWorld {
        TestWorld(WorldPlan(try FakeConsul.configuration(for: .init(clients: clients, seedData: folder.path)), seed: 1))
    }

    @Test func summary_saysWhatEachFileHasBecome() throws {
        write(#"{"Name": "shop", "Port": 8080}"#, to: "app.json")
        write(#"[{"key": "color"}]"#, to: "later.json")
        write(#"key "a" { policy = "read" }"#, to: "reader.hcl")
        write(#"key "a" { policy = "read" }"#, to: "web.policy")

        let world = try world()
        let lines = world.world.seedDataSummary.map { $0.replacing(folder.path + "/", with: "") }
        expectEqual(
            lines,
            [
                "loaded 1 key: color (later.json)",
                "skipping 1 key: color (kv.json), because a later one has the same name",
                "loaded 3 services: shop (app.json), db (db.json), web (web.hcl)",
                "loaded 1 setting: datacenter (db.json)",
                #"skipping "README.md", "web.policy", because only .hcl and .json files are loaded outside the "#
                    + "subfolder kv",
                "db.json sets datacenter for the agents. To load it as a key, move it into the subfolder kv",
                "skipping reader.hcl, because ACLs are disabled",
            ]
        )
        try expectEqual(world.json("/v1/kv/?keys").elements.map(\.text), ["color"])
    }

    @Test(arguments: [0, 1])
    func seededService_becomesAnInstance_whenItIsScaled(clients: Int) throws {
        let check = #"check { http = "http://192.0.2.1/"  interval = "1s" }"#
        write(#"service { name = "sql"  id = "main"  tags = ["a"]  port = 5432  \#(check) }"#, to: "sql.hcl")
        let world = try world(clients: clients)
        let agent = world.cluster.agents[clients].name
        func inject(_ fault: String) -> String {
            let text = world.send("POST", "/sim/v1/faults", fault, at: agent)?.text ?? ""
            world.advance(by: .seconds(30))
            return text
        }
        func healthy() throws -> [String] {
            let entries = try world.json("GET", "/v1/health/service/sql?passing&tag=a", at: agent).elements
            return entries.compactMap { $0["Service"]?.text("ID") }.sorted()
        }

        let crash = #"{"kind": "crash", "selector": "sql"}"#
        expect(inject(crash), contains: "use `sim scale sql 1`")
        expectEqual(try healthy(), [])

        expect(inject(#"{"kind": "scale", "service": "sql", "count": 1}"#), contains: "sql-1")
        expectEqual(try healthy(), ["main"])
        let listed = try world.json("GET", "/v1/catalog/service/sql", at: agent).elements
        expectEqual(listed.map { $0.text("ServicePort") }, ["7380"])
        _ = inject(#"{"kind": "scale", "service": "sql", "count": 2}"#)
        _ = inject(#"{"kind": "restart", "selector": "\#(agent)"}"#)
        expectEqual(try healthy(), ["main", "sql-2"])
        _ = inject(crash)
        expectEqual(try healthy(), [])
    }

    @Test func scenario_findsTheFolderBesideItsFile() throws {
        let text =
            #"seed_data = "."  step { crash = "follower"  for = "1s" }  expect { that = "value of color = blue" }"#
        let run = try Scenario(parsing: text, name: folder.path + "/scenario").run()
        expect(run.passed, "\(run)")
    }

    @Test(arguments: [
        ("x.hcl", "service {\n name = \"a\"\n prot = 1\n}"),
        ("x.hcl", "services { name = \"a\"  port = 1 }\n\nservices { name = \"b\"  port = \"x\" }"),
        ("x.hcl", "service {\n name = \"a\"\n check { ttl = \"soon\" }\n}"),
        ("x.hcl", "\n\ncheck { name = \"a\"  ttl = \"1s\"  service_id = \"none\" }"),
        ("x.hcl", "\n\ncheck { name = \"a\"  args = [\"true\"]  interval = \"1s\" }"),
        ("x.hcl", "\n\nservice { name = a }"),
        ("x.hcl", "\n\nservice { port = 1 }"),
        ("x.json", "{\n\"service\": {\n \"name\": a}}"),
        ("x.json", "[\n{\"key\": \"a\"},\n{\"key\": \"b\", \"value\": \"not Base64\"}]"),
        ("x.json", "[\n\n{\"value\": \"\"}]"),
    ])
    func badFile_getsItsNameAndLine(name: String, text: String) async throws {
        write(text, to: name)
        let error = await #expect(throws: FakeConsulError.self) {
            try await FakeConsul.start(.init(seedData: folder.path))
        }
        expect(error?.reason ?? "", hasPrefix: "\(folder.path)/\(name):3: ")
    }
}
