/* The program as a state machine. The following files share this:
 *
 *   machine.c    applies commands
 *   saved.c      saves and loads the state
 *   agreement.c  checks that the members have the same state */

#ifndef SRC_LIB_MEMBER_PROGRAM_H
#define SRC_LIB_MEMBER_PROGRAM_H

#include <stdatomic.h>

#include "src/lib/member/machine.h"
#include "src/lib/member/once.h"

struct program {
    struct etcdraft_member_options o;
    uint64_t (*now_ns)(void);
    const struct persist_options *recovers;
    struct raftnode *rn;
    const struct raftnode_config *cfg; /* owned by the node */
    struct machine_report *report;     /* owned by the node */
    struct buf moved;  /* copy of a command that is not aligned in memory */
    uint64_t last;     /* index of the last command in the state */
    uint64_t began_ns; /* start of this turn */
    bool is_applying;
    bool has_batch; /* commands were applied since the last call of batch() */

    struct once_table once;
    uint64_t session;
    uint64_t n_numbered; /* last number of a write */
    struct list writes;  /* those that may be repeated, by their numbers */

    unsigned n_unsaved;    /* failures of save() in a row */
    struct errmsg unsaved; /* the last of them */

    bool is_founding;  /* the first states of the others must be equal */
    uint64_t check_at; /* tick of the last comparison that this node began */
    uint64_t checked_last; /* `last` at the last comparison */
    bool is_split;         /* the last comparison has found no majority */
    uint64_t aim;          /* commit index at the tick aim_at */
    uint64_t aim_at;
};

/* The bytes that a program writes as an answer or as its saved state, or the
 * saved state that it reads. Only one of `memory`, `sink` and `from` is used.
 * If none is set, written bytes are dropped. */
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

/* --- functions in saved.c --- */

/* Set the functions of `m` for snapshots. */
void saved_connect(struct machine *m);

/* Return a checksum of what save() writes now, or 0 if it fails. */
uint64_t saved_sum(struct program *p);

/* --- functions in agreement.c, for struct machine --- */

MUST_CHECK int agreement_start(struct program *p,
                               const struct raftnode_recovered *found,
                               struct errmsg *em);
void agreement_turn(struct program *p);
void agreement_tick(struct program *p);
void agreement_compare(void *program, uint64_t index);

#endif /* SRC_LIB_MEMBER_PROGRAM_H */
