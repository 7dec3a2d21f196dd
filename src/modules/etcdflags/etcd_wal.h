/* Reads the write-ahead log of an etcd member, whose records have the same
 * format as ours (wal/record.h).
 *
 * For a takeover (etcd_directory.h) we need the ids of the member and its
 * cluster, the last entries, the membership changes, and the writes of the old
 * v2 API.
 *
 * Counterpart: etcd server/storage/wal. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_WAL_H
#define SRC_MODULES_ETCDFLAGS_ETCD_WAL_H

#include "proto/raftpb.h"
#include "src/base/err.h"

struct vfs;

/* The v2 store keeps clients' keys and the members under these paths. */
#define ETCD_V2_KEYS    "/1/"
#define ETCD_V2_MEMBERS "/0/members/"

struct etcd_log_entry {
    uint64_t term;
    bool is_empty; /* a new leader appends such an entry */
    bool deletes;
    /* The client's key that the entry sets or deletes through the v2 API, or
     * NULL; owned. */
    char *v2_path;
    /* A reference to the complete entry. We only keep it if the entry changes a
     * member or comes after etcd_log.applied. Otherwise this is NULL. */
    struct raft_entry *whole;
};

struct etcd_log {
    uint64_t member; /* the member's id, or 0 if there is no log */
    uint64_t cluster;
    uint64_t first;   /* index of the first entry */
    uint64_t applied; /* the applied index according to the database */
    uint64_t commit;
    struct etcd_log_entry *entries;
    size_t n;
    size_t cap;
};

/* Read the log in `dir`. A missing log is not an error. Returns a negative
 * error code, such as ERR_DAMAGED or ERR_MALFORMED, if we cannot read or decode
 * the log. Release *out even after an error. */
MUST_CHECK int etcd_log_read(struct vfs *fs, const char *dir, uint64_t applied,
                             struct etcd_log *out, struct errmsg *em);
void etcd_log_release(struct etcd_log *l);

/* A write to the v2 store. The strings point into the log entry. */
struct etcd_v2_write {
    struct bytes path;
    struct bytes value;
    bool deletes;
};

/* Decode `e` as a write to the v2 store. Returns false if it is something
 * else. */
bool etcd_log_read_v2(const struct raft_entry *e, struct etcd_v2_write *out);

/* Find the last entry up to the index `applied` that can have changed the data,
 * which means that we skip empty entries. Returns index 0 if there is none. */
struct entry_id etcd_log_state(const struct etcd_log *l, uint64_t applied);

/* Return whether the log has non-empty entries after the index `applied`. */
bool etcd_log_has_more(const struct etcd_log *l, uint64_t applied);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_WAL_H */
