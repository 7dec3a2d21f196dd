/* Prints each kind of item in a dump, such as a log record or a snapshot. The
 * same function produces both the text and the JSON form, with the help of
 * out.h. */

#ifndef SRC_DUMP_FORMAT_H
#define SRC_DUMP_FORMAT_H

#include "proto/raftpb.h"
#include "src/dump/out.h"
#include "src/kv/kvstore.h"
#include "wal/inspect.h"

/* Says where and why we stopped reading the log. */
struct dump_end {
    const char *file; /* the last segment read, or NULL */
    uint64_t offset;
    enum dump_end_state {
        DUMP_END_CLEAN,
        DUMP_END_WRITING, /* a running node was changing the log */
        DUMP_END_TORN,    /* the last write is incomplete */
        DUMP_END_DAMAGED, /* a node would refuse to start */
    } state;
    uint64_t bytes;   /* size of the incomplete write */
    uint64_t records; /* records in the incomplete write */
    const char *why;
};

/* Describes one file in the snapshot directory. */
struct dump_snapshot {
    const char *file;
    uint64_t size;
    const struct raft_snapshot *snap; /* NULL if the file is damaged */
    const char *why;                  /* why the file is damaged */
    uint64_t keys;
    struct kvstore *store; /* content of a .snap2 file, or NULL */
    /* This .snap file is only a placeholder, as releases up to 0.8 wrote it.
     * The keys are in the .snap2 file with the same name. */
    bool is_notice;
};

/* Print a member's directories. Pass NULL for a directory that does not
 * exist. */
void format_member(struct out *o, const char *wal, const char *snap);
void format_segment(struct out *o, const char *file, uint64_t size);
void format_record(struct out *o, uint64_t off, const struct record *rec,
                   enum record_fit crc);
void format_sync_mark(struct out *o, const struct sync_mark *w);
void format_end(struct out *o, const struct dump_end *end);

/* Print a summary of the log: its last hard state, its valid entries, and its
 * usable snapshot markers. */
void format_log(struct out *o, const struct replay *log);
void format_snapshot(struct out *o, const struct dump_snapshot *s);

/* Print a key and its value from a .snap file. */
void format_pair(struct out *o, struct bytes key, struct bytes value);

/* Each of these prints one item from a .snap2 file. We print the leases first,
 * then the keys, and then the changes. */
void format_lease(struct out *o, const struct kv_lease *lease);
void format_key(struct out *o, const struct kv_pair *pair);
void format_change(struct out *o, const struct kv_change *change);

/* Print the snapshot from which a node would start. m->index is 0 if the node
 * needs no snapshot. `m` is NULL if a node could not start. */
void format_start(struct out *o, const struct entry_id *m);

/* --- fields inside a line of a dump (format_entry.c) --- */

void format_entry(struct out *o, const struct raft_entry *e);

/* Append the cluster's identity, or the members' names (proto/attributes.h).
 * Both append nothing if the information is absent. */
void format_identity(struct out *o, const struct cluster_identity *c);
void format_attributes(struct out *o, struct bytes attributes);

#endif /* SRC_DUMP_FORMAT_H */
