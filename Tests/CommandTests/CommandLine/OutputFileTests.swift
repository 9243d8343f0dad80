// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsulHarness

@Suite(.liveOverlapping)
struct OutputFileTests {
    private let folder = TemporaryDirectory()

    private static let files = [
        "a.json":
            #"{"servers": 1, "duration": "1s", "step": [{"put": "a"}], "expect": [{"always": "leader elected"}]}"#,
        "b.hcl": "servers = 1", "package.json": "{}", "index.html": "<html>",
        "pytest.xml": "<testsuites>\n<testsuite name=\"pytest\" time=\"1\">",
        "r.json.tmp": "mine",
    ]

    private func run(_ line: String) async throws -> BuiltCommand.Outcome {
        for (name, text) in Self.files {
            folder.write(Array(text.utf8), to: name)
        }

        let outcome = try await BuiltCommand.run(
            line.split(separator: " ").map(String.init),
            in: URL(fileURLWithPath: folder.path)
        )
        for (name, text) in Self.files {
            expectEqual(folder.content(name), Array(text.utf8), name)
        }
        return outcome
    }

    @Test(arguments: [
        ("scenario run a.json -report ./a.json", "also uses ./a.json"),
        ("scenario run a.json -report r.json -record r.json", "also uses r.json"),
        ("scenario run -record b.hcl a.json", "b.hcl exists, and is not a recording"),
        ("scenario run a.json -report package.json", "is not a JSON report"),
        ("scenario run a.json -report index.html", "is not an HTML report"),
        ("scenario run a.json -report pytest.xml", "is not a JUnit report"),
        ("run -sim-record b.hcl -- true", "is not a recording"),
        ("run -pid-file b.hcl -- true", "is not a PID file"),
        ("run -sim-ready-file package.json -- true", "is not a ready file"),
    ])
    func output_isRefused_whenItWouldReplaceAnotherFile(line: String, message: String) async throws {
        let outcome = try await run(line)
        expectNotEqual(outcome.status, 0)
        expect(outcome.errors, contains: message)
    }

    @Test func output_replacesAnEarlierOne_andAnEmptyFile() async throws {
        folder.write([], to: "r.html")
        for _ in 0..<2 {
            let outcome = try await run("scenario run a.json -report r.html,r.json,r.xml -record r.rec")
            expectEqual(outcome.verdict, .passed, outcome.errors)
        }
    }
}
