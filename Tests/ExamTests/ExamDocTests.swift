// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

struct ExamDocTests {
    @Test func examDoc_hasAnExampleAndAFix_forEveryRule() throws {
        let path = #filePath.replacing(
            "/Tests/ExamTests/ExamDocTests.swift",
            with: "/docs/reference/rules.md"
        )
        let page = try String(contentsOfFile: path, encoding: .utf8)
        let section = /\n### `([A-Za-z -]+)`\n\n(?:.+\n)+\n- \*\*Example:\*\* .+\n- \*\*Fix:\*\* .+/
        expectEqual(page.matches(of: section).map { String($0.1) }, ClientRule.all.map(\.name))
    }

    /// `docs/reference/exam.md` lists all test cases. With `UPDATE_DOCUMENTS=1` in the environment, this test
    /// writes them.
    @Test func examDoc_listsEveryTestCase() throws {
        let path = #filePath.replacing(
            "/Tests/ExamTests/ExamDocTests.swift",
            with: "/docs/reference/exam.md"
        )

        let old = try String(contentsOfFile: path, encoding: .utf8)
        var page = String(old[..<(try require(old.range(of: "\n## Test cases\n")).lowerBound)])
        page += "\n## Test cases\n\n| Name | Description |\n|---|---|\n"

        for (name, summary) in TestCase.all.map({ ($0.name, $0.summary) }) + [
            (TestCase.searchName, TestCase.searchSummary)
        ] {
            page += "| `\(name)` | \(summary) |\n"
        }

        if ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] == "1" {
            try page.write(toFile: path, atomically: true, encoding: .utf8)
        }

        expectEqual(page, old, "docs/reference/exam.md is out of date: UPDATE_DOCUMENTS=1 swift test --filter examDoc")
    }
}
