/* Checks that no lease ends later than docs/guarantees.md allows (I35).
 *
 * Faults can delay a revocation indefinitely, so we cannot simply check when
 * the lease ends. Instead we check three rules about the leader's countdown.
 * Together they ensure that a new leader extends a lease by at most half of its
 * TTL:
 *
 *   1. A leader starts from the remaining time that was last logged, in any
 *      term, and counts down in real time.
 *   2. The logged time lags behind the countdown by at most half of the TTL.
 *   3. A leader tries to revoke a lease at the first tick after it expires. */

#include <inttypes.h>

#include "src/kv/lease_schedule.h"
#include "src/machine/state.h"
#include "tests/sim/check_internal.h"

#define ROUNDING_MS 2

static uint64_t logged_left_ms(const struct state_lease *lease)
{
    return lease->logged_ms == 0 ? lease->ttl * 1000 : lease->logged_ms;
}

static void check_deadline(struct checker *k, const struct sim_node *n,
                           struct state_lease *lease, uint64_t left_ms)
{
    uint64_t now_ms = *k->now / 1000;
    /* The simulated clients renew no private leases. */
    bool may_be_renewed =
        !lease->is_private && logged_left_ms(lease) == lease->ttl * 1000;

    if (may_be_renewed || lease->deadline_term != raft_of(n)->term) {
        lease->deadline_term = may_be_renewed ? 0 : raft_of(n)->term;
        lease->deadline_ms = now_ms + logged_left_ms(lease);
    }
    uint64_t allowed_ms = max_u64(lease->deadline_ms, now_ms) - now_ms;

    if (left_ms > allowed_ms + ROUNDING_MS) {
        checker_fail(k, "I35",
                     "leader %d gives lease %" PRIi64 " another %" PRIu64
                     " ms, but only %" PRIu64 " ms are left",
                     (int)n->id, lease->id, left_ms, allowed_ms);
    }
}

/* Return whether the leader has nothing on its way, although it could propose
 * entries. */
static bool has_logged_all(const struct sim_node *n)
{
    const struct raft *r = raft_of(n);
    bool can_propose = r->lead_transferee == RAFT_NONE &&
                       tracker_progress(&r->trk, r->id) != NULL;

    return can_propose && raft_log_last_index(&r->log) == n->node->applied;
}

static void check_logged_time(struct checker *k, const struct sim_node *n,
                              const struct state_lease *lease, uint64_t left_ms)
{
    /* The client may have given up its renewal after the entry was proposed. */
    bool is_renewal = lease->logged_ms == lease->ttl * 1000;

    if (!has_logged_all(n) || is_renewal) {
        return;
    }
    if (logged_left_ms(lease) > left_ms + lease->ttl * 1000 / 2 + ROUNDING_MS) {
        checker_fail(k, "I35",
                     "lease %" PRIi64 " has %" PRIu64
                     " ms left at leader %d, but %" PRIu64 " ms in the log",
                     lease->id, left_ms, (int)n->id, logged_left_ms(lease));
    }
}

static void check_lease(struct checker *k, const struct sim_node *n,
                        struct state_lease *lease)
{
    const struct kv_machine *m = machine_of(n->node);
    uint64_t now_ms = clocks_steady_ms(m);
    const struct lease_timer *timer = kvstore_lease_timer(m->store, lease->id);

    if (timer == NULL) {
        checker_fail(k, "I35", "leader %d has lost the lease %" PRIi64,
                     (int)n->id, lease->id);
        return;
    }
    uint64_t end_ms = timer->end;

    if (end_ms == UINT64_MAX) {
        if (has_logged_all(n)) {
            checker_fail(k, "I35", "leader %d does not revoke lease %" PRIi64,
                         (int)n->id, lease->id);
        }
        return;
    }
    if (end_ms <= now_ms) {
        checker_fail(k, "I35", "leader %d keeps the expired lease %" PRIi64,
                     (int)n->id, lease->id);
    }
    check_deadline(k, n, lease, end_ms - now_ms);
    check_logged_time(k, n, lease, end_ms - now_ms);
}

void checker_leases(struct checker *k, const struct sim_node *n)
{
    const struct raftnode *rn = n->node;
    bool counts_down = raft_of(n)->role == RAFT_LEADER &&
                       machine_of(rn)->lease_clock.term == raft_of(n)->term &&
                       !raftnode_is_ending(rn);

    if (!counts_down || rn->applied != k->committed) {
        return;
    }
    for (size_t i = 0; i < k->state.n_leases; i++) {
        check_lease(k, n, &k->state.leases[i]);
    }
}
