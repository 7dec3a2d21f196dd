/* Connects the functions of a program (member.h) to the node as its state
 * machine (src/node/machine.h). */

#ifndef SRC_LIB_MEMBER_MACHINE_H
#define SRC_LIB_MEMBER_MACHINE_H

#include "src/lib/member/member.h"
#include "src/node/raftnode.h"

/* Result of a request, for its callback. */
typedef void member_answer_fn(struct request *req, struct bytes answer);

struct member_machine_options {
    const struct etcdraft_member_options *program; /* copied */
    /* Gets the answer of a command before the request is finished. */
    member_answer_fn *answer;
    /* A monotonic clock, so that slow commands do not block the event loop. If
     * it is NULL, only the number of commands is limited. */
    uint64_t (*now_ns)(void);
    /* Optional. Called with `ctx` after each call of the program. */
    void (*returned)(void *ctx);
    void *ctx;
};

/* Return the state machine for raftnode_config.machine. */
struct machine member_machine(const struct member_machine_options *o);

/* Initialize a request that applies `command`, for raftnode_submit. The command
 * is copied. */
void member_init_write(struct raftnode *rn, struct request *req,
                       struct bytes command, request_cb *cb);

#endif /* SRC_LIB_MEMBER_MACHINE_H */
