// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The files and programs that an agent process's configuration refers to.
@Suite(.live)
struct AgentFilesTests {
    @Test func agent_runsWatches_andFollowsItsFiles() async throws {
        let folder = TemporaryDirectory()
        let script = """
            cd \(folder.path)
            kill -0 "$(cat pid)" && echo "has a PID file"
            "$0" kv put color blue > /dev/null
            until grep -qs '"Value":"Ymx1ZQ=="' seen; do sleep 0.05; done
            echo "the watch saw $(grep -c . index) index"
            echo 'service { name = "late" }' >> agent.hcl
            until "$0" catalog services | grep late; do sleep 0.05; done
            echo 'nonsense = 1' >> agent.hcl
            "$0" reload
            echo "status $?"
            """

        let settings = """
            pid_file = "\(folder.path)/pid"
            watches = [{
              type = "key"
              key = "color"
              args = ["sh", "-c", "cat > seen.new; echo $CONSUL_INDEX > index; mv seen.new seen"]
            }]

            """

        try Files.replace(folder.path + "/agent.hcl", with: Array(settings.utf8), syncs: false)
        let run = [
            "run", "-dev", "-auto-reload-config", "-config-file=agent.hcl", "--", "sh", "-c", script,
        ]
        let outcome = try await BuiltCommand.run(
            run + [BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        )
        expectEqual(outcome.output, "has a PID file\nthe watch saw 1 index\nlate\nstatus 1\n")
        expect(
            outcome.errors,
            contains: "Error reloading: Unexpected response code: 500 (failed to parse agent.hcl: "
        )
        try expect(!Files.names(in: folder.path).contains("pid"))
    }

    @Test func reload_fails_whenABootstrapEntryIsRejected() async throws {
        let folder = TemporaryDirectory()
        try Files.replace(folder.path + "/agent.hcl", with: Array("log_level = \"info\"".utf8), syncs: false)
        let script = """
            echo 'config_entries { bootstrap = [{ kind = "service-router"  name = "web" }] }' > agent.hcl
            "$0" reload
            """
        let outcome = try await BuiltCommand.run(
            ["run", "-dev", "-config-file=agent.hcl", "--", "sh", "-c", script, BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        )
        expect(outcome.errors, contains: #"500 (Failed to apply configuration entry "service-router" / "web": "#)
    }
}
