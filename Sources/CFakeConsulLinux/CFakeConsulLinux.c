/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE
#include "CFakeConsulLinux.h"

#if defined(__linux__)
#include <dlfcn.h>
#include <semaphore.h>
#include <sys/time.h>

enum { nanoseconds_per_second = 1000000000 };

static _Thread_local long long thread_time;
static int (*real_clock_gettime)(clockid_t, struct timespec *);

/* A lookup at the first call could recurse, because allocators read the clock. */
__attribute__((constructor)) static void find_real_clock(void) {
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
}

void fake_consul_set_thread_time(long long nanoseconds) {
    thread_time = nanoseconds;
}

/* Takes the place of the C library's function, also for Foundation's Date and Swift's ContinuousClock.
   CLOCK_MONOTONIC stays real, because the event loop and Dispatch pass its values to the kernel. */
__attribute__((weak)) int clock_gettime(clockid_t clock, struct timespec *time) {
    if ((clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME) && thread_time != 0) {
        *time = (struct timespec){thread_time / nanoseconds_per_second, thread_time % nanoseconds_per_second};
        return 0;
    }
    return real_clock_gettime ? real_clock_gettime(clock, time) : (int)syscall(SYS_clock_gettime, clock, time);
}

#if defined(__GLIBC__)
/* glibc's own versions of these two don't call clock_gettime. NSDate and swift-log use them. */
__attribute__((weak)) int gettimeofday(struct timeval *result, void *zone) {
    if (zone) {
        return (int)syscall(SYS_gettimeofday, result, zone);
    }

    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    *result = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
    return 0;
}

__attribute__((weak)) time_t time(time_t *result) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (result) {
        *result = now.tv_sec;
    }
    return now.tv_sec;
}

/* DispatchSemaphore adds its timeout to the virtual time, but the kernel compares the sum with the real time. */
__attribute__((weak)) int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    struct timespec real = *deadline, now;
    if (thread_time != 0 && syscall(SYS_clock_gettime, CLOCK_REALTIME, &now) == 0) {
        /* Borrowing a second keeps this positive. */
        long long rest = deadline->tv_nsec + now.tv_nsec - thread_time % nanoseconds_per_second + nanoseconds_per_second;
        time_t shift = now.tv_sec - thread_time / nanoseconds_per_second - 1 + rest / nanoseconds_per_second;
        real.tv_nsec = rest % nanoseconds_per_second;
        if (__builtin_add_overflow(deadline->tv_sec, shift, &real.tv_sec)) {
            real = *deadline;
        }
    }
    return sem_clockwait(semaphore, CLOCK_REALTIME, &real);
}
#endif
#endif
