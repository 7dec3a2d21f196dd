/* Adds advice for the operator to log lines and error messages.
 *
 * The node itself only reports what happened, because it does not know which
 * flags and commands the surrounding program has. That program provides a
 * struct advisor, which adds what to do about it. raftexample's texts are in
 * src/server/advice.c. */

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
    /* The data directories belong to another member or cluster. */
    SITUATION_OTHER_OWNER,
    SITUATION_HALF_RESTORED,  /* a restore was interrupted */
    SITUATION_HALF_RECOVERED, /* a recovery in place was interrupted */
    SITUATION_LOG_LOST,       /* there are snapshots, but no log */
    SITUATION_LOG_DAMAGED,    /* the log or its snapshot cannot be read */
    SITUATION_LOG_CUT_OFF,    /* the last files of the log are missing */
    SITUATION_LOG_TOO_SHORT,  /* the last files of the log may be missing */
    SITUATION_LOG_MOVED,      /* the log vanished while we were running */
    SITUATION_DISK_HANGS,     /* writing the log takes too long */
    /* The disk has lost entries that this node had acknowledged. */
    SITUATION_ENTRIES_LOST,
    /* The log is shorter than it once was. The node may have been started on an
     * old copy of its data. */
    SITUATION_SET_BACK,
    /* This node and the leader have applied different entries at the same
     * index. One of them has lost entries. */
    SITUATION_ENTRIES_DIFFER,
    /* We do not create a new cluster yet, because one of the other initial
     * members already belongs to a cluster. */
    SITUATION_OLDER_MEMBER,
    /* We do not create a new cluster yet, because one of the other initial
     * members does not respond. */
    SITUATION_FOUNDER_MISSING,
    /* The members are empty, and nobody has permitted a new cluster. */
    SITUATION_NO_PERMISSION,
    /* The node created a new cluster instead of joining the existing one. */
    SITUATION_SECOND_CLUSTER,
    /* The node created a second cluster by mistake, and has already voted in
     * it. */
    SITUATION_SECOND_CLUSTER_VOTED,
    /* The initial members were started with different member lists. */
    SITUATION_FOUNDERS_DIFFER,
    SITUATION_COPY_ALONE, /* no leader, and this node cannot vote */

    /* In these cases, the node was started with a member list that does not
     * match its data. */
    SITUATION_DATA_OF_ONE_MEMBER, /* the cluster always had one member */
    SITUATION_MEMBERS_NOT_ADDED,  /* this node is the only member now */
    SITUATION_URLS_UNKNOWN,       /* none of the listed URLs is in the data */
    SITUATION_URL_DIFFERS,        /* a member is recorded at another URL */

    /* The node was started without data to join a cluster, and does not vote
     * yet. */
    SITUATION_JOINING_WITHOUT_LEADER, /* the node has found no leader */
    SITUATION_JOINING_WITHOUT_VOTE, /* another member has asked for its vote */

    /* We refused a membership change. Either it would stop all writes, or the
     * removed member would just come back. */
    SITUATION_CHANGE_NEEDS_FORCE,
    SITUATION_TWO_VOTERS, /* losing either voter would stop all writes */
    /* A member does not accept level 3 (proto/cluster_identity.h). */
    SITUATION_LEVEL_3_REFUSED,

    /* A node of another cluster has sent a request. */
    SITUATION_NODE_OF_OTHER_CLUSTER,
    SITUATION_NODE_OF_NEW_CLUSTER,
    SITUATION_NODE_OF_OLDER_CLUSTER,
    /* When we connect to a member's URL, a node from another cluster
     * answers. */
    SITUATION_URL_OF_OTHER_CLUSTER,
    SITUATION_URL_OF_NEW_CLUSTER,
    SITUATION_URL_OF_OLDER_CLUSTER,
    /* The peer, or this node, does not support the feature level that the other
     * one's cluster uses. */
    SITUATION_PEER_IS_OLD,
    SITUATION_SELF_IS_OLD,
    /* Used after PEER_IS_OLD or SELF_IS_OLD if our cluster may be new. By then,
     * the message already has the advice for that situation. */
    SITUATION_FOUNDING_LEVELS_DIFFER,
    /* A peer refuses to create a cluster at feature level 3. */
    SITUATION_PEER_REFUSES_LEVEL_3,
    /* Another node runs with a copy of this node's directory. */
    SITUATION_COPY_IS_RUNNING,
    SITUATION_NOT_A_PEER_PORT,  /* a member's URL is not a peer port */
    SITUATION_SENDER_NOT_ADDED, /* a request came from a non-member */
    /* The node that answers at a member's URL has a different id. */
    SITUATION_ID_DIFFERS,
    SITUATION_TLS_DIFFERS, /* only one of two members uses TLS */
};

struct advisor {
    void *ctx;
    /* Add advice to the message `text`, or replace the message. For
     * STORAGE_ERROR and SNAPSHOT_ERROR, an `rc` of 0 means that nothing has
     * failed, so it must add nothing. */
    void (*complete)(void *ctx, enum situation s, int rc, struct errmsg *text);
};

/* Add instructions for the operator to the error message `em`. Does nothing if
 * `em` or a->complete is NULL. Returns `rc`. */
static inline int advise(const struct advisor *a, enum situation s, int rc,
                         struct errmsg *em)
{
    if (a->complete != nullptr && em != nullptr) {
        a->complete(a->ctx, s, rc, em);
    }
    return rc;
}

#endif /* SRC_BASE_ADVICE_H */
