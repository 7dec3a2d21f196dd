/* Futures: requests for whose result a thread waits (etcdraft_member_await).
 *
 * A future has two owners: its call, and the thread that waits. Normally the
 * call stores the result, and the thread then frees the future. If the thread
 * gives up first, it marks the future as abandoned, and the call frees it.
 *
 * A member gives each of its futures a result before it is freed. Whoever holds
 * the lock of a future without a result can therefore use the member. */

#ifndef SRC_LIB_MEMBER_FUTURE_H
#define SRC_LIB_MEMBER_FUTURE_H

#include "src/lib/member/state.h"

struct etcdraft_member_future {
    struct etcdraft_member *m;
    unsigned n_forks;  /* member_count_forks when the request was made */
    bool is_read;      /* the request never has an effect */
    uint64_t began_ns; /* end of the previous attempt, or time of the request */

    uv_mutex_t lock; /* protects the fields below */
    uv_cond_t has_result;
    struct etcdraft_member_result *result; /* NULL until the call has ended */
    uint64_t until_ns; /* deadline of the wait; UINT64_MAX if there is none */
    bool is_in_flight; /* an attempt has begun, and has not ended */
    bool is_uncertain; /* an attempt has ended with an unknown outcome */
    bool is_abandoned; /* etcdraft_member_await has returned without a result */
    struct errmsg last_why; /* why the previous attempt has failed, or "" */
};

/* Return a number from 1 that no other thread of this process has had. */
uintptr_t future_thread_number(void);

/* Replace ETCDRAFT_MEMBER_FUTURE in a new call by a future, and store the
 * future where c->ctx points. */
void future_attach(struct call *c);

/* Record that an attempt begins. Returns false if the future is abandoned. The
 * attempt must not begin then, because the program may have received
 * ETCDRAFT_MEMBER_NOT_DONE. */
bool future_begin_attempt(struct etcdraft_member_future *f);

/* End the wait for a call that the member will not complete, with
 * ETCDRAFT_MEMBER_ENDED or ETCDRAFT_MEMBER_UNKNOWN. The call then has no future
 * and no `done`. Does nothing if it has no future. */
void future_detach(struct call *c, const char *why);

#endif /* SRC_LIB_MEMBER_FUTURE_H */
