// SPDX-License-Identifier: MIT

@testable import FakeConsul

/// Faults, rules and failures.
extension TestWorld {
    /// The leader of the first datacenter, unless its process is paused.
    var leader: Agent? {
        cluster.leader(of: "dc1").flatMap { cluster.links[$0.machine] == .running ? $0 : nil }
    }

    /// A server that does not lead.
    var follower: Agent {
        cluster.serverAgents.first { [leader = cluster.leader(of: "dc1")] in $0 !== leader } ?? cluster.serverAgents[0]
    }

    @discardableResult
    func inject(_ fault: Fault, for lifetime: Duration? = nil) throws -> FaultID {
        try change { world in
            let state = try world.cluster.inject(Injection(fault, lifetime: lifetime))
            world.cluster.settle()
            return state.id
        }
    }

    func undo(_ id: FaultID) {
        change { world in
            world.cluster.undo(id)
            world.cluster.settle()
        }
    }

    /// Returns why a fault is rejected.
    func errorMessage(_ fault: Fault, for lifetime: Duration? = nil) -> String? {
        do throws(FakeConsulError) {
            _ = try cluster.inject(Injection(fault, lifetime: lifetime))
            return nil
        } catch {
            return error.description
        }
    }

    @discardableResult
    func add(_ rule: WireRule) throws -> String {
        try change { try $0.addRule(rule) }
    }

    func remove(rule id: String) {
        change { _ = $0.removeRule(id) }
    }

    @discardableResult
    func produce(_ failure: FailureMode) throws -> FailureSetup {
        try change { try $0.produce(failure) }
    }

    func end(_ setup: FailureSetup) {
        change { $0.end(setup) }
    }
}
