// SPDX-License-Identifier: MIT

import Scenarios

@testable import FakeConsul

/// Runs a cluster with clients under a schedule of random faults, followed by a fault-free period in which the cluster
/// must converge.
struct ChaosRun {
    let lab: ClusterLab
    let clients: KVClients
    private var random: SeededRandom

    /// How long faults are injected.
    static let chaos = Duration.seconds(20)
    /// The time limit for convergence. Gossip tries to reconnect every 30 seconds, and a removed server becomes a voter
    /// ten seconds after it returns.
    static let recoveryTime = Duration.seconds(120)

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

        random = lab.random.fork("nemesis")
        lab.settle(0...2_000)
        clients = KVClients(lab, count: servers + 1, staleReads: staleReads)
    }

    /// Returns a description of the failure, or nil on success.
    mutating func run() -> String? {
        let end = lab.now + Self.chaos
        while lab.now < end, lab.invariants.violation == nil {
            lab.run(for: random.duration(in: .milliseconds(100)..<(.milliseconds(2_500))))
            injectFault()
        }

        if let violation = lab.invariants.violation {
            return report("\(violation.name): \(violation.text)")
        }

        heal()
        lab.run(for: .seconds(2))
        clients.stop()
        let isAgreed =
            lab.wait(Self.recoveryTime, every: .milliseconds(500)) { clients.isIdle && lab.hasConverged } != nil

        if let violation = lab.invariants.violation {
            return report("\(violation.name): \(violation.text)")
        }

        guard isAgreed else {
            return report("no agreement \(Self.recoveryTime) after the last fault was healed")
        }

        if case .violated(let text) = LinearizabilityChecker.check(clients.history) {
            return report("not linearizable: \(text)")
        }

        return nil
    }

    private func report(_ text: String) -> String {
        "seed \(lab.seed), \(lab.serverCount) servers, at \((lab.now - TestWorld.startTime)): \(text)\n"
            + lab.cluster.trace.lines.suffix(30).joined(separator: "\n")
    }

    /// Injects or heals one random fault.
    private mutating func injectFault() {
        let server = Int(random.below(UInt64(lab.serverCount)))
        let dead = lab.servers.filter { lab.cluster.links[MachineID($0)] == .dead }
        let frozen = lab.servers.filter { lab.cluster.links[MachineID($0)] == .frozen }
        switch random.below(16) {
        case 0, 1:
            lab.crash(server)
        case 2:
            if let leader = lab.leader {
                lab.crash(leader)
            }
        case 3, 4, 5:
            for server in dead {
                lab.restart(server)
            }
        case 6:
            lab.freeze(random.below(2) == 0 ? server : lab.leader ?? server)
        case 7, 8:
            for server in frozen {
                lab.thaw(server)
            }
        case 9:
            lab.partition([[lab.leader ?? server], lab.agents.filter { $0 != lab.leader ?? server }])
        case 10, 11:
            cutAtRandom()
        case 12, 13:
            lab.healLinks()
        case 14:
            disturbLinks()
        default:
            for server in dead {
                lab.restart(server)
            }
            for server in frozen {
                lab.thaw(server)
            }
            lab.healLinks()
        }
    }

    private mutating func cutAtRandom() {
        var shuffled = lab.agents.map { MachineID($0) }
        random.shuffle(&shuffled)
        let size = 1 + Int(random.below(UInt64(shuffled.count - 1)))
        switch random.below(4) {
        case 0, 1: lab.cut(.groups([Array(shuffled[..<size]), Array(shuffled[size...])]))
        case 2: lab.cut(.oneWay(from: Array(shuffled[..<size]), to: shuffled))
        default: lab.cut(.bridge(shuffled))
        }
    }

    private mutating func disturbLinks() {
        let quality =
            random.below(2) == 0
            ? LinkQuality(latency: .milliseconds(5), jitter: .milliseconds(60), loss: Ratio(1, in: 10))
            : LinkQuality(latency: .milliseconds(1), jitter: .milliseconds(5), loss: Ratio(1, in: 4))

        lab.act { cluster in
            cluster.links.defaultQuality = quality
            cluster.topologyChanged()
        }
    }

    private func heal() {
        lab.healLinks()
        for server in lab.servers {
            switch lab.cluster.links[MachineID(server)] {
            case .dead: lab.restart(server)
            case .frozen: lab.thaw(server)
            case .running: break
            }
        }
    }
}
