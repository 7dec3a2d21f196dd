/* Restores a backup to a simulated disk (see sim_restore.h). */

#include "tests/lib/sim_restore.h"

#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/persist.h"

static int write_content(void *ctx, int (*sink)(void *arg, struct bytes piece),
                         void *arg)
{
    return kv_view_write(ctx, sink, arg);
}

static void on_written(void *arg, int rc, bool fatal, const struct errmsg *em)
{
    (void)arg;
    (void)fatal;
    (void)em;
    ASSERT(rc == 0);
}

static struct raft_snapshot *new_snapshot(const struct sim_backup *b,
                                          size_t n_members)
{
    struct raft_snapshot *snap = raft_snapshot_new();
    uint64_t machines[SIM_NODES_MAX];

    snap->index = b->index;
    snap->term = b->term;
    snap->identity =
        (struct cluster_identity){.level = 3, .id = {1}, .origin = 3};
    memcpy(snap->identity.id + 1, &b->cluster, sizeof(b->cluster));
    snap->members = xcalloc(n_members, sizeof(*snap->members));
    sim_ids_sort(n_members, machines);
    for (size_t i = 0; i < n_members; i++) {
        uint64_t id = sim_id_of(machines[i]);
        char url[64];

        sim_node_url(machines[i], url);
        id_list_push(&snap->conf_state.voters, id);
        snap->members[snap->n_members++] =
            (struct snapshot_member){id, xstrdup(url), false, false, false};
    }
    snap->always_one = n_members == 1;
    return snap;
}

void sim_restore(struct sim_node *n, const struct sim_backup *b,
                 size_t n_members, uint64_t now)
{
    struct kv_view *view = kvstore_freeze(b->store);
    struct raft_snapshot *snap = new_snapshot(b, n_members);
    struct raftnode_write marker = {.marker = snap, .must_sync = true};
    struct raftnode_write commit = {
        .hard_state = {.term = b->term, .commit = b->index},
        .must_sync = true,
    };
    struct raftnode_recovered found;
    struct raftnode_storage seam;
    struct errmsg em;
    int rc = sim_node_open(n, 65536, &found, &em);

    ASSERT(rc == 0);
    raftnode_recovered_release(&found);
    seam = persist_seam(n->storage);
    rc = seam.set_note(seam.ctx, NOTE_RESTORED, now, &em);
    ASSERT(rc == 0);
    seam.save_snapshot(seam.ctx, snap,
                       &(struct snapshot_content){view, write_content},
                       on_written, NULL);
    seam.submit(seam.ctx, &marker, on_written, NULL);
    seam.submit(seam.ctx, &commit, on_written, NULL);
    sim_node_close(n);
    kv_view_free(view);
    raft_snapshot_unref(snap);
}
