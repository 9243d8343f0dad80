// SPDX-License-Identifier: MIT

import FakeConsul

/// Appends spaces to a string until it has at least `width` characters.
package func pad(_ text: String, to width: Int) -> String {
    text + String(repeating: " ", count: max(0, width - text.count))
}

/// Wraps text into lines of similar length. Like Consul, it minimizes the sum of the squared gaps.
package func wrapped(_ text: String, width: Int) -> [String] {
    let words = text.split(whereSeparator: \.isWhitespace)
    // For a line that starts at each word: the minimum cost of this and the following lines, and the start of the
    // next line.
    var best = [(cost: Int, next: Int)](repeating: (0, words.count), count: words.count + 1)
    for start in words.indices.reversed() {
        let rest = words[start...].reduce(-1) { $0 + 1 + $1.utf8.count }
        if rest <= width || start == words.count - 1 {
            continue
        }

        best[start].cost = .max
        var length = -1
        for next in (start + 1)..<words.count {
            length += 1 + words[next - 1].utf8.count
            let gap = width - length
            let cost = gap * gap + best[next].cost + (gap < 0 ? 100_000 : 0)
            if cost < best[start].cost {
                best[start] = (cost, next)
            }
        }
    }

    var lines: [String] = []
    var start = 0
    while start < words.count {
        lines.append(words[start..<best[start].next].joined(separator: " "))
        start = best[start].next
    }

    return lines
}

extension Verdict {
    /// Combines the verdicts of several checks. The reason names those that did not pass.
    package init(summarizing checks: [(name: String, verdict: Verdict)], _ noun: String, detail: String = "") {
        let list = { (names: [String]) -> String? in
            let shown = names.prefix(5).joined(separator: ", ") + (names.count > 5 ? ", ..." : "")
            return names.isEmpty ? nil : "\(names.count) of \(counted(checks.count, noun)) (\(shown))"
        }
        self.init(
            violation: list(checks.filter { $0.verdict.isFailure }.map(\.name)),
            gaps: list(checks.filter { !$0.verdict.isPass }.map(\.name)).map { [$0] } ?? [],
            evidence: Evidence(checks.count, noun, detail: detail),
            otherwise: "there is no \(noun)"
        )
    }
}
