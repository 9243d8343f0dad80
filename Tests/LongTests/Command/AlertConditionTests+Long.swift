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
        expectEqual("\(outcome)".contains("ranges"), isMentioned, "\(outcome)")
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

    /// The job's command, the rest of the file, and the exit status.
    private static let jobs: [(String, String, Int32)] = [
        ("sleep 40; curl -sf localhost:8500/v1/status/leader", "", 2),
        ("sleep 40; curl -sf --retry 9 --retry-all-errors localhost:8500/v1/status/leader", "", 0),
        ("sleep 40; curl -sf localhost:8500/v1/status/leader || exit; sleep 150", "", 2),
        (
            "sleep 40; curl -s localhost:8500 || curl -d down pager",
            #"receiver "pager" {} expect { never = "calls of pager > 0" }"#, 2
        ),
        ("mkdir $TMPDIR/pid && sleep 15 && rmdir $TMPDIR/pid", #"step { at = "5s"  restart = "job" }"#, 2),
        ("mkdir $TMPDIR/pid && sleep 15 && rmdir $TMPDIR/pid", #"step { at = "5s"  crash = "job-1"  for = "1s" }"#, 2),
        ("sleep 40; curl -sf localhost:8500/v1/status/leader || sleep 9999", "", 2),
        // It violates an expectation before the step.
        (
            "sleep 8; curl -sXPUT -d off \(web); sleep 3; curl -sXPUT --retry 9 --retry-all-errors -d on \(web)",
            #"given { put = "web"  value = "on" } expect { always = "value of web = on" }"#, 2
        ),
        ("sleep 4; curl -sf localhost:8500/v1/status/leader", "", 0),
        // The time in which it starts doesn't belong to the healthy period.
        ("echo begin; sleep 40", #"probe "p" { of = "job"  output = "begin" } expect { that = "lines of p = 1" }"#, 0),
        ("sleep 40; curl -sf localhost:8500", #"program "next" { command = "sleep 999"  after = ["job"] }"#, 0),
        // Only a job that meets the step can meet the expectation.
        (
            "sleep 40; curl -s localhost:8500 || echo gave up",
            #"probe "p" { of = "job"  output = "gave up" } expect { at = "10s"  that = "lines of p = 1"  within = "1m" }"#,
            0
        ),
        // It is broken, and can't start late, because another program needs its first write.
        (
            "curl -sXPUT \(web); sleep 40; curl -sf \(web)",
            #"program "api" { command = "sleep 1; curl -sf \#(web) && sleep 999" }"#, 2
        ),
        // The same, but it only pages.
        (
            "curl -sXPUT \(web); sleep 40; curl -s localhost:8500 || curl -d down pager",
            #"""
            program "api" { command = "sleep 1; curl -sf \#(web) && sleep 999" }
            receiver "pager" {}
            expect { never = "calls of pager > 0" }
            """#, 2
        ),
        // Its late start hides a bug of another program.
        (
            "curl -sXPUT \(web); sleep 40",
            #"""
            program "api" {
              command = "sleep 1; curl -sf \#(web) || sleep 9999; while sleep 30; do curl -sf \#(web) || exit; done"
            }
            step { at = "10s"  crash = "agent:api-1"  for = "40s" }
            """#, 2
        ),
        // It can't start late, and with its head start, it has finished before the step.
        (
            "curl -sXPUT \(web); sleep 80",
            #"""
            program "api" { command = "sleep 1; curl -sf \#(web) && sleep 999" }
            step { at = "5s"  pause = "job"  for = "1s" }
            """#, 1
        ),
        // Only its late start causes a page, which arrives during the scenario.
        (
            "curl -sXPUT \(web); sleep 40",
            #"""
            program "monitor" {
              command = <<EOF
            sleep 1; curl -sf \#(web) && sleep 9999
            until curl -sf \#(web); do sleep 10; done
            sleep 20; curl -d late pager; sleep 9999
            EOF
            }
            receiver "pager" {}
            expect { never = "calls of pager > 0" }
            """#, 3
        ),
    ]

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: jobs)
    func job_missesNoStep_becauseOfTheHealthyPeriod(command: String, rest: String, status: Int32) async throws {
        let text = """
            \(Self.app)
            program "job" { command = "\(command)"  job = true }
            \(rest)
            step { at = "10s"  crash = "agent:job-1"  for = "40s" }

            """
        let outcome = try await run(text + Self.silence)
        expectEqual(outcome.status, status, "\(outcome)")
        expectEqual("\(outcome)".contains("only started after"), [1, 3].contains(status), "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func job_missesNoStep_ifAnotherProgramOnlyWaitsForItsFirstWrite() async throws {
        let text = """
            program "job" {
              command = "curl -sXPUT -d on \(Self.web); sleep 40; curl -sf \(Self.web) || exit; sleep 150"
              job = true
              ready = "value of web = on"
            }
            program "api" { command = "curl -sf \(Self.web) && sleep 999"  after = ["job"] }
            step { at = "10s"  crash = "agent:job-1"  for = "40s" }

            """
        let outcome = try await run(text + Self.silence)
        expectEqual(outcome.status, 2, "\(outcome)")
        expect(outcome.output, contains: "unexpected exit of job")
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

    @Test func job_isRejected_besideACommand() async throws {
        let text = #"program "job" { command = "sleep 9999"  job = true } step { put = "a" } "#
        let outcome = try await run(text + Self.silence, flags: ["--", "true"])
        expectEqual(outcome.status, 1, "\(outcome)")
        expect("\(outcome)", contains: "the job job could miss the steps")
    }

    /// A rule, and the rest of the file. One of them needs the service or the key that a slow job creates.
    private static let slowSetups = [
        ("{alert: A, expr: consul_catalog_services < 2, for: 1m}", ""),
        (down, #"program "api" { command = "sleep 1; curl -sf \#(web) && sleep 999" }"#),
        (
            down,
            #"""
            program "api" { command = "sleep 1; while :; do curl -sf \#(web) || echo missing; sleep 60; done" }
            probe "p" { of = "api"  output = "missing" }
            expect { never = "lines of p > 0" }
            """#
        ),
        // The program reads its configuration once, which only shows at the end.
        (
            down,
            #"""
            program "api" { command = "sleep 1; curl -sf \#(web) && echo found; sleep 999" }
            probe "p" { of = "api"  output = "found" }
            expect { that = "lines of p = 1" }
            """#
        ),
    ]

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: slowSetups)
    func setupJob_decidesNoResult_untilTheFileSaysWhatItIs(rule: String, rest: String) async throws {
        let command = """
            <<EOF
            curl -sXPUT \(Self.web); sleep 20; curl -sXPUT localhost:8500/v1/agent/service/register -d '{"Name":"web"}'
            EOF

            """
        func run(_ setup: String) async throws -> BuiltCommand.Outcome {
            let text = """
                prometheus { rules = ["a.yml"]  exporter = true }
                \(setup)
                step { at = "5s"  put = "a"  value = "1" }
                \(rest)

                """
            write(text + Self.silence, rule)
            return try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", "1"])
        }

        let job = #"program "setup" { job = true  command = \#(command) }"#
        let unclear = try await run(job + Self.app)
        expect([1, 3].contains(unclear.status), "\(unclear)")
        expect("\(unclear)", contains: "run it in a given block")

        let given = try await run("given { run = \(command) }" + Self.app)
        expectEqual(given.status, 0, "\(given)")
    }

    /// Without its history, the average falls at once. With it, the outage lasts for more than a minute.
    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            ("sleep 80; curl -sf -XPUT \(web)", "", 3),
            ("until curl -sf localhost:8500/v1/kv/go; do sleep 1; done; sleep 15; curl -sf -XPUT \(web)", "", 2),
            ("sleep 80", "", 0),
            // It is broken, but skips its work if it starts late.
            (
                "curl -sXPUT \(web)?cas=0 | grep true || exit 0; sleep 20; curl -sf -XPUT \(web)",
                #"program "api" { command = "sleep 5; curl -sXPUT \#(web)?cas=0; sleep 9999" }"#, 3
            ),
            // Another program needs it to be running, and it has either ended or not begun.
            (
                "curl -sXPUT \(web); sleep 90; curl -sXDELETE \(web)",
                #"""
                program "api" {
                  command = <<EOF
                sleep 1; curl -sf \#(web) && found=yes
                until curl -sf localhost:8500/v1/kv/go; do sleep 1; done
                test "$found" && curl -sf \#(web) && sleep 9999
                EOF
                }
                """#, 3
            ),
            // The late start hides a bug of another program.
            (
                "curl -sXPUT \(web); sleep 40",
                #"program "api" { command = "sleep 1; curl -sf \#(web) || sleep 9999; while sleep 9; do curl -sf \#(web) || exit; done" }"#,
                3
            ),
            // The missing setup only shows after the first step.
            (
                "curl -sXPUT \(web); sleep 40",
                #"program "api" { command = "sleep 1; curl -sf \#(web) && sleep 9999; until curl -sf localhost:8500/v1/kv/go; do sleep 1; done; sleep 20; exit 1" }"#,
                3
            ),
        ]
    )
    func job_getsNoWrongVerdict_ifAStepWaitsForAnAlert(command: String, rest: String, status: Int) async throws {
        let text = """
            \(Self.app)
            program "job" { command = "\(command)"  job = true }
            step { put = "go" }
            step "cut" { at = "10s"  crash = "s1,s2" }
            step { after = "alerts > 0"  heal = "cut" }
            expect { that = "leader elected" }
            \(rest)
            """
        let outcome = try await run(text, rules: "{alert: A, expr: 'avg_over_time(up[3m]) < 0.5'}")
        expectEqual(Int(outcome.status), status, "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func expectedAlert_isInconclusive_ifOnlyTheHeadStartOfAJobAllowsIt() async throws {
        let text = """
            \(Self.app)
            program "job" { command = "for i in $(seq 30); do curl -sXPUT -d $i \(Self.web); sleep 5; done"  job = true }
            load "orders" { writers = 1  keys = "orders/" }
            step "stop" { at = "10s"  stop = "orders"  for = "3m" }
            expect { during = "stop"  that = "alerts > 0"  within = "2m" }
            """
        let outcome = try await run(text, rules: "{alert: A, expr: 'sum(rate(consul_kvs_apply_count[1m])) == 0'}")
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "with an earlier start of the job job, it passes")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func silence_isInconclusive_ifTheLateStartOfAJobRemovesTheBaseline() async throws {
        let text = """
            convergence_timeout = "12m"
            program "job" { command = "for i in $(seq 45); do curl -sXPUT \(Self.web); sleep 10; done"  job = true }
            step { at = "10s"  crash = "agent:job-1"  for = "70s" }

            """
        let rate = "sum(rate(consul_kvs_apply_count[1m]"
        let outcome = try await run(
            text + Self.silence,
            rules: "{alert: A, expr: '\(rate))) < \(rate) offset 3m)) / 2'}"
        )
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "with an earlier start of the job job, the result is")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func randomFaults_hitAJob_thatStartsAfterTheHealthyPeriod() async throws {
        let text = """
            program "job" { command = "mkdir $TMPDIR/pid && sleep 100 && rmdir $TMPDIR/pid"  job = true }
            step { random_faults = ["process_crash"]  for = "60s" }
            expect { that = "alerts = 0" }
            """
        let outcome = try await run(text)
        expect(outcome.output, contains: "unexpected exit of job")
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
