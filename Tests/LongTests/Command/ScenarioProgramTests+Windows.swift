// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

/// The window of an expectation includes the effects of its steps, however early or late they come.
extension ScenarioProgramTests {
    /// Registers a service whose check passes, and then repeats a command.
    private static func service(ttl: String, repeating command: String) -> String {
        """
        program "app" {
          command = <<EOF
        agent=localhost:8500/v1/agent
        curl -sXPUT $agent/service/register -d '{"Name":"api","Check":{"TTL":"\(ttl)","Status":"passing"}}'
        while sleep 20; do \(command); done
        EOF
        }

        """
    }

    @Test(
        arguments: [
            #"always = "instances of api = 1""#, #"that = "instances of api = 1""#,
            #"that = "instances of api = 1"  within = "30s""#,
        ],
        [true, false]
    )
    func run_waitsForATTL(expectation: String, sendsHeartbeats: Bool) async throws {
        let command = sendsHeartbeats ? "curl -sXPUT $agent/check/pass/service:api" : ":"
        let outcome = try await run(
            Self.service(ttl: "1m", repeating: command) + "expect { \(expectation) }" + Self.blip
        )
        expectEqual(outcome.status, sendsHeartbeats ? 0 : 2, "\(outcome)")
    }

    /// The program's output, and the exit statuses for a forbidden and for an expected line.
    private static let linesAroundATrigger: [(String, Int32, Int32)] = [
        ("echo ready; echo fatal", 2, 0), ("echo fatal; echo ready", 0, 2), ("echo ready fatal", 0, 2),
        ("echo ready; sleep 1; echo fatal", 2, 0), ("echo fatal; sleep 1; echo ready", 0, 2),
    ]

    @Test(arguments: linesAroundATrigger, ["", "sleep 20; "])
    func line_countsIfItFollowsItsCondition(lines: (String, Int32, Int32), delay: String) async throws {
        let (output, ifForbidden, ifExpected) = lines
        for (form, status) in [("never", ifForbidden), ("that", ifExpected)] {
            let text = """
                duration = "30s"
                program "app" { command = "\(delay)\(output); sleep 999" }
                probe "ready" { of = "app"  output = "ready" }
                probe "fatal" { of = "app"  output = "fatal" }
                step { put = "a" }
                expect { after = "lines of ready >= 1"  \(form) = "lines of fatal >= 1" }
                """
            let outcome = try await run(text)
            expectEqual(outcome.status, status, "\(outcome)")
        }
    }

    @Test(
        arguments: [
            ("curl -s $kv/old; $put; curl -s $kv/new", #"never = "requests of /v1/kv/old > 0""#, 0),
            ("curl -s $kv/old; $put; curl -s $kv/new", #"never = "requests of /v1/kv/new > 0""#, 2),
            ("curl -s $kv/old; $put", #"journal = { match = { path = "/v1/kv/old" }  at_least = 1 }"#, 2),
            ("$put; curl -s $kv/new", #"journal = { match = { path = "/v1/kv/new" }  at_least = 1 }"#, 0),
            ("$put; sleep 1; curl -s $kv/new", #"that = "requests of /v1/kv/new >= 1"  within = "1500ms""#, 0),
            ("$put; sleep 1; curl -s $kv/new", #"that = "requests of /v1/kv/new >= 1"  within = "500ms""#, 2),
            ("$put; sleep 6; curl -s $kv/new", #"that = "requests of /v1/kv/new >= 1"  within = "5s""#, 2),
            ("$put; sleep 6; curl -s $kv/new", #"that = "requests of /v1/kv/new >= 1"  within = "7s""#, 0),
            ("$put; sleep 6; curl -sXPUT -d 1 $kv/b", #"that = "value of b = 1"  within = "5s""#, 2),
            ("$put; sleep 1; curl -sXPUT -d 1 $kv/b", #"that = "value of b = 1"  within = "5s""#, 0),
            ("$put; for n in 0 1; do curl -sXPUT -d $n $kv/b; done", #"never = "value of b = 0""#, 2),
            ("for n in 1 0 1; do curl -sXPUT -d $n $kv/up; done", #"always = "value of up = 1""#, 2),
            ("for n in 0 1; do curl -sXPUT -d $n $kv/b; done; $put", #"never = "value of b = 0""#, 0),
        ] as [(String, String, Int32)]
    )
    func stateBeforeTheScenario_startsThePeriod(command: String, expectation: String, status: Int32) async throws {
        let text = """
            duration = "30s"
            program "app" { command = "kv=localhost:8500/v1/kv; put=\\"curl -sXPUT -d 1 $kv/up\\"; \(command); sleep 999" }
            step { put = "a" }
            expect { after = "value of up = 1"  \(expectation) }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test(
        arguments: [("echo 1 > $TMPDIR/ok", 0, "PASS"), ("sleep 1.5; echo 1 > $TMPDIR/ok", 2, "before the scenario")]
            as [(String, Int32, String)]
    )
    func probe_onlyCountsItsRealSamples(command: String, status: Int32, message: String) async throws {
        let text = """
            program "app" { command = "echo up; \(command); sleep 999" }
            probe "up" { of = "app"  output = "up" }
            probe "ok" { of = "app"  file = "$TMPDIR/ok" }
            step { put = "a" }
            expect { after = "lines of up >= 1"  always = "passing of ok = 1" }
            """
        try await file_getsItsVerdict(text: text, status: status, message: message)
    }

    @Test(arguments: ["instances of api = 1", "backends of shop = 1"], [true, false])
    func programThatRegistersBeforeItIsReady_fails(condition: String, isEarly: Bool) async throws {
        let register = #"curl -sXPUT localhost:8500/v1/agent/service/register -d '{"Name":"api"}'"#
        let text = """
            duration = "20s"
            program "app" {
              command = <<EOF
            \(isEarly ? register + "; sleep 1.5; echo ready" : "echo ready; sleep 1.5; " + register); sleep 999
            EOF
            }
            probe "ready" { of = "app"  output = "ready" }
            load "shop" { watchers = 1  service = "api" }
            expect { after = "\(condition)"  always = "passing of ready = 1" }
            """
        try await file_getsItsVerdict(
            text: text,
            status: isEarly ? 2 : 0,
            message: isEarly ? "before the scenario" : "PASS"
        )
    }

    private static let afterTheSetup: [(command: String, blocks: String, status: Int32)] = [
        ("echo error", #"expect { after = "value of on = 1"  never = "lines of errors > 0" }"#, 2),
        ("sleep 1; echo error", #"expect { after = "value of on = 1"  that = "lines of errors >= 1" }"#, 3),
        ("sleep 20; echo error", #"expect { after = "value of on = 1"  that = "lines of errors >= 1" }"#, 0),
        ("echo fine", #"expect { after = "value of on = 1"  that = "lines of errors >= 1" }"#, 2),
        (
            "sleep 0.5; echo error; for n in 0 1; do curl -sXPUT -d $n localhost:8500/v1/kv/on; done",
            #"expect { after = "value of on = 1"  never = "lines of errors > 0" }"#, 2
        ),
        (
            "sleep 45",
            #"load "a" { writers = 1  keys = "a/" }  "#
                + #"expect { after = "index > 30"  always = "passing of ready = 1" }"#, 0
        ),
    ]

    @Test(arguments: afterTheSetup)
    func conditionOfTheSetup_onlyAddsViolations(command: String, blocks: String, status: Int32) async throws {
        let ready = blocks.contains("ready") ? #"ready = "passing of ready = 1""# : ""
        let text = """
            duration = "30s"
            given { put = "on"  value = "1" }
            program "app" { command = "\(command); echo ready; sleep 999"  \(ready) }
            probe "errors" { of = "app"  output = "error" }
            probe "ready" { of = "app"  output = "ready" }
            \(blocks)
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test(
        arguments: [
            ("echo ready; $bad", "errors of app = 0", 3), ("$bad; sleep 0.1; echo ready", "errors of app = 0", 0),
            ("echo ready; sleep 0.1; $get", "requests of app >= 1", 3),
            ("$get; sleep 0.1; echo ready", "requests of app >= 1", 2),
        ] as [(String, String, Int32)]
    )
    func requestBeforeTheScenario_isNotOverlooked(command: String, condition: String, status: Int32) async throws {
        let text = """
            duration = "30s"
            program "app" {
              command = "get='curl -s localhost:8500/v1/kv/a'; bad=$get?dc=none; $get; \(command); sleep 999"
            }
            probe "ready" { of = "app"  output = "ready" }
            expect { after = "lines of ready >= 1"  that = "\(condition)" }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test(
        arguments: [
            ("requests of app >= 1", 3, "the condition in after doesn't count"),
            ("requests of app >= 2", 0, "the condition in after doesn't count"),
            ("value of a = 1", 3, "was only true for a while before the scenario"),
        ] as [(String, Int32, String)]
    )
    func conditionThatMissesTheStart_saysSo(condition: String, status: Int32, message: String) async throws {
        let later = status == 0 ? "sleep 10; curl -s $a; curl -s $a;" : ""
        let text = """
            duration = "30s"
            program "app" { command = "a=localhost:8500/v1/kv/a; for n in 1 0; do curl -sXPUT -d $n $a; done; \(later) sleep 999" }
            expect { after = "\(condition)"  always = "leader elected" }
            """
        try await file_getsItsVerdict(text: text, status: status, message: message)
    }

    /// The probe can't tell which of two changes between its samples has come first.
    @Test(
        arguments: [
            ("touch $up; echo error", #"that = "lines of errors = 0""#, 3),
            ("touch $up; echo error", #"that = "lines of errors = 1""#, 3),
            ("touch $up; curl -s $kv/a", #"journal = { match = { path = "/v1/kv/a" }  at_most = 0 }"#, 3),
            ("echo error; sleep 2; touch $up", #"that = "lines of errors = 0""#, 0),
            ("touch $up; sleep 1.5; echo error", #"that = "lines of errors = 0""#, 2),
            ("touch $up; echo error", #"that = "lines of errors <= 1""#, 0),
        ] as [(String, String, Int32)]
    )
    func eventBetweenTwoEarlySamples_decidesNothing(command: String, expectation: String, status: Int32) async throws {
        let text = """
            duration = "30s"
            program "app" { command = "kv=localhost:8500/v1/kv; up=$TMPDIR/up; \(command); sleep 999" }
            probe "up" { of = "app"  file = "$TMPDIR/up" }
            probe "errors" { of = "app"  output = "error" }
            step { put = "a" }
            expect { after = "passing of up = 1"  \(expectation) }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, status, "\(outcome)")
        expectEqual(outcome.output.contains("no sample shows the exact moment"), status == 3, "\(outcome)")
    }

    @Test func run_warnsOfATTL_thatItDoesNotWaitFor() async throws {
        let text = Self.service(ttl: "30m", repeating: ":") + #"expect { always = "instances of api = 1" }"#
        try await file_getsItsVerdict(text: text, status: 0, message: "(limit: long TTLs)")
    }

    @Test func run_waitsForALockDelay() async throws {
        let text = """
            program "app" { command = "\(BuiltCommand.path) lock a 'echo lead; sleep 999'; sleep 999"  replicas = 2 }
            probe "p" { of = "app"  output = "lead" }
            step { partition = "holder:a/.lock" }
            expect { always = "passing of p <= 1" }
            """
        try await file_getsItsVerdict(text: text, status: 2, message: "got 2")
    }

    /// The program creates a session in each round. Such a session only expires if the program fails to destroy it.
    @Test(arguments: [("curl -sXPUT $api/destroy/$id", Int32(0)), (":", 3)])
    func command_onlyRunsAgain_ifASessionHasExpired(ending: String, status: Int32) async throws {
        let text = """
            program "app" {
              command = <<EOF
            api=localhost:8500/v1/session
            while id=$(curl -sXPUT $api/create -d '{"TTL":"15s"}' | grep -o '[0-9a-f-]\\{36\\}'); do
              sleep 12; \(ending); echo round
            done
            EOF
            }
            expect { command = "test $(grep -c round) -le 2" }
            """
        let outcome = try await run(text + Self.blip)
        expectEqual(outcome.status, status, "\(outcome)")
    }

    private static let hiddenExpiries = [
        """
        id=$(curl -sXPUT $api/session/create -d '{"TTL":"15s"}' | grep ID | cut -d'"' -f4)
        sleep 25; curl -s $api/session/destroy/$id
        while curl -s $api/session/info/$id | grep -q TTL; do sleep 0.05; done
        curl -sXPUT $api/session/destroy/$id
        """,
        """
        create() { curl -sXPUT $api/session/create | grep ID | cut -d'"' -f4; }
        id=$(create); other=$(create); curl -sXPUT $api/kv/a?acquire=$id
        sleep 25; curl -sXPUT $api/session/destroy/$id
        until curl -sXPUT $api/kv/a?acquire=$other | grep -q true; do sleep 1; done
        """,
        """
        curl -sXPUT $api/agent/service/register -d '{"Name":"w","Check":{"TTL":"3m","DeregisterCriticalServiceAfter":"1m"}}'
        curl -sXPUT $api/agent/check/fail/service:w
        while curl -s $api/agent/services | grep -q '"w"'; do sleep 5; done
        """,
        """
        curl -sXPUT $api/agent/check/register -d '{"Name":"a","TTL":"30s","Status":"warning"}'
        until curl -s $api/agent/checks | grep -q critical; do sleep 1; done
        """,
    ]

    @Test(arguments: hiddenExpiries)
    func command_seesEachKindOfExpiry(script: String) async throws {
        let text = """
            program "app" {
              command = <<EOF
            api=localhost:8500/v1; echo started
            \(script)
            echo; echo lost; sleep 999
            EOF
            }
            expect { command = "! grep -q lost" }
            """
        try await file_getsItsVerdict(text: text + Self.blip, status: 3, message: "(limit: long TTLs)")
    }

    /// The script, whether its step ends before the scenario, and the exit status. The steps begin after seven seconds.
    private static let lateLines: [(String, Bool, Int32)] = [
        ("while sleep 4; do echo line; done", true, 0),
        ("while sleep 4; do echo line; done", false, 0),
        ("sleep 13; while sleep 4; do echo line; echo line; done", false, 0),
        // A back-off, jitter, retries that end after the healing, and a slow poller.
        (
            "sleep 13; echo line; for pause in 0.1 0.2 0.4 1 2 4 8; do sleep $pause; echo line; done; sleep 999", false,
            0
        ),
        ("sleep 7; for pause in 1 5 2 4 1 3 2 6 3; do sleep $pause; echo line; done; sleep 999", false, 0),
        ("sleep 12; for i in 1 2 3 4 5 6 7 8 9; do sleep 2; echo line; done; sleep 999", false, 0),
        ("while sleep 11; do yes line | head -3; done", true, 0),
        ("yes line | head -7; sleep 30; echo line; sleep 999", true, 3),
        ("yes line | head -7; sleep 30; echo line; sleep 999", false, 2),
        ("sleep 12; yes line | head -7; sleep 18; echo line; sleep 999", false, 3),
        // The lines come at a regular interval, but the healing ends a silence.
        (
            "sleep 8; for i in 1 2 3 4 5; do sleep 1; echo line; done; sleep 15; while sleep 1; do echo line; done",
            false, 3
        ),
        (
            "for pause in 9 12; do sleep $pause; for i in 1 2 3 4 5 6 7; do sleep 1; echo line; done; done; sleep 999",
            false,
            3
        ),
        // They only become regular after the end.
        ("sleep 12; echo line; echo line; sleep 16; while sleep 1; do echo line; done", false, 3),
    ]

    @Test(arguments: lateLines)
    func linesAfterADuration_onlyPass_ifTheyKeepTheirPace(script: String, stepEnds: Bool, status: Int32) async throws {
        let text = """
            duration = "20s"
            program "app" { command = "\(script)" }
            probe "p" { of = "app"  output = "line" }
            step { at = "1s"  crash = "s3"  \(stepEnds ? #"for = "1s""# : "") }
            expect { that = "lines of p <= 7" }
            """
        let message = status == 2 ? "got 8" : "but only after the scenario's end"
        try await file_getsItsVerdict(text: text, status: status, message: message)
    }

    @Test func linesThatResumeAfterAnExpiry_areNotExcused() async throws {
        let text = """
            program "b" {
              command = <<EOF
            for i in 1 2 3 4 5; do sleep 2; echo error; done
            while curl -sf localhost:8500/v1/health/service/api?passing | grep -q Node; do sleep 2; done
            while sleep 2; do echo error; done
            EOF
            }
            probe "p" { of = "b"  output = "error" }
            expect { that = "lines of p <= 8" }
            """
        let service = Self.service(ttl: "1m", repeating: ":")
        try await file_getsItsVerdict(text: service + text + Self.blip, status: 3, message: "(limit: long TTLs)")
    }

    /// Each script prints one line too many at the final healing, and others before and during the wait for a TTL.
    @Test(arguments: ["echo again; sleep 30; echo again", "sleep 7.5; echo again; sleep 30; echo again"])
    func lineAfterTheHealing_isNotHidden_byOneInTheWaitForATTL(script: String) async throws {
        let text = """
            program "b" { command = "\(script); until curl -s localhost:8500; do sleep 1; done; echo again; sleep 999" }
            probe "p" { of = "b"  output = "again" }
            step { crash = "agent:b-1" }
            step { at = "2s"  put = "a"  value = "1" }
            expect { that = "lines of p <= 1" }
            """
        let service = Self.service(ttl: "1m", repeating: "curl -sXPUT $agent/check/pass/service:api")
        try await file_getsItsVerdict(text: service + text, status: 3, message: "(limit: long TTLs)")
    }

    @Test(arguments: ["", #"step { wait = "20s"  put = "b"  value = "1" }"#])
    func command_seesASplitBrain_afterALockDelay(laterStep: String) async throws {
        let text = """
            program "app" { command = "\(BuiltCommand.path) lock a 'echo lead; sleep 999'; sleep 999"  replicas = 2 }
            step { partition = "holder:a/.lock" }
            expect { command = "test $(grep -c lead) -le 1" }

            """
        let outcome = try await run(text + laterStep)
        expect([2, 3].contains(outcome.status), "\(outcome)")
    }

    @Test(arguments: [true, false])
    func registration_isNotAssumed_afterAnAgentHasLostItsData(isGraceful: Bool) async throws {
        let text = """
            step "wipe" { restart = "agent:app-1"  wipe_data = true  graceful = \(isGraceful) }
            expect { after = "wipe"  that = "instances of api = 1"  within = "30s" }
            """
        try await file_getsItsVerdict(
            text: Self.service(ttl: "1m", repeating: ":") + text,
            status: isGraceful ? 2 : 3,
            message: isGraceful ? "got 0" : "can't update the catalog"
        )
    }

    @Test func run_waitsForAllFailuresOfACheck() async throws {
        let text = """
            instances "web" { count = 1 }
            program "app" {
              command = "sleep 999"
              service { check { http = "http://127.64.0.1:7380/"  interval = "20s"  failures_before_critical = 3 } }
            }
            step { at = "1s"  crash = "web-1" }
            expect { always = "instances of app = 1" }
            """
        try await file_getsItsVerdict(text: text, status: 2, message: "got 0")
    }

    /// The service expires after the scenario's end, and from then on every sample fails.
    private static let beforeAnExpiry: [(String, Int32)] = [
        (#"that = "errors of p < 3""#, 3), (#"that = "errors of p < 10%""#, 3), (#"that = "errors of p < 99%""#, 0),
        (#"that = "requests of p < 30""#, 0), (#"command = "mkdir $TMPDIR/once""#, 0),
        (#"command = "! grep -q 'passed.:false'""#, 3), (#"command = "grep -q 'passed.:true'""#, 0),
    ]

    @Test(arguments: beforeAnExpiry)
    func limit_isInconclusive_ifItIsExceededOnceATTLHasExpired(expectation: String, status: Int32) async throws {
        let text = """
            probe "p" { of = "app"  get = "http://localhost:8500/v1/agent/health/service/name/api" }
            expect { \(expectation) }
            """
        try await file_getsItsVerdict(
            text: Self.service(ttl: "1m", repeating: ":") + text + Self.blip,
            status: status,
            message: status == 3 ? "(limit: long TTLs)" : "PASS"
        )
    }

    @Test(arguments: ["", #"expect { always = "instances of api = 1" }"#])
    func lineAfterTheHealing_counts_whateverElseIsExpected(other: String) async throws {
        let text = """
            program "b" {
              command = "echo again; sleep 10; until curl -s localhost:8500; do sleep 1; done; echo again; sleep 999"
            }
            probe "p" { of = "b"  output = "again" }
            step { crash = "agent:b-1" }
            expect { that = "lines of p <= 1" }

            """
        let service = Self.service(ttl: "1m", repeating: "curl -sXPUT $agent/check/pass/service:api")
        try await file_getsItsVerdict(text: service + text + other, status: 2, message: "got 2")
    }

    private static let besideATTL: [(String, Int32)] = [
        (
            #"probe "p" { of = "app"  output = "beat" } step { wait = "15s"  crash = "s3" } expect { that = "lines of p <= 3" }"#,
            0
        ),
        (#"expect { command = "test $(grep -c beat) -le 1" }"#, 0),
        (#"step { crash = "s3" } expect { command = "test $(grep -c beat) -le 1" }"#, 0),
        (#"probe "p" { of = "app"  output = "beat" } step { crash = "s3" } expect { that = "lines of p <= 1" }"#, 0),
        (#"expect { journal = { match = { path = "/v1/agent/check/pass/*" }  at_least = 3 } }"#, 2),
        (#"program "j" { job = true  command = "sleep 40; curl -s localhost:8500" } step { crash = "agent:j-1" }"#, 0),
        (
            #"instances "web" { count = 2 } step { restart = "agent:app-1"  wipe_data = true } expect { that = "instances of web = 2" }"#,
            0
        ),
    ]

    @Test(arguments: besideATTL)
    func expectationOnAService_changesNoOtherResult(rest: String, status: Int32) async throws {
        let service = Self.service(ttl: "1m", repeating: "curl -sXPUT $agent/check/pass/service:api; echo beat")
        let outcome = try await run(service + #"expect { always = "instances of api = 1" } "# + rest)
        expectEqual(outcome.status, status, "\(outcome)")
    }

    @Test(arguments: [("", true), ("-m 100", false)])
    func rules_warnOfALongWait_thatIsTooShortToViolateThem(timeout: String, warns: Bool) async throws {
        let text = """
            program "app" { command = "while sleep 10; do curl -s \(timeout) localhost:8500/v1/kv/a; done" }
            step { at = "15s"  pause = "agent:app-1"  for = "150s" }
            expect { rules = true }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, 0, "\(outcome)")
        expectEqual(outcome.output.contains("without giving up"), warns, "\(outcome)")
    }

    @Test(arguments: [("fine", true), ("$(grep -c critical)", false)])
    func page_getsAWarning_ifItRepeatsTheCallOfTheHealthyCluster(message: String, warns: Bool) async throws {
        let text = """
            receiver "pager" {}
            instances "web" { count = 1 }
            config {
              watches = [{ type = "checks"  state = "critical"  args = ["sh", "-c", "curl -d \(message) pager"] }]
            }
            step "loss" { at = "10s"  crash = "web"  for = "1m" }
            expect { during = "loss"  that = "pages >= 1"  within = "30s" }
            """
        let outcome = try await run(text, "-seed=1")
        expectEqual(outcome.status, 0, "\(outcome)")
        expectEqual(outcome.output.contains("before the scenario began"), warns, "\(outcome)")
    }

    private static let reactions: [(String, String, Int32)] = [
        ("0.05", #"that = "lines of p = 1""#, 0),
        ("0.05", #"that = "requests of /v1/kv/b >= 1""#, 0),
        ("0.05", #"journal = { match = { path = "/v1/kv/b" }  at_least = 1 }"#, 0),
        ("0.05", #"journal = { match = { method = "PUT" }  exactly = 0 }"#, 0),
        ("0.05", #"that = "lines of p = 0""#, 3),
        ("1", #"that = "lines of p = 0""#, 0),
        ("1", #"that = "requests of /v1/kv/b = 0""#, 0),
        ("1", #"that = "requests of /v1/kv/typo = 0""#, 3),
    ]

    @Test(arguments: reactions)
    func reaction_comesAfterACommand_inItsLastMoment(rest: String, expectation: String, status: Int32) async throws {
        let text = """
            given { put = "a"  value = "old" }
            program "app" {
              command = "\(BuiltCommand.path) watch -type key -key a 'echo changed; curl -s localhost:8500/v1/kv/b'"
            }
            probe "p" { of = "app"  output = "changed" }
            step "write" { at = "5s"  run = "curl -sXPUT -d new $CONSUL_HTTP_ADDR/v1/kv/a; sleep \(rest)" }
            expect { after = "write"  \(expectation) }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, status, "\(outcome)")
    }
}
