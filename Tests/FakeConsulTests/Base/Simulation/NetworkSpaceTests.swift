// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct NetworkSpaceTests {
    private func distance(_ a: NetworkSpace.Point, _ b: NetworkSpace.Point) -> Double {
        let squares = zip(a.vector, b.vector).map { ($0 - $1) * ($0 - $1) }
        return squares.reduce(0, +).squareRoot() + a.height + b.height
    }

    private func expectExact(_ distances: [[Double]], within tolerance: Double = 2e-8) {
        let places = NetworkSpace.points(distances)
        for a in distances.indices {
            for b in distances.indices where a != b {
                expectLessThan(
                    abs(distance(places[a], places[b]) - distances[a][b]),
                    tolerance,
                    "\(a) to \(b)"
                )
            }
        }
    }

    func matrix(_ count: Int, _ distance: (Int, Int) -> Double) -> [[Double]] {
        (0..<count).map { a in (0..<count).map { b in a == b ? 0 : distance(min(a, b), max(a, b)) } }
    }

    @Test func equalDistances_areHeightsAlone() {
        let places = NetworkSpace.points(matrix(5) { _, _ in 0.0004 })
        expect(places.allSatisfy { $0.height == 0.0002 && $0.vector.allSatisfy { $0 == 0 } })
    }

    @Test func slowMachines_getAHeight() {
        let slow = [1: 0.01, 3: 0.03]
        let distances = matrix(6) { a, b in 0.0004 + (slow[a] ?? 0) + (slow[b] ?? 0) }
        expectExact(distances)
    }

    @Test func groups_areApart() {
        expectExact(matrix(9) { a, b in a / 3 == b / 3 ? 0.0004 : 0.04 })
        expectExact(matrix(4) { a, b in [[0, 1, 2, 3], [1, 0, 1, 2], [2, 1, 0, 1], [3, 2, 1, 0]][a][b] })
    }

    @Test func upToTwoPoints_arePlaced() {
        expect(NetworkSpace.points([]).isEmpty)
        expectEqual(NetworkSpace.points([[0]]), [NetworkSpace.Point()])
        expectExact(matrix(2) { _, _ in 0.5 })
    }
}
