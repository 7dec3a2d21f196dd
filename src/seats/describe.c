/* Describes the files of this process in its report, whether its node runs or
 * not. */

#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/machine/times.h"
#include "src/node/members/members.h"
#include "src/node/services.h"
#include "src/seats/waiting_internal.h"

static void describe_members(struct seat_report *r, const struct raftnode *rn)
{
    seat_list_release(&r->members);
    for (size_t i = 0; i < roster_size(raftnode_roster(rn)); i++) {
        uint64_t id = roster_at(raftnode_roster(rn), i).id;
        const char *url = addresses_dialed(rn, id);
        struct seat *s = seat_list_add(&r->members, url ? url : "", "");

        s->id = id;
        s->is_voter = !raftnode_is_learner(rn, id);
    }
    xfree(r->removed);
    r->n_removed = raftnode_roster(rn)->n_removed;
    r->removed =
        xmemdup(raftnode_roster(rn)->removed, r->n_removed * sizeof(uint64_t));
}

static void describe_last_write(struct seat_report *r, uint64_t revision,
                                int64_t second)
{
    r->revision = revision;
    r->written_at = second;
    /* A cluster with several ancestors has more than the oldest one had. */
    r->has_writes =
        revision > max_u64(r->first_revision, 1) || r->n_ancestors > 1;
}

bool votes_alone(const struct raftnode *rn)
{
    const struct id_list *voters = raftnode_voters(rn);

    return voters->n == 1 && voters->ids[0] == raftnode_id(rn);
}

/* Return whether the node has applied all that it can without the others. The
 * only voter of a cluster commits its whole log when it has elected itself. */
static bool has_loaded(const struct raftnode *rn)
{
    if (raftnode_voters(rn)->n == 0 && !raftnode_get_config(rn)->join) {
        return false; /* a founder before its first entry */
    }
    if (votes_alone(rn)) {
        return raftnode_leader(rn) != RAFT_NONE &&
               raftnode_applied(rn).term == raftnode_term(rn);
    }
    return !raftnode_is_replaying(rn);
}

/* Return whether the cluster cannot have served clients yet. A member that
 * joins much later also passes through the entries of the founding. */
static bool is_founding(const struct waiting *w)
{
    bool is_founder = w->cfg.dir->n_members == 1;
    size_t n_complete = 0;

    for (size_t i = 0; i < w->self->members.n; i++) {
        const struct seat *m = &w->self->members.items[i];

        n_complete += m->is_voter || raftnode_is_copy(w->rn, m->id);
    }
    return (is_founder || w->saw_founding) && raftnode_is_forming(w->rn) &&
           n_complete < w->cfg.list->n;
}

static void describe_store(struct waiting *w)
{
    const struct kvstore *store = machine_store(w->rn);
    uint64_t revision = kvstore_revision(store);

    /* A restored cluster compacts all revisions before its first one. */
    if (w->is_restored) {
        w->self->first_revision = kvstore_compacted(store);
        w->is_restored = machine_awaits_revision(w->rn);
        w->is_unsaved |= !w->is_restored;
    }
    describe_last_write(w->self, revision,
                        machine_origin_of(w->rn, revision).second);
}

void describe_node(struct waiting *w)
{
    struct seat_report *r = w->self;
    const struct raftnode *rn = w->rn;

    if (rn == NULL) {
        return;
    }
    if (cluster_identity_has_id(members_identity(rn))) {
        r->cluster = *members_identity(rn);
    }
    r->leader = raftnode_leader(rn);
    r->term = raftnode_term(rn);
    r->last_term = raftnode_last_entry(rn).term;
    r->last_index = raftnode_last_entry(rn).index;
    describe_members(r, rn);
    w->is_loaded |= has_loaded(rn);
    if (w->is_loaded) {
        r->commit = raftnode_applied(rn).index;
        r->is_founding = is_founding(w);
        describe_store(w);
    }
    r->is_serving = r->leader != RAFT_NONE && !w->holds_clients;
}

void describe_files(struct waiting *w)
{
    const struct seat_dir *d = w->cfg.dir;
    struct seat_report *r = w->self;
    struct offline_state s;
    struct errmsg em;

    if (offline_read(d->cfg.fs, NULL, d->log_dir, d->snap_dir, true, &s, &em) <
        0) {
        log_warn(w->cfg.lg, "these files cannot be compared: %s", em.text);
        return;
    }
    if (cluster_identity_has_id(&s.identity)) {
        r->cluster = s.identity;
    }
    r->term = s.term;
    r->last_term = s.last_term;
    r->last_index = s.index;
    r->commit = s.index - s.n_uncommitted;
    describe_last_write(r, kvstore_revision(s.store), s.written_at);
    offline_state_release(&s);
}

void describe_nothing(struct waiting *w)
{
    struct seat_report *r = w->self;

    r->term = r->last_term = r->last_index = r->commit = r->revision = 0;
    r->written_at = 0;
    r->has_writes = r->is_founding = r->is_disputed = false;
    seat_list_release(&r->members);
    w->is_loaded = false;
}
