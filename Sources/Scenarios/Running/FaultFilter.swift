// SPDX-License-Identifier: MIT

import FakeConsul

/// Numbers the faults of a scenario inside `simulate`, and leaves out those that the run doesn't admit.
final class FaultFilter {
    private let log: FaultLog
    private let steps: [Step]
    /// The numbers of each action's remaining faults. Nil marks a fault that is left out.
    private var numbers: [ActionPosition: ArraySlice<Int?>] = [:]
    private(set) var hasLeftOutFaults = false

    /// Numbers all faults in advance, because leaving one out can change the order in which the others start.
    init(_ scenario: Scenario, _ log: FaultLog) {
        self.log = log
        steps = scenario.steps

        for (position, action, times) in scenario.actions where action.isFault && !action.isRandomFaults {
            numbers[position] = (0..<max(1, times)).map { _ in log.admitStep() }[...]
        }
    }

    /// Returns the number of an action's next fault, or nil if it is left out.
    func admit(_ position: ActionPosition) -> Int? {
        let number = numbers[position]?.popFirst() ?? nil
        let isRequired = position.step.map { !steps[$0].maySkipFaults } ?? true
        hasLeftOutFaults = hasLeftOutFaults || number == nil && isRequired
        return number
    }

    func record(_ number: Int, _ fault: FaultState, at position: ActionPosition) {
        log.recordStep(number, fault, prefix: "\(position): ")
    }
}
