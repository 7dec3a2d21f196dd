/* Limits how much memory the kernel uses for the receive buffers of our
 * sockets.
 *
 * If we read a socket quickly, the kernel grows its receive buffer to several
 * megabytes, and never shrinks it again. It fills that buffer whether we read
 * or not, and cgroup v2 charges the memory to us. We could give every socket a
 * small buffer, but that would make distant links slow, because a sender can
 * only send one buffer's worth per round trip.
 *
 * So we put sockets into a pool, and limit the sum of their buffer sizes.
 *
 * TCP cannot take back a window that it has offered [RFC 9293 3.8.6]. If we cut
 * a buffer below its window, the kernel drops the sender's next burst, and the
 * sender stalls for 0.2 s or more. So we try to offer only what we can afford:
 *
 *   1. An accepted socket begins with the smallest buffer, which is free.
 *   2. Once it receives a lot of data, we call it busy. We then let its buffer
 *      grow, as long as half of the pool stays free.
 *   3. A distant sender would be slow with a small buffer, so its socket may
 *      also use that reserve.
 *   4. If a busy socket has more than its share, we first narrow its window,
 *      and shrink the buffer as the sender uses up the old one.
 *
 * The pool can still overflow, mainly because its limit drops when memory runs
 * short. Only then do we cut buffers whatever they have offered. Busy sockets
 * share half of the limit, and the others a quarter.
 *
 * After such a cut, the sender may still send more than fits. If we do not read
 * this excess, the kernel drops it, and the sender retries at ever longer
 * intervals. A caller should therefore read the excess before it pauses for
 * long.
 *
 * For the same reason, we never shrink the buffer of a paused socket. We expect
 * that buffer to fill up, so we take it out of the pool during the pause, and
 * the caller counts it as memory in use.
 *
 * Counterpart: tcp(7), socket(7). */

#ifndef SRC_NET_RCVBUF_H
#define SRC_NET_RCVBUF_H

#include "src/base/bounds.h"
#include "src/base/list.h"

/* Every socket gets a buffer of this size for free, without counting toward the
 * pool's limit. It is enough for a sender's first ten Ethernet segments,
 * including the kernel's overhead. */
#define RCVBUF_MIN (24 * KiB)

/* A group of sockets that share one limit for their receive buffers. All sizes
 * are in bytes and include the kernel's overhead, like SO_RCVBUF. */
struct rcvbuf_pool {
    size_t limit; /* set by rcvbuf_pool_limit */
    size_t used;  /* sum of `pooled` over all sockets */
    size_t n_sockets;
    size_t n_paused;
    size_t busy_share;  /* buffer size allowed for each busy socket */
    uint64_t review_ms; /* when to recompute busy_share */
    /* The sockets whose buffers count toward `used`. The one that we read from
     * least recently comes first. */
    struct list large;
};

/* The receive buffer of one TCP socket. A zeroed struct is in no pool, and the
 * functions below then do nothing. */
struct rcvbuf {
    struct rcvbuf_pool *pool;
    struct list node; /* in pool->large */
    int fd;
    bool is_fixed;   /* we have set the size, which disables autotuning */
    bool is_new;     /* it still has the buffer from rcvbuf_listen */
    bool is_distant; /* its round trip is long, or unknown */
    size_t size;     /* buffer size when we last read or set it */
    size_t pooled;   /* how much of `size` counts toward the pool */
    size_t held;     /* memory to charge while paused; otherwise 0 */
    size_t promised; /* bytes that may still arrive in an earlier window */
    size_t excess;   /* bytes that may still arrive but no longer fit */
    size_t received; /* bytes read since we last checked `size` */
    uint64_t busy_until_ms;
    uint64_t recount_ms; /* when we reset `received`, if the socket is new */
};

/* Initialize a pool without a limit. */
void rcvbuf_pool_init(struct rcvbuf_pool *p);

/* Set the pool's limit, and shrink buffers if they exceed it. This is cheap
 * enough to call in every turn. */
void rcvbuf_pool_limit(struct rcvbuf_pool *p, size_t limit, uint64_t now_ms);

/* Make the sockets that `fd` accepts begin with the smallest buffer. The first
 * window is offered in the handshake, so call this before listen(). It needs
 * Linux 5.14, and does nothing on other systems. */
void rcvbuf_listen(int fd);

/* Add the connected socket `fd` to a pool. Call rcvbuf_leave before closing
 * it. */
void rcvbuf_join(struct rcvbuf *r, struct rcvbuf_pool *p, int fd,
                 uint64_t now_ms);
void rcvbuf_leave(struct rcvbuf *r);

/* Record that we have read `n` bytes from the socket. */
void rcvbuf_on_read(struct rcvbuf *r, size_t n, uint64_t now_ms);

/* Call these when you stop reading the socket, and when you start again. Both
 * update r->held. */
void rcvbuf_pause(struct rcvbuf *r);
void rcvbuf_resume(struct rcvbuf *r, uint64_t now_ms);

#endif /* SRC_NET_RCVBUF_H */
