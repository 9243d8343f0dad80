// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Scenarios
import Testing

@testable import CommandTests
@testable import FakeConsul
@testable import fake_consul

/// `consul lock` under random faults.
struct LockPlanChaosTests {
    @Test(arguments: Effort.seeds(5))
    func onlyOneCommandRuns_andTheLockIsHandedOver(_ seed: UInt64) throws {
        let scenario = try LockScenario(limit: 1, seed: seed)
        scenario.run()
        expectEqual(scenario.mostAtOnce, 1)
        expect(scenario.isHandedOver())
    }

    /// With the last seed, both holders give up renewing their sessions.
    @Test(arguments: Effort.seeds(2) + [1_798_514_884])
    func semaphoreOfTwo_runsTwoCommands_andNeverMore(_ seed: UInt64) throws {
        let scenario = try LockScenario(limit: 2, seed: seed)
        scenario.run()
        expectEqual(scenario.mostAtOnce, 2)
        expect(scenario.isHandedOver())
    }
}

/// Four `consul lock` commands that restart whenever they exit, while servers fail and commands are killed or
/// interrupted.
private final class LockScenario {
    /// The maximum number of commands that ran concurrently.
    private(set) var mostAtOnce = 0
    private let testbed: EmbeddedTestbed
    private let limit: Int
    private var random: SeededRandom
    private var locks: [SimulatedPlanRunner] = []
    private var starts = 0

    init(limit: Int, seed: UInt64) throws {
        testbed = try EmbeddedTestbed(
            simulation: ["servers": .number(3), "clients": .number(2)],
            configuration: "",
            seed: seed
        )

        self.limit = limit
        random = SeededRandom(seed: seed, name: "locks")

        for _ in 0..<4 {
            launch()
        }
    }

    private func launch() {
        // A semaphore has no lock-delay, so the nodes of its sessions must not fail. Here, only servers do.
        let agent = random.pick(from: testbed.agents(for: limit == 1 ? .all : .clients)) ?? 0
        let plan = LockPlan(prefix: "jobs/report", sessionName: "\(locks.count)", limit: limit)
        let lock = SimulatedPlanRunner(plan, on: testbed, agent: agent)
        lock.onStart = { [unowned self] _, _ in
            starts += 1
            mostAtOnce = max(mostAtOnce, runningCount + 1)
            let lifetime = random.duration(in: .milliseconds(500) ..< .seconds(20))
            return .init(lifetime: lifetime, grace: random.duration(upTo: .seconds(9)))
        }

        lock.onEnd = { [unowned self] in
            testbed.after(random.duration(upTo: .seconds(3))) { [unowned self] in launch() }
        }
        locks.append(lock)
        lock.handle(.started)
    }

    /// The number of commands whose child runs, without those that have lost the session of their semaphore.
    ///
    /// A fault of 8 s can cause 15 s of errors, after which a command stops renewing, as in Consul. Its slot is free as
    /// soon as the session expires, while the child still has five seconds to end. A lock has a lock-delay.
    private var runningCount: Int {
        let sessions = testbed.driver.world.cluster.newestStore(of: "dc1")?.sessions.all.map(\.name) ?? []
        return locks.indices.count { locks[$0].hasChild && (limit == 1 || sessions.contains("\($0)")) }
    }

    func run() {
        let start = testbed.now
        for entry in FaultSchedule.shortServerFaults(seed: testbed.seed).entries {
            testbed.advance(by: start + entry.at - testbed.now)
            switch random.below(5) {
            case 0: locks.first(where: \.hasChild)?.kill()
            case 1: random.pick(from: locks.filter { $0.status == nil })?.handle(.interrupted)
            default: testbed.inject(entry.injection)
            }
        }
    }

    /// Returns true if other commands get the lock after the last fault.
    func isHandedOver() -> Bool {
        let goal = starts + 2
        return testbed.advance(within: .seconds(150)) { starts >= goal }
    }
}
