// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsulHarness

/// Runs the README's examples for the command and for scenarios. `Examples` has the one for Swift.
@Suite(.liveOverlapping)
struct ReadmeTests {
    private let text = SourceFile.text(at: "README.md")

    /// Returns the lines of the code block that contains a text.
    func block(containing part: String) throws -> [String] {
        let sections = text.components(separatedBy: "```")
        let blocks = stride(from: 1, to: sections.count, by: 2).map { sections[$0] }
        let block = try require(blocks.first { $0.contains(part) }, part)
        // The first line names the language.
        return block.split(separator: "\n").dropFirst().map(String.init)
    }

    @Test func readmeHelpAndIndex_presentTheSameTools_inTheSameOrder() async throws {
        let help = try await BuiltCommand.run(["-h"]).output
        let index = SourceFile.text(at: "docs/README.md")

        // Each tool is a name, and a sentence on when to use it.
        let inReadme: [[Substring]] = text.matches(of: #/\n\| \[(.+)\]\(.+\) \| (.+) \|/#).map { [$0.1, $0.2] }
        let inHelp: [[Substring]] = help.matches(of: #/\n {2}(\w.+)\n {4}(.+)/#).map { [$0.1, $0.2] }
        let inIndex: [[Substring]] = index.matches(of: #/\n### (.+)\n\n(.+)/#).map { [$0.1, $0.2] }
        expectEqual(inReadme.count, 6)
        expectEqual(inHelp, inReadme)
        expectEqual(inIndex, inReadme)

        let headings: [Substring] = text.matches(of: #/\n### (.+)/#).map { $0.1 }
        expectEqual(headings, inReadme.map { $0[0] })
    }

    /// `run` starts the same cluster as `agent`, but on free ports, and sets the address itself.
    @Test func cluster_servesTheKey_afterItsLeaderHasCrashed() async throws {
        let flags = try block(containing: "-sim-servers")[0].split(separator: " ").map(String.init).dropFirst(3)
        let script = try block(containing: "sim crash").filter { !$0.hasPrefix("export ") }.joined(separator: "\n")

        var arguments = ["run", "-sim-seed", "1"]
        arguments += flags
        arguments += ["--", "sh", "-ec", script]
        let outcome = try await BuiltCommand.run(arguments)
        expectEqual(outcome.status, 0, "\(outcome)")
        expectEqual(outcome.output.split(separator: "\n").last, "blue")
    }
}
