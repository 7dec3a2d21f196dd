/* Each period raises or lowers one score (add_evidence). A leader uses it to
 * decide on a handover, and a follower to end its handicap. */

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

/* Count a period, and return whether there is enough evidence. A period without
 * any costs three, so that one outlier does not restart the minute. Each failed
 * transfer doubles the wait, because writes pause during a transfer. */
static bool add_evidence(struct placement *p, bool is_evidence)
{
    p->score = is_evidence ? p->score + 1 : p->score - min_u64(p->score, 3);
    return p->score >> p->n_tries >= SCORE_NEEDED;
}

/* Return the offer of the candidate, or UINT64_MAX if it has none or lags
 * behind. While the score is 0, the best voter becomes the candidate. */
static uint64_t candidate_offer(struct raftnode *rn, struct placement *p)
{
    uint64_t best = UINT64_MAX;
    struct raft_status st;

    rawnode_status(rn->raw, &st);
    for (size_t i = 0; i < st.n_progress; i++) {
        const struct raft_progress_status *m = &st.progress[i];
        struct hello h;

        if (m->id != rn->id && !m->is_learner && m->match >= p->last.commit &&
            (p->score == 0 || m->id == p->candidate) &&
            rn->peers.hello(rn->peers.ctx, m->id, &h) && h.offer_us > 0 &&
            h.offer_us + p->own.work_us < best) {
            p->candidate = m->id;
            best = h.offer_us + p->own.work_us; /* the work would move along */
        }
    }
    raft_status_release(&st);
    return best;
}

static bool is_far_less(uint64_t us, uint64_t than_us)
{
    return us <= than_us / 2 && us + NOTICEABLE_US <= than_us;
}

void placement_review(struct raftnode *rn, const struct placement_sample *s)
{
    struct placement *p = &rn->placement;
    uint64_t quorum_us =
        rn->cfg.level < CLUSTER_LEVEL_IDENTITY ? 0 : time_to_quorum(rn, s);
    const char *why;

    p->own = s->sync_us > 0 ? *s : p->own;
    if (p->last.term != rn->term) {
        p->score = p->n_tries = 0;
        /* Round trips do not show why a leader has failed (stall.h). */
        p->handicap_us = raftnode_is_leader(rn)           ? 0
                         : rn->now < rn->stall.away_until ? UINT32_MAX
                                                          : p->handicap_us;
    }
    uint64_t own_us = p->own.stall_us + max_u64(p->own.sync_us, quorum_us);
    /* An idle period shows nothing about the disk or the processor. */
    uint64_t shown_us = s->sync_us > 0 ? own_us : quorum_us;
    bool is_fit = quorum_us > 0 && p->own.sync_us > 0 && !rn->is_draining &&
                  raftnode_healthy(rn, &why) &&
                  !raftnode_distrusts(rn, rn->id) &&
                  !rawnode_transfer_pending(rn->raw);
    uint64_t us = is_fit ? candidate_offer(rn, p) : UINT64_MAX;

    if (!raftnode_is_leader(rn)) {
        if (add_evidence(p, shown_us >= p->handicap_us / 4 * 3)) {
            p->handicap_us = 0;
        }
    } else if (is_far_less(us, own_us) == is_far_less(us, shown_us) &&
               add_evidence(p, is_far_less(us, own_us))) {
        log_info(rn->lg,
                 "%s %" PRI_MEMBER ", which would commit in %.1f ms instead of "
                 "%.1f ms: this member waits %.1f ms for its disk, %.1f ms for "
                 "its processor, and %.1f ms for a majority",
                 p->chosen_term == rn->term
                     ? "move-leader prevents a handover to"
                     : "handing leadership to",
                 p->candidate, (double)us / 1e3, (double)own_us / 1e3,
                 (double)p->own.sync_us / 1e3, (double)p->own.stall_us / 1e3,
                 (double)quorum_us / 1e3);
        p->score = 0;
        p->n_tries++;
        if (p->chosen_term != rn->term) {
            p->handicap_us = own_us;
            rawnode_transfer_leader(rn->raw, p->candidate);
        }
    }
    p->offer_us = is_fit ? max_u64(own_us, p->handicap_us) : 0;
    p->last = core_state(rn).hard;
}
