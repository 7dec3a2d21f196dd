/* Derives warnings (src/base/warning.h) from this node's statistics. We warn if
 * a limit is nearly reached, if a bad state persists, or if a bad event keeps
 * happening. This code does no I/O. */

#ifndef SRC_MODULES_PAGES_WARNINGS_H
#define SRC_MODULES_PAGES_WARNINGS_H

#include "src/base/member_name.h"
#include "src/base/warning.h"

/* An event counts towards a warning for this many minutes. */
#define WARNING_MINUTES 15

/* How often each event has happened since the node started. */
struct warning_counts {
    uint64_t errors; /* errors logged */
    uint64_t failed_snapshots;
    uint64_t failed_writes;
    uint64_t leader_changes;
    uint64_t refused_clients; /* clients refused for holding too much memory */
    uint64_t syncs;
    uint64_t slow_syncs; /* syncs that took longer than WARNING_SYNC_MS */
};
#define WARNING_SYNC_MS 500

/* The node's state at one moment. A limit of 0 means no limit. */
struct warning_facts {
    struct warning_counts counts;
    uint64_t connections;
    uint64_t connection_limit;
    uint64_t pending_writes;
    uint64_t disconnected; /* id of a member that we cannot reach, or 0 */
    struct member_name disconnected_name;
    bool is_corrupt; /* this member has a CORRUPT alarm */
};

/* One sample of the node's state for each of the last few minutes. Initialize
 * this with {}. */
struct warnings {
    struct warning_facts samples[WARNING_MINUTES]; /* newest first */
    uint64_t minute; /* uptime in minutes at the newest sample */
};

/* Record `now` as the sample for `minute`, which is the uptime in minutes. It
 * must be later than w->minute. */
void warnings_sample(struct warnings *w, const struct warning_facts *now,
                     uint64_t minute);

/* Add the warnings that apply now. */
void warnings_from_facts(const struct warnings *w,
                         const struct warning_facts *now,
                         struct warning_list *list);

#endif /* SRC_MODULES_PAGES_WARNINGS_H */
