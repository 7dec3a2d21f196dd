/* Keeps a running checksum of the store's history, for the archive. A revision
 * together with its checksum is called a point (src/kv/hash_point.h).
 *
 * The checksum changes with every revision. It also changes with a step, which
 * is an event that creates no revision. There are two kinds of step: a change
 * to users or roles, and a seed, which starts a new checksum. After any log
 * entry, all members that have a checksum agree on it, and on the times of the
 * steps.
 *
 * A member only keeps the checksum after machine_count_points. If it does not
 * have one, for example after an upgrade, it proposes a seed. A restored
 * cluster starts a new checksum at its first revision. */

#ifndef SRC_MACHINE_HISTORY_HASH_H
#define SRC_MACHINE_HISTORY_HASH_H

#include "src/kv/hash_point.h"

struct raft_snapshot;
struct raftnode;

struct history_step {
    struct point from; /* revision and checksum before the step */
    uint64_t sum;      /* checksum after the step */
    int64_t second;    /* earliest possible time; 0 if unknown */
    int64_t latest;    /* latest possible time; UINT32_MAX if unknown */
    /* All users and roles after the step (kvstore_save_users). Valid until the
     * node applies another entry. */
    struct bytes users;
};

/* Make this member keep the history's checksum. Call this before the node
 * applies any entries. */
void machine_count_points(struct raftnode *rn);

/* Return the current revision and its checksum. The checksum is 0 while it is
 * unknown. */
struct point machine_point(const struct raftnode *rn);

/* Return the revision and checksum from a snapshot's metadata. The checksum is
 * 0 if the snapshot has none. May be called on any thread. */
struct point machine_snapshot_point(const struct raft_snapshot *snap);

/* Return the oldest point from which we can still replay the history. Its sum
 * is 0 if there is none. This has to read every change since that point. */
struct point machine_oldest_point(const struct raftnode *rn);

/* Like machine_oldest_point, but do not go back further than `revision`. */
struct point machine_point_since(const struct raftnode *rn, uint64_t revision);

/* Return whether `p` is part of our history and we can still replay everything
 * after it. This reads the changes from `p` up to the next step. */
bool machine_has_point(const struct raftnode *rn, struct point p);

/* Return the earliest time at which the store may have reached `p`, or 0 if
 * unknown. machine_has_point must be true for `p`. */
int64_t machine_point_second(const struct raftnode *rn, struct point p);

/* Get the first step after `p`. machine_has_point must have been true for `p`.
 * In the history, the step comes after all changes up to out->from.revision.
 * This is fast if `p` is recent.
 *
 * Returns 1 if there is a step, and 0 if not. Returns ERR_REVISION_COMPACTED if
 * we have since dropped steps after `p`, or loaded a snapshot that replaced
 * them. */
int machine_next_step(const struct raftnode *rn, struct point p,
                      struct history_step *out);

#endif /* SRC_MACHINE_HISTORY_HASH_H */
