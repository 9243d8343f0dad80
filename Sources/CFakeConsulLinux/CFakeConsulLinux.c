/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE
#include "CFakeConsulLinux.h"

#if defined(__linux__)
#include <dlfcn.h>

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
        *time = (struct timespec){thread_time / 1000000000, thread_time % 1000000000};
        return 0;
    }
    return real_clock_gettime ? real_clock_gettime(clock, time) : (int)syscall(SYS_clock_gettime, clock, time);
}
#endif
