// SPDX-License-Identifier: MIT

/// The part of a scenario that an expectation covers, as its file describes it. `Window` finds it in a run's history.
enum Period {
    /// From `0s` to the end. The events of the programs count from their start.
    case whole
    case from(Duration)
    /// From the first moment at which a condition is true.
    case when(Condition)
    /// - Parameter includesReactions: true if the events of the step's last `reactionTime` count too.
    case after(step: Int, includesReactions: Bool = false)
    /// - Parameter untilNextStep: true if the period lasts until another step starts.
    case during(step: Int, untilNextStep: Bool = false)

    /// A program can react to a write before the step has got its response, or before its command has exited.
    static let reactionTime = Duration.milliseconds(100)

    var step: Int? {
        switch self {
        case .after(let step, _), .during(let step, _): step
        case .whole, .from, .when: nil
        }
    }
}

extension ResolvedScenario {
    /// Returns the period of the expectation with this index.
    func period(of index: Int) -> Period {
        let expected = expectations[index]
        switch expectationStarts[index] {
        case .at(let time):
            return scenario.expectations[index].at == nil ? .whole : .from(time)
        case .when(let condition):
            return .when(condition)
        case .afterStep(let step):
            let action = scenario.steps[step].action
            let countsReactions = expected?.condition.countsReactions ?? true
            return .after(step: step, includesReactions: countsReactions && !action.isFault && !action.isWait)
        case .during(let step):
            return .during(step: step, untilNextStep: expected.map(isUpperLimitOnPages) ?? false)
        }
    }

    private func isUpperLimitOnPages(_ expected: ExpectedCondition) -> Bool {
        let (condition, expectation) = (expected.condition, expected.expectation)
        // With `that`, a number of firing alerts is only about one moment.
        let coversWholePeriod = condition.isCumulative || !expectation.mode.mayBeFalse
        return scenario.countsPages(condition) && coversWholePeriod && expectation.acceptsZero
            && expectation.hasUpperLimit
    }
}

extension Condition {
    /// True if it counts things that a program does because of a step.
    fileprivate var countsReactions: Bool { isAboutPath || isCumulative && [.lines, .calls, .pages].contains(measure) }
}

extension Scenario {
    /// Returns true if a condition counts pages, alerts, or the calls of a receiver that pages.
    func countsPages(_ condition: Condition) -> Bool {
        guard condition.measure == .calls else { return condition.measure.isAboutPages }
        return receivers.contains { $0.name == condition.subject && $0.pages }
    }
}
