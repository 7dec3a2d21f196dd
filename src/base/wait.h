/* The queue in which work for clients waits for room: for memory, for space in
 * the output, or for time in a turn. All queues obey the same rules:
 *
 *   1. A waiter joins at the back, and keeps its place until it is served.
 *   2. The owner of the queue serves the first waiter whenever there is room.
 *      The condition that wakes a waiter is the one that made it wait.
 *   3. A waiter does one piece of work. With more to do, it goes to the back.
 *   4. While the account of clients is overdrawn, a queue stops at the first
 *      waiter that has a payer. The end of the turn balances the account. */

#ifndef SRC_BASE_WAIT_H
#define SRC_BASE_WAIT_H

#include "src/base/account.h"
#include "src/base/list.h"

struct wait_queue {
    struct list waiters; /* oldest first */
};

/* A place in at most one queue. Embedded in the struct of the work. */
struct waiter {
    struct list link;
    const struct payer *payer; /* pays for the work; borrowed; may be NULL */
};

static inline void wait_queue_init(struct wait_queue *q)
{
    list_init(&q->waiters);
}

static inline void waiter_init(struct waiter *w, const struct payer *payer)
{
    list_init(&w->link);
    w->payer = payer;
}

static inline bool wait_is_empty(const struct wait_queue *q)
{
    return list_is_empty(&q->waiters);
}

static inline bool waiter_is_queued(const struct waiter *w)
{
    return !list_is_empty(&w->link);
}

/* Append `w` to the queue, unless it already has a place there. */
static inline void wait_join(struct wait_queue *q, struct waiter *w)
{
    if (!waiter_is_queued(w)) {
        list_push_back(&q->waiters, &w->link);
    }
}

/* Remove `w` from its queue, if it is in one. */
static inline void wait_leave(struct waiter *w)
{
    list_remove(&w->link);
}

/* Return the waiter to serve next. NULL if there is none, or if the account is
 * overdrawn. */
static inline struct waiter *wait_first(const struct wait_queue *q)
{
    if (wait_is_empty(q)) {
        return NULL;
    }
    struct waiter *w = container_of(q->waiters.next, struct waiter, link);

    return payer_must_yield(w->payer) ? NULL : w;
}

/* Return the result of wait_first, and move that waiter to the back. It is
 * served again and again until it leaves. */
static inline struct waiter *wait_rotate(struct wait_queue *q)
{
    struct waiter *w = wait_first(q);

    if (w != NULL) {
        list_move_back(&q->waiters, &w->link);
    }
    return w;
}

/* Return whether an overdrawn account has stopped the queue. */
static inline bool wait_is_stopped(const struct wait_queue *q)
{
    return !wait_is_empty(q) && wait_first(q) == NULL;
}

#endif /* SRC_BASE_WAIT_H */
