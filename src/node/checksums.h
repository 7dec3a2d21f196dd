/* Compares the states of the members by their checksums.
 *
 * The leader appends an entry that changes nothing. When a member applies this
 * entry, the node calls machine.compare(). The state machine then computes a
 * checksum, and stores it with the entry's index in machine_report.sum and
 * .checked. Both reach the other members in the hello (proto/hello.h).
 *
 * The entry is a membership change without effect, so that releases up to 0.2
 * can read it. Members with such a release report no checksum.
 *
 * The state machine decides when to compare, and what follows from a
 * difference. */

#ifndef SRC_NODE_CHECKSUMS_H
#define SRC_NODE_CHECKSUMS_H

#include "src/base/common.h"

struct raftnode;

/* Propose the entry that begins a comparison. may_propose_change must be true.
 * The proposal can be lost. */
void checksums_propose(struct raftnode *rn);

/* Get the checksum of the member `id` for the same entry as that of this node.
 * Returns false if one of the two has reported none. */
bool checksums_get(const struct raftnode *rn, uint64_t id, uint64_t *sum);

enum checksums_verdict {
    CHECKSUMS_MAJORITY, /* a majority of the voters has the same checksum */
    CHECKSUMS_MISSING,  /* no majority, but not all voters have reported */
    CHECKSUMS_SPLIT,    /* no majority, although all voters have reported */
};

/* Compare the voters. With CHECKSUMS_MAJORITY, *sum is the checksum of that
 * majority. */
enum checksums_verdict checksums_compare(const struct raftnode *rn,
                                         uint64_t *sum);

#endif /* SRC_NODE_CHECKSUMS_H */
