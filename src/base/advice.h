/* Instructions for the operator in log lines and error messages.
 *
 * A node only reports facts. The program that contains the node knows its flags
 * and commands, and adds instructions with a struct advisor.
 *
 * src/server/advice.c has the texts of raftexample. */

#ifndef SRC_BASE_ADVICE_H
#define SRC_BASE_ADVICE_H

#include "src/base/err.h"

/* Situations in which the operator gets instructions. */
enum situation {
    /* A storage error stops the node or prevents its start. */
    SITUATION_STORAGE_ERROR,
    /* The node could not save a snapshot. It continues, and tries again
     * later. */
    SITUATION_SNAPSHOT_ERROR,
    /* A node without data joins with the id of a voter. */
    SITUATION_VOTER_WITHOUT_DATA,
    /* A database of etcd has users, but none of them has a password. */
    SITUATION_NO_PASSWORDS,
    /* The data directories belong to another member or cluster. */
    SITUATION_OTHER_OWNER,
    SITUATION_HALF_RESTORED,  /* a restore was interrupted */
    SITUATION_HALF_RECOVERED, /* a recovery in place was interrupted */
    SITUATION_LOG_LOST,       /* there are snapshots, but no log */
    SITUATION_LOG_DAMAGED,    /* the log or its snapshot cannot be read */
    SITUATION_LOG_CUT_OFF,    /* the last files of the log are missing */
    SITUATION_LOG_TOO_SHORT,  /* the last files of the log may be missing */
    SITUATION_LOG_MOVED,      /* the log disappeared while the node runs */
    SITUATION_DISK_HANGS,     /* a write of the log takes too long */
    /* The disk has lost entries that this node had acknowledged. */
    SITUATION_ENTRIES_LOST,
    /* This node and the leader have applied different entries at the same
     * index. One of them has lost entries. */
    SITUATION_ENTRIES_DIFFER,
    /* The node does not found a cluster yet, because another founding member
     * already belongs to one. */
    SITUATION_OLDER_MEMBER,
    /* The node founded a new cluster instead of joining the one that is
     * running. */
    SITUATION_SECOND_CLUSTER,
    /* The node founded a second cluster by mistake, and has voted in it. */
    SITUATION_SECOND_CLUSTER_VOTED,
    /* The members founded the cluster with different lists of members. */
    SITUATION_FOUNDERS_DIFFER,
    SITUATION_COPY_ALONE, /* no leader, and this node cannot vote */

    /* The list of members with which the node was started differs from its
     * data. */
    SITUATION_DATA_OF_ONE_MEMBER, /* the cluster always had one member */
    SITUATION_MEMBERS_NOT_ADDED,  /* this node is the only member now */
    SITUATION_URLS_UNKNOWN,       /* the data has no URL of the list */
    SITUATION_URL_DIFFERS,        /* the data has another URL of a member */

    /* The node was started without data to join a cluster, and does not vote
     * yet. */
    SITUATION_JOINING_WITHOUT_LEADER, /* the node has found no leader */
    SITUATION_JOINING_WITHOUT_VOTE,   /* another member needs its vote */

    /* A membership change was refused, because it would stop all writes, or
     * because the removed member would return. */
    SITUATION_CHANGE_NEEDS_FORCE,
    SITUATION_TWO_VOTERS, /* the loss of either voter stops all writes */
    /* A member does not accept level 3 (proto/cluster_identity.h). */
    SITUATION_LEVEL_3_REFUSED,

    /* A node of another cluster has sent a request. */
    SITUATION_NODE_OF_OTHER_CLUSTER,
    SITUATION_NODE_OF_NEW_CLUSTER,
    SITUATION_NODE_OF_OLDER_CLUSTER,
    /* The URL of a member leads to a node of another cluster. */
    SITUATION_URL_OF_OTHER_CLUSTER,
    SITUATION_URL_OF_NEW_CLUSTER,
    SITUATION_URL_OF_OLDER_CLUSTER,
    /* A node does not support the level of the other's cluster. */
    SITUATION_PEER_IS_OLD,
    SITUATION_SELF_IS_OLD,
    /* Like PEER_IS_OLD or SELF_IS_OLD, but this cluster may be new. The message
     * already has the instructions for the other situation. */
    SITUATION_FOUNDING_LEVELS_DIFFER,
    /* A node refuses to found a cluster at level 3. */
    SITUATION_PEER_REFUSES_LEVEL_3,
    /* Another node runs with a copy of this node's directory. */
    SITUATION_COPY_IS_RUNNING,
    SITUATION_NOT_A_PEER_PORT,  /* the URL of a member is not a peer port */
    SITUATION_SENDER_NOT_ADDED, /* the sender of a request is not a member */
    SITUATION_ID_DIFFERS,       /* the node at a member's URL has another id */
    SITUATION_TLS_DIFFERS,      /* only one of two members uses TLS */
};

struct advisor {
    void *ctx;
    /* Add instructions for the operator to the message `text`, or replace the
     * message. In the situations STORAGE_ERROR and SNAPSHOT_ERROR, add nothing
     * if `rc` is 0, because nothing has failed. */
    void (*complete)(void *ctx, enum situation s, int rc, struct errmsg *text);
};

/* Add instructions for the operator to the error message `em`. Does nothing if
 * `em` or a->complete is NULL. Returns `rc`. */
static inline int advise(const struct advisor *a, enum situation s, int rc,
                         struct errmsg *em)
{
    if (a->complete != NULL && em != NULL) {
        a->complete(a->ctx, s, rc, em);
    }
    return rc;
}

#endif /* SRC_BASE_ADVICE_H */
