// SPDX-License-Identifier: MIT

import FakeConsul

extension ScenarioRun {
    /// The random faults that can have caused the first failure; all of them if there is none.
    var randomFaultsBeforeFailure: [(step: Int, entry: FaultSchedule.Entry)] {
        timeline.randomFaults.filter { $0.entry.at <= violations.first?.at ?? duration }
    }

    /// The scenario with a plain step for each random fault that this run has injected before its first failure.
    ///
    /// Whatever has waited for a step with random faults gets the time at which it started in this run.
    var scenarioWithPlainSteps: Scenario {
        let steps = scenario.steps
        let names = Set(steps.filter(\.action.isRandomFaults).map(\.name))
        let replaced = Set(
            steps.indices.filter { index in
                steps[index].action.healedStep.map(names.contains) ?? steps[index].action.isRandomFaults
            }
        )
        guard !replaced.isEmpty, let resolved = try? ResolvedScenario(scenario) else { return scenario }

        let starts = Dictionary(grouping: timeline.steps, by: \.step).mapValues { $0.map(\.at) }
        func time(of trigger: ResolvedScenario.Trigger?) -> Duration? {
            guard case .afterStep(let step)? = trigger, replaced.contains(step) else { return nil }
            return starts[step]?.last.map { $0 + (steps[step].duration ?? .zero) }
        }

        var result = scenario
        result.duration = max(duration, Scenario.durationRange.lowerBound)
        result.steps = steps.indices.flatMap { index -> [Step] in
            guard !replaced.contains(index) else { return period(of: index) + plainSteps(of: index) }

            var step = steps[index]
            if replaced.contains(index - 1) || time(of: resolved.triggers[index]) != nil,
                let start = starts[index]?.first
            {
                step.at = start - step.wait
                step.after = ""
            }
            return [step]
        }

        for (index, trigger) in resolved.starts.enumerated() {
            guard let start = time(of: trigger) else { continue }
            result.loads[index].at = start
            result.loads[index].after = ""
        }

        for (index, expectation) in resolved.expectations.enumerated() {
            guard let start = time(of: resolved.expectationStarts[index]) else { continue }

            result.expectations[index].after = ""
            // A check of the final state takes no start time.
            if let expectation, case .end = expectation.mode, !expectation.condition.isCumulative {
                continue
            }
            result.expectations[index].at = start
        }

        return result
    }

    /// Returns a step that only lasts as long as one with random faults did, if an expectation is limited to that.
    private func period(of index: Int) -> [Step] {
        let step = scenario.steps[index]
        let starts = timeline.steps.filter { $0.step == index }.map(\.at)
        guard !step.name.isEmpty, scenario.expectations.contains(where: { $0.during == step.name }),
            let first = starts.first, let last = starts.last, let duration = step.duration
        else { return [] }
        return [Step(named: step.name, at: first, .advance(last - first + duration))]
    }

    /// Returns the faults that a step has injected, ending no later than a step has healed them.
    private func plainSteps(of step: Int) -> [Step] {
        let heals = timeline.steps.filter { scenario.steps[$0.step].action.healedStep == scenario.steps[step].name }
        return randomFaultsBeforeFailure.filter { $0.step == step }.map { _, entry in
            Step(heals.first { $0.at > entry.at }.map { entry.ending(by: $0.at) } ?? entry)
        }
    }
}
