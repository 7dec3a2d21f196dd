/* Tells when each revision was made, and by whom. All members give the same
 * answers.
 *
 * Times are in seconds since 1970. The state at a given time does not include
 * the writes made during that second. If a clock was wrong, some times are only
 * known to lie within an interval (src/kv/revision_times.h). */

#ifndef SRC_MACHINE_REVISION_TIMES_H
#define SRC_MACHINE_REVISION_TIMES_H

#include "src/base/common.h"
#include "src/base/err.h"

struct corrections;
struct raftnode;

struct revision_origin {
    uint64_t revision; /* first revision with this time and author */
    int64_t second;    /* earliest time it may have been made, or 0 */
    int64_t latest;    /* latest time it may have been made */
    /* Name of the author, or empty. Only valid until the event loop
     * continues. */
    struct bytes author;
    bool is_expiry;     /* the keys were deleted because their lease expired */
    bool is_revocation; /* the keys went with a lease that a client revoked */
};

/* Return the current time according to the members' clocks, or 0 if it is
 * unknown. If the clocks disagree, this is the earliest possible time. */
int64_t machine_now(const struct raftnode *rn);

/* Return when and by whom a revision was made. All fields are 0 if this is not
 * known. */
struct revision_origin machine_origin_of(const struct raftnode *rn,
                                         uint64_t revision);

/* Find the revision that the store had at `second`. Returns
 * ERR_REVISION_COMPACTED if this revision is no longer known,
 * ERR_REVISION_FUTURE if `second` is in the future, and ERR_TIME_UNCERTAIN if a
 * clock was wrong then. */
MUST_CHECK int machine_revision_at(const struct raftnode *rn, int64_t second,
                                   uint64_t *revision);

/* Describes the changes that we cannot place before or after a requested time,
 * because a clock was wrong. */
struct time_doubt {
    uint64_t before; /* revision before the first uncertain change */
    uint64_t after;  /* revision of the last uncertain change */
    int64_t from;    /* earliest time of an uncertain change */
    int64_t until;   /* latest time of an uncertain change */
};

/* Like machine_revision_at, for a time that is only known to lie between `from`
 * and `to`. If the store may have changed in that interval, we fill in *doubt
 * and return ERR_TIME_UNCERTAIN. */
MUST_CHECK int machine_revision_between(const struct raftnode *rn, int64_t from,
                                        int64_t to, uint64_t *revision,
                                        struct time_doubt *doubt);

/* Return the number of seconds by which the current time is uncertain. */
int64_t machine_now_doubt(const struct raftnode *rn);

/* Get the corrections that apply to timestamps from a clock that later turned
 * out to be wrong (src/kv/time_corrections.h). */
void machine_corrections(const struct raftnode *rn, struct corrections *out);

/* Find the first revision after `revision` that has a different time or author.
 * To iterate, start with 0 and then pass out->revision. Returns false at the
 * end. */
bool machine_next_origin(const struct raftnode *rn, uint64_t revision,
                         struct revision_origin *out);

#endif /* SRC_MACHINE_REVISION_TIMES_H */
