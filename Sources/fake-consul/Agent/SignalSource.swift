// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Reports signals to the process on the event loop. For the command line only: a library must not change the signal
/// handlers of its process.
final class SignalSource: ReadinessHandler {
    private let loop: EventLoop
    private let readingEnd: Int32
    private let signals: [Int32]
    private let onSignal: (Int32) -> Void

    /// Handles the signals until `close`.
    init(_ signals: [Int32], on loop: EventLoop, _ onSignal: @escaping (Int32) -> Void) {
        self.loop = loop
        self.signals = signals
        self.onSignal = onSignal
        guard let ends = try? Sockets.pipe() else {
            preconditionFailure("no pipe: \(SystemError.last.message)")
        }

        (readingEnd, signalPipe) = ends
        precondition(loop.watch(readingEnd, self), "cannot watch signals")

        // Dispatch blocks signals on its threads, and child processes inherit that. So unblock them here.
        var ours = sigset_t()
        sigemptyset(&ours)

        for number in signals {
            _ = signal(number, handleSignal)
            sigaddset(&ours, number)
        }

        pthread_sigmask(SIG_UNBLOCK, &ours, nil)
    }

    func ready(_ readiness: Readiness) {
        var number: UInt8 = 0
        while read(readingEnd, &number, 1) == 1 {
            onSignal(Int32(number))
        }
    }

    /// Restores the default handlers.
    func close() {
        for number in signals {
            _ = signal(number, SIG_DFL)
        }
        loop.close(readingEnd)
        closeDescriptor(signalPipe)
        signalPipe = -1
    }
}

/// The pipe that the signal handler writes to. It is global because a signal handler gets no context.
private nonisolated(unsafe) var signalPipe: Int32 = -1

/// Runs on whichever thread the signal interrupts, so it only writes a byte.
private func handleSignal(_ number: Int32) {
    let error = errno
    var byte = UInt8(truncatingIfNeeded: number)
    _ = write(signalPipe, &byte, 1)
    errno = error
}
