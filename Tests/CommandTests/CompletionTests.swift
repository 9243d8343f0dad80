// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness
@testable import fake_consul

struct CompletionTests {
    @Test(arguments: [
        ("sim fail no-le", "no-leader"),
        ("sim fail -for 1m no-le", "no-leader"),
        ("sim fail no-leader ", ""),
        ("scenario show quorum-", "quorum-loss quorum-recovery"),
        ("scenario run -seed 1 split", "split-brain"),
        ("sim dns all -answers s", "servfail silence"),
        ("sim trigger lose", "lose_response"),
        ("sim partition a -only=r", "-only=rpc"),
        ("sim health web ", "auto critical passing warning"),
        ("sim wire -action ha", "hang"),
        ("agent -sim-acl ", "allow deny"),
        ("agent --sim-pa", "--sim-paused"),
        ("run -sim-consul-version 1.16,2.0", "1.16,2.0"),
        ("run -- pytest -", ""),
        ("alerts test a.yml -only lost", "lost-quorum"),
    ])
    func closedSet_isCompleted(line: String, words: String) {
        expectEqual(Completion(line: "fake-consul " + line).words().joined(separator: " "), words)
    }

    @Test func suggestion_omitsThePartThatBashKeeps() {
        expectEqual(Completion(line: "fake-consul agent -sim-acl=d").words(replacing: "d"), ["deny"])
    }

    @Test(.liveOverlapping) func names_comeFromTheSimulation() async throws {
        let script = #"""
            "$0" sim fail index-zero > /dev/null
            "$0" services register -name db -id db-1 > /dev/null
            "$0" services register -name 'db$(x)' > /dev/null
            "$0" sim advance 10s > /dev/null
            for line in 'crash s' 'pause s1,le' 'listen c6' 'undo ' 'health d'; do
                echo $(COMP_LINE="fake-consul sim $line" "$0")
            done
            """#
        let outcome = try await BuiltCommand.run([
            "run", "-sim-clients=61", "--", "sh", "-c", script, BuiltCommand.path,
        ])
        expectEqual(outcome.output, "s1 servers\ns1,leader\nc6 c60 c61\nf1\ndb db-1\n")
    }
}
