/* Fills in the status report that we send to other nodes (node_report.h). We
 * take the facts from our raft node if it is running, and otherwise from the
 * files on disk. */

#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/kv/kvstore.h"
#include "src/machine/epochs.h"
#include "src/machine/machine.h"
#include "src/machine/history_hash.h"
#include "src/machine/revision_times.h"
#include "src/node/members/members.h"
#include "src/node/members/disk_rollback.h"
#include "src/node/machine_services.h"
#include "src/autopilot/supervisor_internal.h"

static void describe_members(struct seat_report *r, const struct raftnode *rn)
{
    seat_list_release(&r->members);
    for (size_t i = 0; i < roster_size(raftnode_roster(rn)); i++) {
        uint64_t id = roster_at(raftnode_roster(rn), i).id;
        const char *url = addresses_dialed(rn, id);
        struct seat *s =
            seat_list_add(&r->members, url != nullptr ? url : "", "");

        s->id = id;
        s->is_voter = !raftnode_is_learner(rn, id);
    }
    xfree(r->removed);
    r->n_removed = raftnode_roster(rn)->n_removed;
    r->removed =
        xmemdup(raftnode_roster(rn)->removed, r->n_removed * sizeof(uint64_t));
}

bool votes_alone(const struct raftnode *rn)
{
    const struct id_list *voters = raftnode_voters(rn);

    return voters->n == 1 && voters->ids[0] == raftnode_id(rn);
}

/* Return whether the node has applied every entry that it can apply without
 * help from other nodes. If it is the only voter, that is its whole log, which
 * it commits once it has elected itself. */
static bool has_loaded(const struct raftnode *rn)
{
    if (raftnode_voters(rn)->n == 0 && !raftnode_get_config(rn)->join) {
        return false; /* a new cluster that has no entries yet */
    }
    if (votes_alone(rn)) {
        return raftnode_leader(rn) != RAFT_NONE &&
               raftnode_applied(rn).term == raftnode_term(rn);
    }
    return !raftnode_is_replaying(rn);
}

/* Return whether the cluster is still being created, and so has never served a
 * client. raftnode_is_forming is not enough to tell, because a member that
 * joins much later also replays the cluster's first entries. */
static bool is_founding(const struct supervisor *w)
{
    bool is_founder = w->cfg.dir->n_members == 1;
    size_t n_complete = 0;

    for (size_t i = 0; i < w->self->members.n; i++) {
        const struct seat *m = &w->self->members.items[i];

        n_complete += m->is_voter || raftnode_is_copy(w->rn, m->id);
    }
    return (is_founder || w->note.saw_founding) && raftnode_is_forming(w->rn) &&
           n_complete < w->cfg.list->n;
}

static void describe_store(struct seat_report *r, const struct raftnode *rn)
{
    r->commit = raftnode_applied(rn).index;
    r->revision = kvstore_revision(machine_store(rn));
    r->sum = machine_point(rn).sum;
    r->written_at = machine_origin_of(rn, r->revision).second;
    /* We only count unapplied writes while there is no leader. With a leader,
     * the number changes all the time. */
    r->n_unsure = 0;
    if (r->leader == RAFT_NONE) {
        r->n_unsure = machine_count_unapplied_writes(rn);
    }
}

void describe_node(struct supervisor *w)
{
    struct seat_report *r = w->self;
    const struct raftnode *rn = w->rn;

    if (rn == nullptr) {
        return;
    }
    if (cluster_identity_has_id(members_identity(rn))) {
        r->cluster = *members_identity(rn);
    }
    r->leader = raftnode_leader(rn);
    r->term = raftnode_term(rn);
    r->last_term = raftnode_last_entry(rn).term;
    r->last_index = raftnode_last_entry(rn).index;
    r->lost_index = rollback_lost_index(rn);
    describe_members(r, rn);
    lineage_copy(&r->lineage, machine_lineage(rn));
    r->is_loaded |= has_loaded(rn);
    if (r->is_loaded) {
        r->is_founding = is_founding(w);
        describe_store(r, rn);
    }
    r->is_serving = r->leader != RAFT_NONE && w->phase == PHASE_SERVING;
}

void describe_ended_node(struct supervisor *w)
{
    struct seat_report *r = w->self;

    describe_node(w);
    if (w->rn != nullptr && r->is_loaded) {
        r->n_unsure = machine_count_unapplied_writes(w->rn);
    }
    r->leader = RAFT_NONE;
    r->is_serving = false;
    r->lost_index = 0;
}

void describe_files(struct supervisor *w)
{
    const struct seat_dir *d = w->cfg.dir;
    struct seat_report *r = w->self;
    struct offline_state s;
    struct errmsg em;
    int rc = offline_read(d->cfg.fs, nullptr, d->log_dir, d->snap_dir, false,
                          &s, &em);

    if (rc < 0) {
        log_warn(w->cfg.lg, "these files cannot be compared: %s", em.text);
        return;
    }
    if (cluster_identity_has_id(&s.identity)) {
        r->cluster = s.identity;
    }
    r->term = s.term;
    r->last_term = s.last_term;
    r->last_index = s.index + s.n_uncommitted;
    r->commit = s.index;
    r->revision = kvstore_revision(s.store);
    r->written_at = s.written_at;
    r->n_unsure = s.n_uncommitted;
    r->is_loaded = true;
    lineage_copy(&r->lineage, &s.lineage);
    offline_state_release(&s);
}

void describe_losers(struct supervisor *w)
{
    struct seat_report *r = w->self;

    seat_list_release(&r->losers);
    if (!report_has_history(r)) {
        return;
    }
    for_each_contact (c, &w->all) {
        if (r->losers.n < MEMBERS_MAX && sides_is_loser(&w->all, c, r)) {
            (void)seat_list_add(&r->losers, c->url, c->name);
        }
    }
}

void describe_nothing(struct supervisor *w)
{
    struct seat_report *r = w->self;

    r->term = r->last_term = r->last_index = r->lost_index = 0;
    r->commit = r->revision = r->sum = r->n_unsure = r->n_present = 0;
    r->written_at = 0;
    r->is_loaded = r->is_founding = r->is_disputed = false;
    lineage_release(&r->lineage);
    seat_list_release(&r->members);
}
