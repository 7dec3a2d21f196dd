/* A future lets a thread wait for the result of a request
 * (etcdraft_member_await).
 *
 * A future is shared by its call (struct call) and the waiting thread. Normally
 * the call stores the result, and the thread then frees the future. If the
 * thread gives up first, it marks the future as abandoned, and the call frees
 * it.
 *
 * We give every future a result before we free its member. So if you hold a
 * future's lock and it has no result yet, the member is still safe to use. */

#ifndef SRC_LIB_MEMBER_FUTURE_H
#define SRC_LIB_MEMBER_FUTURE_H

#include "src/lib/member/state.h"

struct etcdraft_member_future {
    struct etcdraft_member *m;
    unsigned n_forks; /* member_count_forks() at creation */
    bool is_read;     /* the request cannot change anything */
    /* When the previous attempt ended, or when the request was made if this is
     * the first attempt. */
    uint64_t began_ns;

    uv_mutex_t lock; /* protects the fields below */
    uv_cond_t has_result;
    struct etcdraft_member_result *result; /* NULL until the call has ended */
    uint64_t until_ns;      /* when the wait times out, or UINT64_MAX */
    bool is_in_flight;      /* an attempt is in progress */
    bool is_uncertain;      /* an earlier attempt may have taken effect */
    bool is_abandoned;      /* the waiting thread has given up */
    struct errmsg last_why; /* why the last attempt failed, or "" */
};

/* Return a nonzero number that identifies the calling thread. Numbers are never
 * reused within a process. */
uintptr_t future_thread_number(void);

/* Create a future for a new call whose `done` is ETCDRAFT_MEMBER_FUTURE. We
 * hand it to the program by storing it where c->ctx points. */
void future_attach(struct call *c);

/* Call this before each attempt. Returns false if the waiting thread has given
 * up. The attempt must not start then, because we may already have told the
 * program ETCDRAFT_MEMBER_NOT_DONE. */
bool future_begin_attempt(struct etcdraft_member_future *f);

/* Call this if the member will not complete `c`. The waiting thread gets
 * ETCDRAFT_MEMBER_ENDED, or ETCDRAFT_MEMBER_UNKNOWN if the request may have
 * taken effect. We then clear c->future and c->done. Does nothing if `c` has no
 * future. */
void future_detach(struct call *c, const char *why);

#endif /* SRC_LIB_MEMBER_FUTURE_H */
