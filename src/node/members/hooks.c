/* Passes each event of the Ready loop to the files of this folder, in a fixed
 * order. */

#include "src/node/members/hooks.h"

#include "src/base/alloc.h"
#include "src/node/members/state.h"

void members_init(struct raftnode *rn)
{
    struct members *own = xcalloc(1, sizeof(*own));

    own->learners = (struct learners){UINT64_MAX, UINT64_MAX, 0};
    list_init(&own->moved.request.link);
    list_init(&own->moved.request.due_link);
    rn->members = own;
}

int members_start(struct raftnode *rn, struct raftnode_recovered *found,
                  struct raft_entry **founding, struct errmsg *em)
{
    bool founds = found->is_new && !rn->cfg.join;
    bool adds_level;
    int rc;

    rn->members->origin = found->origin;
    addresses_init(rn);
    adds_level = levels_found(rn, found);
    identity_recover(rn, found, founds, adds_level);
    *founding = adds_level ? levels_founding_entry() : nullptr;
    rc = cluster_flag_check(&rn->cfg, found, em);
    rc = rc < 0 ? rc : rollback_init(rn, found, em);
    return rc < 0 ? rc : join_guard_init(rn, found, em);
}

void members_tick(struct raftnode *rn)
{
    if (!raftnode_is_leader(rn)) {
        rn->members->followed_at = rn->now;
    }
    admission_tick(rn);
    rollback_tick(rn);
    addresses_tick(rn);
    self_removal_tick(rn);
    identity_tick(rn);
    attributes_tick(rn);
    learners_tick(rn);
    readiness_tick(rn);
    early_heartbeat_tick(rn);
    majority_tick(rn);
}

void members_step(struct raftnode *rn)
{
    join_guard_step(rn);
    identity_step(rn);
    rollback_step(rn);
    if (rn->members->to_greet.n > 0) {
        early_heartbeat_step(rn);
    }
}

struct raft_entry *members_filter_change(struct raftnode *rn,
                                         struct raft_entry *e)
{
    return learners_keep(rn, majority_filter_change(rn, e));
}

int members_apply(struct raftnode *rn, const struct raft_entry *e, uint64_t *id)
{
    int rc;

    if (e->type == RAFT_ENTRY_CONF_CHANGE_V2) {
        membership_apply_v2(rn, e);
        return 0;
    }
    rc = membership_apply(rn, e, id);
    join_guard_applied(rn, e);
    early_heartbeat_on_change(rn);
    return rc;
}

void members_restore(struct raftnode *rn, const struct raft_snapshot *snap)
{
    identity_restore(rn, snap);
    membership_restore(rn, snap);
    rollback_restore(rn, snap);
}

void members_save(const struct raftnode *rn, struct raft_snapshot *snap)
{
    membership_save(rn, snap);
    attributes_save(rn, snap);
}

void members_release(struct raftnode *rn)
{
    struct members *own = rn->members;

    addresses_release(rn);
    xfree(own->removal_reporters.ids);
    xfree(own->admissions);
    xfree(own->to_greet.ids);
    xfree(own->greeted.ids);
    xfree(own->awaited.ids);
    xfree(rn->membership.guests.ids);
    xfree(own);
    rn->members = nullptr;
}
