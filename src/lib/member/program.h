/* struct program wraps the program's callbacks as a state machine for the node.
 * It is shared by these files:
 *
 *   machine.c    applies commands
 *   snapshots.c  saves and loads the state
 *   corrupt.c    checks that the members have the same state */

#ifndef SRC_LIB_MEMBER_PROGRAM_H
#define SRC_LIB_MEMBER_PROGRAM_H

#include <stdatomic.h>

#include "src/lib/member/machine.h"
#include "src/lib/member/dedup.h"

struct program {
    struct etcdraft_member_options o;
    uint64_t (*now_ns)(void);
    const struct persist_options *recovers;
    struct raftnode *rn;
    const struct raftnode_config *cfg; /* owned by the node */
    struct machine_report *report;     /* owned by the node */
    struct buf moved;  /* aligned copy of an unaligned command */
    uint64_t last;     /* index of the last command in the state */
    uint64_t began_ns; /* when this turn of the loop began */
    bool is_applying;
    bool has_batch; /* we have applied commands since the last batch() */

    struct dedup_table once;
    uint64_t session;
    uint64_t n_numbered; /* number given to our latest write */
    struct list writes;  /* our writes that may be retried, by number */

    unsigned n_unsaved;    /* how often save() has failed in a row */
    struct errmsg unsaved; /* message for the latest failure */

    /* We are founding the group, and still have to check that the other
     * founders started with the same state. */
    bool is_founding;
    uint64_t check_at;     /* tick when we last proposed a comparison */
    uint64_t checked_last; /* value of `last` at the last comparison */
    bool is_split;         /* no majority agreed in the last comparison */
    uint64_t aim;          /* the commit index that we noted at tick aim_at */
    uint64_t aim_at;
};

/* The program uses a stream to write an answer, or to write or read a saved
 * state. At most one of `memory`, `sink` and `from` is set. If none is set, we
 * discard whatever the program writes. */
struct etcdraft_member_stream {
    struct buf *memory;
    int (*sink)(void *arg, struct bytes piece);
    void *sink_arg;
    struct raft_snapshot_reader *from;
    /* Optional. Another thread can set this flag to make the stream fail. */
    atomic_bool *is_stopped;
    int rc; /* the first error; all later calls return it */
    struct errmsg em;
};

/* --- functions in snapshots.c --- */

/* Fill in the callbacks in `m` that save and load snapshots. */
void saved_connect(struct machine *m);

/* Call the program's save(), and return a checksum of its output. Returns 0 if
 * it fails. */
uint64_t saved_sum(struct program *p);

/* --- functions in corrupt.c, for struct machine --- */

MUST_CHECK int corrupt_start(struct program *p,
                             const struct raftnode_recovered *found,
                             struct errmsg *em);
void corrupt_turn(struct program *p);
void corrupt_tick(struct program *p);
void corrupt_compare(void *program, uint64_t index);

#endif /* SRC_LIB_MEMBER_PROGRAM_H */
