/* Tracks and adjusts the sizes of receive buffers (see rcvbuf.h). We ignore
 * errors from the system calls. They just leave a buffer as it was, which is no
 * reason to close the connection. */

#include "src/net/rcvbuf.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

/* We check the size of a buffer after reading this much, or a quarter of the
 * buffer if that is less. The socket then counts as busy for BUSY_MS. */
#define CHECK_BYTES (64 * KiB)
#define BUSY_MS     1000

/* When a socket with a shrunken buffer is busy, we multiply its size by GROWTH
 * at each check, which is faster than TCP's slow start. We go straight to at
 * least GROWN_MIN, because loopback segments are 64 KiB, and a sender stalls if
 * a whole segment does not fit. */
#define GROWTH    4
#define GROWN_MIN (256 * KiB)
#define GROWN_MAX (32 * MiB)

/* We try to leave idle sockets a buffer of this size, which is Linux's default
 * and can absorb a sender's first burst. With a smaller buffer, packets may be
 * lost before we can grow it, and the sender then speeds up only slowly. */
#define READY_BYTES (128 * KiB)

/* A sender counts as distant from this round trip on. With the smallest buffer,
 * a nearer one can still send about 10 MB/s. */
#define DISTANT_US 1000

/* This option was added in Linux 5.14, and older C libraries do not define
 * it. */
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

/* Stop the kernel's autotuning of the buffer, or allow it again. Returns false
 * if the kernel cannot do that. */
static bool set_lock(int fd, bool is_locked)
{
#ifdef __linux__
    int n = is_locked ? LOCK_RECEIVE_BUFFER : 0;

    return setsockopt(fd, SOL_SOCKET, SO_BUF_LOCK, &n, sizeof(n)) == 0;
#else
    (void)fd;
    (void)is_locked;
    return false;
#endif
}

/* Offer no larger window from now on. Earlier offers stay valid. */
static void limit_window(int fd, size_t bytes)
{
#ifdef __linux__
    set_option(fd, IPPROTO_TCP, TCP_WINDOW_CLAMP, bytes);
#else
    (void)fd;
    (void)bytes;
#endif
}

/* Set the size of the socket's receive buffer.
 *
 * Linux caps SO_RCVBUF at net.core.rmem_max, and then doubles it. The cap is
 * often only 208 KiB, far less than autotuning can reach. To get a larger
 * buffer, we unlock it and briefly raise SO_RCVLOWAT, which makes the kernel
 * grow the buffer to fit. This needs Linux 5.14. On older kernels we are stuck
 * with the cap. */
static void set_kernel_size(int fd, size_t size)
{
#ifdef __linux__
    set_option(fd, SOL_SOCKET, SO_RCVBUF, size / 2);
    if (kernel_size(fd) < size) {
        (void)set_lock(fd, false);
        set_option(fd, SOL_SOCKET, SO_RCVLOWAT, size / 2);
        set_option(fd, SOL_SOCKET, SO_RCVLOWAT, 1);
        (void)set_lock(fd, true);
    }
#else
    set_option(fd, SOL_SOCKET, SO_RCVBUF, size);
#endif
}

/* Return an upper bound for the TCP window that we have offered to the
 * sender. */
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

/* Call this right after the handshake. Later, the kernel's estimate includes
 * the time for which the other end delays its acknowledgements. */
static bool has_long_round_trip(int fd)
{
#ifdef __linux__
    struct tcp_info info;
    socklen_t len = sizeof(info);

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0) {
        return info.tcpi_rtt >= DISTANT_US;
    }
#endif
    (void)fd;
    return true;
}

/* The buffer has to be unlocked during the handshake. Otherwise the kernel
 * would choose a window scale with which it could never grow beyond 64 KiB. So
 * we first make sure that this kernel knows the option. */
void rcvbuf_listen(int fd)
{
#ifdef __linux__
    int n;
    socklen_t len = sizeof(n);

    if (getsockopt(fd, SOL_SOCKET, SO_BUF_LOCK, &n, &len) == 0) {
        set_option(fd, SOL_SOCKET, SO_RCVBUF, RCVBUF_MIN / 2);
        (void)set_lock(fd, false);
    }
#endif
    (void)fd;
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

/* Return an upper bound for the bytes that we have not read yet, or that the
 * sender may send without asking again. */
static size_t coming_bytes(const struct rcvbuf *r)
{
    size_t now = unread_bytes(r->fd) + offered_window(r->fd, r->size);

    return min_size(max_size(now, r->promised), r->size);
}

/* Change the buffer's size, and update our estimate of how much incoming data
 * will not fit. We assume that half of a buffer holds data, and the rest is the
 * kernel's overhead. */
static void resize_buffer(struct rcvbuf *r, size_t size)
{
    if (size < r->size) {
        r->excess =
            max_size(r->excess, bytes_beyond(coming_bytes(r), size / 2));
    } else {
        r->excess = bytes_beyond(r->excess, (size - r->size) / 2);
    }
    set_kernel_size(r->fd, size);
    /* The kernel does not adjust its maximum window to the new buffer size. */
    limit_window(r->fd, size);
    r->is_fixed = true;
    record_size(r, size);
}

/* Keep the kernel from growing the buffer any further. */
static void fix_size(struct rcvbuf *r)
{
    r->is_fixed = r->is_fixed || set_lock(r->fd, true);
    if (!r->is_fixed) {
        resize_buffer(r, r->size);
    }
}

/* Move the buffer toward the smaller `size`, as far as it then still holds all
 * that we have offered to take. Call this again after reading more. */
static void shrink_gently(struct rcvbuf *r, size_t size)
{
    r->promised = coming_bytes(r);
    size_t needed = max_size(size, 2 * r->promised);

    if (needed < r->size) {
        resize_buffer(r, needed);
    }
    fix_size(r);
    limit_window(r->fd, size / 2);
}

/* --- the pool --- */

/* Return the buffer size for each socket if `n` sockets share `bytes` of the
 * pool. We round down, so that with very many sockets each gets just RCVBUF_MIN
 * and drops off the `large` list. */
static size_t share_of(size_t bytes, size_t n)
{
    return RCVBUF_MIN + bytes / max_size(n, 1) / RCVBUF_MIN * RCVBUF_MIN;
}

/* Compute the buffer size for a busy socket. Paused sockets keep their buffers
 * and will be busy again, for example when uploads queue for memory. So we
 * count them too when we divide up the pool, unless that would leave too little
 * for the sockets that we are reading now. */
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

        it = it->next; /* resizing may take `r` off the list */
        if (r->size > share) {
            resize_buffer(r, share);
        }
    }
}

/* If we are still short of room, shrink idle buffers to the minimum, starting
 * with the sockets that have been silent the longest. We go on until a quarter
 * of the pool is free, so that it does not overflow again at once. */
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

/* Recompute busy_share, and shrink buffers if the pool is over its limit. */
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

/* --- joining, reading and pausing a socket --- */

void rcvbuf_join(struct rcvbuf *r, struct rcvbuf_pool *p, int fd,
                 uint64_t now_ms)
{
    ASSERT(r->pool == nullptr);
    *r = (struct rcvbuf){.pool = p, .fd = fd};
    list_init(&r->node);
    p->n_sockets++;
    record_size(r, kernel_size(fd));
    r->is_distant = has_long_round_trip(fd);
    r->is_new = r->is_fixed = r->size <= RCVBUF_MIN && set_lock(fd, true);
    keep_limit(p, now_ms);
}

void rcvbuf_leave(struct rcvbuf *r)
{
    if (r->pool != nullptr) {
        record_size(r, 0);
        r->pool->n_sockets--;
        r->pool->n_paused -= r->held > 0;
        *r = (struct rcvbuf){};
    }
}

/* Return whether half of the pool stays free if `r` has a buffer of `size`. */
static bool leaves_reserve(const struct rcvbuf *r, size_t size)
{
    const struct rcvbuf_pool *p = r->pool;

    return p->used - r->pooled + bytes_beyond(size, RCVBUF_MIN) <= p->limit / 2;
}

static void grow_buffer(struct rcvbuf *r, size_t size)
{
    resize_buffer(r, size);
    /* From here on, the kernel knows better what the link needs. That only
     * works the first time, because it never grows a buffer twice for the same
     * rate. */
    if (r->is_new && leaves_reserve(r, GROWTH * size)) {
        r->is_fixed = !set_lock(r->fd, false);
    }
    r->is_new = false;
}

/* The socket is busy, so move its buffer size toward busy_share. That value
 * changes all the time, so we ignore small differences. */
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
    size_t shrunk = max_size(p->busy_share, GROWN_MIN);

    if (r->size / 3 * 2 > shrunk) {
        shrink_gently(r, shrunk);
    } else if (!r->is_fixed && !leaves_reserve(r, r->size)) {
        fix_size(r);
    } else if (r->is_fixed && grown / 3 * 2 > r->size &&
               (r->is_distant || leaves_reserve(r, grown))) {
        grow_buffer(r, grown);
    }
}

void rcvbuf_on_read(struct rcvbuf *r, size_t n, uint64_t now_ms)
{
    if (r->pool == nullptr) {
        return;
    }
    r->excess = bytes_beyond(r->excess, n);
    r->promised = bytes_beyond(r->promised, n);
    /* A trickle of small requests needs no larger buffer, however long it
     * lasts. */
    if (r->is_new && now_ms >= r->recount_ms) {
        r->received = 0;
        r->recount_ms = now_ms + BUSY_MS;
    }
    r->received += n;
    if (r->pooled > 0) {
        list_move_back(&r->pool->large, &r->node);
    }
    if (r->received >= min_size(r->size / 4, CHECK_BYTES)) {
        adapt(r, now_ms);
    }
}

void rcvbuf_pause(struct rcvbuf *r)
{
    if (r->pool == nullptr || r->held > 0) {
        return;
    }
    size_t size = r->is_fixed ? r->size : kernel_size(r->fd);
    /* If we have just shrunk the buffer, it may still hold more than its new
     * size. */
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
