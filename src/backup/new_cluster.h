/* Creates the directory of one member of a new cluster. The state is from a
 * backup (raftexample restore), or from an old member (raftexample recover,
 * --force-new-cluster). */

#ifndef SRC_BACKUP_NEW_CLUSTER_H
#define SRC_BACKUP_NEW_CLUSTER_H

#include "src/server/options.h"

struct kvstore;
struct lineage;
struct logger;
struct mark;
struct persist;
struct vfs;

/* The old cluster whose data a new cluster has received. */
struct new_cluster_parent {
    char cluster[CLUSTER_ID_TEXT_SIZE]; /* empty if it is unknown */
    /* Checksum of the point whose keys and users the new cluster has
     * (src/kv/point.h), or 0. */
    uint64_t sum;
    bool is_recorded; /* by an interrupted attempt, so the rest is ignored */
};

struct new_cluster {
    struct kvstore *store; /* borrowed, but modified */
    uint64_t index;        /* index of the new snapshot */
    uint64_t term;
    /* Text from which the cluster's identity is derived. If this is NULL, a
     * cluster of one member gets a random identity. A larger one derives it
     * from the state, which must then be the same for all members. */
    const char *origin;
    /* Description of the state for the operator. If it is NULL, `index` is
     * printed. */
    const char *moment;
    struct new_cluster_parent parent;
    /* The lineage of the old state, or NULL if it has none. The new cluster
     * continues it with an epoch of its own. */
    const struct lineage *lineage;
    bool is_recovery; /* the state is that of a member, not of a backup */
    /* The nodes that a recovery has seen. Their field `recovery` is ignored. */
    const struct mark *marks;
    size_t n_marks;
    /* Advice on creating the other members, or NULL for the usual text. */
    const char *next;
    uint64_t id_end;         /* second half of the cluster's id, unless 0 */
    uint64_t stage;          /* enum cluster_stage */
    struct bytes attributes; /* for the snapshot (proto/attributes.h) */
    /* If `fs` is set, new_cluster_replace uses these four values, and not the
     * real files, clock and random numbers. */
    struct vfs *fs;
    uint64_t segment_bytes;
    uint64_t now_us;
    uint64_t chance;
};

/* Return the identity that follows from new_cluster.origin. */
struct cluster_identity new_cluster_identity(const char *origin);

/* Record the cluster from which the new one is made. Does nothing if `parent`
 * has no id. */
void new_cluster_set_parent(struct new_cluster *c,
                            const struct cluster_identity *parent);

/* Return ERR_INVALID if the directories in `o` have data, or if a node with
 * --members has other ones there. new_cluster_write checks this, too, but only
 * after the state was loaded. */
MUST_CHECK int new_cluster_check(const struct options *o, struct errmsg *em);

/* Open the directories of the member, or create them. The caller closes *out
 * with persist_close. */
MUST_CHECK int new_cluster_open(const struct options *o,
                                const struct logger *lg, struct persist **out,
                                struct errmsg *em);

/* Write the state to new directories. All members need the same --cluster. They
 * also need the same state, unless c->origin is set. */
MUST_CHECK int new_cluster_write(const struct new_cluster *c,
                                 const struct options *o,
                                 const struct logger *lg, struct errmsg *em);

/* Replace the member's old data, which is kept until the new data is complete.
 * `given` must have a higher index and term than the old log. */
MUST_CHECK int new_cluster_replace(const struct new_cluster *given,
                                   const struct options *o,
                                   const struct logger *lg, struct errmsg *em);

/* Create the directory of a member that gets all data from the others. It does
 * not vote until it has the data. */
MUST_CHECK int new_cluster_join(const struct options *o,
                                const struct logger *lg, struct errmsg *em);

/* Print the result and the next steps for the operator. */
void new_cluster_report(const struct new_cluster *c, const struct options *o);

#endif /* SRC_BACKUP_NEW_CLUSTER_H */
