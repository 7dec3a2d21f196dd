/* Measures how long the node takes to commit, apply and sync entries, for
 * /metrics. The node only reports events (src/node/observer.h), and we take the
 * time between them. */

#ifndef SRC_SERVER_LATENCY_METRICS_H
#define SRC_SERVER_LATENCY_METRICS_H

#include "src/base/histogram.h"
#include "src/node/observer.h"

/* We time at most this many uncommitted appends at once. */
#define LATENCY_METRICS_MARKS 64

struct latency_metrics {
    uint64_t (*now_ns)(void);  /* a monotonic clock */
    struct histogram commit;   /* time from local append to commit */
    struct histogram apply;    /* time to apply a batch of entries */
    struct histogram sync;     /* time to sync the log */
    struct histogram snapshot; /* time to write a snapshot file */
    uint64_t apply_began_ns;
    uint64_t write_began_ns; /* when the current log write began, or 0 */

    /* A ring buffer of the appends that are not yet committed, oldest first.
     * For each, we keep the index of its last entry and the time. */
    struct {
        uint64_t index;
        uint64_t at_ns;
    } marks[LATENCY_METRICS_MARKS];
    size_t first_mark;
    size_t n_marks;
};

void latency_metrics_init(struct latency_metrics *t);

/* Return an observer that records a node's events in `t`. */
struct node_observer latency_metrics_observer(struct latency_metrics *t,
                                              uint64_t (*now_ns)(void));

#endif /* SRC_SERVER_LATENCY_METRICS_H */
