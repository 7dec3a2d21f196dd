/* Lets the state machine read a snapshot while its file is still arriving.
 *
 * This is only an optimization. We use the result after the transport has
 * checked and synced the whole file, and has passed the message to the node. If
 * the early read fails, snapshot_receive.c reads the file again and reports any
 * error. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_TAP_H
#define SRC_NODE_LOOP_SNAPSHOT_TAP_H

#include "proto/raftpb.h"

struct machine_image;

/* If the whole content of `snap` was read while it arrived (see
 * raftnode_tap_snapshot), return it. The caller owns the result. Otherwise
 * return NULL. */
struct machine_image *snapshot_tap_take_image(const struct raft_snapshot *snap);

#endif /* SRC_NODE_LOOP_SNAPSHOT_TAP_H */
