// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Scenarios
import Testing

@testable import CommandTests
@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

extension ReplicationNetworkTests {
    /// Starts three servers and a client agent, each in a process of its own.
    private func startAgents(seed: UInt64) throws -> ReplicationNetwork {
        let network = ReplicationNetwork(seed: seed)
        network.writes = false
        network.hasFaults = false
        let agents = ["a", "b", "c"].map { (name: $0, settings: #""server":true,"bootstrap_expect":3"#) }
        let plans = try WorldPlan.deployed(agents + [(name: "D", settings: #""server":false"#)]).agents

        for (number, plan) in plans.enumerated() {
            let host = ReplicatedHost(plan, now: network.now)
            network.start(plan.name, isServer: number < 3, joining: number == 0 ? nil : 0, host: host)
            network.run(for: .milliseconds(20))
        }

        network.run(for: .seconds(8))
        return network
    }

    @Test(arguments: Effort.seeds(4))
    func processes_agree_andLoseNoAcknowledgedWrite(seed: UInt64) {
        let network = start(seed % 2 == 0 ? "abc" : "abcde", seed: seed)
        network.schedule(.fault, after: .zero)
        network.run(for: .seconds(20))
        expectLessThan(network.converge(), .seconds(15), "seed \(seed): \(network.summary)")
        expectEqual(network.violation, nil)

        let lost = network.acknowledged.subtracting(network.processes[0].events)
        expect(
            lost.isEmpty,
            "seed \(seed): \(lost.count) of \(network.acknowledged.count) are lost: \(lost.sorted())"
        )
        expectGreaterThan(
            network.acknowledged.count,
            100,
            "seed \(seed): only \(network.acknowledged.count) writes"
        )
    }

    @Test(arguments: Effort.seeds(4))
    func processes_rejoin_afterTheLossOfMost(seed: UInt64) {
        let network = start("abcD", seed: seed)
        network.keepsMajority = false
        network.schedule(.fault, after: .zero)
        network.run(for: .seconds(20))
        _ = network.converge()
        expectEqual(network.violation, nil)
    }

    @Test(arguments: Effort.seeds(4))
    func clientAgents_continueTogether_whenTheOnlyServerEnds(seed: UInt64) {
        let network = start("aBC", seed: seed)
        network.kill(0)
        network.run(for: .seconds(2))
        network.writes = false
        network.run(for: .milliseconds(100))
        expect(network.hasConverged, "seed \(seed): \(network.summary)")
        expectEqual(network.processes[1].living, ["a": false, "B": true, "C": true])

        _ = network.converge()
        expectEqual(network.violation, nil)
    }

    @Test(arguments: Effort.seeds(4))
    func twoWorlds_becomeOne(seed: UInt64) {
        let network = start("ab", seed: seed)
        network.start("c")
        network.start("d", joining: 2)
        network.run(for: .milliseconds(Int64(seed % 40)))
        network.join(3, to: 1)
        expectLessThan(network.converge(), .seconds(5), "seed \(seed): \(network.summary)")
        expectEqual(network.violation, nil)
        expectEqual(
            Set(network.processes.map(\.core.localPeer.worldStartedAt)),
            [network.processes[0].core.localPeer.worldStartedAt]
        )
    }

    @Test(arguments: Effort.seeds(4))
    func newLeader_isElectedImmediately(seed: UInt64) throws {
        let network = start("abc", seed: seed)
        network.kill(try require(network.processes.firstIndex { $0.core.isLeader }))
        network.run(for: .milliseconds(700))
        expect(
            network.processes.contains { $0.isRunning && $0.core.isLeader },
            "seed \(seed): \(network.summary)"
        )
    }

    /// A hung process keeps its connections open, so its peers can only detect it by a timeout.
    @Test(arguments: Effort.seeds(4))
    func others_continue_whenAProcessHangs(seed: UInt64) {
        let network = start("abcDE", seed: seed)
        network.isolated = [Int(seed % 5)]
        network.run(for: .seconds(2))

        for second in 2..<15 {
            let known = network.acknowledged.count
            network.run(for: .seconds(1))
            expectGreaterThan(
                network.acknowledged.count,
                known,
                "seed \(seed): nothing in second \(second): \(network.summary)"
            )
        }

        expectLessThan(network.converge(), .seconds(5), "seed \(seed): \(network.summary)")
        expectEqual(network.violation, nil)
    }

    /// The next leader may be a process that the previous leader marked as hung.
    @Test(arguments: Effort.seeds(2))
    func agent_continues_whenItsProcessLeadsAfterAHang(seed: UInt64) throws {
        let network = try startAgents(seed: seed)
        let leader = try require(network.processes.firstIndex { $0.core.isLeader })
        let hung = (leader + 1) % 3
        let other = (leader + 2) % 3
        network.processes[hung].hangs = true
        expect(network.wait { network.isHung(hung, seenBy: other) }, "seed \(seed)")

        network.kill(leader)
        network.heal()
        expectEqual(network.unresponsiveAgents(), [], "seed \(seed): \(network.summary)")
    }

    /// When the hung process resumes, it has not heard from its peers either.
    @Test(arguments: Effort.seeds(6))
    func othersAgents_continue_whenTheLeaderHangs(seed: UInt64) throws {
        let network = start("abc", seed: seed)
        network.run(for: .milliseconds(Int64(seed * 10)))
        network.hang(try require(network.processes.firstIndex { $0.core.isLeader }), for: .milliseconds(700))
        network.run(for: .seconds(3))
        let events = network.processes.flatMap(\.events)
        expectEqual(events.filter { $0.contains("hung") }, [], "seed \(seed)")
    }

    @Test func agent_continues_whenItsProcessIsCutOffAfterAHang() throws {
        let network = try startAgents(seed: 1)
        let leader = try require(network.processes.firstIndex { $0.core.isLeader })
        let hung = (leader + 1) % 3
        let other = (leader + 2) % 3
        network.processes[hung].hangs = true
        expect(network.wait { network.isHung(hung, seenBy: other) })

        network.heal()
        expect(network.wait { network.isHung(hung, seenBy: hung) })

        network.isolated = [leader, other]
        expect(network.wait { network.processes[hung].isAlone })
        expect(!network.isHung(hung, seenBy: hung))
    }

    @Test(arguments: Effort.seeds(1))
    func agents_respond_afterAllFaults(seed: UInt64) throws {
        let network = try startAgents(seed: seed)
        network.hasFaults = true
        network.schedule(.fault, after: .zero)
        network.run(for: .seconds(15))
        _ = network.converge()
        expectEqual(network.violation, nil)
        expectEqual(network.unresponsiveAgents(), [], "seed \(seed): \(network.summary)")
    }

    /// An HTTP check is critical until its first run. Others learn that from real agents 0.1 to 3 s after their start.
    @Test(arguments: Effort.seeds(1))
    func checks_areCriticalSoon_afterARestart(seed: UInt64) throws {
        let network = try startAgents(seed: seed)
        let check = #"{"HTTP":"http://127.0.0.9/","Interval":"1h","Status":"passing"}"#
        var isAnswered = false
        let event = network.processes[3].host?.makeRequestEvent(
            1 << 41,
            "PUT",
            "/v1/agent/service/register",
            #"{"Name":"web","Check":\#(check)}"#
        ) { _ in isAnswered = true }

        network.deliver(3, .proposed(try require(event)))
        func has(_ status: HealthStatus) -> Bool {
            let server = network.processes[0].host?.agent.server
            return server?.store.catalog.check("service:web", onNode: "D")?.value.status == status
        }

        expect(network.wait { isAnswered && has(.passing) }, "seed \(seed)")
        network.kill(3)
        network.run(for: .seconds(1))
        expect(has(.passing), "seed \(seed)")

        network.restart(3, joining: 0)
        let start = network.now
        expect(network.wait { has(.critical) }, "seed \(seed)")
        expectLessThan(network.now - start, .seconds(4), "seed \(seed)")
    }

    @Test(arguments: Effort.seeds(1))
    func restartedProcess_beginsFromASnapshot_withTheSameWorld(seed: UInt64) throws {
        let network = try startAgents(seed: seed)
        let clients = ReplicationClients(network)
        network.run(for: .seconds(5))
        let loads = network.loads
        clients.kill(3)
        network.run(for: .seconds(1))
        network.restart(3, joining: 0)
        network.run(for: .seconds(3))
        clients.isStopped = true
        _ = network.converge()
        expectGreaterThan(network.loads, loads, "seed \(seed)")
        expectEqual(
            Set(network.processes.map { $0.host?.world.cluster.trace.hash }).count,
            1,
            "seed \(seed)"
        )
        expectEqual(LinearizabilityChecker.check(clients.history).name, "passed", "seed \(seed)")
        expectGreaterThan(network.processes[0].core.replicatedLog.raft.log.firstIndex, 100, "seed \(seed)")
    }

    /// Kills the leader's process at any point of a write.
    @Test(arguments: Effort.seeds(2))
    func write_isNotAcknowledged_withoutALeader(seed: UInt64) throws {
        let network = try startAgents(seed: seed)
        let clients = ReplicationClients(network)
        network.run(for: .seconds(1) + network.random.duration(upTo: .milliseconds(200)))
        let leader = try require(network.processes[3].host?.leader, "seed \(seed): \(network.summary)")
        let number = try require(network.processes.firstIndex { $0.name == leader })
        clients.kill(number)

        // The last of three servers acknowledges nothing, either. Its lease, its wait for the others and the
        // next review take 1.3 s at most.
        let killsTwo = seed % 2 == 0
        if killsTwo {
            clients.kill((number + 1) % 3)
        }

        network.run(for: .seconds(4))
        clients.isStopped = true
        _ = network.converge()
        expectEqual(network.violation, nil)
        expectEqual(LinearizabilityChecker.check(clients.history).name, "passed", "seed \(seed)")
        expectGreaterThan(clients.acknowledged, 20, "seed \(seed): \(clients.acknowledged)")
        expectLessThan(clients.slowest.time, .seconds(5), "seed \(seed): \(clients.slowest)")
        try expectLessThan(
            require(clients.firstError),
            killsTwo ? .milliseconds(1_300) : .milliseconds(300),
            "seed \(seed): \(String(describing: clients.firstError))"
        )
    }
}
