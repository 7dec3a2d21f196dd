/* Detects that the disk of this node was set back, for example to an image of
 * its machine. The node could then help to elect a leader that lacks writes.
 *
 * Each node reports the highest committed index on its disk, before which its
 * log never ends again. Its peers remember the number, and return it in their
 * hellos. A hello precedes the messages of its connection, so the node notices
 * the loss before it votes for such a peer, or counts its vote. */

#include "src/node/members/state.h"

/* Use the place of this peer, a free one, or that of a node without a vote. */
static void remember_kept(struct raftnode *rn, const struct hello *h)
{
    struct hello_peers *p = &rn->members->peers;
    size_t i = 0;

    while (i < HELLO_AWAITS_MAX && p->ids[i] != 0 && p->ids[i] != h->id) {
        i++;
    }
    for (size_t k = 0; i == HELLO_AWAITS_MAX && k < HELLO_AWAITS_MAX; k++) {
        i = id_list_contains(&rn->conf_state.voters, p->ids[k]) ? i : k;
    }
    if (i < HELLO_AWAITS_MAX) {
        p->kept[i] = max_u64(p->ids[i] == h->id ? p->kept[i] : 0, h->kept);
        p->ids[i] = h->id;
    }
}

void members_report_hello(struct raftnode *rn, const struct hello *h)
{
    static const char text[] = "this disk was set back, or has lost data: "
                               "another member has seen a longer log here";
    bool is_short = false;

    if (h->kept > 0 && cluster_identity_has_id(&h->cluster) &&
        roster_has(&rn->roster, h->id)) {
        remember_kept(rn, h);
    }
    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        is_short |= h->peers.ids[i] == rn->id &&
                    h->peers.kept[i] > memory_storage_last_index(&rn->log);
    }
    if (is_short && rn->cfg.seat.list != 0) {
        raftnode_fail_with_advice(rn, SITUATION_ENTRIES_LOST, "%s", text);
    } else if (is_short && !rn->membership.is_joining &&
               !rn->members->was_set_back) {
        rn->members->was_set_back = true;
        log_warn(rn->lg, "%s", text);
    }
}
