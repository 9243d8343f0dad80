// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// The parts of programs and probes that need no process. The cases in `fixtures/scenarios` run them.
struct ProgramFileTests {
    private static let file = """
        program "worker" { command = "./worker"  replicas = 2  env = { A = "b", N = 1 } }
        probe "leading" { of = "worker"  get = "/status"  contains = "leader" }
        step "change" { put = "a" }

        """

    @Test(arguments: [
        (#"program "b" { comand = "b" }"#, "did you mean"),
        (#"program "b" { command = "b"  after = "wroker" }"#, "did you mean"),
        (#"program "b" { command = "b"  after = ["worker", "b"] }"#, "circular"),
        (#"program "b" { command = "b"  agent = "c9" }"#, "no agent matches"),
        (#"program "b" { command = "b"  env = ["A=b"] }"#, "names with values"),
        (#"program "client" { command = "b" }"#, "my-client"),
        (#"program "c1" { command = "b" }"#, "an agent"),
        (#"program "worker-1" { command = "b" }"#, "already the name"),
        (#"probe "b" { of = "wroker"  get = "/" }"#, "did you mean"),
        (#"probe "b" { of = "worker"  get = "status" }"#, ":8080/status"),
        (#"probe "b" { of = "worker"  file = "state" }"#, "$TMPDIR"),
        (#"probe "b" { of = "worker"  get = "/"  rate = "1000/s" }"#, "could overlap"),
        (#"step { crash = "worker-3" }"#, "did you mean"),
        (#"step { stop = "worker-1" }"#, "use leave"),
        (#"step { fill_disk = "worker-1" }"#, "agent:worker-1"),
        (#"step { crash = "worker"  rolling = true }"#, "needs for"),
        (#"step { crash = "worker"  ramp = 3  for = "3s" }"#, "a latency"),
        (#"expect { always = "passing of leadng <= 1" }"#, "did you mean"),
        (#"expect { that = "requests of wroker < 5/s" }"#, "did you mean"),
        (#"expect { that = "p95 of leading < 10s" }"#, "longer timeout"),
        (#"expect { during = "chnge"  that = "no leader" }"#, "did you mean"),
        (#"expect { during = "change"  that = "no leader" }"#, "use after"),
        (#"expect { rules = true  without = ["no timout"] }"#, "no timeout"),
    ])
    func mistake_getsItsLineAndASuggestion(line: String, suggestion: String) {
        let error = #expect(throws: FakeConsulError.self) { try Scenario(parsing: Self.file + line).check() }
        expect(error?.description ?? "", hasPrefix: "4:")
        expect(error?.description ?? "", contains: suggestion)
    }

    @Test func callers_cannotReachAForwardedProgram() {
        let text = #"instances "a" { forward = "127.0.0.1:8080" } load "b" { callers = 1  service = "a" }"#
        let error = #expect(throws: FakeConsulError.self) { try Scenario(parsing: text).check() }
        expect(error?.description ?? "", contains: "call it with a probe")
    }

    @Test func text_isTheSameScenario_inAnyFolder() throws {
        let rest =
            #"step "a" { restart = "worker"  rolling = "5s" } expect { during = "a"  that = "p99.9 of leading < 1s" }"#
        let scenario = try Scenario(parsing: Self.file + rest + " expect { rules = true }", name: "/usr/a.hcl")
        expectEqual(scenario.directory, "/usr")
        try expectEqual(Scenario(parsing: scenario.text, name: "/b.hcl").json, scenario.json)
    }

    @Test(arguments: [
        ("", 200, "a\nb\n", "passes with 2 lines: a\nb"),
        (#"contains = "b""#, 200, "a\nb", "passes with 1 line: a\nb"),
        (#"contains = "c""#, 200, "a", "fails with 0 lines: a"),
        ("", 503, "a", "fails with 1 line: a"),
        ("status = 503", 503, "a", "passes with 1 line: a"),
        (#"json = "a.1.b""#, 200, #"{"a":[0,{"b":true}]}"#, "passes with 1 line: true"),
        (#"json = ".a""#, 200, #"{"a":["x","y"]}"#, "passes with 2 lines: x\ny"),
        (#"json = "a.2""#, 200, #"{"a":[]}"#, "fails with 0 lines: nil"),
    ])
    func probe_testsAReading(fields: String, status: Int, text: String, result: String) throws {
        let probe = try Scenario(parsing: Self.file + #"probe "b" { of = "worker"  get = "/"  \#(fields) }"#).probes[1]
        let sample = probe.test(Replica.Reading(text: text, status: status))
        let verb = sample.failure == nil ? "passes" : "fails"
        expectEqual("\(verb) with \(counted(sample.matchingLines, "line")): \(sample.value ?? "nil")", result)
    }

    @Test func onlyASimpleCommand_replacesItsShell() {
        for command in ["./a --b 'c; d' 2>&1", #"a "$(b)" \; c"#] {
            expectEqual(ShellCommand.replacingTheShell(command), "exec " + command)
        }
        for command in ["a && b", "a | b", "a\nb", "exec a", "exit 1", "A=b exec c", #"A="b c" D= exec e"#] {
            expectEqual(ShellCommand.replacingTheShell(command), command)
        }
        expectEqual(ShellCommand.replacingTheShell("A=b c\n"), "exec env A=b c")
        expectEqual(ShellCommand.expand("$A ${A}B $AB ${A $", with: ["A=1", "A=2"]), "1 1B $AB ${A $")
    }

    @Test func instances_ofOneService_canBeInTwoDatacenters_butNotTwiceInOne() throws {
        let first = #"datacenters = "dc1=1,dc2=1"  instances "web" { datacenter = "dc1" } "#
        let scenario = try Scenario(parsing: first + #"instances "web" { datacenter = "dc2"  count = 2 }"#)
        try expectEqual(scenario.makeTestbed(seed: 1).state.instanceCount, 3)
        expectNil(try? Scenario(parsing: first + #"instances "web" { datacenter = "dc1" }"#))
    }
}
