// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Shows a `Progress` on standard error. It has its own thread, so the time also advances during a long unit of work.
final class ProgressReporter: Sendable {
    private struct State {
        var progress: Progress
        var statusLine = StatusLine()
        var isFinished = false
    }

    private let state: Locked<State>
    private let start = ContinuousClock.now

    private init(_ progress: Progress) {
        state = Locked(State(progress: progress))
    }

    /// Shows the progress while `work` runs, and then erases it. `work` must not print anything.
    static func show<Value>(_ progress: Progress, during work: (ProgressReporter) throws -> Value) rethrows -> Value {
        let reporter = ProgressReporter(progress)
        Threads.start {
            while reporter.tick() {
                usleep(200_000)
            }
        }

        defer { reporter.finish() }
        return try work(reporter)
    }

    /// Records the number of completed units.
    func record(completed: Int) {
        state { $0.progress.record(completed: completed, at: .now - start) }
    }

    /// Names the work that is in progress.
    func describe(_ detail: String) {
        state { $0.progress.detail = detail }
    }

    /// Prints a line above the progress bar.
    func print(_ line: String) {
        state { state in
            state.statusLine.clear()
            Terminal.printErrorReport(line)
        }
    }

    /// Prints the output that is due. Returns false once the work has finished.
    private func tick() -> Bool {
        state { state in
            guard !state.isFinished else { return false }

            let style = state.statusLine.isShown ? Progress.Style.bar(width: state.statusLine.width) : .lines
            for output in state.progress.tick(at: .now - start, style: style) {
                switch output {
                case .bar(let text):
                    state.statusLine.show(text)
                case .line(let text):
                    state.statusLine.clear()
                    Terminal.printError(text)
                }
            }

            return true
        }
    }

    private func finish() {
        state { state in
            state.isFinished = true
            state.statusLine.clear()
        }
    }
}
