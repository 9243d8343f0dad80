// SPDX-License-Identifier: MIT

#define _GNU_SOURCE
#include "CFakeConsulTracer.h"

#if defined(__linux__) && defined(__x86_64__)
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

long tracer_syscall(long number, long a, long b, long c, long d, long e, long f) {
    long result = syscall(number, a, b, c, d, e, f);
    return result == -1 ? -errno : result;
}

long tracer_copy_memory(long number, int process, void *buffer, long address, long count) {
    struct iovec local = {buffer, count}, remote = {(void *)address, count};
    return tracer_syscall(number, process, (long)&local, 1, (long)&remote, 1, 0);
}

#define STACK_SIZE (64 << 10)

// Our signal handlers must not run in a child that shares our memory. Returns the former mask.
static sigset_t block_signals(void) {
    sigset_t all, old;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    return old;
}

// MARK: PID namespaces

// Older headers lack these.
enum { PIDFD_OPEN = 434, CLOSE_RANGE = 436 };

struct tracer_namespace {
    /// The flags for clone and setns.
    int kinds;
    /// A descriptor for its first process.
    int init;
    /// A pair of sockets. The first process reports its start there, and exits when our end is closed.
    int link[2];
    char user_map[32], group_map[32], last_id[16];
    _Alignas(16) char stack[STACK_SIZE];
};

static bool write_file(const char *path, const char *text) {
    int file = open(path, O_WRONLY);
    return file >= 0 && write(file, text, strlen(text)) > 0 && close(file) == 0;
}

// Gives the calling process a /proc with the IDs of its namespace. No process outside sees that mount.
static bool mount_proc(void) {
    return unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0
        && mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) == 0;
}

static bool map_user(const tracer_namespace *space) {
    return write_file("/proc/self/uid_map", space->user_map) && write_file("/proc/self/setgroups", "deny")
        && write_file("/proc/self/gid_map", space->group_map);
}

// Shares its parent's memory, including errno, so it only makes plain system calls after its report.
static int run_init(void *argument) {
    tracer_namespace *space = argument;
    // The kernel then reaps the orphans.
    signal(SIGCHLD, SIG_IGN);
    close(space->link[0]);
    dup2(space->link[1], STDIN_FILENO);

    bool isReady = syscall(CLOSE_RANGE, 1, ~0u, 0) == 0 && (!(space->kinds & CLONE_NEWUSER) || map_user(space))
        && mount_proc() && write_file("/proc/sys/kernel/ns_last_pid", space->last_id);
    int error = isReady ? 0 : errno;
    syscall(SYS_write, STDIN_FILENO, &error, sizeof error);
    syscall(SYS_read, STDIN_FILENO, &error, sizeof error);
    return 0;
}

// In a chroot, the tracer would see other paths for a program's files than the program itself.
static bool has_same_root(int process) {
    char path[32], root[2];
    snprintf(path, sizeof path, "/proc/%d/root", process);
    return readlink(path, root, sizeof root) == 1;
}

int tracer_open_namespace(int first_id, tracer_namespace **result) {
    tracer_namespace *space = calloc(1, sizeof *space);
    if (!space || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, space->link) != 0) {
        free(space);
        return errno;
    }

    // In a user namespace, the programs of root could not change their user.
    space->kinds = CLONE_NEWPID | (geteuid() == 0 ? 0 : CLONE_NEWUSER);
    snprintf(space->user_map, sizeof space->user_map, "%u %u 1", geteuid(), geteuid());
    snprintf(space->group_map, sizeof space->group_map, "%u %u 1", getegid(), getegid());
    snprintf(space->last_id, sizeof space->last_id, "%d", first_id - 1);

    sigset_t old = block_signals();
    int init = clone(run_init, space->stack + STACK_SIZE, space->kinds | CLONE_VM | SIGCHLD, space);
    int error = init < 0 ? errno : ESRCH;
    close(space->link[1]);
    syscall(SYS_read, space->link[0], &error, sizeof error);

    if (!error && !has_same_root(init)) {
        error = ENOTSUP;
    } else if (!error && (space->init = syscall(PIDFD_OPEN, init, 0)) < 0) {
        error = errno;
    }
    if (error) {
        tracer_kill_namespace(space);
        if (init > 0) {
            waitpid(init, NULL, 0);
        }
        close(space->link[0]);
        free(space);
    }

    pthread_sigmask(SIG_SETMASK, &old, NULL);
    *result = error ? NULL : space;
    return error;
}

void tracer_kill_namespace(tracer_namespace *space) {
    shutdown(space->link[0], SHUT_RDWR);
}

void tracer_free_namespace(tracer_namespace *space) {
    close(space->link[0]);
    close(space->init);
    free(space);
}

// MARK: Programs

struct launch {
    const tracer_namespace *space;
    const char *path;
    char *const *arguments;
    char *const *environment;
    int output, errors;
    struct sock_fprog filter;
    /// A pipe on which the child waits until it is traced.
    int gate[2];
    char *stack_end;
    volatile int child, error;
};

// Shares its parent's memory until exec, as in posix_spawn.
static int run_child(void *argument) {
    struct launch *launch = argument;
    char byte;
    close(launch->gate[1]);
    if (read(launch->gate[0], &byte, 1) != 1) {
        return 127;
    }

    if (launch->space && !mount_proc()) {
        launch->error = errno;
        return 127;
    }
    if (launch->space) {
        // Addresses end up in hash values, and in the seeds of random numbers.
        personality(ADDR_NO_RANDOMIZE);
    }

    dup2(launch->output, STDOUT_FILENO);
    dup2(launch->errors, STDERR_FILENO);
    close(STDIN_FILENO);
    open("/dev/null", O_RDONLY);
    setpgid(0, 0);
    // A woken thread then doesn't preempt its waker, so the order of threads varies less.
    sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0});

    for (int number = 1; number < NSIG; number++) {
        signal(number, SIG_DFL);
    }
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);

    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
        && syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &launch->filter) == 0) {
        execve(launch->path, launch->arguments, launch->environment);
    }
    launch->error = errno;
    return 127;
}

// Starts the child in the namespace, as its own sibling. A process with several threads can't enter a user namespace.
static int run_helper(void *argument) {
    struct launch *launch = argument;
    if (setns(launch->space->init, launch->space->kinds) == 0) {
        launch->child = clone(run_child, launch->stack_end, CLONE_VM | CLONE_PARENT | SIGCHLD, launch);
    }
    return 0;
}

// Returns the child's process ID, or sets errno and returns -1.
static int start_child(struct launch *launch) {
    if (!launch->space) {
        return clone(run_child, launch->stack_end, CLONE_VM | SIGCHLD, launch);
    }

    _Alignas(16) char stack[STACK_SIZE];
    launch->child = -1;
    int helper = clone(run_helper, stack + STACK_SIZE, CLONE_VM | CLONE_VFORK | SIGCHLD, launch);
    if (helper > 0) {
        waitpid(helper, NULL, 0);
    }
    return launch->child;
}

int tracer_spawn(const tracer_namespace *space, const char *path, char *const *arguments, char *const *environment,
                 int output, int errors, const struct sock_filter *filter, unsigned short filter_length, int *status) {
    _Alignas(16) char stack[STACK_SIZE];
    struct launch launch = {
        space, path, arguments, environment, output, errors, {filter_length, (struct sock_filter *)filter},
    };
    launch.stack_end = stack + STACK_SIZE;
    if (pipe2(launch.gate, O_CLOEXEC) != 0) {
        return -errno;
    }

    sigset_t old = block_signals();
    long options = PTRACE_O_EXITKILL | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEEXEC
        | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACEVFORKDONE;
    int child = start_child(&launch);
    if (child < 0 || ptrace(PTRACE_SEIZE, child, 0, options) != 0 || write(launch.gate[1], "", 1) != 1) {
        launch.error = errno;
    }
    close(launch.gate[0]);
    close(launch.gate[1]);

    while (child > 0 && waitpid(child, status, __WALL) == child && WIFSTOPPED(*status)
           && *status >> 16 != PTRACE_EVENT_EXEC) {
        // Without its signal, a child that faults would repeat that instruction forever.
        long signal = *status >> 16 == 0 ? WSTOPSIG(*status) : 0;
        if (ptrace(PTRACE_CONT, child, 0, signal) != 0) {
            kill(child, SIGKILL);
        }
    }

    pthread_sigmask(SIG_SETMASK, &old, NULL);
    return launch.error ? -launch.error : child;
}

void tracer_signal_timer(int process, int thread, int signal, int timer, long value) {
    siginfo_t info = {.si_signo = signal, .si_code = SI_TIMER};
    info.si_timerid = timer;
    info.si_ptr = (void *)value;

    if (thread) {
        syscall(SYS_rt_tgsigqueueinfo, process, thread, signal, &info);
    } else {
        syscall(SYS_rt_sigqueueinfo, process, signal, &info);
    }
}

#endif
