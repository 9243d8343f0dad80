// SPDX-License-Identifier: MIT

import FakeConsul

extension Step {
    /// Creates the step for one fault of a schedule.
    init(_ entry: FaultSchedule.Entry) {
        self.init(at: entry.at, .fault(entry.injection.fault), for: entry.injection.lifetime, isOptional: true)
    }

    var maySkipFaults: Bool { isOptional || action.isRandomFaults }
}

extension Action {
    fileprivate var healedStep: String? {
        if case .heal(let name) = self { name } else { nil }
    }

    var isRandomFaults: Bool {
        if case .fault(.randomFaults) = self {
            true
        } else {
            false
        }
    }
}

/// Steps with random faults.
extension Scenario {
    /// Throws unless all random faults have a duration, and their schedules have a bounded size.
    func checkRandomFaults() throws(FakeConsulError) {
        if let index = given.firstIndex(where: \.action.isRandomFaults) {
            throw FakeConsulError("must be in a step", field: "given[\(index)].random_faults")
        }

        var total = Duration.zero
        for (index, step) in steps.enumerated() where step.action.isRandomFaults {
            let path = "step[\(index)]"
            try FaultSchedule.checkDuration(step.duration, field: path + ".for")
            // A scenario that is written in Swift has not been parsed.
            _ = try Step(step.json, at: path)

            // However short a schedule is, it has a fault.
            total += max(step.duration ?? .zero, .seconds(10)) * step.times
            guard total <= Self.durationRange.upperBound else {
                throw FakeConsulError("a scenario can have at most 7 days of random faults", field: path + ".for")
            }
        }
    }

    /// Draws a schedule for each repetition of each step with random faults. The keys are the steps' indexes.
    func drawSchedules(on testbed: Testbed) -> [Int: [FaultSchedule]] {
        var schedules: [Int: [FaultSchedule]] = [:]
        var count = 0
        for (index, step) in steps.enumerated() {
            guard case .fault(let fault) = step.action, step.action.isRandomFaults else { continue }

            let injection = Injection(fault, lifetime: step.duration)
            schedules[index] = (count..<count + step.times).compactMap {
                testbed.drawSchedule(of: injection, after: $0)
            }
            count += step.times
        }

        return schedules
    }
}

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
        result.duration = endOfExpectations.map { max($0, Scenario.durationRange.lowerBound) }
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

    /// The time of the healing, or a later one if an expectation has failed in the aftermath of the last step.
    private var endOfExpectations: Duration? {
        guard let healedAt, let failure = violations.first?.at, failure > healedAt, failure < duration,
            !timeline.faults.contains(where: { $0.to == healedAt })
        else { return healedAt }
        return failure + .seconds(1)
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
