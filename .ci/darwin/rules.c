/* SPDX-License-Identifier: MIT */
/* A library for LD_PRELOAD that gives a Linux process macOS's backlogs and stacks. */
#define _GNU_SOURCE
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { MAX_BACKLOG = 128, THREAD_STACK_SIZE = 512 * 1024 };

/* macOS replaces a backlog of 0 with its maximum. */
int listen(int socket, int backlog) {
    int is_valid = backlog > 0 && backlog <= MAX_BACKLOG;
    return (int)syscall(SYS_listen, socket, is_valid ? backlog : MAX_BACKLOG);
}

__attribute__((constructor)) static void set_default_stack_size(void) {
    pthread_attr_t defaults;
    pthread_getattr_default_np(&defaults);
    pthread_attr_setstacksize(&defaults, THREAD_STACK_SIZE);
    pthread_setattr_default_np(&defaults);
    pthread_attr_destroy(&defaults);
}
