// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The tracer's end of a Unix socket that a program takes for a TCP socket, a UDP socket or a timer.
///
/// The kernel thus provides blocking, polling and inheritance, without any timer or network of its own.
class Channel {
    let program: TracedProgram
    /// -1 until the program has its end, and after `close`.
    var descriptor: Int32 = -1
    var inode: ino_t = 0
    private(set) var isClosed = false
    /// The number of bytes that the kernel has not accepted yet.
    private(set) var unsentCount = 0

    private var unsent: ArraySlice<ArraySlice<UInt8>> = []
    private var afterSending: (() -> Void)?
    private var hasInputEnded = false

    private static let maxUnsentBytes = 256 << 20

    init(of program: TracedProgram) {
        self.program = program
    }

    var tracer: Tracer { program.tracer }

    // MARK: For subclasses

    /// False to keep the boundaries of messages.
    var isStream: Bool { false }
    /// False to leave the program's bytes in the kernel's buffer.
    var wantsInput: Bool { true }

    func received(_ bytes: [UInt8]) {}

    /// Called when the program sends nothing more. It has reset the connection if it has left data unread.
    func inputEnded(isReset: Bool) {}

    /// Called when the program has closed its last descriptor, or when the tracer ends the channel.
    func close() {
        isClosed = true
        unsent = []
        unsentCount = 0
        afterSending = nil
        if descriptor >= 0 {
            shutdown(descriptor, Int32(SHUT_RDWR))
            closeDescriptor(descriptor)
            descriptor = -1
        }
    }

    /// Closes the channel with the program's bytes unread, so that `poll` reports an error.
    final func closeWithError() {
        ChildProcess.spawnLock { _ in closeDescriptor(descriptor) }
        descriptor = -1
        close()
    }

    // MARK: Input and output

    final func deliver(_ bytes: [UInt8]) {
        guard !isClosed else { return }
        guard unsentCount < Self.maxUnsentBytes else {
            return tracer.abort("a program leaves more than 256 MiB of a connection unread: pass -real-time")
        }

        unsent.append(bytes[...])
        unsentCount += bytes.count
        flush()
    }

    /// Calls a closure once the kernel has accepted all bytes for the program.
    final func afterDelivery(_ work: @escaping () -> Void) {
        afterSending = isClosed ? nil : work
        flush()
    }

    func flush() {
        guard descriptor >= 0 else { return }

        while let bytes = unsent.first {
            let sent = bytes.withUnsafeBytes { send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            guard sent >= 0 || errno != EAGAIN else { return }

            // After any other error, the program no longer reads.
            let count = sent < 0 ? bytes.count : sent
            tracer.mayBeBusy = true
            unsentCount -= count
            unsent[unsent.startIndex] = bytes.dropFirst(count)
            unsent.removeFirst(count == bytes.count ? 1 : 0)
        }

        unsent = []
        afterSending.take()?()
    }

    /// Reads some of the program's bytes. The result is empty at their end.
    final func takeInput() throws(SystemError) -> [UInt8] {
        try Sockets.bytes(maxBytes: 64 << 10) { read(descriptor, $0.baseAddress, $0.count) }
    }

    var interest: pollfd {
        let events = (wantsInput && !hasInputEnded ? POLLIN : 0) | (unsent.isEmpty ? 0 : POLLOUT)
        return pollfd(fd: program.isFrozen ? -1 : descriptor, events: Int16(events), revents: 0)
    }

    func handle(_ events: Int32) {
        flush()
        let isHungUp = events & POLLHUP != 0

        do {
            while descriptor >= 0, !hasInputEnded, wantsInput || isHungUp {
                let bytes = try takeInput()
                // The writer may have been waiting for room.
                tracer.mayBeBusy = true
                hasInputEnded = bytes.isEmpty
                bytes.isEmpty ? inputEnded(isReset: false) : received(bytes)
                guard isHungUp else { break }
            }
        } catch {
            if error.code == ECONNRESET {
                inputEnded(isReset: true)
            }
        }

        if isHungUp {
            close()
        }
    }
}

#endif
