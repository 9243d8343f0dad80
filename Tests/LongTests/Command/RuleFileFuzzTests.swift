// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import FakeConsulHarness
@testable import fake_consul

struct RuleFileFuzzTests {
    /// YAML with PromQL in it.
    private static let rules = FuzzedFormat(
        name: "rule files",
        documents: [
            "groups:\n- name: a # b\n  rules:\n  - alert: A\n    expr: |\n      x{a=\"b\"} > 3\n    for: 5m\n",
            "groups:\n  - name: 'a'\n    rules:\n      - record: a:b\n        expr: >-\n          sum by (a) (rate(x[5m]))\n"
                + "            / on (a) y offset 1h\n        labels: {a: \"b\\n\", c: d}",
            #"{"groups": [{"name": "a", "rules": [{"alert": "A", "expr": "-x ^ 2 unless absent(y) or 1 < bool 2"}]}]}"#,
        ].map { Array($0.utf8) },
        alphabet: Array("{}[]()\"'=,:<->|&*!~\n\t #/\\.0159smahexproulg_é".utf8) + [0, 0xff],
        reads: { (try? RuleFile(parsing: $0, name: "a.yml")) != nil }
    )

    @Test func brokenFiles_areReadOrRejected() {
        Self.rules.check(rounds: Effort.rounds(1_000), seed: Effort.seeds(1).lowerBound)
    }
}
