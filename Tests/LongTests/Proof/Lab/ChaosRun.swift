// SPDX-License-Identifier: MIT

import Scenarios

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// Runs a cluster with clients under a schedule of random faults, followed by a fault-free period in which the cluster
/// must converge and accept writes.
struct ChaosRun {
    let lab: ClusterLab
    let clients: KVClients

    /// How long faults are injected.
    static let chaos = Duration.seconds(20)
    /// The time limit for convergence. Gossip tries to reconnect every 30 seconds, a leader adds missing servers every
    /// minute, and they become voters 10 to 20 seconds later.
    static let recoveryTime = Duration.seconds(300)

    init(
        servers: Int,
        seed: UInt64,
        release: ConsulRelease = .defaultRelease,
        invariants: InvariantChecker = .all,
        staleReads: Set<KVClients.ReadKind> = []
    ) {
        lab = ClusterLab(
            servers: servers,
            clients: 1,
            seed: seed,
            release: release,
            invariants: invariants
        )

        lab.settle(0...2_000)
        clients = KVClients(lab, count: servers + 1, staleReads: staleReads)
    }

    /// Stops some servers at once, but not all. Each returns after its own downtime: without its data, or at another
    /// address.
    ///
    /// Call it before `run`. During a partition, a server that loses its log can take committed entries with it, as
    /// in Consul.
    func replaceServers() throws {
        var random = lab.random.fork("replacements")
        var servers = lab.cluster.serverAgents
        random.shuffle(&servers)

        for server in servers.dropLast(1 + Int(random.below(UInt64(servers.count - 1)))) {
            let moves = random.chance(Ratio(1, in: 5))
            let down = random.chance(Ratio(1, in: 3)) ? nil : random.duration(in: .zero..<Self.chaos)
            try lab.world.inject(.restart(.named(server.name), wipingData: !moves, atNewAddress: moves, down: down))
        }

        // The last entries are still on their way to the other servers.
        lab.run(for: .milliseconds(100))
    }

    /// Returns a description of the failure, or nil on success.
    func run() -> String? {
        let entries = schedule.entries
        let injectedCount = play(entries)
        clients.stop()

        if let violation = lab.invariants.violation {
            return report("\(violation.name): \(violation.text)")
        }

        guard injectedCount == entries.count, injectedCount > 0 else {
            return report("only \(injectedCount) of \(entries.count) faults could be injected")
        }

        let isAgreed = lab.wait(Self.recoveryTime, every: .milliseconds(500)) { hasRecovered } != nil

        if let violation = lab.invariants.violation {
            return report("\(violation.name): \(violation.text)")
        }

        guard isAgreed else {
            return report("no agreement \(Self.recoveryTime) after the last fault was healed")
        }

        if let problem = clients.checkProgress() {
            return report(problem)
        }

        return switch LinearizabilityChecker.check(clients.effectiveHistory) {
        case .passed: nil
        case .failed(let text): report("not linearizable: \(text)")
        case .inconclusive(let reason): report("linearizability was not checked: \(reason)")
        }
    }

    /// Injects the faults, and waits for their end. One that is impossible at its time, such as the crash of a leader
    /// while there is none, follows after the others.
    ///
    /// - Returns: the number of injected faults.
    private func play(_ entries: [FaultSchedule.Entry]) -> Int {
        let start = lab.now
        var count = 0
        var postponed: [Injection] = []
        for entry in entries where lab.invariants.violation == nil {
            lab.run(until: start + entry.at)
            if inject(entry.injection) {
                count += 1
            } else {
                postponed.append(entry.injection)
            }
        }

        lab.run(until: start + Self.chaos)
        for injection in postponed where lab.invariants.violation == nil {
            guard lab.wait(Self.recoveryTime, every: .milliseconds(500), until: { inject(injection) }) != nil else {
                break
            }
            count += 1
        }

        lab.wait(Self.chaos, every: .milliseconds(500)) { lab.cluster.faultStates.isEmpty }
        lab.run(for: .seconds(2))
        return count
    }

    private func inject(_ injection: Injection) -> Bool {
        (try? lab.world.perform(.inject(injection))) != nil
    }

    /// True if all servers run, are voters under their current IDs, and have the same data.
    private var hasRecovered: Bool {
        clients.isIdle && lab.allAgree && lab.allSeeAllAlive && lab.servers.allSatisfy(lab.isVoter) && lab.hasConverged
    }

    private func report(_ text: String) -> String {
        "seed \(lab.seed), \(lab.serverCount) servers, at \((lab.now - TestWorld.startTime)): \(text)\n"
            + lab.cluster.trace.lines.suffix(30).joined(separator: "\n")
    }

    /// Frequent, short faults, most of which hit servers.
    private var schedule: FaultSchedule {
        let faults: [Fault] = [
            .crash(.leader),
            .crash(.follower),
            .pause(.leader),
            .partition([[.leader]]),
            .partition([[.minority, .clients]]),
            .oneWay(from: [.minority], to: [.majority, .clients]),
            .oneWay(from: [.majority], to: [.minority, .clients]),
            // A bridge: the other agents still reach both ends.
            .lose(.leader, to: .follower, .always),
            .lose(.all, Ratio(1, in: 4)),
            .slow(.all, latency: .milliseconds(5), jitter: .milliseconds(60)),
        ]

        return FaultSchedule(
            seed: lab.seed,
            agents: lab.cluster.directory.members.filter(\.isServer),
            kinds: [.crash, .pause, .partition] + faults.map(RandomFault.fault),
            duration: Self.chaos,
            timing: .init(interval: .milliseconds(100) ..< .seconds(4), lifetimes: [.milliseconds(100) ..< .seconds(8)])
        )
    }
}
