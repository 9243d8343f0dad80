// SPDX-License-Identifier: MIT

/// The invariants of a run, and the tasks that wait to check a condition.
final class RunConditions {
    /// True while the run itself calls the user's conditions, outside of any task.
    private(set) var isChecking = false
    private var invariants: [(failure: () -> SimulationFailure, holds: () -> Bool)] = []
    /// The tolerances that are not zero.
    private var tolerances: [InvariantTolerance] = []
    private var observers: [(deadline: Instant?, wake: () -> Void)] = []
    private var hasMetCondition = false

    var isEmpty: Bool { observers.isEmpty && invariants.isEmpty }

    /// Returns the next time at which the clock must stop for a check.
    func nextDeadline(after now: Instant) -> Instant {
        var next = observers.isEmpty ? Instant.latest : observers.reduce(.latest) { min($0, $1.deadline ?? $0) }
        for tolerance in tolerances {
            if let deadline = tolerance.deadline, deadline > now {
                next = min(next, deadline)
            }
        }
        return next
    }

    /// Releases the user's closures.
    func removeAll() {
        observers = []
        invariants = []
    }

    // MARK: Invariants

    /// Adds a condition that the run checks after every job and every event.
    func addInvariant(orFail failure: @escaping () -> SimulationFailure, _ holds: @escaping () -> Bool) {
        invariants.append((failure, holds))
    }

    func whileChecking(_ body: () -> Void) {
        isChecking = true
        body()
        isChecking = false
    }

    func firstViolation() -> SimulationFailure? {
        invariants.isEmpty ? nil : invariants.first { !$0.holds() }?.failure()
    }

    func addTolerance(_ limit: Duration) -> InvariantTolerance {
        let tolerance = InvariantTolerance(limit)
        if limit > .zero {
            tolerances.append(tolerance)
        }
        return tolerance
    }

    var maxTolerance: Duration { tolerances.map(\.limit).max() ?? .zero }

    /// Returns true if a condition has been false since that time or longer.
    func toleratesViolation(since time: Instant) -> Bool {
        tolerances.contains { ($0.falseSince ?? .latest) <= time }
    }

    // MARK: Observers

    /// Calls `wake` when other tasks have run and all wait again, at the deadline at the latest.
    ///
    /// - Parameter deadline: nil for an observer that changes nothing. These run last, to see what the others did.
    func addObserver(until deadline: Instant?, _ wake: @escaping () -> Void) {
        observers.append((deadline, wake))
    }

    /// Makes the observers check again before the clock moves, because a task continues after its own check.
    func recordSuccess() {
        hasMetCondition = true
    }

    func wakeObservers(runJobs: () -> Void) {
        repeat {
            hasMetCondition = false
            wakeObservers(arePassive: false, runJobs)
        } while hasMetCondition
        wakeObservers(arePassive: true, runJobs)
    }

    private func wakeObservers(arePassive: Bool, _ runJobs: () -> Void) {
        guard !observers.isEmpty else { return }

        for observer in observers.takeAll() {
            if (observer.deadline == nil) == arePassive {
                observer.wake()
            } else {
                observers.append(observer)
            }
        }
        runJobs()
    }
}
