// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

@Suite(.liveOverlapping)
struct HealthCommandTests {
    /// Runs a script without a token, beside two instances of web and one of db.
    private func run(_ script: String) async throws -> BuiltCommand.Outcome {
        let setup = #"""
            for flags in 'web -id web/1' 'web -id web-2' db; do
                "$0" services register -token "$CONSUL_SIM_MANAGEMENT_TOKEN" -name $flags > /dev/null
            done
            "$0" sim advance 10s > /dev/null
            show() { echo $("$0" sim health | awk 'NR > 1 { print $2 "=" $5 }'); }

            """#
        return try await BuiltCommand.run(
            ["run", "-node=a", "-sim-acl=deny", "--", "sh", "-c", setup + script, BuiltCommand.path]
        )
    }

    @Test func instance_fails_passes_andDisappears() async throws {
        let script = #"""
            "$0" sim health db critical; show
            "$0" sim health web warning > /dev/null; "$0" sim health db passing > /dev/null; show
            "$0" sim deregister web/1; show
            """#
        let expected = """
            db on a is critical
            web-2=passing web/1=passing db=critical
            db=passing web-2=warning web/1=warning
            web/1 on a is deregistered
            db=passing web-2=warning

            """
        try await expectEqual(run(script).output, expected)
    }

    @Test func mistakes_areErrors() async throws {
        let outcome = try await run(
            #""$0" sim health wbe || "$0" sim health db down || "$0" sim deregister db -node b"#
        )
        expect(outcome.errors, contains: "did you mean web?")
        expect(outcome.errors, contains: "must be one of passing, warning, critical, auto")
        expectEqual(outcome.status, 1)
    }
}
