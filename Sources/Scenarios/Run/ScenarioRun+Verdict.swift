// SPDX-License-Identifier: MIT

import FakeConsul

extension ScenarioRun {
    /// One check of a run: an expectation, an invariant, or a precondition for the others to mean anything.
    struct Check {
        /// The name of the check that the faults of `given` had an effect.
        static let setup = "the setup"

        let name: String
        let verdict: Verdict
    }

    /// The overall result. A run that was aborted is inconclusive.
    public var verdict: Verdict {
        if case (.aborted, let reason)? = problem {
            return .inconclusive(reason)
        }

        let gaps = allChecks.filter { !$0.verdict.isPass }.map { "\($0.name): \($0.verdict.reason)" }
        let steps = Set(timeline.steps.map(\.step)).count
        // Convergence is always checked.
        let evidence =
            Verdict.Evidence(checks.count, "expectation", detail: counted(steps, "step"))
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
}

/// Checks that the faults of a run have happened, and have reached the command under test.
extension RunningScenario {
    var coverageChecks: [ScenarioRun.Check] {
        let ran = Set(timeline.steps.map(\.step))
        let faultSteps = scenario.steps.indices.filter { scenario.steps[$0].action.isFault }
        var checks: [ScenarioRun.Check] = []

        for step in faultSteps.filter(ran.contains) {
            if let reason = missingEffect(of: step) {
                checks.append(ScenarioRun.Check(name: "step \(step + 1)", verdict: .inconclusive(reason)))
            }
        }

        for fault in timeline.faults where fault.step == nil {
            if let verdict = verdict(of: fault), !verdict.isPass {
                checks.append(ScenarioRun.Check(name: ScenarioRun.Check.setup, verdict: verdict))
            }
        }

        if checks.isEmpty, timeline.faults.isEmpty, faultSteps.contains(where: { scenario.steps[$0].isOptional }) {
            checks.append(ScenarioRun.Check(name: "faults", verdict: .inconclusive("none of them was possible")))
        }

        // A step can also miss its time by waiting, or because a command has exited.
        if let step = scenario.steps.indices.first(where: { !ran.contains($0) }), !isIncomplete {
            let time = ScenarioRun.time(healedAt ?? now)
            let reason = isCutShort ? "the command exited after \(time)" : "the scenario ended after \(time)"
            checks.append(
                ScenarioRun.Check(name: "step \(step + 1)", verdict: .inconclusive("not run, because \(reason)"))
            )
        }

        if scenario.steps.isEmpty, scenario.given.isEmpty, scenario.loads.isEmpty, command == nil {
            checks.append(
                ScenarioRun.Check(name: "the cluster", verdict: .inconclusive("nothing happened; add a step"))
            )
        }

        if command != nil {
            checks.append(ScenarioRun.Check(name: "the command", verdict: commandVerdict))
        }
        return checks
    }

    private func missingEffect(of step: Int) -> String? {
        if scenario.steps[step].action.isRandomFaults, !timeline.randomFaults.contains(where: { $0.step == step }) {
            return "it injected no random fault"
        }
        guard !scenario.steps[step].isOptional else { return nil }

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

    /// Returns whether a fault has affected a request; nil if that isn't counted, as for a command at a closed port.
    private func verdict(of fault: Timeline.Span) -> Verdict? {
        guard let id = fault.state?.id, command == nil || !fault.closesPorts else { return nil }
        return testbed.faultState(id)?.verdict
    }

    private var commandVerdict: Verdict {
        let requests = (testbed.journal.requests(after: 0) + testbed.journal.calls(after: 0)).filter(\.isFromProgram)
        let faults = timeline.faults
        let overall = exposure(of: requests, to: faults)
        let relation = faults.allSatisfy(\.actsOnRequests) ? "affected by" : "during"
        let subject = faults.isEmpty ? "after the first step" : "\(relation) \(faults.count > 1 ? "a" : "the") fault"
        let hasSteps = !faults.isEmpty || !timeline.steps.isEmpty
        let notes = limitsOfEvidence(from: requests).map { "; " + $0 }.joined()

        // One fault that the command has met says nothing about the others.
        let missedStep = scenario.steps.indices.first { step in
            let own = faults.filter { $0.step == step && $0.state != nil }
            return !own.isEmpty && !scenario.steps[step].isOptional && !exposure(of: requests, to: own).isMet
        }
        let missed = hasSteps && !overall.isMet ? subject : missedStep.map { "met the fault of step \($0 + 1)" }
        let gap = missed.map { "\(counted(requests.count, "request")), but none \($0)\(notes)" }
        return Verdict(
            violation: nil,
            gaps: requests.isEmpty ? [] : [gap].compactMap { $0 },
            evidence: Verdict.Evidence(
                requests.count,
                "request",
                detail: hasSteps ? "\(overall.count) \(subject)\(notes)" : ""
            ),
            otherwise: "it sent no request to this cluster; it must use CONSUL_HTTP_ADDR or CONSUL_DNS_ADDR"
        )
    }

    /// Returns the number of the command's requests that met any of the faults, or followed the first step if there
    /// are none.
    private func exposure(of requests: [JournalEntry], to faults: [Timeline.Span]) -> (count: Int, isMet: Bool) {
        let start = testbed.now - now
        // The effects of an instantaneous fault, or of a step that changes data, have no known end.
        let periods =
            faults.isEmpty
            ? timeline.steps.prefix(1).map { (from: $0.at, to: now) }
            : faults.map { (from: $0.from, to: $0.to == $0.from ? now : $0.to ?? now) }
        // Wire rules reach only the requests that they match.
        let needsRule = !faults.isEmpty && faults.allSatisfy(\.actsOnRequests)
        let count = requests.count { request in
            let from: Duration = request.at - start
            let to: Duration = request.duration.map { from + $0 } ?? now
            return (!needsRule || request.rule != nil || request.method == "DNS")
                && periods.contains { $0.from <= to && from <= $0.to }
        }

        // While its agent's port is closed, a command leaves no trace. It shows itself by coming back.
        let outlastedClosedPort = faults.contains { fault in
            guard fault.closesPorts else { return false }
            let times: [Duration] = requests.filter { fault.agents.isEmpty || fault.agents.contains($0.agent) }
                .map { $0.at - start }
            return times.contains { $0 < fault.from } && times.contains { $0 >= fault.to ?? now }
        }
        return (count, count > 0 || outlastedClosedPort)
    }

    /// Returns what the number of the command's requests doesn't show.
    private func limitsOfEvidence(from requests: [JournalEntry]) -> [String] {
        var notes = timeline.faults.contains(where: \.closesPorts) ? ["refused connections are not visible"] : []
        let unused = Set(testbed.agents.filter { !$0.isServer }.map(\.name)).subtracting(requests.map(\.agent))
        if !timeline.faults.isEmpty,
            timeline.faults.allSatisfy({ !$0.agents.isEmpty && unused.isSuperset(of: $0.agents) })
        {
            notes.append("it used none of the affected agents")
        }
        if isCutShort, let healedAt, timeline.faults.contains(where: { $0.step != nil && $0.to ?? now >= healedAt }) {
            notes.append("it exited during a fault, so its recovery is not tested")
        }
        return notes
    }
}

extension JournalEntry {
    /// False for the requests of simulated clients, steps, test helpers, health checks and the web UI.
    fileprivate var isFromProgram: Bool {
        client != Request.inProcessAddress
            && !["Consul Health Check", "web UI", Request.helperUserAgent].contains(userAgent)
    }
}

extension Timeline.Span {
    /// True if connections to the affected agents are refused while the fault lasts.
    fileprivate var closesPorts: Bool {
        switch state?.fault {
        case .crash, .restart, .leave, .upgrade: true
        default: state?.closesPorts ?? false
        }
    }

    /// True if the fault applies to single requests, which the journal then shows.
    fileprivate var actsOnRequests: Bool { state?.applied != nil && !closesPorts }
}
