/* Bounds the input that waits for us in the kernel.
 *
 * The kernel enlarges the receive buffer of a socket that we read quickly, up
 * to several megabytes, and never shrinks it again. It fills the buffer whether
 * we read or not, and a control group of version 2 charges that to us. A small
 * buffer for all sockets would be safe, but a sender gets only one buffer
 * across in each round trip, so distant links would be slow.
 *
 * So sockets share a pool, which limits the sum of their buffer sizes. While
 * the pool has room, we only watch what the kernel does. When it is overdrawn,
 * we cut the buffers: the sockets that receive much (the busy ones) divide half
 * of the pool, and the others a quarter. A buffer that we have cut grows again
 * as soon as its socket gets busy.
 *
 * TCP cannot take back a window that it has offered. After a cut, the sender
 * may therefore send more than fits. If we do not read this excess, the kernel
 * drops it, and the sender tries again at ever longer intervals. So a caller
 * should read the excess before a long pause.
 *
 * For the same reason, we never cut the buffer of a socket that we have paused.
 * We expect it to fill up. It leaves the pool during the pause, and the caller
 * counts it as memory in use.
 *
 * Counterpart: tcp(7), socket(7). */

#ifndef SRC_NET_RCVBUF_H
#define SRC_NET_RCVBUF_H

#include "src/base/bounds.h"
#include "src/base/list.h"

/* Every socket may have a buffer of this size without using the pool. It holds
 * the first ten segments of a sender on Ethernet, with their overhead. */
#define RCVBUF_MIN (24 * KiB)

/* Sizes are in bytes, and include the kernel's overhead, as SO_RCVBUF reports
 * them. */
struct rcvbuf_pool {
    size_t limit; /* set by rcvbuf_pool_limit */
    size_t used;  /* sum of rcvbuf.pooled */
    size_t n_sockets;
    size_t n_paused;
    size_t busy_share;  /* the size that a busy socket may have */
    uint64_t review_ms; /* when busy_share is out of date */
    /* The rcvbufs that take a part of `used`, the longest silent one first. */
    struct list large;
};

/* The receive buffer of one TCP socket. A zeroed struct is in no pool, and the
 * functions below then do nothing. */
struct rcvbuf {
    struct rcvbuf_pool *pool;
    struct list node; /* in pool->large */
    int fd;
    bool is_fixed;   /* we have set the size, so the kernel leaves it alone */
    size_t size;     /* as we have last seen or set it */
    size_t pooled;   /* the part of `size` that the pool covers */
    size_t held;     /* what the kernel may hold during a pause; otherwise 0 */
    size_t excess;   /* what the sender may still send beyond `size` */
    size_t received; /* bytes that we have read since we last checked `size` */
    uint64_t busy_until_ms;
};

/* Initialize a pool without a limit. */
void rcvbuf_pool_init(struct rcvbuf_pool *p);

/* Set the limit, and cut buffers if they exceed it. This is cheap enough for
 * every turn. */
void rcvbuf_pool_limit(struct rcvbuf_pool *p, size_t limit, uint64_t now_ms);

/* Add the connected socket `fd` to a pool. Call rcvbuf_leave before closing
 * it. */
void rcvbuf_join(struct rcvbuf *r, struct rcvbuf_pool *p, int fd,
                 uint64_t now_ms);
void rcvbuf_leave(struct rcvbuf *r);

/* Record that we have read `n` bytes from the socket. */
void rcvbuf_on_read(struct rcvbuf *r, size_t n, uint64_t now_ms);

/* Record that we stop reading, or begin again. Both change r->held. */
void rcvbuf_pause(struct rcvbuf *r);
void rcvbuf_resume(struct rcvbuf *r, uint64_t now_ms);

#endif /* SRC_NET_RCVBUF_H */
