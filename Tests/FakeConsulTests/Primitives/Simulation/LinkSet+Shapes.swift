// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulPrimitives

extension LinkSet {
    init(_ ends: [LinkEnds]) {
        self = ends.reduce(.groups([])) { $0 + .oneWay(from: [$1.source], to: [$1.target]) }
    }

    var ends: [LinkEnds] { LinkSet.ends(of: [self]) }

    /// Cuts all links of a machine.
    static func isolating(_ machine: MachineID, from others: [MachineID]) -> LinkSet {
        groups([[machine], others.filter { $0 != machine }])
    }

    /// Cuts the links between two halves, except for one machine that keeps all its links.
    static func bridge(_ machines: [MachineID]) -> LinkSet {
        let middle = machines.count / 2
        return groups([Array(machines.prefix(middle)), Array(machines.dropFirst(middle + 1))])
    }

    /// Leaves each machine connected to a different majority: its nearest neighbours in a ring.
    static func majoritiesRing(_ machines: [MachineID]) -> LinkSet {
        let count = machines.count
        let reach = (count / 2 + 1) / 2
        var cuts: [LinkEnds] = []
        for a in machines.indices {
            for b in machines.indices where a != b {
                let distance = min((a - b + count) % count, (b - a + count) % count)
                if distance > reach {
                    cuts.append(LinkEnds(source: machines[a], target: machines[b]))
                }
            }
        }

        return LinkSet(cuts)
    }
}
