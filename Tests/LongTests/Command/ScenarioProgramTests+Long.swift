// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

extension ScenarioProgramTests {
    private static let idle = #"program "app" { command = "sleep 9999" } "#
    private static let poller =
        #"program "app" { command = "while :; do curl -sm5 localhost:8500/v1/kv/a; sleep 10; done" } "#
    private static let flood =
        #"program "app" { command = "sleep 9; curl -s 'localhost:8500/v1/kv/a#[1-300]' >/dev/null; sleep 9999" } "#
        + #"step { fail = "wrapped-error"  for = "9s" } "#

    private static let blip = #" step "a" { at = "3s"  crash = "follower"  for = "1s" }"#
    private static let semaphore =
        #"program "app" { command = "\#(BuiltCommand.path) lock -n 2 a sleep 5"  replicas = 4  job = true } "#

    /// For two seconds, two replicas pass, while the samples of the third one hang.
    private static let slowThird = """
        program "app" { command = "sleep 9999"  replicas = 3 }
        probe "p" {
          of = "app"  contains = "yes"
          command = "test -f on || exit 0; if [ $REPLICA = app-3 ]; then sleep 9; else echo yes; fi"
        }
        step { run = "touch on; sleep 2; rm on" }

        """

    private static func probe(_ source: String, _ expectation: String) -> String {
        #"probe "p" { of = "app"  rate = "6/m"  \#(source) } expect { \#(expectation) }"#
    }

    private static let verdicts: [(String, Int32, String)] = [
        // Exits
        (#"program "app" { command = "./missing"  restart = "always" }"#, 1, "not found"),
        (#"program "app" { command = "echo bad flag; exit 2" }"#, 1, "Output of app-1:\n    0.0s  bad flag"),
        (#"program "app" { command = "exit 2"  restart = "always" }"#, 1, "app-1 could not start"),
        (#"program "app" { command = "exit 2" } given { crash = "servers" }"#, 2, "unexpected exit"),
        (#"program "app" { command = "sleep 9" }"#, 2, "set job = true"),
        (#"program "app" { command = "sleep 9"  restart = "always" }"#, 0, "PASS"),
        (#"program "app" { command = "sleep 9"  restart = "on_failure" }"#, 2, "unexpected exit"),
        (#"program "app" { command = "sleep 60"  job = true }"#, 0, "PASS"),
        (#"program "app" { command = "sleep 60; exit 1"  job = true }"#, 2, "status 1"),
        (#"program "app" { command = "sleep 999"  job = true }"#, 2, "has not finished"),
        (#"program "app" { command = "true"  job = true } step { crash = "s1" }"#, 3, "before the first step"),
        (#"program "app" { command = "sleep 9; exit 1" } step { crash = "holder:a" }"#, 2, "ended early"),
        (
            #"program "app" { command = "trap '' TERM; sleep 999" } step { leave = "app"  for = "40s" }"#, 0,
            "was killed"
        ),
        (poller + #"given { crash = "c1"  for = "30s" } expect { at = "30s"  that = "errors of app = 0" }"#, 0, "PASS"),
        (idle + #"given { run = "false" } "# + probe(#"get = "/""#, #"that = "errors of p = 0""#), 1, "given 1"),
        // Evidence
        (idle + probe(#"get = "/""#, #"always = "passing of p = 0""#), 3, "never reached app-1"),
        (idle + probe(#"get = "/""#, #"that = "errors of p = 0""#), 3, "connection refused"),
        (idle + probe(#"command = "./missing""#, #"that = "errors of p = 0""#), 3, "not found"),
        (idle + probe(#"file = "a.hcl""#, #"always = "passing of p = 0""#), 3, "no new file"),
        (daemon + #"expect { always = "passing of bye <= 1" }"#, 3, "never passed"),
        (daemon + #"expect { always = "passing of up <= 2" }"#, 3, "can never fail"),
        (idle + #"expect { that = "requests of app < 5/s" }"#, 3, "no request to Consul"),
        (poller + #"step { fail = "dns-fails"  for = "5s" }"#, 0, "affected no request"),
        (poller + #"step { wire = { match = { path = "/v1/vk/*" }  action = "hang" } }"#, 3, "step 1"),
        (idle + probe(#"get = ":8500/typo""#, #"always = "passing of p = 0""#), 3, "status 404"),
        (idle + probe(#"command = "seq 30000"  contains = "x""#, #"that = "lines of p = 0""#), 3, "too long"),
        (idle + probe(#"command = "true""#, #"during = "a"  always = "passing of p = 1""#) + blip, 3, "no sample"),
        (daemon + #"duration = "2s"  step { restart = "app"  rolling = true }"#, 3, "ended before it did"),
        // Conditions
        (slowThird + #"expect { always = "passing of p <= 1" }"#, 2, "got 2: app-1, app-2"),
        (daemon + #"step { restart = "app"  down = "3s" } expect { always = "value of up = up" }"#, 0, "PASS"),
        (
            daemon + #"step "a" { pause = "app"  for = "3s" } expect { after = "a"  always = "passing of up = 2" }"#, 0,
            "PASS"
        ),
        (daemon + #"step { crash = "app" } expect { always = "lines of up <= 2" }"#, 2, "lines of up"),
        (poller + #"step { pause = "c1" } expect { that = "slowest of app < 1s" }"#, 2, "slowest of app"),
        (idle + probe(#"command = "echo 10""#, #"always = "value of p > 9""#), 0, "PASS"),
        (daemon + probe(#"command = "echo $REPLICA""#, #"always = "value of p = app-1""#), 2, "from app-2"),
        (daemon + probe(#"command = "echo $REPLICA""#, #"never = "value of p = app-2""#), 2, "from app-2"),
        (idle + probe(#"command = "sleep 2""#, #"that = "p50 of p < 1s""#), 2, "got 2s"),
        (poller + #"step { crash = "c1"  for = "25s" } expect { that = "errors of app = 0" }"#, 2, "refused"),
        // Rules and commands
        (flood, 0, #"Warning: the rule "no back-off""#),
        (flood + "expect { rules = true }", 2, "no back-off"),
        (flood + #"expect { rules = true  without = ["no back-off"] }"#, 0, "PASS"),
        (daemon + #"expect { command = "grep -q '\"output\":\"up\"'" }"#, 0, "lines and samples"),
        (daemon + #"expect { command = "echo a gap; exit 1" }"#, 2, "a gap"),
        (daemon + #"expect { command = "./missing" }"#, 3, "not found"),
        (#"duration = "5s"  step { run = "sleep 30; exit 1" }"#, 2, "status 1"),
        (semaphore + "expect { rules = true }", 0, "PASS"),
        (#"step { run = "sleep 300; test -f a.hcl" }"#, 0, "320.0s simulated"),
        (#"step { at = "2s"  run = "curl -fsS localhost:8500/v1/kv/a" }"#, 2, "failed at 2.0s: run ="),
    ]

    @Test(arguments: verdicts)
    func file_getsItsVerdict(text: String, status: Int32, message: String) async throws {
        let outcome = try await run(text)
        expectEqual(outcome.status, status, "\(outcome)")
        expect(outcome.output + outcome.errors, contains: message)
    }

    @Test func program_waitsForAJob_andGetsItsSettings() async throws {
        let text = """
            program "app" {
              command = "echo $(curl -s seed:8500/v1/kv/a?raw) $HOSTNAME $A $CONSUL_HTTP_TOKEN; exec sleep 999"
              after = "seed"  agent = "s2"  token = "t"  env = { A = ":$PORT" }
            }
            program "seed" { command = "sleep 50; curl -sX PUT -d blue localhost:8500/v1/kv/a"  job = true }
            probe "line" { of = "app"  output = "" }
            expect { always = "value of line = blue s2 :8080 t" }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test func leave_thatEndsBeforeTheExit_startsTheProgramAgain() async throws {
        let text = """
            program "app" { command = "trap 'sleep 5; exit' TERM; echo up; sleep 9999 & wait" }
            probe "up" { of = "app"  output = "up" }
            step { leave = "app"  for = "1s" }
            expect { that = "lines of up = 2" }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test func shrunkFile_failsAgain_inAnotherFolder() async throws {
        write("echo up; while :; do curl -sm5 localhost:8500/v1/kv/a; sleep 20; done", to: "app.sh")
        let text = """
            program "app" { command = "sh app.sh" }
            probe "up" { of = "app"  output = "up" }
            step "chaos" { random_faults = ["process_crash", "slow"]  for = "1m" }
            expect { during = "chaos"  always = "passing of up = 1" }
            """
        let search = try await run(text, "-seeds", "20")
        expectEqual(search.status, 2, "\(search)")
        expect(!search.output.contains("random_faults"), search.output)

        let again = try await Self().run(search.output)
        expectEqual(again.status, 2, "\(again)")
        expect(again.output, contains: "always passing of up = 1, during chaos (got 0)")
    }

    @Test func vary_runsTheProgramsWithEachValue() async throws {
        let text = #"step "a" { pause = "app"  for = "1s" } expect { that = "passing of up = 2"  within = "5s" }"#
        let outcome = try await run(Self.daemon + text, "-vary", "a.for=2s,9s", "-report", folder.path + "/r.xml")
        expectEqual(outcome.status, 2, "\(outcome)")
        expect(read("r.xml"), contains: #"tests="2" failures="1""#)
    }

    @Test(arguments: ["-real-time=false", "-real-time"])
    func interrupt_writesTheReport_andLeavesNoProcess(_ mode: String) async throws {
        let program = "exec > pipe; setsid tail -f /dev/null & sleep 0.2; kill -INT $PPID; wait"
        write(#"duration = "100h"  program "app" { command = "\#(program)" }"#, to: "a.hcl")
        // The reader ends when the last process that has the pipe is gone.
        let script = #"mkfifo pipe; cat pipe & "$0" scenario run a.hcl \#(mode) -report r.xml; echo $?; wait"#
        let outcome = try await TestProcess(
            ["/bin/sh", "-c", script, BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        ).wait()
        expectEqual(outcome.output, "130\n")
        expect(read("r.xml"), contains: "the run was interrupted")
    }

    @Test func command_runsWithSeveralInstancesBlocks() async throws {
        let script = "curl -fs $CONSUL_HTTP_ADDR/v1/status/leader"
        let outcome = try await run(
            #"instances "a" { count = 1 } instances "b" { count = 1 }"#,
            "--",
            "sh",
            "-c",
            script
        )
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test func program_getsSIGTERM_atTheEnd() async throws {
        _ = try await run(
            #"program "app" { command = "trap 'sleep 2; echo yes > done; exit' TERM; sleep 999 & wait" }"#
        )
        expectEqual(read("done"), "yes\n")
    }

    @Test(arguments: ["-real-time=false", "-real-time"])
    func program_reachesTheExporterAndAReceiver(_ mode: String) async throws {
        let text = """
            receiver "pager" {}
            program "monitor" {
              command = "while sleep 1; do curl -s $CONSUL_EXPORTER_ADDR/metrics | curl -sT - $PAGER_ADDR; done"
              ready   = "calls of pager containing 'consul_up 1' > 0"
            }
            duration = "1s"
            expect { that = "calls of pager containing 'consul_raft_peers 3' > 0" }
            """
        let outcome = try await run(text, mode)
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test func program_reachesEachAgentAtItsCatalogAddress() async throws {
        write(
            """
            for host in $(curl -s localhost:8500/v1/catalog/nodes?pretty | awk -F'"' '/"Address"/ { print $4 }'); do
                curl -s $host:8500/v1/agent/self?pretty | grep -m1 NodeName
            done | sort -u
            """,
            to: "names.sh"
        )
        let text = """
            program "monitor" { command = "sh names.sh"  job = true }
            probe "names" { of = "monitor"  output = "NodeName" }
            expect { that = "lines of names = 4" }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, 0, "\(outcome)")
    }
}
