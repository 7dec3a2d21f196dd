/* Starts a new cluster from existing data, by writing the directories for one
 * of its members. The data comes from a backup (raftexample restore), or from a
 * member of the old cluster (raftexample recover, and
 * rewrite_as_new_cluster.h). */

#ifndef SRC_BACKUP_NEW_CLUSTER_H
#define SRC_BACKUP_NEW_CLUSTER_H

#include "src/backup/trial_restore.h"
#include "src/server/options.h"

struct kvstore;
struct lineage;
struct logger;
struct mark;
struct meter;
struct persist;
struct vfs;

/* Identifies the old cluster that the data came from. */
struct new_cluster_parent {
    char cluster[CLUSTER_ID_TEXT_SIZE]; /* empty if it is unknown */
    /* The old cluster's history checksum (src/kv/hash_point.h) at the moment
     * that we restore, or 0 if unknown. */
    uint64_t sum;
    /* An interrupted attempt has already recorded the parent, so we ignore the
     * other fields. */
    bool is_recorded;
};

struct new_cluster {
    struct kvstore *store; /* borrowed, but modified */
    uint64_t index;        /* index of the new snapshot */
    uint64_t term;
    /* If this is set, we derive the cluster id from this text. Otherwise a
     * single-member cluster gets a random id. A larger cluster gets a hash of
     * its data, so all members must then start from the same data. */
    const char *origin;
    /* Tells the operator which moment was restored. If this is NULL, we print
     * `index` instead. */
    const char *moment;
    struct new_cluster_parent parent;
    struct original original; /* the parent's name and client URLs; borrowed */
    /* The lineage (proto/lineage.h) that came with the data, or NULL. We add a
     * new epoch to it. */
    const struct lineage *lineage;
    bool is_recovery; /* the data comes from a member, not from a backup */
    /* That member was one of several. Its settings may still list the others,
     * so it must not look like a node that was started alone by mistake
     * (src/node/members/cluster_flag_check.c). */
    bool is_survivor;
    /* For a recovery, how far each reachable node had got. We fill in
     * mark.recovery ourselves. */
    const struct mark *marks;
    size_t n_marks;
    /* Tells the operator how to create the other members. If this is NULL, we
     * print the usual text. */
    const char *next;
    /* If this is not 0, it replaces the second half of the cluster id. */
    uint64_t id_end;
    uint64_t stage; /* enum cluster_stage */
    /* Stored in the snapshot; see proto/attributes.h. */
    struct bytes attributes;
    const struct meter *meter; /* may be NULL */
    /* Set `fs` to supply a different file system, clock and random number
     * through these fields. If it is NULL, new_cluster_replace uses the real
     * ones. */
    struct vfs *fs;
    uint64_t segment_bytes;
    uint64_t now_us;
    uint64_t chance;
};

/* Return the identity that a new cluster gets if new_cluster.origin is
 * `origin`. */
struct cluster_identity new_cluster_identity(const char *origin);

/* Record `parent` as the cluster that the data came from. Does nothing if
 * `parent` has no id. */
void new_cluster_set_parent(struct new_cluster *c,
                            const struct cluster_identity *parent);

/* Check that we would not clash with existing data. Returns ERR_INVALID if the
 * member's directories already hold data, or if a node with --members keeps
 * another member in the data directory.
 *
 * new_cluster_write checks this, too. Call this function to fail early, before
 * you load a backup. */
MUST_CHECK int new_cluster_check(const struct options *o, struct errmsg *em);

/* Open the directories of the member, or create them. The caller closes *out
 * with persist_close. */
MUST_CHECK int new_cluster_open(const struct options *o,
                                const struct logger *lg, struct persist **out,
                                struct errmsg *em);

/* Create the member's directories, and write c->store to them. Every member
 * must be given the same --cluster. Unless c->origin is set, they must also be
 * given the same data. */
MUST_CHECK int new_cluster_write(const struct new_cluster *c,
                                 const struct options *o,
                                 const struct logger *lg, struct errmsg *em);

/* Replace the member's existing data with given->store. The old data stays
 * until the new data is complete. The index and term in `given` must be higher
 * than any in the old log. */
MUST_CHECK int new_cluster_replace(const struct new_cluster *given,
                                   const struct options *o,
                                   const struct logger *lg, struct errmsg *em);

/* Create empty directories for a member that will get all its data from the
 * others. It does not vote until it has caught up. */
MUST_CHECK int new_cluster_join(const struct options *o,
                                const struct logger *lg, struct errmsg *em);

/* Print the result and the next steps for the operator. */
void new_cluster_report(const struct new_cluster *c, const struct options *o);

#endif /* SRC_BACKUP_NEW_CLUSTER_H */
