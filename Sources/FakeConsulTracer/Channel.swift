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
    fileprivate(set) var descriptor: Int32 = -1
    fileprivate(set) var inode: ino_t = 0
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
        TracedProgram.spawnLock { _ in closeDescriptor(descriptor) }
        descriptor = -1
        close()
    }

    // MARK: Input and output

    final func deliver(_ bytes: [UInt8]) {
        guard !isClosed else { return }
        guard unsentCount < Self.maxUnsentBytes else {
            return tracer.abort("a program leaves more than 256 MiB of a connection unread: omit -virtual-time")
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

    fileprivate func flush() {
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

    fileprivate var interest: pollfd {
        let events = (wantsInput && !hasInputEnded ? POLLIN : 0) | (unsent.isEmpty ? 0 : POLLOUT)
        return pollfd(fd: program.isFrozen ? -1 : descriptor, events: Int16(events), revents: 0)
    }

    fileprivate func handle(_ events: Int32) {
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

/// The channels of a run, by the inodes of the programs' ends.
final class ChannelTable {
    /// In the order of their creation.
    private(set) var live: [Channel] = []
    /// The values of `SO_RCVTIMEO` and `SO_SNDTIMEO`, also for the programs' own Unix sockets.
    var timeouts: [ino_t: [Int32: Duration]] = [:]

    /// It keeps closed channels, whose errors and addresses a program can still ask for.
    private var byInode: [ino_t: Channel] = [:]
    /// The sockets to which the programs connect: one for streams, and one for messages.
    private var listeners: [(descriptor: Int32, type: Int32, address: SocketAddress)] = []

    private static let maxChannels = 500_000

    init() throws(SystemError) {
        for type in [SOCK_STREAM, SOCK_SEQPACKET].map({ Int32($0.rawValue) }) {
            let descriptor = socket(AF_UNIX, type | O_NONBLOCK | O_CLOEXEC, 0)
            guard descriptor >= 0,
                let address = SocketAddress(unixName: "@fake-consul-\(UInt64.random(in: 0 ... .max))")
            else { throw .last }

            listeners.append((descriptor, type, address))
            try Sockets.bind(descriptor, to: address)
            guard listen(descriptor, SOMAXCONN) == 0 else { throw .last }
        }
    }

    deinit {
        listeners.map(\.descriptor).forEach(closeDescriptor)
    }

    subscript(file: stat) -> Channel? { file.isSocket ? byInode[file.st_ino] : nil }

    func add(_ channel: Channel, descriptor: Int32) {
        channel.descriptor = descriptor
        live.append(channel)
        channel.flush()
    }

    /// Gives a thread its end of a channel, and returns that descriptor.
    func open(_ channel: Channel, in thread: Tracee, flags: Int32) throws -> Int {
        guard flags & ~(O_NONBLOCK | O_CLOEXEC) == 0 else { throw SystemError(EINVAL) }

        let listener = listeners[channel.isStream ? 0 : 1]
        let theirs = try thread.inject(SYS_socket, Int(AF_UNIX), Int(listener.type | flags))
        do {
            guard byInode.count < Self.maxChannels else { throw SystemError(ENFILE) }

            let address = listener.address.bytes
            try thread.inject(SYS_connect, theirs, thread.scratch(address), address.count)
            guard let file = thread.file(Int32(theirs)) else { throw SystemError(ESRCH) }

            channel.inode = file.st_ino
            byInode[file.st_ino] = channel
            add(channel, descriptor: try accept(thread.process.id, at: listener.descriptor))
            return theirs
        } catch let error as SystemError where error.code != ESRCH {
            thread.tracer.abort(
                "\(thread.name) cannot get a simulated socket (\(error.message)): omit -virtual-time"
            )
            throw error
        }
    }

    /// Skips the connections of other processes, because any process can reach an abstract address.
    private func accept(_ process: pid_t, at listener: Int32) throws -> Int32 {
        while true {
            let descriptor = Int32(systemCall(SYS_accept4, Int(listener), 0, 0, Int(O_NONBLOCK | O_CLOEXEC)))
            guard descriptor >= 0 else { throw SystemError(-descriptor) }

            var peer: pid_t = 0
            var size = socklen_t(MemoryLayout<pid_t>.size)
            if getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0, peer == process {
                return descriptor
            }
            closeDescriptor(descriptor)
        }
    }

    /// Handles what the programs have done to their ends.
    func poll() {
        live.removeAll(where: \.isClosed)
        var interests = live.map(\.interest)
        while FakeConsulLibC.poll(&interests, nfds_t(interests.count), 0) < 0, errno == EINTR {}

        for (channel, interest) in zip(live, interests) where interest.revents != 0 {
            channel.handle(Int32(interest.revents))
        }
    }

    func closeAll() {
        for channel in live.takeAll() {
            channel.close()
        }
        byInode = [:]
    }
}

extension stat {
    var isSocket: Bool { st_mode & S_IFMT == S_IFSOCK }
}

extension Tracee {
    /// The channel in the first argument; nil for any other descriptor.
    var channel: Channel? { file(int(0)).flatMap { tracer.channels[$0] } }

    func file(_ descriptor: Int32) -> stat? {
        var file = stat()
        return stat("/proc/\(id)/fd/\(descriptor)", &file) == 0 ? file : nil
    }
}
#endif
