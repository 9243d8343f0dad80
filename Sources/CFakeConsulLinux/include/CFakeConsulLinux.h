/* SPDX-License-Identifier: MIT */
/* epoll, eventfd and friends, which Swift's Glibc module does not export, and the clocks and states of threads. */
#ifndef FAKE_CONSUL_LINUX_H
#define FAKE_CONSUL_LINUX_H

#if defined(__linux__)
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* Sets the time that the calling thread reads from CLOCK_REALTIME and CLOCK_BOOTTIME. Zero restores the real time.
   Returns false if the program does not link the product FakeConsulSystemClocks. */
bool fake_consul_try_set_thread_time(long long nanoseconds);

/* A sleep of a Swift task, which CFakeConsulSleeps has taken from Dispatch. */
struct fake_consul_sleep {
    /* The nanoseconds until its deadline, on the clock that the task sees. */
    long long duration;
    /* The runtime's job that ends the sleep. */
    void *job;
    /* Must be called once, from any thread. The job runs after a real delay, or at its own deadline if that is negative. */
    void (*start)(struct fake_consul_sleep *sleep, long long delay);
    /* Must be set before that. The function is called with the owner, just before the job runs. */
    void (*will_end)(void *owner);
    void *owner;
};

/* The library's functions for CFakeConsulSleeps and FakeConsulSystemClocks. They are called on the task's thread. */
struct fake_consul_sleep_hooks {
    /* Returns true to take the timer that would call this function. */
    bool (*claims)(const void *work);
    void (*take)(struct fake_consul_sleep *sleep);
    /* Returns the calling task's virtual time in nanoseconds since 1970, or 0 if it has none. */
    long long (*task_time)(void);
};

/* Must be called only once. */
void fake_consul_set_sleep_hooks(struct fake_consul_sleep_hooks hooks);
/* Returns null before that call. */
const struct fake_consul_sleep_hooks *fake_consul_sleep_hooks(void);

/* Waits for at most so many nanoseconds; negative waits for ever. Kernels before 5.11 know milliseconds only: there the
   wait is rounded up, so that a deadline is never early. */
static inline int fake_consul_epoll_wait(int descriptor, struct epoll_event *events, int capacity, long long nanoseconds) {
    if (nanoseconds > 0) {
#if defined(SYS_epoll_pwait2)
        struct timespec limit = {nanoseconds / 1000000000, nanoseconds % 1000000000};
        int found = (int)syscall(SYS_epoll_pwait2, descriptor, events, capacity, &limit, (void *)0, 0);
        if (found >= 0 || errno != ENOSYS) return found;
#endif
        long long milliseconds = nanoseconds / 1000000 + 1;
        return epoll_wait(descriptor, events, capacity, milliseconds > 1000000 ? 1000000 : (int)milliseconds);
    }
    return epoll_wait(descriptor, events, capacity, nanoseconds < 0 ? -1 : 0);
}

/* Every event that a socket can give, once for each change. EPOLLET does not survive the import into Swift. */
static inline unsigned int fake_consul_epoll_all_edges(void) {
    return (unsigned int)EPOLLIN | (unsigned int)EPOLLOUT | (unsigned int)EPOLLRDHUP | (unsigned int)EPOLLET;
}

/* gettid hides behind a macro that the importer does not set. */
static inline int fake_consul_thread_id(void) {
    return (int)syscall(SYS_gettid);
}

/* Returns the CPU time of a process, or of a thread of this process, in nanoseconds; -1 if it is gone.
   pthread_getcpuclockid makes the same clock ID, but only from a pthread_t. */
static inline long long fake_consul_cpu_time(int id, bool is_thread) {
    struct timespec time;
    if (clock_gettime((clockid_t)(~(unsigned int)id << 3 | (is_thread ? 6 : 2)), &time) != 0) return -1;
    return time.tv_sec * 1000000000LL + time.tv_nsec;
}

/* Returns true if this process has a child. It leaves the status of one that has ended to the code that waits for it. */
bool fake_consul_has_children(void);

/* Returns the letter after the name in a thread's open file "stat", or 0 if the thread is gone. */
static inline unsigned char fake_consul_thread_state(int file) {
    unsigned char text[64];
    for (long index = pread(file, text, sizeof text, 0) - 3; index >= 0; index--) {
        if (text[index] == ')') return text[index + 2];
    }
    return 0;
}

/* accept4 hides behind a macro that the importer does not set. */
static inline int fake_consul_accept(int listener, struct sockaddr *address, socklen_t *length) {
    return (int)syscall(SYS_accept4, listener, address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

/* pipe2 hides behind the same macro. */
static inline int fake_consul_pipe(int *ends) {
    return (int)syscall(SYS_pipe2, ends, O_CLOEXEC);
}

/* Opens a socket that reports each TCP socket of this machine that is destroyed, for IPv4 and IPv6. The numbers are in
   linux/netlink.h and linux/sock_diag.h, which not every system has. */
static inline int fake_consul_socket_reports(void) {
    struct { unsigned short family, padding; unsigned int id, groups; } address = {AF_NETLINK, 0, 0, 1 << 0 | 1 << 2};
    int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 4);
    if (descriptor < 0 || bind(descriptor, (struct sockaddr *)&address, sizeof address) == 0) return descriptor;
    close(descriptor);
    return -1;
}
#endif

#endif
