// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import Scenarios
@testable import fake_consul

extension LintVerdictTests {
    @Test(arguments: RuleLint.Warning.Kind.allCases)
    func finding_passesOnlyTheCorrectRule(_ kind: RuleLint.Warning.Kind) throws {
        let row = try require(Self.rows[kind])
        try expectEqual(RuleLint.verdict(of: row.correct.lint()).description, "PASS: 1 rule, no problems found")
        try expectEqual(RuleLint.verdict(of: row.buggy.lint()).description, "FAIL: 1 of 1 rule (A)")
        try expectEqual(row.buggy.lint().flatMap(\.warnings).map(\.kind), [kind])

        var idle = row.correct
        idle.expression = "node_load1 > 1"
        try expectEqual(RuleLint.verdict(of: idle.lint()).name, "inconclusive")
    }
}
