// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios
@testable import ScenariosTests

extension ScenarioVerdictTests {
    private static let notChecked =
        "INCONCLUSIVE: no effect of a fault was observed; refused connections are not checked"

    private static func resetRule(_ path: String) -> String {
        #"wire = { match = { path = "\#(path)" }  actions = [{ reset = {} }] }"#
    }

    private static let runsWithoutEvidence: [(String, String)] = [
        ("", "nothing happened"),
        (#"expect { always = "leader elected" }"#, "nothing happened"),
        (writers + #"expect { that = "errors <= 100%" }"#, "it can never fail"),
        (writers + #"expect { that = "requests of /v1/kvv/* < 10" }"#, "no request matched"),
        (writers + #"expect { always = "errors = 0"  after = "no leader" }"#, "never evaluated"),
        (step(#"random_faults = [{ kind = "resume"  selector = "s1" }]  for = "30s""#), "no random fault"),
        (writers + step(#"fail = "txn-conflict""#), "step 1: f1 (fail txn-conflict) was never applied"),
        (writers + #"given { fail = "txn-conflict" }"#, "the setup: f1 (fail txn-conflict) was never applied"),
        (step(#"resume = "s1"  optional = true"#), "none of them was possible"),
        (step(#"put = "a""#) + #"step { wait = "5m"  crash = "leader" }"#, "step 2: not run"),
    ]

    @Test(arguments: rows)
    func expectation_tellsCorrectBuggyAndIdleSubjectsApart(_ row: Row) throws {
        let runs = try [row.correct, row.correct + row.bug, row.idle].map {
            try Self.scenario("\($0)\nexpect { \(row.expectation) }").run()
        }

        expect(runs[0].passed, "\(runs[0])")
        expect(runs[1].checks[0].verdict.isFailure, "\(runs[1])")
        expect(!runs[2].passed, "\(runs[2])")
        expect(!runs[2].isAborted, "\(runs[2])")
    }

    @Test(arguments: runsWithoutEvidence)
    func runWithoutEvidence_isInconclusive(_ text: String, _ reason: String) throws {
        var run = try Self.scenario(text).run()
        expect(run.description, hasPrefix: "INCONCLUSIVE")
        expect(run.verdict.reason, contains: reason)
        expect(run.junit, contains: "<error message=\"inconclusive: ")

        run.allowsInconclusive = true
        expect(!run.junit.contains("<error"))
    }

    @Test(
        arguments: [
            ([], #"pause = "c1""#, "INCONCLUSIVE: it sent no request"),
            ([1, 20], #"pause = "c1""#, "INCONCLUSIVE: 2 requests, but no fault affected any"),
            ([1, 7], #"pause = "c1""#, "PASS: 2 requests, 2 succeeded, 1 affected by a fault"),
            ([1, 7], #"pause = "c2""#, "PASS: 2 requests, 2 succeeded, 0 affected by a fault"),
            ([1, 7], #"pause = "c2"  optional = true"#, "INCONCLUSIVE: 2 requests, but no fault affected any"),
            ([1], #"crash = "c1""#, notChecked),
            ([1, 13], #"crash = "c1""#, notChecked),
            ([1, 7], resetRule("/v1/kv/a/*"), "INCONCLUSIVE: 2 requests, but no fault affected any"),
            ([15, 21], #"pause = "c1""#, "PASS: 2 requests, 2 succeeded, 1 affected by a fault"),
            ([1, 7], resetRule("/v1/kv/b"), "PASS: 2 requests, 1 succeeded, 1 affected by a fault"),
        ] as [([Int], String, String)]
    )
    func command_mustBeExposedToTheFault(seconds: [Int], fault: String, verdict: String) throws {
        let run = try runCommand(requestingAt: seconds, in: Self.step(#"\#(fault)  for = "5s""#))
        expect(run.otherChecks.last?.verdict.description ?? "", hasPrefix: verdict)
        expectEqual(run.passed, verdict.hasPrefix("PASS"))
    }

    @Test(
        arguments: [
            (
                step(#"pause = "c1"  for = "5s""#) + step(#"crash = "leader"  for = "5s""#, at: 15), false,
                "during step 2"
            ),
            (
                #"given { slow = "c1"  latency = "100ms" } "# + step(#"crash = "leader"  for = "5s""#, at: 15), false,
                "during step 1"
            ),
            (step(#"slow = "c1"  latency = "100ms"  for = "50s""#), true, "its recovery is not tested"),
            (
                #"expect { journal = { match = { method = "PUT" }  at_least = 1 } }"#, false,
                "0 requests, expected at least"
            ),
            (#"expect { journal = { match = { method = "PUT" }  exactly = 0 } }"#, true, "2 requests, 0 matching"),
            (#"expect { that = "requests of /v1/kv/* > 2" }"#, false, "(got 2)"),
        ] as [(String, Bool, String)]
    )
    func command_isJudgedByItsOwnRequests(text: String, passes: Bool, message: String) throws {
        let run = try runCommand(requestingAt: [0, 7], in: text)
        expectEqual(run.passed, passes, "\(run)")
        expect(run.description, contains: message)
    }

    @Test(arguments: [
        (2, #"crash = "leader""#, #"that = "leader elected"  within = "30s""#, "failed"),
        (3, #"crash = "leader""#, #"that = "leader elected"  within = "30s""#, "passed"),
        (3, #"crash = "follower""#, #"that = "leader elected"  within = "20s""#, "passed"),
        (3, #"crash = "servers""#, #"that = "outage of a < 40s""#, "failed"),
        (3, #"pause = "clients""#, #"never = "outage of a > 40s""#, "failed"),
        (3, #"pause = "clients""#, #"that = "errors of a = 0""#, "failed"),
        (3, #"crash = "leader""#, #"that = "outage of a < 40s""#, "passed"),
        (3, #"crash = "servers""#, #"that = "leader elected""#, "failed"),
        (3, #"crash = "servers"  for = "10s""#, #"that = "leader elected""#, "passed"),
    ])
    func finalHealing_satisfiesNoExpectation(servers: Int, fault: String, expectation: String, verdict: String) throws {
        let text = "servers = \(servers)  clients = 1  " + Self.writers + Self.step(fault) + "expect { \(expectation) }"
        let run = try Scenario(parsing: text).run()
        expectEqual(run.verdict.name, verdict, "\(run)")
    }
}
