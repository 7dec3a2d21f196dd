/* Starts a node for an application whose state is newer than the stored
 * snapshot. The core in src/raft starts with the members that the snapshot
 * lists. We then replay the configuration changes that the application has
 * applied since.
 *
 * Differs: etcd requires the storage to return the members as of
 * raft_config.applied, and a commit index of at least raft_config.applied. We
 * require neither [docs/dev/raft-rules.md NEW-9, NEW-10]. */

#include "src/lib/core/etcdraft.h"
#include "src/raft/raft_internal.h"

/* Return the index of the stored snapshot, or the index before the first log
 * entry if there is no snapshot. Sets *has_members to false if the snapshot's
 * members differ from the node's current members. */
static uint64_t stored_snapshot(const struct raft *r, bool *has_members)
{
    struct raft_storage *s = r->log.storage;
    uint64_t index = r->log.applied;
    struct raft_snapshot *snap = nullptr;

    *has_members = true;
    if (s->ops->snapshot(s, &snap) == 0 && snap != nullptr) {
        index = max_u64(index, snap->index);
        *has_members = raft_has_members(r, &snap->conf_state);
    }
    raft_snapshot_unref(snap);
    return index;
}

static int repeat_conf_changes(void *ctx, struct raft_entry *const *items,
                               size_t n)
{
    struct raft *r = ctx;

    for (size_t i = 0; i < n; i++) {
        struct conf_change_v2 cc;

        if (conf_change_of_entry(items[i], &cc) == 1) {
            raft_apply_conf_change(r, &cc);
            conf_change_v2_release(&cc);
        }
    }
    return 0;
}

/* Bring the members up to date by replaying the configuration changes up to
 * index `applied`. If the storage gave us other members than the snapshot
 * lists, we assume that they are already up to date. */
static void load_members(struct raft *r, uint64_t applied)
{
    bool has_members;
    uint64_t from;
    int rc;

    if (!raft_has_conf_changes(r, r->log.applied, applied)) {
        return;
    }
    from = stored_snapshot(r, &has_members);
    if (!has_members || from >= applied) {
        return;
    }
    rc = raft_log_scan(&r->log, from + 1, applied + 1, RAFT_LOG_PAGE_BYTES, r,
                       repeat_conf_changes);
    if (rc < 0) {
        log_fatal(r->lg, "read configuration changes: %s", err_str(rc));
    }
}

/* Choose the applied index if raft_config.applied is 0. We assume that the
 * application has loaded the stored snapshot, and use the snapshot's index. */
static uint64_t default_applied(const struct raft *r)
{
    bool has_members;

    return r->trk.progress.n == 0
               ? r->log.applied
               : min_u64(stored_snapshot(r, &has_members), r->log.committed);
}

void raft_load_applied(struct raft *r, uint64_t applied)
{
    uint64_t last = raft_log_last_index(&r->log);

    if (applied == 0) {
        applied = default_applied(r);
    }
    if (applied < r->log.applied) {
        log_fatal(r->lg,
                  "%" PRI_MEMBER
                  " the state machine has the entries up to %" PRIu64
                  ", but the log begins after %" PRIu64
                  ": load the stored snapshot into it first",
                  r->id, applied, r->log.applied);
    }
    if (applied > last) {
        log_fatal(
            r->lg,
            "%" PRI_MEMBER " the state machine has the entries up to %" PRIu64
            ", but the log ends at %" PRIu64 ": entries of the log are lost",
            r->id, applied, last);
    }
    /* The stored commit index may lag behind `applied`, because it is not
     * synced to disk. Only committed entries are applied, so we can safely
     * raise it [raft-rules RD-2]. */
    raft_log_commit_to(&r->log, applied);
    load_members(r, applied);
    raft_log_applied_to(&r->log, applied, 0);
}

struct rawnode *raft_new_node(const struct raft_config *cfg)
{
    struct raft_config at_snapshot = *cfg;
    struct rawnode *raw;

    at_snapshot.applied = 0;
    raw = rawnode_new(&at_snapshot);
    raw->raft.refuses_early_changes = true;
    raft_load_applied(&raw->raft, cfg->applied);
    raft_promise_at_start(&raw->raft);
    return raw;
}
