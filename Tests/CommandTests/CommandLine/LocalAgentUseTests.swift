// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsulHarness

/// A developer's first steps with `fake-consul agent`.
@Suite(.liveOverlapping)
struct LocalAgentUseTests {
    private let folder = TemporaryDirectory()

    /// Runs a script beside an agent, and returns the output of both.
    private func agent(_ flags: String, _ script: String = ":") async throws -> String {
        let text = """
            rm -f ready; "$0" agent -http-port 0 -sim-ready-file ready -bind 127.0.0.1 \(flags) > log 2>&1 &
            while [ ! -e ready ] && kill -0 $!; do sleep 0.05; done
            eval "$(grep ^export log)"
            export CONSUL_HTTP_ADDR=$(tr -d ' \\n' < ready | sed -E 's/.*"http":\\["([^"]*)".*/\\1/')
            \(script)
            kill $!; wait; cat log
            """
        let process = try TestProcess(
            ["/bin/bash", "-c", text, BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        )
        let outcome = try await process.wait()
        return outcome.errors + outcome.output
    }

    @Test func banner_comesAfterTheStartupLog_withTheToken() async throws {
        let output = try await agent("-dev -sim-servers 3 -sim-acl deny", #""$0" kv put a 1"#)
        expect(output, contains: "Success!")
        expect(output.components(separatedBy: "==> Starting a simulated")[0], contains: "New leader elected")
    }

    @Test func usedPort_getsAHint() async throws {
        let output = try await agent("-dev", #""$0" agent -dev -http-port ${CONSUL_HTTP_ADDR#*:}"#)
        expect(output, contains: "pass -http-port 0")
    }

    @Test(arguments: ["-dev", ""])
    func dataDirectory_getsAHint_whenItKeepsNoClusterData(flag: String) async throws {
        try await expect(agent(flag + " -data-dir d"), contains: "run: fake-consul agent -data-dir d -sim-servers 1")
    }

    @Test func dataDirectory_getsAHint_whenTheClusterHasAnotherSize() async throws {
        try await expect(!agent("-data-dir d -sim-servers 1").contains("fake-consul: "))
        try await expect(agent("-data-dir d -sim-servers 3"), contains: "d also has the data of a single agent")
    }

    @Test(.enabled(if: TestSystem.isLinux, "instances need their own addresses"))
    func restart_keepsChangedSeedData_andRemovesScaledInstances() async throws {
        folder.write(Array(#"[{"key": "color", "value": "Ymx1ZQ=="}]"#.utf8), to: "kv.json")
        let flags = "-data-dir d -sim-servers 1 -sim-instances web=2 -sim-seed-data kv.json -sim-paused -log-level err"
        let show = #""$0" sim advance 90s; "$0" kv get color; "$0" watch -type service -service web"#

        let first = try await agent(flags, #""$0" sim scale web 4 > /dev/null; \#(show); "$0" kv put color green"#)
        expectEqual(["blue", "web-2", "web-4"].map { first.contains($0) }, [true, true, true], first)
        let second = try await agent(flags, show)
        expectEqual(["green", "web-2", "web-4"].map { second.contains($0) }, [true, true, false], second)
    }

    @Test(arguments: [("agnet", "agent"), ("sim kill leader", "crash"), ("scenario rnu", "run")])
    func unknownCommand_getsOneLine(line: String, suggestion: String) async throws {
        let errors = try await BuiltCommand.run(line.split(separator: " ").map(String.init)).errors
        expect(errors, hasSuffix: "; did you mean \(suggestion)?\n")
        expectEqual(errors.count(where: \.isNewline), 1)
    }
}
