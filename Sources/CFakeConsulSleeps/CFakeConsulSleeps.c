/* SPDX-License-Identifier: MIT */
/* Takes the place of the functions of Dispatch with which Swift's runtime starts the timer of a sleep. The runtime calls
   them on the sleeping task's thread. A timer that the library doesn't claim goes to Dispatch unchanged. */
#define _GNU_SOURCE
#include "CFakeConsulSleeps.h"

#if defined(__linux__)
#include <dlfcn.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>

#include "CFakeConsulLinux.h"

typedef void (*work_function)(void *);

/* The top bits of a dispatch_time_t select its clock. Both are set for the wall clock, and for "forever". */
static const uint64_t continuous_bit = 1ull << 63, wall_bit = 1ull << 62, forever = ~0ull;
enum { continuous_clock = 1, suspending_clock = 2 };

static struct {
    void (*after)(uint64_t, void *, void *, work_function);
    void (*set_timer)(void *, uint64_t, uint64_t, uint64_t);
    void (*set_handler)(void *, work_function);
    void (*async)(void *, void *, work_function);
    void *(*get_context)(void *);
    void (*set_context)(void *, void *);
    uint64_t (*time)(uint64_t, int64_t);
    void (*swift_time)(long long *, long long *, int);
} next;

static void find_definitions(void) {
    next.after = dlsym(RTLD_NEXT, "dispatch_after_f");
    next.set_timer = dlsym(RTLD_NEXT, "dispatch_source_set_timer");
    next.set_handler = dlsym(RTLD_NEXT, "dispatch_source_set_event_handler_f");
    next.async = dlsym(RTLD_NEXT, "dispatch_async_f");
    next.get_context = dlsym(RTLD_NEXT, "dispatch_get_context");
    next.set_context = dlsym(RTLD_NEXT, "dispatch_set_context");
    next.time = dlsym(RTLD_NEXT, "dispatch_time");
    next.swift_time = dlsym(RTLD_NEXT, "swift_get_time");
}

static void find_definitions_once(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, find_definitions);
}

/* A claimed timer. It has either a queue or a source, and is freed when it fires. */
struct timer {
    struct fake_consul_sleep sleep;
    uint64_t deadline, leeway;
    void *queue, *source, *context;
    work_function work;
};

static void fire(void *pointer) {
    struct timer timer = *(struct timer *)pointer;
    free(pointer);
    timer.sleep.will_end(timer.sleep.owner);
    timer.work(timer.context);
}

static void start(struct fake_consul_sleep *sleep, long long delay) {
    struct timer *timer = (struct timer *)sleep;
    uint64_t deadline = delay < 0 ? timer->deadline : next.time(0, delay);
    if (timer->source) {
        next.set_timer(timer->source, deadline, forever, delay < 0 ? timer->leeway : 0);
    } else if (delay == 0) {
        next.async(timer->queue, timer, fire);
    } else {
        next.after(deadline, timer->queue, timer, fire);
    }
}

/* Returns null unless the library wants the timer. */
static struct timer *claim(const struct fake_consul_sleep_hooks *hooks, uint64_t deadline, work_function work) {
    if (!hooks || !next.swift_time || deadline & wall_bit || !hooks->claims((const void *)work)) return NULL;

    struct timer *timer = calloc(1, sizeof *timer);
    if (!timer) return NULL;

    /* The runtime's own clock is the one from which the task has computed its deadline. */
    long long seconds, nanoseconds;
    next.swift_time(&seconds, &nanoseconds, deadline & continuous_bit ? continuous_clock : suspending_clock);
    timer->sleep.duration = (long long)(deadline & ~continuous_bit) - (seconds * 1000000000 + nanoseconds);
    timer->sleep.start = start;
    timer->deadline = deadline;
    timer->work = work;
    return timer;
}

__attribute__((weak)) void dispatch_after_f(uint64_t deadline, void *queue, void *context, work_function work) {
    find_definitions_once();
    const struct fake_consul_sleep_hooks *hooks = fake_consul_sleep_hooks();
    struct timer *timer = claim(hooks, deadline, work);
    if (!timer) {
        next.after(deadline, queue, context, work);
        return;
    }

    timer->queue = queue;
    timer->context = timer->sleep.job = context;
    hooks->take(&timer->sleep);
}

/* For a sleep with a tolerance, the runtime sets a source's timer, then its context and its handler, and activates it. */
static _Thread_local struct { void *source; uint64_t deadline, leeway; } last_timer;

__attribute__((weak)) void dispatch_source_set_timer(void *source, uint64_t deadline, uint64_t interval, uint64_t leeway) {
    find_definitions_once();
    last_timer.source = interval == forever ? source : NULL;
    last_timer.deadline = deadline;
    last_timer.leeway = leeway;
    next.set_timer(source, deadline, interval, leeway);
}

__attribute__((weak)) void dispatch_source_set_event_handler_f(void *source, work_function work) {
    find_definitions_once();
    const struct fake_consul_sleep_hooks *hooks = fake_consul_sleep_hooks();
    struct timer *timer = source == last_timer.source ? claim(hooks, last_timer.deadline, work) : NULL;
    last_timer.source = NULL;
    if (!timer) {
        next.set_handler(source, work);
        return;
    }

    timer->source = source;
    timer->leeway = last_timer.leeway;
    timer->context = next.get_context(source);
    /* The runtime's context holds the source and the job. */
    timer->sleep.job = ((void **)timer->context)[1];
    next.set_timer(source, forever, forever, 0);
    next.set_context(source, timer);
    next.set_handler(source, fire);
    hooks->take(&timer->sleep);
}
#endif
