// SPDX-License-Identifier: MIT

/// The time for which an expectation applies in one run. It includes its start, but not its end.
struct Window {
    let start: Duration
    let end: Duration
    /// The time from which events count; nil to count all, including those of the programs' start.
    let countsFrom: Duration?
    /// The end of the scenario. A recovery or an outage that begins in the window is followed until then.
    let scenarioEnd: Duration

    /// Returns true if an event at this time counts.
    func counts(_ time: Duration) -> Bool {
        time >= (countsFrom ?? time) && time < end
    }

    /// Returns the time by which an event is due that an expectation asks for.
    func deadline(of expectation: Expectation) -> Duration {
        if case .within(let limit) = expectation.mode { start + limit } else { end }
    }
}

extension Window {
    /// Finds a period in a history. Returns nil if the period has not begun before the scenario's end.
    init?(_ period: Period, in history: History) {
        var start: Duration?
        var countsFrom: Duration?
        var end: Duration?
        switch period {
        case .whole:
            start = .zero
        case .from(let time):
            start = time
            countsFrom = time
        case .when(let condition):
            start = history.firstTime(of: condition)
            // The event that has met a condition doesn't come after it.
            countsFrom = start.map { $0 > .zero ? $0 + .nanoseconds(1) : $0 }
        case .after(let step, let includesReactions):
            start = history.steps[step].finished
            let began = history.steps[step].began ?? .zero
            countsFrom = start.map { includesReactions ? max($0 - Period.reactionTime, began) : $0 }
        case .during(let step, let untilNextStep):
            start = history.steps[step].began
            countsFrom = start
            end = history.steps[step].ended
            if untilNextStep, let stepEnd = end {
                end = history.steps.flatMap(\.starts).filter { $0 >= stepEnd }.min()
            }
        }

        guard let start, start < history.end else { return nil }
        self.init(start: start, end: end ?? history.end, countsFrom: countsFrom, scenarioEnd: history.end)
    }
}

extension History {
    /// As in a step's `after`, `leader elected` waits for a new election.
    fileprivate func firstTime(of condition: Condition) -> Duration? {
        guard let earliest = condition.needsLeader ? firstElection : .zero else { return nil }
        return triggers[condition.text]?.firstTime(from: earliest, meeting: condition.threshold)
    }
}
