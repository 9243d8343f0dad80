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

static const struct fake_consul_sleep_hooks *_Atomic installed_hooks;

void fake_consul_set_sleep_hooks(struct fake_consul_sleep_hooks hooks) {
    static struct fake_consul_sleep_hooks storage;
    storage = hooks;
    installed_hooks = &storage;
}

const struct fake_consul_sleep_hooks *fake_consul_sleep_hooks(void) {
    return installed_hooks;
}
#endif
