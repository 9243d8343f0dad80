// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Prints the schedule of a run that can't report it itself, because the user's code has crashed or doesn't suspend.
///
/// It never ends a run: a thread that makes no progress may only be on a busy machine, or in a debugger.
final class StallDetector: @unchecked Sendable {
    private struct Progress {
        var task: SimulatedTask?
        var idleSeconds = 0
    }

    private let schedule: RunSchedule
    private let progress = Locked(Progress())
    /// Prepared in advance, because a signal handler must not allocate.
    private let crashMessage: [UInt8]
    /// Lets the handler run after a stack overflow. Only accessed on the run's thread.
    private var signalStack = stack_t()

    static let secondsUntilWarning = 10
    private static let signalStackSize = 256 << 10
    private static let current = ThreadLocal<StallDetector>()
    private static let watchdog = Locked((detectors: [StallDetector](), isRunning: false))

    init(_ schedule: RunSchedule) {
        self.schedule = schedule
        crashMessage = Array(
            "\nfake-consul: seed \(schedule.seed) crashed. Reproduce it with \(schedule.assignment)\n".utf8
        )
    }

    /// Monitors the calling thread until it calls `stop`.
    func start() {
        Self.current.value = self
        _ = Self.installHandlers
        addSignalStack()

        Self.watchdog { watchdog in
            watchdog.detectors.append(self)
            watchdog.isRunning = watchdog.isRunning || (try? Threads.startOrThrow { Self.watch() }) != nil
        }
    }

    func stop() {
        Self.watchdog { $0.detectors.removeAll { $0 === self } }
        removeSignalStack()
        Self.current.value = nil
    }

    // MARK: Code that doesn't suspend

    /// - Parameter task: the origin of the code that runs next, if it is known.
    func recordProgress(in task: SimulatedTask?) {
        progress { $0 = Progress(task: task) }
    }

    /// Counts a second of real time. Returns a warning, once, if too many have passed without progress.
    func countSecond() -> String? {
        progress { progress in
            progress.idleSeconds += 1
            guard progress.idleSeconds == Self.secondsUntilWarning else { return nil }

            return """
                fake-consul: seed \(schedule.seed) has made no progress for \(Self.secondsUntilWarning) seconds\
                \(progress.task.map { ", in " + $0.name } ?? ""). Look for a blocking call, or a loop that doesn't \
                suspend, perhaps since its task was cancelled. Reproduce it with \(schedule.assignment)

                """
        }
    }

    /// Runs until there is nothing left to monitor.
    private static func watch() {
        var detectors: [StallDetector]
        repeat {
            sleep(1)
            detectors = watchdog { watchdog in
                watchdog.isRunning = !watchdog.detectors.isEmpty
                return watchdog.detectors
            }

            for warning in detectors.compactMap({ $0.countSecond() }) {
                _ = write(STDERR_FILENO, warning, warning.utf8.count)
            }
        } while !detectors.isEmpty
    }

    // MARK: Crashes

    /// Indexed by the signal's number.
    private nonisolated(unsafe) static let previousActions = UnsafeMutablePointer<sigaction>.allocate(capacity: 32)

    private static let installHandlers: Void = {
        var action = sigaction()
        // After a stack overflow, Swift's backtracer reads unmapped memory, and must be able to catch that SIGSEGV.
        action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER
        action.handler = { StallDetector.handle($0, $1, $2) }
        for number in [SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGBUS] {
            sigaction(number, &action, previousActions + Int(number))
        }
    }()

    /// Passes the signal on with its original context, from which Swift prints the backtrace.
    private static func handle(
        _ number: Int32,
        _ info: UnsafeMutablePointer<siginfo_t>?,
        _ context: UnsafeMutableRawPointer?
    ) {
        if let message = current.value?.crashMessage {
            _ = write(STDERR_FILENO, message, message.count)
        }

        let previous = previousActions + Int(number)
        if previous.pointee.sa_flags & SA_SIGINFO != 0, let handler = previous.pointee.handler {
            handler(number, info, context)
        } else {
            sigaction(number, previous, nil)
            raise(number)
        }
    }

    private func addSignalStack() {
        var existing = stack_t()
        guard sigaltstack(nil, &existing) == 0, existing.ss_flags == Int32(SS_DISABLE) else { return }

        signalStack.ss_sp = malloc(Self.signalStackSize)
        signalStack.ss_size = numericCast(Self.signalStackSize)
        sigaltstack(&signalStack, nil)
    }

    private func removeSignalStack() {
        guard let memory = signalStack.ss_sp else { return }

        signalStack.ss_flags = Int32(SS_DISABLE)
        sigaltstack(&signalStack, nil)
        free(memory)
    }
}
