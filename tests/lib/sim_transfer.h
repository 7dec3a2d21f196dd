/* Simulates both ends of a snapshot transfer. In a real node this is the job of
 * the transport.
 *
 * The sender may read the snapshot long after its node has handed it over, and
 * reads it again if the connection is cut. The receiver appends the data to a
 * file. It keeps that file open after a cut, so that the transfer can
 * resume. */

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
