// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

/// The machine of a replica: its date, its processes, its files and its user.
extension ScenarioProgramTests {
    private static let hasPython = FileManager.default.isExecutableFile(atPath: "/usr/bin/python3")

    private static func printing(_ text: String, with command: String, _ fields: String = "") -> String {
        """
        program "app" { command = "\(command); exec sleep 999"  \(fields) }
        probe "p" { of = "app"  output = "\(text)" }
        expect { always = "passing of p = 1" }

        """
    }

    // MARK: The date

    @Test func run_startsAtThePresent() async throws {
        let text = Self.printing(
            "later",
            with: "test $(date +%s) -ge \(Int(Date().timeIntervalSince1970)) && echo later"
        )
        try await expectRun(text, verdict: .passed, prints: "PASS")
    }

    @Test func startTime_comesFromTheFlag_orElseFromTheFile() async throws {
        let text = #"start_time = "2001-02-03T04:05:00Z" "# + Self.printing("2001-02-03", with: "date -u +%F")
        try await expectRun(text, verdict: .passed, prints: "PASS")

        let outcome = try await run(text, "-start-time", "2040-01-01T00:00:00Z")
        expectEqual(outcome.verdict, .failed, "\(outcome)")
        expect(outcome.output, contains: "a.hcl -start-time=2040-01-01T00:00:00Z -seed 1")
    }

    @Test(arguments: [
        (["-real-time"], "start_time: this run can't choose its date"),
        (["-start-time", "tomorrow"], "-start-time: must be a time such as"),
        (["-start-time", "1969-01-01T00:00:00Z"], "in the years 2000 to 2089"),
    ])
    func startTime_isRejected(flags: [String], message: String) async throws {
        write(#"start_time = "2030-01-01T00:00:00Z" "# + Self.daemon, to: "a.hcl")
        let outcome = try await run(["\(folder.path)/a.hcl"] + flags)
        expectEqual(outcome.verdict, .error, "\(outcome)")
        expect(outcome.output + outcome.errors, contains: message)
    }

    // MARK: Processes

    @Test func failure_thatASecondRunLacks_isReportedAsSuch() async throws {
        let text = """
            shared_folders = "."
            program "app" { command = "sleep 12; mkdir once && exit 1; exec sleep 999" }
            """
        try await expectRun(text, verdict: .failed, prints: "A second run did not fail.")
    }

    @Test func failure_thatOnlyASecondRunHas_isNamed() async throws {
        let text = """
            shared_folders = "."
            program "app" { command = "sleep 12; mkdir once || exit 1; exec sleep 999" }
            expect { that = "value of color = green" }
            """
        try await expectRun(text, verdict: .failed, prints: "A second run failed too, but with unexpected exit of app")
    }

    @Test func shrinking_keepsTheProbeOfAValue() async throws {
        let text = """
            program "app" { command = "sleep 999" }
            probe "year" { of = "app"  command = "echo 2040" }
            expect { that = "value of year < 2035" }
            """
        let outcome = try await run(text, "-shrink")
        expect(outcome.output, contains: #"probe "year""#, "\(outcome)")
    }

    @Test(
        .enabled(if: TestSystem.permitsNamespaces, "needs namespaces"),
        arguments: ["mkdir data.$$", "! kill -0 $(cat app.pid) && echo $$ > app.pid"]
    )
    func fileOfAnEarlierRun_doesNotCollideWithTheProcessIDs(command: String) async throws {
        let text = Self.printing("started", with: command + " && echo started")
        try await expectRun(text, verdict: .passed, prints: "PASS")
        try await expectRun(text, verdict: .passed, prints: "PASS")
    }

    @Test func realTime_leavesNoDaemon_thatHasClearedItsEnvironment() async throws {
        let daemon = "mkfifo up; setsid env -i flock held sh -c 'echo > up; exec sleep 99999' & read line < up"
        let outcome = try await run(
            #"program "app" { command = "\#(daemon)"  job = true } duration = "1s""#,
            "-real-time"
        )
        expect(FileManager.default.fileExists(atPath: folder.path + "/held"), "\(outcome)")
        // This waits for the end of the daemon.
        try await expectEqual(TestProcess(["/usr/bin/flock", folder.path + "/held", "true"]).wait().status, 0)
    }

    @Test func realTime_doesNotPass_withoutTheTimeOfAStart() async throws {
        let text = """
            program "app" { command = "sleep 999"  starts_in = "20s"  ready = "leader elected" }
            probe "p" { of = "app"  get = "http://$CONSUL_HTTP_ADDR/v1/status/leader"  timeout = "10m" }
            duration = "3s"
            step { restart = "app" }
            expect { that = "errors of p = 0" }
            """
        let outcome = try await run(text, "-real-time")
        expectEqual(outcome.verdict, .inconclusive, "\(outcome)")
        expect(outcome.output, contains: "(limitation: slow starts in real time)")
    }

    // MARK: Files and users

    @Test(
        .enabled(if: TestSystem.permitsNamespaces, "needs namespaces"),
        arguments: [
            "exec 9>a; flock -n 9", "exec 9<a.hcl; flock -n 9", "mkdir leader", "ln -s me leader",
            "mkdir /dev/shm/leader", "ipcmk -M 1 && test $(ipcs -m | grep -c ' 644 ') = 1",
        ]
    )
    func lock_onlyAppliesToItsMachine(command: String) async throws {
        let text = """
            program "app" { command = "\(command) && echo up; exec sleep 999"  replicas = 2 }
            probe "p" { of = "app"  output = "up" }
            expect { always = "passing of p = 2" }
            """
        try await expectRun(text, verdict: .passed, prints: "PASS")
    }

    @Test(arguments: [[], ["-real-time"]])
    func sharedFolder_isOnAllMachines_andStays(flags: [String]) async throws {
        let text = """
            shared_folders = ["results/logs"]
            duration = "1s"
            program "app" { command = "echo $REPLICA > results/logs/$REPLICA"  replicas = 2  job = true }
            program "sum" { command = "cat results/logs/app-* | tee results/logs/all"  after = "app"  job = true }
            expect { command = "grep app-2 results/logs/all" }
            """
        write(text, to: "a.hcl")
        let outcome = try await run(["\(folder.path)/a.hcl"] + flags)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
        expectEqual(read("results/logs/all"), "app-1\napp-2\n")
    }

    @Test(.enabled(if: TestSystem.hasProgram("setpriv"), "needs setpriv"))
    func user_runsTheProgram_orTheRunSaysWhyNot() async throws {
        let isRoot = geteuid() == 0
        let command = isRoot ? "test -w $TMPDIR/a.conf && echo I am $(id -un) $USER" : "echo I am nobody nobody"
        write("", to: "a.conf")
        chmod(folder.path, 0o755)
        let text = Self.printing("I am nobody nobody", with: command, #"user = "nobody"  template = "a.conf""#)
        try await expectRun(text, verdict: .passed, prints: isRoot ? "PASS" : "(limitation: other users)")
    }

    @Test(.enabled(if: hasPython && TestSystem.hasProgram("openssl"), "needs Python and openssl"))
    func probe_usesHTTPS_withItsMethodHeaderAndBody() async throws {
        let server = """
            import http.server, os, ssl
            class Handler(http.server.BaseHTTPRequestHandler):
                def do_PUT(self):
                    body = self.rfile.read(int(self.headers["Content-Length"])).decode()
                    text = f"{self.headers['Host']},{self.headers['X-Name']},{body}".encode()
                    self.send_response(307 if self.path == "/" else 200)
                    self.send_header("Location", "https://shop.test/next")
                    self.send_header("Content-Length", len(text))
                    self.end_headers()
                    self.wfile.write(text)
            server = http.server.HTTPServer(("", int(os.environ["PORT"])), Handler)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain("cert.pem", "key.pem")
            server.socket = context.wrap_socket(server.socket, server_side=True)
            server.serve_forever()
            """
        write(server, to: "server.py")

        let text = """
            shared_folders = ["."]
            given { run = "openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=a" }
            program "web" { command = "/usr/bin/python3 server.py" }
            probe "p" {
              of = "web"  get = "https://$HOST:$PORT/"  method = "PUT"  body = "hello"
              header = { host = "shop.test"  X-Name = ["$REPLICA"] }
              contains = "shop.test,web-1,hello"
            }
            expect { that = "errors of p = 0" }
            """
        try await expectRun(text, verdict: .passed, prints: "PASS")
    }
}
