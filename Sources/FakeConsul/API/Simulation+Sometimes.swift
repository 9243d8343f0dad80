// SPDX-License-Identifier: MIT

extension FakeConsul.Simulation {
    /// Fails the test unless the condition is true at some moment, in at least one seed. Use it to check that the test
    /// covers the case that it was written for.
    ///
    /// ```swift
    /// sim.sometimes("the lock changes hands") { handovers > 0 }
    /// ```
    ///
    /// From now on, the condition is checked whenever a task suspends, and after every event, until it is true.
    ///
    /// A test without a range of seeds has only one run, which is inconclusive if the condition was never true. If
    /// `FAKE_CONSUL_SEED` selects one seed instead of a range, the condition is not required.
    public func sometimes(
        _ name: String,
        fileID: StaticString = #fileID,
        line: UInt = #line,
        _ condition: @escaping () -> Bool
    ) {
        if let goal = declareGoal(name, at: CallSite(fileID, line)) {
            run.evidence.reach(goal, when: condition)
        }
    }

    /// Fails the test unless the condition is true at some moment, in at least one seed. Use this form to read the
    /// state of actors.
    ///
    /// The condition is checked at the same moments as that of an asynchronous `always`, until it is true. The run
    /// fails if it throws.
    public func sometimes(
        _ name: String,
        fileID: StaticString = #fileID,
        line: UInt = #line,
        _ condition: @escaping () async throws -> Bool
    ) {
        let callSite = CallSite(fileID, line)
        guard let goal = declareGoal(name, at: callSite) else { return }

        run.evidence.asyncConditionCount += 1
        run.spawn("the condition at \(callSite)", as: .invariant) {
            defer { run.evidence.asyncConditionCount -= 1 }

            var checkedAt = clock.now
            var isFinal = false
            while !isFinal, try await awaitChange(after: checkedAt, until: nil) {
                checkedAt = clock.now
                isFinal = run.hasBodyReturned
                if try await condition() {
                    return run.evidence.reach(goal)
                }
            }
        }
    }

    /// Returns nil if the condition doesn't have to be checked.
    private func declareGoal(_ name: String, at callSite: CallSite) -> RunSummary.Goal? {
        guard run.admitsCurrentTask("called sometimes", at: callSite) else { return nil }

        let goal = RunSummary.Goal.sometimes("\(GoQuote.quote(name)) (\(callSite))")
        run.evidence.declare(goal)
        return run.evidence.hasReached(goal) ? nil : goal
    }
}
