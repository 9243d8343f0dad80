// SPDX-License-Identifier: MIT

import FakeConsul

/// Everything that the verdicts of a run's expectations depend on. Times count from the scenario's start.
struct History: Sendable {
    /// The times of one step. Each is nil if it has not come before the scenario's end.
    struct Step {
        /// The start of each repetition.
        var starts: [Duration] = []
        /// The time at which its action has first taken effect.
        var began: Duration?
        var finished: Duration?
        /// The time from which it has no effect any more. A fault without `for` outlasts its step.
        var ended: Duration?
    }

    /// The reason why the scenario has ended when it did.
    enum Ending {
        case duration, commandExit, abort
    }

    /// What a run has observed for one expectation.
    enum Observation {
        case series(Series)
        case outcome(Outcome)
    }

    let end: Duration
    var ending = Ending.duration
    var steps: [Step] = []
    /// The time of the first election.
    var firstElection: Duration?
    /// The series of the conditions in the expectations' `after`, by their texts.
    var triggers: [String: Series] = [:]
    /// The observation of each expectation by its index, unless its period has never begun.
    var observations: [Int: Observation] = [:]

    /// Adds reasons why some results of an expectation can't be trusted.
    ///
    /// - Parameter first: true to put them before its other reasons. A result only shows the first one that applies.
    mutating func add(_ gaps: [Gap], to expectation: Int, first: Bool = false) {
        switch observations[expectation] {
        case .series(var series)?:
            series.gaps = first ? gaps + series.gaps : series.gaps + gaps
            observations[expectation] = .series(series)
        case .outcome(var outcome)?:
            outcome.gaps = first ? gaps + outcome.gaps : outcome.gaps + gaps
            observations[expectation] = .outcome(outcome)
        case nil:
            break
        }
    }
}

/// The result of a check without a series, such as a user's command, or an assertion on the journal.
struct Outcome {
    let verdict: Verdict
    /// The time of the violation, if there is one.
    let at: Duration
    var gaps: [Gap] = []

    /// The verdict, unless a gap can have decided it.
    var judgement: Judgement {
        var judgement = Judgement(verdict, at: at)
        judgement.apply(gaps.filter { $0.margin == nil && $0.trial?.contains(at) != false })
        return judgement
    }
}
