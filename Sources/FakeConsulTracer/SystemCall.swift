// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// A system call that stops a thread. All others run at full speed.
struct SystemCall: Sendable {
    enum Action {
        /// The kernel performs the call.
        case proceed
        case result(Int)
        /// The kernel performs the call, and the thread stops again afterwards.
        case observe(PendingCall)

        static func then(_ finish: @escaping (Int) throws -> Int) -> Self {
            .observe(PendingCall(finish: finish))
        }
    }

    enum Handling {
        /// The handler makes the call fail by throwing a `SystemError`.
        case handler(@Sendable (Tracee) throws -> Action)
        /// The call stops its thread only if it has a timeout.
        case wait(TimedWait)
        /// The filter skips the call with this error number, or with 0, successfully.
        case skip(Int32)
        /// The call fails, and makes the run inconclusive.
        case unsupported
    }

    let name: String
    let number: Int
    let handling: Handling

    private init(_ name: String, _ number: Int32, _ handling: Handling) {
        self.name = name
        self.number = Int(number)
        self.handling = handling
    }

    private init(_ name: String, _ number: Int32, handler: @escaping @Sendable (Tracee) throws -> Action) {
        self.init(name, number, .handler(handler))
    }

    /// Each entry has a test of the same name in `Tests/TracerProbe`. Older headers lack the numbers above 423, which
    /// are the same on all CPUs.
    static let all: [Self] = [
        // Waits
        Self("poll", SYS_poll) { try $0.pollDescriptors() },
        Self("ppoll", SYS_ppoll, .wait(TimedWait(2, remainder: 2))),
        Self("select", SYS_select, .wait(TimedWait(4, .timeval, remainder: 4, kind: .select))),
        Self("pselect6", SYS_pselect6, .wait(TimedWait(4, remainder: 4, kind: .select))),
        Self("epoll_wait", SYS_epoll_wait, .wait(TimedWait(3, .milliseconds))),
        Self("epoll_pwait", SYS_epoll_pwait, .wait(TimedWait(3, .milliseconds))),
        Self("epoll_pwait2", 441, .wait(TimedWait(3))),
        Self("nanosleep", SYS_nanosleep, .wait(TimedWait(0, remainder: 1, kind: .sleep))),
        Self("clock_nanosleep", SYS_clock_nanosleep, .wait(TimedWait(2, remainder: 3, kind: .clockSleep))),
        Self("futex", SYS_futex, .wait(TimedWait(3, error: ETIMEDOUT, kind: .futex))),
        Self("futex_waitv", 449, .wait(TimedWait(3, error: ETIMEDOUT, kind: .futexVector))),
        Self("semtimedop", SYS_semtimedop, .wait(TimedWait(3, error: EAGAIN))),
        Self("rt_sigtimedwait", SYS_rt_sigtimedwait, .wait(TimedWait(2, error: EAGAIN))),
        Self("mq_timedsend", SYS_mq_timedsend, .wait(TimedWait(4, error: ETIMEDOUT, kind: .messageQueue))),
        Self("mq_timedreceive", SYS_mq_timedreceive, .wait(TimedWait(4, error: ETIMEDOUT, kind: .messageQueue))),

        // Clocks
        Self("clock_gettime", SYS_clock_gettime) { try $0.getClockTime() },
        Self("gettimeofday", SYS_gettimeofday) { try $0.getTimeOfDay() },
        Self("time", SYS_time) { try $0.getSeconds() },
        Self("times", SYS_times) { $0.getTicks() },
        Self("sysinfo", SYS_sysinfo) { $0.getUptime() },

        // Timers
        Self("alarm", SYS_alarm) { $0.setAlarm() },
        Self("setitimer", SYS_setitimer) { try $0.setIntervalTimer() },
        Self("getitimer", SYS_getitimer) { try $0.getIntervalTimer() },
        Self("timer_create", SYS_timer_create) { try $0.createPOSIXTimer() },
        Self("timer_settime", SYS_timer_settime) { try $0.set($0.posixTimer) },
        Self("timer_gettime", SYS_timer_gettime) { try $0.get($0.posixTimer) },
        Self("timer_delete", SYS_timer_delete) { $0.deletePOSIXTimer() },
        Self("timerfd_create", SYS_timerfd_create) { try $0.createTimerDescriptor() },
        Self("timerfd_settime", SYS_timerfd_settime) { try $0.setTimerDescriptor() },
        Self("timerfd_gettime", SYS_timerfd_gettime) { try $0.get(($0.channel as? TimerChannel)?.timer) },

        // Sockets
        Self("socket", SYS_socket) { try $0.createSocket() },
        Self("bind", SYS_bind) { try $0.bindSocket() },
        Self("listen", SYS_listen) { try $0.listenOnSocket() },
        Self("connect", SYS_connect) { try $0.connectSocket() },
        Self("accept", SYS_accept) { try $0.acceptConnection(flags: 0) },
        Self("accept4", SYS_accept4) { try $0.acceptConnection(flags: $0.int(3)) },
        Self("getsockname", SYS_getsockname) { try $0.getSocketName(ofPeer: false) },
        Self("getpeername", SYS_getpeername) { try $0.getSocketName(ofPeer: true) },
        Self("setsockopt", SYS_setsockopt) { try $0.setSocketOption() },
        Self("getsockopt", SYS_getsockopt) { try $0.getSocketOption() },
        Self("ioctl", SYS_ioctl) { try $0.controlDevice() },

        // Input and output
        Self("read", SYS_read) { try $0.receive(.buffer) },
        Self("readv", SYS_readv) { try $0.receive(.vector) },
        Self("recvfrom", SYS_recvfrom) { try $0.receive(.addressed) },
        Self("recvmsg", SYS_recvmsg) { try $0.receive(.message) },
        Self("recvmmsg", SYS_recvmmsg) { try $0.receive(.messages) },
        Self("splice", SYS_splice) { try $0.receive(.file) },
        Self("write", SYS_write) { try $0.send(.buffer) },
        Self("writev", SYS_writev) { try $0.send(.vector) },
        Self("sendto", SYS_sendto) { try $0.send(.addressed) },
        Self("sendmsg", SYS_sendmsg) { try $0.send(.message) },
        Self("sendmmsg", SYS_sendmmsg) { try $0.send(.messages) },
        Self("sendfile", SYS_sendfile) { try $0.send(.file) },

        // The machine
        Self("open", SYS_open) { try $0.openFile(in: AT_FDCWD, path: $0[0], flags: $0.int(1)) },
        Self("openat", SYS_openat) { try $0.openFile(in: $0.int(0), path: $0[1], flags: $0.int(2)) },
        Self("pwrite64", SYS_pwrite64) { $0.writeFile() },
        Self("utimensat", SYS_utimensat) { try $0.touchFile() },
        Self("uname", SYS_uname) { $0.getHostName() },
        Self("getrandom", SYS_getrandom) { .result(try $0.writeRandomBytes($0[1], to: $0[0])) },
        Self("prctl", SYS_prctl) { $0.controlProcess() },
        // All threads stay on the tracer's CPU. On a busy machine, each yield would cost a time slice.
        Self("sched_setaffinity", SYS_sched_setaffinity, .skip(0)),
        Self("sched_yield", SYS_sched_yield, .skip(0)),
        // Programs have a fallback for this one, because Docker forbids it too.
        Self("io_uring_setup", 425, .skip(ENOSYS)),

        Self("io_setup", SYS_io_setup, .unsupported),
        Self("futex_wait", 455, .unsupported),
        Self("clock_settime", SYS_clock_settime, .unsupported),
        Self("settimeofday", SYS_settimeofday, .unsupported),
        Self("ptrace", SYS_ptrace, .unsupported),
        Self("setns", SYS_setns, .unsupported),
    ]

    /// The last call of Linux 6.18. A newer one might wait in real time, so it fails as it would there.
    private static let lastKnownNumber: UInt32 = 469
    private static let byNumber = Dictionary(uniqueKeysWithValues: all.map { ($0.number, $0) })

    /// Decides about the call at which the filter has stopped a thread.
    static func action(for tracee: Tracee) throws -> Action {
        guard let call = byNumber[tracee.callNumber] else { return .proceed }

        switch call.handling {
        case .handler(let handler): return try handler(tracee)
        case .wait(let wait): return try wait.begin(in: tracee)
        case .skip: return .proceed
        case .unsupported: throw tracee.unsupported("the system call \(call.name)")
        }
    }

    // MARK: The seccomp filter

    static let filter: [sock_filter] = {
        let missing = finish(SECCOMP_RET_ERRNO | UInt32(ENOSYS))
        var code = [load(\.arch), jump(BPF_JEQ, tracer_architecture, 1, else: 0), missing]
        code += [load(\.nr), jump(BPF_JGT, lastKnownNumber, 0, else: 1), missing]
        for call in all {
            code += [jump(BPF_JEQ, UInt32(call.number), 0, else: UInt8(call.code.count))] + call.code
        }
        return code + [finish(SECCOMP_RET_ALLOW)]
    }()

    private var code: [sock_filter] {
        switch handling {
        case .handler, .unsupported:
            return [Self.finish(SECCOMP_RET_TRACE)]
        case .skip(let error):
            return [Self.finish(SECCOMP_RET_ERRNO | UInt32(error))]
        case .wait(let wait):
            let low = Self.load(\.args, plus: 8 * wait.argument)
            let high = Self.load(\.args, plus: 8 * wait.argument + 4)
            let isPositive = [low, Self.jump(BPF_JEQ, 0, 2, else: 0), Self.jump(BPF_JSET, 1 << 31, 1, else: 0)]
            let isNotNull = [low, Self.jump(BPF_JEQ, 0, 0, else: 2), high, Self.jump(BPF_JEQ, 0, 1, else: 0)]
            return (wait.format == .milliseconds ? isPositive : isNotNull)
                + [SECCOMP_RET_TRACE, SECCOMP_RET_ALLOW].map(Self.finish)
        }
    }

    private static func load(_ field: PartialKeyPath<seccomp_data>, plus offset: Int = 0) -> sock_filter {
        let start = MemoryLayout<seccomp_data>.offset(of: field) ?? 0
        return sock_filter(code: UInt16(BPF_LD | BPF_W | BPF_ABS), jt: 0, jf: 0, k: UInt32(start + offset))
    }

    /// Skips one number of instructions or the other.
    private static func jump(_ test: Int32, _ value: UInt32, _ ifTrue: UInt8, else ifFalse: UInt8) -> sock_filter {
        sock_filter(code: UInt16(BPF_JMP | test | BPF_K), jt: ifTrue, jf: ifFalse, k: value)
    }

    private static func finish(_ action: UInt32) -> sock_filter {
        sock_filter(code: UInt16(BPF_RET | BPF_K), jt: 0, jf: 0, k: action)
    }
}

/// A system call that the kernel performs while the tracer keeps its deadline.
struct PendingCall {
    /// The kernel's internal results for an interrupted call, which say when it starts again.
    enum Restart: Int {
        case withRestartFlag = -512
        case always = -513
        case withoutHandler = -514
        case withRestartBlock = -516
    }

    /// The call to perform instead, and the arguments to replace, by index.
    var number: Int32?
    var arguments: KeyValuePairs<Int, Int> = [:]
    var deadline: Instant?
    /// The error at the deadline; 0 for none.
    var error: Int32 = 0
    var restart = Restart.withoutHandler
    /// True if the thread waits only because it has read the clock so often.
    var isPollingClock = false
    /// Returns the result for the program, given that of the kernel. Errors are negative.
    var finish: (Int) throws -> Int = { $0 }
}

/// Makes a system call for which Swift has no function. Errors are negative.
@discardableResult
func systemCall(_ number: Int32, _ a: Int, _ b: Int = 0, _ c: Int = 0, _ d: Int = 0, _ e: Int = 0) -> Int {
    tracer_syscall(Int(number), a, b, c, d, e, 0)
}

/// Calls a closure with the address of a value, as an argument for `systemCall`.
@discardableResult
func withAddress<Value>(of value: inout Value, _ body: (Int) -> Int) -> Int {
    withUnsafeMutablePointer(to: &value) { body(Int(bitPattern: $0)) }
}
#endif
