/* Reads a stopped node's store (see offline_read.h). We let a temporary node
 * replay the log (src/node/members/offline_data.h), and then take its state. */

#include "src/backup/offline_read.h"

#include "src/kv/kvstore.h"
#include "src/machine/epochs.h"
#include "src/machine/machine.h"
#include "src/machine/revision_times.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"

static struct machine new_machine(void)
{
    return machine_new(&(struct machine_config){.history_ms = UINT64_MAX,
                                                .history_bytes = UINT64_MAX});
}

/* Move the state from `n` to *out, and release `n`. */
static void take_state(struct offline_node *n, struct offline_state *out)
{
    uint64_t revision = kvstore_revision(machine_store(n->rn));

    out->index = raftnode_applied(n->rn).index;
    out->term = n->term;
    out->last_term = max_u64(n->last_term, raftnode_applied(n->rn).term);
    out->written_at = machine_origin_of(n->rn, revision).second;
    out->n_uncommitted = n->n_uncommitted;
    out->loss = n->loss;
    out->store = machine_take_store(n->rn);
    out->roster = offline_take_roster(n);
    out->identity = *members_identity(n->rn);
    lineage_copy(&out->lineage, machine_lineage(n->rn));
    offline_release(n);
    kvstore_tidy(out->store, SIZE_MAX);
}

int offline_read(struct vfs *fs, const struct logger *lg, const char *wal_dir,
                 const char *snap_dir, bool is_whole, struct offline_state *out,
                 struct errmsg *em)
{
    struct offline_node n;
    int rc = offline_replay(fs, lg, wal_dir, snap_dir, is_whole, new_machine(),
                            &n, em);

    *out = (struct offline_state){};
    if (rc == 0) {
        take_state(&n, out);
    }
    return rc;
}

int offline_read_intact(struct vfs *fs, const char *wal_dir,
                        const char *snap_dir, struct offline_state *out,
                        struct errmsg *em)
{
    struct offline_node n;
    int rc = offline_salvage(fs, wal_dir, snap_dir, new_machine(), &n, em);

    *out = (struct offline_state){};
    if (rc == 0) {
        take_state(&n, out);
    }
    return rc;
}

void offline_state_release(struct offline_state *s)
{
    kvstore_free(s->store);
    roster_release(&s->roster);
    lineage_release(&s->lineage);
    *s = (struct offline_state){};
}
