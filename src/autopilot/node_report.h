/* A report is a protobuf message in which a node describes itself and its data
 * (see docs/dev/formats.md). Nodes with --members exchange reports at
 * /raft/seat:
 *
 *   GET ?from=URL  Fetch a node's report. The sender may add its own peer URL.
 *   POST           Ask the leader for a member id. The body is the sender's
 *                  report. The response is the leader's report, with either
 *                  `granted` or `refusal` set. */

#ifndef SRC_AUTOPILOT_NODE_REPORT_H
#define SRC_AUTOPILOT_NODE_REPORT_H

#include "proto/cluster_identity.h"
#include "proto/peer_hello.h"
#include "proto/lineage.h"
#include "src/kv/hash_point.h"
#include "src/autopilot/members_flag.h"

#define SEAT_REPORT_MAX (1 << 20) /* maximum size of a report, in bytes */

/* Why we neither ask a node for a member id, nor give it one. */
#define SEAT_TOO_OLD "the release is too old: " HELLO_TOO_OLD_ADVICE

enum seat_state {
    SEAT_EMPTY = 1, /* this process has never seen data */
    SEAT_UNUSABLE,  /* has or had data, but refuses to run with it */
    SEAT_CLOSED,    /* has data, but its raft node is not running */
    SEAT_RUNNING,
};

/* An empty node uses this to describe the last state of our cluster in its
 * archive. */
struct archived_state {
    struct point point; /* its revision is 0 if there is none */
    int64_t until;      /* time until which it was current, or 0 */
    bool is_unknown;    /* the archive is unread, or cannot be restored */
};

/* All strings and lists are owned. After decoding, no string is NULL. */
struct seat_report {
    uint64_t state;        /* enum seat_state */
    uint64_t process;      /* random id of the sender's process */
    char *url;             /* the sender's peer URL */
    struct seat_list list; /* its --members */
    uint64_t cluster_name; /* hash of --cluster-name */
    bool is_copy;          /* --copy */
    char *path;            /* its data directory, for use in messages */
    /* The member and the cluster that the sender's data belongs to, or 0 if
     * unknown. */
    uint64_t id;
    struct cluster_identity cluster;
    /* The next fields describe the data on disk. If the data was written under
     * a different URL, we still describe it, but leave `members` empty. */
    uint64_t leader; /* 0 if there is none, or the node is not running */
    uint64_t term;
    uint64_t last_term, last_index; /* the end of the log */
    struct seat_list members;       /* with the URLs at which it dials them */
    uint64_t *removed;              /* ids of former members */
    size_t n_removed;
    /* Index of the last applied entry. This field and the next four are 0 until
     * the data is loaded. */
    uint64_t commit;
    uint64_t revision; /* of the last change */
    uint64_t sum;      /* checksum of all changes up to there, or 0 */
    /* Time of the last change in seconds since 1970, or 0. Only used in
     * messages. */
    int64_t written_at;
    /* Number of entries after `commit` that may be client writes. A leader may
     * have confirmed them without this node knowing. We only count them while
     * there is no leader. */
    uint64_t n_unsure;
    /* Set by release 0.8 and later. We refuse a node whose report lacks it
     * (report_exchange.c), but still read such reports from files. */
    bool counts_writes;
    struct lineage lineage;
    bool is_loaded; /* `commit` is known, even if it is 0 */
    /* Number of machines on which the sender sees its own history. It is 0
     * unless these include a majority of the voters. */
    uint64_t n_present;
    bool is_founding; /* the cluster is new, and has never served clients */
    bool is_serving;  /* the node has a leader, and accepts clients */
    /* Raft found that this node's log conflicts with a leader's. The files must
     * be kept. */
    bool is_disputed;
    /* If the sender knows that its disk was rolled back, this is the index that
     * its log had reached (rollback_hold.c). Otherwise it is 0. */
    uint64_t lost_index;
    /* The nodes whose writes a recovery of the sender would give up. Only the
     * sender may know of them, for example if they have lost their disks. */
    struct seat_list losers;
    /* The new member id, in a leader's response to a POST. It is also in
     * `members`. */
    uint64_t granted;
    /* A message for the operator. A leader explains here why it has not granted
     * an id yet. An empty node explains why no empty cluster may be created. */
    char *refusal;
    /* The sender would restore its archive rather than create an empty
     * cluster. */
    bool restores;
    /* No empty cluster may be created while a node has `awaits_init`, unless
     * some node has the permission from `raftexample init`. */
    bool awaits_init;
    bool has_permission;
    /* In a leader's response: it has granted no id, because another process is
     * still running at the URL of the node that asked. */
    bool is_held;
    struct archived_state archived;
    /* What the sender waits for, as in struct supervisor_status, and the word
     * for its cause. They are only shown to people. Both are "" if it does not
     * wait. */
    char *reason;
    char *cause;
};

/* Return whether `text` may appear in a report. Control characters are not
 * allowed. */
bool seat_report_allows(const char *text);

void seat_report_encode(const struct seat_report *r, struct buf *out);

/* Decode a report. Returns ERR_MALFORMED if it is invalid, or if a string
 * contains control characters. In that case *out is all zero. Only `reason` may
 * have them, because it can quote any path, so escape it before you print it.
 */
MUST_CHECK int seat_report_decode(struct bytes in, struct seat_report *out);
void seat_report_release(struct seat_report *r);

/* Release *to, and make it a copy of `from`. `from` must have come from
 * seat_report_decode. */
void seat_report_copy(struct seat_report *to, const struct seat_report *from);

/* Append `r` to `out` in the format for files, which adds a length and a
 * checksum. */
void seat_report_store(const struct seat_report *r, struct buf *out);

/* Read the next report that seat_report_store has written, and advance *in.
 * Reports from before release 0.8 are converted to the present form. Returns
 * false at the end of the input, or if the report is damaged. */
bool seat_report_load(struct bytes *in, struct seat_report *out);

/* Sends our requests to other nodes. The server and the simulator each
 * implement this. The callback must copy its arguments, and must not deliver
 * the result before it returns. */
struct seat_seam {
    void *ctx;
    /* Send `post` to /raft/seat at `url`, or a GET if `post` is empty. Pass the
     * result to supervisor_answer, or a failure if the request times out after
     * `ticks`. `from` is our own URL, or "" to leave it out. */
    void (*call)(void *ctx, uint64_t call, const char *from, const char *url,
                 struct bytes post, uint64_t ticks);
};

#endif /* SRC_AUTOPILOT_NODE_REPORT_H */
