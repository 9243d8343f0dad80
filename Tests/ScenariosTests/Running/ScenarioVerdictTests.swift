// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Every kind of expectation passes a correct subject, fails a buggy one, and doesn't pass an idle one.
struct ScenarioVerdictTests {
    struct Row: CustomTestStringConvertible {
        let expectation: String
        let correct: String
        /// What makes the correct subject violate the expectation.
        let bug: String
        var idle = ""

        var testDescription: String { expectation }
    }

    static let writers = #"load "a" { writers = 2  keys = "a/"  rate = "2/s" } "#
    private static let idleWriters = #"load "a" { writers = 1  keys = "a/"  rate = "1/h"  at = "59s" } "#
    private static let web = #"given { register = "web"  instances = 2 } "#
    private static let watchers = #"load "a" { watchers = 2  service = "web" } "#
    private static let lockers =
        #"load "a" { lockers = 2  lock = "a"  hold_time = "10m"  misbehavior = "keeps a lost lock" } "#

    static func step(_ action: String, at second: Int = 5) -> String {
        #"step { at = "\#(second)s"  \#(action) } "#
    }

    private static func ofWriters(_ expectation: String, bug: String) -> Row {
        Row(expectation: expectation, correct: writers, bug: bug, idle: idleWriters)
    }

    static let rows: [Row] = [
        ofWriters(#"that = "errors of a < 1%""#, bug: step(#"fail = "acl-not-found""#)),
        ofWriters(#"that = "outage of a < 5s""#, bug: step(#"crash = "servers""#)),
        ofWriters(#"that = "slowest of a < 1s""#, bug: step(#"fail = "slow-responses""#)),
        ofWriters(#"that = "p95 of a < 1s""#, bug: step(#"fail = "slow-responses""#)),
        ofWriters(#"that = "requests < 20/s""#, bug: #"load "b" { readers = 1  keys = "a/"  rate = "40/s" }"#),
        ofWriters(
            #"that = "requests of /v1/kv/* < 500""#,
            bug: #"load "b" { readers = 1  keys = "a/"  rate = "9/s" }"#
        ),
        ofWriters(#"that = "requests of /v1/session/* = 0""#, bug: #"load "b" { lockers = 1  lock = "b" }"#),
        ofWriters(
            #"journal = { match = { path = "/v1/session/*" }  at_most = 0 }"#,
            bug: #"load "b" { lockers = 1  lock = "b" }"#
        ),
        Row(expectation: #"that = "index >= 100""#, correct: writers, bug: step(#"crash = "servers""#, at: 0)),
        Row(
            expectation: #"that = "leader elected"  within = "30s""#,
            correct: step(#"crash = "leader""#),
            bug: step(#"crash = "servers""#, at: 6)
        ),
        Row(expectation: #"that = "elections = 0""#, correct: step(#"crash = "c1""#), bug: step(#"crash = "leader""#)),
        Row(
            expectation: #"never = "instances of web > 2""#,
            correct: web + step(#"deregister = "web"  instances = 1"#),
            bug: step(#"register = "web"  instances = 5"#, at: 9),
            idle: step(#"put = "a""#)
        ),
        Row(
            expectation: #"never = "value of color = red""#,
            correct: step(#"put = "color"  value = "blue""#),
            bug: step(#"put = "color"  value = "red""#, at: 9),
            idle: step(#"put = "colour"  value = "red""#)
        ),
        Row(
            expectation: #"always = "holders of a <= 1""#,
            correct: lockers,
            bug: step(#"fail = "session-gone""#),
            idle: lockers + #"config { acl { enabled = true  default_policy = "deny" } }"#
        ),
        Row(
            expectation: #"always = "backends of a <= 2""#,
            correct: web + watchers,
            bug: step(#"register = "web"  instances = 3"#),
            idle: web
                + #"load "a" { watchers = 1  service = "web"  datacenter = "dc1"  token = "unknown" } token = "root" "#
                + #"config { acl { enabled = true  tokens { initial_management = "root" } } }"#
        ),
        Row(
            expectation: #"that = "outdated of a = 0"  within = "5s""#,
            correct: web + watchers + step(#"register = "web"  instances = 3"#, at: 9),
            bug: step(#"stop = "a""#),
            idle: web + watchers
        ),
        Row(
            expectation: #"that = "missing of a = 0"  within = "30s""#,
            correct: #"load "a" { registrars = 2  service = "web" } "# + step(#"fail = "unknown-service""#),
            bug: step(#"stop = "a""#, at: 4),
            idle: #"load "a" { registrars = 2  service = "web" }"#
        ),
    ]

    static func scenario(_ text: String) throws -> Scenario {
        try Scenario(parsing: "clients = 2\nduration = \"60s\"\n" + text)
    }

    @Test func everyMeasureAndAssertion_hasARow() throws {
        let scenarios = try Self.rows.map { try Self.scenario("\($0.correct)\nexpect { \($0.expectation) }") }
        let measures = try scenarios.compactMap { try ResolvedScenario($0).expectations[0]?.condition.measure }
        // The others are in `fixtures/scenarios` and `ReceiverTests`.
        expectEqual(Set(measures + [.passing, .lines, .calls, .alerts, .pages]), Set(Condition.Measure.allCases))

        let assertions = scenarios.map { $0.expectations[0].assertion.kindName }
        expectEqual(Set(assertions + ["rules", "command"]), Set(Expect.Assertion.names))
    }

    @Test(arguments: [
        (1, false, "failed"), (1, true, "inconclusive"), (0, true, "passed"), (124, false, "inconclusive"),
    ])
    func command_isNotBlamed_forAnOverloadOrATimeLimit(status: Int, wasOverloaded: Bool, verdict: String) throws {
        let run = try runCommand(requestingAt: [1], in: "", status: Int32(status), wasOverloaded: wasOverloaded)
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    @Test(arguments: [("/v1/catalog/services?cached", "passed"), ("/v1/agent/self", "inconclusive")])
    func cachedRead_isEvidence_whileThereIsNoLeader(target: String, verdict: String) throws {
        let run = try runCommand(
            requestingAt: [1, 20],
            in: Self.step(#"crash = "majority"  for = "20s"  optional = true"#),
            target: target
        )
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    @Test func simulatedClients_doNotNotice_theWaitForTheCommand() throws {
        let text = #"given { slow = "servers"  latency = "200ms" }  expect { that = "slowest of a < 10s" }"#
        let run = try runCommand(requestingAt: [15], in: text)
        expect(run.passed, "\(run)")
    }

    /// Runs a command that reads a key through c1, next to simulated writers. It exits after 30 seconds.
    func runCommand(
        requestingAt seconds: [Int],
        in text: String,
        target: String = "/v1/kv/b",
        status: Int32 = 0,
        wasOverloaded: Bool = false
    ) throws -> ScenarioRun {
        let command = try ScriptedCommand(in: Self.scenario(Self.writers + text))
        var request = try require(Request(method: "GET", target: target, headers: [], body: []))
        request.remoteAddress = "127.0.0.1:50000"
        for second in seconds {
            command.testbed.after(.seconds(second)) { command.testbed.driver.send(request, to: 3) { _, _ in } }
        }

        command.simulation.advance(by: .seconds(30))
        command.encounters = wasOverloaded ? [LimitationEncounter(.overload, "the machine was overloaded")] : []
        return try command.finish(with: status)
    }

    @Test(arguments: [
        (#"at = "30s"  journal = { match = { path = "/v1/session/create" }  at_least = 1 }"#, "failed"),
        (#"at = "30s"  journal = { match = { path = "/v1/session/create" }  exactly = 0 }"#, "passed"),
        (#"after = "no leader"  journal = { at_least = 1 }"#, "inconclusive"),
        (#"journal = { match = { agent = "c2"  method = "PUT" }  exactly = 0 }"#, "inconclusive"),
        (#"journal = { match = { agent = "c1"  method = "DELETE" }  exactly = 0 }"#, "passed"),
        (#"journal = { match = { agent = "c2" }  exactly = 0 }"#, "passed"),
        (#"journal = { match = { path = "/v1/health/*"  status = 500 }  exactly = 0 }"#, "inconclusive"),
        (#"journal = { match = { path = "/v1/session/*"  status = 500 }  exactly = 0 }"#, "passed"),
        (#"that = "requests of /v1/kv/color = 0""#, "passed"),
    ])
    func checkOfRequests_countsOnlyWhatItIsAbout(expectation: String, verdict: String) throws {
        let load = #"load "a" { lockers = 1  lock = "a"  hold_time = "10m"  via = "c1" } "#
        let run = try Self.scenario(load + Self.step(#"put = "color""#) + "expect { \(expectation) }").run()
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    @Test(arguments: [
        (#"HTTP = "http://127.0.0.1:8500/v1/status/leader""#, "passed"),
        (#"HTTP = "http://127.0.0.1:1/""#, "inconclusive"),
        (#"GRPC = "127.0.0.1:1""#, "inconclusive"),
    ])
    func healthCheck_passes_onlyIfItsTargetResponds(target: String, verdict: String) throws {
        let text = """
            given {
              request = "PUT /v1/agent/service/register"
              body = { Name = "web", Check = { \(target), Interval = "5s", Status = "passing" } }
            }
            expect { always = "instances of web >= 1" }
            """
        let run = try Self.scenario(text).run()
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    @Test func outageOfWatchers_isInconclusive_whenTheirQueriesMayHang() throws {
        let text = Self.step(#"pause = "clients"  for = "40s""#) + #"expect { that = "outage of a < 10s" }"#
        let run = try Self.scenario(Self.web + Self.watchers + text).run()
        expectEqual(run.verdict.name, "inconclusive")
        expect(run.verdict.reason, contains: "outdated of a")
    }

    @Test func search_passes_onlyIfHalfOfTheSeedsHaveEvidence() throws {
        let expectation = #"expect { that = "leader elected"  within = "40s"  after = "no leader" }"#
        let scenario = try Self.scenario(Self.step(#"crash = "s1""#) + expectation)
        let runs = try (UInt64(1)...8).map { try scenario.run(seed: $0) }
        let passing = try require(runs.first(where: \.passed)).seed
        let idle = try require(runs.first { !$0.passed }).seed

        let half = try scenario.run(seeds: [passing, idle])
        expect(half.passed, "\(half)")
        for report in [half.description, half.json, half.junit] {
            expect(report, contains: "2 seeds, 1 passed, 1 inconclusive")
        }

        try expectEqual(scenario.run(seeds: [idle, idle, passing]).verdict.name, "inconclusive")
    }
}
