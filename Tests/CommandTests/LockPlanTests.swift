// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Scenarios
import Testing

@testable import FakeConsul
@testable import fake_consul

struct LockPlanTests {
    private let testbed: EmbeddedTestbed

    init() throws {
        testbed = try EmbeddedTestbed(simulation: ["clients": .number(1)], configuration: "", seed: 1)
    }

    private func plan(limit: Int = 1) -> LockPlan {
        LockPlan(prefix: "jobs/report", sessionName: "report", limit: limit)
    }

    /// Starts `consul lock` at the client agent.
    private func start(
        _ plan: LockPlan,
        child: SimulatedPlanRunner.Child = .init(lifetime: .seconds(10))
    ) -> SimulatedPlanRunner {
        let lock = SimulatedPlanRunner(plan, on: testbed, agent: 1)
        lock.onStart = { _, variables in
            expectEqual(variables, ["CONSUL_LOCK_HELD=true"])
            return child
        }

        lock.handle(.started)
        return lock
    }

    private func wait(_ limit: Duration = .seconds(60), for lock: SimulatedPlanRunner) {
        expect(testbed.advance(within: limit) { lock.status != nil })
    }

    @Test func lock_isHeldWhileTheChildRuns() {
        var plan = plan()
        plan.isVerbose = true
        let lock = start(plan)
        testbed.advance(by: .seconds(9))
        expect(lock.hasChild)
        expect(testbed.request("GET", "/v1/kv/jobs/report/.lock")?.json.elements.first?["Session"] != nil)

        wait(.seconds(2), for: lock)
        expectEqual(lock.status, 0)
        expectEqual(
            lock.output,
            [
                "Setting up lock at path: jobs/report/.lock\nAttempting lock acquisition",
                "Starting handler",
                "Child terminated, releasing lock",
                "Cleanup succeeded",
            ]
        )
        expectEqual(testbed.request("GET", "/v1/kv/jobs?keys")?.status, 404)
        expectEqual(testbed.request("GET", "/v1/session/list")?.json.elements.isEmpty, true)
    }

    @Test(arguments: [false, true])
    func failedChild_isReported_andChangesTheStatusOnRequest(_ passesFailure: Bool) {
        var plan = plan()
        plan.passesFailure = passesFailure
        let lock = start(plan, child: .init(failure: "exit status 3"))
        wait(for: lock)
        expectEqual(lock.errors, ["exit status 3"])
        expectEqual(lock.status, passesFailure ? 2 : 0)
    }

    @Test func timeout_endsTheWait() {
        let holder = start(plan(), child: .init(lifetime: .seconds(60)))
        testbed.advance(by: .seconds(1))
        var plan = plan()
        plan.timeout = .seconds(20)
        let lock = start(plan)
        testbed.advance(by: .seconds(19))
        expectNil(lock.status)

        wait(.seconds(3), for: lock)
        expectEqual(lock.errors, ["Shutdown triggered or timeout during lock acquisition"])
        expectEqual(lock.status, 1)
        expect(holder.hasChild)
    }

    @Test func otherUseOfTheKey_isRejected() {
        _ = start(plan(limit: 3))
        testbed.advance(by: .seconds(1))
        let locks = [start(plan()), start(plan(limit: 2))]
        for lock in locks {
            wait(for: lock)
        }

        expectEqual(
            locks.flatMap(\.errors),
            [
                "Lock acquisition failed: Existing key does not match lock use",
                "Lock acquisition failed: semaphore limit conflict (lock: 3, local: 2)",
            ]
        )
        expect(locks.allSatisfy { $0.status == 1 })
    }

    @Test func interrupt_endsTheChild() {
        let lock = start(plan())
        testbed.advance(by: .seconds(1))
        lock.handle(.interrupted)
        wait(.seconds(1), for: lock)
        expectEqual(lock.errors, ["signal: terminated"])
        expectEqual(lock.status, 0)
    }

    // MARK: Lost locks

    @Test func lockThatIsTakenAway_endsTheChild_byForceAfterFiveSeconds() {
        let lock = start(plan(), child: .init(lifetime: .seconds(60), grace: .seconds(60)))
        testbed.advance(by: .seconds(1))
        testbed.request("DELETE", "/v1/kv/jobs/report/.lock")
        testbed.advance(by: .seconds(4))
        expect(lock.hasChild)

        testbed.advance(by: .seconds(2))
        expectEqual(lock.errors, ["signal: killed"])
    }

    @Test func agentThatIsCutOff_endsTheChild_onlyAfterTheSessionsTTL() {
        let lock = start(plan(), child: .init(lifetime: .seconds(600)))
        testbed.advance(by: .seconds(1))
        testbed.inject(Injection(.partition([[.clients]])))
        testbed.advance(by: .seconds(16))
        expect(lock.hasChild)
        expect(testbed.advance(within: .seconds(500)) { !lock.hasChild })
    }

    @Test func restoreWithoutTheSession_leavesTheChildRunning_untilARivalTakesTheLock() throws {
        let snapshot = try require(testbed.request("GET", "/v1/snapshot")).body
        let lock = start(plan(), child: .init(lifetime: .seconds(600)))
        testbed.advance(by: .seconds(2))
        testbed.send("PUT", "/v1/snapshot", snapshot, to: 0, within: .seconds(10)) { expectEqual($0.status, 200) }
        testbed.advance(by: .seconds(30))
        expectEqual(testbed.request("GET", "/v1/kv/jobs/report/.lock")?.status, 404)
        expect(lock.hasChild)

        let rival = start(plan(), child: .init(lifetime: .seconds(600)))
        wait(.seconds(1), for: lock)
        expectEqual(lock.errors, ["signal: terminated"])
        expectEqual(lock.status, 0)
        expect(rival.hasChild)
    }

    @Test func waitingCommandWhoseSessionIsGone_failsWhenTheLockIsFree() throws {
        _ = start(plan())
        testbed.advance(by: .seconds(1))
        let waiting = start(LockPlan(prefix: "jobs/report", sessionName: "waiting"))
        testbed.advance(by: .seconds(1))
        let sessions = testbed.request("GET", "/v1/session/list")?.json.elements ?? []
        let id = try require(sessions.first { $0.text("Name") == "waiting" }).text("ID")
        testbed.request("PUT", "/v1/session/destroy/" + id)
        wait(for: waiting)
        expectEqual(waiting.status, 1)
        expect(
            waiting.errors.joined(),
            hasPrefix: "Lock acquisition failed: failed to acquire lock",
            "\(waiting.errors)"
        )
    }
}
