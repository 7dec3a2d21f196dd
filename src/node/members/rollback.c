/* Detects that our disk was rolled back, for example to an old image of the
 * machine. We could then help to elect a leader that is missing committed
 * writes.
 *
 * Each node reports the highest committed index on its disk. Its log can never
 * become shorter than that. Its peers remember the index, and send it back in
 * their hellos. A hello comes before any message on a connection, so we notice
 * the loss before we vote for such a peer, or count its vote.
 *
 * Indexes can only be compared between nodes that share a history. So with
 * --members, we ignore them until the peer is admitted (admission.h). */

#include "src/node/members/state.h"

/* Remember the commit index that the peer `id` has reported, so that we can
 * send it back in our hellos. If the table is full, we evict a node that does
 * not vote. */
static void remember_kept(struct raftnode *rn, uint64_t id, uint64_t kept)
{
    struct hello_peers *p = &rn->members->peers;
    size_t i = 0;

    while (i < HELLO_AWAITS_MAX && p->ids[i] != 0 && p->ids[i] != id) {
        i++;
    }
    for (size_t k = 0; i == HELLO_AWAITS_MAX && k < HELLO_AWAITS_MAX; k++) {
        i = id_list_contains(&rn->conf_state.voters, p->ids[k]) ? i : k;
    }
    if (i < HELLO_AWAITS_MAX) {
        p->kept[i] = max_u64(p->ids[i] == id ? p->kept[i] : 0, kept);
        p->ids[i] = id;
    }
}

struct kept_indexes rollback_read_hello(const struct raftnode *rn,
                                        const struct hello *h)
{
    struct kept_indexes kept = {0};

    if (cluster_identity_has_id(&h->cluster)) {
        kept.its = h->kept;
    }
    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        if (h->peers.ids[i] == rn->id) {
            kept.ours = max_u64(kept.ours, h->peers.kept[i]);
        }
    }
    return kept;
}

bool rollback_has_happened(const struct raftnode *rn, struct kept_indexes kept)
{
    return kept.ours > memory_storage_last_index(&rn->log);
}

void rollback_check(struct raftnode *rn, uint64_t id, struct kept_indexes kept)
{
    static const char text[] = "this disk was set back, or has lost data: "
                               "another member has seen a longer log here";

    if (kept.its > 0 && roster_has(&rn->roster, id)) {
        remember_kept(rn, id, kept.its);
    }
    if (!rollback_has_happened(rn, kept)) {
        return;
    }
    if (rn->cfg.seat.list != 0) {
        raftnode_fail_with_advice(rn, SITUATION_ENTRIES_LOST, "%s", text);
    } else if (!rn->membership.is_joining && !rn->members->was_set_back) {
        rn->members->was_set_back = true;
        log_warn(rn->lg, "%s", text);
    }
}
