// SPDX-License-Identifier: MIT

#define _GNU_SOURCE
#include "CFakeConsulTracer.h"

#if defined(__linux__) && defined(__x86_64__)
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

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

// MARK: Namespaces

// Older headers lack these.
enum { PIDFD_OPEN = 434, CLOSE_RANGE = 436, LANDLOCK_RESTRICT_SELF = 446 };

struct tracer_namespace {
    /// The flags for setns, which include those of its parent.
    int kinds;
    /// Its first process, and a descriptor for that.
    int process, descriptor;
    /// A pair of sockets. The first process reads its calls there, and exits when our end is closed.
    int link[2];
    _Alignas(16) char stack[STACK_SIZE];
};

struct child {
    const tracer_namespace *space;
    int (*run)(void *);
    void *argument;
    char *stack_end;
    int flags;
    /// The process ID, or a negative error number.
    volatile int result;
};

// Starts the child in the namespace, as its own sibling. A process with several threads can't enter a user namespace.
static int run_helper(void *argument) {
    struct child *child = argument;
    int id = -1;
    if (setns(child->space->descriptor, child->space->kinds) == 0) {
        id = clone(child->run, child->stack_end, child->flags | CLONE_PARENT, child->argument);
    }
    child->result = id < 0 ? -errno : id;
    return 0;
}

// Starts a child that shares our memory. Returns its process ID, or a negative error number.
static int start_child(const tracer_namespace *space, int flags, int (*run)(void *), void *argument, char *stack_end) {
    flags |= CLONE_VM | SIGCHLD;
    if (!space) {
        int id = clone(run, stack_end, flags, argument);
        return id < 0 ? -errno : id;
    }

    _Alignas(16) char stack[STACK_SIZE];
    struct child child = {space, run, argument, stack_end, flags, -ESRCH};
    int helper = clone(run_helper, stack + STACK_SIZE, CLONE_VM | CLONE_VFORK | SIGCHLD, &child);
    if (helper < 0) {
        return -errno;
    }
    waitpid(helper, NULL, 0);
    return child.result;
}

// It runs beside the thread whose errno it shares, so it must not call the C library.
static int run_init(void *argument) {
    tracer_namespace *space = argument;
    // The kernel then reaps the orphans.
    long ignore[4] = {(long)SIG_IGN};
    tracer_syscall(SYS_rt_sigaction, SIGCHLD, (long)ignore, 0, 8, 0, 0);
    tracer_syscall(SYS_dup2, space->link[1], STDIN_FILENO, 0, 0, 0, 0);

    long call[6], result = tracer_syscall(CLOSE_RANGE, 1, ~0u, 0, 0, 0, 0);
    while (tracer_syscall(SYS_write, STDIN_FILENO, (long)&result, sizeof result, 0, 0, 0) == sizeof result
           && tracer_syscall(SYS_read, STDIN_FILENO, (long)call, sizeof call, 0, 0, 0) == sizeof call) {
        result = tracer_syscall(call[0], call[1], call[2], call[3], call[4], call[5], 0);
    }
    return 0;
}

static long await_result(const tracer_namespace *space) {
    long result, count;
    while ((count = read(space->link[0], &result, sizeof result)) < 0 && errno == EINTR) {}
    return count == sizeof result ? result : -ESRCH;
}

int tracer_open_namespace(const tracer_namespace *parent, int kinds, tracer_namespace **result) {
    tracer_namespace *space = malloc(sizeof *space);
    if (!space || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, space->link) != 0) {
        free(space);
        return errno;
    }

    sigset_t old = block_signals();
    space->kinds = kinds | (parent ? parent->kinds : 0);
    space->descriptor = -1;
    space->process = start_child(parent, kinds, run_init, space, space->stack + STACK_SIZE);
    close(space->link[1]);

    int error = space->process < 0 ? -space->process : -await_result(space);
    if (!error && (space->descriptor = syscall(PIDFD_OPEN, space->process, 0)) < 0) {
        error = errno;
    }
    if (error) {
        tracer_kill_namespace(space);
        if (space->process > 0) {
            waitpid(space->process, NULL, 0);
        }
        tracer_free_namespace(space);
    }

    pthread_sigmask(SIG_SETMASK, &old, NULL);
    *result = error ? NULL : space;
    return error;
}

int tracer_namespace_process(const tracer_namespace *space) { return space->process; }
int tracer_namespace_descriptor(const tracer_namespace *space) { return space->descriptor; }

long tracer_call_in_namespace(const tracer_namespace *space, const long call[6]) {
    return send(space->link[0], call, 6 * sizeof *call, MSG_NOSIGNAL) < 0 ? -ESRCH : await_result(space);
}

void tracer_kill_namespace(tracer_namespace *space) {
    shutdown(space->link[0], SHUT_RDWR);
}

void tracer_free_namespace(tracer_namespace *space) {
    close(space->link[0]);
    close(space->descriptor);
    free(space);
}

// MARK: Programs

struct launch {
    /// The working folder in a namespace; null without one.
    const char *folder;
    const char *path;
    char *const *arguments;
    char *const *environment;
    int output, errors, landlock;
    struct sock_fprog filter;
    /// A pipe on which the child waits until it is traced.
    int gate[2];
    volatile int error;
};

// Shares its parent's memory until exec, as in posix_spawn.
static int run_child(void *argument) {
    struct launch *launch = argument;
    char byte;
    close(launch->gate[1]);
    if (read(launch->gate[0], &byte, 1) != 1) {
        return 127;
    }

    if (launch->folder) {
        // If the machine lacks the folder, the program starts in the root.
        (void)!chdir(launch->folder);
        // Addresses end up in hash values, and in the seeds of random numbers.
        personality(ADDR_NO_RANDOMIZE);
    } else {
        // A core dump would be a file on the user's disk.
        struct rlimit limit = {0};
        getrlimit(RLIMIT_CORE, &limit);
        limit.rlim_cur = 0;
        setrlimit(RLIMIT_CORE, &limit);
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
        && (launch->landlock < 0 || syscall(LANDLOCK_RESTRICT_SELF, launch->landlock, 0) == 0)
        && syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &launch->filter) == 0) {
        execve(launch->path, launch->arguments, launch->environment);
    }
    launch->error = errno;
    return 127;
}

int tracer_spawn(const tracer_namespace *space, int landlock, const char *folder, const char *path,
                 char *const *arguments, char *const *environment, int output, int errors,
                 const struct sock_filter *filter, unsigned short filter_length, int *status) {
    _Alignas(16) char stack[STACK_SIZE];
    struct launch launch = {
        space ? folder : NULL, path, arguments, environment, output, errors, landlock,
        {filter_length, (struct sock_filter *)filter},
    };
    if (pipe2(launch.gate, O_CLOEXEC) != 0) {
        return -errno;
    }

    sigset_t old = block_signals();
    long options = PTRACE_O_EXITKILL | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEEXEC
        | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACEVFORKDONE;
    int child = start_child(space, 0, run_child, &launch, stack + STACK_SIZE);
    if (child < 0) {
        launch.error = -child;
    } else if (ptrace(PTRACE_SEIZE, child, 0, options) != 0 || write(launch.gate[1], "", 1) != 1) {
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
