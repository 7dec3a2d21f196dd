/* Detects that our disk was rolled back, for example to an old image of the
 * machine. We could then help to elect a leader that is missing committed
 * writes.
 *
 * Each node reports the highest committed index on its disk. Its log can never
 * become shorter than that. Its peers remember the index, and send it back in
 * their hellos. A hello comes before any message on a connection, so we notice
 * the loss before we vote for such a peer, or count its vote.
 *
 * The peers save the index (src/node/storage/positions.h), but they may be down
 * at our next start. So a node that has noticed the loss writes the index into
 * the file NOTE_SET_BACK, and does not start again with a shorter log. With
 * --members, src/seats marks the data instead, and gets a new id for the node.
 *
 * Indexes can only be compared between nodes that share a history. So with
 * --members, we ignore them until the peer is admitted (admission.h). */

#include "src/node/members/rollback.h"

#include "src/node/members/hooks.h"
#include "src/node/members/state.h"

#define SET_BACK                                                               \
    "this disk was set back, or has lost data: its log ends at index %" PRIu64 \
    ", but had reached %" PRIu64

/* --- the note --- */

void rollback_note(struct raftnode *rn, uint64_t reached)
{
    struct errmsg em;

    /* A node that is still joining does not vote, even after a restart. */
    if (rn->cfg.seat.list != 0 || rn->membership.is_joining) {
        return;
    }
    if (raftnode_set_note(rn, NOTE_SET_BACK, reached, &em) < 0) {
        log_error(rn->lg,
                  "do not start this node again with this data, because the "
                  "loss could not be recorded: %s",
                  em.text);
    }
}

static uint64_t last_index_of(const struct raftnode_recovered *found)
{
    if (found->entries.len > 0) {
        return found->entries.items[found->entries.len - 1]->index;
    }
    return found->snapshot != NULL ? found->snapshot->index : 0;
}

int rollback_init(struct raftnode *rn, const struct raftnode_recovered *found,
                  struct errmsg *em)
{
    uint64_t last = last_index_of(found);
    uint64_t reached;
    int rc = raftnode_read_note(rn, NOTE_SET_BACK, &reached, em);

    if (rn->disk.read_positions != NULL) {
        rn->disk.read_positions(rn->disk.ctx, &rn->members->peers);
    }
    if (rc < 0 || reached == 0) {
        return rc;
    }
    if (last >= reached) { /* the operator has put the newer log back */
        return raftnode_set_note(rn, NOTE_SET_BACK, 0, em);
    }
    if (rn->cfg.seat.list != 0) { /* the operator has switched to --members */
        raftnode_fail_with_advice(rn, SITUATION_ENTRIES_LOST, SET_BACK, last,
                                  reached);
        return 0;
    }
    rc = errmsg_text(em, ERR_INVALID, SET_BACK, last, reached);
    return advise(&rn->cfg.advisor, SITUATION_SET_BACK, rc, em);
}

/* --- the positions of our peers --- */

/* Rank the claim of `id` to a slot in the table of positions. Voters come
 * first, then other members, then former members, and last the id 0 of an
 * unused slot. */
static int rank_of(const struct raftnode *rn, uint64_t id)
{
    if (id == RAFT_NONE) {
        return 0;
    }
    if (!roster_has(&rn->roster, id)) {
        return 1;
    }
    return id_list_contains(&rn->conf_state.voters, id) ? 3 : 2;
}

/* Return the slot of the member `id`. If it has none, return the first slot of
 * the lowest rank. */
static size_t find_position(const struct raftnode *rn, uint64_t id)
{
    const struct hello_peers *p = &rn->members->peers;
    size_t lowest = 0;

    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        if (p->ids[i] == id) {
            return i;
        }
        if (rank_of(rn, p->ids[i]) < rank_of(rn, p->ids[lowest])) {
            lowest = i;
        }
    }
    return lowest;
}

static void set_slot(struct raftnode *rn, size_t i, uint64_t id, uint64_t kept)
{
    struct hello_peers *p = &rn->members->peers;

    p->ids[i] = id;
    p->kept[i] = kept;
    if (rn->disk.save_positions != NULL) {
        rn->disk.save_positions(rn->disk.ctx, p);
    }
}

/* Remember the commit index that the peer `id` has reported, so that we can
 * send it back in our hellos. Members of one rank do not evict each other from
 * a full table, or an idle node would keep saving it. */
static void remember_kept(struct raftnode *rn, uint64_t id, uint64_t kept)
{
    const struct hello_peers *p = &rn->members->peers;
    size_t i = find_position(rn, id);
    bool is_news = p->ids[i] == id ? kept > p->kept[i]
                                   : rank_of(rn, id) > rank_of(rn, p->ids[i]);

    if (is_news) {
        set_slot(rn, i, id, kept);
    }
}

uint64_t rollback_position_of(const struct raftnode *rn, uint64_t id)
{
    const struct hello_peers *p = &rn->members->peers;
    size_t i = find_position(rn, id);

    return p->ids[i] == id ? p->kept[i] : 0;
}

void rollback_withhold(struct raftnode *rn, bool withholds)
{
    rn->members->withholds_peers = withholds;
}

/* A hello cannot carry the index 0, so we begin again at 1. The member's next
 * hello raises that. */
void rollback_excuse(struct raftnode *rn, uint64_t id)
{
    ASSERT(rollback_position_of(rn, id) > 0);
    set_slot(rn, find_position(rn, id), id, 1);
}

/* --- hellos --- */

struct kept_indexes rollback_read_hello(const struct raftnode *rn,
                                        const struct hello *h)
{
    struct kept_indexes kept = {0};

    /* A peer without a cluster id is welcome in any cluster that awaits it, so
     * its indexes may be those of another one. */
    if (!cluster_identity_has_id(&h->cluster)) {
        return kept;
    }
    kept.its = h->kept;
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
    uint64_t last = memory_storage_last_index(&rn->log);

    if (kept.its > 0 && roster_has(&rn->roster, id)) {
        remember_kept(rn, id, kept.its);
    }
    if (rn->condition != RAFTNODE_RUNNING || !rollback_has_happened(rn, kept)) {
        return;
    }
    if (rn->cfg.seat.list != 0) {
        raftnode_fail_with_advice(rn, SITUATION_ENTRIES_LOST, SET_BACK, last,
                                  kept.ours);
    } else if (!rn->membership.is_joining) {
        rollback_note(rn, kept.ours);
        raftnode_fail_with_advice(rn, SITUATION_SET_BACK, SET_BACK, last,
                                  kept.ours);
    }
}
