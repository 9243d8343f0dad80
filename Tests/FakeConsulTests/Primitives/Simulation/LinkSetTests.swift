// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct LinkSetTests {
    private let machines = (1...5).map { MachineID($0) }

    private func heard(by machine: Int, _ partition: LinkSet) -> [Int] {
        let cut = partition.ends.filter { $0.target == MachineID(machine) }.map(\.source)
        return machines.filter { !cut.contains($0) }.map(\.number)
    }

    @Test func groups_hearOnlyThemselves() {
        let partition = LinkSet.groups([Array(machines[..<2]), Array(machines[2...])])
        expectEqual(heard(by: 1, partition), [1, 2])
        expectEqual(heard(by: 5, partition), [3, 4, 5])
    }

    @Test func groups_leaveOthersAlone() {
        expectEqual(heard(by: 5, .groups([[machines[0]], [machines[1]]])), [1, 2, 3, 4, 5])
    }

    @Test func isolating_cutsOneOff() {
        let partition = LinkSet.isolating(machines[2], from: machines)
        expectEqual(heard(by: 3, partition), [3])
        expectEqual(heard(by: 1, partition), [1, 2, 4, 5])
    }

    @Test func oneWay_cutsOneDirection() {
        let partition = LinkSet.oneWay(from: [machines[0]], to: machines)
        expectEqual(heard(by: 2, partition), [2, 3, 4, 5])
        expectEqual(heard(by: 1, partition), [1, 2, 3, 4, 5])
    }

    @Test func bridge_leavesOneServerThatHearsAll() {
        let partition = LinkSet.bridge(machines)
        let all = (1...5).map { heard(by: $0, partition) }
        expectEqual(all, [[1, 2, 3], [1, 2, 3], [1, 2, 3, 4, 5], [3, 4, 5], [3, 4, 5]])
    }

    @Test func majoritiesRing_givesEachItsOwnMajority() {
        let partition = LinkSet.majoritiesRing(machines)
        expectEqual(
            (1...5).map { heard(by: $0, partition) },
            [[1, 2, 5], [1, 2, 3], [2, 3, 4], [3, 4, 5], [1, 4, 5]]
        )
    }

    @Test func ends_areSortedAndUnique() {
        let ends = LinkEnds(source: machines[1], target: machines[0])
        let other = LinkEnds(source: machines[0], target: machines[1])
        expectEqual(LinkSet([ends, other, ends]).ends, [other, ends])
    }
}
