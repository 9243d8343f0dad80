// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// A flag that is carried over from one command to another works there, or the error says what to type.
@Suite(.liveOverlapping)
struct CommonFlagsTests {
    private let folder = TemporaryDirectory()

    private static let hasPromtool = TestSystem.hasProgram("promtool")
    static let commands =
        ["scenario run short.hcl", "exam -setup false"]
        + (hasPromtool ? ["alerts test rules.yml -only election"] : [])

    private static let files = [
        "short.hcl": #"servers = 1  clients = 1  duration = "1s"  step { put = "a" } "#
            + "config { performance { raft_multiplier = 2 } }",
        "rules.yml": "groups:\n- name: a\n  rules:\n  - alert: Down\n    expr: up == 0\n",
        "server.hcl": ProductionFiles.consulHCL,
        "client.hcl": ProductionFiles.client,
        "services.sh": #"fake-consul catalog services -token "$CONSUL_SIM_MANAGEMENT_TOKEN""#,
        "slow.json": #"{"performance": {"raft_multiplier": 7}}"#,
        "source.json": #"{"Nodes": [{"Node": "alpha", "Role": "server", "Services": [{"Service": "db"}]}]}"#,
    ]

    func run(_ line: String) async throws -> BuiltCommand.Outcome {
        for (name, text) in Self.files {
            folder.write(Array(text.utf8), to: name)
        }

        // With a setup that fails, an exam ends as soon as it has started its cluster.
        let mode: [String] = TestSystem.permitsTracing ? [] : ["-real-time"]
        let program = line.hasPrefix("exam -setup") ? mode + ["--", "true"] : []
        let arguments = line.split(separator: " ").map(String.init) + program
        return try await BuiltCommand.run(arguments, in: URL(fileURLWithPath: folder.path))
    }

    @Test(arguments: commands + ["run"])
    func productionFiles_work_andNothingInThemIsTouched(command: String) async throws {
        let rest = command == "run" ? "-- sh services.sh" : "-seed 1"
        let outcome = try await run("\(command) -config-file server.hcl -config-file client.hcl \(rest)")
        expect(outcome.errors, contains: "servers use server.hcl; client agents use client.hcl. Replaced")
        expect(outcome.output + outcome.errors, contains: command == "run" ? "exporter" : "raft_multiplier 1")
        expectEqual(try Files.names(in: folder.path).sorted(), Self.files.keys.sorted())
    }

    /// The log level makes the agent exit once it has accepted the file.
    @Test(arguments: [("-sim-servers 3", "Invalid log level"), ("", "not allowed in dev mode")])
    func devAgent_acceptsAServerFile_onlyForACluster(size: String, expected: String) async throws {
        folder.write(Array("server = true  bootstrap_expect = 3".utf8), to: "a.hcl")
        expect(try await run("agent -dev -config-file a.hcl -log-level none \(size)").errors, contains: expected)
    }

    @Test func topology_hidesTokenSecrets() async throws {
        let secret = "bbbbbbbb-1111-2222-3333-444444444444"
        let json = """
            {"acl": {"enabled": true, "tokens": {"initial_management": "\(secret)"}}, "node_meta": {"own": "\(secret)"}}
            """
        let source = try TestWorld(servers: 1, clients: 1, json: json)
        let snapshot = try require(source.send("GET", "/v1/snapshot?token=" + secret, at: "s1")?.response)
        folder.write(snapshot.body, to: "a.snap")

        let topology = try await run("topology -from a.snap").output
        expectEqual([#""own""#, secret].map { topology.contains($0) }, [true, false])
    }

    @Test(arguments: commands)
    func report_isWrittenAndPrinted(command: String) async throws {
        let outcome = try await run(command + " -seed 1 -instances db=1 -json -report out.json")
        let written = try require(JSONValue.reading(folder.content("out.json")))
        expectEqual(try JSONValue(parsing: Array(outcome.output.utf8)), written)
    }
}
