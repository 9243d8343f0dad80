// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// Exams of programs that hold a lock.
struct ExamLockTests {
    @Test func rival_takesTheLostLock_evenWithoutALockDelay() throws {
        let report = try examine("session-gone", showsState: true) { $0.work(lockDelay: 0, bug: .neverStepsDown) }
        expectOutcome(report, "keeps a lost lock")
    }

    @Test func secondReplica_revealsTwoLeaders() throws {
        var script = ScriptedExam(["connection-refused"], showsState: true) { $0.work(bug: .neverStepsDown) }
        script.exam.replicas = 2
        try expectOutcome(script.run(), "two leaders")
    }

    @Test func workerID_mayBeOneThatAnotherReplicaHasFreed() throws {
        var script = ScriptedExam([]) { program in
            var (session, hasID) = ("", false)
            func acquire(_ number: Int) {
                program.send("PUT /v1/kv/workers/\(number)?acquire=" + session) { response in
                    hasID = response.text.hasPrefix("true")
                    if !hasID, number < 3 {
                        acquire(number + 1)
                    }
                }
            }

            program.every(5) {
                guard !hasID else {
                    program.send("PUT /v1/session/renew/" + session) { hasID = $0.status != 404 }
                    return
                }
                program.send("PUT /v1/session/create", #"{"TTL": "15s"}"#) { response in
                    session = response.json.text("ID")
                    acquire(0)
                }
            }
        }
        let faults = [1, 2].map { number in
            ScheduledFault(.fail(.sessionGone, agent: "c\(number)"), at: .seconds(40 * number), for: .seconds(1))
        }
        script.exam.replicas = 2
        var schedule = RunSchedule(faults, seed: 1)
        schedule.activity = ClientActivity(.lock, "workers/1")
        script.exam.schedules = [("swap", schedule)]
        try expectOutcome(script.run(), "passed")
    }
}
