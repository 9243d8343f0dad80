// SPDX-License-Identifier: MIT

#if canImport(Darwin)
import FakeConsulLibC

/// The calls and values that differ between Linux and macOS. `Platform+Linux.swift` has the same members.
package enum Platform {
    /// The paths of the OpenSSL library, newest first: Homebrew's on Apple silicon and on Intel, then MacPorts'.
    static let openSSLNames = [
        "libssl.3.dylib",
        "/opt/homebrew/opt/openssl@3/lib/libssl.3.dylib",
        "/usr/local/opt/openssl@3/lib/libssl.3.dylib",
        "/opt/local/lib/libssl.3.dylib",
    ]

    /// The socket option for the idle time before the first keep-alive probe.
    static let keepAliveIdleOption = TCP_KEEPALIVE
    /// Sockets have `SO_NOSIGPIPE` instead.
    static let sendFlags: Int32 = 0
    static let hasAbstractSockets = false
    static let sharesPortsWithWildcard = true
    static let openFilesResource = RLIMIT_NOFILE
    /// macOS does not enforce these limits for allocations.
    static let memoryLimits: [(Int32, String)] = []

    // Empty values for C functions to fill in.
    static var emptyThread: Thread { nil }
    static var emptySpawnActions: posix_spawn_file_actions_t? { nil }
    static var emptySpawnAttributes: posix_spawnattr_t? { nil }

    /// Returns false, because a library can't replace the functions of the system's clock here.
    static func setThreadTime(_ time: Instant?) -> Bool { false }

    package static func modificationTime(of status: stat) -> timespec {
        status.st_mtimespec
    }

    /// The ID that the system gives this machine, or nil.
    package static var machineID: String? {
        var text = [CChar](repeating: 0, count: 64)
        var size = text.count - 1
        return sysctlbyname("kern.uuid", &text, &size, nil, 0) == 0
            ? text.withUnsafeBufferPointer { $0.baseAddress.map { String(cString: $0) } }
            : nil
    }

    typealias Thread = pthread_t?

    static func detach(_ thread: Thread) {
        if let thread {
            pthread_detach(thread)
        }
    }

    static func join(_ thread: Thread) {
        if let thread {
            pthread_join(thread, nil)
        }
    }

    /// Opens a non-blocking socket that child processes do not inherit.
    static func socket(_ family: Int32, _ kind: Sockets.Kind) -> Int32 {
        prepared(FakeConsulLibC.socket(family, kind == .stream ? SOCK_STREAM : SOCK_DGRAM, 0))
    }

    /// Accepts a connection. Its socket is also non-blocking and not inherited.
    static func accept(
        _ listener: Int32,
        _ address: UnsafeMutablePointer<sockaddr>,
        _ length: UnsafeMutablePointer<socklen_t>
    ) -> Int32 {
        prepared(FakeConsulLibC.accept(listener, address, length))
    }

    /// Opens a pipe that child processes do not inherit.
    static func pipe(_ ends: inout [Int32]) -> Int32 {
        guard FakeConsulLibC.pipe(&ends) == 0 else { return -1 }

        for end in ends {
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
        }
        return 0
    }

    /// Returns false, because only `URLSession` on Linux needs this.
    static func makeUnwritable(_ descriptor: Int32, peer: Int32) -> Bool {
        false
    }

    /// Always empty, because `URLSession` only spins on Linux.
    static var writableSocketsOfDispatch: [Int32] { [] }

    /// Only Linux reports destroyed sockets.
    static func openSocketReports() -> Int32 {
        -1
    }

    /// Setting an option fails if the client has already reset the connection. Such a socket must not be used: without
    /// `SO_NOSIGPIPE`, the first `send` would kill the process.
    private static func prepared(_ descriptor: Int32) -> Int32 {
        guard descriptor >= 0 else { return descriptor }

        var yes: Int32 = 1
        guard fcntl(descriptor, F_SETFD, FD_CLOEXEC) == 0,
            fcntl(descriptor, F_SETFL, O_NONBLOCK) == 0,
            setsockopt(descriptor, SOL_SOCKET, SO_NOSIGPIPE, &yes, socklen_t(MemoryLayout<Int32>.size)) == 0
        else {
            close(descriptor)
            errno = ECONNABORTED
            return -1
        }

        return descriptor
    }
}

/// The kernel's list of watched descriptors: kqueue.
struct Poller: ~Copyable {
    private static let capacity = 256
    private let descriptor: Int32
    private let events: UnsafeMutablePointer<kevent>

    init() throws(IOError) {
        let descriptor = kqueue()
        guard descriptor >= 0 else { throw IOError("kqueue: \(SystemError.last.message)") }

        self.descriptor = descriptor
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        events = .allocate(capacity: Self.capacity)
        events.initialize(repeating: kevent(), count: Self.capacity)
    }

    deinit {
        close(descriptor)
        events.deallocate()
    }

    /// Watches a descriptor. Its events carry the token. Returns false on failure.
    func add(_ watched: Int32, token: UInt64) -> Bool {
        let canRead = change(watched, EVFILT_READ, EV_ADD | EV_CLEAR, token)
        // This fails for the reading end of a pipe, which does not matter.
        _ = change(watched, EVFILT_WRITE, EV_ADD | EV_CLEAR, token)
        return canRead
    }

    func remove(_ watched: Int32) {
        _ = change(watched, EVFILT_READ, EV_DELETE, 0)
        _ = change(watched, EVFILT_WRITE, EV_DELETE, 0)
    }

    /// Waits for events, and returns their number. Nil means no timeout.
    func wait(nanoseconds: Int64?) -> Int {
        var limit = timespec()
        if let nanoseconds {
            limit.tv_sec = Int(nanoseconds / 1_000_000_000)
            limit.tv_nsec = Int(nanoseconds % 1_000_000_000)
        }

        let found = withUnsafePointer(to: &limit) {
            kevent(descriptor, nil, 0, events, Int32(Self.capacity), nanoseconds == nil ? nil : $0)
        }
        return max(0, Int(found))
    }

    /// Returns one of the events that ended the last wait.
    func event(_ index: Int) -> (token: UInt64, Readiness) {
        (UInt64(UInt(bitPattern: events[index].udata)), Self.readiness(events[index]))
    }

    private func change(_ watched: Int32, _ filter: Int32, _ flags: Int32, _ token: UInt64) -> Bool {
        var event = kevent(
            ident: UInt(bitPattern: Int(watched)),
            filter: Int16(filter),
            flags: UInt16(flags),
            fflags: 0,
            data: 0,
            udata: UnsafeMutableRawPointer(bitPattern: UInt(token))
        )

        return kevent(descriptor, &event, 1, nil, 0, nil) == 0
    }

    private static func readiness(_ event: kevent) -> Readiness {
        let ended = Int32(event.flags) & EV_EOF != 0
        // Once a direction has ended, the filter's flags hold the socket's error.
        if ended && event.fflags != 0 {
            return Readiness(hasFailed: true)
        }
        if Int32(event.filter) == EVFILT_READ {
            return Readiness(isReadable: true, hasInputEnded: ended)
        }

        // After our own half-close, the other side may still be sending.
        return Readiness(isWritable: !ended)
    }
}

extension sigaction {
    /// The handler of an action with the flag `SA_SIGINFO`.
    var handler: (@convention(c) (Int32, UnsafeMutablePointer<siginfo_t>?, UnsafeMutableRawPointer?) -> Void)? {
        get { __sigaction_u.__sa_sigaction }
        set { __sigaction_u.__sa_sigaction = newValue }
    }
}
#endif
