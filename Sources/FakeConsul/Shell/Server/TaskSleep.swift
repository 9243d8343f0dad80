// SPDX-License-Identifier: MIT

/// A sleep of a task on one of the standard library's clocks, such as `Task.sleep`. May be used from any thread.
final class TaskSleep: Sendable {
    /// The runtime's word for the state of the sleep. It is freed when the timer fires.
    struct Token: @unchecked Sendable {
        let isCancelled: () -> Bool
    }

    let duration: Duration
    private let timer: SleepTimer
    /// Nil if the sleep can't be cancelled, or has ended.
    private let token: Locked<Token?>

    init(_ timer: SleepTimer, token: Token?) {
        duration = timer.duration
        self.timer = timer
        self.token = Locked(token)
    }

    /// True if the task has stopped waiting. The runtime doesn't cancel the timer then.
    var isCancelled: Bool { token { $0?.isCancelled() == true } }

    /// Ends the sleep after some real time; nil for the deadline that the task has asked for. Must be called only once.
    ///
    /// - Parameter willEnd: called just before that, while `isCancelled` is still valid.
    func end(after delay: Duration?, willEnd: @escaping @Sendable () -> Void = {}) {
        timer.start(after: delay) { [token] in
            willEnd()
            token { $0 = nil }
        }
    }
}
