// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct FaultsPageTests {
    /// `docs/reference/faults.md` lists all kinds of faults and all named failures. Set `UPDATE_DOCUMENTS=1` in the
    /// environment to regenerate both tables.
    @Test func faultsPage_hasEveryKindAndFailure() throws {
        let path = SourceFile.root + "/docs/reference/faults.md"
        let old = try String(contentsOfFile: path, encoding: .utf8)
        let kinds: [String] = Fault.codecs.map { Self.row(forKind: $0) }
        let failures: [String] = FailureMode.all.map { Self.row(forFailure: $0) }

        var page = old
        try Self.replaceRows(under: "| Kind | Effect | Required fields | Optional fields |", with: kinds, in: &page)
        try Self.replaceRows(
            under: "| Name | What clients see | Reaches a health watch | Requires |",
            with: failures,
            in: &page
        )

        if ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] == "1" {
            try page.write(toFile: path, atomically: true, encoding: .utf8)
        }

        expectEqual(page, old, "docs/reference/faults.md is old: UPDATE_DOCUMENTS=1 swift test --filter faultsPage")
    }

    private static func row(forKind codec: Codec<Fault>) -> String {
        let required: [String] = codec.members.filter { $0.isRequired }.map { "`\($0.name)`" }
        let others: [String] = codec.members.filter { !$0.isRequired }.map { "`\($0.name)`" }
        return row(["`\(codec.name)`", codec.summary, required.joined(separator: ", "), others.joined(separator: ", ")])
    }

    private static func row(forFailure failure: FailureMode) -> String {
        var requirements: [String] = []
        if failure.singleAgent == nil, failure.servers != nil {
            requirements.append("several servers")
        }
        if failure.singleAgent == nil, failure.clients != nil {
            requirements.append("a client agent")
        }
        let reach = failure.reachesHealthWatch ? "Yes" : "No"
        return row(["`\(failure.name)`", failure.summary, reach, requirements.joined(separator: " or ")])
    }

    private static func row(_ cells: [String]) -> String {
        cells.map { $0.isEmpty ? "| " : "| \($0) " }.joined() + "|"
    }

    /// Replaces the rows of the table that has this header.
    static func replaceRows(under header: String, with rows: [String], in page: inout String) throws {
        var lines: [String] = page.components(separatedBy: "\n")
        let headerLine: Int = try require(lines.firstIndex(of: header))
        let start = headerLine + 2
        let end: Int = lines[start...].firstIndex(of: "") ?? lines.count
        lines.replaceSubrange(start..<end, with: rows)
        page = lines.joined(separator: "\n")
    }
}
