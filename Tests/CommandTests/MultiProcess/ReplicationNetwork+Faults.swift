// SPDX-License-Identifier: MIT

import FakeConsulTestSupport

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

extension ReplicationNetwork {
    /// Injects a random fault from time to time. With `keepsMajority`, a majority of the processes always stays alive,
    /// reachable and in possession of the log.
    func injectRandomFault() {
        guard hasFaults else { return }

        schedule(.fault, after: random.duration(in: .milliseconds(20)..<(.seconds(3))))
        let number = Int(random.below(UInt64(processes.count)))
        let process = processes[number]
        let dead = processes.indices.filter { !processes[$0].isRunning }
        let canSpare = !keepsMajority || isolated.isEmpty && healthy.filter { $0 != number }.count > processes.count / 2

        switch random.below(10) {
        case 0, 1, 2:
            if process.isRunning, canSpare {
                kill(number)
            }
        case 3, 4:
            for other in dead {
                restart(other, joining: healthy.first ?? 0)
            }
        case 5:
            if canSpare, !keepsMajority || dead.isEmpty {
                isolated.insert(number)
            }
        case 6:
            heal()
        case 7, 8:
            if canSpare {
                hang(number, for: random.duration(in: .milliseconds(200)..<(.seconds(2))))
            }
        default:
            guard process.isRunning,
                !process.hangs,
                let contact = process.core.connections.first
            else {
                return
            }
            cut(contact.id, at: number)
            deliver(number, .closed(contact.id))
        }
    }

    /// The processes that are members of the shared world.
    private var healthy: [Int] {
        let members = processes.indices.filter {
            if case .member = processes[$0].core.phase {
                processes[$0].isRunning
            } else {
                false
            }
        }

        let worlds = Dictionary(grouping: members) { processes[$0].core.localPeer.worldStartedAt }
        return worlds.values.max { ($0.count, $1[0]) < ($1.count, $0[0]) } ?? []
    }

    /// True if all running processes are in one world, with the same events.
    var hasConverged: Bool {
        let running = processes.filter(\.isRunning)
        return running.allSatisfy { process in
            guard case .member = process.core.phase else { return false }
            return process.core.localPeer.worldStartedAt == running[0].core.localPeer.worldStartedAt
                && process.events == running[0].events
                && process.core.outbox.items.isEmpty && running.allSatisfy { process.living[$0.name] == true }
        }
    }

    /// Ends all faults, and waits until the processes agree. Returns how long that took.
    func converge(within limit: Duration = .seconds(40)) -> Duration {
        hasFaults = false
        writes = false
        heal()

        for number in processes.indices where !processes[number].isRunning {
            restart(number, joining: healthy.first ?? 0)
        }

        let start = now
        var nextJoin = now
        while violation == nil, !hasConverged {
            // Groups that don't know each other have to be joined manually. `ReplicationTransport` also retries that,
            // because a process closes its connections when it moves to another world.
            if !keepsMajority, now >= nextJoin {
                for number in processes.indices.dropFirst() {
                    join(number, to: 0)
                }
                nextJoin = now + .seconds(5)
            }

            if now - start > limit {
                violation = "seed \(seed): no agreement. \(summary)"
            }

            run(for: .milliseconds(100))
        }

        return now - start
    }

    /// Runs until the condition holds. Returns false if it does not hold in time.
    func wait(_ limit: Duration = .seconds(10), until condition: () -> Bool) -> Bool {
        let end = now + limit
        while now < end, !condition() {
            run(for: .milliseconds(1))
        }
        return condition()
    }

    /// True if a process's copy of the world shows the agent of a process as frozen.
    func isHung(_ number: Int, seenBy other: Int) -> Bool {
        processes[other].host?.state(of: processes[number].name)?.isHung == true
    }

    /// Makes a client of each agent retry a write until it succeeds. Returns the agents whose client never does.
    func unresponsiveAgents(within limit: Duration = .seconds(15)) -> [String] {
        var deaf = Set(processes.filter(\.isRunning).map(\.name))
        func write(_ number: Int, _ serial: UInt64) {
            guard let host = processes[number].host else { return }

            let event = host.makeRequestEvent(serial, "PUT", "/v1/kv/last", "x") { [self] response in
                if response?.status == .ok {
                    _ = deaf.remove(processes[number].name)
                    return
                }
                after(.milliseconds(100)) { write(number, serial + 100) }
            }

            deliver(number, .proposed(event))
        }

        for number in processes.indices where processes[number].isRunning {
            write(number, 1 << 40 + UInt64(number))
        }

        _ = wait(limit) { deaf.isEmpty }
        return deaf.sorted()
    }

    var summary: String {
        processes
            .map { process in
                "\(process.name): \(process.core.phase) since \(process.core.localPeer.worldStartedAt.nanoseconds), leader "
                    + "\(process.core.replicatedLog.raft.leader?.name ?? "-"), \(process.events.count) events, "
                    + "\(process.core.outbox.items.count) wait"
            }
            .joined(separator: "\n")
    }
}
