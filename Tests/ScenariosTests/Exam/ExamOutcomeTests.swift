// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// The state in which a program ends up after a fault.
struct ExamOutcomeTests {
    private func expectFailure(of rule: String?, in result: ExamReport.ExamCase, saying text: String = "") {
        let context = "\(result.name): \(result.message) \(result.details)"
        expectEqual(result.verdict?.name, rule == nil ? "passed" : "failed", context)
        expectEqual(
            result.findings.filter { $0.severity != .notChecked }.map(\.rule.name).unique,
            rule.map { [$0] } ?? [],
            context
        )
        expect(text.isEmpty || result.details.contains(text), context)
    }

    // MARK: Locks

    @Test(
        arguments: [
            (.keepsSession, "", "agent-restart", "which is gone"),
            (.keepsSession, "15s", "connection-refused", "which is gone"),
            (.givesUp, "15s", "session-gone", "no contender acquires lock"),
            (.leaksSession, "", "no-leader", "a session that is no longer used"),
            (.staysFollower, "15s", "session-gone", "reports that it is not the leader"),
        ] as [(ScriptedProgram.WorkerBug, String, String, String)]
    )
    func workerThatNeverLeadsAgain_fails(
        bug: ScriptedProgram.WorkerBug,
        ttl: String,
        testCase: String,
        text: String
    ) throws {
        let result = try examine(testCase, showsState: true) { $0.work(ttl: ttl, bug: bug) }
        expectFailure(of: "does not reacquire its lock", in: result, saying: text)
        try expectFailure(of: nil, in: examine(testCase, showsState: true) { $0.work(ttl: ttl) })
    }

    @Test func abandonedSession_getsTimeToExpire() throws {
        let result = try examine("no-leader", showsState: true) {
            $0.work(ttl: "70s", lockDelay: 30, bug: .leaksSession)
        }
        expectFailure(of: nil, in: result)
    }

    @Test(
        arguments: ["connection-refused", "frozen"],
        [(0, 14, false), (1, 14, false), (15, 30, false), (5, 4, true), (60, 30, true)]
    )
    func lease_mustEndWithinTheOwnLockDelay(testCase: String, worker: (lockDelay: Int, lease: Int, isSafe: Bool)) throws
    {
        let result = try examine(testCase, showsState: true) {
            $0.work(ttl: "30s", lockDelay: worker.lockDelay, lease: worker.lease)
        }
        expectFailure(of: worker.isSafe ? nil : "keeps a lost lock", in: result)
    }

    @Test(arguments: ["leader", "busy", nil])
    func followerMayWrite(role: String?) throws {
        let result = try examine("session-gone", showsState: role != nil) { program in
            program.work(role: role ?? "")
            program.poll("PUT", "/v1/kv/members/a")
        }

        expectEqual(result.outcome, role == "leader" ? "passed" : "not checked", result.details)
    }

    @Test(arguments: [true, false])
    func lockForEachJob_mustBeTakenAgain(replacesSession: Bool) throws {
        let result = try examine("agent-restart") { program in
            var session = ""
            program.every(.seconds(3)) {
                guard !session.isEmpty else {
                    return program.send("PUT", "/v1/session/create") { session = $0.json.text("ID") }
                }

                program.send("PUT", "/v1/kv/job?acquire=" + session) { response in
                    program.send("PUT", "/v1/kv/job?release=" + session)
                    session = response.status == 500 && replacesSession ? "" : session
                }
            }
        }
        expectFailure(of: replacesSession ? nil : "does not reacquire its lock", in: result)
    }

    // MARK: Checks

    @Test(arguments: [true, false])
    func checkThatTheProgramFails_mustPassAgain(recovers: Bool) throws {
        let result = try examine("no-leader") { program in
            var isHealthy = true
            program.send("PUT", "/v1/agent/service/register", #"{"Name": "own", "Check": {"TTL": "15s"}}"#)
            program.poll("GET", "/v1/kv/color") { response in
                isHealthy = response.status == 404 && (isHealthy || recovers)
                let body = #"{"Status": "\#(isHealthy ? "passing" : "critical")"}"#
                program.send("PUT", "/v1/agent/check/update/service:own", body)
            }
        }
        let violations = recovers ? [] : ["does not restore its checks"]
        expectEqual(result.findings.map(\.rule.name), violations + ["fails with Consul"])
        expectEqual(result.outcome, recovers ? "warning" : "failed")
    }

    // MARK: Values

    @Test(
        arguments: [
            (.ignoresValuesAfterAnError, "rpc-limit"),
            (.skipsFirstResponseAfterAnError, "connection-refused"),
        ] as [(ScriptedProgram.WatcherBug, String)]
    )
    func watcherThatMissesAValue_fails(bug: ScriptedProgram.WatcherBug, testCase: String) throws {
        let buggy = try examine(testCase, showsState: true) { $0.watchKey(bug: bug) }
        expectFailure(of: "misses updates", in: buggy, saying: "the state lacks the value blue")

        let correct = try examine(testCase, showsState: true) { $0.watchKey { "\($0.text) at \($0.indexOrZero)" } }
        expectFailure(of: nil, in: correct)
    }

    @Test(arguments: [
        (#"{"limit": 30, "mode": "fast"}"#, "limit=30", #"{"limit": 31, "mode": "fast"}"#),
        ("true", "color: true", "false"),
        ("level: debug", "debug", "level: info"),
        ("blue", "ready", "blue"),
        ("true", "leader=true", "true"),
        ("3", "up with 3 backends", "3"),
    ])
    func value_keepsItsFormat_andChangesOnlyIfTheStateShowsIt(value: String, state: String, expected: String) throws {
        let program = try ScriptedProgram("one-rejection")
        program.state = ""
        _ = try program.examine { program.watchKey(value: value) { $0.text == value ? state : $0.text } }
        expectEqual(program.testbed.state.value(of: "color", in: "dc1"), expected)
    }

    @Test func programThatRejectsAMadeUpValue_passes() throws {
        let result = try examine("rpc-limit", showsState: true) { $0.watchKey(bug: .keepsFirstValue) }
        expectFailure(of: nil, in: result, saying: "-value color=VALUE")
    }

    // MARK: Evidence

    @Test func requestsOfTheSetup_areNoEvidence() throws {
        let program = try ScriptedProgram("baseline")
        program.subject.setUp = { [weak program] done in program?.send("PUT", "/v1/kv/color") { _ in done(nil) } }
        let result = try program.examine { program.poll("GET", "/v1/v1/kv/color") }
        expectEqual(result.verdict?.name, "inconclusive")
        expect(result.message, contains: "none succeeded")
    }

    @Test func faultThatCannotAffectTheProgram_isSkipped_butIsNoEvidence() throws {
        let results = try ["baseline", "quorum-loss", "rpc-limit"].map { testCase in
            try examine(testCase) { $0.poll("GET", "/v1/agent/services") }
        }
        expectEqual(results.map { $0.verdict?.name }, ["passed", nil, "passed"])
        expectEqual(ExamReport(program: "", testCases: results, duration: .zero).verdict.name, "passed")
        expectEqual(
            ExamReport(program: "", testCases: results.dropLast(), duration: .zero).verdict.name,
            "inconclusive"
        )
    }
}
