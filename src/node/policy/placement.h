/* Decides when a leader hands over to a member that would commit much faster.
 *
 * Each member sends an *offer* in its hello: the time that a commit would take
 * if it led. A leader hands over when one voter has offered at most half of the
 * leader's time for a minute.
 *
 * The load of leading may itself be what makes a member slow. Leadership would
 * then go back and forth. To prevent this, a former leader never offers less
 * than its *handicap*, the time that its commits took when it handed over. So
 * leadership returns only from a leader that is twice as slow. The handicap
 * ends when the member leads again, or when it has been just as slow for a
 * minute as a follower, which shows that leading was not the cause. */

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
    struct placement_sample own; /* the last period that had a sync */
    uint64_t offer_us;           /* 0 if this node must not be chosen */
    uint64_t handicap_us;        /* lower limit of offer_us */
    uint64_t chosen_term; /* term for which an operator has chosen this node */
    uint64_t commit;      /* commit index after the last period */
    /* The score is valid for one term and one role. */
    uint64_t term;
    bool has_led;
    uint64_t candidate; /* member that `score` refers to on a leader */
    uint64_t score;     /* periods with evidence, less those without */
    unsigned n_tries;   /* decisions to hand over in this term */
};

/* End a period. Without these calls, a node neither hands over nor offers. */
void placement_review(struct raftnode *rn, const struct placement_sample *s);

#endif /* SRC_NODE_POLICY_PLACEMENT_H */
