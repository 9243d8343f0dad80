// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension FaultOverlapTests {
    /// Every kind of fault that can stop or start a process, except for `resume`, whose purpose is to undo pauses.
    private static func processFaults(of target: AgentSelector) -> [Fault] {
        [
            .crash(target), .pause(target), .leave(target), .restart(target), .restart(target, wipingData: true),
            .restart(target, graceful: true), .restart(target, down: .seconds(40)),
            .restart(target, graceful: true, down: .seconds(25)), .recover(target), .upgrade(target, to: .v2_0),
            .deploy(target), .fail(.startsEmpty),
        ]
    }

    private static func otherFaults(of target: AgentSelector) -> [Fault] {
        [
            .partition([[target]]), .slow(target, latency: .seconds(1)), .gray(target, .stall(nil)), .fillDisk(target),
            .transferLeadership(), .wire(WireRule(name: "same", .all, .refuse)),
            .wire(WireRule(name: "same", .all, .hang)),
        ] + FailureMode.all.map { Fault.fail($0) }
    }

    private func expectInEffect(_ fault: ActiveFault, parts: Int, in cluster: Cluster) {
        let name = "\(fault.id) \(fault.fault.kind)"
        expectEqual(cluster.faults[fault.id]?.agents, fault.agents, "\(name)")
        expectEqual(cluster.faults.children(of: fault.id).count, parts, "\(name)")

        let processes = fault.agents.map { cluster.links[MachineID($0)] }
        switch fault.fault {
        case .crash, .restart(_, _, _, graceful: false, _, _):
            expect(processes.allSatisfy { $0 == .dead }, "\(name)")
        case .pause:
            expect(!processes.contains(.running), "\(name)")
        case .wire:
            expectEqual(cluster.state(of: fault).matched, 0, "\(name)")
        default:
            break
        }
    }

    @Test(arguments: 1...30 as ClosedRange<UInt64>)
    func addingAnInjection_neverEndsAnotherOneEarly(seed: UInt64) throws {
        let json = #"{"simulation":{"instance_counts":"web=2"}}"#
        let world = try TestWorld(servers: 3, clients: 1, json: json, seed: seed)
        var random = SeededRandom(seed: seed)
        let target: AgentSelector = ["s1", "c1", "web-1"][Int(seed % 3)]
        var promises: [(fault: ActiveFault, parts: Int, until: Instant)] = []

        for _ in 0..<40 {
            let faults = random.chance(Ratio(2, in: 3)) ? Self.processFaults(of: target) : Self.otherFaults(of: target)
            let fault = try require(random.pick(from: faults))
            let endsByItself = !fault.takesLifetime || ["upgrade", "deploy"].contains(fault.kind)
            let lifetime = endsByItself ? nil : random.duration(in: .seconds(1) ..< .seconds(40))
            let downtime: Duration? = if case .restart(_, _, _, _, let down, _) = fault { down } else { nil }

            if let id = try? world.inject(fault, for: lifetime), let time = lifetime ?? downtime {
                let table = world.cluster.faults
                promises.append((try require(table[id]), table.children(of: id).count, world.now + time))
            }

            for _ in 0...random.below(8) {
                for promise in promises where world.now < promise.until {
                    expectInEffect(promise.fault, parts: promise.parts, in: world.cluster)
                }
                world.advance(by: .seconds(1))
            }
        }

        expectGreaterThan(promises.count, 10)

        // Nor does any of them outlast its time.
        world.advance(by: .seconds(120))
        expectEqual(promises.compactMap { world.cluster.faults[$0.fault.id]?.id }, [])
        expect(world.world.isWireIdle)
        for number in Set(promises.flatMap(\.fault.agents)) {
            expectEqual(world.cluster.links[MachineID(number)], .running, "\(world.cluster.name(of: number))")
        }
    }
}
