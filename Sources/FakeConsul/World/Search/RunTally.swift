// SPDX-License-Identifier: MIT

/// Gives the verdict on runs that have not failed.
package struct RunTally {
    private(set) var summary = RunSummary()
    /// False if runs are left out, in which a `sometimes` condition might have been true.
    var hasAllRuns = true
    /// True if the search chooses the faults, so that a seed doesn't identify a run.
    var isAimed = false
    var noun: String { isAimed ? "run" : "seed" }

    /// The weight of the runs with evidence, minus that of those without.
    private var balance = 0
    private var passCount = 0
    /// The number of runs without evidence.
    private(set) var idleCount = 0
    private var firstReason: String?
    private var gap: String?

    package init() {}

    /// - Parameters:
    ///   - lacksData: true if a check was not made. Other runs can't make up for that.
    ///   - hasFewFaults: true if even a busy program may not notice the run's faults.
    package mutating func record(_ verdict: Verdict, lacksData: Bool, hasFewFaults: Bool = false) {
        if verdict.isPass {
            balance += 3
            passCount += 1
        } else {
            balance -= hasFewFaults ? 1 : 3
            idleCount += 1
            firstReason = firstReason ?? verdict.reason
            gap = gap ?? (lacksData ? "a \(noun) lacks data, and may hide a violation: " + verdict.reason : nil)
        }
    }

    /// - Parameter isEvidence: false for a run that can't show how the program handles faults.
    mutating func record(_ outcome: SimulationOutcome, isEvidence: Bool, hasFewFaults: Bool) {
        summary.add(outcome.summary)
        if !outcome.gaps.isEmpty {
            record(outcome.report.verdict, lacksData: true)
        } else if isEvidence {
            record(outcome.evidence, lacksData: false, hasFewFaults: hasFewFaults)
        }
    }

    /// Passed if half of the runs had evidence, or a quarter of those with few faults, and every `sometimes` condition
    /// was true in one of them.
    package var verdict: Verdict {
        let missed = hasAllRuns ? summary.missedConditions : []
        let violation = abbreviated(missed) { $0 } + (missed.count == 1 ? " was" : " were") + " never true"
        let total = passCount + idleCount
        let evidence = Verdict.Evidence(total, noun, detail: "\(passCount) passed, \(idleCount) inconclusive")
        let share = "\(passCount) of \(total) \(noun)s had evidence, which is too few. In the first without it: "
        let advice = isAimed && total < 10 ? ", or use more seeds" : ""
        return Verdict(
            violation: missed.isEmpty ? nil : violation + ". Try more seeds, longer runs or other faults.",
            gaps: gap.map { [$0] } ?? [],
            evidence: passCount > 0 && balance >= 0 ? evidence : nil,
            otherwise: (total > 1 ? share : "") + (firstReason ?? "no run had faults") + advice
        )
    }
}
