// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

/// Neither the setup nor the time before the scenario may silently decide a result.
extension AlertConditionTests {
    private static let markWeb = #"given { mark = "web"  status = "critical" }"#
    private static let repairWeb = #"step { at = "10s"  mark = "web"  status = "passing" }"#
    private static let addOld = #"given { register = "old" }"#
    private static let pageIsDue = #"expect { that = "pages >= 1"  within = "4m" }"#
    private static let noPage = #"expect { never = "pages > 0" }"#

    /// The rest of the scenario, the exit status, and a part of the report.
    private static let setupsThatPage: [([String], Int32, String)] = [
        ([markWeb, repairWeb, noPage], 0, "PASS"),
        ([markWeb, noPage], 2, "the setup has left a fault or a failing check"),
        (
            [
                markWeb, repairWeb, #"step "down" { at = "1m"  mark = "web"  status = "critical" }"#,
                #"expect { after = "down"  that = "pages >= 1"  within = "4m" }"#,
            ], 0, "not in a control run"
        ),
        (
            [
                markWeb, #"step { after = "pages >= 1"  mark = "web"  status = "passing" }"#,
                #"expect { that = "instances of web = 1"  within = "1m" }"#,
            ], 2, "got 0"
        ),
        (
            [
                markWeb, #"step "next" { at = "3m"  register = "old" }"#,
                #"expect { after = "next"  that = "pages >= 1"  within = "3m" }"#,
            ], 2, "group_interval"
        ),
        ([markWeb, pageIsDue], 3, "make the cause a step"),
        ([addOld, pageIsDue], 3, "make the cause a step"),
        ([#"given { crash = "s2" }"#, pageIsDue], 3, "make the cause a step"),
        ([markWeb, #"step { at = "1s"  put = "a" }"#, pageIsDue], 2, "if a given block causes it"),
        ([addOld, #"step { at = "10s"  deregister = "old" }"#, noPage], 2, "if a given block causes it"),
        ([addOld, #"step { after = "alerts > 0"  deregister = "old" }"#], 0, "became true before the scenario"),
        ([addOld, #"step { after = "pages > 0"  deregister = "old" }"#], 0, "can delay later pages"),
    ]

    private func runWithExporter(_ blocks: [String], rule: String) async throws -> BuiltCommand.Outcome {
        let start = #"prometheus { rules = ["a.yml"]  exporter = true }  given { register = "web" }"#
        write(([start] + blocks).joined(separator: "\n"), rule)
        return try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", "1"])
    }

    @Test(arguments: setupsThatPage)
    func setup_isNoCauseOfAPage(blocks: [String], status: Int32, text: String) async throws {
        let passing = #"consul_health_service_status{status="passing""#
        let expression = #"\#(passing)} == 0 or \#(passing),service_name!="web"} > 0"#
        let outcome = try await runWithExporter(blocks, rule: "{alert: Unhealthy, expr: '\(expression)', for: 2m}")
        expectEqual(outcome.status, status, "\(outcome)")
        expect(outcome.output, contains: text)
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [(#"TCP = "localhost:8500"  Interval = "1m""#, 0), (#"TTL = "1h""#, 3)] as [(String, Int32)]
    )
    func setup_withANewCheck_onlyFailsIfNoProbeIsDue(check: String, status: Int32) async throws {
        let outcome = try await runWithHistory(
            #"given { request = "PUT /v1/agent/service/register"  body = { Name = "db"  Check = { \#(check) } } }"#
        )
        expectEqual(outcome.status, status, "\(outcome)")
    }

    private static let heartbeat = """
        receiver "beat" { pages = false }
        program "b" { command = "while sleep 30; do curl -sd up http://beat/; done" }
        """

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [("", ">= 5", 3), ("", "<= 4", 3), ("", ">= 2", 0), (#"at = "0s""#, ">= 5", 2)]
            as [(String, String, Int32)]
    )
    func healthyPeriod_decidesNoTotalOfCalls(start: String, bound: String, status: Int32) async throws {
        let outcome = try await runWithHistory(
            Self.heartbeat,
            #"expect { \#(start)  that = "calls of beat \#(bound)" }"#
        )
        expectEqual(outcome.status, status, "\(outcome)")
        expect(outcome.output, contains: "programs started 6m22s early for the alerts")
    }

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: [("1", 0), ("2", 3)] as [(String, Int32)])
    func scrapeShift_decidesNoTotal(seed: String, status: Int32) async throws {
        let scenario = """
            duration = "20s"
            receiver "beat" { pages = false }
            program "b" { command = "curl -s $CONSUL_HTTP_ADDR/v1/kv/a; while sleep 10; do curl -sd up http://beat/; done" }
            expect { that = "calls of beat <= 3" }
            """
        write(scenario, Self.down)
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", seed])
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            (
                #"probe "p" { of = "app"  output = "ready" }  step { after = "lines of p >= 1"  put = "b" }"#,
                "became true"
            ),
            (#"step { after = "value of phase = early"  put = "b" }"#, "it may only have been true in"),
            (#"expect { that = "value of phase = late"  within = "10s" }"#, "from the start, after the 6m22s"),
            (#"program "j" { job = true  command = "true" }"#, "j-1 may have set something up"),
            (#"program "j" { job = true  after = "app"  command = "true" }"#, "j-1 may have set something up"),
        ]
    )
    func healthyPeriod_isNamed_ifProgramsHaveMovedOn(blocks: String, text: String) async throws {
        let put = "curl -sXPUT $CONSUL_HTTP_ADDR/v1/kv/phase -d"
        let outcome = try await runWithHistory(blocks, command: "echo ready; \(put) early; sleep 60; \(put) late")
        expect(outcome.output, contains: text)
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func retriedCall_meetsAnExactCount() async throws {
        let scenario = """
            receiver "pager" { pages = false }
            program "m" { command = "sleep 20; until curl -sfd a http://pager/; do sleep 5; done; sleep 60; curl -sd b http://pager/; sleep 9999" }
            step { crash = "pager"  for = "30s" }
            step "x" { at = "1s"  crash = "s2"  for = "1m" }
            duration = "2m"
            expect { during = "x"  always = "calls of pager <= 1" }
            """
        write(scenario, Self.down)
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", "1"])
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    private static let stepAtZero = #"step "a" { at = "0s"  crash = "s3" }  expect { after = "a"  "#

    private static let metEarly = "was already true before the scenario"

    /// The monitor's command, the rest of the scenario, the exit status, and a part of the report.
    private static let earlyCalls: [(String, String, Int32, String)] = [
        ("curl -sd up http://beat/", #"expect { that = "calls of beat >= 1"  within = "2m" }"#, 0, metEarly),
        ("sleep 30; curl -sd up http://beat/", #"expect { that = "calls of beat >= 1" }"#, 3, "healthy period"),
        (
            "sleep 30; curl -sd up http://beat/", #"expect { at = "0s"  that = "calls of beat >= 1" }"#, 2,
            "the last one came 5m"
        ),
        ("curl -sd up http://beat/", stepAtZero + #"that = "calls of beat >= 1"  within = "20s" }"#, 2, "got 0"),
        ("curl -sd up http://beat/", #"expect { at = "0s"  that = "calls of beat >= 1" }"#, 2, "got 0"),
        (
            "curl -sd up http://beat/", #"expect { after = "index >= 1"  that = "calls of beat >= 1" }"#, 3,
            "remove after"
        ),
        ("curl -sd up http://beat/", #"expect { after = "index >= 1"  never = "calls of beat >= 1" }"#, 2, "got 1"),
        ("curl -sd up http://beat/", stepAtZero + #"never = "calls of beat > 0" }"#, 0, "PASS"),
        (
            "echo up", #"probe "p" { of = "app"  output = "up" } "# + stepAtZero + #"that = "lines of p >= 1" }"#, 2,
            "got 0"
        ),
        (
            "while sleep 5; do curl -sfm1 localhost:8500/v1/agent/self -o /dev/null && curl -sd $(mktemp -u) http://beat/; done",
            #"step "a" { at = "1s"  crash = "agent:app-1"  for = "20s" }  expect { during = "a"  never = "calls of beat > 0" }"#,
            0, "20 seconds, last value 0, and for 10m0s after it"
        ),
        (
            "while sleep 10; do curl -sd up http://beat/; done",
            #"step { at = "0s"  crash = "app" }  expect { that = "calls of beat >= 1" }"#, 3, "healthy period"
        ),
    ]

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: earlyCalls)
    func heartbeat_beforeTheScenario(command: String, blocks: String, status: Int32, text: String) async throws {
        let outcome = try await runWithHistory(#"receiver "beat" { pages = false }"#, blocks, command: command)
        expectEqual(outcome.status, status, "\(outcome)")
        expect(outcome.output, contains: text)
    }

    private static let agentIsUp = "curl -sfm1 localhost:8500/v1/agent/self -o /dev/null"
    private static let randomTexts = ["up", "up $(mktemp -u)", "up $(cat /proc/sys/kernel/random/uuid)"]

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            ("pages >= 1", "curl -sd down chat; sleep 0.5; echo error", 2),
            ("pages >= 1", "echo error; sleep 0.5; curl -sd down chat", 0),
            ("pages >= 2", "curl -sd down chat; sleep 0.2; echo error; sleep 0.2; curl -sd dead chat", 0),
            ("alerts of Up >= 1", "sleep 200; echo error", 3),
            ("alerts of Up >= 1", "echo fine", 0),
            ("alerts of Down = 0", "sleep 200; echo error", 2),
        ] as [(String, String, Int32)]
    )
    func pageBeforeTheScenario_startsThePeriod(condition: String, script: String, status: Int32) async throws {
        let rules = "{alert: Up, expr: 'count(up) > 0'}, {alert: Down, expr: 'avg_over_time(up[5m]) == 0'}"
        let scenario = """
            duration = "1m"
            \(condition.hasPrefix("pages") ? #"receiver "chat" {}"# : #"prometheus { rules = ["a.yml"] }"#)
            program "app" { command = "\(script); sleep 9999" }
            probe "errors" { of = "app"  output = "error" }
            step { put = "a" }
            expect { after = "\(condition)"  never = "lines of errors > 0" }
            """
        write(scenario, rules)
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", "1"])
        expectEqual(outcome.status, status, "\(outcome)")
    }

    private func runMonitor(_ script: String, pages: Bool, _ blocks: String) async throws -> BuiltCommand.Outcome {
        let scenario = """
            receiver "chat" { pages = \(pages) }
            program "app" {
              command = <<EOF
            \(script)
            EOF
            }

            """
        write(scenario + blocks, Self.down)
        return try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", "1"])
    }

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: randomTexts, [true, false])
    func periodicMessage_hidesNoLateCall(text: String, callsLate: Bool) async throws {
        let late = #"sleep 60; curl -sd "\#(text.replacing("up", with: "down", maxReplacements: 1))" chat"#
        let outcome = try await runMonitor(
            """
            (while \(Self.agentIsUp); do sleep 1; done; \(callsLate ? late : ":")) &
            while sleep 20; do \(Self.agentIsUp) && curl -sd "\(text)" chat; done
            """,
            pages: false,
            #"step "a" { at = "1s"  crash = "agent:app-1"  for = "45s" }  expect { during = "a"  never = "calls of chat > 0" }"#
        )
        expectEqual(outcome.status, callsLate ? 2 : 0, "\(outcome)")
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [(":", 0), ("sleep 60; curl -sd down chat", 2)] as [(String, Int32)]
    )
    func heartbeat_mayResumeWithAnotherText(late: String, status: Int32) async throws {
        let outcome = try await runMonitor(
            """
            (while \(Self.agentIsUp); do sleep 1; done; \(late)) &
            leader=s1; while sleep 20; do \(Self.agentIsUp) && curl -sd "leader $leader" chat || leader=s2; done
            """,
            pages: false,
            #"step "a" { at = "1s"  crash = "agent:app-1"  for = "45s" }  expect { during = "a"  never = "calls of chat > 0" }"#
        )
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            (#"that = "lines of late >= 1"  within = "5s""#, 3), (#"that = "lines of late >= 1"  within = "10m""#, 0),
            (#"never = "value of state = down""#, 3),
        ] as [(String, Int32)]
    )
    func healthyPeriod_afterACondition_hidesNoViolation(expectation: String, status: Int32) async throws {
        let put = "curl -sXPUT localhost:8500/v1/kv/state -d"
        let outcome = try await runWithHistory(
            #"probe "ready" { of = "app"  output = "ready" }  probe "late" { of = "app"  output = "late" }"#,
            #"expect { after = "lines of ready >= 1"  \#(expectation) }"#,
            command: "echo ready; \(put) up; sleep 60; \(put) down; sleep 60; \(put) up; sleep 266; echo late"
        )
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: [("1", 3), ("0", 0)] as [(String, Int32)])
    func extraCall_withOtherNumbers_isNoHeartbeat(number: String, status: Int32) async throws {
        let outcome = try await runMonitor(
            """
            (while \(Self.agentIsUp); do sleep 1; done; sleep 60; curl -sd "\(number) failing" chat) &
            while sleep 200; do curl -sd "0 failing" chat; done
            """,
            pages: false,
            #"step "a" { at = "1s"  crash = "agent:app-1"  for = "45s" }  expect { during = "a"  never = "calls of chat > 0" }"#
        )
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: ["&&", "||"])
    func monitorThatAlwaysPages_fails_howeverManyIDsItDraws(ifAgentIsUp: String) async throws {
        let outcome = try await runMonitor(
            """
            od -An -N4000 -w8 -tx8 /dev/urandom | while read id; do
              sleep 10; \(Self.agentIsUp) \(ifAgentIsUp) read id; curl -sd "broken $id" chat
            done
            """,
            pages: true,
            #"step "a" { at = "1s"  crash = "agent:app-1"  for = "3m" }  expect { during = "a"  that = "pages >= 1" }"#
        )
        expectEqual(outcome.status, 2, "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing))
    func pageBesideOthers_thatOnlyItsWordsTellApart_getsAWarning() async throws {
        let outcome = try await runMonitor(
            #"while sleep 10; do \#(Self.agentIsUp) || curl -sd down chat; curl -sd up chat; done"#,
            pages: true,
            #"step "a" { at = "1s"  crash = "agent:app-1"  for = "1m" }  expect { during = "a"  that = "pages >= 1" }"#
        )
        expectEqual(outcome.status, 0, "\(outcome)")
        expect(outcome.output, contains: "up to chat also comes in a control run")
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [("<= 7", 3), (">= 12", 3), (">= 1", 0), (">= 2", 0), ("<= 2", 2), (">= 99", 2)] as [(String, Int32)]
    )
    func waitForLatePages_decidesNoTotalOfHeartbeats(bound: String, status: Int32) async throws {
        let outcome = try await runMonitor(
            "while sleep 60; do curl -sd up chat; done",
            pages: false,
            #"step { at = "5m"  put = "a" }  expect { that = "calls of chat \#(bound)" }"#
        )
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test func page_isRepeatedAfterFourHours() async throws {
        let scenario = """
            prometheus { rules = ["a.yml"] }
            step { crash = "s2"  for = "250m" }
            expect { that = "pages = 2" }
            """
        write(scenario, Self.down)
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl", "-seed", "1"])
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test(arguments: [("dc1=3", false), ("dc1=3,dc2=3", true)])
    func defaultJob_saysWhichDatacenterItScrapes(datacenters: String, isWarned: Bool) async throws {
        write(#"datacenters = "\#(datacenters)"  prometheus { rules = ["a.yml"] } "# + Self.noPage, Self.down)
        let file = ["scenario", "run", folder.path + "/a.hcl"]
        let rules = ["alerts", "test", folder.path + "/a.yml", "-only", "election", "-datacenters", datacenters]
        for command in [file, rules] {
            let outcome = try await BuiltCommand.run(command + ["-seed", "1"])
            expectEqual(outcome.output.contains("only scrapes dc1"), isWarned, "\(outcome)")
        }
    }

    @Test func step_thatWaitsForAnUntestableAlert_isNoFailure() async throws {
        let outcome = try await runWithExporter(
            [#"step { after = "alerts > 0"  put = "a" }"#],
            rule: #"{alert: Few, expr: 'count(consul_health_service_status{status="passing"}) < 3'}"#
        )
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "make its cause in a given block a step")
    }

    @Test(.enabled(if: TestSystem.permitsTracing), arguments: [(6, true), (9999, false)])
    func program_thatWentSilentInTheHealthyPeriod_getsAWarning(polls: Int, isWarned: Bool) async throws {
        let outcome = try await runWithHistory(
            """
            program "w" {
              command = "for i in $(seq \(polls)); do curl -s $CONSUL_HTTP_ADDR/v1/status/leader; sleep 9; done; sleep 9999"
            }
            """,
            #"step { at = "10s"  put = "a" }"#
        )
        expectEqual(outcome.output.contains("w-1 sent its last request before the scenario"), isWarned, "\(outcome)")
    }
}
