// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// The machines of replicas and instances, and the fields that describe them.
struct MachineTests {
    private static let program = #"program "app" { command = "true"  replicas = 2 } "#

    @Test(arguments: [
        (#"instances "web" { count = 3 }"#, "c1 c2 c3"),
        (#"instances "db" {} instances "web" { count = 2 }"#, "c1 c2 c3"),
        (program + #"instances "web" { count = 2 }"#, "c3 c4"),
        (program + #"clients = 2  instances "web" { count = 2 }"#, "c3 c4"),
        (#"program "app" { command = "true"  agent = "c2" } instances "web" {}"#, "c3"),
        (program + #"datacenters = "dc1=3+4"  instances "web" { count = 2 }"#, "c3 c4"),
        (program + #"datacenters = "dc1=3+1,dc2=1+1"  instances "web" { count = 2 }"#, "c2 c3"),
        // The file places them.
        (#"clients = 2  instances "web" { count = 3 }"#, "c1 c2 c1"),
        (program + #"instances "web" { count = 3  agent = "c2,s1" }"#, "c2 s1 c2"),
    ])
    func instances_getMachinesOfTheirOwn(text: String, agents: String) throws {
        let testbed = try Scenario(parsing: text).makeTestbed(seed: 1)
        defer { testbed.cancelTimers() }
        let names = testbed.cluster.instances.all.map { testbed.agents[$0.agent].name }
        expectEqual(names.joined(separator: " "), agents)
    }

    @Test func scaling_usesFurtherMachines() throws {
        let text = """
            instances "web" { count = 1 }
            step { scale = "web"  count = 3 }
            step "crash" { wait = "30s"  crash = "c1"  for = "90s" }
            expect { during = "crash"  that = "instances of web = 2" }
            """
        let run = try Scenario(parsing: text).run()
        expect(run.passed, "\(run)")
    }

    @Test(arguments: [
        (#"instances "web" { agent = "c9" }"#, #"its datacenter has no agent "c9""#),
        (#"program "a" { command = "true"  user = "no-such-user" }"#, #"1:33: user: this machine has no user"#),
        (#"program "a" { command = "true"  template = "/no/such/file" }"#, "template: /no/such/file is not a readable"),
        (#"program "a" { command = "true"  template = "/dev/zero" }"#, "/dev/zero is not a readable file"),
        (#"program "a" { command = "true"  service { prot = 1 } }"#, "prot"),
        (#"program "a" { command = "true"  service { check { http = "http://a" } } }"#, "Interval must be > 0"),
        (#"program "a" { command = "true"  template { source = "a" } }"#, "must be a name or a list of names"),
        (#"program "a" { command = "true"  service = "web" }"#, "service: must be a block"),
        (program + #"step { signal = "SIGSTOP"  to = "app" }"#, "SIGHUP"),
        (program + #"step { signal = "SIGHUP"  to = "c1" }"#, #"unknown program "c1""#),
        (program + #"given { signal = "SIGHUP"  to = "app" }"#, "use a step"),
        (program + #"probe "p" { of = "app"  output = "a"  body = "b" }"#, "body: only applies to get"),
        (program + #"probe "p" { of = "app"  get = "/"  method = "post" }"#, "such as POST"),
        (program + #"probe "p" { of = "app"  get = "/"  header = { A = "b\r\nC: d" } }"#, "must be names with values"),
        (program + #"probe "p" { of = "app"  get = "/"  status = 302 }"#, "follows redirects"),
        ("services:\n  web:\n    image: nginx\n", "is a Compose file"),
    ])
    func file_isRejected(text: String, message: String) {
        let error = #expect(throws: FakeConsulError.self) { try Scenario(parsing: text).check() }
        expect(error?.description ?? "", contains: message)
    }

    @Test func text_keepsTheFields() throws {
        let text = """
            start_time = "2030-01-02T03:04:05Z"
            program "a" { command = "true"  starts_in = "3s"  user = "root"  template = ["a", "b"]  service { port = 1 } }
            probe "p" { of = "a"  get = "/"  method = "PUT"  header = { A = "b" }  body = "c" }
            step { signal = "SIGHUP"  to = "a" }
            """
        let written = try Scenario(parsing: text).text
        for part in [
            "2030-01-02T03:04:05Z", "starts_in", "root", #"["a", "b"]"#, "port = 1", "PUT", #"A = "b""#, "SIGHUP",
        ] {
            expect(written, contains: part)
        }
        expectEqual(try Scenario(parsing: written).text, written)
    }
}
