/* The one way in which a command waits for a state of the cluster, such as a
 * new member's vote. The caller looks at the cluster in a loop, and we decide
 * how long it pauses, what the user sees meanwhile, and when it gives up:
 *
 *     struct await w = {.title = "waiting"};
 *
 *     do {
 *         rc = step(ctx, em);
 *     } while (may_change(rc) && await_again(&w, rc, em));
 *
 * A step returns ERR_PENDING if all is well, but the state has not been reached
 * yet. Its message says what is missing. A step must be safe to repeat.
 *
 * Commands that have to outlive the members they talk to use retry.h. */

#ifndef SRC_CLIENT_AWAIT_H
#define SRC_CLIENT_AWAIT_H

#include "src/base/buf.h"
#include "src/base/err.h"

/* Any field may be left 0. All times are those of platform_uptime_ms. */
struct await {
    /* Whenever the reason for waiting changes, we print it to stderr after this
     * title. NULL keeps us silent. */
    const char *title;
    struct buf *long_text; /* see error_text_print */
    uint64_t quiet_ms;     /* we only print a reason that has lasted so long */

    uint64_t until_ms; /* we give up at this time */
    /* We also give up if the steps have returned nothing but errors other than
     * ERR_PENDING for this long. */
    uint64_t patience_ms;
    unsigned pause_max_ms; /* replaces the longest pause, which is 300 ms */

    unsigned n_pauses; /* how often we have paused so far */

    /* Private to await.c. */
    unsigned pause_ms;
    uint64_t pending_ms; /* time of the first step, or the last ERR_PENDING */
    struct errmsg reason;
    uint64_t reason_ms; /* when `reason` last changed */
    bool is_printed;
};

/* Call this after a step has returned `rc`, with the message `why`. Returns
 * false if the step has succeeded, or if the time is up. Otherwise we pause,
 * and return true. */
MUST_CHECK bool await_again(struct await *w, int rc, const struct errmsg *why);

#endif /* SRC_CLIENT_AWAIT_H */
