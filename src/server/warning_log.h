/* Tells the log and the events (src/node/events.h) when a warning begins or
 * ends. This is how every warning gets there, so it has the same words as in
 * /status. The code that finds a problem only has to list it. */

#ifndef SRC_SERVER_WARNING_LOG_H
#define SRC_SERVER_WARNING_LOG_H

#include "src/base/warning.h"

struct raftnode;

/* A measurement can hover around its threshold. So we tell of a kind of warning
 * at most once in this time. */
#define WARNING_QUIET_MS 60000

/* Initialize this with {}. */
struct warning_log {
    /* The warnings that we have told of, in their latest words. */
    struct warning_list told;
    uint64_t quiet_until_ms[N_WARNING_CODES];
};

/* Compare the warnings that apply `now` with those that we have told of, and
 * tell what is new. A warning is no news just because its numbers change.
 * `now_ms` comes from a monotonic clock. Takes ownership of `now`.
 *
 * Returns the kinds that have begun, with the bit 1 << code for each. */
uint64_t warning_log_tell(struct warning_log *news, const struct raftnode *rn,
                          struct warning_list now, uint64_t now_ms);

void warning_log_release(struct warning_log *news);

#endif /* SRC_SERVER_WARNING_LOG_H */
