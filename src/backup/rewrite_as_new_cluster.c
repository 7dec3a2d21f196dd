/* Turns a member's directories into those of a new cluster (see
 * rewrite_as_new_cluster.h). */

#include "src/backup/rewrite_as_new_cluster.h"

#include "src/node/storage/note_files.h"

int rewrite_open(struct rewrite *r, struct vfs *fs, const struct options *o,
                 const struct logger *lg, struct errmsg *em)
{
    uint64_t recovering;
    int rc = note_read(fs, o->snap_dir, NOTE_RECOVERING, &recovering, em);

    *r = (struct rewrite){.fs = fs, .o = o, .lg = lg};
    if (rc < 0) {
        return rc;
    }
    r->is_repeated = recovering != 0;
    return offline_read(fs, lg, o->wal_dir, o->snap_dir, true, &r->found, em);
}

/* We write the file even if it exists, because the interrupted rewrite may not
 * have synced it. */
int rewrite_begin(struct rewrite *r, struct errmsg *em)
{
    int rc = note_write(r->fs, r->o->snap_dir, NOTE_RECOVERING, 1, em);

    r->has_begun = rc == 0;
    return rc;
}

int rewrite_finish(struct rewrite *r, struct new_cluster c,
                   const struct cluster_identity *parent, struct errmsg *em)
{
    ASSERT(r->has_begun);
    ASSERT(r->o->n_cluster == 1);
    c.store = r->found.store;
    c.index = r->found.index + 1;
    c.term = r->found.term + 1;
    c.lineage = &r->found.lineage;
    c.is_recovery = true;
    c.is_survivor = true;
    c.parent = (struct new_cluster_parent){.is_recorded = parent == nullptr};
    if (parent != nullptr) {
        new_cluster_set_parent(&c, parent);
    }
    int rc =
        original_read(r->fs, r->o->snap_dir, &r->found.roster, &c.original, em);

    /* offline_write deletes `recovering` once the snapshot is committed. */
    rc = rc < 0 ? rc : new_cluster_replace(&c, r->o, r->lg, em);
    original_release(&c.original);
    return rc;
}

void rewrite_close(struct rewrite *r)
{
    offline_state_release(&r->found);
}
