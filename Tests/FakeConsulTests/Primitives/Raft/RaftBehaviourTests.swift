// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

/// Compares simulated clusters with measurements of real ones: three servers, `raft_multiplier` 1.
struct RaftBehaviourTests {
    private static let seeds = UInt64(0)..<40

    private func settled(
        _ seed: UInt64,
        quiesces: Bool,
        servers: Int = 3,
        preVote: PreVote = .unsupported
    ) -> RaftSimulation {
        let simulation = RaftSimulation(
            servers: servers,
            seed: seed,
            timings: .standard,
            quiesces: quiesces,
            preVotes: [preVote]
        )

        simulation.run(for: .seconds(5))
        simulation.proposes = false
        simulation.run(for: .seconds(1))
        return simulation
    }

    private func leader(of simulation: RaftSimulation) -> Int? {
        simulation.servers.firstIndex { $0.node?.isLeader == true }
    }

    /// Returns the time until the condition is true, with a resolution of 5 ms.
    private func wait(_ simulation: RaftSimulation, until condition: () -> Bool) -> Duration {
        let start = simulation.now
        while !condition(), simulation.now - start < .seconds(60) {
            simulation.run(for: .milliseconds(5))
        }
        return simulation.now - start
    }

    /// Measured from process start: 1.19 to 2.07 s, where 0.2 s are the start of the process.
    @Test func formation_takesOneToTwoSeconds() {
        var times: [Duration] = []
        for seed in Self.seeds {
            let simulation = RaftSimulation(servers: 3, seed: seed, timings: .standard)
            times.append(wait(simulation) { simulation.servers.allSatisfy { $0.node?.leader != nil } })
        }

        times.sort()
        expectAtLeast(times[0], .seconds(1))
        expectLessThan(times[times.count / 2], .milliseconds(1_600), "\(times)")
    }

    /// Measured: the first survivor notices after 1.03/1.36/2.01 s, a new leader is elected after 2.17/2.88/3.85 s.
    @Test(arguments: [false, true])
    func leaderLoss_takesTwoToFourSeconds(quiesces: Bool) {
        var noticed: [Duration] = []
        var replaced: [Duration] = []
        for seed in Self.seeds {
            let simulation = settled(seed, quiesces: quiesces)
            guard let leader = leader(of: simulation) else { continue }

            simulation.crash(leader)
            let survivors = simulation.servers.filter { $0.node != nil }
            let first = wait(simulation) { survivors.contains { $0.node?.leader == nil } }
            noticed.append(first)
            let agree = {
                survivors[0].node?.leader != nil && survivors[0].node?.leader == survivors[1].node?.leader
                    && survivors.contains { $0.node?.isLeader == true }
            }

            replaced.append(first + wait(simulation, until: agree))
        }

        noticed.sort()
        replaced.sort()
        let middle = replaced.count / 2
        expectAtLeast(noticed[0], .milliseconds(800), "\(noticed)")
        expectGreaterThan(noticed[middle], .milliseconds(1_100), "\(noticed)")
        expectLessThan(noticed[middle], .milliseconds(1_700), "\(noticed)")
        expectGreaterThan(replaced[middle], .milliseconds(2_200), "\(replaced)")
        expectLessThan(replaced[middle], .milliseconds(3_500), "\(replaced)")
    }

    /// Measured: 0.51 to 0.57 s.
    @Test(arguments: [false, true])
    func quorumLoss_deposesTheLeaderAfterItsLease(quiesces: Bool) {
        for seed in Self.seeds {
            let simulation = settled(seed, quiesces: quiesces)
            guard let leader = leader(of: simulation) else { continue }

            for number in 0..<3 where number != leader {
                simulation.crash(number)
            }

            let time = wait(simulation) { simulation.servers[leader].node?.isLeader == false }
            expectAtLeast(time, .milliseconds(300), "seed \(seed): \(time)")
            expectAtMost(time, .milliseconds(600), "seed \(seed): \(time)")
        }
    }

    @Test func followerLoss_keepsTheLeader() {
        let simulation = settled(3, quiesces: false)
        let leader = leader(of: simulation)
        simulation.crash((leader! + 1) % 3)
        simulation.run(for: .seconds(60))
        expectEqual(self.leader(of: simulation), leader)
    }

    /// Without pre-vote the term of an isolated follower grows, and its return deposes the leader.
    @Test func isolatedFollower_deposesTheLeader_whenItReturns() {
        let simulation = settled(4, quiesces: true)
        let term = simulation.servers[0].node!.term
        let follower = (leader(of: simulation)! + 1) % 3
        let partition = LinkSet.isolating(MachineID(follower), from: (0..<3).map { MachineID($0) })
        simulation.change { simulation.links.cut(partition) }
        simulation.run(for: .seconds(20))
        expectGreaterThan(simulation.servers[follower].node!.term, term + 3)

        simulation.change { simulation.links.heal(partition) }
        expectLessThan(
            wait(simulation) { simulation.hasConverged && simulation.servers[0].node!.term > term },
            .seconds(8)
        )
    }

    @Test func isolatedFollower_doesNotDeposeTheLeader_withPreVotes() {
        for seed in Self.seeds {
            let simulation = settled(seed, quiesces: true, preVote: .enabled)
            let leader = leader(of: simulation)!
            let term = simulation.servers[0].node!.term
            let partition = LinkSet.isolating(
                MachineID((leader + 1) % 3),
                from: (0..<3).map { MachineID($0) }
            )

            simulation.change { simulation.links.cut(partition) }
            simulation.run(for: .seconds(20))
            simulation.change { simulation.links.heal(partition) }
            simulation.run(for: .seconds(20))
            expect(simulation.hasConverged, "seed \(seed)")
            expect(simulation.servers.allSatisfy { $0.node?.term == term }, "seed \(seed)")
            expectEqual(self.leader(of: simulation), leader)
        }
    }

    @Test func leadershipTransfer_isQuick() {
        let simulation = settled(5, quiesces: true)
        let old = leader(of: simulation)!
        simulation.act(old) { node in try? node.transferLeadership() }
        let time = wait(simulation) { leader(of: simulation) != old && simulation.hasConverged }
        expectLessThan(time, .milliseconds(150), "\(time)")
    }

    @Test func dayOfAHealthyCluster_costsNothing() {
        let simulation = settled(6, quiesces: true)
        let before = simulation.handledEvents
        simulation.run(for: .seconds(86_400))
        expectEqual(simulation.handledEvents, before)
        expect(simulation.hasConverged)
    }
}
