// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

extension NetworkSpaceTests {
    @Test func randomDistances_giveFinitePlaces() {
        var random = SeededRandom(seed: 3, name: "space")
        for _ in 0..<50 {
            let count = 2 + Int(random.below(20))
            var drawn: [Double] = []
            for _ in 0..<(count * count) {
                drawn.append(Double(random.below(1_000_000)) / 1e6)
            }

            let places = NetworkSpace.points(matrix(count) { drawn[$0 * count + $1] })
            expect(
                places.allSatisfy {
                    $0.height >= 0 && ($0.vector + [$0.height]).allSatisfy(\.isFinite)
                }
            )
        }
    }
}
