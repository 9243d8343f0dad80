/* SPDX-License-Identifier: MIT */
#include "CFakeConsulLinux.h"

#if defined(__linux__)
#include <sys/wait.h>

bool fake_consul_has_children(void) {
    siginfo_t info;
    return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* Null unless the program links the product FakeConsulSystemClocks. */
__attribute__((weak)) void fake_consul_set_thread_time(long long nanoseconds);

bool fake_consul_try_set_thread_time(long long nanoseconds) {
    if (!fake_consul_set_thread_time) return false;
    fake_consul_set_thread_time(nanoseconds);
    return true;
}
#endif
