// SPDX-License-Identifier: MIT

import FakeConsul

/// Checks that the faults of a run have happened, and have reached the command under test.
extension RunningScenario {
    var coverageChecks: [Check] {
        let ran = Set(timeline.steps.map(\.step))
        let faultSteps = scenario.steps.indices.filter { scenario.steps[$0].action.isFault }
        var checks: [Check] = []

        for step in faultSteps.filter(ran.contains) where !mayMissPrograms(scenario.steps[step].action) {
            if let reason = missingEffect(of: step) {
                checks.append(Check(name: "step \(step + 1)", verdict: .inconclusive(reason)))
            }
        }

        for fault in timeline.faults
        where fault.step == nil && fault.state.map({ mayMissPrograms(.fault($0.fault)) }) != true {
            if let verdict = verdict(of: fault), !verdict.isPass {
                checks.append(Check(name: Check.setup, verdict: verdict))
            }
        }

        if checks.isEmpty, timeline.faults.isEmpty, faultSteps.contains(where: { scenario.steps[$0].isOptional }) {
            checks.append(Check(name: "faults", verdict: .inconclusive("none of them was possible")))
        }

        // A step can also miss its time by waiting, or because a command has exited.
        if let step = scenario.steps.indices.first(where: { !ran.contains($0) }), !isIncomplete {
            let time = tenths(end ?? now)
            checks.append(
                Check(name: "step \(step + 1)", verdict: .inconclusive("not run, because \(endText) after \(time)"))
            )
        }

        if scenario.steps.isEmpty, scenario.given.isEmpty, scenario.loads.isEmpty, programs == nil {
            checks.append(
                Check(name: "the cluster", verdict: .inconclusive("nothing happened; add a step"))
            )
        }

        guard let programs, programs.command != nil else { return checks + [programs?.presenceCheck].compactMap { $0 } }

        // Steps wait for the first request, so its absence explains all other gaps.
        let ofCommand = Check(name: Check.command, verdict: verdictOfCommand(in: programs))
        return (testbed.journal.exposure.requests == 0 ? [] : checks) + [ofCommand]
    }

    private var endText: String { ending == .commandExit ? "the command exited" : "the scenario ended" }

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

        if actions.retryingSteps.contains(step), !timeline.faults.contains(where: { $0.step == step }) {
            return "\(endText) before its fault was possible"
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
        if ending == .commandExit, let end,
            timeline.faults.contains(where: { $0.step != nil && ($0.to ?? now) >= end })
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
