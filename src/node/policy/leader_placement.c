/* Moves leadership to a much faster member (see leader_placement.h).
 *
 * We collect evidence in a score, which goes up or down after each period. As
 * the leader, we count the periods in which another voter would have been much
 * faster. As a former leader, we count the periods in which we were still
 * slow. */

#include "src/node/policy/leader_placement.h"

#include "proto/peer_hello.h"
#include "src/base/bounds.h"
#include "src/node/state.h"

/* We do not hand over to gain less than this per commit. */
#define NOTICEABLE_US 10000
/* It takes a minute of evidence to reach this score. */
#define SCORE_NEEDED (60000 / PLACEMENT_PERIOD_MS + 1)

/* Estimate how long it would take until enough other voters have acknowledged
 * one of our entries to form a quorum. Returns 0 if too few are connected. */
static uint64_t time_to_quorum(const struct raftnode *rn,
                               const struct placement_sample *s)
{
    const struct id_list *voters = &rn->conf_state.voters;
    uint64_t sorted[MEMBERS_MAX + 1] = {}; /* index 0 is unused */

    for (size_t i = 0, n = 0; i < voters->n; i++) {
        uint64_t us = s->round_trip_us(s->ctx, voters->ids[i]);
        struct hello h;

        if (us > 0 && rn->peers.hello(rn->peers.ctx, voters->ids[i], &h)) {
            size_t at = ++n;

            for (us += h.delay_us; sorted[at - 1] > us; at--) {
                sorted[at] = sorted[at - 1];
            }
            sorted[at] = us;
        }
    }
    return sorted[voters->n / 2];
}

/* Update the score for one period, and return whether it is high enough to act.
 * A period without evidence costs three points instead of resetting the score,
 * so that one outlier does not restart the minute. After each failed transfer
 * we require twice the score, because writes pause during a transfer. */
static bool add_evidence(struct placement *p, bool is_evidence)
{
    if (is_evidence) {
        p->score++;
    } else {
        p->score -= min_u64(p->score, 3);
    }
    return p->score >> p->n_tries >= SCORE_NEEDED;
}

/* Our estimate of how long a commit takes with us as the leader. */
struct commit_time {
    uint64_t quorum_us; /* result of time_to_quorum */
    uint64_t total_us;  /* adds our last known disk and CPU delays */
    /* Like total_us, but only counting what we measured in this period. If we
     * were idle, that is just quorum_us, because we learned nothing about our
     * disk or CPU. */
    uint64_t measured_us;
};

static struct commit_time estimate_commit(const struct raftnode *rn,
                                          const struct placement_sample *s)
{
    const struct placement_sample *own = &rn->placement.own;
    struct commit_time t = {};

    if (rn->cfg.level >= CLUSTER_LEVEL_IDENTITY) {
        t.quorum_us = time_to_quorum(rn, s);
    }
    t.total_us = own->stall_us + max_u64(own->sync_us, t.quorum_us);
    t.measured_us = s->sync_us > 0 ? t.total_us : t.quorum_us;
    return t;
}

/* Return whether we are in a state to make an offer, or to hand over to a
 * faster member. */
static bool takes_part(const struct raftnode *rn, const struct commit_time *t)
{
    const char *why;

    if (t->quorum_us == 0 || rn->placement.own.sync_us == 0) {
        return false; /* we cannot estimate our commit time */
    }
    if (rn->is_draining || rawnode_transfer_pending(rn->raw)) {
        return false;
    }
    return raftnode_healthy(rn, &why) && !raftnode_distrusts(rn, rn->id);
}

/* --- the leader --- */

#define NO_OFFER UINT64_MAX

/* Return how long a commit would take if the member `id` led, or NO_OFFER if it
 * does not vote, lags behind or has made no offer. */
static uint64_t offer_of(const struct raftnode *rn, uint64_t id)
{
    const struct placement *p = &rn->placement;
    struct raft_progress_status pr = rawnode_progress_of(rn->raw, id);
    struct hello h;

    if (id == rn->id || pr.is_learner || pr.match < p->commit) {
        return NO_OFFER;
    }
    if (!rn->peers.hello(rn->peers.ctx, id, &h) || h.offer_us == 0) {
        return NO_OFFER;
    }
    /* Add the CPU work that we do as the leader, because the member would have
     * to take it over. */
    return h.offer_us + p->own.work_us;
}

/* Return the offer from the member that we consider handing over to. While the
 * score is 0, we are free to switch, and pick the voter with the best offer. */
static uint64_t candidate_offer(struct raftnode *rn)
{
    struct placement *p = &rn->placement;
    uint64_t best = NO_OFFER;

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;
        uint64_t offer = offer_of(rn, id);

        if (offer < best && (p->score == 0 || id == p->candidate)) {
            p->candidate = id;
            best = offer;
        }
    }
    return best;
}

static bool is_far_less(uint64_t us, uint64_t than_us)
{
    return us <= than_us / 2 && us + NOTICEABLE_US <= than_us;
}

static void yield_to_candidate(struct raftnode *rn, const struct commit_time *t,
                               uint64_t offer_us)
{
    struct placement *p = &rn->placement;
    bool is_chosen = p->chosen_term == rn->term;

    ASSERT(offer_us != NO_OFFER);
    log_info(rn->lg,
             "%s %s, which would commit in %.1f ms instead of "
             "%.1f ms: this member waits %.1f ms for its disk, %.1f ms for "
             "its processor, and %.1f ms for a majority",
             is_chosen ? "move-leader prevents a handover to"
                       : "choosing member",
             raftnode_name(rn, p->candidate).text, (double)offer_us / 1e3,
             (double)t->total_us / 1e3, (double)p->own.sync_us / 1e3,
             (double)p->own.stall_us / 1e3, (double)t->quorum_us / 1e3);
    p->score = 0;
    p->n_tries++;
    if (!is_chosen) {
        p->handicap_us = t->total_us;
        (void)handover_begin(rn, HANDOVER_FASTER, p->candidate);
    }
}

static void review_as_leader(struct raftnode *rn, const struct commit_time *t,
                             uint64_t offer_us)
{
    bool is_slower = is_far_less(offer_us, t->total_us);

    /* If we only look slower because of old measurements, leave the score as it
     * is. */
    if (is_slower && !is_far_less(offer_us, t->measured_us)) {
        return;
    }
    if (add_evidence(&rn->placement, is_slower)) {
        yield_to_candidate(rn, t, offer_us);
    }
}

/* --- all members --- */

/* If we have been nearly as slow as a follower as we were as the leader,
 * leading was not the cause, so drop our handicap. */
static void review_as_follower(struct placement *p, const struct commit_time *t)
{
    if (add_evidence(p, t->measured_us >= p->handicap_us / 4 * 3)) {
        p->handicap_us = 0;
    }
}

static void restart_scoring(struct raftnode *rn)
{
    struct placement *p = &rn->placement;

    p->term = rn->term;
    p->has_led = raftnode_is_leader(rn);
    p->score = 0;
    p->n_tries = 0;
    if (raftnode_is_leader(rn)) {
        p->handicap_us = 0;
    } else if (rn->now < rn->stall.away_until) {
        /* We stepped down because our entries did not get through
         * (stalled_leader.h). Round trip times do not reveal that problem, so
         * make sure that our offer never wins. */
        p->handicap_us = UINT32_MAX;
    }
}

void placement_review(struct raftnode *rn, const struct placement_sample *s)
{
    struct placement *p = &rn->placement;

    if (s->sync_us > 0) {
        p->own = *s;
    }
    if (p->term != rn->term || p->has_led != raftnode_is_leader(rn)) {
        restart_scoring(rn);
    }
    struct commit_time t = estimate_commit(rn, s);
    bool is_fit = takes_part(rn, &t);

    if (raftnode_is_leader(rn)) {
        review_as_leader(rn, &t, is_fit ? candidate_offer(rn) : NO_OFFER);
    } else {
        review_as_follower(p, &t);
    }
    p->offer_us = is_fit ? max_u64(t.total_us, p->handicap_us) : 0;
    p->commit = core_state(rn).hard.commit;
}
