/* Records what a raft node does, as events of etcd's TLA+ specification. The
 * specification's module Traceetcdraft checks them.
 *
 * The raft core itself writes no events. The caller copies the state of the
 * node before and after each call, and events_between derives the events from
 * the difference. This requires asynchronous storage writes, with which each
 * step of the core is a separate call.
 *
 * Counterpart: etcd-io/raft state_trace.go. */

#ifndef TESTS_FOREIGN_TLA_EVENTS_H
#define TESTS_FOREIGN_TLA_EVENTS_H

#include "src/raft/raft_internal.h"

/* State of a node that the specification also has. */
struct view {
    uint64_t term;
    uint64_t vote;
    uint64_t commit;
    uint64_t last; /* last index of the log */
    /* A pre-candidate keeps its previous role here. */
    enum raft_role role;
    struct conf_state members; /* owned */
    size_t n_msgs;             /* lengths of the two queues of the node */
    size_t n_msgs_after_append;
};

/* Copy the state of a node. `before` is the previous copy. */
struct view view_take(const struct raft *r, const struct view *before);
void view_release(struct view *v);

/* Write a TLA+ module with the events. events_count returns their number so
 * far. */
void events_begin(void);
size_t events_count(void);
void events_end(void);

/* Write the event for the start of a node. */
void event_start(const struct raft *r, const struct view *now);

/* Write the event for a Ready. The caller must store the Ready before the next
 * event. */
void event_ready(const struct raft *r, const struct view *now);

/* Write the events between two views. `m` is the message that the node has
 * processed in between, or NULL. For an applied membership change, `m` is its
 * MsgStorageApply. */
void events_between(const struct raft *r, const struct view *before,
                    const struct view *now, const struct raft_message *m);

#endif /* TESTS_FOREIGN_TLA_EVENTS_H */
