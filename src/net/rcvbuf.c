/* Watches and sets the sizes of receive buffers. A system call that fails
 * leaves a buffer as it is, which is no reason to end its connection. */

#include "src/net/rcvbuf.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

/* We check the size of a buffer after reading this much, or half of the buffer
 * if that is less. The socket then counts as busy for BUSY_MS. */
#define CHECK_BYTES (64 * KiB)
#define BUSY_MS     1000

/* A buffer that we have cut grows by this factor at each check, which is faster
 * than TCP's slow start. The first step goes to GROWN_MIN, because segments on
 * loopback have 64 KiB, and a sender hesitates if a whole one does not fit. */
#define GROWTH    4
#define GROWN_MIN (256 * KiB)
#define GROWN_MAX (32 * MiB)

/* A buffer of this size, which is Linux's default, holds any first burst of a
 * sender. In a smaller one, packets may be lost before we can enlarge it, and
 * the sender then speeds up only slowly. */
#define READY_BYTES (128 * KiB)

/* Older C libraries lack this option of Linux 5.14. */
#ifndef SO_BUF_LOCK
#define SO_BUF_LOCK 72
#endif
#define LOCK_RECEIVE_BUFFER 2

/* --- the socket --- */

static void set_option(int fd, int level, int name, size_t value)
{
    int n = (int)value;

    (void)setsockopt(fd, level, name, &n, sizeof(n));
}

static size_t kernel_size(int fd)
{
    int n = 0;
    socklen_t len = sizeof(n);

    return getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &n, &len) == 0 ? (size_t)n : 0;
}

static size_t unread_bytes(int fd)
{
    int n = 0;

    return ioctl(fd, FIONREAD, &n) == 0 ? (size_t)n : 0;
}

/* Linux doubles the value of SO_RCVBUF, after limiting it to net.core.rmem_max.
 * That is often only 208 KiB, far less than the kernel's own tuning reaches.
 * But it also enlarges an unlocked buffer so that SO_RCVLOWAT bytes fit, and we
 * use that for larger sizes. Before Linux 5.14, the lower limit remains. */
static void set_kernel_size(int fd, size_t size)
{
#ifdef __linux__
    set_option(fd, SOL_SOCKET, SO_RCVBUF, size / 2);
    if (kernel_size(fd) < size) {
        set_option(fd, SOL_SOCKET, SO_BUF_LOCK, 0);
        set_option(fd, SOL_SOCKET, SO_RCVLOWAT, size / 2);
        set_option(fd, SOL_SOCKET, SO_RCVLOWAT, 1);
        set_option(fd, SOL_SOCKET, SO_BUF_LOCK, LOCK_RECEIVE_BUFFER);
    }
    /* The largest window does not follow the buffer by itself. */
    set_option(fd, IPPROTO_TCP, TCP_WINDOW_CLAMP, size);
#else
    set_option(fd, SOL_SOCKET, SO_RCVBUF, size);
#endif
}

/* Return an upper bound for the window that the sender has been offered. */
static size_t offered_window(int fd, size_t size)
{
#ifdef __linux__
    struct tcp_info info;
    socklen_t len = sizeof(info);

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0) {
        return min_size(info.tcpi_rcv_ssthresh, size);
    }
#endif
    (void)fd;
    return size;
}

/* --- one buffer --- */

static size_t bytes_beyond(size_t a, size_t b)
{
    return a - min_size(a, b);
}

static void record_size(struct rcvbuf *r, size_t size)
{
    struct rcvbuf_pool *p = r->pool;
    size_t pooled = r->held > 0 ? 0 : bytes_beyond(size, RCVBUF_MIN);

    p->used = p->used - r->pooled + pooled;
    r->pooled = pooled;
    r->size = size;
    if (pooled == 0) {
        list_remove(&r->node);
    } else if (list_is_empty(&r->node)) {
        list_push_back(&p->large, &r->node);
    }
}

/* Only about half of a buffer holds data. The rest is the kernel's overhead. */
static void resize_buffer(struct rcvbuf *r, size_t size)
{
    if (size < r->size) {
        size_t coming = unread_bytes(r->fd) + offered_window(r->fd, r->size);

        r->excess = max_size(r->excess,
                             bytes_beyond(min_size(coming, r->size), size / 2));
    } else {
        r->excess = bytes_beyond(r->excess, (size - r->size) / 2);
    }
    set_kernel_size(r->fd, size);
    r->is_fixed = true;
    record_size(r, size);
}

/* --- the pool --- */

/* Return the size of a buffer if `n` sockets divide `bytes` of the pool. We
 * round down, so that a crowd of sockets leaves the list of large ones. */
static size_t share_of(size_t bytes, size_t n)
{
    return RCVBUF_MIN + bytes / max_size(n, 1) / RCVBUF_MIN * RCVBUF_MIN;
}

/* Sockets that take turns, such as uploads that wait for memory, keep their
 * buffers while they are paused. So we include the paused ones when we divide,
 * unless too little would remain for those whose turn it is. */
static size_t busy_share_of(const struct rcvbuf_pool *p, size_t n_busy)
{
    return max_size(share_of(p->limit / 2, n_busy + p->n_paused),
                    min_size(share_of(p->limit / 2, n_busy), GROWN_MIN));
}

static bool is_receiving(const struct rcvbuf *r, uint64_t now_ms)
{
    return now_ms < r->busy_until_ms;
}

static void cut_to_shares(struct rcvbuf_pool *p, uint64_t now_ms)
{
    size_t idle_share =
        max_size(share_of(p->limit / 4, p->n_sockets), READY_BYTES);

    for (struct list *it = p->large.next; it != &p->large;) {
        struct rcvbuf *r = container_of(it, struct rcvbuf, node);
        size_t share = is_receiving(r, now_ms) ? p->busy_share : idle_share;

        it = it->next; /* the cut may take `r` off the list */
        if (r->size > share) {
            resize_buffer(r, share);
        }
    }
}

/* If there are too many sockets to keep them all ready, we take from those that
 * have been silent for the longest time. We free a quarter of the pool, so that
 * it is not overdrawn again at once. */
static void cut_longest_idle(struct rcvbuf_pool *p, uint64_t now_ms)
{
    struct list *it = p->large.next;

    while (it != &p->large && p->used > p->limit / 4 * 3) {
        struct rcvbuf *r = container_of(it, struct rcvbuf, node);

        it = it->next;
        if (!is_receiving(r, now_ms)) {
            resize_buffer(r, RCVBUF_MIN);
        }
    }
}

/* Compute the share of busy sockets anew, and cut buffers if the pool is
 * overdrawn. */
static void review(struct rcvbuf_pool *p, uint64_t now_ms)
{
    size_t n_busy = 0;

    list_for_each (it, &p->large) {
        n_busy += is_receiving(container_of(it, struct rcvbuf, node), now_ms);
    }
    p->busy_share = busy_share_of(p, n_busy);
    p->review_ms = now_ms + BUSY_MS;
    if (p->used > p->limit) {
        cut_to_shares(p, now_ms);
        cut_longest_idle(p, now_ms);
    }
}

static void keep_limit(struct rcvbuf_pool *p, uint64_t now_ms)
{
    if (p->used > p->limit) {
        review(p, now_ms);
    }
}

void rcvbuf_pool_init(struct rcvbuf_pool *p)
{
    *p = (struct rcvbuf_pool){.limit = SIZE_MAX / 4};
    list_init(&p->large);
}

void rcvbuf_pool_limit(struct rcvbuf_pool *p, size_t limit, uint64_t now_ms)
{
    p->limit = limit;
    keep_limit(p, now_ms);
}

/* --- the life of a socket --- */

void rcvbuf_join(struct rcvbuf *r, struct rcvbuf_pool *p, int fd,
                 uint64_t now_ms)
{
    ASSERT(r->pool == NULL);
    *r = (struct rcvbuf){.pool = p, .fd = fd};
    list_init(&r->node);
    p->n_sockets++;
    record_size(r, kernel_size(fd));
    keep_limit(p, now_ms);
}

void rcvbuf_leave(struct rcvbuf *r)
{
    if (r->pool != NULL) {
        record_size(r, 0);
        r->pool->n_sockets--;
        r->pool->n_paused -= r->held > 0;
        *r = (struct rcvbuf){0};
    }
}

/* Bring the buffer of a busy socket closer to its share. The share changes all
 * the time, so we ignore small differences. */
static void adapt(struct rcvbuf *r, uint64_t now_ms)
{
    struct rcvbuf_pool *p = r->pool;

    r->received = 0;
    r->busy_until_ms = now_ms + BUSY_MS;
    if (!r->is_fixed) {
        record_size(r, kernel_size(r->fd));
    }
    if (now_ms >= p->review_ms || p->used > p->limit) {
        review(p, now_ms);
    }
    size_t grown = min_size(max_size(GROWTH * r->size, GROWN_MIN),
                            min_size(p->busy_share, GROWN_MAX));

    if (r->size / 3 * 2 > p->busy_share) {
        resize_buffer(r, p->busy_share);
    } else if (r->is_fixed && grown / 3 * 2 > r->size) {
        resize_buffer(r, grown);
    }
}

void rcvbuf_on_read(struct rcvbuf *r, size_t n, uint64_t now_ms)
{
    if (r->pool == NULL) {
        return;
    }
    r->excess = bytes_beyond(r->excess, n);
    r->received += n;
    if (r->pooled > 0) {
        list_move_back(&r->pool->large, &r->node);
    }
    if (r->received >= min_size(r->size / 2, CHECK_BYTES)) {
        adapt(r, now_ms);
    }
}

void rcvbuf_pause(struct rcvbuf *r)
{
    if (r->pool == NULL || r->held > 0) {
        return;
    }
    size_t size = r->is_fixed ? r->size : kernel_size(r->fd);
    /* What had arrived before a cut may exceed the new size. */
    size_t unread = r->excess > 0 ? unread_bytes(r->fd) : 0;

    r->held = max_size(max_size(size, unread), RCVBUF_MIN);
    r->pool->n_paused++;
    record_size(r, size);
}

void rcvbuf_resume(struct rcvbuf *r, uint64_t now_ms)
{
    if (r->held == 0) {
        return;
    }
    r->held = 0;
    r->busy_until_ms = now_ms + BUSY_MS;
    r->pool->n_paused--;
    record_size(r, r->size);
}
