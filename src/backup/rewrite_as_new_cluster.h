/* Turns the data of a stopped member into a new cluster, in the member's own
 * directories. That member is then the only one. `raftexample recover
 * --in-place` and etcd's --force-new-cluster both work this way:
 *
 *   1. rewrite_open loads the data, and changes nothing.
 *   2. rewrite_begin creates the file `recovering`.
 *   3. rewrite_finish writes a snapshot of the new cluster just beyond the end
 *      of the old log, commits it, and deletes `recovering`.
 *
 * A crash or a full disk in step 3 can leave files of both clusters behind. A
 * node refuses to start while `recovering` exists, so it never runs with such a
 * mix. To complete an interrupted rewrite, go through all steps again. */

#ifndef SRC_BACKUP_REWRITE_AS_NEW_CLUSTER_H
#define SRC_BACKUP_REWRITE_AS_NEW_CLUSTER_H

#include "src/backup/new_cluster.h"
#include "src/backup/offline_read.h"

struct rewrite {
    struct vfs *fs;
    const struct options *o;
    const struct logger *lg;
    /* The data that we found; owned. It may already belong to the new cluster
     * if we are repeating a rewrite. */
    struct offline_state found;
    bool is_repeated; /* an earlier rewrite was interrupted */
    bool has_begun;
};

/* Load the data of the member o->id from o->wal_dir and o->snap_dir. We apply
 * the whole log, because a leader may have confirmed entries to clients that
 * this member does not know to be committed.
 *
 * `fs`, `o` and `lg` are borrowed until rewrite_close, which the caller must
 * call even after an error. See offline_replay for the errors. */
MUST_CHECK int rewrite_open(struct rewrite *r, struct vfs *fs,
                            const struct options *o, const struct logger *lg,
                            struct errmsg *em);

/* Record on disk that the rewrite has begun. From now on, the member cannot
 * return to its old cluster. */
MUST_CHECK int rewrite_begin(struct rewrite *r, struct errmsg *em);

/* Write the new cluster. By now, r->o->cluster must list only our own member.
 * We fill in the store, the index, the term, the lineage and the parent of `c`,
 * and leave its other fields to the caller.
 *
 * `parent` is the old cluster. Pass NULL if r->found already belongs to the new
 * cluster, so that we keep the parent that the interrupted rewrite recorded. */
MUST_CHECK int rewrite_finish(struct rewrite *r, struct new_cluster c,
                              const struct cluster_identity *parent,
                              struct errmsg *em);

void rewrite_close(struct rewrite *r);

#endif /* SRC_BACKUP_REWRITE_AS_NEW_CLUSTER_H */
