/* The warnings (src/base/warning.h) that come from the figures of this node: a
 * limit that is nearly reached, a state that lasts, or an event that repeats.
 * Does no I/O. */

#ifndef SRC_MODULES_PAGES_WARNINGS_H
#define SRC_MODULES_PAGES_WARNINGS_H

#include "src/base/member_name.h"
#include "src/base/warning.h"

/* Time for which an event causes a warning. */
#define WARNING_MINUTES 15

/* Numbers of events since the start of the node. */
struct warning_counts {
    uint64_t errors; /* lines in the log */
    uint64_t failed_snapshots;
    uint64_t failed_writes;
    uint64_t leader_changes;
    uint64_t refused_clients; /* because they held too much memory */
    uint64_t syncs;
    uint64_t slow_syncs; /* syncs that took longer than WARNING_SYNC_MS */
};
#define WARNING_SYNC_MS 500

/* The present state of a node. A limit is 0 if there is none. */
struct warning_facts {
    struct warning_counts counts;
    uint64_t connections;
    uint64_t connection_limit;
    uint64_t pending_writes;
    uint64_t disconnected; /* id of a member without a connection, or 0 */
    struct member_name disconnected_name;
    bool is_memory_short;
    bool is_corrupt; /* this member has the alarm CORRUPT */
};

/* The facts of the last minutes. Initialize this with {0}. */
struct warnings {
    struct warning_facts samples[WARNING_MINUTES]; /* newest first */
    uint64_t minute; /* uptime at the newest sample */
};

/* Record the facts at the beginning of a later `minute` of the uptime. */
void warnings_sample(struct warnings *w, const struct warning_facts *now,
                     uint64_t minute);

/* Add the warnings that apply now. */
void warnings_from_facts(const struct warnings *w,
                         const struct warning_facts *now,
                         struct warning_list *list);

#endif /* SRC_MODULES_PAGES_WARNINGS_H */
