// SPDX-License-Identifier: MIT

import FakeConsul

/// The results of the scenarios of one command, as one report. With a single scenario, it is the report of that.
package struct ScenarioSuite {
    package let runs: [ScenarioRun]

    package init(_ runs: [ScenarioRun]) {
        self.runs = runs
    }

    package var json: String { runs.count == 1 ? runs[0].json : "[" + runs.map(\.json).joined(separator: ",") + "]" }
    package var html: String { HTMLReport.html("report.html", json: json) }
    package var junit: String { runs.count == 1 ? runs[0].junit : JUnit.xml(joining: runs.map(\.junit)) }

    /// The number of scenarios with each result: `3 scenarios: 2 passed, 1 failed`.
    package var summary: String { counted(runs.count, "scenario") + ": " + counts }

    var counts: String {
        let results = runs.map { $0.isAborted ? "could not run" : $0.verdict.name }
        let counts = ["passed", "failed", "inconclusive", "could not run"].filter(results.contains).map { result in
            "\(results.count { $0 == result }) \(result)"
        }
        return counts.joined(separator: ", ")
    }

    /// The command's exit status. An error takes precedence over a failure, and that over a lack of evidence.
    package var exitStatus: Int32 {
        runs.map { $0.isAborted ? 1 : $0.verdict.exitStatus(allowingInconclusive: $0.allowsInconclusive) }
            .filter { $0 != 0 }.min() ?? 0
    }
}
