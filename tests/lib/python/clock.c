/* Lets a test move the clocks of real nodes forward. clock.py preloads this
 * library into each node, where it replaces the time functions of libc.
 *
 * The variable TEST_CLOCK names a file that holds a struct shared. All
 * processes that use the same file see the same time. Each node's event loop
 * also reports there how far it has caught up with the clock, so that the test
 * can wait for it. */

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define NODES_MAX 64
#define NS_PER_S  1000000000

/* Longest sleep of an event loop, while the test moves the clock and while it
 * does not. A sleeping loop does not notice that its timers are due. */
#define MOVING_MS  1
#define RESTING_MS 50

/* clock.py has the same layout. */
struct shared {
    _Atomic int64_t ahead_ms; /* added to all clocks; never decreases */
    _Atomic int64_t back_ms;  /* subtracted from the wall clock */
    _Atomic int64_t is_moving;
    _Atomic int64_t done_ms[NODES_MAX]; /* ahead_ms that a node has processed */
};

static struct shared unmoved;
static struct shared *shared = &unmoved;
static _Atomic int64_t *done_ms = unmoved.done_ms; /* this node's element */
static _Atomic int64_t woken_ms; /* ahead_ms when the event loop last woke up */

/* Return the function of libc that has this name. ISO C does not allow a cast
 * of the result of dlsym. */
#define REAL(name)                                                             \
    ((union {                                                                  \
         void *found;                                                          \
         __typeof__(name) *function;                                           \
     }){dlsym(RTLD_NEXT, #name)}                                               \
         .function)

__attribute__((constructor)) static void init(void)
{
    const char *path = getenv("TEST_CLOCK");
    const char *node = getenv("TEST_CLOCK_NODE");
    int fd = path != NULL ? open(path, O_RDWR) : -1;
    void *map =
        mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (map == MAP_FAILED) {
        abort();
    }
    close(fd);
    shared = map;
    if (node != NULL) {
        done_ms = &shared->done_ms[strtoul(node, NULL, 10) % NODES_MAX];
    }
}

/* --- reading the time --- */

/* Return how far the clock `id` is ahead of the real one. */
static int64_t lead_ms(clockid_t id)
{
    switch (id) {
    case CLOCK_REALTIME:
    case CLOCK_REALTIME_COARSE:
        return shared->ahead_ms - shared->back_ms;
    case CLOCK_MONOTONIC:
    case CLOCK_MONOTONIC_COARSE:
    case CLOCK_BOOTTIME:
        return shared->ahead_ms;
    default:
        return 0;
    }
}

static struct timespec shifted(struct timespec t, int64_t ms)
{
    int64_t ns = (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec + ms * 1000000;

    return (struct timespec){.tv_sec = (time_t)(ns / NS_PER_S),
                             .tv_nsec = (long)(ns % NS_PER_S)};
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    static __typeof__(clock_gettime) *_Atomic real;
    int rc;

    if (real == NULL) {
        real = REAL(clock_gettime);
    }
    rc = real(id, out);
    if (rc == 0) {
        *out = shifted(*out, lead_ms(id));
    }
    return rc;
}

int gettimeofday(struct timeval *restrict out, void *restrict zone)
{
    struct timespec t;

    (void)zone;
    clock_gettime(CLOCK_REALTIME, &t);
    *out = (struct timeval){.tv_sec = t.tv_sec, .tv_usec = t.tv_nsec / 1000};
    return 0;
}

time_t time(time_t *out)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    if (out != NULL) {
        *out = t.tv_sec;
    }
    return t.tv_sec;
}

/* --- waiting --- */

/* Convert the deadline to the real clock, which the kernel uses. All conditions
 * of a node use the monotonic clock. */
int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
                           const struct timespec *deadline)
{
    struct timespec real = shifted(*deadline, -lead_ms(CLOCK_MONOTONIC));

#ifdef __GLIBC__
    /* Before glibc 2.36, dlsym returns an obsolete version of the function. */
    return pthread_cond_clockwait(cond, mutex, CLOCK_MONOTONIC, &real);
#else
    return REAL(pthread_cond_timedwait)(cond, mutex, &real);
#endif
}

int epoll_pwait(int fd, struct epoll_event *events, int n, int timeout,
                const sigset_t *signals)
{
    static __typeof__(epoll_pwait) *_Atomic real;
    int longest = shared->is_moving ? MOVING_MS : RESTING_MS;
    int rc;

    if (real == NULL) {
        real = REAL(epoll_pwait);
    }
    *done_ms = woken_ms;
    rc = real(fd, events, n, timeout > longest ? longest : timeout, signals);
    woken_ms = shared->ahead_ms;
    return rc;
}

int epoll_wait(int fd, struct epoll_event *events, int n, int timeout)
{
    return epoll_pwait(fd, events, n, timeout, NULL);
}
