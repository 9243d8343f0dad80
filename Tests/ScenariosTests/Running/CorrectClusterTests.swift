// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import Scenarios

/// Neither the runner's own data nor its final healing decides a verdict.
struct CorrectClusterTests {
    private static let web = #"given { register = "web"  instances = 2 } "#
    private static let wipe = #"step { restart = "c1"  wipe_data = true  down = "30s" } "#
    private static let writers = #"load "a" { writers = 1  keys = "a/"  rate = "1/s" } "#

    private func run(_ parts: String...) throws -> ScenarioRun {
        try Scenario(parsing: "servers = 3\nclients = 2\nduration = \"2m\"\n" + parts.joined(separator: "\n")).run()
    }

    @Test(
        arguments: [
            (#"step { at = "5s"  restart = "c1" }"#, 2),
            (#"step { at = "5s"  restart = "clients"  graceful = true }"#, 2),
            (#"step { at = "5s"  crash = "machine:c1"  for = "30s" }"#, 2),
            (#"step { at = "5s"  upgrade = "clients"  to = "2.0" }"#, 2),
            (#"step { register = "web"  instances = 3  deregisters_after = "1m" } step { restart = "c1" }"#, 3),
            (wipe + #"step { register = "web" } step { restart = "c1" }"#, 2),
            (#"step { mark = "web"  status = "critical" } step { register = "web" } step { restart = "c1" }"#, 0),
            (wipe, 1),
        ] as [(String, Int)]
    )
    func registeredInstances_keepTheirStatus(steps: String, passing: Int) throws {
        let run = try run(Self.web, steps, #"expect { that = "instances of web = \#(passing)" }"#)
        expect(run.passed, "\(run)")
    }

    @Test func sourcesOfOneService_doNotReplaceEachOthersInstances() throws {
        let run = try run(
            #"given { register = "web"  instances = 3 }"#,
            #"instances "web" { count = 2 }"#,
            #"load "a" { registrars = 2  service = "web" }"#,
            #"load "b" { registrars = 2  service = "web" }"#,
            #"step { at = "30s"  stop = "b" }"#,
            #"expect { that = "instances of web = 7" }"#,
            #"expect { always = "missing of a = 0" }"#,
            #"expect { that = "missing of b = 2" }"#
        )
        expect(run.passed, "\(run)")
    }

    @Test(arguments: [
        #"that = "no leader""#,
        #"at = "1m"  always = "no leader""#,
        #"at = "1m"  never = "leader elected""#,
        #"that = "no leader"  within = "8s""#,
        #"that = "elections = 0""#,
        #"at = "1m"  that = "errors of a = 100%""#,
        #"at = "1m"  always = "holders of b = 0""#,
        #"at = "1m"  journal = { match = { path = "/v1/kv/a/*"  status = 200 }  exactly = 0 }"#,
    ])
    func lastingDamage_passes(expectation: String) throws {
        let lockers = #"load "b" { lockers = 1  lock = "b"  hold_time = "10m" }"#
        let run = try run(Self.writers, lockers, #"step { at = "5s"  crash = "s2,s3" }"#, "expect { \(expectation) }")
        expect(run.passed, "\(run)")
    }

    @Test(arguments: [
        (#"that = "leader elected""#, "failed"),
        (#"that = "elections >= 1""#, "failed"),
        (#"at = "1m"  journal = { match = { path = "/v1/kv/a/*"  status = 200 }  at_least = 1 }"#, "failed"),
        (#"at = "121s"  that = "leader elected"  within = "1m""#, "inconclusive"),
    ])
    func recoveryByTheHealing_doesNotCount(expectation: String, verdict: String) throws {
        let load = #"load "a" { writers = 20  keys = "a/"  rate = "1/s" }"#
        let run = try run(load, #"step { at = "5s"  crash = "s2,s3" }"#, "expect { \(expectation) }")
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    /// With these seeds, the election comes more than ten seconds after the crash.
    @Test(arguments: [("leader", 0, "failed"), ("leader", 1, "passed"), ("servers", 0, "passed")], [2, 5] as [UInt64])
    func election_counts_whenTheLastStepHasCausedIt(row: (String, Int, String), seed: UInt64) throws {
        let (crashed, elections, verdict) = row
        let step = #"step { at = "5s"  crash = "\#(crashed)" }"#
        let scenario = try Scenario(parsing: #"servers = 3  \#(step)  expect { that = "elections = \#(elections)" }"#)
        let run = try scenario.run(seed: seed)
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    @Test func clientAtANewAddress_isNamedAsTheCause_whenGossipRejectsIt() throws {
        let run = try run(#"step { at = "5s"  restart = "c1"  new_address = true }"#)
        expect(run.failures.joined(), contains: "does not see c1, whose name gossip knows at another address")
    }

    @Test func shrinking_keepsTheReasonForNotConverging() throws {
        let moved = try run(#"step { at = "5s"  restart = "c1"  new_address = true }"#)
        let stopped = try run(#"step { at = "5s"  request = "PUT /v1/agent/leave"  to = "c1" }"#)
        expect(stopped.failures.joined(), contains: "did not converge")
        expectNotEqual(moved.firstFailure, stopped.firstFailure)
    }

    @Test func failure_showsTheValueBeforeTheHealing() throws {
        let crash = #"step { at = "5s"  crash = "clients" }"#
        let run = try run(Self.web, crash, #"expect { that = "instances of web = 1" }"#)
        expectEqual(run.failures, ["instances of web = 1 (got 0)"])
    }

    @Test func requestsAfterTheDuration_doNotCount() throws {
        let run = try run(Self.writers, #"expect { that = "requests of a <= 120" }"#)
        expect(run.passed, "\(run)")
    }

    @Test func twoHolders_afterTheHealing_doNotCount() throws {
        let run = try run(
            #"load "a" { lockers = 2  lock = "a"  hold_time = "10m"  misbehavior = "keeps a lost lock" }"#,
            #"step { at = "10s"  stop = "a"  clients = 1 }"#,
            #"expect { always = "holders of a <= 1" }"#
        )
        expectEqual(run.failures, [])
    }
}
