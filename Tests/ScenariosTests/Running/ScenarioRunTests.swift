// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Foundation
import Testing

@testable import Scenarios

struct ScenarioRunTests {
    static func loss(errors limit: String) -> Scenario {
        Scenario("The leader dies.", servers: 3, clients: 1, duration: .seconds(35)) {
            Load("orders", .writers(3, keys: "orders/", rate: .perSecond(2)))
            Load("readers", .readers(2, keys: "orders/", .consistent))
            Step(named: "loss", at: .seconds(5), .fault(.crash(.leader)), for: .seconds(20))
            Expect("leader elected", within: .seconds(20))
            Expect("errors of orders < \(limit)")
        }
    }

    @Test func failure_lasts_whenAShorterOneOfTheSameNameEnds() throws {
        let text = """
            clients = 1
            load "orders" { writers = 1  keys = "orders/" }
            step { at = "5s"  fail = "no-leader"  for = "120s" }
            step { at = "6s"  fail = "no-leader"  for = "2s" }
            expect { that = "outage of orders > 115s" }
            """
        try expectEqual(Scenario(parsing: text).run(seed: 1).failures, [])
    }

    /// Leftover timers used to leak 2 MB for each run of a seed search.
    @Test func testbed_isFreed_afterARun() throws {
        weak var testbed: Testbed?
        do {
            let scenario = try Scenario(named: "split-brain")
            let own = try scenario.makeTestbed(seed: 1)
            testbed = own
            expect(try ScenarioRun(scenario.run(on: own)).passed)
        }

        expectNil(testbed)
    }

    @Test func passedRun_reportsEachExpectation() throws {
        let lines = try Self.loss(errors: "50%").run(seed: 1).description.split(separator: "\n").map(String.init)

        expectEqual(lines.count, 5)
        expect(lines[0], hasPrefix: "PASS Scenario (seed 1, ")
        expect(lines[1], hasPrefix: "  PASS  leader elected within 20s  ")
        expect(lines[1], contains: " 35 seconds, longest time without a leader: ")
        expect(lines[2], hasPrefix: "  PASS  errors of orders < 50%     ")
        expect(lines[3], hasPrefix: "  PASS  no lost write ")
        expect(lines[4], hasSuffix: " due but not sent, raft_multiplier 5")
    }

    @Test func run_isTheSameForASeed() throws {
        let runs = try [1, 1, 2].map { try Self.loss(errors: "50%").run(seed: $0) }
        expect(runs[0].passed, "\(runs[0])")
        expectEqual(runs[0].json, runs[1].json)
        expectNotEqual(runs[0].traceHash, runs[2].traceHash)
    }

    @Test func scenario_isRejected_whenItNeedsTooMuchMemory() throws {
        let steps = #"step { register = "web"  instances = 100000  times = 10000  every = "1s" }"#
        let scenario = try Scenario(parsing: steps)
        let error = #expect(throws: FakeConsulError.self) { try scenario.run() }
        expectEqual(error?.reason.contains("MB. Simulate fewer agents, clients or instances, or "), true)
    }

    @Test func failedExpectation_isReported_withTheMinimizedScenario() throws {
        let scenario = Self.loss(errors: "1")
        let run = try scenario.run(seed: 1)
        expect(run.verdict.isFailure)
        expectEqual(run.failures.count, 1)
        expect(run.description, hasPrefix: "FAIL Scenario (seed 1, ")
        expect(run.description, contains: "errors of orders < 1 (got ")
        expect(run.description, contains: #"step 1: crash = "leader""#)
        expect(run.description, contains: "fake-consul scenario run FILE -seed 1")

        let short = try scenario.minimized(seed: 1)
        try expect(short.run(seed: 1).verdict.isFailure)
        expectEqual(short.loads.count, 1)
        expectEqual(short.steps.count, 1)
        expectEqual(short.expectations.count, 1)
    }

    @Test func minimizing_throws_whenTheScenarioCannotRun() throws {
        let steps = #"step { register = "web"  instances = 100000  times = 10000  every = "1s" }"#
        let scenario = try Scenario(parsing: steps)
        #expect(throws: FakeConsulError.self) { try scenario.minimized(seed: 1) }
    }

    @Test func clientThatDistrustsAnEmptyList_isNotOutdated() throws {
        let run = try Scenario("All instances fail.", servers: 1) {
            Given(.register("web", instances: 2))
            Load("shop", .watchers(2, service: "web"))
            Step(at: .seconds(5), .mark("web", .critical))
            Expect("outdated of shop = 0", within: .seconds(5))
            Expect(always: "backends of shop >= 1")
        }.run()
        expect(run.passed, "\(run)")
    }

    @Test func recordedRun_canBeReplayed() throws {
        let file = "\(FileManager.default.temporaryDirectory.path)/\(UUID()).simrec"
        defer { try? FileManager.default.removeItem(atPath: file) }
        let run = try Self.loss(errors: "50%").run(seed: 7, recording: file)
        let replay = try Replay(Recording(path: file))
        while try replay.step() {}
        expectEqual(replay.difference, nil)
        expectEqual(replay.traceHash, run.traceHash)
        expectEqual(replay.endReason, "the scenario finished")
    }

    @Test func manySeeds_stopAtTheFirstFailure() throws {
        // With three servers, the seed determines the first leader.
        let scenario = Scenario("s2 never leads.", servers: 3) {
            Step(at: .seconds(1), .fault(.transferLeadership()))
            Step(.request("GET /v1/status/leader"))
            Expect("elections <= 0")
        }
        try expectEqual(scenario.run(seeds: 5...9).seed, 5)
        try expectEqual(Self.loss(errors: "50%").run(seeds: 1...3).seed, 3)
    }

    @Test func run_fails_whenTheClusterDoesNotConverge() throws {
        let text = #"clients = 1  convergence_timeout = "20s"  step { request = "PUT /v1/agent/leave" }"#
        let reason = try Scenario(parsing: text).run().verdict.reason
        expect(reason, hasPrefix: "did not converge")
        expect(reason, contains: #"use leave = "c1""#)
    }

    @Test func within_getsItsTime_evenBeyondTheConvergenceTimeout() throws {
        let run = try Scenario("Nobody writes the key.", convergenceTimeout: .seconds(20)) {
            Expect("value of color = green", within: .seconds(120))
        }.run()
        expect(run.description, contains: "failed at 120.0s")
    }

    @Test func loads_startAtTheirTriggers() throws {
        let run = try Scenario("A deployment during an outage.", servers: 3, clients: 2) {
            Step(named: "loss", at: .seconds(5), .fault(.crash(.leader)), for: .seconds(5))
            Load("early", .writers(1, keys: "a/"))
            Load("web", .registrars(10, service: "web"), at: .seconds(1))
            Load("late", .writers(1, keys: "a/"), after: "loss")
            Load("news", .watchers(1, service: "web"), after: "leader elected")
            Expect(always: "backends of news = 10", at: .seconds(5))
            Expect("requests of late >= 10")
        }.run()
        expect(run.passed, "\(run)")

        let steps = try require(JSONValue.reading(Array(run.json.utf8))?["steps"]).elements
        let events = [#"crash = "leader""#, "late started", "news started", "web started"]
        expectEqual(steps.map { $0.text("what") }.sorted(), events)
        expectEqual(steps.first { $0.text("what") == "late started" }?.text("at"), "10")
    }

    @Test func scenario_fails_whenALoadNeverStarts() throws {
        let run = try Scenario("Nobody registers web.") {
            Load("shop", .writers(1, keys: "a/"), after: "instances of web >= 1")
        }.run()
        expectEqual(run.failures, ["shop never started: instances of web >= 1 was false (got 0)"])

        let stable = try Scenario("Nobody loses the leader.", duration: .seconds(5)) {
            Load("news", .writers(1, keys: "a/"), after: "leader elected")
        }.run()
        expectEqual(stable.failures, ["news never started: leader elected requires an election, but none took place"])
    }

    @Test func repeatedRegistration_bringsNewInstances() throws {
        let run = try Scenario("A rolling deployment.", clients: 2) {
            Step(at: .seconds(1), times: 10, every: .seconds(1), .register("web", instances: 5))
            Step(after: "instances of web = 50", .deregister("web", instances: 2))
            Step(.mark("web", .critical, instances: 1))
            Expect("instances of web = 47")
        }.run()
        expect(run.passed, "\(run)")
    }

    /// The seed decides which server leads at the start.
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func leadership_isTransferredToEachServer(_ seed: UInt64) throws {
        let run = try Scenario("Everybody leads in turn.") {
            for server in ["s1", "s2", "s3", "s1"] as [AgentSelector] {
                Step(wait: .seconds(3), .fault(.transferLeadership(to: server)))
            }
            Expect("elections >= 3")
        }.run(seed: seed)
        expect(run.passed, "\(run)")
    }

    @Test func report_hasABarForEachFault() throws {
        let rule = WireRule(RequestMatch(path: "/v1/kv/*"), .delay(.seconds(1)))
        let run = try Scenario("All kinds of faults.") {
            Load("orders", .writers(2, keys: "a/"))
            Step(at: .seconds(2), .fault(.wire(rule)), for: .seconds(3))
            Step(at: .seconds(2), .fault(.fail(.slowResponses)), for: .seconds(4))
            Step(at: .seconds(2), .stop("orders", clients: 1), for: .seconds(5))
            Step(
                at: .seconds(2),
                .fault(.slowDisk(.leader, latency: .milliseconds(10))),
                for: .seconds(6)
            )
        }.run()

        let bars = try require(JSONValue.reading(Array(run.json.utf8))?["faults"]).elements.map { bar in
            ["what", "detail", "from", "to"].map(bar.text).joined(separator: "|")
        }
        expectEqual(
            bars,
            [
                "wire|delay fixed 1s, path /v1/kv/*|2|5",
                "fail|slow-responses|2|6",
                "stop|1 of orders|2|7",
                "slow_disk|latency 10ms|2|8",
            ]
        )
    }

    @Test func deployment_isReportedAsFinished_whenItsLastInstanceIsReplaced() throws {
        let file = #"""
            duration = "60s"
            instances "web" { count = 2 }
            step { at = "5s"  deploy = "web" }
            expect { that = "no leader" }
            """#
        let run = try Scenario(parsing: file).run()

        expect(run.description, contains: "deployment finished")
        try expectLessThan(require(run.timeline.faults.first?.to), .seconds(60))
    }

    @Test(arguments: [("20s", true), ("1h", false)])
    func scenario_waitsForItsDeployment_orWarns(startTime: String, finishes: Bool) throws {
        let file = #"""
            instances "web" { count = 2  starts_in = "\#(startTime)" }
            step { deploy = "web" }
            """#
        let run = try Scenario(parsing: file).run()

        expectGreaterThan(run.duration, .seconds(110))
        expectEqual(run.description.contains("had not finished ten minutes after the last step"), !finishes)
    }

    @Test(arguments: [#"restart = "web-1""#, #"crash = "web-1"  for = "10s""#])
    func scenario_waitsForASlowInstance(action: String) throws {
        let file = #"""
            instances "web" { count = 2  starts_in = "40s" }
            step { \#(action) }
            expect { that = "instances of web = 2" }
            """#
        let run = try Scenario(parsing: file).run()
        expect(run.passed, "\(run)")
    }

    @Test func scenario_waitsForTheSessionOfASimulatedLocker() throws {
        let file = #"""
            clients = 2
            load "jobs" { lockers = 2  lock = "jobs"  hold_time = "10m"  misbehavior = "keeps a lost lock" }
            step { at = "5s"  partition = "holder:jobs" }
            expect { always = "holders of jobs <= 1" }
            """#
        try expect(Scenario(parsing: file).run().verdict.reason, contains: "got 2")
    }

    @Test(arguments: ["missing of fleet = 0", "instances of web = 1"])
    func frozenCatalog_isNoEvidenceThatARegistrarHasRecovered(condition: String) throws {
        let file = #"""
            clients = 1
            load "fleet" { registrars = 1  service = "web"  misbehavior = "registers once" }
            step "wipe" { at = "10s"  restart = "c1"  wipe_data = true }
            expect { after = "wipe"  that = "\#(condition)"  within = "30s" }
            """#
        let run = try Scenario(parsing: file).run()
        expectEqual(run.verdict.name, "inconclusive")
        expect(run.verdict.reason, contains: "can't update the catalog")
    }

    @Test func stepThatCannotRun_abortsTheRun() throws {
        let run = try Scenario("No real time.") { Step(.run("true")) }.run()
        expect(run.isAborted)
        expectEqual(run.failures, ["step 1: only `fake-consul scenario run` can run commands"])
    }

    @Test func scenario_fails_whenAStepNeverHappens() throws {
        let run = try Scenario("Nobody registers web.") { Step(after: "instances of web >= 1", .put("a", value: "b")) }
            .run()
        expectEqual(run.failures, ["step 1 never ran: instances of web >= 1 was false (got 0)"])
    }

    @Test func lostWrite_isFound() throws {
        // The responses acknowledge writes that never happened.
        let lie = WireRule(
            name: "lie",
            RequestMatch(method: "PUT", path: "/v1/kv/*"),
            .respond(status: 200, body: "true"),
            probability: Ratio(1, in: 10)
        )

        let run = try Scenario("Consul lies.") {
            Load("orders", .writers(2, keys: "orders/"))
            Load("audit", .readers(2, keys: "orders/", .consistent))
            Step(.fault(.wire(lie)), for: .seconds(20))
        }.run()
        expect(run.verdict.isFailure)
        expectEqual(
            run.failures.first?.hasPrefix("lost write or stale read: "),
            true,
            "\(run)"
        )
    }

    @Test func reports_escapeWhatTheyShow() throws {
        let run = try Scenario("</script><b>\u{0} & \"x\"") { Expect("value of <k> = \"&\"") }.run()
        expect(run.verdict.isFailure)
        expect(!run.html.contains("</script><b>"))
        expect(run.html, contains: #"\u003c/script\u003e"#)
        expect(run.junit, contains: "&lt;k> = &quot;&amp;&quot;", "\(run.junit)")
        expect(!run.junit.contains("\u{0}"), "\(run.junit)")
    }

    /// `LibraryTests`, a long test, runs all of them.
    @Test(arguments: ["leader-loss", "dns-during-election", "agent-restart-with-locks"])
    func builtInScenario_passes(_ name: String) throws {
        let run = try Scenario(parsing: Scenario.file(named: name), name: name).run(seed: 1)
        expect(run.passed, "\(run)")
    }
}
