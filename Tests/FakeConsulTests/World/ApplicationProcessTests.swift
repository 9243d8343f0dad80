// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ApplicationProcessTests {
    private let recorded: RecordedWorld
    private var world: TestWorld { recorded.world }
    private var worker: ApplicationProcess { world.cluster.applications.all[0] }

    init() throws {
        recorded = try RecordedWorld("simulation { servers = 1  clients = 1 }", seed: 1)
        try world.perform(.addApplication("worker", agent: world["c1"].number))
    }

    private func send(_ method: String, _ target: String, as sender: Request.Sender) -> RequestID {
        var request = TestWorld.request(method, target, method == "GET" ? "" : "v")
        request.sender = sender
        defer { world.advance(by: .seconds(1)) }
        return world.submit(request, to: worker.agent)
    }

    @Test(arguments: [
        (Fault.pause("worker"), "frozen 1, running 1"),
        (.pause("machine:c1"), "frozen 1, running 1"),
        (.crash("worker"), "dead 1, running 2"),
        (.crash("machine:c1"), "dead 1, running 2"),
        (.restart("worker"), "dead 1, running 2"),
        (.restart("machine:c1", graceful: true), "terminating 1"),
        (.crash("c1"), ""),
        (.partition([["machine:c1"]]), ""),
    ])
    func driver_learnsOfEachChange(_ fault: Fault, _ expected: String) throws {
        var changes: [String] = []
        world.onEffect = {
            if case .adjustApplication(let process) = $0 {
                changes.append("\(process.isTerminating ? "terminating" : "\(process.state)") \(process.incarnation)")
            }
        }
        world.undo(try world.inject(fault))
        expectEqual(changes.joined(separator: ", "), expected)
    }

    @Test func killedProcess_reachesNothing_evenAfterItsRestart() throws {
        let old = worker.sender
        let query = send("GET", "/v1/kv/a?index=9999", as: old)
        expect(world.isWaiting(query))

        try world.inject(.restart("worker"))
        expect(!world.isWaiting(query))
        _ = send("PUT", "/v1/kv/old", as: old)
        _ = send("PUT", "/v1/kv/new", as: worker.sender)
        expectEqual(world.cluster.journal.inOrder.map(\.process), ["worker", "worker"])
        expectEqual(world.send("GET", "/v1/kv/old", at: "s1")?.status, 404)
        expectEqual(world.value(of: "new", at: "s1"), "v")

        world.world.recorder?.end()
        let replay = try Replay(Recording(recorded.bytes))
        while try replay.step() {}
        expectNil(replay.difference)
    }

    @Test func process_startsLate_whenItsMachineHasNoPower() throws {
        let outage = try world.inject(.crash("machine:c1"))
        try world.perform(.addApplication("late", agent: worker.agent))
        expectEqual(world.cluster.faultStates.first?.agents, ["c1", "worker", "late"])
        expectEqual(world.cluster.applications.named("late")?.state, .dead)

        world.undo(outage)
        expectEqual(world.cluster.applications.named("late")?.state, .running)
    }

    @Test(arguments: [
        (Fault.pause("machine:c1"), MachineCondition.frozen), (.pause("c1"), .running),
        (.pause("machine:s1"), .running),
    ])
    func newProcess_isFrozen_onlyWithItsMachine(_ fault: Fault, _ expected: MachineCondition) throws {
        let pause = try world.inject(fault)
        try world.perform(.addApplication("late", agent: worker.agent))
        expectEqual(world.cluster.applications.named("late")?.state, expected)

        world.undo(pause)
        expectEqual(world.cluster.applications.named("late")?.state, .running)
    }

    @Test func trigger_lastsWholeMilliseconds_whenItsLifetimeCutsItShort() throws {
        try world.inject(.trigger(.pause, on: .write, lasting: .seconds(60)), for: .seconds(30))
        world.advance(by: .nanoseconds(80_216_659))
        _ = send("PUT", "/v1/kv/a", as: worker.sender)
        expectEqual(world.cluster.faults.active.first?.injection.lifetime, .milliseconds(29_919))
    }

    @Test func trigger_freezesTheSender() throws {
        try world.inject(.trigger(.pause, on: .write, lasting: .seconds(5)))
        _ = send("PUT", "/v1/kv/a", as: worker.sender)
        expectEqual(worker.state, .frozen)
        world.advance(by: .seconds(5))
        expectEqual(worker.state, .running)
    }

    @Test func schedule_freezesOneProcessAtATime() throws {
        try world.perform(.addApplication("rival", agent: worker.agent))
        try world.inject(.randomFaults([.fault(.trigger(.pause, on: .write))]), for: .seconds(300))
        expect(world.wait { world.cluster.faults.active.count { $0.isArmed } > 1 })

        for process in world.cluster.applications.all {
            _ = send("PUT", "/v1/kv/a", as: process.sender)
        }
        expectEqual(world.cluster.applications.all.map(\.state), [.frozen, .running])
    }

    @Test func ambiguousNames_andOtherFaults_areRejected() throws {
        for name in ["", "worker", "c1", "leader", "a,b", "a@b", "machine:a"] {
            expectNil(try? world.perform(.addApplication(name, agent: 0)))
        }
        try expect(require(world.errorMessage(.fillDisk("worker"))), contains: "only crash, leave, restart, pause")
    }
}
