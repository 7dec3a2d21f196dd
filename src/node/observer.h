/* Lets the program measure a node, for example for its metrics. The node and
 * its storage report their steps to an optional observer. */

#ifndef SRC_NODE_OBSERVER_H
#define SRC_NODE_OBSERVER_H

#include "src/base/common.h"

/* The comment on each event says what observe() gets as `value`. If there is no
 * comment, the value is 0. Durations are in nanoseconds. */
enum node_event {
    /* Index of the first new entry. Any entries that the log had from this
     * index on are being replaced. */
    NODE_LOG_CUT,
    NODE_APPENDED,  /* index of the last new entry */
    NODE_COMMITTED, /* index of the last entry to apply */
    NODE_APPLY_BEGINS,
    NODE_APPLY_ENDS,
    NODE_WRITE_BEGINS,
    NODE_WRITE_ENDS,
    NODE_SYNCED,           /* duration of a sync of the log */
    NODE_SNAPSHOT_WRITTEN, /* time that it took to save our snapshot */
};

struct node_observer {
    void *ctx;
    /* Called on the thread of the node. NULL if nobody observes the node. */
    void (*observe)(void *ctx, enum node_event e, uint64_t value);
};

static inline void observe(const struct node_observer *o, enum node_event e,
                           uint64_t value)
{
    if (o->observe != nullptr) {
        o->observe(o->ctx, e, value);
    }
}

#endif /* SRC_NODE_OBSERVER_H */
