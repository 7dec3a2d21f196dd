/* Tells the leader which lease it has to look at next (src/machine/lessor.c).
 * The schedule is not replicated, and it never reads a clock itself. A node
 * restarts the schedule when it becomes leader.
 *
 * Each lease embeds a timer, which is in exactly one list. So we need no other
 * memory per lease, and we can forget a lease as soon as it ends. No function
 * gets slower as the number of leases grows.
 *
 *   added, inherited --> the leader examines it --> a queue for the log
 *                           ^           |                  |
 *                           |           v                  |
 *                          due <----- wheel <--------------'
 *
 * The wheel is a ring of lists. Each list holds the timers that are due in one
 * short period.
 *
 * Counterpart: Varghese and Lauck, Hashed and Hierarchical Timing Wheels,
 * 1987. */

#ifndef SRC_KV_LEASE_SCHEDULE_H
#define SRC_KV_LEASE_SCHEDULE_H

#include "src/base/list.h"

/* What the leader has to write to the log for a lease. */
enum lease_task {
    LEASE_TASK_RENEWAL, /* a renewal that a client is waiting for */
    LEASE_TASK_EXPIRY,  /* a revocation, because it has expired */
    LEASE_TASK_REST,    /* the time that it has left */
    LEASE_TASK_NONE,
};

/* What this leader has last proposed for a lease. */
enum lease_proposal {
    LEASE_PROPOSED_NOTHING, /* nothing, or an applied renewal */
    LEASE_PROPOSED_REST,    /* a remaining time below the TTL */
    LEASE_PROPOSED_SOON,    /* a renewal is queued for the log */
    LEASE_PROPOSED_RENEWAL, /* a renewal that is not applied yet */
    LEASE_PROPOSED_EXPIRY,  /* a revocation */
};

struct lease_timer {
    struct list link;
    uint64_t end;    /* expiry time, or 0 if not started yet */
    uint64_t log_at; /* when to log the remaining time */
    /* If this differs from the schedule's epoch, the timer has missed a restart
     * and its other fields are stale. */
    uint32_t epoch;
    uint8_t proposal;  /* enum lease_proposal */
    bool is_inherited; /* the lease existed before the last restart */
};

struct lease_lists; /* opaque */

struct lease_schedule {
    struct list added;     /* timers added since the last restart */
    struct list inherited; /* older timers that we have yet to examine */
    struct list due;       /* timers that have left the wheel */
    struct list ending;    /* see lease_schedule_retire */
    /* The wheel and the queues; owned. We only allocate them when a leader
     * first needs them. */
    struct lease_lists *lists;
    uint64_t now;   /* time of the last lease_schedule_advance */
    uint32_t epoch; /* number of restarts */
    /* Set when we queue a timer, and cleared when we find all queues empty.
     * This saves us from checking every queue in each turn of the event
     * loop. */
    bool may_have_tasks;
};

void lease_schedule_init(struct lease_schedule *s);
void lease_schedule_release(struct lease_schedule *s);

/* Add the timer for a new lease. The caller must unlink it when the lease
 * ends. */
void lease_schedule_add(struct lease_schedule *s, struct lease_timer *t);

/* Stop all countdowns, so that a new leader examines every lease. */
void lease_schedule_restart(struct lease_schedule *s);

/* lease_schedule_restart does not touch the timers themselves. Call this before
 * you read a timer, to reset it if there was a restart in the meantime. */
void lease_schedule_refresh(const struct lease_schedule *s,
                            struct lease_timer *t);

/* --- leases to examine --- */

/* Schedule a timer for the time `at`. It becomes due once
 * lease_schedule_advance reaches that time. It may also become due too
 * early. */
void lease_schedule_at(struct lease_schedule *s, struct lease_timer *t,
                       uint64_t at);
void lease_schedule_advance(struct lease_schedule *s, uint64_t now);

/* Remove and return the next timer to examine, or NULL if there is none. Timers
 * from before the restart come last, so that a new lease never has to wait for
 * a million old leases. */
struct lease_timer *lease_schedule_next(struct lease_schedule *s);

/* Return whether any due or inherited timers are waiting to be examined. */
bool lease_schedule_is_behind(const struct lease_schedule *s);

/* --- leases that wait for the log --- */

/* Move a timer to the queue for `task`. `ttl` is its lease's TTL in seconds. */
void lease_schedule_queue(struct lease_schedule *s, struct lease_timer *t,
                          enum lease_task task, uint64_t ttl);

/* Remove and return a timer from the queue for `task`, or NULL if the queue is
 * empty. Leases with a short TTL come first, because a second's delay matters
 * to a lock, but not to a session that lasts a day. */
struct lease_timer *lease_schedule_take(struct lease_schedule *s,
                                        enum lease_task task);

/* Set a timer aside once we have proposed to revoke its lease. If that log
 * entry gets lost, the next restart brings the timer back. */
void lease_schedule_retire(struct lease_schedule *s, struct lease_timer *t);

bool lease_schedule_has_tasks(struct lease_schedule *s);

#endif /* SRC_KV_LEASE_SCHEDULE_H */
