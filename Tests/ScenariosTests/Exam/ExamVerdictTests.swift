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

/// Every rule has a correct subject that passes, a buggy one that fails, and an idle one that doesn't pass.
struct ExamRuleSubjectTests {
    private struct Row: Sendable {
        let testCase: String
        let showsState: Bool
        let main: @Sendable (ScriptedProgram, _ hasBug: Bool) -> Void

        init(_ testCase: String, showsState: Bool = false, _ main: @escaping @Sendable (ScriptedProgram, Bool) -> Void)
        {
            self.testCase = testCase
            self.showsState = showsState
            self.main = main
        }

        init(_ testCase: String, caller bug: ServiceCaller.Misbehavior) {
            self.init(testCase) { ServiceCaller($1 ? bug : nil, $0.testbed).begin() }
        }
    }

    private static let rows: [String: Row] = [
        "exits": Row("one-rejection") { program, hasBug in
            program.poll("GET", "/v1/kv/color") { response in
                if hasBug, response.status == 429 {
                    program.exit(1, "")
                }
            }
        },
        "no back-off": Row("no-leader") { $0.readKey(retryDelay: .milliseconds($1 ? 50 : 1_000)) },
        "no timeout": Row("frozen") { program, hasBug in
            program.timeout = .seconds(hasBug ? 600 : 10)
            program.readKey()
        },
        "ignores an index that goes back": Row("starts-empty") { $0.watch(resetsIndex: !$1) },
        "keeps a lost lock": Row("session-gone", showsState: true) { $0.lead(stepsDown: !$1) },
        "does not reacquire its lock": Row("session-gone", showsState: true) { $0.work(bug: $1 ? .keepsSession : nil) },
        "does not restore its checks": Row("unknown-service") { $0.register(forgetsCheck: $1) },
        "misses updates": Row("no-leader", showsState: true) { $0.watchKey(bug: $1 ? .keepsFirstValue : nil) },
        "registers once": Row("unknown-service") { $0.register(onlyOnce: $1) },
        "misses heartbeats": Row("baseline") { $0.register(heartbeat: $1 ? 20 : 5) },
        "recovers slowly": Row("no-leader") { $0.readKey(retryDelay: .seconds($1 ? 120 : 5)) },
        "forgets its state": Row("no-leader", showsState: true) { program, hasBug in
            program.poll("GET", "/v1/kv/color") { response in
                if hasBug, response.status == 500 {
                    program.state = "lost"
                }
            }
        },
        "stops at one failure": Row("one-service", showsState: true) { $0.pollTwoServices(stopsAtError: $1) },
        "trusts dead instances": Row("gone", showsState: true) { program, hasBug in
            program.watch { !hasBug || $0.json.elements.count == 3 }
        },
        "ignores health checks": Row("dead-instance", showsState: true) {
            $0.watch($1 ? "wait=10s" : "passing&wait=10s")
        },
        "sends failing requests": Row("baseline") { $0.poll("PUT", $1 ? "/v1/agent/check/pass/typo" : "/v1/kv/color") },
        "sends too many requests": Row("baseline") { $0.readKey(every: .milliseconds($1 ? 30 : 1_000)) },
        "calls dead instances": Row("dead-instance", caller: .keepsDead),
        "calls one instance only": Row("baseline", caller: .callsOne),
        "forgets instances that return": Row("returned-instance", caller: .neverReturns),
        "waits for a silent instance": Row("silent-instance", caller: .waitsForever),
        "tries no other instance": Row("refusing-instance", caller: .givesUp),
        "stops calling healthy instances": Row("empty-list", caller: .trustsEmptyList),
        "fails in deployments": Row("deployment", caller: .keepsAddresses),
    ]

    @Test func everyRule_hasSubjects() {
        expectEqual(Self.rows.keys.sorted(), ExamRule.all.map(\.name).sorted())
    }

    @Test(arguments: ExamRule.all.map(\.name))
    func rule_passesOnlyTheCorrectSubject(rule: String) throws {
        let row = try require(Self.rows[rule])
        let correct = try examine(row.testCase, showsState: row.showsState) { row.main($0, false) }
        expectEqual(correct.verdict?.name, "passed", correct.message)
        expectEqual(correct.ruleResults.first { $0.rule.name == rule }?.verdict.name, "passed")
        expectEqual(correct.warnings, [])

        let buggy = try examine(row.testCase, showsState: row.showsState) { row.main($0, true) }
        expectEqual(buggy.verdict?.name, "failed", buggy.message)
        expectEqual(buggy.ruleResults.filter(\.verdict.isFailure).map(\.rule.name), [rule], buggy.message)

        let idle = try examine(row.testCase, showsState: row.showsState) { $0.idle() }
        expectEqual(idle.verdict?.isPass, false, idle.message)
        expectEqual(idle.ruleResults.filter(\.verdict.isPass).map(\.rule.name), [])
    }
}

/// Programs that must not get a pass, and correct ones that resemble them.
struct ExamVerdictTests {
    @Test(arguments: Scenario.examCaseNames)
    func idleProgram_passesNoTestCase(testCase: String) throws {
        let result = try examine(testCase, showsState: true) { $0.idle() }
        expectEqual(result.verdict?.isPass, false, result.message)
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

        expectEqual(result.verdict?.name, "passed", result.message)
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
        let result = try examine("session-gone") {
            $0.lead(stepsDown: false, lockDelay: lockDelay, report: Self.writeWhileLeading($0))
        }
        expectEqual(result.verdict?.name, "failed")
        expect(result.message, contains: "even after a rival has taken it")
    }

    @Test(arguments: ["session-gone", "no-leader", "agent-restart"], [true, false])
    func leaderThatNeverStepsDown_doesNotPass(testCase: String, showsState: Bool) throws {
        let result = try examine(testCase, showsState: showsState) { $0.lead(stepsDown: false) }
        expectEqual(result.verdict?.name, showsState ? "failed" : "inconclusive", result.message)
        expect(result.message, contains: showsState ? "reports that it is the leader" : "with -state")
    }

    @Test(arguments: [
        (true, "busy={leader}", "passed"),
        (false, "busy={leader}", "inconclusive"),
        (false, "busy={leader} {session}", "inconclusive"),
        (false, "is_leader={leader} {session}", "failed"),
    ])
    func state_isEvidence_onlyIfItFollowsTheLock(stepsDown: Bool, format: String, verdict: String) throws {
        let result = try examine("session-gone", showsState: true) { program in
            program.send("PUT", "/v1/kv/started")
            program.lead(stepsDown: stepsDown) {
                format.replacing("{leader}", with: "\($0)").replacing("{session}", with: $1)
            }
        }
        expectEqual(result.verdict?.name, verdict, result.message)
    }

    @Test(arguments: ["session-gone", "agent-restart"], [true, false])
    func transaction_isNotTakenForARelease(testCase: String, stepsDown: Bool) throws {
        let result = try examine(testCase, showsState: true) { program in
            program.lead(stepsDown: stepsDown)
            program.every(.milliseconds(700)) {
                program.send("PUT", "/v1/txn", #"[{"KV": {"Verb": "set", "Key": "progress"}}]"#)
            }
        }
        expectEqual(result.verdict?.name, stepsDown ? "passed" : "failed", result.message)
    }

    @Test func programWithoutALockToLose_isInconclusive() throws {
        let result = try examine("session-gone") { program in
            program.send("PUT", "/v1/session/create", #"{"TTL": "15s"}"#) { response in
                let session = response.json.text("ID")
                program.poll("PUT", "/v1/session/renew/" + session)
                program.send("PUT", "/v1/kv/lock?acquire=" + session) { _ in
                    program.testbed.after(.milliseconds(900)) { program.send("PUT", "/v1/kv/lock?release=" + session) }
                }
            }
        }
        expect(result.verdict?.description ?? "", contains: "INCONCLUSIVE: the program held no lock")
    }

    // MARK: Missing evidence

    @Test(arguments: [("passing=1", "passed"), ("passing=false", "inconclusive"), ("stale", "inconclusive")])
    func lookupWithoutState_passes_onlyIfConsulFiltersIt(query: String, verdict: String) throws {
        let result = try examine("dead-instance") { $0.watch(query + "&wait=10s") }
        expectEqual(result.verdict?.name, verdict, result.message)
    }

    @Test(arguments: ["dead-instance", "gone"])
    func unrelatedChangeOfTheState_isNoEvidence(testCase: String) throws {
        let result = try examine(testCase, showsState: true) { program in
            program.poll("GET", "/v1/health/service/web") { program.state = "web-1 web-2 web-3 at \($0.indexOrZero)" }
        }
        expect(result.verdict?.description ?? "", contains: "INCONCLUSIVE: the state changed, but still has web-")
    }

    @Test func pollLateInTheFreeze_isInconclusive() throws {
        let result = try examine("frozen") { program in
            program.timeout = .seconds(3_600)
            program.readKey(every: .seconds(60))
        }
        expect(result.verdict?.description ?? "", contains: "INCONCLUSIVE: the freeze ended before")
    }

    @Test(arguments: [true, false])
    func queryThatOutlastsTheFreeze_passesWithAWarning(watchesKey: Bool) throws {
        let result = try examine("frozen") { program in
            program.timeout = .seconds(330)
            if watchesKey {
                program.watchKey(wait: "5m")
            } else {
                program.watch("passing")
            }
        }
        expectEqual(result.verdict?.name, "passed", result.message)
        expect(result.message, contains: "warning: the freeze ended before")
    }

    @Test func ttlThatOutlastsTheBaseline_isInconclusive() throws {
        let result = try examine("baseline") { program in
            program.readKey()
            program.register(ttl: 120, heartbeat: 180)
        }
        expect(result.verdict?.description ?? "", contains: "INCONCLUSIVE: a TTL check got no heartbeat")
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
        expect(result.verdict?.description ?? "", contains: "FAIL: PUT /v1/kv/color has not succeeded")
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

    @Test func testCase_isInconclusive_withoutRules() throws {
        let program = try ScriptedProgram("baseline")
        for index in program.rules.indices {
            program.rules[index].isDisabled = true
        }
        try expectEqual(program.examine { program.readKey() }.verdict?.name, "inconclusive")
    }

    @Test func testCase_isInconclusive_whenTheJournalOverflows() throws {
        let program = try ScriptedProgram("no-leader")
        program.subject.journalCapacity = 40
        let result = try program.examine { program.readKey() }
        expect(result.verdict?.description ?? "", contains: "INCONCLUSIVE: the journal kept only 40 requests")
    }

    @Test func pass_saysThatRetriesAtAClosedPortAreNotChecked() throws {
        let result = try examine("connection-refused") { $0.readKey() }
        let report = ExamReport(program: "poller", testCases: [result], duration: .zero)
        expect(result.message, contains: "back-off is not checked")
        expectEqual(report.verdict.description, "PASS: 1 test case, 1 passed; back-off at a closed port is not checked")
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
        expectEqual(result.verdict?.name, "passed", result.message)
        expect(result.message, contains: "resets its index")
    }

    @Test func valueBetweenTheThresholds_isAWarningOnAPass() throws {
        let result = try examine("baseline") { $0.readKey(every: .milliseconds(200)) }
        let report = ExamReport(program: "poller", testCases: [result], duration: .zero)
        expectEqual(report.verdict.description, "PASS: 1 test case, 1 passed, 1 of them with warnings")
        expect(report.description, contains: "Warning: sends too many requests (baseline)")
    }

    @Test func stateDifference_showsWhatChanged() {
        let start = #"{"backends": ["provider-1", "provider-2", "provider-3"], "leader": "#
        expectEqual(
            StateText.difference(from: start + "true}", to: start + "false}"),
            #"...-3"], "leader": true} -> ...-3"], "leader": false}"#
        )
        expectEqual(StateText.difference(from: "a a", to: "a"), "a a -> a")
        expectEqual(StateText.difference(from: "a", to: ""), "a -> nothing")
    }
}
