// SPDX-License-Identifier: MIT

// The program that TracerTests runs in virtual time. It performs the probe in its argument, and prints "ok" or the
// check that has failed. A probe with the name of a system call makes that call directly.
// With the arguments `deny NUMBER COMMAND...`, it runs a command without that system call.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/futex.h>
#include <linux/seccomp.h>
#include <mqueue.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sem.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

static const char *parameter;

static struct {
    const char *name;
    void (*run)(void);
} probes[256];
static int probe_count;

#define PROBE(id) \
    static void probe_##id(void); \
    __attribute__((constructor)) static void register_##id(void) { \
        probes[probe_count].name = #id; \
        probes[probe_count++].run = probe_##id; \
    } \
    static void probe_##id(void)

#define CHECK(condition) ((condition) ? (void)0 : fail(__LINE__, #condition))
#define FAILS(call, error) ((call) == -1 && errno == (error))
/// Checks a condition, and the whole seconds that it takes, to 50 ms.
#define TAKES(seconds, condition) \
    do { \
        long start = milliseconds(); \
        CHECK(condition); \
        CHECK(labs(milliseconds() - start - (seconds) * 1000) < 50); \
    } while (0)

#define CALL(name, ...) syscall(SYS_##name, __VA_ARGS__)
#define SECONDS(count) (&(struct timespec){count})
#define ADDRESS(address) (struct sockaddr *)&(address), sizeof(address)

static void fail(int line, const char *condition) {
    printf("line %d: %s (%s)\n", line, condition, strerror(errno));
    exit(1);
}

static long milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static struct timespec *after(int seconds, clockid_t clock) {
    static struct timespec time;
    clock_gettime(clock, &time);
    time.tv_sec += seconds;
    return &time;
}

static volatile int signal_count;

static void count_signal(int number) { signal_count++; }

static void handle(int number, int flags) {
    sigaction(number, &(struct sigaction){.sa_handler = count_signal, .sa_flags = flags}, NULL);
}

static int word;
static char text[4096];

// MARK: Waits

PROBE(poll) { TAKES(90, CALL(poll, NULL, 0, 90000) == 0); }
PROBE(ppoll) { TAKES(90, CALL(ppoll, NULL, 0, SECONDS(90), NULL, 8) == 0); }
PROBE(pselect6) { TAKES(90, CALL(pselect6, 0, NULL, NULL, NULL, SECONDS(90), NULL) == 0); }
PROBE(epoll_wait) { TAKES(90, CALL(epoll_wait, epoll_create(1), text, 1, 90000) == 0); }
PROBE(epoll_pwait) { TAKES(90, CALL(epoll_pwait, epoll_create(1), text, 1, 90000, NULL, 8L) == 0); }

PROBE(epoll_pwait2) {
    if (!FAILS(syscall(441, -1, NULL, 0, NULL, NULL, 8L), ENOSYS)) {
        TAKES(90, syscall(441, epoll_create(1), text, 1, SECONDS(90), NULL, 8L) == 0);
    }
}

PROBE(select) {
    fd_set set = {0};
    int idle = epoll_create(1);
    struct timeval timeout = {90};
    FD_SET(idle, &set);
    TAKES(90, CALL(select, idle + 1, &set, NULL, NULL, &timeout) == 0);
    CHECK(!FD_ISSET(idle, &set) && timeout.tv_sec == 0);
}

PROBE(nanosleep) {
    struct timespec rest;
    handle(SIGALRM, SA_RESTART);
    alarm(30);
    TAKES(30, FAILS(CALL(nanosleep, &(struct timespec){90, 500000000}, &rest), EINTR));
    CHECK(rest.tv_sec == 60);
    TAKES(10, CALL(nanosleep, SECONDS(10), NULL) == 0);
    CHECK(FAILS(CALL(nanosleep, SECONDS(-1), NULL), EINVAL) && FAILS(CALL(nanosleep, 8L, NULL), EFAULT));
}

PROBE(clock_nanosleep) {
    TAKES(90, CALL(clock_nanosleep, CLOCK_MONOTONIC, 0, SECONDS(90), NULL) == 0);
    TAKES(90, CALL(clock_nanosleep, CLOCK_REALTIME, TIMER_ABSTIME, after(90, CLOCK_REALTIME), NULL) == 0);
    handle(SIGALRM, 0);
    alarm(5);
    TAKES(5, FAILS(CALL(clock_nanosleep, CLOCK_MONOTONIC, 0, SECONDS(__LONG_MAX__), NULL), EINTR));
}

PROBE(futex) {
    TAKES(90, FAILS(CALL(futex, &word, FUTEX_WAIT_PRIVATE, 0, SECONDS(90)), ETIMEDOUT));
    TAKES(90, FAILS(CALL(futex, &word, FUTEX_WAIT_BITSET, 0, after(90, CLOCK_MONOTONIC), NULL, -1), ETIMEDOUT));
    if ((word = fork()) == 0) {
        pause();
    }
    TAKES(90, FAILS(CALL(futex, &word, FUTEX_LOCK_PI, 0, after(90, CLOCK_REALTIME)), ETIMEDOUT));
}

PROBE(futex_waitv) {
    long waiter[] = {0, (long)&word, 2};
    if (!FAILS(syscall(449, NULL, 0, 0, NULL, 0), ENOSYS)) {
        TAKES(90, FAILS(syscall(449, waiter, 1, 0, after(90, CLOCK_MONOTONIC), CLOCK_MONOTONIC), ETIMEDOUT));
    }
}

PROBE(semtimedop) {
    int set = semget(IPC_PRIVATE, 1, 0600);
    TAKES(90, FAILS(CALL(semtimedop, set, &(struct sembuf){0, -1}, 1, SECONDS(90)), EAGAIN));
    semctl(set, 0, IPC_RMID);
}

PROBE(rt_sigtimedwait) { TAKES(90, FAILS(CALL(rt_sigtimedwait, &(sigset_t){0}, NULL, SECONDS(90), 8), EAGAIN)); }

static int message_queue(void) {
    // Parallel tests have the same process IDs, but each has its own folder.
    struct stat folder;
    stat(".", &folder);
    sprintf(text, "tracer-probe-%lu", folder.st_ino);
    int queue = CALL(mq_open, text, O_RDWR | O_CREAT, 0600, &(struct mq_attr){.mq_maxmsg = 1, .mq_msgsize = 1});
    CALL(mq_unlink, text);
    return queue;
}

PROBE(mq_timedreceive) {
    TAKES(90, FAILS(CALL(mq_timedreceive, message_queue(), text, 1, NULL, after(90, CLOCK_REALTIME)), ETIMEDOUT));
}

PROBE(mq_timedsend) {
    int queue = message_queue();
    CHECK(CALL(mq_timedsend, queue, text, 1, 0, NULL) == 0);
    TAKES(90, FAILS(CALL(mq_timedsend, queue, text, 1, 0, after(90, CLOCK_REALTIME)), ETIMEDOUT));
}

PROBE(ignored_signal) {
    signal(SIGALRM, SIG_IGN);
    setitimer(ITIMER_REAL, &(struct itimerval){{7}, {7}}, NULL);
    TAKES(90, sleep(90) == 0);
    TAKES(90, CALL(epoll_wait, epoll_create(1), text, 1, 90000) == 0);
}

PROBE(stop_and_continue) {
    int child = fork();
    if (child == 0) {
        _exit(sleep(10));
    }
    sleep(1);
    kill(child, SIGSTOP);
    sleep(90);
    CHECK(waitpid(child, NULL, WNOHANG) == 0);
    kill(child, SIGCONT);
    TAKES(0, waitpid(child, NULL, 0) == child);
}

// MARK: Clocks

static const long start_of_run = 1767603600;

PROBE(time) { CHECK(CALL(time, NULL) == start_of_run && time(NULL) == start_of_run); }

PROBE(clock_gettime) {
    struct timespec now;
    CHECK(CALL(clock_gettime, CLOCK_REALTIME, &now) == 0 && now.tv_sec == start_of_run);
    CHECK(after(0, CLOCK_REALTIME_COARSE)->tv_sec == start_of_run);
    CHECK(CALL(clock_gettime, CLOCK_BOOTTIME, &now) == 0 && now.tv_sec == milliseconds() / 1000);
    CHECK(after(0, CLOCK_THREAD_CPUTIME_ID)->tv_sec < 1000);
}

PROBE(gettimeofday) {
    struct timeval raw, fast;
    usleep(250000);
    CHECK(CALL(gettimeofday, &raw, NULL) == 0 && raw.tv_sec == start_of_run && raw.tv_usec / 10000 == 25);
    CHECK(gettimeofday(&fast, NULL) == 0 && fast.tv_sec == start_of_run && fast.tv_usec / 10000 == 25);
}

PROBE(times) {
    long before = CALL(times, NULL);
    sleep(90);
    CHECK((CALL(times, NULL) - before) / 100 == 90);
}

PROBE(sysinfo) {
    struct sysinfo info;
    CHECK(sysinfo(&info) == 0 && info.uptime == milliseconds() / 1000);
}

static int poll_clock_until_signal(void) {
    while (!signal_count) {
        milliseconds();
    }
    return 1;
}

PROBE(polling_the_clock) {
    handle(SIGALRM, 0);
    alarm(1);
    TAKES(1, poll_clock_until_signal());
}

static void *calibrate(void *unused) {
    for (long start = milliseconds(); milliseconds() - start < 30;) {}
    signal_count++;
    return NULL;
}

PROBE(spinning_for_a_clock_reader) {
    CHECK(pthread_create(&(pthread_t){0}, NULL, calibrate, NULL) == 0);
    while (!signal_count) {}
}

// MARK: Timers

PROBE(alarm) {
    handle(SIGALRM, 0);
    CHECK(CALL(alarm, 50) == 0 && CALL(alarm, 90) == 50);
    TAKES(90, FAILS(pause(), EINTR));
}

PROBE(setitimer) {
    handle(SIGALRM, 0);
    CHECK(CALL(setitimer, ITIMER_REAL, &(struct itimerval){{20}, {90}}, NULL) == 0);
    TAKES(90, FAILS(pause(), EINTR));
    TAKES(20, FAILS(pause(), EINTR));
}

PROBE(getitimer) {
    struct itimerval value;
    alarm(90);
    sleep(30);
    CHECK(CALL(getitimer, ITIMER_REAL, &value) == 0 && value.it_value.tv_sec == 60);
}

static int posix_timer(int seconds) {
    int timer;
    handle(SIGALRM, 0);
    CHECK(CALL(timer_create, CLOCK_MONOTONIC, NULL, &timer) == 0);
    CHECK(CALL(timer_settime, timer, 0, &(struct itimerspec){{0}, {seconds}}, NULL) == 0);
    return timer;
}

PROBE(timer_create) {
    int timer;
    siginfo_t info;
    sigset_t set = {0};
    sigaddset(&set, SIGUSR1);
    sigprocmask(SIG_BLOCK, &set, NULL);
    struct sigevent event = {{.sival_int = 7}, SIGUSR1, SIGEV_THREAD_ID, ._sigev_un._tid = getpid()};
    CHECK(CALL(timer_create, CLOCK_REALTIME, &event, &timer) == 0);
    CHECK(CALL(timer_settime, timer, TIMER_ABSTIME, &(struct itimerspec){{0}, *after(90, CLOCK_REALTIME)}, NULL) == 0);
    TAKES(90, sigwaitinfo(&set, &info) == SIGUSR1);
    CHECK(info.si_code == SI_TIMER && info.si_int == 7);
}

PROBE(timer_settime) {
    posix_timer(90);
    TAKES(90, FAILS(pause(), EINTR));
}

PROBE(timer_gettime) {
    struct itimerspec value;
    int timer = posix_timer(90);
    sleep(30);
    CHECK(CALL(timer_gettime, timer, &value) == 0 && value.it_value.tv_sec == 60);
}

PROBE(timer_delete) {
    CHECK(CALL(timer_delete, posix_timer(30)) == 0);
    TAKES(90, sleep(90) == 0);
}

static int timer_descriptor(int seconds, int interval) {
    int timer = CALL(timerfd_create, CLOCK_MONOTONIC, TFD_CLOEXEC);
    CHECK(CALL(timerfd_settime, timer, 0, &(struct itimerspec){{interval}, {seconds}}, NULL) == 0);
    return timer;
}

PROBE(timerfd_create) {
    long count;
    int timer = timer_descriptor(90, 10);
    TAKES(90, read(timer, &count, 8) == 8 && count == 1);
    sleep(35);
    TAKES(0, read(dup(timer), &count, 8) == 8 && count == 3);
}

PROBE(timerfd_settime) {
    int timer = timer_descriptor(1, 0);
    sleep(2);
    CHECK(timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){{0}, *after(90, CLOCK_MONOTONIC)}, NULL) == 0);
    TAKES(90, poll(&(struct pollfd){timer, POLLIN}, 1, -1) == 1);
}

PROBE(timerfd_gettime) {
    struct itimerspec value;
    int timer = timer_descriptor(90, 0);
    sleep(30);
    CHECK(CALL(timerfd_gettime, timer, &value) == 0 && value.it_value.tv_sec == 60);
}

// MARK: Sockets

static int client, server;
static struct sockaddr_in name;
static socklen_t length = sizeof name;

static struct sockaddr_in local(int port) {
    return (struct sockaddr_in){AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
}

static int bound(int type, int port) {
    struct sockaddr_in address = local(port);
    int descriptor = socket(AF_INET, type, 0);
    return bind(descriptor, ADDRESS(address)) == 0 ? descriptor : -1;
}

static int connected(int type, int port) {
    struct sockaddr_in address = local(port);
    int descriptor = socket(AF_INET, type, 0);
    return connect(descriptor, ADDRESS(address)) == 0 ? descriptor : -1;
}

static int listening(void) {
    int descriptor = bound(SOCK_STREAM, 80);
    CHECK(listen(descriptor, 1) == 0);
    return descriptor;
}

static int get(int descriptor, int option) {
    int value = -1;
    getsockopt(descriptor, SOL_SOCKET, option, &value, &(socklen_t){sizeof value});
    return value;
}

static void set_timeout(int descriptor, int option, int seconds) {
    CHECK(setsockopt(descriptor, SOL_SOCKET, option, &(struct timeval){seconds}, sizeof(struct timeval)) == 0);
}

static void open_tcp(void) {
    int listener = listening();
    client = connected(SOCK_STREAM, 80);
    server = accept(listener, NULL, NULL);
    set_timeout(client, SO_RCVTIMEO, 90);
}

static void open_udp(void) {
    server = bound(SOCK_DGRAM, 80);
    client = connected(SOCK_DGRAM, 80);
}

PROBE(socket) {
    CHECK(fcntl(socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0), F_GETFD) == FD_CLOEXEC);
    CHECK(FAILS(socket(AF_VSOCK, SOCK_STREAM, 0), EAFNOSUPPORT));
}

PROBE(packet_socket) { CHECK(FAILS(socket(AF_PACKET, SOCK_RAW, 0), EAFNOSUPPORT)); }

PROBE(bind) {
    int first = listening();
    CHECK(FAILS(bound(SOCK_STREAM, 80), EADDRINUSE));
    close(first);
    listening();

    struct sockaddr_in foreign = {AF_INET, .sin_addr = {inet_addr("203.0.113.9")}};
    CHECK(FAILS(bind(socket(AF_INET, SOCK_STREAM, 0), ADDRESS(foreign)), EADDRNOTAVAIL));
}

PROBE(listen) {
    int listener = bound(SOCK_STREAM, 80);
    CHECK(FAILS(connected(SOCK_STREAM, 80), ECONNREFUSED));
    CHECK(listen(listener, 1) == 0 && connected(SOCK_STREAM, 80) >= 0);
}

PROBE(connect) {
    close(listening());
    int ports[] = {8500, 80}, errors[] = {0, ECONNREFUSED};
    for (int index = 0; index < 2; index++) {
        struct sockaddr_in address = local(ports[index]);
        struct pollfd entry = {socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), POLLOUT};
        CHECK(FAILS(connect(entry.fd, ADDRESS(address)), EINPROGRESS));
        CHECK(poll(&entry, 1, 0) == 1 && !(entry.revents & POLLERR) == !errors[index]);
        CHECK(get(entry.fd, SO_ERROR) == errors[index]);
    }
}

PROBE(accept) {
    int listener = listening();
    set_timeout(listener, SO_RCVTIMEO, 90);
    TAKES(90, FAILS(CALL(accept, listener, NULL, NULL), EAGAIN));
    connected(SOCK_STREAM, 80);
    CHECK(CALL(accept, listener, &name, &length) >= 0 && name.sin_addr.s_addr == htonl(INADDR_LOOPBACK));
}

PROBE(accept4) {
    int listener = listening();
    connected(SOCK_STREAM, 80);
    CHECK(FAILS(read(CALL(accept4, listener, NULL, NULL, SOCK_NONBLOCK), text, 1), EAGAIN));
}

PROBE(getsockname) { CHECK(CALL(getsockname, listening(), &name, &length) == 0 && name.sin_port == htons(80)); }

PROBE(getpeername) {
    CHECK(CALL(getpeername, connected(SOCK_STREAM, 8500), &name, &length) == 0 && name.sin_port == htons(8500));
    CHECK(FAILS(CALL(getpeername, listening(), &name, &length), ENOTCONN));
}

PROBE(setsockopt) {
    int pair[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    set_timeout(pair[0], SO_RCVTIMEO, 90);
    TAKES(90, FAILS(read(pair[0], text, 1), EAGAIN));
    CHECK(setsockopt(listening(), IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0);
}

PROBE(unknown_option) { CHECK(FAILS(setsockopt(listening(), IPPROTO_TCP, 999, &(int){1}, sizeof(int)), ENOPROTOOPT)); }
PROBE(raw_socket) { CHECK(FAILS(socket(AF_INET, SOCK_RAW, IPPROTO_ICMP), EPERM)); }

PROBE(getsockopt) {
    struct timeval timeout;
    open_tcp();
    CHECK(get(client, SO_DOMAIN) == AF_INET && get(bound(SOCK_DGRAM, 0), SO_TYPE) == SOCK_DGRAM);
    CHECK(getsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &timeout, &length) == 0 && timeout.tv_sec == 90);
}

PROBE(ioctl) { CHECK(ioctl(bound(SOCK_DGRAM, 0), SIOCGIFNETMASK, &(struct ifreq){.ifr_name = "lo"}) == 0); }

// MARK: Input and output

static struct iovec parts[] = {{text, 2}, {text + 2, 3}};
static struct mmsghdr messages[] = {{{&name, sizeof name, parts, 2}}, {{&name, sizeof name, parts, 1}}};

PROBE(read) {
    open_tcp();
    TAKES(90, FAILS(read(client, text, 1), EAGAIN));
    write(client, "unread", 6);
    sleep(1);
    close(server);
    CHECK(FAILS(read(client, text, 1), ECONNRESET) && read(client, text, 1) == 0);
}

PROBE(readv) {
    open_tcp();
    TAKES(90, FAILS(CALL(readv, client, parts, 2), EAGAIN));
}

PROBE(splice) {
    int ends[2];
    pipe(ends);
    open_tcp();
    TAKES(90, FAILS(splice(client, NULL, ends[1], NULL, 1, 0), EAGAIN));
}

PROBE(recvfrom) {
    open_udp();
    write(client, "hello", 5);
    CHECK(CALL(recvfrom, server, text, 9, MSG_PEEK, &name, &length) == 5 && name.sin_family == AF_INET);
    CHECK(CALL(recvfrom, server, text, 9, 0, &name, &length) == 5 && length == sizeof name);
    close(server);
    write(client, "hello", 5);
    CHECK(FAILS(recv(client, text, 9, 0), ECONNREFUSED));
}

PROBE(recvmsg) {
    open_udp();
    write(client, "hello", 5);
    CHECK(CALL(recvmsg, server, messages, 0) == 5 && name.sin_family == AF_INET);
}

PROBE(control_messages) {
    open_udp();
    setsockopt(server, SOL_IP, IP_PKTINFO, &(int){1}, sizeof(int));
    setsockopt(server, SOL_IP, IP_RECVTTL, &(int){1}, sizeof(int));
    _Alignas(struct cmsghdr) char control[256];
    struct msghdr message = {.msg_control = control, .msg_controllen = sizeof control};
    write(client, "a", 1);
    CHECK(recvmsg(server, &message, 0) == 0 && !(message.msg_flags & MSG_CTRUNC));

    struct cmsghdr *first = CMSG_FIRSTHDR(&message), *second = first ? CMSG_NXTHDR(&message, first) : NULL;
    CHECK(second && first->cmsg_type == IP_PKTINFO && second->cmsg_type == IP_TTL && *(int *)CMSG_DATA(second) == 64);
    struct in_pktinfo *info = (struct in_pktinfo *)CMSG_DATA(first);
    CHECK(info->ipi_ifindex == if_nametoindex("lo") && info->ipi_addr.s_addr == htonl(INADDR_LOOPBACK));

    write(client, "a", 1);
    message.msg_controllen = CMSG_SPACE(sizeof *info);
    CHECK(recvmsg(server, &message, 0) == 0 && message.msg_flags & MSG_CTRUNC);
}

PROBE(recvmmsg) {
    open_udp();
    write(client, "hello", 5);
    CHECK(recvmmsg(server, messages, 2, MSG_WAITFORONE, NULL) == 1 && messages[0].msg_len == 5);
    CHECK(name.sin_family == AF_INET);
}

static int fill(int descriptor) {
    while (write(descriptor, text, sizeof text) > 0) {}
    return -1;
}

PROBE(write) {
    open_tcp();
    set_timeout(client, SO_SNDTIMEO, 90);
    fill(client);
    TAKES(90, FAILS(fill(client), EAGAIN));
}

PROBE(sendfile) {
    probe_write();
    TAKES(90, FAILS(CALL(sendfile, client, open("/proc/self/exe", O_RDONLY), NULL, 100), EAGAIN));
}

PROBE(writev) {
    open_udp();
    CHECK(CALL(writev, client, parts, 2) == 5 && read(server, text, 9) == 5);
}

PROBE(sendto) {
    open_udp();
    name = local(80);
    CHECK(sendto(socket(AF_INET, SOCK_DGRAM, 0), "hi", 2, 0, ADDRESS(name)) == 2 && read(server, text, 9) == 2);
}

PROBE(sendmsg) {
    open_udp();
    name = local(80);
    CHECK(CALL(sendmsg, client, messages, 0) == 5 && read(server, text, 9) == 5);
}

PROBE(sendmmsg) {
    open_udp();
    name = local(80);
    CHECK(sendmmsg(client, messages, 2, 0) == 2 && messages[1].msg_len == 2);
    CHECK(read(server, text, 9) + read(server, text, 9) == 7);
}

PROBE(half_close) {
    const char *request = "GET /v1/status/leader HTTP/1.0\r\n\r\n";
    client = connected(SOCK_STREAM, 8500);
    write(client, request, strlen(request));
    shutdown(client, SHUT_WR);
    CHECK(recv(client, text, sizeof text - 1, MSG_WAITALL) > 0 && strstr(text, "200 OK"));
}

PROBE(busy_wait) {
    open_tcp();
    handle(SIGALRM, 0);
    alarm(5);
    while (signal_count < 1 && poll(&(struct pollfd){client, POLLIN}, 1, 0) <= 0) {}
    alarm(5);
    while (signal_count < 2 && FAILS(recv(client, text, 1, MSG_DONTWAIT), EAGAIN)) {}
    CHECK(signal_count == 2);
}

PROBE(large_transfer) {
    long total = 0, count;
    open_tcp();
    if (fork() == 0) {
        _exit(write(server, calloc(1, 10 << 20), 10 << 20) < 0);
    }
    close(server);
    sleep(1);
    while ((count = read(client, text, sizeof text)) > 0) {
        total += count;
    }
    CHECK(count == 0 && total == 10 << 20);
}

/// The machine at the address in the parameter loses its network after ten seconds.
PROBE(network_timeouts) {
    name = (struct sockaddr_in){AF_INET, htons(8500), {inet_addr(parameter)}};
    client = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(client, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    for (int option = TCP_KEEPIDLE; option <= TCP_KEEPCNT; option++) {
        setsockopt(client, IPPROTO_TCP, option, &(int){option == TCP_KEEPCNT ? 2 : 15}, sizeof(int));
    }
    CHECK(connect(client, ADDRESS(name)) == 0);
    TAKES(45, FAILS(read(client, text, 1), ETIMEDOUT));

    struct pollfd entry = {socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), POLLOUT};
    CHECK(FAILS(connect(entry.fd, ADDRESS(name)), EINPROGRESS) && FAILS(connect(entry.fd, ADDRESS(name)), EALREADY));
    TAKES(60, poll(&entry, 1, 60000) == 0);
    CHECK(poll(&entry, 1, -1) == 1 && get(entry.fd, SO_ERROR) == ETIMEDOUT);

    client = socket(AF_INET, SOCK_STREAM, 0);
    set_timeout(client, SO_SNDTIMEO, 5);
    TAKES(5, FAILS(connect(client, ADDRESS(name)), EINPROGRESS));

    handle(SIGALRM, 0);
    alarm(5);
    TAKES(5, FAILS(connect(socket(AF_INET, SOCK_STREAM, 0), ADDRESS(name)), EINTR));

    handle(SIGALRM, SA_RESTART);
    alarm(5);
    CHECK(FAILS(connect(socket(AF_INET, SOCK_STREAM, 0), ADDRESS(name)), ETIMEDOUT));
}

PROBE(look_up) { CHECK(getaddrinfo(parameter, NULL, NULL, &(struct addrinfo *){0}) == 0); }
PROBE(refused) { CHECK(FAILS(connected(SOCK_STREAM, atoi(parameter)), ECONNREFUSED)); }

PROBE(many_refusals) {
    close(listening());
    struct sockaddr_in address = local(80);
    for (int round = 0; round < 200; round++) {
        struct pollfd entry = {socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), POLLOUT};
        CHECK(FAILS(connect(entry.fd, ADDRESS(address)), EINPROGRESS));
        CHECK(poll(&entry, 1, 0) == 1 && entry.revents & POLLERR);
        close(entry.fd);
    }
}

PROBE(refused_unix) {
    struct sockaddr_un address = {AF_UNIX};
    strncpy(address.sun_path, parameter, sizeof address.sun_path - 1);
    CHECK(FAILS(connect(socket(AF_UNIX, SOCK_STREAM, 0), ADDRESS(address)), ECONNREFUSED));
}

// MARK: The machine

PROBE(open) {
    CHECK(read(CALL(open, "/etc/resolv.conf", O_RDONLY), text, 99) > 0 && strstr(text, "127.0.0.1\n"));
    CHECK(!strstr(text, "search"));
}
PROBE(openat) { CHECK(read(CALL(openat, AT_FDCWD, "/etc/hosts", O_RDONLY), text, 99) > 0 && strstr(text, "10.127.0.")); }

static long age(int file) {
    struct stat status;
    return fstat(file, &status) == 0 ? time(NULL) - status.st_mtime : -1;
}

static int old_file(void) {
    int file = open("heartbeat", O_WRONLY | O_CREAT, 0600);
    CHECK(sleep(90) == 0 && age(file) == 90);
    return file;
}

PROBE(pwrite64) {
    int file = old_file();
    CHECK(pwrite(file, "x", 1, 0) == 1 && age(file) == 0 && write(file, "x", 1) == 1 && age(file) == 0);
}

/// Checks that a call gives the virtual time to `file`, or to its `folder`.
#define TOUCHES(target, name, ...) \
    PROBE(name) { \
        mkdir("empty", 0700); \
        int file = old_file(), folder = open(".", O_RDONLY); \
        CHECK(age(folder) == age(file) && syscall(SYS_##name, __VA_ARGS__) >= 0 && age(target) == 0); \
    }

PROBE(statfs) {
    struct statfs status;
    CHECK(CALL(statfs, ".", &status) == 0 && status.f_bavail > 0);
}

PROBE(fstatfs) {
    struct statfs status;
    CHECK(CALL(fstatfs, open(".", O_RDONLY), &status) == 0 && status.f_bavail > 0);
}

// Giving a file its virtual time causes no event.
PROBE(watched_folder) {
    int events = inotify_init1(IN_NONBLOCK);
    CHECK(inotify_add_watch(events, ".", IN_ATTRIB) >= 0);
    sleep(1000);
    int file = creat("new", 0600);
    CHECK(write(file, "x", 1) == 1 && age(file) == 0 && age(open(".", O_RDONLY)) == 0);
    CHECK(FAILS(read(events, text, sizeof text), EAGAIN));
}

// The test fills the disk after ten seconds.
PROBE(full_disk) {
    int file = creat("old", 0600);
    struct statfs status;
    sleep(20);
    CHECK(FAILS(write(file, "x", 1), ENOSPC) && FAILS(pwrite(file, "x", 1, 0), ENOSPC));
    CHECK(posix_fallocate(file, 0, 1) == ENOSPC);
    CHECK(FAILS(creat("new", 0600), ENOSPC) && FAILS(mkdir("new", 0700), ENOSPC) && FAILS(symlink("a", "new"), ENOSPC));
    CHECK(FAILS(mkdir(".", 0700), EEXIST) && open("old", O_WRONLY | O_CREAT, 0600) >= 0);
    CHECK(fstatfs(file, &status) == 0 && status.f_bavail == 0 && statfs(".", &status) == 0 && status.f_bavail == 0);
    CHECK(write(open("/dev/null", O_WRONLY), "x", 1) == 1 && write(memfd_create("a", 0), "x", 1) == 1);
    CHECK(ftruncate(file, 0) == 0 && rename("old", "new") == 0 && unlink("new") == 0);
}

// The test moves the wall clock a minute ahead after ten seconds. Only the waits for a date end sooner.
PROBE(clock_jump) {
    time_t start = time(NULL);
    int by_date = timerfd_create(CLOCK_REALTIME, 0), by_delay = timerfd_create(CLOCK_REALTIME, 0);
    timerfd_settime(by_date, TFD_TIMER_ABSTIME, &(struct itimerspec){{0}, *after(100, CLOCK_REALTIME)}, NULL);
    timerfd_settime(by_delay, 0, &(struct itimerspec){{0}, {100}}, NULL);
    TAKES(30, clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, after(90, CLOCK_REALTIME), NULL) == 0);

    struct timeval now;
    CHECK(gettimeofday(&now, NULL) == 0 && now.tv_sec == start + 90 && time(NULL) == start + 90);
    CHECK(CALL(gettimeofday, &now, NULL) == 0 && now.tv_sec == start + 90 && CALL(time, NULL) == start + 90);
    TAKES(10, read(by_date, text, 8) == 8);
    TAKES(60, read(by_delay, text, 8) == 8);
}

TOUCHES(file, pwritev, file, &(struct iovec){"x", 1}, 1, 0L, 0L)
TOUCHES(file, pwritev2, file, &(struct iovec){"x", 1}, 1, 0L, 0L, 0L)
TOUCHES(file, ftruncate, file, 1L)
TOUCHES(file, truncate, "heartbeat", 1L)
TOUCHES(file, fallocate, file, 0, 0L, 1L)
TOUCHES(file, creat, "heartbeat", 0600)
TOUCHES(file, utime, "heartbeat", NULL)
TOUCHES(file, utimes, "heartbeat", NULL)
TOUCHES(file, futimesat, folder, "heartbeat", NULL)
TOUCHES(file, utimensat, folder, "heartbeat", NULL, 0)
TOUCHES(folder, mkdir, "new", 0700)
TOUCHES(folder, mkdirat, folder, "new", 0700)
TOUCHES(folder, mknod, "new", S_IFIFO, 0)
TOUCHES(folder, mknodat, folder, "new", S_IFIFO, 0)
TOUCHES(folder, rmdir, "empty")
TOUCHES(folder, unlink, "heartbeat")
TOUCHES(folder, unlinkat, folder, "heartbeat", 0)
TOUCHES(folder, link, "heartbeat", "new")
TOUCHES(folder, linkat, folder, "heartbeat", folder, "new", 0)
TOUCHES(folder, symlink, "heartbeat", "new")
TOUCHES(folder, symlinkat, "heartbeat", folder, "new")
TOUCHES(folder, rename, "heartbeat", "new")
TOUCHES(folder, renameat, folder, "heartbeat", folder, "new")
TOUCHES(folder, renameat2, folder, "heartbeat", folder, "new", 0)

/// Checks that a call reaches the kernel, which may lack it. For the file in the parameter, it must be refused.
#define SETS_ATTRIBUTE(name, number, ...) \
    PROBE(name) { \
        const char *path = parameter ? parameter : "new"; \
        __attribute__((unused)) int file = open(path, O_RDONLY | O_CREAT, 0600); \
        int error = syscall(number, __VA_ARGS__) == 0 ? 0 : errno; \
        CHECK(parameter ? error == EROFS : !error || error == ENOSYS || error == ENOTSUP || error == ENODATA); \
    }

SETS_ATTRIBUTE(chmod, SYS_chmod, path, 0700)
SETS_ATTRIBUTE(fchmod, SYS_fchmod, file, 0700)
SETS_ATTRIBUTE(fchmodat, SYS_fchmodat, AT_FDCWD, path, 0700)
SETS_ATTRIBUTE(fchmodat2, 452, file, "", 0700, AT_EMPTY_PATH)
SETS_ATTRIBUTE(chown, SYS_chown, path, getuid(), -1)
SETS_ATTRIBUTE(lchown, SYS_lchown, path, getuid(), -1)
SETS_ATTRIBUTE(fchown, SYS_fchown, file, getuid(), -1)
SETS_ATTRIBUTE(fchownat, SYS_fchownat, AT_FDCWD, path, getuid(), -1, 0)
SETS_ATTRIBUTE(setxattr, SYS_setxattr, path, "user.a", "b", 1L, 0)
SETS_ATTRIBUTE(lsetxattr, SYS_lsetxattr, path, "user.a", "b", 1L, 0)
SETS_ATTRIBUTE(fsetxattr, SYS_fsetxattr, file, "user.a", "b", 1L, 0)
SETS_ATTRIBUTE(setxattrat, 463, AT_FDCWD, path, 0, "user.a", (long[2]){(long)"b", 1}, 16L)
SETS_ATTRIBUTE(removexattr, SYS_removexattr, path, "user.a")
SETS_ATTRIBUTE(lremovexattr, SYS_lremovexattr, path, "user.a")
SETS_ATTRIBUTE(fremovexattr, SYS_fremovexattr, file, "user.a")
SETS_ATTRIBUTE(removexattrat, 466, AT_FDCWD, path, 0, "user.a")
SETS_ATTRIBUTE(file_setattr, 469, AT_FDCWD, path, (long[3]){0}, 24L, 0)

/// Makes the calls that no common command makes, in a read-only folder that has `file`.
PROBE(refused_changes) {
    int file = open("file", O_RDONLY), set_flags = 0x40086602;
    struct sockaddr_un address = {AF_UNIX, "socket"};
    CHECK(FAILS(truncate("file", 0), EROFS));
    CHECK(FAILS(open("file", O_RDONLY | O_TRUNC), EROFS));
    CHECK(FAILS(CALL(creat, "file", 0600), EROFS));
    CHECK(FAILS(CALL(utimes, "file", NULL), EROFS));
    CHECK(FAILS(futimens(file, NULL), EROFS));
    CHECK(FAILS(ioctl(file, set_flags, &(long){0}), EROFS));
    CHECK(FAILS(open(".", O_TMPFILE | O_RDWR, 0600), EROFS));
    CHECK(FAILS(bind(socket(AF_UNIX, SOCK_STREAM, 0), ADDRESS(address)), EROFS));
}

PROBE(copy_file_range) {
    int source = open("source", O_RDWR | O_CREAT, 0600), file = old_file();
    CHECK(pwrite(source, "x", 1, 0) == 1 && copy_file_range(source, NULL, file, NULL, 1, 0) == 1 && age(file) == 0);
}

PROBE(uname) {
    struct utsname names;
    CHECK(uname(&names) == 0 && strcmp(names.nodename, getenv("HOSTNAME")) == 0);
}

PROBE(getrandom) {
    long numbers[2];
    CHECK(CALL(getrandom, numbers, 8, 0) == 8 && read(open("/dev/urandom", O_RDONLY), numbers + 1, 8) == 8);
    CHECK(numbers[0] != numbers[1]);
    if (parameter) {
        printf("%ld %ld\n", numbers[0], numbers[1]);
    }
}

PROBE(prctl) { CHECK(prctl(PR_SET_DUMPABLE, 0L) == 0 && prctl(PR_GET_DUMPABLE) == 1); }

PROBE(sched_setaffinity) {
    cpu_set_t set;
    memset(&set, 0xff, sizeof set);
    CHECK(sched_setaffinity(0, sizeof set, &set) == 0);
    CHECK(sched_getaffinity(0, sizeof set, &set) == 0 && CPU_COUNT(&set) == 1);
}

static void *sleep_briefly(void *unused) {
    usleep(3000);
    signal_count = 1;
    return NULL;
}

/// A thread spins until another one has slept, as in the JVM's own locks.
PROBE(sched_yield) {
    pthread_create(&(pthread_t){0}, NULL, sleep_briefly, NULL);
    while (!signal_count) {
        TAKES(0, sched_yield() == 0);
    }
}

PROBE(denied_calls) { CHECK(FAILS(syscall(425, 1, text), ENOSYS) && FAILS(CALL(acct, 8L), EPERM)); }

// Their arguments are invalid, so they would have no effect without the tracer either.
PROBE(io_setup) { CHECK(FAILS(CALL(io_setup, 0, NULL), ENOSYS)); }
PROBE(futex_wait) { CHECK(FAILS(syscall(455, NULL, 0L, 0L, -1), ENOSYS)); }
PROBE(clock_settime) { CHECK(FAILS(CALL(clock_settime, CLOCK_MONOTONIC, NULL), ENOSYS)); }
PROBE(settimeofday) { CHECK(FAILS(CALL(settimeofday, 8L, NULL), ENOSYS)); }
PROBE(ptrace) { CHECK(FAILS(CALL(ptrace, -1L, 0L), ENOSYS)); }
PROBE(setns) { CHECK(FAILS(CALL(setns, -1, 0), ENOSYS)); }
PROBE(mount) { CHECK(FAILS(CALL(mount, NULL, NULL, NULL, 0L, NULL), EPERM)); }
PROBE(umount2) { CHECK(FAILS(CALL(umount2, NULL, 0), EPERM)); }
PROBE(open_tree) { CHECK(FAILS(syscall(428, -1, NULL, 0), EPERM)); }
PROBE(fsopen) { CHECK(FAILS(syscall(430, NULL, 0), EPERM)); }
PROBE(pivot_root) { CHECK(FAILS(CALL(pivot_root, NULL, NULL), EPERM)); }
PROBE(unshare) { CHECK(FAILS(CALL(unshare, 0), EPERM)); }
PROBE(sethostname) { CHECK(FAILS(CALL(sethostname, NULL, -1), EPERM)); }
PROBE(init_module) { CHECK(FAILS(CALL(init_module, NULL, 0L, NULL), EPERM)); }
PROBE(finit_module) { CHECK(FAILS(CALL(finit_module, -1, NULL, 0), EPERM)); }
PROBE(fanotify_init) { CHECK(FAILS(CALL(fanotify_init, -1, 0), EPERM)); }
PROBE(bpf) { CHECK(FAILS(CALL(bpf, -1, NULL, 0), EPERM)); }

// MARK: Idle detection

static int word, other_word, waiter;

static void *wait_then_work(void *unused) {
    waiter = gettid();
    CALL(futex, &word, FUTEX_WAIT_PRIVATE, 0, NULL);
    for (volatile int step = 0; step < 20000000; step++) {}
    return NULL;
}

/// Starts a thread that the idle detection skips, and that alone accepts SIGUSR1.
static pthread_t park(void) {
    pthread_t thread;
    sigset_t signals;
    handle(SIGUSR1, 0);
    pthread_create(&thread, NULL, wait_then_work, NULL);
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    sleep(1);
    return thread;
}

/// Checks that the clock waits for that thread after a call has woken it.
#define WAKES(name, call) \
    PROBE(name) { \
        pthread_t thread = park(); \
        TAKES(0, (call) >= 0 && pthread_timedjoin_np(thread, NULL, after(1, CLOCK_REALTIME)) == 0); \
    }

static long requeue_and_wake(void) {
    CHECK(CALL(futex, &word, FUTEX_REQUEUE_PRIVATE, 0, 1L, &other_word) == 1 && usleep(1000) == 0);
    return CALL(futex, &other_word, FUTEX_WAKE_PRIVATE, 1);
}

WAKES(wake, CALL(futex, &word, FUTEX_WAKE_PRIVATE, 1))
WAKES(requeue, requeue_and_wake())
WAKES(kill, kill(getpid(), SIGUSR1))
WAKES(tkill, CALL(tkill, waiter, SIGUSR1))
WAKES(tgkill, CALL(tgkill, getpid(), waiter, SIGUSR1))
WAKES(rt_sigqueueinfo, sigqueue(getpid(), SIGUSR1, (union sigval){0}))
WAKES(rt_tgsigqueueinfo, pthread_sigqueue(thread, SIGUSR1, (union sigval){0}))
WAKES(pidfd_send_signal, syscall(424, syscall(434, getpid(), 0), SIGUSR1, NULL, 0))

PROBE(exit_group) {
    if (fork() == 0) {
        park();
        _exit(0);
    }
    TAKES(1, wait(NULL) > 0);
}

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t turn_changed = PTHREAD_COND_INITIALIZER;
static long turn;
enum { worker_count = 7 };

static void work(long kind) {
    int child, file;
    switch (kind) {
    case 0:
        for (volatile long count = 0; count < 20000; count++) {}
        break;
    case 1:
        if ((child = fork()) == 0) {
            _exit(0);
        }
        CHECK(waitpid(child, NULL, 0) == child);
        break;
    case 2:
        CHECK(write(server, "x", 1) == 1 && read(client, text, 1) == 1);
        break;
    case 3:
        file = open(parameter, O_WRONLY | O_CREAT, 0600);
        CHECK(write(file, text, sizeof text) > 0 && fsync(file) == 0 && close(file) == 0);
        break;
    case 4:
        CHECK(system("true") == 0);
        break;
    }
}

static void *take_turns(void *number) {
    pthread_mutex_lock(&mutex);
    for (int round = 0; round < 150; round++) {
        while (turn % worker_count != (long)number) {
            pthread_cond_wait(&turn_changed, &mutex);
        }
        work(turn++ % 12);
        pthread_cond_broadcast(&turn_changed);
    }
    pthread_mutex_unlock(&mutex);
    return NULL;
}

/// Threads and processes wake each other in many ways. One of them is always busy, so no timer may fire.
PROBE(stress) {
    pthread_t workers[worker_count];
    open_tcp();
    long start = milliseconds();
    for (long number = 0; number < worker_count; number++) {
        pthread_create(&workers[number], NULL, take_turns, (void *)number);
    }
    for (long number = 0; number < worker_count; number++) {
        CHECK(pthread_timedjoin_np(workers[number], NULL, after(1, CLOCK_REALTIME)) == 0);
    }
    CHECK(milliseconds() - start < 5);
}

static void *open_sockets(void *unused) {
    for (;;) {
        CHECK(close(socket(AF_INET, SOCK_STREAM, 0)) == 0);
    }
}

/// Signals and an exit arrive while the tracer injects calls.
PROBE(signals_during_injection) {
    pthread_t thread;
    handle(SIGRTMIN, 0);
    pthread_create(&thread, NULL, open_sockets, NULL);
    for (int count = 1; count <= 50; count++) {
        pthread_kill(thread, SIGRTMIN);
        while (signal_count < count) {
            CALL(getrandom, text, 1, 0);
        }
    }
    CHECK(signal_count == 50);
}

/// Runs a command for which a system call fails, as in a container.
static int run_denying(int number, char **command) {
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    CHECK(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0);
    CHECK(CALL(seccomp, SECCOMP_SET_MODE_FILTER, 0, &(struct sock_fprog){4, code}) == 0);
    execv(command[0], command);
    return 127;
}

int main(int count, char **arguments) {
    const char *wanted = count > 1 ? arguments[1] : "";
    if (count > 3 && strcmp(wanted, "deny") == 0) {
        return run_denying(atoi(arguments[2]), arguments + 3);
    }

    parameter = count > 2 ? arguments[2] : NULL;
    for (int index = 0; index < probe_count; index++) {
        if (strcmp(probes[index].name, wanted) == 0) {
            probes[index].run();
            return puts("ok") < 0;
        }
    }
    return printf("there is no probe %s\n", wanted);
}
#else
int main(void) { return 1; }
#endif
