// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

/// The cases that can't be files in `fixtures/scenarios`: they write files, run in real time, or generate a program.
extension ScenarioProgramTests {
    func expectRun(_ text: String, verdict: CommandVerdict, prints message: String) async throws {
        let outcome = try await run(text)
        expectEqual(outcome.verdict, verdict, "\(outcome)")
        expect(outcome.output + outcome.errors, contains: message)
    }

    /// For two seconds, two replicas pass, while the samples of the third one hang.
    @Test func hangingSample_hidesNoViolation() async throws {
        let text = """
            program "app" { command = "sleep 9999"  replicas = 3 }
            probe "p" {
              of = "app"  contains = "yes"
              command = "test -f on || exit 0; if [ $REPLICA = app-3 ]; then sleep 9; else echo yes; fi"
            }
            shared_folders = "."
            step { run = "touch on; sleep 2; rm on" }
            expect { always = "passing of p <= 1" }
            """
        try await expectRun(text, verdict: .failed, prints: "got 2: app-1, app-2")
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
        try await expectRun(text, verdict: .passed, prints: "PASS")
    }

    @Test(
        .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/python3"), "needs Python"),
        arguments: [("GRPC", 1, .passed), ("GRPC", 2, .failed), ("H2PING", 1, .failed)]
            as [(String, Int, CommandVerdict)]
    )
    func http2Check_readsTheResponse(kind: String, servingStatus: Int, verdict: CommandVerdict) async throws {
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
        try await expectRun(text, verdict: verdict, prints: verdict == .passed ? "PASS" : "got 0")
    }

    @Test func realTime_doesNotPassALimitOnRequests_thatItCannotCount() async throws {
        let text = """
            program "app" { command = "while \(BuiltCommand.path) members; do sleep 0.2; done"  replicas = 2  agent = "c1" }
            duration = "1s"
            expect { that = "requests of app < 1000" }
            """
        let outcome = try await run(text, "-real-time")
        expectEqual(outcome.verdict, .inconclusive, "\(outcome)")
        expect(outcome.output, contains: "(limitation: requests in real time)")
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
        expectEqual(outcome.verdict, .error, "\(outcome)")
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
        expectEqual(outcome.verdict, .error, "\(outcome)")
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
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }

    @Test(arguments: [
        (#"step { partition = "app-1" }"#, "would not apply between app-1 and app-2"),
        (#"step { slow = "c1"  latency = "1s" }"#, #"only = "consul""#),
        (#"program "b" { command = "curl web.service.consul" }"#, "does not lead to the simulation"),
        (#"probe "p" { of = "app"  get = ":8080/" }"#, "can't share a port"),
    ])
    func realTime_rejectsWhatOnlyVirtualTimeCanDo(text: String, message: String) async throws {
        let outcome = try await run(Self.daemon + text, "-real-time")
        expectEqual(outcome.verdict, .error, "\(outcome)")
        expect(outcome.errors, contains: message)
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
        expectEqual(search.verdict, .failed, "\(search)")
        expect(!search.output.contains("random_faults"), search.output)

        let again = try await Self().run(search.output)
        expectEqual(again.verdict, .failed, "\(again)")
        expect(again.output, contains: "always passing of up = 1, during chaos (got 0)")
    }

    @Test func vary_runsTheProgramsWithEachValue() async throws {
        let text = #"step "a" { pause = "app"  for = "1s" } expect { that = "passing of up = 2"  within = "5s" }"#
        let outcome = try await run(Self.daemon + text, "-vary", "a.for=2s,9s", "-report", folder.path + "/r.xml")
        expectEqual(outcome.verdict, .failed, "\(outcome)")
        expect(read("r.xml"), contains: #"tests="2" failures="1""#)
    }

    @Test(arguments: ["-real-time=false", "-real-time"])
    func interrupt_writesTheReport_andLeavesNoProcess(_ mode: String) async throws {
        let program = "exec > pipe; setsid tail -f /dev/null & sleep 0.2; echo started; while :; do sleep 1; done"
        write(#"duration = "100h"  shared_folders = "."  program "app" { command = "\#(program)" }"#, to: "a.hcl")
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
        expectEqual(outcome.verdict, .passed, "\(outcome)")
        expect("\(outcome)", contains: "the requests of the programs count too")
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
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }

    @Test func program_getsSIGTERM_atTheEnd() async throws {
        _ = try await run(
            """
            shared_folders = "."
            program "app" { command = "trap 'sleep 2; echo yes > done; exit' TERM; sleep 999 & wait" }
            """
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
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }
}
