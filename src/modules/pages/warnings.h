/* The field `warnings` of /status: what an operator should change before the
 * cluster fails. `raftexample status` and the web pages show these lines, so
 * that they reach operators without Prometheus.
 *
 * The thresholds are those of docs/monitoring/alerts.yml. Modules add their own
 * lines (module.warnings). Does no I/O. */

#ifndef SRC_MODULES_PAGES_WARNINGS_H
#define SRC_MODULES_PAGES_WARNINGS_H

#include "src/base/buf.h"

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
    uint64_t data_bytes;
    uint64_t data_limit;
    uint64_t connections;
    uint64_t connection_limit;
    uint64_t pending_writes;
    uint64_t disconnected; /* id of a member without a connection, or 0 */
    bool is_disk_full;
    bool is_memory_short;
    bool has_space_alarm; /* NOSPACE, for any member */
    bool is_corrupt;      /* this member has the alarm CORRUPT */
};

/* The facts of the last minutes. Initialize this with {0}. */
struct warnings {
    struct warning_facts samples[WARNING_MINUTES]; /* newest first */
    uint64_t minute; /* uptime at the newest sample */
};

/* Record the facts at the beginning of a later `minute` of the uptime. */
void warnings_sample(struct warnings *w, const struct warning_facts *now,
                     uint64_t minute);

/* Append a line for each warning. */
void warnings_put(const struct warnings *w, const struct warning_facts *now,
                  struct buf *lines);

#endif /* SRC_MODULES_PAGES_WARNINGS_H */
