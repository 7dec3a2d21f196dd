/* Reads and writes etcd's database. This is the bbolt file in which etcd 3.4 to
 * 3.7 keep a member's state. `etcdctl snapshot save` copies it, and `etcdutl
 * snapshot restore` creates new members from it.
 *
 * bolt_reader.c and bolt_writer.c implement the file format (bolt_format.h). On
 * top of them, bolt_load.c and bolt_save.c handle the data that etcd stores:
 *
 *   bucket     key                      value
 *   key        change (see below)       KeyValue of etcd's API
 *   lease      id: 8 bytes              Lease: ID (1), TTL (2)
 *   meta       consistent_index         index of the last log entry: 8 bytes
 *              term                     term of the last log entry: 8 bytes
 *              finishedCompactRev,      compacted revision, in the form of a
 *              scheduledCompactRev      change
 *   auth       authEnabled              one byte, 1: clients need a password
 *              authRevision             8 bytes
 *   authRoles  name                     Role: name (1), Permissions (2)
 *   authUsers  name                     User: name (1), bcrypt hash of the
 *                                       password (2), roles (3), Options (4)
 *   alarm, cluster, members, members_removed
 *                                       not used
 *
 * A change is encoded as its revision (8 bytes), a '_', and its index within
 * that revision (8 bytes, counted from 0). For a deletion, a 't' follows, and
 * the KeyValue has only the field `key`.
 *
 * A Permission has the fields right (1), key (2) and range_end (3). Options has
 * no_password (1).
 *
 * A User also has a field of our own, USER_FIELD_SECRET, with the id of the
 * secret that its password belongs to (src/kv/users.h). etcd ignores it.
 *
 * Numbers are big-endian. We leave out the fields that were added in 3.6, so
 * that every release accepts the file.
 *
 * etcd does not record when a snapshot was made, but we do. At offset
 * TIME_NOTE_AT in both metadata pages, which bbolt leaves unused, we write the
 * text TIME_NOTE and the seconds since 1970 (8 bytes). If we put the time in a
 * bucket, etcd would keep it, and its later snapshots would look old. In the
 * metadata, etcd's first transaction erases one of the two copies.
 *
 * Counterpart: etcd server/storage/schema, server/storage/mvcc. */

#ifndef SRC_BACKUP_ETCD_DATABASE_H
#define SRC_BACKUP_ETCD_DATABASE_H

#include "src/base/common.h"
#include "src/base/err.h"

struct kv_view;
struct kvstore;
struct meter;
struct raft_file;
struct vfs_file;

/* Check the first 20 bytes of a file for bbolt's magic number. */
bool etcd_database_begins(const uint8_t head[20]);

#define USER_FIELD_SECRET 1000

#define TIME_NOTE    "raftexample time"
#define TIME_NOTE_AT 128

/* Return the time that etcd_database_save has recorded in a file. Returns 0 if
 * there is none, or if the file cannot be read. */
int64_t etcd_database_time(struct vfs_file *file);

/* Details of a database that have no place in struct kvstore. */
struct etcd_database {
    bool skips_users; /* when loading, leave out users and roles */
    uint64_t index;   /* index of the last log entry in the database */
    uint64_t term;    /* term of that entry; 0 if unknown */
    int64_t second;   /* when saving, the time to record; 0 if unknown */
    const struct meter *meter; /* when saving, is told the progress */
    /* Clients must log in. When saving, we also turn this on in the file if the
     * store has authentication enabled. */
    bool needs_auth;
    size_t n_users;
    size_t n_roles;
};

/* Write `view` and `db` to an empty file, and store its length in *size. The
 * store must have revisions turned on (kvstore_has_revisions). This may run on
 * another thread.
 *
 * Returns a write error, ERR_STOPPED, or ERR_TOO_LARGE if there are more than
 * 65535 users or roles. */
MUST_CHECK int etcd_database_save(const struct kv_view *view,
                                  const struct etcd_database *db,
                                  struct vfs_file *file, uint64_t *size);

/* Load a database of `size` bytes into an empty store. We keep only the newest
 * version of each key. Leases start again with their full TTL, and
 * authentication stays turned off.
 *
 * Returns ERR_DAMAGED, ERR_TOO_LARGE or a read error. After an error, the store
 * is incomplete, and the caller must free it. */
MUST_CHECK int etcd_database_load(struct raft_file *file, uint64_t size,
                                  struct kvstore *store,
                                  struct etcd_database *db, struct errmsg *em);

#endif /* SRC_BACKUP_ETCD_DATABASE_H */
