/* Turns the application's serialized state into a raft snapshot, by adding the
 * index and term of the last applied entry, and the current members. See
 * etcdraft.h. */

#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/lib/core/etcdraft.h"
#include "src/raft/raft_internal.h"

/* Create a snapshot with a copy of `state`, at the node's applied index. */
static struct raft_snapshot *make_snapshot(const struct rawnode *raw,
                                           struct raft_storage *storage,
                                           struct bytes state)
{
    struct raft_snapshot *snap = raft_snapshot_new();
    struct soft_state soft;
    struct hard_state hard;
    int rc;

    rawnode_basic_status(raw, &soft, &hard, &snap->index);
    rc = storage->ops->term(storage, snap->index, &snap->term);
    if (rc < 0) {
        log_fatal(nullptr,
                  "term of applied entry %" PRIu64 " in the storage: %s",
                  snap->index, err_str(rc));
    }
    rawnode_conf_state(raw, &snap->conf_state);
    snap->data = xmemdup(state.data, state.len);
    snap->len = state.len;
    return snap;
}

struct raft_snapshot *raft_take_snapshot(const struct rawnode *raw,
                                         struct raft_storage *storage,
                                         struct bytes state)
{
    if (rawnode_is_applying(raw)) {
        log_error(raw->raft.lg,
                  "snapshot refused: the last Ready was not advanced yet");
        return nullptr;
    }
    return make_snapshot(raw, storage, state);
}

void raft_renew_snapshot(struct raft_message *m, const struct rawnode *raw,
                         struct raft_storage *storage, struct bytes state)
{
    ASSERT(m->type == RAFT_MSG_SNAP);
    raft_snapshot_unref(m->snapshot);
    m->snapshot = make_snapshot(raw, storage, state);
}
