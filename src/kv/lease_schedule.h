/* Tells the leader which lease needs its attention next
 * (src/machine/lease_clock.c). This is not part of the replicated state, and
 * times are only numbers here. A node restarts the schedule when it begins to
 * lead.
 *
 * Each lease has a timer, which is in exactly one list. So the schedule needs
 * no memory for a lease but the timer, and forgets a lease as soon as it ends.
 * No function takes longer if there are more leases.
 *
 *   added, inherited --> the leader examines it --> a queue for the log
 *                           ^           |                  |
 *                           |           v                  |
 *                          due <----- wheel <--------------'
 *
 * The wheel is a ring of lists, one for each short period of time.
 *
 * Counterpart: Varghese and Lauck, Hashed and Hierarchical Timing Wheels,
 * 1987. */

#ifndef SRC_KV_LEASE_SCHEDULE_H
#define SRC_KV_LEASE_SCHEDULE_H

#include "src/base/list.h"

/* What the leader has to write to the log for a lease. */
enum lease_task {
    LEASE_TASK_RENEWAL, /* its full time, for a client that waits */
    LEASE_TASK_EXPIRY,  /* its revocation */
    LEASE_TASK_REST,    /* its remaining time */
    LEASE_TASK_NONE,
};

/* What this leader has last proposed for a lease. */
enum lease_proposal {
    LEASE_PROPOSED_NOTHING, /* none, or a renewal that is applied */
    LEASE_PROPOSED_REST,    /* less than the full time */
    LEASE_PROPOSED_SOON,    /* a renewal waits for its place in an entry */
    LEASE_PROPOSED_RENEWAL, /* the full time; not applied yet */
    LEASE_PROPOSED_EXPIRY,  /* the revocation */
};

struct lease_timer {
    struct list link;
    uint64_t end;      /* when the lease expires; 0: no countdown yet */
    uint64_t log_at;   /* when its remaining time is due for the log */
    uint32_t epoch;    /* the fields are stale unless the schedule's is equal */
    uint8_t proposal;  /* enum lease_proposal */
    bool is_inherited; /* the lease is older than the last restart */
};

struct lease_lists; /* opaque */

struct lease_schedule {
    struct list added;     /* timers of leases that are new since the restart */
    struct list inherited; /* the others, until they are first examined */
    struct list due;       /* timers that have left the wheel */
    struct list ending;    /* see lease_schedule_retire */
    /* The wheel and the queues. Owned, and NULL until a leader needs them. */
    struct lease_lists *lists;
    uint64_t now;   /* time of the last lease_schedule_advance */
    uint32_t epoch; /* number of restarts */
    /* A timer was queued since we last found all queues empty. The leader asks
     * in each turn, and there are many queues. */
    bool may_have_tasks;
};

void lease_schedule_init(struct lease_schedule *s);
void lease_schedule_release(struct lease_schedule *s);

/* Add the timer of a new lease. When the lease ends, unlink the timer. */
void lease_schedule_add(struct lease_schedule *s, struct lease_timer *t);

/* Stop all countdowns, so that a new leader examines every lease. */
void lease_schedule_restart(struct lease_schedule *s);

/* A restart does not visit the timers. Call this before you read one, to reset
 * it if it has missed a restart. */
void lease_schedule_refresh(const struct lease_schedule *s,
                            struct lease_timer *t);

/* --- leases to examine --- */

/* Move a timer to the wheel. It is due again at the first advance to the time
 * `at` or later. It may also be due earlier. */
void lease_schedule_at(struct lease_schedule *s, struct lease_timer *t,
                       uint64_t at);
void lease_schedule_advance(struct lease_schedule *s, uint64_t now);

/* Unlink and return a timer to examine, or return NULL. The inherited ones come
 * last, so that a new lease never waits for a million old ones. */
struct lease_timer *lease_schedule_next(struct lease_schedule *s);

/* Return whether timers that are due or inherited wait to be examined. */
bool lease_schedule_is_behind(const struct lease_schedule *s);

/* --- leases that wait for the log --- */

/* Move a timer to the queue of `task`. `ttl` is that of its lease. */
void lease_schedule_queue(struct lease_schedule *s, struct lease_timer *t,
                          enum lease_task task, uint64_t ttl);

/* Unlink and return a timer from the queue of `task`, or return NULL. Short
 * leases come first: a second matters to a lock, but not to a session of a
 * day. */
struct lease_timer *lease_schedule_take(struct lease_schedule *s,
                                        enum lease_task task);

/* Set a timer aside because the revocation of its lease is in the log. If that
 * entry is lost, the next restart brings the timer back. */
void lease_schedule_retire(struct lease_schedule *s, struct lease_timer *t);

bool lease_schedule_has_tasks(struct lease_schedule *s);

#endif /* SRC_KV_LEASE_SCHEDULE_H */
