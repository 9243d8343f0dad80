// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension FilterParserTests {
    @Test func longChains_areParsedWithoutNesting() throws {
        let chain = (0..<20_000).map { "a == \($0)" }.joined(separator: " or ")
        guard case .any(let parts) = try FilterExpression(parsing: chain).root else {
            throw FormatError("no chain")
        }

        expectEqual(parts.count, 20_000)
        _ = try FilterExpression(parsing: String(repeating: "not ", count: 20_001) + "a == 1")
        #expect(throws: FormatError.self) {
            try FilterExpression(parsing: String(repeating: "not ", count: 20_000) + "a = \"")
        }
    }

    @Test func mutatedExpressions_neitherCrashNorHang() {
        let seeds = [
            "Node == n1 and (Meta.os == \"linux\" or Tags contains `v1`)",
            "not (Port != 80 and \"a\" not in Tags) or Meta[\"x\"] is not empty",
            "Address matches \"10.0.0.[12]\" and Checks.Status not matches `^p`",
            "((((a == 1) and b == 2) or c is empty) and 1 in d)",
        ]

        var mutator = Mutator(seed: 1, alphabet: Array("()[]\"`.=!-019 aintoрé\n\\".utf8) + [0xff])
        for round in 0..<Effort.rounds(4_000) {
            var parser = FilterParser(mutator.mutate(Array(seeds[round % seeds.count].utf8)))
            guard let root = try? parser.parse() else { continue }
            _ = root
        }
    }
}
