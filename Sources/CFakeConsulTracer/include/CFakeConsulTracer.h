// SPDX-License-Identifier: MIT

// The parts of the tracer that Swift can't express: variadic and GNU functions, the code between clone and exec, and
// machine code.

#pragma once
#if defined(__linux__) && defined(__x86_64__)

#include <linux/filter.h>
#include <linux/futex.h>
#include <linux/seccomp.h>
#include <net/route.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/ptrace.h>
#include <sys/shm.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/user.h>

// MARK: Processes.c

/// Makes the call process_vm_readv or process_vm_writev. Returns the number of bytes, or a negative error number.
long tracer_copy_memory(long number, int process, void *buffer, long address, long count);

/// A set of namespaces. Its first process is a child of the thread that has opened it, and shares that thread's
/// memory. It makes system calls on request, and reaps orphans.
typedef struct tracer_namespace tracer_namespace;

/// Creates the namespaces that these flags for clone name. The parent may be null. Returns 0, or an error number.
int tracer_open_namespace(const tracer_namespace *parent, int kinds, tracer_namespace **result);
/// The ID of its first process, and a pidfd for that.
int tracer_namespace_process(const tracer_namespace *);
int tracer_namespace_descriptor(const tracer_namespace *);
/// Lets its first process make a system call: a number and five arguments. Errors are negative.
long tracer_call_in_namespace(const tracer_namespace *, const long call[6]);
/// Makes its first process exit. In a PID namespace, that kills all others.
void tracer_kill_namespace(tracer_namespace *);
/// Frees the stack of its first process, which must have exited.
void tracer_free_namespace(tracer_namespace *);

/// Starts a program under a seccomp filter, traced by the calling thread, and waits for its exec event.
/// Returns its process ID and that event's wait status, or a negative error number. The namespace may be null,
/// and the descriptor of the Landlock rules may be -1.
int tracer_spawn(const tracer_namespace *, int landlock, const char *folder, const char *path, char *const *arguments,
                 char *const *environment, int output, int errors, const struct sock_filter *filter,
                 unsigned short filter_length, int *status);

/// Sends the signal of a POSIX timer to a thread, or with the thread 0, to its process.
void tracer_signal_timer(int process, int thread, int signal, int timer, long value);

// MARK: CPU.c

/// Makes any system call. Returns a negative error number if it fails, and leaves errno alone.
long tracer_syscall(long number, long a, long b, long c, long d, long e, long f);

typedef struct user_regs_struct tracer_registers;

/// The architecture in `seccomp_data`.
extern const unsigned tracer_architecture;

/// Returns false for a 32-bit program.
bool tracer_is_native(const tracer_registers *);
long tracer_stack_pointer(const tracer_registers *);
long tracer_number(const tracer_registers *);
long tracer_argument(const tracer_registers *, long index);
long tracer_result(const tracer_registers *);
/// Replaces the call that the thread has entered. With -1, the kernel skips it.
void tracer_set_number(tracer_registers *, long number);
void tracer_set_argument(tracer_registers *, long index, long value);
void tracer_set_result(tracer_registers *, long result);
/// Makes a thread that has left a call enter another one, with an instruction of our vDSO at this address.
void tracer_enter_call(tracer_registers *, long number, long vdso);

/// The clock that the processes of a machine share. The times are nanoseconds since 1970.
typedef struct {
    /// The result of the latest read.
    long time;
    /// The time after which the vDSO leaves a read to the tracer.
    long limit;
    /// The time at which the monotonic clocks were 0.
    long boot;
    /// The time at which the wall clock was 0.
    long epoch;
} tracer_clock;

/// The nanoseconds that each read takes. At its start, .NET repeats a measurement until it exceeds a microsecond.
#define TRACER_READ_TIME 1100
#define TRACER_VDSO_SIZE 768

/// Advances and reads the clock, as the vDSO does.
static inline long tracer_read_clock(tracer_clock *clock) {
    return __atomic_add_fetch(&clock->time, TRACER_READ_TIME, __ATOMIC_RELAXED);
}

/// Moves the clock forward. Threads may read it meanwhile.
static inline void tracer_advance_clock(tracer_clock *clock, long time, long limit) {
    __atomic_store_n(&clock->limit, limit, __ATOMIC_RELAXED);
    __atomic_fetch_max(&clock->time, time, __ATOMIC_RELAXED);
}

/// Writes a vDSO that reads the `tracer_clock` at an address.
void tracer_make_vdso(void *image, long clock);

#endif
