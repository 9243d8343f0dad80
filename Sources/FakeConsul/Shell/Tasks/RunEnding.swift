// SPDX-License-Identifier: MIT

/// A run from the cancellation of its tasks until they have ended. It chooses the failure to report.
final class RunEnding {
    /// The state of the run when its tasks were cancelled. What they do afterwards is not part of it.
    var outcome: SimulationOutcome?
    /// Limits the real time for which the run waits for tasks outside the simulation.
    var graceTimer: EventID?
    private let cause: SimulationFailure?
    private let tasksOutside: [String]

    /// - Parameter tasksOutside: the tasks that aren't waiting for the simulation.
    init(_ cause: SimulationFailure?, tasksOutside: [String]) {
        self.cause = cause
        self.tasksOutside = tasksOutside
    }

    var isCancellation: Bool { cause?.isCancellation == true }

    /// Returns the run's failure. Leaving the simulation comes first, because the rest may be its consequence.
    ///
    /// - Parameter late: a failure of the tasks to end.
    func failure(
        escape: SimulationFailure?,
        hasForeignJob: Bool,
        late: SimulationFailure?,
        unfinished: [String]
    ) -> SimulationFailure? {
        guard !isCancellation else { return cause }
        guard escape == nil, !hasForeignJob else { return escape ?? .resumedOutside(tasksOutside) }
        guard let late else { return cause?.mentioning(unfinished: unfinished) }
        return cause?.followed(by: late) ?? late
    }
}
