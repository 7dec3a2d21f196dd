/* Gives the cluster a random id, so that members can refuse nodes from other
 * clusters.
 *
 * We store the id in the log, in a membership change that has no other effect
 * (src/node/propose.h). The same entry contains the cluster's feature level.
 * Together, the id and the level are called the identity
 * (proto/cluster_identity.h).
 *
 * New clusters begin at level 3 (feature_levels.c). The first leader proposes
 * the id immediately, even if some founding members are not running. Each
 * founder then confirms that it has stored the id. Until it does, it stays in
 * the list `awaited`, and may connect without the id.
 *
 * Clusters that were created with --level 2 or less, by etcd's raftexample, or
 * by a release up to 0.2, begin at level 1 without an id. The leader upgrades
 * them in two steps:
 *
 *   1. When every member is connected and supports level 2, it proposes the id.
 *   2. When every member has that entry in its log, it proposes level 2.
 *
 * We keep two versions of the identity. membership.identity only reflects
 * applied entries. membership.logged reflects the whole log, and is what we
 * send to peers. */

#include "proto/command.h"
#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/node/loop/requests.h"
#include "src/node/members/state.h"
#include "src/node/policy/bootstrap.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "src/raft/quorum.h"

/* If a member has been missing the cluster id for this many election timeouts,
 * the leader proposes the id again. */
#define PATIENCE 10

/* --- reading the id of the cluster from the log --- */

static void adopt(struct cluster_identity *c,
                  const struct cluster_identity *from)
{
    if (!cluster_identity_same_id(c, from) || from->level > c->level) {
        *c = *from;
    }
}

/* Return whether an entry carries the id of a cluster that was founded at level
 * 3. */
static bool is_of_level_3(const struct cluster_identity *in_entry)
{
    return in_entry->level >= CLUSTER_LEVEL_COMMANDS &&
           cluster_identity_has_id(in_entry);
}

static void update_identity(const struct raftnode *rn,
                            struct cluster_identity *c,
                            const struct raft_entry *e)
{
    struct cluster_identity in_entry = conf_change_identity(raft_entry_data(e));
    struct conf_change cc;

    if (cluster_identity_has_id(&in_entry)) {
        adopt(c, &in_entry);
        return;
    }
    if (conf_change_decode(raft_entry_data(e), &cc) < 0 ||
        cc.node_id != rn->id || cluster_identity_has_id(c)) {
        return;
    }
    if (cc.type == CONF_CHANGE_REMOVE_NODE) {
        /* We were removed and will not hear of later level changes, so the
         * level is now unknown. */
        c->level = 0;
    } else if (!rn->members->lacks_first_entries) {
        c->level = max_u64(c->level, 1);
    }
}

/* Record that the cluster uses level 3. `index` is the log entry that begins
 * this level, or 0 if that entry is not in the log yet. */
static void begin_level_3(struct raftnode *rn, uint64_t index)
{
    struct members *own = rn->members;

    if (rn->membership.logged.level < CLUSTER_LEVEL_COMMANDS) {
        own->logged_before = rn->membership.logged;
        rn->membership.logged.level = CLUSTER_LEVEL_COMMANDS;
    }
    own->logged_index = index;
}

/* A leader has overwritten the entry that last changed membership.logged, so go
 * back to the previous value. One old value is enough, because the log never
 * has more than one such uncommitted entry. */
static void undo_logged(struct raftnode *rn)
{
    struct members *own = rn->members;

    rn->membership.logged = own->logged_before;
    own->logged_index = 0;
}

/* Update membership.logged from the log entry `e`. If the cluster was founded
 * at level 3, we ignore its id until the entry is committed, that is, at or
 * below `commit`. */
static void read_logged(struct raftnode *rn, const struct raft_entry *e,
                        uint64_t commit)
{
    struct cluster_identity before = rn->membership.logged;
    struct members *own = rn->members;
    struct cluster_identity in_entry;

    if (e->type != RAFT_ENTRY_CONF_CHANGE) {
        if (command_level(raft_entry_data(e)) == 3) {
            begin_level_3(rn, e->index);
        }
        return;
    }
    in_entry = conf_change_identity(raft_entry_data(e));
    if (is_of_level_3(&in_entry) && e->index > commit) {
        return;
    }
    update_identity(rn, &rn->membership.logged, e);
    if (rn->membership.logged.level != before.level ||
        !cluster_identity_same_id(&rn->membership.logged, &before)) {
        own->logged_before = before;
        own->logged_index = e->index;
    }
}

void identity_logged(struct raftnode *rn, struct raft_entry *const *items,
                     size_t n)
{
    if (n > 0 && items[0]->index <= rn->members->logged_index) {
        undo_logged(rn);
    }
    for (size_t i = 0; i < n; i++) {
        /* Pass 0 as the commit index, because these entries may be
         * uncommitted. */
        read_logged(rn, items[i], 0);
    }
}

/* Call this when we apply the id of a new cluster. From now on, we wait for
 * each member to confirm that it has stored the id. That includes the leader
 * that proposed it, because the leader could still lose it in a crash. */
static void identity_begins(struct raftnode *rn)
{
    struct members *own = rn->members;
    char id[CLUSTER_ID_TEXT_SIZE];

    xfree(own->awaited.ids);
    own->awaited = raftnode_member_ids(rn);
    /* Take a snapshot, because saving one also writes the cluster's id into the
     * file `member` (src/node/storage/dir_owner.h). */
    rn->take.is_wanted = true;
    cluster_id_print(&rn->membership.identity, id);
    log_debug(rn->lg,
              "the identity of this cluster is %s; nodes of other clusters "
              "are refused",
              id);
}

void identity_apply(struct raftnode *rn, const struct raft_entry *e,
                    uint64_t node_id)
{
    struct members *own = rn->members;
    struct cluster_identity in_entry = conf_change_identity(raft_entry_data(e));
    struct cluster_identity before = rn->membership.identity;
    char id[CLUSTER_ID_TEXT_SIZE];

    if (is_of_level_3(&in_entry) && before.level < CLUSTER_LEVEL_COMMANDS) {
        bootstrap_fail_lists(rn);
        return;
    }
    /* update_identity would reset the level if this entry removes us. At level
     * 3 we avoid that, because we need the level to apply later entries. */
    if (before.level < CLUSTER_LEVEL_COMMANDS ||
        cluster_identity_has_id(&in_entry)) {
        update_identity(rn, &rn->membership.identity, e);
    }
    if (!cluster_identity_same_id(&before, &rn->membership.identity)) {
        own->identity_index = e->index;
    }
    if (is_of_level_3(&in_entry)) {
        if (cluster_identity_has_id(&before)) {
            (void)id_set_remove(&own->awaited, node_id);
        } else {
            identity_begins(rn);
        }
        adopt(&rn->membership.logged, &rn->membership.identity);
        return;
    }
    if (rn->membership.identity.level == CLUSTER_LEVEL_IDENTITY &&
        before.level < CLUSTER_LEVEL_IDENTITY) {
        cluster_id_print(&rn->membership.identity, id);
        log_change(
            rn,
            "feature level 2 is now in use: the identity of this cluster is "
            "%s; nodes of other clusters are refused",
            id);
    }
}

/* Copy the cluster id and level from a snapshot to `c`. If the snapshot has
 * neither, we keep `c` as it is, provided that it has an id. Otherwise we reset
 * its level to 0, which means unknown. */
static void adopt_from_snapshot(struct cluster_identity *c,
                                const struct raft_snapshot *snap)
{
    if (snap->identity.level > 0) {
        adopt(c, &snap->identity);
    } else if (!cluster_identity_has_id(c)) {
        c->level = 0;
    }
}

void identity_restore(struct raftnode *rn, const struct raft_snapshot *snap)
{
    struct members *own = rn->members;

    own->lacks_first_entries = true;
    own->identity_index = snap->index;
    own->awaited.n = 0;
    for (size_t i = 0; i < snap->n_members; i++) {
        if (snap->members[i].is_awaited) {
            id_list_push(&own->awaited, snap->members[i].id);
        }
    }
    adopt_from_snapshot(&rn->membership.identity, snap);
    /* While the node is starting, identity_recover sets membership.logged for
     * us. */
    if (rn->raw != nullptr) {
        if (own->logged_index > 0 &&
            rn->membership.logged.level >= CLUSTER_LEVEL_COMMANDS &&
            snap->identity.level < CLUSTER_LEVEL_COMMANDS) {
            undo_logged(rn);
        }
        own->logged_index = 0; /* the snapshot has replaced the whole log */
        adopt_from_snapshot(&rn->membership.logged, snap);
    }
}

/* --- id of the cluster when a node starts --- */

/* Return the level that was the default when this cluster was founded. Returns
 * 0 if this node joined later, because it does not know that level. */
static uint64_t origin_of_cluster(const struct raftnode *rn)
{
    return rn->cfg.join ? 0 : rn->members->origin;
}

void identity_recover(struct raftnode *rn,
                      const struct raftnode_recovered *found, bool founds,
                      bool adds_level)
{
    /* Find out whether we are the only member. If we are still joining, our log
     * may be incomplete, so it proves nothing. */
    bool alone =
        founds ? rn->cfg.n_cluster == 1
               : !join_guard_is_noted(rn) && directory_is_of_one(found, rn->id);

    rn->members->lacks_first_entries = found->snapshot != nullptr;
    if (found->snapshot != nullptr) {
        rn->membership.logged = found->snapshot->identity;
    }
    for (size_t i = 0; i < found->entries.len; i++) {
        read_logged(rn, found->entries.items[i], found->hard_state.commit);
    }
    if (founds) {
        rn->membership.logged.level = 1;
    }
    if (adds_level) {
        begin_level_3(rn, 0);
    }
    if (alone && rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
        rn->membership.logged.level < CLUSTER_LEVEL_COMMANDS &&
        !cluster_identity_has_id(&rn->membership.logged)) {
        memcpy(rn->membership.logged.id, rn->cfg.new_cluster_id,
               sizeof(rn->cfg.new_cluster_id));
        rn->membership.logged.origin = origin_of_cluster(rn);
        rn->membership.logged.level = CLUSTER_LEVEL_IDENTITY;
    }
}

/* While we are joining and our log has no cluster id, we must not send a level,
 * because peers refuse a level without an id. We send cfg.seat.cluster instead.
 * It is empty, unless src/autopilot has already learned the id and the level.
 */
const struct cluster_identity *members_identity(const struct raftnode *rn)
{
    return rn->membership.is_joining &&
                   !cluster_identity_has_id(&rn->membership.logged)
               ? &rn->cfg.seat.cluster
               : &rn->membership.logged;
}

bool members_awaits(const struct raftnode *rn, uint64_t id)
{
    return id_set_contains(&rn->members->awaited, id);
}

/* Return whether we have finished applying the log after a start. Until then,
 * the list `awaited` may be out of date. */
static bool is_awaited_complete(const struct raftnode *rn)
{
    return rn->applied >= rn->applying.recovered;
}

void members_hello(const struct raftnode *rn, struct hello *out)
{
    struct members *own = rn->members;

    *out = (struct hello){
        .takes = members_highest_level(rn),
        .cluster = *members_identity(rn),
        .max_data = rn->report.max_data,
        .version = rn->report.version,
        .first_sum = rn->report.first_sum,
        .is_behind = rn->report.is_behind,
        .is_closed = rn->report.is_closed,
        .binds = 1,
        .named = attributes_known(rn) + 1,
        .recorded = attributes_recorded(rn) + 1,
        .checked = rn->report.checked,
        .sum = rn->report.sum,
        .keys = rn->report.keys,
        .room = rn->report.room,
        .release = HELLO_RELEASE,
        .disk = rn->report.disk,
        .history = rn->report.history,
        .delay_us = rn->placement.own.stall_us + rn->placement.own.sync_us,
        .offer_us = rn->placement.offer_us,
        .ticket = rn->take.ticket,
        .list = rn->cfg.seat.list,
        .is_listed = rn->cfg.seat.is_listed,
        .kept = min_u64(rn->log.hard_state.commit,
                        memory_storage_last_index(&rn->log)),
        .peers = own->peers,
        .upload = own->upload,
        .archive = own->archive,
        .protection = own->protection,
        .init = bootstrap_permission(rn),
        .restored = own->after_restore.term,
        .id = rn->id,
    };
    for (size_t i = 0;
         is_awaited_complete(rn) && i < own->awaited.n && i < HELLO_AWAITS_MAX;
         i++) {
        out->awaits[i] = own->awaited.ids[i];
    }
}

void members_announce_upload(struct raftnode *rn, const struct hello_upload *u)
{
    rn->members->upload = *u;
}

void members_announce_archive(struct raftnode *rn,
                              const struct hello_archive *a)
{
    rn->members->archive = *a;
}

void members_announce_protection(struct raftnode *rn,
                                 const struct hello_protection *p)
{
    rn->members->protection = *p;
}

/* --- choosing the id of the cluster, on the leader --- */

/* Return whether every member has the entry with the cluster id in its log. */
static bool all_have_it(const struct raftnode *rn)
{
    ASSERT(core_state(rn).soft.role == RAFT_LEADER);
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;

        if (id != rn->id && rawnode_progress_of(rn->raw, id).match <
                                rn->members->identity_index) {
            return false;
        }
    }
    return true;
}

static void propose_identity(struct raftnode *rn,
                             const struct cluster_identity *c)
{
    struct buf b;
    int rc;

    propose_begin_noop(rn, &b);
    rc = conf_change_add_identity(c, &b);
    if (!cluster_identity_has_id(&rn->membership.identity) &&
        raftnode_is_forming(rn)) {
        rc |= conf_change_add_marks(
            (struct seat_marks){.stage = CLUSTER_FORMING}, &b);
    }
    ASSERT(rc == 0);
    if (rn->soft.role == RAFT_LEADER) { /* also record the members' names */
        attributes_add(rn, &b);
    }
    propose_end(rn, &b);
}

/* Take the next step from level 1 to level 2. We first propose the cluster id,
 * and propose level 2 once all members have stored the id. Does nothing until
 * every member is connected and supports level 2. */
static void raise_level(struct raftnode *rn)
{
    struct cluster_identity next = rn->membership.identity;
    struct announced_levels announced;

    if (rn->membership.logged.level >= CLUSTER_LEVEL_COMMANDS) {
        return; /* the log already uses level 3 */
    }
    announced = levels_summarize(rn, CLUSTER_LEVEL_IDENTITY);
    levels_log_waiting(rn, &announced, CLUSTER_LEVEL_IDENTITY);
    if (announced.member != 0) {
        return;
    }
    if (!cluster_identity_has_id(&next)) {
        next = announced.known;
        if (!cluster_identity_has_id(&next)) {
            memcpy(next.id, rn->cfg.new_cluster_id,
                   sizeof(rn->cfg.new_cluster_id));
            next.origin = origin_of_cluster(rn);
        }
        next.level = announced.n_others == 0 ? CLUSTER_LEVEL_IDENTITY : 1;
    } else if (all_have_it(rn)) {
        next.level = CLUSTER_LEVEL_IDENTITY;
    } else {
        return;
    }
    propose_identity(rn, &next);
}

/* Propose the random id of a new cluster. Only its first leader does this.
 * Later leaders already have the id. */
static void begin_identity(struct raftnode *rn)
{
    struct cluster_identity first = {.level = CLUSTER_LEVEL_COMMANDS,
                                     .origin = CLUSTER_LEVEL_COMMANDS};

    memcpy(first.id, rn->cfg.new_cluster_id, sizeof(rn->cfg.new_cluster_id));
    propose_identity(rn, &first);
}

/* If the cluster still waits for us to confirm that we have stored its id,
 * propose an entry that says so. As the leader, we first let any pending
 * membership change finish, because raft would drop our entry. */
static void confirm_identity(struct raftnode *rn)
{
    struct members *own = rn->members;

    if (rn->condition == RAFTNODE_RUNNING && !rn->is_draining &&
        !rn->membership.is_leaving && rn->soft.lead != RAFT_NONE &&
        (rn->now >= own->there_retry_at || rn->term != own->there_term) &&
        id_set_contains(&own->awaited, rn->id) &&
        (raftnode_is_leader(rn) ? may_propose_change(rn)
                                : requests_watch_leader(rn))) {
        own->there_term = rn->term;
        own->there_retry_at = rn->now + rn->cfg.election_ticks;
        propose_identity(rn, &rn->membership.identity);
    }
}

/* If a member has been missing the cluster id for a long time, propose the id
 * again, so that it reaches the member through the log. */
static void repeat_identity(struct raftnode *rn)
{
    struct members *own = rn->members;
    struct cluster_identity known = rn->membership.identity;

    /* We only want to repeat the cluster id, so we cap the level at 2. Level 3
     * may only be started by a COMMAND_LEVEL entry. */
    known.level = min_u64(known.level, CLUSTER_LEVEL_IDENTITY);
    if (!levels_summarize(rn, CLUSTER_LEVEL_IDENTITY).one_lacks_it) {
        own->identity_missed_since = rn->now;
    } else if (rn->now -
                   max_u64(own->identity_missed_since, own->followed_at) >=
               PATIENCE * rn->cfg.election_ticks) {
        own->identity_missed_since = rn->now;
        propose_identity(rn, &known);
    }
}

void identity_tick(struct raftnode *rn)
{
    confirm_identity(rn);
    if (!may_propose_change(rn)) {
        return;
    }
    if (rn->membership.identity.level < CLUSTER_LEVEL_IDENTITY) {
        raise_level(rn);
    } else if (!cluster_identity_has_id(&rn->membership.identity)) {
        begin_identity(rn);
    } else {
        repeat_identity(rn);
        levels_tick(rn);
    }
}

void identity_step(struct raftnode *rn)
{
    if (rn->membership.logged.level > rn->membership.identity.level ||
        (rn->membership.identity.level >= CLUSTER_LEVEL_COMMANDS &&
         !cluster_identity_has_id(&rn->membership.identity))) {
        identity_tick(rn);
    } else if (rn->members->awaited.n > 0) {
        /* Do not wait for a tick. Until we have confirmed the id, the others
         * would take us back even if we lost our disk. */
        confirm_identity(rn);
    }
}
