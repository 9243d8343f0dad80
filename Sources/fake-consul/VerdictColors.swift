// SPDX-License-Identifier: MIT

import FakeConsul

/// Colors the verdicts of a finished text report, so that its columns, and the reports in files, need no knowledge of
/// escape sequences.
struct VerdictColors {
    let isEnabled: Bool

    /// The labels of verdicts, with their parameters for "select graphic rendition": bold, and green, red or yellow.
    private static let styles = ["PASS": "1;32", "FAIL": "1;31", "ERROR": "1;31", "INCONCLUSIVE": "1;33"]

    /// The indentation of a scenario's checks. Deeper lines quote events and the output of programs.
    private static let maxIndentation = 2

    /// Returns the report with colored labels. A label begins its line, or a cell of a table.
    func applied(to report: String) -> String {
        guard isEnabled else { return report }
        return report.split(separator: "\n", omittingEmptySubsequences: false).map(Self.colored).joined(separator: "\n")
    }

    private static func colored(_ line: Substring) -> String {
        guard line.prefix(while: { $0 == " " }).count <= maxIndentation else { return String(line) }

        var words = line.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
        for index in words.indices where index == 0 || words[index - 1].isEmpty {
            let colon = words[index].hasSuffix(":") ? ":" : ""
            let label = String(words[index].dropLast(colon.count))
            if let style = styles[label] {
                words[index] = "\u{1b}[\(style)m\(label)\u{1b}[0m\(colon)"
                break
            }
        }

        return words.joined(separator: " ")
    }
}

extension VerdictColors {
    /// Uses colors if the descriptor is a terminal, unless the user has set `NO_COLOR`.
    init(for descriptor: Int32) {
        isEnabled = Terminal.understandsEscapes(descriptor) && Environment["NO_COLOR"] == nil
    }
}
