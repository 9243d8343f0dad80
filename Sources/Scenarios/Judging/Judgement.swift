// SPDX-License-Identifier: MIT

import FakeConsul

/// The result of an expectation.
struct Judgement: Sendable {
    var verdict: Verdict
    /// The time of the violation; nil unless the verdict is a failure.
    var failedAt: Duration?
    /// The time of a violation that doesn't count, because a gap can have caused it.
    var withdrawnAt: Duration?
    /// The number that has decided it, if any.
    var number: Double?
    /// For `within`, the longest time for which the condition was false.
    var longest = Duration.zero
    /// True if the condition was still false after that time.
    var isLowerBound = false
    /// Orders the passing runs of a search: the higher, the closer the expectation came to failing.
    var severity = 0.0
    var warnings: [String] = []
    /// The reason of the gap that has withdrawn the result, or that explains the failure.
    var remark: String?
    /// The kinds of result that the verdict is. Only the gaps for one of them concern it.
    var results: Gap.Results
    /// True if a limitation of the simulation has withdrawn the result.
    var hasMetLimitation = false

    init(_ verdict: Verdict, at time: Duration? = nil) {
        self.verdict = verdict
        failedAt = verdict.isFailure ? time : nil
        results =
            switch verdict {
            case .passed: [.pass, .passOfUpperLimit]
            case .failed: .failure
            case .inconclusive: []
            }
    }

    /// Takes the gaps into account that concern its result.
    mutating func apply(_ gaps: [Gap]) {
        let gaps = gaps.filter { !$0.results.isDisjoint(with: results) }
        if let gap = gaps.first(where: { $0.effect == .inconclusive }) {
            verdict = .inconclusive((verdict.isFailure ? verdict.reason + ", but " : "") + gap.reason)
            withdrawnAt = failedAt.take()
            results = []
            hasMetLimitation = gap.isOfLimitation
            remark = gap.reason
            return
        }

        if let gap = gaps.first(where: { $0.effect == .explanation }), verdict.isFailure {
            verdict = .failed("\(verdict.reason); \(gap.reason)")
            remark = gap.reason
        }
        warnings += gaps.filter { $0.effect == .warning }.map(\.reason)
    }
}

/// One check of a run: an expectation, an invariant, or a precondition for the others to mean anything.
struct Check {
    /// The name of the check that the faults of `given` had an effect.
    static let setup = "the setup"
    /// The name of the check that they have reached the command, and of its failure.
    static let command = "the command"

    let name: String
    let verdict: Verdict
}

/// A failure. Unlike `text`, `what` has no measured value, so it is the same in runs that fail in the same way.
typealias Violation = (what: String, text: String, at: Duration)
