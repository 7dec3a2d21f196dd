/* Checks that all members have the same data, by comparing checksums.
 *
 * The leader appends an entry that changes nothing. When a member applies this
 * entry, it calls machine.compare(). The state machine computes a checksum of
 * its data and stores it in machine_report.sum. It stores the entry's index in
 * machine_report.checked. The member sends both values to its peers in its
 * hello (proto/peer_hello.h).
 *
 * We encode the entry as a membership change without effect (propose.h).
 *
 * The state machine decides when to compare, and what to do about a
 * mismatch. */

#ifndef SRC_NODE_CHECKSUM_EXCHANGE_H
#define SRC_NODE_CHECKSUM_EXCHANGE_H

#include "src/base/common.h"

struct raftnode;

/* Propose the entry that starts a comparison. Call this only if
 * may_propose_change returns true. Like any proposal, the entry can be lost. */
void checksums_propose(struct raftnode *rn);

/* Get the checksum that member `id` has reported. Returns false unless that
 * member and this node have both computed a checksum at the same log index. */
bool checksums_get(const struct raftnode *rn, uint64_t id, uint64_t *sum);

enum checksums_verdict {
    CHECKSUMS_MAJORITY, /* a majority of the voters has the same checksum */
    CHECKSUMS_MISSING,  /* no majority, but not all voters have reported */
    CHECKSUMS_SPLIT,    /* no majority, although all voters have reported */
};

/* Compare the checksums that the voters have reported. If a majority agrees, we
 * store their checksum in *sum and return CHECKSUMS_MAJORITY. */
enum checksums_verdict checksums_compare(const struct raftnode *rn,
                                         uint64_t *sum);

#endif /* SRC_NODE_CHECKSUM_EXCHANGE_H */
