// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

/// The machine of a replica: its date, its processes, its files, its user and its services.
extension ScenarioProgramTests {
    private static let hasPython = FileManager.default.isExecutableFile(atPath: "/usr/bin/python3")
    private static let server = #"command = "/usr/bin/python3 -m http.server $PORT""#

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
        try await file_getsItsVerdict(text: text, status: 0, message: "PASS")
    }

    @Test func startTime_comesFromTheFlag_orElseFromTheFile() async throws {
        let text = #"start_time = "2001-02-03T04:05:00Z" "# + Self.printing("2001-02-03", with: "date -u +%F")
        try await file_getsItsVerdict(text: text, status: 0, message: "PASS")

        let outcome = try await run(text, "-start-time", "2040-01-01T00:00:00Z")
        expectEqual(outcome.status, 2, "\(outcome)")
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
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.output + outcome.errors, contains: message)
    }

    // MARK: Processes

    private static let ticker = #"probe "p" { of = "app"  output = "tick" } "#

    private static let processes: [(String, Int32, String)] = [
        // A daemon lives on, until a fault ends it.
        (
            #"program "app" { command = "setsid sh -c 'while sleep 1; do echo tick; done' &" } "# + ticker
                + #"step "a" { at = "5s"  crash = "app"  for = "9s" } expect { during = "a"  that = "lines of p = 0" } "#
                + #"expect { after = "a"  that = "lines of p > 5" }"#, 0, "takes its child for a daemon"
        ),
        (#"program "app" { command = "setsid sleep 12 &" }"#, 2, "unexpected exit"),
        (#"program "app" { command = "sleep 12; setsid sleep 999 &" }"#, 0, "takes its child for a daemon"),
        (#"program "app" { command = "sleep 12 & setsid sleep 999 &" }"#, 0, "takes its child for a daemon"),
        (
            #"program "app" { command = "trap 'exit 0' USR1; while sleep 1; do :; done" } step { signal = "SIGUSR1"  to = "app" }"#,
            0, "PASS"
        ),
        (#"program "app" { command = "sleep 999" } step { signal = "SIGUSR1"  to = "app" }"#, 2, "unexpected exit"),
        ("\n" + #"program "app" { command = "./missing" }"#, 1, "a.hcl:2: app-1 could not start"),
        ("program \"app\" {\n command = <<-END\n  cat <<X\n  X\n  exec sleep 999\n END\n}", 0, "PASS"),
        (printing("x/y", with: "echo $B", #"env = { A = "x"  B = "$A/y" }"#), 0, "PASS"),
        // A helper doesn't hide the end of the program.
        (#"program "app" { command = "sleep 9; setsid sleep 999 & sleep 3" }"#, 2, "unexpected exit"),
        (#"program "app" { command = "sleep 999 & sleep 12" }"#, 2, "unexpected exit"),
        (
            #"program "app" { command = "sleep 999 & sleep 12" } step { pause = "app"  for = "9s" }"#, 2,
            "unexpected exit"
        ),
        (
            #"program "app" { command = "trap 'echo tick' HUP; while :; do sleep 999 & wait; done"  replicas = 2 } "#
                + ticker
                + #"step { signal = "SIGHUP"  to = "app-2" } expect { that = "lines of p = 1" }"#, 0, "PASS"
        ),
        (#"program "app" { command = "sleep 999" } step { signal = "SIGHUP"  to = "app" }"#, 2, "status 129"),
        (
            #"program "app" { command = "while sleep 1; do echo tick; done & wait" } "# + ticker
                + #"step "a" { at = "2s"  signal = "SIGKILL"  to = "app" } expect { after = "a"  that = "lines of p > 5" }"#,
            0,
            "PASS"
        ),
        (
            #"program "app" { command = "echo tick; exec sleep 999"  restart = "always" } "# + ticker
                + #"step "a" { at = "2s"  signal = "SIGKILL"  to = "app" } expect { after = "a"  that = "lines of p = 1" }"#,
            0,
            "PASS"
        ),
        (
            #"program "app" { command = "sleep 999" } step { signal = "SIGTERM"  to = "app"  times = 2  every = "5s" }"#,
            1, "app is not running"
        ),
        (
            #"program "app" { command = "sleep 999"  starts_in = "3s" } "# + ticker
                + #"expect { that = "lines of p = 0" }"#,
            3, "(limit: slow starts without a port)"
        ),
        (
            #"program "app" { command = "true; sleep 999; true" } step { signal = "SIGKILL"  to = "app" }"#, 0,
            "start the last command with exec"
        ),
        (
            #"program "app" { command = "sleep 40"  job = true } step { signal = "SIGKILL"  to = "app" }"#, 2,
            "status 137"
        ),
        (
            #"program "app" { command = "sleep 999" } step { at = "1s"  pause = "app"  for = "40s" } "#
                + #"step { at = "2s"  signal = "SIGTERM"  to = "app" }"#, 0, "PASS"
        ),
        (
            #"program "app" { command = "sleep 999"  service { port = 1 }  service { port = 2 } }"#, 1,
            "have the ID app-1"
        ),
        (#"program "app" { command = "sleep 999"  service { tags = ["${PROT}"] } }"#, 1, "unknown variable PROT"),
        (
            #"program "app" { command = "sleep 999" } probe "p" { of = "app"  get = "/"  header = { A = "${NOPE}" } }"#,
            1, "unknown variable NOPE"
        ),
        (
            #"program "app" { command = "sleep 999" } probe "p" { of = "app"  get = "/"  body = "${NOPE}" }"#,
            1, "unknown variable NOPE"
        ),
        (
            #"program "nomad" { command = "env | grep ^NOMAD_ADDR=$NOMAD_1_ADDR || echo unset; exit 2" }"#, 1,
            "prints: unset"
        ),
        (#"program "vault" { command = "curl $VAULT_ADDR" }"#, 1, "use $VAULT_1_ADDR"),
        (#"receiver "consul-http" {}"#, 1, "other tools read CONSUL_HTTP_ADDR"),
        (#"program "app" { command = "sleep 12; exit 1" }"#, 2, "A second run had the same failure."),
        (
            #"program "app" { command = "sleep 12; mkdir once && exit 1; exec sleep 999" }"#, 2,
            "A second run did not fail."
        ),
    ]

    @Test(arguments: processes)
    func process_livesAsOnARealMachine(text: String, status: Int32, message: String) async throws {
        try await file_getsItsVerdict(text: text, status: status, message: message)
    }

    @Test(.enabled(if: hasPython, "needs Python"), arguments: [("0s", 0), ("8s", 2)] as [(String, Int32)])
    func slowStart_delaysThePort(time: String, status: Int32) async throws {
        let text = """
            program "web" { \(Self.server)  starts_in = "\(time)" }
            probe "p" { of = "web"  get = "/" }
            step { at = "2s"  restart = "web" }
            duration = "30s"
            expect { that = "outage of p < 5s" }
            expect { that = "passing of p = 1" }
            """
        try await file_getsItsVerdict(
            text: text,
            status: status,
            message: status == 0 ? "PASS" : "outage of p < 5s (got"
        )
    }

    @Test(
        .enabled(if: hasPython, "needs Python"),
        arguments: [
            (#"step { restart = "web-1" } expect { that = "errors of p < 100" }"#, 2),
            (#"step { restart = "web-1" } expect { that = "passing of p = 2" }"#, 0),
            (#"step { restart = "web"  rolling = true } expect { always = "passing of p >= 1" }"#, 0),
        ] as [(String, Int32)]
    )
    func steps_waitForASlowStart(parts: String, status: Int32) async throws {
        let text = """
            program "web" { \(Self.server)  replicas = 2  starts_in = "150s" }
            probe "p" { of = "web"  get = "/" }
            \(parts)
            """
        try await file_getsItsVerdict(text: text, status: status, message: status == 0 ? "PASS" : "errors of p < 100")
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

    @Test(arguments: ["mkdir data.$$", "! kill -0 $(cat app.pid) && echo $$ > app.pid"])
    func fileOfAnEarlierRun_doesNotCollideWithTheProcessIDs(command: String) async throws {
        let text = Self.printing("started", with: command + " && echo started")
        try await file_getsItsVerdict(text: text, status: 0, message: "PASS")
        try await file_getsItsVerdict(text: text, status: 0, message: "PASS")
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
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "(limit: slow starts in real time)")
    }

    // MARK: Services, files and users

    @Test(
        .enabled(if: hasPython, "needs Python"),
        arguments: [
            ("exec 9>a; flock -n 9", 3), ("exec 9<a.hcl; flock -n 9", 3), ("mkdir a.lock", 3),
            ("mkdir leader", 3), ("ln -s me leader", 3),
            ("f=/dev/shm/$(basename $PWD); exec 9>$f; flock -n 9; sleep 1; rm -f $f", 3),
            ("exec 9>a; /usr/bin/python3 -c 'import fcntl; fcntl.lockf(9, fcntl.LOCK_EX)'", 3),
            ("mkdir -p cache-service; echo >> cache-service/a; cat cache-service/a", 3),
            ("mkdir -p .cache; echo >> .cache/a; cat .cache/a", 0), ("mkdir -p blocks; echo >> blocks/a", 0),
            ("exec 9<a.hcl; flock -s 9", 0), ("exec 9>$TMPDIR/a; flock 9", 0),
        ] as [(String, Int32)]
    )
    func fileOfTwoMachines_isNoticed_ifTheyCanAffectEachOther(command: String, status: Int32) async throws {
        let text = """
            program "app" { command = "\(command); echo up; exec sleep 999"  replicas = 2 }
            probe "p" { of = "app"  output = "up" }
            expect { always = "passing of p = 2" }
            """
        try await file_getsItsVerdict(
            text: text,
            status: status,
            message: status == 0 ? "PASS" : "(limit: shared files)"
        )
    }

    @Test(
        .enabled(if: hasPython, "needs Python"),
        arguments: [
            ("os.makedirs('d', exist_ok=True); assert not existed", 2, "AssertionError"),
            ("os.mkdir('d')", 3, "(limit: shared files)"),
        ] as [(String, Int32, String)]
    )
    func crash_isOnlyBlamedOnASharedFolder_ifItsErrorSaysSo(code: String, status: Int32, message: String) async throws {
        let script = "import os, time; time.sleep(25); existed = os.path.exists('d'); \(code); time.sleep(999)"
        let text = """
            program "app" { command = "/usr/bin/python3 -c \\"\(script)\\""  replicas = 2 }
            duration = "1m"
            expect { that = "leader elected" }
            """
        try await file_getsItsVerdict(text: text, status: status, message: message)
    }

    @Test(
        arguments: [
            (#"at = "20s"  never = "pages > 0""#, 3), (#"at = "20s"  that = "pages > 0"  within = "30s""#, 3),
            (#"at = "20s"  that = "pages > 0"  within = "5s""#, 2), (#"never = "pages > 0""#, 2),
            (#"at = "40s"  never = "pages > 0""#, 0),
        ] as [(String, Int32)]
    )
    func titleWithFewerAlerts_decidesNoExpectation(expectation: String, status: Int32) async throws {
        let text = """
            receiver "pager" {}
            duration = "1m"
            step { at = "10s"  run = "curl -s pager -d '[FIRING:2] A'" }
            step { at = "30s"  run = "curl -s pager -d '[FIRING:1] A'" }
            expect { \(expectation) }
            """
        try await file_getsItsVerdict(text: text, status: status, message: status == 3 ? "fewer alerts" : "pages")
    }

    @Test(
        .enabled(if: hasPython, "needs Python"),
        arguments: [
            (#"check { tcp = "$HOST:$PORT"  interval = "10m" }"#, #"expect { always = "instances of web = 1" }"#, 0),
            (#"Name = "b"  Port = "$OTHER""#, #"expect { always = "instances of b = 1" }"#, 0),
            (
                #"check { tcp = "c1.node.consul:$PORT"  interval = "2s" }"#,
                #"expect { always = "instances of web = 1" }"#, 0
            ),
            (
                #"check { tcp = "c9.node.consul:$PORT"  interval = "2s" }"#,
                #"expect { always = "instances of web = 1" }"#, 2
            ),
            (
                #"check { tcp = "$HOST:$PORT"  interval = "2s" }"#,
                #"step { restart = "machine:web-1"  new_address = true  graceful = true } duration = "90s"  expect { at = "60s"  always = "instances of web = 1" }"#,
                3
            ),
            (
                #"check { tcp = "$HOSTNAME:$PORT"  interval = "2s" }"#,
                #"step { restart = "machine:web-1"  new_address = true  graceful = true } duration = "90s"  expect { at = "60s"  always = "instances of web = 1" }"#,
                0
            ),
        ] as [(String, String, Int32)]
    )
    func service_getsItsVerdict(fields: String, rest: String, status: Int32) async throws {
        let text = #"program "web" { \#(Self.server)  env = { OTHER = "81" }  service { \#(fields) } } "# + rest
        try await file_getsItsVerdict(text: text, status: status, message: status == 3 ? "(limit: new" : "instances")
    }

    @Test(.enabled(if: hasPython, "needs Python"), arguments: ["", #"config { simulation { acl = "deny" } }"#])
    func service_isChecked_andReturnsWithItsAgent(settings: String) async throws {
        let text = """
            program "web" { \(Self.server)  replicas = 2  service { check { http = "http://$HOST:$PORT/"  interval = "2s" } } }
            step "crash" { at = "2s"  crash = "web-1"  for = "10s" }
            step "wipe"  { wait = "5s"  restart = "agent:web-2"  wipe_data = true  graceful = true  down = "10s" }
            expect { during = "crash"  that = "instances of web = 1" }
            expect { after = "wipe"  that = "instances of web = 2"  within = "60s" }
            \(settings)
            """
        try await file_getsItsVerdict(text: text, status: 0, message: "PASS")
    }

    @Test func template_getsTheVariables_andKeepsOtherDollarSigns() async throws {
        write("${REPLICA} $PORT $MODE ${HOSTNAME} $${PORT} ${host} $1 $no_proxy\n", to: "a.conf")
        write("app-1 8080 test c1 ${PORT} ${host} $1 $no_proxy\n", to: "expected")
        let fields = #"template = "a.conf"  env = { MODE = "test" }"#
        let text = Self.printing("same", with: "cmp $TMPDIR/a.conf expected && echo same", fields)
        try await file_getsItsVerdict(text: text, status: 0, message: "PASS")

        write("a\n${PROT}\n", to: "a.conf")
        try await file_getsItsVerdict(text: text, status: 1, message: "a.conf:2: unknown variable PROT")
    }

    @Test(.enabled(if: TestSystem.hasProgram("setpriv"), "needs setpriv"))
    func user_runsTheProgram_orTheRunSaysWhyNot() async throws {
        let isRoot = geteuid() == 0
        let command = isRoot ? "test -w $TMPDIR/a.conf && echo I am $(id -un) $USER" : "echo I am nobody nobody"
        write("", to: "a.conf")
        chmod(folder.path, 0o755)
        let text = Self.printing("I am nobody nobody", with: command, #"user = "nobody"  template = "a.conf""#)
        try await file_getsItsVerdict(text: text, status: 0, message: isRoot ? "PASS" : "(limit: other users)")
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
            given { run = "openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=a" }
            program "web" { command = "/usr/bin/python3 server.py" }
            probe "p" {
              of = "web"  get = "https://$HOST:$PORT/"  method = "PUT"  body = "hello"
              header = { host = "shop.test"  X-Name = ["$REPLICA"] }
              contains = "shop.test,web-1,hello"
            }
            expect { that = "errors of p = 0" }
            """
        try await file_getsItsVerdict(text: text, status: 0, message: "PASS")
    }

    @Test(arguments: [("", 2), (#"agent = "c1""#, 0)] as [(String, Int32)])
    func partition_separatesAProgramFromAnInstance_unlessTheFilePlacesIt(field: String, status: Int32) async throws {
        let text = """
            instances "web" { \(field) }
            program "app" { command = "getent hosts web.service.consul | cut -d' ' -f1 > $TMPDIR/ip; exec sleep 999" }
            probe "p" { of = "app"  command = "curl -fsm1 --resolve web:7380:$(cat $TMPDIR/ip) web:7380" }
            step { at = "2s"  partition = "app"  for = "10s" }
            expect { that = "errors of p = 0" }
            """
        try await file_getsItsVerdict(text: text, status: status, message: "errors of p = 0")
    }
}
