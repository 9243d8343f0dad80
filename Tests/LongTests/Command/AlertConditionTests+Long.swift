// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

extension AlertConditionTests {
    private static let due = #"expect { during = "loss"  that = "alerts > 0"  within = "70s" }"#
    private static let silence = #"expect { never = "alerts > 0" }"#

    @Test(arguments: [
        (due, "{alert: A, expr: up == 0, for: 75s}", 2, "failed at 130.0s"),
        (due, "{alert: A, expr: up == 0 and up offset 15s == 1}", 0, "time until it was true"),
        (due, "{alert: A, expr: up >= 0, for: 1m}", 3, "was already firing"),
        (due, "{alert: A, expr: 'min_over_time(up{instance=~\"s2.+\"}[1m]) == 0'}", 2, "got 0"),
        (#"expect { that = "alerts > 0" }"#, "{alert: A, expr: up >= 0}", 3, "fired from the start"),
        (silence + #" duration = "85s""#, down, 0, "was pending at"),
        (#"expect { never = "alerts of A > 0" }"#, down + ", {alert: A, expr: count(ALERTS) > 0}", 2, "firing: A"),
        (#"expect { never = "alerts of A{job='consul'} > 0" }"#, "{alert: A, expr: min(up) == 0}", 3, "has job"),
        (due, "{alert: A, expr: consul_up == 0}", 2, "consul_exporter"),
        (due, "{alert: A, expr: up == 0 and on() hour() > 8}", 3, "hour()"),
        (#"expect { during = "blip"  never = "pages > 0" }"#, "{alert: A, expr: up >= 0}", 3, "is still firing"),
        (silence, down, 2, "firing: Down"),
        (silence, "{alert: A, expr: consul_missing > 0}", 3, "A never fires"),
        (#"expect { never = "alerts of Down{node='s3'} > 0" }"#, down, 3, "no series of Down has node"),
    ])
    func verdict_hasEvidence(_ expectation: String, _ rules: String, _ status: Int, _ text: String) async throws {
        let outcome = try await run(Self.steps + expectation, rules: rules)
        expectEqual(Int(outcome.status), status, "\(outcome)")
        expect("\(outcome)", contains: text)
    }

    @Test(arguments: [#"step { crash = "s2" }"#, #"given { crash = "s2"  for = "1m" }"#])
    func run_lastsUntilTheRulesHaveReacted(_ fault: String) async throws {
        let outcome = try await run(fault + "\n" + Self.silence)
        expectEqual(outcome.status, 2, "\(outcome)")
    }

    /// The expectation, the exit status, and whether the report mentions the healthy period.
    private static let totals: [(String, Int32, Bool)] = [
        (#"that = "lines of p <= 10""#, 3, true),
        (#"that = "lines of p <= 7""#, 3, true),
        (#"at = "1ms"  that = "lines of p <= 10""#, 0, false),
        (#"that = "lines of p >= 12""#, 3, true),
        (#"that = "lines of p >= 12"  within = "10s""#, 3, true),
        (#"at = "1ms"  that = "lines of p >= 12""#, 2, false),
        (#"that = "requests of /v1/status/leader >= 12""#, 3, true),
        (#"journal = { match = { path = "/v1/status/leader" }  at_least = 12 }"#, 3, true),
        (#"journal = { match = { path = "/v1/status/leader" }  at_least = 5 }"#, 0, false),
        (#"that = "lines of start = 2""#, 0, false),
        (#"that = "lines of early >= 1""#, 3, true),
        (#"that = "lines of early = 0""#, 2, false),
        (#"command = "test $(grep -c output.*poll) -ge 12""#, 3, true),
        (#"command = "test $(grep -c output.*poll) -le 12""#, 3, true),
        (#"command = "test $(grep -c output.*begin) = 2""#, 0, false),
        // It fails if the time before the scenario has only the lines of the start.
        (#"command = "grep -q output.*saved $HISTORY || ! grep -q output.*begin $HISTORY""#, 0, false),
        (#"command = "test $(grep -v ':-' | grep -c output.*poll) -ge 12""#, 2, false),
    ]

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: totals)
    func healthyPeriod_decidesNoTotal(expectation: String, status: Int32, isMentioned: Bool) async throws {
        let text = """
            duration = "30s"
            program "app" {
              command = "yes begin | head -2; while sleep 5; do echo poll; curl -s localhost:8500/v1/status/leader; done"
            }
            probe "p" { of = "app"  output = "poll" }
            program "other" { command = "sleep 60; echo saved; sleep 999" }
            probe "early" { of = "other"  output = "saved" }
            probe "start" { of = "app"  output = "begin" }
            step { at = "5s"  crash = "s3"  for = "1s" }
            expect { \(expectation) }

            """
        let outcome = try await run(text + Self.silence)
        expectEqual(outcome.status, status, "\(outcome)")
        expectEqual("\(outcome)".contains("for which the programs ran"), isMentioned, "\(outcome)")
    }

    /// One request comes in the healthy period, and the other while the cluster converges.
    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            #"that = "requests of /v1/status/peers <= 1""#,
            #"journal = { match = { path = "/v1/status/peers" }  at_most = 1 }"#,
        ]
    )
    func healthyPeriod_decidesNoTotal_inTheAftermath(expectation: String) async throws {
        let text = """
            program "app" {
              command = <<EOF
            api=localhost:8500/v1
            sleep 40; curl -s $api/status/peers
            until curl -sf $api/kv/a; do sleep 1; done
            sleep 5; curl -s $api/status/peers; sleep 999
            EOF
            }
            step { put = "a"  value = "1" }
            expect { \(expectation) }

            """
        let outcome = try await run(text + Self.silence)
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "(limit: healthy period)")
    }

    private static let app = #"program "app" { command = "curl -s localhost:8500/v1/status/leader; sleep 99999" }"#
    private static let web = "localhost:8500/v1/kv/web"

    /// It fails if it meets the outage, and doesn't retry.
    private static let job = """
        program "job" { command = "sleep 40; curl -sf $CONSUL_HTTP_ADDR/v1/status/leader"  job = true }
        step { at = "10s"  crash = "agent:job-1"  for = "40s" }

        """

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: [["-seed", "1"], ["--", "true"]])
    func job_isRejected_ifItWouldWorkInTheHealthyPeriod(flags: [String]) async throws {
        let outcome = try await run(Self.job + Self.silence, flags: flags)
        expectEqual(outcome.status, 1, "\(outcome)")
        expect("\(outcome)", contains: "the job job-1 has not finished, so it could miss the steps")
    }

    /// These seeds would otherwise move the steps to other moments between two scrapes.
    @Test(.enabled(if: TestSystem.permitsTracing), arguments: 1...4)
    func job_meetsTheSteps_besideAReceiver(seed: Int) async throws {
        write(Self.job + #"receiver "pager" {} expect { never = "calls of pager > 0" }"#, Self.down)
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", "\(seed)"])
        expectEqual(outcome.status, 2, "\(outcome)")
        expect(outcome.output, contains: "unexpected exit of job")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func job_meetsTheSteps_ifAFaultLeavesNoHealthyPeriod() async throws {
        let outcome = try await run(
            Self.job + #"given { crash = "s3" } expect { that = "leader elected" }"# + Self.silence
        )
        expect(outcome.output, contains: "unexpected exit of job")
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            #"given { run = "sleep 20; curl -sXPUT \#(web)" }"#,
            #"program "setup" { command = "curl -sXPUT \#(web)"  job = true }"#,
            #"program "setup" { command = "sleep 20; curl -sXPUT \#(web)"  job = true }"#
                + #" program "next" { command = "sleep 9999"  after = "setup" }"#,
        ]
    )
    func setup_endsBeforeTheHealthyPeriod(setup: String) async throws {
        let step = #" step { run = "curl -sf \#(Self.web)" } "#
        let outcome = try await run(setup + Self.app + step + Self.silence)
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    private static let register = "curl -sfXPUT localhost:8500/v1/agent/service/register -d"
    private static let createSession = "curl -sfXPUT localhost:8500/v1/session/create -d"
    private static let isLocked = "curl -s localhost:8500/v1/kv/jobs | grep Session"
    private static let isListed = #"expect { always = "instances of db = 1" }"#

    private static func registerDatabase(ttl: String, _ more: String = #""Status":"passing""#) -> String {
        #"\#(register) '{"Name":"db","Check":{"TTL":"\#(ttl)",\#(more)}}'"#
    }

    private static func lock(ttl: String) -> String {
        #"""
        id=$(\#(createSession) '{"TTL":"\#(ttl)"}' | grep -oE '[0-9a-f-]{36}')
        curl -sfXPUT localhost:8500/v1/kv/jobs?acquire=$id
        """#
    }

    /// Runs a file that lasts for a minute, after a healthy period of six and a half.
    func runWithHistory(
        _ blocks: String...,
        command: String = "echo ready"
    ) async throws
        -> BuiltCommand.Outcome
    {
        let text = """
            duration = "1m"
            program "app" {
              command = <<EOF
            \(command); sleep 9999
            EOF
            }
            step { put = "a" }

            """
        let rule = "{alert: A, expr: 'avg_over_time(up[5m]) == 0'}"
        return try await run(text + (blocks + [Self.silence]).joined(separator: "\n"), rules: rule)
    }

    private func given(_ command: String) -> String { "given {\nrun = <<EOF\n\(command)\nEOF\n}" }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            (registerDatabase(ttl: "2m"), isListed, #"the check "service:db" of"#),
            // It only expires after the scenario has started.
            (registerDatabase(ttl: "7m"), isListed, #"the check "service:db" of"#),
            (
                registerDatabase(ttl: "2m", #""Status":"passing","DeregisterCriticalServiceAfter":"1m""#), isListed,
                #"the check "service:db" of"#
            ),
            (lock(ttl: "1m"), #"expect { command = "\#(isLocked)" }"#, #"the lock on "jobs" of"#),
            // These would pass.
            (lock(ttl: "1m"), #"expect { command = "! \#(isLocked)" }"#, #"the lock on "jobs" of"#),
            (
                registerDatabase(ttl: "7m"),
                #"expect { command = "curl -s localhost:8500/v1/agent/checks | grep TTL.exp" }"#,
                #"the check "service:db" of"#
            ),
        ]
    )
    func expiry_ofTheSetup_decidesNothing(setup: String, expectation: String, name: String) async throws {
        let outcome = try await runWithHistory(given(setup), expectation)
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: name)
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func expiry_ofACriticalService_decidesNothing() async throws {
        let outcome = try await runWithHistory(
            #"expect { command = "curl -s localhost:8500/v1/agent/services | grep db" }"#,
            command: "echo ready; " + Self.registerDatabase(ttl: "1h", #""DeregisterCriticalServiceAfter":"2m""#)
                + "; curl -sfXPUT localhost:8500/v1/agent/check/fail/service:db"
        )
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: #"the critical service "db" of"#)
    }

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: ["localhost", "s3"])
    func expiry_ofAJobsCheck_causesNoFailure(host: String) async throws {
        let command = Self.registerDatabase(ttl: "2m").replacing("localhost", with: host)
        let job = "program \"setup\" {\njob = true\ncommand = <<EOF\n\(command)\nEOF\n}"
        let outcome = try await runWithHistory(job, Self.isListed)
        expectEqual(outcome.status, 3, "\(outcome)")
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            #"""
            program "db" {
              command = "sleep 9999"
              service { name = "db"  check { ttl = "1m"  status = "passing" } }
            }
            """#,
            """
            program "db" {
              agent = "s3"
              command = <<EOF
            \(registerDatabase(ttl: "1m")); sleep 9999
            EOF
            }
            program "job" { agent = "s3"  job = true  command = "sleep 1; curl -sXPUT \(web)" }
            """,
        ]
    )
    func expiry_isNotBlamedOnTheSetup(programs: String) async throws {
        let outcome = try await runWithHistory(programs, Self.isListed)
        expectEqual(outcome.status, 2, "\(outcome)")
    }

    @Test(arguments: [(1, false), (100, true), (100_000, false)])
    func trigger_thatTheHealthyPeriodHasMet_getsAWarning(index: Int, isWarned: Bool) async throws {
        let scenario = """
            duration = "5s"
            load "w" { writers = 2  keys = "w/" }
            step { after = "index >= \(index)"  put = "a" }

            """
        let outcome = try await run(scenario + Self.silence)
        expectEqual(outcome.output.contains("became true before the scenario"), isWarned, "\(outcome)")
    }

    @Test func setup_keepsTheAftermathOfAShortFault() async throws {
        let outcome = try await run(
            """
            clients = 1
            given { restart = "servers" }
            load "w" { writers = 1  keys = "w/" }
            duration = "30s"
            expect { that = "slowest of w < 1s" }

            """ + Self.silence
        )
        expect(outcome.output, contains: "s: slowest of w < 1s")
    }

    @Test(arguments: [#"during = "loss"  that = "pages >= 1"  within = "90s""#, #"never = "pages > 0""#])
    func setup_withAFault_leavesARangeUntested(expectation: String) async throws {
        let scenario = """
            given { slow = "s3"  latency = "5ms" }
            step "loss" { at = "10s"  crash = "s2"  for = "90s" }
            expect { \(expectation) }
            """
        let outcome = try await run(scenario, rules: "{alert: A, expr: 'avg_over_time(up[10m]) < 0.8'}")
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "inject the fault in a step")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func expiry_ofAToken_causesNoFailure() async throws {
        let secret = "11111111-1111-1111-1111-111111111111"
        let token = #"{ SecretID = "\#(secret)"  ExpirationTTL = "5m"  Policies = [{ Name = "global-management" }] }"#
        let outcome = try await runWithHistory(
            #"config { acl { enabled = true  default_policy = "allow"  tokens { initial_management = "root" } } }"#,
            #"token = "root"  given { request = "PUT /v1/acl/token"  body = \#(token) }"#,
            #"load "w" { writers = 1  keys = "w/"  token = "\#(secret)" } expect { that = "errors of w = 0" }"#
        )
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "an ACL token has expired early")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func expiry_ofAServiceThatWaitsForAStep_causesNoFailure() async throws {
        let check = #"{"TCP":"localhost:8123","Interval":"5s","DeregisterCriticalServiceAfter":"3m"}"#
        let outcome = try await runWithHistory(
            #"expect { command = "curl -s localhost:8500/v1/catalog/services | grep db" }"#,
            command: #"\#(Self.register) '{"Name":"db","Check":\#(check)}'"#
        )
        expectEqual(outcome.status, 3, "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func exit_inTheHealthyPeriod_namesIt() async throws {
        let outcome = try await runWithHistory(command: "sleep 200; exit 1")
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.errors, contains: "(limit: healthy period)")
    }

    /// The seed would otherwise move the steps to another moment between two scrapes, by which the fault has ended.
    @Test(.enabled(if: TestSystem.permitsTracing))
    func setup_keepsItsFault_besideAReceiver() async throws {
        let text = """
            given { crash = "s2"  for = "20s" }
            receiver "pager" {}
            step { run = "! curl -sf s2:8500/v1/status/leader" }
            expect { never = "calls of pager > 0" }
            duration = "2s"

            """
        write(text + Self.app, Self.down)
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", "3"])
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func expiry_ofAProgramsOwnCheck_fails() async throws {
        let outcome = try await runWithHistory(Self.isListed, command: Self.registerDatabase(ttl: "30s"))
        expectEqual(outcome.status, 2, "\(outcome)")
        expect(outcome.output, contains: #"the check "service:db" of"#)
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            // The TTL outlasts the run, or only ends after the failure.
            (registerDatabase(ttl: "2h"), "true"),
            (registerDatabase(ttl: "7m"), "true"),
            // The expiry changes nothing.
            (#"\#(createSession) '{"TTL":"30s"}'"#, "true"),
            (registerDatabase(ttl: "30s", #""Status":"critical""#), "true"),
            // A program renews it.
            (
                registerDatabase(ttl: "1m"),
                "while curl -sfXPUT localhost:8500/v1/agent/check/pass/service:db; do sleep 20; done"
            ),
            // A program's own changes are no expiry.
            ("true", "sleep 100; " + registerDatabase(ttl: "1h", #""Status":"warning""#)),
            (
                "true",
                """
                api=localhost:8500/v1
                while sleep 10; do
                  id=$(\(createSession) '{"TTL":"30s"}' | grep -oE '[0-9a-f-]{36}')
                  curl -sfXPUT $api/kv/lock?acquire=$id && sleep 5 && curl -sfXPUT $api/session/destroy/$id || exit
                done
                """
            ),
        ]
    )
    func expiry_hidesNoOtherFailure(setup: String, command: String) async throws {
        let expectation = #"expect { at = "1s"  that = "instances of web = 1"  within = "1s" }"#
        let web = #"given { register = "web"  instances = 2 }"#
        let outcome = try await runWithHistory(given(setup), web, expectation, command: command)
        expectEqual(outcome.status, 2, "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func expiry_causesNoFailure_ifASeedMovesTheStepsBetweenScrapes() async throws {
        let text = """
            given {
              run = <<EOF
            url=localhost:8500/v1/agent/service/register
            curl -sfXPUT $url -d '{"Name":"db","Check":{"TTL":"12s","Status":"passing"}}'
            EOF
            }
            \(Self.app)
            receiver "pager" {}
            step "write" { put = "a" }
            expect { after = "write"  that = "instances of db = 1"  within = "1s" }
            expect { never = "calls of pager > 0" }
            duration = "2s"
            """
        write(text, Self.down)
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seeds", "4"])
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "has expired early")
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [("for i in $(seq 30); do curl -sf -XPUT \(web) || exit; sleep 1; done", 0), ("sleep 999", 1)]
    )
    func job_ofAMonitor_isItsSetup(command: String, status: Int) async throws {
        write(#"prometheus { rules = ["a.yml"] } program "job" { command = "\#(command)"  job = true }"#, Self.down)
        let flags = ["-only", "lost-quorum", "-seed", "1"]
        let outcome = try await BuiltCommand.run(["alerts", "test", folder.path + "/a.hcl"] + flags)
        expectEqual(Int(outcome.status), status, "\(outcome)")
        expectEqual("\(outcome)".contains("without job = true"), status == 1, "\(outcome)")
    }

    @Test func step_canWaitForAnAlert() async throws {
        let outcome = try await run(
            """
            step "loss"   { pause = "s2" }
            step "repair" { after = "alerts of Down > 0"  heal = "loss" }
            expect { after = "repair"  that = "alerts = 0"  within = "31s" }
            """
        )
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    private static let election = #"step "election" { at = "10s"  pause = "leader"  for = "20s" }"# + "\n"
    private static let candidates = "{alert: A, expr: 'sum(increase(consul_raft_state_candidate[5m])) > 0', for: 30s}"

    @Test(arguments: ["alerts", "pages"], [#"during = "loss""#, #"after = "write""#, #"at = "31s""#])
    func pageOfAnEarlierStep_doesNotCount(measure: String, trigger: String) async throws {
        let scenario = """
            clients = 2
            step "write" { put = "a" }
            step "loss" { crash = "machine:c2"  for = "3m" }
            expect { \(trigger)  that = "\(measure) >= 1"  within = "2m" }
            """
        let outcome = try await run(Self.election + scenario, rules: Self.candidates)
        expectEqual(outcome.status, 2, "\(outcome)")
        expect(outcome.output, contains: "also comes in a control run without the step")
    }

    @Test(arguments: ["alerts", "pages"])
    func pageAfterASilentStep_failsIt(measure: String) async throws {
        let scenario = """
            step "loss" { crash = "s3"  for = "1m" }
            expect { during = "election"  never = "\(measure) > 0" }
            """
        let outcome = try await run(Self.election + scenario, rules: Self.candidates)
        expectEqual(outcome.status, 2, "\(outcome)")
        expect(outcome.output, contains: "the step causes A, which arrives")
    }

    @Test(arguments: [("70s", 2), ("5m", 0)] as [(String, Int32)])
    func secondAlertOfAGroup_waitsForTheGroupInterval(limit: String, status: Int32) async throws {
        let scenario = """
            step { crash = "s2" }
            step "loss" { at = "2m"  crash = "s3"  for = "6m" }
            expect { during = "loss"  that = "pages >= 1"  within = "\(limit)" }
            """
        let outcome = try await run(scenario, rules: "{alert: A, expr: up == 0}")
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test func controlRun_worksForCalls_besideRules() async throws {
        let scenario = """
            receiver "pager" {}
            config { watches = [{ type = "key"  key = "k"  handler_type = "http"  http_handler_config { path = "http://pager/" } }] }
            step { put = "k" }
            expect { that = "calls of pager >= 1"  within = "5s" }
            """
        let outcome = try await run(scenario + "\n" + Self.silence)
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    /// With the seed 1, no scrape falls into the pause.
    @Test func defaultSeeds_findTheUnluckyMoment() async throws {
        let scenario = #"step { at = "1s"  crash = "s2"  for = "5s" }"# + "\n" + Self.silence
        let rule = "{alert: A, expr: up == 0}"
        expectEqual(try await run(scenario, rules: rule).status, 0)
        expectEqual(try await run(scenario, rules: rule, flags: []).status, 2)
    }

    @Test func labelThatSelectsNothing_isAGap_besideASoundRule() async throws {
        let rules = Self.down + #", {alert: Peers, expr: 'consul_raft_peers{env="prod"} < 3'}"#
        let scenario = #"config { telemetry { disable_hostname = true } } step { crash = "s2"  for = "10s" } "#
        let outcome = try await run(scenario + Self.silence, rules: rules)
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: #"Peers: no series of consul_raft_peers has env="prod"; add -prometheus"#)
    }

    @Test(arguments: [
        (#"datacenters = "east=3,west=3""#, "s2.west", "f", []), ("", "s2", "b", []),
        (#"datacenters = "east=3,west=3""#, "s1", "c", ["-target", "c:8500=s1.east"]),
    ])
    func targets_followTheirDatacenterLabel(cluster: String, agent: String, host: String, flags: [String]) async throws
    {
        let config = """
            global: {scrape_interval: 15s, evaluation_interval: 15s}
            scrape_configs:
            - job_name: consul
              metrics_path: /v1/agent/metrics
              static_configs:
              - {targets: ['a:8500', 'b:8500', 'c:8500'], labels: {dc: east}}
              - {targets: ['e:8500', 'f:8500', 'g:8500'], labels: {dc: west}}
            """
        folder.write(Array(config.utf8), to: "p.yml")
        let scenario = """
            \(cluster)
            step "loss" { crash = "\(agent)"  for = "90s" }
            expect { during = "loss"  that = "alerts of {instance='\(host):8500'} = 1" }
            """
        let outcome = try await run(scenario, flags: ["-seed", "1", "-prometheus", folder.path + "/p.yml"] + flags)
        expectEqual(outcome.status, 0, "\(outcome)")
    }
}
