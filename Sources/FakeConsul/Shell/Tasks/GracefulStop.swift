// SPDX-License-Identifier: MIT

/// Delivers SIGTERM to one incarnation of a process, and decides when that has exited.
final class GracefulStop {
    private enum State {
        case waiting(handlers: [() -> Void])
        case stopping(exit: (_ status: Int) -> Void)
        case ended
    }

    private var state = State.waiting(handlers: [])
    private var hasHandler = false
    /// The main closure and the handlers that have not returned.
    private var unfinishedCount = 1

    var hasBegun: Bool {
        if case .waiting = state { false } else { true }
    }

    /// Announces a handler, which must `wait` and then `finishTask`.
    func addHandler() {
        hasHandler = true
        unfinishedCount += 1
    }

    func wait(_ resume: @escaping () -> Void) {
        guard case .waiting(let handlers) = state else { return resume() }
        state = .waiting(handlers: handlers + [resume])
    }

    /// Starts the handlers. Without one, the signal ends the process at once.
    func begin(exit: @escaping (_ status: Int) -> Void) {
        guard case .waiting(let handlers) = state else { return }

        state = .stopping(exit: exit)
        guard hasHandler else { return exit(ApplicationProcess.terminatedStatus) }
        for resume in handlers {
            resume()
        }
    }

    /// Records that the main closure or a handler has returned.
    func finishTask() {
        assert(unfinishedCount > 0)
        unfinishedCount -= 1
        if unfinishedCount == 0, case .stopping(let exit) = state {
            exit(0)
        }
    }

    /// Releases the closures of a dead process.
    func cancel() {
        state = .ended
    }
}
