// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

@testable import ScenariosTests

extension CallerTests {
    /// Only callers that never refresh their instances keep calling a dead one.
    @Test func calls_failAsLongAsTheCallerKnowsTheDeadInstance() throws {
        let scenario = try Self.scenario(#"discovery = "dns""#)
        let variation = try Variation("discovery=dns,blocking query,haproxy,dns once", in: scenario)
        let table = try ScenarioComparison(scenario, [variation], seeds: 1...1) { _ in }.table
        let shares = try table.dropFirst().map { try require(Double($0[1].dropLast())) }
        expect(shares.dropLast().allSatisfy { $0 > 0 && $0 < 5 }, "\(table)")
        expectGreaterThan(shares[3], 8, "\(table)")
    }
}
