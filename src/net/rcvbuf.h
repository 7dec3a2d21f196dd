/* Limits how much memory the kernel uses for the receive buffers of our
 * sockets.
 *
 * If we read a socket quickly, the kernel grows its receive buffer to several
 * megabytes, and never shrinks it again. It fills that buffer whether we read
 * or not, and cgroup v2 charges the memory to us. We could give every socket a
 * small buffer, but that would make distant links slow, because a sender can
 * only send one buffer's worth per round trip.
 *
 * So we put sockets into a pool, and limit the sum of their buffer sizes. While
 * the pool is under its limit, we let the kernel size the buffers. When it goes
 * over, we shrink them. Sockets that are receiving a lot of data, which we call
 * busy, share half of the limit. The other sockets share a quarter. We grow a
 * shrunken buffer again as soon as its socket gets busy.
 *
 * TCP cannot take back a window that it has offered. So after we shrink a
 * buffer, the sender may still send more than fits. If we do not read this
 * excess, the kernel drops it, and the sender retries at ever longer intervals.
 * A caller should therefore read the excess before it pauses for long.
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
    size_t size;     /* buffer size when we last read or set it */
    size_t pooled;   /* how much of `size` counts toward the pool */
    size_t held;     /* memory to charge while paused; otherwise 0 */
    size_t excess;   /* bytes that may still arrive but no longer fit */
    size_t received; /* bytes read since we last checked `size` */
    uint64_t busy_until_ms;
};

/* Initialize a pool without a limit. */
void rcvbuf_pool_init(struct rcvbuf_pool *p);

/* Set the pool's limit, and shrink buffers if they exceed it. This is cheap
 * enough to call in every turn. */
void rcvbuf_pool_limit(struct rcvbuf_pool *p, size_t limit, uint64_t now_ms);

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
