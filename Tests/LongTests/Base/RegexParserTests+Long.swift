// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension RegexParserTests {
    @Test func mutatedPatterns_neitherCrashNorHang() {
        let seeds = [
            "^geo-(a|b)*?-([^\\-]+?)$",
            "(?i)[[:alpha:]\\d]{2,3}\\p{Lu}|x+y?$",
            "(?P<n>\\bfoo\\B)*[^a-z\\]]\\x{41}\\Q.*\\E",
            "((a{2}){3}|(b*)+)?.é",
        ]

        var mutator = Mutator(seed: 2, alphabet: Array("()[]{}\\|*+?^$.-:,=!<>PQEpbdswxiU0129aé\n".utf8))
        let texts = ["", "foo aab -x\n", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaab é Kk"]
        for round in 0..<Effort.rounds(4_000) {
            let pattern = String(
                decoding: mutator.mutate(Array(seeds[round % seeds.count].utf8)),
                as: UTF8.self
            )

            guard let expression = try? RegularExpression(pattern) else { continue }

            let text = texts[round % texts.count]
            if (expression.firstMatch(in: text) != nil) != expression.isMatch(text) {
                Issue.record("\(pattern) on \(text)")
            }
        }
    }
}
