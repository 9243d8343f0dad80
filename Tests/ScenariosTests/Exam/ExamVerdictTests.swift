// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Runs a built-in test case with a scripted program.
func examine(
    _ testCase: String,
    showsState: Bool = false,
    _ main: @escaping (ScriptedProgram) -> Void
) throws -> ExamReport.ExamCase {
    let program = try ScriptedProgram(testCase)
    program.state = showsState ? "starting" : nil
    return try program.examine { main(program) }
}

/// Programs that must not get a pass, and correct ones that resemble them.
struct ExamVerdictTests {
    @Test(arguments: Scenario.examCaseNames.filter { !["baseline", "late-agent"].contains($0) })
    func idleProgram_passesNoOutage(testCase: String) throws {
        let result = try examine(testCase, showsState: true) { $0.idle() }
        expectNotEqual(result.verdict?.name, "passed", result.message + result.details)
    }

    @Test(arguments: [true, false])
    func failingService_mustNotBlockOthers(stops: Bool) throws {
        let result = try examine("one-service", showsState: true) { $0.pollTwoServices(stopsAtError: stops) }
        expectEqual(result.findings.map(\.rule.name), stops ? ["stops at one failure"] : [])
    }

    @Test(arguments: Scenario.examCaseNames)
    func correctProgram_passesEveryTestCase(testCase: String) throws {
        let result = try examine(testCase, showsState: testCase == "gone") { program in
            let testbed = program.testbed
            program.timeout = .seconds(15)
            program.watch("passing&near=_agent&wait=10s")
            program.register()
            program.every(.seconds(5)) {
                program.send("GET", "/v1/health/service/api?passing")
                testbed.lookUp("api.service.consul", at: program.agent, within: .seconds(1)) { _, _ in }
            }
            // The caller never trusts an empty list, and the leader would overwrite the state.
            if testCase != "gone" {
                ServiceCaller(nil, testbed).begin()
                program.lead(report: Self.writeWhileLeading(program))
            }
        }

        expectEqual(result.verdict?.name, "passed", result.message + result.details)
    }

    // MARK: Locks

    private static func writeWhileLeading(_ program: ScriptedProgram) -> (Bool, String) -> String {
        { isLeader, _ in
            if isLeader {
                program.send("PUT", "/v1/kv/progress")
            }
            return ""
        }
    }

    @Test(arguments: ["0s", "5s", "15s"])
    func rival_takesTheLostLock(lockDelay: String) throws {
        let result = try examine("session-gone", showsState: true) {
            $0.lead(stepsDown: false, lockDelay: lockDelay)
        }
        expectEqual(result.verdict?.name, "failed")
        expect(result.message, contains: "keeps a lost lock")
    }

    @Test(arguments: [true, false])
    func leaderThatNeverStepsDown_failsOrIsNotChecked(showsState: Bool) throws {
        let result = try examine("session-gone", showsState: showsState) { $0.lead(stepsDown: false) }
        expectEqual(result.outcome, showsState ? "failed" : "not checked", result.message)
        expect(result.details, contains: showsState ? "reports that it is the leader" : "with -state")
    }

    @Test(arguments: [
        (true, "leader={leader}", "passed"),
        (false, "busy={leader} {session}", "not checked"),
        (false, "is_leader={leader} {session}", "failed"),
    ])
    func state_isEvidence_onlyIfItFollowsTheLock(stepsDown: Bool, format: String, verdict: String) throws {
        let result = try examine("session-gone", showsState: true) { program in
            program.send("PUT", "/v1/kv/started")
            program.lead(stepsDown: stepsDown) {
                format.replacing("{leader}", with: "\($0)").replacing("{session}", with: $1)
            }
        }
        expectEqual(result.outcome, verdict, result.message)
    }

    @Test(arguments: [true, false])
    func transaction_isNotTakenForARelease(stepsDown: Bool) throws {
        let result = try examine("session-gone", showsState: true) { program in
            program.lead(stepsDown: stepsDown)
            program.every(.milliseconds(700)) {
                program.send("PUT", "/v1/txn", #"[{"KV": {"Verb": "set", "Key": "progress"}}]"#)
            }
        }
        expectEqual(result.verdict?.name, stepsDown ? "passed" : "failed", result.message)
    }

    @Test func programWithoutALockToLose_isNotChecked() throws {
        let result = try examine("session-gone") { program in
            program.send("PUT", "/v1/session/create", #"{"TTL": "15s"}"#) { response in
                let session = response.json.text("ID")
                program.poll("PUT", "/v1/session/renew/" + session)
                program.send("PUT", "/v1/kv/lock?acquire=" + session) { _ in
                    program.testbed.after(.milliseconds(900)) { program.send("PUT", "/v1/kv/lock?release=" + session) }
                }
            }
        }
        expect(result.details, contains: "holds its lock too briefly")
    }

    // MARK: Missing evidence

    @Test func lookupWithoutState_isNotChecked() throws {
        try expectEqual(examine("dead-instance") { $0.watch() }.outcome, "not checked")
    }

    @Test(arguments: ["dead-instance", "gone"])
    func unrelatedChangeOfTheState_isNoEvidence(testCase: String) throws {
        let result = try examine(testCase, showsState: true) { program in
            program.poll("GET", "/v1/health/service/web") { program.state = "web-1 web-2 web-3 at \($0.indexOrZero)" }
        }
        expectEqual(result.outcome, "failed")
    }

    @Test func freeze_waitsForARarePoll() throws {
        let result = try examine("frozen") { program in
            program.timeout = .seconds(3_600)
            program.readKey(every: .seconds(60))
        }
        expect(result.verdict?.description ?? "", contains: "FAIL: no timeout")
    }

    @Test(arguments: [true, false])
    func queryThatOutlastsTheFreeze_isNotChecked(watchesKey: Bool) throws {
        let result = try examine("frozen") { program in
            program.timeout = .seconds(330)
            if watchesKey {
                program.watchKey(wait: "5m")
            } else {
                program.watch("passing")
            }
        }
        expectEqual(result.verdict?.name, "passed", result.message + result.details)
        expect(result.details, contains: "would need a freeze of")
    }

    @Test func ttlThatOutlastsTheBaseline_isAwaited() throws {
        let result = try examine("baseline") { program in
            program.readKey()
            program.register(ttl: 60, heartbeat: 90)
        }
        expect(result.verdict?.description ?? "", contains: "FAIL: misses heartbeats")
    }

    @Test func writerThatStopsAtAnError_fails() throws {
        let result = try examine("one-rejection") { program in
            var isAlive = true
            program.every(.seconds(1)) {
                if isAlive {
                    program.send("PUT", "/v1/kv/color") { isAlive = $0.status == 200 }
                }
            }
        }
        expect(result.verdict?.description ?? "", contains: "FAIL: recovers slowly")
    }

    @Test(arguments: [
        (#"step { for = "5s"  wire = { match = { path = "/v1/kv/typo" }  action = "reset" } }"#, "inconclusive"),
        (#"step { for = "5s"  wire = { match = { path = "/v1/kv/color" }  action = "reset" } }"#, "passed"),
        (#"expect { never = "value of typo = red" }"#, "inconclusive"),
        (#"given { fail = "txn-conflict" }"#, "inconclusive"),
        (#"duration = "20s"  step { wait = "5m"  crash = "all" }"#, "inconclusive"),
        (#"load "others" { writers = 1  keys = "k/" }"#, "inconclusive"),
        (#"step { at = "1s"  for = "5s"  crash = "all" }  expect { always = "leader elected" }"#, "failed"),
    ])
    func customTestCase_passes_onlyIfItRanAsWritten(text: String, verdict: String) throws {
        let program = try ScriptedProgram(Scenario(parsing: "servers = 1\n" + text))
        let result = try program.examine { program.readKey() }
        expectEqual(result.verdict?.name, verdict, result.message)
    }

    @Test func testCase_isInconclusive_whenTheJournalOverflows() throws {
        let program = try ScriptedProgram("no-leader")
        program.subject.journalCapacity = 40
        let result = try program.examine { program.readKey() }
        expect(result.verdict?.description ?? "", contains: "INCONCLUSIVE: the journal kept only 40 requests")
    }

    @Test func pass_saysThatRetriesAtAClosedPortAreNotChecked() throws {
        let result = try examine("connection-refused") { program in
            program.testbed.cluster.journal.hasAllRefusals = false
            program.readKey()
        }
        let report = ExamReport(program: "poller", testCases: [result], duration: .zero)
        expectEqual(report.verdict.description, "PASS: 1 test case, 1 passed; not checked: no back-off")
    }

    @Test func knownFailure_hidesNoOtherRegression() throws {
        func report(_ extra: String) throws -> ExamReport {
            let program = try ScriptedProgram(Scenario(parsing: "servers = 1\n" + extra))
            let result = try program.examine {
                program.readKey()
                program.poll("PUT", "/v1/agent/check/pass/typo")
            }
            return ExamReport(program: "poller", testCases: [result], duration: .zero)
        }

        let baseline = try report("").json
        let violated = try report(#"expect { journal = { at_most = 1 } }"#)
        try expectEqual(violated.verdict(since: baseline).name, "failed")
        try expectEqual(violated.verdict(since: violated.json).name, "passed")
        try expectEqual(report(#"given { fail = "txn-conflict" }"#).verdict(since: baseline).name, "inconclusive")
    }

    // MARK: False alarms and messages

    @Test(arguments: ["traefik", "haproxy"])
    func client_mayStopQueryingWhatIsGone(name: String) throws {
        let load = try Load(name, .like(ClientKind(named: name), service: "web"))
        let report = try ExamReport(examining: load, in: [Scenario(examCase: "gone")])
        expect(report.verdict.isPass, "\(report)")
    }

    /// Each deregistration raises the index of plain reads for an empty service, but not that of blocking queries.
    @Test func indexFromAPlainRead_isNotStale() throws {
        let result = try examine("starts-empty") { program in
            program.watch()
            program.every(.seconds(20)) {
                program.send("PUT", "/v1/agent/service/register", #"{"Name": "job"}"#) { _ in
                    program.send("PUT", "/v1/agent/service/deregister/job")
                }
            }
        }
        expectEqual(result.verdict?.name, "passed", result.message + result.details)

    }
}
