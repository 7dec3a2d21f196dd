/* Detects that the disk of this node was set back, for example to an image of
 * its machine. Such a disk looks healthy, but the node has forgotten entries
 * and votes, and could help to elect a leader that lacks confirmed writes.
 *
 * Each node reports the highest committed index on its disk. Its log never
 * again ends before that index. The peers remember the number while they run,
 * and return it in their own hellos. A hello precedes the messages of its
 * connection, so the node notices the loss before it votes for such a peer, or
 * counts its vote. */

#include "src/members/state.h"

void old_image_describe(const struct raftnode *rn, struct hello *out)
{
    const struct old_images *o = &rn->members.own->old_images;

    out->kept =
        min_u64(rn->log.hard_state.commit, memory_storage_last_index(&rn->log));
    memcpy(out->peers, o->peers, sizeof(o->peers));
    memcpy(out->peers_kept, o->kept, sizeof(o->kept));
}

/* Remember the number of a member. If there is no room, it replaces that of a
 * node which is no voter. */
static void remember_kept(struct raftnode *rn, const struct hello *h)
{
    struct old_images *o = &rn->members.own->old_images;
    size_t at = HELLO_PEERS_MAX;

    for (size_t i = 0; i < HELLO_PEERS_MAX; i++) {
        if (o->peers[i] == h->id) {
            o->kept[i] = max_u64(o->kept[i], h->kept);
            return;
        }
        if (o->peers[i] == 0) {
            at = i;
            break;
        }
        if (!id_list_contains(&rn->conf_state.voters, o->peers[i])) {
            at = i;
        }
    }
    if (at < HELLO_PEERS_MAX) {
        o->peers[at] = h->id;
        o->kept[at] = h->kept;
    }
}

static void report_old_image(struct raftnode *rn, uint64_t by, uint64_t kept)
{
    struct old_images *o = &rn->members.own->old_images;
    struct errmsg em;

    (void)errmsg_text(&em, 0,
                      "the log ends at index %" PRIu64
                      ", but member %" PRI_MEMBER
                      " has seen it reach index %" PRIu64
                      ": this disk was set back, or has lost data",
                      memory_storage_last_index(&rn->log), by, kept);
    if (rn->cfg.seat.list != 0) {
        raftnode_fail_with_advice(rn, SITUATION_ENTRIES_LOST, "%s", em.text);
    } else if (!o->is_logged) {
        o->is_logged = true;
        log_warn(rn->lg, "%s", em.text);
    }
}

void members_report_hello(struct raftnode *rn, const struct hello *h)
{
    if (!cluster_identity_has_id(&h->cluster)) {
        return;
    }
    if (h->kept > 0 && roster_has(&rn->roster, h->id)) {
        remember_kept(rn, h);
    }
    /* Without --members, a node may return under its id with an empty disk. */
    if (rn->membership.is_joining && rn->cfg.seat.list == 0) {
        return;
    }
    for (size_t i = 0; i < HELLO_PEERS_MAX && h->peers[i] != 0; i++) {
        if (h->peers[i] == rn->id &&
            h->peers_kept[i] > memory_storage_last_index(&rn->log)) {
            report_old_image(rn, h->id, h->peers_kept[i]);
        }
    }
}
