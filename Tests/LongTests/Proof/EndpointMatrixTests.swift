// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// Checks every recorded cell of the endpoint matrix: endpoint, cluster state and target agent.
struct EndpointMatrixTests {
    private static let places = [
        "stable/follower", "stable/client", "leaderdead/follower", "leaderdead/client", "noquorum/follower",
        "noquorum/client", "stepdown/exleader", "allservers/client",
    ]

    @Test(arguments: places)
    func responses_matchARealAgent(_ place: String) {
        check(place, withACLs: false, atLeast: 15)
    }

    @Test(arguments: places)
    func responses_matchARealAgent_withACLs(_ place: String) {
        check(place, withACLs: true, atLeast: 5)
    }

    private func check(_ place: String, withACLs: Bool, atLeast count: Int) {
        let matrix = EndpointMatrix.recorded
        let setup = MatrixSetup(place, in: matrix, withACLs: withACLs)
        let rows = matrix.rows.filter { $0.needsACLs == withACLs && $0.cells[place] != nil }
        expectGreaterThan(rows.count, count)

        // Send all requests concurrently, as in the recording. Requests that change an agent's local state go last,
        // because they block all requests after them.
        var responses: [Int: TimedResponse] = [:]
        let isLate = { (row: EndpointMatrix.Row) in
            row.method == "PUT" && row.target.hasPrefix("/v1/agent/")
        }

        for (number, row) in rows.enumerated() where !isLate(row) {
            setup.ask(row) { responses[number] = $0 }
        }

        for (number, row) in rows.enumerated() where isLate(row) {
            setup.ask(row) { responses[number] = $0 }
        }

        setup.lab.run(for: .seconds(310))
        for (number, row) in rows.enumerated() {
            guard let cell = row.cells[place] else { continue }
            let problems = setup.problems(with: responses[number], to: row, cell, in: matrix)
            expectEqual(problems, [], "\(place) \(row.title)")
        }
    }
}
