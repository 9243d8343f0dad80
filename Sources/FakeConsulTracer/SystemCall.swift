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

        /// The thread sleeps, and then makes the same call again.
        static func restart(at time: Instant) -> Self {
            .observe(
                PendingCall(number: SYS_pause, deadline: time, restart: .always) { _ in
                    PendingCall.Restart.always.rawValue
                }
            )
        }
    }

    enum Handling {
        /// The handler makes the call fail by throwing a `SystemError`.
        case handler(@Sendable (Tracee) throws -> Action)
        /// The call stops its thread only if it has a timeout.
        case wait(TimedWait)
        case changesFile(FileArgument, FileChange)
        /// The call fails with ENOSYS, and the run notices that.
        case unsupported
        /// The call would change the real machine. It fails with EPERM, and the run notices that.
        case privileged
    }

    /// The indexes of the arguments that identify a file.
    struct FileArgument {
        var descriptor: Int?
        var path: Int?
        /// The argument that can have `AT_SYMLINK_NOFOLLOW` and `AT_EMPTY_PATH`.
        var flags: Int?
        /// False if the call changes a link itself, and not the link's target.
        var followsLink = true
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

    private init(_ name: String, _ number: Int32, changing file: FileArgument) {
        self.init(name, number, .changesFile(file, .modify))
    }

    private init(_ name: String, _ number: Int32, attributesOf file: FileArgument) {
        self.init(name, number, .changesFile(file, .attributes))
    }

    private init(_ name: String, _ number: Int32, removing file: FileArgument) {
        self.init(name, number, .changesFile(file, .remove))
    }

    private init(_ name: String, _ number: Int32, creating file: FileArgument) {
        self.init(name, number, .changesFile(file, .create))
    }

    private init(_ name: String, _ number: Int32, writing file: FileArgument) {
        self.init(name, number, .changesFile(file, .write))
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
        Self("futex", SYS_futex) { try $0.useFutex() },
        Self("futex_waitv", 449, .wait(TimedWait(3, error: ETIMEDOUT, kind: .futexVector))),
        Self("semtimedop", SYS_semtimedop, .wait(TimedWait(3, error: EAGAIN))),
        Self("rt_sigtimedwait", SYS_rt_sigtimedwait, .wait(TimedWait(2, error: EAGAIN))),
        Self("mq_timedsend", SYS_mq_timedsend, .wait(TimedWait(4, error: ETIMEDOUT, kind: .messageQueue))),
        Self("mq_timedreceive", SYS_mq_timedreceive, .wait(TimedWait(4, error: ETIMEDOUT, kind: .messageQueue))),
        Self("sched_yield", SYS_sched_yield) { $0.yield() },

        // Signals
        Self("kill", SYS_kill) { try $0.sendSignal(to: $0.int(0)) },
        Self("tkill", SYS_tkill) { try $0.sendSignal(to: $0.int(0)) },
        Self("tgkill", SYS_tgkill) { try $0.sendSignal(to: $0.int(0)) },
        Self("rt_sigqueueinfo", SYS_rt_sigqueueinfo) { try $0.sendSignal(to: $0.int(0)) },
        Self("rt_tgsigqueueinfo", SYS_rt_tgsigqueueinfo) { try $0.sendSignal(to: $0.int(0)) },
        Self("exit_group", SYS_exit_group) { $0.sendSignal() },
        Self("pidfd_send_signal", 424) { try $0.sendSignalThroughDescriptor() },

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
        Self("splice", SYS_splice) { try $0.splice() },
        Self("write", SYS_write) { try $0.send(.buffer) },
        Self("writev", SYS_writev) { try $0.send(.vector) },
        Self("sendto", SYS_sendto) { try $0.send(.addressed) },
        Self("sendmsg", SYS_sendmsg) { try $0.send(.message) },
        Self("sendmmsg", SYS_sendmmsg) { try $0.send(.messages) },
        Self("sendfile", SYS_sendfile) { try $0.send(.file) },

        // Files
        Self("open", SYS_open) { try $0.openFile(.init(path: 0), flags: $0.int(1)) },
        Self("openat", SYS_openat) { try $0.openFile(.init(descriptor: 0, path: 1), flags: $0.int(2)) },
        Self("statfs", SYS_statfs) { try $0.describeFileSystem(of: .init(path: 0)) },
        Self("fstatfs", SYS_fstatfs) { try $0.describeFileSystem(of: .init(descriptor: 0)) },
        Self("pwrite64", SYS_pwrite64, writing: .init(descriptor: 0)),
        Self("pwritev", SYS_pwritev, writing: .init(descriptor: 0)),
        Self("pwritev2", SYS_pwritev2, writing: .init(descriptor: 0)),
        Self("ftruncate", SYS_ftruncate, changing: .init(descriptor: 0)),
        Self("fallocate", SYS_fallocate, writing: .init(descriptor: 0)),
        Self("copy_file_range", SYS_copy_file_range, writing: .init(descriptor: 2)),
        Self("creat", SYS_creat) { try $0.openFile(.init(path: 0), flags: O_WRONLY | O_CREAT | O_TRUNC) },
        Self("truncate", SYS_truncate, changing: .init(path: 0)),
        Self("mkdir", SYS_mkdir, creating: .init(path: 0)),
        Self("mknod", SYS_mknod, creating: .init(path: 0)),
        Self("rmdir", SYS_rmdir, removing: .init(path: 0)),
        Self("unlink", SYS_unlink, removing: .init(path: 0)),
        Self("utime", SYS_utime, changing: .init(path: 0)),
        Self("utimes", SYS_utimes, changing: .init(path: 0)),
        Self("link", SYS_link) { try $0.link(.init(path: 0, followsLink: false), as: .init(path: 1)) },
        Self("symlink", SYS_symlink, creating: .init(path: 1)),
        Self("rename", SYS_rename) { try $0.rename(.init(path: 0), to: .init(path: 1)) },
        Self("mkdirat", SYS_mkdirat, creating: .init(descriptor: 0, path: 1)),
        Self("mknodat", SYS_mknodat, creating: .init(descriptor: 0, path: 1)),
        Self("unlinkat", SYS_unlinkat, removing: .init(descriptor: 0, path: 1)),
        Self("futimesat", SYS_futimesat, changing: .init(descriptor: 0, path: 1)),
        Self("utimensat", SYS_utimensat, changing: .init(descriptor: 0, path: 1, flags: 3)),
        Self("symlinkat", SYS_symlinkat, creating: .init(descriptor: 1, path: 2)),
        Self("linkat", SYS_linkat) {
            let old = FileArgument(descriptor: 0, path: 1, flags: 4, followsLink: $0.int(4) & AT_SYMLINK_FOLLOW != 0)
            return try $0.link(old, as: .init(descriptor: 2, path: 3))
        },
        Self("renameat", SYS_renameat) {
            try $0.rename(.init(descriptor: 0, path: 1), to: .init(descriptor: 2, path: 3))
        },
        Self("renameat2", SYS_renameat2) {
            try $0.rename(.init(descriptor: 0, path: 1), to: .init(descriptor: 2, path: 3))
        },

        // The attributes of files
        Self("chmod", SYS_chmod, attributesOf: .init(path: 0)),
        Self("fchmod", SYS_fchmod, attributesOf: .init(descriptor: 0)),
        Self("fchmodat", SYS_fchmodat, attributesOf: .init(descriptor: 0, path: 1)),
        Self("fchmodat2", 452, attributesOf: .init(descriptor: 0, path: 1, flags: 3)),
        Self("chown", SYS_chown, attributesOf: .init(path: 0)),
        Self("lchown", SYS_lchown, attributesOf: .init(path: 0, followsLink: false)),
        Self("fchown", SYS_fchown, attributesOf: .init(descriptor: 0)),
        Self("fchownat", SYS_fchownat, attributesOf: .init(descriptor: 0, path: 1, flags: 4)),
        Self("setxattr", SYS_setxattr, attributesOf: .init(path: 0)),
        Self("lsetxattr", SYS_lsetxattr, attributesOf: .init(path: 0, followsLink: false)),
        Self("fsetxattr", SYS_fsetxattr, attributesOf: .init(descriptor: 0)),
        Self("setxattrat", 463, attributesOf: .init(descriptor: 0, path: 1, flags: 2)),
        Self("removexattr", SYS_removexattr, attributesOf: .init(path: 0)),
        Self("lremovexattr", SYS_lremovexattr, attributesOf: .init(path: 0, followsLink: false)),
        Self("fremovexattr", SYS_fremovexattr, attributesOf: .init(descriptor: 0)),
        Self("removexattrat", 466, attributesOf: .init(descriptor: 0, path: 1, flags: 2)),
        Self("file_setattr", 469, attributesOf: .init(descriptor: 0, path: 1, flags: 4)),

        // The machine
        Self("uname", SYS_uname) { $0.getHostName() },
        Self("getrandom", SYS_getrandom) { .result(try $0.writeRandomBytes($0[1], to: $0[0])) },
        Self("prctl", SYS_prctl) { $0.controlProcess() },
        // All threads stay on the tracer's CPU.
        Self("sched_setaffinity", SYS_sched_setaffinity) { _ in .result(0) },

        Self("io_setup", SYS_io_setup, .unsupported),
        Self("futex_wait", 455, .unsupported),
        Self("clock_settime", SYS_clock_settime, .unsupported),
        Self("settimeofday", SYS_settimeofday, .unsupported),
        Self("ptrace", SYS_ptrace, .unsupported),
        Self("setns", SYS_setns, .unsupported),

        Self("mount", SYS_mount, .privileged),
        Self("umount2", SYS_umount2, .privileged),
        Self("open_tree", 428, .privileged),
        Self("fsopen", 430, .privileged),
        Self("pivot_root", SYS_pivot_root, .privileged),
        Self("unshare", SYS_unshare, .privileged),
        Self("sethostname", SYS_sethostname, .privileged),
        Self("init_module", SYS_init_module, .privileged),
        Self("finit_module", SYS_finit_module, .privileged),
        Self("fanotify_init", SYS_fanotify_init, .privileged),
        Self("bpf", SYS_bpf, .privileged),
    ]

    /// The calls that return the times of a file. They are frequent, so they only stop a monitor.
    static let lookups: [Self] = [
        Self("stat", SYS_stat) { $0.replaceRealTimes(in: .stat(in: 1)) },
        Self("newfstatat", SYS_newfstatat) { $0.replaceRealTimes(in: .stat(in: 2)) },
        Self("statx", SYS_statx) { $0.replaceRealTimes(in: .statx) },
    ]

    private static let byNumber = Dictionary(uniqueKeysWithValues: (all + lookups).map { ($0.number, $0) })

    static func name(of number: Int) -> String {
        byNumber[number]?.name ?? "call \(number)"
    }

    /// Decides about the call at which the filter has stopped a thread.
    static func action(for tracee: Tracee) throws -> Action {
        guard let call = byNumber[tracee.callNumber] else { return .proceed }

        switch call.handling {
        case .handler(let handler): return try handler(tracee)
        case .wait(let wait): return try wait.begin(in: tracee)
        case .changesFile(let file, let change): return try tracee.change(file, change)
        case .unsupported: throw tracee.unsupported("the system call \(call.name)")
        case .privileged: throw tracee.deny("the system call \(call.name)", with: EPERM)
        }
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
    /// True if the deadline is a date, so that a jump of the wall clock moves it.
    var followsWallClock = false
    /// The error at the deadline; 0 for none.
    var error: Int32 = 0
    var restart = Restart.withoutHandler
    /// True if the thread waits only because it has read the clock or yielded so often.
    var isSpinning = false
    /// Returns the result for the program, given that of the kernel. Errors are negative.
    var finish: (Int) throws -> Int = { $0 }
}

/// Makes a system call for which Swift has no function. Errors are negative.
@discardableResult
func systemCall(_ number: Int32, _ a: Int, _ b: Int = 0, _ c: Int = 0, _ d: Int = 0, _ e: Int = 0) -> Int {
    tracer_syscall(Int(number), a, b, c, d, e, 0)
}
#endif
