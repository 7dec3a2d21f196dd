/* The messages of /raft/seat, and the seam that carries them. Each body is the
 * report of its sender, in protobuf (docs/formats.md):
 *
 *   GET ?from=URL  has no body. The sender names its own seat, or nothing.
 *   POST           asks a leader for the sender's seat. The response has
 *                  `granted` or `refusal`. */

#ifndef SRC_SEATS_REPORT_H
#define SRC_SEATS_REPORT_H

#include "proto/cluster_identity.h"
#include "proto/lineage.h"
#include "src/kv/point.h"
#include "src/seats/list.h"

#define SEAT_REPORT_MAX (1 << 20) /* bytes of a body */

enum seat_state {
    SEAT_EMPTY = 1, /* this process has never seen data */
    SEAT_UNUSABLE,  /* has or had files, but will not run with them */
    SEAT_CLOSED,    /* has data, but its node does not run now */
    SEAT_RUNNING,
};

/* The last state of these members in the archive of an empty node. Release 0.6
 * reports none. */
struct archived_state {
    struct point point; /* its revision is 0 if there is no state */
    int64_t until;      /* the state was current until then; 0 if unknown */
    bool is_unknown;    /* the archive is unread, or its restore is refused */
};

/* All texts and lists are owned. A decoded report has no NULL texts. */
struct seat_report {
    uint64_t state;        /* enum seat_state */
    uint64_t process;      /* as hello.process */
    char *url;             /* the seat of the sender */
    struct seat_list list; /* its --members */
    uint64_t cluster_name; /* as persist_options.cluster_id */
    bool is_copy;          /* --copy */
    char *path;            /* its data directory, for advice to the operator */
    /* The member whose files the sender has, and its cluster; 0 if unknown. */
    uint64_t id;
    struct cluster_identity cluster;
    /* What the files contain, even if they belong to another seat. Such files
     * are reported without members. */
    uint64_t leader; /* 0 if there is none, or if the node does not run */
    uint64_t term;
    uint64_t last_term, last_index; /* the end of the log */
    struct seat_list members;       /* with the URLs that the node dials */
    uint64_t *removed;              /* ids of former members */
    size_t n_removed;
    /* The last applied entry. It is 0, like the next four fields, until the
     * files are loaded, and in the reports of release 0.6. */
    uint64_t commit;
    uint64_t revision;  /* of the last change */
    uint64_t sum;       /* checksum of the history up to there, or 0 */
    int64_t written_at; /* only for messages; seconds since 1970, or 0 */
    /* Entries after `commit` that may be writes. Raft may have confirmed them
     * without this node learning of it. Counted only without a leader. */
    uint64_t n_unsure;
    /* Releases up to 0.7 do not set `counts_writes`. They send only the parents
     * of `lineage`, and neither of the two fields after it. */
    bool counts_writes;
    struct lineage lineage;
    bool is_loaded; /* `commit` is known, even if it is 0 */
    /* On how many machines the sender finds its history. This is 0 unless most
     * of its voters are among them. */
    uint64_t n_present;
    bool is_founding; /* the cluster has never served clients */
    bool is_serving;  /* the node has a leader, and accepts clients */
    bool is_disputed; /* its log contradicted a leader's, and must be kept */
    uint64_t granted; /* after a POST: the new id, which is among `members` */
    /* A line for the operator: why a leader grants no id yet, or why an empty
     * node objects to a founding. */
    char *refusal;
    bool restores; /* as the founder, it would restore its archive instead */
    bool is_held;  /* the leader's reason is that the old holder still runs */
    struct archived_state archived;
};

/* Return whether `text` is free of control characters, as reports require. */
bool seat_report_allows(const char *text);

void seat_report_encode(const struct seat_report *r, struct buf *out);

/* Returns ERR_MALFORMED, also for texts with control characters. *out is all
 * zero then. */
MUST_CHECK int seat_report_decode(struct bytes in, struct seat_report *out);
void seat_report_release(struct seat_report *r);

/* Release *to, and make it a copy of `from`, which is a decoded report. */
void seat_report_copy(struct seat_report *to, const struct seat_report *from);

/* Append `r` with its length and checksum, as it is stored in a file. */
void seat_report_store(const struct seat_report *r, struct buf *out);

/* Take the next stored report from *in. Returns false at the end, and if the
 * report is damaged. */
bool seat_report_load(struct bytes *in, struct seat_report *out);

/* The callback copies its arguments, and does not call back at once. */
struct seat_seam {
    void *ctx;
    /* Send `post` to /raft/seat at `url`, or a GET if `post` is empty. Pass the
     * outcome to waiting_answer, after `ticks` at the latest. */
    void (*call)(void *ctx, uint64_t call, const char *url, struct bytes post,
                 uint64_t ticks);
};

#endif /* SRC_SEATS_REPORT_H */
