/* SPDX-License-Identifier: MIT */
/* Takes the place of the C library's clocks, also for Foundation's Date and Swift's ContinuousClock. A caller without
   a virtual time gets the next definition of each function, which may be that of a preloaded library. */
#define _GNU_SOURCE
#include "FakeConsulSystemClocks.h"

#if defined(__linux__)
#include <dlfcn.h>
#include <link.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "CFakeConsulLinux.h"

enum { nanoseconds_per_second = 1000000000 };

static _Thread_local long long thread_time;

static int (*next_clock_gettime)(clockid_t, struct timespec *);
static int (*next_gettimeofday)(struct timeval *, void *);
static time_t (*next_time)(time_t *);
static int (*next_sem_timedwait)(sem_t *, const struct timespec *);
static int (*next_cond_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);

/* The code of the function from which Swift's clocks get their time. */
static const char *swift_time_start, *swift_time_end;
/* The wall times at which CLOCK_BOOTTIME and CLOCK_MONOTONIC were zero. */
static long long boot_epoch, monotonic_epoch;

static int real_clock_gettime(clockid_t clock, struct timespec *time) {
    return next_clock_gettime ? next_clock_gettime(clock, time) : (int)syscall(SYS_clock_gettime, clock, time);
}

static long long real_time(clockid_t clock) {
    struct timespec time = {0, 0};
    real_clock_gettime(clock, &time);
    return (long long)time.tv_sec * nanoseconds_per_second + time.tv_nsec;
}

/* A lookup at the first call could recurse, because allocators read the clock. So calls before this use the kernel. */
__attribute__((constructor)) static void find_next_definitions(void) {
    next_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    next_gettimeofday = dlsym(RTLD_NEXT, "gettimeofday");
    next_time = dlsym(RTLD_NEXT, "time");
    next_sem_timedwait = dlsym(RTLD_NEXT, "sem_timedwait");
    boot_epoch = real_time(CLOCK_REALTIME) - real_time(CLOCK_BOOTTIME);
    monotonic_epoch = real_time(CLOCK_REALTIME) - real_time(CLOCK_MONOTONIC);

#if defined(__GLIBC__)
    /* On x86, dlsym can return an older version of this function, which has another layout of the condition. */
    void *wait = dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2");
    next_cond_timedwait = wait ? wait : dlsym(RTLD_NEXT, "pthread_cond_timedwait");

    Dl_info info;
    const ElfW(Sym) *symbol = NULL;
    const char *start = dlsym(RTLD_NEXT, "swift_get_time");
    if (start && dladdr1(start, &info, (void **)&symbol, RTLD_DL_SYMENT) && symbol) {
        swift_time_start = start;
        swift_time_end = start + symbol->st_size;
    }
#endif
}

/* The library finds this through a weak reference in CFakeConsulLinux.c. */
void fake_consul_set_thread_time(long long nanoseconds) {
    thread_time = nanoseconds;
}

/* Returns the virtual time of the calling task's test, or 0. The lookup may itself read a clock. */
static long long task_time(void) {
    static _Thread_local bool is_looking;
    const struct fake_consul_sleep_hooks *hooks = fake_consul_sleep_hooks();
    if (!hooks || is_looking) return 0;

    is_looking = true;
    long long time = hooks->task_time();
    is_looking = false;
    return time;
}

static long long wall_time(void) {
    return thread_time != 0 ? thread_time : task_time();
}

/* Returns a clock's virtual time, or 0. A task's uptime is only virtual for Swift's clocks, because the event loop and
   Dispatch pass theirs to the kernel. */
static long long virtual_time(clockid_t clock, const char *caller) {
    if (clock == CLOCK_REALTIME) return wall_time();
    if (thread_time != 0) return clock == CLOCK_BOOTTIME ? thread_time : 0;
    if (caller < swift_time_start || caller >= swift_time_end) return 0;

    long long time = task_time();
    return time == 0 ? 0 : time - (clock == CLOCK_BOOTTIME ? boot_epoch : monotonic_epoch);
}

__attribute__((weak)) int clock_gettime(clockid_t clock, struct timespec *time) {
    long long now = virtual_time(clock, __builtin_return_address(0));
    if (now == 0) return real_clock_gettime(clock, time);

    *time = (struct timespec){now / nanoseconds_per_second, now % nanoseconds_per_second};
    return 0;
}

#if defined(__GLIBC__)
/* glibc's own versions of the next two don't call clock_gettime. NSDate and swift-log use them.
   This one has another name in C, because glibc 2.31 has changed the type of the second parameter. */
__attribute__((weak)) int virtual_gettimeofday(struct timeval *result, void *zone) __asm__("gettimeofday");

int virtual_gettimeofday(struct timeval *result, void *zone) {
    int status = next_gettimeofday ? next_gettimeofday(result, zone) : (int)syscall(SYS_gettimeofday, result, zone);
    long long now = wall_time();
    if (status == 0 && result && now != 0) {
        *result = (struct timeval){now / nanoseconds_per_second, now % nanoseconds_per_second / 1000};
    }
    return status;
}

__attribute__((weak)) time_t time(time_t *result) {
    if (wall_time() == 0 && next_time) {
        return next_time(result);
    }

    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (result) {
        *result = now.tv_sec;
    }
    return now.tv_sec;
}

/* A blocking call adds its timeout to the virtual time, but the kernel compares the sum with the real time. */
static struct timespec real_deadline(const struct timespec *deadline) {
    long long now = wall_time();
    if (now == 0) return *deadline;

    /* Borrowing a second keeps the rest positive. */
    long long shift = real_time(CLOCK_REALTIME) - now;
    long long rest = deadline->tv_nsec + shift % nanoseconds_per_second + nanoseconds_per_second;
    time_t seconds = shift / nanoseconds_per_second - 1 + rest / nanoseconds_per_second;
    struct timespec real = {0, rest % nanoseconds_per_second};
    return __builtin_add_overflow(deadline->tv_sec, seconds, &real.tv_sec) ? *deadline : real;
}

/* DispatchSemaphore uses this. */
__attribute__((weak)) int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    /* Another library's constructor can wait before ours has run. No allocator does, so the lookup is safe here. */
    if (!next_sem_timedwait) {
        find_next_definitions();
    }

    struct timespec real = real_deadline(deadline);
    return next_sem_timedwait(semaphore, &real);
}

/* NSCondition and Thread.sleep use this. */
__attribute__((weak)) int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
    if (!next_cond_timedwait) {
        find_next_definitions();
    }

    /* A condition can use the uptime instead of the date. No machine has been up for 30 years. */
    bool is_date = deadline->tv_sec > 30 * 365 * 86400;
    struct timespec real = is_date ? real_deadline(deadline) : *deadline;
    return next_cond_timedwait(condition, mutex, &real);
}
#endif
#endif
