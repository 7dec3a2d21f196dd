/* The two ends of a snapshot's transfer, which the transport connects in a real
 * node. The sender reads the snapshot long after the node has passed it on, and
 * again after a cut. The receiver appends it to a file, which stays open while
 * the transfer is cut. */

#ifndef TESTS_LIB_SIM_TRANSFER_H
#define TESTS_LIB_SIM_TRANSFER_H

#include "proto/raftpb.h"

struct sim_node;

/* Keep `snap` as the snapshot that `n` sends to the machine `to`, in place of
 * the previous one. NULL ends the transfer. */
void sim_transfer_keep(struct sim_node *n, uint64_t to,
                       struct raft_snapshot *snap);

/* Read the snapshot for the machine `to` again, from `offset` on, if it is the
 * one in `sent`. Returns 0, the error of a read, or ERR_CHANGED if the bytes
 * differ from those of `sent`. */
MUST_CHECK int sim_transfer_read_again(struct sim_node *n, uint64_t to,
                                       const struct raft_snapshot *sent,
                                       size_t offset);

/* Append the snapshot of `m` to a file of `n`, in pieces of `piece` bytes.
 * Continues a cut transfer of the same bytes. If the file is complete, it
 * replaces the snapshot in `m`. Returns 0, the error of a write, or ERR_PENDING
 * if the transfer was cut at the offset `cut_at`. */
MUST_CHECK int sim_transfer_receive(struct sim_node *n, struct raft_message *m,
                                    size_t piece, size_t cut_at);

/* End all transfers of a node. */
void sim_transfer_release(struct sim_node *n);

#endif /* TESTS_LIB_SIM_TRANSFER_H */
