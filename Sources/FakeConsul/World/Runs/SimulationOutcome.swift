// SPDX-License-Identifier: MIT

/// The result of one run of the user's code.
struct SimulationOutcome: Sendable {
    var report: SimulationReport
    var summary: RunSummary
    /// Passed if the run has tested the code. Otherwise, other seeds can make up for it.
    let evidence: Verdict
    /// The reasons why the run could have missed a violation.
    let gaps: [String]
    /// Nil unless the run has recorded its timeline.
    let details: FailureReport.Details?
    /// Nil if the run has passed or is inconclusive.
    var failure: SimulationFailure? {
        didSet {
            if let failure {
                report.verdict = .failed(failure.message)
            }
        }
    }
}

/// The reason why a run failed.
struct SimulationFailure: Sendable {
    enum Kind: Equatable {
        /// A failure that the seed repeats. Two runs with the same identity failed in the same way, even if the
        /// details differ.
        case repeatable(identity: String)
        /// Part of the run took place outside the simulation.
        case escape
        /// The test was cancelled, or the simulation was stopped.
        case cancellation
    }

    let kind: Kind
    let message: String
}
