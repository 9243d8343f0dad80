// SPDX-License-Identifier: MIT

import FakeConsul

extension ScenarioRun {
    /// One check of a run: an expectation, an invariant, or a precondition for the others to mean anything.
    struct Check {
        /// The name of the check that the faults of `given` had an effect.
        static let setup = "the setup"
        /// The name of the check that they have reached the command, and of its failure.
        static let command = "the command"

        let name: String
        let verdict: Verdict
    }

    /// The overall result. A run that was aborted is inconclusive.
    public var verdict: Verdict {
        if isAborted, let reason = problem?.reason {
            return .inconclusive(reason)
        }

        let gaps = allChecks.filter { !$0.verdict.isPass }.map { "\($0.name): \($0.verdict.reason)" }
        let steps = Set(timeline.steps.map(\.step)).count
        // Convergence is always checked.
        let evidence =
            Verdict.Evidence(expectationChecks.count, "expectation", detail: counted(steps, "step"))
            ?? Verdict.Evidence(otherChecks.count + 1, "built-in check", detail: counted(steps, "step"))
        return Verdict(
            violation: failures.first,
            gaps: gaps,
            evidence: evidence,
            otherwise: "nothing was checked"
        )
    }

    var expectationChecks: [Check] {
        zip(scenario.expectations, checks).map { Check(name: $0.text, verdict: $1.verdict) }
    }

    var allChecks: [Check] { expectationChecks + otherChecks }

    /// The rules whose violations have failed `rules = true`.
    package var violatedRules: [ClientRule] {
        let texts = checks.filter(\.verdict.isFailure).map(\.verdict.reason) + findings.map(\.what)
        return ClientRule.all.filter { rule in texts.contains { $0.hasPrefix(rule.violationTitle) } }
    }

    /// A reason why the run would not pass even if it met all its expectations.
    package var problemBesidesExpectations: String? {
        let ofRules = ClientRule.all.map(\.violationTitle)
        let failures = findings.filter { !ofRules.contains($0.what) }.map(\.text)
        let gaps = otherChecks.filter { !$0.verdict.isPass }.map { "\($0.name): \($0.verdict.reason)" }
        return problem?.reason ?? (failures + gaps).first
    }
}

/// Checks that the faults of a run have happened, and have reached the command under test.
extension RunningScenario {
    var coverageChecks: [ScenarioRun.Check] {
        let ran = Set(timeline.steps.map(\.step))
        let faultSteps = scenario.steps.indices.filter { scenario.steps[$0].action.isFault }
        var checks: [ScenarioRun.Check] = []

        for step in faultSteps.filter(ran.contains) where !mayMissPrograms(scenario.steps[step].action) {
            if let reason = missingEffect(of: step) {
                checks.append(ScenarioRun.Check(name: "step \(step + 1)", verdict: .inconclusive(reason)))
            }
        }

        for fault in timeline.faults
        where fault.step == nil && fault.state.map({ mayMissPrograms(.fault($0.fault)) }) != true {
            if let verdict = verdict(of: fault), !verdict.isPass {
                checks.append(ScenarioRun.Check(name: ScenarioRun.Check.setup, verdict: verdict))
            }
        }

        if checks.isEmpty, timeline.faults.isEmpty, faultSteps.contains(where: { scenario.steps[$0].isOptional }) {
            checks.append(ScenarioRun.Check(name: "faults", verdict: .inconclusive("none of them was possible")))
        }

        // A step can also miss its time by waiting, or because a command has exited.
        if let step = scenario.steps.indices.first(where: { !ran.contains($0) }), !isIncomplete {
            let time = ScenarioRun.time(stepsEndedAt ?? now)
            let reason = isCutShort ? "the command exited after \(time)" : "the scenario ended after \(time)"
            checks.append(
                ScenarioRun.Check(name: "step \(step + 1)", verdict: .inconclusive("not run, because \(reason)"))
            )
        }

        if scenario.steps.isEmpty, scenario.given.isEmpty, scenario.loads.isEmpty, programs == nil {
            checks.append(
                ScenarioRun.Check(name: "the cluster", verdict: .inconclusive("nothing happened; add a step"))
            )
        }

        guard let programs, programs.command != nil else { return checks + [programs?.presenceCheck].compactMap { $0 } }

        // Steps wait for the first request, so its absence explains all other gaps.
        let ofCommand = ScenarioRun.Check(name: ScenarioRun.Check.command, verdict: verdictOfCommand(in: programs))
        return (testbed.journal.exposure.requests == 0 ? [] : checks) + [ofCommand]
    }

    /// The faults that have affected none of the programs' requests, which may be what the user expects.
    var coverageWarnings: [String] {
        Set(timeline.steps.map(\.step)).sorted().filter { mayMissPrograms(scenario.steps[$0].action) }.compactMap {
            step in
            missingEffect(of: step).map { _ in "the fault of step \(step + 1) affected no request" }
        }
    }

    /// Returns true if the fault has taken place even if it has met no request of a program. A rule that fits no
    /// request of the whole run is probably a mistake.
    private func mayMissPrograms(_ action: Action) -> Bool {
        guard scenario.declaresPrograms, case .fault(let fault) = action, !fault.hitsFewRequests else { return false }
        guard case .wire(let rule) = fault else { return !action.isRandomFaults }
        return testbed.journal.verify(JournalCheck(JournalMatch(rule.match), .atLeast(1))).count > 0
    }

    private func missingEffect(of step: Int) -> String? {
        if scenario.steps[step].action.isRandomFaults, !timeline.randomFaults.contains(where: { $0.step == step }) {
            return "it injected no random fault"
        }
        guard !scenario.steps[step].isOptional else { return nil }

        if isCutShort, !timeline.faults.contains(where: { $0.step == step }) {
            return "the command exited before its fault was possible"
        }

        // The seed has picked these faults without knowing what the clients send.
        if case .fault(.randomFaults(let kinds, _)) = scenario.steps[step].action,
            kinds.contains(where: RandomFault.defaults.contains)
        {
            return nil
        }

        // One effective repetition is enough.
        let verdicts = timeline.faults.filter { $0.step == step }.map { verdict(of: $0) }
        return verdicts.allSatisfy { $0?.isPass == false } ? verdicts.first??.reason : nil
    }

    /// Returns whether a fault that acts on requests has affected one; nil for other faults, or if that is unknown.
    private func verdict(of fault: Timeline.Span) -> Verdict? {
        guard let state = fault.state, state.applied != nil else { return nil }
        return testbed.faultState(state.id)?.verdict
    }

    private func exposures(to faults: [Timeline.Span]) -> [FaultExposure] {
        faults.compactMap { $0.state.map { testbed.journal.exposure(to: $0.id) } }
    }

    /// A command is its own judge, so its exit status only counts if the faults have reached it.
    private func verdictOfCommand(in programs: ProgramSet) -> Verdict {
        let exposure = testbed.journal.exposure
        let faults = timeline.faults.filter { $0.state != nil }
        var gap = exposure.lackOfSuccess
        var detail = "\(exposure.succeeded) succeeded"

        if !faults.isEmpty {
            // The user may expect that a chosen fault doesn't affect it. Random faults and wire rules have to.
            let isChosen =
                !scenario.steps.contains(where: \.maySkipFaults)
                && exposures(to: faults.filter { $0.what != "wire" }).contains { $0.concurrent > 0 }
            if exposure.affected + programs.readsWithoutLeader > 0 || isChosen {
                gap = gap ?? missedStep.map { "it sent no request during step \($0 + 1)" }
            } else {
                gap =
                    gap
                    ?? (testbed.journal.mayLackRefusals ? "no effect of a fault was observed" : exposure.verdict.reason)
            }
            detail += ", \(exposure.affected) affected by a fault"
            detail += programs.readsWithoutLeader > 0 ? ", \(programs.readsWithoutLeader) served without a leader" : ""
        } else if programs.requestsBeforeSteps == exposure.requests {
            gap = gap ?? "it sent no request after the first step"
        }

        let notes = limitsOfEvidence.map { "; " + $0 }.joined()
        return Verdict(
            violation: nil,
            gaps: exposure.requests == 0 ? [] : gap.map { [$0 + notes] } ?? [],
            evidence: Verdict.Evidence(exposure.requests, "request", detail: detail + notes),
            otherwise: "it sent no request to this cluster; it must use CONSUL_HTTP_ADDR or CONSUL_DNS_ADDR"
        )
    }

    /// The first step during whose faults the command was idle. Not every fault can affect it: a follower's crash
    /// is usually harmless.
    private var missedStep: Int? {
        scenario.steps.indices.first { step in
            let faults = timeline.faults.filter { $0.step == step }
            let own = exposures(to: faults)
            return !own.isEmpty && !scenario.steps[step].isOptional
                && own.allSatisfy { $0.concurrent + $0.affected == 0 } && !faults.contains(where: mayHaveRefused)
        }
    }

    private func mayHaveRefused(_ fault: Timeline.Span) -> Bool {
        testbed.journal.mayLackRefusals(since: startedAt + fault.from, until: fault.to.map { startedAt + $0 })
    }

    /// Notes on what the number of the command's requests doesn't show.
    private var limitsOfEvidence: [String] {
        var notes = scenario.declaresPrograms ? ["the requests of the programs count too"] : []
        notes +=
            testbed.journal.mayLackRefusals
            ? ["refused connections are not checked, because a real port can't observe them"] : []
        if isCutShort, let stepsEndedAt,
            timeline.faults.contains(where: { $0.step != nil && ($0.to ?? now) >= stepsEndedAt })
        {
            notes.append("it exited during a fault, so its recovery is not tested")
        }
        return notes
    }
}

extension Fault {
    /// True if the fault is used up after a number of requests.
    var hitsFewRequests: Bool {
        switch self {
        case .wire(let rule): rule.count != nil
        case .trigger: true
        default: false
        }
    }
}
