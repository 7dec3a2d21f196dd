/* What the node requires of src/node/members, which manages the members of the
 * cluster.
 *
 * All rules are in src/node/members: who may join, when a new member votes, at
 * which URL it is dialed, how a cluster gets its id, and when a removed node
 * may stop.
 *
 * Five fields of struct raftnode describe the members:
 *
 *   raw          voters and learners, and how much of the log each member has.
 *                src/raft updates it.
 *   conf_state   voters and learners at the applied index
 *   roster       URLs and names of all members, and ids of removed ones
 *   membership   id of the cluster, and whether this node is joining or leaving
 *   members.own  what only src/node/members uses
 *
 * The members in `raw` can be newer than those in `conf_state`, for example if
 * raft has accepted a snapshot that the node has not applied yet. */

#ifndef SRC_NODE_MEMBERS_HOOKS_H
#define SRC_NODE_MEMBERS_HOOKS_H

#include "proto/raftpb.h"
#include "src/base/err.h"

struct members; /* opaque */
struct raftnode;
struct raftnode_recovered;
struct request;

/* Result of apply() if a change has added an id that was a member already. That
 * is a success unless request.is_new is set. */
#define MEMBER_EXISTED 1

/* Functions of src/node/members. raftnode.c calls them, unless a comment names
 * other files. */
struct raftnode_members {
    struct members *own; /* defined in src/node/members/state.h */

    /* Check the recovered data in `found`, before the node uses it. *founding
     * is NULL, or an entry for the log of a new cluster. The caller owns the
     * entry. Returns ERR_INVALID if the data belongs to another cluster, or
     * -errno if a file cannot be read or written. */
    int (*start)(struct raftnode *rn, struct raftnode_recovered *found,
                 struct raft_entry **founding, struct errmsg *em);
    void (*tick)(struct raftnode *rn);

    /* step() is called in each step of the Ready loop, before the requests of
     * clients are proposed. end_turn() is called at the end of
     * raftnode_process. */
    void (*step)(struct raftnode *rn);
    void (*end_turn)(struct raftnode *rn);

    /* Called by requests.c. check() returns whether a client's membership
     * change may be proposed. If not, *rc is the result. holds() returns
     * whether the change has to wait. */
    bool (*check)(struct raftnode *rn, struct request *req, int *rc);
    bool (*holds)(const struct raftnode *rn, const struct request *req);

    /* Called by apply.c and peer_messages.c. can_apply() returns whether every
     * node can apply the proposed change `e`. apply() applies a committed
     * change, stores the id of its request in *id, and returns the result of
     * that request. */
    bool (*can_apply)(const struct raftnode *rn, const struct raft_entry *e);
    int (*apply)(struct raftnode *rn, const struct raft_entry *e, uint64_t *id);

    /* Called by peer_messages.c for a membership change that another member has
     * sent. awaits() returns whether the change has to wait. filter() returns
     * the entry to propose, which the caller owns: `e`, a corrected copy, or
     * only an error message for the client. */
    bool (*awaits)(const struct raftnode *rn, const struct raft_entry *e);
    struct raft_entry *(*filter)(struct raftnode *rn, struct raft_entry *e);

    /* Called by apply.c and snapshot_take.c. restore() replaces the members by
     * those in a snapshot, and save() adds the members to a snapshot. */
    void (*restore)(struct raftnode *rn, const struct raft_snapshot *snap);
    void (*save)(const struct raftnode *rn, struct raft_snapshot *snap);

    /* Called by ready.c when `entries` are durable in the log. */
    void (*logged)(struct raftnode *rn, struct raft_entry *const *entries,
                   size_t n);

    /* Called by peer_messages.c. screen() removes from `m` what a joining node
     * must not process, or returns false to drop `m`. on_message() is called
     * after raft has processed `m`, and on_loss() if a message to the leader
     * was lost. */
    bool (*screen)(struct raftnode *rn, struct raft_message *m);
    void (*on_message)(struct raftnode *rn, const struct raft_message *m);
    void (*on_loss)(struct raftnode *rn);

    void (*release)(struct raftnode *rn);
};

/* Identity of the cluster, and membership of this node. Both the node and
 * src/node/members use these fields. */
struct membership {
    /* Id and level of the cluster, from the applied entries. */
    struct cluster_identity identity;
    /* Cluster id and level that this node sends to its peers. They may come
     * from a log entry that is not committed yet. */
    struct cluster_identity logged;
    uint64_t raised_in;    /* term in which this node proposed level 3, or 0 */
    uint64_t stage;        /* enum cluster_stage, from the applied entries */
    struct id_list guests; /* ascending; counts only for permanent learners */

    /* This node was started with --join and an empty directory. It must not
     * vote yet, because it may have lost its disk (src/node/members/joining.c).
     */
    bool is_joining;
    /* This node was removed, and runs until a majority of the others has
     * applied the removal: src/node/members/leaving.c. */
    bool is_leaving;
};

#endif /* SRC_NODE_MEMBERS_HOOKS_H */
