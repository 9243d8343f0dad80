// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Consul's own commands in other releases, where `CommandContractTests` has no recording.
@Suite(.liveOverlapping)
struct CommandReleaseTests {
    private let folder = TemporaryDirectory()

    private func run(
        _ arguments: String...,
        release: String = "1.22",
        at consul: FakeConsul? = nil,
        token: String = ""
    ) async throws -> BuiltCommand.Outcome {
        let environment = [
            ConsulRelease.environmentVariable: release,
            "CONSUL_HTTP_ADDR": consul?.address ?? "",
            "CONSUL_HTTP_TOKEN": token,
        ]

        return try await BuiltCommand.run(
            arguments,
            environment: environment,
            in: URL(fileURLWithPath: folder.path)
        )
    }

    @Test func command_isUnknown_beforeItsRelease() async throws {
        try await expectEqual(run("resource", release: "1.16").status, 127)
        try await expect(run("resource").errors, hasPrefix: "Usage: consul resource <subcommand>")

        let decode = try await run("snapshot", "decode", "none", release: "1.18")
        expectEqual(decode.status, 1, "\(decode)")
        expect(decode.errors, hasPrefix: "Usage: consul snapshot <subcommand>", "\(decode)")
        try await expect(
            run("snapshot", "decode", "none").errors,
            hasPrefix: "Error opening snapshot file: "
        )

        let unknown = try await run("version", release: "1.15")
        expectEqual(
            unknown.errors,
            "CONSUL_SIM_CONSUL_VERSION: must be \(ConsulRelease.expectedFormat), not \"1.15\"\n"
        )
    }

    @Test func token_getsAName_andKeepsItInAnUpdate() async throws {
        let secret = ACLWorld.management
        let consul = try await FakeConsul.start(
            .init(
                configuration: #"{"acl":{"enabled":true,"tokens":{"initial_management":"\#(secret)"}}}"#,
                consulVersion: .v2_0
            )
        )

        func token(_ verb: String, _ flags: String...) async throws -> String {
            let environment = [ConsulRelease.environmentVariable: "2.0", "CONSUL_HTTP_ADDR": consul.address]
            let arguments = ["acl", "token", verb, "-token=\(secret)"] + flags
            return try await BuiltCommand.run(
                arguments,
                environment: environment,
                in: URL(fileURLWithPath: folder.path)
            ).output
        }

        let id = "11111111-2222-3333-4444-555555555555"
        try await expect(
            token("create", "-name=a", "-accessor=\(id)", "-service-identity=web"),
            hasPrefix: "Name:             a\n"
        )
        try await expect(
            token("update", "-accessor-id=\(id)", "-description=x"),
            hasPrefix: "Name:             a\n"
        )
        try await expect(
            token("update", "-accessor-id=\(id)", "-name=b"),
            hasPrefix: "Name:             b\n"
        )
        try await expect(
            run("acl", "token", "create", "-name=a").errors,
            hasPrefix: "flag provided but not defined: -name"
        )

        await consul.stop()
    }

    @Test func scenario_keepsItsRelease_whateverTheEnvironmentSays() async throws {
        let story =
            #"consul_version = "1.22" config { disable_kv_key_validation = true } step { put = "a" }"#
        folder.write(Array(story.utf8), to: "new.hcl")
        let outcome = try await run("scenario", "run", "new.hcl", release: "1.16")
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }

    @Test(arguments: [
        ("10.0.0.1.5", "malformed IP address: 10.0.0.1.5"),
        ("10.0..1", "malformed IP address: 10.0..1"),
        (":::80", "malformed IP address: :::80"),
        ("[::1]:80", "address should not contain port"),
        (" ", "address cannot be empty"),
    ])
    func serviceAddress_isChecked(_ address: String, _ reason: String) async throws {
        let outcome = try await run("services", "register", "-name=web", "-address", address)
        let advice = "Invalid Service address when using CLI flags. Use -port flag instead"
        expectEqual(outcome.errors, "\(advice): \(reason)\n")
    }

    @Test func configurationEntries_haveTheFieldsOfTheRelease() async throws {
        let consul = try await FakeConsul.start(.init(configuration: #"simulation { consul_version = "1.22" }"#))
        folder.write(Array(#"Kind = "mesh" ValidateClusters = true"#.utf8), to: "mesh.hcl")
        let old = try await run("config", "write", "mesh.hcl", release: "1.16", at: consul)
        expect(old.errors, contains: #"invalid config key "ValidateClusters""#, "\(old)")
        try await expectEqual(
            run("config", "write", "mesh.hcl", at: consul).output,
            "Config entry written: mesh/mesh\n"
        )

        let read = try await run("config", "read", "-kind=mesh", "-name=mesh", at: consul)
        expect(read.output, contains: #""ValidateClusters": true"#, "\(read)")

        await consul.stop()
    }

    @Test func templatedPolicies_comeFromFiles_andAreReplaced() async throws {
        let secret = "e95b599e-166e-7d80-08ad-aee76e7ddf19"
        let consul = try await FakeConsul.start(
            .init(
                configuration: """
                    acl { enabled = true tokens { initial_management = "\(secret)" } }
                    simulation { consul_version = "1.22" }
                    """
            )
        )

        let templates = "TemplatedPolicy \"builtin/service\" { name = \"web\" }\nTemplatedPolicy \"builtin/dns\" {}"
        folder.write(Array(templates.utf8), to: "templates.hcl")
        let role = try await run(
            "acl",
            "role",
            "create",
            "-name=r",
            "-templated-policy-file=templates.hcl",
            "-format=json",
            at: consul,
            token: secret
        )

        let created = try JSONParser.parse(Array(role.output.utf8))
        let policies = created["TemplatedPolicies"]?.elements ?? []
        expectEqual(
            policies.map { $0["TemplateName"] },
            [.string("builtin/service"), .string("builtin/dns")]
        )
        expectEqual(policies.first?["TemplateVariables"]?["Name"], .string("web"))

        let updated = try await run(
            "acl",
            "role",
            "update",
            "-id",
            created["ID"]?.text ?? "",
            "-replace-templated-policy=builtin/node",
            "-var=name:n1",
            at: consul,
            token: secret
        )

        let end = "Templated Policies:\n   builtin/node\n      Name: n1\n      Datacenters: all\n\n"
        expect(updated.output, hasSuffix: end, "\(updated)")

        await consul.stop()
    }

    @Test func decodedSnapshot_hasNoValues_asInConsul() async throws {
        let consul = try await FakeConsul.start()
        try await consul.kv.put("a", "b")
        try await expectEqual(run("snapshot", "save", "a.snap", at: consul).status, 0)

        let lines = try await run("snapshot", "decode", "a.snap").output.split(separator: "\n")
        expectEqual(lines.first?.hasPrefix(#"{"Data":{"Version":1,"ID":""#), true, "\(lines)")

        let entry = #"{"LockIndex":0,"Key":"","Flags":0,"Value":null,"CreateIndex":0,"ModifyIndex":0}"#
        expect(
            lines.contains {
                $0 == #"{"Data":{"Datacenter":"","Op":"","DirEnt":\#(entry),"Token":""},"Type":"KVS"}"#
            }
        )

        await consul.stop()
    }
}
