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

    static let blip = #" step "a" { at = "3s"  crash = "follower"  for = "1s" }"#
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

    /// It panics long after the end, while the run waits for another expectation.
    private static let latePanic = """
        program "app" { command = "sleep 50; echo panic; exit 1" }
        program "late" { command = "sleep 60; echo done; sleep 999" }
        probe "panics" { of = "app"  output = "panic" }
        probe "done" { of = "late"  output = "done" }
        duration = "5s"
        expect { that = "lines of done = 1"  within = "2m" }

        """

    private static func probe(_ source: String, _ expectation: String) -> String {
        #"probe "p" { of = "app"  rate = "6/m"  \#(source) } expect { \#(expectation) }"#
    }

    private static let verdicts: [(String, Int32, String)] = [
        // Exits
        (#"program "app" { command = "./missing"  restart = "always" }"#, 1, "not found"),
        (#"program "app" { command = "echo bad flag; exit 2" }"#, 1, "prints: bad flag"),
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
        // The end
        (
            #"program "j" { command = "for i in 1 2 3 4 5 6 7 8; do curl -s localhost:8500/v1/kv/a; sleep 1; done; true"  job = true } "#
                + #"step { at = "2s"  fail = "acl-not-found"  for = "20s" } expect { that = "outage of j < 10s" }"#, 0,
            "PASS"
        ),
        (
            #"program "app" { command = "sleep 20"  job = true } probe "p" { of = "app"  get = ":8500/v1/status/leader" } "#
                + #"step { at = "20s"  crash = "c1"  for = "5s" } step { at = "1s"  put = "a" } expect { that = "errors of p = 0" }"#,
            0, "PASS"
        ),
        (
            latePanic + #"expect { that = "lines of panics = 0" }"#, 0,
            "Warning: after the end of the scenario, app-1 exits"
        ),
        (
            daemon + #"step { crash = "app-1" } expect { command = "test $(grep -c '\"output\":\"up\"') = 2" }"#, 0,
            "lines and samples"
        ),
        (lateError + #"expect { that = "lines of p = 0" }"#, 0, "PASS"),
        (
            lateError + #"expect { that = "lines of p = 0" } expect { that = "leader elected" }"#, 3,
            "but the run had kept its faults"
        ),
        (
            lateError.replacing("echo error", with: "exit 1") + #"expect { that = "leader elected" }"#, 2,
            "kept its faults to wait for an expectation"
        ),
        // Rules and commands
        (flood, 0, #"Warning: the rule "no back-off""#),
        (flood + "expect { rules = true }", 2, "no back-off"),
        (flood + #"expect { rules = true  without = ["no back-off"] }"#, 0, "PASS"),
        (daemon + #"expect { command = "grep -q '\"output\":\"up\"'" }"#, 0, "lines and samples"),
        (daemon + #"expect { command = "echo a gap; exit 1" }"#, 2, "a gap"),
        (daemon + #"expect { command = "./missing" }"#, 3, "not found"),
        (#"duration = "5s"  step { run = "sleep 30; exit 1" }"#, 2, "status 1"),
        (semaphore + "expect { rules = true }", 0, "PASS"),
        (
            #"program "app" { command = "while curl -s localhost:8500/v1/kv/a; do sleep 2; done; sleep 9999" } "#
                + #"step { at = "30s"  crash = "agent:app-1"  for = "9s" } expect { rules = true }"#, 2,
            "does not recover"
        ),
        (#"step { run = "sleep 300; test -f a.hcl" }"#, 0, "320.0s simulated"),
        (#"step { at = "2s"  run = "curl -fsS localhost:8500/v1/kv/a" }"#, 2, "failed at 2.0s: run ="),
    ]

    @Test(arguments: verdicts)
    func file_getsItsVerdict(text: String, status: Int32, message: String) async throws {
        let outcome = try await run(text)
        expectEqual(outcome.status, status, "\(outcome)")
        expect(outcome.output + outcome.errors, contains: message)
    }

    /// It prints an error if its agent has had no leader for 40 seconds, which is longer than the scenario.
    private static let lateError = """
        program "app" { command = "sleep 45; curl -s localhost:8500/v1/status/leader | grep -q : || echo error; sleep 999" }
        probe "p" { of = "app"  output = "error" }
        step { crash = "servers" }

        """

    private static func refused(then rest: String) -> String {
        #"program "app" { command = "sleep 8; unshare -m true \#(rest)" } "#
    }

    private static let limits: [(String, Int32, String)] = [
        (refused(then: "&& exec sleep 999"), 3, "(limit: refused system call)"),
        (
            refused(then: "; exec sleep 999") + #"expect { always = "leader elected" }"#, 0,
            "Warning: unshare was denied"
        ),
        (
            refused(then: "; sleep 20; exit 1") + #"step { at = "10s"  crash = "s3"  for = "20s" }"#, 2,
            "unexpected exit"
        ),
        (
            #"program "app" { command = "sleep 8; curl -s db.example.com" }"#, 3,
            "(limit: server outside the simulation)"
        ),
        (#"program "app" { command = "sleep 8; curl -s localhost:8502" }"#, 3, "gRPC port"),
        (#"program "app" { command = "sleep 8; curl -s localhost:5432" }"#, 2, "unexpected exit"),
        (
            #"config { disable_remote_exec = false } program "app" { command = "sleep 8; \#(BuiltCommand.path) exec true" }"#,
            3, "(limit: outside calls of an agent)"
        ),
        (
            #"program "app" { command = "while sleep 1; do echo >> state; cat state; done"  replicas = 2 } "#
                + #"probe "p" { of = "app"  command = "test -s state" } expect { always = "passing of p = 2" }"#,
            3, "(limit: shared files)"
        ),
        (
            #"program "app" { command = "while sleep 1; do echo >> state; cat state; done"  replicas = 2  agent = "c1" } "#
                + #"probe "p" { of = "app"  command = "test -s state" } expect { always = "passing of p = 2" }"#,
            0, "PASS"
        ),
        (
            #"program "app" { command = "curl -s 'localhost:8500/v1/kv/a#[1-1800]' >/dev/null; sleep 999" } "#
                + #"expect { at = "5s"  that = "requests of app <= 50/s" }"#,
            3, "(limit: flood of requests)"
        ),
    ]

    @Test func start_thatComputesForLongerThanItsStartsIn_isNoticed() async throws {
        let text = """
            program "app" {
              command   = "test -e $TMPDIR/a && (ulimit -t 2; while :; do :; done); touch $TMPDIR/a; exec sleep 999"
              starts_in = "10ms"
            }
            step { at = "2s"  restart = "app" }
            expect { always = "leader elected" }
            """
        try await expect(run(text).output, contains: "which is more than its starts_in")
    }

    /// The limit on its CPU time ends the loop after two seconds, however busy the machine is.
    @Test(arguments: [("2s", 3), ("1m", 0)] as [(String, Int32)])
    func slowStart_onlyWithdrawsATimeLimit_thatItCouldExceed(limit: String, status: Int32) async throws {
        let text = """
            program "app" { command = "test -e $TMPDIR/a && (ulimit -t 2; while :; do :; done); touch $TMPDIR/a; exec sleep 999" }
            probe "p" { of = "app"  command = "true"  rate = "2/s" }
            step { at = "2s"  restart = "app"  down = "1s" }
            expect { that = "passing of p = 1"  within = "\(limit)" }
            """
        try await file_getsItsVerdict(text: text, status: status, message: "(limit: computing takes no time)")
    }

    @Test(
        .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/python3"), "needs Python"),
        arguments: [
            (#"limit(TCP_USER_TIMEOUT, 5000); connect(); sleep(15); ask()"#, "partition", "timed out after 5"),
            (#"limit(TCP_USER_TIMEOUT, 5000); sleep(15); connect()"#, "partition", "timed out after 5"),
            (#"limit(TCP_SYNCNT, 1); sleep(15); connect()"#, "partition", "timed out after 7"),
            (
                #"limit(TCP_USER_TIMEOUT, 18000); limit(TCP_KEEPIDLE, 16); limit(TCP_KEEPINTVL, 1); "#
                    + #"peer.setsockopt(SOL_SOCKET, SO_KEEPALIVE, 1); connect(); peer.recv(1)"#,
                "partition", "timed out after 18"
            ),
            // The kernel of a frozen process still acknowledges the data.
            (#"limit(TCP_USER_TIMEOUT, 5000); connect(); sleep(15); ask()"#, "pause", "responded"),
            (#"limit(TCP_USER_TIMEOUT, 500000); connect(); sleep(15); ask()"#, "partition", "responded"),
        ]
    )
    func socketTimeout_expiresAsInLinux(calls: String, fault: String, line: String) async throws {
        let client = """
            import time
            from socket import *
            peer, start = socket(), time.time()
            def limit(option, value): peer.setsockopt(IPPROTO_TCP, option, value)
            def connect(): peer.connect(("web", 8080))
            def ask(): peer.send(b"GET / HTTP/1.0\\r\\n\\r\\n"); peer.recv(1)
            def sleep(seconds):
                global start
                time.sleep(seconds)
                start = time.time()
            try:
                \(calls)
                print("responded", flush=True)
            except TimeoutError:
                print("timed out after", round(time.time() - start), flush=True)
            time.sleep(999)
            """
        write(client, to: "client.py")

        let text = """
            program "web" { command = "exec /usr/bin/python3 -m http.server $PORT" }
            program "app" { command = "/usr/bin/python3 client.py"  after = "web" }
            probe "p" { of = "app"  output = "\(line)" }
            step { at = "2s"  \(fault) = "web-1"  for = "40s" }
            duration = "2m"
            expect { that = "lines of p = 1" }
            """
        try await file_getsItsVerdict(text: text, status: 0, message: "PASS")
    }

    @Test(
        .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/python3"), "needs Python"),
        arguments: [("GRPC", 1, 0), ("GRPC", 2, 2), ("H2PING", 1, 2)] as [(String, Int, Int32)]
    )
    func http2Check_readsTheResponse(kind: String, servingStatus: Int, status: Int32) async throws {
        // It responds to a health request, but not to a ping.
        let server = """
            import json, socket, urllib.request
            def frame(kind, flags, stream, data):
                return len(data).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, stream]) + data
            def header(name, value):
                return bytes([0, len(name)]) + name + bytes([len(value)]) + value
            listener = socket.create_server(("", 8080))
            check = {"\(kind)": "127.0.0.1:8080", "H2PingUseTLS": False, "Interval": "1s", "Timeout": "1s"}
            body = json.dumps({"Name": "web", "Check": check}).encode()
            urllib.request.urlopen(urllib.request.Request("http://localhost:8500/v1/agent/service/register", body, method="PUT"))
            while True:
                with listener.accept()[0] as peer:
                    peer.recv(4096)
                    peer.send(frame(4, 0, 0, b"")
                        + frame(1, 4, 1, header(b":status", b"200") + header(b"content-type", b"application/grpc"))
                        + frame(0, 0, 1, bytes([0, 0, 0, 0, 2, 8, \(servingStatus)]))
                        + frame(1, 5, 1, header(b"grpc-status", b"0")))
            """
        write(server, to: "server.py")

        let text = """
            program "web" { command = "/usr/bin/python3 server.py" }
            duration = "10s"
            expect { always = "instances of web = 1" }
            """
        try await file_getsItsVerdict(text: text, status: status, message: status == 0 ? "PASS" : "got 0")
    }

    @Test func realTime_doesNotPassALimitOnRequests_thatItCannotCount() async throws {
        let text = """
            program "app" { command = "while \(BuiltCommand.path) members; do sleep 0.2; done"  replicas = 2  agent = "c1" }
            duration = "1s"
            expect { that = "requests of app < 1000" }
            """
        let outcome = try await run(text, "-real-time")
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "(limit: requests in real time)")
    }

    /// It pages 50 seconds after it has missed the leader, and retries while the pager is down. After a minute, it
    /// polls less often, which keeps the control runs cheap.
    private static let slowMonitor = #"""
        seed = 1
        receiver "pager" { host = "events.pagerduty.com" }
        program "app" {
          command = <<END
        while curl -sm1 localhost:8500/v1/kv/?keys\&consistent -o /dev/null; do sleep $(((n+=1) < 60 ? 1 : 30)); done
        sleep 50
        until curl -sf -d '{"payload":{"severity":"critical"}}' https://events.pagerduty.com/v2/enqueue; do sleep 5; done
        sleep 9999
        END
        }
        step "election" { at = "10s"  pause = "leader"  for = "20s" }

        """#

    @Test(
        arguments: [
            (#"expect { never = "calls of pager > 0" }"#, 2, "failed at 6"),
            (#"duration = "40s"  expect { never = "calls of pager > 0" }"#, 0, "(limit: late pages)"),
            (#"expect { during = "election"  never = "pages > 0" }"#, 2, "the step causes"),
            (
                #"receiver "chat" { pages = false } program "b" { command = "sleep 22; curl -s chat; sleep 9999" } "#
                    + #"expect { during = "election"  that = "calls of chat >= 1" } "#
                    + #"expect { during = "election"  never = "calls of pager > 0" }"#, 2, "the step causes"
            ),
            (#"expect { that = "calls of pager{payload.severity='critical'} = 1" }"#, 0, "not in a control run"),
            (
                #"step "loss" { crash = "s3"  for = "3m" } expect { during = "loss"  that = "calls of pager >= 1"  within = "2m" }"#,
                2, #"also comes in a control run without the step "loss""#
            ),
            (
                #"step "down" { crash = "pager"  for = "2m" } expect { at = "10s"  that = "calls of pager = 1" }"#,
                0, "PASS"
            ),
            (
                #"step "down" { crash = "pager"  for = "2m" } expect { during = "down"  never = "pages > 0" }"#, 3,
                "was down"
            ),
        ] as [(String, Int32, String)]
    )
    func slowPage_belongsToItsStep(text: String, status: Int32, message: String) async throws {
        try await file_getsItsVerdict(text: Self.slowMonitor + text, status: status, message: message)
    }

    @Test(arguments: [
        #"receiver "pager" { host = "pager.example" } program "app" { command = "touch ran" }"#,
        #"receiver "pager" {} program "app" { command = "touch ran" } config { watches = [{ type = "nodes"  "#
            + #"handler_type = "http"  http_handler_config { path = "http://pager.example/" } }] }"#,
        #"program "app" { command = "touch ran; : $FILE"  env = { FILE = "alertmanager.yml" } }"#,
        #"step { run = "touch ran; : alertmanager.yml" }"#,
        #"program "app" { command = "touch ran; : start.sh" }"#,
        #"program "app" { command = "touch ran; : --config.file=alertmanager.yml" }"#,
        #"config { watches = [{ type = "nodes"  handler = "touch $TMPDIR/ran; : alertmanager.yml" }] }"#,
    ])
    func realTime_refusesToCallAnOutsideHost(text: String) async throws {
        write("receivers: [{name: a, pagerduty_configs: []}]", to: "alertmanager.yml")
        write("# not alertmanager.yml\n(cd /); cat hooks.yaml", to: "start.sh")
        write("webhook_configs: [{url: 'http://localhost/'}, {url: 'https://pager.example/'}]", to: "hooks.yaml")
        let outcome = try await run(text, "-real-time")
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(
            outcome.errors,
            contains: text.contains(".yml") ? "pagerduty_configs" : " pager.example. Use virtual time"
        )
        expect(!FileManager.default.fileExists(atPath: folder.path + "/ran"))
    }

    @Test(arguments: [
        #"program "app" { command = "touch ran" }"#, #"step { run = "touch ran" }"#,
        #"config { watches = [{ type = "nodes"  handler = "touch $TMPDIR/ran" }] }"#,
    ])
    func realTime_refusesAnyProcess_besideAReceiverThatPages(text: String) async throws {
        let outcome = try await run(#"receiver "pager" {} "# + text, "-real-time")
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.errors, contains: "paging a real person")
        expect(!FileManager.default.fileExists(atPath: folder.path + "/ran"))
    }

    @Test(arguments: [[], ["-real-time"]])
    func watchScript_reachesAReceiver(flags: [String]) async throws {
        let text = """
            receiver "pager" { pages = \(flags.isEmpty) }
            config { watches = [{ type = "key"  key = "k"  handler = "curl -s --data-binary @- $PAGER_ADDR/$CONSUL_INDEX" }] }
            servers = 1
            duration = "3s"
            step { at = "1s"  put = "k" }
            expect { that = "calls of pager{Key='k'} = 1"  within = "20s" }
            """
        write(text, to: "a.hcl")
        let outcome = try await run([folder.path + "/a.hcl"] + flags)
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test func rules_reportEachViolation() async throws {
        let text = """
            program "app" { command = "while curl -s localhost:8500/v1/kv/a; do curl -s localhost:8500/v1/agent/check/pass/a; sleep 2; done" }
            step { at = "30s"  pause = "c1"  for = "16m" }
            expect { rules = true }
            """
        let outcome = try await run(text)
        for rule in ["sends failing requests", "no timeout"] {
            expect(outcome.output, contains: "the rule \"\(rule)\" was violated")
        }
    }

    @Test(arguments: limits)
    func limit_onlyWithdrawsAVerdict_thatItCanHaveDecided(text: String, status: Int32, message: String) async throws {
        try await file_getsItsVerdict(text: text, status: status, message: message)
    }

    @Test(arguments: [
        (#"step { partition = "app-1" }"#, "would not apply between app-1 and app-2"),
        (#"step { slow = "c1"  latency = "1s" }"#, #"only = "consul""#),
        (#"program "b" { command = "curl web.service.consul" }"#, "does not lead to the simulation"),
        (#"probe "p" { of = "app"  get = ":8080/" }"#, "can't share a port"),
    ])
    func realTime_rejectsWhatOnlyVirtualTimeCanDo(text: String, message: String) async throws {
        let outcome = try await run(Self.daemon + text, "-real-time")
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.errors, contains: message)
    }

    @Test func inconclusiveRun_showsTheOutput_andTheMissingPermission() async throws {
        let text = """
            token = "root"
            config { acl { enabled = true  default_policy = "deny"  tokens { initial_management = "root" } } }
            program "app" { command = "curl -s localhost:8500/v1/kv/a?token=; echo ' no routes'; sleep 999" }
            probe "p" { of = "app"  get = "/" }
            expect { that = "errors of p = 0" }
            """
        let outcome = try await run(text)
        expectEqual(outcome.status, 3, "\(outcome)")
        for part in ["GET /v1/kv/a?token= -> 403", "no routes", "key:read"] {
            expect(outcome.output, contains: part)
        }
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

    @Test func vary_reportsAnError_ifAProgramCannotStart() async throws {
        let text = #"program "app" { command = "./missing" } step "a" { pause = "app"  for = "1s" }"#
        let outcome = try await run(text, "-vary", "a.for=2s,9s")
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.output, contains: "ERROR: ")
    }

    @Test(arguments: ["-real-time=false", "-real-time"])
    func interrupt_writesTheReport_andLeavesNoProcess(_ mode: String) async throws {
        let program = "exec > pipe; setsid tail -f /dev/null & sleep 0.2; echo started; while :; do sleep 1; done"
        write(#"duration = "100h"  program "app" { command = "\#(program)" }"#, to: "a.hcl")
        // The reader ends when the last process that has the pipe is gone.
        let script = """
            mkfifo pipe; { read line; kill -INT $(cat id); cat; } < pipe &
            sh -c 'echo $$ > id; exec "$0" scenario run a.hcl \(mode) -report r.xml' "$0"; echo $?; wait
            """
        let outcome = try await TestProcess(
            ["/bin/sh", "-c", script, BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        ).wait()
        expectEqual(outcome.output, "130\n")
        expect(read("r.xml"), contains: "the run was interrupted")
    }

    @Test func command_runsBesideADeclaredProgram() async throws {
        let text =
            #"program "app" { command = "curl -sX PUT -d 1 $CONSUL_HTTP_ADDR/v1/kv/a; sleep 999" } "#
            + #"convergence_timeout = "1h"  expect { that = "requests of command = 1" }"#
        let outcome = try await run(text, "--", "sh", "-c", "curl -fs $CONSUL_HTTP_ADDR/v1/kv/a")
        expectEqual(outcome.status, 0, "\(outcome)")
        expect("\(outcome)", contains: "the requests of the programs count too")
    }

    @Test(arguments: ["requests of app >= 1", "errors = 0"])
    func ready_rejectsRequests_thatDoNotCountYet(condition: String) async throws {
        let program = #"program "app" { command = "sleep 999"  ready = "\#(condition)" }"#
        let outcome = try await run(program + #" load "l" { readers = 1  keys = "a/" }"#)
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.errors, contains: "only count once all programs are ready")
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
            receiver "pager" { pages = \(mode != "-real-time") }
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
