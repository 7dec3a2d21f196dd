/* Delays that a busy machine causes rarely, but here in every test. The stage
 * "sanitized" of CI loads this library before libc, to find tests that depend
 * on an order of events that nothing guarantees.
 *
 * In a process named raftexample, each thread is held up at random moments, so
 * that log lines, snapshots and messages are late. Some processes start late,
 * and some connections between members are established late. Other programs are
 * not affected. */

#include <dlfcn.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* With the default flags, which some tests keep, a node refuses requests if a
 * write of the WAL takes 500 ms. The delays of the event loop and of the
 * writing thread together stay below that. Only log lines are delayed for
 * longer. */
#define SHORT_MS   100
#define LONG_MS    400
#define BETWEEN_MS 1000 /* longest time between two delays of a thread */
#define START_MS   700  /* longest delay of the start of a process */
#define REFUSED_MS 600  /* longest time for which a port refuses connections */

static bool is_delayed; /* the process is named raftexample */
static bool is_started; /* the process is a node that has started */

/* Return the function of libc that has this name. ISO C does not allow a cast
 * of the result of dlsym. */
#define REAL(name)                                                             \
    ((union {                                                                  \
         void *found;                                                          \
         typeof(name) *function;                                               \
     }){dlsym(RTLD_NEXT, #name)}                                               \
         .function)

/* libuv's signal handler writes, and dlsym must not be called there. */
static typeof(write) *real_write;
static typeof(clock_gettime) *real_clock_gettime;

static uint64_t read_ms(typeof(clock_gettime) *get)
{
    struct timespec t;

    get(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* Return the real time, also if a test moves the node's clock (clock.c). */
static uint64_t now_ms(void)
{
    return read_ms(real_clock_gettime);
}

/* Sleep by the node's clock. A test may move it a hundred times as fast as the
 * real one, and a short delay must not become a disk that hangs. */
static void sleep_ms(uint32_t ms)
{
    uint64_t end_ms = read_ms(clock_gettime) + ms;

    while (read_ms(clock_gettime) < end_ms) {
        usleep(2000);
    }
}

static uint32_t random_below(uint32_t end)
{
    uint32_t n = 0;

    return getrandom(&n, sizeof(n), 0) == sizeof(n) ? n % end : 0;
}

__attribute__((constructor)) static void init(void)
{
    real_write = REAL(write);
    real_clock_gettime = REAL(clock_gettime);
    is_delayed = strcmp(program_invocation_short_name, "raftexample") == 0;
    if (is_delayed && random_below(3) == 0) {
        usleep(1000 * random_below(START_MS));
    }
}

/* Hold up the calling thread if its next delay is due. */
static void delay(uint32_t max_ms)
{
    static thread_local uint64_t due_ms;

    if (is_delayed && now_ms() >= due_ms) {
        sleep_ms(random_below(max_ms));
        due_ms = now_ms() + random_below(BETWEEN_MS);
    }
}

/* Return whether a port still refuses this node. Every second port does so for
 * some time after the first attempt, as if its member had started later. */
static bool is_refused(uint16_t port)
{
    static uint64_t until_ms[UINT16_MAX + 1];

    if (until_ms[port] == 0) {
        until_ms[port] = now_ms() + random_below(2) * random_below(REFUSED_MS);
    }
    return now_ms() < until_ms[port];
}

/* A node dials its peers after it has bound its ports, but before it listens.
 */
int bind(int fd, const struct sockaddr *at, socklen_t size)
{
    is_started = is_delayed;
    return REAL(bind)(fd, at, size);
}

/* Commands, and nodes before their start, are not refused, because they do not
 * try again. */
int connect(int fd, const struct sockaddr *to, socklen_t size)
{
    if (is_started && to->sa_family == AF_INET &&
        is_refused(((const struct sockaddr_in *)(const void *)to)->sin_port)) {
        errno = ECONNREFUSED;
        return -1;
    }
    return REAL(connect)(fd, to, size);
}

int epoll_wait(int fd, struct epoll_event *events, int n, int timeout)
{
    delay(SHORT_MS);
    return REAL(epoll_wait)(fd, events, n, timeout);
}

int epoll_pwait(int fd, struct epoll_event *events, int n, int timeout,
                const sigset_t *signals)
{
    delay(SHORT_MS);
    return REAL(epoll_pwait)(fd, events, n, timeout, signals);
}

ssize_t write(int fd, const void *data, size_t size)
{
    delay(fd == STDERR_FILENO ? LONG_MS : SHORT_MS);
    return (real_write != NULL ? real_write : REAL(write))(fd, data, size);
}

int fdatasync(int fd)
{
    delay(SHORT_MS);
    return REAL(fdatasync)(fd);
}

int rename(const char *from, const char *to)
{
    delay(SHORT_MS);
    return REAL(rename)(from, to);
}

int unlink(const char *path)
{
    delay(SHORT_MS);
    return REAL(unlink)(path);
}
