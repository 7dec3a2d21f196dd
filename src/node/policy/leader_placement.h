/* Decides when a leader hands over to a member that would commit much faster.
 *
 * Each member estimates how long a commit would take if it were the leader, and
 * sends this *offer* in its hello. If a voter offers half of our commit time or
 * less for a whole minute, we hand over to it.
 *
 * A member may be slow only because it carries the load of leading. Leadership
 * would then go back and forth. To prevent this, we remember our commit time
 * when we hand over, and never offer less than this *handicap*. So we only get
 * leadership back if the new leader is twice as slow as we were. We drop the
 * handicap when we lead again. We also drop it if we are just as slow for a
 * minute as a follower, because then leading was not the cause. */

#ifndef SRC_NODE_POLICY_LEADER_PLACEMENT_H
#define SRC_NODE_POLICY_LEADER_PLACEMENT_H

#include "src/node/raftnode.h"

#define PLACEMENT_PERIOD_MS 5000

/* Average timings over one period of PLACEMENT_PERIOD_MS. */
struct placement_sample {
    uint64_t sync_us;  /* time per sync of the log; 0 if there was none */
    uint64_t stall_us; /* how long new input waited for the event loop */
    /* The part of stall_us during which our process was using the CPU. */
    uint64_t work_us;
    /* Returns the round trip time to a member, or 0 if it is not connected. */
    uint64_t (*round_trip_us)(void *ctx, uint64_t id);
    void *ctx;
};

struct placement {
    /* Our timings from the last period in which we synced the log. */
    struct placement_sample own;
    /* The commit time that we offer, or 0 if we do not want to lead. */
    uint64_t offer_us;
    uint64_t handicap_us; /* we never offer less than this */
    /* The term for which an operator has chosen us as the leader. */
    uint64_t chosen_term;
    uint64_t commit; /* commit index at the end of the last period */
    /* The term and role for which we are keeping `score`. We start over when
     * either changes. */
    uint64_t term;
    bool has_led;
    uint64_t candidate; /* the member that we consider handing over to */
    uint64_t score;     /* evidence collected so far; see add_evidence */
    unsigned n_tries;   /* how often we chose to hand over in this term */
};

/* Call this at the end of each period with its timings. If it is never called,
 * we make no offers and never hand over for speed. */
void placement_review(struct raftnode *rn, const struct placement_sample *s);

#endif /* SRC_NODE_POLICY_LEADER_PLACEMENT_H */
