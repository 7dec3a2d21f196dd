/* The environment of an interaction script: the nodes, the messages between
 * them, and the work of their append and apply threads. Nothing happens without
 * a command. Every function writes its events to env->out, in the format of
 * etcd-io/raft. Nodes are numbered from 1, and the number is the raft id.
 *
 * Counterpart: etcd-io/raft rafttest/interaction_env*.go. */

#ifndef TESTS_UNIT_RAFT_DATADRIVEN_INTERACTION_ENV_H
#define TESTS_UNIT_RAFT_DATADRIVEN_INTERACTION_ENV_H

#include "src/raft/memory_storage.h"
#include "src/raft/raft_internal.h"
#include "src/raft/rawnode.h"
#include "tests/unit/raft/datadriven/runner.h"

/* The log levels of etcd-io/raft. ENV_NONE suppresses all output. The others
 * would only filter log lines, which this runner does not print. */
enum env_log_level {
    ENV_DEBUG,
    ENV_INFO,
    ENV_WARN,
    ENV_ERROR,
    ENV_FATAL,
    ENV_NONE,
};

/* The snapshots of a node, one for each applied entry. raft reads the last
 * one. */
struct history {
    struct raft_snapshot **items;
    size_t n;
};

struct node {
    struct raft_storage
        storage; /* storage for raft: `ms`, but with snapshots from `history` */
    struct memory_storage ms;
    struct raft_config cfg;
    struct rawnode *raw;
    struct message_queue append_work;
    struct message_queue apply_work;
    struct history history;
};

struct env {
    struct node **nodes; /* nodes[i] has the id i + 1 */
    size_t n_nodes;
    struct message_queue messages; /* in transit, in the order of sending */
    struct buf *out; /* output of the command, or of an indented block */
    enum env_log_level log_level;
};

/* A recipient of deliver-msgs. */
struct recipient {
    uint64_t id;
    bool drop;
};

#define ANY_TYPE UINT64_MAX

struct env *env_new(void);
void env_free(struct env *env);

/* Add a node. It starts from `snap` unless that is empty, and uses the options
 * of `cfg` that are not specific to a node. */
void env_add_node(struct env *env, const struct raft_config *cfg,
                  struct raft_snapshot *snap);

/* Append to the output, unless the log level is NONE. */
void env_printf(struct env *env, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* The functions below return 0, or an error whose text is in `em`. */

int env_process_ready(struct env *env, struct node *n, struct errmsg *em);
int env_process_append_thread(struct env *env, struct node *n,
                              struct errmsg *em);
int env_process_apply_thread(struct env *env, struct node *n,
                             struct errmsg *em);

typedef int env_process_fn(struct env *env, struct node *n, struct errmsg *em);

/* Run `process_cb` with indented output. */
int env_indented(struct env *env, env_process_fn *process_cb, struct node *n,
                 struct errmsg *em);

/* Deliver or drop the messages for the recipients. Returns their number. */
size_t env_deliver(struct env *env, uint64_t type, const struct recipient *rs,
                   size_t n);

/* Let the nodes work until they have nothing left to do. */
int env_stabilize(struct env *env, struct node *const *nodes, size_t n,
                  struct errmsg *em);

void env_raft_log(struct env *env, struct node *n);

#endif /* TESTS_UNIT_RAFT_DATADRIVEN_INTERACTION_ENV_H */
