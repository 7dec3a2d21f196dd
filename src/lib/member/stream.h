/* The bytes that a program writes as an answer or as its saved state, and the
 * saved state that it reads. */

#ifndef SRC_LIB_MEMBER_STREAM_H
#define SRC_LIB_MEMBER_STREAM_H

#include <stdatomic.h>

#include "proto/raftpb.h"
#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/lib/member/member.h"

/* Only one of `memory`, `sink` and `from` is used. If none is set, written
 * bytes are dropped. */
struct etcdraft_member_stream {
    struct buf *memory;
    int (*sink)(void *arg, struct bytes piece);
    void *sink_arg;
    struct raft_snapshot_reader *from;
    /* The stream fails when another thread sets this flag. Optional. */
    atomic_bool *is_stopped;
    int rc; /* first error, which all later calls return */
    struct errmsg em;
};

#endif /* SRC_LIB_MEMBER_STREAM_H */
