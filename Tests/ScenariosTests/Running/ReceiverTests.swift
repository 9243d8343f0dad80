// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios

struct ReceiverTests {
    private static let watch = """
        config {
          watches = [{ type = "key"  key = "k"  handler_type = "http"  http_handler_config { path = "http://pager/a" } }]
        }
        """
    private static let steps = """
        servers = 1
        receiver "pager" {}
        step "quiet" { advance = "30s" }
        step "write" { wait = "1s"  put = "k"  value = "v" }
        """

    private func run(_ expectation: String, watch: String = watch) throws -> ScenarioRun {
        try Scenario(parsing: [watch, Self.steps, "expect { \(expectation) }"].joined(separator: "\n")).run()
    }

    @Test(arguments: [
        (#"that = "calls of pager = 1""#, "passed"),
        (#"never = "calls of pager > 0""#, "failed"),
        (#"during = "quiet"  never = "calls of pager > 0""#, "passed"),
        (#"during = "quiet"  that = "calls of pager > 0"  within = "10s""#, "failed"),
        (#"during = "quiet"  that = "calls of pager > 0"  within = "1m""#, "inconclusive"),
        (#"after = "write"  that = "calls of pager > 0"  within = "1s""#, "passed"),
        (#"after = "calls of pager > 0"  never = "calls of pager > 0""#, "passed"),
        (#"that = "calls of pager containing 'POST /a' and \"Key\":\"k\" = 1""#, "passed"),
        (#"that = "calls of pager containing Key and 'a = b' = 1""#, "failed"),
        (#"that = "calls of pager >= 0""#, "inconclusive"),
    ])
    func callsOfAWatch_areCounted(_ expectation: String, _ verdict: String) throws {
        let run = try run(expectation)
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    @Test func silence_isInconclusive_whenNothingCanCall() throws {
        let run = try run(#"never = "calls of pager > 0""#, watch: "")
        expectEqual(run.verdict.name, "inconclusive")
        expect(run.verdict.reason, contains: "nothing has ever called http://pager/")
    }

    @Test func missingCall_isInconclusive_whenAHandlerCannotRun() throws {
        let script = #"config { watches = [{ type = "nodes"  args = ["./page"] }] }"#
        let run = try run(#"that = "calls of pager > 0""#, watch: script)
        expectEqual(run.verdict.name, "inconclusive")
        expect(run.verdict.reason, contains: "handler did not run")
    }

    @Test func failure_listsTheCalls_andShrinksWithItsCause() throws {
        let run = try run(#"that = "calls of pager containing other = 1""#)
        expect(run.description, contains: #"31.0s  pager got POST /a {"Key":"k""#)

        let smallest = try Scenario(parsing: run.scenario.minimized(from: run).text)
        expectEqual(smallest.receivers.map(\.name), ["pager"])
        expectEqual(smallest.steps.last?.name, "write")
    }

    @Test(arguments: [
        ("calls of pagre > 0", "did you mean"),
        ("calls > 0", "calls needs a receiver"),
        ("calls of pager with c2 > 0", "calls of pager containing"),
        ("calls of pager containing 'c2 > 0", "the closing ' is missing"),
        ("calls of pager in dc1 > 0", "no datacenter"),
        ("alerts > 0", "fake-consul scenario run"),
    ])
    func mistake_isAnError(_ condition: String, _ message: String) {
        let error = #expect(throws: FakeConsulError.self) { try run("never = \"\(condition)\"") }
        expect(error?.description ?? "", contains: message)
    }
}
