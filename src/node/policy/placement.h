/* Moves leadership to a member that would commit much faster. Each member
 * offers in its hello the time that a commit would take if it led. A leader
 * hands over when one voter has offered half its own time or less for a minute.
 *
 * Leadership cannot go back and forth, even if the delay follows the leader,
 * because a former leader offers no less than the time at which it gave up, its
 * handicap. Only a leader that is twice as slow can choose it, and then gets
 * twice the handicap. A handicap ends when its member leads again, or has been
 * as slow for a minute without leading, so that leading was not the cause. */

#ifndef SRC_NODE_POLICY_PLACEMENT_H
#define SRC_NODE_POLICY_PLACEMENT_H

#include "src/node/raftnode.h"

#define PLACEMENT_PERIOD_MS 5000

/* Mean durations in one period. */
struct placement_sample {
    uint64_t sync_us;  /* 0 if the log was not synced */
    uint64_t stall_us; /* time for which new input waits for the event loop */
    uint64_t work_us;  /* part of stall_us in which this process was running */
    uint64_t (*round_trip_us)(void *ctx, uint64_t id); /* 0: not connected */
    void *ctx;
};

struct placement {
    struct placement_sample own;    /* of the last period with a sync */
    uint64_t offer_us, handicap_us; /* no offer: this node must not be chosen */
    uint64_t chosen_term; /* term for which an operator has chosen this node */
    struct hard_state last; /* term and commit index after the last period */
    uint64_t candidate;     /* member that `score` refers to on a leader */
    uint64_t score;         /* periods with evidence, less those without */
    unsigned n_tries;       /* decisions to hand over in this term */
};

/* End a period. Without these calls, a node neither hands over nor offers. */
void placement_review(struct raftnode *rn, const struct placement_sample *s);

#endif /* SRC_NODE_POLICY_PLACEMENT_H */
