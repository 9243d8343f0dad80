// SPDX-License-Identifier: MIT

/// Finds the real sleeps of a test's tasks that the virtual clock has overtaken. May be used from any thread.
final class RealSleeps: Sendable {
    private struct Pending {
        let sleep: TaskSleep
        var late: LateSleep
    }

    private struct State {
        var pending: [ObjectIdentifier: Pending] = [:]
        /// No pending sleep is due before this.
        var earliestDeadline = Instant.latest
        var ended: [LateSleep] = []

        /// Extends the delay of each sleep that is due, and removes the cancelled ones.
        mutating func update(at now: Instant) {
            guard earliestDeadline < now else { return }

            for (id, entry) in pending where entry.late.deadline < now {
                update(id, at: now, hasEnded: false)
            }
            earliestDeadline = pending.values.map(\.late.deadline).min() ?? .latest
        }

        mutating func update(_ id: ObjectIdentifier, at now: Instant, hasEnded: Bool) {
            guard var entry = pending[id] else { return }

            let isCancelled = entry.sleep.isCancelled
            entry.late.end = isCancelled ? entry.late.end : max(entry.late.end, now)
            entry.late.isPending = !isCancelled && !hasEnded
            pending[id] = entry.late.isPending ? entry : nil
            guard !entry.late.isPending, entry.late.isSignificant else { return }

            ended.append(entry.late)
            if ended.count > RealSleeps.maxEnded {
                let oldest = ended.removeFirst()
                ended[0].deadline = min(ended[0].deadline, oldest.deadline)
                ended[0].end = max(ended[0].end, oldest.end)
            }
        }
    }

    /// Beyond this number, the oldest sleeps are merged.
    private static let maxEnded = 1_024

    private let state = Locked(State())

    /// Lets a sleep take its real time, and observes it.
    ///
    /// - Parameter now: returns the virtual time.
    func observe(_ sleep: TaskSleep, isDetached: Bool, now: @escaping @Sendable () -> Instant) {
        let id = ObjectIdentifier(sleep)
        let deadline = now() + max(.zero, sleep.duration)
        let late = LateSleep(duration: sleep.duration, isDetached: isDetached, deadline: deadline, end: deadline)
        state { state in
            state.pending[id] = Pending(sleep: sleep, late: late)
            state.earliestDeadline = min(state.earliestDeadline, deadline)
        }

        sleep.end(after: nil) { [state] in
            let time = now()
            state { $0.update(id, at: time, hasEnded: true) }
        }
    }

    /// Must be called before any task can react to the new time, because the task could cancel a sleep that was due.
    func clockDidMove(to now: Instant) {
        state { $0.update(at: now) }
    }

    /// Returns the sleeps that have lasted beyond their virtual deadlines, by deadline.
    func lateSleeps(at now: Instant) -> [LateSleep] {
        let all = state { state in
            state.update(at: now)
            return state.ended + state.pending.values.map(\.late).filter(\.isSignificant)
        }
        return all.sorted { ($0.deadline, $0.duration) < ($1.deadline, $1.duration) }
    }
}
