// SPDX-License-Identifier: MIT

import FakeConsul

extension ScenarioRun {
    /// The overall result. A run that was aborted is inconclusive.
    public var verdict: Verdict {
        if isAborted || isObstructed, let reason = problem?.reason {
            return .inconclusive(hidingSecrets(in: reason))
        }

        let gaps = allChecks.filter { !$0.verdict.isPass }.map { "\($0.name): \($0.verdict.reason)" }
        let steps = Set(timeline.steps.map(\.step)).count
        // Convergence is always checked.
        let evidence =
            Verdict.Evidence(expectationChecks.count, "expectation", detail: counted(steps, "step"))
            ?? Verdict.Evidence(otherChecks.count + 1, "built-in check", detail: counted(steps, "step"))
        return Verdict(
            violation: failures.first,
            gaps: gaps.map(hidingSecrets),
            evidence: evidence,
            otherwise: "nothing was checked"
        )
    }

    var expectationChecks: [Check] {
        zip(scenario.expectations, checks).map { Check(name: $0.text, verdict: $1.verdict) }
    }

    /// The verdicts of the expectations, in their order.
    package var expectationVerdicts: [Verdict] { checks.map(\.verdict) }

    var allChecks: [Check] { expectationChecks + otherChecks }

    /// The rules whose violations have failed `rules = true`.
    package var violatedRules: [ClientRule] {
        let texts = checks.filter(\.verdict.isFailure).map(\.verdict.reason) + findings.map(\.what)
        return ClientRule.all.filter { rule in texts.contains { $0.hasPrefix(rule.violationTitle) } }
    }

    /// A reason why the run would not pass even if it met all its expectations.
    package var problemBesidesExpectations: String? {
        let ofClientRules = ClientRule.all.map(\.violationTitle)
        let failures = findings.filter { !ofClientRules.contains($0.what) }.map(\.text)
        let gaps = otherChecks.filter { !$0.verdict.isPass }.map { "\($0.name): \($0.verdict.reason)" }
        return (problem?.reason ?? (failures + gaps).first).map(hidingSecrets)
    }
}
