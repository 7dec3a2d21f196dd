/* Lets the state machine read a snapshot while its file is still arriving.
 *
 * This only saves time. The result counts when the transport has checked and
 * synced the whole file, and has passed its message to the node. If anything
 * else goes wrong, snapshot_receive.c reads the file, and reports the error. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_TAP_H
#define SRC_NODE_LOOP_SNAPSHOT_TAP_H

#include "proto/raftpb.h"

struct machine_image;

/* Return the content of `snap` if all of it was read on arrival, otherwise
 * NULL. The caller owns the result. raftnode_tap_snapshot begins the reading.
 */
struct machine_image *snapshot_tap_take_image(const struct raft_snapshot *snap);

#endif /* SRC_NODE_LOOP_SNAPSHOT_TAP_H */
