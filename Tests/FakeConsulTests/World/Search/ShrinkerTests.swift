// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ShrinkerTests {
    private func shrink(_ count: Int, fails: (Set<Int>) -> Bool) -> (parts: [Int], runs: Int) {
        var shrinker = Shrinker(Array(0..<count))
        var runs = 0
        while let candidate = shrinker.nextCandidate() {
            runs += 1
            if fails(Set(candidate)) {
                shrinker.accept(candidate)
            }
        }
        return (shrinker.parts, runs)
    }

    @Test func everySubset_isFound() {
        for count in 0...7 {
            for bits in 0..<1 << count {
                let cause = (0..<count).filter { bits >> $0 & 1 == 1 }
                expectEqual(shrink(count) { $0.isSuperset(of: cause) }.parts, cause)
            }
        }
    }

    @Test func part_isRemoved_whenOnlyALaterOneNeedsIt() {
        let failing: [Set<Int>] = [[0, 1], [1]]
        expectEqual(shrink(3, fails: failing.contains).parts, [1])
    }

    @Test func runs_areFew_andLimited() {
        expectEqual(shrink(1_000) { $0.contains(999) }.runs, 2)
        expectLessThan(shrink(1_000) { $0.contains(321) }.runs, 30)
        expectEqual(shrink(1_000) { _ in false }.runs, Shrinker.maxCandidates)
    }
}
