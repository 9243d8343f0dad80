// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// Decides which system calls stop a thread. Each call of Linux 6.18 is in `SystemCall.all`, or in one of these lists.
enum SeccompFilter {
    /// These have no timeout, and involve neither the clock nor the network. They run at full speed.
    static let harmless: [Int32] = [
        SYS_close, SYS_stat, SYS_fstat, SYS_lstat, SYS_lseek, SYS_mmap, SYS_mprotect, SYS_munmap, SYS_brk,
        SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_pread64, SYS_access, SYS_pipe, SYS_mremap,
        SYS_msync, SYS_mincore, SYS_madvise, SYS_shmget, SYS_shmat, SYS_shmctl, SYS_dup, SYS_dup2, SYS_pause,
        SYS_getpid, SYS_shutdown, SYS_socketpair, SYS_clone, SYS_fork, SYS_vfork, SYS_execve, SYS_exit, SYS_wait4,
        SYS_semget, SYS_semop, SYS_semctl, SYS_shmdt, SYS_msgget, SYS_msgsnd, SYS_msgrcv, SYS_msgctl, SYS_fsync,
        SYS_fdatasync, SYS_getdents, SYS_getcwd, SYS_chdir, SYS_fchdir, SYS_readlink, SYS_umask, SYS_getrlimit,
        SYS_getrusage, SYS_getuid, SYS_getgid, SYS_setuid, SYS_setgid, SYS_geteuid, SYS_getegid, SYS_setpgid,
        SYS_getppid, SYS_getpgrp, SYS_setsid, SYS_setreuid, SYS_setregid, SYS_getgroups, SYS_setgroups, SYS_setresuid,
        SYS_getresuid, SYS_setresgid, SYS_getresgid, SYS_getpgid, SYS_setfsuid, SYS_setfsgid, SYS_getsid, SYS_capget,
        SYS_capset, SYS_rt_sigpending, SYS_rt_sigsuspend, SYS_sigaltstack, SYS_personality, SYS_ustat, SYS_fcntl,
        SYS_flock, SYS_sysfs, SYS_getpriority, SYS_setpriority, SYS_sched_setparam, SYS_sched_getparam,
        SYS_sched_setscheduler, SYS_sched_getscheduler, SYS_sched_get_priority_max, SYS_sched_get_priority_min,
        SYS_sched_rr_get_interval, SYS_mlock, SYS_munlock, SYS_mlockall, SYS_munlockall, SYS_modify_ldt, SYS_arch_prctl,
        SYS_setrlimit, SYS_chroot, SYS_sync, SYS_gettid, SYS_readahead, SYS_getxattr, SYS_lgetxattr, SYS_fgetxattr,
        SYS_listxattr, SYS_llistxattr, SYS_flistxattr, SYS_sched_getaffinity, SYS_set_thread_area, SYS_get_thread_area,
        SYS_epoll_create, SYS_remap_file_pages, SYS_getdents64, SYS_set_tid_address, SYS_restart_syscall, SYS_fadvise64,
        SYS_timer_getoverrun, SYS_clock_getres, SYS_epoll_ctl, SYS_mbind, SYS_set_mempolicy, SYS_get_mempolicy,
        SYS_mq_open, SYS_mq_unlink, SYS_mq_getsetattr, SYS_waitid, SYS_add_key, SYS_request_key, SYS_keyctl,
        SYS_ioprio_set, SYS_ioprio_get, SYS_inotify_init, SYS_inotify_add_watch, SYS_inotify_rm_watch,
        SYS_migrate_pages, SYS_newfstatat, SYS_readlinkat, SYS_faccessat, SYS_set_robust_list, SYS_get_robust_list,
        SYS_tee, SYS_sync_file_range, SYS_vmsplice, SYS_move_pages, SYS_signalfd, SYS_eventfd, SYS_signalfd4,
        SYS_eventfd2, SYS_epoll_create1, SYS_dup3, SYS_pipe2, SYS_inotify_init1, SYS_preadv, SYS_prlimit64,
        SYS_name_to_handle_at, SYS_syncfs, SYS_getcpu, SYS_process_vm_readv, SYS_process_vm_writev, SYS_kcmp,
        SYS_sched_setattr, SYS_sched_getattr, SYS_seccomp, SYS_memfd_create, SYS_execveat, SYS_membarrier, SYS_mlock2,
        SYS_pkey_mprotect, SYS_pkey_alloc, SYS_pkey_free, SYS_statx, SYS_rseq,
        // uretprobe, uprobe, pidfd_open, clone3, close_range, pidfd_getfd, faccessat2, process_madvise
        335, 336, 434, 435, 436, 438, 439, 440,
        // Landlock, memory, and the attributes of mounts, security modules and files
        444, 445, 446, 447, 448, 450, 451, 453, 457, 458, 459, 460, 461, 462, 464, 465, 468,
    ]

    /// These would change or reveal the real machine. They fail with EPERM, as without privileges in a container.
    static let privileged: [Int32] = [
        SYS_syslog, SYS_vhangup, SYS_adjtimex, SYS_clock_adjtime, SYS_acct, SYS_swapon, SYS_swapoff, SYS_reboot,
        SYS_setdomainname, SYS_iopl, SYS_ioperm, SYS_delete_module, SYS_quotactl, SYS_kexec_load, SYS_kexec_file_load,
        SYS_perf_event_open, SYS_fanotify_mark, SYS_open_by_handle_at, SYS_userfaultfd,
        // These follow a call that `SystemCall` has refused, or are about quotas.
        429, 431, 432, 433, 442, 443, 467,
    ]

    /// These are obsolete or optional. Like any newer call, they fail with ENOSYS, as on a kernel that lacks them.
    static let missing: [Int32] = [
        SYS_uselib, SYS__sysctl, SYS_create_module, SYS_get_kernel_syms, SYS_query_module, SYS_nfsservctl, SYS_getpmsg,
        SYS_putpmsg, SYS_afs_syscall, SYS_tuxcall, SYS_security, SYS_vserver, SYS_lookup_dcookie, SYS_epoll_ctl_old,
        SYS_epoll_wait_old, SYS_io_destroy, SYS_io_getevents, SYS_io_submit, SYS_io_cancel, SYS_io_pgetevents,
        SYS_preadv2, SYS_mq_notify,
        // io_uring, openat2, futex_wake and futex_requeue
        425, 426, 427, 437, 454, 456,
    ]

    static let code = code(stoppingAt: SystemCall.all)
    static let codeForMonitors = code(stoppingAt: SystemCall.all + SystemCall.lookups)

    private static func code(stoppingAt calls: [SystemCall]) -> [sock_filter] {
        let unknown = finish(SECCOMP_RET_ERRNO | UInt32(ENOSYS))
        var code = [load(\.arch), jump(BPF_JEQ, tracer_architecture, 1, else: 0), unknown, load(\.nr)]
        func add(_ number: some BinaryInteger, _ action: [sock_filter]) {
            code += [jump(BPF_JEQ, UInt32(number), 0, else: UInt8(action.count))] + action
        }

        for call in calls {
            add(call.number, action(for: call))
        }
        for number in privileged {
            add(number, [finish(SECCOMP_RET_ERRNO | UInt32(EPERM))])
        }
        for number in missing {
            add(number, [unknown])
        }
        return code + [jump(BPF_JGT, UInt32(harmless.max() ?? 0), 0, else: 1), unknown, finish(SECCOMP_RET_ALLOW)]
    }

    private static func action(for call: SystemCall) -> [sock_filter] {
        guard case .wait(let wait) = call.handling else { return [finish(SECCOMP_RET_TRACE)] }

        let low = load(\.args, plus: 8 * wait.argument)
        let high = load(\.args, plus: 8 * wait.argument + 4)
        let isPositive = [low, jump(BPF_JEQ, 0, 2, else: 0), jump(BPF_JSET, 1 << 31, 1, else: 0)]
        let isNotNull = [low, jump(BPF_JEQ, 0, 0, else: 2), high, jump(BPF_JEQ, 0, 1, else: 0)]
        return (wait.format == .milliseconds ? isPositive : isNotNull)
            + [SECCOMP_RET_TRACE, SECCOMP_RET_ALLOW].map(finish)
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
#endif
