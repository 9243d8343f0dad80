// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

extension ExamLockTests {
    @Test(
        arguments: [
            (.keepsSession, "", "agent-restart", "which is gone"),
            (.givesUp, "15s", "session-gone", "no contender acquires lock"),
            (.leaksSession, "", "rpc-limit", "a session that is no longer used"),
            (.staysFollower, "15s", "session-gone", "but has stepped down"),
        ] as [(ScriptedProgram.WorkerBug, String, String, String)]
    )
    func workerThatNeverLeadsAgain_fails(
        bug: ScriptedProgram.WorkerBug,
        ttl: String,
        testCase: String,
        text: String
    ) throws {
        let report = try examine(testCase, showsState: true) { $0.work(ttl: ttl, bug: bug) }
        expectOutcome(report, "does not reacquire its lock", saying: text)
    }

    @Test func sessionWithoutATTL_passes() throws {
        try expectOutcome(examine("agent-restart", "rpc-limit", showsState: true) { $0.work(ttl: "") }, "passed")
    }

    @Test func abandonedSession_getsTimeToExpire() throws {
        let report = try examine("one-rejection", "rpc-limit", showsState: true) {
            $0.work(ttl: "70s", lockDelay: 30, bug: .leaksSession)
        }
        expectOutcome(report, "passed, warning: fails with Consul")
    }

    @Test(arguments: [(0, 14, false), (15, 30, false), (5, 4, true), (60, 30, true)])
    func lease_mustEndWithinTheOwnLockDelay(lockDelay: Int, lease: Int, isSafe: Bool) throws {
        let report = try examine("connection-refused", showsState: true) {
            $0.work(ttl: "30s", lockDelay: lockDelay, lease: lease)
        }
        expectOutcome(report, isSafe ? "passed" : "keeps a lost lock")
    }

    @Test func leaderWithoutAState_isNotChecked() throws {
        let report = try examine("session-gone") { $0.work(bug: .neverStepsDown) }
        expectOutcome(report, "passed", saying: "not checked: keeps a lost lock")
    }

    @Test(arguments: [true, false])
    func claim_isLearned_whateverItsWordsAndTheOtherWrites(stepsDown: Bool) throws {
        let report = try examine("session-gone", showsState: true) { program in
            program.work(bug: stepsDown ? nil : .neverStepsDown) {
                #"{"standby": "\#($0 ? "no" : "leader")", "id": "\#($1)"}"#
            }
            program.every(10) { program.send("PUT /v1/txn", #"[{"KV": {"Verb": "set", "Key": "progress"}}]"#) }
        }
        expectOutcome(report, stepsDown ? "passed" : "keeps a lost lock", saying: ".standby follows the lock lock")
    }

    @Test(arguments: [
        (nil, "inconclusive", "name that text with -claim"), ("busy", "keeps a lost lock", ""),
        ("typo", "inconclusive", "never contains the text of -claim"),
    ])
    func constantClaim_mustBeNamed(claim: String?, outcome: String, text: String) throws {
        var script = ScriptedExam(["session-gone"], showsState: true) { $0.work { _, _ in "busy" } }
        script.exam.claim = claim
        try expectOutcome(script.run(), outcome, saying: text)
    }

    @Test(arguments: [true, false])
    func lockForEachJob_mustBeTakenAgain(replacesSession: Bool) throws {
        let report = try examine("agent-restart") { program in
            var session = ""
            program.every(5) {
                guard !session.isEmpty else {
                    program.send("PUT /v1/session/create") { session = $0.json["ID"]?.text ?? "" }
                    return
                }

                program.send("PUT /v1/kv/job?acquire=" + session) { response in
                    program.send("PUT /v1/kv/job?release=" + session)
                    session = response.text.contains("invalid session") && replacesSession ? "" : session
                }
            }
        }
        expectOutcome(report, replacesSession ? "passed" : "does not reacquire its lock")
    }

    @Test(arguments: [(["a", "b"], false), (["a"], false), (["a", "b"], true)])
    func independentElections_mayHaveDifferentLeaders(shown: [String], hasMemberKey: Bool) throws {
        var script = ScriptedExam(["connection-refused", "no-faults"], showsState: true) { program in
            var states: [() -> String?] = []
            if hasMemberKey {
                program.work(key: "members/{session}")
            }
            // The second replica wins the second election.
            for (key, delay) in [("a", 0.0), ("b", program.launch["REPLICA"] == "replica-1" ? 8 : 0)] {
                program.after(delay) {
                    program.work(key: key) { isLeader, _ in shown.contains(key) ? "\(key)=\(isLeader)" : "" }
                    states.append(program.state)
                    program.state = { states.compactMap { $0() }.joined(separator: " ") }
                }
            }
        }
        script.exam.replicas = 2

        let report = try script.run()
        expectOutcome(report, "passed")
        expectEqual(report.calibration.model.learned, shown.map { #""\#($0)" follows the lock \#($0)"# })
    }

    @Test func candidateWithItsOwnLock_mayWaitForAnOlderOne() throws {
        var script = ScriptedExam(["session-gone"], showsState: true) { program in
            var oldest: String?
            program.work(key: "queue/" + (program.launch["REPLICA"] ?? "")) { "leader=\($0 && $1 == oldest)" }
            program.watch("/v1/kv/queue/?recurse") { response in
                let held = response.json.elements.filter { $0["Session"] != nil }
                oldest = held.min { $0.text("LockIndex") < $1.text("LockIndex") }?.text("Session")
            }
        }
        script.exam.replicas = 2
        try expectOutcome(script.run(), "passed", saying: "follows the lock")
    }

    @Test(arguments: [true, false])
    func leader_mustStepDownBeforeItReleasesItsLock(stepsDown: Bool) throws {
        var script = ScriptedExam(["handover"], showsState: true) { program in
            var session = ""
            program.work { isLeader, id in
                session = id
                return "leader=\(isLeader)"
            }
            program.onTermination = {
                program.show("leader=\(!stepsDown)")
                program.send("PUT /v1/kv/lock?release=" + session)
                program.setFrozen(true)
            }
        }
        script.exam.replicas = 2
        try expectOutcome(script.run(), stepsDown ? "passed" : "two leaders")
    }

    @Test(arguments: [8.0, 50])
    func briefLock_doesNotHideTheLeadersLock(interval: Double) throws {
        let report = try examine("session-gone", showsState: true) { program in
            program.work(bug: .neverStepsDown)
            program.lockBriefly(every: interval)
        }
        expectOutcome(report, "keeps a lost lock")
    }

    @Test func lockWithAnotherNameAtEachStart_doesNotMakeAStandby() throws {
        var starts = 0
        let report = try examine("key-lifecycle", showsState: true) { program in
            starts += 1
            program.work(key: "members/\(starts)")
            program.lockBriefly(every: 50)

            var wasEmpty = false
            program.watchKey { value in
                wasEmpty = wasEmpty || value.isEmpty
                return !wasEmpty
            }
        }
        expectOutcome(report, "misses updates")
    }

    @Test(arguments: [true, false])
    func leaderThatOutwaitsItsPredecessor_isUnderstood(stepsDown: Bool) throws {
        let report = try examine("session-gone", showsState: true) { program in
            var lastStandby = program.now
            program.work(bug: stepsDown ? nil : .neverStepsDown) { hasLock, _ in
                lastStandby = hasLock ? lastStandby : program.now
                return "leader=\(program.now - lastStandby > .seconds(30))"
            }
            program.every(1) { _ = program.state() }
        }
        expectOutcome(report, stepsDown ? "passed" : "keeps a lost lock", saying: "follows the lock")
    }

    @Test(arguments: [true, false])
    func standby_mustNotDeleteTheLockWhenItStops(deletes: Bool) throws {
        var script = ScriptedExam(["handover"]) { program in
            program.work()
            program.onTermination = {
                program.send(deletes ? "DELETE /v1/kv/lock" : "GET /v1/kv/lock") { _ in program.exit(0) }
            }
        }
        script.exam.replicas = 2
        try expectOutcome(script.run(), deletes ? "breaks a lock" : "passed")
    }

    @Test(arguments: [(14, "passed"), (200, "two leaders")])
    func formerLeader_keepsItsLockDelay_whenTheServersLoseTheirData(lease: Int, outcome: String) throws {
        var script = ScriptedExam(["starts-empty"], showsState: true) { program in
            var leaseEnd = program.now
            let isFirst = program.launch["REPLICA"] == "replica-1" && program.launch["EXAM_CASE"] != "calibration"
            program.watch("/v1/kv/lock?stale")
            program.work(lockDelay: 30, bug: isFirst ? .givesUp : nil) { hasLock, _ in
                leaseEnd = hasLock && isFirst ? program.now + .seconds(lease) : leaseEnd
                return "leader=\(hasLock || program.now < leaseEnd)"
            }
            program.every(1) { _ = program.state() }
        }
        script.exam.replicas = 2
        script.exam.disabledRules = [.doesNotReacquireItsLock, .doesNotRecover]
        try expectOutcome(script.run(), outcome)
    }

    @Test func standby_getsTheFaultToo() throws {
        var script = ScriptedExam(["rpc-limit"]) { program in
            program.work()
            let isStandby = program.launch["REPLICA"] == "replica-2"
            func read() {
                program.send("GET /v1/kv/color") { program.after($0.status != 200 && isStandby ? 0.01 : 5, read) }
            }
            read()
        }
        script.exam.replicas = 2
        try expectOutcome(script.run(), "no back-off", saying: "replica-2")
    }

    @Test(arguments: [true, false])
    func standbyThatShowsData_shouldFollowIt(follows: Bool) throws {
        var script = ScriptedExam(["no-faults"], showsState: true) { program in
            var (color, leads) = ("", false)
            program.work { isLeader, _ in
                leads = isLeader
                return "leader=\(isLeader) color=\(color)"
            }
            program.poll("GET /v1/kv/color?raw") { color = follows || leads || color.isEmpty ? $0.text : color }
        }
        script.exam.replicas = 2
        try expectOutcome(script.run(), follows ? "passed" : "passed, warning: misses updates")
    }

    @Test(arguments: [(4, "passed, warning: fails with Consul"), (14, "passed")])
    func leader_shouldOutlastOneFailedRequest(lease: Int, outcome: String) throws {
        var script = ScriptedExam([], showsState: true) { $0.work(lease: lease) }
        let rule = WireRule(RequestMatch(path: PathPattern("/v1/kv/lock")), .reset(), count: 1)
        script.exam.schedules = [("reset", RunSchedule([ScheduledFault(.wire(rule), for: .seconds(10))], seed: 1))]
        try expectOutcome(script.run(), outcome)
    }
}
