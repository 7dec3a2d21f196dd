/* Reading the store of a stopped node. */

#include "src/backup/offline_read.h"

#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/machine/times.h"
#include "src/node/members/members.h"
#include "src/node/members/offline.h"
#include "src/node/services.h"

int offline_read(struct vfs *fs, const struct logger *lg, const char *wal_dir,
                 const char *snap_dir, bool is_whole, struct offline_state *out,
                 struct errmsg *em)
{
    struct machine machine = machine_new(&(struct machine_config){
        .history_ms = UINT64_MAX, .history_bytes = UINT64_MAX});
    struct offline_node n;
    int rc =
        offline_replay(fs, lg, wal_dir, snap_dir, is_whole, machine, &n, em);

    *out = (struct offline_state){.term = n.term,
                                  .n_uncommitted = n.n_uncommitted};
    if (rc < 0) {
        return rc;
    }
    out->index = raftnode_applied(n.rn).index;
    out->last_term = raftnode_applied(n.rn).term;
    out->written_at =
        machine_origin_of(n.rn, kvstore_revision(machine_store(n.rn))).second;
    out->store = machine_take_store(n.rn);
    out->roster = offline_take_roster(&n);
    out->identity = *members_identity(n.rn);
    offline_release(&n);
    kvstore_tidy(out->store, SIZE_MAX);
    return 0;
}
