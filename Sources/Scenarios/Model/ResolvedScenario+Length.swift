// SPDX-License-Identifier: MIT

import FakeConsul

extension ResolvedScenario {
    /// Throws if the file's times add up to more than the longest run, which would end before they have passed.
    ///
    /// With a `duration` or a command, only the setup counts, because those end all steps and expectations.
    func checkLength() throws(FakeConsulError) {
        let limit = Scenario.durationRange.upperBound
        func check(_ time: Duration, at path: String, _ advice: String) throws(FakeConsulError) {
            guard time > limit else { return }
            throw FakeConsulError("a scenario can last at most 168h; " + advice, field: path)
        }

        var setup = Duration.zero
        for (index, given) in scenario.given.enumerated() {
            setup += given.action.advancedTime
            try check(setup, at: "given[\(index)].advance", "shorten this time")
        }
        guard scenario.duration == nil, scenario.command == nil else { return }

        let advice = "shorten its times, or set a duration"
        var lastFinish = Duration.zero
        for (index, given) in scenario.given.enumerated() {
            lastFinish = max(lastFinish, given.duration ?? .zero)
            try check(lastFinish + Scenario.timeAfterSteps, at: "given[\(index)].for", advice)
        }
        for (index, finish) in earliestFinishes.enumerated() {
            lastFinish = max(lastFinish, finish)
            try check(lastFinish + Scenario.timeAfterSteps, at: "step[\(index)]", advice)
        }
        for (index, expected) in expectations.enumerated() {
            let time = (scenario.expectations[index].at ?? .zero) + (expected?.expectation.timeLimit ?? .zero)
            try check(lastFinish + Scenario.timeAfterSteps + time, at: "expect[\(index)]", advice)
        }
    }

    /// For each step, a time before which it can't finish. Only the steps that precede it in the file delay it.
    private var earliestFinishes: [Duration] {
        var finishes: [Duration] = []
        for (step, trigger) in zip(scenario.steps, triggers) {
            let start: Duration =
                switch trigger {
                case .at(let time): time
                case .afterStep(let earlier) where earlier < finishes.count: finishes[earlier]
                default: .zero
                }
            let lastStart: Duration = start + step.wait + step.every * (step.times - 1)
            finishes.append(lastStart + max(step.duration ?? .zero, step.action.advancedTime))
        }
        return finishes
    }
}

extension Action {
    fileprivate var advancedTime: Duration {
        if case .advance(let time) = self { time } else { .zero }
    }
}
