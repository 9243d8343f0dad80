// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// The requests and the periods that an expectation counts.
struct CountingTests {
    @Test(arguments: [
        #"writers = 1  keys = "a/""#, #"readers = 1  keys = "a/""#, #"resolvers = 1  service = "consul""#,
    ])
    func errors_includeTheRequestsThatWereDue(_ clients: String) throws {
        let text = """
            servers = 1
            duration = "40s"
            load "a" { \(clients)  rate = "2/s" }
            step { at = "10s"  pause = "servers" }
            expect { that = "errors of a < 50%" }
            """
        let run = try Scenario(parsing: text).run()
        expect(run.verdict.isFailure, "\(run)")
        expect(run.description, contains: "due but not sent")
    }

    @Test func percentage_countsNothingAfterTheScenariosEnd() throws {
        let text = """
            duration = "20s"
            load "a" { readers = 20  keys = "a/" }
            step { fail = "acl-not-found"  for = "10s" }
            expect { that = "errors of a < 40%" }
            """
        let run = try Scenario(parsing: text).run()
        expect(run.verdict.isFailure, "\(run)")
    }

    @Test func report_showsTheEventsBeforeEachFailure() throws {
        let text = """
            step { at = "5s"  put = "a"  value = "bad" }
            step { at = "100s"  crash = "leader" }
            expect { never = "value of a = bad" }
            expect { never = "no leader" }
            """
        let parts = try Scenario(parsing: text).run().description.split(separator: "failed at ")
        expectEqual(parts.map { $0.contains("crash") }, [false, false, true])
    }

    @Test func slowResponses_countInPercentiles_butAreNoErrors() throws {
        let text = """
            servers = 1
            duration = "20s"
            load "a" { readers = 1  keys = "a/"  rate = "2/s" }
            step { at = "2s"  pause = "servers"  for = "8s" }
            expect { that = "errors of a = 0" }
            expect { that = "p50 of a < 1s" }
            expect { that = "p90 of a < 1s" }
            """
        try expectEqual(Scenario(parsing: text).run().checks.map(\.verdict.name), ["passed", "passed", "failed"])
    }

    @Test(arguments: ["blocking query", "dns once", "traefik"])
    func callers_lookUpTheServiceFirst(_ discovery: String) throws {
        let text = """
            instances "web" { count = 3 }
            load "u" { at = "12s"  callers = 2  service = "web"  rate = "2/s"  discovery = "\(discovery)" }
            expect { that = "errors of u = 0" }
            """
        let run = try Scenario(parsing: text).run()
        expect(run.passed, "\(run)")
    }

    @Test func during_limitsEachKindOfExpectationToItsStep() throws {
        let rows = [
            (#"during = "down"  that = "instances of web = 2"  within = "20s""#, "passed"),
            (#"during = "down"  that = "instances of web = 2""#, "passed"),
            (#"during = "down"  that = "instances of web = 3""#, "failed"),
            (#"during = "down"  that = "instances of web = 3"  within = "5s""#, "failed"),
            (#"during = "down"  that = "instances of web = 3"  within = "3m""#, "passed"),
            (#"during = "down"  never = "no leader""#, "passed"),
            (#"during = "down"  that = "errors of a = 0""#, "passed"),
            (#"during = "down"  that = "elections = 0""#, "passed"),
            (#"during = "down"  that = "requests of /v1/kv/* <= 31""#, "passed"),
            (#"during = "down"  journal = { match = { path = "/v1/kv/*" }  at_most = 31 }"#, "passed"),
            (#"during = "loss"  that = "errors of a = 0""#, "failed"),
            (#"during = "loss"  always = "no leader""#, "passed"),
            (#"during = "late"  that = "elections = 0""#, "passed"),
            (#"during = "late"  that = "errors of a = 0""#, "passed"),
        ]
        let text = """
            clients = 1
            instances "web" { count = 3 }
            load "a" { writers = 1  keys = "a/" }
            step "down" { at = "5s"  crash = "web-1"  for = "30s" }
            step "loss" { at = "50s"  crash = "servers" }
            step        { at = "60s"  heal = "loss" }
            step "late" { at = "2m"  crash = "web-2"  for = "5s" }
            """
        let run = try Scenario(parsing: text + rows.map { "\nexpect { \($0.0) }" }.joined()).run()
        for (check, (expectation, verdict)) in zip(run.checks, rows) {
            expectEqual(check.verdict.name, verdict, "\(expectation): \(check.verdict)")
        }
    }

    @Test func search_showsTheWorstValueOfEachExpectation() throws {
        let scenario = try Scenario(
            parsing: #"step { crash = "leader" } expect { that = "leader elected"  within = "1m" }"#
        )
        let runs = try (UInt64(1)...3).map { try scenario.run(seed: $0) }.sorted {
            $0.checks[0].longest > $1.checks[0].longest
        }
        try expectEqual(scenario.run(seeds: runs.map(\.seed)).checks[0].longest, runs[0].checks[0].longest)
    }

    @Test func junit_countsAFailureOnce() throws {
        let run = try Scenario(parsing: #"step { crash = "leader" } expect { never = "no leader" }"#).run()
        expect(run.junit, contains: #"tests="1" failures="1""#)

        let command = try ScenarioVerdictTests().runCommand(requestingAt: [1, 8], in: "", status: 7)
        expect(command.junit, contains: #"failures="1""#)
        expect(command.junit, contains: "name=\"the command\">\n    <failure")
    }
}
