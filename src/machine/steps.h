/* The points of the history (src/kv/point.h), for the archive.
 *
 * A point follows from the previous one by the changes of a revision, or by a
 * step. A step is a change of users and roles, or a seed, which gives the
 * history a new checksum. All members that know the point after a log entry
 * have the same point, and the same times of steps.
 *
 * Only a member that counts has points. If it has no checksum, for example
 * after an upgrade, it proposes a seed. The history of a restored cluster
 * begins with the point at which its revisions continue. */

#ifndef SRC_MACHINE_STEPS_H
#define SRC_MACHINE_STEPS_H

#include "src/kv/point.h"

struct raft_snapshot;
struct raftnode;

struct history_step {
    struct point from; /* point before the step; the revision does not change */
    uint64_t sum;      /* checksum after the step */
    int64_t second;    /* earliest possible time, from the log; 0: unknown */
    int64_t latest;    /* latest possible time; UINT32_MAX: unknown */
    /* All users and roles after the step (kvstore_save_users). Valid until the
     * node applies another entry. */
    struct bytes users;
};

/* Let this member count. Call this before the node applies an entry. */
void machine_count_points(struct raftnode *rn);

/* Return the point of the current state. Its sum is 0 while the point is
 * unknown. */
struct point machine_point(const struct raftnode *rn);

/* Return the point of a snapshot, of which only the metadata is read. Its sum
 * is 0 if the snapshot has none. May be called on any thread. */
struct point machine_snapshot_point(const struct raft_snapshot *snap);

/* Return the oldest point after which this member has all changes and steps.
 * Its sum is 0 if there is none. Reads all these changes. */
struct point machine_oldest_point(const struct raftnode *rn);

/* Like machine_oldest_point, but return no point before `revision`. */
struct point machine_point_since(const struct raftnode *rn, uint64_t revision);

/* Return whether `p` is a point of this history, and this member has all
 * changes and steps after it. Reads the changes up to the next step. */
bool machine_has_point(const struct raftnode *rn, struct point p);

/* Return the earliest time at which this history may have reached `p`, a point
 * that machine_has_point has accepted. 0 stands for an unknown time. */
int64_t machine_point_second(const struct raftnode *rn, struct point p);

/* Get the first step after `p`, a point that machine_has_point has accepted.
 * The changes up to out->from.revision come before this step. Returns 1, 0 if
 * there is none, or ERR_REVISION_COMPACTED if steps after `p` were dropped or a
 * snapshot has replaced them. Takes little time if `p` is recent. */
int machine_next_step(const struct raftnode *rn, struct point p,
                      struct history_step *out);

#endif /* SRC_MACHINE_STEPS_H */
