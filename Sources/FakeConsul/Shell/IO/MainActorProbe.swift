// SPDX-License-Identifier: MIT

/// Tells whether the main actor has run the jobs that it was given earlier.
///
/// A program may block its main thread for good, so a job that has waited for some seconds no longer counts.
final class MainActorProbe: Sendable {
    /// The time at which the pending job was sent, in microseconds of the monotonic clock, and who waits for it.
    private let state = Locked((since: Int64?.none, waiters: [Int: @Sendable () -> Void](), lastNumber: 0))

    private static let maxDelay = Duration.seconds(5)

    /// True if the job from `send` has not run yet, but still may.
    var isBehind: Bool { remainingTime > .zero }
    var isStuck: Bool { remainingTime < .zero }

    private var remainingTime: Duration {
        state { $0.since }.map { Self.maxDelay - .microseconds(WallClock.monotonicMicroseconds - $0) } ?? .zero
    }

    /// Gives the main actor an empty job, unless it still has the last one.
    func send() {
        let isNew = state { state in
            defer { state.since = state.since ?? WallClock.monotonicMicroseconds }
            return state.since == nil
        }
        guard isNew else { return }

        Task.detached { @MainActor [state] in
            let waiters = state { state in
                state.since = nil
                return exchange(&state.waiters, with: [:])
            }
            waiters.values.forEach { $0() }
        }
    }

    /// Calls `completion` once the main actor has run such a job, or no longer counts. Call it on the loop's thread.
    func flush(on loop: EventLoop, _ completion: @escaping @Sendable () -> Void) {
        let number = state { state in
            state.lastNumber += 1
            state.waiters[state.lastNumber] = completion
            return state.lastNumber
        }
        send()
        loop.schedule(after: max(.zero, remainingTime)) { [state] in
            state { $0.waiters.removeValue(forKey: number) }?()
        }
    }
}
