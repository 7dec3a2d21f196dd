/* A store's lineage records which leaders have written to it, and how many
 * writes each of them made.
 *
 * Machines get cloned, set back and restored. Raft's terms and indexes then no
 * longer identify an entry, because two leaders can use the same numbers. So
 * each leader begins an *epoch* with a random id, and so does each recovery and
 * restore. The store counts the client writes in each epoch.
 *
 *   one node   E1: 40 writes   E2: 7 writes   E3: 2 writes
 *   another    E1: 40 writes   E2: 5 writes   E4: 9 writes
 *
 * These two nodes diverged in E2. The first has 4 writes that the second lacks,
 * and the second has 9 that the first lacks. We need no clock to see that.
 *
 * src/machine/epochs.c keeps the lineage up to date, snapshots and reports
 * carry it, and src/autopilot/history_compare.c compares two of them. */

#ifndef PROTO_LINEAGE_H
#define PROTO_LINEAGE_H

#include "proto/pb_table.h"

/* When a list grows beyond its limit, we drop its oldest item. */
#define LINEAGE_EPOCHS_MAX  1024
#define LINEAGE_MARKS_MAX   64
#define LINEAGE_PARENTS_MAX 64

enum epoch_kind {
    EPOCH_LEADER,
    EPOCH_RECOVERY, /* an operator rebuilt the cluster from one member */
    EPOCH_RESTORE,  /* a new cluster was made from a backup or an archive */
};

struct epoch {
    uint64_t id;   /* random, and not 0 */
    uint64_t kind; /* enum epoch_kind */
    uint64_t term;
    uint64_t first_index;
    /* The number of client entries that changed keys or users. We do not count
     * the end of a lease, so this stays 0 if clients only read. */
    uint64_t n_writes;
};

/* A recovery records a mark for each node that it can see, saying how far that
 * node had got. The operator has agreed to give up the writes up to these
 * marks, but no later ones. */
struct mark {
    uint64_t recovery; /* id of the epoch that the recovery started */
    /* The node's last epoch, and how many writes it had in that epoch. */
    uint64_t epoch;
    uint64_t n_writes;
    /* If the node had no epoch, we record its cluster and revision instead. */
    uint64_t cluster;
    uint64_t revision;
    uint64_t last_index; /* the end of its log; 0 if not recorded */
};

/* A state that this store was recovered or restored from. Archives and files
 * from release 0.7 have no epochs, so this may be our only link to them. */
struct lineage_parent {
    uint64_t cluster; /* first 8 bytes of the cluster's id */
    uint64_t revision;
    uint64_t
        sum; /* checksum of its history (src/kv/hash_point.h); 0 if unknown */
    bool is_recovered;
};

/* The struct owns its three lists. In each list, the oldest item comes
 * first. */
struct lineage {
    struct epoch *epochs;
    size_t n_epochs;
    struct mark *marks;
    size_t n_marks;
    struct lineage_parent *parents;
    size_t n_parents;
    bool has_earlier_writes; /* there were writes before the first epoch */
};

/* Protobuf tables for epochs, marks and parents. They are exported so that
 * other messages can embed these items. */
extern const struct pb_member lineage_epoch_fields[];
extern const struct pb_member lineage_mark_fields[];
extern const struct pb_member lineage_parent_fields[];

/* Free the lists, and leave `l` empty. */
void lineage_release(struct lineage *l);

/* Release *to, and make it a copy of `from`. */
void lineage_copy(struct lineage *to, const struct lineage *from);

/* Return the newest epoch, or NULL. Valid until `l` changes. */
struct epoch *lineage_last(const struct lineage *l);

/* Append an epoch. `has_data` says whether anything was ever written to the
 * store. We only look at it when we add the first epoch. */
void lineage_begin(struct lineage *l, struct epoch e, bool has_data);

/* Drop all epochs and marks. Call this when the store has received a write that
 * belongs to no epoch. */
void lineage_forget_epochs(struct lineage *l);

void lineage_add_mark(struct lineage *l, struct mark m);

/* Add a parent, unless `l` already has a parent from the same cluster. */
void lineage_add_parent(struct lineage *l, struct lineage_parent p);

/* Encode `l` and append it to `out`. The buffer must not have a size limit. */
void lineage_encode(const struct lineage *l, struct buf *out);

/* Release *out, and decode `in` into it. If `in` is empty or malformed, the
 * result is an empty lineage. */
void lineage_decode(struct bytes in, struct lineage *out);

#endif /* PROTO_LINEAGE_H */
