// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

struct OverloadTests {
    /// Performs 24 runs on a machine that is overloaded with more runs than its capacity.
    private func run(capacity: Int) -> (limit: JobLimit, attempts: Int) {
        var limit = JobLimit(jobs: 30)
        var running: [(limit: Int, isOverloaded: Bool)] = []
        var (waiting, attempts) = (24, 0)
        while waiting + running.count > 0, !limit.isExhausted {
            while waiting > 0, let current = limit.start() {
                running.append((current, false))
                waiting -= 1
                attempts += 1
            }
            if running.count > capacity {
                running = running.map { ($0.limit, true) }
            }

            let first = running.removeFirst()
            limit.end(startedAt: first.limit, wasOverloaded: first.isOverloaded)
            waiting += first.isOverloaded ? 1 : 0
        }
        return (limit, attempts)
    }

    @Test(arguments: [(24, 30, 24), (23, 12, 48)])
    func overload_halvesTheJobsOnce(capacity: Int, jobs: Int, attempts: Int) {
        let result = run(capacity: capacity)
        expectEqual([result.limit.jobs, result.attempts], [jobs, attempts])
        expect(!result.limit.isExhausted)
    }

    @Test func permanentOverload_endsTheExam() {
        let (limit, attempts) = run(capacity: 0)
        expect(limit.isExhausted)
        expectAtMost(attempts, 48)
    }

    @Test(arguments: [(4, false), (5, true)])
    func stall_isAnOverload_ifItIsLongAndRecent(seconds: Int, isOverloaded: Bool) {
        var detector = OverloadDetector()
        detector.record(SchedulingDelay(excess: .seconds(seconds)), at: .simulationStart)
        expectEqual(detector.isOverloaded, isOverloaded)

        detector.record(SchedulingDelay(), at: .simulationStart + .seconds(10))
        expect(!detector.isOverloaded)
    }
}
