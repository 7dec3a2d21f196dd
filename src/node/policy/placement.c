/* Each period raises or lowers a score. A leader counts the periods in which
 * another voter would have been much faster. A former leader counts those in
 * which it was still slow. */

#include "src/node/policy/placement.h"

#include "proto/hello.h"
#include "src/base/bounds.h"
#include "src/node/state.h"

#define NOTICEABLE_US 10000 /* least gain that is worth a transfer */
#define SCORE_NEEDED  (60000 / PLACEMENT_PERIOD_MS + 1) /* spans a minute */

/* Return the time until enough other voters for a quorum would acknowledge an
 * entry of this node, or 0 if too few are connected. */
static uint64_t time_to_quorum(const struct raftnode *rn,
                               const struct placement_sample *s)
{
    const struct id_list *voters = &rn->conf_state.voters;
    uint64_t sorted[MEMBERS_MAX + 1] = {0}; /* the times begin at index 1 */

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

/* Count a period, and return whether there is enough evidence to act. A period
 * without evidence lowers the score by three instead of clearing it, so that
 * one outlier does not restart the minute. Each failed transfer doubles the
 * score that is needed, because writes pause during a transfer. */
static bool add_evidence(struct placement *p, bool is_evidence)
{
    if (is_evidence) {
        p->score++;
    } else {
        p->score -= min_u64(p->score, 3);
    }
    return p->score >> p->n_tries >= SCORE_NEEDED;
}

/* How long a commit takes, or would take, if this node leads. */
struct commit_time {
    uint64_t quorum_us; /* result of time_to_quorum */
    uint64_t total_us;  /* with the last known delays of disk and processor */
    /* The part of total_us that was measured in this period. An idle period
     * shows nothing about the disk or the processor. */
    uint64_t measured_us;
};

static struct commit_time estimate_commit(const struct raftnode *rn,
                                          const struct placement_sample *s)
{
    const struct placement_sample *own = &rn->placement.own;
    struct commit_time t = {0};

    if (rn->cfg.level >= CLUSTER_LEVEL_IDENTITY) {
        t.quorum_us = time_to_quorum(rn, s);
    }
    t.total_us = own->stall_us + max_u64(own->sync_us, t.quorum_us);
    t.measured_us = s->sync_us > 0 ? t.total_us : t.quorum_us;
    return t;
}

/* Return whether this node may offer to lead, or give its leadership away. */
static bool takes_part(const struct raftnode *rn, const struct commit_time *t)
{
    const char *why;

    if (t->quorum_us == 0 || rn->placement.own.sync_us == 0) {
        return false; /* its own time is unknown */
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
    /* The work of this leader's processor would move to the member. */
    return h.offer_us + p->own.work_us;
}

/* Return the offer of the candidate. As long as there is no evidence for a
 * candidate, the voter with the best offer takes its place. */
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

    /* If only old measurements make this node the slower one, the period counts
     * neither for nor against the candidate. */
    if (is_slower && !is_far_less(offer_us, t->measured_us)) {
        return;
    }
    if (add_evidence(&rn->placement, is_slower)) {
        yield_to_candidate(rn, t, offer_us);
    }
}

/* --- all members --- */

/* End the handicap of a former leader that is nearly as slow without leading.
 */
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
        /* This node could not send entries as the leader (stall.h). Its round
         * trips do not show that, so it must not be chosen by them. */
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
