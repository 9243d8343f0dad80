// SPDX-License-Identifier: MIT

#if !canImport(Darwin)
import CFakeConsulLinux
import FakeConsulLibC

/// The calls and values that differ between Linux and macOS. `Platform+Darwin.swift` has the same members.
package enum Platform {
    /// The names of the OpenSSL library, newest first.
    static let openSSLNames = ["libssl.so.3", "libssl.so.1.1"]
    /// The socket option for the idle time before the first keep-alive probe.
    static let keepAliveIdleOption = TCP_KEEPIDLE
    /// The flags for `send` that turn SIGPIPE into an error.
    static let sendFlags = Int32(MSG_NOSIGNAL)
    /// True if a Unix socket can have a name outside the file system.
    static let hasAbstractSockets = true
    /// True if a socket with `SO_REUSEADDR` can bind to a port on which another one listens at the wildcard address.
    static let sharesPortsWithWildcard = false
    /// The resource that limits the number of open files.
    static let openFilesResource = Int32(RLIMIT_NOFILE.rawValue)
    /// The resources that limit the memory of a process, with their `ulimit` flags.
    static let memoryLimits = [(Int32(RLIMIT_AS.rawValue), "-v"), (Int32(RLIMIT_DATA.rawValue), "-d")]

    // Empty values for C functions to fill in.
    static var emptyThread: Thread { pthread_t() }
    static var emptySpawnActions: posix_spawn_file_actions_t { posix_spawn_file_actions_t() }
    static var emptySpawnAttributes: posix_spawnattr_t { posix_spawnattr_t() }

    /// Sets the time of `Date()` and `ContinuousClock.now` on the calling thread; nil for the real time.
    ///
    /// - Returns: false if the program doesn't link the product `FakeConsulSystemClocks`.
    static func setThreadTime(_ time: Instant?) -> Bool {
        fake_consul_try_set_thread_time(time?.nanoseconds ?? 0)
    }

    package static func modificationTime(of status: stat) -> timespec {
        status.st_mtim
    }

    /// The ID that the system gives this machine, or nil. Only root can read the hardware ID.
    package static var machineID: String? {
        for path in [
            "/sys/class/dmi/id/product_uuid",
            "/etc/machine-id",
            "/proc/sys/kernel/random/boot_id",
        ] {
            guard let bytes = try? Files.read(path),
                let line = bytes.split(separator: 0x0a).first
            else {
                continue
            }

            let digits = GoText.string(Array(line)).filter { $0 != "-" }
            guard digits.utf8.count == 32 else { continue }

            // Written like a UUID.
            return [0..<8, 8..<12, 12..<16, 16..<20, 20..<32]
                .map { String(digits.dropFirst($0.lowerBound).prefix($0.count)) }
                .joined(separator: "-")
        }

        return nil
    }

    typealias Thread = pthread_t

    static func detach(_ thread: Thread) {
        pthread_detach(thread)
    }

    static func join(_ thread: Thread) {
        pthread_join(thread, nil)
    }

    /// Opens a non-blocking socket that child processes do not inherit.
    static func socket(_ family: Int32, _ kind: Sockets.Kind) -> Int32 {
        let type = kind == .stream ? SOCK_STREAM : SOCK_DGRAM
        let flags = SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        return FakeConsulLibC.socket(family, Int32(type.rawValue | flags), 0)
    }

    /// Accepts a connection. Its socket is also non-blocking and not inherited.
    static func accept(
        _ listener: Int32,
        _ address: UnsafeMutablePointer<sockaddr>,
        _ length: UnsafeMutablePointer<socklen_t>
    ) -> Int32 {
        fake_consul_accept(listener, address, length)
    }

    /// Opens a pipe that child processes do not inherit, even if another thread is starting one.
    static func pipe(_ ends: inout [Int32]) -> Int32 {
        fake_consul_pipe(&ends)
    }

    /// Makes a TCP socket unwritable, by queueing a byte that is not sent at once. Returns false if none was queued.
    ///
    /// - Parameter peer: the other end. A late acknowledgement from it would send the byte.
    static func makeUnwritable(_ descriptor: Int32, peer: Int32) -> Bool {
        // This sends the byte of an earlier call, so that the kernel's timer starts again.
        Sockets.set(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY)
        Sockets.set(peer, Int32(IPPROTO_TCP), TCP_QUICKACK)
        Sockets.set(descriptor, Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT)
        var byte: UInt8 = 0
        return send(descriptor, &byte, 1, Int32(MSG_MORE | MSG_DONTWAIT | MSG_NOSIGNAL)) == 1
    }

    /// The descriptors that Dispatch is waiting to write to, although they are writable. It is about to report them.
    static var writableSocketsOfDispatch: [Int32] {
        guard let poller = dispatchPoller else { return [] }

        return registrations(of: poller).compactMap { descriptor, events in
            var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
            let isWritable = { poll(&request, 1, 0) == 1 && request.revents == Int16(POLLOUT) }
            return events & EPOLLOUT.rawValue != 0 && isWritable() ? descriptor : nil
        }
    }

    private static let knownDispatchPoller = Locked<Int32?>(nil)

    /// Dispatch's instance of epoll. It keeps that for ever, and is the only library to set the flag `EPOLLFREE`.
    private static var dispatchPoller: Int32? {
        knownDispatchPoller { known in
            known =
                known
                ?? ((try? Files.names(in: "/proc/self/fdinfo")) ?? []).lazy.compactMap { Int32($0) }.first {
                    registrations(of: $0).contains { $0.events & 0x4000 != 0 }
                }
            return known
        }
    }

    /// Reads the lines such as `tfd: 9 events: 401d` that describe an instance of epoll.
    private static func registrations(of poller: Int32) -> [(descriptor: Int32, events: UInt32)] {
        let text = String(decoding: (try? Files.read("/proc/self/fdinfo/\(poller)")) ?? [], as: UTF8.self)
        return text.split(separator: "\n").compactMap { line in
            let words = line.split(separator: " ")
            guard words.count > 3, words[0] == "tfd:", let descriptor = Int32(words[1]) else { return nil }
            return UInt32(words[3], radix: 16).map { (descriptor, $0) }
        }
    }

    /// Opens a socket that reports each TCP socket of this machine that is destroyed. Returns -1 without such reports.
    static func openSocketReports() -> Int32 {
        fake_consul_socket_reports()
    }
}

/// The kernel's list of watched descriptors: epoll.
struct Poller: ~Copyable {
    private static let capacity = 256
    private let descriptor: Int32
    private let events: UnsafeMutablePointer<epoll_event>

    init() throws(IOError) {
        let descriptor = epoll_create1(Int32(EPOLL_CLOEXEC))
        guard descriptor >= 0 else { throw IOError("epoll_create1: \(SystemError.last.message)") }

        self.descriptor = descriptor
        events = .allocate(capacity: Self.capacity)
        events.initialize(repeating: epoll_event(), count: Self.capacity)
    }

    deinit {
        close(descriptor)
        events.deallocate()
    }

    /// Watches a descriptor. Its events carry the token. Returns false on failure.
    func add(_ watched: Int32, token: UInt64) -> Bool {
        var event = epoll_event(events: fake_consul_epoll_all_edges(), data: epoll_data_t(u64: token))
        return epoll_ctl(descriptor, EPOLL_CTL_ADD, watched, &event) == 0
    }

    func remove(_ watched: Int32) {
        var event = epoll_event()
        epoll_ctl(descriptor, EPOLL_CTL_DEL, watched, &event)
    }

    /// Waits for events, and returns their number. Nil means no timeout.
    func wait(nanoseconds: Int64?) -> Int {
        max(0, Int(fake_consul_epoll_wait(descriptor, events, Int32(Self.capacity), nanoseconds ?? -1)))
    }

    /// Returns one of the events that ended the last wait.
    func event(_ index: Int) -> (token: UInt64, Readiness) {
        (events[index].data.u64, Self.readiness(events[index].events))
    }

    private static func readiness(_ events: UInt32) -> Readiness {
        Readiness(
            isReadable: events & EPOLLIN.rawValue != 0,
            isWritable: events & EPOLLOUT.rawValue != 0,
            hasInputEnded: events & EPOLLRDHUP.rawValue != 0,
            hasFailed: events & (EPOLLERR.rawValue | EPOLLHUP.rawValue) != 0
        )
    }
}

extension sigaction {
    /// The handler of an action with the flag `SA_SIGINFO`.
    var handler: (@convention(c) (Int32, UnsafeMutablePointer<siginfo_t>?, UnsafeMutableRawPointer?) -> Void)? {
        get { __sigaction_handler.sa_sigaction }
        set { __sigaction_handler.sa_sigaction = newValue }
    }
}
#endif
