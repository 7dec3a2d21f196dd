/* A node describes itself to its peers in an HTTP header, which we call the
 * hello. Members send it with all their requests and responses, unless they run
 * etcd's raftexample or release 0.1. The receiver uses it to decide whether the
 * two nodes may exchange messages.
 *
 *   X-Raftexample-Hello: takes=3 process=4f1c... level=3 identity=9a03...
 *
 * The values are explained in struct hello, and are sent in a fixed order.
 * Later releases can add values at the end, and earlier releases ignore
 * them. */

#ifndef PROTO_PEER_HELLO_H
#define PROTO_PEER_HELLO_H

#include "proto/raftpb.h"
#include "src/base/secret_id.h"

#define HELLO_FIELD "X-Raftexample-Hello"

#define HELLO_URL_SIZE  288 /* with the terminating NUL */
#define HELLO_NAME_SIZE 256 /* with the terminating NUL */
#define HELLO_MORE_SIZE 512 /* with the terminating NUL */

/* Maximum number of ids in hello.awaits. If there are more, we send them in a
 * later hello. */
#define HELLO_AWAITS_MAX 16

#define HELLO_RELEASE 10 /* our own release; 10 means 0.10 */

/* The oldest release that may share a cluster with ours. An older member would
 * stop at one of our log entries, or give other answers than we do. */
#define HELLO_RELEASE_MIN 9

/* What the operator can do about a peer that runs an older release. The peer
 * logs this too, and cuts a refusal off after 95 characters. */
#define HELLO_TOO_OLD_ADVICE                                                   \
    "upgrade to 0.9 first, node by node, or stop all nodes and start the new " \
    "release"

/* How far a member has uploaded its archive (src/modules/archive). All zero if
 * the member does not upload, or if its uploads are failing. A directory counts
 * as a bucket here, but members of 0.9 announce nothing for one. */
struct hello_upload {
    uint64_t bucket;   /* checksum of the bucket's address; never 0 */
    uint64_t revision; /* last revision safely stored in the bucket */
    uint64_t gap;      /* where the last gap in its uploads ends, or 0 */
};

/* A member announces its archive settings, so that the others can compare them
 * with theirs. All zero if it runs without --archive. */
struct hello_archive {
    uint64_t place; /* checksum of the archive's path or URL; never 0 */
    uint64_t key;   /* id of the encryption key plus 1, or 0 if unencrypted */
};

/* When the cluster's data was last backed up or archived, as far as this member
 * knows (src/modules/protection). All are Unix times, and 0 means never. */
struct hello_protection {
    uint64_t backup;  /* when the last backup was made */
    uint64_t archive; /* when an archive was last known to be complete */
    /* When the cluster first had keys to lose. Nodes on loopback do not set
     * this. */
    uint64_t first_write;
};

enum hello_rule_kind {
    HELLO_TOKENS,     /* the token file, which only release 0.9 has */
    HELLO_CLIENT_CRL, /* revoked certificates at the client port */
    HELLO_PEER_CRL,   /* revoked certificates at the peer port */
    N_HELLO_RULE_KINDS,
};

/* A sum of each kind of access rules that a member reads from its own files, or
 * 0 if it has none (src/modules/auth/peer_config_check.h). */
struct hello_rules {
    uint64_t sums[N_HELLO_RULE_KINDS];
    /* The id of each line in its --secret, or 0 (src/base/secret_id.h). */
    uint64_t secrets[SECRET_LINES_MAX];
};

struct hello {
    uint64_t takes;   /* highest feature level it supports, or 0 */
    uint64_t process; /* random number chosen at startup, or 0 */
    struct cluster_identity cluster;
    char client_url[HELLO_URL_SIZE]; /* "" if unknown */
    /* Ids of the members that may not have received the cluster's id yet.
     * Unused elements are 0. */
    uint64_t awaits[HELLO_AWAITS_MAX];
    uint64_t max_data; /* limit on the store's size in bytes, or 0 */
    /* 1 if the node supports proposals that are bound to a term. As leader, it
     * then rejects a proposal that was meant for another term. */
    uint64_t binds;
    /* The member's name, or "" if unknown. A space would end the value, so we
     * send spaces as commas. Names never contain commas. */
    char name[HELLO_NAME_SIZE];
    /* How many members' names or client URLs the node has stored, plus 1. It is
     * 0 if unknown. */
    uint64_t named;
    /* `sum` is the checksum of the node's keys after it applied the entry with
     * index `checked`. Both are 0 if unknown. */
    uint64_t checked;
    uint64_t sum;
    char more_urls[HELLO_MORE_SIZE]; /* further client URLs, or "" */
    uint64_t keys;    /* total size of all keys and values; 0 if unknown */
    uint64_t room;    /* bytes of data that fit into memory; 0 if unknown */
    uint64_t release; /* 9 means release 0.9; 0 if it has no node */
    /* Bytes of data that fit on the volume (src/node/storage/disk_budget.h); 0
     * if unknown. */
    uint64_t disk;
    /* `delay_us` is how long the node takes to store an entry, or 0 if unknown.
     * `offer_us` is how long it would take to commit one as leader, or 0 if it
     * should not be chosen (src/node/policy/leader_placement.h). */
    uint64_t delay_us;
    uint64_t offer_us;
    /* Voters save large snapshots one at a time, each in its own slot. The
     * lowest ticket goes first (src/node/policy/snapshot_stagger.c). This is 0
     * if the node has no ticket. It is sent as "turn=". */
    uint64_t ticket;
    uint64_t list;      /* hash of --members (below 10^18), or 0 */
    uint64_t is_listed; /* 1 if the node appears in its own --members */
    uint64_t kept;      /* highest committed index on the node's disk */
    /* Each node repeats the highest `kept` that it has heard from each peer.
     * This lets a peer notice that its disk was set back
     * (src/node/members/disk_rollback.c). */
    struct hello_peers {
        uint64_t ids[HELLO_AWAITS_MAX]; /* unused elements are 0 */
        uint64_t kept[HELLO_AWAITS_MAX];
    } peers;
    struct hello_upload upload;
    /* The next three are only for programs that use libetcdraft-member: the
     * program's version, a checksum of its initial state, and whether it lags
     * behind (src/lib/member/corrupt.c). */
    uint64_t version;
    uint64_t first_sum;
    uint64_t is_behind;
    struct hello_archive archive;
    struct hello_protection protection;
    /* How many members' releases the node has stored, plus 1. It is 0 if
     * unknown. */
    uint64_t recorded;
    /* How many bytes of old key versions the node currently has memory for
     * (src/machine/compactor.c). It is 0 if unknown. */
    uint64_t history;
    /* What `raftexample init` currently permits this node, as an enum
     * init_permission (src/node/policy/bootstrap.h). */
    uint64_t init;
    /* 1 if the node serves only the logins of the cluster's secret
     * (src/modules/auth/auto_enable.h). */
    uint64_t is_closed;
    struct hello_rules rules;
    /* The term of the first leader after the last restore or recovery, or 0 if
     * unknown. It tells two restores of one backup apart, which have the same
     * cluster id (src/node/members/disk_rollback.c). */
    uint64_t restored;
    uint64_t id; /* the node's id, sent in the header X-Server-From */
};

#define HELLO_TEXT_SIZE                                                        \
    (1180 + HELLO_URL_SIZE + HELLO_NAME_SIZE + HELLO_MORE_SIZE +               \
     3 * 17 * HELLO_AWAITS_MAX) /* with the terminating NUL */
void hello_print(const struct hello *h, char out[HELLO_TEXT_SIZE]);

/* Parse the value of a HELLO_FIELD header. *out is all zero if `text` is empty,
 * or if we return ERR_MALFORMED. */
MUST_CHECK int hello_parse(struct bytes text, struct hello *out);

/* Print the id of the cluster as 32 hex digits. */
#define CLUSTER_ID_TEXT_SIZE (2 * CLUSTER_ID_SIZE + 1)
void cluster_id_print(const struct cluster_identity *c,
                      char out[CLUSTER_ID_TEXT_SIZE]);

/* Return whether the sender of `h` runs a release before HELLO_RELEASE_MIN. A
 * node that sends no hello does not count, because it may be etcd's
 * raftexample. */
bool hello_is_outdated(const struct hello *h);

/* Whether two nodes may exchange messages, and if not, why. */
enum hello_verdict {
    HELLO_WELCOME,
    HELLO_OTHER_CLUSTER, /* the nodes have different cluster ids */
    HELLO_PEER_IS_NEW,   /* only the peer has no cluster id */
    HELLO_SELF_IS_NEW,   /* only this node has no cluster id */
    HELLO_PEER_IS_OLD,   /* the peer cannot read the cluster's log */
    HELLO_SELF_IS_OLD,   /* this node cannot read the cluster's log */
    HELLO_OUTDATED,      /* see hello_is_outdated */
};

/* Decide whether two nodes may exchange messages. Both nodes reach the same
 * decision, unless one of them is outdated. If both are below feature level 2,
 * we do not compare their clusters, because these may not have an id. */
enum hello_verdict hello_check(const struct hello *self,
                               const struct hello *peer);

#endif /* PROTO_PEER_HELLO_H */
