// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsulHarness

/// CI publishes reports, so no format may have a secret.
@Suite(.liveOverlapping)
struct ReportSecretsTests {
    private let folder = TemporaryDirectory()

    private static let key = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="
    private static let token = "5a3f09c1-1111-2222-3333-444444444444"
    private static let secrets = [
        key, token, "agent-s3cret", "R0UT1NGKEY", "SlackPart3", "Unknown0Webhook1", "from-the-environment",
    ]
    private static let settings =
        #"encrypt = "\#(key)"  acl { enabled = true  tokens { initial_management = "\#(token)"  agent = "agent-s3cret" } }"#

    private func run(_ arguments: [String]) async throws -> (outcome: BuiltCommand.Outcome, all: String) {
        let outcome = try await BuiltCommand.run(
            arguments,
            environment: ["DEPLOY_TOKEN": "from-the-environment"],
            in: URL(fileURLWithPath: folder.path)
        )
        let files = ["r.html", "r.json", "r.xml"].map { String(decoding: folder.content($0), as: UTF8.self) }
        return (outcome, ([outcome.output, outcome.errors] + files).joined(separator: "\n"))
    }

    @Test func scenario_hasNoSecret_andItsCommandStillReproducesIt() async throws {
        let scenario = """
            duration = "20s"
            receiver "slack" { host = "hooks.slack.com" }
            config {
              watches = [{
                type = "key"  key = "note"  handler_type = "http"
                http_handler_config { path = "https://hooks.slack.com/services/T1/B2/SlackPart3?x=Unknown0Webhook1" }
              }]
            }
            step { at = "5s"  put = "note"  value = "from-the-environment \(Self.key) agent-s3cret" }
            expect { that = "value of note = other" }
            """
        folder.write(Array(scenario.utf8), to: "a.hcl")
        let (outcome, all) = try await run(
            ["scenario", "run", "a.hcl", "-hcl", Self.settings, "-report", "r.html,r.json,r.xml"]
        )
        expectEqual(outcome.verdict, .failed, all)
        expectEqual(Self.secrets.filter { all.contains($0) }, [], all)

        let line = try require(outcome.output.split(separator: "\n").first { $0.contains("Reproduce it with") })
        let command = line.replacing("Reproduce it with: fake-consul", with: BuiltCommand.path)
        let again = try await TestProcess(["/bin/sh", "-c", String(command)], in: URL(fileURLWithPath: folder.path))
            .wait()
        expectEqual(again.verdict, .failed, again.errors)

        let shrunk = try await run(["scenario", "run", "a.hcl", "-hcl", Self.settings, "-shrink"])
        expectEqual(Self.secrets.filter { shrunk.all.contains($0) }, [], shrunk.all)
    }

    @Test func exam_hasNoSecret() async throws {
        let (outcome, all) = try await run(
            ["exam", "-setup", "echo $DEPLOY_TOKEN; false", "-hcl", Self.settings, "-report", "r.html,r.json,r.xml"]
                + ["--", "env", "ROUTING_KEY=R0UT1NGKEY", "true"]
        )
        expectEqual(outcome.verdict, .error, all)
        expectEqual(Self.secrets.filter { all.contains($0) }, [], all)
    }
}
