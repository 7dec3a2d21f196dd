/* Connects the functions of a program (member.h) to the node as its state
 * machine (src/node/machine.h). */

#ifndef SRC_LIB_MEMBER_MACHINE_H
#define SRC_LIB_MEMBER_MACHINE_H

#include "src/base/buf.h"
#include "src/lib/member/member.h"
#include "src/node/raftnode.h"

struct persist_options;

struct member_machine_options {
    const struct etcdraft_member_options *program; /* copied */
    /* A monotonic clock, so that slow commands do not block the event loop. If
     * it is NULL, only the number of commands is limited. */
    uint64_t (*now_ns)(void);
    /* The directory, if a recovery replays it. Borrowed. */
    const struct persist_options *recovers;
};

/* Return the state machine for raftnode_config.machine. */
struct machine member_machine(const struct member_machine_options *o);

/* Call the program's `batch`, if it has applied commands since the last call.
 * Call this after each raftnode_process, before results are reported. */
void member_end_batch(struct raftnode *rn);

/* Return the node that etcdraft_member_fail(NULL) ends, or NULL. */
struct raftnode *member_caller(void);

/* Return whether the calling thread is in the `apply` of this node. */
bool member_is_applying(const struct raftnode *rn);

/* Set the result of member_caller. */
void member_set_caller(struct raftnode *rn);

/* Like machine.freeze, for a state that will not become a snapshot. */
struct machine_image *member_copy_state(struct raftnode *rn);

/* Return why machine.write has failed for `image`, or NULL if the reason
 * was its sink. Borrowed. */
const char *member_explain_image(const struct machine_image *image);

/* Return what is wrong with the program or its state, or NULL. Borrowed. */
const char *member_problem(const struct raftnode *rn);

/* --- writes --- */

/* Result of a write that was applied, but whose answer this node has not seen.
 */
#define MEMBER_NO_ANSWER ERR_NOT_FOUND

/* One write, with all its attempts. */
struct member_write {
    struct request req; /* the current attempt */
    struct buf answer;
    bool has_answer;
    bool is_uncertain; /* an attempt has ended with an unknown outcome */
    bool is_too_late;  /* further attempts would not find the outcome out */
    /* With the option `once`; see struct once_tag. */
    uint64_t number; /* 0 before the first attempt */
    uint64_t since;
    struct list link; /* in the list of writes that may be repeated */
};

/* Release 0.5 stops at an entry of the option `once`, so the first such write
 * needs a later release on all members. While this prevents writes, return a
 * static text that says so. Otherwise return NULL. */
const char *member_why_no_writes(const struct raftnode *rn);

void member_write_init(struct member_write *w);

/* Initialize w->req for raftnode_submit. The command is copied. */
void member_write_prepare(struct raftnode *rn, struct member_write *w,
                          struct bytes command, request_cb *cb);

/* Return the outcome of all attempts, after the last one has ended with `rc`.
 */
int member_write_outcome(struct member_write *w, int rc);

/* Give the write up, and free its answer. May be called after raftnode_free. */
void member_write_release(struct member_write *w);

#endif /* SRC_LIB_MEMBER_MACHINE_H */
