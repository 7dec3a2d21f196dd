/* A queue for client work that has to wait, whether for memory, for room in an
 * output buffer, or for time in the event loop. All such queues follow the same
 * rules:
 *
 *   1. A waiter joins at the back, and keeps its place until it is served.
 *   2. The queue's owner serves the first waiter whenever there is room. It
 *      uses the same test for this as when it made the waiter wait.
 *   3. A waiter does one piece of work. If it has more, it goes to the back.
 *   4. While clients use more memory than their account allows
 *      (memory_account.h), the queue stops at the first waiter that has a
 *      payer. We free memory at the end of the event loop's turn, and then the
 *      queue can continue. */

#ifndef SRC_BASE_WAIT_QUEUE_H
#define SRC_BASE_WAIT_QUEUE_H

#include "src/base/memory_account.h"
#include "src/base/list.h"

struct wait_queue {
    struct list waiters; /* oldest first */
};

/* Embed this in a struct to let it wait. It can be in one queue at a time. */
struct waiter {
    struct list link;
    /* The client that is charged for the work, or NULL; borrowed. */
    const struct payer *payer;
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

/* Append `w` to the queue, unless it is already waiting. */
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

/* Return the waiter to serve next. Returns NULL if the queue is empty, or if
 * its first waiter must hold off because clients use too much memory. */
static inline struct waiter *wait_first(const struct wait_queue *q)
{
    if (wait_is_empty(q)) {
        return nullptr;
    }
    struct waiter *w = container_of(q->waiters.next, struct waiter, link);

    return payer_must_yield(w->payer) ? nullptr : w;
}

/* Like wait_first, but also move the waiter to the back. Repeated calls thus
 * serve all waiters in turn, until they leave the queue. */
static inline struct waiter *wait_rotate(struct wait_queue *q)
{
    struct waiter *w = wait_first(q);

    if (w != nullptr) {
        list_move_back(&q->waiters, &w->link);
    }
    return w;
}

/* Return whether the queue is stopped because clients use too much memory. */
static inline bool wait_is_stopped(const struct wait_queue *q)
{
    return !wait_is_empty(q) && wait_first(q) == nullptr;
}

#endif /* SRC_BASE_WAIT_QUEUE_H */
