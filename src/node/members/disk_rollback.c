/* Detects that our disk was rolled back, for example to an old image of the
 * machine. We could then help to elect a leader that is missing committed
 * writes.
 *
 * Each node reports the highest committed index on its disk, its "position".
 * Its log can never become shorter than that. Its peers remember the position,
 * and repeat it in their hellos to all members. A hello comes before any
 * message on a connection, so we notice the loss before we vote for such a
 * peer, or count its vote.
 *
 * The peers save the position (src/node/storage/peer_positions.h), but they may
 * be down at our next start. So a node that has noticed the loss writes it into
 * the file NOTE_SET_BACK, and stops. With a fixed id, it does not start again
 * with a shorter log. With --members, it gets a new id, or starts again once
 * all voters have shown their logs (src/autopilot/rollback_hold.c). In that
 * case rollback_screen keeps the promises that the disk may have forgotten.
 *
 * Indexes can only be compared between nodes that share a history. So with
 * --members, we ignore them until the peer is admitted (history_admission.h).
 * With fixed ids, we ignore those of a peer from an earlier restore. */

#include "src/node/members/disk_rollback.h"

#include "proto/lineage.h"
#include "src/node/members/hooks.h"
#include "src/node/members/state.h"
#include "src/node/machine_services.h"

#define SET_BACK                                                               \
    "this disk was rolled back, or has lost data: its log ends at index "      \
    "%" PRIu64 ", but had reached %" PRIu64

#define NOT_REFILLED "this disk was rolled back, and has not caught up since"

/* --- two restores of one backup ---
 *
 * With fixed ids, both restores give a cluster with the same id and the same
 * members. But a restore takes its term from the clock, so the later one elects
 * its first leader in a higher term (src/backup/new_cluster.c). A rollback does
 * not change that term, unless it goes back to before this election. */

void rollback_restore(struct raftnode *rn, const struct raft_snapshot *snap)
{
    AUTO(lineage_release) struct lineage l = {};
    struct entry_id first = {};

    lineage_decode((struct bytes){snap->lineage, snap->lineage_len}, &l);
    for (size_t i = 0; i < l.n_epochs; i++) {
        if (l.epochs[i].kind != EPOCH_LEADER) {
            first.index = l.epochs[i].first_index + 1;
            first.term = i + 1 < l.n_epochs ? l.epochs[i + 1].term : 0;
        }
    }
    /* If the snapshot ends at the restore, we may know the term from the log.
     */
    if (first.term != 0 || first.index != rn->members->after_restore.index) {
        rn->members->after_restore = first;
    }
}

/* A node sends its first hellos while it loads its snapshot. They have our
 * positions, so they must also say which restore these belong to. */
static void recall_restore(struct raftnode *rn,
                           const struct raftnode_recovered *found)
{
    struct entry_id *first = &rn->members->after_restore;

    if (found->snapshot != nullptr) {
        rollback_restore(rn, found->snapshot);
    }
    if (found->entries.len > 0 &&
        found->entries.items[0]->index == first->index &&
        found->hard_state.commit >= first->index) {
        first->term = found->entries.items[0]->term;
    }
}

void rollback_step(struct raftnode *rn)
{
    struct entry_id *first = &rn->members->after_restore;
    struct raft_storage *log = &rn->log.base;

    if (first->index != 0 && first->term == 0 && rn->applied >= first->index) {
        (void)log->ops->term(log, first->index, &first->term);
    }
}

/* A peer from a later restore does count. If we have taken part in its cluster
 * and then got our earlier disk back, we have forgotten confirmed writes. */
static bool is_of_earlier_restore(const struct raftnode *rn,
                                  const struct hello *h)
{
    return h->restored != 0 && h->restored < rn->members->after_restore.term;
}

/* --- the note --- */

void rollback_note(struct raftnode *rn, uint64_t reached)
{
    struct errmsg em;

    /* A node that is still joining does not vote, even after a restart. */
    if (rn->membership.is_joining) {
        return;
    }
    rn->members->lost_index = reached;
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
    return found->snapshot != nullptr ? found->snapshot->index : 0;
}

int rollback_init(struct raftnode *rn, const struct raftnode_recovered *found,
                  struct errmsg *em)
{
    uint64_t last = last_index_of(found);
    uint64_t reached;
    int rc = raftnode_read_note(rn, NOTE_SET_BACK, &reached, em);

    recall_restore(rn, found);
    if (rn->disk.read_positions != nullptr) {
        rn->disk.read_positions(rn->disk.ctx, &rn->members->peers);
    }
    if (rc < 0 || reached == 0) {
        return rc;
    }
    /* With --members, a log that is long enough again proves nothing. A leader
     * may have been refilling it, and we had confirmed more than `reached`. */
    if (rn->cfg.seat.list != 0) {
        rn->members->lost_index = reached;
        if (rn->cfg.seat.shown.newest.index < reached) {
            raftnode_fail_with_advice(rn, SITUATION_ENTRIES_LOST, NOT_REFILLED);
        }
        return 0;
    }
    if (last >= reached) { /* the operator has put the newer log back */
        return raftnode_set_note(rn, NOTE_SET_BACK, 0, em);
    }
    rc = errmsg_text(em, ERR_INVALID, SET_BACK, last, reached);
    return advise(&rn->cfg.advisor, SITUATION_SET_BACK, rc, em);
}

uint64_t rollback_lost_index(const struct raftnode *rn)
{
    return rn->members->lost_index;
}

/* --- voting again --- */

/* We may have confirmed any entry of the newest log, and voted in any term that
 * a voter has shown. So we act as if we had. */
bool rollback_screen(struct raftnode *rn, const struct raft_message *m)
{
    if (rn->members->lost_index == 0) {
        return true;
    }
    const struct shown_logs *shown = &rn->cfg.seat.shown;
    bool is_new_term = m->term > shown->term;
    bool has_newest = !entry_id_is_newer(
        shown->newest, (struct entry_id){m->log_term, m->index});
    bool we_have_newest =
        !entry_id_is_newer(shown->newest, raftnode_last_entry(rn));

    switch (m->type) {
    case RAFT_MSG_PRE_VOTE: /* in any term, so that the candidate's grows */
        return has_newest;
    case RAFT_MSG_VOTE:
        return has_newest && is_new_term;
    case RAFT_MSG_PRE_VOTE_RESP:
        return we_have_newest;
    case RAFT_MSG_VOTE_RESP:
        return we_have_newest && is_new_term;
    case RAFT_MSG_HEARTBEAT:
    case RAFT_MSG_APP:
    case RAFT_MSG_SNAP:
        /* The others have a leader after all. It has to give us a new id. */
        if (!is_new_term) {
            raftnode_fail_with_advice(rn, SITUATION_ENTRIES_LOST, NOT_REFILLED);
        }
        return is_new_term;
    default:
        return true;
    }
}

/* Once we have applied an entry of a new leader, our disk has all committed
 * entries and a later term. Raft's own rules are then enough again. */
void rollback_tick(struct raftnode *rn)
{
    if (rn->members->lost_index != 0 && rn->condition == RAFTNODE_RUNNING &&
        raftnode_applied(rn).term > rn->cfg.seat.shown.term) {
        rn->members->lost_index = 0;
        raftnode_end_note(rn, NOTE_SET_BACK);
    }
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

/* Remember a position of the member `id`, so that we can repeat it in our
 * hellos. Members of one rank do not evict each other from a full table, or an
 * idle node would keep saving it. */
static void remember_kept(struct raftnode *rn, uint64_t id, uint64_t kept)
{
    if (kept == 0 || id == rn->id || !roster_has(&rn->roster, id)) {
        return;
    }
    struct hello_peers *p = &rn->members->peers;
    size_t i = find_position(rn, id);
    bool is_news = p->ids[i] == id ? kept > p->kept[i]
                                   : rank_of(rn, id) > rank_of(rn, p->ids[i]);

    if (!is_news) {
        return;
    }
    p->ids[i] = id;
    p->kept[i] = kept;
    if (rn->disk.save_positions != nullptr) {
        rn->disk.save_positions(rn->disk.ctx, p);
    }
}

uint64_t rollback_position_of(const struct raftnode *rn, uint64_t id)
{
    const struct hello_peers *p = &rn->members->peers;
    size_t i = find_position(rn, id);

    return p->ids[i] == id ? p->kept[i] : 0;
}

/* --- hellos --- */

struct kept_indexes rollback_read_hello(const struct raftnode *rn,
                                        const struct hello *h)
{
    /* A peer without a cluster id is welcome in any cluster that awaits it, so
     * its indexes may be those of another one. */
    if (!cluster_identity_has_id(&h->cluster) || is_of_earlier_restore(rn, h)) {
        return (struct kept_indexes){};
    }
    return (struct kept_indexes){.its = h->kept, .peers = h->peers};
}

static uint64_t find_our_position(const struct raftnode *rn,
                                  const struct kept_indexes *kept)
{
    uint64_t position = 0;

    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        if (kept->peers.ids[i] == rn->id) {
            position = max_u64(position, kept->peers.kept[i]);
        }
    }
    return position;
}

bool rollback_has_happened(const struct raftnode *rn,
                           const struct kept_indexes *kept)
{
    uint64_t last = memory_storage_last_index(&rn->log);

    /* If we run although we know of a loss, the newest log makes up for it. */
    if (rn->members->lost_index != 0) {
        last = max_u64(last, rn->cfg.seat.shown.newest.index);
    }
    return find_our_position(rn, kept) > last;
}

void rollback_check(struct raftnode *rn, uint64_t id,
                    const struct kept_indexes *kept)
{
    bool has_seat = rn->cfg.seat.list != 0;

    remember_kept(rn, id, kept->its);
    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        remember_kept(rn, kept->peers.ids[i], kept->peers.kept[i]);
    }
    if (rn->condition != RAFTNODE_RUNNING || !rollback_has_happened(rn, kept) ||
        (rn->membership.is_joining && !has_seat)) {
        return;
    }
    uint64_t reached = find_our_position(rn, kept);

    rollback_note(rn, reached);
    raftnode_fail_with_advice(
        rn, has_seat ? SITUATION_ENTRIES_LOST : SITUATION_SET_BACK, SET_BACK,
        memory_storage_last_index(&rn->log), reached);
}
