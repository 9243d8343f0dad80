// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Runs scenarios whose programs are shell scripts, in virtual time.
@Suite(
    .liveOverlapping,
    .enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"),
    .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/curl"), "needs curl")
)
struct ScenarioProgramTests {
    let folder = TemporaryDirectory()

    /// Two replicas that print their starts and their graceful stops.
    static let daemon = """
        program "app" { command = "trap 'echo bye; exit' TERM; echo up; sleep 9999 & wait"  replicas = 2 }
        probe "up"  { of = "app"  output = "up" }
        probe "bye" { of = "app"  output = "bye" }

        """

    func write(_ text: String, to name: String) {
        folder.write(Array(text.utf8), to: name)
    }

    func read(_ name: String) -> String {
        String(decoding: folder.content(name), as: UTF8.self)
    }

    func run(_ text: String, _ flags: String...) async throws -> BuiltCommand.Outcome {
        write(text, to: "a.hcl")
        return try await run(["\(folder.path)/a.hcl"] + flags)
    }

    func run(_ arguments: [String]) async throws -> BuiltCommand.Outcome {
        try await BuiltCommand.run(
            ["scenario", "run"] + arguments,
            environment: ["TMPDIR": folder.path, "no_proxy": "*"]
        )
    }

    @Test func steps_haveTheSameWordsAsForAgents() async throws {
        let text = """
            step "crash"   { wait = "5s"  crash = "app-1"  for = "5s" }
            step "leave"   { wait = "5s"  leave = "app-2"  for = "5s" }
            step "pause"   { wait = "5s"  pause = "app"  for = "5s" }
            step "agent"   { wait = "5s"  crash = "agent:app-1"  for = "5s" }
            step "machine" { wait = "5s"  crash = "machine:app-2"  for = "5s" }
            step "rolling" { wait = "5s"  restart = "app"  graceful = true  rolling = true }

            expect { during = "crash"    always = "passing of up = 1" }
            expect { during = "crash"    that = "lines of bye = 0" }
            expect { during = "leave"    that = "passing of up = 1" }
            expect { during = "leave"    that = "lines of bye = 1" }
            expect { during = "pause"    always = "passing of up = 0" }
            expect { during = "agent"    always = "passing of up = 2" }
            expect { during = "machine"  always = "passing of up = 1" }
            expect { during = "rolling"  always = "passing of up >= 1" }
            expect { during = "rolling"  that = "lines of bye = 2" }
            expect { that = "lines of up = 7" }
            """
        let outcome = try await run(Self.daemon + text)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }

    /// Without namespaces, only the command adopts orphans. In our own process, this would test the system's process 1.
    @Test func orphan_isReaped() async throws {
        let text = """
            program "app" { command = "id=$(sleep 1 >&- & echo $!); sleep 2; test -e /proc/$id || echo gone; exec sleep 999" }
            probe "gone" { of = "app"  output = "gone" }
            expect { always = "passing of gone = 1" }
            """
        let outcome = try await run(text)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }

    @Test func token_isHidden_inEachFormat() async throws {
        write(
            #"token = "s3cret-one"  program "app" { command = "sleep 10; echo $CONSUL_HTTP_TOKEN; exit 1" }"#,
            to: "a.hcl"
        )
        let outcome = try await run([folder.path, "-report", "\(folder.path)/r.xml,\(folder.path)/r.json"])
        for report in [outcome.output, read("r.xml"), read("r.json")] {
            expect(report, contains: "hidden")
            expect(!report.contains("s3cret"), report)
        }
    }

    @Test func folder_getsOneReport_withTheSameTimeInEachFormat() async throws {
        write(#"program "app" { command = "sleep 10; echo oops; exit 3" }"#, to: "a.hcl")
        write(#"step { put = "a" }"#, to: "b.hcl")
        let outcome = try await run([folder.path, "-report", "\(folder.path)/r.xml,\(folder.path)/r.json"])
        expectEqual(outcome.verdict, .failed)
        expect(outcome.output, contains: "2 scenarios: 1 passed, 1 failed")
        for report in [outcome.output, read("r.xml")] {
            expect(report, contains: "failed at 3.0s: unexpected exit of app")
            // The milliseconds depend on the installed shell.
            let events = report.replacing(#/ 3\.00\ds/#, with: " 3.000s")
            expect(events, contains: "3.000s  cluster   app-1 exits with status 3")
            expect(events, contains: "3.000s  app-1     prints: oops")
        }
        expectEqual(read("r.xml").components(separatedBy: "<failure").count - 1, 1)

        let json = try require(JSONValue.reading(folder.content("r.json"))?.elements.first)
        expectEqual(Double(json.list("expectations")[0].text("at"))?.rounded(), 3)
    }
}
