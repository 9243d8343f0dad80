// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

extension CommandVerdictTests {
    private static let pinned = #"-hcl 'simulation { servers = 2  agent_versions = "s1=1.16,s2=1.16" }'"#

    /// Returns a recording that lacks a crash, which bypassed the recorder.
    private func divergingRecording() throws -> [UInt8] {
        let recorded = try RecordedWorld("", seed: 1)
        recorded.world.cluster.crash(recorded.world.cluster.agents[0])
        recorded.send("GET", "/v1/kv/a")
        return recorded.bytes
    }

    @Test(arguments: table)
    func command_passesOnlyTheCorrectSubject(subjects: Subjects) async throws {
        folder.write(try divergingRecording(), to: "diverging")
        try await expectRun(
            subjects.correct,
            verdict: .passed,
            prints: subjects.command == "replay" ? "Replayed " : "PASS: "
        )
        try await expectRun(subjects.buggy, verdict: .failed, prints: "FAIL: ")
        try await expectRun("ALLOW=; " + subjects.idle, verdict: .inconclusive, prints: "INCONCLUSIVE: ")
        try await expectRun("ALLOW=-allow-inconclusive; " + subjects.idle, verdict: .passed, prints: "INCONCLUSIVE: ")
    }

    @Test(
        arguments: [
            ("crash s1; sim undo f1", .passed, "Undone: f1 crash s1"),
            ("fail acl-not-found; sim undo f1", .inconclusive, "INCONCLUSIVE: f1"),
            ("fail acl-not-found; sim undo -allow-inconclusive f1", .passed, "INCONCLUSIVE: f1"),
            ("fail acl-not-found; sim heal", .passed, "Warning: f1"),
            ("fail connection-refused; sim undo f1", .passed, "Undone: f1"),
            (
                #"fail acl-not-found; sim fail rate-limit; "$0" kv get a; sim undo f2"#, .inconclusive,
                "the earlier rule"
            ),
        ] as [(String, CommandVerdict, String)]
    )
    func undo_isInconclusive_onlyIfTheFaultTouchedNothing(
        script: String,
        verdict: CommandVerdict,
        text: String
    ) async throws {
        try await expectRun(#"sim() { "$0" sim "$@"; }; sim "# + script, verdict: verdict, prints: text)
    }

    @Test(arguments: [
        (#"record '"$0" kv put a x'; head -c $(($(wc -c < r) - 1)) r > t; "$0" replay t"#, "has no end"),
        (#""$0" run -sim-consul-version 1.16,1.22 -hcl 'watches=[{type="nodes" args=["true"]}]' true"#, "no request"),
        (#""$0" run -sim-consul-version 1.16,1.22 \#(pinned) "$0" kv put "a " x"#, "keep their releases"),
        (#""$0" run -sim-consul-version 1.16,1.22 -hcl 'simulation{consul_version="1.16"}' "$0" members"#, "instead"),
    ])
    func missingData_isInconclusive(script: String, reason: String) async throws {
        try await expectRun(script, verdict: .inconclusive, prints: reason)
    }

    /// `validate` is one of Consul's commands, so it has Consul's messages and statuses.
    @Test(arguments: [
        ("limits { http_max_conns_per_client_tls = 500 }", "* invalid config key limits.http_max_conns_per_client_tls"),
        (#"audit { file_path = "a" }"#, "* invalid config key audit.file_path"),
        ("simulation {}", "* invalid config key simulation"),
        (#"cert_file = "a" ports { grpc = 8502 }"#, "the `ports.grpc` listener no longer supports TLS"),
    ])
    func validate_rejectsWhatConsulRejects(setting: String, error: String) async throws {
        folder.write(Array(#"data_dir = "data" bind_addr = "127.0.0.1""#.utf8), to: "good.hcl")
        folder.write(Array(setting.utf8), to: "bad.hcl")
        try await expectRun(#""$0" validate good.hcl"#, verdict: .passed, prints: "Configuration is valid!")
        try await expectRun(#""$0" validate -quiet good.hcl bad.hcl"#, verdict: .error, prints: error)
    }
}
