// SPDX-License-Identifier: MIT

#define _GNU_SOURCE
#include "CFakeConsulTracer.h"

#if defined(__linux__) && defined(__x86_64__)
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

long tracer_syscall(long number, long a, long b, long c, long d, long e, long f) {
    long result = syscall(number, a, b, c, d, e, f);
    return result == -1 ? -errno : result;
}

struct launch {
    const char *path;
    char *const *arguments;
    char *const *environment;
    int output;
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

    dup2(launch->output, STDOUT_FILENO);
    dup2(launch->output, STDERR_FILENO);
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

int tracer_spawn(const char *path, char *const *arguments, char *const *environment, int output,
                 const struct sock_filter *filter, unsigned short filter_length, int *status) {
    struct launch launch = {path, arguments, environment, output, {filter_length, (struct sock_filter *)filter}};
    if (pipe2(launch.gate, O_CLOEXEC) != 0) {
        return -errno;
    }

    // Our signal handlers must not run in the child.
    sigset_t all, old;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);

    _Alignas(16) char stack[64 << 10];
    long options = PTRACE_O_EXITKILL | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEEXEC
        | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACEVFORKDONE;
    int child = clone(run_child, stack + sizeof stack, CLONE_VM | SIGCHLD, &launch);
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
